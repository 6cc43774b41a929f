/* The messages of a user's replica, and what they reveal. In the texts, ' stands for ". */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "check/values.h"
#include "hive/encoding.h"
#include "hive/memory.h"
#include "hive/splitmix.h"
#include "lib/unit.h"
#include "replicas/hints.h"

static struct packet packet;

static void forget(void)
{
    packet_finish(&packet);
    packet = (struct packet){0};
}

AFTER_EACH
{
    forget();
}

/* Frees the text. */
static int parse(const char *protocol, char *text)
{
    forget();
    for (char *quote = text; (quote = strchr(quote, '\''));)
        *quote = '"';
    int result = packet_parse(protocol_find(protocol), 5, text, strlen(text), &packet, NULL);
    free(text);
    return result;
}

static struct clue clue(int from, const char *type, const char *fields)
{
    assert_int_equal(parse("udp", hive_format("{'dst':'FFFF','type':'%s',%s}", type, fields)), 0);
    return clue_of(&packet, from);
}

static void sends(struct hints *hints, const char *type, const char *fields, enum hive_raft_state role,
                  uint64_t term)
{
    struct clue sent = clue(0, type, fields);
    hints_sent(hints, &sent);
    assert_int_equal(hints->role, role);
    assert_int_equal(hints->term, term);
}

TEST(roles_follow_from_any_usual_names)
{
    static const char *const names[][4] = {
        {"request_vote", "request_vote_response", "append_entries", "append_entries_response"},
        {"voteRequest", "voteNo", "AppendEntries", "EntryResponse"},
        {"election", "vote", "new_log", "stored"},
        {"vote", "vote_reply", "heartbeat", "ok"},
        {"rvrpc", "rvrpcR", "aerpc", "aerpcR"},
    };
    for (size_t i = 0; i < COUNT(names); i++) {
        struct hints hints = {.leader = REPLICA_NONE};
        struct clue request = clue(1, names[i][0], "'term':1");
        hints_received(&hints, 1, &request);
        sends(&hints, names[i][1], "'last_term':9,'term_number':1", HIVE_RAFT_FOLLOWER, 1);
        sends(&hints, names[i][0], "'term':2,'pre_vote':true", HIVE_RAFT_FOLLOWER, 1);
        sends(&hints, names[i][0], "'term':2,'leader':'0001'", HIVE_RAFT_CANDIDATE, 2);
        sends(&hints, names[i][2], "'leader':'0001'", HIVE_RAFT_LEADER, 2);
        sends(&hints, names[i][1], "'term':2", HIVE_RAFT_LEADER, 2);
        sends(&hints, names[i][3], "'term':3,'leader':'0000'", HIVE_RAFT_FOLLOWER, 3);
        assert_int_equal(hints.leader, 4);
    }
}

TEST(an_unused_field_does_not_change_a_reply)
{
    static const char *const replies[][3] = {
        {"vote_reply", "granted", "success"},
        {"append_reply", "success", "granted"},
        {"reply", "VoteGranted", "ok"},
        {"reply", "ok", "VoteGranted"},
    };
    static const char *const unused_values[] = {"false", "null"};
    for (size_t i = 0; i < 8 * COUNT(replies); i++) {
        const char *const *reply = replies[i / 8];
        bool is_yes = i & 1, is_first = i & 2;
        char used[32], unused[32], fields[64];
        snprintf(used, sizeof used, "'%s':%s", reply[1], is_yes ? "true" : "false");
        snprintf(unused, sizeof unused, "'%s':%s", reply[2], unused_values[i / 4 % 2]);
        snprintf(fields, sizeof fields, "%s,%s", is_first ? used : unused, is_first ? unused : used);
        assert_int_equal(clue(0, reply[0], fields).kind, is_yes ? HIVE_MESSAGE_YES : HIVE_MESSAGE_NO);
    }
}

TEST(wrapped_messages_are_recognized)
{
    struct hints hints = {.leader = REPLICA_NONE};
    sends(&hints, "raft", "'msg':{'type':'request_vote','term':2}", HIVE_RAFT_CANDIDATE, 2);
    sends(&hints, "raft", "'msg':{'AppendEntries':{'term':3}}", HIVE_RAFT_LEADER, 3);
    sends(&hints, "raft", "'msg':'{\\'kind\\':\\'vote_reply\\',\\'term\\':4}'", HIVE_RAFT_FOLLOWER, 4);
    sends(&hints, "log", "'leader':'0001','entry':{'type':'put','term':1}", HIVE_RAFT_LEADER, 4);
}

static void broadcast(struct hints *hints, int rounds, bool is_answered)
{
    for (int i = 0; i < 4 * rounds; i++) {
        hints_exchanged(hints, 1 + i % 4, true, 5, 0);
        if (is_answered)
            hints_exchanged(hints, 1 + i % 4, false, 5, 0);
    }
}

