/* A write is prepared in `store->write`, so that it is about the key that was selected when it began. */
#include "ui/store.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "terminal/keyboard.h"
#include "ui/dialog.h"

#define QUESTION_COLUMNS 56 /* of a key */

void store_finish(struct store *store)
{
    browser_finish(&store->browser);
    browser_drop(&store->write);
    hive_buffer_finish(&store->rows);
    memset(store, 0, sizeof *store);
}

unsigned store_toggle(struct ui *ui, const struct model *model, int argument)
{
    (void)argument;
    if (ui->screen == UI_SCREEN_STORE)
        ui_close_screen(ui);
    else if (ui->replay[0] || ui->shown_ms || ui->is_frozen)
        ui_set_status(ui, model, EVENT_INFO, "keys and values are not recorded%s",
                      ui->replay[0] ? "" : "; press 0 to return to now");
    else if (!ui->store || !ui->store->browser.store)
        ui_set_status(ui, model, EVENT_INFO, "the nodes of this cluster cannot list their keys");
    else
        ui_open_screen(ui, UI_SCREEN_STORE);
    return REACTION_NONE;
}

static void scroll_value(struct store *store, int rows)
{
    int first = store->first_row + rows, last = store->row_count - store->height;
    first = first < last ? first : last;
    store->first_row = first > 0 ? first : 0;
}

void store_resize(struct store *store, int columns, int rows)
{
    const struct browser *browser = &store->browser;
    window_resize(&store->browser.window, rows - 1);
    store->copy_rows = (int)browser->copy_count < rows / 2 ? (int)browser->copy_count : rows / 2;
    store->height = rows - store->copy_rows - 2;
    if (store->serial != browser->serial || store->columns != columns) {
        const struct hive_buffer none = {0},
                                 *value = browser->whole.count ? &browser->whole.items->value : &none;
        enum value_form best = value_form_of(value);
        if (!store->is_form_chosen || (store->form == VALUE_JSON && best != VALUE_JSON))
            store->form = best;
        store->row_count = value_rows(value, store->form, columns - 2, &store->rows);
        store->serial = browser->serial;
        store->columns = columns;
    }
    scroll_value(store, 0);
}

/* ---- writes ---- */

/* The open key, or else the selected one; or NULL. */
static const struct hive_buffer *current_key(const struct browser *browser)
{
    const struct key_entry *selected = window_selected(&browser->window);
    return browser->key.size ? &browser->key : selected ? &selected->key : NULL;
}

/* NULL if the key is not on the screen, or was deleted. */
static const struct key_entry *find_entry(const struct browser *browser, const struct hive_buffer *key)
{
    const struct browser_copy *copy = browser_copy(browser, browser->source);
    const struct key_entry *entry =
        key_list_find(copy && copy->is_known ? &copy->found : &browser->window.rows, key);
    return entry && entry->change != '-' ? entry : NULL;
}

static void confirm(struct ui *ui, const struct model *model, enum action_kind kind)
{
    char name[UI_INPUT_BYTES];
    int columns = QUESTION_COLUMNS;
    ui->action = (struct action){.kind = kind};
    do
        value_line(&ui->store->write.key, columns--, name, sizeof name);
    while (strlen(name) >= sizeof ui->action.other && columns > 0);
    memcpy(ui->action.other, name, strnlen(name, sizeof ui->action.other - 1));
    dialog_ask(ui, model);
}

unsigned store_ask(struct ui *ui, const struct model *model, int kind)
{
    struct store *store = ui->store;
    const struct hive_buffer *key = current_key(&store->browser);
    if (store->write.session || (kind == ACTION_DELETE_KEY && !key)) {
        ui_set_status(ui, model, EVENT_WARNING, "%s",
                      store->write.session ? "the last write has no answer yet; wait for it"
                                           : "there is no key to delete");
        return REACTION_NONE;
    }
    key_call_finish(&store->write);
    key_copy(&store->write.key, key ? key : &store->browser.window.prefix);
    store->write.verb = kind == ACTION_DELETE_KEY ? KEY_DELETE : KEY_PUT;
    if (kind == ACTION_DELETE_KEY) {
        confirm(ui, model, ACTION_DELETE_KEY);
    } else {
        value_line(&store->write.key, UI_INPUT_BYTES, store->input, sizeof store->input);
        store->typing = STORE_TYPING_KEY;
    }
    return REACTION_NONE;
}

/* An unedited key keeps the bytes that cannot be typed. A value is offered only if all of it can. */
static void take_typed_key(struct store *store)
{
    struct hive_buffer *key = &store->write.key;
    char offered[UI_INPUT_BYTES];
    value_line(key, UI_INPUT_BYTES, offered, sizeof offered);
    if (strcmp(offered, store->input) != 0)
        key_copy(key, &(struct hive_buffer){.data = store->input, .size = strlen(store->input)});
    const struct key_entry *entry = find_entry(&store->browser, key),
                           *whole = key_list_find(&store->browser.whole, key);
    store->typing = STORE_TYPING_VALUE;
    store->input[0] = '\0';
    if (!entry)
        return;
    entry = whole ? whole : entry;
    value_line(&entry->value, UI_INPUT_BYTES, offered, sizeof offered);
    if (entry->size > 0 && (int64_t)strlen(offered) == entry->size && strcmp(offered, entry->value.data) == 0)
        memcpy(store->input, offered, (size_t)entry->size + 1);
}

