/* Creates a queen's directory from a backup. The file `restoring` is created first and removed last, and the
 * identity is written just before that. So no queen starts on a directory that a crash left incomplete, and
 * the command can be repeated.
 *
 * The log of the new cluster begins far above the index of the backup, at an index taken from the clock. The
 * original cluster continued after the backup, and clients know its watch ids, ETags and task numbers. If
 * indexes were used twice, those would seem to belong to the new cluster. This way each is either in the
 * backup, with the same meaning, or in the gap: too old for a watch, and never equal to a condition. A fixed
 * step is not enough, as the same backup may be restored again after the new cluster was lost, too. */
#include "store/restore.h"

#include <errno.h>
#include <inttypes.h>

#include "hive/clock.h"
#include "hive/memory.h"
#include "store/directory.h"
#include "store/identity.h"
#include "store/snapshot_file.h"
#include "store/store.h"

#define SEGMENT_BYTES ((size_t)1024 * 1024)
#define COPY_BYTES    ((size_t)256 * 1024)

/* No cluster writes more entries than this on average (ten times the highest measured rate). Such indexes
 * have 15 digits, which JSON libraries that only have doubles print exactly. */
#define ENTRIES_PER_MS 250
/* The clock is not used if it is before 2001, or if the index would have more than 15 digits. */
#define CLOCK_MIN_MS ((int64_t)1000 * 1000 * 1000 * 1000)
#define CLOCK_MAX_MS ((int64_t)4 * CLOCK_MIN_MS)
#define STEP         ((raft_index)1000 * 1000 * 1000 * 1000)

/* Checks that the directory is empty, and removes the files of an interrupted attempt. */
static int clear(const struct disk *disk, const char *directory, struct hive_error *error)
{
    static const enum directory_kind own[] = {DIRECTORY_BOOTSTRAP, DIRECTORY_SEGMENT, DIRECTORY_SNAPSHOT,
                                              DIRECTORY_LOG_END, DIRECTORY_TEMPORARY};
    struct directory_listing listing;
    size_t identities, tries;
    int result = directory_read(disk, directory, &listing, error);
    directory_find(&listing, DIRECTORY_IDENTITY, &identities);
    directory_find(&listing, DIRECTORY_RESTORING, &tries);
    bool is_own = tries && !identities;
    for (size_t i = 0; i < listing.count && result == 0; i++) {
        const struct directory_file *file = &listing.files[i];
        bool is_fine = file->kind == DIRECTORY_LOCK ||
                       strcmp(file->name, DIRECTORY_RESTORING_NAME ".tmp") == 0 ||
                       strcmp(file->name, "tls") == 0 ||      /* certificates: node/identity.h */
                       strcmp(file->name, "lost+found") == 0; /* the directory is a disk of its own */
        if (is_own && file->kind != DIRECTORY_OTHER && file->kind != DIRECTORY_INCOMING)
            is_fine = true;
        if (!is_fine)
            result = hive_error_set(error, -EEXIST,
                                    "there is already a file '%s' in %s: restore into an empty directory",
                                    file->name, directory);
    }
    for (size_t i = 0; i < sizeof own / sizeof own[0] && result == 0 && is_own; i++)
        directory_remove(&listing, disk, directory, own[i]);
    directory_finish(&listing);
    return result;
}

/* The first index of the new cluster's log. */
static raft_index first_index(raft_index backup, int64_t unix_ms)
{
    if (unix_ms < CLOCK_MIN_MS || unix_ms >= CLOCK_MAX_MS || (raft_index)unix_ms * ENTRIES_PER_MS <= backup)
        return backup + STEP;
    return (raft_index)unix_ms * ENTRIES_PER_MS;
}

/* Copies the backup, with the new cluster's only member. */
static int copy(struct store *store, const char *path, const struct raft_snapshot *snapshot,
                struct hive_error *error)
{
    struct snapshot_file from;
    struct store_snapshot_writer *writer = NULL;
    uint8_t *bytes = hive_malloc(COPY_BYTES);
    ssize_t got = snapshot_open(store->disk, path, &from, error);
    if (got == 0)
        got = store_snapshot_begin(store, snapshot, &writer, error);
    while (got == 0 && (got = snapshot_read(&from, bytes, COPY_BYTES, error)) > 0)
        got = store_snapshot_append(writer, bytes, (size_t)got, error);
    if (got == 0 && !from.is_at_end)
        got = hive_error_set(error, -EBADMSG, "%s has changed in the meantime", path);
    if (got == 0)
        got = store_snapshot_commit(writer, error);
    else
        store_snapshot_abort(writer);
    snapshot_finish(&from);
    free(bytes);
    return (int)got;
}

