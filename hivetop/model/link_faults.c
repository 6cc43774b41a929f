/* Both suggestions aim at a gap between two heartbeats that is longer than any election timeout. */
#include "model/link_faults.h"

#include <math.h>
#include <sys/param.h>

#define UNREPORTED_TIMEOUT_MS 1000 /* the default of etcd; a user's replica rarely waits longer */
#define FIRST_RESEND_MS       200  /* a lost packet is sent again after this time, which then doubles */
#define STALLED_SHARE         0.1  /* of the packets, which are lost often enough to cause a timeout */

bool link_faults_is_cut(const struct hive_fault *fault)
{
    return fault->cut || fault->loss_percent >= 100;
}

bool link_faults_is_delayed(const struct model *model, const struct node *from,
                            const struct hive_fault *fault)
{
    /* The node's answer may be from before the end of slow motion. */
    int64_t slow = MAX(model->slow, MIN(from->health.slow, HIVE_SLOWEST));
    return fault->jitter_ms > 0 || fault->delay_ms > HIVE_SLOW_MESSAGE_MS * slow;
}

bool link_faults_is_of_drone(const struct model *model, const struct node *from,
                             const struct hive_fault *fault)
{
    const struct node *to = fault->cut || fault->delay_ms > 0 ? model_node(model, fault->to) : NULL;
    if (!to || from->has_covered_delay || to->has_covered_delay)
        return false;
    return from->role == HIVE_ROLE_DRONE || to->role == HIVE_ROLE_DRONE; /* slow motion leaves those alone */
}

/* Queens report the lower end of their range of timeouts, and the upper end is usually twice as much. */
int64_t link_faults_delay_ms(const struct model *model)
{
    int64_t timeout_ms = 0;
    for (size_t i = 0; i < model->queen_count; i++)
        timeout_ms = MAX(timeout_ms, model->nodes[i]->report.election_timeout_min_ms);
    if (timeout_ms == 0)
        timeout_ms = UNREPORTED_TIMEOUT_MS;
    return MIN(2 * timeout_ms * MAX(model->slow, 1), LINK_DELAY_MAX_MS);
}

int link_faults_loss_percent(const struct model *model)
{
    int64_t gap_ms = link_faults_delay_ms(model);
    int losses = 1;
    for (int64_t stall_ms = FIRST_RESEND_MS; stall_ms < gap_ms; stall_ms = 2 * stall_ms + FIRST_RESEND_MS)
        losses++;
    double probability = pow(STALLED_SHARE, 1.0 / losses);
    return 10 * (int)lround(10 * probability);
}
