/* A small log that was cut or changed at any byte (rule 12). Recovery finds the log as it was after some
 * write, and misses no write but an incomplete last one; or it refuses the log. */
#include "unit/store/fixture.h"

#include "hive/bytes.h"

#define SEGMENTS 3 /* two in use, one prepared */
#define FIRST    6 /* writes in the first segment */
#define WRITES   9
#define SECTOR   SIM_SECTOR_BYTES
#define LOG_END  DIRECTORY "/log-end"

/* The log after each write, the place of each frame, and the bytes of the segments. */
static struct model after[WRITES + 1];
static struct place {
    uint64_t sequence;
    size_t start, end;
} places[WRITES + 1];
static char bytes[SEGMENTS + 1][SEGMENT_BYTES];

static void read_segments(void)
{
    for (uint64_t sequence = 1; sequence <= SEGMENTS; sequence++) {
        struct wal_header header;
        struct wal_frame frame;
        assert_int_equal(file_at(segment(sequence))->size, SEGMENT_BYTES);
        memcpy(bytes[sequence], file_at(segment(sequence))->data, SEGMENT_BYTES);
        assert_int_equal(wal_decode_header(bytes[sequence], SEGMENT_BYTES, &header), 0);
        struct wal_image image = {(uint8_t *)bytes[sequence], SEGMENT_BYTES, header.salt};
        for (size_t offset = WAL_HEADER_BYTES; wal_decode_frame(&image, offset, &frame);
             offset += frame.bytes)
            places[frame.number] = (struct place){sequence, offset, offset + frame.bytes};
    }
}

static void begin_with_log(void)
{
    static const struct {
        raft_index truncate; /* 0: nothing */
        int entries;
        size_t size;
        raft_term term; /* 0: no vote */
        raft_id voted_for;
    } writes[WRITES] = {{0, 2, 30, 1, 7}, {0, 3, 19, 0, 0},  {4, 2, 30, 2, 0},
                        {0, 5, 30, 0, 0}, {0, 1, 100, 0, 0}, {0, 0, 0, 3, 5},
                        {0, 1, 60, 0, 0}, {0, 0, 0, 4, 5},   {0, 1, 550, 0, 0}};
    begin();
    for (int i = 0; i < WRITES; i++) {
        struct hive_buffer batch = {0};
        if (writes[i].truncate)
            encode_truncate(&model, &batch, writes[i].truncate);
        encode_entries(&model, &batch, model.last + (raft_index)writes[i].entries, writes[i].size);
        if (writes[i].term)
            encode_vote(&model, &batch, writes[i].term, writes[i].voted_for);
        assert_int_equal(write_batch(&batch), 0);
        after[i + 1] = model;
    }
    close_store();
    read_segments();
    assert_true(places[FIRST].sequence == 1 && places[FIRST + 1].sequence == 2);
    /* The last write has two sectors. */
    assert_true(places[WRITES].start < SECTOR && places[WRITES].end > SECTOR &&
                places[WRITES].end < SEGMENT_BYTES);
}

/* Writes that many segments to the disk, the last one with `last_bytes`. Without a record of the log's end,
 * only the log itself shows what was written. */
static void put_log(char content[][SEGMENT_BYTES], uint64_t count, size_t last_bytes)
{
    raft_id id;
    struct log_end_file end_file;
    for (uint64_t sequence = 1; sequence <= SEGMENTS + 2; sequence++) {
        if (sequence <= count)
            put_file(segment(sequence), content[sequence], sequence == count ? last_bytes : SEGMENT_BYTES);
        else if (sim_disk_file(disk, segment(sequence)))
            remove_file(segment(sequence));
    }
    assert_int_equal(identity_read(&disk->disk, DIRECTORY, &id, NULL), 0);
    assert_int_equal(log_end_open(&disk->disk, DIRECTORY, id, &(struct log_end){0}, &end_file, NULL), 0);
    log_end_close(&disk->disk, &end_file);
}

/* Opens the log and returns the number of writes that were found, or -EBADMSG. Then the message must name
 * that place; segment 0: any. */
