/* A restored cluster publishes the same ports as the saved one. If both run on one machine, the restored
 * programs reach the real services through such a port. And once the real drone restarts, the restored one
 * takes the port, with the real clients. Held tasks publish nothing, so it is enough not to release them.
 *
 * After a real loss, a surviving drone looks just the same until it changes over to the restored cluster. So
 * the check waits for that change. It does not wait for the port to become free, or for the other node to
 * end, since a restart of the real drone causes both. */
#include "cli/cluster/restore_ports.h"

#include "cli/cluster/local_nodes.h"
#include "cli/tasks/task.h"
#include "client/survey.h"
#include "drone/shared_port.h"
#include "hive/clock.h"

/* A drone changes over after 5 s without its leader, and retries every 2 s; see drone/registration.c. */
#define CHANGE_OVER_MS 15000
#define PAUSE_MS       500

struct check {
    const struct cli *cli;
    uint64_t group;
    /* The published ports that are in use here, as a text for messages. */
    struct hive_buffer ports;
    /* True if one of those ports belongs to a program that is not a drone. */
    bool has_other_program;
    /* The nodes that may be behind those ports, and that are not known to belong to the restored cluster. */
    struct local_nodes others;
    /* True if the restored cluster would open its ports only on other machines. */
    bool is_elsewhere;
};

/* Adds a port to the check if it is in use. If no drone has the port, it may be that of a program or a proxy
 * of any cluster on this machine. */
static void add_port(struct check *check, const char *name, const char *listen)
{
    pid_t drone;
    if (shared_port_find_drone(listen, &drone)) {
        local_nodes_add(&check->others, drone);
    } else if (shared_port_is_in_use(listen)) {
        local_nodes_add_all(&check->others);
        check->has_other_program = true;
    } else {
        return;
    }
    hive_buffer_format(&check->ports, "%s%s of %s", check->ports.size ? ", " : "", listen, name);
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

/* Removes the nodes of the restored cluster from `others`, and sets `is_elsewhere`. */
static void find_own_nodes(struct check *check)
{
    struct survey survey;
    survey_discover(&check->cli->target, CLI_TIMEOUT_MS, &survey);
    const struct survey_node *leader = survey_leader(&survey);
    /* A cluster whose drones are not known yet may get one beside its leader. */
    check->is_elsewhere = leader && (leader->health.drone_count || !shared_port_is_in_use(leader->address));
    for (size_t i = 0; leader && i < leader->health.drone_count; i++) {
        survey_add(&survey, leader->health.drones[i].address);
        if (shared_port_is_in_use(leader->health.drones[i].address))
            check->is_elsewhere = false;
    }
    survey_wait(&survey);
    for (size_t i = 0; i < survey.count; i++) {
        const struct hive_health *health = &survey.nodes[i]->health;
        const char *group = survey.nodes[i]->is_drone ? health->cluster : health->log_group;
        if (strtoull(group, NULL, 16) == check->group)
            local_nodes_remove(&check->others, health);
    }
    survey_finish(&survey);
}

/* Waits until all of `others` have changed over to the restored cluster, and fails if one does not. */
static enum hive_exit await_others(struct check *check)
{
    int64_t until_ms = hive_clock_monotonic_ms() + CHANGE_OVER_MS;
    if (!check->cli->quiet)
        cli_notice("a node of another cluster runs here: waiting up to %d s in case it joins this one",
                   CHANGE_OVER_MS / 1000);
    while (check->others.count && hive_clock_monotonic_ms() < until_ms) {
        cli_pause(PAUSE_MS);
        find_own_nodes(check);
    }
    if (!check->others.count)
        return HIVE_EXIT_OK;
    return cli_fail(
        HIVE_EXIT_CONFLICT,
        "the data is back, but no task was released: a node of another cluster runs here (process %d), and "
        "published ports are in use: %s. The restored programs could write to that cluster's services, and "
        "its clients to the restored ones. Rehearse on a machine outside that cluster. After a real loss, "
        "free the ports and repeat this command. 'hive tasks release --all' goes on regardless",
        (int)check->others.items[0].pid, check->ports.data);
}

enum hive_exit restore_ports_check(const struct cli *cli, uint64_t group)
{
    struct check check = {.cli = cli, .group = group};
    enum hive_exit status = cli_each_page(cli, "/tasks?unfinished=1&" CLI_PAGE, add_held_ports, &check);
    if (!status && check.ports.size)
        find_own_nodes(&check);
    if (!status && !check.is_elsewhere && check.others.count)
        status = await_others(&check);
    if (!status && !check.is_elsewhere && check.has_other_program)
        cli_notice("warning: another program on this machine gets the connections to %s", check.ports.data);
    hive_buffer_finish(&check.ports);
    free(check.others.items);
    return status;
}
