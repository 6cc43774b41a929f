/* Searches in a story (the events of a cluster in the order of time), beyond those of hive/events.h. Pure. */
#ifndef CLIENT_STORY_H
#define CLIENT_STORY_H

#include "hive/events.h"

/* Returns a pointer just past the last event of the story. */
const struct hive_event *story_end(const struct hive_story *story);

/* Returns the newest event of this kind before `end`, or NULL. Unless `node` is NULL or `term` is 0, the
 * event must also have that node or term. */
const struct hive_event *story_last_before(const struct hive_story *story, const struct hive_event *end,
                                           enum hive_event_kind kind, const char *node, uint64_t term);

/* Returns true if `name` is in `names`, a list such as "q1, q2" or "q1,q2". An empty list stands for all
 * names. */
bool story_has_name(const char *names, const char *name);

#endif
