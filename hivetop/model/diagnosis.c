/* The most severe problem names the state of the cluster. After it come the causes: first the queens, without
 * which nothing works, then the drones. */
#include "model/diagnosis.h"

#include <errno.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "base/reason.h"
#include "model/action.h"
#include "model/format.h"
#include "model/link_faults.h"
#include "model/model.h"
#include "model/summary.h"
#include "model/timeline.h"

#define NAMES 3 /* of nodes in the same state; more are counted */

/* Followers notice within this time that their leader is gone. In slow motion, it is longer by the second
 * number for each unit of the factor. */
#define ELECTION_MS      3000
#define ELECTION_SLOW_MS 500

#define STRANDED_MS 2000 /* once the leader is known to be gone, a majority elects another within this time */

/* Leaders do not last if there were this many new ones within this many times ELECTION_MS. */
#define UNSTABLE_LEADERS 4
#define UNSTABLE_WINDOW  4

/* ---- one node ---- */

static bool is_cut_off(const struct summary *summary, const struct node *node)
{
    return node && summary->leader && quorum_is_cut(summary->leader, node);
}

/* The one node that all slow and lossy links lead to; of a single link, the end that is less important.
 * NULL: there is none. */
static const struct node *behind_slow_links(const struct summary *summary)
{
    const struct node *one = summary->slow_links.ends[0], *other = summary->slow_links.ends[1];
    if (!one || !other)
        return one ? one : other;
    if (one == summary->leader || other->role == HIVE_ROLE_DRONE)
        return other;
    return other == summary->leader || one->role == HIVE_ROLE_DRONE ? one : NULL;
}

bool diagnosis_has_faults(const struct model *model, const struct node *node)
{
    for (size_t i = 0; node->has_health && i < node->health.fault_count; i++) {
        const struct hive_fault *fault = &node->health.faults[i];
        if (fault->cut || fault->loss_percent > 0 || link_faults_is_delayed(model, node, fault) ||
            link_faults_is_of_drone(model, node, fault))
            return true;
    }
    return node->has_covered_delay;
}

/* In the order of importance. */
enum { TO_LEADER, TO_QUEEN, TO_DRONE };

static int rank_link(const struct summary *summary, const struct node *to)
{
    if (to && to->role == HIVE_ROLE_DRONE)
        return TO_DRONE;
    return to && to == summary->leader ? TO_LEADER : TO_QUEEN;
}

/* "no link to q2,q4 delay q3 50ms lose q3 10%": faults of the links from this queen, the cut ones first.
 * `is_own`: not those that are the problem of another node, which is cut off from the leader or behind slow
 * links, or is a drone. */
static void append_faults(const struct model *model, const struct summary *summary, const struct node *node,
                          bool is_own, char *text, size_t bytes)
{
    const struct hive_health *health = &node->health;
    bool has_cut = false;
    for (int role = HIVE_ROLE_QUEEN; role <= HIVE_ROLE_DRONE; role++) { /* the end may not fit */
        for (size_t i = 0; i < health->fault_count; i++) {
            const struct hive_fault *fault = &health->faults[i];
            const struct node *to = model_node(model, fault->to);
            bool is_drone = to && to->role == HIVE_ROLE_DRONE;
            if (!link_faults_is_cut(fault) || is_drone != (role == HIVE_ROLE_DRONE) ||
                (is_own && is_cut_off(summary, to)))
                continue;
            format_append(text, bytes, "%s%s", has_cut ? "," : "no link to ", model_name(model, fault->to));
            has_cut = true;
        }
    }
    if (is_own && behind_slow_links(summary))
        return;
    for (int rank = TO_LEADER; rank <= (is_own ? TO_QUEEN : TO_DRONE); rank++) {
        for (size_t i = 0; i < health->fault_count; i++) {
            const struct hive_fault *fault = &health->faults[i];
            const struct node *to = model_node(model, fault->to);
            const char *name = model_name(model, fault->to);
            if (rank_link(summary, to) != rank)
                continue;
            if (!link_faults_is_cut(fault) && link_faults_is_delayed(model, node, fault))
                format_append(text, bytes, "%sdelay %s %lldms", text[0] ? " " : "", name,
                              (long long)fault->delay_ms);
            if (!link_faults_is_cut(fault) && fault->loss_percent > 0)
                format_append(text, bytes, "%slose %s %g%%", text[0] ? " " : "", name, fault->loss_percent);
        }
    }
}

/* All queens have such a warning at once: it is about no queen. */
static bool is_about_tasks(const struct hive_warning *warning)
{
    return strncmp(warning->type, "tasks-", strlen("tasks-")) == 0;
}

static void append_warnings(const struct hive_health *health, char *text, size_t bytes)
{
    for (size_t i = 0; i < health->warning_count; i++) {
        if (!is_about_tasks(&health->warnings[i]) && !summary_is_alarm(&health->warnings[i]))
            format_append(text, bytes, "%s%s (%s)", text[0] ? "; " : "", health->warnings[i].type,
                          health->warnings[i].detail);
    }
}

/* Such as old queens that were started again beside the cluster that was restored from their backup. */
static bool is_of_another_cluster(const struct summary *summary, const struct hive_health *health)
{
    return summary->leader && health->log_group[0] && summary->leader->health.log_group[0] &&
           strcmp(health->log_group, summary->leader->health.log_group) != 0;
}

/* That is how Raft works, and no problem. If it takes too long, the queen reports another reason. */
static bool is_electing(const struct hive_health *health)
{
    return hive_reason_is_election_step(hive_reason_of(health));
}

/* Returns why the queen is not ready, or an empty text. */
static const char *queen_reason(const struct summary *summary, const struct node *node)
{
    const struct hive_peer_health *peer = summary_peer(summary, node->address);
    if (peer && strcmp(peer->kind, "joining") == 0)
        return "joining";
    if (strcmp(node->health.standing, "removed") == 0)
        return "removed";
    return is_electing(&node->health) ? "" : node->health.reason;
}