/* A put first looks the key up, so that it keeps its lease. */
void store_send_change(struct store *store, const struct action *action, const char *leader)
{
    struct key_call *write = &store->write;
    store->action = *action;
    if (write->verb == KEY_PUT) {
        write->verb = KEY_FIND;
        write->limit = 1;
        key_after(&write->end, &write->key);
    }
    browser_send(&store->browser, write, leader);
}

static void put_with_lease(struct store *store)
{
    struct key_call lookup = store->write;
    store->write =
        (struct key_call){.verb = KEY_PUT, .lease = lookup.found.count ? lookup.found.items->lease : 0};
    key_copy(&store->write.key, &lookup.key);
    key_copy(&store->write.value, &lookup.value);
    browser_send(&store->browser, &store->write, lookup.address);
    key_call_finish(&lookup);
}

static void report_write(struct store *store, struct ui *ui, struct model *model)
{
    const struct key_call *write = &store->write;
    struct window *window = &store->browser.window;
    char text[2 * HIVE_ERROR_BYTES];
    if (write->problem[0]) {
        action_failure(&store->action, write->is_unknown && write->verb != KEY_FIND, write->problem, text,
                       sizeof text);
        model_take_event(model, EVENT_BAD, "%s", text);
        ui_set_status(ui, model, EVENT_BAD, "%s", text);
        return;
    }
    action_object(&store->action, text, sizeof text);
    model_take_event(model, EVENT_INFO, "%s %s by you", text, action_words[store->action.kind].done);
    ui_set_status(ui, model, EVENT_GOOD, "%s %s", text, action_words[store->action.kind].done);
    window->is_due = true;
    if (write->verb == KEY_PUT && strncmp(write->key.data, store->prefix, strlen(store->prefix)) == 0)
        window_jump(window, &write->key);
}

void store_turn(struct store *store, struct ui *ui, struct model *model)
{
    if (store->write.is_done && store->write.verb == KEY_FIND && !store->write.problem[0])
        put_with_lease(store);
    if (store->write.is_done) {
        report_write(store, ui, model);
        key_call_finish(&store->write);
        store->browser.has_news = true;
    }
    if (ui->screen == UI_SCREEN_STORE && !store->browser.store) /* another cluster is shown now */
        ui_close_screen(ui);
    if (ui->screen == UI_SCREEN_STORE)
        browser_turn(&store->browser);
    else if (store->browser.key.size || store->browser.list.began_ms)
        browser_open(&store->browser, NULL);
}

/* ---- keys ---- */

/* The rows by which the key moves; 0: it does not. */
static int distance_of(int key, int page)
{
    switch (key) {
    case 'j':
    case KEYS_DOWN:
        return 1;
    case 'k':
    case KEYS_UP:
        return -1;
    case KEYS_PAGE_DOWN:
    case KEYS_CONTROL_D:
    case ' ':
        return page > 1 ? page : 1;
    case KEYS_PAGE_UP:
    case KEYS_CONTROL_U:
        return page > 1 ? -page : -1;
    default:
        return 0;
    }
}

static void prefix_key(struct store *store, int key)
{
    struct window *window = &store->browser.window;
    if (key == KEYS_EDITED || key == KEYS_ESCAPE)
        window_set_prefix(window, key == KEYS_EDITED ? store->input : store->prefix);
    if (key == KEYS_ENTER)
        memcpy(store->prefix, store->input, sizeof store->prefix);
    if (key == KEYS_ENTER || key == KEYS_ESCAPE)
        store->typing = STORE_NOT_TYPING;
    window_move(window, distance_of(key, (int)window->height));
}

static void put_key(struct ui *ui, const struct model *model, int key)
{
    struct store *store = ui->store;
    if (key == KEYS_ESCAPE) {
        store->typing = STORE_NOT_TYPING;
        ui_set_status(ui, model, EVENT_INFO, "nothing was written");
    } else if (key == KEYS_ENTER && strlen(store->input) + MB_LEN_MAX >= sizeof store->input) {
        store->typing = STORE_NOT_TYPING; /* the end of pasted text may be missing */
        ui_set_status(ui, model, EVENT_WARNING, "nothing was written: the text is too long for this line");
    } else if (key == KEYS_ENTER && store->typing == STORE_TYPING_VALUE) {
        store->typing = STORE_NOT_TYPING;
        hive_buffer_append_text(&store->write.value, store->input);
        confirm(ui, model, ACTION_PUT_KEY);
    } else if (key == KEYS_ENTER && store->input[0]) {
        take_typed_key(store);
        ui->behind = 0;
    }
}

/* The selected key stays selected. */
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

