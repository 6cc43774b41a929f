/* The request goes to the cluster itself, not to its launcher. */
#include "control/transfer.h"

#include <errno.h>
#include <stdlib.h>

#include "hive/api.h"
#include "hive/memory.h"
#include "systems/system.h"

struct outcome {
    bool is_known;
    enum hive_exit status;
    struct hive_error *error;
};

static void take_outcome(void *context, enum hive_exit status, const char *text)
{
    struct outcome *outcome = context;
    outcome->is_known = true;
    outcome->status = status;
    if (status != HIVE_EXIT_OK)
        hive_error_set(outcome->error, -EIO, "the leader has not confirmed the transfer: %s", text);
}

static enum hive_exit transfer_by_route(const char *cluster, const char *address, int64_t timeout_ms,
                                        struct hive_error *error)
{
    struct hive_target target;
    struct hive_answer answer;
    if (hive_target_find(NULL, cluster, &target, error))
        return HIVE_EXIT_UNAVAILABLE;
    char *path = hive_format("/members/%s/transfer", address);
    const struct hive_call call = {.method = "POST", .path = path, .timeout_ms = timeout_ms};
    enum hive_exit status = hive_call(&target, &call, &answer, error);
    hive_answer_finish(&answer);
    hive_target_finish(&target);
    free(path);
    return status;
}

enum hive_exit transfer_leadership(const struct hive_cluster_file *cluster_file, const char *leader,
                                   const struct hive_cluster_file_node *node, int64_t timeout_ms,
                                   struct hive_error *error)
{
    const struct hive_system *sys = hive_system_of(cluster_file);
    if (!hive_system_has(sys, SYSTEM_MEMBERSHIP)) {
        hive_error_set(error, -ENOTSUP, "this does not work with %s: it has no request for that", sys->title);
        return HIVE_EXIT_CONFLICT;
    }
    if (!sys->change)
        return transfer_by_route(cluster_file->name, node->address, timeout_ms, error);
    struct outcome outcome = {.error = error};
    struct hive_session session = {.client = hive_http_client_create()};
    struct hive_change change = {
        .kind = HIVE_CHANGE_TRANSFER, .timeout_ms = timeout_ms, .done = take_outcome, .context = &outcome};
    hive_change_address(&change, node, leader);
    sys->change(&session, &change);
    while (!outcome.is_known)
        hive_http_client_wait(session.client, NULL, 0, (int)timeout_ms);
    hive_session_finish(&session);
    hive_http_client_destroy(session.client);
    return outcome.status;
}
