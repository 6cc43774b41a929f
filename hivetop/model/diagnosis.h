/* What is wrong with the cluster, in one sentence, and what helps. Pure. */
#ifndef MODEL_DIAGNOSIS_H
#define MODEL_DIAGNOSIS_H

#include <stdbool.h>
#include <stddef.h>

#include "model/action.h"
#include "model/model.h"
#include "model/summary.h"

#define DIAGNOSIS_TEXT_BYTES 512

enum severity { SEVERITY_UNKNOWN, SEVERITY_WELL, SEVERITY_CALM, SEVERITY_WARNING, SEVERITY_BAD };

struct diagnosis {
    enum severity severity;
    /* "AT RISK" */
    const char *label;
    /* The same for programs, which know fewer states: "UNKNOWN" if there is no label. */
    const char *state;
    /* "one more failure stops all writes: q2 is down" */
    char text[DIAGNOSIS_TEXT_BYTES];
    /* Where its causes begin, which are enough on a narrow screen; 0: there are none. */
    size_t causes_at;
    /* If this is not 0, the text from here on names only faults that do not affect the state. */
    size_t harmless_at;
    /* The places between two causes, counted from `causes_at`. */
    bool ends_cause[DIAGNOSIS_TEXT_BYTES];
    /* The failures that the cluster survives: as in the summary, but none if writes do not work as it is. */
    int spare;
    /* The node to look at first; empty: none. */
    char node[HIVE_ADDRESS_BYTES];
    /* One of its causes is about tasks: one finds no drone, fails again and again, or is held. */
    bool has_task_problem;
    /* The name of the leader; empty: none. */
    char leader[HIVE_ADDRESS_BYTES];
    /* What helps it; ACTION_NONE: its messages or details may tell. */
    enum action_kind remedy;
};

void diagnosis_make(const struct model *model, const struct summary *summary, struct diagnosis *diagnosis);

/* Writes why the node is not well ("killed by you", "no link to q2,q4", "disk stalled"). False: it is well,
 * and the text is empty. */
bool diagnosis_of_node(const struct model *model, const struct summary *summary, const struct node *node,
                       char *text, size_t bytes);

/* Like diagnosis_of_node, but for people. The cut links of a queen are one phrase that fits into `columns`,
 * such as "cut off from q3, q4". Only problems that do not follow from the cut come after it. */
bool diagnosis_note(const struct model *model, const struct summary *summary, const struct node *node,
                    int columns, char *text, size_t bytes);

/* False also for a node whose faulty links are the problem of the nodes at their other ends. */
bool diagnosis_is_unwell(const struct model *model, const struct summary *summary, const struct node *node);

/* The queen is not well, but only because there is no leader: the cause is elsewhere. */
bool diagnosis_only_lacks_leader(const struct model *model, const struct summary *summary,
                                 const struct node *node);

/* Links from the node are cut, delayed or lossy. Slow motion does not count. */
bool diagnosis_has_faults(const struct model *model, const struct node *node);

#endif
