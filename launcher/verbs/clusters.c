/* The verbs status, ps and prune. They read the cluster files, and so also work after a cluster has ended,
 * or its launcher has died. */
#include <errno.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/control.h"
#include "cluster/cluster.h"
#include "cluster/machine.h"
#include "control/cluster_status.h"
#include "hive/clock.h"
#include "hive/cluster_file.h"
#include "hive/file.h"
#include "hive/json.h"
#include "hive/memory.h"
#include "hive/terminal.h"
#include "hosts/hosts.h"
#include "hosts/used_hosts.h"
#include "verbs/load_verb.h"
#include "verbs/verbs.h"

/* ---- status ---- */

/* The launcher died, so the last states of the nodes were not recorded. */
static bool is_dead(const struct hive_cluster_file *cluster_file)
{
    return cluster_file->launcher.pid && !hive_cluster_file_is_running(cluster_file);
}

/* Corrects the states of nodes that died with their launcher. `was` gets the recorded ones. */
static void correct_states(struct hive_cluster_file *cluster_file, enum hive_node_state *was)
{
    for (size_t i = 0; i < cluster_file->node_count; i++) {
        struct hive_cluster_file_node *node = &cluster_file->nodes[i];
        was[i] = node->state;
        if (node->process.pid && !hive_process_is_alive(node->process)) {
            node->state = HIVE_NODE_DEAD;
            node->process = (struct hive_process){0};
        }
    }
}

/* `exit_status` is as of waitpid. These two are as in GET /tasks: both are null while the node runs. */
static void add_exit_code(const struct hive_cluster_file_node *node, cJSON *json)
{
    int status = node->exit_status;
    bool has_ended = !node->process.pid && node->starts;
    cJSON_AddItemToObject(json, "exit_code",
                          has_ended && WIFEXITED(status) ? cJSON_CreateNumber(WEXITSTATUS(status))
                                                         : cJSON_CreateNull());
    cJSON_AddItemToObject(json, "signal",
                          has_ended && WIFSIGNALED(status) ? cJSON_CreateNumber(WTERMSIG(status))
                                                           : cJSON_CreateNull());
}

/* The field "links" of 'launcher links --json'; null if the launcher does not answer. */
static cJSON *link_faults_json(const struct hive_cluster_file *cluster_file)
{
    if (!hive_cluster_file_is_running(cluster_file) || !cluster_file->can_fault)
        return cJSON_CreateArray();
    const struct control_request request = {.verb = CONTROL_SHOW_LINKS};
    struct hive_buffer answer = {0};
    struct hive_error ignored;
    cJSON *json = control_send(cluster_file, &request, &answer, &ignored) == HIVE_EXIT_OK
                      ? hive_json_parse_object(answer.data, answer.size, NULL)
                      : NULL;
    cJSON *links = cJSON_DetachItemFromObjectCaseSensitive(json, "links");
    cJSON_Delete(json);
    hive_buffer_finish(&answer);
    return links ? links : cJSON_CreateNull();
}

static void print_status_json(const struct hive_cluster_file *cluster_file, const enum hive_node_state *was,
                              const struct survey_node *leader)
{
    char *text = hive_cluster_file_json(cluster_file);
    cJSON *json = hive_json_parse_object(text, strlen(text), NULL), *node;
    size_t i = 0;
    free(text);
    cJSON_DeleteItemFromObjectCaseSensitive(json, "supervisor");
    cJSON_ArrayForEach(node, cJSON_GetObjectItemCaseSensitive(json, "nodes")) {
        add_exit_code(&cluster_file->nodes[i], node);
        if (is_dead(cluster_file))
            cJSON_AddStringToObject(node, "was", hive_node_state_names[was[i]]);
        i++;
    }
    cJSON_AddBoolToObject(json, "running", hive_cluster_file_is_running(cluster_file));
    if (leader) {
        cJSON_AddStringToObject(json, "leader", leader->address);
        cJSON_AddStringToObject(json, "leader_name", leader->name);
    }
    const struct load_figures load = load_of(cluster_file);
    cJSON_AddItemToObject(json, "load", load_json(&load));
    cJSON_AddItemToObject(json, "links", link_faults_json(cluster_file));
    cJSON_AddStringToObject(json, "directory", cluster_file->directory);
    text = hive_json_print_and_delete(json);
    struct hive_buffer line = {0};
    hive_terminal_escape_json(&line, text);
    puts(line.data);
    hive_buffer_finish(&line);
    free(text);
}

