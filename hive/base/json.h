/* What the JSON files of this folder share. */
#ifndef BASE_JSON_H
#define BASE_JSON_H

#include "hive/json.h"

#define LARGEST_NUMBER ((INT64_C(1) << 53) - 1) /* above it, two whole numbers can be the same double */

/* Finds a field that is of the type which `is_type` checks. */
int json_find_typed(const cJSON *object, const char *name, cJSON_bool (*is_type)(const cJSON *),
                    const char *type, const cJSON **item, struct hive_error *error);

#endif
