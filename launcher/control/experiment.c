/* This is the client's side of an experiment. daemon/experiments.c records and restores the state. */
#include "control/experiment.h"

#include <errno.h>
#include <unistd.h>

#include "control/network_faults.h"
#include "hive/buffer.h"
#include "hive/json.h"

static enum hive_exit send_for_this_process(const struct hive_cluster_file *cluster_file,
                                            enum control_verb verb, struct hive_error *error)
{
    const struct control_request request = {.verb = verb, .process = hive_process_of(getpid())};
    return control_send(cluster_file, &request, NULL, error);
}

static bool is_queen(const struct hive_cluster_file *cluster_file, const char *name)
{
    const struct hive_cluster_file_node *node = hive_cluster_file_node(cluster_file, name);
    return node && node->role == HIVE_ROLE_QUEEN;
}

int control_check_links(const struct hive_cluster_file *cluster_file, struct hive_error *error)
{
    const struct control_request request = {.verb = CONTROL_SHOW_LINKS};
    struct hive_buffer answer = {0};
    struct links links = {0};
    struct hive_error ignored; /* the caller's next request reports the error */
    int result = 0;
    if (control_send(cluster_file, &request, &answer, &ignored) == HIVE_EXIT_OK)
        hive_json_parse(answer.data, answer.size, links_fields, &links, &ignored);
    for (size_t i = 0; i < links.count && !result; i++) {
        const struct link *link = &links.items[i];
        char fault[96];
        link_describe(link, fault, sizeof fault);
        if (is_queen(cluster_file, link->from) && is_queen(cluster_file, link->to))
            result = hive_error_set(error, -EBUSY,
                                    "the link from %s to %s has a fault (%s): run 'launcher heal' first",
                                    link->from, link->to, fault);
    }
    hive_json_finish(links_fields, &links);
    hive_buffer_finish(&answer);
    return result;
}

enum hive_exit control_begin(const struct hive_cluster_file *cluster_file, struct hive_error *error)
{
    control_become_sender();
    return send_for_this_process(cluster_file, CONTROL_BEGIN, error);
}

enum hive_exit control_undo(const struct hive_cluster_file *cluster_file, struct hive_error *error)
{
    return send_for_this_process(cluster_file, CONTROL_UNDO, error);
}
