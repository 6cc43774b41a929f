/* The table of counts. */
#include "sim/coverage.h"

#include <inttypes.h>

#define FLOOR_RUNS 200 /* with fewer runs, counts depend too much on chance */

static const struct {
    const char *text;
    /* Minimum in 1,000 runs. */
    double floor;
} events[COVER_COUNT] = {
#define X(name, text, floor) [COVER_##name] = {text, floor},
    SIM_COVERAGE(X)
#undef X
};

void coverage_add(struct coverage *sum, const struct coverage *more)
{
    for (size_t i = 0; i < COVER_COUNT; i++)
        sum->counts[i] += more->counts[i];
}

bool coverage_print(const struct coverage *coverage, uint64_t runs)
{
    bool is_enough = true;
    for (size_t i = 0; i < COVER_COUNT; i++) {
        uint64_t floor = runs < FLOOR_RUNS ? 0 : (uint64_t)(events[i].floor * (double)runs / 1000);
        bool is_missed = coverage->counts[i] < floor;
        printf("  %12" PRIu64 "  %s", coverage->counts[i], events[i].text);
        if (is_missed)
            printf("   BELOW THE MINIMUM of %" PRIu64, floor);
        printf("\n");
        is_enough = is_enough && !is_missed;
    }
    return is_enough;
}
