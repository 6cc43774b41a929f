/* Snapshot files: damage is detected, they are written without delaying the log, received in pieces, and kept
 * for their readers. */
#include "unit/store/fixture.h"

#include "hive/bytes.h"

#define COPY "/copy"

/* ---- the format ---- */

TEST(dumps_of_any_size_are_read_as_they_were_written)
{
    begin_with(60);
    for (raft_index index = 1; index <= 60; index += 1 + index / 20) {
        snap(index);
        restart();
        check_snapshot(store, index, index);
    }
}

static int verify(const void *data, size_t size, struct hive_error *error)
{
    struct raft_snapshot found;
    put_file(COPY, data, size);
    return snapshot_verify(&disk->disk, COPY, &found, error);
}

static void assert_damaged(const void *data, size_t size, size_t at)
{
    struct hive_error error = {""};
    if (verify(data, size, &error) != -EBADMSG || !strstr(error.message, "/copy is damaged at byte "))
        fail_msg("byte %zu of %zu: %s", at, size, error.message);
}

TEST(rule_12_a_changed_byte_in_a_snapshot_is_detected)
{
    struct hive_buffer file = {0};
    begin();
    snapshot_file_of(45, 3, &file);
    assert_int_equal(verify(file.data, file.size, NULL), 0);
    for (size_t at = 0; at < file.size; at++) {
        for (int bit = 0; bit < 8; bit++) {
            file.data[at] ^= (char)(1 << bit);
            assert_damaged(file.data, file.size, at);
            file.data[at] ^= (char)(1 << bit);
        }
        assert_damaged(file.data, at, at);
    }
    hive_buffer_append(&file, "", 1);
    assert_damaged(file.data, file.size, file.size);
    hive_buffer_finish(&file);
}

static void append_footer(struct hive_buffer *file, uint64_t dump_bytes)
{
    uint8_t footer[SNAPSHOT_FOOTER_BYTES];
    snapshot_encode_footer(crc32c(0, file->data, file->size), dump_bytes, footer);
    hive_buffer_append(file, footer, sizeof footer);
}

/* Each chunk is valid, but they are in the wrong order, or one is missing. */
TEST(rule_12_misplaced_and_missing_chunks_are_detected)
{
    enum { CHUNK = SNAPSHOT_CHUNK_HEADER_BYTES + 10 };
    struct hive_buffer file = {0};
    struct raft_snapshot snapshot = snapshot_of(5, 1);
    struct snapshot_file reader;
    char swapped[CHUNK], byte;
    begin();
    snapshot_encode_header(&snapshot, &file);
    size_t first = file.size;
    for (char letter = 'a'; letter <= 'c'; letter++) {
        uint8_t head[SNAPSHOT_CHUNK_HEADER_BYTES];
        char data[10];
        memset(data, letter, sizeof data);
        snapshot_encode_chunk(file.size, data, sizeof data, head);
        hive_buffer_append(&file, head, sizeof head);
        hive_buffer_append(&file, data, sizeof data);
    }
    size_t end = file.size;
    append_footer(&file, 30);
    assert_int_equal(verify(file.data, file.size, NULL), 0);

    file.size = end - CHUNK; /* without the last chunk, with a correct checksum */
    append_footer(&file, 30);
    assert_damaged(file.data, file.size, end - CHUNK);

    memcpy(swapped, file.data + first, CHUNK);
    memcpy(file.data + first, file.data + first + CHUNK, CHUNK);
    memcpy(file.data + first + CHUNK, swapped, CHUNK);
    assert_damaged(file.data, file.size, first);
    assert_int_equal(snapshot_open(&disk->disk, COPY, &reader, NULL), 0);
    assert_int_equal(snapshot_read(&reader, &byte, 1, NULL), -EBADMSG);
    assert_int_equal(snapshot_read(&reader, &byte, 1, NULL), -EBADMSG);
    snapshot_finish(&reader);
    hive_buffer_finish(&file);
}

TEST(another_version_is_not_reported_as_damage)
{
    struct hive_buffer file = {0}, header = {0};
    struct raft_snapshot snapshot = snapshot_of(4, 3);
    begin();
    snapshot_file_of(4, 3, &file);
    snapshot_encode_header(&snapshot, &header);
    file.data[8] = 2;
    put_u32((uint8_t *)file.data + header.size - 4, crc32c(0, file.data, header.size - 4));
    assert_int_equal(verify(file.data, file.size, NULL), -ENOTSUP);
    hive_buffer_finish(&file);
    hive_buffer_finish(&header);
}

