/* Fuzzes the documents that nodes send: whatever was read can be written as JSON. */
#include <assert.h>

#include "hive/events.h"
#include "hive/memory.h"
#include "reports/data_copy.h"
#include "reports/health.h"
#include "reports/transfer.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const struct document {
    const struct hive_json_field *fields;
    size_t bytes;
} documents[] = {
    {data_identity_fields, sizeof(struct data_copy)},
    {data_copies_fields, sizeof(struct data_copies)},
    {data_mark_fields, sizeof(struct data_mark)},
    {transfer_order_fields, sizeof(struct transfer_order)},
    {transfer_status_fields, sizeof(struct transfer_status)},
};

static void try_document(const struct document *document, const char *text, size_t size)
{
    void *target = hive_calloc(1, document->bytes);
    struct hive_buffer written = {0};
    if (hive_json_parse(text, size, document->fields, target, NULL) == 0) {
        hive_buffer_append_text(&written, "{");
        hive_json_append_fields(&written, document->fields, NULL, target);
        hive_buffer_append_text(&written, "}");
        cJSON *json = cJSON_Parse(written.data);
        assert(json);
        cJSON_Delete(json);
    }
    hive_buffer_finish(&written);
    hive_json_finish(document->fields, target);
    free(target);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const char *text = (const char *)data;
    struct health_report report = {0};
    struct hive_event_list events = {0};
    for (size_t i = 0; i < sizeof documents / sizeof *documents; i++)
        try_document(&documents[i], text, size);
    if (health_report_parse(text, size, &report, NULL) == 0)
        hive_health_finish(&report.health);
    hive_event_list_parse(text, size, &events, NULL);
    hive_event_list_finish(&events);
    return 0;
}