static void explain_queen(const struct model *model, const struct summary *summary, const struct node *node,
                          bool is_own, char *text, size_t bytes)
{
    const struct hive_health *health = &node->health;
    const char *reason = queen_reason(summary, node);
    append_faults(model, summary, node, is_own, text, bytes);
    if (reason[0])
        format_append(text, bytes, "%s%s", text[0] ? " " : "", reason);
    else if (!text[0] && !health->ready && !is_electing(health))
        format_append(text, bytes, "not ready");
    else if (!text[0] && !model_supports(model, SYSTEM_EVENTS) && summary->leader &&
             node != summary->leader && summary_is_elsewhere(model, summary->leader, node))
        format_append(text, bytes, "does not follow %s", summary->leader->name);
    else if (!text[0] && node->pace.state == PACE_LAGS)
        format_append(text, bytes, "does not keep up (check its network and disk)");
    if (is_of_another_cluster(summary, health))
        format_append(text, bytes, "%sbelongs to another cluster than %s", text[0] ? "; " : "",
                      summary->leader->name);
    append_warnings(health, text, bytes);
}

/* Without a leader, no drone can be registered. */
static void explain_drone(const struct summary *summary, const struct node *node, char *text, size_t bytes)
{
    if (!summary->leader)
        return;
    const struct hive_drone_health *drone =
        summary->doubted ? summary_drone(summary, node->address) : NULL; /* which takes a search */
    if ((drone && drone->state != HIVE_DRONE_HEALTHY) || is_cut_off(summary, node))
        format_append(text, bytes, "leader unreachable");
    else if (!node->health.ready && !node->health.warning_count) /* else they say why */
        format_append(text, bytes, "registering with the leader");
    append_warnings(&node->health, text, bytes);
}

static bool explain(const struct model *model, const struct summary *summary, const struct node *node,
                    bool is_own, char *text, size_t bytes)
{
    node_reason(node, text, bytes);
    if (node->condition == CONDITION_NEW || node->condition == CONDITION_STARTING)
        return false;
    if (node->condition != CONDITION_UP)
        return !summary_is_up_elsewhere(model, summary, node);
    text[0] = '\0';
    if (node->role == HIVE_ROLE_QUEEN)
        explain_queen(model, summary, node, is_own, text, bytes);
    else
        explain_drone(summary, node, text, bytes);
    bool is_problem = text[0];
    /* A single missing answer, or a request of the user, is no problem, and ends none. */
    if ((node->failures > 0 && !is_problem) || (node->action && !node->action_is_done))
        node_reason(node, text, bytes);
    else if (!is_problem && is_electing(&node->health))
        format_append(text, bytes, "%s", node->health.reason);
    return is_problem;
}

bool diagnosis_of_node(const struct model *model, const struct summary *summary, const struct node *node,
                       char *text, size_t bytes)
{
    return explain(model, summary, node, false, text, bytes);
}

/* Unless all slow and lossy links lead to one node, those of a drone are the drone's problem. */
static bool is_slow_drone(const struct model *model, const struct summary *summary, const struct node *node)
{
    if (node->role != HIVE_ROLE_DRONE || node->condition != CONDITION_UP || behind_slow_links(summary))
        return false;
    for (size_t i = 0; i < node->health.fault_count; i++) {
        const struct hive_fault *fault = &node->health.faults[i];
        if (!link_faults_is_cut(fault) &&
            (fault->loss_percent > 0 || link_faults_is_delayed(model, node, fault)))
            return true;
    }
    return false;
}

bool diagnosis_is_unwell(const struct model *model, const struct summary *summary, const struct node *node)
{
    char text[256];
    return is_cut_off(summary, node) || node == behind_slow_links(summary) ||
           is_slow_drone(model, summary, node) || explain(model, summary, node, true, text, sizeof text);
}

/* ---- the causes ---- */

static const char *word_for(const struct model *model, enum hive_role role)
{
    return role == HIVE_ROLE_QUEEN ? model_system(model)->member : hive_role_names[role];
}

static void separate_causes(struct diagnosis *diagnosis)
{
    size_t used = strlen(diagnosis->text);
    if (used)
        diagnosis->ends_cause[used - strlen(": ")] = true;
    format_append(diagnosis->text, sizeof diagnosis->text, "%s", used ? ", " : ": ");
}

/* Appends a whole cause that names no node to look at. */
__attribute__((format(printf, 2, 3))) static void add_cause(struct diagnosis *diagnosis, const char *format,
                                                            ...)
{
    separate_causes(diagnosis);
    size_t used = strlen(diagnosis->text);
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(diagnosis->text + used, sizeof diagnosis->text - used, format, arguments);
    va_end(arguments);
}

/* Starts the next cause. The first one decides what to look at. */
static void begin_cause(struct diagnosis *diagnosis, const struct node *node, enum action_kind remedy)
{
    separate_causes(diagnosis);
    if (diagnosis->node[0])
        return;
    snprintf(diagnosis->node, sizeof diagnosis->node, "%s", node->address);
    diagnosis->remedy = remedy;
}

/* "q1, q2 and q5" */
static void append_names(const struct node *const *nodes, int count, struct diagnosis *diagnosis)
{
    for (int i = 0; i < count; i++)
        format_append(diagnosis->text, sizeof diagnosis->text, "%s%s",
                      i == 0           ? ""
                      : i == count - 1 ? " and "
                                       : ", ",
                      nodes[i]->name);
}

/* All have ended with the same error, or are no nodes of this cluster for the same reason, such as their
 * certificate. */
static bool have_one_reason(const struct node *const *nodes, int count)
{
    for (int i = 0; i < count; i++) {
        int error = nodes[i]->error_number;
        bool has_reason = error == MODEL_ENDED || error == -EPROTO || error == -EIO || error == -EPERM;
        if (!has_reason || strcmp(nodes[i]->failure, nodes[0]->failure) != 0)
            return false;
    }
    return true;
}

