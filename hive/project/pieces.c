/* Cuts a stream with a rolling gear hash, and compresses and verifies its pieces. The places of the cuts must
 * not change: every project would get a new id, and the next 'hive apply' would replace all instances. */
#include "project/pieces.h"

#include <assert.h>
#include <errno.h>
#include <gnutls/crypto.h>
#include <sys/param.h>
#include <zstd.h>

#include "hive/bytes.h"
#include "hive/memory.h"
#include "hive/splitmix.h"
#include "project/listing.h"

enum {
    INDEX_VERSION = 1,
    LEAST_BYTES = 32 * 1024,
    CUT_BITS = 16,     /* beyond LEAST_BYTES, one in 2^CUT_BITS places is a cut */
    WINDOW_BYTES = 64, /* the number of bytes on which the rolling hash depends */
};

_Static_assert((PROJECT_BYTES + PROJECT_LISTING_BYTES) / LEAST_BYTES + 2 <= PROJECT_PIECES, "an index fits");
_Static_assert(ZSTD_COMPRESSBOUND(PROJECT_PIECE_BYTES) <= PROJECT_PACKED_BYTES, "a packed piece fits");

static const char digits[] = "0123456789abcdef";

void pieces_hash(const void *data, size_t bytes, uint8_t hash[PROJECT_HASH_BYTES])
{
    if (gnutls_hash_fast(GNUTLS_DIG_SHA256, data, bytes, hash))
        abort(); /* out of memory */
}

bool pieces_is_id(const char *text)
{
    return strspn(text, digits) == PROJECT_ID_DIGITS && !text[PROJECT_ID_DIGITS];
}

/* Returns the size of the first piece of `data`. `gear` has a fixed random number for each byte value. */
static size_t find_cut(const uint64_t *gear, const uint8_t *data, size_t bytes)
{
    size_t most = MIN(bytes, (size_t)PROJECT_PIECE_BYTES);
    uint64_t hash = 0;
    for (size_t at = LEAST_BYTES - WINDOW_BYTES; at < most; at++) {
        hash = (hash << 1) + gear[data[at]];
        if (hash >> (64 - CUT_BITS) == 0 && at >= LEAST_BYTES)
            return at + 1;
    }
    return most;
}

void pieces_cut(struct fsm_bytes stream, size_t listing_bytes, struct hive_buffer *index)
{
    uint64_t gear[UINT8_MAX + 1], seed = 0;
    uint8_t head[PROJECT_INDEX_HEAD_BYTES], row[PROJECT_INDEX_ROW_BYTES];
    assert(listing_bytes <= stream.size);
    for (size_t i = 0; i <= UINT8_MAX; i++)
        gear[i] = hive_mix_next(&seed);
    put_u32(put_u32(head, INDEX_VERSION), (uint32_t)listing_bytes);
    hive_buffer_append(index, head, sizeof head);
    for (size_t at = 0; at < stream.size;) {
        size_t end = at < listing_bytes ? listing_bytes : stream.size;
        size_t bytes = find_cut(gear, (const uint8_t *)stream.data + at, end - at);
        pieces_hash(stream.data + at, bytes, row);
        put_u32(row + PROJECT_HASH_BYTES, (uint32_t)bytes);
        hive_buffer_append(index, row, sizeof row);
        at += bytes;
    }
}

static bool is_index(struct fsm_bytes index)
{
    size_t count = fsm_index_count(index);
    if (index.size != PROJECT_INDEX_HEAD_BYTES + count * PROJECT_INDEX_ROW_BYTES || count > PROJECT_PIECES ||
        get_u32((const uint8_t *)index.data) != INDEX_VERSION)
        return false;
    for (size_t i = 0; i < count; i++)
        if (pieces_size(index, i) < 1 || pieces_size(index, i) > PROJECT_PIECE_BYTES)
            return false;
    size_t listing = pieces_listing_bytes(index), total = pieces_total_bytes(index);
    return listing <= PROJECT_LISTING_BYTES && listing <= total && total - listing <= PROJECT_BYTES;
}

int pieces_check_index(struct fsm_bytes index, const char *id, struct hive_error *error)
{
    char digest[HIVE_DIGEST_BYTES];
    hive_digest(index.data, index.size, digest);
    if (strcmp(digest, id) != 0)
        return hive_error_set(error, -EBADMSG, "the id of the project is not the SHA-256 of its index");
    if (!is_index(index))
        return hive_error_set(error, -EBADMSG, "the index of the project is not valid, or exceeds a limit");
    return 0;
}

size_t pieces_listing_bytes(struct fsm_bytes index)
{
    return get_u32((const uint8_t *)index.data + 4);
}

size_t pieces_size(struct fsm_bytes index, size_t number)
{
    return get_u32((const uint8_t *)fsm_index_hash(index, number).data + PROJECT_HASH_BYTES);
}

size_t pieces_total_bytes(struct fsm_bytes index)
{
    size_t bytes = 0;
    for (size_t i = 0; i < fsm_index_count(index); i++)
        bytes += pieces_size(index, i);
    return bytes;
}

void pieces_name(struct fsm_bytes index, size_t number, char name[HIVE_DIGEST_BYTES])
{
    const uint8_t *hash = (const uint8_t *)fsm_index_hash(index, number).data;
    for (size_t i = 0; i < PROJECT_HASH_BYTES; i++) {
        *name++ = digits[hash[i] >> 4];
        *name++ = digits[hash[i] & 15];
    }
    *name = '\0';
}

static int compare_hashes(const void *a, const void *b, void *context)
{
    const struct fsm_bytes *index = context;
    return memcmp(fsm_index_hash(*index, *(const size_t *)a).data,
                  fsm_index_hash(*index, *(const size_t *)b).data, PROJECT_HASH_BYTES);
}

void pieces_drop_repeats(struct fsm_bytes index, bool *is_wanted)
{
    size_t *numbers = hive_calloc(fsm_index_count(index) + 1, sizeof *numbers), count = 0;
    for (size_t i = 0; i < fsm_index_count(index); i++)
        if (is_wanted[i])
            numbers[count++] = i;
    qsort_r(numbers, count, sizeof *numbers, compare_hashes, &index);
    for (size_t i = 1; i < count; i++)
        is_wanted[numbers[i]] = compare_hashes(&numbers[i - 1], &numbers[i], &index) != 0;
    free(numbers);
}

void pieces_pack(const void *data, size_t bytes, struct hive_buffer *packed)
{
    assert(bytes <= PROJECT_PIECE_BYTES);
    size_t room = PROJECT_PACKED_BYTES;
    size_t used = ZSTD_compress(hive_buffer_reserve(packed, room), room, data, bytes, ZSTD_CLEVEL_DEFAULT);
    if (used > room)
        abort(); /* out of memory */
    packed->size += used;
}

int pieces_expand(struct fsm_bytes index, size_t number, struct fsm_bytes packed, void *data,
                  struct hive_error *error)
{
    size_t bytes = pieces_size(index, number);
    void *scratch = data ? NULL : hive_malloc(bytes), *place = data ? data : scratch;
    bool is_right = packed.size && packed.size <= PROJECT_PACKED_BYTES &&
                    ZSTD_decompress(place, bytes, packed.data, packed.size) == bytes;
    if (is_right) {
        uint8_t hash[PROJECT_HASH_BYTES];
        pieces_hash(place, bytes, hash);
        is_right = memcmp(hash, fsm_index_hash(index, number).data, sizeof hash) == 0;
    }
    free(scratch);
    return is_right ? 0
                    : hive_error_set(error, -EBADMSG, "piece %zu does not match the project's index", number);
}
