/* Three requests can be under way, each on its own channel: one reads output, one writes input, and one is
 * for control (the start, signals and the window size). Each is repeated until the drone reports it as
 * served. Nothing blocks, so a slow reader of the output delays neither input nor signals. */
#include "cli/tasks/exec_session.h"

#include <errno.h>
#include <limits.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <sys/signalfd.h>
#include <termios.h>
#include <unistd.h>

#include "base/stop_signal.h"
#include "base/terminal_modes.h"
#include "cli/tasks/task.h"
#include "hive/clock.h"
#include "hive/http_client.h"
#include "hive/signature.h"

#define PART_BYTES (64 * 1024)
#define RENEW_MS   3000
#define REQUEST_MS 5000
#define HANGUP_MS  1000
#define LOOK_MS    100

enum { CONTROL, INPUT, OUTPUT, CHANNELS };

struct channel {
    struct session *session;
    char *body; /* the pending request, or NULL if the channel is free */
    bool is_sent;
    int pause_ms;
    int64_t part, due_ms, failing_ms; /* failing_ms: when failures began, or 0 after an answer */
};

struct session {
    const struct exec_target *target;
    struct hive_http_client *client;
    struct channel channels[CHANNELS];
    /* The output that is not printed yet, indexed by file descriptor. */
    struct hive_buffer outputs[STDERR_FILENO + 1];
    bool has_started, is_reading, is_cut_short;
    int signals, unsent_signal, passed_signal, fatal_signal;
    int64_t control_ms;  /* when the next control request is due */
    int64_t exit_status; /* -1 until the command has ended */
    struct hive_error failure;
};

/* ---- requests ---- */

/* Returns a request body with `json` encrypted by the drone's key, since commands and input can contain
 * secrets. Deletes `json`. The caller frees the body. */
static char *seal(const struct session *session, cJSON *json)
{
    struct hive_buffer body = {0};
    char *text = hive_json_print_and_delete(json);
    hive_buffer_append_text(&body, "{\"sealed\":\"");
    hive_seal(session->target->key, text, strlen(text), &body);
    hive_buffer_append_text(&body, "\"}");
    free(text);
    return hive_buffer_take(&body);
}

static struct hive_http_request request_of(const struct session *session, const char *body,
                                           int64_t timeout_ms)
{
    return (struct hive_http_request){.method = "POST",
                                      .url = session->target->url,
                                      .token = session->target->key,
                                      .headers = session->target->headers,
                                      .content_type = "application/json",
                                      .body = body,
                                      .body_bytes = strlen(body),
                                      .timeout_ms = timeout_ms};
}

static cJSON *control_of(int signal_number)
{
    cJSON *json = cJSON_CreateObject();
    struct winsize size;
    if (ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0) {
        cJSON_AddNumberToObject(json, "rows", size.ws_row);
        cJSON_AddNumberToObject(json, "columns", size.ws_col);
    }
    if (signal_number)
        cJSON_AddNumberToObject(json, "signal", signal_number);
    return json;
}

static cJSON *next_part(struct channel *channel, const char *name)
{
    cJSON *json = cJSON_CreateObject();
    cJSON_AddNumberToObject(json, name, (double)++channel->part);
    return json;
}

static void take_failure(struct channel *channel, const struct hive_http_response *response)
{
    struct session *session = channel->session;
    struct hive_problem problem;
    int64_t now_ms = hive_clock_monotonic_ms();
    if (!channel->failing_ms)
        channel->failing_ms = now_ms;
    channel->pause_ms = cli_longer_pause(channel->pause_ms);
    channel->due_ms = now_ms + channel->pause_ms;
    bool may_pass = !response->status || response->status == 503;
    if (session->exit_status >= 0 || (may_pass && now_ms - channel->failing_ms < session->target->timeout_ms))
        return;
    hive_problem_read(response, &problem);
    hive_error_set(&session->failure, 0, "%s", problem.detail);
}

static void take_output(struct session *session, const cJSON *json)
{
    if (hive_json_bytes(json, "stdout", &session->outputs[STDOUT_FILENO], &session->failure) ||
        hive_json_bytes(json, "stderr", &session->outputs[STDERR_FILENO], &session->failure))
        return;
    hive_json_int(json, "exit_code", 0, UINT8_MAX, &session->exit_status, NULL);
    hive_json_bool(json, "stopping", &session->is_cut_short, NULL);
}

