/* What the files that implement model.h need of each other. */
#ifndef MODEL_MODEL_PRIVATE_H
#define MODEL_MODEL_PRIVATE_H

#include "model/model.h"

#define CLOCK_SLACK_MS 100  /* an answer may wait this long in our own process */
#define OWN_ACTION_MS  3000 /* the nodes report links that the user has cut within this time */

/* ---- model.c ---- */

void model_report(const struct model *model, const struct update *update);

/* Another queen leads a newer term. */
bool model_has_newer_leader(const struct model *model, uint64_t term);

/* ---- conditions.c ---- */

bool model_was_killed(int exit_status);

void model_forget_action(struct node *node);

/* If the queen seemed to be up for long without an answer, as while hivetop was suspended, nothing is known
 * of that time. Call this when it turns out that its process has ended at some moment since. */
void model_mark_unobserved(struct model *model, const struct node *node);

/* Its last answer is that old. */
bool model_has_gap(const struct model *model, const struct node *node);

/* Something about the node has changed: updates its condition. */
void model_update_condition(struct model *model, struct node *node);

/* A poll failed before it was known how the process had ended. */
void model_explain_end(struct model *model, struct node *node);

/* The last answer says nothing about the present, since the process was stopped or replaced. Until the
 * next answer, the node counts as one that missed a poll. */
void model_expire_answer(struct node *node);

/* ---- observed.c ---- */

/* Adds events for what has changed since the node's last answer. */
void model_observe(struct model *model, struct node *node, const struct health_report *report);

/* ---- story.c ---- */

/* That no candidate won an election, or that the events of the winner are lost, is known only from the events
 * of all queens. */
void model_settle_story(struct model *model);

void model_take_launcher_events(struct model *model, const struct hive_cluster_file *cluster_file);

/* Role changes that the last answer did not have yet, also those between two polls. A pre-vote that is
 * repeated in the same term is one event. */
void model_report_transitions(struct model *model, const struct node *node, const struct hive_health *health);

#endif
