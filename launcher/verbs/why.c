/* The verbs why, events and split-vote: what happens in the cluster, from the events of all queens and of
 * the launcher. All times are converted to the clock of this machine. */
#include <errno.h>
#include <inttypes.h>
#include <langinfo.h>
#include <poll.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "base/parse.h"
#include "base/user_locale.h"
#include "control/cluster_status.h"
#include "control/experiment.h"
#include "diagram/election.h"
#include "hive/api.h"
#include "hive/clock.h"
#include "hive/cluster_file.h"
#include "hive/events.h"
#include "hive/http_client.h"
#include "hive/json.h"
#include "hive/memory.h"
#include "hive/process.h"
#include "reports/replication_events.h"
#include "story/story.h"
#include "systems/system.h"
#include "verbs/event_list.h"
#include "verbs/verbs.h"

#define TIMEOUT_MS      1000
#define DECISION_MS     1500
#define RETRY_MS        50
#define SETTLED_MS      1000
#define DIAGRAM_COLUMNS 80
#define DIAGRAM_ROWS    40

struct why {
    struct verb *verb;
    struct hive_story story;
    bool has_answer; /* of a queen */
};

/* ---- gathering ---- */

static void take_answer(struct hive_http_response *response, void *context)
{
    struct why *why = context;
    struct hive_event_list list;
    if (response->status != 200)
        return; /* such as a queen that is paused */
    if (event_list_parse_all(response->body.data, response->body.size, &list, NULL) == 0) {
        why->has_answer = true;
        int64_t offset_us = hive_event_offset_us(list.clock, list.now_us, response->round_trip_us);
        for (size_t i = 0; i < list.count; i++) {
            list.items[i].time_us += offset_us;
            story_add_of_queen(&why->story, &why->verb->cluster_file, &list.items[i]);
        }
    }
    hive_event_list_finish(&list);
}

/* Begins a new story each time, because an event of another machine never gets exactly the same time
 * again. */
static void gather(struct why *why)
{
    const struct hive_cluster_file *cluster_file = &why->verb->cluster_file;
    hive_story_finish(&why->story);
    for (size_t i = 0; i < cluster_file->event_count; i++)
        hive_story_add(&why->story, &cluster_file->events[i]);
    cluster_status_ask_queens(cluster_file, "/events", take_answer, why);
    while (hive_story_add_lost_leader(&why->story, true) || hive_story_settle(&why->story))
        continue;
}

/* An election that is under way is followed to its end, unless that takes too long. */
static void gather_until_decided(struct why *why)
{
    int64_t now_ms = hive_clock_monotonic_ms(), end_ms = now_ms + DECISION_MS;
    gather(why);
    while (hive_story_is_open(&why->story, (now_ms - DECISION_MS) * 1000) &&
           hive_clock_monotonic_ms() < end_ms) {
        poll(NULL, 0, RETRY_MS);
        gather(why);
    }
    /* A queen may have answered before it voted, and another one after it had won. */
    const struct hive_event *last = hive_story_election(&why->story, 0);
    if (last && hive_clock_monotonic_us() - last->time_us < SETTLED_MS * 1000) {
        poll(NULL, 0, RETRY_MS);
        gather(why);
    }
}

/* ---- printing ---- */

static void print_json(const struct why *why, const struct hive_event *const *chain, size_t count)
{
    struct hive_buffer json = {0};
    for (size_t i = 0; i < count; i++)
        event_list_append(&json, &why->story, chain[i]);
    printf("{\"events\":[%s]}\n", json.size ? json.data : "");
    hive_buffer_finish(&json);
}

/* Elections take milliseconds, or seconds in slow mode. */
static void print_chain(const struct why *why, const struct hive_event *const *chain, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        char text[512];
        double ms = (double)(chain[i]->time_us - chain[0]->time_us) / 1000;
        hive_story_describe(&why->story, chain[i], text, sizeof text);
        printf(ms < 1000 ? "%8.1f ms  %s\n" : "%8.2f s   %s\n", ms < 1000 ? ms : ms / 1000, text);
    }
}

