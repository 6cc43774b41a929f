/* The leader records the addresses at which it reaches the members. A queen without a leader searches for the
 * others, in case neither side has the address of the other. */
#include "queen/addresses.h"

#include "base/handle.h"
#include "client/address_list.h"
#include "faults/faults.h"
#include "hive/clock.h"
#include "hive/http_client.h"
#include "hive/log.h"
#include "hive/memory.h"
#include "io/peers.h"
#include "queen/members_json.h"

#define INTERVAL_MS 250
/* A search begins after this time without a leader, and is repeated at this interval. */
#define SEARCH_MS 1000

struct addresses {
    uv_timer_t timer;
    struct queen *queen;
    char own[HIVE_ADDRESS_BYTES];
    const char *token;
    struct hive_http_client *client;
    /* The addresses of the queens that the options name. */
    struct hive_strings given;
    /* The newest list of members that another queen has reported during this search. */
    struct raft_configuration reported;
    size_t unanswered;
    int64_t search_ms; /* monotonic */
};

/* ---- the leader ---- */

/* Proposes a new address for the first member that the leader reaches at another address than the recorded
 * one. A change that fails is proposed again in the next round. */
static void correct_members(const struct addresses *addresses, const struct raft_configuration *members)
{
    for (size_t i = 0; i < members->count; i++) {
        struct raft_change change = {.type = RAFT_CHANGE_MOVE, .member = members->members[i]};
        const char *address = change.member.id == queen_id(addresses->queen)
                                  ? addresses->own
                                  : peers_reached_at(queen_peers(addresses->queen), change.member.id);
        if (!address || strcmp(address, change.member.address) == 0)
            continue;
        hive_log_info("a queen has a new address", LOG_S("old", change.member.address),
                      LOG_S("new", address));
        snprintf(change.member.address, sizeof change.member.address, "%s", address);
        queen_change(addresses->queen, &change, queen_ignore_answer, NULL);
        return;
    }
}

/* ---- the search ---- */

static void on_members(struct hive_http_response *response, void *context)
{
    struct addresses *addresses = context;
    struct members_answer *answer = hive_malloc(sizeof *answer);
    addresses->unanswered--;
    bool is_queen = response->status == 200 && response->body.data &&
                    members_parse(response->body.data, response->body.size, answer, NULL) == 0;
    if (is_queen)
        peers_locate(queen_peers(addresses->queen), answer->id, answer->address);
    if (is_queen && raft_configuration_find(&answer->configuration, queen_id(addresses->queen)) &&
        answer->configuration.index > addresses->reported.index)
        addresses->reported = answer->configuration;
    free(answer);
}

static void add_members(struct hive_strings *list, const struct raft_configuration *members)
{
    for (size_t i = 0; i < members->count; i++)
        address_list_add(list, members->members[i].address);
}

static void ask(struct addresses *addresses, const char *address)
{
    char *url = hive_format("http://%s/members", address);
    const struct hive_http_request request = {.method = "GET",
                                              .url = url,
                                              .token = addresses->token,
                                              .timeout_ms = SEARCH_MS,
                                              .response_bytes = MEMBERS_ANSWER_BYTES};
    addresses->unanswered++;
    hive_http_client_start(addresses->client, &request, on_members, addresses);
    free(url);
}

/* Requests the list of members from every queen whose address is known, to find the others' new addresses. */
static void search(struct addresses *addresses, const struct raft_configuration *members)
{
    struct hive_strings list = {0};
    peers_connect(queen_peers(addresses->queen)); /* a queen without a vote sends no requests */
    address_list_merge(&list, &addresses->given);
    add_members(&list, members);
    add_members(&list, &addresses->reported);
    for (size_t i = 0; i < list.count; i++)
        if (strcmp(list.items[i], addresses->own) != 0)
            ask(addresses, list.items[i]);
    hive_strings_finish(&list);
}

/* ---- rounds ---- */

static void on_timer(uv_timer_t *timer)
{
    struct addresses *addresses = timer->data;
    struct queen *queen = addresses->queen;
    struct raft_configuration members;
    int64_t now_ms = hive_clock_monotonic_ms();
    queen_members(queen, &members, NULL);
    if (queen_is_leader(queen, &(raft_term){0}))
        correct_members(addresses, &members);
    bool is_member = raft_configuration_find(&members, queen_id(queen)) && !queen_was_removed(queen);
    if (queen_has_leader(queen) || !is_member) {
        addresses->search_ms = now_ms + SEARCH_MS;
        addresses->reported.index = addresses->reported.count = 0;
    } else if (now_ms >= addresses->search_ms && addresses->unanswered == 0) {
        addresses->search_ms = now_ms + SEARCH_MS;
        search(addresses, &members);
    }
}

struct addresses *addresses_start(struct queen *queen, const struct queen_config *config)
{
    struct addresses *addresses = hive_calloc(1, sizeof *addresses);
    addresses->queen = queen;
    addresses->token = config->token;
    addresses->search_ms = hive_clock_monotonic_ms() + SEARCH_MS;
    memcpy(addresses->own, config->address, sizeof addresses->own);
    address_list_merge(&addresses->given, config->queens);
    address_list_merge(&addresses->given, config->join);
    addresses->client = hive_http_client_attach(config->loop);
    faults_attach(config->faults, addresses->client);
    uv_timer_init(config->loop, &addresses->timer);
    addresses->timer.data = addresses;
    uv_timer_start(&addresses->timer, on_timer, INTERVAL_MS, INTERVAL_MS);
    return addresses;
}

void addresses_stop(struct addresses *addresses)
{
    if (!addresses)
        return;
    uv_timer_stop(&addresses->timer);
    hive_http_client_destroy(addresses->client);
    hive_strings_finish(&addresses->given);
    uv_close((uv_handle_t *)&addresses->timer, handle_free_owner);
}
