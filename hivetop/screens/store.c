/* The screen with the keys of the store, or the value of one. */
#include "ui/store.h"

#include <limits.h>
#include <stdlib.h>

#include "screens/screens.h"

#define QUESTION_COLUMNS 56 /* of a key */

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

static unsigned confirm(const struct press *press, enum action_kind kind)
{
    struct action *action = &press->ui->request.action;
    char name[UI_INPUT_BYTES];
    int columns = QUESTION_COLUMNS;
    *action = (struct action){.kind = kind};
    do
        value_line(&press->ui->store->write.key, columns--, name, sizeof name);
    while (strlen(name) >= sizeof action->other && columns > 0);
    memcpy(action->other, name, strnlen(name, sizeof action->other - 1));
    return question_ask(press);
}

/* An unedited key keeps the bytes that cannot be typed. A value is offered only if all of it can. */
static void take_typed_key(struct store *store, char *typed, char value[UI_INPUT_BYTES])
{
    struct hive_buffer *key = &store->write.key;
    char offered[UI_INPUT_BYTES];
    value_line(key, UI_INPUT_BYTES, offered, sizeof offered);
    if (strcmp(offered, typed) != 0)
        key_copy(key, &(struct hive_buffer){.data = typed, .size = strlen(typed)});
    const struct key_entry *entry = find_entry(&store->browser, key),
                           *whole = key_list_find(&store->browser.whole, key);
    if (!entry)
        return;
    entry = whole ? whole : entry;
    value_line(&entry->value, UI_INPUT_BYTES, offered, sizeof offered);
    if (entry->size > 0 && (int64_t)strlen(offered) == entry->size && strcmp(offered, entry->value.data) == 0)
        memcpy(value, offered, (size_t)entry->size + 1);
}

static unsigned type_put(const struct press *press);

#define PUT .text_bytes = UI_INPUT_BYTES, .key = type_put, .draw = view_prompt

static const struct screen key_prompt = {SCREEN_PROMPT, "put the key: ", PUT};
static const struct screen value_prompt = {SCREEN_PROMPT, "with the value: ", PUT};

static unsigned type_put(const struct press *press)
{
    struct ui *ui = press->ui;
    if (press->code == KEYS_ESCAPE)
        return press_reply(press, EVENT_INFO, "nothing was written");
    if (press->code != KEYS_ENTER || (ui->top->screen == &key_prompt && !press->text[0]))
        return REACTION_NONE;
    if (strlen(press->text) + MB_LEN_MAX >= UI_INPUT_BYTES) { /* the end of pasted text may be missing */
        press_reply(press, EVENT_WARNING, "nothing was written: the text is too long for this line");
    } else if (ui->top->screen == &key_prompt) {
        take_typed_key(ui->store, press->text, ui_open(ui, &value_prompt)->text);
    } else {
        hive_buffer_append_text(&ui->store->write.value, press->text);
        confirm(press, ACTION_PUT_KEY);
    }
    return REACTION_BACK;
}

static unsigned begin_write(const struct press *press)
{
    struct store *store = press->ui->store;
    const struct hive_buffer *key = current_key(&store->browser);
    if (store->write.session)
        return press_reply(press, EVENT_WARNING, "the last write has no answer yet; wait for it");
    if (press->argument == KEY_DELETE && !key)
        return press_reply(press, EVENT_WARNING, "there is no key to delete");
    key_call_finish(&store->write);
    key_copy(&store->write.key, key ? key : &store->browser.window.prefix);
    store->write.verb = press->argument == KEY_DELETE ? KEY_DELETE : KEY_PUT;
    if (press->argument == KEY_DELETE)
        return confirm(press, ACTION_DELETE_KEY);
    value_line(&store->write.key, UI_INPUT_BYTES, ui_open(press->ui, &key_prompt)->text, UI_INPUT_BYTES);
    return REACTION_NONE;
}

/* ---- the prefix ---- */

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

static unsigned move(const struct press *press)
{
    struct store *store = press->ui->store;
    struct window *window = &store->browser.window;
    int rows = keys_distance(press->code, is_list(press->ui) ? (int)window->height : store->height - 1);
    if (!rows)
        return REACTION_NOT_MINE;
    if (is_value_open(press->ui))
        store_scroll(store, rows);
    else if (abs(rows) == KEYS_FAR)
        window_jump(window, rows < 0 ? &window->prefix : NULL);
    else
        window_move(window, rows);
    return REACTION_NONE;
}

static unsigned toggle_value(const struct press *press)
{
    struct store *store = press->ui->store;
    browser_open(&store->browser, is_list(press->ui) ? current_key(&store->browser) : NULL);
    store->is_form_chosen = false;
    store->first_row = 0;
    return REACTION_NONE;
}

static void choose_copy(struct browser *browser, size_t index)
{
    if (browser->copy_count)
        memcpy(browser->chosen, browser->copies[index % browser->copy_count].address, sizeof browser->chosen);
}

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
    struct store *store = press->ui->store;
    const struct key_list *whole = &store->browser.whole;
    store->form = (store->form + 1) % VALUE_FORMS;
    if (store->form == VALUE_JSON && !(whole->count && value_form_of(&whole->items->value) == VALUE_JSON))
        store->form = VALUE_HEX;
    store->is_form_chosen = true;
    store->first_row = store->columns = 0;
    return REACTION_NONE;
}

static unsigned copy_key(const struct press *press)
{
    const struct hive_buffer *key = current_key(&press->ui->store->browser);
    if (!key)
        return press_reply(press, EVENT_WARNING, "there is no key to copy");
    value_line(key, UI_INPUT_BYTES, press->ui->request.text, UI_INPUT_BYTES);
    press_reply(press, EVENT_INFO, "copied the key, if this terminal allows it");
    return REACTION_COPY;
}

/* Closes the value. Escape then clears the prefix. */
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
    {{'P'},                     "P",      "Put",    "write this key, or a new one", KEY_OWN_CHANGE, begin_write, KEY_PUT},
    {{'D'},                     "D",      "Delete", "delete the key", KEY_OWN_CHANGE, begin_write, KEY_DELETE},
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

/* A click selects a row, or opens it if it is selected. */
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

static void layout(struct ui *ui, void *state, struct view *view)
{
    (void)state;
    store_resize(ui->store, view->panels.body.columns, view_below(view->panels.body, 1).rows);
}

const struct screen store_screen = {
    .title = "In the keys of the store",
    .place = "in the keys of the store; b opens them",
    .shows = SHOWS_STORE,
    .needs = SYSTEM_KEYS,
    .keys = keys,
    .footer = footer,
    .key = move,
    .mouse = mouse,
    .layout = layout,
    .draw = view_store,
};
