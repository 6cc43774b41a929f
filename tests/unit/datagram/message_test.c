/* Messages as datagrams: everything arrives as it was sent, and nothing else is accepted. */
#include "datagram/message.h"

#include <errno.h>
#include <string.h>

#include "lib/unit.h"

static struct hive_buffer text;

AFTER_EACH
{
    hive_buffer_finish(&text);
}

/* Encodes the message of the core, and decodes it as server 3. */
static struct datagram send(const struct raft_message *message)
{
    struct datagram datagram, received;
    struct hive_error error = {{0}};
    assert_true(datagram_of_raft(message, &datagram));
    memcpy(datagram.src, "0001", DATAGRAM_ID_BYTES);
    memcpy(datagram.dst, "0002", DATAGRAM_ID_BYTES);
    memcpy(datagram.leader, "FFFF", DATAGRAM_ID_BYTES);
    hive_buffer_clear(&text);
    datagram_encode(&datagram, &text);
    if (datagram_decode(text.data, text.size, &received, &error))
        fail_msg("%s: %s", text.data, error.message);
    assert_string_equal(received.leader, "FFFF");
    assert_int_equal(received.raft.type, message->type);
    assert_int_equal(received.raft.from, 2);
    assert_int_equal(received.raft.to, 3);
    assert_int_equal(received.raft.term, message->term);
    return received;
}

TEST(ids_are_four_hexadecimal_digits)
{
    assert_int_equal(datagram_raft_id("0000"), 1);
    assert_int_equal(datagram_raft_id("00ff"), 0x100);
    assert_int_equal(datagram_raft_id("FFFE"), 0xffff);
    const char *const wrong[] = {"", "000", "00000", "00G0", " 001", "FFFF", "+001"};
    for (size_t i = 0; i < COUNT(wrong); i++)
        assert_int_equal(datagram_raft_id(wrong[i]), 0);
}

TEST(messages_of_the_core_arrive_as_they_were_sent)
{
    const struct raft_entry entries[] = {
        {.index = 8, .term = 3, .type = RAFT_ENTRY_NOOP},
        {.index = 9, .term = 4, .type = RAFT_ENTRY_COMMAND, .data = "\0\xff\"", .bytes = 3},
    };
    struct datagram received = send(&(struct raft_message){
        .type = RAFT_APPEND_ENTRIES,
        .term = 4,
        .append_entries = {.prev_log_index = 7,
                           .prev_log_term = 2,
                           .leader_commit = 6,
                           .round = 5,
                           .entries = entries,
                           .entry_count = 2},
    });
    const struct raft_append_entries *append = &received.raft.append_entries;
    assert_int_equal(append->prev_log_index, 7);
    assert_int_equal(append->prev_log_term, 2);
    assert_int_equal(append->leader_commit, 6);
    assert_int_equal(append->round, 5);
    assert_int_equal(append->entry_count, 2);
    for (size_t i = 0; i < 2; i++) {
        assert_int_equal(append->entries[i].index, entries[i].index);
        assert_int_equal(append->entries[i].term, entries[i].term);
        assert_int_equal(append->entries[i].type, entries[i].type);
        assert_int_equal(append->entries[i].bytes, entries[i].bytes);
    }
    assert_memory_equal(append->entries[1].data, "\0\xff\"", 3);
    datagram_finish(&received);

    struct raft_append_entries_reply refusal = {.conflict_index = 3, .conflict_term = 2, .round = 9}, reply;
    received = send(&(struct raft_message){
        .type = RAFT_APPEND_ENTRIES_REPLY, .term = 5, .append_entries_reply = refusal});
    reply = received.raft.append_entries_reply;
    assert_true(!reply.success && reply.conflict_index == 3 && reply.conflict_term == 2 && reply.round == 9);

    received = send(
        &(struct raft_message){.type = RAFT_REQUEST_VOTE,
                               .term = 6,
                               .request_vote = {.last_log_index = 4, .last_log_term = 3, .pre_vote = true}});
    struct raft_request_vote vote = received.raft.request_vote;
    assert_true(vote.last_log_index == 4 && vote.last_log_term == 3 && vote.pre_vote);

    received = send(&(struct raft_message){
        .type = RAFT_REQUEST_VOTE_REPLY, .term = 6, .request_vote_reply = {.vote_granted = true}});
    assert_true(received.raft.request_vote_reply.vote_granted && !received.raft.request_vote_reply.pre_vote);
}

TEST(answers_have_the_fields_that_clients_expect)
{
    char mid[] = "m1", nothing[] = "";
    struct datagram answer = {
        .src = "0001", .dst = "0010", .leader = "0001", .type = DATAGRAM_VALUE, .mid = mid, .value = nothing};
    datagram_encode(&answer, &text);
    assert_string_equal(text.data, "{\"src\":\"0001\",\"dst\":\"0010\",\"leader\":\"0001\",\"type\":\"ok\","
                                   "\"MID\":\"m1\",\"value\":\"\"}");
    hive_buffer_clear(&text);
    answer.type = DATAGRAM_REDIRECT;
    datagram_encode(&answer, &text);
    assert_string_equal(text.data,
                        "{\"src\":\"0001\",\"dst\":\"0010\",\"leader\":\"0001\",\"type\":\"redirect\","
                        "\"MID\":\"m1\"}");
}

TEST(incomplete_messages_are_refused)
{
#define HEAD "{\"src\":\"0001\",\"dst\":\"0002\",\"leader\":\"0001\",\"type\":"
    static const char *const wrong[] = {
        "",
        "[]",
        "{\"type\":\"get\"}",
        "{\"src\":\"00001\",\"dst\":\"0002\",\"leader\":\"0001\",\"type\":\"hello\"}",
        HEAD "\"other\"}",
        HEAD "\"get\",\"MID\":\"m\"}",
        HEAD "\"put\",\"MID\":\"m\",\"key\":\"k\",\"value\":null}",
        HEAD "\"vote\",\"term\":1}",
        HEAD
        "\"append\",\"term\":1,\"prev_log_index\":0,\"prev_log_term\":0,\"leader_commit\":0,\"round\":0,"
        "\"entries\":[{\"term\":1,\"type\":2,\"data\":\"YQ==\"},{\"term\":1,\"type\":2,\"data\":\"?\"}]}",
    };
    for (size_t i = 0; i < COUNT(wrong); i++) {
        struct datagram datagram;
        struct hive_error error = {{0}};
        assert_int_equal(datagram_decode(wrong[i], strlen(wrong[i]), &datagram, &error), -EINVAL);
        assert_true(error.message[0]);
        datagram_finish(&datagram);
    }
}
