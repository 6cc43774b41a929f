/* hive status: the queens and drones, or why there is no leader. */
#include <stdio.h>
#include <string.h>

#include "base/drone_label.h"
#include "base/json.h"
#include "cli/cli.h"
#include "client/survey.h"
#include "hive/buffer.h"
#include "hive/cluster_file.h"
#include "hive/encoding.h"
#include "hive/json.h"
#include "hive/terminal.h"

#define STATUS_TIMEOUT_MS 2000 /* shorter than for other verbs, which need an answer */
#define SILENCE_MS        5000 /* in slow motion, a queen answers the leader every few seconds */

const struct hive_option cli_status_options[] = {CLI_OPTIONS};

static const struct cli_table_column queen_columns[] = {
    {"QUEEN", false},  {"ROLE", false},     {"TERM", true}, {"LAST", true},  {"COMMIT", true},
    {"APPLIED", true}, {"HEARTBEAT", true}, {"UP", true},   {"NOTE", false},
};

/* NAME comes late, as for drones, so that the other columns have the same numbers in every cluster. */
static const struct cli_table_column named_queen_columns[] = {
    {"QUEEN", false},  {"ROLE", false},     {"TERM", true}, {"LAST", true},  {"COMMIT", true},
    {"APPLIED", true}, {"HEARTBEAT", true}, {"UP", true},   {"NAME", false}, {"NOTE", false},
};

static const struct cli_table_column drone_columns[] = {
    {"DRONE", false}, {"STATE", false}, {"SEEN", true}, {"RUNNING", true}, {"NAME", false}, {"NOTE", false},
};

/* Queens do not know their names: only the file of a local cluster has them. False: none has a name. */
static bool name_queens(struct survey *status, const char *cluster)
{
    struct hive_cluster_file cluster_file;
    bool has_names = false;
    if (hive_cluster_file_find_running(cluster ? cluster : hive_cluster_file_of_task(), &cluster_file, NULL))
        return false;
    for (size_t i = 0; i < status->count; i++) {
        struct survey_node *queen = status->nodes[i];
        const char *address = *queen->health.address ? queen->health.address : queen->address;
        const char *name = hive_cluster_file_name_of(&cluster_file, address);
        if (name != address) {
            snprintf(queen->name, sizeof queen->name, "%s", name);
            has_names = true;
        }
    }
    hive_cluster_file_finish(&cluster_file);
    return has_names;
}

/* The queen follows the leader, which hears nothing from it: the network is broken in one direction. The
 * queen itself cannot know that. */
static bool is_unheard(const struct survey_node *queen, const struct survey_node *leader)
{
    for (size_t i = 0; leader && i < leader->health.peer_count; i++) {
        const struct hive_peer_health *peer = &leader->health.peers[i];
        int64_t heard_ms = peer->last_ack_ms;
        if (!peer->has_progress || strcmp(peer->address, queen->health.address) != 0)
            continue;
        if (!heard_ms && leader->health.transition_count > 0) /* not since its election */
            heard_ms = leader->health.transitions[leader->health.transition_count - 1].time_ms;
        return hive_health_age_ms(&leader->health, heard_ms) > SILENCE_MS;
    }
    return false;
}

/* Such as old queens that were started again beside the cluster that was restored from their backup. */
static bool is_of_another_cluster(const struct survey_node *queen, const struct survey_node *leader)
{
    return leader && *queen->health.log_group && *leader->health.log_group &&
           strcmp(queen->health.log_group, leader->health.log_group) != 0;
}

/* The cells up to UP. */
static void add_queen_state(struct cli_table *table, const struct survey_node *queen)
{
    const struct hive_health *health = &queen->health;
    cli_table_add(table, "%s", queen->address);
    if (!queen->is_answered) {
        cli_table_add(table, "unreachable");
        for (size_t i = 2; i < sizeof queen_columns / sizeof *queen_columns - 1; i++)
            cli_table_add(table, "-");
        return;
    }
    cli_table_add(table, "%s", hive_health_role(health));
    cli_table_add(table, "%llu", (unsigned long long)health->term);
    cli_table_add(table, "%llu", (unsigned long long)health->log_last);
    cli_table_add(table, "%llu", (unsigned long long)health->log_commit);
    cli_table_add(table, "%llu", (unsigned long long)health->log_applied);
    cli_table_add_age(table, health->raft_state == HIVE_RAFT_LEADER
                                 ? -1
                                 : hive_health_age_ms(health, health->last_heartbeat_ms));
    cli_table_add_age(table, health->uptime_ms);
}

