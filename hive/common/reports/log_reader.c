/* The reading of logs that `launcher logs` and hivetop share. Each of them keeps and shows lines in its own
 * way. */
#include "reports/log_reader.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "hive/clock.h"
#include "hive/json.h"
#include "hive/log.h"
#include "hive/memory.h"

#define PIECE_BYTES (16 * 1024)

/* If `text` stands at `*at` in the line, advances `*at` past it and returns true. */
static bool skip(const char *line, size_t bytes, size_t *at, const char *text)
{
    size_t length = strlen(text);
    if (bytes - *at < length || memcmp(line + *at, text, length) != 0)
        return false;
    *at += length;
    return true;
}

/* Parses a time with at least three decimals, followed by Z or an offset such as +0100. Returns the Unix time
 * in milliseconds, or 0 if the text is no such time. */
static int64_t parse_zoned(const char *text, size_t bytes)
{
    static const int minutes[] = {600, 60, 10, 1};
    char utc[HIVE_CLOCK_TEXT_LENGTH];
    size_t at = sizeof utc - 1;
    if (bytes < sizeof utc)
        return 0;
    memcpy(utc, text, at);
    utc[at] = 'Z';
    int64_t time_ms = hive_clock_parse(utc, sizeof utc);
    while (at < bytes && isdigit((unsigned char)text[at]))
        at++;
    int64_t minute_ms = skip(text, bytes, &at, "+") ? -60000 : skip(text, bytes, &at, "-") ? 60000 : 0;
    for (size_t i = 0; time_ms && i < 4 && at + i < bytes && isdigit((unsigned char)text[at + i]); i++)
        time_ms += minute_ms * minutes[i] * (text[at + i] - '0');
    return time_ms > 0 ? time_ms : 0;
}

/* Parses the level and the time of a JSON line of the Go library zap. `at` is the position of the level's
 * value: warn","ts":"TIME",… */
static struct hive_log_head parse_zap(const char *line, size_t bytes, size_t at)
{
    int level = skip(line, bytes, &at, "debug")  ? HIVE_LOG_DEBUG
                : skip(line, bytes, &at, "info") ? HIVE_LOG_INFO
                : skip(line, bytes, &at, "warn") ? HIVE_LOG_WARNING
                                                 : HIVE_LOG_ERROR;
    while (at < bytes && line[at] != '"')
        at++;
    int64_t time_ms = skip(line, bytes, &at, "\",\"ts\":\"") ? parse_zoned(line + at, bytes - at) : 0;
    return (struct hive_log_head){.time_ms = time_ms, .level = time_ms ? level : -1, .is_json = time_ms != 0};
}

/* Reads a time in UTC with three or six decimals, and returns its length. */
static size_t parse_time(const char *text, size_t bytes, struct hive_log_head *head)
{
    const size_t longer = HIVE_CLOCK_TEXT_LENGTH + 3;
    size_t at = HIVE_CLOCK_TEXT_LENGTH - 1;
    for (; at < bytes && at < longer - 1 && isdigit((unsigned char)text[at]); at++)
        head->microseconds = 10 * head->microseconds + text[at] - '0';
    bool is_longer = at == longer - 1 && skip(text, bytes, &at, "Z");
    head->time_ms = is_longer ? parse_zoned(text, longer) : hive_clock_parse(text, bytes);
    return is_longer ? longer : HIVE_CLOCK_TEXT_LENGTH;
}

struct hive_log_head hive_log_head_parse(const char *line, size_t bytes)
{
    size_t at = 0;
    if (skip(line, bytes, &at, "{\"level\":\""))
        return parse_zap(line, bytes, at);
    struct hive_log_head head = {.is_json = skip(line, bytes, &at, "{\"time\":\"")};
    size_t time_bytes = parse_time(line + at, bytes - at, &head);
    at += time_bytes;
    if (!head.time_ms || !skip(line, bytes, &at, head.is_json ? "\"" : " "))
        return (struct hive_log_head){.level = -1};
    if (head.is_json)
        skip(line, bytes, &at, ",\"level\":\"");
    head.level = hive_log_level_parse(line + at, bytes - at);
    if (head.is_json)
        return head;
    if (head.level >= 0 && skip(line, bytes, &at, hive_log_level_names[head.level]))
        skip(line, bytes, &at, " ");
    head.time_bytes = time_bytes;
    head.text_at = at;
    return head;
}

