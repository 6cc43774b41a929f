/* Lists of addresses (HOST:PORT) without duplicates, in the order in which they were added. */
#ifndef INTERNAL_ADDRESS_LIST_H
#define INTERNAL_ADDRESS_LIST_H

#include <stddef.h>

#include "hive/api.h"
#include "hive/options.h"

/* Appends an address to the list, unless the list has it already or the address is not valid. */
void address_list_add(struct hive_strings *list, const char *address);
void address_list_merge(struct hive_strings *list, const struct hive_strings *more);

/* Returns the number of addresses that are in both lists. */
size_t address_list_common(const struct hive_strings *a, const struct hive_strings *b);

/* Adds the addresses in the array `name` of a JSON object to the list. `object` may be NULL or lack the
 * array. */
void address_list_read(const cJSON *object, const char *name, struct hive_strings *list);
/* Appends the list to `json` as a further field of an object: `,"NAME":[…]`. */
void address_list_append_json(struct hive_buffer *json, const char *name, const struct hive_strings *list);

/* Appends to the target those addresses of the list that the target lacks. */
void address_list_extend_target(const struct hive_strings *list, struct hive_target *target);

/* Appends the address that a user has written as `text` to the target. Returns 0, or a negative errno and a
 * message that begins with `source`, the name of the option, variable or file. */
int address_list_parse_one(struct hive_target *target, const char *source, const char *text,
                           struct hive_error *error);
/* Does the same for each address in `list`. It is an error if the target has no address afterwards. */
int address_list_parse(struct hive_target *target, const char *source, const char *list,
                       struct hive_error *error);

#endif
