/* A value is fetched only when its index has changed. After a slow or large round of requests, the next round
 * waits longer, so that browsing does not burden the cluster. */
#include "store/browser.h"

#include <stdio.h>
#include <string.h>

#include "client/session.h"
#include "model/summary.h"

#define REST_FACTOR  4
#define BYTES_PER_MS 1000
#define REST_MOST_MS 10000

void browser_send(const struct browser *browser, struct key_call *call, const char *address)
{
    call->session = browser->session;
    call->token = browser->token;
    snprintf(call->address, sizeof call->address, "%s", address);
    browser->store->start(call);
}

void browser_drop(struct key_call *call)
{
    if (call->session && !call->is_done)
        hive_session_forget(call->session, call);
    key_call_finish(call);
}

/* ---- rounds ---- */

static void reset(struct browser_poll *poll)
{
    browser_drop(&poll->call);
    *poll = (struct browser_poll){0};
}

/* Returns true if the poll is between rounds, and its next round may begin. */
static bool is_due(const struct browser *browser, const struct browser_poll *poll)
{
    return !poll->began_ms && poll->tick != browser->tick && browser->model->now_ms >= poll->next_ms;
}

static void send_call(const struct browser *browser, struct browser_poll *poll, const char *address)
{
    poll->began_ms = poll->began_ms ? poll->began_ms : browser->model->now_ms;
    browser_send(browser, &poll->call, address);
}

/* Ends the poll's round, if one is under way, and schedules the next one by the round's duration and size. */
static void end_round(struct browser *browser, struct browser_poll *poll)
{
    int64_t now_ms = browser->model->now_ms;
    int64_t rest_ms = REST_FACTOR * (now_ms - poll->began_ms) + poll->bytes / BYTES_PER_MS;
    if (!poll->began_ms)
        return;
    poll->next_ms = now_ms + (rest_ms < REST_MOST_MS ? rest_ms : REST_MOST_MS);
    poll->tick = browser->tick;
    poll->began_ms = poll->bytes = 0;
    browser->has_news = true;
}

/* Returns true if the poll's call has succeeded; the caller then finishes the call. If the call has failed,
 * records the problem, finishes the call and ends the round. */
static bool has_answer(struct browser *browser, struct browser_poll *poll)
{
    if (!poll->call.is_done)
        return false;
    memcpy(poll->problem, poll->call.problem, sizeof poll->problem);
    for (size_t i = 0; i < poll->call.found.count; i++)
        poll->bytes += (int64_t)poll->call.found.items[i].value.size;
    if (!poll->problem[0])
        return true;
    key_call_finish(&poll->call);
    end_round(browser, poll);
    return false;
}

/* ---- the list ---- */

/* Chooses the queen from which keys are read: the leader, or else the running queen that has applied the
 * most. */
static void choose_source(struct browser *browser)
{
    const struct node *leader = summary_leader(browser->model);
    const struct node *best = leader;
    for (size_t i = 0; !leader && i < browser->model->queen_count; i++) {
        const struct node *node = browser->model->nodes[i];
        if (node->condition == CONDITION_UP && (!best || node->health.log_applied > best->health.log_applied))
            best = node;
    }
    const char *address = best ? best->address : "";
    if (strcmp(browser->source, address) != 0)
        reset(&browser->list);
    snprintf(browser->source, sizeof browser->source, "%s", address);
}

/* Passes the answer about the list of keys to the window, and sends the window's next request. */
static void turn_list(struct browser *browser)
{
    struct browser_poll *poll = &browser->list;
    struct window *window = &browser->window;
    if (has_answer(browser, poll)) {
        browser->has_news |= window_take(window, &poll->call, browser->model->now_ms);
        key_call_finish(&poll->call);
    }
    bool is_waiting = poll->problem[0] && !is_due(browser, poll) && !window->is_outdated;
    if (poll->call.session || !browser->source[0] || is_waiting)
        return;
    window->is_due |= is_due(browser, poll);
    if (window_ask(window, &poll->call))
        send_call(browser, poll, browser->source);
    else
        end_round(browser, poll);
}

/* ---- one key ---- */

const struct browser_copy *browser_copy(const struct browser *browser, const char *address)
{
    for (size_t i = 0; i < browser->copy_count; i++) {
        if (strcmp(browser->copies[i].address, address) == 0)
            return &browser->copies[i];
    }
    return NULL;
}