static int recover(uint64_t sequence, size_t offset)
{
    struct store_recovery found;
    struct hive_error error;
    int writes = WRITES, result = try_open(&found, &error);
    if (result < 0) {
        char text[64];
        snprintf(text, sizeof text, "/segment-%010d is damaged at byte %zu: ", (int)sequence, offset);
        if (result != -EBADMSG || (sequence && !strstr(error.message, text)))
            fail_msg("expected \"%s\"; got \"%s\"", text, error.message);
        store = NULL;
        return result;
    }
    while (writes >= 0 && !model_is(&after[writes], &found))
        writes--;
    assert_true(writes >= 0);
    store_recovery_finish(&found);
    model = after[writes];
    vote(model.term + 1, 7); /* it can be continued */
    append(model.last + 1);
    restart();
    close_store();
    return writes;
}

/* The number of writes that are complete before this place. */
static int writes_before(uint64_t sequence, size_t offset)
{
    int writes = 0;
    while (writes < WRITES && (places[writes + 1].sequence < sequence ||
                               (places[writes + 1].sequence == sequence && places[writes + 1].end <= offset)))
        writes++;
    return writes;
}

static char changed[SEGMENTS + 1][SEGMENT_BYTES];

/* A copy of the log with zeros from this place to the end of the segment. */
static void cut(uint64_t sequence, size_t offset)
{
    memcpy(changed, bytes, sizeof bytes);
    memset(changed[sequence] + offset, 0, SEGMENT_BYTES - offset);
}

TEST(rule_12_an_incomplete_last_write_is_removed)
{
    begin_with_log();
    for (uint64_t sequence = 1; sequence <= 2; sequence++)
        for (size_t offset = WAL_HEADER_BYTES; offset <= SEGMENT_BYTES; offset++) {
            int expected = writes_before(sequence, offset);
            cut(sequence, offset);
            put_log(changed, sequence, SEGMENT_BYTES);
            assert_int_equal(recover(0, 0), expected);
            if (offset < SEGMENT_BYTES) { /* no crash makes a file shorter */
                put_log(changed, sequence, offset);
                assert_int_equal(recover(sequence, offset), -EBADMSG);
            }
            if (offset == WAL_HEADER_BYTES)
                continue; /* the next segment is not prepared before the first write */
            memset(changed[sequence + 1] + WAL_HEADER_BYTES, 0, SEGMENT_BYTES - WAL_HEADER_BYTES);
            put_log(changed, sequence + 1, SEGMENT_BYTES);
            if (expected == writes_before(sequence, WAL_HEADER_BYTES))
                expected = -EBADMSG;
            assert_int_equal(recover(expected < 0 ? sequence : 0, WAL_HEADER_BYTES), expected);
        }
}

TEST(rule_12_a_gap_before_other_writes_is_refused)
{
    begin_with_log();
    for (size_t offset = 0; offset < places[FIRST].end; offset++) {
        cut(1, offset);
        put_log(changed, SEGMENTS, SEGMENT_BYTES);
        assert_int_equal(recover(0, 0), -EBADMSG);
        for (uint64_t sequence = 1; offset < WAL_HEADER_BYTES && sequence <= SEGMENTS; sequence++) {
            put_log(bytes, sequence, offset);
            assert_int_equal(recover(sequence, 0), -EBADMSG);
        }
    }
}

/* Checks the log with one changed bit at this place. */
static void check_flip(uint64_t sequence, size_t offset)
{
    int before = writes_before(sequence, offset);
    const struct place *place = before < WRITES ? &places[before + 1] : NULL;
    bool is_in_frame = place && place->sequence == sequence && place->start <= offset;
    if (offset < WAL_HEADER_BYTES)
        assert_int_equal(recover(sequence, 0), -EBADMSG);
    else if (sequence == 1) /* writes follow in the next segment */
        assert_int_equal(recover(sequence, is_in_frame ? place->start : places[FIRST].end), -EBADMSG);
    else if (!is_in_frame)
        assert_int_equal(recover(0, 0), WRITES);
    else {
        /* Without its length or end mark, the last write looks incomplete. */
        bool may_look_incomplete =
            before + 1 == WRITES && (offset < place->start + 4 || offset + 1 == place->end);
        int found = recover(sequence, place->start);
        assert_true(found == -EBADMSG || (may_look_incomplete && found == WRITES - 1));
    }
}

