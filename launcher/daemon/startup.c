/* If a user waits for the start, the wait must end: with a ready cluster, or with the reason why there is
 * none. */
#include "daemon/startup.h"

#include <errno.h>

#include "backup/backup_folder.h"
#include "hive/buffer.h"

#define SLOW_START_MS      10000  /* a start that takes longer is reported as slow */
#define USELESS_MS         3000   /* a detached start fails if a node gives unusable answers this long */
#define SILENT_MS          60000  /* or if a node that has no data to load gives no answer for this long */
#define LOADING_MS         600000 /* replaces SILENT_MS for a node that has data or is on another host */
#define NO_LEADER_MS       30000  /* without a leader, a detached start fails after this time ... */
#define NO_LEADER_TIMEOUTS 10     /* ... plus this many election timeouts */

/* Returns the time since any node last came closer to being ready. Returns 0 while a node does not answer
 * yet, since that node may have a long log to read. */
static int64_t stalled_ms(const struct nodes *nodes, int64_t now_ms)
{
    int64_t least_ms = INT64_MAX;
    for (size_t i = 0; i < nodes->cluster_file->node_count; i++) {
        if (nodes->items[i]->readiness == READINESS_STARTED)
            return 0;
        if (now_ms - nodes->items[i]->reached_ms < least_ms)
            least_ms = now_ms - nodes->items[i]->reached_ms;
    }
    return least_ms;
}

static bool has_ready_queen(const struct nodes *nodes)
{
    for (size_t i = 0; i < nodes->cluster_file->node_count; i++)
        if (nodes->items[i]->plan.role == HIVE_ROLE_QUEEN && nodes->items[i]->readiness >= READINESS_READY)
            return true;
    return false;
}

/* Reports each node that answers but is not ready, with the reason if it is known. */
static void report_reasons(const struct nodes *nodes)
{
    for (size_t i = 0; i < nodes->cluster_file->node_count; i++)
        if (nodes->items[i]->readiness == READINESS_ANSWERS ||
            (nodes->items[i]->readiness == READINESS_STARTED && nodes->items[i]->useless_since_ms))
            report_event(nodes->report, REPORT_WAIT, nodes->cluster_file->nodes[i].name, "is not ready%s%s",
                         *nodes->items[i]->reason ? ": " : "", nodes->items[i]->reason);
}

/* Returns the reason why the cluster will never be ready, or NULL if it still may be. A restore needs all
 * queens. The caller of a detached start waits for the cluster, so more than half of the queens must be
 * alive, and all queens of a new cluster. A new cluster also needs all of its nodes on other hosts: if one
 * host cannot be reached, the user should know at once. */
static const char *find_hopeless(const struct startup *startup)
{
    const struct hive_cluster_file *file = startup->nodes->cluster_file;
    size_t queens = 0, dead = 0;
    for (size_t i = 0; i < file->node_count; i++) {
        bool is_queen = file->nodes[i].role == HIVE_ROLE_QUEEN;
        if (startup->nodes->cluster->is_restoring && is_queen && file->nodes[i].state == HIVE_NODE_DEAD)
            return "cannot restore the backup: a queen died, and the end of its log is above";
        if ((file->nodes[i].host || (startup->config->detach && is_queen)) &&
            file->nodes[i].state == HIVE_NODE_DEAD && !file->founded)
            return "a new cluster needs all of its nodes, and one could not be started";
        queens += is_queen;
        dead += is_queen && file->nodes[i].state == HIVE_NODE_DEAD;
    }
    return startup->config->detach && dead * 2 >= queens
               ? "too many queens died at startup: there is no majority left"
               : NULL;
}

/* Returns -EIO and a message if a node's process runs, but has given no usable answer for too long. Returns 0
 * otherwise. */
static int check_answers(const struct startup *startup, int64_t now_ms, struct hive_error *error)
{
    const struct nodes *nodes = startup->nodes;
    for (size_t i = 0; i < nodes->cluster_file->node_count; i++) {
        const struct hive_cluster_file_node *file_node = &nodes->cluster_file->nodes[i];
        const struct node *node = nodes->items[i];
        bool may_be_loading = nodes->cluster->is_resumed || nodes->cluster->is_restoring || file_node->host;
        int limit_ms = may_be_loading ? LOADING_MS : SILENT_MS;
        if (node->readiness != READINESS_STARTED)
            continue;
        if (node->useless_since_ms && now_ms - node->useless_since_ms >= USELESS_MS)
            return hive_error_set(error, -EIO, "cannot use the answers of %s: %s", file_node->name,
                                  node->reason);
        if (now_ms - node->started_ms >= limit_ms)
            return hive_error_set(error, -EIO,
                                  "%s has not answered on %s within %d s; without --detach, --top and "
                                  "--tmux, the launcher waits longer",
                                  file_node->name, file_node->address, limit_ms / 1000);
    }
    return 0;
}