/* ---- writing ---- */

static const struct disk *original;
static size_t max_unsynced, max_cut;

static ssize_t counting_write(const struct disk *base, int handle, const struct iovec *parts, int count,
                              off_t offset)
{
    ssize_t result = original->write(base, handle, parts, count, offset);
    const struct sim_file *file = disk->handles[handle];
    size_t unsynced = 0;
    for (size_t i = 0; i < file->range_count; i++)
        unsynced += file->ranges[i].to - file->ranges[i].from;
    max_unsynced = unsynced > max_unsynced ? unsynced : max_unsynced;
    return result;
}

static int counting_truncate(const struct disk *base, int handle, off_t bytes)
{
    size_t cut = disk->handles[handle]->size - (size_t)bytes;
    max_cut = cut > max_cut ? cut : max_cut;
    return original->truncate(base, handle, bytes);
}

/* So that a sync of the log does not have to wait for long. */
TEST(snapshots_are_synced_and_removed_in_small_pieces)
{
    static char dump[5 << 20];
    struct disk calls;
    struct store_snapshot_writer *writer;
    struct raft_snapshot snapshot = snapshot_of(3, 1);
    begin_with(5);
    calls = disk->disk;
    original = &calls;
    disk->disk.write = counting_write;
    disk->disk.truncate = counting_truncate;
    max_unsynced = max_cut = 0;
    assert_int_equal(store_snapshot_begin(store, &snapshot, &writer, NULL), 0);
    assert_int_equal(store_snapshot_append(writer, dump, sizeof dump, NULL), 0);
    store_snapshot_abort(writer);
    assert_true(max_unsynced > 256 << 10 && max_unsynced <= (1 << 20) + (300 << 10));
    assert_true(max_cut > 0 && max_cut <= 4 << 20);
    disk->disk = calls;
}

TEST(a_full_disk_aborts_only_the_snapshot)
{
    static char dump[3 << 20];
    struct store_snapshot_writer *writer;
    struct raft_snapshot snapshot = snapshot_of(30, 1);
    struct hive_error error = {""};
    begin_with(40);
    snap(20);
    disk->capacity = sim_disk_used(disk) + (2 << 20);
    assert_int_equal(store_snapshot_begin(store, &snapshot, &writer, NULL), 0);
    assert_int_equal(store_snapshot_append(writer, dump, sizeof dump, &error), -ENOSPC);
    assert_non_null(strstr(error.message, "No space left"));
    assert_int_equal(store_snapshot_append(writer, dump, 1, &error), -ENOSPC);
    assert_int_equal(store_snapshot_commit(writer, NULL), -ENOSPC);
    assert_true(sim_disk_used(disk) < disk->capacity - (1 << 20)); /* the unfinished file was removed */
    append(41);
    restart();
    check_snapshot(store, 20, 20);
    snap(30);
    restart();
}

TEST(there_is_one_writer_and_one_transfer_at_a_time)
{
    struct store_snapshot_writer *writer, *other;
    struct store_incoming *incoming, *second;
    struct raft_snapshot snapshot = snapshot_of(3, 1);
    uint64_t offset;
    begin_with(5);
    assert_int_equal(store_snapshot_begin(store, &snapshot, &writer, NULL), 0);
    assert_int_equal(store_snapshot_begin(store, &snapshot, &other, NULL), -EBUSY);
    store_snapshot_abort(writer);
    assert_int_equal(store_incoming_begin(store, SENDER, 3, 1, 10, &incoming, &offset, NULL), 0);
    assert_int_equal(store_incoming_begin(store, SENDER, 3, 1, 10, &second, &offset, NULL), -EBUSY);
    store_incoming_suspend(incoming);
    store_snapshot_abort(NULL);
    store_incoming_suspend(NULL);
    store_snapshot_close(NULL);
    snapshot.index = 0;
    assert_int_equal(store_snapshot_begin(store, &snapshot, &writer, NULL), -EINVAL);
    assert_int_equal(store_incoming_begin(store, SENDER, 0, 1, 10, &incoming, &offset, NULL), -EINVAL);
}

