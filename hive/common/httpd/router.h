/* Finds the route of a request, and decodes its target. */
#ifndef HTTPD_ROUTER_H
#define HTTPD_ROUTER_H

#include <stdbool.h>
#include <stddef.h>

#include "hive/buffer.h"
#include "hive/error.h"
#include "hive/limits.h"
#include "hive/server.h"

/* The parts of the path that the wildcards of a route matched, not decoded. */
struct router_match {
    unsigned count;
    struct {
        const char *text;
        size_t bytes;
    } segments[HIVE_ROUTE_SEGMENTS];
};

/* The route of `method` and `path`, or NULL. HEAD uses the routes of GET. */
const struct hive_route *router_find(const struct hive_route *routes, const char *method, const char *path,
                                     size_t path_bytes, struct router_match *match);

/* Appends the methods of `path` ("GET, HEAD, PUT"); nothing if no route has this path. */
void router_list_methods(const struct hive_route *routes, const char *path, size_t path_bytes,
                         struct hive_buffer *methods);

struct target {
    /* Size of the whole target as sent. */
    size_t sent_bytes;
    /* Owned: "HOST:PORT" if the target was a whole URL; otherwise NULL. */
    char *authority;
    /* Path and query as sent. */
    const char *sent;
    /* Length of the path in `sent`. */
    size_t path_bytes;
    /* The path, decoded. */
    const char *path;
    /* The query, decoded: name NUL value NUL name NUL … */
    const char *query;
    size_t query_bytes;
    /* Owned: all these texts. */
    struct hive_buffer texts;
};

/* Parses a request target. Uses the memory of `target->texts` again. Returns 0, or -EINVAL with the reason.
 * Call target_clear in both cases. */
int target_init(struct target *target, const char *text, struct hive_error *error);
/* Frees everything but `texts`, which the caller frees or passes to target_init again. */
void target_clear(struct target *target);

/* The value of a query parameter, or NULL. If a name occurs twice, the first one counts. */
const char *target_query(const struct target *target, const char *name);

/* Appends `text` with its %XX decoded. False if a '%' is not followed by two hexadecimal digits. */
bool target_decode(struct hive_buffer *buffer, const char *text, size_t bytes);

#endif
