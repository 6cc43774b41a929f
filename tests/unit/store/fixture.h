/* The store on a simulated disk, and a model of what it must contain: term, vote, log and newest snapshot.
 *
 * Steps such as append() change both. After each start, open_store() compares them. The contents of entries
 * and snapshots follow from index and term. */
#ifndef UNIT_STORE_FIXTURE_H
#define UNIT_STORE_FIXTURE_H

#include <errno.h>
#include <fcntl.h>
#include <malloc.h>

#include "hive/file.h"
#include "hive/memory.h"
#include "lib/unit.h"
#include "raft/configuration.h"
#include "sim/sim_disk.h"
#include "store/crc32c.h"
#include "store/directory.h"
#include "store/identity.h"
#include "store/snapshot_file.h"
#include "store/store.h"

#define DIRECTORY     "/queen"
#define SENDER        ((raft_id)2) /* of snapshots */
#define SEGMENT_BYTES 1024
#define ENTRIES       4096
#define PIECE_BYTES   100000 /* of a snapshot that are written or received at once */

struct model {
    bool is_bootstrapped;
    raft_term term;
    raft_id voted_for;
    raft_index last;
    uint32_t terms[ENTRIES];
    uint16_t sizes[ENTRIES]; /* bytes of the entries; 0: they follow from index and term */
    raft_index snapshot;     /* the newest; 0: none */
    raft_term snapshot_term;
};

static struct sim_disk *disk;
static struct store *store;
static struct model model;

/* ---- contents ---- */

static inline struct raft_entry entry_of(raft_index index, raft_term term, size_t size)
{
    static char data[10000];
    size = size ? size : (index * 37 + term) % 200;
    memset(data, index % 3 ? (int)(index * 7 + term) : 0,
           size); /* zeros look like an unused part of the log */
    return (struct raft_entry){
        .index = index, .term = term, .type = RAFT_ENTRY_COMMAND, .data = data, .bytes = size};
}

static inline struct raft_snapshot snapshot_of(raft_index index, raft_term term)
{
    struct raft_snapshot snapshot = {.index = index, .term = term, .configuration.index = index / 2};
    for (raft_id id = 1; id <= 1 + index % 3; id++) {
        struct raft_member member = {.id = 100 + id, .kind = RAFT_MEMBER_VOTER};
        snprintf(member.address, sizeof member.address, "queen-%d:%d", (int)id, (int)index);
        raft_configuration_put(&snapshot.configuration, &member);
    }
    return snapshot;
}

/* The dump in a snapshot. If the index is a multiple of 10, it has more than one chunk. The caller frees
 * it. */
static inline uint8_t *dump_of(raft_index index, size_t *bytes)
{
    *bytes = index % 10 == 0 ? SNAPSHOT_CHUNK_BYTES + 1000 + index : index * 30 % 2000;
    uint8_t *dump = hive_malloc(*bytes + 1);
    for (size_t i = 0; i < *bytes; i++)
        dump[i] = (uint8_t)(index + i * 13 + i / 251);
    return dump;
}

/* The whole file of a snapshot, as a peer sends it. */
static inline void snapshot_file_of(raft_index index, raft_term term, struct hive_buffer *file)
{
    struct raft_snapshot snapshot = snapshot_of(index, term);
    size_t bytes, used = 0;
    uint8_t *dump = dump_of(index, &bytes), head[SNAPSHOT_CHUNK_HEADER_BYTES], end[SNAPSHOT_FOOTER_BYTES];
    hive_buffer_clear(file);
    snapshot_encode_header(&snapshot, file);
    while (used < bytes) {
        size_t part = bytes - used < SNAPSHOT_CHUNK_BYTES ? bytes - used : SNAPSHOT_CHUNK_BYTES;
        snapshot_encode_chunk(file->size, dump + used, part, head);
        hive_buffer_append(file, head, sizeof head);
        hive_buffer_append(file, dump + used, part);
        used += part;
    }
    snapshot_encode_footer(crc32c(0, file->data, file->size), bytes, end);
    hive_buffer_append(file, end, sizeof end);
    free(dump);
}

/* ---- comparing ---- */