/* False: there is nothing to draw. */
static bool print_diagram(const struct why *why, const struct hive_event *outcome)
{
    const struct hive_cluster_file *file = &why->verb->cluster_file;
    struct election election = {0};
    struct hive_buffer text = {0};
    char title[LANES_TEXT_BYTES];
    for (size_t i = 0; i < file->node_count; i++)
        if (file->nodes[i].role == HIVE_ROLE_QUEEN)
            lanes_lane(&election.lanes, file->nodes[i].name);
    election_find(&election, &why->story, outcome,
                  election_settled_us(hive_clock_monotonic_us(), file->slow));
    election_condense(&election, DIAGRAM_ROWS);
    election_draw(&election);
    election_title(&election, title, sizeof title);
    hive_use_user_locale();
    lanes_print(&election.lanes, DIAGRAM_COLUMNS, strcmp(nl_langinfo(CODESET), "UTF-8") == 0, &text);
    bool is_drawn = election.count > 1;
    if (is_drawn)
        printf("%s %s\n\n%s%s", election.last_round ? "Election" : "Pre-vote", title, text.data,
               why->verb->is_brief ? "" : "\nThe events that led to it:\n");
    hive_buffer_finish(&text);
    election_finish(&election);
    return is_drawn;
}

/* ---- the verbs ---- */

/* Gathers the events of the cluster. If its system lacks one of `features`, prints that and returns false. */
static bool begin(struct why *why, unsigned features)
{
    const struct hive_system *sys = hive_system_of(&why->verb->cluster_file);
    const char *lack = hive_system_lack(sys, features);
    if (lack) {
        fprintf(stderr, "launcher: this does not work with %s: %s\n", sys->title, lack);
        return false;
    }
    gather_until_decided(why);
    return true;
}

static int finish(struct why *why, int status)
{
    hive_story_finish(&why->story);
    return status;
}

/* The election of the present leader; or the last attempt if there is none. A queen that is cut off attempts
 * one again and again, which explains nothing to somebody who wonders about the leader. */
static const struct hive_event *last_election(const struct why *why)
{
    struct survey status = cluster_status_start(&why->verb->cluster_file, NULL);
    survey_wait(&status);
    const struct survey_node *leader = survey_leader(&status);
    const struct hive_event *event = leader ? hive_story_election(&why->story, leader->health.term) : NULL;
    survey_finish(&status);
    return event ? event : hive_story_election(&why->story, 0);
}

int why_run(struct verb *verb)
{
    struct why why = {.verb = verb};
    if (!begin(&why, SYSTEM_EVENTS))
        return HIVE_EXIT_CONFLICT;
    const char *term = verb->words.count ? verb->words.items[0] : "";
    int64_t number = 0;
    if (*term && hive_parse_int(term, 0, INT64_MAX, &number)) {
        struct hive_error error;
        hive_error_set(&error, -EINVAL, "'%.40s' is not a term: use the number of one", term);
        return finish(&why, hive_options_usage_error(verb->command, &error));
    }
    const struct hive_event *chain[HIVE_STORY_EVENTS];
    const struct hive_event *event =
        *term ? hive_story_election(&why.story, (uint64_t)number) : last_election(&why);
    if (!event && !why.has_answer) {
        fputs("launcher: no queen answers: 'launcher status' shows which ones are down or paused\n", stderr);
        return finish(&why, HIVE_EXIT_UNAVAILABLE);
    }
    if (!event) {
        fprintf(stderr, "launcher: no queen that answers remembers an election%s%s\n",
                *term ? " in term " : "", term);
        return finish(&why, HIVE_EXIT_NOT_FOUND);
    }
    size_t count = hive_story_why(&why.story, event, chain, HIVE_STORY_EVENTS);
    if (verb->is_json) {
        print_json(&why, chain, count);
    } else if (!print_diagram(&why, event) || !verb->is_brief) {
        char conclusion[256];
        print_chain(&why, chain, count);
        int64_t settled_us = election_settled_us(hive_clock_monotonic_us(), verb->cluster_file.slow);
        story_conclude(&why.story, event, settled_us, conclusion, sizeof conclusion);
        if (*conclusion)
            printf("             %s\n", conclusion);
    }
    return finish(&why, HIVE_EXIT_OK);
}