static void add_queen_note(struct cli_table *table, const struct survey_node *queen,
                           const struct survey_node *leader)
{
    const struct hive_health *health = &queen->health;
    if (!queen->is_answered) {
        cli_table_add(table, "%s", queen->failure);
        return;
    }
    struct hive_buffer note = {0};
    hive_buffer_append_text(&note, *health->reason || health->ready ? health->reason : "not ready");
    if (is_of_another_cluster(queen, leader))
        hive_buffer_format(&note, "%sthis is another cluster than that of %s", note.size ? "; " : "",
                           leader->address);
    if (!note.size && is_unheard(queen, leader))
        hive_buffer_append_text(&note, "the leader gets no answers from it: check the network between them");
    for (size_t i = 0; i < health->warning_count; i++)
        hive_buffer_format(&note, "%s%s: %s", note.size ? "; " : "", health->warnings[i].type,
                           health->warnings[i].detail);
    cli_table_add(table, "%s", note.data);
    hive_buffer_finish(&note);
}

static void print_queens(const struct survey *status, const struct survey_node *leader, bool has_names)
{
    struct cli_table table =
        has_names ? CLI_TABLE_WITH_REASONS(named_queen_columns) : CLI_TABLE_WITH_REASONS(queen_columns);
    for (size_t i = 0; i < status->count; i++) {
        const struct survey_node *queen = status->nodes[i];
        if (queen->is_drone)
            continue;
        add_queen_state(&table, queen);
        if (has_names)
            cli_table_add(&table, "%s", *queen->name ? queen->name : "-");
        add_queen_note(&table, queen, leader);
    }
    cli_table_print(&table, stdout);
    cli_table_finish(&table);
}

/* The answer itself, since the struct lacks the warnings of drones. The first of these; the others follow in
 * the order of the struct. */
static cJSON *parse(const struct survey_node *queen)
{
    return hive_json_parse_object(queen->json, strlen(queen->json), NULL);
}

static const cJSON *first_drone(const cJSON *health)
{
    const cJSON *drones = cJSON_GetObjectItemCaseSensitive(health, "drones");
    return drones ? drones->child : NULL;
}

static void add_absent_drones(struct cli_table *table, const struct survey_node *leader, const cJSON *entries,
                              const char *state, const char *note)
{
    const cJSON *entry;
    cJSON_ArrayForEach(entry, entries) {
        const char *address = json_text(entry, "address");
        const char *name = json_text(entry, "name");
        const char *hostname = json_text(entry, "hostname");
        cli_table_add(table, "%s", address);
        cli_table_add(table, "%s", state);
        cli_table_add_age(table, hive_health_age_ms(&leader->health, cli_number(entry, "lost_at_ms")));
        cli_table_add(table, "-");
        cli_table_add(table, "%s", drone_label(name, hostname, address));
        cli_table_add(table, "%s; if for good: hive drones --forget %s", note,
                      drone_label(name, hostname, address));
    }
}

static void print_drones(const struct survey_node *leader)
{
    struct cli_table table = CLI_TABLE_WITH_REASONS(drone_columns);
    cJSON *json = parse(leader);
    const cJSON *entry = first_drone(json);
    for (size_t i = 0; i < leader->health.drone_count; i++, entry = entry->next) {
        const struct hive_drone_health *drone = &leader->health.drones[i];
        cli_table_add(&table, "%s", drone->address);
        cli_table_add(&table, "%s",
                      cli_drone_state(hive_drone_state_names[drone->state], drone->is_draining));
        cli_table_add_age(&table, hive_health_age_ms(&leader->health, drone->last_seen_ms));
        cli_table_add(&table, "%d", drone->running);
        cli_table_add(&table, "%s", drone_label(drone->name, json_text(entry, "hostname"), drone->address));
        cli_add_drone_note(&table, entry);
    }
    add_absent_drones(&table, leader, hive_json_find(json, "lost_drones"), "lost", "stopped or unreachable");
    add_absent_drones(&table, leader, hive_json_find(json, "stopped_drones"), "stopped",
                      "it was not drained");
    cJSON_Delete(json);
    putchar('\n');
    cli_table_print(&table, stdout);
    cli_table_finish(&table);
}

static void print_shortfall(const char *detail)
{
    struct hive_buffer shown = {0};
    hive_terminal_escape(&shown, detail, strlen(detail));
    printf("\nNot everything runs as wanted: %s.\n", shown.size ? shown.data : "see 'hive tasks'");
    hive_buffer_finish(&shown);
}