/* "q1, q2 and q5 are down", "12 drones are paused" */
static void append_state(const struct model *model, const struct summary *summary, enum hive_role role,
                         enum condition condition, struct diagnosis *diagnosis)
{
    static const struct {
        const char *one, *more;
        enum action_kind remedy;
    } states[] = {[CONDITION_DOWN] = {"is down", "are down", ACTION_RESTART},
                  [CONDITION_SILENT] = {"does not answer", "do not answer", ACTION_NONE},
                  [CONDITION_PAUSED] = {"is paused", "are paused", ACTION_RESUME}};
    const struct node *first[NAMES];
    int count = 0;
    for (size_t i = 0; i < model->node_count; i++) {
        const struct node *node = model->nodes[i];
        if (node->role == role && node->condition == condition &&
            !summary_is_up_elsewhere(model, summary, node) && count++ < NAMES)
            first[count - 1] = node;
    }
    if (!count)
        return;
    char *text = diagnosis->text;
    begin_cause(diagnosis, first[0], states[condition].remedy);
    if (count > NAMES)
        format_append(text, sizeof diagnosis->text, "%d %ss", count, word_for(model, role));
    append_names(first, count <= NAMES ? count : 0, diagnosis);
    format_append(text, sizeof diagnosis->text, " %s",
                  count > 1 ? states[condition].more : states[condition].one);
    if (have_one_reason(first, count < NAMES ? count : NAMES)) { /* a restart alone does not help */
        format_append(text, sizeof diagnosis->text, " (%s)", first[0]->failure);
        if (strcmp(diagnosis->node, first[0]->address) == 0)
            diagnosis->remedy = ACTION_NONE;
    }
}

/* Returns the first rule of a running node that `is_wanted` accepts, and sets the ends of its link. Returns
 * NULL if there is none. */
static const struct hive_fault *find_rule(const struct model *model, const struct node *ends[2],
                                          bool (*is_wanted)(const struct model *, const struct node *,
                                                            const struct hive_fault *))
{
    for (size_t i = 0; i < model->node_count; i++) {
        ends[0] = model->nodes[i];
        for (size_t j = 0; ends[0]->condition == CONDITION_UP && j < ends[0]->health.fault_count; j++) {
            const struct hive_fault *fault = &ends[0]->health.faults[j];
            ends[1] = is_wanted(model, ends[0], fault) ? model_node(model, fault->to) : NULL;
            if (ends[1] && ends[1]->condition == CONDITION_UP)
                return fault;
        }
    }
    return NULL;
}

/* Any loss counts against the cluster's health. A cut that only drones report does not. */
static bool is_unhealthy_cut(const struct model *model, const struct node *from,
                             const struct hive_fault *fault)
{
    (void)model;
    return link_faults_is_cut(fault) && (from->role == HIVE_ROLE_QUEEN || !fault->cut);
}

/* Many links are easier to understand by the nodes that they separate from the leader. False: no cut
 * affects the cluster's health. */
static bool append_links(const struct model *model, const struct summary *summary,
                         struct diagnosis *diagnosis)
{
    const struct node *ends[2] = {0}, *far[NAMES];
    int count = 0, far_count = 0;
    for (size_t i = 0; i < model->queen_count; i++) {
        for (size_t j = 0; j < i; j++) {
            if (quorum_is_cut(model->nodes[i], model->nodes[j]) && count++ == 0) {
                ends[0] = model->nodes[j];
                ends[1] = model->nodes[i];
            }
        }
    }
    for (size_t i = 0; i < model->node_count; i++) {
        const struct node *node = model->nodes[i];
        if (node->condition == CONDITION_UP && is_cut_off(summary, node) && far_count++ < NAMES)
            far[far_count - 1] = node;
    }
    if (!count && !far_count && summary->leader)
        count = find_rule(model, ends, is_unhealthy_cut) != NULL;
    if (!count && !far_count)
        return false;
    begin_cause(diagnosis, far_count ? far[0] : ends[0], ACTION_HEAL);
    if (count == 1)
        format_append(diagnosis->text, sizeof diagnosis->text, "the link %s - %s is cut", ends[0]->name,
                      ends[1]->name);
    else if (!far_count)
        format_append(diagnosis->text, sizeof diagnosis->text, "%d links are cut", count);
    else {
        if (far_count > NAMES)
            format_append(diagnosis->text, sizeof diagnosis->text, "%d nodes", far_count);
        append_names(far, far_count <= NAMES ? far_count : 0, diagnosis);
        format_append(diagnosis->text, sizeof diagnosis->text, " %s cut off from the leader",
                      far_count > 1 ? "are" : "is");
    }
    return true;
}

/* Returns true if each other running node that has faults reports a slow or lossy link to this node. */
static bool is_slow_for_all(const struct model *model, const struct node *node)
{
    for (size_t i = 0; i < model->node_count; i++) {
        const struct node *from = model->nodes[i];
        bool is_slow = false;
        if (from == node || from->condition != CONDITION_UP || !diagnosis_has_faults(model, from))
            continue;
        for (size_t j = 0; j < from->health.fault_count && !is_slow; j++) {
            const struct hive_fault *fault = &from->health.faults[j];
            is_slow = strcmp(fault->to, node->address) == 0 &&
                      (fault->loss_percent > 0 || link_faults_is_delayed(model, from, fault));
        }
        if (!is_slow)
            return false;
    }
    return true;
}

/* Appends "links of q1 and q2", or only "links" if the slow and lossy ones are not those of a few nodes. */
static void append_slow_nodes(const struct model *model, const struct summary *summary,
                              struct diagnosis *diagnosis)
{
    const struct node *behind = behind_slow_links(summary), *slow[NAMES + 1] = {behind};
    int count = behind != NULL;
    for (size_t i = 0; !behind && i < model->node_count && count <= NAMES; i++) {
        if (is_slow_for_all(model, model->nodes[i]))
            slow[count++] = model->nodes[i];
    }
    if (count > NAMES)
        count = 0;
    format_append(diagnosis->text, sizeof diagnosis->text, "links%s", count ? " of " : "");
    append_names(slow, count, diagnosis);
}

