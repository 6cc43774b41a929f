/* The schedule of faults, the checks of the results, and the times without a leader. */

#include <string.h>

#include "hive/json.h"
#include "launcher/chaos/majority.h"
#include "launcher/chaos/observer.h"
#include "launcher/chaos/plan.h"
#include "launcher/chaos/report.h"
#include "launcher/chaos/schedule.h"
#include "lib/unit.h"

#define ALL   0xffU
#define SEEDS 300

static struct chaos_settings settings_of(uint64_t seed, size_t queens)
{
    return (struct chaos_settings){
        .seed = seed, .queens = queens, .kinds = ALL, .for_ms = 60000, .every_ms = 1000};
}

/* How many queens are away at that moment, and how many of them were wiped. */
static size_t away_at(const struct chaos_plan *plan, int64_t at_ms, uint64_t gone, size_t *wiped)
{
    size_t leaders = 0;
    *wiped = 0;
    for (size_t i = 0; i < plan->count; i++) {
        const struct chaos_fault *fault = &plan->faults[i];
        if (fault->at_ms > at_ms || fault->until_ms <= at_ms || !chaos_fault_cost(fault))
            continue;
        *wiped += fault->kind == CHAOS_WIPE;
        if (fault->is_leader)
            leaders++;
        else
            gone |= fault->victims;
    }
    return (size_t)__builtin_popcountll(gone) + leaders;
}

/* Without --harsh, every plan leaves a majority. At most one queen at a time loses its disk. */
TEST(plans_take_away_as_many_queens_as_allowed)
{
    static const struct {
        size_t queens;
        uint64_t down;
        bool is_harsh;
        size_t least, most; /* queens that are away at the same time in some plan */
    } cases[] = {{3, 0, false, 1, 1},
                 {4, 0, false, 1, 1},
                 {5, 0, false, 2, 2},
                 {7, 1, false, 3, 3},
                 {5, 0, true, 3, 5}};
    for (size_t c = 0; c < sizeof cases / sizeof *cases; c++) {
        size_t most = 0, faults = 0;
        for (uint64_t seed = 0; seed < SEEDS; seed++) {
            struct chaos_settings settings = settings_of(seed, cases[c].queens);
            struct chaos_plan plan;
            settings.down = cases[c].down;
            settings.is_harsh = cases[c].is_harsh;
            chaos_plan_make(&plan, &settings);
            faults += plan.count;
            for (size_t i = 0; i < plan.count; i++) {
                size_t wiped, away = away_at(&plan, plan.faults[i].at_ms, settings.down, &wiped);
                away = away < settings.queens ? away : settings.queens; /* a leader may be named, too */
                most = away > most ? away : most;
                assert_true(wiped <= 1);
                assert_true(plan.faults[i].until_ms <= settings.for_ms);
                assert_true(plan.faults[i].victims >> settings.queens == 0);
            }
            chaos_plan_finish(&plan);
        }
        assert_in_range(most, cases[c].least, cases[c].most);
        assert_true(faults > 30 * SEEDS);
    }
}

TEST(the_same_seed_draws_the_same)
{
    struct chaos_plan one, same, other;
    struct chaos_settings settings = settings_of(42, 5);
    chaos_plan_make(&one, &settings);
    chaos_plan_make(&same, &settings);
    settings.seed = 43;
    chaos_plan_make(&other, &settings);
    assert_int_equal(one.count, same.count);
    assert_memory_equal(one.faults, same.faults, one.count * sizeof *one.faults);
    assert_true(one.count != other.count ||
                memcmp(one.faults, other.faults, one.count * sizeof *one.faults) != 0);
    chaos_plan_finish(&one);
    chaos_plan_finish(&same);
    chaos_plan_finish(&other);
}

/* Adds the faults of the plan from `first` on to a checksum. */
static uint64_t sum_up(uint64_t sum, const struct chaos_plan *plan, size_t first)
{
    for (const struct chaos_fault *fault = plan->faults + first; fault < plan->faults + plan->count;
         fault++) {
        const int64_t values[] = {fault->at_ms,     fault->until_ms,         fault->kind,
                                  fault->is_leader, (int64_t)fault->victims, fault->way,
                                  fault->delay_ms,  fault->jitter_ms,        fault->percent};
        for (size_t i = 0; i < sizeof values / sizeof *values; i++)
            sum = sum * 31 + (uint64_t)values[i];
    }
    return sum;
}

