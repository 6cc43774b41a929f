/* What the files that implement model.h need of each other. */
#ifndef MODEL_MODEL_PRIVATE_H
#define MODEL_MODEL_PRIVATE_H

#include "model/model.h"

#define CLOCK_SLACK_MS 100  /* an answer may wait this long in our own process */
#define OWN_ACTION_MS  3000 /* the nodes report links that the user has cut within this time */

/* ---- model.c ---- */

/* Passes an update to the model's listener, if it has one. */
void model_report(const struct model *model, const struct update *update);

/* Returns true if a queen that is up leads a later term than `term`. */
bool model_has_newer_leader(const struct model *model, uint64_t term);

/* ---- conditions.c ---- */

bool model_was_killed(int exit_status);

void model_forget_action(struct node *node);

/* Marks a queen's timeline as unknown since its last answer, if the queen seemed to be up for long without an
 * answer, as while hivetop was suspended. Call this when it turns out that the queen's process has ended at
 * some moment since. */
void model_mark_unobserved(struct model *model, const struct node *node);

/* Returns true if the node's last answer is so old that the time since counts as unobserved. */
bool model_has_gap(const struct model *model, const struct node *node);

/* Derives the node's condition anew, and records a change in the events and the timeline. Call this whenever
 * something about the node has changed. */
void model_update_condition(struct model *model, struct node *node);

/* Replaces the event that a node went down by one with the real cause and time. Call this if a poll failed
 * before it was known how the process had ended. */
void model_explain_end(struct model *model, struct node *node);

/* Marks the node's last answer as outdated, since its process was stopped or replaced. Until the next answer,
 * the node counts as one that missed a poll. */
void model_expire_answer(struct node *node);

/* ---- observed.c ---- */

/* Adds events for what has changed since the node's last answer. */
void model_observe(struct model *model, struct node *node, const struct health_report *report);

/* ---- programs.c ---- */

/* Adds the lines of the attempts that outlast DECISION_PROBATION_US between the model's time and `now_us`. */
void model_end_probations(struct model *model, int64_t now_us);

/* Adds an event if `report` shows that a lost drone has returned, and has ended the programs that the leader
 * has given up there. The log has no entry for that. Call this before the node takes the report. */
void model_report_old_copies(struct model *model, struct node *drone, const struct health_report *report);

/* ---- story.c ---- */

/* Adds the events that no queen reports: that nobody won a term, or that a queen won whose own events are
 * lost. These follow only from the events of all queens, so nothing is added until all of those have
 * arrived. */
void model_settle_story(struct model *model);

void model_take_launcher_events(struct model *model, const struct hive_cluster_file *cluster_file);

/* Adds events for the role changes in `health` that the node's last answer did not have, also those between
 * two polls. A pre-vote that is repeated in the same term is one event. Does nothing for a queen that reports
 * events. */
void model_report_transitions(struct model *model, const struct node *node, const struct hive_health *health);

#endif