/* Creates a log that begins after the snapshot. */
static int begin_log(struct store *store, const struct raft_snapshot *snapshot, struct hive_error *error)
{
    struct hive_buffer batch = {0};
    store_encode_install(&batch, snapshot->index, snapshot->term);
    store_encode_hard_state(&batch, snapshot->term, 0);
    int result =
        log_end_open(store->disk, store->directory, store->id, &(struct log_end){0}, &store->end_file, error);
    if (result == 0)
        result =
            segment_create(store->disk, store->directory, store->id, 1, SEGMENT_BYTES, &store->active, error);
    if (result == 0)
        result = store_write(store, batch.data, batch.size, error);
    if (result == 0)
        result = store_settle(store, error);
    hive_buffer_finish(&batch);
    return result;
}

/* Called once the directory is locked and empty. */
static int fill(struct store *store, const char *path, struct raft_snapshot *snapshot, const char *address,
                struct hive_error *error)
{
    const struct disk *disk = store->disk;
    const char *directory = store->directory;
    struct raft_configuration *members = &snapshot->configuration;
    store->id = identity_draw(disk);
    *members = (struct raft_configuration){.format = members->format, .count = 1};
    members->members[0] = (struct raft_member){.id = store->id, .kind = RAFT_MEMBER_VOTER};
    memcpy(members->members[0].address, address, strlen(address) + 1);
    int result = disk_put_file(disk, directory, DIRECTORY_RESTORING_NAME, NULL, 0, error);
    if (result == 0)
        result = bootstrap_write(disk, directory, members, error);
    members->index = snapshot->index;
    if (result == 0)
        result = copy(store, path, snapshot, error);
    if (result == 0)
        result = begin_log(store, snapshot, error);
    if (result == 0)
        result = identity_write(disk, directory, store->id, error);
    if (result == 0) {
        char *mark = hive_format("%s/" DIRECTORY_RESTORING_NAME, directory);
        disk->remove(disk, mark); /* otherwise the queen removes it when it starts */
        free(mark);
    }
    return result;
}

int restore_run(const struct disk *disk, const char *directory, const char *path, const char *address,
                unsigned format, int64_t unix_ms, struct hive_error *error)
{
    if (!*address || strlen(address) >= HIVE_ADDRESS_BYTES)
        return hive_error_set(error, -EINVAL, "\"%s\" is not an address of a queen", address);
    struct raft_snapshot *snapshot = hive_calloc(1, sizeof *snapshot);
    struct store store = {.disk = disk,
                          .directory = hive_strdup(directory),
                          .segment_bytes = SEGMENT_BYTES,
                          .lock = -1,
                          .end_file = LOG_END_CLOSED,
                          .active = SEGMENT_NONE,
                          .spare = SEGMENT_NONE,
                          .offset = WAL_HEADER_BYTES,
                          .first_sequence = 1};
    char *lock = hive_format("%s/" DIRECTORY_LOCK_NAME, directory);
    pthread_mutex_init(&store.mutex, NULL);
    int result = snapshot_verify(disk, path, snapshot, error);
    if (result == 0)
        result = disk->make_directories(disk, directory, error);
    if (result == 0)
        result = store.lock = disk->lock(disk, lock, error);
    if (result >= 0)
        result = clear(disk, directory, error);
    snapshot->index = first_index(snapshot->index, unix_ms);
    snapshot->configuration.format = format;
    if (result == 0)
        result = fill(&store, path, snapshot, address, error);
    segment_close(disk, &store.active);
    log_end_close(disk, &store.end_file);
    retained_finish(&store);
    if (store.lock >= 0)
        disk->close(disk, store.lock);
    pthread_mutex_destroy(&store.mutex);
    free(store.closed);
    free(store.directory);
    free(lock);
    free(snapshot);
    return result;
}

int store_restore(const char *directory, const char *path, const char *address, unsigned format,
                  struct hive_error *error)
{
    return restore_run(&disk_system, directory, path, address, format, hive_clock_unix_ms(), error);
}
