/* The checksum is a sum over entries, and that of a file a sum over blocks. So it depends neither on the
 * order in a directory, nor on where a file system makes holes. */
#include "tarball/inventory.h"

#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <inttypes.h>
#include <limits.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "hive/memory.h"
#include "hive/splitmix.h"
#include "store/crc32c.h"

#define BLOCK_BYTES ((size_t)4096)
#define READ_BYTES  (32 * BLOCK_BYTES)
#define LABEL       "hive-data 1 "
#define ANY_LABEL   "comment=hive-data "

struct walk {
    struct inventory *inventory;
    /* With NULL, a file's size and time stand for its contents. */
    struct inventory_progress *progress;
    char *buffer;
    size_t root_bytes;
    bool may_open;
};

/* Adds the checksums of the blocks in `data`, which lies at `offset` of its file, to `*sum`. Blocks of zeros
 * are skipped. Returns the size of the other blocks. */
static uint64_t add_blocks(const char *data, size_t bytes, uint64_t offset, uint64_t *sum)
{
    static const char zeros[BLOCK_BYTES];
    uint64_t counted = 0;
    for (size_t at = 0; at < bytes; at += BLOCK_BYTES) {
        size_t size = MIN(BLOCK_BYTES, bytes - at);
        if (memcmp(data + at, zeros, size) == 0)
            continue;
        *sum += hive_mix_number(offset + at, crc32c(0, data + at, size));
        counted += size;
    }
    return counted;
}

static int add_contents(const struct walk *walk, int file, const struct stat *status, uint64_t *sum)
{
    for (off_t offset = 0; offset < status->st_size;) {
        if (walk->progress->is_cancelled)
            return -ECANCELED;
        offset = lseek(file, offset, SEEK_DATA);
        if (offset < 0)
            return errno == ENXIO ? 0 : -errno;
        offset -= offset % (off_t)BLOCK_BYTES;
        ssize_t bytes = TEMP_FAILURE_RETRY(pread(file, walk->buffer, READ_BYTES, offset));
        if (bytes < 0)
            return -errno;
        if (bytes != MIN((off_t)READ_BYTES, status->st_size - offset))
            return -EBUSY; /* the file's size has changed */
        uint64_t counted = add_blocks(walk->buffer, (size_t)bytes, (uint64_t)offset, sum);
        walk->inventory->bytes += counted / MAX(status->st_nlink, 1);
        walk->progress->bytes = walk->inventory->bytes;
        offset += bytes;
    }
    return 0;
}