/* Delays and losses as one cause. False: no link has any. */
static bool append_slow_links(const struct model *model, const struct summary *summary,
                              struct diagnosis *diagnosis)
{
    const struct slow_links *links = &summary->slow_links;
    const struct node *behind = behind_slow_links(summary), *first = behind;
    for (size_t i = 0; !behind && (links->has_delay || links->has_loss) && i < model->node_count; i++) {
        const struct node *node = model->nodes[i];
        if (node->condition != CONDITION_UP || !diagnosis_has_faults(model, node))
            continue;
        bool is_marked = diagnosis_is_unwell(model, summary, node);
        first = is_marked || !first ? node : first;
        if (is_marked)
            break;
    }
    if (!first)
        return false;
    char *text = diagnosis->text;
    bool is_one = links->ends[0] && links->ends[1];
    begin_cause(diagnosis, first, ACTION_HEAL);
    if (is_one)
        format_append(text, sizeof diagnosis->text, "the link %s - %s", links->ends[0]->name,
                      links->ends[1]->name);
    else
        append_slow_nodes(model, summary, diagnosis);
    if (links->has_delay)
        format_append(text, sizeof diagnosis->text, " %s slow%s", is_one ? "is" : "are",
                      links->has_loss ? " and" : "");
    if (links->has_loss)
        format_append(text, sizeof diagnosis->text, " %s packets", is_one ? "loses" : "lose");
    return true;
}

/* Such a delay has no effect between queens now, but returns with the normal speed. */
static void append_covered_delays(const struct model *model, struct diagnosis *diagnosis)
{
    const struct node *first[NAMES];
    int count = 0;
    for (size_t i = 0; i < model->queen_count; i++) {
        if (model->nodes[i]->has_covered_delay && count++ < NAMES)
            first[count - 1] = model->nodes[i];
    }
    if (!count)
        return;
    begin_cause(diagnosis, first[0], ACTION_HEAL);
    format_append(diagnosis->text, sizeof diagnosis->text, "slow motion covers the delay of ");
    if (count > NAMES)
        format_append(diagnosis->text, sizeof diagnosis->text, "%d queens", count);
    else
        append_names(first, count, diagnosis);
}

/* Names the faults that change no verdict, so that the user can still find and heal them: a cut between
 * drones, and delays that are no longer than that of slow motion. */
static void append_harmless_faults(const struct model *model, struct diagnosis *diagnosis)
{
    const struct node *ends[2];
    append_covered_delays(model, diagnosis);
    const struct hive_fault *fault =
        diagnosis->node[0] ? NULL : find_rule(model, ends, link_faults_is_of_drone);
    if (!fault)
        return;
    const struct node *drone = ends[0]->role == HIVE_ROLE_DRONE ? ends[0] : ends[1];
    begin_cause(diagnosis, drone, ACTION_HEAL);
    if (fault->cut)
        format_append(diagnosis->text, sizeof diagnosis->text, "the link %s - %s is cut", ends[0]->name,
                      ends[1]->name);
    else
        format_append(diagnosis->text, sizeof diagnosis->text, "messages of %s are delayed", drone->name);
}

/* A candidate does not count for the leader's majority, although nothing is wrong with it. */
static void append_challengers(const struct model *model, const struct summary *summary,
                               struct diagnosis *diagnosis)
{
    for (size_t i = 0; i < model->queen_count && summary->queens_up < summary->queens; i++) {
        if (summary_is_challenger(summary, model->nodes[i]))
            add_cause(diagnosis, "%s has started an election", model->nodes[i]->name);
    }
}

/* The queen has a problem of its own, such as a log that it cannot read, and not only no leader. */
static bool has_own_reason(const struct hive_health *health)
{
    enum hive_reason reason = hive_reason_of(health);
    return health->reason[0] && reason != HIVE_REASON_NO_QUORUM && !hive_reason_is_election_step(reason);
}

static bool has_own_problem(const struct hive_health *health)
{
    char warnings[256] = "";
    append_warnings(health, warnings, sizeof warnings);
    return warnings[0] || has_own_reason(health);
}

bool diagnosis_only_lacks_leader(const struct model *model, const struct summary *summary,
                                 const struct node *node)
{
    return !summary->leader && node->role == HIVE_ROLE_QUEEN && node->condition == CONDITION_UP &&
           !diagnosis_has_faults(model, node) && !has_own_problem(&node->health);
}

/* Writes from which nodes the queen is cut off, in the longest form that fits into `columns`. Drones are
 * named only if no link to a queen is cut. Returns false if no link of the queen is cut. */
static bool write_cut_links(const struct model *model, const struct node *queen, int columns, char *text,
                            size_t bytes)
{
    char names[DIAGNOSIS_TEXT_BYTES] = "", forms[3][DIAGNOSIS_TEXT_BYTES + 16];
    size_t named = 0, cut = 0;
    enum hive_role role = HIVE_ROLE_QUEEN;
    for (size_t i = 0; i < model->node_count; i++) { /* the queens come first */
        const struct node *other = model->nodes[i];
        if (other == queen || !quorum_is_cut(queen, other))
            continue;
        if (cut++ == 0)
            role = other->role;
        if (other->role == role)
            format_append(names, sizeof names, "%s%s", named++ ? ", " : "", other->name);
    }
    if (cut == 0)
        return false;
    bool is_alone = cut == model->node_count - 1;
    snprintf(forms[0], sizeof *forms, "cut off from %s", is_alone ? "all" : names);
    snprintf(forms[1], sizeof *forms, "cut off from %zu %s%s", named, word_for(model, role),
             named == 1 ? "" : "s");
    snprintf(forms[2], sizeof *forms, "cut off from %zu", named);
    const char *fitting = "cut off";
    for (int i = 2; i >= 0; i--) {
        if ((int)strlen(forms[i]) <= columns)
            fitting = forms[i];
    }
    text[0] = '\0';
    format_append(text, bytes, "%s", fitting);
    return true;
}

