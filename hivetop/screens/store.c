/* The screen that lists the keys of the store, or shows one key as each queen has it, above its value. The
 * key handlers come first, and then the drawing. ui/store.h fetches the data. */
#include "ui/store.h"

#include <inttypes.h>
#include <stdlib.h>
#include <sys/param.h>

#include "screens/screens.h"

#define LINE_BYTES 2048
#define SIGNS      3 /* the columns at the left that mark the selected row and changed rows */

/* The state of the screen, which describes how the open value is shown. */
struct page {
    /* The format of the value, and whether the user has chosen it. */
    enum value_form form;
    bool is_form_chosen;
    /* The wrapped rows of the value, which the page owns. They were made for the browser's `serial` and a
     * width of `columns`. The screen shows `height` of them, from `first_row` on. */
    struct hive_buffer rows;
    unsigned serial;
    int columns, row_count, first_row, height;
    /* The number of rows in the table of the queens' copies. */
    int copy_rows;
};

static unsigned toggle(const struct press *press)
{
    struct ui *ui = press->ui;
    if (!ui_is_now(ui))
        return press_reply(press, EVENT_INFO, "keys and values are not recorded%s",
                           ui_is_replay(ui) ? "" : "; press 0 to return to now");
    if (!ui->store || !ui->store->browser.store)
        return press_reply(press, EVENT_INFO, "the nodes of this cluster cannot list their keys");
    ui_toggle(ui, &store_screen);
    return REACTION_NONE;
}

static bool is_value_open(const struct ui *ui)
{
    return ui->store->browser.key.size > 0;
}

static bool is_list(const struct ui *ui)
{
    return !is_value_open(ui);
}

/* ---- the prefix ---- */

/* Handles a key in the prefix prompt. The list follows the typed prefix, and Escape restores the old one. */
static unsigned type_prefix(const struct press *press)
{
    struct store *store = press->ui->store;
    struct window *window = &store->browser.window;
    if (press->code == KEYS_EDITED || press->code == KEYS_ESCAPE)
        window_set_prefix(window, press->code == KEYS_EDITED ? press->text : store->prefix);
    window_move(window, keys_distance(press->code, (int)window->height));
    if (press->code != KEYS_ENTER)
        return REACTION_NONE;
    memcpy(store->prefix, press->text, sizeof store->prefix);
    return REACTION_BACK;
}

static unsigned open_prefix(const struct press *press)
{
    static const struct screen prompt = {SCREEN_PROMPT, "prefix: ", .text_bytes = UI_INPUT_BYTES,
                                         .key = type_prefix, .draw = view_prompt};
    browser_open(&press->ui->store->browser, NULL);
    memcpy(ui_open(press->ui, &prompt)->text, press->ui->store->prefix, UI_INPUT_BYTES);
    return REACTION_NONE;
}

/* Sets the prefix of the listed keys to the first `bytes` of `text`. The selected key stays selected. */
static void change_prefix(struct store *store, const char *text, size_t bytes)
{
    struct window *window = &store->browser.window;
    const struct key_entry *selected = window_selected(window);
    bytes = bytes < sizeof store->prefix ? bytes : sizeof store->prefix - 1;
    memmove(store->prefix, text, bytes);
    store->prefix[bytes] = '\0';
    window_set_prefix(window, store->prefix);
    if (selected)
        window_jump(window, &selected->key);
}

/* Returns the length of the key's folder, which ends with the key's first slash after the prefix. Returns 0
 * if there is no such slash, or if `entry` is NULL. */
static size_t group_bytes(const struct store *store, const struct key_entry *entry)
{
    size_t from = store->prefix[0] ? strlen(store->prefix) : 1;
    const char *slash = entry && from < entry->key.size ? strchr(entry->key.data + from, '/') : NULL;
    return slash ? (size_t)(slash + 1 - entry->key.data) : 0;
}

