/* Queens report addresses, and a story has names. A queen that has left the cluster is no longer listed, and
 * a later queen may have its address, so the launcher's events decide which name an address had at a time. */
#include <stdio.h>
#include <string.h>

#include "reports/replication_events.h"
#include "story/story.h"

/* Returns the name under which the launcher ran a node at `address` at that time, or NULL if the story has no
 * event about such a node. If there is none until that time, the next one counts. */
static const char *name_at(const struct hive_story *story, const char *address, int64_t time_us)
{
    const char *name = NULL;
    for (const struct hive_event *event = story->items; event < story_end(story); event++) {
        if (name && event->time_us > time_us)
            break;
        if (event_is_in(event->kind, EVENTS_OF_PROCESSES) && strcmp(EVENT_ADDRESS(event), address) == 0)
            name = event->node;
    }
    return name;
}

const char *story_next_name(const char *names, char name[HIVE_EVENT_NODES_BYTES])
{
    names += strspn(names, ", ");
    size_t bytes = strcspn(names, ",");
    snprintf(name, HIVE_EVENT_NODES_BYTES, "%.*s", (int)bytes, names);
    return bytes ? names + bytes : NULL;
}

void story_use_names(const struct hive_story *story, struct hive_event *event, story_namer *present_name,
                     const void *context)
{
    char address[HIVE_EVENT_NODES_BYTES];
    struct hive_buffer peers = {0};
    if (event_is_in(event->kind, EVENTS_OF_LAUNCHER))
        return;
    memcpy(address, event->node, sizeof address);
    snprintf(event->node, sizeof event->node, "%s", present_name(context, address));
    for (const char *rest = event->peer; (rest = story_next_name(rest, address));) {
        const char *name = name_at(story, address, event->time_us);
        if (!name)
            name = present_name(context, address);
        hive_buffer_format(&peers, "%s%s", peers.size ? "," : "", name);
    }
    snprintf(event->peer, sizeof event->peer, "%s", peers.size ? peers.data : "");
    hive_buffer_finish(&peers);
}

static const char *name_in_file(const void *cluster_file, const char *address)
{
    return hive_cluster_file_name_of(cluster_file, address);
}

void story_add_of_queen(struct hive_story *story, const struct hive_cluster_file *cluster_file,
                        const struct hive_event *event)
{
    struct hive_event named = *event;
    if (!event_is_in(event->kind, EVENTS_OF_ELECTIONS) && event->kind != HIVE_EVENT_VOTERS)
        return;
    story_use_names(story, &named, name_in_file, cluster_file);
    hive_story_add(story, &named);
}