bool diagnosis_note(const struct model *model, const struct summary *summary, const struct node *node,
                    int columns, char *text, size_t bytes)
{
    if (!diagnosis_of_node(model, summary, node, text, bytes))
        return false;
    bool is_acted_on = node->action && !node->action_is_done;
    if (node->role != HIVE_ROLE_QUEEN || node->condition != CONDITION_UP || is_acted_on ||
        !write_cut_links(model, node, columns, text, bytes))
        return true;
    const char *reason = queen_reason(summary, node);
    bool follows_from_cut = reason == node->health.reason && !has_own_reason(&node->health);
    if (reason[0] && !follows_from_cut)
        format_append(text, bytes, "; %s", reason);
    append_warnings(&node->health, text, bytes);
    return true;
}

/* Nodes that answer, but are not well; more than a few are counted. Without a leader, no queen is well, which
 * is known already. */
static void append_unwell(const struct model *model, const struct summary *summary, enum hive_role role,
                          bool has_links, struct diagnosis *diagnosis)
{
    char text[256];
    size_t before = strlen(diagnosis->text);
    int count = 0;
    for (size_t i = 0; i < model->node_count; i++) {
        const struct node *node = model->nodes[i];
        bool is_listed = node->role != role || node->condition != CONDITION_UP ||
                         (!summary->leader && (role == HIVE_ROLE_DRONE || !has_own_reason(&node->health))) ||
                         (node->health.fault_count > 0 && has_links && !has_own_problem(&node->health)) ||
                         is_cut_off(summary, node);
        if (is_listed || !diagnosis_of_node(model, summary, node, text, sizeof text))
            continue;
        begin_cause(diagnosis, node, ACTION_NONE);
        format_append(diagnosis->text, sizeof diagnosis->text, "%s: %s", node->name, text);
        count++;
    }
    if (count > NAMES) {
        diagnosis->text[before] = '\0';
        size_t kept = before ? before - strlen(": ") : 0;
        memset(diagnosis->ends_cause + kept, 0, sizeof diagnosis->ends_cause - kept);
        add_cause(diagnosis, "%d %ss have problems", count, word_for(model, role));
    }
}

/* The last cause, as it is about no node. */
static void append_tasks(const struct summary *summary, struct diagnosis *diagnosis)
{
    const struct hive_health *health = summary->leader ? &summary->leader->health : NULL;
    for (size_t i = 0; health && i < health->warning_count; i++) {
        if (!is_about_tasks(&health->warnings[i]))
            continue;
        diagnosis->has_task_problem = true;
        add_cause(diagnosis, "%s", health->warnings[i].detail);
    }
    if (health && health->tasks.held > 0 &&
        !diagnosis->has_task_problem) { /* up to 1.2.0 without a warning */
        diagnosis->has_task_problem = true;
        add_cause(diagnosis, "tasks from a backup wait for 'hive tasks release --all'");
    }
}

static bool append_alarms(const struct summary *summary, struct diagnosis *diagnosis)
{
    bool has_alarm = false;
    for (size_t i = 0; summary->alarmer && i < summary->alarmer->health.warning_count; i++) {
        const struct hive_warning *warning = &summary->alarmer->health.warnings[i];
        if (!summary_is_alarm(warning))
            continue;
        has_alarm = true;
        add_cause(diagnosis, "%s", warning->detail);
    }
    if (has_alarm && summary->alarmer->report.parts.remedy[0]) {
        memset(diagnosis->ends_cause, 0,
               sizeof diagnosis->ends_cause); /* one cause, which keeps its remedy */
        format_append(diagnosis->text, sizeof diagnosis->text, "; %s", summary->alarmer->report.parts.remedy);
    }
    return has_alarm;
}

static void append_states(const struct model *model, const struct summary *summary, enum hive_role role,
                          struct diagnosis *diagnosis)
{
    append_state(model, summary, role, CONDITION_DOWN, diagnosis);
    append_state(model, summary, role, CONDITION_SILENT, diagnosis);
    append_state(model, summary, role, CONDITION_PAUSED, diagnosis);
}

static void append_addressless(const struct model *model, const struct summary *summary,
                               struct diagnosis *diagnosis)
{
    int count = 0;
    for (size_t i = 0; summary->lister && i < summary->lister->health.peer_count; i++)
        count += !summary->lister->health.peers[i].address[0];
    if (!count)
        return;
    add_cause(diagnosis, "%d %s%s no address that works here (name all with --connect)", count,
              model_system(model)->member, count == 1 ? " advertises" : "s advertise");
}

/* Those of a launcher keep their rows, which say what has happened. One that it has stopped is not lost. */
static int count_lost_without_row(const struct model *model, const struct summary *summary)
{
    int lost = summary->leader->report.lost_drone_count;
    for (size_t i = 0; i < model->node_count && lost > 0; i++) {
        const struct node *node = model->nodes[i];
        bool has_left = node->state == HIVE_NODE_STOPPED && node->exit_status == 0;
        if (node->role == HIVE_ROLE_DRONE && node->is_supervised && !has_left &&
            !summary_drone(summary, node->address))
            lost--;
    }
    return lost;
}

/* It is no fault, so it changes no verdict. A drone of the launcher is reported by its row. */
static void append_stopped_drones(const struct model *model, const struct summary *summary,
                                  struct diagnosis *diagnosis)
{
    const struct health_report *report = &summary->leader->report;
    if (!report->stopped_drone_count)
        return;
    for (size_t i = model->queen_count; i < model->node_count && report->stopped_drone_count == 1; i++)
        if (node_has_ended(model->nodes[i]) && strcmp(model->nodes[i]->name, report->last_stopped_drone) == 0)
            return;
    add_cause(diagnosis, "the drone %s was stopped", report->last_stopped_drone);
    if (report->stopped_drone_count > 1)
        format_append(diagnosis->text, sizeof diagnosis->text, ", like %d more",
                      report->stopped_drone_count - 1);
}