TEST(rule_12_a_changed_bit_is_detected)
{
    begin_with_log();
    for (uint64_t sequence = 1; sequence <= SEGMENTS; sequence++)
        for (size_t offset = 0; offset < SEGMENT_BYTES; offset++)
            for (int bit = 0; bit < 8; bit += bytes[sequence][offset] ? 1 : 7) {
                memcpy(changed, bytes, sizeof bytes);
                changed[sequence][offset] ^= (char)(1 << bit);
                put_log(changed, SEGMENTS, SEGMENT_BYTES);
                check_flip(sequence, offset);
            }
}

/* Frames that are valid, but not where they belong. */
TEST(rule_12_misplaced_writes_are_refused)
{
    begin_with_log();
    const struct place *fifth = &places[5], *sixth = &places[6], *old = &places[FIRST + 1],
                       *last = &places[WRITES];
    for (int is_renumbered = 0; is_renumbered < 2; is_renumbered++) { /* write 5 is missing */
        cut(1, fifth->start);
        memcpy(changed[1] + fifth->start, bytes[1] + sixth->start, sixth->end - sixth->start);
        changed[1][fifth->start + 8] = is_renumbered ? 5 : 6;
        put_log(changed, 1, SEGMENT_BYTES);
        assert_int_equal(recover(1, fifth->start), -EBADMSG);
    }
    cut(2, last->end); /* an old write after the last one */
    memcpy(changed[2] + last->end, bytes[2] + old->start, old->end - old->start);
    put_log(changed, SEGMENTS, SEGMENT_BYTES);
    assert_int_equal(recover(2, last->end), -EBADMSG);

    struct hive_buffer batch = {0}; /* the next write, but of another segment */
    struct wal_header header;
    struct wal_envelope envelope;
    cut(2, last->end);
    assert_int_equal(wal_decode_header(bytes[2], SEGMENT_BYTES, &header), 0);
    store_encode_hard_state(&batch, 100, 1);
    wal_seal(&envelope, header.salt + 1, WRITES + 1, NULL, batch.data, batch.size);
    char *at = changed[2] + last->end;
    memcpy(at, envelope.head, envelope.head_bytes);
    memcpy(at + envelope.head_bytes, batch.data, batch.size);
    at[envelope.head_bytes + batch.size] = (char)envelope.mark;
    put_log(changed, SEGMENTS, SEGMENT_BYTES);
    assert_int_equal(recover(2, last->end), -EBADMSG);
    hive_buffer_finish(&batch);
}

/* Values can have any bytes, also those of an earlier write. */
TEST(an_incomplete_write_may_contain_bytes_that_look_like_a_write)
{
    begin_with_log();
    const struct place *old = &places[FIRST + 1], *last = &places[WRITES];
    assert_true(last->start + 60 + old->end - old->start <= SECTOR);
    cut(2, SECTOR);
    memcpy(changed[2] + last->start + 60, bytes[2] + old->start, old->end - old->start);
    put_log(changed, SEGMENTS, SEGMENT_BYTES);
    assert_int_equal(recover(0, 0), WRITES - 1);
}

TEST(the_bytes_of_an_incomplete_write_are_erased)
{
    struct store_recovery found;
    struct hive_error error;
    begin_with_log();
    size_t start = places[WRITES].start, size = places[WRITES].end - start;
    memcpy(changed, bytes, sizeof bytes);
    memset(changed[2] + start, 0, SECTOR - start); /* the first sector is missing */
    put_log(changed, SEGMENTS, SEGMENT_BYTES);
    for (int i = 0; i < 2; i++) {
        assert_int_equal(try_open(&found, &error), 0);
        assert_int_equal(found.truncated_bytes, i == 0 ? size : 0);
        store_recovery_finish(&found);
        close_store();
    }
    read_segments();
    for (size_t offset = start; offset < SEGMENT_BYTES; offset++)
        assert_int_equal(bytes[2][offset], 0);
}