/* The sums are those of release 1.6.0. A harsh plan has one more fault, at its beginning. */
TEST(a_seed_keeps_the_faults_of_earlier_releases)
{
    static const uint64_t released[] = {0x2b7c347f26760422, 0xa922b51b9bfa49d2};
    for (size_t is_harsh = 0; is_harsh < 2; is_harsh++) {
        uint64_t sum = 0;
        for (uint64_t seed = 0; seed < SEEDS; seed++) {
            struct chaos_settings settings = settings_of(seed, 5);
            struct chaos_plan plan;
            settings.is_harsh = is_harsh;
            chaos_plan_make(&plan, &settings);
            sum = sum_up(sum, &plan, is_harsh);
            chaos_plan_finish(&plan);
        }
        assert_int_equal(sum, released[is_harsh]);
    }
}

/* Users keep seeds in their test suites, and such a suite passes or fails by the moments of its faults. Any
 * other timing, even a better one, fails somebody's suite. So these sums, which are those of release 1.8.0,
 * must never change: a new timing needs a new option. They cover all faults, also the outage of --harsh. */
TEST(the_whole_plan_of_a_seed_is_final)
{
    static const struct {
        const char *command;
        bool is_harsh;
        enum chaos_start start;
        int64_t first_fault_ms;
        uint64_t sum;
    } plans[] = {
        {"chaos", false, CHAOS_START_EARLY, 0, 0x6af6c955a3a920de},
        {"chaos --harsh", true, CHAOS_START_EARLY, 0, 0x6bfe64de5173937b},
        {"run --chaos", false, CHAOS_START_CALM, 0, 0x6af6c955a3a920de},
        {"run --chaos --harsh", true, CHAOS_START_CALM, 0, 0x0c985267038041f0},
        {"run --chaos --first-fault 0", false, CHAOS_START_CHOSEN, 0, 0x65d71ef2c4019f3e},
        {"run --chaos --first-fault 0 --harsh", true, CHAOS_START_CHOSEN, 0, 0xb86ab26af758cee9},
        {"run --chaos --first-fault 20s", false, CHAOS_START_CHOSEN, 20000, 0x9032c08af5e65b3e},
        {"run --chaos --first-fault 20s --harsh", true, CHAOS_START_CHOSEN, 20000, 0x3e938bc53760cee9},
    };
    for (size_t i = 0; i < sizeof plans / sizeof *plans; i++) {
        uint64_t sum = 0;
        for (uint64_t seed = 0; seed < SEEDS; seed++) {
            struct chaos_settings settings = settings_of(seed, 3 + seed % 3);
            struct chaos_plan plan;
            settings.every_ms = seed % 2 ? 1000 : 3000;
            settings.is_harsh = plans[i].is_harsh;
            settings.start = plans[i].start;
            settings.first_fault_ms = plans[i].first_fault_ms;
            chaos_plan_make(&plan, &settings);
            sum = sum_up(sum, &plan, 0);
            chaos_plan_finish(&plan);
        }
        if (sum != plans[i].sum)
            fail_msg("the plans of 'launcher %s' have changed", plans[i].command);
    }
}

TEST(a_harsh_plan_begins_by_taking_just_the_majority)
{
    for (uint64_t seed = 0; seed < 1000; seed++) {
        struct chaos_settings settings = settings_of(seed, 3 + seed % 5);
        struct chaos_plan plan;
        size_t wiped;
        settings.is_harsh = true;
        settings.down = seed % 3 == 0;
        settings.for_ms = seed % 2 ? 60000 : 3000;
        chaos_plan_make(&plan, &settings);
        const struct chaos_fault *first = &plan.faults[0];
        size_t left = settings.queens - away_at(&plan, first->at_ms, settings.down, &wiped);
        assert_int_equal(left, settings.queens / 2);
        assert_int_equal(wiped, 0);
        assert_int_equal(first->victims & settings.down, 0);
        assert_int_equal(first->until_ms - first->at_ms, seed % 2 ? 6000 : 1000);
        assert_true(first->kind != CHAOS_CUT || first->way == CHAOS_ALL_WAYS);
        assert_true(first->at_ms < plan.faults[1].at_ms);
        chaos_plan_finish(&plan);
    }
}

