/* The verbs logs and attach. */
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "cluster/layout.h"
#include "hive/clock.h"
#include "hive/cluster_file.h"
#include "hive/memory.h"
#include "options/programs.h"
#include "process/logs.h"
#include "session/foreground.h"
#include "verbs/verbs.h"

#define LINES_DEFAULT 20

/* ---- logs ---- */

static enum hive_exit check_names(const struct verb *verb, const struct log_set *set)
{
    for (size_t i = 0; i < verb->words.count; i++) {
        const char *name = verb->words.items[i];
        bool is_known =
            strcasecmp(name, "launcher") == 0 || hive_cluster_file_node(&verb->cluster_file, name);
        for (size_t file = 0; file < set->count; file++)
            is_known |= strcasecmp(set->files[file].name, name) == 0;
        if (is_known)
            continue;
        fprintf(stderr,
                "launcher: there is no node '%s' in cluster %s: 'launcher status' lists them, and --cluster "
                "chooses a cluster%s\n",
                name, verb->cluster_file.name, options_other_verb_hint());
        return HIVE_EXIT_NOT_FOUND;
    }
    return HIVE_EXIT_OK;
}

static void follow_logs(const struct verb *verb, struct log_set *set, struct log_print *print)
{
    struct log_follow changes;
    log_follow_begin(&changes, &verb->cluster_file);
    bool goes_on;
    do {
        goes_on = log_follow_wait(&changes, -1, -1);
        log_set_refresh(set);
        log_print_all(print, set, !goes_on);
    } while (goes_on && !ferror(stdout));
    log_follow_end(&changes);
    if (!hive_process_is_alive(verb->cluster_file.launcher)) /* else the reader of the output has ended */
        fprintf(stderr, "launcher: %s has ended\n", verb->cluster_file.name);
}

int logs_run(struct verb *verb)
{
    struct log_set set;
    struct log_print print;
    log_print_init(&print, true, verb->since_ms ? hive_clock_unix_ms() - verb->since_ms : 0);
    log_set_init(&set, &verb->cluster_file, &verb->words);
    int status = (int)check_names(verb, &set);
    if (status == HIVE_EXIT_OK) {
        if (verb->lines == VERB_ALL_LINES && verb->does_follow && !verb->since_ms)
            verb->lines = LINES_DEFAULT;
        if (verb->lines != VERB_ALL_LINES)
            log_set_seek_end(&set, (size_t)verb->lines);
        log_print_all(&print, &set, !verb->does_follow);
        if (verb->does_follow)
            follow_logs(verb, &set, &print);
    }
    log_set_finish(&set);
    return status;
}

/* ---- attach ---- */

/* The state of the node that was printed last. */
struct attached {
    const char *name;
    char state[16];
    pid_t pid;
};

/* Prints the node's state if it has changed. False: the node was removed. */
static bool print_state(struct attached *attached, const char *cluster, bool has_colour)
{
    struct hive_cluster_file now;
    if (hive_cluster_file_load(cluster, &now, NULL))
        return true; /* the cluster has ended, which log_follow_wait reports */
    const struct hive_cluster_file_node *node = hive_cluster_file_node(&now, attached->name);
    const char *state = node ? node_state_word(node) : "removed";
    pid_t pid = node ? node->process.pid : 0;
    if (strcmp(state, attached->state) != 0 || pid != attached->pid) {
        snprintf(attached->state, sizeof attached->state, "%s", state);
        attached->pid = pid;
        printf(has_colour ? "\033[1m-- %s is %s" : "-- %s is %s", attached->name, state);
        if (pid)
            printf(" (pid %d), http://%s", (int)pid, node->address);
        puts(has_colour ? "\033[0m" : "");
    }
    bool is_there = node != NULL;
    hive_cluster_file_finish(&now);
    return is_there;
}

static enum hive_exit attach_node(const struct verb *verb)
{
    struct attached attached = {.name = verb->words.items[0]};
    const struct hive_cluster_file *cluster_file = &verb->cluster_file;
    struct log_set set;
    struct log_print print;
    struct log_follow changes;
    const struct hive_cluster_file_node *node = hive_cluster_file_node(cluster_file, attached.name);
    if (!node) {
        fprintf(stderr,
                "launcher: there is no node '%s' in cluster %s: 'launcher status' lists them, and --cluster "
                "chooses a cluster\n",
                attached.name, cluster_file->name);
        return HIVE_EXIT_NOT_FOUND;
    }
    attached.name = node->name;
    log_print_init(&print, false, 0);
    log_set_init(&set, cluster_file, &verb->words);
    log_follow_begin(&changes, cluster_file);
    log_set_seek_end(&set, verb->lines == VERB_ALL_LINES ? LINES_DEFAULT : (size_t)verb->lines);
    for (bool goes_on = true;;) {
        log_print_all(&print, &set, !goes_on);
        bool is_there = !log_follow_has_new_cluster_file(&changes) ||
                        print_state(&attached, cluster_file->name, print.has_colour);
        fflush(stdout);
        if (!goes_on && !hive_process_is_alive(cluster_file->launcher))
            fprintf(stderr, "launcher: %s has ended\n", cluster_file->name);
        if (!goes_on || !is_there || ferror(stdout))
            break;
        goes_on = log_follow_wait(&changes, -1, -1);
        log_set_refresh(&set);
    }
    log_follow_end(&changes);
    log_set_finish(&set);
    return HIVE_EXIT_OK;
}

/* Otherwise the launcher has no log, and there is nothing to show. */
static bool is_in_background(const struct hive_cluster_file *cluster_file)
{
    char output[PATH_MAX] = "", *path = hive_format("/proc/%d/fd/1", (int)cluster_file->launcher.pid);
    ssize_t bytes = readlink(path, output, sizeof output - 1);
    free(path);
    return bytes < 0 || strstr(output, "/logs/launcher.log");
}

int attach_run(struct verb *verb)
{
    if (!hive_cluster_file_is_running(&verb->cluster_file)) {
        fprintf(stderr, "launcher: cluster %s is not running: 'launcher logs --cluster %s' shows its logs\n",
                verb->cluster_file.name, verb->cluster_file.name);
        return HIVE_EXIT_UNAVAILABLE;
    }
    if (!verb->words.count && !is_in_background(&verb->cluster_file)) {
        fprintf(stderr,
                "launcher: cluster %s runs in the foreground of another terminal or script: "
                "'launcher logs -f' follows its nodes\n",
                verb->cluster_file.name);
        return HIVE_EXIT_CONFLICT;
    }
    return verb->words.count ? (int)attach_node(verb) : foreground_run(&verb->cluster_file, verb->lines);
}