/* The model after a restart: a snapshot that the log does not reach, or contradicts, replaces the log. */
static inline struct model recovered_model(const struct model *before)
{
    struct model after = *before;
    if (after.snapshot &&
        (after.last < after.snapshot || after.terms[after.snapshot] != after.snapshot_term)) {
        after.last = after.snapshot;
        after.terms[after.snapshot] = (uint32_t)after.snapshot_term;
        if (after.term < after.snapshot_term) {
            after.term = after.snapshot_term;
            after.voted_for = 0;
        }
    }
    return after;
}

static inline bool same_members(const struct raft_configuration *a, const struct raft_configuration *b)
{
    struct hive_buffer left = {0}, right = {0};
    raft_configuration_encode(&left, a);
    raft_configuration_encode(&right, b);
    bool is_same =
        a->index == b->index && left.size == right.size && memcmp(left.data, right.data, left.size) == 0;
    hive_buffer_finish(&left);
    hive_buffer_finish(&right);
    return is_same;
}

static inline bool model_is(const struct model *before, const struct store_recovery *found)
{
    struct model expected = recovered_model(before);
    if (found->term != expected.term || found->voted_for != expected.voted_for ||
        !found->bootstrap != !expected.is_bootstrapped || !found->snapshot != !expected.snapshot)
        return false;
    if (found->snapshot) {
        struct raft_snapshot snapshot = snapshot_of(expected.snapshot, expected.snapshot_term);
        if (found->snapshot->index != snapshot.index || found->snapshot->term != snapshot.term ||
            !same_members(&found->snapshot->configuration, &snapshot.configuration))
            return false;
    }
    raft_index first = found->entry_count ? found->entries[0].index : expected.snapshot + 1;
    if (first > expected.snapshot + 1 || first + found->entry_count != expected.last + 1)
        return false;
    for (size_t i = 0; i < found->entry_count; i++) {
        const struct raft_entry *kept = &found->entries[i];
        struct raft_entry entry = entry_of(first + i, expected.terms[first + i], expected.sizes[first + i]);
        if (kept->index != entry.index || kept->term != entry.term || kept->type != entry.type ||
            kept->bytes != entry.bytes || (entry.bytes && memcmp(kept->data, entry.data, entry.bytes) != 0))
            return false;
    }
    return true;
}

/* Reads the newest snapshot: it has index `index` and the dump of `content`, which differ after a restore. 0:
 * there is none. */
static inline void check_snapshot(struct store *opened, raft_index index, raft_index content)
{
    struct store_snapshot_reader *reader;
    struct hive_error error = {""};
    size_t bytes, used = 0;
    if (index == 0) {
        assert_int_equal(store_snapshot_open(opened, &reader, NULL), -ENOENT);
        return;
    }
    uint8_t *dump = dump_of(content, &bytes), *piece = hive_malloc(PIECE_BYTES);
    assert_int_equal(store_snapshot_open(opened, &reader, &error), 0);
    assert_int_equal(store_snapshot_meta(reader)->index, index);
    ssize_t part;
    while ((part = store_snapshot_read(reader, piece, PIECE_BYTES, &error)) > 0) {
        assert_true(used + (size_t)part <= bytes);
        assert_memory_equal(piece, dump + used, part);
        used += (size_t)part;
    }
    if (part < 0)
        fail_msg("%s", error.message);
    assert_int_equal(used, bytes);
    store_snapshot_close(reader);
    free(dump);
    free(piece);
}

/* ---- starting and stopping ---- */

static inline int try_open(struct store_recovery *found, struct hive_error *error)
{
    struct store_config config = {
        .directory = DIRECTORY, .disk = &disk->disk, .segment_bytes = SEGMENT_BYTES};
    *error = (struct hive_error){0};
    return store_open(&config, &store, found, error);
}

static inline void close_store(void)
{
    store_close(store);
    store = NULL;
    for (size_t i = 0; disk && i < disk->handle_count; i++)
        assert_null(disk->handles[i]);
    if (disk)
        sim_disk_revive(disk);
}