TEST(a_plan_that_is_moved_has_the_same_faults_at_the_same_distances)
{
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        struct chaos_settings settings = settings_of(seed, 5);
        struct chaos_plan usual, early;
        size_t first = settings.is_harsh = seed % 2;
        chaos_plan_make(&usual, &settings);
        settings.start = CHAOS_START_CHOSEN;
        settings.first_fault_ms = (int64_t)(seed % 3) * 7000;
        chaos_plan_make(&early, &settings);
        assert_int_equal(early.faults[0].at_ms, settings.first_fault_ms);
        assert_true(!settings.is_harsh || early.faults[1].at_ms > early.faults[0].until_ms);
        int64_t by_ms = usual.faults[first].at_ms - early.faults[first].at_ms;
        for (size_t i = first; i < early.count; i++) {
            early.faults[i].at_ms += by_ms;
            early.faults[i].until_ms += by_ms;
        }
        assert_int_equal(sum_up(0, &early, first), sum_up(0, &usual, first));
        chaos_plan_finish(&usual);
        chaos_plan_finish(&early);
    }
}

TEST(after_a_calm_start_the_faults_keep_their_times_and_leave_the_outage_its_victims)
{
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        struct chaos_settings settings = settings_of(seed, 3 + seed % 3);
        struct chaos_plan usual, calm;
        settings.is_harsh = true;
        settings.every_ms = seed % 2 ? 200 : 5000;
        chaos_plan_make(&usual, &settings);
        settings.start = CHAOS_START_CALM;
        chaos_plan_make(&calm, &settings);
        assert_int_equal(calm.count, usual.count);
        size_t place = 0;
        while (!calm.faults[place].takes_majority)
            place++;
        const struct chaos_fault *outage = &calm.faults[place];
        assert_int_equal(outage->at_ms, usual.faults[1].at_ms + 3000);
        assert_true(outage->at_ms <= calm.faults[place + 1].at_ms);
        assert_int_equal(sum_up(0, &calm, place + 1), sum_up(0, &usual, place + 1));
        for (size_t i = 0; i < place; i++) {
            const struct chaos_fault *fault = &calm.faults[i];
            assert_int_equal(fault->at_ms, usual.faults[i + 1].at_ms);
            if (fault->until_ms > outage->at_ms)
                assert_false(fault->is_leader || fault->victims & outage->victims);
        }
        chaos_plan_finish(&usual);
        chaos_plan_finish(&calm);
    }
}

TEST(a_random_seed_is_one_whose_plan_cuts_the_leader_off)
{
    struct hive_cluster_file_node queens[5];
    for (size_t i = 0; i < 5; i++)
        queens[i] = (struct hive_cluster_file_node){.role = HIVE_ROLE_QUEEN, .state = HIVE_NODE_RUNNING};
    const struct hive_cluster_file cluster_file = {.nodes = queens, .node_count = 5, .can_fault = true};
    for (int run = 0; run < 50; run++) {
        struct chaos_choice choice = {.for_ms = 60000, .every_ms = 3000, .seed = -1};
        struct chaos_schedule drawn, repeated;
        size_t cuts = 0;
        assert_int_equal(chaos_schedule_init(&drawn, &cluster_file, &choice, NULL), 0);
        for (size_t i = 0; i < drawn.plan.count; i++)
            cuts += drawn.plan.faults[i].kind == CHAOS_CUT && drawn.plan.faults[i].is_leader;
        assert_true(cuts >= 2);
        choice.seed = (int64_t)drawn.settings.seed;
        assert_int_equal(chaos_schedule_init(&repeated, &cluster_file, &choice, NULL), 0);
        assert_int_equal(sum_up(0, &repeated.plan, 0), sum_up(0, &drawn.plan, 0));
        chaos_schedule_finish(&drawn);
        chaos_schedule_finish(&repeated);
    }
}

