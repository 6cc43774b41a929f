/* What the key S runs: the typed command, or the example service of the tour. Pure. */
#ifndef MODEL_SUBMISSION_H
#define MODEL_SUBMISSION_H

#include "model/model.h"
#include "model/task_list.h"

#define EXAMPLE_NAME "example"

/* Returns the number of drones that would get an instance of the example. `leader` lists them. */
int example_replicas(const struct model *model, const struct node *leader);

/* Appends the request for the example service to `body`. */
void example_request(int replicas, struct hive_buffer *body);

/* Returns true if the task is the example or one of its instances, and not a user's program of that name. */
bool example_has_task(const struct task *task);

/* Appends the request for a job that runs `command` in a shell to `body`, and writes the job's name. */
void command_request(const char *command, char name[HIVE_NAME_BYTES], struct hive_buffer *body);

#endif
