/* Searches in a story, beyond those of hive/events.h. Pure. */
#ifndef CLIENT_STORY_H
#define CLIENT_STORY_H

#include "hive/events.h"

/* The place after the last event. */
const struct hive_event *story_end(const struct hive_story *story);

/* The newest event of that kind before `end`, or NULL; `node` NULL and `term` 0: of any. */
const struct hive_event *story_last_before(const struct hive_story *story, const struct hive_event *end,
                                           enum hive_event_kind kind, const char *node, uint64_t term);

/* `names` is a list such as "q1, q2" or "q1,q2"; an empty one stands for all. */
bool story_has_name(const char *names, const char *name);

#endif
