/* How a listing is consistent although it is read in pages, with writes between them.
 *
 * Invariant: of the keys up to `cursor`, the client knows everything up to index `after`; of the others,
 * nothing. The next page was read later, at `page_index`. So before it is sent, the client gets the
 * changes between `after` and `page_index`, but only of keys up to `cursor`, since the other keys are in
 * this page or in later ones. After the last page, the client knows everything up to `after`, which is
 * the id of the event "listed". No event has an id before, because a client could not resume from there:
 * it would know only some keys.
 *
 * So no index is kept for each page, and the ring of events needs to hold only those that
 * happen while one page is sent. */
#include "api/watch_feed.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "api/answer.h"

/* Size of the text that is prepared at a time; at least one event. */
#define TEXT_BYTES (64 * 1024)

void watch_feed_start(struct watch_feed *feed, uint64_t index)
{
    *feed = (struct watch_feed){.need = WATCH_FEED_EVENTS, .after = index};
    hive_buffer_format(&feed->text, "event: start\nid: %" PRIu64 "\ndata: {\"index\":%" PRIu64 "}\n\n", index,
                       index);
}

void watch_feed_resume(struct watch_feed *feed, uint64_t after)
{
    *feed = (struct watch_feed){.need = WATCH_FEED_EVENTS, .after = after};
    hive_buffer_append_text(
        &feed->text, ": going on\n\n"); /* the first data, so that proxies and clients keep the connection */
}

void watch_feed_list(struct watch_feed *feed)
{
    *feed = (struct watch_feed){.need = WATCH_FEED_PAGE, .is_listing = true};
}

void watch_feed_finish(struct watch_feed *feed)
{
    hive_buffer_finish(&feed->cursor);
    hive_buffer_finish(&feed->page);
    hive_buffer_finish(&feed->page_cursor);
    hive_buffer_finish(&feed->text);
}

/* Returns true if the listing has already passed `key`, which means that the key is not after the cursor. */
static bool is_listed(const struct watch_feed *feed, struct fsm_bytes key)
{
    size_t shorter = key.size < feed->cursor.size ? key.size : feed->cursor.size;
    int order = shorter ? memcmp(key.data, feed->cursor.data, shorter) : 0;
    return order < 0 || (order == 0 && key.size <= feed->cursor.size);
}

/* Adds an event to the text. Returns false if the event must wait: there is enough text, or the event is
 * newer than the next page. */
static bool add_event(const struct watch_event *event, void *context)
{
    struct watch_feed *feed = context;
    if (feed->is_listing && event->index > feed->page_index)
        return false;
    if (answer_is_own_key(event->key.data, event->key.size))
        return true;
    if (feed->is_listing && !is_listed(feed, event->key))
        return true;
    if (feed->text.size >= TEXT_BYTES && !event->is_continued)
        return false;
    struct hive_buffer *text = &feed->text;
    hive_buffer_format(text, "event: %s\n", event->type == WATCH_PUT ? "put" : "delete");
    if (!feed->is_listing && !event->has_more) /* a client must not resume within a transaction */
        hive_buffer_format(text, "id: %" PRIu64 "\n", event->index);
    hive_buffer_append_text(text, "data: {");
    answer_append_stored(text, "key", event->key);
    if (event->type == WATCH_PUT) {
        hive_buffer_append_text(text, ",");
        answer_append_stored(text, "value", event->value);
    }
    hive_buffer_format(text, ",\"index\":%" PRIu64, event->index);
    if (event->type == WATCH_PUT)
        hive_buffer_append_text(text, event->created ? ",\"created\":true" : ",\"created\":false");
    hive_buffer_append_text(text, "}\n\n");
    return true;
}

/* Moves the waiting page of a listing into the text for the client, and ends the listing after its last page.
 * The keys before the page must be up to date with the page's index. */
