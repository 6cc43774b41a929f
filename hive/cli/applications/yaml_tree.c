/* Builds the tree from the events of libyaml, so that the limits hold while the text is read. No node is a
 * number, which leaves `valueint` free for the line. */
#include "cli/applications/yaml_tree.h"

#include <errno.h>
#include <yaml.h>

#include "hive/memory.h"

struct reader {
    yaml_parser_t parser;
    yaml_event_t event;
    const char *text;
    cJSON *anchors;
    size_t values, bytes;
    int line;
    struct hive_error *error;
};

int yaml_tree_line(const cJSON *node)
{
    return node->valueint;
}

static int explain_syntax(struct reader *reader)
{
    const yaml_parser_t *parser = &reader->parser;
    const char *problem = parser->problem ? parser->problem : "out of memory";
    if (parser->error == YAML_READER_ERROR) {
        reader->line = 1;
        for (size_t i = 0; i < parser->problem_offset && reader->text[i]; i++)
            reader->line += reader->text[i] == '\n';
        return hive_error_set(reader->error, -EINVAL, "%s: save the file as plain text in UTF-8", problem);
    }
    reader->line = (int)parser->problem_mark.line + 1;
    const char *line = reader->text, *previous = line;
    for (int i = 1; i < reader->line && strchr(line, '\n'); i++) {
        previous = line;
        line = strchr(line, '\n') + 1;
    }
    const char *blank = strstr(previous, "\xc2\xa0");
    if (blank && blank < strchrnul(line, '\n'))
        return hive_error_set(reader->error, -EINVAL, "%s: replace the no-break space in line %d", problem,
                              reader->line - (blank < line));
    if (line[strspn(line, " ")] == '\t')
        return hive_error_set(reader->error, -EINVAL,
                              "YAML is indented with spaces, and this line has a tab");
    if (!parser->context)
        return hive_error_set(reader->error, -EINVAL, "%s: check the indentation and the quotes", problem);
    return hive_error_set(reader->error, -EINVAL, "%s %s that begins in line %zu", problem, parser->context,
                          parser->context_mark.line + 1);
}

static int advance(struct reader *reader)
{
    yaml_event_delete(&reader->event);
    if (!yaml_parser_parse(&reader->parser, &reader->event))
        return explain_syntax(reader);
    reader->line = (int)reader->event.start_mark.line + 1;
    return 0;
}

/* Counts a node and all below it against the limits of depth, values and bytes. Fails if one is exceeded. */
static int charge(struct reader *reader, const cJSON *node, int depth)
{
    reader->bytes += node->string ? strlen(node->string) : 0;
    reader->bytes += node->valuestring ? strlen(node->valuestring) : 0;
    if (depth > YAML_TREE_DEPTH)
        return hive_error_set(reader->error, -EINVAL, "the limit is %d levels of nesting", YAML_TREE_DEPTH);
    if (++reader->values > YAML_TREE_VALUES || reader->bytes > YAML_TREE_BYTES)
        return hive_error_set(reader->error, -EINVAL,
                              "the limit is %d keys and values and %d MiB, with all aliases expanded",
                              YAML_TREE_VALUES, YAML_TREE_BYTES >> 20);
    for (const cJSON *child = node->child; child; child = child->next)
        if (charge(reader, child, depth + 1))
            return -EINVAL;
    return 0;
}

/* Reads the node that begins with the present event. The caller deletes it, also after an error. */
static int read_node(struct reader *reader, int depth, cJSON **node);

static int merge(struct reader *reader, cJSON *mapping, const cJSON *source)
{
    reader->line = yaml_tree_line(source);
    if (!cJSON_IsObject(source) && !cJSON_IsArray(source))
        return hive_error_set(reader->error, -EINVAL, "'<<' takes mappings, as in '<<: *defaults'");
    for (const cJSON *child = source->child; child; child = child->next) {
        if (cJSON_IsArray(source) && merge(reader, mapping, child))
            return -EINVAL;
        if (cJSON_IsObject(source) && !cJSON_GetObjectItemCaseSensitive(mapping, child->string))
            cJSON_AddItemToObject(mapping, child->string, cJSON_Duplicate(child, true));
    }
    return 0;
}

static int read_value(struct reader *reader, int depth, cJSON *mapping, const cJSON *key)
{
    if (!key || !cJSON_IsString(key))
        return hive_error_set(reader->error, -EINVAL, "a key must be a text");
    const cJSON *earlier = cJSON_GetObjectItemCaseSensitive(mapping, key->valuestring);
    if (earlier)
        return hive_error_set(reader->error, -EINVAL, "'%.60s' is already in line %d", key->valuestring,
                              yaml_tree_line(earlier));
    cJSON *value = NULL;
    int result = advance(reader) ? -EINVAL : read_node(reader, depth, &value);
    if (value) {
        value->valueint = yaml_tree_line(key);
        cJSON_AddItemToObject(mapping, key->valuestring, value);
    }
    return result;
}

