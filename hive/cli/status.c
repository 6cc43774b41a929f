/* hive status and hive wait, and the search for a queen that can serve a long request. */
#include "cli/status.h"

#include <signal.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "hive/clock.h"
#include "hive/cluster_file.h"
#include "hive/encoding.h"
#include "hive/http_client.h"
#include "hive/json.h"
#include "hive/memory.h"
#include "hive/process.h"

#define SEEK_TIMEOUT_MS 1000
#define SEEK_SLOW_MS    3000 /* after no queen has answered in time: the client's own link may be slow */

struct cli_queen {
    char address[HIVE_ADDRESS_BYTES];
    char name[HIVE_NAME_BYTES]; /* from the launcher; or empty */
    bool is_requested, is_answered;
    bool is_drone;             /* a drone answered at this address */
    struct hive_health health; /* if it answered */
    char *json;                /* owned: the same as text */
    char failure[160];         /* if it did not */
};

struct queens_status {
    struct cli_queen **queens; /* owned: those of the target, then those that they know */
    size_t count;
};

/* ---- the health of all queens ---- */

static void add_queen(struct queens_status *status, const char *address)
{
    if (!*address || status->count == HIVE_QUEENS)
        return;
    for (size_t i = 0; i < status->count; i++)
        if (strcmp(status->queens[i]->address, address) == 0)
            return;
    struct cli_queen *queen = hive_calloc(1, sizeof *queen);
    snprintf(queen->address, sizeof queen->address, "%s", address);
    status->queens = hive_realloc(status->queens, status->count + 1, sizeof *status->queens);
    status->queens[status->count++] = queen;
}

static void take_answer(struct hive_http_response *response, void *context)
{
    struct cli_queen *queen = context;
    struct hive_error error = {{0}};
    struct hive_problem problem;
    if (!response->status) {
        snprintf(queen->failure, sizeof queen->failure, "%s", response->failure);
    } else if (hive_health_parse(response->body.data ? response->body.data : "", response->body.size,
                                 &queen->health, &error)) {
        if (hive_problem_read(response, &problem)) /* such as a node that requires TLS */
            snprintf(queen->failure, sizeof queen->failure, "%.159s", problem.detail);
        else
            snprintf(queen->failure, sizeof queen->failure, "not a Hive node (HTTP %d)", response->status);
    } else {
        queen->is_answered = true;
        queen->is_drone = queen->health.mode == HIVE_MODE_DRONE;
        queen->json = hive_buffer_take(&response->body);
    }
}

static void request_health(struct hive_http_client *client, struct cli_queen *queen, int64_t timeout_ms)
{
    char *url = hive_format("http://%s/healthz", queen->address);
    queen->is_requested = true;
    hive_http_client_start(client,
                           &(struct hive_http_request){.method = "GET", .url = url, .timeout_ms = timeout_ms},
                           take_answer, queen);
    free(url);
}

/* Adds the queens that the others know. */
static void add_known_queens(struct queens_status *status)
{
    for (size_t i = 0; i < status->count; i++) {
        const struct hive_health *health = &status->queens[i]->health;
        add_queen(status, health->leader);
        add_queen(status, health->queen);
        for (size_t j = 0; j < health->peer_count; j++)
            add_queen(status, health->peers[j].address);
    }
}

/* Requests the health of the target's queens, and of those that they know, all at once: a queen that hangs
 * delays the others by no more than `timeout_ms`, and all answers are of the same moment. */
static void query_queens(const struct hive_target *target, int64_t timeout_ms, struct queens_status *status)
{
    *status = (struct queens_status){0};
    struct hive_http_client *client = hive_http_client_create();
    for (size_t i = 0; i < target->count; i++)
        add_queen(status, target->addresses[i]);
    do {
        for (size_t i = 0; i < status->count; i++)
            if (!status->queens[i]->is_requested)
                request_health(client, status->queens[i], timeout_ms);
        size_t pending = hive_http_client_pending(client);
        while (pending && hive_http_client_pending(client) == pending)
            hive_http_client_wait(client, NULL, 0, (int)timeout_ms);
        add_known_queens(status);
    } while (hive_http_client_pending(client) ||
             (status->count && !status->queens[status->count - 1]->is_requested));
    hive_http_client_destroy(client);
}

static void release_queen(struct cli_queen *queen)
{
    hive_health_finish(&queen->health);
    free(queen->json);
    free(queen);
}