/* Problems of drones that no row shows. */
static void append_missing_drones(const struct model *model, const struct summary *summary,
                                  struct diagnosis *diagnosis)
{
    const struct node *leader = summary->leader;
    int lost = count_lost_without_row(model, summary);
    if (lost)
        add_cause(diagnosis, "%d drone%s lost (see 'hive status')", lost, lost == 1 ? " is" : "s are");
    if (summary->has_drones_elsewhere && (size_t)leader->report.well_drone_count < leader->health.drone_count)
        add_cause(diagnosis, "a drone may have a warning (see 'hive status')");
    size_t drained = 0;
    while (drained < leader->health.drone_count && leader->health.drones[drained].is_draining)
        drained++;
    if (drained && drained == leader->health.drone_count)
        add_cause(diagnosis, "every drone is drained (see 'hive drain --undo')");
}

static void append_causes(const struct model *model, const struct summary *summary,
                          struct diagnosis *diagnosis)
{
    /* If writes work and no drone does, the drones are what to look at first. */
    bool are_drones_first = summary->leader && summary->spare >= 0 && summary->drones_up == 0;
    if (are_drones_first)
        append_states(model, summary, HIVE_ROLE_DRONE, diagnosis);
    /* If the running queens would be a majority, those that are down must not get the blame. */
    bool are_links_first = quorum_lacks_links(model, summary);
    if (!are_links_first)
        append_states(model, summary, HIVE_ROLE_QUEEN, diagnosis);
    append_addressless(model, summary, diagnosis);
    bool has_links = append_links(model, summary, diagnosis);
    has_links |= append_slow_links(model, summary, diagnosis);
    if (are_links_first)
        append_states(model, summary, HIVE_ROLE_QUEEN, diagnosis);
    append_challengers(model, summary, diagnosis);
    append_unwell(model, summary, HIVE_ROLE_QUEEN, has_links, diagnosis);
    if (!are_drones_first)
        append_states(model, summary, HIVE_ROLE_DRONE, diagnosis);
    append_unwell(model, summary, HIVE_ROLE_DRONE, has_links, diagnosis);
    if (summary->leader)
        append_missing_drones(model, summary, diagnosis);
    append_tasks(summary, diagnosis);
}

/* ---- the whole cluster ---- */

static void set(struct diagnosis *diagnosis, enum severity severity, const char *label, const char *format,
                ...) __attribute__((format(printf, 4, 5)));

static void set(struct diagnosis *diagnosis, enum severity severity, const char *label, const char *format,
                ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(diagnosis->text, sizeof diagnosis->text, format, arguments);
    va_end(arguments);
    diagnosis->severity = severity;
    diagnosis->label = label;
    diagnosis->state = label[0] ? label : "UNKNOWN";
}

/* At this moment there may be a leader, which the first line then names. */
static void set_unstable(struct diagnosis *diagnosis, const struct summary *summary)
{
    set(diagnosis, SEVERITY_BAD, "NO LEADER", "leaders do not last");
    if (summary->leader)
        diagnosis->label = "UNSTABLE";
}

static bool is_any_queen(const struct model *model, enum condition condition)
{
    for (size_t i = 0; i < model->queen_count; i++) {
        if (model->nodes[i]->condition == condition)
            return true;
    }
    return false;
}

static bool has_failed_elections(const struct model *model)
{
    for (size_t i = 0; i < model->queen_count; i++) {
        const struct node *node = model->nodes[i];
        if (node->condition == CONDITION_UP && hive_reason_of(&node->health) == HIVE_REASON_NO_QUORUM)
            return true;
    }
    return false;
}

static int64_t election_ms(const struct model *model)
{
    return ELECTION_MS + ELECTION_SLOW_MS * (int64_t)model->slow;
}

/* One queen can be without a leader for long, while the others elect one after another. */
static const char *describe_elections(const struct model *model)
{
    return timeline_has_win(&model->timeline, model->unix_ms - election_ms(model), model->unix_ms)
               ? "leaders do not last"
               : "no election succeeds";
}

/* Leaders keep changing although their processes run, so the current one is not expected to last either. That
 * ends as soon as one has lasted, unless links are still slow or lose packets. */
static bool is_unstable(const struct model *model, const struct summary *summary)
{
    const struct timeline *timeline = &model->timeline;
    int64_t now_ms = model->unix_ms, from_ms = now_ms - UNSTABLE_WINDOW * election_ms(model);
    return timeline_count_wins(timeline, from_ms, now_ms) >= UNSTABLE_LEADERS &&
           (summary->slow_links.has_delay || summary->slow_links.has_loss ||
            timeline_has_win(timeline, now_ms - election_ms(model), now_ms + 1));
}

/* The verb in "2 of 5 queens are up, but 3 are needed". */
static const char *describe_counted(const struct model *model, const struct summary *summary)
{
    int running = 0;
    for (size_t i = 0; i < model->queen_count; i++) {
        const struct node *node = model->nodes[i];
        running += node->condition == CONDITION_UP && node->health.raft_state != HIVE_RAFT_LEARNER;
    }
    if (summary->leader && running > summary->queens_up)
        return "are in contact";
    /* A silent queen may be up, and this machine cut off from it. */
    return summary->queens_unseen || is_any_queen(model, CONDITION_SILENT) ? "answer" : "are up";
}

/* The queens that answer have no data yet. To form a group, they need all others once, and not only a
 * majority. */
static bool is_unformed(const struct model *model)
{
    bool has_queen = false, is_any_missing = false;
    for (size_t i = 0; i < model->queen_count; i++) {
        const struct node *node = model->nodes[i];
        if (node->condition == CONDITION_UP && strcmp(node->health.standing, "none") != 0)
            return false;
        has_queen |= node->condition == CONDITION_UP;
        is_any_missing |= node->condition != CONDITION_UP;
    }
    return has_queen && is_any_missing;
}

