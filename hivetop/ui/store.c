/* A write is prepared in `store->write`, so that it applies to the key that was selected when the user began
 * it. */
#include "ui/store.h"

#include <string.h>

void store_finish(struct store *store)
{
    browser_finish(&store->browser);
    browser_drop(&store->write);
    memset(store, 0, sizeof *store);
}

const struct hive_buffer *store_current_key(const struct store *store)
{
    const struct key_entry *selected = window_selected(&store->browser.window);
    if (store->browser.key.size)
        return &store->browser.key;
    return selected ? &selected->key : NULL;
}

/* ---- writes ---- */

void store_send_change(struct store *store, const struct action *action, const char *leader)
{
    struct key_call *write = &store->write;
    store->action = *action;
    /* A put first looks the key up, so that the key can keep its lease. */
    if (write->verb == KEY_PUT) {
        write->verb = KEY_FIND;
        write->limit = 1;
        key_after(&write->end, &write->key);
    }
    browser_send(&store->browser, write, leader);
}

/* Sends the put after its lookup has finished, with the lease that the key has, if any. */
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

/* Reports the result of the finished write as an event and in the status line. After a success, the keys are
 * read again, and a key that was put is selected if it has the current prefix. */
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
    if (!store->browser.store) /* another cluster is shown now */
        ui_close_showing(ui, SHOWS_STORE);
    if (ui_shows(ui, SHOWS_STORE))
        browser_turn(&store->browser);
    else if (store->browser.key.size || store->browser.list.began_ms)
        browser_open(&store->browser, NULL);
}
