/* Codes for reasons: they count if they are there, and the texts of older nodes if not. */

#include <string.h>

#include "base/reason.h"
#include "hive/api.h"
#include "hive/health_changes.h"
#include "hive/memory.h"
#include "lib/unit.h"

static void parse(const char *fields, struct hive_health *health)
{
    char *json = hive_format(
        "{\"status\":\"READY\",\"mode\":\"QUEEN\",\"raft_state\":\"FOLLOWER\",\"term\":1,%s}", fields);
    assert_int_equal(hive_health_parse(json, strlen(json), health, NULL), 0);
    free(json);
}

TEST(the_text_counts_only_without_a_code)
{
    static const struct {
        const char *fields;
        enum hive_reason reason;
    } cases[] = {
        {"\"reason\":\"other words\",\"reason_code\":\"disk-stalled\"", HIVE_REASON_DISK_STALLED},
        {"\"reason\":\"disk stalled\",\"reason_code\":\"no-quorum\"", HIVE_REASON_NO_QUORUM},
        {"\"reason\":\"new\",\"reason_code\":\"of-a-later-version\"", HIVE_REASON_NONE},
        {"\"reason\":null,\"reason_code\":null", HIVE_REASON_NONE},
        {"\"reason\":\"leadership transfer\"", HIVE_REASON_TRANSFER},
        {"\"reason\":\"leadership transferred\"", HIVE_REASON_TRANSFERRED},
        {"\"reason\":\"the leader sends entry 7 of the log\"", HIVE_REASON_ENTRIES_REFUSED},
        {"\"reason\":\"election timeout; cannot write a snapshot\"", HIVE_REASON_NONE},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct hive_health health;
        parse(cases[i].fields, &health);
        assert_int_equal(hive_reason_of(&health), cases[i].reason);
        hive_health_finish(&health);
    }
}

TEST(each_change_of_the_code_is_recorded)
{
    struct hive_health replayed = {0};
    for (int code = HIVE_REASONS - 1; code >= HIVE_REASON_NONE; code--) {
        struct hive_buffer text = {0};
        hive_health_changes(&replayed, &(struct hive_health){.reason_code = code}, &text);
        cJSON *changes = cJSON_Parse(text.data);
        assert_int_equal(hive_health_merge(changes, &replayed, NULL), 0);
        assert_int_equal(replayed.reason_code, code);
        cJSON_Delete(changes);
        hive_buffer_finish(&text);
    }
    hive_health_finish(&replayed);
}