static void print_status(const struct hive_cluster_file *cluster_file, const enum hive_node_state *was,
                         const struct survey_node *leader)
{
    bool is_running = hive_cluster_file_is_running(cluster_file);
    const struct hive_system *sys = hive_system_of(cluster_file);
    bool is_bundled = sys->program == SYSTEM_PROGRAM_BUNDLED;
    struct hive_error elsewhere;
    if (machine_check(cluster_file, &elsewhere))
        hive_options_print_error(&elsewhere);
    else if (is_running)
        printf("cluster %s is running%s%s: launcher pid %d, %s\n", cluster_file->name, is_bundled ? "" : " ",
               is_bundled ? "" : sys->title, (int)cluster_file->launcher.pid, cluster_file->directory);
    else if (cluster_file->launcher.pid && cluster_file->keep)
        printf("cluster %s is dead: its launcher (pid %d) died; 'launcher --top --name %s' starts it again, "
               "%s\n",
               cluster_file->name, (int)cluster_file->launcher.pid, cluster_file->name,
               cluster_file->directory);
    else if (cluster_file->launcher.pid)
        printf("cluster %s is dead: its launcher (pid %d) died; 'launcher prune' removes it, %s\n",
               cluster_file->name, (int)cluster_file->launcher.pid, cluster_file->directory);
    else
        printf("cluster %s has ended: 'launcher --top --name %s' starts it again, %s\n", cluster_file->name,
               cluster_file->name, cluster_file->directory);
    printf("%-6s %-6s %-12s %-22s %8s %8s %7s\n", "NODE", "ROLE",
           is_dead(cluster_file) ? "STATE WAS" : "STATE", "ADDRESS", "PID", "FOR", "STARTS");
    for (size_t i = 0; i < cluster_file->node_count; i++) {
        const struct hive_cluster_file_node *node = &cluster_file->nodes[i];
        char age[HIVE_AGE_BYTES], pid[16] = "-";
        hive_format_age(node->changed_monotonic_ms && is_running
                            ? hive_clock_monotonic_ms() - node->changed_monotonic_ms
                            : hive_clock_unix_ms() - node->changed_at_ms,
                        age);
        if (node->process.pid)
            snprintf(pid, sizeof pid, "%d", (int)node->process.pid);
        printf("%-6s %-6s %-12s %-22s %8s %8s %7d\n", node->name,
               leader && strcmp(node->name, leader->name) == 0 ? "leader"
                                                               : layout_role_word(cluster_file, node->role),
               is_dead(cluster_file) && was[i] != node->state ? hive_node_state_names[was[i]]
                                                              : node_state_word(node),
               node->address, pid, age, node->starts);
    }
    print_load(cluster_file);
    if (is_running && cluster_file->slow > 1)
        printf("\nslow motion: %d times as slow ('launcher slow off' ends it)\n", cluster_file->slow);
    if (is_running && cluster_file->can_fault)
        print_link_faults(cluster_file);
}

static void warn_if_outdated(const char *directory)
{
    struct statvfs disk;
    if (statvfs(directory, &disk) == 0 &&
        ((disk.f_blocks > 0 && disk.f_bavail == 0) || (disk.f_files > 0 && disk.f_favail == 0)))
        fprintf(
            stderr,
            "launcher: the disk of %s is full, so the states of its nodes may be out of date: 'hive status' "
            "asks the nodes themselves\n",
            directory);
}

