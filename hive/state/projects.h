/* The projects of tasks in the replicated state: files that are too many or too large for a description.
 *
 * A project is its index, which names its pieces in order. Projects share equal pieces. Only hashes and sizes
 * matter here; project/pieces.h describes the content. Numbers are little-endian:
 *
 *     index    version 4, size of the listing 4; then for each piece: SHA-256 32, size 4
 *
 * The id of a project is the SHA-256 of its index, in hexadecimal. The leader checks all hashes before it
 * proposes a command. All pointers are valid until the next fsm_apply. */
#ifndef STATE_PROJECTS_H
#define STATE_PROJECTS_H

#include <assert.h>

#include "state/state_machine.h"

enum {
    PROJECT_ID_DIGITS = 64,
    PROJECT_HASH_BYTES = 32,
    PROJECT_INDEX_HEAD_BYTES = 8,
    PROJECT_INDEX_ROW_BYTES = PROJECT_HASH_BYTES + 4,
    PROJECT_PIECES = 10000,
    PROJECT_INDEX_BYTES = PROJECT_INDEX_HEAD_BYTES + PROJECT_PIECES * PROJECT_INDEX_ROW_BYTES,
    /* The largest size of a piece before and after compression, which can enlarge it a little. */
    PROJECT_PIECE_BYTES = 256 * 1024,
    PROJECT_PACKED_BYTES = PROJECT_PIECE_BYTES + 2048,
};

/* The longest time that a project is kept without a task that has it or can be restarted. */
#define PROJECT_UPLOAD_MS (5U * 60 * 1000)

/* From format 6 on, FSM_PROJECTS_SWEEP with this `ttl_ms` frees the project of the oldest spare revision. A
 * revision is spare if it is neither the present nor the last good one of its service, and no instance has
 * it. Revisions to which a plain rollback would return come last. */
#define PROJECT_SWEEP_REVISION 0

/* A specification with a project begins with this text and the id, so the state need not parse it. */
#define FSM_PROJECT_PREFIX "{\"project\":\""

/* Returns the id of the project that a task's description uses, or no bytes if it uses none. */
struct fsm_bytes fsm_project_of(struct fsm_bytes spec);

/* Returns the number of pieces that a project's index lists. */
static inline size_t fsm_index_count(struct fsm_bytes index)
{
    if (index.size < PROJECT_INDEX_HEAD_BYTES)
        return 0;
    return (index.size - PROJECT_INDEX_HEAD_BYTES) / PROJECT_INDEX_ROW_BYTES;
}

/* Returns the hash of the piece at position `number` in a project's index. */
static inline struct fsm_bytes fsm_index_hash(struct fsm_bytes index, size_t number)
{
    assert(number < fsm_index_count(index));
    return (struct fsm_bytes){index.data + PROJECT_INDEX_HEAD_BYTES + number * PROJECT_INDEX_ROW_BYTES,
                              PROJECT_HASH_BYTES};
}

/* Returns the index of the project with this id, or no bytes if the project is not stored. */
struct fsm_bytes fsm_project_index(const struct fsm *fsm, struct fsm_bytes id);
/* Returns the compressed piece with this hash, or no bytes if the piece is not stored. */
struct fsm_bytes fsm_project_piece(const struct fsm *fsm, struct fsm_bytes hash);

/* Returns true if FSM_PROJECTS_SWEEP with this time stamp and `ttl_ms` would free something. It visits all
 * tasks if there are projects. */
bool fsm_projects_have_garbage(const struct fsm *fsm, int64_t stamp_ms, uint32_t ttl_ms);

/* Returns the bytes that only the projects of spare revisions use (see PROJECT_SWEEP_REVISION). Projects that
 * a plain rollback would need count only if `counts_rollbacks` is true. It visits all tasks and indexes. */
uint64_t fsm_projects_spare_bytes(const struct fsm *fsm, int64_t stamp_ms, bool counts_rollbacks);

/* An index enlarges fsm_projects_bytes by less than this multiple of its size, plus one row. */
#define FSM_INDEX_GROWTH 7
/* Returns the largest number of bytes by which applying the command can enlarge fsm_projects_bytes. */
uint64_t fsm_projects_growth(const struct fsm *fsm, const struct fsm_command *command);
uint64_t fsm_projects_bytes(const struct fsm *fsm);

#endif
