/* hive members: list, add, promote and remove queens, and transfer leadership. */
#include <errno.h>
#include <inttypes.h>
#include <poll.h>

#include "base/json.h"
#include "cli/cli.h"
#include "cli/progress.h"
#include "cli/seek.h"
#include "hive/address.h"
#include "hive/clock.h"
#include "hive/cluster_file.h"
#include "hive/http_client.h"
#include "hive/json.h"
#include "hive/memory.h"
#include "hive/terminal.h"
#include "queen/members_json.h"

#define ONE_QUEEN_MS 2000 /* timeout of a request to one queen, which may just be starting */
#define RETRY_MS     100  /* until it has started */
#define PROGRESS_MS  1000 /* between two messages about a member that catches up */

struct members {
    struct cli cli;
    bool learner, wait;
    /* Of --wait (monotonic); INT64_MAX without --timeout. */
    int64_t deadline_ms;
};

const struct hive_option cli_members_options[] = {
    {"learner", 0, HIVE_OPTION_FLAG, CLI_AT(members, learner),
     .help = "add: keep the queen a non-voter until it is promoted"},
    {"wait", 'w', HIVE_OPTION_FLAG, CLI_AT(members, wait),
     .help = "add: wait until the queen has caught up (and is a voter, unless --learner is given)"},
    CLI_OPTIONS,
};

/* ---- the list ---- */

struct member_row {
    char id[HIVE_ID_BYTES];
    char address[HIVE_ADDRESS_BYTES];
    char kind[16];
    int64_t match_index, last_ack_ms; /* -1: not known */
};

static const struct hive_json_field row_fields[] = {
    {"id", HIVE_JSON_TEXT, HIVE_JSON_AT(struct member_row, id), .is_required = true},
    {"address", HIVE_JSON_TEXT, HIVE_JSON_AT(struct member_row, address), .is_required = true},
    {"kind", HIVE_JSON_TEXT, HIVE_JSON_AT(struct member_row, kind), .is_required = true},
    {"match_index", HIVE_JSON_NUMBER, HIVE_JSON_AT(struct member_row, match_index)},
    {"last_ack_ms", HIVE_JSON_NUMBER, HIVE_JSON_AT(struct member_row, last_ack_ms)},
    {0},
};

static const struct cli_table_column columns[] = {
    {"QUEEN", false}, {"KIND", false}, {"ROLE", false}, {"BEHIND", true}, {"SEEN", true}, {"ID", false},
};

static const cJSON *member_array(const cJSON *json)
{
    return cJSON_GetObjectItemCaseSensitive(cJSON_GetObjectItemCaseSensitive(json, "configuration"),
                                            "members");
}

/* The queen that answered may know no leader, because it was removed or is cut off. */
static bool seek_leader(const struct cli *cli, char address[HIVE_ADDRESS_BYTES])
{
    struct cli_seek seek;
    cli_seek_begin(&seek, cli);
    bool is_found = cli_seek_round(&seek, CLI_WANTED_LEADER, 0, address);
    cli_seek_finish(&seek);
    return is_found;
}

/* Gets the members from the leader, which alone knows the progress of the others, or from any queen if there
 * is none. Unless `may_seek`, only a leader that the first queen knows is asked. */
static cJSON *get_members(const struct cli *cli, bool may_seek, enum hive_exit *exit_status)
{
    cJSON *json = cli_get_json(cli, "/members", exit_status);
    const char *leader = NULL;
    char address[HIVE_ADDRESS_BYTES];
    if (!json)
        return NULL;
    hive_json_string(json, "leader", &leader, NULL);
    if (leader && (strcmp(leader, json_text(json, "address")) == 0 || strlen(leader) >= HIVE_ADDRESS_BYTES))
        return json;
    if (leader)
        snprintf(address, sizeof address, "%s", leader);
    else if (!may_seek || !seek_leader(cli, address))
        return json;
    cJSON *better = cli_ask_queen(cli, address, "/members", ONE_QUEEN_MS);
    if (!better)
        return json;
    cJSON_Delete(json);
    return better;
}

