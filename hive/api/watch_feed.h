/* The server-sent events for one watcher: changes of keys, and, if old changes are not available
 * any more, a listing of all keys, read in pages while changes continue. No threads, clocks or
 * sockets. One thread at a time. */
#ifndef API_WATCH_FEED_H
#define API_WATCH_FEED_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "hive/buffer.h"
#include "queen/watch.h"

/* Size of a page of a listing, which is made in one turn of the loop; at least one key. */
#define WATCH_PAGE_BYTES (128 * 1024)

/* What the feed needs next. */
enum watch_feed_need {
    WATCH_FEED_EVENTS, /* call watch_feed_read */
    WATCH_FEED_PAGE,   /* pass it the keys after `cursor`, with watch_feed_entry */
};

struct watch_feed {
    enum watch_feed_need need;
    /* The client knows everything up to this index; during a listing, only of the keys up to `cursor`. */
    uint64_t after;
    bool is_listing;
    /* During a listing: the last key that was sent; empty: none yet. */
    struct hive_buffer cursor;
    /* A page that waits until the keys before it are up to date with its index. */
    bool has_page, is_last_page;
    uint64_t page_index;
    struct hive_buffer page, page_cursor;
    /* Text to send. */
    struct hive_buffer text;
};

/* Start a watch: with the events after `index`, by resuming after an event, or with a listing. */
void watch_feed_start(struct watch_feed *feed, uint64_t index);
void watch_feed_resume(struct watch_feed *feed, uint64_t after);
void watch_feed_list(struct watch_feed *feed);
void watch_feed_finish(struct watch_feed *feed);

/* If `need` is EVENTS: reads events of the hub. Returns false if there are no more now; the watcher is woken
 * when there are. Also returns false if there is enough text. If the events after `after` are not available
 * any more, the feed restarts with a listing. */
bool watch_feed_read(struct watch_feed *feed, struct watch_hub *hub, struct watcher *watcher);

/* If `need` is PAGE: adds the entries after `cursor`, in byte order of their keys, until this returns false
 * (that entry was added, too). Then call watch_feed_page_end with the index of the state machine. */
bool watch_feed_entry(struct watch_feed *feed, const struct fsm_kv *entry);
void watch_feed_page_end(struct watch_feed *feed, uint64_t index, bool is_last);

/* Frees the page that waits for earlier changes, if there is one. The feed then needs that page again. */
void watch_feed_drop_page(struct watch_feed *feed);

/* The id from which the client has resumed is not one of this cluster: restarts with a listing. */
void watch_feed_reject_id(struct watch_feed *feed, uint64_t index);

/* Adds a comment that keeps the connection open, and the id from which to resume. */
void watch_feed_keep_alive(struct watch_feed *feed);

#endif
