/* Whether a member keeps up with its leader, if the leader does not report when it has last heard from it.
 * Such a member can answer and follow the leader while its replies are lost, or its disk hangs. So it has to
 * reach each commit index that the leader was seen at. Pure. */
#ifndef MODEL_PACE_H
#define MODEL_PACE_H

#include <stdbool.h>
#include <stdint.h>

enum pace_state {
    PACE_UNMEASURED,
    PACE_UNPROVEN, /* the member has not reached its first goal yet */
    PACE_KEEPS_UP,
    PACE_LAGS, /* it has missed a goal, and has reached none in time since */
};

struct pace {
    enum pace_state state;
    /* The index that the member has to reach, and since when (monotonic). */
    uint64_t goal;
    int64_t since_ms;
    bool is_overdue;
};

struct model;

/* Updates the pace of all members after an answer. */
void pace_measure(struct model *model);

#endif
