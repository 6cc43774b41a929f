/* Nothing is written outside the directory: the parent of each entry is a folder that was created here
 * (listing_decode), and no entry can replace or open one that exists. */
#include "project/unpack.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/param.h>
#include <unistd.h>

#include "hive/file.h"
#include "hive/memory.h"
#include "project/cache.h"

/* Reads the stream of a project, with one piece in memory. */
struct reader {
    const char *cache;
    struct hive_buffer index;
    char *piece;
    size_t next, at, size;
};

/* Reads the next 1 to `most` bytes of the stream, which must not be at its end. `bytes` points into the
 * current piece, and is valid until the next call. */
static int read_some(struct reader *reader, size_t most, struct fsm_bytes *bytes, struct hive_error *error)
{
    struct fsm_bytes index = pieces_view(&reader->index);
    if (reader->at == reader->size) {
        int result = cache_read_piece(reader->cache, index, reader->next, reader->piece, error);
        if (result)
            return result;
        reader->size = pieces_size(index, reader->next++);
        reader->at = 0;
    }
    *bytes = (struct fsm_bytes){reader->piece + reader->at, MIN(most, reader->size - reader->at)};
    reader->at += bytes->size;
    return 0;
}

static int begin_reading(struct reader *reader, const char *id, struct listing *listing,
                         struct hive_error *error)
{
    struct hive_buffer encoded = {0};
    int result = cache_read_index(reader->cache, id, &reader->index, error);
    if (result)
        return result;
    struct fsm_bytes index = pieces_view(&reader->index), bytes = {0};
    reader->piece = hive_malloc(PROJECT_PIECE_BYTES);
    while (!result && encoded.size < pieces_listing_bytes(index)) {
        result = read_some(reader, pieces_listing_bytes(index) - encoded.size, &bytes, error);
        if (!result)
            hive_buffer_append(&encoded, bytes.data, bytes.size);
    }
    if (!result)
        result = listing_decode(listing, pieces_view(&encoded), pieces_total_bytes(index), error);
    hive_buffer_finish(&encoded);
    return result;
}

static void end_reading(struct reader *reader)
{
    hive_buffer_finish(&reader->index);
    free(reader->piece);
}

int unpack_listing(const char *cache, const char *id, struct listing *listing, struct hive_error *error)
{
    struct reader reader = {.cache = cache};
    int result = begin_reading(&reader, id, listing, error);
    end_reading(&reader);
    return result;
}

static int fail(const char *path, int code, struct hive_error *error)
{
    return hive_error_set(error, -code, "%.200s: %s", path, strerror(code));
}

static int write_file(struct reader *reader, int top, const struct project_entry *entry,
                      struct hive_error *error)
{
    int file = openat(top, entry->path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600), result = 0;
    struct fsm_bytes bytes = {0};
    if (file < 0)
        return fail(entry->path, errno, error);
    for (size_t left = entry->size; left && !result; left -= bytes.size) {
        result = read_some(reader, left, &bytes, error);
        int written = result ? 0 : hive_file_write_all(file, bytes.data, bytes.size);
        if (written)
            result = fail(entry->path, -written, error);
    }
    if (close(file) < 0 && !result)
        result = fail(entry->path, errno, error);
    return result;
}

static int create(struct reader *reader, int top, const struct project_entry *entry, struct hive_error *error)
{
    if (entry->type == ENTRY_FILE)
        return write_file(reader, top, entry, error);
    int made = entry->type == ENTRY_LINK ? symlinkat(entry->target, top, entry->path)
                                         : mkdirat(top, entry->path, 0700);
    return made < 0 ? fail(entry->path, errno, error) : 0;
}

/* Gives an entry that was created below the directory `top` its final mode and owner. */
static int hand_over(const struct unpack *unpack, int top, const struct project_entry *entry,
                     struct hive_error *error)
{
    /* Programs such as MySQL ignore a file that everybody can write. */
    unsigned rights = entry->type == ENTRY_FOLDER ? 0700 : 0500;
    unsigned shared = unpack->is_for_anybody ? entry->mode & rights : 0;
    if (entry->type != ENTRY_LINK &&
        fchmodat(top, entry->path, entry->mode | shared >> 3 | shared >> 6, 0) < 0)
        return fail(entry->path, errno, error);
    if (unpack->has_owner && fchownat(top, entry->path, unpack->user, unpack->group, AT_SYMLINK_NOFOLLOW) < 0)
        return fail(entry->path, errno, error);
    return 0;
}

int unpack_project(const struct unpack *unpack, struct hive_error *error)
{
    struct reader reader = {.cache = unpack->cache};
    struct listing listing = {0};
    int top = open(unpack->directory, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (top < 0)
        return fail(unpack->directory, errno, error);
    int result = begin_reading(&reader, unpack->id, &listing, error);
    /* If the directory is left from an earlier run, the program's user could replace a new folder with a
     * link. */
    if (!result && unpack->has_owner && (fchown(top, geteuid(), getegid()) < 0 || fchmod(top, 0700) < 0))
        result = fail(unpack->directory, errno, error);
    for (size_t i = 0; i < listing.count && !result; i++)
        result = create(&reader, top, &listing.entries[i], error);
    assert(result || reader.at == reader.size);
    /* From the leaves up: a folder's mode may shut this process out, or let others in. */
    for (size_t i = listing.count; i-- > 0 && !result;)
        result = hand_over(unpack, top, &listing.entries[i], error);
    listing_finish(&listing);
    end_reading(&reader);
    close(top);
    return result;
}
