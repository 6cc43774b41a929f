/* What `launcher logs` and hivetop have in common. How lines are kept and shown is their own job. */
#include "internal/log_reader.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "hive/clock.h"
#include "hive/log.h"
#include "hive/memory.h"

#define PIECE_BYTES (16 * 1024)

static bool skip(const char *line, size_t bytes, size_t *at, const char *text)
{
    size_t length = strlen(text);
    if (bytes - *at < length || memcmp(line + *at, text, length) != 0)
        return false;
    *at += length;
    return true;
}

struct hive_log_head hive_log_head_parse(const char *line, size_t bytes)
{
    size_t at = 0;
    struct hive_log_head head = {.is_json = skip(line, bytes, &at, "{\"time\":\"")};
    head.time_ms = hive_clock_parse(line + at, bytes - at);
    at += HIVE_CLOCK_TEXT_LENGTH;
    if (!head.time_ms || !skip(line, bytes, &at, head.is_json ? "\"" : " "))
        return (struct hive_log_head){.level = -1};
    if (head.is_json)
        skip(line, bytes, &at, ",\"level\":\"");
    head.level = hive_log_level_parse(line + at, bytes - at);
    if (head.is_json)
        return head;
    if (head.level >= 0 && skip(line, bytes, &at, hive_log_level_names[head.level]))
        skip(line, bytes, &at, " ");
    head.time_bytes = HIVE_CLOCK_TEXT_LENGTH;
    head.text_at = at;
    return head;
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
