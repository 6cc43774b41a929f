/* A container is a program whose command line begins with "podman run". The specification is translated, and
 * the supervisor (supervisor.c) does the rest. The environment is in a file, as other users could read it in
 * a command line, and as variables such as HOME would change what the engine itself does. */
#include "drone/container.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/param.h>
#include <unistd.h>

#include "base/spawn.h"
#include "base/task_files.h"
#include "description/exec_spec.h"
#include "description/fields.h"
#include "hive/json.h"
#include "hive/limits.h"
#include "hive/memory.h"
#include "hive/signature.h"
#include "project/cache.h"
#include "project/unpack.h"
#include "supervisor/engine.h"
#include "supervisor/supervisor.h"
#include "supervisor/task_directory.h"

#define ENGINE_MS 5000 /* for an engine to show its version */

/* Engines refuse lower limits, and docker also more CPUs than the machine has. */
#define LEAST_MEMORY_MB 6
#define LEAST_CPUS      0.01

/* The working directory of a container that has files and names none. */
#define FILES_MOUNT "/hive-files"

/* The most mounts for the parts of a project. */
#define PROJECT_MOUNTS 256

static void add_word(cJSON *argv, const char *word)
{
    cJSON_AddItemToArray(argv, cJSON_CreateString(word));
}

static void add_option(cJSON *argv, const char *option, const char *value)
{
    add_word(argv, option);
    add_word(argv, value);
}

static void add_words(cJSON *argv, const char *words)
{
    char *copy = hive_strdup(words ? words : ""), *rest = copy;
    for (char *word; (word = strsep(&rest, " "));)
        if (*word)
            add_word(argv, word);
    free(copy);
}

/* An exec_spec.h with the fields that have the same meaning there. */
static cJSON *begin_exec(const cJSON *spec)
{
    cJSON *exec = cJSON_CreateObject();
    for (const struct field *field = field_table; field->name; field++) {
        const cJSON *value = hive_json_find(spec, field->name);
        if (value && !(field->traits & (FIELD_OF_CONTAINERS | FIELD_FOR_ENGINE)))
            cJSON_AddItemToObject(exec, field->name, cJSON_Duplicate(value, true));
    }
    return exec;
}

/* Everything that an exec_spec.h has, too, is checked there. */
static int check_rest(const cJSON *spec, struct hive_error *error)
{
    cJSON *exec = begin_exec(spec);
    const cJSON *env = cJSON_GetObjectItemCaseSensitive(spec, "env"), *variable;
    const cJSON *user = cJSON_GetObjectItemCaseSensitive(spec, "user");
    struct exec_spec read;
    add_word(cJSON_AddArrayToObject(exec, "argv"), "engine");
    if (env)
        cJSON_AddItemToObject(exec, "env", cJSON_Duplicate(env, true));
    if (user)
        cJSON_AddItemToObject(exec, "user", cJSON_Duplicate(user, true));
    int result = exec_spec_read(exec, &read, error);
    exec_spec_finish(&read);
    cJSON_Delete(exec);
    if (result)
        return result;
    cJSON_ArrayForEach(variable, env) {
        /* The engine reads them from a file of lines, and drops comments and blanks. */
        if (strpbrk(variable->valuestring, "\r\n"))
            return hive_error_set(
                error, -EINVAL, "\"env\" of a container cannot have newlines or carriage returns: \"%.40s\"",
                variable->string);
        if (*variable->string == '#' || strpbrk(variable->string, " \t\v\f\r\n"))
            return hive_error_set(
                error, -EINVAL,
                "names in \"env\" of a container cannot have blanks or begin with '#': \"%.40s\"",
                variable->string);
    }
    return 0;
}

