/* A command gets the same user, directory and environment as the task's program. For a container, the process
 * is the engine's client, with the verb "exec". */
#include "supervisor/command_process.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <pty.h>
#include <signal.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "base/spawn.h"
#include "base/terminal_modes.h"
#include "hive/memory.h"
#include "options/words.h"
#include "supervisor/engine.h"
#include "supervisor/supervisor.h"

static int open_streams(struct command_process *process, int streams[STREAMS])
{
    int *ends = process->ends;
    if (process->has_terminal) {
        struct winsize size = {.ws_row = 24, .ws_col = 80};
        if (openpty(&ends[STDIN_FILENO], &streams[STDIN_FILENO], NULL, NULL, &size) < 0)
            return -errno;
        ends[STDOUT_FILENO] = dup(ends[STDIN_FILENO]);
        streams[STDOUT_FILENO] = dup(streams[STDIN_FILENO]);
        return streams[STDOUT_FILENO] < 0 ? -errno : 0;
    }
    for (int i = 0; i < STREAMS; i++) {
        int pair[2];
        if (pipe(pair) < 0)
            return -errno;
        ends[i] = pair[i == STDIN_FILENO];
        streams[i] = pair[i != STDIN_FILENO];
    }
    return 0;
}

/* Appends to `argv` the words of the engine's command that runs a program in the task's container. Returns 0
 * or a negative errno. */
static int add_engine(struct words *argv, const struct command_process *process)
{
    cJSON *document;
    struct exec_spec entry;
    int result = exec_spec_load(".", SUPERVISOR_ENTRY_FILE, &document, &entry);
    if (result)
        return result;
    char **word = entry.argv;
    while (word[1])
        words_copy(argv, *word++);
    words_copy(argv, "--env", process->mark);
    if (process->has_terminal)
        words_copy(argv, "--tty", "--env=TERM");
    words_copy(argv, *word);
    return 0;
}

static _Noreturn void become(const struct command_process *process, const struct launch *launch,
                             const cJSON *request, const int streams[STREAMS])
{
    struct words argv = {0};
    const cJSON *word, *words = hive_json_find(request, "argv");
    int errors = streams[process->has_terminal ? STDOUT_FILENO : STDERR_FILENO];
    if (launch->is_container && add_engine(&argv, process)) {
        dprintf(errors, "hive: the drone has lost the name of the container\n");
        _exit(SPAWN_CANNOT_RUN);
    }
    cJSON_ArrayForEach(word, words) {
        const char *text = word->valuestring;
        if (launch->is_container && *launch->data) /* else it would become the path on the drone */
            text = exec_spec_expand(text, EXEC_SPEC_DATA, ENGINE_DATA_MOUNT);
        words_copy(&argv, text);
    }
    assert(argv.items); /* the drone refuses an empty "argv" */
    if (process->has_terminal) {
        setsid();
        ioctl(streams[STDIN_FILENO], TIOCSCTTY, 0);
        setenv("TERM", hive_json_find(request, "terminal")->valuestring, 1);
    }
    enum start_step step = launch_become_guest(launch, argv.items, streams);
    int code = errno;
    char hint[LAUNCH_HINT_BYTES] = "";
    if (step == STEP_INTERPRETER)
        launch_explain_interpreter(argv.items[0], hint);
    dprintf(errors, "hive: cannot %s %s: %s%s\n", step == STEP_CWD ? "enter the directory for" : "run",
            argv.items[0], strerror(code), hint);
    _exit(code == ENOENT ? SPAWN_NOT_FOUND : SPAWN_CANNOT_RUN);
}

int command_process_start(struct command_process *process, const struct launch *launch, const cJSON *request)
{
    int streams[STREAMS] = {-1, -1, -1};
    struct hive_process self = hive_process_of(getpid());
    *process = (struct command_process){.ends = {-1, -1, -1},
                                        .has_terminal = cJSON_IsString(hive_json_find(request, "terminal"))};
    if (launch->is_container)
        process->mark = hive_format("HIVE_COMMAND=%d.%" PRIu64, (int)self.pid, self.started_at);
    int result = open_streams(process, streams);
    for (int i = 0; i < STREAMS && streams[i] >= 0; i++) {
        fcntl(streams[i], F_SETFD, FD_CLOEXEC);
        fcntl(process->ends[i], F_SETFD, FD_CLOEXEC);
        fcntl(process->ends[i], F_SETFL, O_NONBLOCK);
    }
    if (result)
        return result;
    command_process_resize(process, request);
    if (process->has_terminal)
        terminal_modes_apply(streams[STDIN_FILENO], hive_json_find(request, "modes"));
    pid_t pid = fork();
    if (pid < 0)
        return -errno;
    if (pid == 0)
        become(process, launch, request, streams);
    process->pid = pid;
    for (int i = 0; i < STREAMS && streams[i] >= 0; i++)
        close(streams[i]);
    return 0;
}

void command_process_resize(const struct command_process *process, const cJSON *request)
{
    int64_t rows, columns;
    if (!process->has_terminal || hive_json_int(request, "rows", 1, UINT16_MAX, &rows, NULL) ||
        hive_json_int(request, "columns", 1, UINT16_MAX, &columns, NULL))
        return;
    struct winsize size = {.ws_row = (unsigned short)rows, .ws_col = (unsigned short)columns};
    ioctl(process->ends[STDOUT_FILENO], TIOCSWINSZ, &size);
}

/* Sends the signal to the command's processes. In a container, they are found by their mark, because an
 * engine's client passes no signal on, and the engine's other processes must stay. */
void command_process_signal(const struct command_process *process, int number)
{
    if (!process->mark) {
        hive_process_signal_descendants(0, number);
        return;
    }
    size_t found = hive_process_signal_marked(process->mark, number);
    if (process->pid && (!found || number == SIGKILL))
        kill(process->pid, number);
}