TEST(the_majority_is_lost_while_no_queen_reaches_more_than_half)
{
    static struct majority majority;
    const struct chaos_fault split = {.kind = CHAOS_CUT, .victims = 7},
                             kill = {.kind = CHAOS_KILL, .victims = 1},
                             apart = {.kind = CHAOS_CUT, .victims = 7, .way = CHAOS_ALL_WAYS};
    majority_init(&majority, 5, 0, 0);
    majority_add_fault(&majority, &split, 100); /* three against two */
    assert_int_equal(majority_losses_until(&majority, 900).count, 0);
    majority_add_fault(&majority, &kill, 1000); /* two against two */
    majority_remove_fault(&majority, &split, 1500);
    majority_add_fault(&majority, &apart, 2000);
    majority_remove_fault(&majority, &kill, 2100);
    struct majority_losses losses = majority_losses_until(&majority, 4000);
    assert_int_equal(losses.count, 2);
    assert_int_equal(losses.max_ms, 2000);
    assert_int_equal(losses.total_ms, 2500);
}

/* In a moment; comparing each fault with all others took minutes. */
TEST(a_day_can_have_hundreds_of_thousands_of_faults)
{
    struct chaos_plan plan;
    const struct chaos_settings settings = {
        .queens = 5, .for_ms = 24 * 3600 * 1000, .every_ms = 200, .kinds = 255, .seed = 1};
    chaos_plan_make(&plan, &settings);
    assert_in_range(plan.count, 400000, 432000);
    chaos_plan_finish(&plan);
}

TEST(all_chosen_kinds_occur_and_no_others)
{
    struct chaos_settings settings = settings_of(1, 5);
    struct chaos_plan plan;
    size_t seen[CHAOS_KINDS] = {0};
    settings.for_ms = 600000;
    settings.kinds = ALL & ~(1U << CHAOS_WIPE);
    chaos_plan_make(&plan, &settings);
    for (size_t i = 0; i < plan.count; i++) {
        seen[plan.faults[i].kind]++;
        assert_true(i == 0 || plan.faults[i].at_ms >= plan.faults[i - 1].at_ms);
    }
    for (int kind = 0; kind < CHAOS_KINDS; kind++)
        assert_int_equal(seen[kind] > 0, kind != CHAOS_WIPE);
    chaos_plan_finish(&plan);

    settings = settings_of(1, 2); /* no queen may be taken away */
    chaos_plan_make(&plan, &settings);
    assert_true(plan.count > 0);
    for (size_t i = 0; i < plan.count; i++)
        assert_int_equal(chaos_fault_cost(&plan.faults[i]), 0);
    chaos_plan_finish(&plan);
}

TEST(unknown_kinds_are_refused)
{
    const char *good[] = {"cut", "kill"}, *bad[] = {"kill", "explode"};
    struct hive_error error;
    unsigned kinds;
    assert_int_equal(chaos_kinds_parse(&(struct hive_strings){good, 2}, &kinds, &error), 0);
    assert_int_equal(kinds, 1U << CHAOS_CUT | 1U << CHAOS_KILL);
    assert_true(chaos_kinds_parse(&(struct hive_strings){bad, 2}, &kinds, &error) < 0);
    assert_non_null(strstr(error.message, "'explode'"));
}

/* ---- the checks ---- */

static struct hive_history history;
static struct chaos_report report;

BEFORE_EACH
{
    report = (struct chaos_report){
        .history = &history, .keys = 2, .has_recovered = true, .observation = {.hashes_compared = 1}};
    report.faults[CHAOS_KILL] = 1;
    report.faults_until_us = INT64_MAX;
}

AFTER_EACH
{
    hive_history_finish(&history);
    chaos_report_finish(&report);
}

static uint64_t begin(enum hive_history_type type, unsigned key)
{
    return hive_history_invoke(&history, &(struct hive_history_op){.type = type, .key = key},
                               (int64_t)history.order);
}

static void end(uint64_t number, enum hive_history_outcome outcome, struct hive_history_op answer)
{
    answer.outcome = outcome;
    hive_history_return(&history, number, &answer, (int64_t)history.order);
}

static uint64_t put(unsigned key, uint64_t index, bool created)
{
    uint64_t number = begin(HIVE_HISTORY_PUT, key);
    end(number, HIVE_HISTORY_DONE, (struct hive_history_op){.index = index, .created = created});
    return number;
}

/* `number` 0: there is no such key. */
static void read_returns(unsigned key, uint64_t number, uint64_t index)
{
    end(begin(HIVE_HISTORY_READ, key), HIVE_HISTORY_DONE,
        (struct hive_history_op){
            .status = number ? HIVE_HISTORY_OK : HIVE_HISTORY_NOT_FOUND, .seen = number, .index = index});
}

