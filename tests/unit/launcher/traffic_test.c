/* What `launcher check` remembers of the messages between replicas. */
#include "check/traffic.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "check/trial.h"
#include "check/values.h"
#include "hive/memory.h"
#include "hive/splitmix.h"
#include "lib/unit.h"

#define TERMS 12

static void send_lost(struct trial *trial, int from, int to, struct clue clue)
{
    traffic_on_sent(trial, &(struct transit){from, to, clue, "{}", 2}, true);
}

TEST(each_candidate_of_each_term_is_remembered)
{
    static const enum hive_message_kind kinds[] = {HIVE_MESSAGE_VOTE, HIVE_MESSAGE_PRE_VOTE, HIVE_MESSAGE_NO,
                                                   HIVE_MESSAGE_HEARTBEAT};
    for (uint64_t seed = 1; seed <= 100; seed++) {
        struct trial *trial = calloc(1, sizeof *trial);
        unsigned candidates[TERMS] = {0};
        uint64_t random = seed;
        for (int i = 0; i < 60; i++) {
            int from = (int)(hive_mix_next(&random) % REPLICAS);
            struct clue clue = {.kind = kinds[hive_mix_next(&random) % 4]};
            clue.term = hive_mix_next(&random) % TERMS;
            send_lost(trial, from, (from + 1) % REPLICAS, clue);
            if (clue.kind == HIVE_MESSAGE_VOTE && clue.term)
                candidates[clue.term] |= ONLY(from);
        }
        for (uint64_t term = 0; term < TERMS; term++)
            assert_int_equal(traffic_candidates(&trial->traffic, term), candidates[term]);
        traffic_finish(&trial->traffic);
        free(trial);
    }
}

TEST(an_election_does_not_replace_a_captured_reply)
{
    struct trial *trial = calloc(1, sizeof *trial);
    trial->settings = &(struct trial_settings){0};
    traffic_capture(trial, ONLY(1), CAPTURE_NO_ELECTION);
    send_lost(trial, 1, 0, (struct clue){.kind = HIVE_MESSAGE_YES, .term = 3});
    send_lost(trial, 1, 0, (struct clue){.kind = HIVE_MESSAGE_VOTE, .is_election = true, .term = 4});
    send_lost(trial, 1, 0, (struct clue){.kind = HIVE_MESSAGE_YES, .is_election = true, .term = 5});
    assert_int_equal(trial->traffic.senders[1].captured[0].clue.term, 3);
    traffic_finish(&trial->traffic);
    free(trial);
}

TEST(the_append_with_the_newest_put_is_captured_in_any_order)
{
    enum { PUTS = 5 };
    struct hive_history_op ops[PUTS + 1];
    for (int number = 0; number <= PUTS; number++)
        ops[number] = (struct hive_history_op){.type = HIVE_HISTORY_PUT};
    for (uint64_t seed = 1; seed <= 100; seed++) {
        struct trial_request requests[PUTS + 1] = {0};
        struct trial *trial = calloc(1, sizeof *trial);
        trial->value_base = value_base(1);
        trial->history = (struct hive_history){.ops = ops, .count = PUTS};
        trial->requests = requests;
        traffic_capture(trial, ONLY(0), CAPTURE_NEWEST_PUT);
        uint64_t random = seed, newest = 0;
        for (int i = 0; i < 4; i++) {
            uint64_t put = 1 + hive_mix_next(&random) % PUTS;
            int blanks = (int)(hive_mix_next(&random) % 10);
            char *text = hive_format("[%" PRIu64 "]%*s", trial->value_base + put, blanks, "");
            traffic_on_sent(trial, &(struct transit){0, 1, .data = text, .bytes = strlen(text)}, true);
            free(text);
            if (put > newest)
                newest = put;
        }
        const char *captured = trial->traffic.senders[0].captured[1].data.data;
        assert_int_equal(strtoull(captured + 1, NULL, 10), trial->value_base + newest);
        traffic_finish(&trial->traffic);
        free(trial);
    }
}
