/* Segments of the log, and logs that are refused with a message that says what to do. */
#include "unit/store/fixture.h"

#include "hive/bytes.h"

#define QUEEN 4711

static int64_t size_of(uint64_t sequence)
{
    const struct sim_file *file = sim_disk_file(disk, segment(sequence));
    return file ? (int64_t)file->size : -1;
}

/* ---- segments ---- */

TEST(a_large_batch_gets_a_segment_of_its_own)
{
    begin();
    append_sized(1, 5000); /* replaces the first segment, which is still empty */
    assert_true(size_of(1) > 5000);
    restart();
    append_sized(2, 10);
    append_sized(3, 700); /* segment 2 is more than half full, so segment 3 is prepared */
    append_sized(4, 9000);
    assert_int_equal(size_of(2), SEGMENT_BYTES);
    assert_true(size_of(3) > 9000);
    append_sized(5, 10);
    assert_int_equal(size_of(4), SEGMENT_BYTES);
    restart();
}

TEST(the_next_segment_is_prepared_before_it_is_needed)
{
    begin();
    append_sized(1, 300);
    assert_int_equal(size_of(2), -1);
    append_sized(2, 300);
    assert_int_equal(size_of(2), SEGMENT_BYTES);
    struct sim_file *prepared = file_at(segment(2));
    for (size_t i = WAL_HEADER_BYTES; i < prepared->size; i++)
        assert_int_equal(prepared->data[i], 0);
    restart();
    append_sized(3, 400); /* does not fit into the first one */
    assert_ptr_equal(file_at(segment(2)), prepared);
    restart();
}

TEST(segments_have_a_minimum_size)
{
    struct store_config config = {.directory = DIRECTORY, .segment_bytes = 100};
    struct store_recovery found;
    new_disk(1);
    config.disk = &disk->disk;
    assert_int_equal(store_open(&config, &store, &found, NULL), -EINVAL);
}

TEST(rule_09_after_a_failed_write_no_other_one_is_tried)
{
    for (int i = 0; i < 3; i++) { /* the write, the sync, an impossible batch */
        struct hive_buffer batch = {0};
        struct hive_error error;
        begin();
        int expected = i == 2 ? -EFBIG : -EIO;
        if (i < 2)
            sim_disk_fail_after(disk, 1 + (uint64_t)i, -EIO);
        store_encode_entry(&batch, &(struct raft_entry){.index = 1});
        assert_int_equal(store_write(store, batch.data, i == 2 ? ((size_t)1 << 30) + 1 : batch.size, NULL),
                         expected);
        uint64_t calls = disk->calls;
        assert_int_equal(store_write(store, batch.data, batch.size, &error), expected);
        assert_int_equal(store_write(store, NULL, 0, NULL), expected);
        assert_non_null(strstr(error.message, "accepts no more writes"));
        assert_int_equal(disk->calls, calls);
        hive_buffer_finish(&batch);
    }
}

/* Clients can use up all descriptors for a while. */
TEST(the_log_waits_for_a_descriptor)
{
    static const uint64_t calls[] = {1, 6}; /* that open the new segment and, to sync it, the directory */
    for (size_t i = 0; i < COUNT(calls); i++) {
        begin();
        sim_disk_fail_after(disk, calls[i], i ? -ENFILE : -EMFILE);
        append_sized(1, 5000);
        assert_int_equal(disk->failures, 1);
        restart();
    }
}

/* ---- refused directories ---- */

static void begin_with_segments(uint64_t count)
{
    begin();
    while (size_of(count) < 0)
        append_sized(model.last + 1, 100);
    close_store();
}

TEST(missing_segments_are_reported)
{
    begin_with_segments(4);
    remove_file(segment(1));
    assert_refused(-EBADMSG, "starts with entry 7, but there is no snapshot");
    begin_with_segments(4);
    remove_file(segment(3));
    assert_refused(-EBADMSG, segment(3));
}

TEST(segments_in_the_wrong_place_are_refused)
{
    begin_with_segments(4);
    struct sim_file *second = file_at(segment(2)), *third = file_at(segment(3)), swapped = *second;
    second->data = third->data;
    third->data = swapped.data;
    assert_refused(-EBADMSG, "0000000002 is damaged at byte 0: its header belongs to another segment");
    begin_with_segments(1);
    assert_int_equal(identity_write(&disk->disk, DIRECTORY, QUEEN, NULL), 0);
    assert_refused(-EINVAL, "its directory to queen 4711");
    begin_with_segments(1);
    uint8_t *header = (uint8_t *)file_at(segment(1))->data;
    header[8] = 3;
    put_u32(header + 60, crc32c(0, header, 60));
    assert_refused(-ENOTSUP, "another version");
}

/* A new disk with one segment and one frame, with correct checksums. `opening`: the state in its first
 * record; NULL: none. */
