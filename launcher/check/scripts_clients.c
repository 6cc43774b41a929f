/* The scripts of the scenarios that test the answers to clients. */
#include "check/moves.h"
#include "check/scripts.h"
#include "hive/splitmix.h"

#define RANDOM_FAULTS 4
#define CAS_RIVALS    4
#define TWIN_ROUNDS   3
#define QUIET_MS      1500 /* longer than the election timeouts that the lab allows */

void script_no_faults(struct trial *trial)
{
    for (int i = 0; i < 2 * REPLICAS; i++) {
        clients_require(trial, PUT, 1, ALL);
        clients_send(trial, GET, 1, i % REPLICAS, SETTLE_MS);
    }
    clients_mix(trial, ALL, TRAFFIC_MS / 2);
    contract_require_agreement(trial, QUIET_MS);
}

enum pair_result { PAIR_SERVED, PAIR_CONFUSED, PAIR_UNCLEAR };

/* Sends a second put to the replica that got the operation `first`, with the same id if `is_twin`. Waits for
 * the replies to both, and returns the number of the second put. */
static uint64_t put_after(struct trial *trial, unsigned key, uint64_t first, bool is_twin)
{
    const uint64_t second = is_twin ? clients_put_twin(trial, key, first)
                                    : clients_send(trial, PUT, key, trial->requests[first].to, 0);
    TRIAL_AWAIT(trial, trial->requests[first].has_reply && trial->requests[second].has_reply,
                CHANCE_MS + trial->election_ms);
    return second;
}

/* Sends the replica two puts at once, and then two in a row, and returns whether it has served or confused
 * them. If `are_twins`, the puts of a pair come from two clients and have the same id. A program that stores
 * open requests by id alone then loses a reply, and one that stores past requests by id alone loses a put. */
static enum pair_result send_pairs(struct trial *trial, int replica, bool are_twins)
{
    int64_t ms = CHANCE_MS + trial->election_ms;
    uint64_t first = clients_send(trial, PUT, 0, replica, 0), second = put_after(trial, 0, first, are_twins);
    int done = clients_is_done(trial, first) + clients_is_done(trial, second);
    int replies = trial->requests[first].has_reply + trial->requests[second].has_reply;
    if (done < 2)
        return done == 1 && replies == 1 ? PAIR_CONFUSED : PAIR_UNCLEAR;
    first = clients_send(trial, PUT, 1, replica, ms);
    if (!clients_is_done(trial, first) || !clients_is_done(trial, put_after(trial, 1, first, are_twins)))
        return PAIR_UNCLEAR;
    uint64_t get = clients_send(trial, GET, 1, replica, ms);
    return clients_is_done(trial, get) && trial->history.ops[get].seen == first ? PAIR_CONFUSED : PAIR_SERVED;
}

/* Returns true if the replica confuses the requests of two clients that use the same id. Any request may go
 * unanswered, so only a difference between such twins and other pairs counts, and only if it repeats. */
static bool confuses_twins(struct trial *trial, int replica)
{
    for (int round = 0; round < TWIN_ROUNDS; round++) {
        if (send_pairs(trial, replica, false) != PAIR_SERVED || !trial->settings->protocol->has_client_ids)
            return false;
        trial_step(trial, "two clients of r%d use the same msg_id", replica + 1);
        if (send_pairs(trial, replica, true) != PAIR_CONFUSED)
            return false;
        if (trial_is_over(trial))
            return trial->has_crashed;
    }
    return true;
}

void script_answers(struct trial *trial)
{
    bool is_answered = clients_try(trial, GET, MISSING_KEY, ALL, trial_patience_ms(trial_timer_ms(trial)));
    trial->is_miss_final = !trial_expect(trial, is_answered, "a get of a missing key got no answer");
    if (!is_answered)
        return;
    trial_degrade(trial, (struct network_link){.delay_ms = 10}); /* so both puts are open at once */
    bool is_confused = confuses_twins(trial, trial->leader) || confuses_twins(trial, move_follower(trial, 1));
    trial_degrade(trial, (struct network_link){0});
    if (is_confused && !trial->mistyped.number)
        trial->mistyped = (struct trial_slip){
            trial->last_put,
            .text =
                "requests of two clients with the same \"msg_id\" were confused: keep them by \"src\", too"};
}

/* Waits for the reply to the cas `number`. Returns true if the reply shows that the program has compared the
 * value, with or without a match. */
static bool await_cas(struct trial *trial, uint64_t number)
{
    TRIAL_AWAIT(trial, trial->requests[number].has_reply, CHANCE_MS + trial->election_ms);
    const struct trial_request *request = &trial->requests[number];
    return request->has_reply && (request->outcome == REPLICA_OK || request->outcome == REPLICA_MISMATCH ||
                                  request->outcome == REPLICA_MISSING);
}

/* Sends a first cas, and returns true if the program implements it. A program without cas may refuse the
 * request, take it for another one, ignore it, or crash. The scenario is then skipped or not tested. */
