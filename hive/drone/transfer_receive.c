/* Unpacks an archive into a hidden directory, verifies and syncs it, and then gives it its name. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/usage.h"
#include "drone/transfer.h"
#include "hive/file.h"
#include "hive/memory.h"
#include "tarball/extras.h"
#include "tarball/tar.h"

#define FLUSH_MS    20
#define FLUSH_BYTES (UINT64_C(32) * 1024 * 1024)

struct receipt {
    struct transfer *transfer;
    const char *files;
    struct hive_buffer part;
    bool has_label;
    struct inventory label;
    struct extras extras;
    /* The number of zero bytes at the end of what was received. */
    uint64_t zeros;
    /* The bytes received so far, and whether all files are written. The thread that flushes reads both. */
    _Atomic uint64_t bytes;
    atomic_bool is_written;
};

/* Returns -ENOSPC if the archive's label announces more data than the disk has room for, and otherwise 0.
 * Other services need this disk, so it is not filled in vain. */
static int check_room(const struct receipt *receipt, struct hive_error *error)
{
    char needed[HIVE_USAGE_TEXT_BYTES], left[HIVE_USAGE_TEXT_BYTES];
    struct statvfs disk;
    if (statvfs(receipt->files, &disk) < 0 || !disk.f_blocks)
        return 0;
    uint64_t free_bytes = (uint64_t)disk.f_bavail * disk.f_frsize;
    if (receipt->label.bytes <= free_bytes)
        return 0;
    hive_usage_format_bytes((int64_t)(receipt->label.bytes & INT64_MAX), needed);
    hive_usage_format_bytes((int64_t)free_bytes, left);
    return hive_error_set(error, -ENOSPC, "the data needs %s, but the disk of %s has only %s free", needed,
                          receipt->transfer->store->directory, left);
}

static int read_label(struct receipt *receipt, struct hive_error *error)
{
    int result = tar_read_label(receipt->part.data, receipt->part.size, &receipt->label, error);
    if (result == -ENOENT)
        return 0;
    if (!result)
        result = check_room(receipt, error);
    receipt->has_label = true;
    if (!result)
        transfer_announce(receipt->transfer, &receipt->label);
    return result;
}

static void count_zeros(struct receipt *receipt)
{
    size_t count = 0, size = receipt->part.size;
    while (count < size && count < TAR_EDGE_BYTES && receipt->part.data[size - count - 1] == 0)
        count++;
    receipt->zeros = count == size ? receipt->zeros + count : count;
}

/* Writes the current part to tar through the pipe `archive`, and collects the part's extras. Returns false if
 * tar has ended, or the transfer is cancelled. */
static bool write_part(struct receipt *receipt, int archive)
{
    extras_read(&receipt->extras, receipt->part.data, receipt->part.size);
    struct pollfd events[] = {{.fd = archive, .events = POLLOUT},
                              {.fd = receipt->transfer->cancel, .events = POLLIN}};
    for (size_t at = 0; at < receipt->part.size;) {
        poll(events, 2, -1);
        ssize_t bytes = write(archive, receipt->part.data + at, receipt->part.size - at);
        if (events[1].revents || (bytes < 0 && errno != EAGAIN))
            return false;
        at += bytes > 0 ? (size_t)bytes : 0;
    }
    return true;
}

static int next_part(struct receipt *receipt, struct hive_error *error)
{
    int result = transfer_next_part(receipt->transfer, &receipt->part, error);
    receipt->bytes += receipt->part.size;
    count_zeros(receipt);
    return result;
}