static void on_answer(struct hive_http_response *response, void *context)
{
    struct channel *channel = context;
    struct session *session = channel->session;
    channel->is_sent = false;
    if (response->status != 200) {
        take_failure(channel, response);
        return;
    }
    cJSON *json = hive_json_parse_object(response->body.data, response->body.size, &session->failure);
    channel->failing_ms = channel->pause_ms = 0;
    session->has_started = true;
    if (hive_json_has(json, "served")) {
        free(channel->body);
        channel->body = NULL;
        if (channel == &session->channels[OUTPUT])
            take_output(session, json);
    }
    cJSON_Delete(json);
}

static bool has_output(const struct session *session)
{
    return session->outputs[STDOUT_FILENO].size || session->outputs[STDERR_FILENO].size;
}

/* Starts all requests that are due. Returns the milliseconds after which to call this function again. */
static int send_requests(struct session *session)
{
    struct channel *control = &session->channels[CONTROL], *output = &session->channels[OUTPUT];
    int64_t now_ms = hive_clock_monotonic_ms(), wait_ms = LOOK_MS;
    if (!control->body && now_ms >= session->control_ms) {
        control->body = seal(session, control_of(session->unsent_signal));
        session->unsent_signal = 0;
        session->control_ms = now_ms + RENEW_MS;
    }
    if (!output->body && session->has_started && !has_output(session))
        output->body = seal(session, next_part(output, "read"));
    for (struct channel *channel = session->channels; channel < session->channels + CHANNELS; channel++) {
        if (!channel->body || channel->is_sent)
            continue;
        struct hive_http_request request = request_of(session, channel->body, REQUEST_MS);
        channel->is_sent = now_ms >= channel->due_ms;
        if (channel->is_sent)
            hive_http_client_start(session->client, &request, on_answer, channel);
        else
            wait_ms = MIN(wait_ms, channel->due_ms - now_ms);
    }
    return (int)wait_ms;
}

/* Asks the drone to send SIGHUP to the command. If the request fails, the drone does so by itself later. */
static void hang_up(const struct session *session)
{
    struct hive_http_response response;
    char *body = seal(session, control_of(SIGHUP));
    struct hive_http_request request = request_of(session, body, HANGUP_MS);
    hive_http_call(&request, &response, NULL);
    hive_http_response_finish(&response);
    free(body);
}

/* ---- this process ---- */

static bool is_ready(int descriptor, short events)
{
    return poll(&(struct pollfd){.fd = descriptor, .events = events}, 1, 0) > 0;
}

static bool wants_input(const struct session *session)
{
    return session->has_started && session->is_reading && !session->channels[INPUT].body;
}

static void read_input(struct session *session)
{
    char data[PART_BYTES] = "";
    bool has_input = session->target->has_input;
    if (!wants_input(session) || (has_input && !is_ready(STDIN_FILENO, POLLIN)))
        return;
    ssize_t bytes = has_input ? read(STDIN_FILENO, data, sizeof data) : 0;
    if (bytes < 0 && errno != EBADF) { /* EBADF counts as empty input, as under nohup */
        if (errno != EAGAIN)
            hive_error_set(&session->failure, 0, "cannot read the input: %s", strerror(errno));
        return;
    }
    cJSON *json = next_part(&session->channels[INPUT], "write");
    cli_add_bytes(json, "input", data, (size_t)MAX(bytes, 0));
    session->channels[INPUT].body = seal(session, json);
    session->is_reading = bytes > 0;
}

static void print_output(struct session *session, int descriptor)
{
    struct hive_buffer *output = &session->outputs[descriptor];
    size_t done = 0;
    while (done < output->size && is_ready(descriptor, POLLOUT)) {
        ssize_t bytes = write(descriptor, output->data + done, MIN(output->size - done, PIPE_BUF));
        if (bytes < 0 && errno == EPIPE)
            session->fatal_signal = SIGPIPE;
        else if (bytes < 0 && errno != EAGAIN)
            hive_error_set(&session->failure, 0, "cannot write the output: %s", strerror(errno));
        if (bytes < 0)
            break;
        done += (size_t)bytes;
    }
    if (done)
        hive_buffer_consume(output, done);
}

/* Handles the pending signals. The first SIGINT is passed on to the command once that has started, and
 * SIGWINCH makes the new window size be sent. All other signals end the session. */
