/* Snapshots in a queen's directory: writing them, receiving them from a peer, reading and removing them. The
 * format of the files is in snapshot_file.c. */
#include "store/store.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>

#include "hive/memory.h"
#include "store/crc32c.h"
#include "store/directory.h"
#include "store/snapshot_file.h"

/* ---- throttled files ---- */

/* Large files are synced after each megabyte. Otherwise the kernel would write back a gigabyte at once, and a
 * sync of the log would have to wait for it. */
#define SYNC_BYTES ((uint64_t)1024 * 1024)

struct throttled_file {
    const struct disk *disk;
    /* Owned. */
    char *path;
    int file;
    /* The offset of the next write. */
    uint64_t offset;
    /* Bytes since the last sync. */
    uint64_t unsynced;
};

static int failed(const struct throttled_file *throttled_file, int code, struct hive_error *error)
{
    return hive_error_set(error, code, "cannot write %s: %s", throttled_file->path, strerror(-code));
}

static int throttled_open(const struct disk *disk, char *path, int flags,
                          struct throttled_file *throttled_file, struct hive_error *error)
{
    *throttled_file = (struct throttled_file){.disk = disk, .path = path};
    throttled_file->file = disk->open(disk, path, flags);
    return throttled_file->file < 0 ? failed(throttled_file, throttled_file->file, error) : 0;
}

static int throttled_sync(struct throttled_file *throttled_file, struct hive_error *error)
{
    throttled_file->unsynced = 0;
    int result = disk_sync(throttled_file->disk, throttled_file->file);
    return result < 0 ? failed(throttled_file, result, error) : 0;
}

static int throttled_write(struct throttled_file *throttled_file, struct iovec *parts, int count,
                           struct hive_error *error)
{
    uint64_t bytes = 0;
    for (int i = 0; i < count; i++)
        bytes += parts[i].iov_len;
    int result =
        disk_write(throttled_file->disk, throttled_file->file, parts, count, (off_t)throttled_file->offset);
    if (result < 0)
        return failed(throttled_file, result, error);
    throttled_file->offset += bytes;
    throttled_file->unsynced += bytes;
    return throttled_file->unsynced < SYNC_BYTES ? 0 : throttled_sync(throttled_file, error);
}

/* Leaves space for a segment of the log: a queen that cannot write its log ends. */
static int careful_write(const struct store *store, struct throttled_file *throttled_file,
                         struct iovec *parts, int count, struct hive_error *error)
{
    bool is_nearly_full;
    int64_t free_bytes = store_free_bytes(store, &is_nearly_full);
    if (is_nearly_full && free_bytes < HIVE_DISK_RESERVE_BYTES / 8)
        return failed(throttled_file, -ENOSPC, error);
    return throttled_write(throttled_file, parts, count, error);
}

static void throttled_finish(struct throttled_file *throttled_file, bool remove)
{
    /* If it was renamed, removing fails, and its bytes must stay: a crash may bring the new name back. */
    if (throttled_file->file >= 0 && remove &&
        throttled_file->disk->remove(throttled_file->disk, throttled_file->path) == 0)
        disk_release(throttled_file->disk, throttled_file->file);
    else if (throttled_file->file >= 0)
        throttled_file->disk->close(throttled_file->disk, throttled_file->file);
    free(throttled_file->path);
    *throttled_file = (struct throttled_file){.file = -1};
}

/* ---- retained snapshots ---- */

/* A superfluous snapshot is unlinked at once. Its space is freed when its last reader has finished, in steps
 * (disk_release): a file system that frees a gigabyte at once delays all syncs. */

static char *path_of(const struct store *store, raft_index index, raft_term term)
{
    return hive_format("%s/" DIRECTORY_SNAPSHOT_NAME, store->directory, index, term);
}

static void release(const struct disk *disk, struct retained_snapshot *retained)
{
    if (atomic_fetch_sub(&retained->users, 1) > 1)
        return;
    if (retained->file >= 0)
        disk_release(disk, retained->file);
    free(retained->path);
    free(retained);
}