static void expect(enum hive_exit status, int lost, int keys_wrong)
{
    chaos_report_check(&report);
    assert_int_equal(report.status, status);
    assert_int_equal(report.lost, lost);
    assert_int_equal(report.keys_wrong, keys_wrong);
}

TEST(a_possible_history_passes)
{
    put(0, 5, true);
    uint64_t last = put(0, 6, false), unknown = begin(HIVE_HISTORY_PUT, 1),
             refused = begin(HIVE_HISTORY_PUT, 1), vain = begin(HIVE_HISTORY_DELETE, 1);
    end(vain, HIVE_HISTORY_DONE, (struct hive_history_op){.status = HIVE_HISTORY_NOT_FOUND});
    end(unknown, HIVE_HISTORY_UNKNOWN, (struct hive_history_op){0});
    end(refused, HIVE_HISTORY_REFUSED, (struct hive_history_op){0});
    end(begin(HIVE_HISTORY_READ, 1), HIVE_HISTORY_UNKNOWN, (struct hive_history_op){0});
    read_returns(0, last, 6);
    read_returns(1, unknown, 7); /* it was applied */
    expect(HIVE_EXIT_OK, 0, 0);
    assert_int_equal(report.acknowledged, 2);
    assert_int_equal(report.unknown, 1);
    assert_int_equal(report.refused, 1);
    assert_int_equal(report.without_effect, 1);
    assert_int_equal(report.reads, 2);
    assert_int_equal(report.reads_failed, 1);
}

/* In a moment, because the check of each key looks only at its own operations. */
TEST(an_hour_of_many_keys_can_be_checked)
{
    report.keys = 900;
    for (uint64_t index = 1; index <= 300; index++)
        for (unsigned key = 0; key < 900; key++) {
            uint64_t number = put(key, index, index == 1);
            read_returns(key, number, index);
        }
    expect(HIVE_EXIT_OK, 0, 0);
}

TEST(only_acknowledged_writes_end_a_gap)
{
    static const int64_t answered_ms[] = {1000, 1200, 4700, 5000};
    for (size_t i = 0; i < 4; i++) {
        uint64_t number = begin(HIVE_HISTORY_PUT, 0);
        const struct hive_history_op answer = {
            .outcome = HIVE_HISTORY_DONE, .index = 5 + i, .created = i == 0};
        hive_history_return(&history, number, &answer, answered_ms[i] * 1000);
        if (i == 1)
            end(begin(HIVE_HISTORY_PUT, 0), HIVE_HISTORY_REFUSED, (struct hive_history_op){0});
    }
    chaos_report_check(&report);
    assert_int_equal(report.longest_gap_ms, 3500);
}

TEST(a_gap_can_begin_with_the_run)
{
    const struct hive_history_op answer = {.outcome = HIVE_HISTORY_DONE, .index = 5, .created = true};
    hive_history_return(&history, begin(HIVE_HISTORY_PUT, 0), &answer, 4000 * 1000);
    chaos_report_check(&report);
    assert_in_range(report.longest_gap_ms, 3990, 4000);
}

TEST(a_lost_write_is_found)
{
    uint64_t first = put(0, 5, true);
    put(0, 6, false);
    put(0, 7, false);
    read_returns(0, first, 5);
    expect(HIVE_EXIT_BROKEN, 2, 1);
    assert_non_null(strstr(report.findings.data, "key 0: 2 acknowledged writes are missing"));
}

TEST(a_missing_key_is_lost_unless_it_may_have_been_deleted)
{
    put(0, 5, true);
    read_returns(0, 0, 0);
    put(1, 6, true);
    end(begin(HIVE_HISTORY_DELETE, 1), HIVE_HISTORY_UNKNOWN, (struct hive_history_op){0});
    read_returns(1, 0, 0);
    expect(HIVE_EXIT_BROKEN, 1, 1);
}

TEST(a_run_without_an_acknowledged_write_decides_nothing)
{
    end(begin(HIVE_HISTORY_PUT, 0), HIVE_HISTORY_REFUSED, (struct hive_history_op){0});
    read_returns(0, 0, 0);
    expect(HIVE_EXIT_INCOMPLETE, 0, 0);
    assert_non_null(strstr(report.findings.data, "no write was acknowledged"));
}

