/* Only a reply can show that a follower is behind. Silence is another problem, so the time limit of a queen
 * that was down begins when it returns. */
#include "queen/lag.h"

#include <assert.h>

static const struct lag_follower *find(const struct lag *lag, raft_id id)
{
    for (size_t i = 0; i < lag->count; i++) {
        if (lag->followers[i].id == id)
            return &lag->followers[i];
    }
    return NULL;
}

/* Returns the follower's next record, from its previous one (or NULL) and its status in the new sample. */
static struct lag_follower judge(const struct lag_follower *before, const struct raft_peer_status *peer,
                                 const struct lag_sample *sample)
{
    struct lag_follower next = {.id = peer->id, .goal = sample->commit, .since_ms = sample->now_ms};
    bool is_silent = peer->last_ack_ms < 0 || sample->now_ms - peer->last_ack_ms > sample->limit_ms;
    if (!before || is_silent || peer->match >= sample->commit)
        return next;
    bool is_late = peer->last_ack_ms - before->since_ms > sample->limit_ms;
    if (peer->match >= before->goal) {
        next.is_behind = before->is_behind && is_late;
        return next;
    }
    next = *before;
    next.is_behind |= is_late;
    return next;
}

void lag_update(struct lag *lag, const struct lag_sample *sample)
{
    struct lag next = {.count = sample->peer_count};
    assert(sample->peer_count <= HIVE_QUEENS);
    for (size_t i = 0; i < sample->peer_count; i++)
        next.followers[i] = judge(find(lag, sample->peers[i].id), &sample->peers[i], sample);
    *lag = next;
}

bool lag_is_behind(const struct lag *lag, raft_id id)
{
    const struct lag_follower *follower = find(lag, id);
    return follower && follower->is_behind;
}
