/* Matches paths against the route table. Paths are compared as sent: an encoded slash is part of its
 * segment, a plain slash ends it. */
#include "httpd/router.h"

#include <assert.h>
#include <errno.h>
#include <stdbool.h>
#include <stddef.h>
#include <strings.h>

#include "hive/buffer.h"
#include "hive/error.h"
#include "hive/limits.h"
#include "hive/memory.h"
#include "hive/server.h"

static void capture(struct router_match *match, const char *text, size_t bytes)
{
    assert(match->count < HIVE_ROUTE_SEGMENTS); /* the route table is too deep */
    match->segments[match->count].text = text;
    match->segments[match->count++].bytes = bytes;
}

static size_t segment_bytes(const char *text, const char *end)
{
    const char *slash = memchr(text, '/', (size_t)(end - text));
    return (size_t)((slash ? slash : end) - text);
}

/* Compares the pattern and the path segment by segment. Both start with a slash. */
static bool matches(const char *pattern, const char *path, size_t path_bytes, struct router_match *match)
{
    const char *end = path + path_bytes, *pattern_end = pattern + strlen(pattern);
    match->count = 0;
    while (pattern < pattern_end && path < end) {
        pattern++;
        path++;
        size_t wanted = segment_bytes(pattern, pattern_end), given = segment_bytes(path, end);
        if (wanted == 3 && !memcmp(pattern, "...", 3)) {
            capture(match, path, (size_t)(end - path));
            return path < end;
        }
        bool is_wildcard = wanted && pattern[0] >= 'A' && pattern[0] <= 'Z';
        if (is_wildcard && given)
            capture(match, path, given);
        else if (is_wildcard || wanted != given || memcmp(pattern, path, wanted) != 0)
            return false;
        pattern += wanted;
        path += given;
    }
    return pattern == pattern_end && path == end;
}

/* Rules out most routes by the first letter. */
static bool may_match(const char *pattern, const char *path)
{
    return pattern[1] == path[1] || pattern[1] < 'a';
}

const struct hive_route *router_find(const struct hive_route *routes, const char *method, const char *path,
                                     size_t path_bytes, struct router_match *match)
{
    const char *wanted = strcmp(method, "HEAD") == 0 ? "GET" : method;
    for (const struct hive_route *route = routes; route->method; route++)
        if (may_match(route->path, path) && !strcmp(route->method, wanted) &&
            matches(route->path, path, path_bytes, match))
            return route;
    return NULL;
}

void router_list_methods(const struct hive_route *routes, const char *path, size_t path_bytes,
                         struct hive_buffer *methods)
{
    struct router_match match;
    for (const struct hive_route *route = routes; route->method; route++)
        if (matches(route->path, path, path_bytes, &match))
            hive_buffer_format(methods, "%s%s%s", methods->size ? ", " : "", route->method,
                               strcmp(route->method, "GET") == 0 ? ", HEAD" : "");
}

/* ---- target ---- */

/* libmicrohttpd's decoding is not used, because then "/kv/a%2Fb" and "/kv/a/b" would be equal. It
 * also accepts invalid escapes. */

static int hex_digit(char c)
{
    if (c >= '0' && c <= '9')
        return c - '0';
    if (c >= 'A' && c <= 'F')
        return c - 'A' + 10;
    return c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
}

bool target_decode(struct hive_buffer *buffer, const char *text, size_t bytes)
{
    char *out = hive_buffer_reserve(buffer, bytes);
    size_t used = 0;
    *out = '\0';
    for (size_t i = 0; i < bytes; i++) {
        if (text[i] != '%') {
            out[used++] = text[i];
            continue;
        }
        int high = i + 2 < bytes ? hex_digit(text[i + 1]) : -1;
        int low = i + 2 < bytes ? hex_digit(text[i + 2]) : -1;
        if (high < 0 || low < 0)
            return false;
        out[used++] = (char)(high << 4 | low);
        i += 2;
    }
    out[used] = '\0';
    buffer->size += used;
    return true;
}

/* Adds one "name=value" of the query. '+' is a space, as in forms. NUL is rejected, because handlers
 * read the value as a C string. */
