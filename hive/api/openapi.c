/* Builds the description: paths from the route table and api_operations, schemas from api_documents and
 * share/task.schema.json. */
#include "api/openapi.h"

#include <ctype.h>
#include <pthread.h>

#include "api/answer.h"
#include "api/routes.h"
#include "hive/encoding.h"
#include "hive/memory.h"
#include "hive/version.h"

#define TYPE_BYTES 64

/* The schema of tasks, as it is in the repository. */
__asm__(".section .rodata\n"
        "task_schema: .incbin \"share/task.schema.json\"\n"
        ".byte 0\n"
        ".previous\n");
extern const char task_schema[] __attribute__((visibility("hidden")));

static cJSON *add_object(cJSON *parent, const char *name)
{
    return cJSON_AddObjectToObject(parent, name);
}

static void add_text(cJSON *object, const char *name, const char *text)
{
    cJSON_AddStringToObject(object, name, text);
}

/* The next word of a list, whose words are separated by `separators`. NULL: there is none. */
static const char *next_word(const char **list, const char *separators, char word[TYPE_BYTES])
{
    *list += strspn(*list, separators);
    size_t bytes = strcspn(*list, separators);
    snprintf(word, TYPE_BYTES, "%.*s", (int)bytes, *list);
    *list += bytes;
    return bytes ? word : NULL;
}

/* ---- types ---- */

static cJSON *schema_of(const char *type);

static cJSON *simple_schema(const char *type)
{
    static const struct {
        const char *name, *type, *format;
    } types[] = {{"text", "string", NULL}, {"flag", "boolean", NULL},   {"number", "number", "double"},
                 {"null", "null", NULL},   {"int", "integer", "int64"}, {0}};
    cJSON *schema = cJSON_CreateObject();
    if (!strcmp(type, "any"))
        return schema;
    for (size_t i = 0; types[i].name; i++) {
        if (strcmp(types[i].name, type) != 0)
            continue;
        add_text(schema, "type", types[i].type);
        if (types[i].format)
            add_text(schema, "format", types[i].format);
        return schema;
    }
    char *reference = hive_format("#/components/schemas/%s", type);
    add_text(schema, "$ref", reference);
    free(reference);
    return schema;
}

/* "[TYPE]" or "{TYPE}". */
static cJSON *nested_schema(const char *type)
{
    char inner[TYPE_BYTES];
    bool is_list = *type == '[';
    cJSON *schema = cJSON_CreateObject();
    snprintf(inner, sizeof inner, "%.*s", (int)strlen(type) - 2, type + 1);
    add_text(schema, "type", is_list ? "array" : "object");
    cJSON_AddItemToObject(schema, is_list ? "items" : "additionalProperties", schema_of(inner));
    return schema;
}

static cJSON *schema_of(const char *type)
{
    char word[TYPE_BYTES];
    if (strchr("[{", *type))
        return nested_schema(type);
    if (!strchr(type, '|'))
        return simple_schema(type);
    cJSON *schema = cJSON_CreateObject(), *list = cJSON_AddArrayToObject(schema, "anyOf");
    while (next_word(&type, "|", word))
        cJSON_AddItemToArray(list, simple_schema(word));
    return schema;
}

/* ---- documents ---- */

static void describe(cJSON *schema, const char *document, const char *field)
{
    const char *text = NULL;
    size_t bytes = strlen(document);
    for (const struct api_meaning *meaning = api_meanings; meaning->name; meaning++) {
        bool is_own = !strncmp(meaning->name, document, bytes) && meaning->name[bytes] == '.' &&
                      !strcmp(meaning->name + bytes + 1, field);
        if (is_own || (!text && !strcmp(meaning->name, field)))
            text = meaning->text;
    }
    if (text && !hive_json_has(schema, "description"))
        add_text(schema, "description", text);
}

static void add_field(cJSON *document, const char *name, const char *field, bool is_optional, cJSON *schema)
{
    describe(schema, name, field);
    cJSON_AddItemToObject(cJSON_GetObjectItem(document, "properties"), field, schema);
    if (!is_optional)
        cJSON_AddItemToArray(cJSON_GetObjectItem(document, "required"), cJSON_CreateString(field));
}

static void add_fields(cJSON *document, const char *name, const char *fields)
{
    char field[TYPE_BYTES], type[TYPE_BYTES];
    while (next_word(&fields, ", ", field) && next_word(&fields, ", ", type)) {
        char *mark = strchr(field, '?');
        if (mark)
            *mark = '\0';
        add_field(document, name, field, mark != NULL, schema_of(type));
    }
}

