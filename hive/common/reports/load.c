/* The figures of the load, as JSON and for people. */
#include "reports/load.h"

#include <inttypes.h>

#include "base/json.h"
#include "hive/file.h"

#define FILE_BYTES 4096
#define STALLED_MS 1000

#define AT(member) HIVE_JSON_NUMBER, HIVE_JSON_AT(struct load_figures, member)

/* clang-format off */
const struct hive_json_field load_fields[] = {
    {"rate",            AT(rate)},
    {"writes_per_s",    AT(writes_per_s)},
    {"latency_us",      AT(latency_us)},
    {"acknowledged",    AT(acknowledged)},
    {"refused",         AT(refused)},
    {"unknown",         AT(unknown)},
    {"failovers",       AT(failovers)},
    {"failover_gap_ms", AT(gap_ms)},
    {"waiting_ms",      AT(waiting_ms)},
    {0},
};
/* clang-format on */

struct load_figures load_read(const char *path)
{
    struct load_figures figures = {0};
    struct hive_buffer text = {0};
    if (hive_file_read(path, FILE_BYTES, &text, NULL) || !text.size ||
        hive_json_parse(text.data, text.size, load_fields, &figures, NULL))
        figures = (struct load_figures){0};
    hive_buffer_finish(&text);
    return figures;
}

cJSON *load_json(const struct load_figures *figures)
{
    struct hive_buffer text = {0};
    if (!figures->rate)
        return cJSON_CreateNull();
    json_append_struct(&text, load_fields, figures);
    cJSON *json = hive_json_parse_object(text.data, text.size, NULL);
    hive_buffer_finish(&text);
    return json;
}

bool load_is_stalled(const struct load_figures *figures)
{
    return figures->waiting_ms >= STALLED_MS;
}

static void append_time(struct hive_buffer *text, const char *before, double ms)
{
    if (ms >= 1000)
        hive_buffer_format(text, "%s%.1f s", before, ms / 1000);
    else
        hive_buffer_format(text, "%s%.*f ms", before, ms < 10 ? 1 : 0, ms);
}

void load_describe(const struct load_figures *figures, struct hive_buffer *text)
{
    if (load_is_stalled(figures)) {
        append_time(text, "no write for ", (double)figures->waiting_ms);
    } else {
        hive_buffer_format(text, "%" PRId64 " writes/s", figures->writes_per_s);
        if (figures->latency_us)
            append_time(text, ", ", (double)figures->latency_us / 1000);
    }
    hive_buffer_format(text, ", %" PRId64 " refused, %" PRId64 " maybe written", figures->refused,
                       figures->unknown);
    if (figures->failovers)
        append_time(text, ", failover gap ", (double)figures->gap_ms);
}