static bool has_cas(struct trial *trial)
{
    uint64_t number = clients_cas(trial, 1, trial->last_put, trial->leader);
    bool has_compared = await_cas(trial, number);
    const struct trial_request *request = &trial->requests[number];
    if (request->outcome == REPLICA_UNSUPPORTED) {
        trial->is_inapplicable = true;
        return trial_expect(trial, false, "the program has no cas");
    }
    if (trial->has_crashed || trial->mistyped.number == number) {
        trial->is_miss_final = true;
        trial_expect(trial, false,
                     trial->has_crashed ? "the program ended at its first cas"
                                        : "a cas was answered like another request");
        trial->history.count = number - 1;
        *trial->trouble = '\0';
        return false;
    }
    return trial_expect(trial, has_compared, "a cas got no answer; without cas, send error 10");
}

void script_cas(struct trial *trial)
{
    uint64_t of_other_key = trial->last_put, numbers[CAS_RIVALS];
    trial->mistyped.number = 0;
    clients_require(trial, PUT, 1, ALL);
    if (trial_is_over(trial) || !has_cas(trial))
        return;
    clients_require(trial, GET, 1, ALL);
    bool has_compared = await_cas(trial, clients_cas(trial, 1, of_other_key, trial->leader));
    has_compared &= await_cas(trial, clients_cas(trial, MISSING_KEY, of_other_key, trial->leader));
    clients_require(trial, GET, 1, ALL);
    clients_require(trial, PUT, 1, ALL);
    trial_degrade(trial, (struct network_link){.delay_ms = 20}); /* so all arrive before one is applied */
    for (int i = 0; i < CAS_RIVALS; i++)
        numbers[i] = clients_cas(trial, 1, trial->last_put, trial->leader);
    for (int i = 0; i < CAS_RIVALS; i++)
        has_compared &= await_cas(trial, numbers[i]);
    trial_degrade(trial, (struct network_link){0});
    trial_expect(trial, has_compared, "a cas got no answer");
}

void script_deposed_read(struct trial *trial)
{
    int old = move_settle(trial, ALL);
    clients_require(trial, PUT, 1, move_cut_off(trial, ONLY(old)));
    clients_await_answer(trial, clients_send(trial, GET, 1, old, 0));
    trial_wait(trial, SETTLE_MS); /* so that the recording shows what follows */
}

/* Kills the leader right after it has acknowledged a put, and sends each replica a get as soon as that
 * replica broadcasts. Messages are delayed, so that the get overtakes the replies to the broadcast. */
void script_killed_after_ok(struct trial *trial)
{
    move_put_and_kill_leader(trial, ALL);
    int64_t acknowledged = trial->acknowledged;
    trial_degrade(trial, (struct network_link){.delay_ms = 10});
    int64_t until_ms = trial->clock_ms + trial_patience_ms(CHANCE_MS + 2 * trial->election_ms);
    while (trial->acknowledged == acknowledged && trial_turn(trial, until_ms)) {
        for (unsigned *rest = &trial->traffic.broadcasters; *rest; *rest &= *rest - 1)
            clients_send(trial, GET, 1, FIRST_OF(*rest), 0);
    }
    trial_degrade(trial, (struct network_link){0});
    clients_require(trial, GET, 1, ALL);
}

/* Lets clients use all replicas during a fault, before and after `side` has committed a put despite the
 * fault. */
static void endure(struct trial *trial, unsigned side)
{
    clients_mix(trial, ALL, SETTLE_MS);
    clients_require(trial, PUT, 1, side);
    for (int i = 0; i < REPLICAS; i++)
        clients_send(trial, GET, 1, i, 0);
    clients_mix(trial, ALL, SETTLE_MS);
}

void script_random(struct trial *trial)
{
    enum { CUT, CUT_TWO, PAUSE, LOSE, KILL, KINDS };
    uint64_t plan = (uint64_t)trial->settings->seed;
    for (int i = 0; i < RANDOM_FAULTS && !trial_is_over(trial); i++) {
        uint64_t kind = hive_mix_next(&plan) % KINDS;
        int other = move_follower(trial, 1 + (int)(hive_mix_next(&plan) % (REPLICAS - 1)));
        int victim = hive_mix_next(&plan) % 2 || !(trial->alive & ONLY(other)) ? trial->leader : other;
        if (kind == PAUSE) {
            trial_step(trial, "paused: r%d", victim + 1);
            trial_pause(trial, ONLY(victim));
            endure(trial, ALL & ~ONLY(victim));
            trial_step(trial, "resumed: r%d", victim + 1);
            trial_pause(trial, 0);
        } else if (kind == LOSE) {
            trial_step(trial, "messages overtake each other, and 20%% are lost");
            trial_degrade(trial, (struct network_link){.delay_ms = 15, .jitter_ms = 15, .loss_percent = 20});
            clients_mix(trial, ALL, TRAFFIC_MS);
            trial_degrade(trial, (struct network_link){0});
            trial_connect(trial, ALL);
        } else if (kind == KILL && trial->alive == ALL) {
            trial_kill(trial, ONLY(victim));
            endure(trial, ALL);
            if (trial_may_restart(trial))
                trial_start(trial, ALL);
        } else {
            bool is_pair = kind == CUT_TWO && trial->alive == ALL;
            endure(trial, move_cut_off(trial, is_pair ? ONLY(trial->leader) | ONLY(other) : ONLY(victim)));
            trial_connect(trial, ALL);
        }
    }
}