static void add_task_fields(cJSON *document, const struct api_document *row)
{
    for (const struct json_view_field *view = row->task_fields; view->field.name; view++) {
        const struct hive_json_field *field = &view->field;
        const char *plain = field->type == HIVE_JSON_STRING ? "text"
                            : field->type == HIVE_JSON_FLAG ? "flag"
                                                            : "int";
        char type[TYPE_BYTES];
        snprintf(type, sizeof type, "%s%s", view->schema ? view->schema : plain,
                 view->is_nullable ? "|null" : "");
        cJSON *schema = schema_of(type);
        add_text(schema, "description", view->meaning);
        add_field(document, row->name, field->name, field->present != 0, schema);
    }
}

static cJSON *list_names(const char *const *names)
{
    cJSON *schema = cJSON_CreateObject(), *list;
    add_text(schema, "type", "string");
    list = cJSON_AddArrayToObject(schema, "enum");
    for (; *names; names++)
        cJSON_AddItemToArray(list, cJSON_CreateString(*names));
    return schema;
}

static cJSON *document_schema(const char *name, const struct hive_json_field *table, bool is_whole);

static cJSON *table_schema(const char *name, const struct hive_json_field *field, bool is_whole)
{
    bool is_text = field->type == HIVE_JSON_TEXT || field->type == HIVE_JSON_STRING;
    cJSON *schema;
    if (field->type == HIVE_JSON_CHOICE)
        return *field->names[0] ? list_names(field->names) : schema_of("text|null");
    if (field->type == HIVE_JSON_LIST) {
        schema = cJSON_CreateObject();
        add_text(schema, "type", "array");
        cJSON_AddItemToObject(schema, "items", document_schema(name, field->fields, is_whole));
        return schema;
    }
    schema = schema_of(is_text ? field->is_required || !is_whole ? "text" : "text|null"
                       : field->type == HIVE_JSON_FLAG ? "flag"
                       : field->type == HIVE_JSON_REAL ? "number"
                                                       : "int");
    if (field->min || field->max) {
        cJSON_AddNumberToObject(schema, "minimum", (double)field->min);
        cJSON_AddNumberToObject(schema, "maximum", (double)field->max);
    }
    return schema;
}

static cJSON *new_document(void)
{
    cJSON *document = cJSON_CreateObject();
    add_text(document, "type", "object");
    cJSON_AddArrayToObject(document, "required");
    add_object(document, "properties");
    return document;
}

static cJSON *document_schema(const char *name, const struct hive_json_field *table, bool is_whole)
{
    cJSON *document = new_document();
    for (; table->name; table++)
        add_field(document, name, table->name, !is_whole && !table->is_required,
                  table_schema(name, table, is_whole));
    return document;
}

/* The definitions of the schema of tasks become schemas of their own, because programs that read OpenAPI
 * seldom find definitions elsewhere. */
static void add_task_schema(cJSON *schemas)
{
    struct hive_buffer text = {0};
    const char *mark = "#/$defs/", *from = task_schema, *at;
    for (; (at = strstr(from, mark)); from = at + strlen(mark)) {
        hive_buffer_append(&text, from, (size_t)(at - from));
        hive_buffer_append_text(&text, "#/components/schemas/task_");
    }
    hive_buffer_append_text(&text, from);
    cJSON *task = cJSON_Parse(text.data), *item;
    cJSON *definitions = cJSON_DetachItemFromObject(task, "$defs");
    cJSON *properties = cJSON_GetObjectItem(task, "properties");
    hive_buffer_finish(&text);
    cJSON_DeleteItemFromObjectCaseSensitive(task, "$schema");
    for (const char *const *kind = (const char *const[]){"exec", "container", NULL}; *kind; kind++) {
        char *name = hive_format("task_%s", *kind);
        cJSON_AddItemToObject(definitions, *kind, cJSON_DetachItemFromObject(properties, *kind));
        cJSON_AddItemToObject(properties, *kind, simple_schema(name));
        free(name);
    }
    while ((item = cJSON_DetachItemFromArray(definitions, 0))) {
        char *name = hive_format("task_%s", item->string);
        cJSON_AddItemToObject(schemas, name, item);
        free(name);
    }
    cJSON_Delete(definitions);
    cJSON_AddItemToObject(schemas, "NewTask", task);
}

static void add_schemas(cJSON *schemas)
{
    for (const struct api_document *document = api_documents; document->name; document++) {
        cJSON *schema = document->names ? list_names(document->names)
                        : document->table
                            ? document_schema(document->name, document->table, document->is_whole)
                            : new_document();
        if (document->task_fields)
            add_task_fields(schema, document);
        if (document->fields)
            add_fields(schema, document->name, document->fields);
        cJSON_AddItemToObject(schemas, document->name, schema);
    }
    add_task_schema(schemas);
}

/* ---- operations ---- */