/* The length of the key up to its first slash behind the prefix, with that slash; 0: it has none. */
static size_t group_bytes(const struct store *store, const struct key_entry *entry)
{
    size_t from = store->prefix[0] ? strlen(store->prefix) : 1;
    const char *slash = entry && from < entry->key.size ? strchr(entry->key.data + from, '/') : NULL;
    return slash ? (size_t)(slash + 1 - entry->key.data) : 0;
}

static void group_key(struct store *store, int key)
{
    struct window *window = &store->browser.window;
    const struct key_entry *selected = window_selected(window);
    size_t bytes = group_bytes(store, selected);
    struct hive_buffer end = {0};
    if (key == KEYS_LEFT && store->prefix[0]) {
        const char *slash = memrchr(store->prefix, '/', strlen(store->prefix) - 1);
        change_prefix(store, store->prefix, slash ? (size_t)(slash + 1 - store->prefix) : 0);
    } else if (key == KEYS_RIGHT && bytes) {
        change_prefix(store, selected->key.data, bytes);
    } else if (key == KEYS_TAB && bytes) {
        key_after_prefix(&end, selected->key.data, bytes);
        window_jump(window, &end);
    } else if (key == KEYS_TAB) {
        window_move(window, 1);
    }
    hive_buffer_finish(&end);
}

static void open_selected(struct store *store)
{
    browser_open(&store->browser, current_key(&store->browser));
    store->is_form_chosen = false;
    store->first_row = 0;
}

static unsigned list_key(struct store *store, int key)
{
    struct window *window = &store->browser.window;
    int rows = distance_of(key, (int)window->height);
    if (rows)
        window_move(window, rows);
    else if (key == 'g' || key == KEYS_HOME)
        window_jump(window, &window->prefix);
    else if (key == 'G' || key == KEYS_END)
        window_jump(window, NULL);
    else if (key == KEYS_LEFT || key == KEYS_TAB)
        group_key(store, key);
    else if (key == KEYS_ENTER)
        open_selected(store);
    else if (key == KEYS_ESCAPE && store->prefix[0])
        change_prefix(store, "", 0);
    else
        return REACTION_NOT_MINE;
    return REACTION_NONE;
}

static void choose_copy(struct browser *browser, size_t index)
{
    if (browser->copy_count)
        memcpy(browser->chosen, browser->copies[index % browser->copy_count].address, sizeof browser->chosen);
}

static void next_form(struct store *store)
{
    const struct key_list *whole = &store->browser.whole;
    store->form = (store->form + 1) % VALUE_FORMS;
    if (store->form == VALUE_JSON && !(whole->count && value_form_of(&whole->items->value) == VALUE_JSON))
        store->form = VALUE_HEX;
    store->is_form_chosen = true;
    store->first_row = store->columns = 0;
}

static unsigned value_key(struct store *store, int key)
{
    struct browser *browser = &store->browser;
    const struct browser_copy *shown = browser_shown(browser);
    size_t at = shown ? (size_t)(shown - browser->copies) : 0;
    int rows = distance_of(key, store->height - 1);
    if (rows)
        scroll_value(store, rows);
    else if (key == 'g' || key == KEYS_HOME)
        store->first_row = 0;
    else if (key == 'G' || key == KEYS_END)
        scroll_value(store, store->row_count);
    else if (key == KEYS_TAB || key == KEYS_BACK_TAB)
        choose_copy(browser, key == KEYS_TAB ? at + 1 : at + browser->copy_count - 1);
    else if (key == 'x')
        next_form(store);
    else if (key == KEYS_ENTER || key == KEYS_ESCAPE || key == KEYS_LEFT || key == 'q')
        browser_open(browser, NULL);
    else
        return REACTION_NOT_MINE;
    return REACTION_NONE;
}

unsigned store_key(struct ui *ui, const struct model *model, int key)
{
    struct store *store = ui->store;
    if (store->typing == STORE_TYPING_PREFIX) {
        prefix_key(store, key);
    } else if (store->typing) {
        put_key(ui, model, key);
    } else if (key == '/' || key == 'f') {
        browser_open(&store->browser, NULL);
        memcpy(store->input, store->prefix, sizeof store->input);
        store->typing = STORE_TYPING_PREFIX;
    } else if (key == KEYS_RIGHT) {
        browser_open(&store->browser, NULL);
        group_key(store, key);
    } else if (key == 'y' && current_key(&store->browser)) {
        value_line(current_key(&store->browser), UI_INPUT_BYTES, ui->copy, sizeof ui->copy);
        ui_set_status(ui, model, EVENT_INFO, "copied the key, if this terminal allows it");
        return REACTION_COPY;
    } else {
        return store->browser.key.size ? value_key(store, key) : list_key(store, key);
    }
    return REACTION_NONE;
}

void store_click(struct store *store, size_t index)
{
    struct window *window = &store->browser.window;
    if (store->browser.key.size)
        choose_copy(&store->browser, index);
    else if (index == window->at && !store->typing)
        open_selected(store);
    else
        window_move(window, (long)index - (long)window->at);
}
