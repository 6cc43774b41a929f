/* The option --wait of the verbs that start or change a task or a service. Thread: main. */
#ifndef CLI_WAIT_H
#define CLI_WAIT_H

#include "cli/tasks/task.h"

#define CLI_WAIT_LIMIT_HELP                                                                                  \
    "There is no limit unless --timeout is given: after that time, the exit status is 9"

enum cli_goal { CLI_GOAL_UP, CLI_GOAL_SCALED, CLI_GOAL_ENDED };

/* The stages in which hive apply waits for a service. The other verbs only have the first. */
enum cli_stage {
    CLI_STAGE_UP,        /* until the service is up */
    CLI_STAGE_RECOVERY,  /* until the leader no longer calls it failing; only a new crash is a failure */
    CLI_STAGE_LAST_LOOK, /* the same judgement, without a wait */
};

struct cli_wait {
    const struct cli *cli;
    enum cli_goal goal;
    enum cli_stage stage;
    const cJSON *update; /* a request or task with the awaited program; NULL: the one found first */
    int replicas;        /* what CLI_GOAL_SCALED waits for; else the number that was found last */
    int least_replicas;  /* the wait fails if the service is scaled below this number */
    int64_t deadline_ms; /* monotonic; 0: none */
    bool *has_shortfall; /* or NULL; it is set if the goal is reached, but the service is not as wanted */
    /* A listing of tasks, or NULL. The attempts that had begun by then cannot fail the wait for a service. */
    cJSON *earlier_tasks;
    bool awaits_attempt; /* the service was failing, but only in such attempts; that was printed */
    /* The awaited attempt counts as up once the service has not been seen in a pause for `recovery_ms`, the
     * length of its last failed attempt and of the pause after that. `failing_seen_ms` is monotonic. */
    int64_t failing_seen_ms, recovery_ms;
    int polls;
    int revision;                       /* of the service after the change; 0: the one found first */
    bool has_failed, has_stopped_first; /* both were printed */
    char explained[HIVE_ERROR_BYTES];   /* the last reason that was printed */
};

/* For verbs whose --timeout has no default while they wait: call it before the first request. */
struct cli_wait cli_wait_prepare(struct cli *cli, enum cli_goal goal);

/* Call it after the change was sent, which gets the whole --timeout so that its outcome is known. */
void cli_wait_begin(struct cli *cli, const struct cli_wait *wait);

/* Waits until the task or service has reached the goal. With --json, prints it, unless it was stopped. */
enum hive_exit cli_wait_for_goal(struct cli_wait wait, const char *id);

#endif
