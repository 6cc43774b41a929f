/* What the routes below /data share. */
#ifndef API_DATA_H
#define API_DATA_H

#include "api/answer.h"

/* The name in the path. Answers 404 and returns false if no data can have it. */
bool data_read_name(struct hive_request *request, struct fsm_bytes *name);
/* Answers that the name in the path means no data, or that of several `owners`. */
void data_answer_unresolved(struct hive_request *request, unsigned owners);
/* Answers with the document of the data that the path names. */
void data_answer_document(struct hive_request *request, const struct fsm *fsm);

#endif
