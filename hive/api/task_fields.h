/* Fields of tasks that both queens and drones read or write. */
#ifndef API_TASK_FIELDS_H
#define API_TASK_FIELDS_H

#include <cjson/cJSON.h>

#include "hive/buffer.h"
#include "hive/error.h"
#include "hive/server.h"

/* Decrypts the member "sealed" of `json`, if there is one, and replaces it by the members that it contains,
 * such as "exec" or "container". Returns 0, or a negative errno and a message.
 *
 * Programs and their environments can contain secrets. If a node has died, another program may listen on its
 * port and receive its requests. So Hive encrypts these fields with the key that signs the request. */
int task_fields_unseal(const struct hive_request *request, cJSON *json, struct hive_error *error);

/* Appends the JSON fields "exit_code" and "signal" of a program. Each is null if the program has none. */
void task_fields_append_exit(struct hive_buffer *json, uint32_t exit_code, uint32_t signal_number);

/* Converts a list of ports such as "http=80 admin=81" to a JSON object, which the caller deletes. */
cJSON *task_fields_ports(const char *ports);
void task_fields_append_ports(struct hive_buffer *json, const char *ports);

#endif
