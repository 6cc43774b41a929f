/* Lines have the form of hive/log.h, so that those of several files can be merged by time. */
#include "replicas/journal.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/precise_clock.h"
#include "hive/clock.h"
#include "hive/file.h"
#include "hive/log.h"
#include "hive/memory.h"

#define PENDING_BYTES 65536

int journal_open(struct journal *journal, char *path, struct hive_error *error)
{
    *journal = (struct journal){.path = path, .file = hive_file_create(path, O_APPEND, error)};
    if (journal->file < 0)
        return journal->file;
    journal->bytes = (size_t)lseek(journal->file, 0, SEEK_END);
    return 0;
}

void journal_close(struct journal *journal)
{
    journal_flush(journal);
    if (journal->path && journal->file >= 0)
        close(journal->file);
    free(journal->path);
    hive_buffer_finish(&journal->pending);
    *journal = (struct journal){0};
}

void journal_add(struct journal *journal, int level, const char *text, size_t bytes)
{
    struct hive_buffer *pending = &journal->pending;
    size_t kept = bytes < JOURNAL_LINE_BYTES ? bytes : JOURNAL_LINE_BYTES;
    if (journal->shift_ms || !hive_clock_parse(text, bytes)) {
        char time[HIVE_CLOCK_TEXT_BYTES];
        int64_t now_us = hive_clock_unix_us() + journal->shift_ms * 1000;
        hive_clock_format(now_us / 1000, time);
        if (journal->is_precise)
            hive_buffer_format(pending, "%.*s%03dZ ", HIVE_CLOCK_TEXT_LENGTH - 1, time, (int)(now_us % 1000));
        else
            hive_buffer_format(pending, "%s ", time);
    }
    if (level >= 0)
        hive_buffer_format(pending, "%s ", hive_log_level_names[level]);
    hive_buffer_append(pending, text, kept);
    for (size_t i = pending->size - kept; i < pending->size; i++)
        if (pending->data[i] == '\n' || !pending->data[i])
            pending->data[i] = ' ';
    if (kept < bytes)
        hive_buffer_format(pending, " (+%zu bytes)", bytes - kept);
    hive_buffer_append_text(pending, "\n");
    if (pending->size > PENDING_BYTES)
        journal_flush(journal);
}

static void rotate(struct journal *journal)
{
    char *old = hive_format("%s.old", journal->path);
    rename(journal->path, old);
    free(old);
    if (journal->file >= 0)
        close(journal->file);
    journal->file = hive_file_create(journal->path, O_APPEND | O_TRUNC, NULL);
    journal->bytes = 0;
}

void journal_flush(struct journal *journal)
{
    if (!journal->pending.size)
        return;
    if (journal->bytes + journal->pending.size > JOURNAL_BYTES)
        rotate(journal);
    hive_file_write_all(journal->file, journal->pending.data, journal->pending.size);
    journal->bytes += journal->pending.size;
    hive_buffer_clear(&journal->pending);
}

void journal_read(struct journal *journal, struct hive_buffer *lines)
{
    journal_flush(journal);
    for (int is_old = 1; journal->path && is_old >= 0; is_old--) {
        struct hive_buffer content = {0};
        char *path = hive_format("%s%s", journal->path, is_old ? ".old" : "");
        if (!hive_file_read(path, JOURNAL_BYTES, &content, NULL))
            hive_buffer_append(lines, content.data, content.size);
        hive_buffer_finish(&content);
        free(path);
    }
}