int status_run(struct verb *verb)
{
    int status = HIVE_EXIT_OK;
    enum hive_node_state *was = hive_calloc(verb->cluster_file.node_count, sizeof *was);
    if (!hive_cluster_file_is_running(&verb->cluster_file))
        status = HIVE_EXIT_UNAVAILABLE;
    correct_states(&verb->cluster_file, was);
    struct survey queens = {0};
    if (status == HIVE_EXIT_OK && !hive_cluster_file_trust(&verb->cluster_file, NULL))
        queens = cluster_status_start(&verb->cluster_file, NULL);
    survey_wait(&queens);
    (verb->is_json ? print_status_json : print_status)(&verb->cluster_file, was, survey_leader(&queens));
    survey_finish(&queens);
    warn_if_outdated(verb->cluster_file.directory);
    free(was);
    return status;
}

/* ---- ps ---- */

enum cluster_state { CLUSTER_RUNNING, CLUSTER_ENDED, CLUSTER_DEAD, CLUSTER_DAMAGED, CLUSTER_REMOTE };
static const char *const cluster_state_names[] = {"running", "ended", "dead", "damaged", "remote", NULL};

struct node_count {
    int up, total;
};

struct ps_row {
    char name[HIVE_NAME_BYTES];
    enum cluster_state state;
    /* The next members are known. */
    bool is_readable;
    bool keep, has_drones;
    char system_name[HIVE_NAME_BYTES];
    int launcher_pid;
    struct node_count nodes[2]; /* by role */
    int64_t created_at_ms;
    char *directory; /* owned */
    /* There is a leader; its name and term. */
    bool has_leader;
    char leader[HIVE_NAME_BYTES], leader_address[HIVE_ADDRESS_BYTES];
    uint64_t term;
    struct survey status; /* of a running cluster */
};

static const struct hive_json_field count_fields[] = {
    {"up", HIVE_JSON_INT, HIVE_JSON_AT(struct node_count, up)},
    {"total", HIVE_JSON_INT, HIVE_JSON_AT(struct node_count, total)},
    {0},
};

#define PS_AT(member) HIVE_JSON_AT(struct ps_row, member)
#define READABLE      .present = offsetof(struct ps_row, is_readable)
#define LEADER        .present = offsetof(struct ps_row, has_leader)
static const struct hive_json_field ps_fields[] = {
    {"name", HIVE_JSON_TEXT, PS_AT(name)},
    {"state", HIVE_JSON_CHOICE, PS_AT(state), .names = cluster_state_names},
    {"system", HIVE_JSON_TEXT, PS_AT(system_name), READABLE},
    {"keep", HIVE_JSON_FLAG, PS_AT(keep), READABLE},
    {"launcher_pid", HIVE_JSON_INT, PS_AT(launcher_pid), READABLE},
    {"queens", HIVE_JSON_OBJECT, PS_AT(nodes[HIVE_ROLE_QUEEN]), .fields = count_fields, READABLE},
    {"drones", HIVE_JSON_OBJECT, PS_AT(nodes[HIVE_ROLE_DRONE]), .fields = count_fields, READABLE},
    {"leader", HIVE_JSON_TEXT, PS_AT(leader_address), LEADER},
    {"leader_name", HIVE_JSON_TEXT, PS_AT(leader), LEADER},
    {"term", HIVE_JSON_NUMBER, PS_AT(term), LEADER},
    {"created_at_ms", HIVE_JSON_NUMBER, PS_AT(created_at_ms), READABLE},
    {"directory", HIVE_JSON_STRING, PS_AT(directory), READABLE},
    {0},
};

