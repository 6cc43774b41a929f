/* Queens that send messages to each other over real connections. */
#include "lib/unit.h"
#include "unit/io/peers_fixture.h"

#include <dlfcn.h>
#include <netdb.h>
#include <stdatomic.h>

#include "hive/cipher.h"
#include "hive/signature.h"
#include "lib/wire.h"

#define A (&nodes[0])
#define B (&nodes[1])
#define C (&nodes[2])

/* To look up this name takes long, and finds nothing. */
#define SLOW_NAME "slow.test"

static atomic_int begun_lookups, ended_lookups;

int getaddrinfo(const char *name, const char *service, const struct addrinfo *hints, struct addrinfo **found)
{
    int (*original)(const char *, const char *, const struct addrinfo *, struct addrinfo **) =
        (__typeof__(original))dlsym(RTLD_NEXT, "getaddrinfo");
    if (!name || strcmp(name, SLOW_NAME) != 0 || hints->ai_flags & AI_NUMERICHOST)
        return original(name, service, hints, found);
    begun_lookups++;
    usleep(100 * 1000);
    ended_lookups++;
    return EAI_NONAME;
}

/* ---- messages ---- */

TEST(messages_arrive_whole_and_in_order)
{
    /* Connected before: making the batches can take longer than a connection may. */
    await_answer(A, B);
    await_answer(A, C);
    for (uint64_t number = 0; number < 100; number++) {
        send_batch(A, B, number);
        send_batch(A, C, number);
        send_vote_request(A, B, number);
    }
    LOOP_UNTIL(B->batches == 100 && C->batches == 100 && B->votes == 100 && A->replies > 300);
    assert_true(B->data_bytes > (size_t)12 * 1000 * 1000);
    assert_int_equal(A->unreachable, 0);
}

TEST(both_directions_work_at_once)
{
    await_answer(A, B);
    await_answer(B, A);
    for (uint64_t number = 0; number < 30; number++) {
        send_batch(A, B, number);
        send_batch(B, A, number);
    }
    LOOP_UNTIL(A->replies > 30 && B->replies > 30);
}

TEST(heartbeats_do_not_wait_for_entries)
{
    await_answer(A, B);
    uint64_t heartbeats = B->heartbeats;
    for (uint64_t number = 0; number < 200; number++)
        send_batch(A, B, number);
    LOOP_UNTIL(B->batches > 0);
    send_heartbeat(A, B);
    LOOP_UNTIL(B->heartbeats > heartbeats);
    assert_true(B->batches < 100);
    LOOP_UNTIL(B->batches == 200);
}

/* Otherwise the answer would be that they are lost. */
TEST(the_question_whether_entries_have_arrived_follows_them)
{
    await_answer(A, B);
    uint64_t others = B->heartbeats;
    for (uint64_t number = 0; number < 200; number++)
        send_batch(A, B, number);
    LOOP_UNTIL(B->batches > 0);
    peers_send(A->peers,
               &(struct raft_message){.type = RAFT_APPEND_ENTRIES, .to = B->id, .term = 1, .context = 200});
    LOOP_UNTIL(B->heartbeats > others);
    assert_int_equal(B->batches, 200);
}

TEST(a_refused_request_counts_as_a_lost_reply)
{
    B->refuses = true;
    send_heartbeat(A, B);
    LOOP_UNTIL(B->heartbeats == 1);
    B->refuses = false;
    send_heartbeat(A, B);
    LOOP_UNTIL(B->heartbeats == 2 && A->replies == 1); /* the refusal has arrived before this reply */
    assert_int_equal(A->unreachable, 0);
}

/* It accepts some of them in between. */
TEST(a_peer_that_refuses_many_requests_is_logged_once)
{
    hive_log_configure(HIVE_LOG_INFO, HIVE_LOG_TEXT);
    captured_log_start();
    for (int i = 1; i <= 3; i++) {
        B->refuses = true;
        send_heartbeat(A, B);
        LOOP_UNTIL(B->heartbeats == (uint64_t)(2 * i - 1));
        B->refuses = false;
        send_heartbeat(A, B);
        LOOP_UNTIL(A->replies == i);
    }
    assert_int_equal(captured_log_count("refuses messages"), 1);
    assert_int_equal(captured_log_count("answers again"), 0);
}

