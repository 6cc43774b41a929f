/* A program is ready after the first success of its check, is failing while the last one has failed or is
 * overdue, and is stopped after some failures in a row. */
#include "supervisor/check.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <signal.h>
#include <sys/param.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/released_texts.h"
#include "description/exec_spec.h"
#include "hive/clock.h"
#include "hive/encoding.h"
#include "hive/http_client.h"
#include "hive/memory.h"
#include "supervisor/ports.h"

#define READ_BYTES     (64 * 1024)
#define SAID_BYTES     160 /* how much of a failed check's output is kept */
#define NOT_FOUND      127 /* what a shell returns for a missing program */
#define FIRST_PROBE_MS 50
#define OVERDUE_MS     1000

void check_read(struct check *check)
{
    char data[READ_BYTES];
    struct hive_buffer *said = &check->said;
    ssize_t bytes = read(check->pipe, data, sizeof data);
    if (bytes > 0) {
        hive_buffer_append(said, data, (size_t)bytes);
        if (said->size > SAID_BYTES)
            hive_buffer_consume(said, said->size - SAID_BYTES);
    } else if (bytes == 0 || (errno != EAGAIN && errno != EINTR)) {
        close(check->pipe);
        check->pipe = -1;
    }
}

/* Returns a description of a failed check with the last line that it has printed, such as "exit code 127: sh:
 * 1: curl: not found". The caller frees the text. */
static char *describe_check(struct check *check, int status)
{
    const struct check_spec *spec = &check->launch->spec->check;
    char result[64] = "";
    if (check->error)
        snprintf(result, sizeof result, "cannot start it: %s", strerror(check->error));
    else if (check->is_late)
        snprintf(result, sizeof result, "it took more than %g s", (double)spec->timeout_ms / 1000);
    else if (WIFSIGNALED(status))
        launch_describe_signal(WTERMSIG(status), result, sizeof result);
    else if (spec->kind == CHECK_COMMAND)
        snprintf(result, sizeof result, "exit code %d", WEXITSTATUS(status));
    if (check->pipe >= 0)
        check_read(check); /* a full pipe, at most */
    char *text = hive_buffer_take(&check->said), *line = text;
    size_t bytes = strlen(text);
    while (bytes && isspace((unsigned char)text[bytes - 1]))
        text[--bytes] = '\0';
    for (char *at = text; *at; at++) {
        if (*at == '\n')
            line = at + 1;
        else if (iscntrl((unsigned char)*at))
            *at = ' ';
    }
    while ((*line & 0xc0) == 0x80) /* the rest of a character whose beginning was dropped */
        line++;
    hive_released_mask_records(line);
    bool is_text = *line && hive_is_utf8(line, strlen(line));
    char *description = hive_format("%s%s%s", result, is_text && *result ? ": " : "", is_text ? line : "");
    free(text);
    return description;
}

/* Returns the pause between a failed check and the next one. Probes are cheap, so they are more frequent
 * while a program starts. */
static int64_t pause_ms(const struct check *check, int64_t now_ms)
{
    const struct check_spec *spec = &check->launch->spec->check;
    if (!check->began_ms)
        return spec->interval_ms;
    int64_t most_ms = MIN(spec->interval_ms, HIVE_CHECK_EVERY_MS);
    return spec->kind == CHECK_COMMAND ? most_ms
                                       : MIN(most_ms, FIRST_PROBE_MS + (now_ms - check->began_ms) / 10);
}

int64_t check_overdue_ms(const struct check *check)
{
    if (!check->process || check->began_ms)
        return INT64_MAX;
    return check->run_ms + MAX(OVERDUE_MS, 2 * check->usual_ms);
}

bool check_is_failing(const struct check *check, int64_t now_ms)
{
    return !check->began_ms && (check->failures || now_ms >= check_overdue_ms(check));
}

enum check_verdict check_take(struct check *check, int status)
{
    int64_t now_ms = hive_clock_monotonic_ms();
    check->process = 0;
    if (check->due_ms == INT64_MAX)
        return CHECK_UNCHANGED; /* the program has ended, or is being stopped */
    check->due_ms = now_ms + check->launch->spec->check.interval_ms;
    if (status == 0) {
        check->usual_ms = now_ms - check->run_ms;
        bool is_first = check->began_ms != 0;
        check->began_ms = check->failures = 0;
        return is_first ? CHECK_READY : CHECK_UNCHANGED;
    }
    free(check->failure);
    check->failure = describe_check(check, status);
    /* Until the first success, a check may fail. But if its own program is missing, there is nothing to wait
     * for. */
    bool is_missing = WIFEXITED(status) && WEXITSTATUS(status) == NOT_FOUND;
    check->failures = check->began_ms && !is_missing ? 0 : check->failures + 1;
    check->due_ms = now_ms + pause_ms(check, now_ms);
    if (check->failures >= check->launch->spec->check.retries)
        return CHECK_UNHEALTHY;
    if (check->began_ms && now_ms - check->began_ms >= check->launch->spec->check.start_timeout_ms)
        return CHECK_NEVER_READY;
    return CHECK_UNCHANGED;
}