static int add_parameter(struct hive_buffer *texts, const char *text, size_t bytes, struct hive_error *error)
{
    char *plain = hive_memdup(text, bytes);
    size_t start = texts->size;
    for (size_t i = 0; i < bytes; i++)
        if (plain[i] == '+')
            plain[i] = ' ';
    char *equals = memchr(plain, '=', bytes);
    size_t name_bytes = equals ? (size_t)(equals - plain) : bytes;
    bool is_valid = target_decode(texts, plain, name_bytes);
    hive_buffer_append(texts, "", 1);
    if (equals)
        is_valid = is_valid && target_decode(texts, equals + 1, bytes - name_bytes - 1);
    hive_buffer_append(texts, "", 1);
    free(plain);
    if (!is_valid)
        return hive_error_set(error, -EINVAL, "a %% in the query is not followed by two hexadecimal digits");
    const char *value = texts->data + start;
    value += strlen(value) + 1;
    if (value + strlen(value) + 1 != texts->data + texts->size)
        return hive_error_set(error, -EINVAL, "a query parameter contains a NUL byte (%%00)");
    return 0;
}

static int parse_query(struct hive_buffer *texts, const char *text, struct hive_error *error)
{
    while (*text) {
        size_t bytes = strcspn(text, "&");
        int result = bytes ? add_parameter(texts, text, bytes, error) : 0;
        if (result)
            return result;
        text += bytes + (text[bytes] == '&');
    }
    return 0;
}

/* Proxies receive whole URLs. Returns the start of the path, and sets the authority. */
static const char *skip_authority(struct target *target, const char *text)
{
    size_t scheme_bytes = strncasecmp(text, "http://", 7) == 0    ? 7
                          : strncasecmp(text, "https://", 8) == 0 ? 8
                                                                  : 0;
    if (!scheme_bytes)
        return text;
    text += scheme_bytes;
    size_t bytes = strcspn(text, "/?");
    target->authority = hive_memdup(text, bytes);
    return text[bytes] ? text + bytes : "/";
}

int target_init(struct target *target, const char *text, struct hive_error *error)
{
    struct hive_buffer *texts = &target->texts;
    *target = (struct target){.sent_bytes = strlen(text), .texts = *texts};
    text = skip_authority(target, text);
    hive_buffer_clear(texts);
    /* The pointers stay valid: this is enough for the texts and the NULs between them. */
    hive_buffer_reserve(texts, 4 * strlen(text) + 8);
    if (text[0] == '?' && target->authority)
        hive_buffer_append_text(texts, "/");
    hive_buffer_append(texts, text, strlen(text) + 1);
    text = target->sent = texts->data;
    target->path_bytes = strcspn(text, "?");
    target->path = texts->data + texts->size;
    bool is_valid = target_decode(texts, text, target->path_bytes);
    hive_buffer_append(texts, "", 1);
    target->query = texts->data + texts->size;
    if (text[0] != '/')
        return hive_error_set(error, -EINVAL, "the request target must start with a slash");
    for (const char *at = text; *at; at++)
        if ((unsigned char)*at <= ' ' || *at == 0x7f || *at == '#')
            return hive_error_set(
                error, -EINVAL,
                "the request target contains a space, a control character or a '#': write it as %%XX");
    if (!is_valid)
        return hive_error_set(error, -EINVAL, "a %% in the path is not followed by two hexadecimal digits");
    int code = text[target->path_bytes] ? parse_query(texts, text + target->path_bytes + 1, error) : 0;
    target->query_bytes = texts->size - (size_t)(target->query - texts->data);
    return code;
}

void target_clear(struct target *target)
{
    free(target->authority);
    target->authority = NULL;
}

const char *target_query(const struct target *target, const char *name)
{
    for (size_t at = 0; at < target->query_bytes;) {
        const char *key = target->query + at;
        const char *value = key + strlen(key) + 1;
        if (!strcmp(key, name))
            return value;
        at = (size_t)(value - target->query) + strlen(value) + 1;
    }
    return NULL;
}
