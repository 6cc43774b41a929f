/* A log file may have gigabytes, so its end is read first, and earlier parts when they are needed. A last
 * line without an end is shown once nothing was added to it between two reads. */
#include "logs/message_file.h"

#include <errno.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "hive/buffer.h"
#include "hive/clock.h"
#include "hive/limits.h"
#include "hive/memory.h"

#define REACH        8    /* reads back this many times max_bytes at most, if lines are very long */
#define SHORT_BYTES  4096 /* of a line for which there is always room */
#define MESSAGE_COST 128  /* memory for a line without its text, with its place in all lists */

void message_file_init(struct message_file *file, const char *name, const char *path, int place,
                       size_t max_bytes)
{
    *file = (struct message_file){.place = place, .max_bytes = max_bytes};
    hive_log_reader_init(&file->reader, path);
    snprintf(file->name, sizeof file->name, "%s", name);
}

void message_file_finish(struct message_file *file)
{
    hive_log_reader_finish(&file->reader);
    for (size_t i = file->first; i < file->last; i++)
        free(file->lines[i]);
    free(file->lines);
    hive_buffer_finish(&file->partial);
    *file = (struct message_file){.reader.fd = -1};
}

/* ---- lines ---- */

static size_t cost(const struct message *line)
{
    return MESSAGE_COST + strlen(line->text) * (line->inks ? 2 : 1);
}

/* Makes room for more lines before the first and behind the last one. */
static void make_room(struct message_file *file, size_t before, size_t behind)
{
    if (before <= file->first && file->last + behind <= file->capacity)
        return;
    size_t count = file->last - file->first;
    size_t capacity = 2 * (before + count + behind) + 64;
    size_t first = before + (capacity - before - count - behind) / 2;
    struct message **lines = hive_calloc(capacity, sizeof *lines);
    if (count > 0)
        memcpy(lines + first, file->lines + file->first, count * sizeof *lines);
    free(file->lines);
    file->lines = lines;
    file->capacity = capacity;
    file->first = first;
    file->last = first + count;
}

/* Lines without a time are spread over the time between their neighbours, or up to the last change of the
 * file. A clock that was set back does not change the order. */
static void set_order(struct message_file *file, size_t from)
{
    int64_t order_ms = from > file->first ? file->lines[from - 1]->order_ms : 0;
    for (size_t i = from; i < file->last;) {
        size_t next = i;
        while (next < file->last && file->lines[next]->time_ms == 0)
            next++;
        int64_t end_ms = next < file->last ? file->lines[next]->time_ms : file->reader.changed_ms;
        int64_t start_ms = order_ms ? order_ms : end_ms, count = (int64_t)(next - i) + 1;
        for (int64_t k = 1; i < next; i++, k++)
            file->lines[i]->order_ms = start_ms + (end_ms > start_ms ? (end_ms - start_ms) * k / count : 0);
        order_ms = end_ms > start_ms ? end_ms : start_ms;
        if (i < file->last)
            file->lines[i++]->order_ms = order_ms;
    }
    for (size_t i = from > file->first ? from : from + 1; i < file->last; i++) {
        const struct message *before = file->lines[i - 1];
        if (before->order_ms == file->lines[i]->order_ms &&
            before->microseconds > file->lines[i]->microseconds)
            file->lines[i]->microseconds = before->microseconds;
    }
}

/* `read_ms` is the time of a line that has none of its own. */
static void append(struct message_file *file, const char *data, size_t bytes, int64_t read_ms)
{
    make_room(file, 0, 1);
    struct message_origin origin = {.is_plain = file->is_plain, .node = file->name, .names = file->names};
    if (file->is_plain && file->first < file->last)
        origin.ink = file->lines[file->last - 1]->last_ink;
    struct message *line = message_parse(data, bytes, &origin);
    line->file = file;
    line->serial = file->next_serial++;
    line->time_ms = line->time_ms ? line->time_ms : read_ms;
    file->has_times |= line->time_ms != 0;
    file->lines[file->last++] = line;
    file->bytes += cost(line);
    set_order(file, file->last - 1);
}

static void hide_partial(struct message_file *file)
{
    if (!file->is_partial_shown)
        return;
    struct message *line = file->lines[--file->last];
    file->bytes -= cost(line);
    free(line);
    file->is_partial_shown = false;
}

/* If there are too many lines, drops the oldest quarter. */
static bool drop_oldest(struct message_file *file)
{
    if (file->bytes <= file->max_bytes)
        return false;
    while (file->bytes > file->max_bytes / 4 * 3 && file->first + 1 < file->last) {
        struct message *line = file->lines[file->first++];
        file->bytes -= cost(line);
        free(line);
    }
    file->has_dropped = true;
    file->begin = 0; /* reading them again would only push others out */
    return true;
}