static int sum_entry(const struct walk *walk, const FTSENT *entry, uint64_t *sum)
{
    if (S_ISLNK(entry->fts_statp->st_mode)) {
        ssize_t bytes = readlink(entry->fts_path, walk->buffer, PATH_MAX);
        if (bytes < 0)
            return -errno;
        *sum = crc32c(0, walk->buffer, (size_t)bytes);
    }
    if (!S_ISREG(entry->fts_statp->st_mode))
        return 0;
    if (!walk->progress) {
        *sum = hive_mix_number(entry->fts_statp->st_size, entry->fts_statp->st_mtime);
        return 0;
    }
    int file = open(entry->fts_path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (file < 0)
        return -errno;
    *sum = (uint64_t)entry->fts_statp->st_size;
    int result = add_contents(walk, file, entry->fts_statp, sum);
    close(file);
    return result;
}

static int add_entry(const struct walk *walk, const FTSENT *entry)
{
    struct inventory *inventory = walk->inventory;
    const struct stat *status = entry->fts_statp;
    if (entry->fts_info == FTS_DNR || entry->fts_info == FTS_ERR || entry->fts_info == FTS_NS)
        return -entry->fts_errno;
    mode_t needed = S_ISDIR(status->st_mode) ? S_IRUSR | S_IXUSR : S_IRUSR;
    bool is_closed = walk->may_open && (status->st_mode & needed) != needed;
    if (entry->fts_info == FTS_DP || S_ISSOCK(status->st_mode))
        return is_closed && chmod(entry->fts_path, status->st_mode & ALLPERMS) < 0 ? -errno : 0;
    uint64_t name = crc32c(0, entry->fts_path + walk->root_bytes, entry->fts_pathlen - walk->root_bytes);
    uint64_t sum = 0, changed = hive_mix_number(status->st_ctim.tv_sec, status->st_ctim.tv_nsec);
    if (is_closed && chmod(entry->fts_path, (status->st_mode & ALLPERMS) | needed) < 0)
        return -errno;
    int result = sum_entry(walk, entry, &sum);
    if (is_closed && entry->fts_info != FTS_D && chmod(entry->fts_path, status->st_mode & ALLPERMS) < 0)
        return -errno;
    inventory->checksum += hive_mix_number(hive_mix_number(name, status->st_mode), sum);
    inventory->stamp += hive_mix_number(name, changed + (uint64_t)status->st_size);
    inventory->has_other_owners |= status->st_uid != geteuid() || status->st_gid != getegid();
    return result;
}

static int take(const char *root, bool may_open, struct inventory_progress *progress,
                struct inventory *inventory, struct hive_error *error)
{
    char *roots[] = {hive_strdup(root), NULL};
    const struct walk walk = {inventory, progress, hive_malloc(READ_BYTES), strlen(root), may_open};
    const FTSENT *entry = NULL;
    *inventory = (struct inventory){0};
    FTS *tree = fts_open(roots, FTS_PHYSICAL | FTS_COMFOLLOW | FTS_NOCHDIR, NULL);
    int result = 0;
    while (tree && !result && (entry = fts_read(tree)))
        result = add_entry(&walk, entry);
    if (!entry)
        result = -errno; /* 0 at the end */
    if (result)
        hive_error_set(error, result, "cannot read %s: %s", entry ? entry->fts_path : root,
                       strerror(-result));
    if (tree)
        fts_close(tree);
    free(walk.buffer);
    free(roots[0]);
    return result;
}

int inventory_take(const char *root, struct inventory_progress *progress, struct inventory *inventory,
                   struct hive_error *error)
{
    return take(root, false, progress, inventory, error);
}

int inventory_take_of_copy(const char *root, struct inventory_progress *progress, struct inventory *inventory,
                           struct hive_error *error)
{
    return take(root, geteuid() != 0, progress, inventory, error);
}

int inventory_check_unchanged(const char *root, const struct inventory *inventory, struct hive_error *error)
{
    struct inventory now;
    int result = inventory_take(root, NULL, &now, error);
    if (!result && now.stamp != inventory->stamp)
        return hive_error_set(error, -ESTALE, "a program has changed %s during the copy", root);
    return result;
}

int inventory_compare(const char *root, const char *copy, struct inventory_progress *progress,
                      struct hive_error *error)
{
    struct inventory first, second;
    int result = inventory_take(root, progress, &first, error);
    if (!result)
        result = inventory_take(copy, progress, &second, error);
    if (!result && first.checksum != second.checksum)
        return hive_error_set(error, -ESTALE, "the files differ");
    return result;
}

void inventory_format_label(const struct inventory *inventory, char label[INVENTORY_LABEL_BYTES])
{
    snprintf(label, INVENTORY_LABEL_BYTES, LABEL "%016" PRIx64 " %" PRIu64 " %d", inventory->checksum,
             inventory->bytes, inventory->has_other_owners);
}

int inventory_find_label(const void *data, size_t bytes, struct inventory *inventory)
{
    char found[INVENTORY_LABEL_BYTES] = "", expected[INVENTORY_LABEL_BYTES], *rest;
    const char *start = memmem(data, bytes, LABEL, strlen(LABEL));
    *inventory = (struct inventory){0};
    if (!start)
        return memmem(data, bytes, ANY_LABEL, strlen(ANY_LABEL)) ? -EINVAL : -ENOENT;
    memcpy(found, start, MIN(sizeof found - 1, bytes - (size_t)(start - (const char *)data)));
    found[strcspn(found, "\n")] = '\0';
    inventory->checksum = strtoull(found + strlen(LABEL), &rest, 16);
    inventory->bytes = strtoull(rest, &rest, 10);
    inventory->has_other_owners = strcmp(rest, " 1") == 0;
    inventory_format_label(inventory, expected);
    return strcmp(found, expected) == 0 ? 0 : -EINVAL;
}