/* Takes the oldest beyond `kept` out of the list. The caller has the mutex, and removes the files. */
static size_t take_surplus(struct store *store, size_t kept,
                           struct retained_snapshot *surplus[HIVE_SNAPSHOTS + 1])
{
    size_t count = 0;
    while (store->retained_count > kept)
        surplus[count++] = store->retained[--store->retained_count];
    return count;
}

static void insert(struct store *store, raft_index index, raft_term term)
{
    struct retained_snapshot *retained = hive_calloc(1, sizeof *retained);
    *retained = (struct retained_snapshot){
        .index = index, .term = term, .path = path_of(store, index, term), .users = 1, .file = -1};
    size_t at = store->retained_count++;
    for (; at && store->retained[at - 1]->index < index; at--)
        store->retained[at] = store->retained[at - 1];
    store->retained[at] = retained;
}

/* Removes the snapshots beyond HIVE_SNAPSHOTS or, if the disk is nearly full, all but the newest. */
static void remove_surplus(struct store *store)
{
    struct retained_snapshot *surplus[HIVE_SNAPSHOTS + 1];
    /* Older ones help only if the newest is damaged, and then all of the log since then is needed, too. */
    bool is_nearly_full;
    store_free_bytes(store, &is_nearly_full);
    pthread_mutex_lock(&store->mutex);
    bool needs_room = is_nearly_full && store->retained_count && !store->retained[0]->is_bad;
    size_t count = take_surplus(store, needs_room ? 1 : HIVE_SNAPSHOTS, surplus);
    pthread_mutex_unlock(&store->mutex);
    for (size_t i = 0; i < count; i++) {
        struct retained_snapshot *old = surplus[i];
        /* Best effort: the next start removes what remains. The space is freed only once the removal is
         * durable. */
        int file = store->disk->open(store->disk, old->path, O_RDWR);
        if (store->disk->remove(store->disk, old->path) == 0 &&
            store->disk->sync_directory(store->disk, store->directory) == 0)
            old->file = file;
        else if (file >= 0)
            store->disk->close(store->disk, file);
        release(store->disk, old);
    }
}

void retained_add(struct store *store, raft_index index, raft_term term)
{
    pthread_mutex_lock(&store->mutex);
    insert(store, index, term);
    pthread_mutex_unlock(&store->mutex);
    remove_surplus(store);
}

static bool retained_has(struct store *store, raft_index index, raft_term term)
{
    bool is_there = false;
    pthread_mutex_lock(&store->mutex);
    for (size_t i = 0; i < store->retained_count && !is_there; i++)
        is_there = store->retained[i]->index == index && store->retained[i]->term == term &&
                   !store->retained[i]->is_bad;
    pthread_mutex_unlock(&store->mutex);
    return is_there;
}

/* True if the new file replaces a damaged one of the same name. */
static bool replaces_bad(struct store *store, raft_index index, raft_term term)
{
    bool replaces = false;
    pthread_mutex_lock(&store->mutex);
    for (size_t i = 0; i < store->retained_count && !replaces; i++) {
        struct retained_snapshot *retained = store->retained[i];
        replaces = retained->is_bad && retained->index == index && retained->term == term;
        if (replaces)
            retained->is_bad = false;
    }
    pthread_mutex_unlock(&store->mutex);
    return replaces;
}

static int retained_put(struct store *store, const char *path, raft_index index, raft_term term,
                        struct hive_error *error)
{
    const struct disk *disk = store->disk;
    char *name = path_of(store, index, term);
    int result = disk->rename(disk, path, name);
    if (result < 0) {
        hive_error_set(error, result, "cannot rename a new snapshot to %s: %s", name, strerror(-result));
        goto out;
    }
    result = disk->sync_directory(disk, store->directory);
    if (result < 0) {
        hive_error_set(error, result, "cannot sync the directory %s: %s", store->directory,
                       strerror(-result));
        goto out; /* the file is complete, and the next start will find it or not */
    }
    if (!replaces_bad(store, index, term))
        retained_add(store, index, term);
out:
    free(name);
    return result;
}