const struct browser_copy *browser_shown(const struct browser *browser)
{
    const struct browser_copy *chosen = browser_copy(browser, browser->chosen);
    return chosen ? chosen : browser_copy(browser, browser->source);
}

static void clear_copy(struct browser_copy *copy)
{
    reset(&copy->poll);
    key_list_cut(&copy->found, 0);
    *copy = (struct browser_copy){0};
}

static void replace(struct key_list *list, struct key_list *next)
{
    key_list_cut(list, 0);
    *list = *next;
    *next = (struct key_list){0};
}

/* Returns true if both lists have an entry, and the two entries have the same index. */
static bool is_same(const struct key_list *a, const struct key_list *b)
{
    return a->count && b->count && a->items->index == b->items->index;
}

/* Stores a queen's answer about the open key in its copy. The whole value is kept only for the shown copy. */
static void take_copy(struct browser *browser, struct browser_copy *copy)
{
    struct key_list *found = &copy->poll.call.found;
    if (copy->poll.call.verb == KEY_GET && found->count) {
        copy->found.items->index = found->items->index;
        window_take_preview(copy->found.items, found->items);
        if (copy == browser_shown(browser)) {
            replace(&browser->whole, found);
            browser->serial++;
        }
    } else {
        if (is_same(&copy->found, found))
            window_take_preview(found->items, copy->found.items);
        replace(&copy->found, found);
    }
    copy->is_known = true;
    key_call_finish(&copy->poll.call);
}

/* Polls one queen for the open key: takes its answer, and then requests the key's index or, if needed, its
 * value. */
static void turn_copy(struct browser *browser, struct browser_copy *copy, const struct node *node)
{
    struct browser_poll *poll = &copy->poll;
    if (strcmp(copy->address, node->address) != 0)
        clear_copy(copy);
    memcpy(copy->address, node->address, sizeof copy->address);
    if (node->condition != CONDITION_UP) {
        reset(poll);
        return;
    }
    if (has_answer(browser, poll))
        take_copy(browser, copy);
    if (poll->call.session)
        return;
    bool lacks_whole = copy == browser_shown(browser) && !is_same(&copy->found, &browser->whole);
    bool lacks_value = copy->found.count && !poll->problem[0] && (lacks_whole || copy->found.items->size < 0);
    if (!lacks_value && !is_due(browser, poll)) {
        end_round(browser, poll);
        return;
    }
    poll->call = (struct key_call){.verb = lacks_value ? KEY_GET : KEY_LIST, .limit = 1};
    key_copy(&poll->call.key, &browser->key);
    key_after(&poll->call.end, &browser->key);
    send_call(browser, poll, copy->address);
}

/* Polls the time that is left on the lease of the shown copy, if that has a lease. */
static void turn_lease(struct browser *browser)
{
    struct browser_poll *poll = &browser->lease;
    const struct browser_copy *copy = browser_shown(browser);
    if (has_answer(browser, poll)) {
        browser->left_s = poll->call.left_s;
        key_call_finish(&poll->call);
        end_round(browser, poll);
    }
    if (!copy || !copy->found.count || !copy->found.items->lease || !is_due(browser, poll))
        return;
    poll->call = (struct key_call){.verb = KEY_LEASE, .lease = copy->found.items->lease};
    send_call(browser, poll, copy->address);
}

void browser_open(struct browser *browser, const struct hive_buffer *key)
{
    for (size_t i = 0; i < HIVE_QUEENS; i++)
        clear_copy(&browser->copies[i]);
    reset(&browser->list);
    reset(&browser->lease);
    key_list_cut(&browser->whole, 0);
    hive_buffer_finish(&browser->key);
    browser->copy_count = 0;
    browser->chosen[0] = '\0';
    browser->left_s = -1;
    browser->serial++;
    if (key)
        key_copy(&browser->key, key);
}

void browser_finish(struct browser *browser)
{
    browser_open(browser, NULL);
    window_finish(&browser->window);
}

void browser_turn(struct browser *browser)
{
    const struct model *model = browser->model;
    browser->window.scans_ranges = browser->store->scans_ranges;
    choose_source(browser);
    if (browser->key.size) {
        browser->copy_count = model->queen_count < HIVE_QUEENS ? model->queen_count : HIVE_QUEENS;
        for (size_t i = 0; i < browser->copy_count; i++)
            turn_copy(browser, &browser->copies[i], model->nodes[i]);
        turn_lease(browser);
    } else {
        turn_list(browser);
    }
}