static void take_signals(struct session *session)
{
    struct signalfd_siginfo info;
    while (read(session->signals, &info, sizeof info) == sizeof info) {
        int number = (int)info.ssi_signo;
        session->control_ms = 0;
        if (number == SIGINT && !stop_signal_record(number, info.ssi_code, false) && session->passed_signal)
            continue; /* a wrapper has repeated the signal */
        if (number == SIGINT && !session->passed_signal && session->has_started)
            session->unsent_signal = session->passed_signal = number;
        else if (number != SIGWINCH)
            session->fatal_signal = number;
    }
}

static void exchange(struct session *session)
{
    while (!session->fatal_signal && !*session->failure.message &&
           (session->exit_status < 0 || has_output(session))) {
        int wait_ms = send_requests(session);
        struct pollfd events[4] = {{.fd = session->signals, .events = POLLIN}};
        unsigned count = 1;
        if (wants_input(session))
            events[count++] = (struct pollfd){.fd = STDIN_FILENO, .events = POLLIN};
        for (int i = STDOUT_FILENO; i <= STDERR_FILENO; i++)
            if (session->outputs[i].size)
                events[count++] = (struct pollfd){.fd = i, .events = POLLOUT};
        hive_http_client_wait(session->client, events, count, wait_ms);
        take_signals(session);
        read_input(session);
        print_output(session, STDOUT_FILENO);
        print_output(session, STDERR_FILENO);
    }
}

/* Runs the session with the local terminal in raw mode, so that all keys, also Ctrl-C, go to the command's
 * terminal. Restores `modes` afterwards. */
static void exchange_in_raw_mode(struct session *session, const struct termios *modes)
{
    struct termios raw = *modes;
    cfmakeraw(&raw);
    tcsetattr(STDIN_FILENO, TCSANOW, &raw);
    exchange(session);
    tcsetattr(STDIN_FILENO, TCSANOW, modes);
}

static int open_signals(void)
{
    sigset_t signals;
    sigemptyset(&signals);
    cli_add_ending_signals(&signals);
    sigaddset(&signals, SIGWINCH);
    sigprocmask(SIG_BLOCK, &signals, NULL);
    signal(SIGPIPE, SIG_IGN);
    return signalfd(-1, &signals, SFD_CLOEXEC | SFD_NONBLOCK);
}

static int report(const struct session *session)
{
    const char *label = session->target->label;
    if (session->fatal_signal)
        return cli_ended_by(session->fatal_signal);
    if (*session->failure.message)
        return (int)cli_fail(CLI_NO_RESULT, "%s: the command has no result: %s", label,
                             session->failure.message);
    if (session->is_cut_short)
        return (int)cli_fail(CLI_NO_RESULT, "%s is ending, so the command was stopped", label);
    if (session->passed_signal && session->exit_status == 128 + session->passed_signal)
        return cli_ended_by(session->passed_signal);
    return (int)session->exit_status;
}

int exec_session_run(const struct exec_target *target)
{
    struct session session = {.target = target,
                              .signals = open_signals(),
                              .is_reading = true,
                              .control_ms = hive_clock_monotonic_ms() + RENEW_MS,
                              .exit_status = -1};
    if (session.signals < 0)
        return (int)cli_fail(CLI_NO_RESULT, "cannot receive signals: %s", strerror(errno));
    const char *terminal = getenv("TERM");
    cJSON *start = control_of(0);
    cJSON_AddItemToObject(start, "argv", cJSON_Duplicate(target->argv, true));
    if (target->has_terminal)
        cJSON_AddStringToObject(start, "terminal", terminal ? terminal : "dumb");
    struct termios modes;
    bool has_keys = target->has_terminal && target->has_input && tcgetattr(STDIN_FILENO, &modes) == 0;
    if (has_keys && target->takes_modes)
        cJSON_AddItemToObject(start, "modes", terminal_modes_describe(&modes));
    for (int i = 0; i < CHANNELS; i++)
        session.channels[i].session = &session;
    session.channels[CONTROL].body = seal(&session, start);
    session.client = hive_http_client_create();

    if (has_keys)
        exchange_in_raw_mode(&session, &modes);
    else
        exchange(&session);

    hive_http_client_destroy(session.client);
    hang_up(&session);
    for (int i = 0; i < CHANNELS; i++)
        free(session.channels[i].body);
    hive_buffer_finish(&session.outputs[STDOUT_FILENO]);
    hive_buffer_finish(&session.outputs[STDERR_FILENO]);
    close(session.signals);
    return report(&session);
}
