/* Compares what each member has acknowledged and applied with what its leader had committed before. */
#include "model/pace.h"

#include <sys/param.h>

#include "model/summary.h"

#define GOAL_MS 2000

/* Returns the log index that a member has reached: the lower of what it reports itself and what it has
 * acknowledged to the leader. Returns UINT64_MAX if neither is known. */
static uint64_t reached_by(const struct summary *summary, const struct node *node)
{
    const struct hive_peer_health *peer = summary_peer(summary, node->address);
    uint64_t own = node->health.log_applied ? node->health.log_applied : node->health.log_commit;
    uint64_t acknowledged = peer && peer->has_progress ? peer->match : UINT64_MAX;
    return own ? MIN(own, acknowledged) : acknowledged;
}

static void measure(const struct summary *summary, struct node *node, int64_t now_ms)
{
    struct pace *pace = &node->pace;
    struct pace next = {
        .state = PACE_KEEPS_UP, .goal = summary->leader->health.log_commit, .since_ms = now_ms};
    uint64_t reached = reached_by(summary, node);
    if (reached >= next.goal) {
        *pace = next;
    } else if (pace->state == PACE_UNMEASURED) {
        next.state = PACE_UNPROVEN;
        *pace = next;
    } else if (reached >= pace->goal) {
        next.state = pace->is_overdue ? PACE_LAGS : PACE_KEEPS_UP;
        *pace = next;
    } else if (MIN(node->answered_ms, summary->leader->answered_ms) - pace->since_ms > GOAL_MS) {
        pace->state = PACE_LAGS;
        pace->is_overdue = true;
    }
}

void pace_measure(struct model *model)
{
    struct summary summary;
    summary_of(model, &summary);
    for (size_t i = 0; i < model->queen_count; i++) {
        struct node *node = model->nodes[i];
        if (summary.leader && node->condition == CONDITION_UP)
            measure(&summary, node, model->now_ms);
        else
            node->pace = (struct pace){0};
    }
}
