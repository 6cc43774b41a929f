/* The log writer: group commit, and what it reports as durable. */
#include "io/disk_thread.h"
#include "lib/unit.h"

#include <errno.h>
#include <stdatomic.h>
#include <sys/statvfs.h>
#include <sys/wait.h>
#include <unistd.h>

#include "hive/options.h"
#include "lib/loop.h"
#include "unit/queen/store_fixture.h"

static struct test_store test;
static struct log_writer *writer;
static uint64_t reported[8];
static size_t report_count;

static atomic_bool is_full;

/* Takes so long that the loop notices the end of a write first. */
int statvfs(const char *path, struct statvfs *space)
{
    (void)path;
    usleep(20000);
    *space = (struct statvfs){.f_frsize = 4096, .f_blocks = 1000000, .f_bavail = is_full ? 1 : 1000000};
    return 0;
}

static void on_durable(void *context, uint64_t write)
{
    assert_ptr_equal(context, &test);
    assert_true(report_count < 8);
    reported[report_count++] = write;
}

BEFORE_EACH
{
    loop_open();
    create_store(&test);
    report_count = 0;
    writer = log_writer_open(&test_loop, test.store, on_durable, &test);
}

AFTER_EACH
{
    log_writer_close(writer);
    loop_close();
    remove_store(&test);
}

/* Entry `index`, as write number `index`. */
static void add_entry(raft_index index)
{
    struct raft_entry entry = {
        .index = index, .term = 1, .type = RAFT_ENTRY_COMMAND, .data = "data", .bytes = 4};
    store_encode_entry(log_writer_records(writer), &entry);
    log_writer_add(writer, index);
}

/* Closes the writer and the store, and opens the store again. */
static void expect_entries_on_disk(size_t count)
{
    struct store_recovery recovery = {0};
    log_writer_close(writer);
    writer = NULL;
    store_close(test.store);
    open_store(&test, &recovery);
    assert_int_equal(recovery.entry_count, count);
    for (size_t i = 0; i < count; i++) {
        assert_int_equal(recovery.entries[i].index, i + 1);
        assert_memory_equal(recovery.entries[i].data, "data", 4);
    }
    store_recovery_finish(&recovery);
}

TEST(all_that_is_added_during_a_write_is_the_next_write)
{
    add_entry(1);
    log_writer_flush(writer);
    for (raft_index index = 2; index <= 5; index++) {
        add_entry(index);
        log_writer_flush(writer);
    }
    LOOP_UNTIL(report_count == 2);
    assert_int_equal(reported[0], 1);
    assert_int_equal(reported[1], 5);
    add_entry(6);
    log_writer_flush(writer);
    LOOP_UNTIL(report_count == 3);
    assert_int_equal(reported[2], 6);
    expect_entries_on_disk(6);
}

TEST(a_write_without_records_is_reported)
{
    log_writer_add(writer, 7);
    log_writer_flush(writer);
    LOOP_UNTIL(report_count == 1);
    assert_int_equal(reported[0], 7);
}

/* Nothing is written meanwhile, as the leader refuses new data. */
TEST(a_disk_that_was_full_is_looked_at_until_there_is_room)
{
    add_entry(1);
    log_writer_flush(writer);
    LOOP_UNTIL(log_writer_disk(writer).free_bytes > 0);
    is_full = true;
    LOOP_UNTIL(log_writer_disk(writer).is_nearly_full);
    is_full = false;
    LOOP_UNTIL(!log_writer_disk(writer).is_nearly_full);
}

TEST(closing_writes_the_rest_and_reports_nothing)
{
    add_entry(1);
    log_writer_flush(writer);
    add_entry(2);
    expect_entries_on_disk(2);
    assert_int_equal(report_count, 0);
}

TEST(closing_writes_what_was_not_flushed)
{
    add_entry(1);
    expect_entries_on_disk(1);
}

/* ---- a slow disk ---- */

static atomic_size_t finished_syncs;

static int sync_slowly(const struct disk *disk, int file)
{
    (void)disk;
    (void)file;
    usleep(600000);
    finished_syncs++;
    return 0;
}

/* Adds another entry after each report, so that a write always waits when the log's end is to be synced. */
static void keep_writing(void *context, uint64_t write)
{
    on_durable(context, write);
    assert_int_equal(finished_syncs, report_count);
    add_entry(report_count + 1);
}

TEST(each_sync_is_reported_while_a_write_waits)
{
    log_writer_close(writer);
    test.disk.sync = sync_slowly;
    writer = log_writer_open(&test_loop, test.store, keep_writing, &test);
    add_entry(1);
    log_writer_flush(writer);
    LOOP_UNTIL(report_count > 1 && reported[report_count - 1] == reported[report_count - 2]);
    size_t next = report_count;
    LOOP_UNTIL(report_count > next);
    assert_int_equal(reported[next], next + 1);
}

/* ---- a disk that fails ---- */

static int fail_to_sync(const struct disk *disk, int file)
{
    (void)disk;
    (void)file;
    return -EIO;
}

/* In a process of its own, because that is expected to end. */
static void write_to_bad_disk(void)
{
    test.disk.sync = fail_to_sync;
    loop_open();
    writer = log_writer_open(&test_loop, test.store, on_durable, &test);
    add_entry(1);
    log_writer_flush(writer);
    LOOP_UNTIL(report_count > 0);
    _exit(HIVE_EXIT_OK);
}

TEST(a_failed_sync_ends_the_process_before_anything_is_reported)
{
    int status;
    pid_t child = fork();
    if (child == 0)
        write_to_bad_disk();
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_true(WIFEXITED(status));
    assert_int_equal(WEXITSTATUS(status), HIVE_EXIT_FAILED);
}
