/* The store on the system's disk: locks, interrupted calls, the space of removed files, and two threads. */
#include "unit/store/fixture.h"

#include <sched.h>
#include <signal.h>
#include <stdatomic.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

static char *directory, *path;

/* A new directory, in memory if the system has such a place; `path` is a file in it. */
static void begin_directory(void)
{
    const char *base = getenv("TMPDIR");
    if (!base)
        base = access("/dev/shm", W_OK) == 0 ? "/dev/shm" : "/tmp";
    directory = hive_format("%s/hive-store-XXXXXX", base);
    assert_non_null(mkdtemp(directory));
    path = hive_format("%s/file", directory);
}

static void end_directory(void)
{
    assert_int_equal(hive_file_remove_tree(directory, NULL), 0);
    free(directory);
    free(path);
}

TEST(the_message_about_a_lock_has_the_id_of_its_process)
{
    begin_directory();
    struct store_config config = {.directory = directory};
    struct store_recovery found;
    struct hive_error error;
    int ready[2], stay[2];
    char byte = 0, text[64];
    assert_int_equal(pipe(ready), 0);
    assert_int_equal(pipe(stay), 0);
    pid_t child = fork();
    if (child == 0) {
        close(stay[1]);
        if (store_open(&config, &store, &found, NULL) == 0 && write(ready[1], &byte, 1) == 1)
            (void)!read(stay[0], &byte, 1); /* until the test kills it, or ends */
        _exit(1);
    }
    assert_true(child > 0);
    close(ready[1]);
    close(stay[0]);
    assert_int_equal(read(ready[0], &byte, 1), 1);
    snprintf(text, sizeof text, "process %d", (int)child);
    assert_int_equal(store_open(&config, &store, &found, &error), -EWOULDBLOCK);
    assert_non_null(strstr(error.message, text));
    kill(child, SIGKILL);
    assert_int_equal(waitpid(child, NULL, 0), child);
    close(ready[0]);
    close(stay[1]);
    assert_int_equal(store_open(&config, &store, &found, NULL), 0); /* the lock ends with the process */
    store_recovery_finish(&found);
    store_close(store);
    store = NULL;
    end_directory();
}

TEST(segments_are_allocated_in_advance)
{
    struct segment made;
    struct stat status;
    begin_directory();
    assert_int_equal(segment_create(&disk_system, directory, 1, 1, 700000, &made, NULL), 0);
    assert_int_equal(fstat(made.file, &status), 0);
    assert_int_equal(status.st_size, 700000);
    assert_true(status.st_blocks * 512 >= 700000); /* no hole, which a write would have to fill */
    segment_close(&disk_system, &made);
    end_directory();
}

/* ---- interrupted and short calls ---- */

static bool is_interrupted, is_stuck;

static ssize_t slow_write(const struct disk *base, int file, const struct iovec *parts, int count,
                          off_t offset)
{
    (void)base, (void)count;
    if ((is_interrupted = !is_interrupted))
        return -EINTR;
    return is_stuck ? 0 : pwrite(file, parts->iov_base, parts->iov_len > 1 ? parts->iov_len - 1 : 1, offset);
}

static ssize_t slow_read(const struct disk *base, int file, void *bytes, size_t size, off_t offset)
{
    (void)base;
    return (is_interrupted = !is_interrupted) ? -EINTR
                                              : pread(file, bytes, size > 1 ? size - 1 : size, offset);
}

TEST(interrupted_and_short_calls_are_continued)
{
    struct disk slow = disk_system;
    char bytes[16] = "", text[] = "one two three";
    struct iovec parts[] = {{text, 4}, {text, 0}, {text + 4, 4}, {text + 8, 5}};
    begin_directory();
    slow.write = slow_write;
    slow.read = slow_read;
    int file = slow.open(&slow, path, O_RDWR | O_CREAT);
    assert_int_equal(disk_write(&slow, file, parts, COUNT(parts), 0), 0);
    assert_int_equal(disk_read(&slow, file, bytes, sizeof bytes, 0), 13);
    assert_string_equal(bytes, "one two three");
    is_stuck = true; /* no endless loop */
    assert_int_equal(disk_write_bytes(&slow, file, "x", 1, 0), -EIO);
    slow.close(&slow, file);
    end_directory();
}

/* ---- removed files ---- */

#define FILE_BYTES (40 << 20)

static struct disk counting; /* the system's, without threads */
static int64_t max_cut;
static int unsynced, pauses, truncates;

static int counting_truncate(const struct disk *base, int file, off_t bytes)
{
    int64_t cut = disk_system.size(base, file) - bytes;
    max_cut = cut > max_cut ? cut : max_cut;
    truncates++;
    assert_int_equal(unsynced++, 0);
    return disk_system.truncate(base, file, bytes);
}

