/* GET /watch: changes of keys as server-sent events. The first part connects a client with this queen. The
 * second part, the feed, decides which events are sent, and in which order. */
#include "api/watch.h"

#include <errno.h>
#include <inttypes.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "api/answer.h"
#include "api/routes.h"
#include "hive/buffer.h"
#include "hive/clock.h"
#include "hive/http_client.h"
#include "hive/memory.h"
#include "queen/watch.h"

/* A keep-alive is sent after this many milliseconds without an event. */
#define KEEP_ALIVE_MS 5000
/* After this time without a leader, or behind it without progress, a queen ends its watches: another one may
 * have newer data. */
#define STUCK_MS 5000
/* Interval of this check. */
#define CHECK_MS 1000
/* An id that the leader has not reached by then is that of an earlier cluster. Another queen may follow a
 * leader that was deposed. */
#define LEADER_AHEAD_MS 2000
#define AHEAD_MS        30000
/* Size of the text that is prepared at a time. */
#define FILL_BYTES (32 * 1024)
/* Size of a page of a listing, which is made in one turn of the loop; at least one key. */
#define PAGE_BYTES (128 * 1024)
/* The most that this can become: each of a page and a transaction has a value more, or many small ones, and
 * JSON needs up to six bytes for one. */
#define FILLED_BYTES ((size_t)2 * 6 * (HIVE_BODY_BYTES + PAGE_BYTES))

struct watch {
    struct queen *queen;
    struct watch_hub *hub;
    struct watcher *watcher;
    struct hive_stream *stream;
    struct hive_buffer prefix;
    struct watch_feed feed;
    /* Sent bytes of feed.text. */
    size_t sent;
    /* Monotonic: the time of the last sent data, the last time at which this queen was not stuck, and
     * the time of the next check. */
    int64_t sent_ms, unstuck_ms, check_ms;
    /* The hub's index at the last check. */
    uint64_t checked_index;
    int64_t begun_ms;
};

static void free_watch(struct watch *watch)
{
    watch_feed_finish(&watch->feed);
    hive_buffer_finish(&watch->prefix);
    free(watch);
}

struct page {
    struct watch *watch;
    bool has_more, is_read;
};

static bool add_entry(const struct fsm_kv *entry, void *context)
{
    struct page *page = context;
    page->has_more = !watch_feed_entry(&page->watch->feed, entry);
    return !page->has_more;
}

static void on_page(const struct queen_answer *answer, void *context)
{
    struct page *page = context;
    struct watch_feed *feed = &page->watch->feed;
    page->is_read = answer->outcome == QUEEN_DONE;
    if (!page->is_read)
        return; /* nothing was applied yet, or the queen is stopping */
    struct fsm_bytes prefix = {.data = page->watch->prefix.data, .size = page->watch->prefix.size},
                     after = {.data = feed->cursor.data, .size = feed->cursor.size};
    fsm_kv_each(answer->fsm, prefix, after, add_entry, page);
    watch_feed_page_end(feed, answer->index, !page->has_more);
}

/* Prepares text until there is enough, or no more data. */
static void fill(struct watch *watch)
{
    bool has_more = true;
    while (has_more && watch->feed.text.size < FILL_BYTES) {
        if (watch->feed.need == WATCH_FEED_EVENTS) {
            has_more = watch_feed_read(&watch->feed, watch->hub, watch->watcher);
        } else if (!watch->feed.cursor.size && queen_is_behind(watch->queen)) {
            has_more = false; /* a listing is to be of the current state */
        } else {
            struct page page = {.watch = watch};
            queen_read(watch->queen, true, on_page, &page);
            has_more = page.is_read;
        }
    }
}

/* Without this, the client would miss all changes until a new cluster has reached the id of an earlier
 * one. */
static void check_id(struct watch *watch, int64_t now_ms)
{
    struct queen_status status;
    uint64_t index = watch_hub_index(watch->hub);
    if (watch->feed.is_listing || watch->feed.after <= index)
        return;
    queen_status(watch->queen, &status);
    int64_t wait_ms = status.role == RAFT_LEADER ? LEADER_AHEAD_MS : AHEAD_MS;
    /* A leader that was deposed notices that within two election timeouts, and its followers within
     * another. */
    if (now_ms - watch->begun_ms >= wait_ms && now_ms - watch->begun_ms >= 3 * status.election_timeout_ms)
        watch_feed_reject_id(&watch->feed, index);
}

/* Called if there is nothing to send. Returns false if the watch must end, because this queen is
 * stuck. */
