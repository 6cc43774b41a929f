/* Counts what happened in the runs. A simulator without failures proves nothing if nothing ever goes wrong in
 * it. So each count has a minimum, and a campaign that misses one fails. */
#ifndef SIM_COVERAGE_H
#define SIM_COVERAGE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* X(name, text, minimum in 1,000 runs) */
#define SIM_COVERAGE(X)                                                                                      \
    X(ELECTIONS, "elections won", 5000)                                                                      \
    X(STEP_DOWNS, "leaders that stepped down", 500)                                                          \
    X(COMMITS, "entries committed", 100000)                                                                  \
    X(TRUNCATIONS, "logs truncated", 100)                                                                    \
    X(INSTALLS, "snapshots installed", 200)                                                                  \
    X(INSTALLS_KEEPING, "… with a log that already agreed", 0.2)                                             \
    X(SNAPSHOTS, "snapshots taken", 2000)                                                                    \
    X(SNAPSHOTS_FAILED, "snapshots failed", 5)                                                               \
    X(STREAMS_BROKEN, "snapshot transfers interrupted", 50)                                                  \
    X(STREAMS_RESUMED, "snapshot transfers continued", 10)                                                   \
    X(CONFIGURATIONS, "membership changes committed", 500)                                                   \
    X(ROLLBACKS, "membership changes rolled back", 5)                                                        \
    X(JOINS, "queens that joined", 200)                                                                      \
    X(PROMOTIONS, "queens promoted to voters", 100)                                                          \
    X(REMOVALS, "queens removed", 50)                                                                        \
    X(LEADERS_REMOVED, "leaders removed", 5)                                                                 \
    X(TRANSFERS, "leadership transfers", 100)                                                                \
    X(TRANSFERS_FAILED, "leadership transfers failed", 5)                                                    \
    X(TIME_OUTS, "queens timed out by the user", 200)                                                        \
    X(TIME_OUTS_IN_TRANSFERS, "… during a leadership transfer", 5)                                           \
    X(TIME_OUTS_IN_CHANGES, "… during a membership change", 5)                                               \
    X(TIME_OUTS_IN_SNAPSHOTS, "… while a snapshot is taken or sent", 5)                                      \
    X(CRASHES, "crashes", 3000)                                                                              \
    X(POWER_LOSSES, "… with a power loss", 1000)                                                             \
    X(CRASHES_IN_DISK, "… during a disk operation", 200)                                                     \
    X(STOPS, "queens stopped", 300)                                                                          \
    X(LOST_SECTORS, "unsynced sectors lost", 1000)                                                           \
    X(TORN_TAILS, "torn log ends removed", 50)                                                               \
    X(RECOVERIES, "logs recovered", 2000)                                                                    \
    X(SNAPSHOTS_LOADED, "… with a snapshot", 500)                                                            \
    X(WIPES, "disks wiped", 100)                                                                             \
    X(DISK_ERRORS, "disk errors", 100)                                                                       \
    X(PAUSES, "processes paused", 300)                                                                       \
    X(STALLS, "disks stalled", 300)                                                                          \
    X(PARTITIONS, "partitions", 500)                                                                         \
    X(LEADERS_GONE, "ends of a leader noticed by closed connections", 200)                                   \
    X(LASTING_LEADERS, "leaders that stayed in office under lasting faults", 1000)                           \
    X(LEADERS_OF_FAULTY, "… without a healthy majority", 50)                                                 \
    X(LASTING_COMMITS, "whole logs applied under lasting faults", 2000)                                      \
    X(HUNG_DISKS, "followers that got entries while their disk hung", 500)                                   \
    X(SLOW_BATCHES, "batches that slow followers acknowledged", 2000)                                        \
    X(SLOW_SEARCHES, "… after entries that conflict", 5)                                                     \
    X(SLOW_SNAPSHOTS, "… after a snapshot", 10)                                                              \
    X(PACKETS, "messages", 1000000)                                                                          \
    X(PACKETS_LOST, "messages lost", 10000)                                                                  \
    X(PACKETS_DOUBLED, "messages duplicated", 1000)                                                          \
    X(WRITES, "writes of clients", 50000)                                                                    \
    X(READS, "reads of clients", 20000)                                                                      \
    X(UNKNOWN, "requests with an unknown outcome", 1000)                                                     \
    X(PREFIXES, "keys deleted by prefix", 1000)                                                              \
    X(REPLAYS, "repeated writes with the result of the first", 100)                                          \
    X(RENEWALS, "leases renewed", 5000)                                                                      \
    X(LEASES_ENDED, "leases that ended before they were renewed", 500)                                       \
    X(LEASE_RUNS, "runs with lease reads", 50)

enum coverage_event {
#define X(name, text, floor) COVER_##name,
    SIM_COVERAGE(X)
#undef X
        COVER_COUNT
};

struct coverage {
    uint64_t counts[COVER_COUNT];
};

void coverage_add(struct coverage *sum, const struct coverage *more);
/* Prints the table. False: a count is below the minimum for this number of runs. */
bool coverage_print(const struct coverage *coverage, uint64_t runs);

#endif