static void add_content(cJSON *object, const char *type)
{
    bool is_json = !strchr(type, '/');
    cJSON *media = add_object(add_object(object, "content"), is_json ? "application/json" : type), *schema;
    if (is_json) {
        cJSON_AddItemToObject(media, "schema", schema_of(type));
        return;
    }
    schema = add_object(media, "schema");
    add_text(schema, "type", "string");
    if (!strcmp(type, "application/octet-stream"))
        add_text(schema, "format", "binary");
    if (strcmp(type, "text/event-stream") != 0)
        return;
    /* OpenAPI 3.1 cannot describe the events of a stream. */
    cJSON *events = add_object(media, "x-events");
    for (const struct api_meaning *event = api_watch_events; event->name; event++)
        cJSON_AddItemToObject(events, event->name, simple_schema(event->text));
}

static void add_problems(cJSON *responses, const char *list)
{
    char status[TYPE_BYTES];
    while (list && next_word(&list, " ", status)) {
        char *reference = hive_format("#/components/responses/problem_%s", status);
        add_text(add_object(responses, status), "$ref", reference);
        free(reference);
    }
}

static void add_header(cJSON *response, const struct api_header *row)
{
    cJSON *headers = cJSON_GetObjectItemCaseSensitive(response, "headers");
    cJSON *header = add_object(headers ? headers : add_object(response, "headers"), row->name);
    add_text(header, "description", row->text);
    cJSON_AddItemToObject(header, "schema", schema_of(row->type));
}

static bool has_parameter(const cJSON *operation, const char *name)
{
    const cJSON *parameter;
    cJSON_ArrayForEach(parameter, cJSON_GetObjectItemCaseSensitive(operation, "parameters")) {
        const char *reference = cJSON_GetStringValue(cJSON_GetObjectItemCaseSensitive(parameter, "$ref"));
        const char *found = reference ? strrchr(reference, '/') + 1
                                      : cJSON_GetObjectItemCaseSensitive(parameter, "name")->valuestring;
        if (!strcmp(found, name))
            return true;
    }
    return false;
}

static void add_responses(cJSON *operation, const struct api_operation *row, enum hive_access access)
{
    cJSON *responses = add_object(operation, "responses");
    const char *list = row->good ? row->good : "200";
    char status[TYPE_BYTES];
    while (next_word(&list, " ", status)) {
        cJSON *response = add_object(responses, status);
        add_text(response, "description",
                 !strcmp(status, "200")   ? "Done"
                 : !strcmp(status, "201") ? "Created"
                 : !strcmp(status, "101") ? "The connection continues as described"
                                          : "Not so now");
        if (row->answer)
            add_content(response, row->answer);
        for (const struct api_header *header = api_headers; header->name; header++)
            if (has_parameter(operation, header->with))
                add_header(response, header);
    }
    add_problems(responses, access == HIVE_ACCESS_ANYONE ? NULL : "400 401 403");
    add_problems(responses, row->problems);
    add_text(add_object(responses, "default"), "$ref", "#/components/responses/problem");
}

/* The path with "{id}" instead of "ID", whose segments are parameters. Returns it; the caller frees it. */
static char *convert_path(const char *path, cJSON *parameters)
{
    struct hive_buffer text = {0};
    char segment[TYPE_BYTES];
    while (next_word(&path, "/", segment)) {
        bool is_rest = !strcmp(segment, "...");
        if (!is_rest && !isupper((unsigned char)*segment)) {
            hive_buffer_format(&text, "/%s", segment);
            continue;
        }
        for (char *at = segment; *at; at++)
            *at = (char)tolower((unsigned char)*at);
        const char *name = is_rest ? "key" : segment;
        cJSON *parameter = cJSON_CreateObject();
        add_text(parameter, "name", name);
        add_text(parameter, "in", "path");
        cJSON_AddTrueToObject(parameter, "required");
        describe(parameter, "path", name);
        cJSON_AddItemToObject(parameter, "schema", schema_of("text"));
        cJSON_AddItemToArray(parameters, parameter);
        hive_buffer_format(&text, "/{%s}", name);
    }
    return hive_buffer_take(&text);
}

/* The credentials that the route needs. Without a cluster token, it needs none. */
static void add_security(cJSON *operation, enum hive_access access)
{
    cJSON *list = cJSON_AddArrayToObject(operation, "security");
    if (access == HIVE_ACCESS_ANYONE)
        return;
    if (access == HIVE_ACCESS_PUBLIC)
        cJSON_AddItemToArray(list, cJSON_CreateObject());
    for (const char *const *scheme = (const char *const[]){"token", "signature", NULL}; *scheme; scheme++) {
        cJSON *item = cJSON_CreateObject();
        cJSON_AddArrayToObject(item, *scheme);
        cJSON_AddItemToArray(list, item);
    }
}

