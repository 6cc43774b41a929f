/* hive append: an entry for the users' own state machine. hive trace: what the queens have done with one. */
#include <inttypes.h>

#include "base/json.h"
#include "cli/cli.h"
#include "hive/clock.h"
#include "hive/events.h"
#include "hive/json.h"
#include "hive/memory.h"

#define ONE_QUEEN_MS 1000 /* timeout of a request to one queen */

const struct hive_option cli_append_options[] = {CLI_KEY_OPTION, CLI_OPTIONS};

/* Prints the answer of the state machine. Deletes `json`. */
static enum hive_exit print_answer(const struct cli *cli, cJSON *json)
{
    struct hive_buffer text = {0};
    const cJSON *result = cJSON_GetObjectItemCaseSensitive(json, "result");
    bool has_failed = hive_json_bytes(json, "error", &text, NULL) == 0;
    enum hive_exit exit_status = has_failed ? cli_fail(HIVE_EXIT_FAILED, "%s", text.data) : HIVE_EXIT_OK;
    if (cli->json) {
        cli_print_json(json);
        json = NULL;
    } else if (!has_failed && hive_json_bytes(json, "result", &text, NULL) == 0) {
        cli_print_text(text.data, text.size);
    } else if (result && !cJSON_IsNull(result)) {
        char *value = cJSON_PrintUnformatted(result);
        puts(value);
        cJSON_free(value);
    }
    hive_buffer_finish(&text);
    cJSON_Delete(json);
    return exit_status;
}

static int run_append(struct cli *cli)
{
    struct hive_buffer entry = {0};
    for (size_t i = 0; i < cli->arguments.count; i++)
        hive_buffer_format(&entry, "%s%s", i > 0 ? " " : "", cli->arguments.items[i]);
    struct hive_call call = {.method = "POST",
                             .path = "/entries",
                             .content_type = "text/plain",
                             .body = entry.data,
                             .body_bytes = entry.size,
                             .is_keyed = true};
    enum hive_exit result;
    cJSON *json = cli_call_json(cli, call, NULL, &result);
    if (json)
        result = print_answer(cli, json);
    hive_buffer_finish(&entry);
    return result;
}

CLI_DEFINE(append, struct cli, run_append, .timeout_ms = CLI_TIMEOUT_MS);

/* ---- trace ---- */

const struct hive_option cli_trace_options[] = {CLI_OPTIONS};

struct step {
    /* By the clock of this machine. */
    int64_t time_us;
    /* For steps at the same time, the order of the requests to the queens decides. */
    size_t place;
    char queen[HIVE_ADDRESS_BYTES], peer[HIVE_ADDRESS_BYTES], name[16];
};

static const struct hive_json_field step_fields[] = {
    {"step", HIVE_JSON_TEXT, HIVE_JSON_AT(struct step, name), .is_required = true},
    {"time_us", HIVE_JSON_NUMBER, HIVE_JSON_AT(struct step, time_us), .is_required = true},
    {"peer", HIVE_JSON_TEXT, HIVE_JSON_AT(struct step, peer)},
    {0},
};

struct steps {
    struct step *items;
    size_t count;
    /* Some times are of other machines. */
    bool is_estimated;
    /* Queens that did not answer. */
    unsigned silent;
};

/* Adds the steps of one queen. */
static void add_steps(struct steps *steps, const char *queen, const cJSON *json, int64_t round_trip_us)
{
    const cJSON *item;
    int64_t queen_us = cli_number(json, "now_us");
    int64_t offset_us = hive_event_offset_us(json_text(json, "clock"), queen_us, round_trip_us);
    steps->is_estimated |= offset_us != 0;
    cJSON_ArrayForEach(item, cJSON_GetObjectItemCaseSensitive(json, "steps")) {
        steps->items = hive_realloc(steps->items, steps->count + 1, sizeof *steps->items);
        struct step *step = &steps->items[steps->count];
        *step = (struct step){.place = steps->count};
        if (hive_json_read(item, step_fields, step, NULL))
            continue;
        step->time_us += offset_us;
        snprintf(step->queen, sizeof step->queen, "%s", queen);
        steps->count++;
    }
}

