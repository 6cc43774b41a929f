/* Structured logs. Each line of up to PIPE_BUF bytes is written with one write(2), so that lines of several
 * nodes on one terminal never mix. Values can come from the network, so control characters are escaped. */
#include "hive/log.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <unistd.h>

#include "base/encoding.h"
#include "hive/buffer.h"
#include "hive/clock.h"
#include "hive/file.h"
#include "hive/json.h"
#include "hive/terminal.h"

const char *const hive_log_level_names[] = {"debug", "info", "warning", "error", NULL};
const char *const hive_log_format_names[] = {"text", "json", NULL};

int hive_log_level_parse(const char *text, size_t bytes)
{
    for (int level = 0; hive_log_level_names[level]; level++) {
        size_t length = strlen(hive_log_level_names[level]);
        if (bytes >= length && memcmp(text, hive_log_level_names[level], length) == 0 &&
            (bytes == length || strchr(" \"", text[length])))
            return level;
    }
    return -1;
}

static enum hive_log_level configured_level = HIVE_LOG_INFO;
static atomic_int lowest_level = HIVE_LOG_INFO;
static enum hive_log_format line_format = HIVE_LOG_TEXT;

void hive_log_configure(enum hive_log_level level, enum hive_log_format format)
{
    lowest_level = configured_level = level;
    line_format = format;
}

void hive_log_toggle_debug(void)
{
    lowest_level = lowest_level == HIVE_LOG_DEBUG ? configured_level : HIVE_LOG_DEBUG;
    hive_log_write((enum hive_log_level)lowest_level, "log level changed",
                   &LOG_S("to", hive_log_level_names[lowest_level]), 1);
}

int hive_log_to_file(const char *path, struct hive_error *error)
{
    int file = hive_file_create(path, O_APPEND, error);
    if (file < 0)
        return file;
    dup2(file, STDOUT_FILENO);
    dup2(file, STDERR_FILENO);
    close(file);
    return 0;
}

static bool is_control(const char *text, size_t length)
{
    unsigned char first = (unsigned char)text[0];
    return first < 0x20 || first == 0x7f || hive_terminal_control(text, length);
}

/* Appends `text`, escaped if necessary. Returns true if it needs quotes to be read as one value. */
static bool append_escaped(struct hive_buffer *line, const char *text)
{
    bool needs_quotes = *text == '\0';
    for (size_t left = strlen(text); left > 0;) {
        size_t length = hive_utf8_character(text, left);
        size_t taken = length ? length : 1;
        if (length == 1 && (*text == '"' || *text == '\\')) {
            hive_buffer_format(line, "\\%c", *text);
            needs_quotes = true;
        } else if (length == 1 && *text == '\n') {
            hive_buffer_append_text(line, "\\n");
            needs_quotes = true;
        } else if (length == 0 || is_control(text, length)) {
            for (size_t i = 0; i < taken; i++)
                hive_buffer_format(line, "\\x%02x", (unsigned char)text[i]);
            needs_quotes = true;
        } else {
            hive_buffer_append(line, text, length);
            needs_quotes |= *text == ' ' || *text == '=';
        }
        text += taken;
        left -= taken;
    }
    return needs_quotes;
}

static void append_text_field(struct hive_buffer *line, const struct hive_log_field *field)
{
    hive_buffer_format(line, " %s=", field->key);
    if (!field->text) {
        hive_buffer_format(line, "%lld", (long long)field->number);
        return;
    }
    struct hive_buffer value = {0};
    bool needs_quotes = append_escaped(&value, field->text);
    hive_buffer_format(line, needs_quotes ? "\"%s\"" : "%s", value.data ? value.data : "");
    hive_buffer_finish(&value);
}

static void append_json_text(struct hive_buffer *line, const char *key, const char *text)
{
    struct hive_buffer value = {0};
    hive_json_append_string(line, key, strlen(key));
    hive_buffer_append_text(line, ":");
    hive_json_append_string(&value, text, strlen(text));
    hive_terminal_escape_json(line, value.data);
    hive_buffer_finish(&value);
}

