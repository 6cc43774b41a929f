/* Fuzzes the protocol buffers of etcd's replies. */
#include <endian.h>

#include "systems/etcd/messages.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct hive_buffer frame = {0};
    uint32_t length = htobe32((uint32_t)size);
    hive_buffer_append(&frame, "", 1);
    hive_buffer_append(&frame, &length, sizeof length);
    hive_buffer_append(&frame, data, size);
    for (int method = 0; method < ETCD_METHODS; method++)
        cJSON_Delete(etcd_decode(etcd_routes[method].reply, frame.data, frame.size));
    hive_buffer_finish(&frame);
    return 0;
}
