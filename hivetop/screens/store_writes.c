/* The prompts and questions with which a key of the store is put or deleted. */
#include "screens/screens.h"
#include "ui/store.h"

#define QUESTION_COLUMNS 56 /* the greatest width of a key in a question */

/* Returns the entry that the screen shows for `key`, or NULL if the key is not on the screen or was
 * deleted. */
static const struct key_entry *find_entry(const struct browser *browser, const struct hive_buffer *key)
{
    const struct browser_copy *copy = browser_copy(browser, browser->source);
    const struct key_entry *entry =
        key_list_find(copy && copy->is_known ? &copy->found : &browser->window.rows, key);
    return entry && entry->change != '-' ? entry : NULL;
}

/* Asks whether to put or delete the key in `store->write`. A long key is shortened for the question. */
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

/* Makes `typed` the key of the pending put, and writes the key's current value to `value` as the default for
 * the next prompt. A key that the user has not edited keeps its bytes that cannot be typed. The value is
 * offered only if all of it is known and can be typed. */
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

#define PUT(label)                                                                                           \
    EXACT_PROMPT(label, UI_INPUT_BYTES, "nothing was written"), .key = type_put, .draw = view_prompt

static const struct screen key_prompt = {PUT("put the key: ")};
static const struct screen value_prompt = {PUT("with the value: "), .keeps_blanks = true, .answers = "\r"};

/* Handles a key in the two prompts of a put. Enter leads from the key to the value, and then to the
 * question. */
static unsigned type_put(const struct press *press)
{
    struct ui *ui = press->ui;
    if (press->code != KEYS_ENTER || (ui->top->screen == &key_prompt && !press->text[0]))
        return REACTION_NONE;
    if (ui->top->screen == &key_prompt) {
        take_typed_key(ui->store, press->text, ui_open(ui, &value_prompt)->text);
        ui->top->is_unseen = false; /* Enter may be typed ahead, since a question follows */
    } else {
        hive_buffer_append_text(&ui->store->write.value, press->text);
        confirm(press, ACTION_PUT_KEY);
    }
    return REACTION_BACK;
}

unsigned store_begin_write(const struct press *press)
{
    struct store *store = press->ui->store;
    const struct hive_buffer *key = store_current_key(store);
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