raft_index retained_floor(struct store *store)
{
    return store->retained_count ? store->retained[store->retained_count - 1]->index : 0;
}

void retained_finish(struct store *store)
{
    while (store->retained_count)
        release(store->disk, store->retained[--store->retained_count]);
}

/* ---- writing ---- */

/* Input of any size is written in chunks of one size. */

struct store_snapshot_writer {
    struct store *store;
    raft_index index;
    raft_term term;
    struct throttled_file throttled_file;
    /* The chunk that is being filled. */
    uint8_t *chunk;
    size_t chunk_bytes;
    /* The checksum of the file so far. */
    uint32_t crc;
    uint64_t dump_bytes;
    /* 0: none. */
    int failure;
};

static int put(struct store_snapshot_writer *writer, struct iovec *parts, int count, struct hive_error *error)
{
    for (int i = 0; i < count; i++)
        writer->crc = crc32c(writer->crc, parts[i].iov_base, parts[i].iov_len);
    return writer->failure = careful_write(writer->store, &writer->throttled_file, parts, count, error);
}

int store_snapshot_begin(struct store *store, const struct raft_snapshot *snapshot,
                         struct store_snapshot_writer **writer, struct hive_error *error)
{
    if (snapshot->index == 0)
        return hive_error_set(error, -EINVAL, "a snapshot must cover at least one entry");
    if (store->has_writer)
        return hive_error_set(error, -EBUSY, "another snapshot is being written in %s", store->directory);
    struct store_snapshot_writer *made = hive_calloc(1, sizeof *made);
    made->store = store;
    made->index = snapshot->index;
    made->term = snapshot->term;
    made->chunk = hive_malloc(SNAPSHOT_CHUNK_BYTES);
    store->has_writer = true;
    struct hive_buffer header = {0};
    int result = throttled_open(store->disk, hive_format("%s/snapshot.tmp", store->directory),
                                O_RDWR | O_CREAT | O_TRUNC, &made->throttled_file, error);
    if (result == 0) {
        snapshot_encode_header(snapshot, &header);
        result = put(made, &(struct iovec){header.data, header.size}, 1, error);
    }
    hive_buffer_finish(&header);
    if (result < 0)
        store_snapshot_abort(made);
    else
        *writer = made;
    return result;
}

static int put_chunk(struct store_snapshot_writer *writer, struct hive_error *error)
{
    uint8_t head[SNAPSHOT_CHUNK_HEADER_BYTES];
    snapshot_encode_chunk(writer->throttled_file.offset, writer->chunk, writer->chunk_bytes, head);
    struct iovec parts[] = {{head, sizeof head}, {writer->chunk, writer->chunk_bytes}};
    writer->dump_bytes += writer->chunk_bytes;
    writer->chunk_bytes = 0;
    return put(writer, parts, 2, error);
}

int store_snapshot_append(struct store_snapshot_writer *writer, const void *data, size_t bytes,
                          struct hive_error *error)
{
    const uint8_t *at = data;
    while (bytes && !writer->failure) {
        size_t part = SNAPSHOT_CHUNK_BYTES - writer->chunk_bytes;
        if (part > bytes)
            part = bytes;
        memcpy(writer->chunk + writer->chunk_bytes, at, part);
        writer->chunk_bytes += part;
        at += part;
        bytes -= part;
        if (writer->chunk_bytes == SNAPSHOT_CHUNK_BYTES && put_chunk(writer, error) < 0)
            return writer->failure;
    }
    if (writer->failure)
        hive_error_set(error, writer->failure, "this snapshot could not be written: cancel it");
    return writer->failure;
}

static void finish(struct store_snapshot_writer *writer, bool remove)
{
    if (remove) /* if the disk is full, an older one makes room for the next attempt */
        remove_surplus(writer->store);
    throttled_finish(&writer->throttled_file, remove);
    writer->store->has_writer = false;
    free(writer->chunk);
    free(writer);
}

