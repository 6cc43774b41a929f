/* A drone's answers on the routes that queens have, too. */
#ifndef API_DRONE_TASKS_H
#define API_DRONE_TASKS_H

#include "api/node.h"
#include "hive/server.h"

/* Answers GET /tasks/ID on a drone with the state of one attempt of the task. */
void drone_tasks_get(struct hive_request *request, struct node *node);

/* Handles POST /tasks/ID/stop on a drone, which is the leader's order to stop an attempt of the task. */
void drone_tasks_stop(struct hive_request *request, struct node *node);

/* Handles DELETE /data/NAME on a drone, which is the leader's order to delete a copy of data. */
void drone_tasks_delete_data(struct hive_request *request, struct node *node);

/* Returns true if the request needs no pass or has a valid one; see security/drone_pass.h. Otherwise answers
 * with an error and returns false. */
bool drone_tasks_check_pass(struct hive_request *request, const struct node *node);

/* Reads the query parameter "attempt", which defaults to 1. Answers 400 and returns false if it is not a
 * positive number. */
bool drone_tasks_read_attempt(struct hive_request *request, uint32_t *attempt);

/* Returns the directory on this drone of an attempt of the task that the request names, or NULL if there is
 * none. The caller frees the path. */
char *drone_tasks_find_directory(struct hive_request *request, const struct node *node, uint32_t attempt);

#endif
