/* Fuzzes the parsers of values: what they accept is in its range, and can be printed and read again. */
#include <assert.h>

#include "base/parse.h"
#include "hive/memory.h"
#include "relay/relay.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = hive_memdup(data, size), printed[HIVE_ADDRESS_BYTES];
    double number, again, unit_ms = 1000;
    int64_t count;
    bool flag;
    struct hive_address address, strict;
    if (hive_parse_time(text, &unit_ms, &number) == 0) {
        snprintf(printed, sizeof printed, "%.17gms", number);
        assert(hive_parse_time(printed, &unit_ms, &again) == 0 && again == number && (int64_t)number >= 0);
    }
    if (hive_parse_address(text, &address, NULL) == 0) {
        hive_address_format(&address, printed);
        assert(hive_address_parse(printed, &strict, NULL) == 0 && strcmp(strict.host, address.host) == 0);
    }
    char listen[HIVE_ADDRESS_BYTES];
    if (relay_parse_listen(text, printed) == 0)
        assert(relay_parse_listen(printed, listen) == 0 && strcmp(printed, listen) == 0);
    assert(hive_parse_int(text, 1, 99, &count) || (count >= 1 && count <= 99));
    assert(hive_parse_size(text, 1, &count) || count >= 0);
    assert(hive_parse_percent(text, &number) || (number >= 0 && number <= 100));
    assert(hive_parse_cpus(text, &number) || number >= 0);
    assert(hive_parse_factor(text, &number) || number >= 0);
    assert(hive_parse_bool(text, &flag) || *text);
    const char *list = text;
    for (char *item; (item = hive_parse_item(&list)); free(item))
        assert(*item && !strpbrk(item, ",; \t\r\n"));
    assert(!*list);
    free(text);
    return 0;
}
