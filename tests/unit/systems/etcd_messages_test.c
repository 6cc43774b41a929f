/* The messages of etcd as protocol buffers. */
#include "systems/etcd/messages.h"

#include <inttypes.h>

#include "hive/encoding.h"
#include "hive/memory.h"
#include "hive/splitmix.h"
#include "lib/unit.h"

TEST(a_request_has_the_bytes_of_the_specification)
{
    static const uint8_t expected[] = {0, 0, 0, 0, 8, 0x0a, 1, 'k', 0x18, 0xac, 0x02, 0x38, 1};
    struct hive_buffer frame = {0};
    cJSON *json = cJSON_Parse("{\"key\":\"aw==\",\"limit\":300,\"serializable\":true}");
    etcd_encode(etcd_routes[ETCD_RANGE].request, json, &frame);
    assert_int_equal(frame.size, sizeof expected);
    assert_memory_equal(frame.data, expected, sizeof expected);
    cJSON_Delete(json);
    hive_buffer_finish(&frame);
}

TEST(unknown_fields_are_skipped)
{
    static const uint8_t frame[] = {0, 0, 0, 0, 12, 0x78, 9, 0x7a, 1, 'x', 0x7d, 1, 2, 3, 4, 0x28, 7};
    char *text = hive_json_print_and_delete(etcd_decode(etcd_routes[ETCD_STATUS].reply, frame, sizeof frame));
    assert_string_equal(text, "{\"raftIndex\":\"7\"}");
    free(text);
}

static cJSON *random_range(uint64_t *seed)
{
    struct hive_buffer text = {0};
    hive_buffer_format(&text, "{\"header\":{\"member_id\":\"%" PRIu64 "\"},\"kvs\":[", hive_mix_next(seed));
    for (uint64_t left = 1 + hive_mix_next(seed) % 9; left > 0; left--) {
        uint64_t number = hive_mix_next(seed);
        hive_buffer_format(&text, "{\"lease\":\"%" PRId64 "\",\"key\":\"", (int64_t)number >> number % 64);
        hive_base64_append(&text, &number, number % 9);
        hive_buffer_append_text(&text, left > 1 ? "\"}," : "\"}],\"more\":true}");
    }
    cJSON *json = cJSON_Parse(text.data);
    hive_buffer_finish(&text);
    return json;
}

TEST(random_replies_come_back_and_damage_does_no_harm)
{
    const struct etcd_field *fields = etcd_routes[ETCD_RANGE].reply;
    uint64_t seed = 1;
    for (int round = 0; round < 1000; round++) {
        struct hive_buffer frame = {0};
        cJSON *json = random_range(&seed);
        etcd_encode(fields, json, &frame);
        char *exact = hive_memdup(frame.data, frame.size);
        cJSON *back = etcd_decode(fields, exact, frame.size);
        assert_true(cJSON_Compare(json, back, true));
        assert_null(etcd_decode(fields, exact, hive_mix_next(&seed) % frame.size));
        exact[hive_mix_next(&seed) % frame.size] = (char)round;
        cJSON_Delete(etcd_decode(fields, exact, frame.size));
        cJSON_Delete(back);
        cJSON_Delete(json);
        free(exact);
        hive_buffer_finish(&frame);
    }
}
