/* How a program knows one thing about a cluster. What was refused or is missing never counts as empty. */
#ifndef CLIENT_FACT_H
#define CLIENT_FACT_H

#include <stdint.h>

#define FACT_REASON_BYTES 160

enum fact_state { FACT_OBSERVED, FACT_REFUSED, FACT_UNKNOWN };
extern const char *const fact_state_names[]; /* "observed", "refused", "unknown" */

struct fact {
    enum fact_state state;
    /* The age of the observation, if the fact was observed. */
    int64_t age_ms;
    /* Why the fact was not observed, and what helps. */
    char reason[FACT_REASON_BYTES];
};

#endif
