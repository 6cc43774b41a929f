/* The relay and the agent each wait for signals and for the other end in one call of poll. */
#include "hosts/remote.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/stop_signal.h"
#include "hive/buffer.h"
#include "hive/bytes.h"
#include "hive/clock.h"
#include "hive/file.h"
#include "hive/memory.h"
#include "hive/process.h"
#include "hosts/keeper.h"
#include "options/words.h"
#include "process/children.h"
#include "process/orphans.h"
#include "process/programs.h"

static int fail(const char *what, const struct hive_error *error)
{
    fprintf(stderr, "launcher: %s%s%s\n", what, error ? ": " : "", error ? error->message : "");
    return EXIT_FAILURE;
}

static bool read_all(int descriptor, void *data, size_t bytes)
{
    char *at = data;
    while (bytes > 0) {
        ssize_t taken = read(descriptor, at, bytes);
        if (taken == 0 || (taken < 0 && errno != EINTR))
            return false;
        if (taken > 0) {
            at += taken;
            bytes -= (size_t)taken;
        }
    }
    return true;
}

/* Blocks these signals, and returns a signalfd for them. */
static int take_over_signals(const int *numbers, size_t count)
{
    sigset_t wanted;
    sigemptyset(&wanted);
    for (size_t i = 0; i < count; i++)
        sigaddset(&wanted, numbers[i]);
    sigprocmask(SIG_BLOCK, &wanted, NULL);
    signal(SIGPIPE, SIG_IGN);
    return signalfd(-1, &wanted, SFD_CLOEXEC | SFD_NONBLOCK);
}

/* Returns the next pending signal, or 0. The user's second request is returned as SIGINT, which ends a
 * drone's wait for its programs. */
static int next_signal(int signals)
{
    struct queued_signal taken = {.arrived_ms = hive_clock_monotonic_ms()};
    if (read(signals, &taken.info, sizeof taken.info) != sizeof taken.info)
        return 0;
    return record_end_signal(&taken, false) ? SIGINT : (int)taken.info.ssi_signo;
}

/* ---- the relay ---- */

/* A relay cannot catch SIGKILL and SIGSTOP, so the launcher sends it other signals instead. */
static const struct {
    int received, sent;
} passed_on[] = {
    {SIGTERM, SIGTERM}, {SIGQUIT, SIGKILL}, {SIGTSTP, SIGSTOP},
    {SIGCONT, SIGCONT}, {SIGHUP, SIGHUP},   {SIGUSR1, SIGUSR1},
};
#define PASSED_ON (sizeof passed_on / sizeof *passed_on)

/* If a host does not report the end of a killed node within this time, it counts as lost. */
#define KILL_MS      3000
#define WAIT_MS      20
#define OUTPUT_BYTES ((size_t)1024 * 1024)

static int signal_for_node(int received)
{
    size_t i = 0;
    while (i < PASSED_ON && passed_on[i].received != received)
        i++;
    return i < PASSED_ON ? passed_on[i].sent : received;
}

/* Ends in the same way as the node. */
static int end_like(int status)
{
    if (!WIFSIGNALED(status))
        return WEXITSTATUS(status);
    const struct rlimit none = {0};
    sigset_t all;
    setrlimit(RLIMIT_CORE, &none);
    sigfillset(&all);
    signal(WTERMSIG(status), SIG_DFL);
    sigprocmask(SIG_UNBLOCK, &all, NULL);
    raise(WTERMSIG(status));
    return EXIT_FAILURE;
}

/* Waits until the keeper runs on the host. Returns false if the connection has failed, or if the relay
 * received a signal to end. */
static bool await_keeper(struct hive_process connection, const char *output, const char *keeper, int signals)
{
    for (bool is_ready = false; !is_ready;) {
        struct hive_buffer text = {0};
        int number = next_signal(signals);
        if (number == SIGTERM || number == SIGQUIT || !hive_process_is_alive(connection))
            return false;
        if (hive_file_read(output, OUTPUT_BYTES, &text, NULL) == 0) {
            hive_buffer_append(&text, "", 1);
            is_ready = strstr(text.data, keeper);
        }
        hive_buffer_finish(&text);
        if (!is_ready)
            poll(NULL, 0, WAIT_MS);
    }
    return true;
}

/* Marks the beginning of the agent's output. The user's shell may have printed something before it. */
#define GREETING "hive-agent\n"

struct relay {
    int signals;
    size_t greeted; /* bytes of GREETING */
    /* The other ends of the standard streams of ssh: signals for the node, its statuses, and its messages. */
    int streams[3];
    char log[PATH_MAX];
};