static int read_children(struct reader *reader, int depth, cJSON *parent)
{
    int result = advance(reader);
    while (!result && reader->event.type != YAML_MAPPING_END_EVENT &&
           reader->event.type != YAML_SEQUENCE_END_EVENT) {
        cJSON *child = NULL;
        result = read_node(reader, depth, &child);
        if (cJSON_IsArray(parent)) {
            cJSON_AddItemToArray(parent, child);
        } else {
            result = result ? result : read_value(reader, depth, parent, child);
            cJSON_Delete(child);
        }
        result = result ? result : advance(reader);
    }
    cJSON *merged = cJSON_IsObject(parent) ? cJSON_DetachItemFromObjectCaseSensitive(parent, "<<") : NULL;
    if (merged && !result)
        result = merge(reader, parent, merged);
    cJSON_Delete(merged);
    return result;
}

static int read_alias(struct reader *reader, int depth, cJSON **node)
{
    const char *name = (const char *)reader->event.data.alias.anchor;
    const cJSON *anchor = cJSON_GetObjectItemCaseSensitive(reader->anchors, name);
    if (!anchor)
        return hive_error_set(reader->error, -EINVAL, "no complete anchor '&%.60s' precedes this alias",
                              name);
    *node = cJSON_Duplicate(anchor, true);
    (*node)->valueint = reader->line;
    return charge(reader, *node, depth);
}

static int read_node(struct reader *reader, int depth, cJSON **node)
{
    const yaml_event_t *event = &reader->event;
    const yaml_char_t *anchor, *tag;
    if (event->type == YAML_ALIAS_EVENT)
        return read_alias(reader, depth, node);
    if (event->type == YAML_SCALAR_EVENT) {
        const char *text = (const char *)event->data.scalar.value;
        if (strlen(text) != event->data.scalar.length)
            return hive_error_set(reader->error, -EINVAL, "a text cannot contain NUL");
        bool is_null = !*text || strcmp(text, "~") == 0 || strcasecmp(text, "null") == 0;
        *node = is_null && event->data.scalar.plain_implicit ? cJSON_CreateNull() : cJSON_CreateString(text);
        anchor = event->data.scalar.anchor;
        tag = event->data.scalar.tag;
    } else {
        bool is_mapping = event->type == YAML_MAPPING_START_EVENT;
        *node = is_mapping ? cJSON_CreateObject() : cJSON_CreateArray();
        anchor = is_mapping ? event->data.mapping_start.anchor : event->data.sequence_start.anchor;
        tag = is_mapping ? event->data.mapping_start.tag : event->data.sequence_start.tag;
    }
    if (tag && strcmp((const char *)tag, YAML_STR_TAG) != 0)
        return hive_error_set(reader->error, -EINVAL,
                              "tags are not supported: quote a text that begins with '!'");
    (*node)->valueint = reader->line;
    char *name = hive_strdup((const char *)anchor);
    int result = charge(reader, *node, depth);
    if (!result && event->type != YAML_SCALAR_EVENT)
        result = read_children(reader, depth + 1, *node);
    if (!result && name) {
        cJSON_DeleteItemFromObjectCaseSensitive(reader->anchors, name);
        cJSON_AddItemToObject(reader->anchors, name, cJSON_Duplicate(*node, true));
    }
    free(name);
    return result;
}

/* Reads the only document of the YAML stream into `*root`, and fails if there is none or more than one. Empty
 * documents, as after a last "---", do not count. */
static int read_stream(struct reader *reader, cJSON **root)
{
    while (advance(reader) == 0) {
        if (reader->event.type == YAML_STREAM_END_EVENT)
            return *root ? 0 : hive_error_set(reader->error, -EINVAL, "the file is empty");
        if (reader->event.type != YAML_DOCUMENT_START_EVENT)
            continue;
        if (advance(reader))
            break;
        if (reader->event.type == YAML_SCALAR_EVENT && !reader->event.data.scalar.length)
            continue;
        if (*root)
            return hive_error_set(reader->error, -EINVAL,
                                  "a second document begins here: give it its own file");
        if (read_node(reader, 1, root))
            break;
    }
    return -EINVAL;
}

cJSON *yaml_tree_parse(const char *name, const char *text, struct hive_error *error)
{
    struct reader reader = {.text = text, .anchors = cJSON_CreateObject(), .error = error};
    cJSON *root = NULL;
    if (!yaml_parser_initialize(&reader.parser))
        abort(); /* out of memory, as in hive_malloc */
    yaml_parser_set_input_string(&reader.parser, (const unsigned char *)text, strlen(text));
    if (read_stream(&reader, &root)) {
        hive_error_prefix(error, -EINVAL, "%s:%d", name, reader.line);
        cJSON_Delete(root);
        root = NULL;
    }
    yaml_event_delete(&reader.event);
    yaml_parser_delete(&reader.parser);
    cJSON_Delete(reader.anchors);
    return root;
}