static void append_json_field(struct hive_buffer *line, const struct hive_log_field *field)
{
    hive_buffer_append_text(line, ",");
    if (field->text) {
        append_json_text(line, field->key, field->text);
    } else {
        hive_json_append_string(line, field->key, strlen(field->key));
        hive_buffer_format(line, ":%lld", (long long)field->number);
    }
}

/* How long a line waits for a reader that is only slow. */
#define READER_MS 10

/* Lines left out since nobody reads the output. */
static _Atomic unsigned unread;

/* True if a write of up to PIPE_BUF bytes will not block. */
static bool can_write(int wait_ms)
{
    struct pollfd output = {.fd = STDERR_FILENO, .events = POLLOUT};
    return poll(&output, 1, wait_ms) != 0;
}

/* A node must not stop because nobody reads its output: a pipe can be full, and Ctrl-S stops a terminal.
 * Lines are left out until the reader continues. */
static void write_line(const struct hive_buffer *line)
{
    for (size_t written = 0; written < line->size;) {
        size_t left = line->size - written;
        if (!can_write(unread ? 0 : READER_MS)) {
            unread++;
            return;
        }
        ssize_t bytes = write(STDERR_FILENO, line->data + written, left < PIPE_BUF ? left : PIPE_BUF);
        if (bytes > 0)
            written += (size_t)bytes;
        else if (bytes == 0 || errno != EINTR)
            return; /* there is no other place for this message */
    }
}

/* ---- rate limit ---- */

#define BURST     20 /* warnings and errors of one kind per second */
#define KINDS     64 /* the kind is the event's hash; two events with the same one share the limit */
#define WINDOW_MS 1000

static struct {
    const char *event;
    int64_t since_ms; /* monotonic */
    unsigned count;
} kinds[KINDS];
static pthread_mutex_t kinds_lock = PTHREAD_MUTEX_INITIALIZER;

/* Returns false if this event has reached its limit, so that an error in a loop cannot fill the disk.
 * `*omitted` is the number of lines left out since the last one. */
static bool may_write(const char *event, unsigned *omitted)
{
    int64_t now_ms = hive_clock_monotonic_ms();
    size_t i = ((uintptr_t)event >> 3) % KINDS;
    *omitted = 0;
    pthread_mutex_lock(&kinds_lock);
    if (kinds[i].event != event || now_ms - kinds[i].since_ms >= WINDOW_MS) {
        if (kinds[i].event == event && kinds[i].count > BURST)
            *omitted = kinds[i].count - BURST;
        kinds[i].event = event;
        kinds[i].since_ms = now_ms;
        kinds[i].count = 0;
    }
    bool is_allowed = ++kinds[i].count <= BURST;
    pthread_mutex_unlock(&kinds_lock);
    return is_allowed;
}

void hive_log_write(enum hive_log_level level, const char *event, const struct hive_log_field *fields,
                    int count)
{
    if ((int)level < lowest_level)
        return;
    int saved_errno = errno; /* callers may log before they read errno */
    unsigned omitted = 0;
    if (level >= HIVE_LOG_WARNING && !may_write(event, &omitted))
        return;
    if (omitted)
        HIVE_LOG(HIVE_LOG_INFO, "lines left out", LOG_S("like", event), LOG_N("count", omitted));
    if (unread && can_write(0))
        HIVE_LOG(level, "lines left out: nobody read the output",
                 LOG_N("count", atomic_exchange(&unread, 0)));
    char time[HIVE_CLOCK_TEXT_BYTES];
    hive_clock_format(hive_clock_unix_ms(), time);
    struct hive_buffer line = {0};
    if (line_format == HIVE_LOG_JSON) {
        hive_buffer_format(&line, "{\"time\":\"%s\",\"level\":\"%s\",", time, hive_log_level_names[level]);
        append_json_text(&line, "event", event);
        for (int i = 0; i < count; i++)
            append_json_field(&line, &fields[i]);
        hive_buffer_append_text(&line, "}\n");
    } else {
        hive_buffer_format(&line, "%s %s ", time, hive_log_level_names[level]);
        append_escaped(&line, event);
        for (int i = 0; i < count; i++)
            append_text_field(&line, &fields[i]);
        hive_buffer_append_text(&line, "\n");
    }
    write_line(&line);
    hive_buffer_finish(&line);
    errno = saved_errno;
}
