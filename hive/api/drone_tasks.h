/* A drone's answers on the routes that queens have, too. */
#ifndef API_DRONE_TASKS_H
#define API_DRONE_TASKS_H

#include "api/node.h"
#include "hive/server.h"

/* GET /tasks/ID: the state of one attempt. */
void drone_tasks_get(struct hive_request *request, struct node *node);

/* POST /tasks/ID/stop: an order of the leader. */
void drone_tasks_stop(struct hive_request *request, struct node *node);

/* DELETE /data/NAME: an order of the leader. */
void drone_tasks_delete_data(struct hive_request *request, struct node *node);

/* Answers and returns false if the request lacks a pass that it needs: see security/drone_pass.h. */
bool drone_tasks_check_pass(struct hive_request *request, const struct node *node);

/* Reads ?attempt. Answers 400 and returns false if it is not a number. */
bool drone_tasks_read_attempt(struct hive_request *request, uint32_t *attempt);

/* drone_task_directory for the task and the cluster of the request. */
char *drone_tasks_find_directory(struct hive_request *request, const struct node *node, uint32_t attempt);

#endif