static void append_partial(struct message_file *file)
{
    append(file, file->partial.data ? file->partial.data : "", file->partial.size, file->partial_ms);
}

/* The most bytes of one message. Many files share the memory, so each may have little. */
static size_t line_limit(const struct message_file *file)
{
    size_t share = file->max_bytes / 2;
    return share < SHORT_BYTES               ? SHORT_BYTES
           : share < MESSAGE_FILE_LINE_BYTES ? share
                                             : MESSAGE_FILE_LINE_BYTES;
}

/* If the line gets too long, drops the earlier states of a progress bar, since only the last one is shown.
 * There is a carriage return before or behind each. Returns how many of the next bytes belong to them. */
static size_t drop_states(struct message_file *file, const char *data, size_t bytes)
{
    const struct hive_buffer *partial = &file->partial;
    if (bytes == 0 || partial->size + bytes <= SHORT_BYTES)
        return 0;
    const char *last = memrchr(data, '\r', bytes - 1);
    if (last || (partial->size > 0 && partial->data[partial->size - 1] == '\r'))
        hive_buffer_clear(&file->partial);
    return last ? (size_t)(last - data) : 0;
}

/* Adds the next bytes of the file. */
static void add_bytes(struct message_file *file, const char *data, size_t bytes)
{
    while (bytes > 0) {
        const char *end = memchr(data, '\n', bytes);
        size_t dropped = drop_states(file, data, end ? (size_t)(end - data) : bytes);
        data += dropped;
        bytes -= dropped;
        size_t length = end ? (size_t)(end - data) : bytes;
        size_t room = line_limit(file) - file->partial.size;
        bool is_full = length > room;
        length = is_full ? room : length;
        while (is_full && length > 0 && room - length < 3 && (data[length] & 0xc0) == 0x80)
            length--; /* not within a character */
        hive_buffer_append(&file->partial, data, length);
        if (length > 0 || file->partial.size == 0)
            file->partial_ms = file->now_ms;
        if (end || is_full) {
            append_partial(file);
            hive_buffer_clear(&file->partial);
        }
        length += end && !is_full;
        data += length;
        bytes -= length;
    }
}

/* ---- the file ---- */

/* Where the line with the byte at `offset` begins; or `offset`, if it is too long for one message. */
static int64_t line_start(const struct message_file *file, int64_t offset)
{
    struct hive_buffer piece = {0};
    int64_t start = offset > 0 ? offset : 0;
    for (int64_t to = offset; to > 0 && offset - to <= (int64_t)line_limit(file); to -= SHORT_BYTES) {
        int64_t from = to > SHORT_BYTES ? to - SHORT_BYTES : 0;
        hive_buffer_clear(&piece);
        size_t bytes = hive_log_reader_read(&file->reader, from, to, &piece);
        const char *end = bytes ? memrchr(piece.data, '\n', bytes) : NULL;
        if (end || from == 0) {
            start = end ? from + (end + 1 - piece.data) : 0;
            break;
        }
    }
    hive_buffer_finish(&piece);
    return start;
}

/* Reads the end of the file. */
static void read_end(struct message_file *file, int64_t size)
{
    struct hive_buffer piece = {0};
    int64_t wanted = (int64_t)(file->max_bytes / 2 < MESSAGE_FILE_CHUNK_BYTES ? file->max_bytes / 2
                                                                              : MESSAGE_FILE_CHUNK_BYTES);
    int64_t start = line_start(file, size - wanted);
    size_t bytes = hive_log_reader_read(&file->reader, start, size, &piece);
    hive_buffer_clear(&file->partial);
    file->begin = start;
    file->end = start + (int64_t)bytes;
    add_bytes(file, piece.data, bytes);
    set_order(file, file->first);
    hive_buffer_finish(&piece);
}

/* Ends an incomplete line, and adds a notice about the file. */
static void add_notice(struct message_file *file, const char *text)
{
    if (file->partial.size > 0)
        append_partial(file);
    hive_buffer_clear(&file->partial);
    append(file, text, strlen(text), file->now_ms);
    file->begin = file->end = 0;
}

static bool open_file(struct message_file *file)
{
    int result = hive_log_reader_open(&file->reader);
    file->problem = !result             ? NULL
                    : result == -ENOENT ? "has no log file"
                    : result == -EINVAL ? "its log file is not a regular file"
                                        : "its log file cannot be read";
    return !result;
}