/* ---- keeping ---- */

TEST(the_two_newest_snapshots_are_kept)
{
    begin_with(40);
    for (raft_index index = 5; index <= 35; index += 10)
        snap(index);
    assert_int_equal(take_snapshot(&model, 35, 1), 0); /* a second time */
    for (raft_index index = 5; index <= 35; index += 10)
        assert_int_equal(sim_disk_file(disk, snapshot_path(index, 1)) != NULL, index >= 25);
    restart();
    check_snapshot(store, 35, 35);
}

TEST(a_reader_keeps_a_removed_snapshot)
{
    struct store_snapshot_reader *reader;
    struct hive_buffer file = {0};
    begin_with(40);
    snap(10);
    struct sim_file *on_disk = file_at(snapshot_path(10, 1));
    on_disk->users++; /* so that this test can look at it at the end */
    assert_int_equal(store_snapshot_open(store, &reader, NULL), 0);
    snap(15);
    snap(25);
    assert_null(sim_disk_file(disk, snapshot_path(10, 1)));
    snapshot_file_of(10, 1, &file);
    char *bytes = hive_malloc(file.size);
    assert_int_equal(store_snapshot_file_bytes(reader), file.size);
    assert_int_equal(store_snapshot_read_file(reader, 0, bytes, file.size, NULL), file.size);
    assert_memory_equal(bytes, file.data, file.size);
    assert_int_equal(store_snapshot_read_file(reader, file.size - 7, bytes, file.size, NULL), 7);
    assert_memory_equal(bytes, file.data + file.size - 7, 7);
    assert_int_equal(store_snapshot_read_file(reader, file.size, bytes, file.size, NULL), 0);
    store_close(store); /* the reader may exist longer */
    store = NULL;
    assert_int_equal(store_snapshot_read_file(reader, 0, bytes, 3, NULL), 3);
    assert_true(on_disk->size > 0);
    store_snapshot_close(reader);
    assert_int_equal(on_disk->size, 0); /* its space is free */
    free(on_disk->data);
    free(on_disk->durable);
    free(on_disk->ranges);
    free(on_disk);
    free(bytes);
    hive_buffer_finish(&file);
}

/* ---- receiving ---- */

/* Receives the file up to byte `until`, and checks the result of the commit; 1: the transfer is suspended.
 * Returns where it began. */
static uint64_t receive(raft_index index, size_t until, int expected)
{
    struct store_incoming *incoming;
    struct raft_snapshot snapshot;
    struct hive_buffer file = {0};
    uint64_t offset;
    snapshot_file_of(index, 1, &file);
    assert_int_equal(store_incoming_begin(store, SENDER, index, 1, file.size, &incoming, &offset, NULL), 0);
    if (until > file.size)
        until = file.size;
    if (offset < until)
        assert_int_equal(store_incoming_append(incoming, file.data + offset, until - offset, NULL), 0);
    if (expected == 1)
        store_incoming_suspend(incoming);
    else
        assert_int_equal(store_incoming_commit(incoming, &snapshot, NULL), expected);
    hive_buffer_finish(&file);
    return offset;
}

TEST(an_interrupted_transfer_is_continued)
{
    begin_with(40);
    assert_int_equal(receive(20, 100000, 1), 0);
    assert_int_equal(receive(20, 150000, 1), 100000);
    restart();
    assert_int_equal(receive(20, 200000, -EINVAL), 150000); /* it is incomplete */
    assert_int_equal(receive(20, SIZE_MAX, 0), 200000);
    model.snapshot = 20;
    model.snapshot_term = 1;
    restart();
    check_snapshot(store, 20, 20);
    assert_int_equal(receive(30, 1000, 1), 0);
    assert_int_equal(receive(31, 100, 1), 0);
    assert_int_equal(receive(30, 1000, 1), 0); /* another transfer has removed it */
    assert_int_equal(receive(20, SIZE_MAX, 0), 0);
    check_snapshot(store, 20, 20);
}