/* ---- peers that come and go ---- */

TEST(a_peer_that_restarts_is_reached_again)
{
    await_answer(A, B);
    close_node(B);
    start_heartbeats(A, B);
    LOOP_UNTIL(A->unreachable > 2);
    open_node(B);
    open_peers(B);
    await_answer(A, B);
    assert_int_equal(A->leader_ends, 0); /* it was none */
}

/* While the name servers are silent, lookups are kept here, and end with the test. */
static uv_getaddrinfo_t *lookups[100];
static uv_getaddrinfo_cb on_looked_up;
static size_t lookup_count;
static bool name_servers_are_silent;

int __real_uv_getaddrinfo(uv_loop_t *loop, uv_getaddrinfo_t *lookup, uv_getaddrinfo_cb done, const char *host,
                          const char *port, const struct addrinfo *hints);
int __wrap_uv_getaddrinfo(uv_loop_t *loop, uv_getaddrinfo_t *lookup, uv_getaddrinfo_cb done, const char *host,
                          const char *port, const struct addrinfo *hints);
int __wrap_uv_getaddrinfo(uv_loop_t *loop, uv_getaddrinfo_t *lookup, uv_getaddrinfo_cb done, const char *host,
                          const char *port, const struct addrinfo *hints)
{
    if (!name_servers_are_silent)
        return __real_uv_getaddrinfo(loop, lookup, done, host, port, hints);
    assert_true(lookup_count < sizeof lookups / sizeof *lookups);
    on_looked_up = done;
    lookups[lookup_count++] = lookup;
    return 0;
}

TEST(a_peer_that_restarts_is_reached_without_name_servers)
{
    close_peers(A);
    snprintf(members.members[1].address, HIVE_ADDRESS_BYTES, "localhost:%d", B->port);
    open_peers(A);
    await_answer(A, B);
    name_servers_are_silent = true;
    close_node(B);
    start_heartbeats(A, B);
    LOOP_UNTIL(lookup_count > 0);
    open_node(B);
    open_peers(B);
    await_answer(A, B);
    while (lookup_count > 0)
        on_looked_up(lookups[--lookup_count], UV_EAI_CANCELED, NULL);
    name_servers_are_silent = false;
    close_peers(A);
    open_peers(A);
}

TEST(another_queen_at_the_same_address_is_refused)
{
    close_peers(B);
    B->new_id = 77;
    open_peers(B);
    hive_log_configure(HIVE_LOG_WARNING, HIVE_LOG_TEXT);
    captured_log_start();
    start_heartbeats(A, B);
    LOOP_UNTIL(A->unreachable > 3);
    stop_heartbeats();
    assert_int_equal(captured_log_count("another queen answers at this address"), 1);
    assert_int_equal(B->heartbeats, 0);
}

/* ---- the end of the leader's process ---- */

static bool is_readable(const struct wire *wire)
{
    struct pollfd wait = {.fd = wire->socket, .events = POLLIN};
    return wire->in.size > 0 || poll(&wait, 1, 0) == 1;
}

TEST(invalid_ids_are_refused)
{
    static const char *const ids[] = {
        "", "0", "2", "-3", "3x", "9007199254740993", "99999999999999999999999"};
    for (size_t i = 0; i < sizeof ids / sizeof *ids; i++) {
        struct wire wire;
        wire_connect(&wire, nodes[1].port);
        wire_send_text(&wire,
                       "GET /stream?from=%s&to=2 HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade\r\n"
                       "Upgrade: hive-raft/1\r\n\r\n",
                       ids[i]);
        LOOP_POLL_UNTIL(is_readable(&wire));
        wire_expect(&wire, "", 400, "id of another queen");
        wire_close(&wire);
    }
}