/* Extends the prefix to the selected key's folder (Right), or shortens the prefix by one folder (Left). */
static unsigned change_folder(const struct press *press)
{
    struct store *store = press->ui->store;
    const struct key_entry *selected = window_selected(&store->browser.window);
    size_t bytes = group_bytes(store, selected);
    if (press->code == KEYS_LEFT && store->prefix[0] && is_list(press->ui)) {
        const char *slash = memrchr(store->prefix, '/', strlen(store->prefix) - 1);
        change_prefix(store, store->prefix, slash ? (size_t)(slash + 1 - store->prefix) : 0);
    } else if (press->code == KEYS_RIGHT && bytes) {
        change_prefix(store, selected->key.data, bytes);
    }
    browser_open(&store->browser, NULL);
    return REACTION_NONE;
}

/* ---- other keys ---- */

static void scroll(struct page *page, int rows)
{
    page->first_row = MAX(MIN(page->first_row + rows, page->row_count - page->height), 0);
}

static unsigned move(const struct press *press)
{
    struct page *page = press->state;
    struct window *window = &press->ui->store->browser.window;
    int rows = keys_distance(press->code, is_list(press->ui) ? (int)window->height : page->height - 1);
    if (!rows)
        return REACTION_NOT_MINE;
    if (is_value_open(press->ui))
        scroll(page, rows);
    else if (abs(rows) == KEYS_FAR)
        window_jump(window, rows < 0 ? &window->prefix : NULL);
    else
        window_move(window, rows);
    return REACTION_NONE;
}

static unsigned toggle_value(const struct press *press)
{
    struct page *page = press->state;
    struct store *store = press->ui->store;
    browser_open(&store->browser, is_list(press->ui) ? store_current_key(store) : NULL);
    page->is_form_chosen = false;
    page->first_row = 0;
    return REACTION_NONE;
}

static void choose_copy(struct browser *browser, size_t index)
{
    if (browser->copy_count)
        memcpy(browser->chosen, browser->copies[index % browser->copy_count].address, sizeof browser->chosen);
}

/* Handles Tab. In the list, skips the rest of the selected key's folder. In an open value, shows the next
 * queen's copy, or the previous one for Shift-Tab. */
static unsigned skip(const struct press *press)
{
    struct browser *browser = &press->ui->store->browser;
    const struct key_entry *selected = window_selected(&browser->window);
    const struct browser_copy *shown = browser_shown(browser);
    size_t bytes = group_bytes(press->ui->store, selected),
           at = shown ? (size_t)(shown - browser->copies) : 0;
    struct hive_buffer end = {0};
    if (is_value_open(press->ui)) {
        choose_copy(browser, press->code == KEYS_TAB ? at + 1 : at + browser->copy_count - 1);
    } else if (press->code == KEYS_TAB && bytes) {
        key_after_prefix(&end, selected->key.data, bytes);
        window_jump(&browser->window, &end);
    } else if (press->code == KEYS_TAB) {
        window_move(&browser->window, 1);
    }
    hive_buffer_finish(&end);
    return REACTION_NONE;
}

static unsigned next_form(const struct press *press)
{
    struct page *page = press->state;
    const struct key_list *whole = &press->ui->store->browser.whole;
    page->form = (page->form + 1) % VALUE_FORMS;
    if (page->form == VALUE_JSON && !(whole->count && value_form_of(&whole->items->value) == VALUE_JSON))
        page->form = VALUE_HEX;
    page->is_form_chosen = true;
    page->first_row = page->columns = 0;
    return REACTION_NONE;
}

static unsigned copy_key(const struct press *press)
{
    const struct hive_buffer *key = store_current_key(press->ui->store);
    if (!key)
        return press_reply(press, EVENT_WARNING, "there is no key to copy");
    value_line(key, UI_INPUT_BYTES, press->ui->request.text, UI_INPUT_BYTES);
    press_reply(press, EVENT_INFO, "copied the key, if this terminal allows it");
    return REACTION_COPY;
}

/* Handles Escape and q: closes the open value, or else the screen. Escape clears a prefix before it closes
 * the screen. */
static unsigned clear(const struct press *press)
{
    if (is_value_open(press->ui))
        return toggle_value(press);
    if (press->code == 'q' || !press->ui->store->prefix[0])
        return REACTION_BACK;
    change_prefix(press->ui->store, "", 0);
    return REACTION_NONE;
}