/* Reads what was added to the open file. */
static unsigned read_new(struct message_file *file)
{
    struct hive_buffer piece = {0};
    unsigned changes = MESSAGE_FILE_SAME;
    int64_t size = file->reader.size;
    if (size < file->end) {
        hide_partial(file);
        add_notice(file, "--- the log file was truncated ---");
        changes |= MESSAGE_FILE_CHANGED;
    }
    if (size - file->end > MESSAGE_FILE_BURST_BYTES) {
        hide_partial(file);
        add_notice(file, "--- some lines were skipped: too many at once ---");
        read_end(file, size);
        file->begin = 0;
        return MESSAGE_FILE_CHANGED;
    }
    bool has_grown = size > file->end;
    if (has_grown) {
        changes |= file->is_partial_shown ? MESSAGE_FILE_CHANGED : MESSAGE_FILE_GREW;
        hide_partial(file);
        size_t bytes = hive_log_reader_read(&file->reader, file->end, size, &piece);
        add_bytes(file, piece.data, bytes);
        file->end += (int64_t)bytes;
        hive_buffer_finish(&piece);
    }
    /* An incomplete line is shown when it rests. A progress bar may never do so. */
    if (file->partial.size > 0 && !file->is_partial_shown &&
        (!has_grown || memchr(file->partial.data, '\r', file->partial.size))) {
        append_partial(file);
        file->is_partial_shown = true;
        changes |= MESSAGE_FILE_GREW;
    }
    return changes;
}

unsigned message_file_read(struct message_file *file)
{
    unsigned changes = MESSAGE_FILE_SAME;
    if (file->reader.fd < 0) {
        if (!open_file(file))
            return MESSAGE_FILE_SAME;
        read_end(file, file->reader.size);
        changes = MESSAGE_FILE_GREW;
    } else {
        file->now_ms = hive_clock_unix_ms();
        bool is_replaced = hive_log_reader_check(&file->reader) == HIVE_LOG_PATH_OTHER;
        changes = read_new(file);
        if (is_replaced && open_file(file)) {
            hide_partial(file);
            add_notice(file, "--- a new log file ---");
            changes = MESSAGE_FILE_CHANGED | read_new(file);
        }
    }
    file->now_ms = 0;
    return drop_oldest(file) ? MESSAGE_FILE_CHANGED : changes;
}

bool message_file_has_older(const struct message_file *file)
{
    return file->reader.fd >= 0 && file->begin > 0 &&
           file->bytes + MESSAGE_FILE_CHUNK_BYTES < file->max_bytes &&
           file->end - file->begin < (int64_t)file->max_bytes * REACH;
}

bool message_file_is_cut(const struct message_file *file)
{
    return file->has_dropped || (file->begin > 0 && !message_file_has_older(file));
}

/* Moves the lines of `earlier` before those of `file`. */
static void put_before(struct message_file *file, struct message_file *earlier)
{
    size_t count = earlier->last - earlier->first;
    make_room(file, count, 0);
    file->first -= count;
    for (size_t i = count; i-- > 0;) {
        struct message *line = earlier->lines[earlier->first + i];
        line->file = file;
        line->serial = --file->first_serial;
        file->lines[file->first + i] = line;
    }
    file->bytes += earlier->bytes;
    set_order(file, file->first);
    earlier->last = earlier->first; /* they belong to `file` now */
}

unsigned message_file_read_older(struct message_file *file)
{
    if (!message_file_has_older(file))
        return MESSAGE_FILE_SAME;
    /* The amount doubles each time, so that the beginning is reached in few steps. */
    size_t room = file->max_bytes - file->bytes;
    size_t wanted = file->bytes < MESSAGE_FILE_CHUNK_BYTES ? MESSAGE_FILE_CHUNK_BYTES : file->bytes;
    int64_t start = line_start(file, file->begin - (int64_t)(wanted < room ? wanted : room));
    struct hive_buffer piece = {0};
    struct message_file earlier = {.reader.fd = -1,
                                   .is_plain = file->is_plain,
                                   .names = file->names,
                                   .max_bytes = file->max_bytes,
                                   .reader.changed_ms = file->reader.changed_ms};
    memcpy(earlier.name, file->name, sizeof earlier.name);
    size_t bytes = hive_log_reader_read(&file->reader, start, file->begin, &piece);
    add_bytes(&earlier, piece.data, bytes);
    if (earlier.partial.size > 0)
        append_partial(&earlier);
    put_before(file, &earlier);
    file->begin = bytes > 0 ? start : 0; /* 0: the file was truncated meanwhile */
    message_file_finish(&earlier);
    hive_buffer_finish(&piece);
    return MESSAGE_FILE_CHANGED;
}