/* Runs the check's command with a shell in this child process, with `output` as its standard output and
 * error. */
static _Noreturn void become_command(const struct launch *launch, int output)
{
    char *argv[] = {(char[]){"/bin/sh"}, (char[]){"-c"}, hive_strdup(launch->spec->check.command), NULL};
    struct launch checker = *launch;
    checker.is_container = false;
    enum start_step step = launch_become_guest(&checker, argv, (int[]){-1, output, -1});
    dprintf(output, "cannot %s: %s\n", step == STEP_CWD ? "change to its directory" : "start",
            strerror(errno));
    _exit(NOT_FOUND);
}

static int try_connect(const struct sockaddr *address, socklen_t bytes)
{
    int connection = socket(address->sa_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (connection < 0)
        return -errno;
    int result = connect(connection, address, bytes) < 0 ? -errno : 0;
    close(connection);
    return result;
}

/* Checks that a TCP connection to `port` on loopback succeeds. Returns 0 or a negative errno. Both loopback
 * addresses are tried, since a server on "localhost" may listen on either. */
static int probe_tcp(uint16_t port, struct hive_error *error)
{
    struct sockaddr_in ipv4 = {
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    struct sockaddr_in6 ipv6 = {
        .sin6_family = AF_INET6, .sin6_port = htons(port), .sin6_addr = in6addr_loopback};
    int result = try_connect((struct sockaddr *)&ipv4, sizeof ipv4);
    if (!result || !try_connect((struct sockaddr *)&ipv6, sizeof ipv6))
        return 0;
    return hive_error_set(error, result, "cannot connect to port %d: %s", port, strerror(-result));
}

/* Requests the check's path from `port` on localhost, and returns 0 if the HTTP status is below 400, or else
 * a negative errno. A redirect is not followed. libcurl resolves "localhost" itself, to both addresses. */
static int probe_http(const struct check_spec *check, uint16_t port, struct hive_error *error)
{
    struct hive_http_response response;
    char *url = hive_format("http://localhost:%d%s", port, check->path);
    /* The supervisor ends a check that is late. */
    struct hive_http_request request = {.method = "GET", .url = url, .timeout_ms = 2 * check->timeout_ms};
    int result = hive_http_call(&request, &response, NULL);
    if (result)
        hive_error_set(error, result, "no HTTP answer from port %d: %s", port, response.failure);
    else if (response.status >= 400)
        result = hive_error_set(error, -EIO, "HTTP status %d from port %d", response.status, port);
    hive_http_response_finish(&response);
    free(url);
    return result;
}

/* Runs an HTTP or TCP check once, which may block. `ports` are those of the task (ports.h). Returns 0, or a
 * negative errno and the reason. */
static int probe_run(const struct check_spec *check, const char *ports, struct hive_error *error)
{
    uint16_t port = (uint16_t)(check->port_name ? ports_find(ports, check->port_name) : check->port);
    return check->kind == CHECK_HTTP ? probe_http(check, port, error) : probe_tcp(port, error);
}

static _Noreturn void become_probe(const struct launch *launch, int output)
{
    struct hive_error error;
    setsid();
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (probe_run(&launch->spec->check, launch->ports, &error) == 0)
        _exit(EXIT_SUCCESS);
    dprintf(output, "%s\n", error.message);
    _exit(EXIT_FAILURE);
}

enum check_verdict check_run(struct check *check, int64_t now_ms)
{
    if (check->process) {
        kill(-check->process, SIGKILL);
        check->is_late = true;
        check->due_ms = now_ms + HIVE_CHECK_EVERY_MS;
        return CHECK_UNCHANGED;
    }
    int output[2] = {-1, -1};
    if (check->pipe >= 0)
        close(check->pipe);
    hive_buffer_clear(&check->said);
    check->is_late = false;
    check->run_ms = now_ms;
    check->due_ms = now_ms + check->launch->spec->check.timeout_ms;
    check->process = pipe2(output, O_CLOEXEC) < 0 ? -1 : fork();
    check->error = check->process < 0 ? errno : 0;
    if (check->process == 0 && check->launch->spec->check.kind == CHECK_COMMAND)
        become_command(check->launch, output[1]);
    if (check->process == 0)
        become_probe(check->launch, output[1]);
    check->pipe = output[0];
    if (output[0] >= 0) {
        fcntl(output[0], F_SETFL, O_NONBLOCK);
        close(output[1]);
    }
    return check->process < 0 ? check_take(check, W_EXITCODE(EXIT_FAILURE, 0)) : CHECK_UNCHANGED;
}

bool check_end(const struct check *check)
{
    if (check->process)
        kill(check->process, SIGKILL);
    return !check->process && !check->session;
}

void check_finish(struct check *check)
{
    hive_buffer_finish(&check->said);
    free(check->failure);
}