/* Opens the store, and compares it with the model. */
static inline void open_store(void)
{
    struct store_recovery found;
    struct hive_error error;
    if (try_open(&found, &error) < 0)
        fail_msg("%s", error.message);
    assert_true(model_is(&model, &found));
    model = recovered_model(&model);
    store_recovery_finish(&found);
}

static inline void restart(void)
{
    close_store();
    open_store();
}

static inline void lose_power(void)
{
    close_store();
    sim_disk_kill(disk);
    sim_disk_lose_power(disk);
    sim_disk_revive(disk);
}

/* Opening fails with this error, and with a message that has this text. */
static inline void assert_refused(int code, const char *text)
{
    struct store_recovery found;
    struct hive_error error;
    close_store();
    int result = try_open(&found, &error);
    if (result != code || !strstr(error.message, text))
        fail_msg("expected %d, \"%s\"; got %d, \"%s\"", code, text, result, error.message);
    store = NULL;
}

static inline void end(void)
{
    close_store();
    sim_disk_destroy(disk);
    disk = NULL;
}

AFTER_EACH
{
    end();
}

static inline void new_disk(uint64_t seed)
{
    /* Reuses freed memory: some tests have thousands of disks. */
    mallopt(M_MMAP_THRESHOLD, 1 << 30);
    mallopt(M_TRIM_THRESHOLD, 1 << 30);
    end();
    disk = sim_disk_create(sim_random_stream(seed, 0));
    memset(&model, 0, sizeof model);
}

static inline void begin(void)
{
    new_disk(1);
    open_store();
}

/* ---- steps: they return what the store returns ---- */

static inline int write_batch(struct hive_buffer *batch)
{
    int result = store_write(store, batch->data, batch->size, NULL);
    hive_buffer_finish(batch);
    return result;
}

static inline void encode_entries(struct model *to, struct hive_buffer *batch, raft_index last, size_t size)
{
    while (to->last < last) {
        to->terms[++to->last] = (uint32_t)to->term;
        to->sizes[to->last] = (uint16_t)size;
        struct raft_entry entry = entry_of(to->last, to->term, size);
        store_encode_entry(batch, &entry);
    }
}

static inline void encode_vote(struct model *to, struct hive_buffer *batch, raft_term term, raft_id voted_for)
{
    to->term = term;
    to->voted_for = voted_for;
    store_encode_hard_state(batch, term, voted_for);
}

static inline void encode_truncate(struct model *to, struct hive_buffer *batch, raft_index from)
{
    to->last = from - 1;
    store_encode_truncate(batch, from);
}

static inline int bootstrap(struct model *to)
{
    struct raft_configuration members = snapshot_of(2, 0).configuration;
    to->is_bootstrapped = true;
    return store_set_bootstrap(store, &members, NULL);
}

/* A snapshot of the own state machine. */
static inline int take_snapshot(struct model *to, raft_index index, raft_term term)
{
    struct store_snapshot_writer *writer;
    struct raft_snapshot snapshot = snapshot_of(index, term);
    size_t bytes, used = 0;
    uint8_t *dump = dump_of(index, &bytes);
    to->snapshot = index;
    to->snapshot_term = term;
    int result = store_snapshot_begin(store, &snapshot, &writer, NULL);
    bool has_begun = result == 0;
    while (result == 0 && used < bytes) {
        size_t part = bytes - used < PIECE_BYTES ? bytes - used : PIECE_BYTES;
        result = store_snapshot_append(writer, dump + used, part, NULL);
        used += part;
    }
    if (result == 0)
        result = store_snapshot_commit(writer, NULL);
    else if (has_begun)
        store_snapshot_abort(writer);
    free(dump);
    return result;
}