TEST(unknown_peers_do_not_use_up_the_connections)
{
    enum { MANY = HIVE_QUEENS + 20 };
    struct wire wires[MANY];
    struct wire_message head;
    await_answer(&nodes[0], &nodes[1]);
    for (int i = 0; i < MANY; i++) {
        wire_connect(&wires[i], nodes[1].port);
        wire_send_text(&wires[i],
                       "GET /stream?from=%d&to=2 HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade\r\n"
                       "Upgrade: hive-raft/1\r\n\r\n",
                       100 + i);
        LOOP_POLL_UNTIL(is_readable(&wires[i]));
        assert_true(wire_receive_head_only(&wires[i], &head));
        assert_int_equal(head.status, 101);
        wire_message_finish(&head);
    }
    for (int i = 0; i < MANY; i++) {
        if (i < MANY - HIVE_QUEENS) {
            LOOP_POLL_UNTIL(is_readable(&wires[i]));
            assert_true(wire_ends(&wires[i]));
        } else {
            assert_false(is_readable(&wires[i]));
        }
        wire_close(&wires[i]);
    }
    int unreachable = nodes[0].unreachable;
    await_answer(&nodes[0], &nodes[1]);
    assert_int_equal(nodes[0].unreachable, unreachable); /* a member keeps its connection */
}

/* A is the leader, and has a connection to B. */
static void follow_leader(void)
{
    peers_set_leader(B->peers, A->id);
    await_answer(A, B);
}

TEST(the_end_of_the_leaders_process_is_reported_once_and_fast)
{
    follow_leader();
    close_node(A);
    int64_t start_ms = hive_clock_monotonic_ms();
    LOOP_UNTIL(B->leader_ends == 1);
    assert_true(hive_clock_monotonic_ms() - start_ms < 500); /* a few milliseconds if the machine is idle */
    assert_int_equal(B->ended, A->id);
    start_heartbeats(B, A);
    LOOP_UNTIL(B->unreachable > 3);
    assert_int_equal(B->leader_ends, 1);
}

TEST(a_leader_that_only_closes_its_connection_is_not_reported)
{
    follow_leader();
    for (int i = 0; i < 3; i++) {
        close_peers(A);
        open_peers(A);
        await_answer(B, A);
        await_answer(A, B);
    }
    assert_int_equal(B->leader_ends, 0);
    close_node(A);
    LOOP_UNTIL(B->leader_ends == 1);
}

/* Another descriptor for the socket that listens on this port. */
static int copy_listener(uint16_t port)
{
    for (int file = 3; file < 1024; file++) {
        struct sockaddr_in address = {0};
        int is_listening = 0;
        socklen_t bytes = sizeof address, flag_bytes = sizeof is_listening;
        if (getsockopt(file, SOL_SOCKET, SO_ACCEPTCONN, &is_listening, &flag_bytes) == 0 && is_listening &&
            getsockname(file, (struct sockaddr *)&address, &bytes) == 0 && address.sin_port == htons(port))
            return dup(file);
    }
    return -1;
}

/* The kernel goes on accepting connections, but nobody serves them. */
TEST(a_leader_that_does_not_answer_is_not_reported)
{
    follow_leader();
    int listening = copy_listener(A->port);
    assert_true(listening >= 0);
    close_peers(A);
    hive_server_destroy(A->server);
    A->server = NULL;
    int unreachable = B->unreachable;
    LOOP_UNTIL(B->unreachable > unreachable);
    assert_int_equal(B->leader_ends, 0);
    close(listening);
    LOOP_UNTIL(B->leader_ends == 1);
}

TEST(a_leader_behind_a_cut_link_is_not_reported)
{
    follow_leader();
    set_faults(B, A, "\"cut\":true");
    close_node(A);
    int unreachable = B->unreachable;
    LOOP_UNTIL(B->unreachable > unreachable);
    assert_int_equal(B->leader_ends, 0);
    set_faults(B, A, "\"cut\":false");
    LOOP_UNTIL(B->leader_ends == 1);
}