static void ask_queen(struct cli *cli, const char *address, const char *path, struct steps *steps)
{
    int64_t start_us = hive_clock_monotonic_us();
    cJSON *json = cli_ask_queen(cli, address, path, ONE_QUEEN_MS);
    if (json)
        add_steps(steps, address, json, hive_clock_monotonic_us() - start_us);
    else
        steps->silent++;
    cJSON_Delete(json);
}

static int compare_steps(const void *a, const void *b)
{
    const struct step *first = a, *second = b;
    if (first->time_us != second->time_us)
        return first->time_us < second->time_us ? -1 : 1;
    return first->place < second->place ? -1 : 1;
}

static void print_steps(const struct cli *cli, const struct steps *steps)
{
    static const struct cli_table_column columns[] = {
        {"TIME", true}, {"DELAY", true}, {"QUEEN", false}, {"STEP", false}};
    struct cli_table table = CLI_TABLE(columns);
    cJSON *json = cJSON_CreateObject(), *list = cJSON_AddArrayToObject(json, "steps");
    for (size_t i = 0; i < steps->count; i++) {
        const struct step *step = &steps->items[i];
        int64_t time_us = step->time_us - steps->items[0].time_us;
        int64_t delay_us = i > 0 ? step->time_us - steps->items[i - 1].time_us : 0;
        const char *to = strcmp(step->name, "sent") == 0 ? " to " : *step->peer ? " by " : "";
        cli_table_add(&table, "%.3f ms", (double)time_us / 1000);
        cli_table_add(&table, "+%.3f", (double)delay_us / 1000);
        cli_table_add(&table, "%s", step->queen);
        cli_table_add(&table, "%s%s%s", step->name, to, step->peer);
        cJSON *item = cJSON_CreateObject();
        cJSON_AddNumberToObject(item, "time_us", (double)time_us);
        cJSON_AddStringToObject(item, "queen", step->queen);
        cJSON_AddStringToObject(item, "step", step->name);
        if (*step->peer)
            cJSON_AddStringToObject(item, "peer", step->peer);
        cJSON_AddItemToArray(list, item);
    }
    if (cli->json) {
        cJSON_AddBoolToObject(json, "is_estimated", steps->is_estimated);
        cli_print_json(json);
        json = NULL;
    } else {
        cli_table_print(&table, stdout);
        if (steps->is_estimated)
            puts("Times of other machines are estimates: they can be wrong by half the duration of a "
                 "request.");
    }
    cJSON_Delete(json);
    cli_table_finish(&table);
}

static enum hive_exit run_trace(struct cli *cli)
{
    const char *index = cli->arguments.items[0];
    if (!*index || index[strspn(index, "0123456789")])
        return cli_fail(HIVE_EXIT_USAGE, "INDEX must be the number of a log entry, as 'hive put' prints it");

    enum hive_exit exit_status;
    struct steps steps = {0};
    cJSON *json = cli_get_json(cli, "/members", &exit_status);
    if (!json)
        return exit_status;
    char *path = hive_format("/entries/%s/trace", index);
    const cJSON *member, *group = cJSON_GetObjectItemCaseSensitive(json, "configuration");
    cJSON_ArrayForEach(member, cJSON_GetObjectItemCaseSensitive(group, "members")) {
        const char *address = NULL;
        if (hive_json_string(member, "address", &address, NULL) == 0 && strlen(address) < HIVE_ADDRESS_BYTES)
            ask_queen(cli, address, path, &steps);
    }
    free(path);
    cJSON_Delete(json);
    if (steps.count == 0) {
        exit_status = cli_fail(HIVE_EXIT_NOT_FOUND,
                               "no queen remembers this entry: only the last few thousand steps are kept");
    } else {
        qsort(steps.items, steps.count, sizeof *steps.items, compare_steps);
        print_steps(cli, &steps);
        exit_status = steps.silent > 0
                          ? cli_fail(HIVE_EXIT_INCOMPLETE, "%u of the queens did not answer", steps.silent)
                          : HIVE_EXIT_OK;
    }
    free(steps.items);
    return exit_status;
}

CLI_DEFINE(trace, struct cli, run_trace, .timeout_ms = CLI_TIMEOUT_MS);