static bool keep_alive(struct watch *watch)
{
    int64_t now_ms = hive_clock_monotonic_ms();
    if (now_ms >= watch->check_ms) {
        watch->check_ms = now_ms + CHECK_MS;
        uint64_t index = watch_hub_index(watch->hub);
        bool is_current = queen_has_leader(watch->queen) && !queen_is_behind(watch->queen);
        if (is_current || index != watch->checked_index)
            watch->unstuck_ms = now_ms;
        if (is_current)
            check_id(watch, now_ms);
        watch->checked_index = index;
    }
    if (now_ms - watch->unstuck_ms >= STUCK_MS)
        return false;
    if (now_ms - watch->sent_ms >= KEEP_ALIVE_MS)
        watch_feed_keep_alive(&watch->feed);
    return true;
}

static ssize_t read_watch(void *context, void *data, size_t bytes)
{
    struct watch *watch = context;
    struct hive_buffer *text = &watch->feed.text;
    if (watch->sent == text->size) {
        hive_buffer_clear(text);
        if (text->capacity > 2 * FILL_BYTES)
            hive_buffer_finish(text); /* the next event may be far away */
        watch->sent = 0;
        hive_stream_hold(watch->stream, watch->feed.page.capacity);
        if (!hive_stream_has_room(watch->stream, FILLED_BYTES))
            return HIVE_STREAM_WAIT;
        fill(watch);
        hive_stream_hold(watch->stream, text->capacity + watch->feed.page.capacity);
        if (!text->size && !keep_alive(watch))
            return HIVE_STREAM_END;
    }
    if (!text->size)
        return HIVE_STREAM_WAIT;
    size_t count = text->size - watch->sent < bytes ? text->size - watch->sent : bytes;
    memcpy(data, text->data + watch->sent, count);
    watch->sent += count;
    watch->sent_ms = hive_clock_monotonic_ms();
    return (ssize_t)count;
}

static void close_watch(void *context)
{
    struct watch *watch = context;
    watch_hub_leave(watch->hub, watch->watcher);
    free_watch(watch);
}

static void wake(void *context)
{
    struct watch *watch = context;
    hive_stream_wake(watch->stream);
}

/* Reads the index after which the client continues. The header is newer than the query, because
 * browsers set it when they reconnect. `*text` is NULL if there is neither. Answers 400 and returns
 * false if it is not a number. */
static bool read_start(struct hive_request *request, const char **text, uint64_t *after)
{
    char *end;
    *text = hive_request_header(request, "Last-Event-ID");
    if (!*text)
        *text = hive_request_query(request, "after");
    if (!*text)
        return true;
    errno = 0;
    *after = strtoull(*text, &end, 10);
    if (**text >= '0' && **text <= '9' && !*end && !errno && *after < UINT64_MAX)
        return true;
    hive_request_reply_problem(request, 400, "bad-request",
                               "Last-Event-ID (or ?after=) must be the id of an event, such as 12");
    return false;
}

/* Clients without the cluster's token get half of the places, so that others can still watch. */
static bool answer_if_too_many_watchers(struct hive_request *request, const struct watch_hub *hub)
{
    bool has_token = hive_request_has_token(request);
    int most = has_token ? HIVE_WATCHERS : HIVE_WATCHERS / 2;
    if (watch_hub_count(hub) < (unsigned)most)
        return false;
    hive_request_set_header(request, "Retry-After", "1");
    hive_request_reply_problem(request, 503, "busy",
                               "this queen already has %d watchers%s: use another queen, or try again later",
                               most, has_token ? "" : ", the limit for clients without the cluster's token");
    return true;
}

/* Without an id or a listing, the watch starts after `index`. */
static void begin(struct hive_request *request, uint64_t index)
{
    const struct node *node = hive_request_context(request);
    const char *start, *prefix = hive_request_query(request, "prefix");
    bool is_list = false;
    if (!read_start(request, &start, &index) || !answer_flag(request, "list", &is_list) ||
        answer_if_too_many_watchers(request, queen_watch_hub(node->queen)))
        return;
    struct watch *watch = hive_calloc(1, sizeof *watch);
    watch->queen = node->queen;
    watch->hub = queen_watch_hub(node->queen);
    hive_buffer_append_text(&watch->prefix, prefix ? prefix : "");
    watch->watcher =
        watch_hub_join(watch->hub, (struct fsm_bytes){watch->prefix.data, watch->prefix.size}, wake, watch);
    watch->sent_ms = watch->unstuck_ms = watch->begun_ms = hive_clock_monotonic_ms();
    watch->checked_index = watch_hub_index(watch->hub);
    if (start)
        watch_feed_resume(&watch->feed, index);
    else if (is_list)
        watch_feed_list(&watch->feed);
    else
        watch_feed_start(&watch->feed, index);
    struct hive_stream_source source = {.read = read_watch,
                                        .closed = close_watch,
                                        .context = watch,
                                        .bytes = HIVE_STREAM_OPEN_ENDED,
                                        .poll_ms = CHECK_MS};
    hive_request_set_header(request, "Cache-Control", "no-store");
    hive_request_set_header(request, "X-Accel-Buffering", "no"); /* otherwise nginx buffers the events */
    hive_request_reply_stream(request, 200, "text/event-stream; charset=utf-8", &source, &watch->stream);
}

