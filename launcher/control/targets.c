/* The launcher looks up a word when it carries out the request. If a program looked up the leader first and
 * then killed it by name, another queen could be leader by then. */
#include "control/targets.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/parse.h"
#include "control/cluster_status.h"
#include "hive/memory.h"
#include "systems/system.h"

/* From QUEENS on, a word means several nodes. */
enum word { NAME, LEADER, FOLLOWER, RANDOM, QUEENS, DRONES, OTHERS, ALL };

static const char *const words[] = {[NAME] = "",         [LEADER] = "leader", [FOLLOWER] = "follower",
                                    [RANDOM] = "random", [QUEENS] = "queens", [DRONES] = "drones",
                                    [OTHERS] = "others", [ALL] = "all",       NULL};

static enum word word_of(const char *text)
{
    int word = hive_parse_choice(text, words);
    for (const struct hive_system *const *sys = hive_systems; *sys; sys++) {
        size_t bytes = strlen((*sys)->member);
        if (strncasecmp(text, (*sys)->member, bytes) == 0 && strcasecmp(text + bytes, "s") == 0)
            word = QUEENS;
    }
    return word < 0 ? NAME : (enum word)word;
}

/* Copies the next name or word, and advances `*text`. False: there is none. */
static bool next_part(const char **text, char part[TARGET_BYTES])
{
    char *item = hive_parse_item(text);
    snprintf(part, TARGET_BYTES, "%s", item ? item : "");
    free(item);
    return *part;
}

static size_t count_parts(const char *target)
{
    char part[TARGET_BYTES];
    size_t count = 0;
    while (next_part(&target, part))
        count++;
    return count;
}

/* "q1," is a list of one. */
static bool is_list(const char *target)
{
    return strchr(target, ',') || count_parts(target) > 1;
}

static bool has_word(const char *target, enum word word)
{
    char part[TARGET_BYTES];
    while (next_part(&target, part)) {
        if (word_of(part) == word)
            return true;
    }
    return false;
}

/* One of several nodes is chosen. */
static bool has_choice(const char *target)
{
    return has_word(target, FOLLOWER) || has_word(target, RANDOM);
}

bool target_needs_status(const char *target)
{
    return has_word(target, LEADER) || has_word(target, FOLLOWER);
}

bool target_comes_after(const char *target, const char *other_end)
{
    return has_choice(target) && !has_choice(other_end) && !has_word(other_end, OTHERS);
}

bool target_means_many(const char *target)
{
    char part[TARGET_BYTES];
    bool is_many = is_list(target);
    while (next_part(&target, part)) {
        enum word word = word_of(part);
        if (word != NAME && word != QUEENS && word != DRONES && word != ALL)
            return false;
        is_many |= word != NAME;
    }
    return is_many;
}

bool target_is_word(const char *target)
{
    return word_of(target) != NAME;
}

static bool contains(const size_t *nodes, size_t count, size_t node)
{
    for (size_t i = 0; i < count; i++)
        if (nodes[i] == node)
            return true;
    return false;
}

static bool is_excluded(const struct target_query *query, size_t node)
{
    return contains(query->excluded, query->excluded_count, node);
}

static bool matches(const struct target_query *query, enum word word, size_t i)
{
    const struct hive_cluster_file_node *node = &query->cluster_file->nodes[i];
    const struct survey_node *leader = query->status ? survey_leader(query->status) : NULL;
    const struct survey_node *queen = query->status ? cluster_status_find(query->status, node->name) : NULL;
    switch (word) {
    case LEADER:
        return queen && queen == leader;
    case FOLLOWER:
        return queen && survey_is_voter(queen) && queen->health.raft_state != HIVE_RAFT_LEADER;
    case QUEENS:
        return node->role == HIVE_ROLE_QUEEN;
    case DRONES:
        return node->role == HIVE_ROLE_DRONE;
    case OTHERS:
        return !is_excluded(query, i);
    default:
        return true;
    }
}

/* `nodes`: those that the target has so far. */
static bool can_be_chosen(const struct target_query *query, enum word word, size_t node, const size_t *nodes,
                          size_t count)
{
    bool is_taken = contains(nodes, count, node) || (query->excluded_count == 1 && is_excluded(query, node));
    return (word == LEADER || !is_taken) && (!query->can_choose || query->can_choose(node, query->context));
}

static void add_node(size_t *nodes, size_t *count, size_t node)
{
    if (!contains(nodes, *count, node))
        nodes[(*count)++] = node;
}

/* Adds the nodes of one name or word. */
static int find_part(const struct target_query *query, const char *text, size_t *nodes, size_t *count,
                     struct hive_error *error)
{
    const struct hive_cluster_file *cluster_file = query->cluster_file;
    enum word word = word_of(text);
    if (word == NAME) {
        const struct hive_cluster_file_node *node = hive_cluster_file_node(cluster_file, text);
        if (!node)
            return hive_error_set(
                error, -ENOENT,
                "cluster %s has no node '%s': 'launcher status' lists them, and --cluster chooses a cluster",
                cluster_file->name, text);
        add_node(nodes, count, (size_t)(node - cluster_file->nodes));
        return 0;
    }
    if (word >= QUEENS && !query->allows_many)
        return hive_error_set(error, -ENOENT,
                              "'%s' means several nodes: name one, or use leader, follower or random", text);
    size_t *found = hive_calloc(cluster_file->node_count, sizeof *found), found_count = 0;
    for (size_t i = 0; i < cluster_file->node_count; i++)
        if (matches(query, word, i) && (word >= QUEENS || can_be_chosen(query, word, i, nodes, *count)))
            found[found_count++] = i;
    if (found_count > 0 && word < QUEENS)
        add_node(nodes, count, found[query->random % found_count]);
    for (size_t i = 0; i < found_count && word >= QUEENS; i++)
        add_node(nodes, count, found[i]);
    free(found);
    if (found_count > 0)
        return 0;
    return hive_error_set(error, -EAGAIN,
                          word == LEADER
                              ? "there is no leader at the moment: an election is under way, or too few "
                                "%ss are up (see 'launcher status')"
                          : word == FOLLOWER ? "there is no suitable follower at the moment: %ss that "
                                               "are paused, down or not voters do not count"
                          : word == RANDOM   ? "there is no suitable node for this"
                          : word == OTHERS   ? "cluster %s has no other nodes"
                                             : "cluster %s has none of these nodes",
                          word < RANDOM ? hive_system_of(cluster_file)->member : cluster_file->name);
}

int target_find(const struct target_query *query, const char *target, size_t *nodes, size_t *count,
                struct hive_error *error)
{
    char part[TARGET_BYTES];
    int result = 0;
    *count = 0;
    if (count_parts(target) == 0)
        return find_part(query, target, nodes, count, error);
    if (is_list(target) && !query->allows_many)
        return hive_error_set(error, -ENOENT, "'%s' means several nodes: name one", target);
    /* Choices come second, so that they avoid the nodes that are named. */
    for (int is_second = 0; is_second <= 1 && !result; is_second++) {
        for (const char *rest = target; !result && next_part(&rest, part);) {
            if (has_choice(part) == is_second)
                result = find_part(query, part, nodes, count, error);
        }
    }
    return result;
}
