/* Hands the commands of 'hive exec' from the drone to the supervisor. */
#include "supervisor/commands.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <sys/stat.h>
#include <unistd.h>

#include "hive/clock.h"
#include "hive/file.h"
#include "hive/memory.h"
#include "supervisor/command_server.h"

#define FOLDER  "commands"
#define REQUEST "request"
/* How long the name of an ended command is remembered. This is far longer than a signed request is valid. */
#define REMEMBER_S 3600

static bool is_running(const char *directory, struct task_status *status)
{
    return task_status_read(directory, status, NULL) == 0 && status->state == FSM_TASK_RUNNING;
}

/* Writes the request `text` to a new folder in /dev/shm, and makes `folder` a link to it. Returns false if
 * that fails. On a full disk, a user needs a command to delete something, and a short link takes no block. */
static bool submit_in_memory(const char *folder, const char *text)
{
    char memory[] = "/dev/shm/hive-command-XXXXXX";
    hive_file_remove_tree(folder, NULL);
    if (!mkdtemp(memory))
        return false;
    if (task_directory_write(memory, REQUEST, text, strlen(text)) == 0 && symlink(memory, folder) == 0)
        return true;
    hive_file_remove_tree(memory, NULL);
    return false;
}

int commands_submit(const char *directory, const char *name, const cJSON *request)
{
    struct task_status status;
    if (!is_running(directory, &status) || status.is_ending)
        return -ESRCH;
    char *folder = hive_format("%s/" FOLDER "/%s", directory, name), *text = cJSON_PrintUnformatted(request);
    int result = mkdir(folder, 0700) < 0 ? -errno : task_directory_write(folder, REQUEST, text, strlen(text));
    if ((result == -ENOSPC || result == -EDQUOT) && submit_in_memory(folder, text))
        result = 0;
    free(text);
    free(folder);
    if (!result || result == -EEXIST)
        return hive_process_signal(status.supervisor, COMMANDS_SIGNAL);
    return result == -ENOENT ? -ENOTSUP : result;
}

int commands_open(const char *directory, const char *name)
{
    struct task_status status;
    char *path = hive_format("%s/" FOLDER "/%s", directory, name);
    int folder = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC), code = errno;
    free(path);
    if (folder < 0)
        return code == ENOENT ? -ESRCH : -code;
    if ((faccessat(folder, REQUEST, F_OK, 0) == 0 && is_running(directory, &status)) ||
        faccessat(folder, COMMANDS_TAKEN, F_OK, 0) == 0)
        return folder;
    close(folder);
    return -ESRCH;
}

void commands_init(struct commands *commands)
{
    *commands = (struct commands){0};
    mkdir(FOLDER, 0700);
}

static void add_server(struct commands *commands, pid_t pid)
{
    size_t place = 0;
    while (place < commands->count && hive_process_is_alive(commands->servers[place]))
        place++;
    if (place == commands->count)
        commands->servers = hive_realloc(commands->servers, ++commands->count, sizeof *commands->servers);
    commands->servers[place] = hive_process_of(pid);
}

/* Forks a server if `folder` has a new request. Removes the folder if its command ended more than REMEMBER_S
 * ago. */
static void visit(struct commands *commands, const struct launch *launch, const char *folder)
{
    char *request = hive_format("%s/" REQUEST, folder), *taken = hive_format("%s/" COMMANDS_TAKEN, folder);
    struct stat status;
    if (rename(request, taken) == 0) {
        pid_t pid = fork();
        if (pid == 0)
            command_server_main(launch, folder);
        if (pid > 0)
            add_server(commands, pid);
        else
            unlink(taken);
    } else if (lstat(folder, &status) == 0 && hive_clock_unix_ms() / 1000 - status.st_mtime > REMEMBER_S &&
               access(taken, F_OK) != 0) {
        remove(folder);
    }
    free(request);
    free(taken);
}

void commands_start(struct commands *commands, const struct launch *launch)
{
    glob_t found;
    if (glob(FOLDER "/*", GLOB_NOSORT, NULL, &found))
        return;
    for (size_t i = 0; i < found.gl_pathc; i++)
        visit(commands, launch, found.gl_pathv[i]);
    globfree(&found);
}

void commands_end(struct commands *commands)
{
    for (size_t i = 0; i < commands->count; i++)
        hive_process_signal(commands->servers[i], COMMAND_SERVER_END);
    free(commands->servers);
    *commands = (struct commands){0};
}
