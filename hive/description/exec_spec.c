/* The rules for the contents and combinations of fields. Their types and ranges are in the table. */
#include "description/exec_spec.h"

#include <ctype.h>
#include <errno.h>
#include <signal.h>
#include <strings.h>

#include "base/json.h"
#include "base/parse.h"
#include "base/task_files.h"
#include "description/fields.h"
#include "hive/file.h"
#include "hive/json.h"
#include "hive/limits.h"
#include "hive/memory.h"
#include "project/pieces.h"
#include "relay/relay.h"

#define SPEC_BYTES (2 * HIVE_TASK_TEXT_BYTES)

static int read_argv(const cJSON *json, struct exec_spec *spec, struct hive_error *error)
{
    const cJSON *argv = cJSON_GetObjectItemCaseSensitive(json, "argv"), *word;
    int count = cJSON_IsArray(argv) ? cJSON_GetArraySize(argv) : 0;
    if (count == 0)
        return hive_error_set(error, -EINVAL,
                              "\"argv\" must be an array of texts: the program and its arguments");
    spec->argv = hive_calloc((size_t)count + 1, sizeof *spec->argv);
    count = 0;
    cJSON_ArrayForEach(word, argv) {
        if (!cJSON_IsString(word) || (count == 0 && !*word->valuestring))
            return hive_error_set(error, -EINVAL,
                                  "\"argv\" must only have texts, and the first not be empty");
        spec->argv[count++] = word->valuestring;
    }
    return 0;
}

static int check_env(const struct exec_spec *spec, struct hive_error *error)
{
    const cJSON *variable;
    cJSON_ArrayForEach(variable, spec->env) {
        if (!cJSON_IsString(variable) || !*variable->string || strchr(variable->string, '='))
            return hive_error_set(error, -EINVAL,
                                  "\"env\" must have a text for each name, and no name with '=': \"%.40s\"",
                                  variable->string);
    }
    return 0;
}

/* Names take up to half of HIVE_TASK_PORTS_BYTES, and each "=65535" must fit into the other half. */
#define PORTS_MAX 20

static bool has_duplicate(const cJSON *words)
{
    const cJSON *word;
    cJSON_ArrayForEach(word, words) {
        for (const cJSON *later = word->next; later; later = later->next)
            if (strcmp(word->valuestring, later->valuestring) == 0)
                return true;
    }
    return false;
}

/* An array of words of letters, digits and the `extra` characters, which together have at most `most`
 * bytes. */
static int check_words(const cJSON *words, const char *extra, size_t most, struct hive_error *error)
{
    const cJSON *word;
    size_t bytes = 0;
    cJSON_ArrayForEach(word, words) {
        const char *at = word->valuestring;
        bytes += strlen(at) + 1;
        while ((*at >= 'a' && *at <= 'z') || (*at >= 'A' && *at <= 'Z') || (*at >= '0' && *at <= '9') ||
               (*at && strchr(extra, *at)))
            at++;
        if (!*word->valuestring || *at || bytes >= most)
            return hive_error_set(error, -EINVAL,
                                  "\"%s\" must have texts of letters, digits and %s, with at most %zu bytes "
                                  "in all, counting one more for each",
                                  words->string, extra, most - 1);
    }
    return 0;
}

static int check_labels(const struct exec_spec *spec, struct hive_error *error)
{
    const cJSON *label;
    if (check_words(spec->labels, "=._-", HIVE_LABELS_BYTES, error))
        return -EINVAL;
    cJSON_ArrayForEach(label, spec->labels) {
        if (!strchr(label->valuestring, '='))
            return hive_error_set(error, -EINVAL, "\"labels\" must have the form NAME=VALUE");
    }
    return 0;
}

static int check_port_variables(const struct exec_spec *spec, struct hive_error *error)
{
    const cJSON *port;
    cJSON_ArrayForEach(port, spec->ports) {
        char *variable = hive_format("PORT_%s", port->valuestring);
        bool is_set = cJSON_GetObjectItemCaseSensitive(spec->env, variable) != NULL;
        free(variable);
        if (is_set)
            return hive_error_set(error, -EINVAL,
                                  "\"ports\" chooses the value of PORT_%s, so \"env\" cannot set it, too",
                                  port->valuestring);
    }
    return 0;
}

bool exec_spec_takes_ports(const cJSON *env_without_ports, const char *variable)
{
    return !json_list_has(env_without_ports, variable) && !json_list_has(env_without_ports, "*");
}