static void read_cluster(struct ps_row *row, const char *name, struct hive_http_client *client)
{
    struct hive_error error = {0};
    struct hive_cluster_file file;
    *row = (struct ps_row){.state = CLUSTER_DAMAGED};
    snprintf(row->name, sizeof row->name, "%s", name);
    if (hive_cluster_file_load(name, &file, &error)) {
        hive_options_print_error(&error); /* its row says that it is damaged */
        return;
    }
    bool is_running = hive_cluster_file_is_running(&file);
    row->state = is_running ? CLUSTER_RUNNING : file.launcher.pid ? CLUSTER_DEAD : CLUSTER_ENDED;
    if (machine_check(&file, NULL))
        row->state = CLUSTER_REMOTE;
    row->is_readable = true;
    row->has_drones = hive_system_has(hive_system_of(&file), SYSTEM_TASKS);
    snprintf(row->system_name, sizeof row->system_name, "%s", hive_system_of(&file)->name);
    row->keep = file.keep;
    row->launcher_pid = (int)file.launcher.pid;
    row->created_at_ms = file.created_at_ms;
    row->directory = hive_strdup(file.directory);
    for (size_t i = 0; i < file.node_count; i++) {
        struct hive_process process = file.nodes[i].process;
        row->nodes[file.nodes[i].role].total++;
        row->nodes[file.nodes[i].role].up +=
            hive_process_is_alive(process) && !hive_process_is_stopped(process);
    }
    if (is_running && !hive_cluster_file_trust(&file, NULL))
        row->status = cluster_status_start(&file, client);
    hive_cluster_file_finish(&file);
}

static void read_leader(struct ps_row *row)
{
    survey_wait(&row->status);
    const struct survey_node *leader = survey_leader(&row->status);
    if (leader) {
        row->has_leader = true;
        memcpy(row->leader, leader->name, sizeof row->leader);
        memcpy(row->leader_address, leader->address, sizeof row->leader_address);
        row->term = leader->health.term;
    }
    survey_finish(&row->status);
}

static void print_row(const struct ps_row *row)
{
    char counts[2][32] = {"-", "-"}, term[32] = "-", age[HIVE_AGE_BYTES] = "-";
    for (int role = HIVE_ROLE_QUEEN; role <= HIVE_ROLE_DRONE && row->is_readable; role++)
        snprintf(counts[role], sizeof counts[role], "%d/%d", row->nodes[role].up, row->nodes[role].total);
    if (row->is_readable && !row->has_drones)
        snprintf(counts[HIVE_ROLE_DRONE], sizeof *counts, "(%.20s)", row->system_name);
    if (row->is_readable)
        hive_format_age(hive_clock_unix_ms() - row->created_at_ms, age);
    if (row->has_leader)
        snprintf(term, sizeof term, "%llu", (unsigned long long)row->term);
    printf("%-14s %-8s %-7s %-7s %-7s %6s %7s  %s\n", row->name, cluster_state_names[row->state],
           counts[HIVE_ROLE_QUEEN], counts[HIVE_ROLE_DRONE], row->has_leader ? row->leader : "-", term, age,
           row->directory ? row->directory : "");
}

static void print_clusters(const struct ps_row *rows, size_t count, bool is_json)
{
    struct hive_buffer json = {0};
    if (!is_json && count == 0) {
        char *state = hive_file_state_directory(NULL); /* with sudo, for example, it is another one */
        fprintf(stderr, "launcher: no clusters found in %s: 'launcher --top' starts one\n",
                state ? state : "");
        free(state);
    } else if (!is_json)
        printf("%-14s %-8s %-7s %-7s %-7s %6s %7s  %s\n", "CLUSTER", "STATE", "QUEENS", "DRONES", "LEADER",
               "TERM", "AGE", "DIRECTORY");
    for (size_t i = 0; i < count; i++) {
        hive_buffer_append_text(&json, i ? ",{" : "{");
        hive_json_append_fields(&json, ps_fields, NULL, &rows[i]);
        hive_buffer_append_text(&json, "}");
        if (!is_json)
            print_row(&rows[i]);
    }
    if (is_json)
        printf("[%s]\n", json.size ? json.data : "");
    hive_buffer_finish(&json);
}

