/* Prints events for the verbs why and events. */
#ifndef VERBS_EVENT_LIST_H
#define VERBS_EVENT_LIST_H

#include "hive/events.h"
#include "verbs/verbs.h"

/* Appends an event of the story, with its sentence, to the members of a JSON array in `json`. */
void event_list_append(struct hive_buffer *json, const struct hive_story *story,
                       const struct hive_event *event);

/* Asks the queens for their decisions about programs, and prints those and the events of the story in the
 * order of time, as lines or as JSON. The story must have times of this machine's monotonic clock. */
void event_list_print(const struct verb *verb, const struct hive_story *story);

#endif
