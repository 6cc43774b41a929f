/* Cuts the stream of a project into pieces, packs and verifies pieces, and reads indexes. project.h explains
 * these terms, and state/projects.h has the format of an index. Thread-safe. */
#ifndef PROJECT_PIECES_H
#define PROJECT_PIECES_H

#include "hive/signature.h"
#include "state/projects.h"

/* Computes the SHA-256 of the data. */
void pieces_hash(const void *data, size_t bytes, uint8_t hash[PROJECT_HASH_BYTES]);

/* True if the text has the form of a project's id. */
bool pieces_is_id(const char *text);

/* Cuts a stream into pieces, and appends the index of these pieces to `index`. There is always a cut after
 * the first `listing_bytes` bytes, so no piece mixes the listing with contents of files. */
void pieces_cut(struct fsm_bytes stream, size_t listing_bytes, struct hive_buffer *index);

/* Checks that `index` is the index of project `id`, and is valid and within the limits. Returns 0 or
 * -EBADMSG. The functions below need an index that has passed this check. */
int pieces_check_index(struct fsm_bytes index, const char *id, struct hive_error *error);

size_t pieces_listing_bytes(struct fsm_bytes index);
size_t pieces_size(struct fsm_bytes index, size_t number);
size_t pieces_total_bytes(struct fsm_bytes index);

/* Writes the hash of piece `number` to `name`, in hexadecimal. */
void pieces_name(struct fsm_bytes index, size_t number, char name[HIVE_DIGEST_BYTES]);

/* Clears flags in `is_wanted`, which has one for each piece of the index, so that only one of the wanted
 * pieces with the same hash stays wanted. */
void pieces_drop_repeats(struct fsm_bytes index, bool *is_wanted);

/* Compresses the bytes of a piece, and appends the result to `packed`. */
void pieces_pack(const void *data, size_t bytes, struct hive_buffer *packed);

/* Decompresses and verifies piece `number`, and writes its pieces_size() bytes to `data` unless that is NULL.
 * Returns 0, or -EBADMSG if `packed` is not the piece that the index names. */
int pieces_expand(struct fsm_bytes index, size_t number, struct fsm_bytes packed, void *data,
                  struct hive_error *error);

static inline struct fsm_bytes pieces_view(const struct hive_buffer *buffer)
{
    return (struct fsm_bytes){buffer->data, buffer->size};
}

#endif
