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

#endif