int container_check(const cJSON *spec, struct hive_error *error)
{
    struct exec_spec read;
    const char *image = NULL, *rootfs = NULL, *network = "host", *cwd = "/";
    const cJSON *mount;
    if (!cJSON_IsObject(spec))
        return hive_error_set(error, -EINVAL, "\"container\" must be an object with \"image\"");
    if (fields_check_names(spec, true, error) || fields_read(spec, &read, error))
        return -EINVAL;
    if (hive_json_string(spec, "image", &image, error) == -EINVAL ||
        hive_json_string(spec, "rootfs", &rootfs, error) == -EINVAL ||
        hive_json_string(spec, "cwd", &cwd, error) == -EINVAL ||
        hive_json_string(spec, "network", &network, error) == -EINVAL)
        return -EINVAL;
    if (!image == !rootfs)
        return hive_error_set(error, -EINVAL, "\"container\" must have either \"image\" or \"rootfs\"");
    /* None may be taken for an option of the engine. */
    if ((image && (!*image || *image == '-')) || !*network || *network == '-')
        return hive_error_set(error, -EINVAL, "\"image\" and \"network\" must be names");
    if (*cwd != '/')
        return hive_error_set(error, -EINVAL, "\"cwd\" must be an absolute path");
    if (rootfs && *rootfs != '/')
        return hive_error_set(error, -EINVAL, "\"rootfs\" must be an absolute path");
    if (rootfs && cJSON_GetArraySize(cJSON_GetObjectItemCaseSensitive(spec, "argv")) == 0)
        return hive_error_set(error, -EINVAL,
                              "\"argv\" is missing: with \"rootfs\", it must have the program");
    /* A relative one would be in the task's own directory, which is removed at its end. A single path would
     * be an empty directory, which the engine removes. */
    cJSON_ArrayForEach(mount, cJSON_GetObjectItemCaseSensitive(spec, "mounts")) {
        if (!*mount->valuestring || *mount->valuestring == '.' || !strstr(mount->valuestring, ":/"))
            return hive_error_set(error, -EINVAL,
                                  "\"mounts\" must have full paths, such as /srv:/data, not '%.200s'",
                                  mount->valuestring);
    }
    if (strcmp(network, "host") != 0 &&
        (hive_json_find(spec, "check_http") || cJSON_IsTrue(hive_json_find(spec, "check_tcp"))))
        return hive_error_set(
            error, -EINVAL,
            "\"check_http\" and \"check_tcp\" only reach containers in the \"network\" \"host\"");
    if (strcmp(network, "host") != 0 && cJSON_GetArraySize(hive_json_find(spec, "publish")) > 0)
        return hive_error_set(error, -EINVAL,
                              "\"publish\" only reaches containers in the \"network\" \"host\"");
    return check_rest(spec, error);
}

void container_command_line(const char *json, size_t bytes, struct hive_buffer *text)
{
    cJSON *spec = hive_json_parse_object(json, bytes, NULL), *exec = cJSON_CreateObject(), *argv;
    const cJSON *word;
    const char *image = "";
    if (spec && hive_json_string(spec, "image", &image, NULL))
        hive_json_string(spec, "rootfs", &image, NULL);
    argv = cJSON_AddArrayToObject(exec, "argv");
    add_word(argv, image);
    cJSON_ArrayForEach(word, cJSON_GetObjectItemCaseSensitive(spec, "argv")) {
        add_word(argv, word->valuestring);
    }
    char *line = hive_json_print_and_delete(exec);
    exec_spec_command_line(line, strlen(line), text);
    free(line);
    cJSON_Delete(spec);
}

/* An argument or the value of a variable, as the container gets it. Owned by the caller. */
static char *expand(const cJSON *text, bool has_data)
{
    return has_data ? exec_spec_expand(text->valuestring, EXEC_SPEC_DATA, ENGINE_DATA_MOUNT)
                    : hive_strdup(text->valuestring);
}

static int write_environment(const cJSON *env, bool has_data, const char *directory)
{
    struct hive_buffer lines = {0};
    const cJSON *variable;
    hive_buffer_append_text(&lines, has_data ? EXEC_SPEC_DATA "=" ENGINE_DATA_MOUNT "\n" : "");
    cJSON_ArrayForEach(variable, env) {
        char *value = expand(variable, has_data);
        hive_buffer_format(&lines, "%s=%s\n", variable->string, value);
        free(value);
    }
    int result = task_directory_write(directory, SUPERVISOR_ENV_FILE, lines.data, lines.size);
    hive_buffer_finish(&lines);
    return result;
}

static int write_and_delete(cJSON *json, const char *directory, const char *name)
{
    char *text = hive_json_print_and_delete(json);
    int result = task_directory_write(directory, name, text, strlen(text));
    free(text);
    return result;
}

static void add_limits(cJSON *argv, const cJSON *spec)
{
    const cJSON *cpus = cJSON_GetObjectItemCaseSensitive(spec, "cpus");
    const cJSON *memory = cJSON_GetObjectItemCaseSensitive(spec, "memory_mb");
    char text[64];
    if (cpus && cpus->valuedouble > 0) {
        snprintf(text, sizeof text, "%g",
                 MIN(MAX(cpus->valuedouble, LEAST_CPUS), (double)sysconf(_SC_NPROCESSORS_ONLN)));
        add_option(argv, "--cpus", text);
    }
    if (memory && memory->valuedouble > 0) {
        snprintf(text, sizeof text, "%.0fm", MAX(memory->valuedouble, LEAST_MEMORY_MB));
        add_option(argv, "--memory", text);
        add_option(argv, "--memory-swap", text); /* the sum of both */
    }
}

