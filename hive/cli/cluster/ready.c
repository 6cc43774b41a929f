/* hive wait: waits until there is a leader, and enough queens and drones are ready. */
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include "cli/cli.h"
#include "cli/progress.h"
#include "cli/seek.h"
#include "hive/api.h"
#include "hive/clock.h"

#define CONFIRM_MS 300 /* the least wait for answers to new heartbeats, even if --timeout is shorter */
#define JITTER_MS  2   /* a leader of version 0.3.0 rounds the time of the same answer differently */

/* The state of the current leader when this command first saw it. A leader that has lost its majority, and a
 * follower that is far behind, both report that they are ready: only progress beyond this state counts. */
struct baseline {
    char id[HIVE_NAME_BYTES]; /* the leader's id; a new cluster may have the same term */
    uint64_t term;
    uint64_t log_last; /* the leader's last index; its commit index is too low just after an election */
    int64_t ack_ms;    /* the latest answer of a peer, on the leader's clock */
};

struct wait {
    struct cli cli;
    int64_t queens, drones;
    bool skips_drained;
    int64_t begun_ms; /* monotonic */
    bool is_slow;     /* see cli_survey_again */
    bool has_leader;  /* at the last check */
    struct baseline baseline;
};

const struct hive_option cli_wait_options[] = {
    {"queens", 0, HIVE_OPTION_INT, CLI_AT(wait, queens), .argument = "N",
     .help = "Also wait until N voters have caught up with the leader, for example before you restart the "
             "next one",
     .max = HIVE_QUEENS},
    {"drones", 0, HIVE_OPTION_INT, CLI_AT(wait, drones), .argument = "N",
     .help = "Until N drones have answered a new heartbeat of the leader, too: this takes about a second. "
             "Drained drones count",
     .max = HIVE_DRONES},
    {"undrained", 0, HIVE_OPTION_FLAG, CLI_AT(wait, skips_drained),
     .help = "For --drones, count only those that can get tasks"},
    CLI_OPTIONS,
};

/* Returns true if the drone has answered the leader within the last `age_ms`. The state "healthy" is not
 * enough, since a dead drone keeps it until it has missed several heartbeats. The leader does not report
 * answers of a drone that belongs to another cluster. */
static bool has_drone_answered(const struct hive_health *leader, const struct hive_drone_health *drone,
                               int64_t age_ms)
{
    if (!leader->now_ms) /* version 0.3.0 reports no age */
        return true;
    return drone->last_seen_ms && hive_health_age_ms(leader, drone->last_seen_ms) <= age_ms;
}

static int64_t count_live_drones(const struct hive_health *leader, int64_t age_ms, bool skips_drained)
{
    int64_t count = 0;
    for (size_t i = 0; i < leader->drone_count; i++)
        count += leader->drones[i].state == HIVE_DRONE_HEALTHY &&
                 !(skips_drained && leader->drones[i].is_draining) &&
                 has_drone_answered(leader, &leader->drones[i], age_ms);
    return count;
}

static void update_baseline(struct baseline *baseline, const struct hive_health *leader)
{
    bool is_clock_set_back = leader->now_ms && leader->now_ms < baseline->ack_ms;
    if (leader->term == baseline->term && strcmp(leader->id, baseline->id) == 0 && !is_clock_set_back)
        return;
    *baseline = (struct baseline){.term = leader->term, .log_last = leader->log_last};
    snprintf(baseline->id, sizeof baseline->id, "%s", leader->id);
    for (size_t i = 0; i < leader->peer_count; i++)
        if (leader->peers[i].last_ack_ms > baseline->ack_ms)
            baseline->ack_ms = leader->peers[i].last_ack_ms;
}

static bool has_answered(const struct hive_peer_health *peer, const struct baseline *baseline)
{
    return peer->last_ack_ms > baseline->ack_ms + JITTER_MS;
}

static bool has_majority(const struct survey_node *leader, const struct baseline *baseline)
{
    const struct hive_health *health = &leader->health;
    size_t answered = strcmp(health->standing, "voter") == 0;
    for (size_t i = 0; i < health->peer_count; i++)
        answered += strcmp(health->peers[i].kind, "voter") == 0 && has_answered(&health->peers[i], baseline);
    return answered > survey_voters(leader) / 2;
}

static bool has_caught_up(const struct survey_node *queen, const struct baseline *baseline)
{
    return queen->is_answered && queen->health.ready && queen->health.log_applied >= baseline->log_last;
}

/* Counts the voters that are ready and have caught up with the baseline. The leader knows what a peer has on
 * its disk, and only the peer knows whether it is ready. `status` has an entry for each address of a queen,
 * since the leader may know a queen by another address than the queen itself does. */