/* clang-format off */
static const struct key keys[] = {
    {{'b'},                     "b",      "Keys",   "browse the keys and values of the store", KEY_OPENS, toggle,
                                          .needs = SYSTEM_KEYS},
    {{'/', 'f', KEYS_F(3), KEYS_F(4)}, "/ f", "Prefix", "only keys that start with a text", KEY_OWN, open_prefix},
    {{KEYS_ENTER},              "Enter",  "Value",  "the value, and what each node has", KEY_OWN, toggle_value},
    {{'x'},                     "x",      "Format", "the open value as text, JSON or hex", KEY_OWN, next_form},
    {{'P'},                     "P",      "Put",    "write this key, or a new one", KEY_OWN_CHANGE, store_begin_write, KEY_PUT},
    {{'D'},                     "D",      "Delete", "delete the key", KEY_OWN_CHANGE, store_begin_write, KEY_DELETE},
    {{KEYS_TAB, KEYS_BACK_TAB}, "Tab",    "Next",   "skip this folder; in a value, the next node", KEY_OWN, skip},
    {{KEYS_RIGHT, KEYS_LEFT},   "Right",  "Folder", "extend the prefix to the next /; Left goes back", KEY_OWN, change_folder},
    {{'y'},                     "y",      "Copy",   "copy the key", KEY_OWN, copy_key},
    {{'g', KEYS_HOME},          "g Home", "First",  "first key", KEY_OWN, move},
    {{'G', KEYS_END},           "G End",  "Last",   "last key", KEY_OWN, move},
    {{KEYS_ESCAPE, 'q'},        .act = clear},
    {.act = NULL},
};

static const struct shown_key footer[] = {
    {.code = '/'}, {KEYS_ENTER, .is_shown = is_list}, {'x', .is_shown = is_value_open}, {.code = 'P'}, {.code = 'D'},
    {.code = KEYS_TAB}, {.code = KEYS_RIGHT}, {.code = 'y'}, {0}};
/* clang-format on */

/* Selects the clicked key or copy. A click on the key that is already selected opens its value. */
static unsigned mouse(const struct press *press, enum tag_kind tag)
{
    struct browser *browser = &press->ui->store->browser;
    if (tag != TAG_STORE || press->code != KEYS_MOUSE)
        return REACTION_NOT_MINE;
    if (is_value_open(press->ui))
        choose_copy(browser, (size_t)press->argument);
    else if ((size_t)press->argument == browser->window.at)
        toggle_value(press);
    else
        window_move(&browser->window, press->argument - (long)browser->window.at);
    return REACTION_NONE;
}

/* ---- drawing: the keys and the copies of one key are the same table ---- */

enum { NAME, ROLE, SIZE, INDEX, LEASE, GAP, VALUE, FIELDS };

/* The texts of a row. */
struct row {
    char fields[FIELDS][LINE_BYTES];
    char sign;
    enum style style;
};

static void fill_entry(const struct browser *browser, const struct key_entry *entry, struct row *row)
{
    char *value = row->fields[VALUE];
    if (entry->size >= 0)
        format_count((uint64_t)entry->size, "", 7, row->fields[SIZE]);
    snprintf(row->fields[INDEX], LINE_BYTES, "%" PRIu64, entry->index);
    if (entry->lease)
        snprintf(row->fields[LEASE], LINE_BYTES, browser->store->has_hex_leases ? "%" PRIx64 : "%" PRIu64,
                 entry->lease);
    if (entry->lock == KEY_HOLDS_LOCK)
        format_append(value, LINE_BYTES, entry->value.size ? "held by " : "holds the lock");
    else if (entry->lock == KEY_WAITS_FOR_LOCK)
        format_append(value, LINE_BYTES, entry->value.size ? "waits: " : "waits for the lock");
    value_line(&entry->value, LINE_BYTES, value + strlen(value), LINE_BYTES - strlen(value));
    if (entry->size > (int64_t)entry->value.size)
        format_append(value, LINE_BYTES, ">");
}

