/* Fuzzes the readers of text files: decoding, and then assignments, hosts and JSON. */
#include <assert.h>

#include "base/assignments.h"
#include "hive/encoding.h"
#include "hive/json.h"
#include "launcher/hosts/host_names.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void read_assignments(const char *text)
{
    struct hive_lines lines = {.name = "f", .rest = text};
    struct hive_assignment line;
    for (int code; (code = hive_assignments_next(&lines, &line, NULL)); text = lines.rest) {
        assert(lines.rest > text);
        assert(code < 0 || (*line.name && line.start > text && line.end <= lines.rest &&
                            line.start + strlen(line.value) <= line.end));
    }
    hive_lines_finish(&lines);
}

static void read_hosts(const char *text)
{
    struct host_names names = {0};
    assert(host_names_parse(&names, "f", text, NULL) || names.destinations.count);
    for (size_t i = 0; i < names.destinations.count; i++) {
        const char *host = names.destinations.items[i];
        assert(*host && *host != '-' && !strpbrk(host, " \t\n#"));
    }
    host_names_finish(&names);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct hive_buffer text = {0};
    struct hive_error error = {{0}};
    cJSON *json = hive_json_parse_object((const char *)data, size, &error); /* a body has no final NUL */
    assert(json || (*error.message && hive_is_utf8(error.message, strlen(error.message))));
    cJSON_Delete(json);
    hive_buffer_append(&text, data, size);
    if (hive_text_decode("f", &text, NULL) == 0) {
        assert(strcspn(text.data, "\r") == text.size);
        read_assignments(text.data);
        read_hosts(text.data);
    }
    hive_buffer_finish(&text);
    return 0;
}
