/* Builds, checks, encodes and decodes the listing of a project. */
#include "project/listing.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>

#include "base/array.h"
#include "hive/bytes.h"
#include "hive/memory.h"

enum { HEAD_BYTES = 3, FILE_BYTES = 4 + PROJECT_HASH_BYTES, NAMED_PARTS = 3 };

static void finish_entry(struct project_entry *entry)
{
    free(entry->path);
    free(entry->target);
    free(entry->source);
}

void listing_finish(struct listing *listing)
{
    for (size_t i = 0; i < listing->count; i++)
        finish_entry(&listing->entries[i]);
    free(listing->entries);
    *listing = (struct listing){0};
}

void listing_add(struct listing *listing, struct project_entry entry)
{
    ARRAY_RESERVE(listing->entries, listing->count, listing->capacity);
    entry.rank = ++listing->additions;
    listing->entries[listing->count++] = entry;
}

void listing_add_parents(struct listing *listing, const char *path)
{
    for (const char *slash = strchr(path, '/'); slash; slash = strchr(slash + 1, '/')) {
        char *parent = hive_memdup(path, (size_t)(slash - path));
        listing_add(listing, (struct project_entry){.type = ENTRY_FOLDER, .mode = 0755, .path = parent});
        listing->entries[listing->count - 1].rank = 0;
    }
}

uint64_t listing_content_bytes(const struct listing *listing)
{
    uint64_t bytes = 0;
    for (size_t i = 0; i < listing->count; i++)
        bytes += listing->entries[i].size;
    return bytes;
}

/* ---- paths ---- */

static int weight_of(char byte)
{
    return byte == '/' ? 1 : 2 * (unsigned char)byte;
}

int listing_compare(const char *a, const char *b)
{
    size_t at = 0;
    while (a[at] && a[at] == b[at])
        at++;
    return weight_of(a[at]) - weight_of(b[at]);
}

bool listing_is_path(const char *path)
{
    if (strlen(path) >= PATH_MAX)
        return false;
    for (;;) {
        size_t bytes = strcspn(path, "/");
        if (bytes > NAME_MAX || (bytes <= 2 && strspn(path, ".") == bytes))
            return false;
        if (!path[bytes])
            return true;
        path += bytes + 1;
    }
}

bool listing_is_below(const char *path, const char *folder, size_t bytes)
{
    return strncmp(path, folder, bytes) == 0 && path[bytes] == '/';
}

static int compare_entries(const void *first, const void *second)
{
    const struct project_entry *a = first, *b = second;
    int order = listing_compare(a->path, b->path);
    return order ? order : (a->rank > b->rank) - (a->rank < b->rank);
}

int listing_settle(struct listing *listing, struct hive_error *error)
{
    struct project_entry *entries = listing->entries;
    size_t kept = 0;
    int result = 0;
    if (listing->count)
        qsort(entries, listing->count, sizeof *entries, compare_entries);
    for (size_t i = 0; i < listing->count; i++) {
        if (i + 1 == listing->count || strcmp(entries[i].path, entries[i + 1].path) != 0) {
            entries[kept++] = entries[i];
            continue;
        }
        if ((entries[i].type == ENTRY_FOLDER) != (entries[i + 1].type == ENTRY_FOLDER))
            result = hive_error_set(error, -EINVAL, "a task cannot have both a file and a folder \"%.200s\"",
                                    entries[i].path);
        finish_entry(&entries[i]);
    }
    listing->count = kept;
    return result;
}

size_t listing_skip(const struct listing *listing, size_t number)
{
    const char *path = listing->entries[number++].path;
    while (number < listing->count && listing_is_below(listing->entries[number].path, path, strlen(path)))
        number++;
    return number;
}

bool listing_remove(struct listing *listing, const char *path)
{
    size_t first = 0;
    while (first < listing->count && strcmp(listing->entries[first].path, path) != 0)
        first++;
    if (first == listing->count)
        return false;
    size_t end = listing_skip(listing, first);
    for (size_t i = first; i < end; i++)
        finish_entry(&listing->entries[i]);
    memmove(listing->entries + first, listing->entries + end,
            (listing->count - end) * sizeof *listing->entries);
    listing->count -= end - first;
    return true;
}

/* ---- limits ---- */

/* The entries of a listing from `first` up to `end`, with the number and total size of their files. */
struct part {
    size_t first, end, files;
    uint64_t bytes;
};

static void extend(struct part *part, const struct listing *listing)
{
    const struct project_entry *entry = &listing->entries[part->end++];
    part->files += entry->type != ENTRY_FOLDER;
    part->bytes += entry->size;
}

/* Returns the range that consists of entry `first` and all entries below it. */
static struct part part_at(const struct listing *listing, size_t first)
{
    struct part part = {.first = first, .end = first};
    for (size_t end = listing_skip(listing, first); part.end < end;)
        extend(&part, listing);
    return part;
}

static void append_size(struct hive_buffer *text, struct part part)
{
    uint64_t tenths = (part.bytes * 10 + (1 << 20) - 1) >> 20; /* rounded up, to stay above the limit */
    hive_buffer_format(text, "%" PRIu64 ".%" PRIu64 " MiB in %zu file%s", tenths / 10, tenths % 10,
                       part.files, part.files == 1 ? "" : "s");
}

static bool is_larger(struct part a, struct part b, bool by_bytes)
{
    return by_bytes ? a.bytes > b.bytes : a.end - a.first > b.end - b.first;
}