TEST(a_leader_without_a_connection_is_not_reported)
{
    close_node(A);
    peers_set_leader(B->peers, A->id);
    start_heartbeats(B, A);
    LOOP_UNTIL(B->unreachable > 3);
    assert_int_equal(B->leader_ends, 0);
}

TEST(nothing_is_reported_if_that_is_switched_off)
{
    close_peers(B);
    B->detects_leader_end = false;
    open_peers(B);
    follow_leader();
    close_node(A);
    start_heartbeats(B, A);
    LOOP_UNTIL(B->unreachable > 3);
    assert_int_equal(B->leader_ends, 0);
}

/* ---- simulated network faults ---- */

TEST(a_cut_link_drops_messages_silently)
{
    await_answer(A, B);
    uint64_t heartbeats = B->heartbeats;
    int replies = A->replies;
    set_faults(A, B, "\"cut\":true");
    for (int i = 0; i < 10; i++)
        send_heartbeat(A, B);
    set_faults(A, B, "\"cut\":false");
    send_heartbeat(A, B);
    LOOP_UNTIL(A->replies > replies);
    assert_int_equal(B->heartbeats, heartbeats + 1);
    assert_int_equal(A->unreachable, 0);
    /* Replies are dropped, too. */
    set_faults(B, A, "\"cut\":true");
    send_heartbeat(A, B);
    LOOP_UNTIL(B->heartbeats == heartbeats + 2);
    set_faults(B, A, "\"cut\":false");
    await_answer(A, B);
    assert_int_equal(A->replies, replies + 2);
}

TEST(a_connection_through_a_cut_link_times_out)
{
    set_faults(A, B, "\"cut\":true");
    hive_log_configure(HIVE_LOG_WARNING, HIVE_LOG_TEXT);
    captured_log_start();
    uv_update_time(&test_loop); /* timers begin with the loop's time, which may be older */
    int64_t start_ms = hive_clock_monotonic_ms();
    send_heartbeat(A, B);
    LOOP_UNTIL(A->unreachable == 1);
    assert_true(hive_clock_monotonic_ms() - start_ms >= 500);
    assert_int_equal(captured_log_count("no answer"), 1);
    assert_int_equal(B->heartbeats, 0);
}

TEST(a_timeout_is_logged_once_also_for_a_peer_that_was_down)
{
    close_node(B);
    send_heartbeat(A, B);
    LOOP_UNTIL(A->unreachable == 1);
    set_faults(A, B, "\"cut\":true");
    hive_log_configure(HIVE_LOG_WARNING, HIVE_LOG_TEXT);
    captured_log_start();
    start_heartbeats(A, B);
    LOOP_UNTIL(A->unreachable >= 3);
    assert_int_equal(captured_log_count("no answer to a new connection within 1000 ms"), 1);
}

TEST(delayed_messages_keep_their_order)
{
    await_answer(A, B);
    set_faults(A, B, "\"delay_ms\":100");
    int64_t start_ms = hive_clock_monotonic_ms();
    for (uint64_t number = 0; number < 5; number++)
        send_vote_request(A, B, number);
    set_faults(A, B, "\"delay_ms\":20"); /* the earlier ones need not wait any longer than this either */
    for (uint64_t number = 5; number < 10; number++)
        send_vote_request(A, B, number);
    LOOP_UNTIL(B->votes == 10); /* the fixture checks the order */
    assert_true(hive_clock_monotonic_ms() - start_ms >= 20);
}

/* ---- snapshots ---- */

TEST(a_snapshot_continues_after_a_broken_connection)
{
    struct fsm *fsm = fsm_with(100, 100000);
    assert_int_equal(write_dump(&A->side, 100, fsm), 0);
    needed_snapshot = 30;
    start_heartbeats(A, B);
    for (int pieces = 3; pieces <= 6; pieces += 3) {
        LOOP_UNTIL(B->pieces == pieces);
        restart_peers(B);
    }
    LOOP_UNTIL(B->side.has_received);
    assert_int_equal(fsm_digest(B->side.fsm), fsm_digest(fsm));
    assert_int_equal(B->side.last.from, A->id);
    finish_received(&B->side, QUEEN_DONE);
    LOOP_UNTIL(A->match == 100);
    /* At most one piece was sent twice for each broken connection. */
    assert_true(B->piece_bytes < B->side.last.file_bytes + 2 * HIVE_SNAPSHOT_CHUNK_BYTES + 1);
    fsm_destroy(fsm);
}