static int start_ssh(struct relay *relay, char **argv, struct hive_error *error)
{
    struct spawn spawn = {.argv = argv, .death_signal = SIGKILL};
    struct hive_process ssh;
    int result = 0;
    for (int i = 0; i < 3 && !result; i++) {
        int ends[2], own = i == STDIN_FILENO;
        if (pipe2(ends, O_CLOEXEC) < 0)
            return hive_error_set(error, -errno, "cannot make a pipe: %s", strerror(errno));
        relay->streams[i] = ends[own];
        spawn.streams[i] = ends[!own];
    }
    result = spawn_start(&spawn, &ssh, error);
    for (int i = 0; i < 3; i++)
        close(spawn.streams[i]);
    return result;
}

/* Copies messages of the node. Returns false at the end of the stream. */
static bool copy_messages(const struct relay *relay)
{
    char text[4096];
    ssize_t bytes = read(relay->streams[STDERR_FILENO], text, sizeof text);
    return bytes > 0 && hive_file_write_all(STDERR_FILENO, text, (size_t)bytes) == 0;
}

/* For log rotation. */
static void reopen_log(const struct relay *relay)
{
    int log = open(relay->log, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    if (log < 0)
        return;
    dup2(log, STDERR_FILENO);
    close(log);
}

/* Takes a part of what precedes the first status. Returns false at the end of the stream. */
static bool take_greeting(struct relay *relay)
{
    char byte;
    if (!read_all(relay->streams[STDOUT_FILENO], &byte, 1))
        return false;
    relay->greeted = byte == GREETING[relay->greeted] ? relay->greeted + 1 : byte == GREETING[0];
    return true;
}

/* Returns the status with which the node has ended; or -1: the connection is lost. */
static int follow_node(struct relay *relay)
{
    int64_t end_ms = INT64_MAX;
    int statuses = relay->streams[STDOUT_FILENO];
    struct pollfd descriptors[] = {{.fd = relay->signals, .events = POLLIN},
                                   {.fd = statuses, .events = POLLIN},
                                   {.fd = relay->streams[STDERR_FILENO], .events = POLLIN}};
    for (;;) {
        poll(descriptors, 3, end_ms == INT64_MAX ? -1 : KILL_MS);
        for (int number; (number = next_signal(relay->signals));) {
            uint8_t sent = (uint8_t)signal_for_node(number);
            if (number == SIGQUIT)
                end_ms = hive_clock_monotonic_ms() + KILL_MS;
            else if (number == SIGHUP)
                reopen_log(relay);
            if (hive_file_write_all(relay->streams[STDIN_FILENO], &sent, 1))
                return -1;
        }
        if (hive_clock_monotonic_ms() >= end_ms)
            return SIGKILL;
        if (descriptors[2].revents && !copy_messages(relay))
            descriptors[2].fd = -1;
        uint8_t bytes[4];
        if (!descriptors[1].revents)
            continue;
        if (relay->greeted < strlen(GREETING)) {
            if (!take_greeting(relay))
                return -1;
            continue;
        }
        if (!read_all(statuses, bytes, sizeof bytes))
            return end_ms == INT64_MAX ? -1 : SIGKILL;
        int status = (int)get_u32(bytes);
        if (WIFSTOPPED(status))
            raise(SIGSTOP);
        else if (!WIFCONTINUED(status))
            return status;
    }
}

static int relay_main(char **argv)
{
    struct hive_process connection = {.pid = (pid_t)strtol(argv[0], NULL, 10),
                                      .started_at = strtoull(argv[1], NULL, 10)};
    int numbers[PASSED_ON];
    struct relay relay = {0};
    struct hive_buffer order = {0};
    struct hive_error error;
    for (size_t i = 0; i < PASSED_ON; i++)
        numbers[i] = passed_on[i].received;
    relay.signals = take_over_signals(numbers, PASSED_ON);
    if (readlink("/proc/self/fd/2", relay.log, sizeof relay.log - 1) < 0 ||
        !await_keeper(connection, argv[2], argv[3], relay.signals))
        return fail("there is no connection to the host", NULL);
    if (hive_file_read(argv[4], REMOTE_ORDER_BYTES, &order, &error) || start_ssh(&relay, argv + 5, &error))
        return fail("cannot start the node", &error);
    uint8_t length[4];
    put_u32(length, (uint32_t)order.size);
    bool is_sent = !hive_file_write_all(relay.streams[STDIN_FILENO], length, sizeof length) &&
                   !hive_file_write_all(relay.streams[STDIN_FILENO], order.data, order.size);
    hive_buffer_finish(&order);
    int status = is_sent ? follow_node(&relay) : -1;
    struct pollfd messages = {.fd = relay.streams[STDERR_FILENO], .events = POLLIN};
    while (poll(&messages, 1, KILL_MS) > 0 && copy_messages(&relay))
        ; /* the last ones often say why it has ended */
    return status < 0 ? fail("the connection to the host is lost", NULL) : end_like(status);
}

/* ---- the agent ---- */

/* From SIGTERM to SIGKILL, if the launcher is gone. Drones need it to end their programs. */
#define GRACE_MS 5000
/* How often the agent checks that the keeper is still there. */
#define CHECK_MS 1000

/* Only as long as the keeper is running: if the network is lost now, the host may not detect it for hours. */
static bool read_while_kept(int input, void *data, size_t bytes, const char *keeper)
{
    struct pollfd descriptor = {.fd = input, .events = POLLIN};
    char *at = data, *end = at + bytes;
    while (at < end && access(keeper, F_OK) == 0) {
        if (poll(&descriptor, 1, CHECK_MS) <= 0)
            continue;
        ssize_t taken = read(input, at, (size_t)(end - at));
        if (taken <= 0)
            return false;
        at += taken;
    }
    return at == end;
}

static char *read_order(int input, size_t *bytes, const char *keeper)
{
    uint8_t length[4];
    if (!read_while_kept(input, length, sizeof length, keeper) || get_u32(length) > REMOTE_ORDER_BYTES)
        return NULL;
    *bytes = get_u32(length);
    char *order = hive_calloc(*bytes + 1, 1);
    if (read_while_kept(input, order, *bytes, keeper))
        return order;
    free(order);
    return NULL;
}

static char *next_text(char **at)
{
    char *text = *at;
    *at += strlen(text) + 1;
    return text;
}

/* Reads texts up to an empty one or the end of the order. The caller frees the array. */
static char **take_texts(char **at, const char *end)
{
    size_t count = 0;
    char **texts = hive_calloc(1, sizeof *texts);
    while (*at < end && **at) {
        texts = hive_realloc(texts, count + 2, sizeof *texts);
        texts[count++] = next_text(at);
        texts[count] = NULL;
    }
    if (*at < end)
        ++*at;
    return texts;
}

static int prepare_files(const char *name, bool must_wipe, char *const *files, struct hive_error *error)
{
    char *data = hive_format(REMOTE_DATA, name);
    int result = must_wipe ? hive_file_empty_directory(data, error) : 0;
    if (!result)
        result = hive_file_make_directories(data, 0700, error);
    for (; files[0] && files[1] && !result; files += 2)
        result = hive_file_write(files[0], files[1], strlen(files[1]), 0600, error);
    free(data);
    return result;
}

static char **make_absolute(char *const *texts)
{
    char *here = realpath(".", NULL);
    size_t count = 0;
    while (texts[count])
        count++;
    char **result = hive_calloc(count + 1, sizeof *result);
    for (size_t i = 0; i < count; i++)
        result[i] =
            strncmp(texts[i], "./", 2) ? hive_strdup(texts[i]) : hive_format("%s/%s", here, texts[i] + 2);
    free(here);
    return result;
}

static int start_node(char *order, size_t bytes, struct hive_process *node, struct hive_error *error)
{
    char *at = order, *end = order + bytes;
    const char *name = next_text(&at), *wipe = next_text(&at);
    char **files = take_texts(&at, end), **environment = take_texts(&at, end), **words = take_texts(&at, end);
    char **argv = make_absolute(words);
    int result = prepare_files(name, strcmp(wipe, "wipe") == 0, files, error);
    for (char **variable = environment; *variable; variable++)
        putenv(*variable);
    if (!result)
        result = spawn_start(&(struct spawn){.argv = argv, .death_signal = SIGKILL}, node, error);
    free(files);
    free(environment);
    free(words);
    words_free(argv);
    return result;
}

static void send_status(int output, int status)
{
    uint8_t bytes[4];
    put_u32(bytes, (uint32_t)status);
    hive_file_write_all(output, bytes, sizeof bytes);
}

/* Writes warnings about the slow stops on the node `name` to its log, where the launcher finds them. */
static void check_programs(const char *name)
{
    char *data = hive_format(REMOTE_DATA, name);
    programs_visit_and_print(data, PROGRAMS_COUNT);
    free(data);
}

static void signal_node(struct hive_process node, const char *name, int number)
{
    if (number == SIGTERM)
        check_programs(name);
    if (number == SIGTERM)
        stop_signal_send(node);
    else if (number == SIGINT)
        stop_signal_send_second(node);
    else if (number != SIGCHLD)
        hive_process_signal(node, number);
}

/* Returns once the node has ended and the relay has its status. */
static void run_node(struct hive_process node, const char *name, const char *keeper, int signals, int input,
                     int output)
{
    int64_t kill_ms = INT64_MAX;
    int status, last = 0;
    for (;;) {
        struct pollfd descriptors[] = {{.fd = signals, .events = POLLIN},
                                       {.fd = kill_ms == INT64_MAX ? input : -1, .events = POLLIN}};
        poll(descriptors, 2, CHECK_MS);
        for (int received; (received = next_signal(signals));)
            signal_node(node, name, received);
        while (waitpid(node.pid, &status, WNOHANG | WUNTRACED | WCONTINUED) > 0) {
            bool has_ended = !WIFSTOPPED(status) && !WIFCONTINUED(status);
            if (has_ended)
                check_programs(name);
            send_status(output, status);
            if (has_ended)
                return;
        }
        uint8_t number;
        bool is_alone = access(keeper, F_OK) < 0;
        if (descriptors[1].revents && read(input, &number, 1) == 1) {
            /* The relay can swap SIGCONT and SIGTERM; nodes_act says why their order matters. */
            if (number != SIGCONT || last != SIGTERM || hive_process_is_stopped(node))
                signal_node(node, name, number);
            last = number;
        } else {
            is_alone |= descriptors[1].revents != 0;
        }
        if (is_alone && kill_ms == INT64_MAX) {
            kill_ms = hive_clock_monotonic_ms() + GRACE_MS;
            hive_process_signal(node, SIGCONT);
            stop_signal_send(node);
            char *data = hive_format(REMOTE_DATA, name);
            orphans_spare(data);
            free(data);
        }
        if (hive_clock_monotonic_ms() >= kill_ms)
            hive_process_signal(node, SIGKILL);
    }
}

static int agent_main(const char *keeper)
{
    int ready = open(keeper, O_RDONLY | O_CLOEXEC), null = open("/dev/null", O_RDWR | O_CLOEXEC);
    int input = fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 3), output = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 3);
    int signals = take_over_signals((const int[]){SIGCHLD, SIGTERM}, 2);
    struct hive_process node;
    struct hive_error error = {0};
    size_t bytes = 0;
    dup2(null, STDIN_FILENO); /* the node must not read commands, nor write among the answers */
    dup2(STDERR_FILENO, STDOUT_FILENO);
    if (ready < 0 || flock(ready, LOCK_SH | LOCK_NB) < 0)
        return fail("the launcher has gone", NULL);
    hive_file_write_all(output, GREETING, strlen(GREETING));
    char *order = read_order(input, &bytes, keeper);
    if (!order)
        return fail("the launcher has gone", NULL);
    if (start_node(order, bytes, &node, &error))
        send_status(output, W_EXITCODE(fail("cannot start the node", &error), 0));
    else
        run_node(node, order, keeper, signals, input, output); /* the order begins with the node's name */
    free(order);
    return EXIT_SUCCESS;
}

bool remote_main(int argc, char **argv, int *status)
{
    if (argc > 7 && strcmp(argv[1], REMOTE_RELAY) == 0)
        _exit(relay_main(argv + 2)); /* a late SIGCONT would make LeakSanitizer's check at the exit hang */
    else if (argc == 3 && strcmp(argv[1], REMOTE_AGENT) == 0)
        *status = agent_main(argv[2]);
    else if (argc == 6 && strcmp(argv[1], REMOTE_KEEPER) == 0)
        *status = keeper_main(argv[2], strcmp(argv[3], "keep") == 0, strtoll(argv[4], NULL, 10),
                              strtoll(argv[5], NULL, 10));
    else if (argc == 4 && strcmp(argv[1], REMOTE_FEEDER) == 0)
        *status = feeder_main(argv[2], (int)strtol(argv[3], NULL, 10));
    else if (argc == 4 && strcmp(argv[1], ORPHANS_STOPPER) == 0)
        *status = orphans_stop_main(argv[3], strcmp(argv[2], "kill") == 0);
    else
        return false;
    return true;
}