static int unpack(struct receipt *receipt, struct hive_error *error)
{
    struct tar tar;
    transfer_enter(receipt->transfer, TRANSFER_COPYING);
    int result = next_part(receipt, error);
    if (!result)
        result = read_label(receipt, error);
    receipt->extras.needs_owners = receipt->label.has_other_owners && geteuid() != 0;
    if (!result)
        result = tar_unpack(&tar, receipt->files, error);
    if (result)
        return result;
    while (!result && receipt->part.size && write_part(receipt, tar.archive))
        result = next_part(receipt, error);
    int ended = tar_end(&tar, receipt->transfer->cancel, result ? NULL : error);
    if (!result)
        result = ended;
    while (!result && receipt->part.size) /* tar need not read the padding */
        result = next_part(receipt, error);
    /* tar itself accepts an archive that was cut between two files. */
    if (!result && receipt->zeros < TAR_EDGE_BYTES)
        return hive_error_set(error, -EBADMSG, "the archive is incomplete: its end is missing");
    return result;
}

static int verify(const struct receipt *receipt, struct hive_error *error)
{
    struct inventory found;
    transfer_enter(receipt->transfer, TRANSFER_VERIFYING);
    if (!receipt->has_label)
        return 0;
    int result = inventory_take_of_copy(receipt->files, &receipt->transfer->progress, &found, error);
    if (!result && found.checksum != receipt->label.checksum)
        return hive_error_set(error, -EBADMSG,
                              "the files differ from their checksum: the archive is damaged, or this file "
                              "system cannot keep their names and modes");
    return result;
}

/* Runs as a thread, and syncs the file system after every FLUSH_BYTES that are received. So the disk works
 * during the copy, instead of all at once after it. The thread has its own descriptor, since each descriptor
 * reports an error only once. */
static void *flush_meanwhile(void *context)
{
    const struct receipt *receipt = context;
    int directory = open(receipt->files, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (directory < 0)
        return NULL;
    for (uint64_t flushed = 0; !receipt->is_written;) {
        if (receipt->bytes - flushed < FLUSH_BYTES) {
            poll(NULL, 0, FLUSH_MS);
            continue;
        }
        flushed = receipt->bytes;
        syncfs(directory);
    }
    close(directory);
    return NULL;
}

/* Unpacks the incoming archive into the empty folder `files`, verifies the files, and syncs them. */
static int fill(struct transfer *transfer, const char *files, struct hive_error *error)
{
    struct receipt receipt = {.transfer = transfer, .files = files};
    /* syncfs reports the errors of all writes since this call. */
    int directory = open(files, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (directory < 0)
        return hive_error_set(error, -errno, "cannot open %s: %s", files, strerror(errno));
    pthread_t flusher;
    bool is_flushing = pthread_create(&flusher, NULL, flush_meanwhile, &receipt) == 0;
    int result = unpack(&receipt, error);
    if (!result)
        result = verify(&receipt, error);
    if (!result)
        result = extras_apply(&receipt.extras, files, error);
    receipt.is_written = true;
    if (is_flushing)
        pthread_join(flusher, NULL);
    if (!result && syncfs(directory) < 0)
        result = hive_error_set(error, -errno, "cannot sync %s: %s", files, strerror(errno));
    extras_finish(&receipt.extras);
    hive_buffer_finish(&receipt.part);
    close(directory);
    return transfer->progress.is_cancelled ? -ECANCELED : result;
}

int transfer_receive(struct transfer *transfer, const char *directory, struct hive_error *error)
{
    const char *store = transfer->store->directory;
    char *hidden = hive_format("%s/" DATA_STORE_INCOMING "%s", store, transfer->status.id);
    char *files = hive_format("%s/files", hidden);
    char *named = hive_format("%s/%s", store, directory);
    int result = hive_file_make_directories(files, 0700, error);
    if (!result && chmod(files, DATA_STORE_UNDECIDED) < 0) /* this mode stays if the archive has no "./" */
        result = hive_error_set(error, -errno, "cannot change the mode of %s: %s", files, strerror(errno));
    if (!result)
        result = fill(transfer, files, error);
    if (!result && rename(hidden, named) < 0) /* it replaces no directory that has anything in it */
        result = hive_error_set(error, -errno, "cannot create %s: %s", named, strerror(errno));
    if (result)
        hive_file_remove_tree(hidden, NULL);
    else
        result = hive_file_sync_directory(store, error);
    free(named);
    free(files);
    free(hidden);
    return result;
}