int events_run(struct verb *verb)
{
    struct why why = {.verb = verb};
    gather_until_decided(&why);
    event_list_print(verb, &why.story);
    return finish(&why, HIVE_EXIT_OK);
}

/* ---- split-vote ---- */

#define SPLIT_SLOW       SLOW_DEFAULT
#define SPLIT_TIMEOUT_MS 60000 /* two elections take a few seconds */
#define POLL_MS          50

/* More than the longest interval between two heartbeats. */
#define HEARTBEAT_TIMEOUT_MS 10000
#define LATE_US              300000 /* until then, all queens have reported an event */

/* The queens that have had no heartbeat since then. */
struct waiting {
    int64_t since_ms;
    size_t count;
};

static void take_heartbeat(struct hive_http_response *response, void *context)
{
    struct waiting *waiting = context;
    struct hive_health health;
    if (response->status != 200 || hive_health_parse(response->body.data, response->body.size, &health, NULL))
        return;
    int64_t age_ms = hive_health_age_ms(&health, health.last_heartbeat_ms);
    if (age_ms >= 0 && age_ms < hive_clock_monotonic_ms() - waiting->since_ms)
        waiting->count--;
    hive_health_finish(&health);
}

/* The timeouts of all queens begin with the same heartbeat, so the leader is paused between two of them. */
static void await_heartbeat(const struct hive_cluster_file *file)
{
    struct waiting waiting = {.since_ms = hive_clock_monotonic_ms(), .count = 1};
    struct hive_http_client *client = hive_http_client_create();
    while (waiting.count > 0 && hive_clock_monotonic_ms() - waiting.since_ms < HEARTBEAT_TIMEOUT_MS) {
        waiting.count = 0;
        for (size_t i = 0; i < file->node_count; i++) {
            if (file->nodes[i].role != HIVE_ROLE_QUEEN || file->nodes[i].state != HIVE_NODE_RUNNING)
                continue;
            waiting.count++;
            cluster_status_get_health(client, file->nodes[i].address, NULL, TIMEOUT_MS, take_heartbeat,
                                      &waiting);
        }
        while (hive_http_client_pending(client))
            hive_http_client_wait(client, NULL, 0, TIMEOUT_MS);
        poll(NULL, 0, waiting.count > 0 ? POLL_MS : 0);
    }
    hive_http_client_destroy(client);
}

static void refresh(struct why *why)
{
    struct hive_cluster_file now;
    if (hive_cluster_file_load(why->verb->cluster_file.name, &now, NULL))
        return;
    hive_cluster_file_finish(&why->verb->cluster_file);
    why->verb->cluster_file = now;
    gather(why);
}

/* Prints the events from then on, except for details. Returns the time up to which it has printed all. */
static int64_t print_new(const struct why *why, int64_t from_us, int64_t until_us)
{
    if (until_us <= from_us)
        return from_us;
    for (size_t i = 0; i < why->story.count; i++) {
        const struct hive_event *event = &why->story.items[i];
        char text[512];
        bool is_detail = event->kind == HIVE_EVENT_WOULD_VOTE || event->kind == HIVE_EVENT_REFUSED ||
                         event->kind == HIVE_EVENT_FOLLOWS || event->kind == HIVE_EVENT_FOLLOWER ||
                         event->kind == HIVE_EVENT_VOTERS;
        if (event->time_us < from_us || event->time_us >= until_us || is_detail)
            continue;
        hive_story_describe(&why->story, event, text, sizeof text);
        puts(text);
    }
    fflush(stdout);
    return until_us;
}

