/* Fault rules: which are accepted, and what they do to a message. */
#include "faults/faults.h"

#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>

#include "hive/api.h"
#include "hive/limits.h"
#include "hive/log.h"
#include "hive/memory.h"
#include "lib/unit.h"

#define PEER  "127.0.0.1:8081"
#define OTHER "127.0.0.1:8082"
#define TRIES 20000

static struct faults *faults;

AFTER_EACH
{
    faults_destroy(faults);
    faults = NULL;
}

static void begin(void)
{
    faults_destroy(faults);
    hive_log_configure(HIVE_LOG_ERROR, HIVE_LOG_TEXT);
    faults = faults_create("127.0.0.1:8080", true);
}

static struct faults_pace pace;

/* Rules are JSON with ' instead of ". */
static int try_set(const char *rules, struct hive_error *error)
{
    struct hive_buffer json = {0};
    hive_buffer_format(&json, "{'rules':[%s]}", rules);
    for (size_t i = 0; i < json.size; i++)
        json.data[i] = json.data[i] == '\'' ? '"' : json.data[i];
    int result = faults_set(faults, json.data, json.size, &pace, error);
    hive_buffer_finish(&json);
    return result;
}

static void set(const char *rules)
{
    struct hive_error error = {{0}};
    if (try_set(rules, &error))
        fail_msg("%s: %s", rules, error.message);
}

TEST(only_messages_with_a_rule_are_affected)
{
    begin();
    assert_int_equal(faults_delay(faults, PEER), 0);
    set("{'to':'" PEER "','cut':true,'delay_ms':5}");
    for (int i = 0; i < 100; i++)
        assert_true(faults_delay(faults, PEER) == FAULTS_LOST);
    assert_int_equal(faults_delay(faults, OTHER), 0);
    set("");
    assert_int_equal(faults_delay(faults, PEER), 0);
}

TEST(delays_are_within_their_jitter)
{
    int64_t least_ms = INT64_MAX, most_ms = 0;
    begin();
    set("{'to':'" PEER "','delay_ms':50,'jitter_ms':10},{'to':'" OTHER "','delay_ms':1,'jitter_ms':5}");
    for (int i = 0; i < TRIES; i++) {
        int64_t delay_ms = faults_delay(faults, PEER);
        least_ms = delay_ms < least_ms ? delay_ms : least_ms;
        most_ms = delay_ms > most_ms ? delay_ms : most_ms;
        assert_in_range(faults_delay(faults, OTHER), 0, 6);
    }
    assert_int_equal(least_ms, 40);
    assert_int_equal(most_ms, 60);
}

static int count_delayed(const char *percent)
{
    char rule[128];
    int delayed = 0;
    snprintf(rule, sizeof rule, "{'to':'" PEER "','loss_percent':%s}", percent);
    set(rule);
    for (int i = 0; i < TRIES; i++)
        delayed += faults_delay(faults, PEER) != 0;
    return delayed;
}

/* TCP sends lost packets again. */
TEST(packet_loss_delays_messages)
{
    int seen[3] = {0};
    begin();
    assert_int_equal(count_delayed("0"), 0);
    assert_int_equal(count_delayed("100"), TRIES);
    assert_true(faults_delay(faults, PEER) == FAULTS_LOST);
    /* Ten standard deviations in each direction. */
    assert_in_range(count_delayed("30"), TRIES * 26 / 100, TRIES * 34 / 100);
    assert_in_range(count_delayed("0.5"), TRIES / 1000, TRIES * 12 / 1000);
    count_delayed("50");
    for (int i = 0; i < 1000; i++) {
        int64_t delay_ms = faults_delay(faults, PEER);
        seen[0] += delay_ms == 200;
        seen[1] += delay_ms == 600;
        seen[2] += delay_ms == 1400;
        assert_true(delay_ms == FAULTS_LOST || delay_ms % 200 == 0);
    }
    assert_in_range(seen[0], 150, 350); /* a quarter, an eighth, a sixteenth */
    assert_in_range(seen[1], 65, 185);
    assert_in_range(seen[2], 20, 105);
}