static void fill_key(const struct view *view, size_t index, int name_columns, struct row *row)
{
    const struct browser *browser = &view->ui->store->browser;
    const struct key_entry *entry = &browser->window.rows.items[index];
    value_line(&entry->key, name_columns, row->fields[NAME], LINE_BYTES);
    row->sign = entry->change;
    row->style = entry->change == '-' ? STYLE_BAD : entry->change ? STYLE_WARNING : STYLE_NORMAL;
    if (entry->change == '-')
        snprintf(row->fields[VALUE], LINE_BYTES, "deleted");
    else
        fill_entry(browser, entry, row);
    if (!browser->source[0] || browser->list.problem[0])
        row->style = STYLE_DIM;
}

static uint64_t index_of(const struct browser_copy *copy)
{
    return copy->found.count ? copy->found.items->index : 0;
}

/* Returns true if a queen's copy of the key is older than that of the source queen, or if the source no
 * longer has the key. A copy with a higher index is not stale; it was only read a moment later. */
static bool is_stale(const struct browser *browser, const struct browser_copy *copy)
{
    const struct browser_copy *source = browser_copy(browser, browser->source);
    return source && source->is_known && copy->is_known &&
           (index_of(source) ? index_of(copy) < index_of(source) : index_of(copy) > 0);
}

static void fill_copy(const struct view *view, size_t index, int name_columns, struct row *row)
{
    const struct browser *browser = &view->ui->store->browser;
    const struct browser_copy *copy = &browser->copies[index];
    const struct node *node = model_node(view->model, copy->address);
    bool is_up = node && node->condition == CONDITION_UP;
    char name[HIVE_ADDRESS_BYTES];
    if (node)
        node_short_name(view->model, node, name_columns, name);
    snprintf(row->fields[NAME], LINE_BYTES, "%s", node ? name : copy->address);
    snprintf(row->fields[ROLE], LINE_BYTES, "%s", node ? summary_state(&view->summary, node) : "");
    if (!is_up || copy->poll.problem[0]) {
        row->sign = '?';
        row->style = STYLE_DIM;
        snprintf(row->fields[VALUE], LINE_BYTES, "%s", is_up ? copy->poll.problem : "no answer");
        return;
    }
    if (is_stale(browser, copy)) {
        row->sign = '!';
        row->style = STYLE_WARNING;
        snprintf(row->fields[VALUE], LINE_BYTES, "STALE: ");
    }
    if (copy->found.count)
        fill_entry(browser, copy->found.items, row);
    else if (copy->is_known)
        format_append(row->fields[VALUE], LINE_BYTES, "no such key");
}

static void fill_row(const struct view *view, size_t index, int name_columns, struct row *row)
{
    *row = (struct row){.style = STYLE_NORMAL};
    if (view->ui->store->browser.key.size)
        fill_copy(view, index, name_columns, row);
    else
        fill_key(view, index, name_columns, row);
}

/* Widens the columns to fit the rows [first, end). The names get only the room that the other columns
 * leave. */
static void measure(const struct view *view, size_t first, size_t end, struct column *columns)
{
    struct row row;
    for (size_t i = first; i < end; i++) {
        fill_row(view, i, LINE_BYTES, &row);
        for (int field = 0; field < VALUE; field++) {
            int width = cells_width(row.fields[field]);
            columns[field].max = width > columns[field].max ? width : columns[field].max;
            columns[field].min = field == NAME ? columns[field].min : columns[field].max;
        }
    }
}

