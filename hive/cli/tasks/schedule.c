/* The table of the runs of a schedule. */
#include "cli/tasks/schedule.h"

#include "cli/tasks/task.h"
#include "hive/clock.h"
#include "hive/memory.h"

#define SHOWN_RUNS 10

static const struct cli_table_column run_columns[] = {
    {"RUN", false}, {"AGE", true}, {"STATE", false}, {"TOOK", true}, {"DRONE", false}, {"DETAIL", false},
};

static int add_run(struct cli_table *table, const cJSON *json, const cJSON *entry, struct hive_error *error)
{
    struct hive_task run;
    int result = hive_task_read(entry, &run, error);
    if (result)
        return result;
    cli_table_add(table, "%s", run.id);
    cli_table_add_age(table, cli_table_age_ms(cli_now_ms(json), run.submitted_at_ms));
    cli_table_add(table, "%s", cli_task_state(&run));
    if (run.started_at_ms && run.finished_at_ms)
        cli_table_add_age(table, cli_table_age_ms(run.finished_at_ms, run.started_at_ms));
    else
        cli_table_add(table, "-");
    cli_table_add(table, "%s", cli_task_drone(&run));
    cli_table_add(table, "%s", cli_or_dash(*run.waiting_for ? run.waiting_for : run.detail));
    return 0;
}

static enum hive_exit print_runs(const cJSON *json)
{
    cJSON *runs = cJSON_CreateArray(), *entry;
    enum hive_exit result = HIVE_EXIT_OK;
    cJSON_ArrayForEach(entry, cJSON_GetObjectItemCaseSensitive(json, "tasks")) {
        if (hive_task_of(entry).is_run)
            cJSON_AddItemReferenceToArray(runs, entry);
        if (cJSON_GetArraySize(runs) > SHOWN_RUNS)
            cJSON_DeleteItemFromArray(runs, 0);
    }
    if (runs->child) {
        puts("");
        result = cli_print_rows("tasks", CLI_TABLE_WITH_REASONS(run_columns), json, runs, add_run);
    }
    cJSON_Delete(runs);
    return result;
}

enum hive_exit cli_schedule_print_runs(const struct cli *cli, const char *name)
{
    enum hive_exit result;
    cJSON *json = cli_task_named(cli, name, &result);
    return json ? cli_print(cli, json, print_runs) : result;
}