TEST(a_snapshot_that_the_peer_refuses_is_reported_as_unreachable)
{
    struct fsm *fsm = fsm_with(5, 10);
    send_snapshot(A, B, 1); /* there is none */
    LOOP_UNTIL(A->unreachable == 1);
    assert_int_equal(write_dump(&A->side, 100, fsm), 0);
    close_peers(A);
    open_peers(A);
    send_snapshot(A, B, 30);
    LOOP_UNTIL(B->side.has_received);
    finish_received(&B->side, QUEEN_DISCARDED);
    LOOP_UNTIL(A->unreachable == 2);
    assert_int_equal(A->match, 0);
    fsm_destroy(fsm);
}

/* ---- with a token ---- */

static void set_up_with_token(void)
{
    set_up_nodes(TOKEN);
}

static void use_token(struct node *node, const char *token)
{
    close_peers(node);
    node->token = token;
    open_peers(node);
}

TEST_WITH(set_up_with_token, a_queen_without_the_token_is_refused)
{
    messages_arrive_whole_and_in_order();
    uint64_t heartbeats = C->heartbeats;
    static const char *const tokens[] = {"another", NULL};
    for (int i = 0; i < 2; i++) {
        use_token(B, tokens[i]);
        int unreachable = B->unreachable;
        start_heartbeats(B, C);
        LOOP_UNTIL(B->unreachable > unreachable + 3);
        stop_heartbeats();
        assert_int_equal(C->heartbeats, heartbeats);
    }
    assert_string_equal(peers_with_other_token(B->peers), C->address);
    peers_set_leader(B->peers, A->id); /* and does not connect to C any more */
    assert_null(peers_with_other_token(B->peers));
    use_token(B, TOKEN);
    await_answer(B, C);
}

/* Requests a stream as queen 3, and returns the status of the answer. */
static int request_stream(struct wire *wire, const char *authorization, struct wire_message *answer)
{
    wire_connect(wire, B->port);
    wire_send_text(wire,
                   "GET /stream?from=3&to=2 HTTP/1.1\r\nHost: %s\r\nConnection: Upgrade\r\n"
                   "Upgrade: hive-raft/1\r\nAuthorization: %s\r\n\r\n",
                   B->address, authorization);
    LOOP_POLL_UNTIL(is_readable(wire));
    assert_true(wire_receive_head_only(wire, answer));
    return answer->status;
}

TEST_WITH(set_up_with_token, a_bearer_token_is_refused)
{
    struct wire wire;
    struct wire_message answer;
    assert_int_equal(request_stream(&wire, "Bearer " TOKEN, &answer), 403);
    wire_message_finish(&answer);
    wire_close(&wire);
}

/* Takes the server's time from the answer that refuses a signature with an old one. */
static void read_time(const struct wire_message *answer, struct hive_signature *signature)
{
    char text[HIVE_SIGNATURE_TIME_BYTES];
    const char *header = strstr(answer->head, HIVE_SIGNATURE_TIME_HEADER ": ");
    assert_non_null(header);
    header += strlen(HIVE_SIGNATURE_TIME_HEADER ": ");
    snprintf(text, sizeof text, "%.*s", (int)strcspn(header, "\r"), header);
    assert_true(hive_signature_time_parse(TOKEN, signature->mac, text, &signature->time));
}