/* Draws the column titles, and the rows [first, end) below them. */
static void draw_table(const struct view *view, struct cells *cells, struct area area, size_t first,
                       size_t end, size_t selected)
{
    const struct browser *browser = &view->ui->store->browser;
    int name = browser->key.size ? 4 : 20;
    struct column columns[FIELDS + 1] = {
        [NAME] = {browser->key.size ? "NODE" : "KEY", name, name, 0, false, SORT_COUNT, NULL},
        [ROLE] = {"", 0, 0, 4, false, SORT_COUNT, NULL},
        [SIZE] = {"BYTES", 5, 5, 1, true, SORT_COUNT, NULL},
        [INDEX] = {browser->store->index_title, 8, 8, 0, true, SORT_COUNT, NULL},
        [LEASE] = {"LEASE", 6, 6, 3, true, SORT_COUNT, NULL},
        [GAP] = {"", 1, 1, 5, false, SORT_COUNT, NULL},
        [VALUE] = {"VALUE", area.columns / 4, LINE_BYTES, 2, false, SORT_COUNT, NULL},
    };
    struct place places[TABLE_COLUMNS] = {0};
    struct row row;
    measure(view, first, end, columns);
    table_fit(columns, area.columns - SIGNS, places);
    table_titles(cells, columns, places, SIGNS, area.row, view->ui);
    for (size_t i = first; i < end && (int)(i - first) + 1 < area.rows; i++) {
        int line = area.row + 1 + (int)(i - first);
        fill_row(view, i, places[NAME].width, &row);
        cells_draw(cells, 0, line, STYLE_NORMAL, i == selected ? L'>' : L' ');
        cells_draw(cells, 1, line, row.style, row.sign ? (unsigned char)row.sign : L' ');
        for (int field = 0; field < FIELDS; field++)
            table_put(cells, &columns[field], &places[field], SIGNS, line, row.style, row.fields[field]);
        cells_tag(cells, 0, line, area.columns, TAG(TAG_STORE, i));
        if (i == selected)
            cells_mark(cells, 0, line, area.columns);
    }
}

/* Draws a heading in the row above `area`: `word` and the key at the left, and `tail` at the right. */
static void draw_heading(struct cells *cells, struct area area, const char *word,
                         const struct hive_buffer *key, const char *tail, bool is_warning)
{
    char name[LINE_BYTES], title[LINE_BYTES + 16];
    int room = area.columns - cells_width(tail) - cells_width(word) - 8;
    value_line(key, room > 8 ? room : 8, name, sizeof name);
    snprintf(title, sizeof title, "%s%s%s", word, name[0] ? " " : "", name);
    area.row--;
    view_heading(cells, area, &(struct heading){title, true, tail, is_warning ? STYLE_WARNING : STYLE_DIM});
}

static void draw_list(const struct view *view, struct cells *cells, struct area area)
{
    static const char *const more[] = {"", "more below, ", "more above, ", "more above and below, "};
    const struct browser *browser = &view->ui->store->browser;
    const struct window *window = &browser->window;
    const char *problem = browser->source[0] ? browser->list.problem : "no node answers";
    char text[LINE_BYTES];
    snprintf(text, sizeof text, "%sfrom %s%s", more[2 * window_has_above(window) + window_has_below(window)],
             model_name(view->model, browser->source), view->summary.leader ? "" : ", may be stale");
    draw_heading(cells, area, "KEYS", &window->prefix, problem[0] ? "not up to date" : text,
                 problem[0] || !view->summary.leader);
    if (window->rows.count && area.rows > 0 && (window->is_loaded || !problem[0])) {
        draw_table(view, cells, area, 0,
                   window->rows.count < window->height ? window->rows.count : window->height, window->at);
        return;
    }
    if (problem[0])
        snprintf(text, sizeof text, "The keys cannot be read: %s. / chooses a prefix.", problem);
    else if (!window->is_loaded || window_has_above(window))
        snprintf(text, sizeof text, "reading ...");
    else if (window->prefix.size)
        snprintf(text, sizeof text, "No key starts with this prefix. / changes it, Esc clears it.");
    else
        snprintf(text, sizeof text, "There are no keys yet.%s",
                 view->ui->rights.is_readonly ? "" : " P puts one.");
    view_paragraph(cells, area, 0, "", 0, STYLE_DIM, text);
}

