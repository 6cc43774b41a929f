/* Unknown fields are refused: a program that ran without a limit that its user has set would be a
 * surprise. */
#include "description/exec_spec.h"

#include <ctype.h>
#include <errno.h>

#include "base/task_files.h"
#include "hive/file.h"
#include "hive/json.h"
#include "hive/limits.h"
#include "hive/memory.h"
#include "relay/relay.h"

#define SPEC_BYTES  (2 * HIVE_TASK_TEXT_BYTES)
#define GRACE_MS    10000
#define SECONDS_MAX (366 * 24 * 3600)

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

static int read_env(const cJSON *json, struct exec_spec *spec, struct hive_error *error)
{
    const cJSON *variable;
    if (hive_json_object(json, "env", &spec->env, error) == -EINVAL)
        return -EINVAL;
    if (!spec->env)
        return 0;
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
static int read_words(const cJSON *json, const char *name, const char *extra, size_t most,
                      const cJSON **words, struct hive_error *error)
{
    const cJSON *word;
    size_t bytes = 0;
    int result = hive_json_array(json, name, words, error);
    if (result)
        return result;
    cJSON_ArrayForEach(word, *words) {
        const char *at = cJSON_IsString(word) ? word->valuestring : "";
        bytes += strlen(at) + 1;
        while ((*at >= 'a' && *at <= 'z') || (*at >= 'A' && *at <= 'Z') || (*at >= '0' && *at <= '9') ||
               (*at && strchr(extra, *at)))
            at++;
        if (!cJSON_IsString(word) || !*word->valuestring || *at || bytes >= most)
            return hive_error_set(error, -EINVAL,
                                  "\"%s\" must have texts of letters, digits and %s, with at most %zu bytes "
                                  "in all, counting one more for each",
                                  name, extra, most - 1);
    }
    return 0;
}

/* Fractions are allowed: "timeout_s": 0.5. */
static int read_seconds(const cJSON *json, const char *name, double least, int64_t *ms,
                        struct hive_error *error)
{
    const cJSON *time = hive_json_find(json, name);
    if (!time)
        return 0;
    if (!cJSON_IsNumber(time) || !(time->valuedouble >= least && time->valuedouble <= SECONDS_MAX))
        return hive_error_set(error, -EINVAL, "\"%s\" must be a number of seconds, from %g to %d", name,
                              least, SECONDS_MAX);
    *ms = (int64_t)(time->valuedouble * 1000 + 0.5);
    return 0;
}

static int read_needs(const cJSON *json, struct exec_spec *spec, struct hive_error *error)
{
    const cJSON *cpus = hive_json_find(json, "cpus"), *labels = NULL, *label;
    const char *placement = "spread";
    if (cpus && !(cJSON_IsNumber(cpus) && cpus->valuedouble >= 0 && cpus->valuedouble <= 1e6))
        return hive_error_set(error, -EINVAL, "\"cpus\" must be a number, such as 0.5");
    if (hive_json_int(json, "memory_mb", 0, INT32_MAX, &spec->memory_mb, error) == -EINVAL ||
        read_words(json, "labels", "=._-", HIVE_LABELS_BYTES, &labels, error) == -EINVAL ||
        hive_json_string(json, "placement", &placement, error) == -EINVAL)
        return -EINVAL;
    if (strcmp(placement, "spread") != 0 && strcmp(placement, "binpack") != 0)
        return hive_error_set(error, -EINVAL, "\"placement\" must be \"spread\" or \"binpack\"");
    spec->cpus_milli = cpus ? (int64_t)(cpus->valuedouble * 1000) : 0;
    cJSON_ArrayForEach(label, labels) {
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

static bool has_word(const cJSON *words, const char *wanted)
{
    const cJSON *word;
    cJSON_ArrayForEach(word, words) {
        if (strcmp(word->valuestring, wanted) == 0)
            return true;
    }
    return false;
}

static int check_publish(const cJSON *json, const struct exec_spec *spec, struct hive_error *error)
{
    const cJSON *publish = NULL;
    char listen[HIVE_ADDRESS_BYTES], other[HIVE_ADDRESS_BYTES];
    if (hive_json_object(json, "publish", &publish, error) == -EINVAL)
        return -EINVAL;
    for (const cJSON *port = publish ? publish->child : NULL; port; port = port->next) {
        if (!has_word(spec->ports, port->string))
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
    if (has_word(spec->ports, check->port_name))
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
    const char *command = NULL, *path = NULL;
    bool is_tcp = false;
    *check = (struct check_spec){.timeout_ms = HIVE_CHECK_MS, .start_timeout_ms = HIVE_CHECK_START_MS};
    if (hive_json_string(json, "check", &command, error) == -EINVAL ||
        hive_json_string(json, "check_http", &path, error) == -EINVAL ||
        hive_json_bool(json, "check_tcp", &is_tcp, error) == -EINVAL ||
        read_seconds(json, "check_timeout_s", 0.001, &check->timeout_ms, error) ||
        read_seconds(json, "start_timeout_s", 0.001, &check->start_timeout_ms, error))
        return -EINVAL;
    if ((command != NULL) + (path != NULL) + is_tcp > 1)
        return hive_error_set(error, -EINVAL, "give only one of \"check\", \"check_http\" and \"check_tcp\"");
    if (path && !is_url_path(path))
        return hive_error_set(error, -EINVAL,
                              "\"check_http\" must be a path such as /health, in ASCII and without blanks");
    check->kind = command ? CHECK_COMMAND : path ? CHECK_HTTP : is_tcp ? CHECK_TCP : CHECK_NONE;
    check->text = command ? command : path;
    if (!check->kind && (hive_json_find(json, "start_timeout_s") || hive_json_find(json, "check_timeout_s")))
        return hive_error_set(error, -EINVAL,
                              "\"start_timeout_s\" and \"check_timeout_s\" need a health check: without one, "
                              "a program is ready at its start");
    return read_check_port(json, spec, error);
}

/* How the leader replaces the program. */
static int check_policy(const cJSON *json, const struct exec_spec *spec, struct hive_error *error)
{
    const char *order = "stop-first";
    bool has_data = false;
    int64_t lost_after_ms;
    if (hive_json_string(json, "order", &order, error) == -EINVAL ||
        hive_json_bool(json, "data", &has_data, error) == -EINVAL ||
        read_seconds(json, "lost_after_s", 0, &lost_after_ms, error))
        return -EINVAL;
    bool starts_first = strcmp(order, "start-first") == 0;
    if (!starts_first && strcmp(order, "stop-first") != 0)
        return hive_error_set(error, -EINVAL, "\"order\" must be \"start-first\" or \"stop-first\"");
    if (has_data && starts_first)
        return hive_error_set(
            error, -EINVAL,
            "with \"data\", \"order\" cannot be \"start-first\": two programs would use the same directory");
    if (has_data && cJSON_GetObjectItemCaseSensitive(spec->env, EXEC_SPEC_DATA))
        return hive_error_set(error, -EINVAL,
                              "\"data\" chooses the value of HIVE_DATA, so \"env\" cannot set it, too");
    return 0;
}

static int read_files(const cJSON *json, struct exec_spec *spec, struct hive_error *error)
{
    if (hive_json_array(json, "files", &spec->files, error) == -EINVAL)
        return -EINVAL;
    if (spec->cwd && cJSON_GetArraySize(spec->files))
        return hive_error_set(
            error, -EINVAL,
            "a program with \"files\" runs in its own directory, so it cannot have a \"cwd\"");
    return hive_task_files_check(spec->files, error);
}

static int read_streams(const cJSON *json, struct exec_spec *spec, struct hive_error *error)
{
    if (hive_json_bool(json, "tty", &spec->has_tty, error) == -EINVAL ||
        hive_json_bool(json, "pipe", &spec->is_piped, error) == -EINVAL)
        return -EINVAL;
    return spec->has_tty && spec->is_piped
               ? hive_error_set(error, -EINVAL, "give only one of \"tty\" and \"pipe\"")
               : 0;
}

int exec_spec_read(const cJSON *json, struct exec_spec *spec, struct hive_error *error)
{
    static const char *const known[] = {"argv", "env", "cwd", "user", EXEC_SPEC_SHARED_FIELDS, NULL};
    *spec = (struct exec_spec){.grace_ms = GRACE_MS};
    if (!cJSON_IsObject(json))
        return hive_error_set(error, -EINVAL, "\"exec\" must be an object with \"argv\"");
    if (hive_json_check_names(json, "\"exec\"", known, error) || read_argv(json, spec, error) ||
        read_env(json, spec, error) || hive_json_string(json, "cwd", &spec->cwd, error) == -EINVAL ||
        hive_json_string(json, "user", &spec->user, error) == -EINVAL ||
        read_seconds(json, "timeout_s", 0.001, &spec->timeout_ms, error) ||
        read_seconds(json, "grace_s", 0, &spec->grace_ms, error) ||
        read_words(json, "ports", "_", HIVE_TASK_PORTS_BYTES / 2, &spec->ports, error) == -EINVAL ||
        read_streams(json, spec, error) || read_needs(json, spec, error) || read_check(json, spec, error) ||
        check_policy(json, spec, error))
        return -EINVAL;
    if (cJSON_GetArraySize(spec->ports) > PORTS_MAX)
        return hive_error_set(error, -EINVAL, "\"ports\" can have at most %d names", PORTS_MAX);
    if (has_duplicate(spec->ports))
        return hive_error_set(error, -EINVAL, "\"ports\" cannot have a name twice");
    if (check_port_variables(spec, error) || check_publish(json, spec, error) ||
        read_files(json, spec, error))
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
