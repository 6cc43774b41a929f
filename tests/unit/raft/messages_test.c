/* Messages that no correct server sends: they are dropped and counted, and change nothing. Nothing that a
 * peer sends may end a server. */
#include "unit/raft/fixture.h"

#include "raft/configuration.h"

/* clang-format off */
#define SNAPSHOT(at)    &(const struct raft_snapshot){.index = at, .term = 3, \
                            .configuration = {.count = 1, .members = {{.id = 2, .kind = VOTER}}}}
#define ENTRY(at, of_term, of_type) {.index = at, .term = of_term, .type = (enum raft_entry_type)of_type}
#define ENTRIES(...)    .entries = (const struct raft_entry[]){__VA_ARGS__}, \
                        .entry_count = sizeof((const struct raft_entry[]){__VA_ARGS__}) / sizeof(struct raft_entry)
#define REQUEST(of_type, of_term)    {.type = of_type, .from = 2, .to = 1, .term = of_term}
#define APPEND(prev, prev_term, ...) {.type = RAFT_APPEND_ENTRIES, .from = 2, .to = 1, .term = 3, .append_entries = { \
                        .prev_log_index = prev, .prev_log_term = prev_term, .leader_commit = 9, __VA_ARGS__}}

/* To a follower in term 3 whose log is "1 2", with entry 1 committed. */
static const struct {
    const char *what;
    struct raft_message message;
} invalid[] = {
    {"for another server",            {.type = RAFT_REQUEST_VOTE, .from = 2, .to = 3, .term = 9}},
    {"from the server itself",        {.type = RAFT_REQUEST_VOTE, .from = 1, .to = 1, .term = 9}},
    {"from id 0",                     {.type = RAFT_APPEND_ENTRIES, .from = 0, .to = 1, .term = 9}},
    {"of an unknown type",            REQUEST((enum raft_message_type)77, 9)},
    {"vote request for term 0",       REQUEST(RAFT_REQUEST_VOTE, 0)},
    {"append of term 0",              REQUEST(RAFT_APPEND_ENTRIES, 0)},
    {"timeout-now of term 0",         REQUEST(RAFT_TIMEOUT_NOW, 0)},
    {"the greatest number as term",   REQUEST(RAFT_REQUEST_VOTE, UINT64_MAX)},
    {"a term too far ahead",          REQUEST(RAFT_APPEND_ENTRIES, 3 + RAFT_TERM_STEP + 1)},
    {"the last term but one",         REQUEST(RAFT_TIMEOUT_NOW, RAFT_NUMBER_MAX - 1)},
    {"no snapshot",                   REQUEST(RAFT_INSTALL_SNAPSHOT, 9)},
    {"a snapshot's index too high",   {.type = RAFT_INSTALL_SNAPSHOT, .from = 2, .to = 1, .term = 3,
                                       .install_snapshot = {SNAPSHOT(RAFT_SNAPSHOT_INDEX_MAX + 1)}}},
    {"a wrong index",                 APPEND(2, 2, ENTRIES(ENTRY(4, 2, 2)))},
    {"a gap",                         APPEND(2, 2, ENTRIES(ENTRY(3, 2, 2), ENTRY(5, 2, 2)))},
    {"an entry of term 0",            APPEND(2, 2, ENTRIES(ENTRY(3, 0, 2)))},
    {"decreasing terms",              APPEND(2, 2, ENTRIES(ENTRY(3, 1, 2)))},
    {"later than the leader's term",  APPEND(2, 2, ENTRIES(ENTRY(3, 4, 2)))},
    {"the same for the previous one", APPEND(2, 4, ENTRIES(ENTRY(3, 2, 2)))},
    {"a term for entry 0",            APPEND(0, 1, ENTRIES(ENTRY(1, 3, 2)))},
    {"another committed entry",       APPEND(0, 0, ENTRIES(ENTRY(1, 3, 2)))},
    {"an entry without a type",       APPEND(2, 2, ENTRIES(ENTRY(3, 2, 0)))},
    {"an entry of an unknown type",   APPEND(2, 2, ENTRIES(ENTRY(3, 2, 99)))},
    {"the greatest previous index",   APPEND(UINT64_MAX, 2, .entry_count = 0)},
};
/* clang-format on */

