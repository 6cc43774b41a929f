/* What the handlers for the tasks of a queen have in common. */
#ifndef API_TASKS_H
#define API_TASKS_H

#include "hive/server.h"

void tasks_answer_unknown(struct hive_request *request);

#endif
