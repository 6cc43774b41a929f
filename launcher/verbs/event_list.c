/* The list of 'launcher events' has the events of elections and faults, and the same lines about programs as
 * hivetop. */
#include "verbs/event_list.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/json.h"
#include "control/cluster_status.h"
#include "hive/clock.h"
#include "hive/memory.h"
#include "reports/replication_events.h"
#include "story/decisions.h"
#include "story/story.h"
#include "systems/system.h"

#define TEXT_BYTES 512

void event_list_append(struct hive_buffer *json, const struct hive_story *story,
                       const struct hive_event *event)
{
    static const struct hive_event empty;
    char text[TEXT_BYTES];
    hive_story_describe(story, event, text, sizeof text);
    hive_buffer_append_text(json, json->size ? ",{" : "{");
    hive_json_append_fields(json, hive_event_fields, &empty, event);
    json_append_text(json, "text", text);
    hive_buffer_append_text(json, "}");
}

static void take_decisions(struct hive_http_response *response, void *context)
{
    struct decisions_answer answer = {0};
    if (response->status == 200 && hive_json_parse(response->body.data, response->body.size,
                                                   decisions_answer_fields, &answer, NULL) == 0) {
        int64_t offset_us = hive_event_offset_us(answer.clock, answer.now_us, response->round_trip_us);
        for (size_t i = 0; i < answer.count; i++) {
            answer.items[i].time_us += offset_us;
            decisions_add(context, &answer.items[i]);
        }
    }
    hive_json_finish(decisions_answer_fields, &answer);
}

static void print_line(int64_t time_us, const char *text)
{
    char time[HIVE_CLOCK_TEXT_BYTES];
    hive_clock_format_local(time_us / 1000 + hive_clock_offset_ms(), time);
    printf("%s  %s\n", time, text);
}

/* Appends the event to `json` or, if that is NULL, prints it. */
static void put_event(struct hive_buffer *json, const struct hive_story *story,
                      const struct hive_event *event)
{
    char text[TEXT_BYTES];
    if (event->kind == HIVE_EVENT_VOTERS)
        return;
    if (json) {
        event_list_append(json, story, event);
        return;
    }
    hive_story_describe(story, event, text, sizeof text);
    print_line(event->time_us, text);
}

/* Appends the line that ends with the decision to `json` or, if that is NULL, prints it. In JSON, it also has
 * the members that scripts expect of every event. */
static void put_decision(struct hive_buffer *json, const struct hive_story *story,
                         const struct decisions *decisions, const struct decision *decision)
{
    static const struct decision empty;
    char text[TEXT_BYTES];
    decisions_describe(decisions, decision, story, text, sizeof text);
    if (!json) {
        print_line(decision->time_us, text);
        return;
    }
    struct decision members = *decision;
    members.text[0] = '\0'; /* the sentence takes the place of the few words */
    hive_buffer_format(json, "%s{\"number\":%" PRIu64, json->size ? "," : "", decision->index);
    hive_json_append_fields(json, decision_fields, &empty, &members);
    json_append_text(json, "node", decision->drone);
    json_append_text(json, "text", text);
    hive_buffer_append_text(json, "}");
}

void event_list_print(const struct verb *verb, const struct hive_story *story)
{
    struct decisions decisions = {0};
    struct hive_buffer members = {0}, *json = verb->is_json ? &members : NULL;
    if (hive_system_has(hive_system_of(&verb->cluster_file), SYSTEM_TASKS))
        cluster_status_ask_queens(&verb->cluster_file, "/decisions", take_decisions, &decisions);
    bool *is_last = hive_calloc(decisions.count + 1, sizeof *is_last);
    decisions_find_lines(&decisions, hive_clock_monotonic_ms() * 1000, is_last);
    const struct hive_event *event = story->items;
    for (size_t i = 0; i < decisions.count; i++) {
        if (!is_last[i])
            continue;
        for (; event < story_end(story) && event->time_us <= decisions.items[i].time_us; event++)
            put_event(json, story, event);
        put_decision(json, story, &decisions, &decisions.items[i]);
    }
    for (; event < story_end(story); event++)
        put_event(json, story, event);
    if (json)
        printf("{\"events\":[%s]}\n", json->size ? json->data : "");
    free(is_last);
    hive_buffer_finish(&members);
    decisions_finish(&decisions);
}
