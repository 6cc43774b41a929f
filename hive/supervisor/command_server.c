/* Input and output travel in numbered parts, one at a time in each direction. So any request can be repeated,
 * memory is bounded, and nothing of a session is written to disk. Every event leads to `step`. */
#include "supervisor/command_server.h"

#include <assert.h>
#include <errno.h>
#include <limits.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/ttydefaults.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/kernel.h"
#include "base/spawn.h"
#include "hive/clock.h"
#include "hive/encoding.h"
#include "hive/file.h"
#include "hive/memory.h"
#include "hive/server.h"
#include "supervisor/command_process.h"
#include "supervisor/commands.h"

#define PART_BYTES     ((size_t)256 * 1024)
#define STEP_MS        100
#define CLIENT_GONE_MS 30000
/* The times from a hangup until SIGKILL, and until the client must have read the result. The supervisor waits
 * a second for what a program leaves behind. */
#define KILL_MS  300
#define LEAVE_MS 700

struct held {
    struct hive_request *request; /* the request that waits for its answer, or NULL */
    int64_t until_ms;
};

struct server {
    uv_loop_t loop;
    uv_timer_t timer;
    uv_poll_t polls[STREAMS], signal_poll;
    int signals;
    struct command_process process;
    int exit_status; /* -1 while the command runs */
    /* Input that is not written yet, and output that is in no part yet. */
    struct hive_buffer buffers[STREAMS];
    /* The numbers of the last parts of input and of output, counted from 1, and that part of output as
     * JSON. */
    int64_t written, read;
    struct hive_buffer part;
    struct held writer, reader;
    bool has_input_ended, is_cut_short;
    /* The monotonic times of the client's last request, and of the hangup, which is 0 if there was none. */
    int64_t client_ms, hangup_ms;
};

static void step(struct server *server);

/* ---- the command ---- */

static void close_end(struct server *server, int number)
{
    uv_close((uv_handle_t *)&server->polls[number], NULL);
    close(server->process.ends[number]);
    server->process.ends[number] = -1;
}

static void write_input(struct server *server)
{
    struct hive_buffer *input = &server->buffers[STDIN_FILENO];
    int end = server->process.ends[STDIN_FILENO];
    ssize_t bytes = input->size ? write(end, input->data, input->size) : 0;
    if (bytes > 0)
        hive_buffer_consume(input, (size_t)bytes);
    else if (bytes < 0 && (errno != EAGAIN || !server->process.pid)) /* the command reads no more */
        hive_buffer_clear(input);
    if (end >= 0 && !input->size && server->has_input_ended && !server->process.has_terminal)
        close_end(server, STDIN_FILENO);
}

/* Reads the command's stream `number` into its buffer, up to the size of a part. Once the command has ended,
 * all that it has written is in the pipe, so an empty pipe is closed. */
static void read_output(struct server *server, int number)
{
    struct hive_buffer *output = &server->buffers[number];
    while (server->process.ends[number] >= 0 && output->size < PART_BYTES) {
        size_t room = PART_BYTES - output->size;
        ssize_t bytes = read(server->process.ends[number], hive_buffer_reserve(output, room), room);
        if (bytes > 0)
            output->size += (size_t)bytes;
        else if (bytes < 0 && errno == EAGAIN && server->process.pid)
            return;
        else
            close_end(server, number);
    }
}

static void hang_up(struct server *server)
{
    if (server->hangup_ms)
        return;
    server->hangup_ms = hive_clock_monotonic_ms();
    command_process_signal(&server->process, SIGHUP);
}

static void take_signals(struct server *server)
{
    struct signalfd_siginfo info;
    int status;
    while (read(server->signals, &info, sizeof info) == sizeof info)
        if (info.ssi_signo == COMMAND_SERVER_END) {
            server->is_cut_short |= server->process.pid != 0;
            hang_up(server);
        }
    for (pid_t pid; (pid = waitpid(-1, &status, WNOHANG)) > 0;)
        if (pid == server->process.pid) {
            server->process.pid = 0;
            server->exit_status = spawn_shell_status(status);
            command_process_signal(&server->process, SIGHUP);
        }
}

/* ---- the client ---- */

static void reply(struct hive_request *request, const char *json)
{
    hive_request_reply(request, 200, "application/json", json, strlen(json));
}

static void release(struct held *held, const char *json)
{
    if (held->request)
        reply(held->request, json);
    held->request = NULL;
}

/* Keeps `request` unanswered for up to COMMAND_SERVER_HOLD_MS. A request that was held before gets an empty
 * answer, which makes the client repeat it. */