static void mount_work(cJSON *argv, const char *directory, const char *target, const char *path)
{
    char *mount = hive_format("%s/" SUPERVISOR_WORK_DIRECTORY "/%s:%s/%s:z", directory, path, target, path);
    add_option(argv, "--volume", mount);
    free(mount);
}

/* Mounts what is at the top of the project. But the engine would follow a link on this machine, and split a
 * name at a colon: then the project is mounted as a whole. */
static void mount_project(cJSON *argv, const char *directory, const char *target, const char *id)
{
    struct listing listing = {0};
    char *cache = cache_beside(directory);
    bool is_whole = unpack_listing(cache, id, &listing, NULL) != 0;
    for (size_t i = 0, count = 1; i < listing.count && !is_whole; i = listing_skip(&listing, i), count++)
        is_whole = count > PROJECT_MOUNTS || listing.entries[i].type == ENTRY_LINK ||
                   strchr(listing.entries[i].path, ':');
    for (size_t i = 0; i < listing.count && !is_whole; i = listing_skip(&listing, i))
        mount_work(argv, directory, target, listing.entries[i].path);
    if (is_whole)
        mount_work(argv, directory, target, "");
    listing_finish(&listing);
    free(cache);
}

/* The supervisor writes the files. In a directory of the image, they are mounted one by one, which hides
 * nothing else. */
static void add_working_directory(cJSON *argv, const cJSON *spec, const char *directory)
{
    const cJSON *files = hive_json_find(spec, "files"), *file;
    const char *cwd, *project = cJSON_GetStringValue(hive_json_find(spec, "project"));
    if (hive_json_string(spec, "cwd", &cwd, NULL) == 0) {
        add_option(argv, "--workdir", cwd);
        cJSON_ArrayForEach(file, files) {
            mount_work(argv, directory, cwd, hive_task_file_path(file));
        }
        if (project)
            mount_project(argv, directory, cwd, project);
    } else if (project || cJSON_GetArraySize(files)) {
        add_option(argv, "--workdir", FILES_MOUNT);
        mount_work(argv, directory, FILES_MOUNT, "");
    }
}

/* Writes a shell script that gets the container's name as $0. */
static int write_script(const char *script, const char *container, const char *directory, const char *file)
{
    cJSON *command = cJSON_CreateObject(), *argv = cJSON_AddArrayToObject(command, "argv");
    add_option(argv, "sh", "-c");
    add_option(argv, script, container);
    return write_and_delete(command, directory, file);
}

/* Engines hold back Ctrl-P, which begins their keys for detaching. Only podman can do without such keys. */
static void add_input(cJSON *argv, const char *engine)
{
    add_word(argv, "--interactive");
    add_word(argv, strstr(engine, "podman") ? "--detach-keys=" : "--detach-keys=ctrl-^,ctrl-^,ctrl-^,ctrl-@");
}

static int write_entry(const char *engine, const char *container, const char *directory)
{
    cJSON *command = cJSON_CreateObject(), *argv = cJSON_AddArrayToObject(command, "argv");
    add_words(argv, engine);
    add_word(argv, "exec");
    add_input(argv, engine);
    add_word(argv, container);
    return write_and_delete(command, directory, SUPERVISOR_ENTRY_FILE);
}

static int write_scripts(const char *engine, const char *container, bool has_tty, const char *directory)
{
    /* "ENGINE stop" would have a grace period of its own, and succeeds before the container has started. With
     * a terminal, docker's client passes no signal on. */
    char *stop =
        hive_format("signal=$(%s container inspect --format '{{.Config.StopSignal}}' \"$0\") || exit; "
                    "case $signal in '' | 15 | SIGTERM) %s;; esac; "
                    "exec %s kill --signal \"$signal\" \"$0\"",
                    engine, has_tty ? "signal=TERM" : "exit 1", engine);
    /* Docker's daemon may be restarting, and can keep its containers then. By itself, "podman rm" waits for
     * 10 s before it kills, and docker has no option for that. */
    char *remove = hive_format("for second in 1 2 3 4 5 6 7 8; do %s version && break; sleep 1; done; "
                               "%s kill \"$0\"; exec %s rm --force --volumes \"$0\"",
                               engine, engine, engine);
    int result = write_script(stop, container, directory, SUPERVISOR_STOP_FILE);
    if (!result)
        result = write_script(remove, container, directory, SUPERVISOR_REMOVAL_FILE);
    if (!result)
        result = write_entry(engine, container, directory);
    free(remove);
    free(stop);
    return result;
}