/* Queens still follow a leader that has not answered us for longer than an election takes: only we cannot
 * reach it, as through a tunnel to one queen, or a firewall protects it from everybody. A learner is no
 * witness: without an election timer, it may keep a dead leader. */
static bool is_leader_unseen(const struct model *model)
{
    for (size_t i = 0; i < model->queen_count; i++) {
        const struct node *node = model->nodes[i], *leader = model_node(model, node->health.leader);
        if (node->condition == CONDITION_UP && node->failures == 0 && node->health.ready && leader &&
            node->health.raft_state != HIVE_RAFT_LEARNER &&
            (leader->condition == CONDITION_DOWN || leader->condition == CONDITION_SILENT) &&
            !node_has_ended(leader) && model->unix_ms - leader->since_ms > election_ms(model))
            return true;
    }
    return false;
}

/* The node with the most telling failure, if none has ever answered; else NULL. */
static const struct node *find_unreached(const struct model *model)
{
    const struct node *found = NULL;
    for (size_t i = 0; i < model->node_count; i++) {
        const struct node *node = model->nodes[i];
        if (node->has_health || node->is_supervised)
            return NULL;
        if (!found || node_refuses(node) ||
            (found->condition == CONDITION_DOWN && node->condition == CONDITION_SILENT))
            found = node;
    }
    return found;
}

/* A voter that answers, if all that do have been without a leader for longer than an election takes; else
 * NULL. */
static const struct node *find_stranded(const struct model *model)
{
    const struct node *found = NULL;
    for (size_t i = 0; i < model->queen_count; i++) {
        const struct node *node = model->nodes[i];
        if (node->condition != CONDITION_UP || node->health.raft_state == HIVE_RAFT_LEARNER)
            continue;
        if (!node->leaderless_ms ||
            node->answered_ms - node->leaderless_ms < STRANDED_MS + ELECTION_SLOW_MS * (int64_t)model->slow)
            return NULL;
        if (!found)
            found = node;
    }
    return found;
}

/* The state if a fact is missing that any other verdict would rest on. False: none is. */
static bool judge_ignorance(const struct model *model, const struct summary *summary,
                            struct diagnosis *diagnosis)
{
    const char *member = model_system(model)->member;
    const struct node *unreached = find_unreached(model), *stranded = find_stranded(model);
    const char *reason = summary->members.reason;
    if (unreached && !node_refuses(unreached)) {
        set(diagnosis, SEVERITY_UNKNOWN, "UNKNOWN", "cannot connect to %s", unreached->address);
        reason = unreached->failure;
    } else if (stranded && summary->may_work_unseen) {
        set(diagnosis, SEVERITY_BAD, "NO MAJORITY", "%s reaches none", stranded->name);
        reason = "start the others, or check the network";
    } else if (summary->members.state != FACT_OBSERVED) {
        set(diagnosis, SEVERITY_UNKNOWN, "UNKNOWN", "cannot list the %ss", member);
    } else if (summary->alarms.state != FACT_OBSERVED && summary->leader && summary->spare >= 0) {
        set(diagnosis, SEVERITY_UNKNOWN, "UNKNOWN", "cannot read the alarms");
        reason = summary->alarms.reason;
    } else {
        return false;
    }
    format_append(diagnosis->text, sizeof diagnosis->text, ": %s",
                  reason[0] ? reason : "name one of them with --connect");
    return true;
}

/* A node whose first answer, or first progress, is still to come; or NULL. */
static const struct node *find_awaited(const struct model *model, const struct summary *summary)
{
    for (size_t i = 0; i < model->node_count; i++) {
        const struct node *node = model->nodes[i];
        if (node->condition == CONDITION_UP && node->pace.state == PACE_UNPROVEN)
            return node;
        if (node->condition >= CONDITION_UP)
            continue;
        bool is_former = node->role == HIVE_ROLE_QUEEN && !node->is_supervised &&
                         summary->lister == summary->leader && !summary_peer(summary, node->address);
        if (!is_former)
            return node;
    }
    return NULL;
}

/* For a shortfall of the tasks that is no reason for a warning. */
static const char *label_shortfall(const char *kind)
{
    if (strcmp(kind, "unknown") == 0)
        return "";
    return strcmp(kind, "starting") == 0 ? "STARTING" : "CHANGING";
}

/* The state if there is a leader with a majority. */
static void judge_working(const struct model *model, const struct summary *summary, bool has_cause,
                          struct diagnosis *diagnosis)
{
    const char *member = model_system(model)->member;
    const struct node *awaited = find_awaited(model, summary);
    const struct hive_task_counts *tasks = &summary->leader->health.tasks;
    const struct health_report *report = &summary->leader->report;
    long long waiting = tasks->pending + tasks->assigned;
    const char *plural = summary->spare == 1 ? "" : "s";
    bool is_complete = summary->queens_up == summary->queens;
    const char *others = summary->drones > 0 && !report->stopped_drone_count ? " and drones" : "";
    /* Lost drones are soon no longer listed, and a key-value store needs none. */
    bool lacks_drones =
        summary->drones_up + summary->drones_unseen == 0 && (summary->drones > 0 || waiting > 0);
    if (lacks_drones && waiting < 2)
        set(diagnosis, SEVERITY_BAD, "NO DRONES",
            waiting ? "a task waits, and none can run" : "no task can run");
    else if (lacks_drones)
        set(diagnosis, SEVERITY_BAD, "NO DRONES", "%lld tasks wait, and none can run", waiting);
    else if (awaited && !has_cause && (is_complete || summary->queens_unseen))
        set(diagnosis, SEVERITY_UNKNOWN, "",
            awaited->condition == CONDITION_UP ? "waiting for %s to catch up" : "contacting %s",
            awaited->name);
    else if (summary->queens_up == summary->needed && !is_complete)
        set(diagnosis, SEVERITY_WARNING, "AT RISK", "one more failure %s all writes",
            summary->queens_unseen || model->has_cut_links ? "may stop" : "stops");
    else if (!is_complete && summary->spare == 0)
        set(diagnosis, SEVERITY_WARNING, "DEGRADED", "not all is well");
    else if (!is_complete)
        set(diagnosis, SEVERITY_WARNING, "DEGRADED", "the cluster survives %d more failure%s", summary->spare,
            plural);
    else if (summary->drones_up < summary->drones)
        set(diagnosis, SEVERITY_WARNING, "DEGRADED", "%d of %d drones %s", summary->drones_up,
            summary->drones, summary->drones_unseen ? "answer" : "are up");
    else if (has_cause)
        set(diagnosis, SEVERITY_WARNING, "DEGRADED", "not all is well");
    else if (report->shortfall[0])
        set(diagnosis, SEVERITY_CALM, label_shortfall(report->shortfall), "%s", report->shortfall_detail);
    else if (summary->spare > 0)
        set(diagnosis, SEVERITY_WELL, "WELL", "all %ss%s are up; the cluster survives %d more failure%s",
            member, others, summary->spare, plural);
    else
        set(diagnosis, SEVERITY_WELL, "WELL", "all %ss%s are up, but one failure stops all writes", member,
            others);
}