/* ---- a log that has lost its end ---- */

static size_t used(uint64_t sequence)
{
    const struct sim_file *file = file_at(segment(sequence));
    size_t size = file->size;
    while (size && file->data[size - 1] == 0)
        size--;
    return size;
}

static void assert_damaged(const char *text)
{
    assert_refused(-EBADMSG, text);
    assert_refused(-EBADMSG, "start this queen again");
}

/* Three segments, the last one with some writes. */
static void begin_with_three_segments(void)
{
    begin_with(3);
    while (!sim_disk_file(disk, segment(3)) || used(3) < 300)
        append_sized(model.last + 1, 50);
}

TEST(rule_09_acknowledged_writes_that_are_missing_are_detected)
{
    char text[128];
    begin_with_three_segments();
    size_t before = used(3);
    append_sized(model.last + 1, 50);
    memset(file_at(segment(3))->data + before, 0, SEGMENT_BYTES - before);
    snprintf(text, sizeof text, "segment-0000000003 is damaged at byte %zu: the log ends with entry %d ",
             before, (int)model.last - 1);
    assert_damaged(text);
    memset(file_at(segment(3))->data + WAL_HEADER_BYTES, 0, SEGMENT_BYTES - WAL_HEADER_BYTES);
    assert_damaged("segment-0000000003 is damaged at byte 64: ");
    remove_file(segment(3));
    assert_damaged("segment-0000000003 is missing: the log ends with entry ");
    remove_file(segment(2));
    assert_damaged("segment-0000000003 is missing: the log ends with entry ");
    remove_file(segment(1));
    assert_damaged("segment-0000000003 is missing: the directory of a queen that had a log");
}

TEST(rule_09_an_older_copy_of_a_segment_is_detected)
{
    char copy[SEGMENT_BYTES];
    begin_with(3);
    memcpy(copy, file_at(segment(1))->data, sizeof copy);
    append(4);
    close_store();
    put_file(segment(1), copy, sizeof copy);
    assert_damaged("the log ends with entry 3 (write 2), and was durable up to entry 4 (write 3)");
    file_at(segment(1))->size--;
    assert_damaged("segment-0000000001 is damaged at byte 1023: the file has the wrong size");
    file_at(segment(1))->size = 0;
    assert_damaged("segment-0000000001 is damaged at byte 0");
}

TEST(the_record_of_the_logs_end_must_exist)
{
    char copy[2 * SECTOR];
    begin_with(3);
    append(4);
    struct sim_file *record = file_at(LOG_END);
    assert_int_equal(record->size, sizeof copy);
    memset(record->data + SECTOR + 30, 0xff, 10); /* one of two sectors is enough */
    restart();
    close_store();
    memset(copy, 'x', sizeof copy);
    put_file(LOG_END, copy, sizeof copy);
    assert_damaged("log-end is damaged");
    put_file(LOG_END, "", 0);
    assert_damaged("log-end is damaged");
    remove_file(LOG_END);
    assert_damaged("log-end is missing");
}

/* Segments of version 0.3 have no size in their header, and there is no log-end. */
static void make_old(uint64_t sequence)
{
    uint8_t *header = (uint8_t *)file_at(segment(sequence))->data;
    memset(header + 40, 0, 20);
    put_u32(header + 60, crc32c(0, header, 60));
}

TEST(logs_of_version_0_3_can_be_continued)
{
    begin_with_three_segments();
    close_store();
    for (uint64_t sequence = 1; sequence <= 3; sequence++)
        make_old(sequence);
    remove_file(LOG_END);
    open_store();
    size_t before = used(3);
    append_sized(model.last + 1, 50);
    memset(file_at(segment(3))->data + before, 0, SEGMENT_BYTES - before);
    assert_damaged("the log ends with entry ");
    make_old(3);
    file_at(segment(3))->size = 1000;
    assert_damaged("segment-0000000003 is damaged at byte 1000: the file has the wrong size");
}