TEST(only_a_write_between_the_first_fault_and_the_end_lets_a_run_pass)
{
    put(0, 5, true);
    uint64_t early = begin(HIVE_HISTORY_PUT, 0);
    report.faults_from_us = (int64_t)history.order;
    end(early, HIVE_HISTORY_DONE, (struct hive_history_op){.index = 6});
    report.faults_until_us = (int64_t)history.order;
    read_returns(0, put(0, 7, false), 7);
    expect(HIVE_EXIT_INCOMPLETE, 0, 0);
    assert_non_null(strstr(report.findings.data, "no write was acknowledged during the faults"));
}

TEST(a_stale_read_is_found)
{
    uint64_t first = put(0, 5, true), last = put(0, 6, false);
    read_returns(0, first, 5);
    read_returns(0, last, 6);
    expect(HIVE_EXIT_BROKEN, 0, 1);
}

TEST(different_logs_and_queens_that_stay_away_are_failures)
{
    hive_buffer_append_text(&report.observation.violations, "the logs of q1 and q2 differ");
    expect(HIVE_EXIT_BROKEN, 0, 0);
    hive_buffer_clear(&report.observation.violations);
    report.has_recovered = false;
    report.trouble = "q2 does not answer";
    expect(HIVE_EXIT_FAILED, 0, 0);
    assert_non_null(strstr(report.findings.data, "did not recover: q2 does not answer"));
    struct hive_buffer text = {0};
    chaos_report_describe(&report, &text);
    assert_non_null(strstr(text.data, "THE CLUSTER DID NOT RECOVER"));
    assert_null(strstr(text.data, "A CHECK FAILED"));
    hive_buffer_finish(&text);
}

TEST(the_report_is_printed_as_text_and_json)
{
    char names[5][HIVE_NAME_BYTES] = {"q1", "q2", "q3", "q4", "q5"};
    struct chaos_fault faults[] = {
        {.at_ms = 900, .until_ms = 2000, .kind = CHAOS_CUT, .victims = 5, .way = CHAOS_INWARD},
        {.kind = CHAOS_KILL, .is_leader = true}};
    const struct chaos_plan plan = {faults, 2};
    struct hive_buffer text = {0};
    report.plan = &plan;
    report.names = names;
    report.faults[CHAOS_KILL] = 1;
    report.faults[CHAOS_CUT] = 2;
    put(0, 5, true);
    read_returns(0, 0, 0);
    chaos_report_check(&report);
    chaos_report_describe(&report, &text);
    assert_non_null(strstr(text.data, "A CHECK FAILED\n  faults      3: kill 1, cut 2\n"));
    assert_non_null(strstr(text.data, "1 acknowledged, 0 unknown, 0 refused, 0 without effect; 1 lost"));
    assert_non_null(strstr(text.data, "NOT LINEARIZABLE"));
    hive_buffer_clear(&text);
    chaos_report_json(&report, &text);
    cJSON *json = cJSON_Parse(text.data);
    const cJSON *first = cJSON_GetArrayItem(cJSON_GetObjectItem(json, "plan"), 0);
    assert_string_equal(cJSON_GetObjectItem(first, "fault")->valuestring, "cut q1 q3 (one way, in)");
    assert_true(cJSON_IsFalse(cJSON_GetObjectItem(json, "linearizable")));
    assert_true(cJSON_IsTrue(cJSON_GetObjectItem(json, "logs_equal")));
    assert_true(cJSON_IsFalse(cJSON_GetObjectItem(json, "ok")));
    assert_int_equal(cJSON_GetObjectItem(cJSON_GetObjectItem(json, "writes"), "lost")->valueint, 1);
    cJSON_Delete(json);
    hive_buffer_finish(&text);
}

/* ---- leaders over time ---- */

/* Takes an answer of the queen, whose clock differs from that of the others. */
static void take(struct leadership *leadership, size_t queen, uint64_t term, enum hive_raft_state state,
                 const struct hive_transition *transitions, size_t count, int64_t now_ms)
{
    struct hive_transition by_own_clock[8];
    int64_t ahead_ms = (int64_t)(queen + 1) * 3600000;
    for (size_t i = 0; i < count; i++) {
        by_own_clock[i] = transitions[i];
        by_own_clock[i].time_ms += ahead_ms;
    }
    const struct hive_health health = {.now_ms = now_ms + ahead_ms,
                                       .term = term,
                                       .raft_state = state,
                                       .transitions = by_own_clock,
                                       .transition_count = count};
    leadership_take(leadership, queen, &health, now_ms);
}