static cJSON *queen_json(const struct survey_node *queen)
{
    cJSON *json = cJSON_CreateObject();
    cJSON_AddStringToObject(json, "address", queen->address);
    if (*queen->name)
        cJSON_AddStringToObject(json, "name", queen->name);
    if (queen->is_answered)
        cJSON_AddRawToObject(json, "health", queen->json);
    else
        cJSON_AddStringToObject(json, "failure", queen->failure);
    return json;
}

static void print_json(const struct survey *status, const struct survey_node *leader)
{
    cJSON *json = cJSON_CreateObject();
    if (leader)
        cJSON_AddNumberToObject(json, "now_ms", (double)leader->health.now_ms);
    cJSON_AddItemToObject(json, "leader", leader ? cJSON_CreateString(leader->address) : cJSON_CreateNull());
    if (leader && *leader->name)
        cJSON_AddStringToObject(json, "leader_name", leader->name);
    cJSON *queens = cJSON_AddArrayToObject(json, "queens");
    for (size_t i = 0; i < status->count; i++)
        if (!status->nodes[i]->is_drone)
            cJSON_AddItemToArray(queens, queen_json(status->nodes[i]));
    cJSON *drones = cJSON_AddArrayToObject(json, "drones"), *health = leader ? parse(leader) : NULL;
    const cJSON *known = first_drone(health);
    for (size_t i = 0; leader && i < leader->health.drone_count; i++, known = known->next) {
        const struct hive_drone_health *drone = &leader->health.drones[i];
        cJSON *entry = cJSON_CreateObject();
        cJSON_AddStringToObject(entry, "address", drone->address);
        cJSON_AddStringToObject(entry, "name", drone->name);
        cJSON_AddStringToObject(entry, "state", hive_drone_state_names[drone->state]);
        cJSON_AddNumberToObject(entry, "last_seen_ms", (double)drone->last_seen_ms);
        cJSON_AddNumberToObject(entry, "running", drone->running);
        cJSON_AddBoolToObject(entry, "draining", drone->is_draining);
        const cJSON *warnings = cJSON_GetObjectItemCaseSensitive(known, "warnings");
        cJSON_AddItemToObject(entry, "warnings",
                              warnings ? cJSON_Duplicate(warnings, true) : cJSON_CreateArray());
        cJSON_AddItemToArray(drones, entry);
    }
    cJSON *lost = cJSON_DetachItemFromObjectCaseSensitive(health, "lost_drones");
    cJSON_AddItemToObject(json, "lost_drones", lost ? lost : cJSON_CreateNull());
    cJSON *stopped = cJSON_DetachItemFromObjectCaseSensitive(health, "stopped_drones");
    cJSON_AddItemToObject(json, "stopped_drones", stopped ? stopped : cJSON_CreateNull());
    cJSON_Delete(health);
    cli_print_json(json);
}

/* A queen that follows a leader which has not answered; or NULL. A leader that has answered here has stepped
 * down in the meantime. */
static const struct survey_node *find_follower(const struct survey *status)
{
    for (size_t i = 0; i < status->count; i++) {
        const struct survey_node *queen = status->nodes[i];
        const struct survey_node *leader = survey_find(status, queen->health.leader);
        if (queen->is_answered && !queen->is_drone && queen->health.ready && *queen->health.leader &&
            !(leader && leader->is_answered))
            return queen;
    }
    return NULL;
}

/* Compares logs as an election does (§5.4.1 of the Raft paper). */
static bool is_ahead(const struct hive_health *a, const struct hive_health *b)
{
    return a->log_last_term != b->log_last_term ? a->log_last_term > b->log_last_term
                                                : a->log_last > b->log_last;
}

/* The queen with the newest list of voters, or NULL. One that was down during a change has an older list. */
static const struct survey_node *find_most_current(const struct survey *status)
{
    const struct survey_node *best = NULL;
    for (size_t i = 0; i < status->count; i++) {
        const struct survey_node *queen = status->nodes[i];
        if (queen->is_answered && !queen->is_drone && survey_voters(queen) &&
            (!best || is_ahead(&queen->health, &best->health)))
            best = queen;
    }
    return best;
}

static bool is_voter_for(const struct survey_node *queen, const struct survey_node *other)
{
    bool is_listed = queen == other;
    for (size_t i = 0; i < other->health.peer_count; i++) {
        const struct hive_peer_health *peer = &other->health.peers[i];
        is_listed |= strcmp(peer->kind, "voter") == 0 &&
                     (strcmp(peer->address, queen->address) == 0 || survey_is_known_as(queen, peer->address));
    }
    return is_listed && strcmp(queen->health.standing, "voter") == 0;
}

