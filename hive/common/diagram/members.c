/* Reads the lists of voters in a story, and looks for signs of changes if there is no list. */
#include "diagram/members.h"

#include <string.h>

#include "diagram/scene.h"
#include "reports/replication_events.h"
#include "story/story.h"

static bool reports_voters(const struct hive_event *event)
{
    return event->kind == HIVE_EVENT_PRE_VOTE || event->kind == HIVE_EVENT_CANDIDATE ||
           event->kind == HIVE_EVENT_APPENDED;
}

/* ---- signs of a change ---- */

bool members_has_come_after(const struct hive_story *story, const char *name, int64_t time_us)
{
    for (const struct hive_event *event = story->items; event < story_end(story); event++) {
        if (event_is_in(event->kind, EVENTS_OF_LINKS) || strcmp(event->node, name) != 0)
            continue;
        bool is_start = event->kind == HIVE_EVENT_RUN || (event->kind == HIVE_EVENT_STARTED && !event->term);
        return is_start && event->time_us > time_us;
    }
    return false;
}

/* Returns true if the launcher's event is about a queen that is no longer listed. The launcher's names of
 * queens differ from each other only in their numbers, and from those of drones in their letters. */
static bool is_about_former_queen(const struct lanes *present, const struct hive_event *event)
{
    size_t letters = strcspn(event->node, "0123456789");
    return letters && strncmp(event->node, present->names[0], letters) == 0 &&
           !scene_lane(present, event->node);
}

static bool shows_change(const struct lanes *present, const struct hive_event *event)
{
    if (event_is_in(event->kind, EVENTS_OF_PROCESSES))
        return is_about_former_queen(present, event);
    if (!event_is_in(event->kind, EVENTS_OF_ELECTIONS | EVENTS_OF_ENTRY))
        return false;
    if (reports_voters(event) && event->voters > 0 && event->voters != present->count)
        return true;
    /* A queen of an older release leaves out the address of a former member. */
    bool has_peer =
        event->peer[0] || event_is_in(event->kind, EVENTS_OF_VOTES) || event->kind == HIVE_EVENT_FOLLOWS;
    return !scene_lane(present, event->node) || (has_peer && !scene_lane(present, event->peer));
}

static bool has_changed(const struct hive_story *story, const struct lanes *present)
{
    const struct hive_event *first_of_term = NULL;
    for (const struct hive_event *event = story->items; event < story_end(story); event++) {
        bool has_empty_disk = event->kind == HIVE_EVENT_STARTED && !event->term;
        if (shows_change(present, event) || (has_empty_disk && first_of_term))
            return true;
        if (!first_of_term && (event->kind == HIVE_EVENT_LEADER || event->kind == HIVE_EVENT_FOLLOWS))
            first_of_term = event;
    }
    for (int lane = 0; first_of_term && lane < present->count; lane++)
        if (members_has_come_after(story, present->names[lane], first_of_term->time_us))
            return true;
    return false;
}

void members_source_init(struct members_source *source, const struct hive_story *story, struct lanes *lanes)
{
    source->story = story;
    source->present = *lanes;
    source->has_changed = has_changed(story, lanes);
    *lanes = (struct lanes){0};
}

/* ---- the members of a moment ---- */

static lanes_set add_lane(struct lanes *lanes, const char *name)
{
    int lane = lanes_lane(lanes, name);
    return lane == LANES_NONE ? 0 : LANES_BIT(lane);
}

/* Adds a lane for each voter in the list that follows `report`, and returns these lanes. */
static lanes_set add_listed_voters(const struct hive_story *story, const struct hive_event *report,
                                   struct lanes *lanes)
{
    lanes_set voters = 0;
    for (const struct hive_event *event = report + 1; event < story_end(story); event++) {
        char name[HIVE_EVENT_NODES_BYTES];
        if (strcmp(event->node, report->node) != 0 ||
            event_is_in(event->kind, EVENTS_OF_LAUNCHER | EVENTS_OF_WRITER))
            continue;
        if (event->kind != HIVE_EVENT_VOTERS || lanes_size(voters) == report->voters)
            break;
        for (const char *rest = event->peer; (rest = story_next_name(rest, name));)
            voters |= add_lane(lanes, name);
    }
    return voters;
}

struct members members_find(const struct members_source *source, const struct hive_event *event,
                            struct lanes *lanes)
{
    const struct lanes *present = &source->present;
    struct members members = {0};
    if (reports_voters(event) && event->voters > 0) {
        lanes_set voters = add_listed_voters(source->story, event, lanes);
        members.count = event->voters;
        if (lanes_size(voters) == members.count)
            members.voters = voters;
        if (members.voters || source->has_changed)
            return members;
    }
    for (int lane = 0; lane < present->count; lane++) {
        if (!source->has_changed)
            members.voters |= add_lane(lanes, present->names[lane]);
        else if (!members_has_come_after(source->story, present->names[lane], event->time_us))
            add_lane(lanes, present->names[lane]);
    }
    members.count = lanes_size(members.voters);
    return members;
}

int members_needed(struct members members)
{
    return members.count ? members.count / 2 + 1 : 0;
}

bool members_may_vote(struct members members, int lane)
{
    return !members.voters || members.voters & LANES_BIT(lane);
}

/* Returns true if the story has an event about the process of the queen. Older launchers do not report
 * addresses, so there is none for a former member that is known only by its address. */
static bool has_process_event(const struct hive_story *story, const char *name)
{
    for (const struct hive_event *event = story->items; event < story_end(story); event++)
        if (event_is_in(event->kind, EVENTS_OF_PROCESSES) && strcmp(event->node, name) == 0)
            return true;
    return false;
}

void members_mark_lanes(const struct members_source *source, struct members members, struct lanes *lanes)
{
    int queens = lanes->count - lanes->has_client;
    lanes->without_vote = members.voters ? scene_lanes(lanes, "") & ~members.voters : 0;
    lanes->unnamed = members.count > queens ? members.count - queens : 0;
    for (int lane = 0; lane < queens; lane++) {
        const char *name = lanes->names[lane];
        if (!scene_lane(&source->present, name) && !has_process_event(source->story, name))
            lanes->unobserved |= LANES_BIT(lane);
    }
}