/* Receives a snapshot from a peer. The transfer is interrupted once, after `pieces`; 0: never. */
static inline int receive_snapshot(struct model *to, raft_index index, raft_term term, int pieces)
{
    struct store_incoming *incoming;
    struct hive_buffer file = {0};
    struct raft_snapshot snapshot, expected = snapshot_of(index, term);
    uint64_t offset;
    snapshot_file_of(index, term, &file);
    int result = store_incoming_begin(store, SENDER, index, term, file.size, &incoming, &offset, NULL);
    bool has_begun = result == 0;
    while (result == 0 && offset < file.size) {
        size_t part = file.size - offset < PIECE_BYTES ? file.size - offset : PIECE_BYTES;
        result = store_incoming_append(incoming, file.data + offset, part, NULL);
        offset += part;
        if (result == 0 && --pieces == 0) {
            uint64_t before = offset;
            store_incoming_suspend(incoming);
            result = store_incoming_begin(store, SENDER, index, term, file.size, &incoming, &offset, NULL);
            has_begun = result == 0;
            assert_true(result < 0 || offset == before);
        }
    }
    if (result == 0) {
        result = store_incoming_commit(incoming, &snapshot, NULL);
        assert_true(result < 0 || same_members(&snapshot.configuration, &expected.configuration));
    } else if (has_begun) {
        store_incoming_suspend(incoming);
    }
    to->snapshot = index;
    to->snapshot_term = term;
    hive_buffer_finish(&file);
    return result;
}

/* Replaces the log by the newest snapshot. */
static inline int install_snapshot(struct model *to)
{
    struct hive_buffer batch = {0};
    to->last = to->snapshot;
    to->terms[to->last] = (uint32_t)to->snapshot_term;
    store_encode_install(&batch, to->snapshot, to->snapshot_term);
    if (to->snapshot_term > to->term)
        encode_vote(to, &batch, to->snapshot_term, 0);
    return write_batch(&batch);
}

/* ---- the same without errors ---- */

static inline void append_sized(raft_index last, size_t size)
{
    struct hive_buffer batch = {0};
    encode_entries(&model, &batch, last, size);
    assert_int_equal(write_batch(&batch), 0);
}

static inline void append(raft_index last)
{
    append_sized(last, 0);
}

/* Appends each entry with a write of its own. */
static inline void append_each(raft_index last)
{
    while (model.last < last)
        append(model.last + 1);
}

static inline void vote(raft_term term, raft_id voted_for)
{
    struct hive_buffer batch = {0};
    encode_vote(&model, &batch, term, voted_for);
    assert_int_equal(write_batch(&batch), 0);
}

static inline void begin_with(raft_index entries)
{
    begin();
    vote(1, 101);
    append(entries);
}

static inline void snap(raft_index index)
{
    assert_int_equal(take_snapshot(&model, index, model.term), 0);
}

/* ---- files ---- */

static inline struct sim_file *file_at(const char *path)
{
    struct sim_file *file = sim_disk_file(disk, path);
    if (!file)
        fail_msg("%s is missing", path);
    return file;
}

static inline void put_file(const char *path, const void *bytes, size_t size)
{
    int file = disk->disk.open(&disk->disk, path, O_RDWR | O_CREAT | O_TRUNC);
    assert_true(file >= 0);
    assert_int_equal(disk_write_bytes(&disk->disk, file, bytes, size, 0), 0);
    assert_int_equal(disk_sync(&disk->disk, file), 0);
    disk->disk.close(&disk->disk, file);
}

static inline void remove_file(const char *path)
{
    assert_int_equal(disk->disk.remove(&disk->disk, path), 0);
}

/* These return a path in a buffer that the fourth next call uses again. */
static inline const char *path_of(const char *format, uint64_t first, uint64_t second)
{
    static char paths[4][128];
    static int next;
    char *path = paths[next++ % 4];
    snprintf(path, sizeof paths[0], DIRECTORY "/");
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wformat-nonliteral"
    snprintf(path + strlen(path), sizeof paths[0] - strlen(path), format, first, second);
#pragma GCC diagnostic pop
    return path;
}

static inline const char *segment(uint64_t sequence)
{
    return path_of(DIRECTORY_SEGMENT_NAME, sequence, 0);
}

static inline const char *snapshot_path(raft_index index, raft_term term)
{
    return path_of(DIRECTORY_SNAPSHOT_NAME, index, term);
}

static inline int count_segments(void)
{
    int count = 0;
    for (uint64_t sequence = 1; sequence < 100; sequence++)
        count += sim_disk_file(disk, segment(sequence)) != NULL;
    return count;
}

#endif
