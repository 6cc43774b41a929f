/* The description of the HTTP API, in OpenAPI 3.1. The routes are those of routes.c, and documents with a
 * table of fields are described by that table. tests/system/client/test_openapi.py compares all others with
 * real answers. */
#ifndef API_OPENAPI_H
#define API_OPENAPI_H

#include "api/node.h"
#include "hive/json.h"
#include "reports/task.h"

/* It is built once, and never freed. Thread-safe. */
const char *openapi_document(void);

/* ---- what openapi.c is made of: openapi_tables.c ---- */

/* A JSON document, or a kind of value. At most one of `fields`, `table` and `names` is set. */
struct api_document {
    const char *name;
    /* "NAME TYPE, NAME? TYPE": a field with a question mark may be missing. A TYPE is int, number, text,
     * flag, the name of another document, [TYPE] (a list), {TYPE} (an object with any names), or several with
     * '|' between them, one of which can be null. */
    const char *fields;
    /* The table that reads and writes it. If it `is_whole`, all fields are always there. */
    const struct hive_json_field *table;
    bool is_whole;
    /* Of a task: the table of the fields that come before `fields`. */
    const struct json_view_field *task_fields;
    /* The allowed texts. Ends with NULL. */
    const char *const *names;
};

/* What a field or parameter means. "DOCUMENT.NAME" is about that document alone. */
struct api_meaning {
    const char *name, *text;
};

/* A parameter that is not part of the path. */
struct api_parameter {
    /* If two parameters have the same name, a suffix after a dot tells them apart. Clients do not send it. */
    const char *name;
    /* "query" or "header". */
    const char *place;
    const char *type;
    const char *text;
};

/* An operation: everything that is not in the route table. */
struct api_operation {
    hive_handler *handle;
    /* The name of the operation in generated programs. */
    const char *name;
    /* Names of parameters, with spaces between them; or NULL. */
    const char *parameters;
    /* The TYPE of a JSON body, or its media type; NULL: none. */
    const char *body;
    /* The statuses of a good answer (NULL: 200), and those of problems that this operation can have. */
    const char *good, *problems;
    /* The TYPE of a good answer, or its media type. */
    const char *answer;
};

/* A status, and what a problem with this status means. "" is any other problem. */
struct api_status {
    const char *status, *text;
};

/* A header of answers. */
struct api_header {
    const char *name, *type, *text;
    /* Good answers have it if the operation has this parameter, and problems if they have this status. */
    const char *with;
};

/* Each ends with a zeroed element. */
extern const struct api_document api_documents[];
extern const struct api_meaning api_meanings[];
extern const struct api_parameter api_parameters[];
extern const struct api_operation api_operations[];
extern const struct api_status api_statuses[];
extern const struct api_header api_headers[];
/* The events of GET /watch, and the document of each. */
extern const struct api_meaning api_watch_events[];

#endif