static void forge(const struct hive_buffer *batch, const struct wal_state *opening)
{
    struct segment made;
    struct wal_envelope envelope;
    struct log_end_file end_file;
    new_disk(1);
    assert_int_equal(identity_write(&disk->disk, DIRECTORY, QUEEN, NULL), 0);
    assert_int_equal(log_end_open(&disk->disk, DIRECTORY, QUEEN, &(struct log_end){0}, &end_file, NULL), 0);
    log_end_close(&disk->disk, &end_file);
    assert_int_equal(segment_create(&disk->disk, DIRECTORY, QUEEN, 1, SEGMENT_BYTES, &made, NULL), 0);
    wal_seal(&envelope, made.salt, 1, opening, batch->data, batch->size);
    struct iovec parts[] = {
        {envelope.head, envelope.head_bytes}, {batch->data, batch->size}, {&envelope.mark, 1}};
    assert_int_equal(disk_write(&disk->disk, made.file, parts, 3, WAL_HEADER_BYTES), 0);
    segment_close(&disk->disk, &made);
}

TEST(contradictory_records_are_neither_written_nor_accepted)
{
    static const struct raft_entry first = {.index = 1, .term = 5, .data = "four", .bytes = 4},
                                   third = {.index = 3, .term = 5};
    enum { CASES = 10 };
    for (int i = 0; i < CASES; i++) {
        const char *text = NULL;
        struct hive_buffer batch = {0};
        struct hive_error error;
        if (i == 0) {
            store_encode_entry(&batch, &first);
            store_encode_entry(&batch, &third);
            text = "does not follow the last one";
        } else if (i < 3) {
            store_encode_truncate(&batch, i == 1 ? 2 : 0);
            text = "that never existed";
        } else if (i < 6) {
            store_encode_hard_state(&batch, 7, 1);
            store_encode_hard_state(&batch, i == 3 ? 6 : 7, i == 4 ? 2 : 0);
            text = i == 3 ? "term goes back" : "changes a vote";
        } else if (i == 6) {
            hive_buffer_append_text(&batch, "what?");
        } else {
            store_encode_entry(&batch, &first);
            if (i == 7)
                batch.size--;
            else
                memset(batch.data + 2, i == 8 ? 0xff : 5, 4); /* the length of its data */
        }
        text = text ? text : "an invalid record";
        begin();
        assert_int_equal(store_write(store, batch.data, batch.size, &error), -EINVAL);
        assert_non_null(strstr(error.message, text));
        restart();
        forge(&batch, &(struct wal_state){0});
        assert_refused(-EBADMSG, text);
        hive_buffer_finish(&batch);
    }
}

TEST(a_segment_must_begin_with_the_state_before_it)
{
    const struct wal_state wrong[] = {{.last_index = 1}, {.term = 1}, {.voted_for = 1}};
    struct hive_buffer batch = {0};
    store_encode_entry(&batch, &(struct raft_entry){.index = 1, .term = 5});
    forge(&batch, NULL);
    assert_refused(-EBADMSG, "first record of a segment is in the wrong place");
    for (size_t i = 0; i < COUNT(wrong); i++) {
        forge(&batch, &wrong[i]);
        assert_refused(-EBADMSG, "does not continue where");
    }
    store_encode_entry(&batch, &(struct raft_entry){.index = 2, .term = 4});
    forge(&batch, &(struct wal_state){0});
    assert_refused(-EBADMSG, "older term");
    hive_buffer_finish(&batch);
}

/* ---- after an installed snapshot ---- */

TEST(records_before_an_installed_snapshot_are_refused)
{
    static const struct {
        raft_index install, truncate, entry;
        const char *text;
    } wrong[] = {
        {9, 0, 0, "older than the one before"},
        {0, 10, 0, "entries that a snapshot covers"},
        {0, 0, 13, "does not follow the last one"},
    };
    for (size_t i = 0; i < COUNT(wrong); i++) {
        struct hive_buffer batch = {0};
        struct hive_error error;
        begin();
        assert_int_equal(receive_snapshot(&model, 10, 3, 0), 0);
        assert_int_equal(install_snapshot(&model), 0);
        append(11);
        if (wrong[i].install)
            store_encode_install(&batch, wrong[i].install, 3);
        if (wrong[i].truncate)
            store_encode_truncate(&batch, wrong[i].truncate);
        if (wrong[i].entry)
            store_encode_entry(&batch, &(struct raft_entry){.index = wrong[i].entry, .term = 3});
        assert_int_equal(store_write(store, batch.data, batch.size, &error), -EINVAL);
        assert_non_null(strstr(error.message, wrong[i].text));
        hive_buffer_finish(&batch);
    }
    begin();
    assert_int_equal(receive_snapshot(&model, 10, 3, 0), 0);
    assert_int_equal(install_snapshot(&model), 0);
    struct hive_buffer batch = {0};
    store_encode_entry(&batch, &(struct raft_entry){.index = 11, .term = 2});
    assert_int_equal(write_batch(&batch), 0);
    assert_refused(-EBADMSG, "it holds an entry of an older term than the one before it");
}