int container_write(const cJSON *spec, const char *engine, const char *run_arguments, const char *data,
                    const char *directory)
{
    const char *user = NULL, *network = "host", *image = NULL, *base = strrchr(directory, '/') + 1;
    cJSON *exec = begin_exec(spec), *argv = cJSON_AddArrayToObject(exec, "argv");
    const cJSON *item;
    char digest[HIVE_DIGEST_BYTES];
    hive_digest(directory, strlen(directory), digest); /* other clusters have tasks with the same id */
    char *name = hive_format("hive-%s-%.8s", base, digest),
         *env_path = hive_format("%s/" SUPERVISOR_ENV_FILE, directory),
         *id_path = hive_format("%s/" SUPERVISOR_CONTAINER_FILE, directory);

    add_words(argv, engine);
    add_word(argv, "run");
    add_word(argv, "--rm");
    bool has_tty = cJSON_IsTrue(hive_json_find(spec, "tty"));
    if (has_tty)
        add_word(argv, "--tty");
    if (cJSON_IsTrue(hive_json_find(spec, "pipe")))
        add_input(argv, engine);
    /* Else the engine keeps a copy of the output, without a limit. */
    add_option(argv, "--log-driver", "none");
    add_option(argv, "--name", name);
    add_option(argv, "--cidfile", id_path);
    hive_json_string(spec, "network", &network, NULL);
    add_option(argv, "--network", network);
    add_option(argv, "--env-file", env_path);
    cJSON_ArrayForEach(item, cJSON_GetObjectItemCaseSensitive(spec, "ports")) {
        char *port = hive_format("PORT_%s=$PORT_%s", item->valuestring, item->valuestring);
        add_option(argv, "--env", port);
        free(port);
    }
    cJSON_ArrayForEach(item, cJSON_GetObjectItemCaseSensitive(spec, "mounts")) {
        add_option(argv, "--volume", item->valuestring);
    }
    if (data) {
        char *mount = hive_format("%s:" ENGINE_DATA_MOUNT ":z", data); /* z: labelled for SELinux */
        add_option(argv, "--volume", mount);
        free(mount);
    }
    add_working_directory(argv, spec, directory);
    if (hive_json_string(spec, "user", &user, NULL) == 0)
        add_option(argv, "--user", user);
    if (hive_json_has(spec, "stop_signal"))
        add_option(argv, "--stop-signal", hive_json_find(spec, "stop_signal")->valuestring);
    add_limits(argv, spec);
    add_words(argv, run_arguments);
    if (hive_json_string(spec, "image", &image, NULL) == 0)
        add_word(argv, image);
    else
        add_option(argv, "--rootfs", cJSON_GetObjectItemCaseSensitive(spec, "rootfs")->valuestring);
    cJSON_ArrayForEach(item, cJSON_GetObjectItemCaseSensitive(spec, "argv")) {
        char *word = expand(item, data != NULL);
        add_word(argv, word);
        free(word);
    }

    int result = write_environment(cJSON_GetObjectItemCaseSensitive(spec, "env"), data != NULL, directory);
    int scripts_result = write_scripts(engine, name, has_tty, directory);
    int exec_result = write_and_delete(exec, directory, "spec");
    free(name);
    free(env_path);
    free(id_path);
    return result ? result : scripts_result ? scripts_result : exec_result;
}

/* ---- the engine ---- */

/* "ENGINE version" succeeds: docker's fails if there is no daemon. */
static bool works(const char *engine, int end)
{
    char *command = hive_format("exec %s version", engine);
    char *const argv[] = {(char[]){"sh"}, (char[]){"-c"}, command, NULL};
    const struct spawn spawn = {
        .argv = argv, .searches_path = true, .streams = {SPAWN_NULL, SPAWN_NULL, SPAWN_NULL}};
    struct hive_process process;
    int result = spawn_start(&spawn, &process, NULL);
    free(command);
    return !result && spawn_wait_at_most(process.pid, ENGINE_MS, end) == 0;
}

char *container_find_engine(const char *engine, int end, struct hive_error *error)
{
    static const char *const engines[] = {"podman", "docker"};
    for (size_t i = 0; !engine && i < sizeof engines / sizeof *engines; i++)
        if (works(engines[i], end))
            return hive_strdup(engines[i]);
    /* It is run in the directories of tasks, and not by a shell. */
    if (engine && *engine != '/' && memchr(engine, '/', strcspn(engine, " "))) {
        hive_error_set(error, -EINVAL, "--engine must begin with a name in PATH, or with an absolute path");
        return NULL;
    }
    if (engine && works(engine, end))
        return hive_strdup(engine);
    if (engine)
        hive_error_set(error, -ENOENT, "'%s version' fails: check --engine", engine);
    else
        hive_error_set(error, -ENOENT,
                       "'podman version' and 'docker version' fail: install podman, or use --engine");
    return NULL;
}