bool hive_log_json_to_text(const char *data, size_t bytes, struct hive_buffer *text)
{
    const char *event;
    cJSON *json = hive_json_parse_object(data, bytes, NULL);
    bool is_zap = cJSON_HasObjectItem(json, "ts");
    const char *time_name = is_zap ? "ts" : "time", *event_name = is_zap ? "msg" : "event";
    bool is_ours = json && hive_json_string(json, event_name, &event, NULL) == 0;
    if (is_ours) {
        hive_buffer_append_text(text, event);
        for (const cJSON *field = json->child; field; field = field->next) {
            if (strcmp(field->string, time_name) == 0 || strcmp(field->string, "level") == 0 ||
                strcmp(field->string, event_name) == 0)
                continue;
            if (cJSON_IsString(field))
                hive_buffer_format(text, strchr(field->valuestring, ' ') ? " %s=\"%s\"" : " %s=%s",
                                   field->string, field->valuestring);
            else if (cJSON_IsNumber(field))
                hive_buffer_format(text, " %s=%.15g", field->string, field->valuedouble);
        }
    }
    cJSON_Delete(json);
    return is_ours;
}

void hive_log_reader_init(struct hive_log_reader *reader, const char *path)
{
    *reader = (struct hive_log_reader){.path = hive_strdup(path), .fd = -1};
}

static void close_file(struct hive_log_reader *reader)
{
    if (reader->fd >= 0)
        close(reader->fd);
    *reader = (struct hive_log_reader){.path = reader->path, .fd = -1};
}

void hive_log_reader_finish(struct hive_log_reader *reader)
{
    close_file(reader);
    free(reader->path);
    reader->path = NULL;
}

static bool update(struct hive_log_reader *reader)
{
    struct stat status;
    if (reader->fd < 0 || fstat(reader->fd, &status) || !S_ISREG(status.st_mode))
        return false;
    reader->device = status.st_dev;
    reader->inode = status.st_ino;
    reader->size = status.st_size;
    reader->changed_ms = (int64_t)status.st_mtim.tv_sec * 1000;
    return true;
}

int hive_log_reader_open(struct hive_log_reader *reader)
{
    close_file(reader);
    reader->fd = open(reader->path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);
    if (reader->fd < 0)
        return -errno;
    if (update(reader))
        return 0;
    close_file(reader);
    return -EINVAL;
}

enum hive_log_path hive_log_reader_check(struct hive_log_reader *reader)
{
    /* The path comes first, so that the size includes all that was written before a replacement. */
    struct stat status;
    bool exists = stat(reader->path, &status) == 0, is_open = update(reader);
    if (!exists)
        return HIVE_LOG_PATH_MISSING;
    bool is_same = is_open && status.st_ino == reader->inode && status.st_dev == reader->device;
    return is_same ? HIVE_LOG_PATH_SAME : HIVE_LOG_PATH_OTHER;
}

size_t hive_log_reader_read(const struct hive_log_reader *reader, int64_t from, int64_t to,
                            struct hive_buffer *bytes)
{
    if (reader->fd < 0 || to <= from)
        return 0;
    size_t wanted = (size_t)(to - from), done = 0;
    char *space = hive_buffer_reserve(bytes, wanted);
    while (done < wanted) {
        ssize_t count = pread(reader->fd, space + done, wanted - done, from + (int64_t)done);
        if (count < 0 && errno == EINTR)
            continue;
        if (count <= 0)
            break;
        done += (size_t)count;
    }
    space[done] = '\0';
    bytes->size += done;
    return done;
}

size_t hive_log_reader_find_last(const struct hive_log_reader *reader, size_t lines, int64_t *offset)
{
    struct hive_buffer piece = {0};
    size_t found = 0;
    *offset = reader->size;
    for (int64_t to = reader->size - 1; to > 0 && found < lines;) { /* no line follows the last byte */
        int64_t from = to > PIECE_BYTES ? to - PIECE_BYTES : 0;
        hive_buffer_clear(&piece);
        for (size_t i = hive_log_reader_read(reader, from, to, &piece); i > 0 && found < lines; i--) {
            found += piece.data[i - 1] == '\n';
            *offset = from + (int64_t)i;
        }
        to = from;
    }
    hive_buffer_finish(&piece);
    if (found == lines)
        return found;
    *offset = 0;
    return found + (reader->size > 0);
}

char *hive_log_read_tail(const char *path, int64_t offset, size_t lines, size_t bytes)
{
    struct hive_log_reader reader;
    struct hive_buffer text = {0};
    hive_log_reader_init(&reader, path);
    hive_log_reader_open(&reader);
    int64_t from = reader.size - (int64_t)bytes;
    size_t end = hive_log_reader_read(&reader, from > offset ? from : offset, reader.size, &text);
    hive_log_reader_finish(&reader);
    while (end > 0 && text.data[end - 1] == '\n')
        end--;
    size_t start = end;
    for (size_t found = 0; start > 0; start--)
        if (text.data[start - 1] == '\n' && ++found == lines)
            break;
    char *tail = hive_memdup(end ? text.data + start : "", end - start);
    hive_buffer_finish(&text);
    return tail;
}
