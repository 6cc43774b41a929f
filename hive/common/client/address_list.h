/* Lists of addresses (HOST:PORT) without duplicates, in the order in which they were added. */
#ifndef INTERNAL_ADDRESS_LIST_H
#define INTERNAL_ADDRESS_LIST_H

#include <stddef.h>

#include "hive/api.h"
#include "hive/options.h"

/* Does nothing if the list has the address, or if that is not valid. */
void address_list_add(struct hive_strings *list, const char *address);
void address_list_merge(struct hive_strings *list, const struct hive_strings *more);

/* The number of addresses that are in both lists. */
size_t address_list_common(const struct hive_strings *a, const struct hive_strings *b);

/* Adds the strings of the array `name` of a JSON object, if it has one. `object` may be NULL. */
void address_list_read(const cJSON *object, const char *name, struct hive_strings *list);
/* Appends `,"NAME":[…]`. */
void address_list_append_json(struct hive_buffer *json, const char *name, const struct hive_strings *list);

/* Appends those addresses to the target that it does not have. */
void address_list_extend_target(const struct hive_strings *list, struct hive_target *target);

#endif