int store_snapshot_commit(struct store_snapshot_writer *writer, struct hive_error *error)
{
    struct store *store = writer->store;
    uint8_t footer[SNAPSHOT_FOOTER_BYTES];
    int result = store_snapshot_append(writer, NULL, 0, error);
    if (result == 0 && writer->chunk_bytes)
        result = put_chunk(writer, error);
    if (result == 0) {
        snapshot_encode_footer(writer->crc, writer->dump_bytes, footer);
        result = put(writer, &(struct iovec){footer, sizeof footer}, 1, error);
    }
    if (result == 0)
        result = throttled_sync(&writer->throttled_file, error);
    bool is_known = retained_has(store, writer->index, writer->term);
    if (result == 0 && !is_known)
        result = retained_put(store, writer->throttled_file.path, writer->index, writer->term, error);
    finish(writer, result < 0 || is_known);
    return result;
}

void store_snapshot_abort(struct store_snapshot_writer *writer)
{
    if (writer)
        finish(writer, true);
}

/* ---- reading ---- */

struct store_snapshot_reader {
    struct snapshot_file file;
    struct retained_snapshot *retained;
};

/* The newest snapshot, with one more user; NULL: none. */
static struct retained_snapshot *take_newest(struct store *store)
{
    pthread_mutex_lock(&store->mutex);
    /* An older one does not replace a damaged one: it may lack what the caller needs. */
    struct retained_snapshot *newest =
        store->retained_count && !store->retained[0]->is_bad ? store->retained[0] : NULL;
    if (newest)
        atomic_fetch_add(&newest->users, 1);
    pthread_mutex_unlock(&store->mutex);
    return newest;
}

static void mark_bad(struct store *store, struct retained_snapshot *retained)
{
    pthread_mutex_lock(&store->mutex);
    retained->is_bad = true;
    pthread_mutex_unlock(&store->mutex);
}

void store_snapshot_reject(struct store *store, struct store_snapshot_reader *reader)
{
    mark_bad(store, reader->retained);
}

int store_snapshot_open_checked(struct store *store, struct store_snapshot_reader **reader,
                                struct hive_error *error)
{
    struct retained_snapshot *newest = take_newest(store);
    if (!newest)
        return store_snapshot_open(store, reader, error);
    struct raft_snapshot *meta = hive_malloc(sizeof *meta);
    int result = snapshot_verify(store->disk, newest->path, meta, error);
    free(meta);
    if (result < 0)
        mark_bad(store, newest);
    release(store->disk, newest);
    return result < 0 ? result : store_snapshot_open(store, reader, error);
}

int store_snapshot_open(struct store *store, struct store_snapshot_reader **reader, struct hive_error *error)
{
    struct retained_snapshot *newest = take_newest(store);
    if (!newest)
        return hive_error_set(error, -ENOENT, "there is no snapshot in %s yet", store->directory);
    struct store_snapshot_reader *made = hive_calloc(1, sizeof *made);
    made->retained = newest;
    int result = snapshot_open(store->disk, newest->path, &made->file, error);
    if (result < 0)
        store_snapshot_close(made);
    else
        *reader = made;
    return result;
}

const struct raft_snapshot *store_snapshot_meta(const struct store_snapshot_reader *reader)
{
    return &reader->file.meta;
}

uint64_t store_snapshot_file_bytes(const struct store_snapshot_reader *reader)
{
    return reader->file.file_bytes;
}

ssize_t store_snapshot_read_file(struct store_snapshot_reader *reader, uint64_t offset, void *bytes,
                                 size_t size, struct hive_error *error)
{
    const struct snapshot_file *file = &reader->file;
    ssize_t got = disk_read(file->disk, file->file, bytes, size, (off_t)offset);
    if (got < 0)
        hive_error_set(error, (int)got, "cannot read %s: %s", file->path, strerror((int)-got));
    return got;
}

ssize_t store_snapshot_read(struct store_snapshot_reader *reader, void *bytes, size_t size,
                            struct hive_error *error)
{
    return snapshot_read(&reader->file, bytes, size, error);
}