/* Opens a signed stream. Returns the signature of the request. */
static struct hive_signature open_signed_stream(struct wire *wire)
{
    struct hive_signed_request request = {
        .method = "GET", .address = B->address, .target = "/stream?from=3&to=2"};
    struct hive_signature signature = {.time = {.instance = HIVE_INSTANCE_UNKNOWN}};
    char authorization[HIVE_SIGNATURE_TEXT_BYTES];
    hive_digest("", 0, signature.body);
    for (int status = 0; status != 101;) {
        struct wire_message answer;
        assert_true(status == 0 || status == 401);
        if (status == 401)
            wire_close(wire);
        hive_signature_make(TOKEN, &request, &signature);
        hive_signature_format(&signature, authorization);
        status = request_stream(wire, authorization, &answer);
        if (status == 401)
            read_time(&answer, &signature);
        wire_message_finish(&answer);
    }
    return signature;
}

/* Replaces `record` by the next one of the stream, which has a heartbeat. */
static void encrypt_heartbeat(struct hive_cipher *cipher, struct hive_buffer *record)
{
    static const uint8_t frame[4 + 84] = {84, 0, 0, 0, RAFT_APPEND_ENTRIES};
    hive_buffer_clear(record);
    hive_cipher_encrypt(cipher, frame, sizeof frame, record);
}

TEST_WITH(set_up_with_token, a_changed_repeated_or_lost_frame_closes_the_stream)
{
    enum { CHANGED, REPEATED, LOST, REFLECTED, CASES };
    for (int fault = 0; fault < CASES; fault++) {
        struct wire wire;
        struct hive_buffer record = {0};
        struct hive_signature signature = open_signed_stream(&wire);
        struct hive_cipher *cipher = hive_cipher_create(
            TOKEN, signature.mac, fault == REFLECTED ? HIVE_CIPHER_FROM_SERVER : HIVE_CIPHER_FROM_CLIENT);
        uint64_t heartbeats = B->heartbeats;
        for (int i = 0; i < 2 && fault != REFLECTED; i++) {
            encrypt_heartbeat(cipher, &record);
            assert_true(wire_send(&wire, record.data, record.size));
            heartbeats++;
            LOOP_UNTIL(B->heartbeats == heartbeats);
        }
        if (fault == LOST)
            encrypt_heartbeat(cipher, &record);
        if (fault != REPEATED)
            encrypt_heartbeat(cipher, &record);
        if (fault == CHANGED)
            record.data[12] ^= 1;
        assert_true(wire_send(&wire, record.data, record.size));
        char reply[256];
        LOOP_POLL_UNTIL(recv(wire.socket, reply, sizeof reply, MSG_DONTWAIT) == 0);
        assert_int_equal(B->heartbeats, heartbeats);
        hive_buffer_finish(&record);
        hive_cipher_destroy(cipher);
        wire_close(&wire);
    }
}

/* ---- the end ---- */

TEST(closing_at_any_time_leaves_nothing_behind)
{
    struct fsm *fsm = fsm_with(100, 10000);
    assert_int_equal(write_dump(&A->side, 100, fsm), 0);
    for (int turns = 0; turns < 60; turns++) {
        set_faults(A, B, turns % 3 == 0 ? "\"delay_ms\":5" : "\"cut\":false");
        B->batches = C->batches = 0;
        for (uint64_t number = 0; number < 12; number++) {
            send_batch(A, B, number);
            send_batch(A, C, number);
        }
        send_snapshot(A, C, 30);
        send_heartbeat(C, A);
        for (int turn = 0; turn < turns; turn++)
            uv_run(&test_loop, UV_RUN_NOWAIT);
        for (int i = 0; i < 3; i++)
            restart_peers(&nodes[i]);
    }
    fsm_destroy(fsm);
}

/* The loop may be freed afterwards. */
TEST(closing_waits_for_other_threads)
{
    snprintf(members.members[1].address, HIVE_ADDRESS_BYTES, SLOW_NAME ":1");
    peers_set_members(A->peers, &members);
    send_heartbeat(A, B);
    LOOP_POLL_UNTIL(begun_lookups == 1);
    close_peers(A);
    assert_int_equal(ended_lookups, 1);
}
