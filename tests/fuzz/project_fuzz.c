/* Fuzzes the listing and the index of a project, and the rules of .hiveignore. */
#include <assert.h>

#include "hive/memory.h"
#include "project/ignore.h"
#include "project/listing.h"
#include "project/pieces.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Each slash of a path must follow a folder that comes before. */
static void check_parents(const struct listing *listing, size_t number)
{
    const char *path = listing->entries[number].path;
    size_t slashes = 0, folders = 0;
    for (const char *at = path; *at; at++)
        slashes += *at == '/';
    for (const struct project_entry *other = listing->entries; other < listing->entries + number; other++) {
        assert(strcmp(other->path, path) != 0);
        folders += other->type == ENTRY_FOLDER && listing_is_below(path, other->path, strlen(other->path));
    }
    assert(folders == slashes);
}

static void try_listing(struct fsm_bytes bytes)
{
    struct listing listing = {0};
    struct hive_buffer again = {0};
    bool is_whole = listing_decode(&listing, bytes, bytes.size, NULL) == 0;
    for (size_t i = 0; i < listing.count; i++)
        check_parents(&listing, i);
    listing_check_limits(&listing, NULL);
    listing_encode(&listing, &again);
    assert(!is_whole || again.size == bytes.size);
    assert(!again.size || memcmp(again.data, bytes.data, again.size) == 0);
    hive_buffer_finish(&again);
    listing_finish(&listing);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct fsm_bytes bytes = {(const char *)data, size};
    struct ignore ignore = {0};
    char id[HIVE_DIGEST_BYTES], *text = hive_memdup(data, size);
    try_listing(bytes);
    hive_digest(data, size, id);
    if (pieces_check_index(bytes, id, NULL) == 0 && fsm_index_count(bytes))
        pieces_expand(bytes, 0, bytes, NULL, NULL);
    ignore_add(&ignore, text, size, 0);
    ignore_matches(&ignore, "a/a/b/a.c", size % 2, false);
    ignore_truncate(&ignore, 0);
    free(text);
    return 0;
}