static int check_publish(const struct exec_spec *spec, struct hive_error *error)
{
    const cJSON *publish = spec->publish;
    char listen[HIVE_ADDRESS_BYTES], other[HIVE_ADDRESS_BYTES];
    for (const cJSON *port = publish ? publish->child : NULL; port; port = port->next) {
        if (!json_list_has(spec->ports, port->string))
            return hive_error_set(error, -EINVAL, "\"publish\" has \"%.40s\", which is not one of \"ports\"",
                                  port->string);
        if (relay_read_listen(port, listen))
            return hive_error_set(
                error, -EINVAL,
                "\"publish\" must have PORT or IP:PORT for \"%.40s\", such as 8000 or 0.0.0.0:8000",
                port->string);
        for (const cJSON *earlier = publish->child; earlier != port; earlier = earlier->next)
            if (strcmp(earlier->string, port->string) == 0 ||
                (!relay_read_listen(earlier, other) && strcmp(listen, other) == 0))
                return hive_error_set(error, -EINVAL, "\"publish\" cannot have a name or a port twice");
    }
    return 0;
}

/* By default the only port, or the one called "http". */
static int read_check_port(const cJSON *json, struct exec_spec *spec, struct hive_error *error)
{
    const cJSON *port = hive_json_find(json, "check_port");
    struct check_spec *check = &spec->check;
    if (check->kind != CHECK_HTTP && check->kind != CHECK_TCP)
        return port ? hive_error_set(error, -EINVAL, "\"check_port\" needs \"check_http\" or \"check_tcp\"")
                    : 0;
    if (port && !cJSON_IsString(port))
        return hive_json_int(json, "check_port", 1, UINT16_MAX, &check->port, error);
    check->port_name = port                                   ? port->valuestring
                       : cJSON_GetArraySize(spec->ports) == 1 ? spec->ports->child->valuestring
                                                              : "http";
    if (json_list_has(spec->ports, check->port_name))
        return 0;
    return hive_error_set(error, -EINVAL,
                          "\"check_port\" (--check-port) must say which port to check: a number, or the name "
                          "of one of \"ports\"");
}

static bool is_url_path(const char *text)
{
    for (const char *at = text; *at; at++)
        if (*at <= ' ' || *at > '~')
            return false;
    return *text == '/';
}

static int read_check(const cJSON *json, struct exec_spec *spec, struct hive_error *error)
{
    struct check_spec *check = &spec->check;
    if (fields_count(json, FIELD_IS_CHECK) > 1)
        return hive_error_set(error, -EINVAL, "give only one of \"check\", \"check_http\" and \"check_tcp\"");
    if (check->path && !is_url_path(check->path))
        return hive_error_set(error, -EINVAL,
                              "\"check_http\" must be a path such as /health, in ASCII and without blanks");
    if (check->command)
        check->kind = CHECK_COMMAND;
    else if (check->path)
        check->kind = CHECK_HTTP;
    else if (check->is_tcp)
        check->kind = CHECK_TCP;
    if (read_check_port(json, spec, error))
        return -EINVAL;
    for (const struct field *field = field_table; field->name && !check->kind; field++)
        if ((field->traits & FIELD_NEEDS_CHECK) && hive_json_has(json, field->name))
            return hive_error_set(
                error, -EINVAL,
                "\"%s\" would need a health check: without one, a program is ready at its start",
                field->name);
    return 0;
}

static int check_data(const struct exec_spec *spec, struct hive_error *error)
{
    if (spec->has_data && spec->order == EXEC_START_FIRST)
        return hive_error_set(
            error, -EINVAL,
            "with \"data\", \"order\" cannot be \"start-first\": two programs would use the same directory");
    if (spec->has_data && cJSON_GetObjectItemCaseSensitive(spec->env, EXEC_SPEC_DATA))
        return hive_error_set(error, -EINVAL,
                              "\"data\" chooses the value of HIVE_DATA, so \"env\" cannot set it, too");
    return 0;
}

static int check_files(const struct exec_spec *spec, struct hive_error *error)
{
    if (spec->project && !pieces_is_id(spec->project))
        return hive_error_set(error, -EINVAL,
                              "\"project\" must be the id of an upload: 64 hexadecimal digits");
    if (spec->project && spec->files)
        return hive_error_set(error, -EINVAL, "a program cannot have both \"files\" and a \"project\"");
    if (spec->cwd && (spec->project || cJSON_GetArraySize(spec->files)))
        return hive_error_set(
            error, -EINVAL,
            "a program with \"files\" runs in its own directory, so it cannot have a \"cwd\"");
    return hive_task_files_check(spec->files, error);
}