TEST(invalid_messages_are_dropped_and_counted)
{
    for (size_t i = 0; i < COUNT(invalid); i++) {
        NETWORK(.nodes = 3);
        start_with(1, "1 2", 3);
        append(2, 3, 1, 1, "", 1);
        struct raft_message message = invalid[i].message;
        raft_network_step(network, 1, (struct raft_event){.type = RAFT_EVENT_MESSAGE, .message = &message});
        if (raft_dropped_messages(node(1)->raft) != 1)
            raft_network_fail(network, "%s was not dropped", invalid[i].what);
        assert_int_equal(term_of(1), 3);
        assert_int_equal(commit_of(1), 1);
        assert_log(1, "1 2");
        assert_int_equal(node(1)->disk.write_count, 0);
    }
}

TEST(a_server_that_is_many_terms_behind_catches_up_in_steps)
{
    const raft_term term = 3 * RAFT_TERM_STEP;
    NETWORK(.nodes = 3);
    start_with(1, "1 2", 3);
    for (raft_term step = 1; step <= 3; step++) {
        append(2, term, 2, 2, "", 1);
        assert_int_equal(term_of(1), step < 3 ? 3 + step * RAFT_TERM_STEP : term);
        assert_int_equal(leader_of(1), step < 3 ? 0 : 2);
    }
}

TEST(a_forged_term_leaves_terms_for_elections)
{
    NETWORK(.nodes = 3);
    start(1);
    append(2, RAFT_NUMBER_MAX - 1, 0, 0, "", 0);
    assert_int_equal(term_of(1), RAFT_TERM_STEP);
    drop_all();
    assert_int_equal(lead(), RAFT_TERM_STEP + 1);
}

TEST(a_leader_follows_no_second_leader_of_its_term)
{
    NETWORK(.nodes = 3);
    start(1);
    append(2, lead(), 0, 0, "", 0);
    assert_int_equal(role_of(1), RAFT_LEADER);
    assert_int_equal(raft_dropped_messages(node(1)->raft), 1);
}

/* ---- random messages ---- */

/* What a message or event points to. */
struct payload {
    struct raft_entry entries[4];
    struct hive_buffer members[2];
    struct raft_snapshot snapshot;
    struct raft_change change;
};

static uint64_t below(uint64_t limit)
{
    return raft_network_random_below(network, limit);
}

/* Members that are sometimes invalid. */
static struct raft_configuration random_members(void)
{
    struct raft_configuration configuration = {.index = below(4), .count = below(4)};
    for (size_t i = 0; i < configuration.count; i++)
        configuration.members[i] = (struct raft_member){.id = i + below(9) / 8, .kind = 1 + below(10) / 4};
    return configuration;
}

static void fill_entries(struct payload *payload, raft_index prev, raft_term prev_term)
{
    uint64_t rises = below(2);
    for (size_t i = 0; i < COUNT(payload->members); i++) {
        struct raft_configuration members = random_members();
        hive_buffer_clear(&payload->members[i]);
        hive_buffer_append_text(&payload->members[i], "");
        if (raft_configuration_is_valid(&members))
            raft_configuration_encode(&payload->members[i], &members);
    }
    for (size_t i = 0; i < COUNT(payload->entries); i++) {
        const struct hive_buffer *data = &payload->members[i % 2];
        payload->entries[i] = (struct raft_entry){.index = prev + 1 + i,
                                                  .term = prev_term + i / 2 * rises,
                                                  .type = (enum raft_entry_type)(1 + below(3)),
                                                  .data = data->data,
                                                  .bytes = data->size};
    }
}