TEST(without_names_the_leader_is_found_by_who_sends_to_whom)
{
    struct hints hints = {.leader = REPLICA_NONE};
    broadcast(&hints, 9, false);
    assert_int_equal(hints.leader, REPLICA_NONE);
    broadcast(&hints, 4, true);
    for (int64_t now_ms = 0; now_ms < 3000; now_ms += 100) {
        assert_true(now_ms > 1000 || hints.role == HIVE_RAFT_LEADER); /* it may be repairing one log */
        hints_exchanged(&hints, 2, false, 5, now_ms);
        hints_exchanged(&hints, 2, true, 5, now_ms);
    }
    assert_true(hints.role == HIVE_RAFT_FOLLOWER && hints.leader == 2);
}

static void add_number(void *sum, uint64_t number)
{
    *(uint64_t *)sum += number;
}

TEST(values_are_found_in_text_and_at_any_place_in_base64)
{
    for (size_t offset = 0; offset < 3; offset++) {
        static const char command[] = "\xff\xfe\xfd"
                                      "1700300200";
        struct hive_buffer text = {0};
        uint64_t sum = 0;
        hive_buffer_append_text(&text, "[700300001,1700300010,7003000101,700400004,\"");
        hive_base64_append(&text, command + offset, strlen(command) - offset);
        values_find(value_base(3), text.data, text.size, add_number, &sum);
        assert_int_equal(sum, 201);
        hive_buffer_finish(&text);
    }
}

TEST(the_reply_to_any_client_belongs_to_its_replica)
{
    static const char *const names[] = {"udp", "maelstrom", PROTOCOL_FROM_N0};
    for (int i = 0; i < 2000; i++) {
        const char *name = names[i % 3];
        const struct protocol *protocol = protocol_find(name);
        struct hive_buffer json = {0};
        protocol->write_request(protocol, i % 5, 5, &(struct replica_request){1, "k", .client = i}, &json);
        assert_true(parse(name, hive_buffer_take(&json)) == 0 && packet.to == i % 5);
        char *reply =
            hive_format("{'%s':'%s','type':'ok','MID':'1','body':{'type':'read_ok','in_reply_to':1}}",
                        protocol->destination, cJSON_GetStringValue(hive_json_find(packet.document, "src")));
        assert_true(parse(name, reply) == 0 && packet.kind == PACKET_REPLY && packet.to == i % 5);
    }
}

TEST(a_status_replaces_the_guesses_for_its_fields)
{
    struct hints hints = {.leader = REPLICA_NONE};
    clue(0, "hive_status", "'role':'Follower','last':4,'commit':-1");
    assert_int_equal(hints_take_status(&hints, &packet, NULL), 0);
    sends(&hints, "append", "'term':3", HIVE_RAFT_FOLLOWER, 3);
    clue(0, "hive_status", "'role':'king','last':5");
    assert_int_not_equal(hints_take_status(&hints, &packet, NULL), 0);
    assert_true(hints.last == 4 && hints.commit == 0);
}

TEST(only_definite_errors_are_refusals)
{
    static const int cases[][2] = {{0, REPLICA_FAILED},
                                   {11, REPLICA_REFUSED},
                                   {13, REPLICA_FAILED},
                                   {20, REPLICA_MISSING},
                                   {1000, REPLICA_FAILED}};
    for (size_t i = 0; i < COUNT(cases); i++) {
        char *text =
            hive_format("{'dest':'c2','body':{'type':'error','in_reply_to':7,'code':%d}}", cases[i][0]);
        assert_int_equal(parse("maelstrom", text), 0);
        assert_true(packet.kind == PACKET_REPLY && packet.to == 1 && packet.reply.id == 7);
        assert_int_equal(packet.reply.outcome, cases[i][1]);
    }
}

TEST(a_damaged_message_is_rejected_or_has_a_destination)
{
    static const char letters[] = "0159-cnF'{}[,: ";
    uint64_t seed = 1;
    int valid = 0;
    for (int i = 0; i < 5000; i++) {
        char *text =
            hive_strdup(i % 2 ? "{'dst':'1001','leader':'0002','type':'ok','MID':'12','value':'3'}"
                              : "{'dest':'c1','body':{'type':'read_ok','in_reply_to':12,'value':3}}");
        size_t at = hive_mix_next(&seed) % strlen(text);
        text[at] = letters[hive_mix_next(&seed) % sizeof letters];
        if (parse(i % 2 ? "udp" : "maelstrom", text))
            continue;
        valid++;
        assert_true(packet.to >= 0 && packet.to < 5 && packet.reply.leader < 5 && packet.reply.id >= 0);
    }
    assert_true(valid > 100 && valid < 4900);
}