TEST(leaderless_times_begin_with_the_fault_and_end_with_the_election)
{
    struct leadership leadership = {0};
    static const struct hive_transition one[] = {{.time_ms = 900, .term = 1, .state = HIVE_RAFT_LEADER}},
                                        two[] = {{.time_ms = 2300, .term = 3, .state = HIVE_RAFT_LEADER},
                                                 {.time_ms = 3000, .term = 3, .state = HIVE_RAFT_FOLLOWER}},
                                        three[] = {{.time_ms = 3500, .term = 4, .state = HIVE_RAFT_LEADER}};
    assert_int_equal(leadership_leader(&leadership), -1);
    take(&leadership, 0, 1, HIVE_RAFT_LEADER, one, 1, 1000);
    assert_int_equal(leadership_leader(&leadership), 0);
    leadership_lose(&leadership, 0, 2000);
    assert_int_equal(leadership_leader(&leadership), -1);
    take(&leadership, 0, 1, HIVE_RAFT_LEADER, one, 1, 2100); /* disconnected, and does not know it yet */
    assert_int_equal(leadership_leader(&leadership), -1);
    take(&leadership, 1, 3, HIVE_RAFT_FOLLOWER, two, 2, 3100);
    take(&leadership, 2, 4, HIVE_RAFT_LEADER, three, 1, 3600);
    take(&leadership, 2, 4, HIVE_RAFT_LEADER, three, 1, 3700);
    assert_int_equal(leadership_leader(&leadership), 2);
    assert_int_equal(leadership_elections(&leadership, 1000, 5000), 2);
    struct leaderless gaps = leadership_gaps(&leadership, 1000, 5000);
    assert_int_equal(gaps.count, 2);
    assert_int_equal(gaps.p50_ms, 300);
    assert_int_equal(gaps.max_ms, 500);
    assert_int_equal(gaps.total_ms, 800);
    leadership_finish(&leadership);
}

TEST(a_leader_that_was_away_briefly_continues)
{
    struct leadership leadership = {0};
    static const struct hive_transition one[] = {{.time_ms = 900, .term = 1, .state = HIVE_RAFT_LEADER}};
    take(&leadership, 0, 1, HIVE_RAFT_LEADER, one, 1, 1000);
    leadership_lose(&leadership, 0, 2000);
    leadership_return(&leadership, 0);
    take(&leadership, 0, 1, HIVE_RAFT_LEADER, one, 1, 2100);
    assert_int_equal(leadership_leader(&leadership), 0);
    assert_int_equal(leadership_elections(&leadership, 0, 5000), 1);
    assert_int_equal(leadership_gaps(&leadership, 1000, 5000).total_ms, 100);
    leadership_finish(&leadership);
}

static void expect_command(struct chaos_fault fault, const char *expected)
{
    char queens[][HIVE_NAME_BYTES] = {"q1", "q2", "q3", "q4", "q5"};
    struct hive_buffer text = {0};
    chaos_fault_command(&fault, queens, 5, &text);
    assert_string_equal(text.data, expected);
    hive_buffer_finish(&text);
}

TEST(a_fault_is_printed_as_the_command_that_injects_it)
{
    expect_command((struct chaos_fault){.kind = CHAOS_CUT, .victims = 10}, "cut q2,q4 q1,q3,q5");
    expect_command((struct chaos_fault){.kind = CHAOS_CUT, .victims = 2, .way = CHAOS_INWARD},
                   "cut q1,q3,q4,q5 q2 --one-way");
    expect_command((struct chaos_fault){.kind = CHAOS_KILL, .victims = 4}, "kill q3");
    expect_command((struct chaos_fault){.kind = CHAOS_CUT, .victims = 7, .way = CHAOS_ALL_WAYS},
                   "cut q1,q2,q3 queens");
    expect_command((struct chaos_fault){.kind = CHAOS_LOSE, .percent = 5}, "lose queens queens 5%");
}
