/* An allocator for small objects that are freed in about the order of their allocation, such as log entries.
 * The objects share blocks, so whole pages become free. With malloc, they would leave holes between objects
 * that stay. */
#ifndef INTERNAL_BLOCKS_H
#define INTERNAL_BLOCKS_H

#include <stdlib.h>

#include "hive/memory.h"

#define BLOCKS_BYTES ((size_t)128 * 1024)

/* The header of a block. The block's objects follow, each after a pointer to the block. */
struct block {
    size_t references, used_bytes;
};

/* An allocator, which starts zeroed. Only one thread at a time may use it. */
struct blocks {
    struct block *current;
};

static inline void block_release(struct block *block)
{
    if (block && --block->references == 0)
        free(block);
}

/* Releases the allocator's current block. Objects that were allocated stay valid until they are freed. */
static inline void blocks_finish(struct blocks *blocks)
{
    block_release(blocks->current);
    blocks->current = NULL;
}

/* Allocates an object of this size, aligned to 8 bytes. Free it with blocks_free. */
static inline void *blocks_allocate(struct blocks *blocks, size_t bytes)
{
    bytes = 8 + (bytes + 7) / 8 * 8;
#ifdef __SANITIZE_ADDRESS__
    const size_t shared_bytes = 0; /* so that each object is checked */
#else
    const size_t shared_bytes = BLOCKS_BYTES / 8;
#endif
    struct block *block = blocks->current;
    if (bytes > shared_bytes) {
        block = hive_malloc(sizeof *block + bytes);
        *block = (struct block){0};
    } else if (!block || block->used_bytes + bytes > BLOCKS_BYTES) {
        block_release(block);
        block = blocks->current = hive_malloc(sizeof *block + BLOCKS_BYTES);
        *block = (struct block){.references = 1};
    }
    void *object = (char *)(block + 1) + block->used_bytes + 8;
    ((struct block **)object)[-1] = block;
    block->used_bytes += bytes;
    block->references++;
    return object;
}

/* Frees an object of blocks_allocate, and its block once that is unused. NULL is allowed. */
static inline void blocks_free(const void *object)
{
    if (object)
        block_release(((struct block *const *)object)[-1]);
}

#endif
