/* The table of drivers. A driver is found by the field of a task's JSON that has its name. */
#include "drone/drivers.h"

#include <cjson/cJSON.h>
#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "description/exec_spec.h"
#include "drone/container.h"
#include "hive/buffer.h"
#include "hive/error.h"
#include "hive/json.h"
#include "hive/limits.h"
#include "hive/terminal.h"

static const struct driver *const drivers[] = {
    &driver_text,
    &driver_exec,
    &driver_container,
    NULL,
};

int driver_find(const cJSON *json, const struct driver **driver, const cJSON **spec, struct hive_error *error)
{
    for (size_t i = 0; drivers[i]; i++) {
        const cJSON *field = cJSON_GetObjectItemCaseSensitive(json, drivers[i]->name);
        if (!field)
            continue;
        *driver = drivers[i];
        *spec = field;
        return drivers[i]->check(field, error);
    }
    char known[128] = "";
    for (size_t i = 0, used = 0; drivers[i] && used < sizeof known; i++)
        used +=
            (size_t)snprintf(known + used, sizeof known - used, "%s\"%s\"", i ? ", " : "", drivers[i]->name);
    return hive_error_set(error, -EINVAL, "this drone cannot run the task; it needs one of: %s", known);
}

/* ---- programs ---- */

static int check_exec(const cJSON *json, struct hive_error *error)
{
    struct exec_spec spec;
    int result = exec_spec_read(json, &spec, error);
    exec_spec_finish(&spec);
    return result;
}

const struct driver driver_exec = {.name = "exec", .check = check_exec};
const struct driver driver_container = {.name = "container", .check = container_check};

const struct driver *driver_find_program(const cJSON *json)
{
    return hive_json_has(json, driver_exec.name)        ? &driver_exec
           : hive_json_has(json, driver_container.name) ? &driver_container
                                                        : NULL;
}

/* ---- text ---- */

/* Prints the task's text on standard output, each line after the task's id.
 *
 * The text comes from a client and is shown in a terminal or a log. So every line starts with the id, which
 * the text cannot choose, and control characters are escaped: a text can neither imitate the line of another
 * task nor move the cursor. Printing is given up only if the drone stops while nothing reads its output. */

#define STOP_CHECK_MS 100 /* how often a blocked print checks whether the drone is stopping */

static int check(const cJSON *spec, struct hive_error *error)
{
    if (!cJSON_IsString(spec))
        return hive_error_set(error, -EINVAL, "\"text\" must be a string");
    size_t bytes = strlen(spec->valuestring);
    if (bytes < 1 || bytes > HIVE_TASK_TEXT_BYTES)
        return hive_error_set(error, -EINVAL, "\"text\" must have 1 to %d bytes", HIVE_TASK_TEXT_BYTES);
    return 0;
}

/* Appends the character at `text`, escaped if it is a control character; returns its size in bytes. */
static size_t append_character(struct hive_buffer *out, const char *text)
{
    unsigned char first = (unsigned char)text[0];
    unsigned control = hive_terminal_control(text, strnlen(text, 3));
    if ((first < 0x20 && first != '\t') || first == 0x7f) {
        hive_buffer_format(out, "\\x%02x", first);
        return 1;
    }
    if (control) {
        hive_buffer_format(out, "\\u%04x", control);
        return control < 0x800 ? 2 : 3;
    }
    hive_buffer_append(out, text, 1);
    return 1;
}

/* "ID: LINE\n" for each line of the text. A newline at its end starts no further line. */
static void format_lines(struct hive_buffer *out, const char *id, const char *text)
{
    do {
        hive_buffer_format(out, "%s: ", id);
        while (*text && *text != '\n')
            text += append_character(out, text);
        hive_buffer_append(out, "\n", 1);
        if (*text == '\n')
            text++;
    } while (*text);
}

/* Users without the token can submit texts, which must not take the space that queens on this disk need for
 * their logs and snapshots. */
static bool is_disk_nearly_full(void)
{
    struct statvfs disk;
    return fstatvfs(STDOUT_FILENO, &disk) == 0 && disk.f_bavail < disk.f_blocks / 8 &&
           disk.f_bavail * disk.f_frsize < 8 * HIVE_DISK_RESERVE_BYTES;
}

/* Writes everything to standard output. 0, -ECANCELED if the drone stops meanwhile, or the errno of
 * write(2). */
static int print(const struct task *task, const char *data, size_t bytes)
{
    if (is_disk_nearly_full())
        return -ENOSPC;
    while (bytes > 0) {
        struct pollfd output = {.fd = STDOUT_FILENO, .events = POLLOUT};
        if (poll(&output, 1, STOP_CHECK_MS) <= 0) {
            if (task_is_stopping(task))
                return -ECANCELED;
            continue;
        }
        /* PIPE_BUF bytes always fit into a writable pipe, so this does not block. */
        ssize_t written = write(STDOUT_FILENO, data, bytes < PIPE_BUF ? bytes : PIPE_BUF);
        if (written < 0 && errno != EINTR && errno != EAGAIN)
            return -errno;
        if (written > 0) {
            data += written;
            bytes -= (size_t)written;
        }
    }
    return 0;
}

static void start(struct task *task)
{
    struct hive_buffer lines = {0};
    format_lines(&lines, task_id(task), task_spec(task)->valuestring);
    int code = print(task, lines.data, lines.size);
    hive_buffer_finish(&lines);
    if (code == 0) {
        task_report(task, FSM_TASK_SUCCEEDED, "");
    } else {
        struct hive_error error;
        hive_error_set(&error, code, "cannot print to standard output: %s", strerror(-code));
        task_report(task, FSM_TASK_FAILED, error.message);
    }
}

const struct driver driver_text = {.name = "text", .check = check, .start = start};
