/* A restored cluster publishes the same ports as the saved one. If both run on one machine, the restored
 * programs reach the real services through such a port. And once the real drone restarts, the restored one
 * takes the port, with the real clients. Held tasks publish nothing, so it is enough not to release them.
 *
 * After a real loss, a surviving drone looks just the same until it changes over to the restored cluster. So
 * the check waits for that change. A free port does not prove the change, since a restart of the real drone
 * frees the port, too. The restored cluster must also have gained a drone that was already listening here
 * when the check began. That drone is recognized by its own port, because a new --queen-host takes a new
 * process. */
#include "cli/cluster/restore_ports.h"

#include <sys/param.h>

#include "cli/cluster/local_nodes.h"
#include "cli/tasks/task.h"
#include "drone/shared_port.h"
#include "hive/clock.h"

/* A drone changes over after 5 s without its leader, and retries every 2 s; see drone/registration.c.
 * A short --timeout does not shorten this wait, or it would fail a restore after a real loss. */
#define CHANGE_OVER_MS 15000
#define PAUSE_MS       500

struct check {
    const struct cli *cli;
    uint64_t group;
    /* The TCP ports on which something was listening when the check began. */
    bool was_listening[UINT16_MAX + 1];

    /* The other members describe the latest round. */
    struct survey survey;
    /* The number of drones of the restored cluster that run here on one of those ports. */
    int own_count;
    /* The published ports that others have here, as a text for messages. */
    struct hive_buffer ports;
    /* True if another cluster may be behind one of the published ports. */
    bool has_conflict;
};

/* Sets `was_listening` from a table of sockets in /proc. Only a listener has no remote port. */
static void read_listeners(struct check *check, const char *path)
{
    char line[256], local[5], remote[5];
    FILE *table = fopen(path, "re");
    if (!table)
        return;
    while (fgets(line, sizeof line, table))
        if (sscanf(line, "%*s %*[^:]:%4s %*[^:]:%4s", local, remote) == 2 && strcmp(remote, "0000") == 0)
            check->was_listening[strtoul(local, NULL, 16)] = true;
    fclose(table);
}

/* Adds a port to the check if others have it. If no drone has the port, it may be that of a program or a
 * proxy of any cluster on this machine. */
static void add_port(struct check *check, const char *name, const char *listen)
{
    pid_t drone;
    bool is_published = shared_port_find_drone(listen, &drone);
    if (is_published && local_nodes_is_foreign(drone, &check->survey, check->group))
        check->has_conflict = true;
    else if (!is_published && shared_port_is_in_use(listen))
        check->has_conflict |= local_nodes_has_foreign(&check->survey, check->group);
    else
        return;
    hive_buffer_format(&check->ports, "%s%s had the port %s of %s", check->ports.size ? ", " : "",
                       is_published ? "a drone of another cluster" : "an unknown program", listen, name);
}

static enum hive_exit add_held_ports(cJSON *page, void *check)
{
    const cJSON *port, *entry, *entries = hive_json_find(page, "tasks");
    cJSON_ArrayForEach(entry, entries) {
        struct hive_task task = hive_task_of(entry);
        cJSON_ArrayForEach(port, task.publish)
            if (hive_task_is(&task, "held") && cJSON_IsString(port))
                add_port(check, cli_task_name(&task), port->valuestring);
    }
    return HIVE_EXIT_OK;
}

/* Surveys the restored cluster, and sets `own_count`. Returns false if that cluster would open its ports only
 * on other machines. */
static bool find_own_nodes(struct check *check)
{
    struct survey *survey = &check->survey;
    survey_discover(&check->cli->target, MIN(check->cli->timeout_ms, CLI_TIMEOUT_MS), survey);
    const struct survey_node *leader = survey_leader(survey);
    /* A cluster whose drones are not known yet may get one beside its leader. */
    bool is_here = !leader || (!leader->health.drone_count && shared_port_is_in_use(leader->address));
    for (size_t i = 0; leader && i < leader->health.drone_count; i++) {
        if (shared_port_is_in_use(leader->health.drones[i].address)) {
            survey_add(survey, leader->health.drones[i].address);
            is_here = true;
        }
    }
    survey_wait(survey);
    check->own_count = 0;
    for (size_t i = 0; i < survey->count; i++) {
        const struct survey_node *node = survey->nodes[i];
        struct hive_address address;
        bool is_own_drone = node->is_drone && local_nodes_is_member(node, check->group);
        if (is_own_drone && !hive_address_parse(node->address, &address, NULL))
            check->own_count += check->was_listening[address.port];
    }
    return is_here;
}

/* Finds out who has the published ports now. Prints any error. */
static enum hive_exit run_round(struct check *check)
{
    enum hive_exit status = HIVE_EXIT_OK;
    hive_buffer_finish(&check->ports);
    check->has_conflict = false;
    if (find_own_nodes(check))
        status = cli_each_page(check->cli, "/tasks?unfinished=1&" CLI_PAGE, add_held_ports, check);
    survey_finish(&check->survey);
    return status;
}

/* Fails unless a drone ends the conflict by changing over to the restored cluster. `seen` describes the
 * conflict. */
static enum hive_exit await_change_over(struct check *check, const char *seen)
{
    int64_t until_ms = hive_clock_monotonic_ms() + CHANGE_OVER_MS;
    int first_count = check->own_count;
    if (!check->cli->quiet)
        cli_notice("a node of another cluster runs here: waiting up to %d s in case it joins this one",
                   CHANGE_OVER_MS / 1000);
    while (hive_clock_monotonic_ms() < until_ms) {
        cli_pause(PAUSE_MS);
        enum hive_exit status = run_round(check);
        if (status || (!check->has_conflict && check->own_count > first_count))
            return status;
    }
    cli_fail(HIVE_EXIT_CONFLICT,
             "the data is back, but no task was released, since another cluster was running here, and %s. "
             "The restored programs could write to that cluster's services, and its clients to the restored "
             "ones",
             seen);
    cli_notice("if this is a drill, stop the restored cluster now, since commands that name no cluster may "
               "reach it, and rehearse on another machine");
    cli_notice("after a real loss, restart any old drone here with the new --queen-host, and repeat this "
               "command. 'hive tasks release --all' goes on regardless");
    return HIVE_EXIT_CONFLICT;
}

enum hive_exit restore_ports_check(const struct cli *cli, uint64_t group)
{
    struct check check = {.cli = cli, .group = group};
    read_listeners(&check, "/proc/net/tcp");
    read_listeners(&check, "/proc/net/tcp6");
    enum hive_exit status = run_round(&check);
    if (!status && check.has_conflict) {
        char *seen = hive_buffer_take(&check.ports);
        status = await_change_over(&check, seen);
        free(seen);
    }
    if (!status && check.ports.size)
        cli_notice("warning: %s, and gets the connections while it runs", check.ports.data);
    hive_buffer_finish(&check.ports);
    return status;
}