static void release_queens(struct queens_status *status)
{
    for (size_t i = 0; i < status->count; i++)
        release_queen(status->queens[i]);
    free(status->queens);
    *status = (struct queens_status){0};
}

static bool is_known_address(const struct cli_queen *queen, const char *address)
{
    return queen->is_answered && strcmp(queen->health.address, address) == 0;
}

static bool is_same_queen(const struct cli_queen *a, const struct cli_queen *b)
{
    if (a->is_answered && b->is_answered)
        return *a->health.id && strcmp(a->health.id, b->health.id) == 0;
    return is_known_address(a, b->address) || is_known_address(b, a->address);
}

/* Keeps one entry for each queen. The user may know one by another address than the cluster does: localhost,
 * or a name that stands for all queens. If both addresses answer, the cluster's one is kept. */
static void merge_addresses(struct queens_status *status)
{
    size_t count = 0;
    for (size_t i = 0; i < status->count; i++) {
        struct cli_queen *queen = status->queens[i];
        size_t place = 0;
        while (place < count && !is_same_queen(status->queens[place], queen))
            place++;
        if (place == count) {
            status->queens[count++] = queen;
            continue;
        }
        struct cli_queen *other = status->queens[place];
        bool is_better = !other->is_answered || is_known_address(queen, queen->address);
        status->queens[place] = is_better ? queen : other;
        release_queen(is_better ? other : queen);
    }
    status->count = count;
}

/* The leader with the highest term, or NULL. */
static const struct cli_queen *find_leader(const struct queens_status *status)
{
    const struct cli_queen *leader = NULL;
    for (size_t i = 0; i < status->count; i++) {
        const struct cli_queen *queen = status->queens[i];
        if (queen->is_answered && !queen->is_drone && queen->health.raft_state == HIVE_RAFT_LEADER &&
            (!leader || queen->health.term > leader->health.term))
            leader = queen;
    }
    return leader;
}

