/* Jobs fail, stop, run again and succeed at random. After each step, the last line that names a job must
 * agree with the job's state, in hivetop and in 'launcher events'. The test keeps that state itself, and
 * reads only the words of the lines. HIVE_SEED chooses other steps. */
#include "unit/hivetop/fixture.h"

#define STORIES 1500
#define STEPS   24
#define JOBS    3

/* A job that fails twice within LOOP_MS is in a crash loop. Its next attempt is news after PROBATION_MS. */
#define LOOP_MS      600000
#define PROBATION_MS 10000
#define SHARED_MS    10000 /* ends with longer pauses between them never share a line */

/* The words of a line about each state. */
static const char *const words[DECISION_KINDS] = {
    [DECISION_RUNNING] = " runs again", [DECISION_WAITING] = " waits to run again",
    [DECISION_FAILED] = " failed",      [DECISION_EXITED] = " exited",
    [DECISION_STOPPED] = " stopped",    [DECISION_LOST] = " lost",
    [DECISION_SUCCEEDED] = " succeeded"};

struct job {
    const char *name;
    uint64_t task;
    enum decision_kind state, last_end;
    /* When the job got its state, and when it last ended in each way. */
    int64_t since_ms, ended_ms[DECISION_KINDS];
    bool is_in_crash_loop;
};

static unsigned seed;
static uint64_t last_index;
static struct hive_buffer steps;

static int random_below(int limit)
{
    seed = seed * 1103515245 + 12345;
    return (int)(seed >> 8) % limit;
}

static void pass_time(struct model *model, int64_t pause_ms)
{
    model_set_time(model, model->now_ms + pause_ms, model->unix_ms + pause_ms);
}

/* Gives the job a new state, and reports that as a queen does. */
static void change(struct model *model, struct job *job, enum decision_kind state)
{
    bool is_routine = state == DECISION_RUNNING || state == DECISION_SUCCEEDED;
    if (is_routine && (!job->state || job->state == DECISION_SUCCEEDED))
        return; /* queens keep no decision about a job that only ever runs and succeeds */
    if (state != DECISION_RUNNING) {
        bool is_crash = state == DECISION_FAILED || state == DECISION_EXITED;
        job->is_in_crash_loop = is_crash && model->unix_ms - job->ended_ms[state] <= LOOP_MS;
        job->ended_ms[state] = model->unix_ms;
        job->last_end = state;
    }
    job->state = state;
    job->since_ms = model->unix_ms;
    struct decision decision = {.index = ++last_index,
                                .time_us = model->unix_ms * 1000,
                                .kind = state,
                                .task = job->task,
                                .drone = "d1"};
    snprintf(decision.name, sizeof decision.name, "%s", job->name);
    model_take_decisions(model, model->nodes[0], &decision, 1);
    hive_buffer_format(&steps, "%lld ms: %s%s\n", (long long)(model->unix_ms - FIXTURE_UNIX_MS), job->name,
                       words[state]);
}

/* Writes the lines of hivetop, the oldest first. */
static void list_events(const struct model *model, struct hive_buffer *lines)
{
    for (size_t i = 0; i < model->events.count; i++)
        hive_buffer_format(lines, "%s\n", model->events.items[i].text);
}

/* Writes the lines of 'launcher events', the oldest first. */
static void list_decisions(const struct model *model, struct hive_buffer *lines)
{
    const struct decisions *decisions = &model->decisions;
    bool is_last[DECISIONS_KEPT];
    decisions_find_lines(decisions, model->unix_ms * 1000, is_last);
    for (size_t i = 0; i < decisions->count; i++) {
        char text[EVENT_TEXT_BYTES];
        if (!is_last[i])
            continue;
        decisions_describe(decisions, &decisions->items[i], &model->story, text, sizeof text);
        hive_buffer_format(lines, "%s\n", text);
    }
}

static void expect_agreement(const struct model *model, const struct job *job, const char *lines)
{
    char last[EVENT_TEXT_BYTES] = "";
    for (const char *line = lines; *line; line = strchr(line, '\n') + 1) {
        int bytes = (int)strcspn(line, "\n");
        if (memmem(line, (size_t)bytes, job->name, strlen(job->name)))
            snprintf(last, sizeof last, "%.*s", bytes, line);
    }
    if (!last[0] || strstr(last, words[job->state]))
        return;
    bool is_on_probation = job->state == DECISION_RUNNING && job->is_in_crash_loop &&
                           model->unix_ms - job->since_ms < PROBATION_MS;
    if (!is_on_probation || !strstr(last, words[job->last_end]))
        fail_msg("\"%s\" is not the state of %s after\n%s\nThe lines:\n%s", last, job->name, steps.data,
                 lines);
}

