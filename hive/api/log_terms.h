/* The field log.terms of /healthz: see reports/health.h. */
#ifndef API_LOG_TERMS_H
#define API_LOG_TERMS_H

#include "hive/buffer.h"
#include "queen/queen.h"

/* Appends the JSON field "terms": the terms of the queen's log, each with its first index, newest first and
 * as many as fit. */
void log_terms_append(struct hive_buffer *json, const struct queen *queen, const struct queen_status *status);

#endif