static void hold(struct held *held, struct hive_request *request)
{
    release(held, "{}");
    *held = (struct held){request, hive_clock_monotonic_ms() + COMMAND_SERVER_HOLD_MS};
}

/* Moves the buffered output into the next numbered part, with the exit code if the command has ended. Returns
 * false if there is nothing new to send. */
static bool make_part(struct server *server)
{
    static const char *const names[] = {[STDOUT_FILENO] = "stdout", [STDERR_FILENO] = "stderr"};
    const int *ends = server->process.ends;
    struct hive_buffer *part = &server->part;
    bool is_last = !server->process.pid && ends[STDOUT_FILENO] < 0 && ends[STDERR_FILENO] < 0;
    if (!is_last && !server->buffers[STDOUT_FILENO].size && !server->buffers[STDERR_FILENO].size)
        return false;
    hive_buffer_clear(part);
    hive_buffer_append_text(part, "{\"served\":true");
    for (int i = STDOUT_FILENO; i < STREAMS; i++) {
        hive_buffer_format(part, ",\"%s_encoding\":\"base64\",\"%s\":\"", names[i], names[i]);
        hive_base64_append(part, server->buffers[i].data, server->buffers[i].size);
        hive_buffer_append_text(part, "\"");
        hive_buffer_clear(&server->buffers[i]);
    }
    assert(!is_last || server->exit_status >= 0);
    if (is_last)
        hive_buffer_format(part, ",\"exit_code\":%d,\"stopping\":%s", server->exit_status,
                           server->is_cut_short ? "true" : "false");
    hive_buffer_append_text(part, "}");
    server->read++;
    return true;
}

static int take_read(struct server *server, struct hive_request *request, const cJSON *json,
                     struct hive_error *error)
{
    int64_t number;
    if (hive_json_int(json, "read", server->read ? server->read : 1, server->read + 1, &number, error))
        return -EINVAL;
    if (number == server->read)
        reply(request, server->part.data);
    else
        hold(&server->reader, request);
    return 0;
}

static int take_write(struct server *server, struct hive_request *request, const cJSON *json,
                      struct hive_error *error)
{
    struct hive_buffer *input = &server->buffers[STDIN_FILENO];
    int64_t number, last = server->written + (!input->size && !server->has_input_ended);
    if (hive_json_int(json, "write", server->written, last, &number, error))
        return -EINVAL;
    if (number > server->written) {
        if (hive_json_bytes(json, "input", input, error)) {
            hive_buffer_clear(input);
            return -EINVAL;
        }
        server->written = number;
        server->has_input_ended = !input->size;
        if (server->has_input_ended && server->process.has_terminal) /* the first EOF may only end a line */
            hive_buffer_append(input, (char[]){CEOF, CEOF}, 2);
    }
    hold(&server->writer, request);
    return 0;
}

static int take_control(struct server *server, struct hive_request *request, const cJSON *json,
                        struct hive_error *error)
{
    int64_t number = 0;
    if (hive_json_int(json, "signal", 1, NSIG - 1, &number, error) == -EINVAL)
        return -EINVAL;
    command_process_resize(&server->process, json);
    if (number == SIGHUP)
        hang_up(server);
    else if (number)
        command_process_signal(&server->process, (int)number);
    reply(request, "{\"served\":true}");
    return 0;
}

static void handle(struct hive_request *request, void *context)
{
    struct server *server = context;
    struct hive_error error;
    size_t bytes;
    const char *body = hive_request_body(request, &bytes);
    cJSON *json = hive_json_parse_body(body, bytes, &error);
    int result = -EINVAL;
    if (hive_json_has(json, "read"))
        result = take_read(server, request, json, &error);
    else if (hive_json_has(json, "write"))
        result = take_write(server, request, json, &error);
    else if (json)
        result = take_control(server, request, json, &error);
    if (result)
        hive_request_reply_problem(request, 400, "bad-request", "%s", error.message);
    cJSON_Delete(json);
    server->client_ms = hive_clock_monotonic_ms();
    step(server);
}

/* ---- the loop ---- */

static void on_event(uv_poll_t *poll, int status, int events)
{
    (void)status;
    (void)events;
    step(poll->loop->data);
}

static void on_timer(uv_timer_t *timer)
{
    step(timer->loop->data);
}

static void watch(struct server *server, int number, int events)
{
    if (server->process.ends[number] >= 0)
        uv_poll_start(&server->polls[number], events, on_event);
}