/* SIGINT, INT or 2. */
static int read_stop_signal(struct exec_spec *spec, struct hive_error *error)
{
    const char *name = spec->stop_signal_name ? spec->stop_signal_name : "TERM";
    if (hive_parse_int(name, 1, NSIG - 1, &spec->stop_signal) == 0)
        return 0;
    if (strncasecmp(name, "SIG", strlen("SIG")) == 0)
        name += strlen("SIG");
    for (spec->stop_signal = 1; spec->stop_signal < NSIG; spec->stop_signal++) {
        const char *known = sigabbrev_np((int)spec->stop_signal);
        if (known && strcasecmp(known, name) == 0)
            return 0;
    }
    return hive_error_set(error, -EINVAL,
                          "\"stop_signal\" must be the name or number of a signal, such as SIGINT");
}

int exec_spec_read(const cJSON *json, struct exec_spec *spec, struct hive_error *error)
{
    *spec = (struct exec_spec){0};
    if (!cJSON_IsObject(json))
        return hive_error_set(error, -EINVAL, "\"exec\" must be an object with \"argv\"");
    if (fields_check_names(json, false, error) || fields_read(json, spec, error) ||
        read_argv(json, spec, error) || check_env(spec, error) ||
        check_words(spec->ports, "_", HIVE_TASK_PORTS_BYTES / 2, error) || check_labels(spec, error) ||
        read_check(json, spec, error) || check_data(spec, error) || read_stop_signal(spec, error))
        return -EINVAL;
    if (spec->has_tty && spec->is_piped)
        return hive_error_set(error, -EINVAL, "give only one of \"tty\" and \"pipe\"");
    if (cJSON_GetArraySize(spec->ports) > PORTS_MAX)
        return hive_error_set(error, -EINVAL, "\"ports\" can have at most %d names", PORTS_MAX);
    if (has_duplicate(spec->ports))
        return hive_error_set(error, -EINVAL, "\"ports\" cannot have a name twice");
    if (check_port_variables(spec, error) || check_publish(spec, error) || check_files(spec, error))
        return -EINVAL;
    if (spec->cwd && spec->cwd[0] != '/')
        return hive_error_set(error, -EINVAL, "\"cwd\" must be an absolute path");
    if (spec->user && (!*spec->user || *spec->user == '-'))
        return hive_error_set(error, -EINVAL, "\"user\" must be the name or number of a user");
    return 0;
}

int exec_spec_load(const char *directory, const char *name, cJSON **document, struct exec_spec *spec)
{
    struct hive_buffer text = {0};
    char *path = hive_format("%s/%s", directory, name);
    int result = hive_file_read(path, SPEC_BYTES, &text, NULL);
    *document = result ? NULL : hive_json_parse_object(text.data, text.size, NULL);
    *spec = (struct exec_spec){0};
    if (!result)
        result = exec_spec_read(*document, spec, NULL);
    hive_buffer_finish(&text);
    free(path);
    return result;
}

void exec_spec_finish(struct exec_spec *spec)
{
    free(spec->argv);
    spec->argv = NULL;
}

char *exec_spec_expand(const char *text, const char *name, const char *value)
{
    struct hive_buffer expanded = {0};
    size_t bytes = strlen(name);
    while (*text) {
        bool is_variable = *text == '$' && strncmp(text + 1, name, bytes) == 0 && text[1 + bytes] != '_' &&
                           !isalnum((unsigned char)text[1 + bytes]);
        hive_buffer_append(&expanded, is_variable ? value : text, is_variable ? strlen(value) : 1);
        text += is_variable ? 1 + bytes : 1;
    }
    return hive_buffer_take(&expanded);
}

/* A shell reads the result as this word. */
static void append_quoted(struct hive_buffer *text, const char *word)
{
    if (*word && !strpbrk(word, " \t\n\"'\\$`|&;<>()*?[]{}#~!")) {
        hive_buffer_append_text(text, word);
    } else if (strchr(word, '\'') && !strpbrk(word, "\"\\$`!")) {
        hive_buffer_format(text, "\"%s\"", word);
    } else {
        hive_buffer_append_text(text, "'");
        for (; *word; word++)
            hive_buffer_append(text, *word == '\'' ? "'\\''" : word, *word == '\'' ? 4 : 1);
        hive_buffer_append_text(text, "'");
    }
}

void exec_spec_command_line(const char *json, size_t bytes, struct hive_buffer *text)
{
    cJSON *document = hive_json_parse_object(json, bytes, NULL);
    struct exec_spec spec = {0};
    if (document && exec_spec_read(document, &spec, NULL) == 0)
        for (char **word = spec.argv; word && *word; word++) {
            hive_buffer_append_text(text, word == spec.argv ? "" : " ");
            append_quoted(text, *word);
        }
    exec_spec_finish(&spec);
    cJSON_Delete(document);
}