/* Follows the elections until there is a leader in a later term. False: there is none in time, or the cluster
 * has ended. `was_split`: no queen has won the first election. */
static bool watch_elections(struct why *why, uint64_t term, bool *was_split)
{
    int64_t printed_us = hive_clock_monotonic_us(), end_us = printed_us + SPLIT_TIMEOUT_MS * INT64_C(1000);
    const struct hive_process launcher = why->verb->cluster_file.launcher;
    *was_split = false;
    while (hive_clock_monotonic_us() < end_us && hive_process_is_alive(launcher)) {
        poll(NULL, 0, POLL_MS);
        refresh(why);
        printed_us = print_new(why, printed_us, hive_clock_monotonic_us() - LATE_US);
        for (size_t i = 0; i < why->story.count; i++)
            *was_split |=
                why->story.items[i].kind == HIVE_EVENT_NOBODY_WON && why->story.items[i].term > term;
        const struct hive_event *last = hive_story_election(&why->story, 0);
        if (last && last->kind == HIVE_EVENT_LEADER && last->term > term && last->time_us < printed_us)
            return true;
    }
    return false;
}

static int split_vote(struct why *why)
{
    const struct hive_cluster_file *file = &why->verb->cluster_file;
    const struct hive_event *last = last_election(why);
    struct hive_error error;
    char leader[HIVE_NAME_BYTES];
    size_t running = 0, queens = 0;
    for (size_t i = 0; i < file->node_count; i++) {
        queens += file->nodes[i].role == HIVE_ROLE_QUEEN;
        running += file->nodes[i].role == HIVE_ROLE_QUEEN && file->nodes[i].state == HIVE_NODE_RUNNING;
    }
    if (!last || last->kind != HIVE_EVENT_LEADER || running < 3 || running - 1 <= queens / 2) {
        fprintf(stderr, "launcher: this needs a leader and two other queens that run, and a majority without "
                        "the leader: see 'launcher status'\n");
        return HIVE_EXIT_CONFLICT;
    }
    if (control_check_links(file, &error))
        return hive_options_fail(HIVE_EXIT_CONFLICT, &error);
    snprintf(leader, sizeof leader, "%.*s", (int)sizeof leader - 1, last->node);
    uint64_t term = last->term;
    struct control_request slow = {
        .verb = CONTROL_SLOW, .slow = file->slow > SPLIT_SLOW ? file->slow : SPLIT_SLOW, .is_tied = true};
    puts("All queens get the same election timeout, and their leader is paused.");
    enum hive_exit status = control_begin(file, &error);
    if (status == HIVE_EXIT_OK)
        status = control_send(file, &slow, NULL, &error);
    if (status == HIVE_EXIT_OK) {
        await_heartbeat(file);
        status = control_send_to_node(file, CONTROL_PAUSE, leader, &error);
    }
    if (status != HIVE_EXIT_OK) {
        hive_options_print_error(&error);
        return status;
    }
    bool was_split, has_leader = watch_elections(why, term, &was_split);
    status = control_undo(&why->verb->cluster_file, &error);
    if (status != HIVE_EXIT_OK) {
        hive_options_print_error(&error);
        return status;
    }
    if (!has_leader) {
        fprintf(stderr, "launcher: no leader was elected within %d s: see 'launcher why'\n",
                SPLIT_TIMEOUT_MS / 1000);
        return HIVE_EXIT_FAILED;
    }
    puts(was_split ? "In the second election, the timeouts were random again."
                   : "This time, the votes were not split: try again.");
    return was_split ? HIVE_EXIT_OK : HIVE_EXIT_FAILED;
}

int split_vote_run(struct verb *verb)
{
    struct why why = {.verb = verb};
    if (!begin(&why, SYSTEM_SLOW_MOTION))
        return HIVE_EXIT_CONFLICT;
    return finish(&why, split_vote(&why));
}
