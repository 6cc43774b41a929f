/* Events for systems that report none: the differences between two answers of a node. Their time is that of
 * the second answer. */
#include <inttypes.h>

#include "model/model_private.h"

#define ADD(level, kind, ...) events_add(&model->events, model->unix_ms, level, kind, node->name, __VA_ARGS__)

static void observe_role(struct model *model, struct node *node, const struct hive_health *now)
{
    const struct hive_health *before = &node->health;
    bool is_same_role = strcmp(hive_health_role(before), hive_health_role(now)) == 0;
    char term[40] = "";
    if (now->term)
        snprintf(term, sizeof term, " in term %" PRIu64, now->term);
    if (now->raft_state == HIVE_RAFT_LEADER) {
        if (is_same_role && (before->term == now->term || !before->term))
            return;
        ADD(EVENT_GOOD, EVENT_ELECTED, "%s %s leader%s", node->name, node->has_health ? "became" : "is",
            term);
        node->elected_ms = node->has_health ? model->now_ms : 0;
        return;
    }
    if (!node->has_health || node->condition == CONDITION_DOWN || node->condition == CONDITION_STARTING)
        return;
    if (before->raft_state == HIVE_RAFT_LEADER)
        ADD(EVENT_WARNING, EVENT_OTHER, "%s is no longer leader", node->name);
    else if (before->leader[0] && !now->leader[0] && !now->ready)
        ADD(EVENT_WARNING, EVENT_OTHER, "%s has no leader", node->name);
    if (before->raft_state == HIVE_RAFT_LEARNER && !is_same_role)
        ADD(EVENT_GOOD, EVENT_OTHER, "%s was promoted to a voter", node->name);
    if (hive_health_is_pre_voting(now) && !is_same_role)
        ADD(EVENT_INFO, EVENT_STEP, "%s starts a pre-vote%s", node->name, term);
    else if (now->raft_state == HIVE_RAFT_CANDIDATE && (!is_same_role || before->term != now->term))
        ADD(EVENT_WARNING, EVENT_STEP, "%s is a candidate%s", node->name, term);
    else if (now->leader[0] && strcmp(before->leader, now->leader) != 0)
        ADD(EVENT_INFO, EVENT_STEP, "%s follows %s%s", node->name, model_name(model, now->leader), term);
}

static bool has_warning(const struct hive_health *health, const struct hive_warning *warning)
{
    for (size_t i = 0; i < health->warning_count; i++)
        if (strcmp(health->warnings[i].detail, warning->detail) == 0)
            return true;
    return false;
}

static void observe_warnings(struct model *model, const struct node *node, const struct hive_health *now)
{
    const struct hive_health *before = &node->health;
    for (size_t i = 0; i < now->warning_count; i++)
        if (!has_warning(before, &now->warnings[i]))
            ADD(EVENT_BAD, EVENT_OTHER, "%s", now->warnings[i].detail);
    for (size_t i = 0; i < before->warning_count; i++)
        if (!has_warning(now, &before->warnings[i]))
            ADD(EVENT_GOOD, EVENT_OTHER, "%s has ended", before->warnings[i].detail);
}

/* Adds an event for each member that was added or removed since the node's last answer. If the number of
 * members is the same, a member has only got another address. */
static void observe_members(struct model *model, const struct node *node, const struct hive_health *now)
{
    bool has_grown = now->peer_count > node->health.peer_count;
    const struct hive_health *more = has_grown ? now : &node->health,
                             *fewer = has_grown ? &node->health : now;
    for (size_t i = 0; more->peer_count != fewer->peer_count && i < more->peer_count; i++) {
        size_t at = 0;
        while (at < fewer->peer_count && strcmp(fewer->peers[at].address, more->peers[i].address) != 0)
            at++;
        if (at == fewer->peer_count)
            ADD(EVENT_INFO, EVENT_OTHER, "%s was %s the cluster", model_name(model, more->peers[i].address),
                has_grown ? "added to" : "removed from");
    }
}

void model_observe(struct model *model, struct node *node, const struct health_report *report)
{
    const struct hive_health *health = &report->health;
    if (!health->transition_count)
        observe_role(model, node, health);
    /* All nodes report the rest, so only the leader's answers are compared. */
    if (health->raft_state != HIVE_RAFT_LEADER)
        return;
    if (report->parts.alarms.state == FACT_OBSERVED)
        observe_warnings(model, node, health);
    bool has_lists =
        report->parts.members.state == FACT_OBSERVED && node->report.parts.members.state == FACT_OBSERVED;
    if (node->has_health && !node->is_supervised && has_lists)
        observe_members(model, node, health);
}