static int counting_sync(const struct disk *base, int file)
{
    unsynced = 0;
    return disk_system.sync(base, file);
}

static void counting_pause(const struct disk *base, int ms)
{
    (void)base;
    assert_true(ms > 0);
    pauses++;
}

static void begin_with_large_file(void)
{
    begin_directory();
    counting = disk_system;
    counting.truncate = counting_truncate;
    counting.sync = counting_sync;
    counting.pause = counting_pause;
    counting.detach = NULL;
    max_cut = unsynced = pauses = truncates = 0;
    int file = open(path, O_RDWR | O_CREAT | O_EXCL, 0600);
    assert_int_equal(ftruncate(file, FILE_BYTES), 0);
    close(file);
}

TEST(the_space_of_removed_files_is_released_in_small_steps)
{
    begin_with_large_file();
    assert_int_equal(disk_remove(&counting, path), 0);
    assert_int_equal(access(path, F_OK), -1);
    assert_true(max_cut > 0 && max_cut <= 4 << 20);
    assert_int_equal(truncates, 10);
    assert_int_equal(pauses, truncates - 1);
    assert_int_equal(disk_remove(&counting, path), -ENOENT);
    end_directory();
}

TEST(files_that_are_still_in_use_are_not_truncated)
{
    enum { LINKED, READ, NOT_REMOVED, CASES };
    for (int i = 0; i < CASES; i++) {
        struct stat status;
        begin_with_large_file();
        char *link_path = hive_format("%s/link", directory);
        int reader = open(path, O_RDONLY);
        if (i == LINKED) {
            assert_int_equal(link(path, link_path), 0);
            close(reader);
        }
        if (i == NOT_REMOVED)
            disk_release(&counting, counting.open(&counting, path, O_RDWR));
        else
            assert_int_equal(disk_remove(&counting, path), 0);
        if (i == LINKED)
            reader = open(link_path, O_RDONLY);
        assert_int_equal(fstat(reader, &status), 0);
        assert_int_equal(status.st_size, FILE_BYTES);
        assert_int_equal(truncates, 0);
        close(reader);
        free(link_path);
        end_directory();
    }
}

TEST(the_space_is_released_in_the_background)
{
    char name[64];
    struct stat status;
    begin_with_large_file();
    int file = open(path, O_RDWR);
    snprintf(name, sizeof name, "/proc/self/fd/%d", file);
    assert_int_equal(unlink(path), 0);
    disk_release(&disk_system, file);
    while (stat(name, &status) == 0 && status.st_nlink == 0) /* until the other thread has closed it */
        sched_yield();
    end_directory();
}

/* ---- threads ---- */

enum { LAST = 3000, SNAPSHOTS = 4 };

static _Atomic raft_index written;
static atomic_int taken;

static void *write_log(void *argument)
{
    struct model *log = argument;
    while (log->last < LAST) {
        struct hive_buffer batch = {0};
        encode_entries(log, &batch, log->last + 3, 0);
        if (write_batch(&batch) < 0)
            abort();
        atomic_store(&written, log->last);
        while ((raft_index)atomic_load(&taken) < log->last * SNAPSHOTS / LAST)
            sched_yield();
    }
    return NULL;
}

/* As in a queen. ThreadSanitizer checks what they share. */
TEST(one_thread_writes_the_log_while_another_one_takes_snapshots)
{
    static struct model log, snapshots;
    struct store_config config = {.segment_bytes = SEGMENT_BYTES};
    struct store_recovery found;
    struct hive_buffer batch = {0};
    pthread_t writer;
    begin_directory();
    config.directory = directory;
    assert_int_equal(store_open(&config, &store, &found, NULL), 0);
    store_recovery_finish(&found);
    encode_vote(&log, &batch, 1, 101);
    assert_int_equal(write_batch(&batch), 0);
    assert_int_equal(pthread_create(&writer, NULL, write_log, &log), 0);
    for (raft_index last = 0; last < LAST;) {
        last = atomic_load(&written);
        if (last <= snapshots.snapshot)
            continue;
        assert_int_equal(take_snapshot(&snapshots, last, 1), 0);
        check_snapshot(store, last, last);
        assert_int_equal(store_drop_before(store, last - 1, NULL), 0);
        atomic_fetch_add(&taken, 1);
    }
    pthread_join(writer, NULL);
    store_close(store);
    log.snapshot = snapshots.snapshot;
    log.snapshot_term = 1;
    assert_int_equal(store_open(&config, &store, &found, NULL), 0);
    assert_true(model_is(&log, &found));
    assert_true(found.entries[0].index > 1);
    store_recovery_finish(&found);
    store_close(store);
    store = NULL;
    end_directory();
}