static void send_page(struct watch_feed *feed)
{
    hive_buffer_append(&feed->text, feed->page.data, feed->page.size);
    hive_buffer_finish(&feed->page);
    hive_buffer_finish(&feed->cursor);
    feed->cursor = feed->page_cursor;
    feed->page_cursor = (struct hive_buffer){0};
    feed->after = feed->page_index;
    feed->has_page = false;
    feed->need = WATCH_FEED_PAGE;
    if (!feed->is_last_page)
        return;
    feed->need = WATCH_FEED_EVENTS;
    feed->is_listing = false;
    hive_buffer_finish(&feed->cursor);
    hive_buffer_format(&feed->text, "event: listed\nid: %" PRIu64 "\ndata: {\"index\":%" PRIu64 "}\n\n",
                       feed->after, feed->after);
}

/* Tells the client with the event "too-old" that it has missed changes, and begins the listing again. */
static void restart_listing(struct watch_feed *feed, uint64_t oldest)
{
    struct hive_buffer text = feed->text;
    feed->text = (struct hive_buffer){0};
    watch_feed_finish(feed);
    watch_feed_list(feed);
    feed->text = text;
    hive_buffer_format(&feed->text, "event: too-old\ndata: {\"oldest\":%" PRIu64 "}\n\n", oldest);
}

void watch_feed_reject_id(struct watch_feed *feed, uint64_t index)
{
    restart_listing(feed, index);
}

bool watch_feed_read(struct watch_feed *feed, struct watch_hub *hub, struct watcher *watcher)
{
    uint64_t before = feed->after, seen;
    int result = watch_hub_read(hub, watcher, before, add_event, feed, &seen);
    if (result == -EAGAIN)
        return false;
    if (result == -ESTALE) {
        restart_listing(feed, seen);
        return true;
    }
    feed->after = seen;
    if (feed->has_page && seen >= feed->page_index)
        send_page(feed);
    else if (feed->has_page && seen == before)
        /* The hub has not reached the index of the page yet: the watcher is woken when it has. */
        return watch_hub_read(hub, watcher, feed->page_index, add_event, feed, &seen) != -EAGAIN;
    return feed->after != before;
}

bool watch_feed_entry(struct watch_feed *feed, const struct fsm_kv *entry)
{
    struct hive_buffer *page = &feed->page;
    if (answer_is_own_key(entry->key.data, entry->key.size))
        return true;
    hive_buffer_append_text(page, "event: entry\ndata: {");
    answer_append_stored(page, "key", entry->key);
    hive_buffer_append_text(page, ",");
    answer_append_stored(page, "value", entry->value);
    hive_buffer_format(page, ",\"index\":%" PRIu64 ",\"changes\":%" PRIu64 ",\"version\":%" PRIu64 "}\n\n",
                       entry->modified_index, entry->version, entry->version);
    hive_buffer_clear(&feed->page_cursor);
    hive_buffer_append(&feed->page_cursor, entry->key.data, entry->key.size);
    return page->size < WATCH_PAGE_BYTES;
}

void watch_feed_page_end(struct watch_feed *feed, uint64_t index, bool is_last)
{
    feed->has_page = true;
    feed->page_index = index;
    feed->is_last_page = is_last;
    feed->need = WATCH_FEED_EVENTS;
    if (!feed->cursor.size || feed->after >= index)
        send_page(feed);
}

void watch_feed_drop_page(struct watch_feed *feed)
{
    if (!feed->has_page)
        return;
    hive_buffer_finish(&feed->page);
    hive_buffer_finish(&feed->page_cursor);
    feed->has_page = false;
    feed->need = WATCH_FEED_PAGE;
}

void watch_feed_keep_alive(struct watch_feed *feed)
{
    hive_buffer_append_text(&feed->text, ": alive\n");
    if (!feed->is_listing)
        hive_buffer_format(&feed->text, "id: %" PRIu64 "\n", feed->after);
    hive_buffer_append_text(&feed->text, "\n");
}