/* ---- status ---- */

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
static bool name_queens(struct queens_status *status, const char *cluster)
{
    struct hive_cluster_file cluster_file;
    bool has_names = false;
    if (hive_cluster_file_find_running(cluster ? cluster : hive_cluster_file_of_task(), &cluster_file, NULL))
        return false;
    for (size_t i = 0; i < status->count; i++) {
        struct cli_queen *queen = status->queens[i];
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
static bool is_unheard(const struct cli_queen *queen, const struct cli_queen *leader)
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
static bool is_of_another_cluster(const struct cli_queen *queen, const struct cli_queen *leader)
{
    return leader && *queen->health.log_group && *leader->health.log_group &&
           strcmp(queen->health.log_group, leader->health.log_group) != 0;
}

/* The cells up to UP. */
static void add_queen_state(struct cli_table *table, const struct cli_queen *queen)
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

static void add_queen_note(struct cli_table *table, const struct cli_queen *queen,
                           const struct cli_queen *leader)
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

static void print_queens(const struct queens_status *status, const struct cli_queen *leader, bool has_names)
{
    struct cli_table table =
        has_names ? CLI_TABLE_WITH_REASONS(named_queen_columns) : CLI_TABLE_WITH_REASONS(queen_columns);
    for (size_t i = 0; i < status->count; i++) {
        const struct cli_queen *queen = status->queens[i];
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
static cJSON *parse(const struct cli_queen *queen)
{
    return hive_json_parse_object(queen->json, strlen(queen->json), NULL);
}

static const cJSON *first_drone(const cJSON *health)
{
    const cJSON *drones = cJSON_GetObjectItemCaseSensitive(health, "drones");
    return drones ? drones->child : NULL;
}

static void print_drones(const struct cli_queen *leader)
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
        cli_table_add(&table, "%s", hive_drone_label(drone->name, drone->address));
        cli_add_drone_note(&table, entry);
    }
    cJSON_Delete(json);
    putchar('\n');
    cli_table_print(&table, stdout);
    cli_table_finish(&table);
}

static cJSON *queen_json(const struct cli_queen *queen)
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

static void print_json(const struct queens_status *status, const struct cli_queen *leader)
{
    cJSON *json = cJSON_CreateObject();
    if (leader)
        cJSON_AddNumberToObject(json, "now_ms", (double)leader->health.now_ms);
    cJSON_AddItemToObject(json, "leader", leader ? cJSON_CreateString(leader->address) : cJSON_CreateNull());
    if (leader && *leader->name)
        cJSON_AddStringToObject(json, "leader_name", leader->name);
    cJSON *queens = cJSON_AddArrayToObject(json, "queens");
    for (size_t i = 0; i < status->count; i++)
        if (!status->queens[i]->is_drone)
            cJSON_AddItemToArray(queens, queen_json(status->queens[i]));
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
    cJSON_Delete(health);
    cli_print_json(json);
}

/* The number of voters that a queen knows, including itself. */
static size_t voters_of(const struct cli_queen *queen)
{
    const struct hive_health *health = &queen->health;
    size_t voters = strcmp(health->standing, "voter") == 0;
    for (size_t i = 0; i < health->peer_count; i++)
        voters += strcmp(health->peers[i].kind, "voter") == 0;
    return voters;
}

/* The queen with this address, or NULL. */
static const struct cli_queen *find(const struct queens_status *status, const char *address)
{
    for (size_t i = 0; i < status->count; i++)
        if (strcmp(status->queens[i]->address, address) == 0)
            return status->queens[i];
    return NULL;
}

/* A queen that follows a leader which has not answered; or NULL. A leader that has answered here has stepped
 * down in the meantime. */
static const struct cli_queen *find_follower(const struct queens_status *status)
{
    for (size_t i = 0; i < status->count; i++) {
        const struct cli_queen *queen = status->queens[i];
        const struct cli_queen *leader = find(status, queen->health.leader);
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
static const struct cli_queen *find_most_current(const struct queens_status *status)
{
    const struct cli_queen *best = NULL;
    for (size_t i = 0; i < status->count; i++) {
        const struct cli_queen *queen = status->queens[i];
        if (queen->is_answered && !queen->is_drone && voters_of(queen) &&
            (!best || is_ahead(&queen->health, &best->health)))
            best = queen;
    }
    return best;
}

static bool is_voter_for(const struct cli_queen *queen, const struct cli_queen *other)
{
    bool is_listed = queen == other;
    for (size_t i = 0; i < other->health.peer_count; i++) {
        const struct hive_peer_health *peer = &other->health.peers[i];
        is_listed |= strcmp(peer->kind, "voter") == 0 &&
                     (strcmp(peer->address, queen->address) == 0 || is_known_address(queen, peer->address));
    }
    return is_listed && strcmp(queen->health.standing, "voter") == 0;
}

/* Explains why there is no leader, and what to do. A queen that was started with an empty directory answers,
 * but has no vote: without a majority of the voters, waiting does not help. */
static enum hive_exit fail_without_leader(const struct queens_status *status)
{
    const struct cli_queen *follower = find_follower(status), *current = find_most_current(status);
    size_t voters = current ? voters_of(current) : 0, answered = 0, queens = 0;
    struct hive_buffer names = {0};
    if (follower) /* such as through a tunnel to one queen */
        return cli_fail(HIVE_EXIT_UNAVAILABLE,
                        "the leader %s does not answer this machine, but %s follows it: try again in a "
                        "second. If that does not help, a firewall may be between them, or this machine "
                        "reaches only some of the queens",
                        follower->health.leader, follower->address);
    for (size_t i = 0; i < status->count; i++) {
        const struct cli_queen *queen = status->queens[i];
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
                               status->count ? status->queens[0]->failure : "",
                               status->count == 1 ? "; " HIVE_TARGET_HINT HIVE_TARGET_OPTION : "");
    else if (voters == 0)
        exit_status = cli_fail(HIVE_EXIT_UNAVAILABLE,
                               "no leader: none of the queens that answered has joined a group yet%s%s",
                               status->count && !status->queens[0]->is_answered ? ": " : "",
                               status->count ? status->queens[0]->failure : "");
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

int cli_status(const struct hive_command *command, int argc, char **argv)
{
    struct cli cli = {.timeout_ms = STATUS_TIMEOUT_MS};
    int exit_status;
    if (!cli_begin(&cli, command, argc, argv, &exit_status))
        return exit_status;
    struct queens_status status;
    query_queens(&cli.target, cli.timeout_ms, &status);
    merge_addresses(&status);
    bool has_names = name_queens(&status, cli.cluster);
    const struct cli_queen *leader = find_leader(&status);
    if (cli.json) {
        exit_status = leader ? HIVE_EXIT_OK : fail_without_leader(&status);
        print_json(&status, leader); /* says the same: one document is enough */
    } else {
        print_queens(&status, leader, has_names);
        if (leader && leader->health.drone_count)
            print_drones(leader);
        else if (leader && leader->health.tasks.pending)
            printf("\nThere is no drone. Tasks that wait for one: %lld. Start the drones.\n",
                   (long long)leader->health.tasks.pending);
        if (leader && leader->health.tasks.held)
            printf("\nTasks held after a restore, because the original cluster may have run them already: "
                   "%lld. 'hive tasks' lists them, and 'hive tasks release --all' lets them begin.\n",
                   (long long)leader->health.tasks.held);
        exit_status = leader ? HIVE_EXIT_OK : fail_without_leader(&status);
    }
    release_queens(&status);
    cli_end(&cli);
    return exit_status;
}

/* ---- the search for a queen ---- */

static void add_address(struct cli_seek *seek, const char *address)
{
    for (size_t i = 0; i < seek->count; i++)
        if (strcmp(seek->addresses[i], address) == 0)
            return;
    seek->addresses = hive_realloc(seek->addresses, seek->count + 1, sizeof *seek->addresses);
    snprintf(seek->addresses[seek->count++], HIVE_ADDRESS_BYTES, "%s", address);
}

void cli_seek_begin(struct cli_seek *seek, const struct cli *cli)
{
    *seek = (struct cli_seek){.token = *cli->target.token ? cli->target.token : NULL};
    for (size_t i = 0; i < cli->target.count; i++)
        add_address(seek, cli->target.addresses[i]);
}

void cli_seek_finish(struct cli_seek *seek)
{
    free(seek->addresses);
    *seek = (struct cli_seek){0};
}

/* Why there is no leader, or no queen. */
static void explain(const struct queens_status *status, char reason[CLI_REASON_BYTES])
{
    for (size_t i = 0; i < status->count; i++) {
        const struct cli_queen *queen = status->queens[i];
        if (queen->is_answered)
            snprintf(reason, CLI_REASON_BYTES, "%s %s", queen->address,
                     queen->is_drone ? "is not a queen" : hive_health_why_no_leader(&queen->health));
        else if (i == 0)
            snprintf(reason, CLI_REASON_BYTES, "%s: %s", queen->address, queen->failure);
    }
}

/* The next queen in turn. One that reports a problem comes last: it may be unable to catch up. */
static const struct cli_queen *find_next(const struct cli_seek *seek, const struct queens_status *status,
                                         enum cli_wanted wanted)
{
    const struct cli_queen *troubled = NULL;
    for (size_t i = 0; i < seek->count; i++) {
        const struct cli_queen *queen = find(status, seek->addresses[(seek->turn + i) % seek->count]);
        if (!queen || !queen->is_answered || queen->is_drone ||
            (wanted != CLI_WANTED_ANY && !*queen->health.leader))
            continue;
        if (wanted == CLI_WANTED_ANY || !*queen->health.reason)
            return queen;
        troubled = troubled ? troubled : queen;
    }
    return troubled;
}

/* query_queens for commands that repeat it until `until_ms`. `*is_slow` is kept between the calls. */
static void query_again(const struct hive_target *target, int64_t until_ms, bool *is_slow,
                        struct queens_status *status)
{
    int64_t begun_ms = hive_clock_monotonic_ms(), timeout_ms = SEEK_TIMEOUT_MS;
    if (*is_slow && until_ms - begun_ms > timeout_ms)
        timeout_ms = until_ms - begun_ms < SEEK_SLOW_MS ? until_ms - begun_ms : SEEK_SLOW_MS;
    query_queens(target, timeout_ms, status);
    *is_slow = hive_clock_monotonic_ms() - begun_ms >= SEEK_TIMEOUT_MS;
    for (size_t i = 0; i < status->count; i++)
        *is_slow &= !status->queens[i]->is_answered;
}

bool cli_seek_round(struct cli_seek *seek, enum cli_wanted wanted, int64_t until_ms,
                    char address[HIVE_ADDRESS_BYTES])
{
    struct hive_target target = {.addresses = seek->addresses, .count = seek->count};
    struct queens_status status = {0};
    query_again(&target, until_ms, &seek->is_slow, &status);
    for (size_t i = 0; i < status.count; i++)
        if (!status.queens[i]->is_drone)
            add_address(seek, status.queens[i]->address);
    const struct cli_queen *found =
        wanted == CLI_WANTED_LEADER ? find_leader(&status) : find_next(seek, &status, wanted);
    if (found)
        snprintf(address, HIVE_ADDRESS_BYTES, "%s", found->address);
    else
        explain(&status, seek->reason);
    seek->group = found ? strtoull(found->health.log_group, NULL, 16) : 0;
    for (size_t i = 0; found && i < seek->count; i++)
        if (strcmp(seek->addresses[i], found->address) == 0)
            seek->turn = i + 1;
    release_queens(&status);
    return found != NULL;
}

bool cli_seek_is_refused(struct cli_seek *seek, int status)
{
    bool is_unsigned = status == 401 || status == 421;
    seek->refusals = is_unsigned ? seek->refusals + 1 : 0;
    return is_unsigned ? seek->refusals >= seek->count : status >= 400 && status < 500;
}

int cli_open_signals(void)
{
    sigset_t ends;
    sigemptyset(&ends);
    if (hive_process_hangup() != HIVE_HANGUP_IGNORED) /* else it is under nohup */
        sigaddset(&ends, SIGHUP);
    cli_add_ending_signals(&ends);
    sigprocmask(SIG_BLOCK, &ends, NULL);
    return signalfd(-1, &ends, SFD_CLOEXEC | SFD_NONBLOCK);
}

/* ---- wait ---- */

#define CONFIRM_MS 300 /* for new answers to the leader's heartbeats, even if --timeout is shorter */
#define JITTER_MS  2   /* a leader of version 0.3.0 rounds the time of the same answer differently */

/* The state of the current leader when this command first saw it. A leader that has lost its majority, and a
 * follower that is far behind, both report that they are ready: only progress beyond this state counts. */
struct baseline {
    char id[HIVE_NAME_BYTES]; /* the cluster may be replaced by one with the same term */
    uint64_t term;
    uint64_t log_last; /* not its commit index, which is too low just after an election */
    int64_t ack_ms;    /* the latest answer of a peer, on the leader's clock */
};

struct wait {
    struct cli cli;
    int64_t queens, drones;
    int64_t begun_ms; /* monotonic */
    bool is_slow;     /* see query_again */
    bool has_leader;  /* at the last check */
    struct baseline baseline;
};

const struct hive_option cli_wait_options[] = {
    {.name = "queens",
     .type = HIVE_OPTION_INT,
     .offset = offsetof(struct wait, queens),
     .argument = "N",
     .help = "Also wait until N voters have caught up with the leader, for example before you restart the "
             "next one",
     .max = HIVE_QUEENS},
    {.name = "drones",
     .type = HIVE_OPTION_INT,
     .offset = offsetof(struct wait, drones),
     .argument = "N",
     .help = "Until N drones have answered a new heartbeat of the leader, too: this takes about a second. "
             "Drained drones count",
     .max = HIVE_DRONES},
    CLI_OPTIONS,
};

/* A drone that has died counts as healthy until it has missed several heartbeats. So only answers of the last
 * `age_ms` count. A leader of version 0.3.0 reports no age. */
static int64_t count_live_drones(const struct hive_health *leader, int64_t age_ms)
{
    int64_t count = 0;
    for (size_t i = 0; i < leader->drone_count; i++)
        count += leader->drones[i].state == HIVE_DRONE_HEALTHY &&
                 hive_health_age_ms(leader, leader->drones[i].last_seen_ms) <= age_ms;
    return count;
}

static void update_baseline(struct baseline *baseline, const struct hive_health *leader)
{
    bool is_clock_set_back = leader->now_ms && leader->now_ms < baseline->ack_ms;
    if (leader->term == baseline->term && strcmp(leader->id, baseline->id) == 0 && !is_clock_set_back)
        return;
    *baseline = (struct baseline){.term = leader->term, .log_last = leader->log_last};
    snprintf(baseline->id, sizeof baseline->id, "%s", leader->id);
    for (size_t i = 0; i < leader->peer_count; i++)
        if (leader->peers[i].last_ack_ms > baseline->ack_ms)
            baseline->ack_ms = leader->peers[i].last_ack_ms;
}

static bool has_answered(const struct hive_peer_health *peer, const struct baseline *baseline)
{
    return peer->last_ack_ms > baseline->ack_ms + JITTER_MS;
}

static bool has_majority(const struct cli_queen *leader, const struct baseline *baseline)
{
    const struct hive_health *health = &leader->health;
    size_t answered = strcmp(health->standing, "voter") == 0;
    for (size_t i = 0; i < health->peer_count; i++)
        answered += strcmp(health->peers[i].kind, "voter") == 0 && has_answered(&health->peers[i], baseline);
    return answered > voters_of(leader) / 2;
}

static bool has_caught_up(const struct cli_queen *queen, const struct baseline *baseline)
{
    return queen->is_answered && queen->health.ready && queen->health.log_applied >= baseline->log_last;
}

/* The leader knows what a peer has on its disk, and the peer whether it is ready. `status` has an entry for
 * each address of a queen, since the leader may know it by another one than the queen itself. */
static int64_t count_ready_queens(const struct queens_status *status, const struct cli_queen *leader,
                                  const struct baseline *baseline)
{
    int64_t count = has_caught_up(leader, baseline);
    for (size_t i = 0; i < leader->health.peer_count; i++) {
        const struct hive_peer_health *peer = &leader->health.peers[i];
        bool is_ready = false;
        for (size_t j = 0; j < status->count; j++) {
            const struct cli_queen *queen = status->queens[j];
            if (strcmp(queen->address, peer->address) == 0 || is_known_address(queen, peer->address))
                is_ready |= has_caught_up(queen, baseline);
        }
        count += is_ready && strcmp(peer->kind, "voter") == 0 && has_answered(peer, baseline) &&
                 peer->match >= baseline->log_last;
    }
    return count;
}

/* UNAVAILABLE: the cluster is not as wanted yet, and `reason` says what is missing. */
static enum hive_exit check_cluster(struct wait *wait, struct hive_error *reason)
{
    enum hive_exit exit_status = cli_look_up(&wait->cli, reason);
    struct queens_status status = {0};
    char why[CLI_REASON_BYTES] = "";
    int64_t waited_ms = hive_clock_monotonic_ms() - wait->begun_ms;
    wait->has_leader = false;
    if (exit_status != HIVE_EXIT_OK)
        return exit_status;
    query_again(&wait->cli.target, wait->begun_ms + wait->cli.timeout_ms, &wait->is_slow, &status);
    const struct cli_queen *leader = find_leader(&status);
    if (leader)
        update_baseline(&wait->baseline, &leader->health);
    wait->has_leader = leader && has_majority(leader, &wait->baseline);
    int64_t ready = leader ? count_ready_queens(&status, leader, &wait->baseline) : 0;
    int64_t healthy = leader ? count_live_drones(&leader->health, waited_ms) : 0;
    explain(&status, why);
    if (!leader)
        hive_error_set(reason, 0, "there is no leader: %s", why);
    else if (!wait->has_leader)
        hive_error_set(reason, 0, "no majority has answered the leader %s since this command began",
                       leader->address);
    else if (ready < wait->queens)
        hive_error_set(reason, 0, "%lld of %lld queens are ready and have caught up with the leader",
                       (long long)ready, (long long)wait->queens);
    else if (healthy < wait->drones)
        hive_error_set(reason, 0, "%lld of %lld drones have answered the leader since this command began",
                       (long long)healthy, (long long)wait->drones);
    bool is_ready = wait->has_leader && ready >= wait->queens && healthy >= wait->drones;
    release_queens(&status);
    hive_target_finish(&wait->cli.target);
    return is_ready ? HIVE_EXIT_OK : HIVE_EXIT_UNAVAILABLE;
}

int cli_wait(const struct hive_command *command, int argc, char **argv)
{
    struct wait wait = {.cli.timeout_ms = 3 * CLI_TIMEOUT_MS};
    struct hive_error reason = {{0}};
    int exit_status;
    if (!cli_parse(&wait.cli, command, argc, argv, &exit_status))
        return exit_status;
    wait.begun_ms = hive_clock_monotonic_ms();
    int64_t end_ms = wait.begun_ms + wait.cli.timeout_ms;
    enum hive_exit result = check_cluster(&wait, &reason);
    if (wait.baseline.term && end_ms < hive_clock_monotonic_ms() + CONFIRM_MS)
        end_ms = hive_clock_monotonic_ms() + CONFIRM_MS;
    for (int pause_ms = 0; result == HIVE_EXIT_UNAVAILABLE && hive_clock_monotonic_ms() < end_ms;) {
        cli_pause(pause_ms = cli_longer_pause(pause_ms));
        result = check_cluster(&wait, &reason);
    }
    if (result == HIVE_EXIT_UNAVAILABLE)
        cli_fail(result, "not ready after %g s: %s", (double)wait.cli.timeout_ms / 1000, reason.message);
    else if (result != HIVE_EXIT_OK)
        cli_fail(result, "%s", reason.message);
    else if (wait.cli.json)
        puts("{\"result\":\"OK\"}");
    if (result == HIVE_EXIT_UNAVAILABLE && wait.has_leader)
        cli_set_problem_type("not-ready");
    cli_end(&wait.cli);
    return (int)result;
}