/* Small numbers, so that most messages are nearly valid. */
static struct raft_message random_message(struct payload *payload, const struct raft *raft)
{
    raft_term term = raft_current_term(raft);
    struct raft_message message = {
        .type = (enum raft_message_type)below(8),
        .from = 2 + below(3),
        .to = 1,
        .term = term + below(7) / 6 - (term > 0 && below(6) == 0),
        .context = below(5),
    };
    uint64_t a = below(raft_last_index(raft) + 3), c = below(6), bit = below(2);
    raft_term b = message.term - below(message.term < 2 ? message.term + 1 : 3);
    switch (message.type) {
    case RAFT_REQUEST_VOTE:
        message.request_vote = (struct raft_request_vote){a, b, bit, c % 2, c};
        break;
    case RAFT_REQUEST_VOTE_REPLY:
        message.request_vote_reply = (struct raft_request_vote_reply){
            .vote_granted = c < 5, .pre_vote = bit, .removed = c == 5 && bit};
        message.term += bit && below(2);
        break;
    case RAFT_APPEND_ENTRIES:
        /* After a heartbeat from beyond its log, a server is no candidate any more, so there are few. */
        if (c % 5 % 4 == 0 && a > raft_last_index(raft) && below(50))
            a = raft_last_index(raft);
        fill_entries(payload, a, b);
        message.append_entries = (struct raft_append_entries){
            a, b, below(a + 4), bit, (int64_t)b, (int64_t)c, 0, payload->entries, c % 5 % 4};
        break;
    case RAFT_APPEND_ENTRIES_REPLY:
        message.append_entries_reply =
            (struct raft_append_entries_reply){bit, a, c, b, c, (int64_t)a, (unsigned)below(3)};
        break;
    case RAFT_INSTALL_SNAPSHOT:
        payload->snapshot = (struct raft_snapshot){a, b, random_members()};
        message.install_snapshot.snapshot = c == 0 ? NULL : &payload->snapshot;
        break;
    case RAFT_INSTALL_SNAPSHOT_REPLY:
        message.install_snapshot_reply.match_index = a;
        break;
    case RAFT_TIMEOUT_NOW:
    case RAFT_TIMEOUT_NOW_REPLY:
        break;
    }
    return message;
}

/* Requests to the server itself. */
static struct raft_event random_event(struct payload *payload, const struct raft *raft)
{
    switch (below(7)) {
    case 0:
        payload->change = (struct raft_change){.type = (enum raft_change_type)(1 + below(3)),
                                               .member = {.id = below(6), .kind = JOINING}};
        return (struct raft_event){.type = RAFT_EVENT_CHANGE, .change = &payload->change};
    case 1:
        return (struct raft_event){.type = RAFT_EVENT_TRANSFER, .peer = below(5)};
    case 2:
        return (struct raft_event){.type = RAFT_EVENT_LEADER_GONE, .peer = below(5)};
    case 3:
        return (struct raft_event){.type = RAFT_EVENT_UNREACHABLE, .peer = below(5)};
    case 4:
        return (struct raft_event){.type = RAFT_EVENT_REMOVED};
    case 5:
        if (raft_snapshot_at(raft, raft_commit_index(raft) - below(2), &payload->snapshot))
            return (struct raft_event){.type = RAFT_EVENT_SNAPSHOT,
                                       .compact = {&payload->snapshot, payload->snapshot.index + below(3)}};
        break;
    default:
        break;
    }
    return (struct raft_event){.type = RAFT_EVENT_READ, .read_context = 1};
}

TEST(random_messages_break_no_assertion)
{
    struct payload payload = {0};
    size_t installs = 0, changes = 0, leaderships = 0, compactions = 0;
    for (uint64_t seed = 1; seed <= 400; seed++) {
        NETWORK(.nodes = 3, .seed = seed, .read_lease = seed % 2, .no_check_quorum = seed % 3 == 0);
        start(1);
        struct raft *raft = node(1)->raft;
        for (int i = 0; i < 300; i++) {
            struct raft_update update;
            struct raft_message message = random_message(&payload, raft);
            struct raft_event event = {.type = RAFT_EVENT_MESSAGE, .message = &message};
            if (below(4) == 0)
                event = random_event(&payload, raft);
            event.now_ms = i * 20;
            event.random = seed * 77 + (uint64_t)i;
            raft_step(raft, &event, &update);
            installs += update.install != NULL;
            changes += update.configuration != NULL;
            compactions += event.type == RAFT_EVENT_SNAPSHOT;
            for (size_t t = 0; t < update.transition_count; t++)
                leaderships += update.transitions[t].role == RAFT_LEADER;
            event = (struct raft_event){.type = RAFT_EVENT_DURABLE, .now_ms = i * 20, .write = update.write};
            if (update.write && below(2))
                raft_step(raft, &event, &update);
        }
    }
    print_message("# %zu installs, %zu changes of members, %zu leaderships, %zu compactions\n", installs,
                  changes, leaderships, compactions);
    assert_true(installs > 20 && changes > 200 && leaderships > 50 && compactions > 50);
    hive_buffer_finish(&payload.members[0]);
    hive_buffer_finish(&payload.members[1]);
}
