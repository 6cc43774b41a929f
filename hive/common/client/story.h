/* Searches in a story, beyond those of hive/events.h. Pure. */
#ifndef CLIENT_STORY_H
#define CLIENT_STORY_H

#include "hive/events.h"

/* The place after the last event. */
const struct hive_event *story_end(const struct hive_story *story);

/* The newest event of that kind before `end`, or NULL; `node` NULL and `term` 0: of any. */
const struct hive_event *story_last_before(const struct hive_story *story, const struct hive_event *end,
                                           enum hive_event_kind kind, const char *node, uint64_t term);

/* An event about links, such as a cut, includes the link between these two nodes. */
bool story_is_between(const struct hive_event *links, const char *one, const char *other);

#endif
