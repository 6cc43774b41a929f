/* What the routes below /data share. */
#ifndef API_DATA_H
#define API_DATA_H

#include "api/answer.h"

/* Points `name` to the name of data in the request's path. Answers 404 and returns false if no data can have
 * that name. */
bool data_read_name(struct hive_request *request, struct fsm_bytes *name);
/* Answers 409 if the name in the path means the data of several `owners`, and otherwise 404 for no such
 * data. */
void data_answer_unresolved(struct hive_request *request, unsigned owners);
/* Answers with the JSON document of the data that the path names, or with an error if it names none. */
void data_answer_document(struct hive_request *request, const struct fsm *fsm);

#endif
