/* The keys of the store; or one key, as each queen has it, above its value. Both are the same table. */
#include "ui/store.h"

#include <inttypes.h>
#include <string.h>

#include "views/view.h"

#define LINE_BYTES 2048
#define SIGNS      3 /* columns for the selection and the change */

enum { NAME, ROLE, SIZE, INDEX, LEASE, GAP, VALUE, FIELDS };

/* The texts of a row. */
struct row {
    char fields[FIELDS][LINE_BYTES];
    char sign;
    enum style style;
};

static void fill_entry(const struct browser *browser, const struct key_entry *entry, struct row *row)
{
    char text[FORMAT_BYTES] = "", *value = row->fields[VALUE];
    if (entry->size >= 0)
        format_count((uint64_t)entry->size, "", 7, text);
    snprintf(row->fields[SIZE], LINE_BYTES, "%s", text);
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

/* A higher index than that of the source was only read a moment later. */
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

/* Widens the columns for the rows [first, end). Names take only the room that the others leave. */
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

/* Draws the titles, and the rows [first, end) below them. */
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
    table_titles(cells, columns, places, SIGNS, area.row, STYLE_HEADING, view->ui);
    for (size_t i = first; i < end && (int)(i - first) + 1 < area.rows; i++) {
        int line = area.row + 1 + (int)(i - first);
        fill_row(view, i, places[NAME].width, &row);
        cells_draw(cells, 0, line, STYLE_NORMAL, i == selected ? L'>' : L' ');
        cells_draw(cells, 1, line, row.style, row.sign ? (unsigned char)row.sign : L' ');
        for (int field = 0; field < FIELDS; field++)
            (columns[field].is_right ? cells_put_right : cells_put)(
                cells, SIGNS + places[field].start, line, places[field].width, row.style, row.fields[field]);
        cells_tag(cells, 0, line, area.columns, TAG(TAG_STORE, i));
        if (i == selected)
            cells_mark(cells, 0, line, area.columns);
    }
}

/* Above the area. */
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

static void draw_value(const struct view *view, const struct browser_copy *copy, struct cells *cells,
                       struct area area)
{
    const struct store *store = view->ui->store;
    const struct key_list *whole = &store->browser.whole;
    /* The old value stays while the queen sends the new one. */
    bool is_there =
        whole->count && copy->found.count && (whole->items->index == index_of(copy) || copy->poll.began_ms);
    char title[LINE_BYTES], tail[64] = "";
    snprintf(title, sizeof title, "VALUE on %s", model_name(view->model, copy->address));
    if (is_there)
        format_append(title, sizeof title, ", as %s", value_form_names[store->form]);
    if (is_there && store->row_count > store->height)
        snprintf(tail, sizeof tail, "rows %d-%d of %d", store->first_row + 1,
                 store->first_row + store->height, store->row_count);
    view_heading(cells, area, &(struct heading){title, false, tail, STYLE_DIM});
    if (is_there ? store->row_count == 0 : copy->is_known && !copy->found.count)
        view_paragraph(cells, area, 1, "", 0, STYLE_DIM,
                       is_there ? "The value is empty." : "There is no such key.");
    const char *text = store->rows.data;
    for (int i = 0; is_there && i < store->row_count && i < store->first_row + store->height; i++) {
        if (i >= store->first_row)
            cells_put(cells, 1, area.row + 1 + i - store->first_row, area.columns - 1, STYLE_NORMAL, text);
        text += strlen(text) + 1;
    }
}

static void draw_key(const struct view *view, struct cells *cells, struct area area)
{
    const struct store *store = view->ui->store;
    const struct browser *browser = &store->browser;
    const struct browser_copy *shown = browser_shown(browser);
    size_t at = shown ? (size_t)(shown - browser->copies) : 0, rows = (size_t)store->copy_rows;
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
    if (shown && store->height > 0)
        draw_value(view, shown, cells,
                   (struct area){0, area.row + 1 + store->copy_rows, area.columns, store->height + 1});
}

void view_store(const struct view *view, const void *state, struct cells *cells)
{
    (void)state;
    (view->ui->store->browser.key.size ? draw_key : draw_list)(view, cells, view_below(view->panels.body, 1));
}
