/* Fuzzes the reader of a backup's SHA256SUMS. What it has read must also be read from the form that
 * `hive backup` writes, with Windows line ends. */
#include <assert.h>

#include "backup/checksums.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void read_again(const struct checksums *sums)
{
    struct checksums again;
    struct hive_buffer text = {0};
    for (size_t i = 0; i < sums->names.count; i++) /* "./" protects a name that begins with it, or with '*' */
        hive_buffer_format(&text, "%s%s  ./%s", i ? "\r\n" : "", sums->digests.items[i],
                           sums->names.items[i]);
    hive_buffer_append_text(&text, " "); /* otherwise, a name could end with the end-of-file mark of DOS */
    int result = checksums_parse(&again, "b", &text, NULL);
    assert(!result && !again.bad_line && again.names.count == sums->names.count);
    for (size_t i = 0; i < sums->names.count; i++) {
        assert(strspn(sums->digests.items[i], "0123456789abcdef") == CHECKSUM_BYTES - 1);
        assert(!checksums_compare(&again, sums->names.items[i], sums->digests.items[i], NULL));
    }
    checksums_finish(&again);
    hive_buffer_finish(&text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct checksums sums;
    struct hive_error error = {{0}};
    struct hive_buffer content = {0};
    hive_buffer_append(&content, data, size);
    if (checksums_parse(&sums, "b", &content, &error) == 0) {
        read_again(&sums);
        int result = checksums_compare(&sums, BACKUP_SNAPSHOT, "no digest", &error);
        assert(result);
    }
    assert(strstr(error.message, BACKUP_SUMS));
    checksums_finish(&sums);
    hive_buffer_finish(&content);
    return 0;
}
