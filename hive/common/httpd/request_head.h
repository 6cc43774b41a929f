/* Rejects malformed requests, and requests of foreign web pages, by their request line and headers. */
#ifndef HTTPD_REQUEST_HEAD_H
#define HTTPD_REQUEST_HEAD_H

#include <stdbool.h>
#include <stddef.h>

#include "hive/limits.h"

struct hive_request;
struct hive_server;

/* The message for hive_request_target_is_too_long, with HIVE_TARGET_BYTES and HIVE_PARAMETERS. */
#define REQUEST_HEAD_TOO_LONG "the path and query are too long: the limit is %d bytes and %d parameters"

/* What is known of the headers so far; zeros at first. */
struct head {
    /* NULL: none so far. */
    const char *fault;
    int hosts, lengths, encodings;
    /* The body has a Content-Encoding, such as gzip. */
    bool is_encoded;
    /* Values of the headers Host, Origin and Sec-Fetch-Site; empty: missing. */
    char host[HIVE_ADDRESS_BYTES], origin[HIVE_ADDRESS_BYTES], site[32];
};

/* The reason to reject the method or the target, or NULL. */
const char *request_head_fault_of_line(const struct hive_request *request);

/* Name and value are followed by a NUL. */
void request_head_add(struct head *head, const char *name, size_t name_bytes, const char *value,
                      size_t value_bytes);

/* These return false if they have rejected the request, and answered it. */
bool request_head_check_size(struct hive_request *request, size_t head_bytes);
bool request_head_check(struct hive_request *request, const struct head *head);
bool request_head_refuse(struct hive_request *request, unsigned status, const char *type, const char *format,
                         ...) __attribute__((format(printf, 4, 5)));

/* Sets the names that the Host header may have, besides those of this machine. `names` ends
 * with NULL, and may be NULL. */
void request_head_configure(struct hive_server *server, const char *const *names);

#endif