static int add_row(struct cli_table *table, const cJSON *json, const cJSON *entry, struct hive_error *error)
{
    struct member_row row = {.match_index = -1};
    int64_t last = cli_number(json, "last_index");
    int result = hive_json_read(entry, row_fields, &row, error);
    bool is_leader = strcmp(row.address, json_text(json, "leader")) == 0;
    cli_table_add(table, "%s", row.address);
    cli_table_add(table, "%s", row.kind);
    cli_table_add(table, "%s", is_leader ? "LEADER" : "-");
    if (row.match_index >= 0)
        cli_table_add(table, "%" PRId64, last > row.match_index ? last - row.match_index : 0);
    else
        cli_table_add(table, "-");
    cli_table_add_age(table, is_leader ? -1 : cli_table_age_ms(cli_now_ms(json), row.last_ack_ms));
    cli_table_add(table, "%s", row.id);
    return result;
}

static enum hive_exit print_members(const cJSON *json)
{
    const char *leader = NULL;
    enum hive_exit exit_status =
        cli_print_rows("members", CLI_TABLE(columns), json, member_array(json), add_row);
    hive_json_string(json, "leader", &leader, NULL);
    if (exit_status == HIVE_EXIT_OK && !leader)
        cli_notice("no leader is known, so this list may be out of date: see 'hive status'");
    return exit_status;
}

static enum hive_exit list(const struct members *members)
{
    enum hive_exit exit_status;
    const char *address = "the queen";
    /* Scripts ask a queen whether it was removed. */
    cJSON *json = get_members(&members->cli, !members->cli.json, &exit_status);
    const cJSON *array = member_array(json);
    if (json && array && array->child)
        return cli_print(&members->cli, json, print_members);
    hive_json_string(json, "address", &address, NULL);
    if (json)
        exit_status = cli_fail(
            HIVE_EXIT_UNAVAILABLE,
            "%s has not joined a group yet: its log and 'hive status' show what it is waiting for", address);
    cli_print_json_if(members->cli.json, json);
    return exit_status;
}

/* ---- changes ---- */

