/* Whatever a user's replica sends. */
#include <assert.h>

#include "check/values.h"
#include "replicas/hints.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes);

static void on_value(void *context, uint64_t number)
{
    (void)context;
    assert(number > 0 && number < VALUE_COUNT);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    for (int is_udp = 0; is_udp <= 1; is_udp++) {
        struct packet packet;
        struct hints hints = {.leader = REPLICA_NONE};
        struct hive_buffer text = {0};
        if (!packet_parse(protocol_find(is_udp ? "udp" : "maelstrom"), 5, (const char *)data, bytes, &packet,
                          NULL)) {
            struct clue clue = clue_of(&packet, 0);
            hints_sent(&hints, &clue);
            hints_take_status(&hints, &packet, NULL);
            packet_describe(&packet, &text);
            assert(packet.to < 5 && hints.leader < 5);
        }
        packet_finish(&packet);
        hive_buffer_finish(&text);
    }
    values_find(value_base(0), (const char *)data, bytes, on_value, NULL);
    return 0;
}