TEST(bytes_that_a_power_loss_removed_are_received_again)
{
    int damaged = 0;
    for (uint64_t seed = 1; seed <= 40; seed++) {
        struct store_incoming *incoming;
        struct raft_snapshot snapshot;
        struct hive_buffer file = {0};
        uint64_t offset;
        new_disk(seed);
        open_store();
        receive(20, 200000, 1);
        lose_power();
        open_store();
        snapshot_file_of(20, 1, &file);
        assert_int_equal(store_incoming_begin(store, SENDER, 20, 1, file.size, &incoming, &offset, NULL), 0);
        if (offset < file.size)
            assert_int_equal(store_incoming_append(incoming, file.data + offset, file.size - offset, NULL),
                             0);
        int result = store_incoming_commit(incoming, &snapshot, NULL);
        if (result == -EBADMSG)
            assert_int_equal(receive(20, SIZE_MAX, 0), 0);
        else
            assert_int_equal(result, 0);
        damaged += result < 0;
        hive_buffer_finish(&file);
    }
    assert_true(damaged > 0 && damaged < 40);
}

/* They can be read, but will never reach the disk. */
TEST(rule_09_bytes_whose_sync_failed_are_written_again)
{
    static char bytes[1 << 20];
    struct store_incoming *incoming;
    struct raft_snapshot snapshot;
    struct hive_buffer file = {0};
    uint64_t offset;
    begin_with(40);
    assert_int_equal(store_incoming_begin(store, SENDER, 20, 1, 2 << 20, &incoming, &offset, NULL), 0);
    sim_disk_fail_after(disk, 2, -EIO);
    assert_int_equal(store_incoming_append(incoming, bytes, sizeof bytes, NULL), -EIO);
    store_incoming_suspend(incoming);
    assert_int_equal(store_incoming_begin(store, SENDER, 20, 1, 2 << 20, &incoming, &offset, NULL), 0);
    assert_int_equal(offset, 0);
    store_incoming_suspend(incoming);

    /* The next process does not know that the sync has failed. */
    int found = 0;
    snapshot_file_of(20, 1, &file);
    for (uint64_t seed = 1; seed <= 10; seed++) {
        new_disk(seed);
        open_store();
        assert_int_equal(store_incoming_begin(store, SENDER, 20, 1, file.size, &incoming, &offset, NULL), 0);
        assert_int_equal(store_incoming_append(incoming, file.data, file.size, NULL), 0);
        sim_disk_fail_after(disk, 1, -EIO);
        sim_disk_crash_after(disk, 2); /* during the removal of the file */
        assert_int_equal(store_incoming_commit(incoming, &snapshot, NULL), -EIO);
        restart();
        found += receive(20, SIZE_MAX, 0) == file.size;
        model.snapshot = 20;
        model.snapshot_term = 1;
        lose_power();
        open_store();
        check_snapshot(store, 20, 20);
    }
    assert_true(found > 0);
    hive_buffer_finish(&file);
}

TEST(a_file_that_is_another_snapshot_is_removed)
{
    struct store_incoming *incoming;
    struct raft_snapshot snapshot;
    struct hive_buffer file = {0};
    char path[128];
    uint64_t offset;
    begin_with(40);
    snapshot_file_of(7, 1, &file);
    for (raft_term term = 1; term <= 2; term++) { /* the wrong index, the wrong term */
        assert_int_equal(
            store_incoming_begin(store, SENDER, 9 - term, term, file.size, &incoming, &offset, NULL), 0);
        assert_int_equal(offset, 0);
        assert_int_equal(store_incoming_append(incoming, file.data, file.size, NULL), 0);
        assert_int_equal(store_incoming_append(incoming, "x", 1, NULL), -EINVAL);
        assert_int_equal(store_incoming_commit(incoming, &snapshot, NULL), -EBADMSG);
    }
    snprintf(path, sizeof path, DIRECTORY "/" DIRECTORY_INCOMING_NAME, (uint64_t)8, (uint64_t)1,
             (uint64_t)file.size - 1, SENDER);
    put_file(path, file.data, file.size); /* longer than its name says */
    assert_int_equal(store_incoming_begin(store, SENDER, 8, 1, file.size - 1, &incoming, &offset, NULL), 0);
    assert_int_equal(offset, 0);
    store_incoming_suspend(incoming);
    check_snapshot(store, 0, 0);
    hive_buffer_finish(&file);
}