static int64_t count_ready_queens(const struct survey *status, const struct survey_node *leader,
                                  const struct baseline *baseline)
{
    int64_t count = has_caught_up(leader, baseline);
    for (size_t i = 0; i < leader->health.peer_count; i++) {
        const struct hive_peer_health *peer = &leader->health.peers[i];
        bool is_ready = false;
        for (size_t j = 0; j < status->count; j++) {
            const struct survey_node *queen = status->nodes[j];
            if (strcmp(queen->address, peer->address) == 0 || survey_is_known_as(queen, peer->address))
                is_ready |= has_caught_up(queen, baseline);
        }
        count += is_ready && strcmp(peer->kind, "voter") == 0 && has_answered(peer, baseline) &&
                 peer->match >= baseline->log_last;
    }
    return count;
}

/* Checks once whether the cluster has a leader and enough ready queens and drones. If it does not yet,
 * returns HIVE_EXIT_UNAVAILABLE, and `reason` says what is missing. */
static enum hive_exit check_cluster(struct wait *wait, struct hive_error *reason)
{
    enum hive_exit exit_status = cli_look_up(&wait->cli, reason);
    struct survey status = {0};
    char why[CLI_REASON_BYTES] = "";
    int64_t waited_ms = hive_clock_monotonic_ms() - wait->begun_ms;
    wait->has_leader = false;
    if (exit_status != HIVE_EXIT_OK)
        return exit_status;
    cli_survey_again(&wait->cli.target, wait->begun_ms + wait->cli.timeout_ms, &wait->is_slow, &status);
    const struct survey_node *leader = survey_leader(&status);
    if (leader)
        update_baseline(&wait->baseline, &leader->health);
    wait->has_leader = leader && has_majority(leader, &wait->baseline);
    int64_t ready = leader ? count_ready_queens(&status, leader, &wait->baseline) : 0;
    int64_t healthy = leader ? count_live_drones(&leader->health, waited_ms, wait->skips_drained) : 0;
    cli_survey_explain(&status, why);
    if (!leader)
        hive_error_set(reason, 0, "there is no leader: %s", why);
    else if (!wait->has_leader)
        hive_error_set(reason, 0, "no majority has answered the leader %s since this command began",
                       leader->address);
    else if (ready < wait->queens)
        hive_error_set(reason, 0, "%lld of %lld queens are ready and have caught up with the leader",
                       (long long)ready, (long long)wait->queens);
    else if (healthy < wait->drones)
        hive_error_set(reason, 0,
                       "%lld of %lld %sdrones have joined, and answered the leader since this command began",
                       (long long)healthy, (long long)wait->drones, wait->skips_drained ? "undrained " : "");
    bool is_ready = wait->has_leader && ready >= wait->queens && healthy >= wait->drones;
    survey_finish(&status);
    hive_target_finish(&wait->cli.target);
    return is_ready ? HIVE_EXIT_OK : HIVE_EXIT_UNAVAILABLE;
}

int cli_wait(const struct hive_command *command, int argc, char **argv)
{
    struct wait wait = {.cli.timeout_ms = 3 * CLI_TIMEOUT_MS};
    struct hive_error reason = {{0}};
    int exit_status;
    if (!cli_parse(&wait.cli, command, argc, argv, &exit_status))
        return exit_status;
    wait.begun_ms = hive_clock_monotonic_ms();
    int64_t end_ms = wait.begun_ms + wait.cli.timeout_ms;
    enum hive_exit result = check_cluster(&wait, &reason);
    if (wait.baseline.term && end_ms < hive_clock_monotonic_ms() + CONFIRM_MS)
        end_ms = hive_clock_monotonic_ms() + CONFIRM_MS;
    for (int pause_ms = 0; result == HIVE_EXIT_UNAVAILABLE && hive_clock_monotonic_ms() < end_ms;) {
        cli_progress(&wait.cli, "waiting: %s", reason.message);
        cli_pause(pause_ms = cli_longer_pause(pause_ms));
        result = check_cluster(&wait, &reason);
    }
    cli_progress_clear();
    if (result == HIVE_EXIT_UNAVAILABLE)
        cli_fail(result, "not ready after %g s: %s", (double)wait.cli.timeout_ms / 1000, reason.message);
    else if (result != HIVE_EXIT_OK)
        cli_fail(result, "%s", reason.message);
    else if (wait.cli.json)
        puts("{\"result\":\"OK\"}");
    if (result == HIVE_EXIT_UNAVAILABLE && wait.has_leader)
        cli_set_problem_type("not-ready");
    cli_end(&wait.cli);
    return (int)result;
}