static void check_times(struct server *server, int64_t now_ms)
{
    if (now_ms >= server->writer.until_ms)
        release(&server->writer, "{}");
    if (now_ms >= server->reader.until_ms)
        release(&server->reader, "{}");
    if (now_ms >= server->client_ms + CLIENT_GONE_MS)
        hang_up(server);
    if (server->hangup_ms && now_ms >= server->hangup_ms + KILL_MS)
        command_process_signal(&server->process, SIGKILL);
    if (server->hangup_ms && now_ms >= server->hangup_ms + LEAVE_MS)
        uv_stop(&server->loop);
}

static void step(struct server *server)
{
    take_signals(server);
    write_input(server);
    for (int i = STDOUT_FILENO; i < STREAMS; i++)
        read_output(server, i);
    if (!server->buffers[STDIN_FILENO].size)
        release(&server->writer, "{\"served\":true}");
    if (server->reader.request && make_part(server))
        release(&server->reader, server->part.data);
    check_times(server, hive_clock_monotonic_ms());
    watch(server, STDIN_FILENO, server->buffers[STDIN_FILENO].size ? UV_WRITABLE : 0);
    for (int i = STDOUT_FILENO; i < STREAMS; i++)
        watch(server, i, server->buffers[i].size < PART_BYTES ? UV_READABLE : 0);
}

static void serve(struct server *server)
{
    static const struct hive_route routes[] = {
        {"POST", "/", handle, HIVE_ACCESS_ANYONE, HIVE_BODY_BYTES, "Only the drone's user reaches this"},
        {0}};
    struct sockaddr_un address = {.sun_family = AF_UNIX, .sun_path = COMMANDS_SOCKET};
    struct hive_server_config config = {.address = (struct sockaddr *)&address,
                                        .address_bytes = sizeof address,
                                        .listen_socket = -1,
                                        .routes = routes,
                                        .context = server,
                                        .loop = &server->loop};
    struct hive_server *http;
    if (uv_loop_init(&server->loop) || uv_poll_init(&server->loop, &server->signal_poll, server->signals) ||
        hive_server_start(&config, &http, NULL))
        return;
    server->loop.data = server;
    for (int i = 0; i < STREAMS; i++)
        if (server->process.ends[i] >= 0 &&
            uv_poll_init(&server->loop, &server->polls[i], server->process.ends[i]))
            return;
    uv_poll_start(&server->signal_poll, UV_READABLE, on_event);
    uv_timer_init(&server->loop, &server->timer);
    uv_timer_start(&server->timer, on_timer, 0, STEP_MS);
    uv_run(&server->loop, UV_RUN_DEFAULT);
}

/* Detaches this child from the supervisor's descriptors, makes it a subreaper, and returns a signalfd for all
 * signals. All are blocked because this process also gets the task's stop signal, which can be any. */
static int leave_supervisor(void)
{
    sigset_t all;
    sigfillset(&all);
    sigprocmask(SIG_BLOCK, &all, NULL);
    dup2(STDERR_FILENO, STDOUT_FILENO);
    kernel_close_descriptors(STDERR_FILENO + 1, INT_MAX, KERNEL_CLOSE_NOW);
    prctl(PR_SET_CHILD_SUBREAPER, 1);
    prctl(PR_SET_PDEATHSIG, COMMAND_SERVER_END);
    return signalfd(-1, &all, SFD_CLOEXEC | SFD_NONBLOCK);
}

static cJSON *read_request(const char *folder)
{
    struct hive_buffer text = {0};
    char *path = hive_format("%s/" COMMANDS_TAKEN, folder);
    int result = hive_file_read(path, HIVE_BODY_BYTES, &text, NULL);
    cJSON *request = result ? NULL : hive_json_parse_object(text.data, text.size, NULL);
    hive_buffer_finish(&text);
    free(path);
    return request;
}

_Noreturn void command_server_main(const struct launch *launch, const char *folder)
{
    struct server server = {
        .signals = leave_supervisor(), .exit_status = -1, .client_ms = hive_clock_monotonic_ms()};
    cJSON *request = read_request(folder);
    int result = request ? command_process_start(&server.process, launch, request) : -EIO;
    if (result) {
        server.process = (struct command_process){.ends = {-1, -1, -1}};
        server.exit_status = SPAWN_CANNOT_RUN;
        hive_buffer_format(&server.buffers[STDERR_FILENO], "hive: cannot start the command: %s\n",
                           strerror(-result));
    }
    char memory[PATH_MAX] = "";
    bool is_in_memory = readlink(folder, memory, sizeof memory - 1) > 0;
    if (chdir(folder) == 0) {
        serve(&server);
        unlink(COMMANDS_TAKEN);
        unlink(COMMANDS_SOCKET);
    }
    if (is_in_memory)
        rmdir(memory);
    command_process_signal(&server.process, SIGKILL);
    _exit(EXIT_SUCCESS);
}
