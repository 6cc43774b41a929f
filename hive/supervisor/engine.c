/* The drone has written the engine's commands to the task's directory. They run in the background, since an
 * engine can hang. */
#include "supervisor/engine.h"

#include <fcntl.h>
#include <spawn.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "description/exec_spec.h"
#include "hive/file.h"
#include "hive/memory.h"
#include "options/words.h"
#include "supervisor/ports.h"
#include "supervisor/supervisor.h"
#include "supervisor/task_directory.h"

bool engine_has_container(const char *directory)
{
    struct stat file;
    char *path = hive_format("%s/" SUPERVISOR_CONTAINER_FILE, directory);
    bool has_id = stat(path, &file) == 0 && file.st_size > 0;
    free(path);
    return has_id;
}

/* Starts the engine's command that is saved in the file `name`, in the background. Returns a pipe that gets
 * the command's exit status as a line, or -1. */
static int begin_command(const char *directory, const char *name)
{
    cJSON *document;
    struct exec_spec spec;
    posix_spawn_file_actions_t files;
    pid_t pid;
    int done[2] = {-1, -1};
    if (exec_spec_load(directory, name, &document, &spec) == 0 && pipe2(done, O_CLOEXEC) == 0) {
        struct words argv = {0};
        /* The shell in the background has the pipe until the command has ended. */
        words_copy(&argv, "sh", "-c", "(\"$0\" \"$@\" >/dev/null; echo $?) &");
        words_copy_all(&argv, (const char *const *)spec.argv);
        posix_spawn_file_actions_init(&files);
        posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
        posix_spawn_file_actions_adddup2(&files, done[1], STDOUT_FILENO);
        posix_spawn_file_actions_addopen(&files, STDERR_FILENO, "/dev/null", O_WRONLY, 0);
        if (posix_spawnp(&pid, argv.items[0], &files, NULL, argv.items, environ) == 0)
            waitpid(pid, NULL, 0);
        posix_spawn_file_actions_destroy(&files);
        words_free(argv.items);
        close(done[1]);
    }
    exec_spec_finish(&spec);
    cJSON_Delete(document);
    return done[0];
}

int engine_begin_removal(const char *directory)
{
    return begin_command(directory, SUPERVISOR_REMOVAL_FILE);
}

int engine_begin_stop(const char *directory)
{
    return begin_command(directory, SUPERVISOR_STOP_FILE);
}

bool engine_end_stop(int descriptor)
{
    char status;
    bool has_succeeded = read(descriptor, &status, 1) == 1 && status == '0';
    close(descriptor);
    return has_succeeded;
}

static void append_with_ports(struct hive_buffer *lines, const char *line, const struct exec_spec *spec,
                              const char *ports)
{
    char *text = hive_strdup(line), *variable = hive_memdup(line, strcspn(line, "="));
    const cJSON *name, *names = exec_spec_takes_ports(spec->env_without_ports, variable) ? spec->ports : NULL;
    cJSON_ArrayForEach(name, names) {
        char *reference = hive_format("PORT_%s", name->valuestring), *before = text, number[16];
        snprintf(number, sizeof number, "%d", (int)ports_find(ports, name->valuestring));
        text = exec_spec_expand(before, reference, number);
        free(before);
        free(reference);
    }
    hive_buffer_format(lines, "%s\n", text);
    free(variable);
    free(text);
}

int engine_pass_ports(const char *directory, const struct exec_spec *spec, const char *ports)
{
    struct hive_buffer content = {0}, lines = {0};
    char *path = hive_format("%s/" SUPERVISOR_ENV_FILE, directory);
    int result = hive_file_read(path, HIVE_BODY_BYTES, &content, NULL);
    if (!result && content.size && strstr(content.data, "$PORT_")) {
        for (char *rest = content.data; rest && *rest;)
            append_with_ports(&lines, strsep(&rest, "\n"), spec, ports);
        result = task_directory_write(directory, SUPERVISOR_ENV_FILE, lines.data, lines.size);
    }
    hive_buffer_finish(&lines);
    hive_buffer_finish(&content);
    free(path);
    return result;
}