int ps_run(struct verb *verb)
{
    struct hive_error error = {0};
    char **names = NULL;
    size_t count = 0;
    if (hive_cluster_file_names(&names, &count, &error))
        return hive_options_fail(HIVE_EXIT_FAILED, &error);
    struct hive_http_client *client = hive_http_client_create();
    struct ps_row *rows = hive_calloc(count, sizeof *rows);
    for (size_t i = 0; i < count; i++)
        read_cluster(&rows[i], names[i], client);
    for (size_t i = 0; i < count; i++)
        read_leader(&rows[i]);
    print_clusters(rows, count, verb->is_json);
    for (size_t i = 0; i < count; i++) {
        free(rows[i].directory);
        free(names[i]);
    }
    hive_http_client_destroy(client);
    free(rows);
    free(names);
    return HIVE_EXIT_OK;
}

/* ---- prune ---- */

/* Clusters to remove. */
struct candidates {
    /* Owned; of a damaged one only the name and directory are known. */
    struct hive_cluster_file *items;
    size_t count;
    /* Those with a name, whose data may still be needed. */
    size_t kept;
    /* Those that are not removed because they have a name. */
    size_t spared;
};

static void add_candidate(struct candidates *candidates, const struct hive_cluster_file *cluster_file)
{
    candidates->items = hive_realloc(candidates->items, candidates->count + 1, sizeof *candidates->items);
    candidates->items[candidates->count++] = *cluster_file;
    candidates->kept += cluster_file->keep;
}

static enum hive_exit add_named(struct candidates *candidates, const char *name)
{
    struct hive_cluster_file cluster_file;
    struct hive_error error = {0};
    int result = hive_cluster_file_load(name, &cluster_file, &error);
    if (result == -EINVAL) { /* its file is damaged */
        char *state = hive_file_state_directory(&error);
        cluster_file =
            (struct hive_cluster_file){.directory = hive_format("%s/%s", state, name), .keep = true};
        snprintf(cluster_file.name, sizeof cluster_file.name, "%s", name);
        free(state);
    } else if (result) {
        return hive_options_fail(result == -ENOENT ? HIVE_EXIT_NOT_FOUND : HIVE_EXIT_FAILED, &error);
    } else if (machine_check(&cluster_file, &error)) {
        hive_cluster_file_finish(&cluster_file);
        return hive_options_fail(HIVE_EXIT_CONFLICT, &error);
    } else if (hive_cluster_file_is_running(&cluster_file)) {
        hive_error_set(&error, -EBUSY,
                       "cluster %s is running: end it first with 'launcher stop --cluster %s'", name, name);
        hive_cluster_file_finish(&cluster_file);
        return hive_options_fail(HIVE_EXIT_CONFLICT, &error);
    }
    add_candidate(candidates, &cluster_file);
    return HIVE_EXIT_OK;
}

/* All clusters that are not running; named ones only if `with_kept`. */
static enum hive_exit add_all(struct candidates *candidates, bool with_kept)
{
    char **names = NULL;
    size_t count = 0;
    struct hive_error error = {0};
    if (hive_cluster_file_names(&names, &count, &error))
        return hive_options_fail(HIVE_EXIT_FAILED, &error);
    for (size_t i = 0; i < count; i++) {
        struct hive_cluster_file cluster_file;
        if (hive_cluster_file_load(names[i], &cluster_file, &error)) {
            hive_options_fail(HIVE_EXIT_FAILED, &error);
        } else if (machine_check(&cluster_file, NULL) || hive_cluster_file_is_running(&cluster_file)) {
            hive_cluster_file_finish(&cluster_file);
        } else if (with_kept || !cluster_file.keep) {
            add_candidate(candidates, &cluster_file);
        } else {
            candidates->spared++;
            hive_cluster_file_finish(&cluster_file);
        }
        free(names[i]);
    }
    free(names);
    return HIVE_EXIT_OK;
}