/* Appends the names and sizes of the largest top-level entries, by bytes or else by number of entries. */
static void append_largest(struct hive_buffer *text, const struct listing *listing, bool by_bytes)
{
    struct part largest[NAMED_PARTS] = {{0}};
    size_t at = 0;
    while (at + 1 < listing->count && listing_skip(listing, at) == listing->count)
        at++; /* skips a folder that contains everything, since naming it would not help */
    while (at < listing->count) {
        struct part part = part_at(listing, at);
        at = part.end;
        for (size_t i = 0; i < NAMED_PARTS; i++)
            if (is_larger(part, largest[i], by_bytes)) {
                struct part displaced = largest[i];
                largest[i] = part;
                part = displaced;
            }
    }
    for (size_t i = 0; i < NAMED_PARTS && largest[i].end; i++) {
        hive_buffer_format(text, "%s%.50s (", i ? ", " : "", listing->entries[largest[i].first].path);
        append_size(text, largest[i]);
        hive_buffer_append_text(text, ")");
    }
}

int listing_check_limits(const struct listing *listing, struct hive_error *error)
{
    struct part all = {0};
    struct hive_buffer text = {0};
    while (all.end < listing->count)
        extend(&all, listing);
    size_t folders = listing->count - all.files;
    if (all.bytes > PROJECT_BYTES || all.files > PROJECT_FILES) {
        append_size(&text, all);
        hive_buffer_format(&text, ", and the limit is %d MiB in %d files", PROJECT_BYTES >> 20,
                           PROJECT_FILES);
    } else if (folders > PROJECT_FILES) {
        hive_buffer_format(&text, "%zu folders, and the limit is %d", folders, PROJECT_FILES);
    } else {
        return 0;
    }
    hive_buffer_append_text(&text, ". A file .hiveignore leaves parts out; the largest: ");
    append_largest(&text, listing, all.bytes > PROJECT_BYTES);
    hive_error_set(error, -EFBIG, "the project has %s", text.data);
    hive_buffer_finish(&text);
    return -EFBIG;
}

/* ---- bytes ---- */

void listing_encode(const struct listing *listing, struct hive_buffer *bytes)
{
    for (size_t i = 0; i < listing->count; i++) {
        const struct project_entry *entry = &listing->entries[i];
        uint8_t head[HEAD_BYTES] = {(uint8_t)entry->type}, file[FILE_BYTES];
        put_u16(head + 1, (uint16_t)entry->mode);
        hive_buffer_append(bytes, head, sizeof head);
        hive_buffer_append(bytes, entry->path, strlen(entry->path) + 1);
        if (entry->type == ENTRY_LINK) {
            hive_buffer_append(bytes, entry->target, strlen(entry->target) + 1);
        } else if (entry->type == ENTRY_FILE) {
            memcpy(put_u32(file, (uint32_t)entry->size), entry->hash, sizeof entry->hash);
            hive_buffer_append(bytes, file, sizeof file);
        }
    }
}

/* Consumes `bytes` bytes of `rest` and returns their address. Returns NULL if fewer bytes are left. */
static const void *take(struct fsm_bytes *rest, size_t bytes)
{
    if (bytes > rest->size)
        return NULL;
    rest->data += bytes;
    rest->size -= bytes;
    return rest->data - bytes;
}

static char *take_text(struct fsm_bytes *rest)
{
    return hive_strdup(take(rest, strnlen(rest->data, rest->size) + 1));
}

static bool take_entry(struct fsm_bytes *rest, struct project_entry *entry)
{
    const uint8_t *head = take(rest, HEAD_BYTES);
    if (!head)
        return false;
    entry->type = head[0];
    entry->mode = get_u16(head + 1);
    entry->path = take_text(rest);
    if (!entry->path || !listing_is_path(entry->path) || entry->mode > 0777)
        return false;
    if (entry->type == ENTRY_LINK) {
        entry->target = take_text(rest);
        return entry->target != NULL;
    }
    if (entry->type != ENTRY_FILE)
        return entry->type == ENTRY_FOLDER;
    const uint8_t *file = take(rest, FILE_BYTES);
    if (!file)
        return false;
    entry->size = get_u32(file);
    memcpy(entry->hash, file + 4, sizeof entry->hash);
    return true;
}

/* Returns true if an entry with this path may be the next one of the listing. The path must sort after the
 * last entry, and its parent must be that entry or one of the folders above it. */
static bool may_follow(const struct listing *listing, const char *path)
{
    const char *slash = strrchr(path, '/');
    if (!listing->count)
        return !slash;
    const struct project_entry *last = &listing->entries[listing->count - 1];
    if (listing_compare(last->path, path) >= 0)
        return false;
    if (!slash)
        return true;
    size_t bytes = (size_t)(slash - path);
    bool is_parent = strlen(last->path) == bytes && listing_is_below(path, last->path, bytes);
    return is_parent ? last->type == ENTRY_FOLDER : listing_is_below(last->path, path, bytes);
}

int listing_decode(struct listing *listing, struct fsm_bytes encoded, size_t stream_bytes,
                   struct hive_error *error)
{
    struct fsm_bytes rest = encoded;
    for (size_t offset = encoded.size; rest.size && listing->count <= (size_t)2 * PROJECT_FILES;) {
        struct project_entry entry = {.offset = offset};
        if (!take_entry(&rest, &entry) || !may_follow(listing, entry.path)) {
            finish_entry(&entry);
            return hive_error_set(error, -EBADMSG, "entry %zu of the project's listing is not valid",
                                  listing->count + 1);
        }
        offset += entry.size;
        listing_add(listing, entry);
    }
    if (encoded.size + listing_content_bytes(listing) != stream_bytes)
        return hive_error_set(error, -EBADMSG, "the project's listing does not match its index");
    return listing_check_limits(listing, error) ? -EBADMSG : 0;
}
