/* Reading and writing bytes, numbers and texts, for commands and dumps. Numbers are little-endian. Private to
 * this folder. */
#ifndef STATE_BYTES_H
#define STATE_BYTES_H

#include "state/command.h"

/* Compares in byte order: <0, 0 or >0. A prefix comes first. */
int fsm_bytes_compare(struct fsm_bytes a, struct fsm_bytes b);
struct fsm_bytes fsm_bytes_of(const char *text);

/* Frees the old bytes and replaces them with a copy of `from`, followed by a NUL. */
void fsm_bytes_replace(struct fsm_bytes *bytes, struct fsm_bytes from);
void fsm_text_replace(const char **text, struct fsm_bytes from);

/* Appends the number in `bytes` bytes. */
void bytes_put_number(struct hive_buffer *buffer, uint64_t number, size_t bytes);
/* Appends the length in 4 bytes, then the bytes. */
void bytes_put_string(struct hive_buffer *buffer, struct fsm_bytes bytes);

struct bytes_reader {
    const unsigned char *data;
    size_t left;
    /* There were fewer bytes than requested. */
    bool is_short;
};

/* NULL if there are not enough bytes left. */
const unsigned char *bytes_get(struct bytes_reader *reader, size_t bytes);
/* 0 if there are not enough bytes left. */
uint64_t bytes_get_number(struct bytes_reader *reader, size_t bytes);

/* Reads what bytes_put_string wrote; the result points into the input. False if bytes are missing, if the
 * length is not `min` to `max`, or if a text contains a NUL. */
bool bytes_get_string(struct bytes_reader *reader, size_t min, size_t max, struct fsm_bytes *bytes);
bool bytes_get_text(struct bytes_reader *reader, size_t min, size_t max, struct fsm_bytes *text);

/* Continues `hash` with the bytes and their number. Never changes, as dumps contain such hashes. Not
 * cryptographic. */
uint64_t bytes_hash(uint64_t hash, const void *data, size_t bytes);
static inline uint64_t bytes_hash_number(uint64_t hash, uint64_t number)
{
    /* Each step can be undone, so for one `hash` no two numbers collide. */
    hash ^= number;
    hash ^= hash >> 32;
    hash *= 0x9E3779B97F4A7C15; /* odd; 2^64 over the golden ratio */
    return hash ^ hash >> 29;
}

#endif