static enum hive_exit confirm(const struct candidates *candidates)
{
    char answer[16] = "";
    for (size_t i = 0; i < candidates->count; i++)
        if (candidates->items[i].keep)
            printf("%s still exists, with its data: %s\n", candidates->items[i].name,
                   candidates->items[i].directory);
    if (!isatty(STDIN_FILENO)) {
        fprintf(stderr,
                "launcher: cannot ask for confirmation without a terminal: use --yes to remove them\n");
        return HIVE_EXIT_USAGE;
    }
    printf("Permanently delete %s? [y/N] ", candidates->kept == 1 ? "it" : "them");
    fflush(stdout);
    if (fgets(answer, sizeof answer, stdin) && (answer[0] == 'y' || answer[0] == 'Y'))
        return HIVE_EXIT_OK;
    printf("nothing was deleted\n");
    return HIVE_EXIT_FAILED;
}

/* Only a running launcher connects to the hosts, and they keep the data of a named cluster. */
static void print_data_on_hosts(const struct hive_cluster_file *cluster_file,
                                const struct hive_strings *hosts)
{
    for (size_t i = 0; cluster_file->keep && i < hosts->count; i++) {
        const char *host = hosts->items[i];
        char *directory = hosts_directory(cluster_file, host);
        printf("its data remains on %s: delete ${XDG_STATE_HOME:-~/.local/state}/hive-hosts/%s\n", host,
               directory);
        free(directory);
    }
}

/* Links in a cluster's directory are not followed: a copy of the cluster would have the same. */
static void print_linked_data(const struct hive_cluster_file *cluster_file)
{
    for (size_t i = 0; i < cluster_file->node_count; i++) {
        const struct hive_cluster_file_node *node = &cluster_file->nodes[i];
        char *target = cluster_linked_data(cluster_file, node);
        if (target)
            printf("the data of %s in %s is only linked, and remains in %s\n", node->name, cluster_file->name,
                   target);
        free(target);
    }
}

static enum hive_exit remove_all(const struct candidates *candidates)
{
    enum hive_exit status = HIVE_EXIT_OK;
    struct hive_error error = {0};
    size_t fragments = 0;
    int lock = cluster_lock_all(&error);
    if (lock < 0)
        return hive_options_fail(HIVE_EXIT_FAILED, &error);
    for (size_t i = 0; i < candidates->count; i++) {
        struct hive_strings hosts;
        used_hosts_load(&candidates->items[i], &hosts); /* the list is removed with the cluster */
        print_linked_data(&candidates->items[i]);
        if (cluster_remove(&candidates->items[i], &error)) {
            status = hive_options_fail(HIVE_EXIT_FAILED, &error);
        } else {
            printf("removed %s (%s)\n", candidates->items[i].name, candidates->items[i].directory);
            print_data_on_hosts(&candidates->items[i], &hosts);
        }
        hive_strings_finish(&hosts);
    }
    if (cluster_remove_fragments(&fragments, &error))
        status = hive_options_fail(HIVE_EXIT_FAILED, &error);
    else if (candidates->count == 0 && fragments == 0)
        printf("nothing to remove%s\n",
               candidates->spared ? "; with --all, also named clusters that are not running" : "");
    close(lock);
    return status;
}

int prune_run(struct verb *verb)
{
    struct candidates candidates = {0};
    int status = HIVE_EXIT_OK;
    for (size_t i = 0; i < verb->words.count && status == HIVE_EXIT_OK; i++)
        status = (int)add_named(&candidates, verb->words.items[i]);
    if (status == HIVE_EXIT_OK && verb->words.count == 0)
        status = (int)add_all(&candidates, verb->has_all);
    if (status == HIVE_EXIT_OK && candidates.kept > 0 && !verb->is_sure)
        status = (int)confirm(&candidates);
    if (status == HIVE_EXIT_OK)
        status = (int)remove_all(&candidates);
    for (size_t i = 0; i < candidates.count; i++)
        hive_cluster_file_finish(&candidates.items[i]);
    free(candidates.items);
    return status;
}
