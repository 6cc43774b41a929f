/* The source of the adapter is embedded in the launcher, so it needs no installation. */
#include "replicas/lab.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "base/spawn.h"
#include "hive/file.h"
#include "hive/memory.h"
#include "replicas/command.h"

/* The adapter's files: names and contents in turn, each followed by a NUL, and then an empty name. */
__asm__(".section .rodata\n"
        "lab_files:\n"
        ".irp name, build.sh, main.go, rpc.go, disk.go, contract.go, watchdog.go, "
        "labrpc.go, persister.go, annotations.go\n"
        ".asciz \"\\name\"\n"
        ".incbin \"share/lab/\\name\"\n"
        ".byte 0\n"
        ".endr\n"
        ".byte 0\n"
        ".previous\n");
extern const char lab_files[] __attribute__((visibility("hidden")));

static int write_adapter(const char *directory, struct hive_error *error)
{
    int result = hive_file_make_directories(directory, 0700, error);
    for (const char *name = lab_files; *name && !result;) {
        const char *text = name + strlen(name) + 1;
        char *path = hive_format("%s/%s", directory, name);
        result = hive_file_write(path, text, strlen(text), 0600, error);
        free(path);
        name = text + strlen(text) + 1;
    }
    return result;
}

static int compile(char *folder, const char *directory, char *program, struct hive_error *error)
{
    char *adapter = hive_format("%s/.adapter", directory), *script = hive_format("%s/build.sh", adapter);
    char shell[] = "/bin/sh";
    const struct spawn spawn = {.argv = (char *[]){shell, script, folder, program, NULL},
                                .streams = {SPAWN_NULL, STDERR_FILENO}};
    int result = write_adapter(adapter, error);
    if (!result)
        result = spawn_run(&spawn, NULL, error);
    if (result > 0)
        result = hive_error_set(error, -EINVAL, "cannot build the lab");
    free(script);
    free(adapter);
    return result;
}

/* Compiles the lab in `folder` while holding a lock on `directory`, and appends the program's path to
 * `command`. The nodes of a cluster share that directory, so the program is linked only once. */
static int compile_in_turn(char *folder, const char *directory, struct hive_buffer *command,
                           struct hive_error *error)
{
    char *absolute = realpath(directory, NULL);
    int lock = absolute ? open(absolute, O_RDONLY | O_CLOEXEC) : -1, result = 0;
    if (lock < 0) {
        result = hive_error_set(error, -errno, "cannot open %s: %s", directory, strerror(errno));
    } else {
        flock(lock, LOCK_EX);
        char *program = hive_format("%s/raft", absolute);
        words_append_quoted(command, program);
        result = compile(folder, absolute, program, error);
        free(program);
        close(lock);
    }
    free(absolute);
    return result;
}

int lab_build(const char *line, const char *origin, const char *directory, struct hive_buffer *command,
              struct hive_error *error)
{
    struct words typed = {0};
    int result = replica_command_split_folder(line, origin, &typed, error);
    for (size_t i = 1; i < typed.count && !result; i++)
        if (strcmp(typed.items[i], LAB_NO_SNAPSHOTS) != 0)
            result = hive_error_set(error, -EINVAL, "only " LAB_NO_SNAPSHOTS " may follow a folder, not '%s'",
                                    typed.items[i]);
    if (!result)
        result = hive_file_make_directories(directory, 0700, error);
    if (!result)
        result = compile_in_turn(typed.items[0], directory, command, error);
    if (typed.count > 1)
        words_append_quoted(command, LAB_NO_SNAPSHOTS);
    words_free(typed.items);
    return result;
}

int lab_check(const char *line, const char *origin, struct hive_error *error)
{
    struct hive_buffer command = {0};
    char *directory = hive_format("%s/hive-lab-XXXXXX", getenv("TMPDIR") ? getenv("TMPDIR") : "/tmp");
    int result = 0;
    if (mkdtemp(directory)) {
        result = lab_build(line, origin, directory, &command, error);
        hive_file_remove_tree(directory, NULL);
    } else {
        result = hive_error_set(error, -errno, "cannot create %s: %s", directory, strerror(errno));
    }
    hive_buffer_finish(&command);
    free(directory);
    return result;
}