/* Prints the answer with --json, and this text otherwise. */
static void print_done(const struct members *members, cJSON *json, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

static void print_done(const struct members *members, cJSON *json, const char *format, ...)
{
    if (members->cli.json) {
        cli_print_json(json);
    } else {
        struct hive_buffer text = {0}, line = {0};
        va_list arguments;
        va_start(arguments, format);
        hive_buffer_vformat(&text, format, arguments);
        va_end(arguments);
        hive_terminal_escape(&line, text.data, text.size);
        puts(line.data);
        hive_buffer_finish(&text);
        hive_buffer_finish(&line);
        cJSON_Delete(json);
    }
    fflush(stdout); /* programs that read it need not wait for what follows */
}

/* Requests ACTION ("/promote"), or the removal if it is empty, for the member NAME. */
static cJSON *change_member(const struct members *members, const char *name, const char *action,
                            enum hive_exit *exit_status)
{
    char *path = cli_path("/members/", name, action);
    struct hive_call call = {.method = *action ? "POST" : "DELETE", .path = path};
    cJSON *json = cli_call_json(&members->cli, call, NULL, exit_status);
    free(path);
    return json;
}

static enum hive_exit promote(const struct members *members, const char *name)
{
    enum hive_exit exit_status;
    cJSON *json = change_member(members, name, "/promote", &exit_status);
    if (json)
        print_done(members, json, "%s is a voter now", name);
    return exit_status;
}

static enum hive_exit remove_member(const struct members *members, const char *name)
{
    enum hive_exit exit_status;
    cJSON *json = change_member(members, name, "", &exit_status);
    if (json)
        print_done(members, json, "%s is no longer a member: it can be stopped", name);
    return exit_status;
}

static enum hive_exit transfer(const struct members *members, const char *name)
{
    enum hive_exit exit_status;
    const char *leader = NULL;
    cJSON *json = change_member(members, name ? name : "best", "/transfer", &exit_status);
    if (json) {
        hive_json_string(json, "leader", &leader, NULL);
        print_done(members, json, "%s is the leader now", leader ? leader : name ? name : "another queen");
    }
    return exit_status;
}

static enum hive_exit init(const struct members *members, const char *name)
{
    const struct hive_call call = {.method = "POST", .path = "/init", .is_idempotent = true};
    int64_t end_ms = hive_clock_monotonic_ms() + members->cli.timeout_ms;
    enum hive_exit exit_status;
    cJSON *json;
    (void)name;
    while ((json = cli_call_json(&members->cli, call, NULL, &exit_status))) {
        if (cJSON_IsTrue(cJSON_GetObjectItemCaseSensitive(json, "formed"))) {
            cli_progress_clear();
            print_done(members, json, "the cluster is formed");
            break;
        }
        const char *reason = json_text(json, "reason");
        cli_progress(&members->cli, "waiting: %s", reason);
        if (hive_clock_monotonic_ms() >= end_ms)
            exit_status = cli_fail(HIVE_EXIT_PENDING, "the cluster is not formed yet: %s", reason);
        cJSON_Delete(json);
        if (exit_status != HIVE_EXIT_OK)
            break;
        cli_pause(RETRY_MS);
    }
    return exit_status;
}

/* ---- add ---- */

/* Gets the identity of the queen at `address`, which may just be starting. */
static enum hive_exit identify(const struct members *members, const char *address,
                               struct members_answer *queen)
{
    struct hive_error error = {{0}};
    struct hive_http_response reply = {0};
    struct hive_problem problem;
    int64_t timeout_ms = members->cli.timeout_ms < ONE_QUEEN_MS ? members->cli.timeout_ms : ONE_QUEEN_MS;
    int64_t end_ms = hive_clock_monotonic_ms() + timeout_ms;
    char *url = hive_format("http://%s/members", address);
    struct hive_http_request request = {.method = "GET",
                                        .url = url,
                                        .token =
                                            *members->cli.target.token ? members->cli.target.token : NULL,
                                        .timeout_ms = timeout_ms,
                                        .response_bytes = MEMBERS_ANSWER_BYTES};
    int code;
    while ((code = hive_http_call(&request, &reply, &error)) == -ECONNREFUSED &&
           hive_clock_monotonic_ms() < end_ms)
        poll(NULL, 0, RETRY_MS);
    free(url);
    enum hive_exit exit_status = HIVE_EXIT_OK;
    bool has_problem = hive_problem_read(&reply, &problem);
    if (code)
        exit_status =
            cli_fail(HIVE_EXIT_UNAVAILABLE,
                     "no answer from %s: %s. Start the queen there first ('hive --queen --standby')", address,
                     problem.detail);
    else if (reply.status == 401 || reply.status == 403)
        exit_status = cli_fail(HIVE_EXIT_FAILED, "%s: %s", address,
                               has_problem ? problem.detail : "its token differs from this cluster's");
    else if (reply.status != 200 ||
             members_parse(reply.body.data ? reply.body.data : "", reply.body.size, queen, &error))
        exit_status = cli_fail(HIVE_EXIT_FAILED, "%s is not a queen (HTTP %d%s%s)", address, reply.status,
                               *error.message ? ": " : "", error.message);
    hive_http_response_finish(&reply);
    return exit_status;
}

/* The cluster to which the log of a queen belongs; 0: not known. */
static uint64_t get_log_group(const char *address)
{
    struct hive_health health;
    cli_get_health(address, ONE_QUEEN_MS, &health);
    uint64_t group = strtoull(health.log_group, NULL, 16);
    hive_health_finish(&health);
    return group;
}

static bool is_foreign(const struct members_answer *queen, const char *address,
                       const struct members_answer *member)
{
    uint64_t its = get_log_group(address), ours = its ? get_log_group(member->address) : 0;
    return ours ? its != ours : !members_share_group(member, queen);
}

/* Refuses a queen with the data of another group. It would refuse the leader, and never catch up. */
static enum hive_exit check_group(const struct members *members, const char *address,
                                  const struct members_answer *queen)
{
    if (queen->standing == RAFT_STATUS_NONE)
        return HIVE_EXIT_OK;
    struct members_answer *group = hive_malloc(sizeof *group);
    enum hive_exit exit_status;
    struct hive_error error = {{0}};
    cJSON *json = get_members(&members->cli, true, &exit_status);
    char *text = json ? hive_json_print_and_delete(json) : NULL;
    if (text && members_parse(text, strlen(text), group, &error))
        exit_status =
            cli_fail(HIVE_EXIT_FAILED, "the answer is not a valid list of members: %s", error.message);
    else if (text && group->configuration.count == 0)
        exit_status = cli_fail(HIVE_EXIT_UNAVAILABLE,
                               "no leader: %s has not joined a group: see 'hive status'", group->address);
    else if (text && is_foreign(queen, address, group))
        exit_status = cli_fail(HIVE_EXIT_CONFLICT,
                               "%s %s a member of another group. If its data is no longer needed, stop "
                               "this queen, empty its data directory and start it with --standby",
                               queen->address, queen->standing == RAFT_STATUS_REMOVED ? "was" : "is");
    free(text);
    free(group);
    return exit_status;
}

/* Requests the progress of a new member. Returns true while it catches up, and false when it is done or has
 * failed. */
static bool is_catching_up(const struct members *members, const struct members_answer *queen, int64_t goal,
                           int64_t *reported_ms, enum hive_exit *exit_status)
{
    struct hive_error error = {{0}};
    struct member_row row = {0};
    char id[HIVE_ID_BYTES];
    cJSON *json = get_members(&members->cli, true, exit_status);
    const cJSON *entry;
    bool is_found = false;
    if (!json)
        return false;
    snprintf(id, sizeof id, "%" PRIu64, queen->id);
    cJSON_ArrayForEach(entry, member_array(json)) {
        row = (struct member_row){.match_index = -1};
        is_found = hive_json_read(entry, row_fields, &row, &error) == 0 && strcmp(row.id, id) == 0;
        if (is_found)
            break;
    }
    int64_t behind = row.match_index >= 0 ? cli_number(json, "last_index") - row.match_index : -1,
            now_ms = hive_clock_monotonic_ms();
    cJSON_Delete(json);
    if (!is_found) {
        *exit_status = cli_fail(HIVE_EXIT_FAILED, "%s was removed again in the meantime", queen->address);
        return false;
    }
    if (members->learner ? row.match_index >= goal : strcmp(row.kind, "voter") == 0)
        return false;
    if (behind >= 0 && now_ms - *reported_ms >= PROGRESS_MS) {
        fprintf(stderr, "hive: %s is %" PRId64 " entries behind\n", queen->address, behind);
        *reported_ms = now_ms;
    }
    return true;
}

static enum hive_exit wait_for_member(const struct members *members, const struct members_answer *queen,
                                      int64_t goal)
{
    enum hive_exit exit_status = HIVE_EXIT_OK;
    int64_t reported_ms = hive_clock_monotonic_ms();
    int pause_ms = 0;
    while (is_catching_up(members, queen, goal, &reported_ms, &exit_status)) {
        if (hive_clock_monotonic_ms() >= members->deadline_ms)
            return cli_fail(HIVE_EXIT_PENDING,
                            "%s is a member, but has not caught up after %g s: see 'hive members'",
                            queen->address, (double)members->cli.timeout_ms / 1000);
        cli_pause(pause_ms = cli_longer_pause(pause_ms));
    }
    if (exit_status == HIVE_EXIT_UNAVAILABLE)
        return cli_fail(HIVE_EXIT_PENDING, "%s is a member, but may not have caught up: see 'hive members'",
                        queen->address);
    if (exit_status == HIVE_EXIT_OK && !members->cli.json)
        printf("%s has caught up%s\n", queen->address, members->learner ? "" : " and is a voter");
    return exit_status;
}

static enum hive_exit add(const struct members *members, const char *address)
{
    struct hive_address parsed;
    struct hive_error error = {{0}};
    if (hive_address_parse(address, &parsed, &error) || parsed.port == 0)
        return cli_fail(HIVE_EXIT_USAGE, "'%s' is not an address that others can connect to%s%s", address,
                        *error.message ? ": " : "", error.message);
    struct members_answer *queen = hive_malloc(sizeof *queen);
    struct hive_buffer body = {0};
    const char *kind = members->learner ? "learner" : "joining";
    enum hive_exit exit_status = identify(members, address, queen);
    if (exit_status == HIVE_EXIT_OK)
        exit_status = check_group(members, address, queen);
    if (exit_status != HIVE_EXIT_OK)
        goto out;
    hive_buffer_format(&body, "{\"id\":\"%" PRIu64 "\",\"address\":", queen->id);
    hive_json_append_string(&body, queen->address, strlen(queen->address));
    hive_buffer_format(&body, ",\"kind\":\"%s\"}", kind);
    struct hive_call call = cli_post_without_key("/members", body.data, false);
    cJSON *json = cli_call_json(&members->cli, call, NULL, &exit_status);
    if (!json)
        goto out;
    int64_t index = cli_number(json, "index");
    print_done(members, json, "%s is a member now (%s, id %" PRIu64 ")", queen->address, kind, queen->id);
    if (members->wait)
        exit_status = wait_for_member(members, queen, index);
out:
    hive_buffer_finish(&body);
    free(queen);
    return exit_status;
}

/* ---- the verb ---- */

static const struct {
    const char *name;
    size_t arguments_min, arguments_max;
    enum hive_exit (*run)(const struct members *members, const char *argument);
} actions[] = {
    {"add", 1, 1, add},           {"init", 0, 0, init},
    {"promote", 1, 1, promote},   {"remove", 1, 1, remove_member},
    {"transfer", 0, 1, transfer},
};

/* The address of the queen that `hive status` calls `word`, or `word`. Only local clusters have names. */
static const char *resolve_name(const struct cli *cli, const char *word, char address[HIVE_ADDRESS_BYTES])
{
    struct hive_cluster_file file;
    if (!word || hive_cluster_file_find_running(cli->cluster ? cli->cluster : hive_cluster_file_of_task(),
                                                &file, NULL))
        return word;
    const struct hive_cluster_file_node *node = hive_cluster_file_node(&file, word);
    if (node && node->role == HIVE_ROLE_QUEEN) {
        snprintf(address, HIVE_ADDRESS_BYTES, "%s", node->address);
        word = address;
    }
    hive_cluster_file_finish(&file);
    return word;
}

static enum hive_exit run_members(struct members *members)
{
    members->deadline_ms =
        members->cli.timeout_ms ? hive_clock_monotonic_ms() + members->cli.timeout_ms : INT64_MAX;
    if (!members->cli.timeout_ms)
        members->cli.timeout_ms = CLI_TIMEOUT_MS;

    const struct hive_strings *arguments = &members->cli.arguments;
    const char *name = arguments->count ? arguments->items[0] : NULL;
    bool is_add = name && strcmp(name, "add") == 0;
    if ((members->learner || members->wait) && !is_add)
        return cli_fail(HIVE_EXIT_USAGE, "--%s is for 'hive members add'",
                        members->learner ? "learner" : "wait");
    if (!name)
        return list(members);
    for (size_t i = 0; i < sizeof actions / sizeof *actions; i++) {
        size_t count = arguments->count - 1;
        if (strcmp(actions[i].name, name) != 0)
            continue;
        if (count < actions[i].arguments_min || count > actions[i].arguments_max)
            return cli_fail(HIVE_EXIT_USAGE, "'hive members %s' needs %s: see 'hive members --help'", name,
                            is_add                      ? "the address of the new queen"
                            : !actions[i].arguments_max ? "no argument"
                            : actions[i].arguments_min  ? "the id, address or name of one member"
                                                       : "the id, address or name of one member, or nothing");
        char named[HIVE_ADDRESS_BYTES], address[HIVE_ADDRESS_BYTES];
        const char *word = resolve_name(&members->cli, count ? arguments->items[1] : NULL, named);
        return actions[i].run(members, hive_address_normalize(word, address));
    }
    return cli_fail(
        HIVE_EXIT_USAGE,
        "unknown action '%s': use add, init, promote, remove or transfer, or none to list the members", name);
}

CLI_DEFINE(members, struct members, run_members, .cli.check_with = "hive members");