TEST(rules_are_listed_with_normalized_addresses)
{
    struct hive_buffer json = {0};
    begin();
    set("{'to':'localhost:8081','loss_percent':12.5},{'to':'127.0.0.1:80','cut':false}");
    faults_append(faults, &json);
    assert_string_equal(
        json.data,
        "[{\"to\":\"127.0.0.1:80\",\"cut\":false,\"delay_ms\":0,\"jitter_ms\":0,\"loss_percent\":0},"
        "{\"to\":\"127.0.0.1:8081\",\"cut\":false,\"delay_ms\":0,\"jitter_ms\":0,\"loss_percent\":12.5}]");
    hive_buffer_finish(&json);
}

TEST(invalid_rules_are_refused_and_change_nothing)
{
    static const struct {
        const char *rules, *text;
    } invalid[] = {
        {"{'cut':true}", "\"to\""},
        {"{'to':'q1','cut':true}", "rule 1: \"to\""},
        {"{'to':'127.0.0.1:0'}", "port"},
        {"{'to':'" PEER "','loss_percent':101}", "\"loss_percent\" must be a number from 0 to 100"},
        {"{'to':'" PEER "','loss_percent':-1}", "\"loss_percent\""},
        {"{'to':'" PEER "','loss_percent':'10'}", "\"loss_percent\""},
        {"{'to':'" PEER "'},{'to':'" OTHER "','delay_ms':-1}", "rule 2: \"delay_ms\""},
        {"{'to':'" PEER "','delay_ms':60001}", "\"delay_ms\""},
        {"{'to':'" PEER "','jitter_ms':-5}", "\"jitter_ms\""},
        {"{'to':'" PEER "','cut':1}", "\"cut\""},
        {"{'to':'" PEER "','loss':10}", "unknown field \"loss\""},
        {"{'to':'" PEER "'},{'to':'localhost:8081'}", "two rules for " PEER},
        {"7", "object"},
    };
    struct hive_error error;
    begin();
    set("{'to':'" PEER "','cut':true}");
    for (size_t i = 0; i < COUNT(invalid); i++) {
        error = (struct hive_error){{0}};
        if (try_set(invalid[i].rules, &error) != -EINVAL || !strstr(error.message, invalid[i].text))
            fail_msg("%s: %s", invalid[i].rules, error.message);
    }
    assert_int_equal(faults_set(faults, NULL, 0, &pace, &error), -EINVAL);
    assert_int_equal(faults_set(faults, "{}", 2, &pace, &error), -EINVAL);
    assert_int_equal(faults_set(faults, "{\"rules\":[],\"x\":1}", 18, &pace, &error), -EINVAL);
    assert_true(faults_delay(faults, PEER) == FAULTS_LOST);
}

TEST(the_number_of_rules_is_limited)
{
    struct hive_buffer rules = {0};
    struct hive_error error = {{0}};
    begin();
    for (int i = 1; i <= HIVE_FAULTS; i++)
        hive_buffer_format(&rules, "%s{'to':'127.0.0.1:%d'}", i > 1 ? "," : "", i);
    set(rules.data);
    hive_buffer_append_text(&rules, ",{'to':'" PEER "'}");
    assert_int_equal(try_set(rules.data, &error), -EINVAL);
    char text[64];
    snprintf(text, sizeof text, "at most %d rules, not %d", HIVE_FAULTS, HIVE_FAULTS + 1);
    assert_non_null(strstr(error.message, text));
    hive_buffer_finish(&rules);
}

TEST(faults_must_be_enabled)
{
    faults = faults_create(PEER, false);
    assert_false(faults_is_enabled(faults));
    assert_false(faults_is_enabled(NULL));
    assert_int_equal(try_set("", &(struct hive_error){{0}}), -EINVAL);
    assert_int_equal(faults_delay(NULL, PEER), 0);
}

static atomic_bool is_over;

static void *use_rules(void *argument)
{
    (void)argument;
    while (!is_over) {
        int64_t delay_ms = faults_delay(faults, PEER);
        if (delay_ms != 0 && delay_ms != 7 && delay_ms != FAULTS_LOST)
            abort();
    }
    return NULL;
}

TEST(rules_can_be_replaced_while_other_threads_use_them)
{
    pthread_t threads[3];
    begin();
    for (int i = 0; i < 3; i++)
        pthread_create(&threads[i], NULL, use_rules, NULL);
    for (int i = 0; i < 500; i++) {
        set("{'to':'" PEER "','cut':true}");
        set("{'to':'" PEER "','delay_ms':7},{'to':'" OTHER "','cut':true}");
        set("");
    }
    is_over = true;
    for (int i = 0; i < 3; i++)
        pthread_join(threads[i], NULL);
}