static void add_operation(cJSON *paths, const struct hive_route *route, const struct api_operation *row)
{
    cJSON *operation = cJSON_CreateObject(), *parameters = cJSON_CreateArray();
    const char *names = row->parameters;
    char method[8] = "", name[TYPE_BYTES];
    for (size_t i = 0; route->method[i]; i++)
        method[i] = (char)tolower((unsigned char)route->method[i]);
    add_text(operation, "operationId", row->name);
    add_text(operation, "summary", route->summary);
    add_security(operation, route->access);
    char *path = convert_path(route->path, parameters);
    while (names && next_word(&names, " ", name)) {
        cJSON *parameter = cJSON_CreateObject();
        char *reference = hive_format("#/components/parameters/%s", name);
        add_text(parameter, "$ref", reference);
        cJSON_AddItemToArray(parameters, parameter);
        free(reference);
    }
    cJSON_AddItemToObject(operation, "parameters", parameters);
    if (row->body) {
        cJSON *body = add_object(operation, "requestBody");
        cJSON_AddBoolToObject(body, "required", row->body[strlen(row->body) - 1] != '?');
        snprintf(name, sizeof name, "%.*s", (int)strcspn(row->body, "?"), row->body);
        add_content(body, name);
    }
    add_responses(operation, row, route->access);
    cJSON *item = cJSON_GetObjectItemCaseSensitive(paths, path);
    cJSON_AddItemToObject(item ? item : add_object(paths, path), method, operation);
    free(path);
}

static void add_paths(cJSON *paths)
{
    for (const struct hive_route *route = node_routes; route->method; route++)
        for (const struct api_operation *row = api_operations; row->name; row++)
            if (row->handle == route->handle)
                add_operation(paths, route, row);
}

static void add_components(cJSON *components)
{
    cJSON *schemas = add_object(components, "schemas"), *parameters = add_object(components, "parameters"),
          *responses = add_object(components, "responses"),
          *security = add_object(components, "securitySchemes");
    add_schemas(schemas);
    for (const struct api_parameter *row = api_parameters; row->name; row++) {
        cJSON *parameter = add_object(parameters, row->name);
        char name[TYPE_BYTES];
        snprintf(name, sizeof name, "%.*s", (int)strcspn(row->name, "."), row->name);
        add_text(parameter, "name", name);
        add_text(parameter, "in", row->place);
        add_text(parameter, "description", row->text);
        cJSON_AddItemToObject(parameter, "schema", schema_of(row->type));
    }
    for (const struct api_status *row = api_statuses; row->status; row++) {
        char *name = hive_format("problem%s%s", *row->status ? "_" : "", row->status);
        cJSON *response = add_object(responses, name);
        add_text(response, "description", row->text);
        for (const struct api_header *header = api_headers; header->name; header++)
            if (!strcmp(header->with, row->status))
                add_header(response, header);
        cJSON *media = add_object(add_object(response, "content"), "application/problem+json");
        cJSON_AddItemToObject(media, "schema", schema_of("Problem"));
        free(name);
    }
    cJSON *token = add_object(security, "token"), *signature = add_object(security, "signature");
    add_text(token, "type", "http");
    add_text(token, "scheme", "bearer");
    add_text(token, "description",
             "The cluster's token. Only on loopback or with TLS, since it is sent as it is");
    add_text(signature, "type", "http");
    add_text(signature, "scheme", "Hive-HMAC");
    add_text(signature, "description",
             "A signature made with the cluster's token, which Hive's own programs send: see "
             "docs/internals/design.md");
}

static char *text;

static void make_text(void)
{
    cJSON *document = cJSON_CreateObject();
    add_text(document, "openapi", "3.1.0");
    cJSON *info = add_object(document, "info");
    add_text(info, "title", "Hive");
    add_text(info, "version", HIVE_VERSION);
    add_text(info, "description",
             "The HTTP API of a Hive cluster. Any queen takes every request, and forwards to the leader what "
             "only the leader can answer. Later versions may add fields to answers.");
    cJSON *license = add_object(info, "license");
    add_text(license, "name", "MIT");
    add_text(license, "identifier", "MIT");
    cJSON *server = cJSON_CreateObject();
    add_text(server, "url", "/");
    add_text(server, "description", "The node that sends this document");
    cJSON_AddItemToArray(cJSON_AddArrayToObject(document, "servers"), server);
    add_paths(add_object(document, "paths"));
    add_components(add_object(document, "components"));
    text = cJSON_Print(document);
    cJSON_Delete(document);
}

const char *openapi_document(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, make_text);
    return text;
}

void handle_get_openapi(struct hive_request *request, void *context)
{
    (void)context;
    answer_json(request, 200, "%s", openapi_document());
}
