/* Reads the few members of a task's JSON description that the state needs; the rest is opaque to the state.
 * The application and the use of data are read from the description, so that tasks from older logs and older
 * clients have them, too. */
#include "state/task_rows.h"

static bool starts_with(struct fsm_bytes bytes, const char *text)
{
    return bytes.size >= strlen(text) && memcmp(bytes.data, text, strlen(text)) == 0;
}

/* Finds the top-level member that begins with the text `start` in the JSON object at the beginning of `json`,
 * and returns all bytes after that text. Returns no bytes if there is no such member. It relies on
 * descriptions being stored without white space. */
static struct fsm_bytes after_member(struct fsm_bytes json, const char *start)
{
    bool is_quoted = false;
    int depth = 0;
    for (size_t at = 0; at < json.size && (depth > 0 || !at); at++) {
        char byte = json.data[at];
        struct fsm_bytes rest = {json.data + at, json.size - at};
        if (byte == '"' && !is_quoted && depth == 1 && starts_with(rest, start))
            return (struct fsm_bytes){rest.data + strlen(start), rest.size - strlen(start)};
        if (byte == '"')
            is_quoted = !is_quoted;
        else if (is_quoted)
            at += byte == '\\';
        else
            depth += (byte == '{') - (byte == '}');
    }
    return fsm_bytes_of("");
}

struct fsm_bytes description_application(struct fsm_bytes spec)
{
    static const char allowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-";
    struct fsm_bytes value = after_member(after_member(spec, "\"env\":"), "\"HIVE_APPLICATION\":\"");
    size_t size = 0;
    while (size < value.size && memchr(allowed, value.data[size], sizeof allowed - 1))
        size++;
    bool is_name = size < value.size && size < HIVE_NAME_BYTES && value.data[size] == '"';
    return (struct fsm_bytes){value.data, is_name ? size : 0};
}

bool description_has_data(struct fsm_bytes spec)
{
    return after_member(spec, "\"data\":true").size > 0;
}

/* Returns true if the member "env" of the description contains the text "$PORT_". */
static bool env_mentions_port(struct fsm_bytes spec)
{
    struct fsm_bytes env = after_member(spec, "\"env\":");
    bool is_quoted = false;
    for (size_t at = 0; at < env.size && (is_quoted || env.data[at] != '}'); at++) {
        if (starts_with((struct fsm_bytes){env.data + at, env.size - at}, "$PORT_"))
            return true;
        is_quoted ^= env.data[at] == '"';
        at += env.data[at] == '\\';
    }
    return false;
}

bool description_upgrade(struct fsm_bytes spec, struct hive_buffer *upgraded)
{
    static const char start[] = "{\"env_without_ports\":[\"*\"],";
    if (!starts_with(spec, "{") || !env_mentions_port(spec) ||
        spec.size + sizeof start > HIVE_TASK_TEXT_BYTES)
        return false;
    hive_buffer_append_text(upgraded, start);
    hive_buffer_append(upgraded, spec.data + 1, spec.size - 1);
    return true;
}