void diagnosis_make(const struct model *model, const struct summary *summary, struct diagnosis *diagnosis)
{
    const char *member = model_system(model)->member;
    struct diagnosis causes = {0};
    *diagnosis = (struct diagnosis){0};
    if (summary->leader)
        snprintf(diagnosis->leader, sizeof diagnosis->leader, "%s", summary->leader->name);
    bool has_alarm = append_alarms(summary, &causes);
    append_causes(model, summary, &causes);
    bool has_cause = causes.text[0];
    diagnosis->spare = summary->spare;
    if (summary->spare > 0 && (!summary->leader || has_alarm || is_unstable(model, summary)))
        diagnosis->spare = 0;
    if (summary->leader)
        append_stopped_drones(model, summary, &causes);
    size_t counted_bytes = strlen(causes.text);
    append_harmless_faults(model, &causes);
    if (checks_is_broken(&model->checks)) {
        char line[CHECKS_TEXT_BYTES + 64];
        checks_line(&model->checks, line, sizeof line);
        set(diagnosis, SEVERITY_BAD, "SAFETY VIOLATION", "%s", line);
        return;
    }
    if (model->cluster[0] && !model->has_launcher && summary->queens_up == 0) {
        set(diagnosis, SEVERITY_BAD, "LAUNCHER GONE", "the nodes have ended with it: ");
        diagnosis->causes_at = strlen(diagnosis->text);
        if (model->is_kept)
            format_append(diagnosis->text, sizeof diagnosis->text,
                          "'launcher --top --name %s' starts them again", model->cluster);
        else
            format_append(diagnosis->text, sizeof diagnosis->text,
                          "'launcher --top' starts a new, empty cluster");
        return;
    }
    if ((!summary->leader || summary->spare < 0) && is_any_queen(model, CONDITION_NEW)) {
        set(diagnosis, SEVERITY_UNKNOWN, "", "contacting %zu %s%s", model->queen_count, member,
            model->queen_count == 1 ? "" : "s");
        return;
    }
    if (!summary->leader && is_leader_unseen(model)) {
        set(diagnosis, SEVERITY_WARNING, "LEADER UNSEEN",
            "other %ss follow it, but it does not answer this machine", member);
        return;
    }
    if (!has_alarm && !is_unformed(model) && judge_ignorance(model, summary, diagnosis))
        return;
    bool lacks_majority = !summary->leader || summary->spare < 0;
    if (is_unformed(model))
        set(diagnosis, SEVERITY_BAD, "NO WRITES", "a new cluster starts once all its queens are up");
    else if (has_alarm && (summary->leader || summary->may_work_unseen))
        set(diagnosis, SEVERITY_BAD, "NO WRITES", "they are refused");
    else if (lacks_majority && summary->may_work_unseen)
        set(diagnosis, SEVERITY_UNKNOWN, "UNKNOWN", "cannot tell from this machine whether writes work");
    else if (is_unstable(model, summary) && quorum_exists(model, summary))
        set_unstable(diagnosis, summary);
    else if (summary->spare < 0 && !summary->is_divided)
        set(diagnosis, SEVERITY_BAD, "NO WRITES", "%d of %d %ss %s, but %d %s needed", summary->queens_up,
            summary->queens, member, describe_counted(model, summary), summary->needed,
            summary->needed == 1 ? "is" : "are");
    else if (!summary->leader && (summary->spare < 0 || !quorum_exists(model, summary)))
        set(diagnosis, SEVERITY_BAD, "NO WRITES", "no %s can reach a majority", member);
    else if (!summary->leader && !has_failed_elections(model))
        set(diagnosis, SEVERITY_BAD, "NO LEADER", "the %ss are electing one", member);
    else if (!summary->leader)
        set(diagnosis, SEVERITY_BAD, "NO LEADER", "%s", describe_elections(model));
    else if (model->cluster[0] && !model->has_launcher)
        set(diagnosis, SEVERITY_WARNING, "LAUNCHER GONE",
            "nodes can no longer be killed, paused or restarted from here");
    else if (model->is_launcher_suspended)
        set(diagnosis, SEVERITY_WARNING, "LAUNCHER SUSPENDED", "type 'bg' in the shell that started it");
    else
        judge_working(model, summary, has_cause, diagnosis);
    diagnosis->causes_at = causes.text[0] ? strlen(diagnosis->text) + 2 : 0;
    diagnosis->harmless_at = strlen(diagnosis->text) + counted_bytes;
    format_append(diagnosis->text, sizeof diagnosis->text, "%s", causes.text);
    memcpy(diagnosis->ends_cause, causes.ends_cause, sizeof diagnosis->ends_cause);
    memcpy(diagnosis->node, causes.node, sizeof diagnosis->node);
    diagnosis->remedy = causes.remedy;
    diagnosis->has_task_problem = causes.has_task_problem;
}