static void refuse(struct hive_request *request, const char *type, const char *why)
{
    if (answer_if_removed(request))
        return;
    hive_request_set_header(request, "Retry-After", "1");
    hive_request_reply_problem(request, 503, type, "this queen %s: try again, or watch another one", why);
}

/* A watch on a follower that waits until the entry with the leader's index is applied. */
struct opening {
    struct hive_request *request;
    uint64_t index;
};

static void on_caught_up(const struct queen_answer *answer, void *context)
{
    struct opening *opening = context;
    if (answer->outcome == QUEEN_DONE)
        begin(opening->request, opening->index);
    else if (answer->outcome == QUEEN_STOPPING)
        answer_unless_done(opening->request, answer);
    else
        refuse(opening->request, "no-quorum", "is behind the leader");
    free(opening);
}

static void on_leaders_index(struct hive_http_response *response, void *context)
{
    struct hive_request *request = context;
    const struct node *node = hive_request_context(request);
    uint64_t index;
    if (response->status == 200 && answer_read_etag(response->etag, &index)) {
        struct opening *opening = hive_malloc(sizeof *opening);
        *opening = (struct opening){.request = request, .index = index};
        queen_read_after(node->queen, index, on_caught_up, opening);
    } else if (response->status == 200 || response->status == 401) { /* the leader is of version 0.3.0 */
        begin(request, watch_hub_index(queen_watch_hub(node->queen)));
    } else {
        refuse(request, "no-quorum", "did not get the current index from the leader");
    }
}

static void ask_leader(struct hive_request *request, const char *leader)
{
    const struct node *node = hive_request_context(request);
    char *url = hive_format("http://%s/kv?forward=0&limit=1&values=0", leader);
    struct hive_http_request question = {.method = "GET",
                                         .url = url,
                                         .token = hive_request_key(request),
                                         .timeout_ms =
                                             forward_timeout_ms(node, node->config->request_timeout_ms)};
    hive_http_client_start(node->client, &question, on_leaders_index, request);
    free(url);
}

static void on_read(const struct queen_answer *answer, void *context)
{
    struct hive_request *request = context;
    if (answer->outcome == QUEEN_DONE)
        begin(request, answer->index);
    else if (answer->outcome == QUEEN_NOT_LEADER && answer->leader)
        ask_leader(request, answer->leader);
    else if (answer->outcome == QUEEN_NOT_LEADER)
        refuse(request, "no-leader", "knows no leader now");
    else if (answer->outcome == QUEEN_UNCONFIRMED)
        refuse(request, "no-quorum", "may no longer be the leader");
    else
        answer_unless_done(request, answer);
}

/* Without an id, a watch starts like a linearizable read. Otherwise a client that has written before it
 * watches could get that write as a change, or a listing without it. */
void handle_watch(struct hive_request *request, void *context)
{
    struct node *node = context;
    const char *start;
    if (answer_if_drone(request, node) || !read_start(request, &start, &(uint64_t){0}))
        return;
    if (!queen_has_leader(node->queen))
        refuse(request, "no-leader", "knows no leader now");
    else if (start)
        begin(request, 0);
    else
        answer_read(request, node, false, on_read, request);
}

/* ---- watch feed ---- */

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

/* True if `key` was listed already. */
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
    answer_append_bytes(text, "key", event->key);
    if (event->type == WATCH_PUT) {
        hive_buffer_append_text(text, ",");
        answer_append_bytes(text, "value", event->value);
    }
    hive_buffer_format(text, ",\"index\":%" PRIu64, event->index);
    if (event->type == WATCH_PUT)
        hive_buffer_append_text(text, event->created ? ",\"created\":true" : ",\"created\":false");
    hive_buffer_append_text(text, "}\n\n");
    return true;
}

/* Sends the page, once the keys before it are up to date with its index. */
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
    answer_append_bytes(page, "key", entry->key);
    hive_buffer_append_text(page, ",");
    answer_append_bytes(page, "value", entry->value);
    hive_buffer_format(page, ",\"index\":%" PRIu64 ",\"changes\":%" PRIu64 "}\n\n", entry->modified_index,
                       entry->version);
    hive_buffer_clear(&feed->page_cursor);
    hive_buffer_append(&feed->page_cursor, entry->key.data, entry->key.size);
    return page->size < PAGE_BYTES;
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

void watch_feed_keep_alive(struct watch_feed *feed)
{
    hive_buffer_append_text(&feed->text, ": alive\n");
    if (!feed->is_listing)
        hive_buffer_format(&feed->text, "id: %" PRIu64 "\n", feed->after);
    hive_buffer_append_text(&feed->text, "\n");
}