void store_snapshot_close(struct store_snapshot_reader *reader)
{
    if (!reader)
        return;
    const struct disk *disk = reader->file.disk;
    snapshot_finish(&reader->file);
    release(disk, reader->retained);
    free(reader);
}

/* ---- receiving ---- */

/* Received bytes survive a broken connection and a restart: the name of the file identifies the snapshot, and
 * its size is the offset to continue at. The whole file is checked before it is used, so bytes damaged by a
 * crash do no harm. */

#define AGAIN_BYTES ((size_t)256 * 1024)

struct store_incoming {
    struct store *store;
    raft_index index;
    raft_term term;
    uint64_t file_bytes;
    struct throttled_file throttled_file;
};

/* Removes incomplete files of other snapshots up to the index `last`: their leader has a newer one, or is no
 * longer leader. */
static int remove_others(struct store *store, const char *own, raft_index last, struct hive_error *error)
{
    struct directory_listing listing;
    size_t count;
    int result = directory_read(store->disk, store->directory, &listing, error);
    const struct directory_file *file = directory_find(&listing, DIRECTORY_INCOMING, &count);
    for (; count; count--, file++) {
        struct throttled_file other;
        char *path = hive_format("%s/%s", store->directory, file->name);
        if (strcmp(path, own) == 0 || file->numbers[0] > last) {
            free(path);
        } else {
            throttled_open(store->disk, path, O_RDWR, &other, NULL);
            throttled_finish(&other, true);
        }
    }
    directory_finish(&listing);
    return result;
}

/* Bytes of an earlier process may exist in the page cache only: after a failed sync, the kernel can keep them
 * as if they were written, and no later sync writes them. So they are written again. */
static int write_again(struct throttled_file *throttled_file, uint64_t bytes, struct hive_error *error)
{
    struct hive_buffer piece = {0};
    int result = 0;
    while (result == 0 && throttled_file->offset < bytes) {
        ssize_t got = throttled_file->disk->read(throttled_file->disk, throttled_file->file,
                                                 hive_buffer_reserve(&piece, AGAIN_BYTES), AGAIN_BYTES,
                                                 (off_t)throttled_file->offset);
        struct iovec part = {.iov_base = piece.data, .iov_len = got > 0 ? (size_t)got : 0};
        if (got <= 0)
            result = hive_error_set(error, got < 0 ? (int)got : -EIO, "cannot read %s again",
                                    throttled_file->path);
        else
            result = throttled_write(throttled_file, &part, 1, error);
    }
    hive_buffer_finish(&piece);
    return result;
}

static int find_offset(struct store_incoming *incoming, struct hive_error *error)
{
    struct throttled_file *throttled_file = &incoming->throttled_file;
    int64_t bytes = throttled_file->disk->size(throttled_file->disk, throttled_file->file);
    int result = bytes < 0 ? (int)bytes : 0;
    if (bytes > 0 && (uint64_t)bytes > incoming->file_bytes) {
        result = throttled_file->disk->truncate(throttled_file->disk, throttled_file->file, 0);
        bytes = 0;
    }
    if (result < 0)
        return hive_error_set(error, result, "cannot continue %s: %s", throttled_file->path,
                              strerror(-result));
    if (bytes > 0 && !incoming->store->is_incoming_own) {
        result = write_again(throttled_file, (uint64_t)bytes, error);
        if (result < 0)
            throttled_file->disk->remove(throttled_file->disk, throttled_file->path);
    }
    incoming->store->is_incoming_own = result == 0;
    throttled_file->offset = (uint64_t)bytes;
    return result;
}

