/* GET /watch: changes of keys as server-sent events. Connects a client with this queen; watch_feed.c decides
 * which events are sent, and in which order. */
#include <errno.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/param.h>
#include <sys/resource.h>

#include "api/answer.h"
#include "api/catch_up.h"
#include "api/routes.h"
#include "api/watch_feed.h"
#include "hive/buffer.h"
#include "hive/clock.h"
#include "hive/memory.h"
#include "hive/tls.h"
#include "httpd/server_places.h"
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
/* The most that this can become: each of a page and a transaction has a value more, or many small ones, and
 * JSON needs up to six bytes for one. */
#define FILLED_BYTES ((size_t)2 * 6 * (HIVE_BODY_BYTES + WATCH_PAGE_BYTES))

/* With few descriptors, this many watchers share the connections of all clients. */
#define SHARING_WATCHERS 512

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

/* Copies the next text for the client to `data`. A watcher that waits for a change, or for room in the budget
 * for answers, holds none of that budget. Otherwise waiting watchers could use it up, and wait for ever. */
static ssize_t read_watch(void *context, void *data, size_t bytes)
{
    struct watch *watch = context;
    struct hive_buffer *text = &watch->feed.text;
    if (watch->sent == text->size) {
        hive_buffer_finish(text);
        watch->sent = 0;
        hive_stream_hold(watch->stream, watch->feed.page.capacity);
        if (!hive_stream_has_room(watch->stream, FILLED_BYTES)) {
            watch_feed_drop_page(&watch->feed);
            hive_stream_hold(watch->stream, 0);
            return HIVE_STREAM_WAIT;
        }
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

/* The watchers for which descriptors are left if all other connections are in use, and this queen leads. */
static int spare_places(struct queen *queen)
{
    struct rlimit limit;
    rlim_t each = strcmp(hive_tls_scheme(), "https") == 0 ? 3 : 1;
    rlim_t needed = HIVE_DESCRIPTORS_PLENTY + fsm_drone_count(queen_state(queen));
    if (getrlimit(RLIMIT_NOFILE, &limit) || limit.rlim_cur < needed)
        return 0;
    return (int)MIN((limit.rlim_cur - needed) / each, HIVE_WATCHERS);
}

/* Answers 503 and returns false if there is none. Clients without the cluster's token get half of the places,
 * so that others can still watch. */
static bool take_place(struct hive_request *request, struct queen *queen)
{
    bool has_token = hive_request_has_token(request);
    int spare = spare_places(queen), most = MAX(spare, SHARING_WATCHERS) / (has_token ? 1 : 2);
    if (watch_hub_count(queen_watch_hub(queen)) < (unsigned)most) {
        if (spare >= SHARING_WATCHERS)
            request_exempt(request);
        return true;
    }
    answer_unavailable(request, "busy",
                       "this queen already has %d watchers%s: use another queen, or try again later", most,
                       !has_token             ? ", the limit for clients without the cluster's token"
                       : most < HIVE_WATCHERS ? ", as many as its limit of open files allows"
                                              : "");
    return false;
}

/* Without an id or a listing, the watch starts after `index`. */
static void begin(struct hive_request *request, uint64_t index)
{
    const struct node *node = hive_request_context(request);
    const char *start, *prefix = hive_request_query(request, "prefix");
    bool is_list = false;
    if (!read_start(request, &start, &index) || !answer_flag(request, "list", &is_list) ||
        !take_place(request, node->queen))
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
    answer_unavailable(request, type, "this queen %s: try again, or watch another one", why);
}

static void on_caught_up(struct hive_request *request, const struct catch_up_result *result)
{
    const struct node *node = hive_request_context(request);
    if (result->outcome == CATCH_UP_DONE)
        begin(request, result->leader_index);
    else if (result->outcome == CATCH_UP_OLD_LEADER)
        begin(request, watch_hub_index(queen_watch_hub(node->queen)));
    else if (result->outcome == CATCH_UP_NO_INDEX)
        refuse(request, "no-quorum", "did not get the current index from the leader");
    else
        refuse(request, "no-quorum", "is behind the leader");
}

static void ask_leader(struct hive_request *request, const char *leader)
{
    const struct node *node = hive_request_context(request);
    struct catch_up_query query = {.method = "GET",
                                   .target = "/kv?forward=0&limit=1&values=0",
                                   .timeout_ms = node->config->request_timeout_ms,
                                   .done = on_caught_up};
    catch_up(request, leader, &query);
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
