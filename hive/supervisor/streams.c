/* A client can attach only after the start, so every program waits a moment for one before its first output
 * is dropped. That needs no field in the description, which older queens and drones would refuse. */
#include "supervisor/streams.h"

#include <errno.h>
#include <fcntl.h>
#include <pty.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "hive/clock.h"
#include "supervisor/attachment.h"

#define FIRST_CLIENT_MS 3000
#define CLIENT_GONE_MS  30000
#define LOOK_MS         20 /* the interval for polling the client's files */

#define READ_BYTES (64 * 1024)
#define PIPE_BYTES (1024 * 1024) /* the most that a program can leave in a pipe, by default */

void streams_init(struct streams *streams, const char *directory)
{
    *streams = (struct streams){
        .directory = directory, .errors_directory = task_errors_directory(directory), .ends = {-1, -1, -1}};
    for (int i = STDOUT_FILENO; i < STREAMS; i++)
        streams->outputs[i] =
            (struct task_output){.directory = i == STDOUT_FILENO ? directory : streams->errors_directory,
                                 .most = HIVE_TASK_OUTPUT_BYTES,
                                 .file = -1};
}

void streams_resume(struct streams *streams)
{
    for (int i = STDOUT_FILENO; i < STREAMS; i++)
        task_output_resume(&streams->outputs[i]);
}

static int open_pipe(int *reader, int *writer)
{
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) < 0)
        return -errno;
    *reader = ends[0];
    *writer = ends[1];
    return 0;
}

static int open_terminal(int *reader, int *writer)
{
    struct termios modes;
    if (openpty(reader, writer, NULL, NULL, &(struct winsize){.ws_row = 24, .ws_col = 80}) < 0 ||
        tcgetattr(*writer, &modes) < 0)
        return -errno;
    fcntl(*reader, F_SETFD, FD_CLOEXEC);
    fcntl(*writer, F_SETFD, FD_CLOEXEC);
    modes.c_oflag &= ~(tcflag_t)OPOST; /* else lines end with CR LF */
    return tcsetattr(*writer, TCSANOW, &modes) < 0 ? -errno : 0;
}

static int open_input_and_errors(struct streams *streams, int program[STREAMS])
{
    if (mkdir(streams->errors_directory, 0700) < 0 && errno != EEXIST)
        return -errno;
    int result = open_pipe(&program[STDIN_FILENO], &streams->ends[STDIN_FILENO]);
    return result ? result : open_pipe(&streams->ends[STDERR_FILENO], &program[STDERR_FILENO]);
}

int streams_open(struct streams *streams, const struct exec_spec *spec, bool is_container,
                 int program[STREAMS])
{
    program[STDIN_FILENO] = program[STDERR_FILENO] = -1;
    int result = spec->has_tty && !is_container /* a container's engine makes the terminal */
                     ? open_terminal(&streams->ends[STDOUT_FILENO], &program[STDOUT_FILENO])
                     : open_pipe(&streams->ends[STDOUT_FILENO], &program[STDOUT_FILENO]);
    if (!result && spec->is_piped)
        result = open_input_and_errors(streams, program);
    for (int i = 0; i < STREAMS; i++)
        if (streams->ends[i] >= 0)
            fcntl(streams->ends[i], F_SETFL, O_NONBLOCK);
    int64_t wait_ms = spec->timeout_ms ? MIN(FIRST_CLIENT_MS, spec->timeout_ms / 4) : FIRST_CLIENT_MS;
    streams->first_client_ms = hive_clock_monotonic_ms() + (spec->is_piped ? CLIENT_GONE_MS : wait_ms);
    return result;
}

static void close_end(struct streams *streams, int number)
{
    if (streams->ends[number] >= 0)
        close(streams->ends[number]);
    streams->ends[number] = -1;
}

static bool has_client(const struct streams *streams)
{
    int64_t renewed_ms = attachment_renewed_ms(streams->directory);
    return hive_clock_monotonic_ms() < (renewed_ms ? renewed_ms + CLIENT_GONE_MS : streams->first_client_ms);
}

/* Returns true if output must stay in its pipe, because the current file is nearly full and a client has not
 * yet received the previous file, which would then be removed. Room stays for streams_drain. */
static bool must_hold(const struct streams *streams, const struct task_output *output)
{
    return output->bytes - output->start + READ_BYTES + PIPE_BYTES > output->most && has_client(streams) &&
           attachment_delivered(output->directory) < output->start;
}

static bool needs_input(const struct streams *streams)
{
    return streams->ends[STDIN_FILENO] >= 0 && !streams->input.size;
}

int64_t streams_prepare(struct streams *streams, bool may_hold, struct pollfd events[STREAMS])
{
    if (needs_input(streams) && attachment_take_input(streams->directory, &streams->input) &&
        !streams->input.size)
        close_end(streams, STDIN_FILENO);
    events[STDIN_FILENO] =
        (struct pollfd){.fd = streams->ends[STDIN_FILENO], .events = streams->input.size ? POLLOUT : 0};
    streams->is_held = false;
    for (int i = STDOUT_FILENO; i < STREAMS; i++) {
        bool is_held = may_hold && streams->ends[i] >= 0 && must_hold(streams, &streams->outputs[i]);
        events[i] = (struct pollfd){.fd = is_held ? -1 : streams->ends[i], .events = POLLIN};
        streams->is_held |= is_held;
    }
    return streams->is_held || needs_input(streams) ? hive_clock_monotonic_ms() + LOOK_MS : INT64_MAX;
}

static void copy_output(struct streams *streams, int number)
{
    char data[READ_BYTES];
    ssize_t bytes = read(streams->ends[number], data, sizeof data);
    if (bytes > 0) {
        int result = task_output_write(&streams->outputs[number], data, (size_t)bytes);
        if (result)
            streams->error = result; /* the program goes on: only its output is lost */
    } else if (bytes == 0 || (errno != EAGAIN && errno != EINTR)) {
        close_end(streams, number);
    }
}

void streams_copy(struct streams *streams, const struct pollfd events[STREAMS])
{
    if (events[STDIN_FILENO].revents & POLLERR) { /* the program has closed its input */
        close_end(streams, STDIN_FILENO);
    } else if (events[STDIN_FILENO].revents) {
        ssize_t bytes = write(streams->ends[STDIN_FILENO], streams->input.data, streams->input.size);
        hive_buffer_consume(&streams->input, bytes > 0 ? (size_t)bytes : 0);
    }
    for (int i = STDOUT_FILENO; i < STREAMS; i++)
        if (events[i].revents)
            copy_output(streams, i);
}

bool streams_is_input_cut(const struct streams *streams)
{
    return needs_input(streams) && !has_client(streams);
}

void streams_drain(struct streams *streams)
{
    for (int i = STDOUT_FILENO; i < STREAMS; i++) {
        while (poll(&(struct pollfd){.fd = streams->ends[i], .events = POLLIN}, 1, 0) > 0)
            copy_output(streams, i);
        task_output_end(&streams->outputs[i]);
    }
}

void streams_finish(struct streams *streams)
{
    for (int i = 0; i < STREAMS; i++)
        close_end(streams, i);
    hive_buffer_finish(&streams->input);
    free(streams->errors_directory);
}