static void expect_agreements(const struct model *model, const struct job *jobs, int count)
{
    static void (*const lists[])(const struct model *, struct hive_buffer *) = {list_events, list_decisions};
    for (size_t i = 0; i < LENGTH(lists); i++) {
        struct hive_buffer lines = {0};
        hive_buffer_append_text(&lines, "\n");
        lists[i](model, &lines);
        for (int k = 0; k < count; k++)
            expect_agreement(model, &jobs[k], lines.data);
        hive_buffer_finish(&lines);
    }
}

/* Takes a step of a job. A job that has ended is either restarted, or run anew under the same name. */
static void take_step(struct model *model, struct job *job)
{
    static const enum decision_kind ends[] = {DECISION_FAILED,    DECISION_FAILED,  DECISION_FAILED,
                                              DECISION_SUCCEEDED, DECISION_STOPPED, DECISION_SUCCEEDED,
                                              DECISION_EXITED,    DECISION_LOST,    DECISION_WAITING};
    if (job->state != DECISION_RUNNING && job->state != DECISION_WAITING && random_below(2))
        job->task += JOBS;
    if (job->state != DECISION_RUNNING && random_below(4))
        change(model, job, DECISION_RUNNING);
    else
        change(model, job, ends[random_below(LENGTH(ends))]);
}

TEST(the_last_line_that_names_a_job_agrees_with_its_state)
{
    static const int pauses_ms[] = {1, 100, 100, 1000, 1000, 3000, 9000, 11000, 60000, 700000};
    const char *given = getenv("HIVE_SEED");
    seed = given ? (unsigned)strtoul(given, NULL, 10) : 1;
    for (int story = 0; story < STORIES; story++) {
        struct model *model = calm_model(scene, 1, 1);
        struct job jobs[JOBS] = {{"lint", .task = 1}, {"unit", .task = 2}, {"docs", .task = 3}};
        int pause_count = 1 + random_below(LENGTH(pauses_ms));
        for (int step = 0; step < STEPS; step++) {
            take_step(model, &jobs[random_below(JOBS)]);
            expect_agreements(model, jobs, JOBS);
            pass_time(model, pauses_ms[random_below(pause_count)]);
            expect_agreements(model, jobs, JOBS);
        }
        hive_buffer_finish(&steps);
    }
}

TEST(a_failure_keeps_its_line_after_the_success_of_its_job_and_of_another_one)
{
    struct model *model = &scene->model;
    struct job lint = {"lint", .task = 1}, unit = {"unit", .task = 2};
    change(model, &lint, DECISION_FAILED);
    pass_time(model, 2 * SHARED_MS);
    change(model, &unit, DECISION_FAILED);
    change(model, &lint, DECISION_SUCCEEDED);
    change(model, &unit, DECISION_SUCCEEDED);
    struct hive_buffer lines = {0};
    list_decisions(model, &lines);
    assert_string_equal(lines.data, "lint has failed on d1\n"
                                    "unit has failed on d1\n"
                                    "lint has succeeded on d1\n"
                                    "several jobs have succeeded, last unit on d1\n");
    hive_buffer_finish(&lines);
    hive_buffer_finish(&steps);
}

TEST(many_jobs_that_fail_and_succeed_together_share_two_lines)
{
    struct job jobs[100];
    char names[LENGTH(jobs)][16];
    for (size_t i = 0; i < LENGTH(jobs); i++) {
        snprintf(names[i], sizeof names[i], "shard-%02zu", i);
        jobs[i] = (struct job){names[i], .task = i + 1};
        change(&scene->model, &jobs[i], DECISION_FAILED);
    }
    for (size_t i = 0; i < LENGTH(jobs); i++)
        change(&scene->model, &jobs[i], DECISION_SUCCEEDED);
    assert_int_equal(count_events(&scene->model, "shard"), 2);
    hive_buffer_finish(&steps);
}

TEST(jobs_that_keep_failing_and_succeeding_do_not_fill_the_list)
{
    struct job jobs[JOBS] = {{"job-a", .task = 1}, {"job-b", .task = 2}, {"job-c", .task = 3}};
    for (int step = 0; step < 400; step++) {
        struct job *job = &jobs[step % JOBS];
        job->task += JOBS;
        change(&scene->model, job, job->state == DECISION_FAILED ? DECISION_SUCCEEDED : DECISION_FAILED);
        pass_time(&scene->model, step < JOBS ? 2 * SHARED_MS : 500); /* each job first gets its own line */
    }
    assert_in_range(count_events(&scene->model, "job-"), JOBS, 3 * JOBS);
    hive_buffer_finish(&steps);
}
