/* The same log gives the same state, whatever the addresses in memory or the time of day. */
#include "unit/state/random.h"

#include <signal.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

static bool count_task(const struct fsm_task *task, void *context)
{
    uint64_t *counts = context;
    counts[task->state]++;
    return true;
}

TEST(rule_15_equal_logs_give_equal_states)
{
    enum { COMMANDS = 60000 };
    uint64_t statuses[FSM_INVALID + 1] = {0}, index = 0, repeated = 0;
    struct stream stream;
    begin();
    struct fsm *other = own(fsm_create());
    stream_start(&stream, 99);
    for (int i = 0; i < COMMANDS; i++) {
        index += 1 + stream_below(&stream, 3); /* entries that are no commands have indexes, too */
        stream_next(&stream, index);
        /* The second state machine gets the bytes at another address, and has another heap. */
        void *noise = hive_malloc(1 + stream_below(&stream, 300));
        char *copy = hive_memdup(stream.command.data, stream.command.size);
        struct fsm_result result = stream_apply(&stream, fsm, index), same;
        fsm_apply(other, index, copy, stream.command.size, &same);
        free(copy);
        free(noise);
        assert_int_equal(result.status, same.status);
        assert_int_equal(result.created, same.created);
        assert_true(result.index == same.index && result.task == same.task);
        assert_int_equal(result.stored, same.stored);
        assert_int_equal(result.replayed, same.replayed);
        statuses[result.status]++;
        repeated += result.replayed;
        if (i % 1000 == 0)
            assert_true(fsm_digest(fsm) == fsm_digest(other));
    }
    assert_true(fsm_digest(fsm) == fsm_digest(other));
    for (enum fsm_status status = FSM_OK; status <= FSM_INVALID; status++)
        assert_true(status == FSM_FULL || statuses[status] > COMMANDS / 200);
    assert_true(repeated > COMMANDS / 200 && fsm_session_count(fsm) > 50);
    assert_true(fsm_kv_count(fsm) > 5 && fsm_drone_count(fsm) > 1);
    stream_finish(&stream);
}

TEST(task_counts_agree_with_the_tasks)
{
    uint64_t seen[FSM_TASK_LOST + 1] = {0};
    struct stream stream;
    begin();
    stream_start(&stream, 5);
    for (uint64_t index = 1; index <= 20000; index++) {
        stream_next(&stream, index);
        stream_apply(&stream, fsm, index);
        if (index % 100)
            continue;
        uint64_t by_state[FSM_TASK_LOST + 1] = {0};
        fsm_task_each(fsm, 0, count_task, by_state);
        struct fsm_task_counts counts = fsm_task_counts(fsm);
        const uint64_t expected[] = {0,
                                     counts.pending,
                                     counts.assigned,
                                     counts.running,
                                     counts.succeeded,
                                     counts.failed,
                                     counts.stopped,
                                     counts.lost};
        for (enum fsm_task_state state = FSM_TASK_PENDING; state <= FSM_TASK_LOST; state++) {
            assert_int_equal(by_state[state], expected[state]);
            seen[state] += by_state[state];
        }
    }
    for (enum fsm_task_state state = FSM_TASK_PENDING; state <= FSM_TASK_LOST; state++)
        assert_true(seen[state] > 100);
    stream_finish(&stream);
}

TEST(an_invalid_command_changes_only_the_index)
{
    struct fsm_result result = {.created = true, .index = 7, .task = 7, .attempt = 7};
    begin();
    register_drone("h:1");
    struct fsm *same = copy_of(fsm);
    fsm_apply(fsm, 9, "noise", 5, &result);
    assert_int_equal(result.status, FSM_INVALID);
    assert_true(!result.created && !result.index && !result.task && !result.stored);
    fsm_apply(fsm, 10, NULL, 0, &result);
    fsm_apply(same, 10, NULL, 0, &result);
    assert_int_equal(fsm_applied_index(fsm), 10);
    assert_true(fsm_digest(fsm) == fsm_digest(same));
}

/* To apply an entry twice would break a promise to a client. */
TEST(an_index_that_does_not_rise_aborts_the_process)
{
    for (uint64_t index = 4; index <= 6; index++) {
        int status;
        pid_t child = fork();
        assert_true(child >= 0);
        if (child == 0) {
            struct fsm_result result;
            setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0});
            fclose(stderr);
            signal(SIGABRT, SIG_DFL);
            begin();
            fsm_apply(fsm, 5, "", 0, &result);
            fsm_apply(fsm, index, "", 0, &result);
            end();
            _exit(0);
        }
        assert_int_equal(waitpid(child, &status, 0), child);
        assert_int_equal(WIFSIGNALED(status) ? WTERMSIG(status) : 0, index <= 5 ? SIGABRT : 0);
    }
}
