/* Searches in a story (the events of a cluster in the order of time), beyond those of hive/events.h. Pure. */
#ifndef CLIENT_STORY_H
#define CLIENT_STORY_H

#include "hive/cluster_file.h"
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

/* Returns true if `event` is a candidacy to which a leader has handed over because that leader was
 * removed. */
bool story_follows_removal(const struct hive_event *event);

/* Returns true if `event` is the candidacy of a queen that the user has timed out. */
bool story_is_time_out(const struct hive_event *event);

/* Returns the first such candidacy in `term`, or NULL. */
const struct hive_event *story_time_out_in(const struct hive_story *story, uint64_t term);

/* Returns true if the queen of the pre-vote `event` has left the term of its last leader because the user has
 * timed a queen out. It has then lost that leader to the newer term, and not for lack of heartbeats. */
bool story_follows_time_out(const struct hive_story *story, const struct hive_event *event);

/* Returns the next answer that the voter of `answer` has given to the same pre-vote, or NULL. A queen repeats
 * its pre-vote until it becomes a candidate, and each answer replaces the one before. */
const struct hive_event *story_next_answer(const struct hive_story *story, const struct hive_event *answer);

/* Writes why nothing came of a pre-vote, as hive_story_conclude does. The text stays empty for a pre-vote
 * after `settled_us`, whose answers may still be on their way. */
void story_conclude(const struct hive_story *story, const struct hive_event *event, int64_t settled_us,
                    char *text, size_t bytes);

/* ---- story_names.c ---- */

/* Copies the first name of the list `names` to `name`, and returns the rest of the list. Returns NULL if the
 * list has no more names. */
const char *story_next_name(const char *names, char name[HIVE_EVENT_NODES_BYTES]);

/* Returns the name of the node that has this address now, or else a text that stands for the address. */
typedef const char *story_namer(const void *context, const char *address);

/* Replaces the addresses in an event of a queen by the names that they had at its time. The story should have
 * the launcher's events already. */
void story_use_names(const struct hive_story *story, struct hive_event *event, story_namer *present_name,
                     const void *context);

/* Adds an event of a queen to the story, with the names of the cluster, if the event is about elections. */
void story_add_of_queen(struct hive_story *story, const struct hive_cluster_file *cluster_file,
                        const struct hive_event *event);

#endif