static void report_restored(struct nodes *nodes)
{
    char *command = backup_folder_next_command(nodes->command->backup);
    if (command)
        report_event(nodes->report, REPORT_GOOD, "cluster",
                     "restored %s; put its data back and start its tasks with: %s", nodes->command->backup,
                     command);
    else
        report_event(nodes->report, REPORT_GOOD, "cluster", "restored %s%s", nodes->command->backup,
                     nodes->held_tasks ? "; its tasks are held until 'hive tasks release --all'" : "");
    free(command);
}

/* Marks the cluster as ready and reports that, also to a waiting parent process. Starts slow motion if
 * requested. */
static void report_ready(struct startup *startup, int64_t took_ms)
{
    struct nodes *nodes = startup->nodes;
    size_t drones = 0;
    nodes->is_ready = true;
    if (nodes->cluster->is_restoring)
        report_restored(nodes);
    nodes->cluster->is_restoring = false;
    startup->config->on_ready(startup->config);
    report_reasons(nodes);
    for (size_t i = 0; i < nodes->cluster_file->node_count; i++) {
        nodes->items[i]->is_announced = nodes->items[i]->readiness >= READINESS_READY;
        drones +=
            nodes->items[i]->plan.role == HIVE_ROLE_DRONE && nodes->items[i]->readiness >= READINESS_READY;
    }
    char workers[40] = "";
    if (hive_system_has(nodes->sys, SYSTEM_TASKS))
        snprintf(workers, sizeof workers, ", %zu drone%s", drones, drones == 1 ? "" : "s");
    if (!*nodes->leader)
        report_event(nodes->report, REPORT_WAIT, "cluster", "ready in %lld ms: leader unknown",
                     (long long)took_ms);
    else
        report_event(nodes->report, REPORT_GOOD, "cluster", "ready in %lld ms: leader %s, term %llu%s",
                     (long long)took_ms, hive_cluster_file_name_of(nodes->cluster_file, nodes->leader),
                     (unsigned long long)nodes->term, workers);
    if (startup->config->slow > 1)
        nodes_slow_down(nodes, startup->config->slow, false);
    if (startup->config->detach)
        detach_report_ready(startup->config->detach);
}

int64_t startup_follow(struct startup *startup, int64_t now_ms, struct hive_error *error)
{
    const struct nodes *nodes = startup->nodes;
    struct hive_buffer waiting = {0};
    /* After a restore, the first queen is the only voter until the others have joined. */
    enum readiness wanted = nodes->cluster->is_restoring ? READINESS_JOINED : READINESS_READY;
    int64_t took_ms = now_ms - startup->config->started_ms;
    if (nodes->is_ready || nodes->is_ending)
        return INT64_MAX;
    for (size_t i = 0; i < nodes->cluster_file->node_count; i++)
        if (nodes->items[i]->readiness != READINESS_OFF && nodes->items[i]->readiness < wanted)
            hive_buffer_format(&waiting, "%s%s", waiting.size ? ", " : "",
                               nodes->cluster_file->nodes[i].name);
    bool is_stalled = has_ready_queen(nodes) && stalled_ms(nodes, now_ms) >= SLOW_START_MS;
    bool needs_leader = hive_system_has(nodes->sys, SYSTEM_EXACT_ROLES) || !has_ready_queen(nodes);
    if ((*nodes->leader || !needs_leader) && (!waiting.size || is_stalled)) {
        report_ready(startup, took_ms);
    } else if (took_ms >= SLOW_START_MS && !startup->was_slow) {
        startup->was_slow = true;
        report_event(nodes->report, REPORT_WAIT, "cluster", "not ready after %d s: %s%s%s",
                     SLOW_START_MS / 1000, *nodes->leader ? "there is a leader" : "no leader",
                     waiting.size ? ", waiting for " : "", waiting.size ? waiting.data : "");
        report_reasons(nodes);
    }
    hive_buffer_finish(&waiting);
    const char *why = nodes->is_ready ? NULL : find_hopeless(startup);
    int64_t limit_ms = NO_LEADER_MS + NO_LEADER_TIMEOUTS * nodes->command->election_timeout.max_ms;
    if (!why && !nodes->is_ready && startup->config->detach && stalled_ms(nodes, now_ms) >= limit_ms) {
        report_reasons(nodes);
        why = "the queens elect no leader: without --detach, --top and --tmux, the cluster keeps running; "
              "see docs/majority-lost.md";
    }
    if (why) {
        char *worded = hive_system_reword(nodes->sys, why);
        hive_error_set(error, -EIO, "%s", worded);
        free(worded);
        startup->has_failed = true;
    } else if (!nodes->is_ready && startup->config->detach) {
        startup->has_failed = check_answers(startup, now_ms, error) != 0;
    }
    return startup->was_slow ? INT64_MAX : startup->config->started_ms + SLOW_START_MS;
}
