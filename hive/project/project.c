/* Turns a listing of local files into a stream and its index. */
#include "project/project.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "hive/memory.h"

/* Reads the local file of an entry into `place`, and fails if the file no longer has the listed size. `place`
 * must have room for one more byte, which shows whether the file has grown. */
static int read_content(const struct project_entry *entry, char *place, struct hive_error *error)
{
    int file = open(entry->source, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    size_t used = 0;
    ssize_t bytes = -1;
    while (file >= 0 && (bytes = read(file, place + used, entry->size + 1 - used)) > 0)
        used += (size_t)bytes;
    int code = errno;
    if (file >= 0)
        close(file);
    if (bytes < 0)
        return hive_error_set(error, -code, "cannot read %s: %s", entry->source, strerror(code));
    if (used != entry->size)
        return hive_error_set(error, -EAGAIN,
                              "%s changed while it was read: try again, or name it in .hiveignore",
                              entry->source);
    return 0;
}

static int read_contents(struct project *project, size_t at, const char *old_stream, struct hive_error *error)
{
    for (size_t i = 0; i < project->listing.count; i++) {
        struct project_entry *entry = &project->listing.entries[i];
        if (entry->type != ENTRY_FILE)
            continue;
        int result = entry->source ? read_content(entry, project->stream + at, error) : 0;
        if (result)
            return result;
        if (!entry->source)
            memcpy(project->stream + at, old_stream + entry->offset, entry->size);
        pieces_hash(project->stream + at, entry->size, entry->hash);
        at += entry->size;
    }
    return 0;
}

int project_build(struct project *project, const char *old_stream, struct hive_error *error)
{
    struct hive_buffer listing = {0};
    hive_buffer_append_text(&listing, "");
    listing_encode(&project->listing, &listing); /* only for its size, which does not depend on hashes */
    size_t bytes = listing.size + listing_content_bytes(&project->listing);
    project->stream = hive_malloc(bytes + 1);
    int result = listing.size <= PROJECT_LISTING_BYTES
                     ? read_contents(project, listing.size, old_stream, error)
                     : hive_error_set(error, -EFBIG, "the paths of a project can have at most %d MiB in all",
                                      PROJECT_LISTING_BYTES >> 20);
    if (!result) {
        hive_buffer_clear(&listing);
        listing_encode(&project->listing, &listing);
        memcpy(project->stream, listing.data, listing.size);
        pieces_cut((struct fsm_bytes){project->stream, bytes}, listing.size, &project->index);
        hive_digest(project->index.data, project->index.size, project->id);
        project_locate_pieces(project);
    }
    hive_buffer_finish(&listing);
    return result;
}

/* Returns true if the project would have this id with `listing` in place of its own listing. The pieces with
 * the contents of files do not depend on the listing, so only the listing is cut again. */
static bool has_id_with(const struct project *project, const struct listing *listing, const char *id)
{
    struct hive_buffer encoded = {0}, index = {0};
    char digest[HIVE_DIGEST_BYTES];
    size_t first = 0;
    listing_encode(listing, &encoded);
    pieces_cut(pieces_view(&encoded), encoded.size, &index);
    while (project->offsets[first] < encoded.size)
        first++;
    size_t at = PROJECT_INDEX_HEAD_BYTES + first * PROJECT_INDEX_ROW_BYTES;
    hive_buffer_append(&index, project->index.data + at, project->index.size - at);
    hive_digest(index.data, index.size, digest);
    hive_buffer_finish(&index);
    hive_buffer_finish(&encoded);
    return strcmp(digest, id) == 0;
}

bool project_differs_by_umask(const struct project *project, const char *id)
{
    static const unsigned masks[] = {022, 002, 077, 027, 007, 0};
    enum { KEEPS_PRIVATE = 1, KEEPS_PARENTS = 2, VARIANTS = 4 };
    struct listing trial = project->listing;
    trial.entries = hive_calloc(trial.count + 1, sizeof *trial.entries);
    bool is_found = false;
    for (size_t turn = 0; turn < VARIANTS * sizeof masks / sizeof *masks && !is_found; turn++) {
        for (size_t i = 0; i < trial.count; i++) {
            struct project_entry *entry = &trial.entries[i];
            *entry = project->listing.entries[i];
            /* A private key may have the same mode under every umask, and implied parents always do. */
            bool is_kept = entry->type == ENTRY_LINK || (turn & KEEPS_PRIVATE && !(entry->mode & 077)) ||
                           (turn & KEEPS_PARENTS && !entry->rank);
            if (!is_kept)
                entry->mode = (entry->mode >> 6) * 0111 & ~masks[turn / VARIANTS];
        }
        is_found = has_id_with(project, &trial, id);
    }
    free(trial.entries);
    return is_found;
}

void project_locate_pieces(struct project *project)
{
    struct fsm_bytes index = pieces_view(&project->index);
    project->count = fsm_index_count(index);
    project->offsets = hive_calloc(project->count + 1, sizeof *project->offsets);
    for (size_t i = 0; i < project->count; i++)
        project->offsets[i + 1] = project->offsets[i] + pieces_size(index, i);
}

void project_finish(struct project *project)
{
    listing_finish(&project->listing);
    hive_buffer_finish(&project->index);
    free(project->stream);
    free(project->offsets);
    *project = (struct project){0};
}