static void draw_value(const struct view *view, const struct page *page, const struct browser_copy *copy,
                       struct cells *cells, struct area area)
{
    const struct key_list *whole = &view->ui->store->browser.whole;
    /* The old value stays while the queen sends the new one. */
    bool is_there =
        whole->count && copy->found.count && (whole->items->index == index_of(copy) || copy->poll.began_ms);
    char title[LINE_BYTES], tail[64] = "";
    snprintf(title, sizeof title, "VALUE on %s", model_name(view->model, copy->address));
    if (is_there)
        format_append(title, sizeof title, ", as %s", value_form_names[page->form]);
    if (is_there && page->row_count > page->height)
        snprintf(tail, sizeof tail, "rows %d-%d of %d", page->first_row + 1, page->first_row + page->height,
                 page->row_count);
    view_heading(cells, area, &(struct heading){title, false, tail, STYLE_DIM});
    if (is_there ? page->row_count == 0 : copy->is_known && !copy->found.count)
        view_paragraph(cells, area, 1, "", 0, STYLE_DIM,
                       is_there ? "The value is empty." : "There is no such key.");
    const char *text = page->rows.data;
    for (int i = 0; is_there && i < page->row_count && i < page->first_row + page->height; i++) {
        if (i >= page->first_row)
            cells_put(cells, 1, area.row + 1 + i - page->first_row, area.columns - 1, STYLE_NORMAL, text);
        text += strlen(text) + 1;
    }
}

/* Draws the open key: its heading, the table of the queens' copies, and the value of the chosen copy. */
static void draw_key(const struct view *view, const struct page *page, struct cells *cells, struct area area)
{
    const struct browser *browser = &view->ui->store->browser;
    const struct browser_copy *shown = browser_shown(browser);
    size_t at = shown ? (size_t)(shown - browser->copies) : 0, rows = (size_t)page->copy_rows;
    size_t first = at < rows ? 0 : at + 1 - rows;
    char tail[64] = "", age[FORMAT_BYTES];
    if (shown && shown->found.count && shown->found.items->lease && browser->left_s >= 0 &&
        !browser->lease.problem[0] && view->summary.leader) {
        format_age(browser->left_s * 1000, age);
        snprintf(tail, sizeof tail, "its lease ends in %s", age);
    }
    draw_heading(cells, area, "KEY", &browser->key, tail, false);
    if (area.rows > 0)
        draw_table(view, cells, area, first, first + rows, at);
    if (shown && page->height > 0)
        draw_value(view, page, shown, cells,
                   (struct area){0, area.row + 1 + page->copy_rows, area.columns, page->height + 1});
}

/* Divides the room below the heading, and wraps the open value. */
static void layout(struct ui *ui, void *state, struct view *view)
{
    struct page *page = state;
    struct browser *browser = &ui->store->browser;
    struct area area = view_below(view->panels.body, 1);
    window_resize(&browser->window, area.rows - 1);
    page->copy_rows = MIN((int)browser->copy_count, area.rows / 2);
    page->height = area.rows - page->copy_rows - 2;
    if (page->serial != browser->serial || page->columns != area.columns) {
        const struct hive_buffer none = {0},
                                 *value = browser->whole.count ? &browser->whole.items->value : &none;
        enum value_form best = value_form_of(value);
        if (!page->is_form_chosen || (page->form == VALUE_JSON && best != VALUE_JSON))
            page->form = best;
        page->row_count = value_rows(value, page->form, area.columns - 2, &page->rows);
        page->serial = browser->serial;
        page->columns = area.columns;
    }
    scroll(page, 0);
}

static void draw(const struct view *view, const void *state, struct cells *cells)
{
    if (is_value_open(view->ui))
        draw_key(view, state, cells, view_below(view->panels.body, 1));
    else
        draw_list(view, cells, view_below(view->panels.body, 1));
}

static void finish(void *state)
{
    struct page *page = state;
    hive_buffer_finish(&page->rows);
}

const struct screen store_screen = {
    .title = "In the keys of the store",
    .place = "in the keys of the store; b opens them",
    .shows = SHOWS_STORE,
    .needs = SYSTEM_KEYS,
    .state_bytes = sizeof(struct page),
    .keys = keys,
    .footer = footer,
    .key = move,
    .mouse = mouse,
    .layout = layout,
    .draw = draw,
    .finish = finish,
};
