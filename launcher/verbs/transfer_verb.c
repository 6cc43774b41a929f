/* `launcher transfer` moves the leadership to another node. Like the other verbs that need a leader, it waits
 * for an election. */
#include <errno.h>
#include <poll.h>
#include <stdio.h>

#include "cluster/layout.h"
#include "control/cluster_status.h"
#include "control/targets.h"
#include "control/transfer.h"
#include "hive/clock.h"
#include "hive/random.h"
#include "verbs/verbs.h"

#define ELECTION_MS 5000
#define TRANSFER_MS 10000
#define RETRY_MS    50

static struct survey await_leader(const struct hive_cluster_file *file)
{
    int64_t until_ms = hive_clock_monotonic_ms() + ELECTION_MS;
    for (;;) {
        struct survey status = cluster_status_start(file, NULL);
        survey_wait(&status);
        if (survey_leader(&status) || hive_clock_monotonic_ms() >= until_ms)
            return status;
        survey_finish(&status);
        poll(NULL, 0, RETRY_MS);
    }
}

static bool can_lead(size_t i, void *context)
{
    const struct target_query *query = context;
    const struct survey_node *node = cluster_status_find(query->status, query->cluster_file->nodes[i].name);
    return node && survey_is_voter(node);
}

static int transfer(const struct hive_cluster_file *file, const struct survey *status, const char *word)
{
    struct target_query query = {.cluster_file = file,
                                 .status = status,
                                 .can_choose = can_lead,
                                 .context = &query,
                                 .random = hive_random()};
    struct hive_error error;
    size_t leader, next, count;
    int result = target_find(&query, "leader", &leader, &count, &error);
    if (!result)
        result = target_find(&query, word, &next, &count, &error);
    if (!result && !can_lead(next, &query))
        result = hive_error_set(&error, -EAGAIN, "%s cannot lead: choose a %s that answers and has a vote",
                                file->nodes[next].name, layout_role_word(file, HIVE_ROLE_QUEEN));
    if (result)
        return hive_options_fail(result == -ENOENT ? HIVE_EXIT_NOT_FOUND : HIVE_EXIT_CONFLICT, &error);
    enum hive_exit outcome = next == leader ? HIVE_EXIT_OK
                                            : transfer_leadership(file, file->nodes[leader].address,
                                                                  &file->nodes[next], TRANSFER_MS, &error);
    if (outcome != HIVE_EXIT_OK)
        return hive_options_fail((int)outcome, &error);
    printf("%s is the leader\n", file->nodes[next].name);
    return HIVE_EXIT_OK;
}

int transfer_run(struct verb *verb)
{
    struct survey members = await_leader(&verb->cluster_file);
    int status =
        transfer(&verb->cluster_file, &members, verb->words.count ? verb->words.items[0] : "follower");
    survey_finish(&members);
    return status;
}
