/* POST /applies: the leader's list of the recent runs of hive apply, from which these runs find out about
 * each other. The leader only numbers the runs and keeps their last reports, in memory.
 * cli/applications/runs.c has the overview, and the rules that the runs follow. */
#include "api/answer.h"
#include "api/routes.h"
#include "base/json.h"
#include "hive/clock.h"

#define KEPT_RUNS 256
/* A run that has not reported for this long counts as silent, and no longer holds up another run. */
#define ALIVE_MS 5000
/* The number of a run begins with the leader's term, so that it also rises from one leader to the next. */
#define RUNS_PER_TERM      10000000.0
#define FIRST_LEADERS_TERM 1

static double number_in(const cJSON *report, const char *name)
{
    return cJSON_GetNumberValue(hive_json_find(report, name));
}

/* Returns a new array of the reports that matter to the run that sent `own`: those of later runs of its
 * application, and those of earlier runs that are not silent. Removes the run's own previous report from
 * `reports`. */
static cJSON *collect_others(cJSON *reports, const cJSON *own, double now_ms)
{
    cJSON *others = cJSON_CreateArray();
    for (cJSON *report = reports->child, *next; report; report = next) {
        next = report->next;
        bool is_silent = now_ms - number_in(report, "received_ms") >= ALIVE_MS;
        if (strcmp(json_text(report, "application"), json_text(own, "application")) != 0)
            continue;
        if (number_in(report, "run") == number_in(own, "run")) {
            cJSON_Delete(cJSON_DetachItemViaPointer(reports, report));
        } else if (number_in(report, "run") > number_in(own, "run") || !is_silent) {
            cJSON *other = cJSON_Duplicate(report, true);
            cJSON_DeleteItemFromObjectCaseSensitive(other, "received_ms");
            cJSON_AddBoolToObject(other, "silent", is_silent);
            cJSON_AddItemToArray(others, other);
        }
    }
    return others;
}

/* Returns true if each run that is alive has had the time to report to this leader. No run can have begun
 * before the first leader of a cluster. */
static bool knows_all_runs(const struct node *node, raft_term term)
{
    struct queen_status status;
    queen_status(node->queen, &status);
    int64_t elected_ms = status.transitions[status.transition_count - 1].time_ms;
    return term == FIRST_LEADERS_TERM || status.now_ms - elected_ms >= ALIVE_MS;
}

/* Adds the report of a run of hive apply to the leader's list, which takes it over. Answers with the run's
 * number and the reports of the other runs. */
static void take_report(struct hive_request *request, struct node *node, cJSON *report)
{
    struct applies *applies = &node->applies;
    int64_t now_ms = hive_clock_monotonic_ms();
    raft_term term = 0;
    queen_is_leader(node->queen, &term);
    if (term != applies->term) {
        cJSON_Delete(applies->reports);
        *applies = (struct applies){.reports = cJSON_CreateArray(), .term = term};
    }
    if (!hive_json_has(report, "run"))
        cJSON_AddNumberToObject(report, "run", (double)term * RUNS_PER_TERM + ++applies->count);
    cJSON *json = cJSON_CreateObject();
    cJSON_AddNumberToObject(json, "run", number_in(report, "run"));
    cJSON_AddNumberToObject(json, "term", (double)term);
    cJSON_AddBoolToObject(json, "complete", knows_all_runs(node, term));
    cJSON_AddItemToObject(json, "others", collect_others(applies->reports, report, (double)now_ms));
    cJSON_AddNumberToObject(report, "received_ms", (double)now_ms);
    cJSON_AddItemToArray(applies->reports, report);
    if (cJSON_GetArraySize(applies->reports) > KEPT_RUNS)
        cJSON_DeleteItemFromArray(applies->reports, 0);
    answer_document(request, json);
}

static void on_leadership(const struct queen_answer *answer, void *request)
{
    struct hive_error error;
    const char *application;
    if (answer_unless_done(request, answer))
        return;
    cJSON *report = answer_parse_body(request, &error);
    if (report && !hive_json_string(report, "application", &application, &error)) {
        take_report(request, hive_request_context(request), report);
        return;
    }
    hive_request_reply_problem(request, 400, "bad-request", "%s", error.message);
    cJSON_Delete(report);
}

void handle_report_apply(struct hive_request *request, void *context)
{
    if (!answer_if_drone(request, context))
        answer_read(request, context, false, on_leadership, request);
}
