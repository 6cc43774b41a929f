/* The stream of a project is its listing (listing.h), followed by the contents of its files in that order. It
 * is cut into pieces, at places that depend on the bytes there, so a change leaves the other pieces as they
 * are. A piece is named by the SHA-256 of its bytes, and stored and sent packed: as a Zstandard frame. So
 * names do not depend on the version of the compressor. state/projects.h has the format of the index.
 * Thread-safe. */
#ifndef PROJECT_PIECES_H
#define PROJECT_PIECES_H

#include "hive/signature.h"
#include "state/projects.h"

void pieces_hash(const void *data, size_t bytes, uint8_t hash[PROJECT_HASH_BYTES]);

/* True if the text has the form of a project's id. */
bool pieces_is_id(const char *text);

/* Appends the index of a stream. The listing ends with a piece. */
void pieces_cut(struct fsm_bytes stream, size_t listing_bytes, struct hive_buffer *index);

/* 0 if this is the index of project `id`, and is within the limits; else -EBADMSG. The functions below need
 * an index that has passed. */
int pieces_check_index(struct fsm_bytes index, const char *id, struct hive_error *error);

size_t pieces_listing_bytes(struct fsm_bytes index);
size_t pieces_size(struct fsm_bytes index, size_t number);
size_t pieces_total_bytes(struct fsm_bytes index);

/* The hash of a piece in hexadecimal. */
void pieces_name(struct fsm_bytes index, size_t number, char name[HIVE_DIGEST_BYTES]);

/* Of the wanted pieces with the same hash, only one stays wanted. */
void pieces_drop_repeats(struct fsm_bytes index, bool *is_wanted);

/* Appends the packed form of a piece. */
void pieces_pack(const void *data, size_t bytes, struct hive_buffer *packed);

/* Writes the pieces_size bytes of a piece to `data`, or only verifies it if that is NULL. Returns 0, or
 * -EBADMSG if it is not the piece that the index names. */
int pieces_expand(struct fsm_bytes index, size_t number, struct fsm_bytes packed, void *data,
                  struct hive_error *error);

static inline struct fsm_bytes pieces_view(const struct hive_buffer *buffer)
{
    return (struct fsm_bytes){buffer->data, buffer->size};
}

#endif