int store_incoming_begin(struct store *store, raft_id sender, raft_index index, raft_term term,
                         uint64_t file_bytes, struct store_incoming **incoming, uint64_t *offset,
                         struct hive_error *error)
{
    if (store->has_incoming)
        return hive_error_set(error, -EBUSY, "another snapshot is being received in %s", store->directory);
    if (index == 0)
        return hive_error_set(error, -EINVAL, "a snapshot must cover at least one entry");
    char *path =
        hive_format("%s/" DIRECTORY_INCOMING_NAME, store->directory, index, term, file_bytes, sender);
    int result = remove_others(store, path, UINT64_MAX, error);
    if (result < 0) {
        free(path);
        return result;
    }
    struct store_incoming *made = hive_calloc(1, sizeof *made);
    *made = (struct store_incoming){.store = store, .index = index, .term = term, .file_bytes = file_bytes};
    store->has_incoming = true;
    result = throttled_open(store->disk, path, O_RDWR | O_CREAT, &made->throttled_file, error);
    if (result == 0)
        result = find_offset(made, error);
    if (result < 0) {
        store_incoming_suspend(made);
        return result;
    }
    *offset = made->throttled_file.offset;
    *incoming = made;
    return 0;
}

int store_incoming_append(struct store_incoming *incoming, const void *data, size_t bytes,
                          struct hive_error *error)
{
    struct throttled_file *throttled_file = &incoming->throttled_file;
    if (bytes > incoming->file_bytes - throttled_file->offset)
        return hive_error_set(error, -EINVAL, "%s received more bytes than announced", throttled_file->path);
    struct iovec part = {.iov_base = (void *)(uintptr_t)data, .iov_len = bytes};
    int result = careful_write(incoming->store, throttled_file, &part, 1, error);
    /* The kernel may treat pages that it could not write as written, so this file is not continued. */
    if (result < 0) {
        remove_surplus(incoming->store); /* if the disk is full, an older one makes room */
        throttled_file->disk->remove(throttled_file->disk, throttled_file->path);
        incoming->store->is_incoming_own = false;
    }
    return result;
}

static void incoming_finish(struct store_incoming *incoming, bool remove)
{
    throttled_finish(&incoming->throttled_file, remove);
    incoming->store->has_incoming = false;
    free(incoming);
}

int store_incoming_commit(struct store_incoming *incoming, struct raft_snapshot *snapshot,
                          struct hive_error *error)
{
    struct store *store = incoming->store;
    struct throttled_file *throttled_file = &incoming->throttled_file;
    if (throttled_file->offset != incoming->file_bytes) {
        int code = hive_error_set(error, -EINVAL, "%s is not complete: %" PRIu64 " of %" PRIu64 " bytes",
                                  throttled_file->path, throttled_file->offset, incoming->file_bytes);
        incoming_finish(incoming, false);
        return code;
    }
    int result = throttled_sync(throttled_file, error);
    store->is_incoming_own = result == 0;
    if (result == 0)
        result = snapshot_verify(store->disk, throttled_file->path, snapshot, error);
    if (result == 0 && (snapshot->index != incoming->index || snapshot->term != incoming->term))
        result = hive_error_set(error, -EBADMSG, "%s is not the announced snapshot", throttled_file->path);
    bool is_known = retained_has(store, incoming->index, incoming->term);
    if (result == 0 && !is_known)
        result = retained_put(store, throttled_file->path, incoming->index, incoming->term, error);
    incoming_finish(incoming, result < 0 || is_known);
    return result;
}

void store_incoming_suspend(struct store_incoming *incoming)
{
    if (incoming)
        incoming_finish(incoming, false);
}

void store_incoming_remove(struct store *store, raft_index index)
{
    remove_others(store, "", index, NULL);
}

/* ---- checking a file ---- */

int store_snapshot_verify(const char *path, struct raft_snapshot *snapshot, struct hive_error *error)
{
    return snapshot_verify(&disk_system, path, snapshot, error);
}

int store_snapshot_each_slice(const char *path, store_take_slice *take, void *context,
                              struct hive_error *error)
{
    struct snapshot_file file;
    void *slice = hive_malloc(SNAPSHOT_CHUNK_BYTES);
    ssize_t bytes;
    int result = snapshot_open(&disk_system, path, &file, error);
    while (result == 0 && (bytes = snapshot_read(&file, slice, SNAPSHOT_CHUNK_BYTES, error)) != 0)
        result = bytes < 0 ? (int)bytes : take(slice, (size_t)bytes, context, error);
    snapshot_finish(&file);
    free(slice);
    return result;
}