/* Explains why there is no leader, and what to do. A queen that was started with an empty directory answers,
 * but has no vote: without a majority of the voters, waiting does not help. */
static enum hive_exit fail_without_leader(const struct survey *status)
{
    const struct survey_node *follower = find_follower(status), *current = find_most_current(status);
    size_t voters = current ? survey_voters(current) : 0, answered = 0, queens = 0;
    struct hive_buffer names = {0};
    if (follower) /* such as through a tunnel to one queen */
        return cli_fail(HIVE_EXIT_UNAVAILABLE,
                        "the leader %s does not answer this machine, but %s follows it: try again in a "
                        "second, or on the machine of a queen",
                        follower->health.leader, follower->address);
    for (size_t i = 0; i < status->count; i++) {
        const struct survey_node *queen = status->nodes[i];
        if (!queen->is_answered || queen->is_drone)
            continue;
        queens++;
        if (current && is_voter_for(queen, current))
            hive_buffer_format(&names, "%s%s", answered++ ? ", " : "", queen->address);
    }
    enum hive_exit exit_status;
    size_t majority = voters / 2 + 1;
    if (queens == 0)
        exit_status = cli_fail(HIVE_EXIT_UNAVAILABLE, "no queen answered%s%s%s", status->count ? ": " : "",
                               status->count ? status->nodes[0]->failure : "",
                               status->count == 1 ? "; " HIVE_TARGET_HINT HIVE_TARGET_OPTION : "");
    else if (voters == 0)
        exit_status = cli_fail(HIVE_EXIT_UNAVAILABLE,
                               "no leader: none of the queens that answered has joined a group yet%s%s",
                               status->count && !status->nodes[0]->is_answered ? ": " : "",
                               status->count ? status->nodes[0]->failure : "");
    else if (answered < majority)
        exit_status =
            cli_fail(HIVE_EXIT_UNAVAILABLE,
                     "no leader: of the group's %zu voters %zu answer%s (%.200s), but a majority is %zu. "
                     "Start the others, with their data; if they run, check the network. If their data is "
                     "permanently lost, see docs/majority-lost.md (hive --queen --force-new-cluster)",
                     voters, answered, answered == 1 ? "s" : "", names.data ? names.data : "none", majority);
    else
        exit_status = cli_fail(
            HIVE_EXIT_UNAVAILABLE,
            "no leader: %zu of the group's %zu voters answer, so an election should be under way: "
            "try again in a second. If there is still no leader, the queens cannot reach each other "
            "within the election timeout, or the election needs a queen that is down or reports a problem",
            answered, voters);
    hive_buffer_finish(&names);
    return exit_status;
}

static int run_status(struct cli *cli)
{
    int exit_status;
    struct survey status;
    survey_discover(&cli->target, cli->timeout_ms, &status);
    survey_merge(&status);
    bool has_names = name_queens(&status, cli->cluster);
    const struct survey_node *leader = survey_leader(&status);
    if (cli->json) {
        exit_status = leader ? HIVE_EXIT_OK : fail_without_leader(&status);
        print_json(&status, leader); /* says the same: one document is enough */
    } else {
        print_queens(&status, leader, has_names);
        if (leader && (leader->health.drone_count || leader->report.lost_drone_count ||
                       leader->report.stopped_drone_count))
            print_drones(leader);
        if (leader && !leader->health.drone_count && leader->health.tasks.pending)
            printf("\nThere is no drone. Tasks that wait for one: %lld. Start the drones.\n",
                   (long long)leader->health.tasks.pending);
        if (leader && *leader->report.shortfall && !leader->health.tasks.held)
            print_shortfall(leader->report.shortfall_detail);
        if (leader && leader->health.tasks.held)
            printf(
                "\nTasks held after a restore, because the original cluster may have run them already: "
                "%lld. 'hive restore FOLDER' puts the data back and lets them begin; after a restore from a "
                "snapshot alone, 'hive tasks release --all' does.\n",
                (long long)leader->health.tasks.held);
        exit_status = leader ? HIVE_EXIT_OK : fail_without_leader(&status);
    }
    survey_finish(&status);
    return exit_status;
}

CLI_DEFINE(status, struct cli, run_status, .timeout_ms = STATUS_TIMEOUT_MS);
