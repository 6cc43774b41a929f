/* Projects in the replicated state. Here a project has a letter as its name, and a letter for each piece. */
#include "state/projects.h"

#include "state/services.h"
#include "unit/state/fixture.h"

enum { KEEP_MS = 1000 };

static int64_t now_ms;

static void begin_with_projects(void)
{
    begin();
    fsm_set_format(fsm, FSM_FORMAT);
    now_ms = 100000;
}

static struct fsm_result apply_now(struct fsm_command command)
{
    command.time_ms = now_ms;
    return apply(command);
}

/* Valid until the next call. */
static struct fsm_bytes repeated(char letter, size_t count)
{
    static char letters[PROJECT_ID_DIGITS];
    memset(letters, letter, sizeof letters);
    return (struct fsm_bytes){letters, count};
}

static void open_project(char name, const char *pieces)
{
    struct hive_buffer index = {0};
    hive_buffer_append_text(&index, "the head");
    for (; *pieces; pieces++)
        hive_buffer_append(&index, repeated(*pieces, 0).data, PROJECT_INDEX_ROW_BYTES);
    struct fsm_command command = {.type = FSM_PROJECT_OPEN,
                                  .key = repeated(name, PROJECT_ID_DIGITS),
                                  .value = {index.data, index.size}};
    uint64_t most = fsm_store_bytes(fsm) + fsm_projects_growth(fsm, &command);
    assert_int_equal(apply_now(command).status, FSM_OK);
    assert_true(fsm_store_bytes(fsm) <= most);
    hive_buffer_finish(&index);
}

static enum fsm_status put_piece(char name, uint32_t number)
{
    static const char content[PROJECT_PIECE_BYTES];
    return apply_now((struct fsm_command){.type = FSM_PROJECT_PIECE,
                                          .key = repeated(name, PROJECT_ID_DIGITS),
                                          .slot = number,
                                          .value = {content, sizeof content}})
        .status;
}

static void upload(char name, const char *pieces)
{
    open_project(name, pieces);
    for (uint32_t i = 0; pieces[i]; i++)
        assert_int_equal(put_piece(name, i), FSM_OK);
}

static bool has_piece(char letter)
{
    return fsm_project_piece(fsm, repeated(letter, PROJECT_HASH_BYTES)).size > 0;
}

static struct fsm_result use(char name, struct fsm_command command)
{
    char spec[128];
    snprintf(spec, sizeof spec, FSM_PROJECT_PREFIX "%.64s\"}", repeated(name, 0).data);
    command.kind = bytes_of("exec");
    command.spec = bytes_of(spec);
    return apply_now(command);
}

/* Returns the number of commands that were needed. */
static int sweep_after(int64_t pause_ms)
{
    const struct fsm_command sweep = {.type = FSM_PROJECTS_SWEEP, .ttl_ms = KEEP_MS};
    int count = 0;
    for (now_ms += pause_ms; fsm_projects_have_garbage(fsm, now_ms, KEEP_MS); count++)
        assert_int_equal(apply_now(sweep).status, FSM_OK);
    assert_int_equal(apply_now(sweep).status, FSM_NOT_FOUND);
    return count;
}

TEST(a_task_needs_all_pieces_and_can_be_repeated_with_its_key)
{
    const struct fsm_command create = {.type = FSM_TASK_CREATE, .idempotency_key = bytes_of("key")};
    begin_with_projects();
    assert_int_equal(use('A', create).status, FSM_NO_PROJECT);
    assert_int_equal(put_piece('A', 0), FSM_NOT_FOUND);
    open_project('A', "xyx");
    put_piece('A', 0);
    assert_int_equal(put_piece('A', 3), FSM_NOT_FOUND);
    assert_int_equal(use('A', create).status, FSM_NO_PROJECT);
    put_piece('A', 1);
    assert_int_equal(use('A', create).status, FSM_OK);
    assert_int_equal(fsm_kv_count(fsm), 0);
}

TEST(an_upload_is_freed_only_once_it_has_stalled)
{
    begin_with_projects();
    open_project('A', "xyz");
    assert_int_equal(sweep_after(KEEP_MS - 1), 0);
    put_piece('A', 0);
    assert_int_equal(sweep_after(KEEP_MS - 1), 0);
    sweep_after(1);
    assert_int_equal(fsm_store_bytes(fsm), 0);
}

TEST(a_task_keeps_its_pieces_until_a_while_after_its_end)
{
    begin_with_projects();
    upload('A', "xy");
    upload('B', "yz");
    uint64_t task = use('B', (struct fsm_command){.type = FSM_TASK_CREATE}).task;
    sweep_after(KEEP_MS);
    assert_true(!has_piece('x') && has_piece('y') && has_piece('z'));
    apply_now((struct fsm_command){.type = FSM_TASK_STOP, .task = task});
    assert_int_equal(sweep_after(KEEP_MS - 1), 0);
    sweep_after(1);
    assert_int_equal(fsm_store_bytes(fsm), 0);
    assert_int_equal(apply_now((struct fsm_command){.type = FSM_TASK_RESTART, .task = task}).status,
                     FSM_NO_PROJECT);
}

TEST(an_ended_task_outlasts_an_upload_and_the_oldest_is_freed_first)
{
    struct fsm_command sweep = {.type = FSM_PROJECTS_SWEEP, .ttl_ms = 10 * PROJECT_UPLOAD_MS};
    begin_with_projects();
    for (char name[] = "b"; *name >= 'a'; --*name, now_ms++) {
        upload(*name, name);
        uint64_t task = use(*name, (struct fsm_command){.type = FSM_TASK_CREATE}).task;
        apply_now((struct fsm_command){.type = FSM_TASK_STOP, .task = task});
    }
    upload('c', "c");
    now_ms += PROJECT_UPLOAD_MS;
    assert_int_equal(apply_now(sweep).status, FSM_OK);
    assert_int_equal(apply_now(sweep).status, FSM_NOT_FOUND);
    assert_true(has_piece('a') && has_piece('b') && !has_piece('c'));
    sweep.ttl_ms = KEEP_MS;
    apply_now(sweep);
    assert_true(has_piece('a') && !has_piece('b'));
}

TEST(exactly_the_kept_revisions_keep_their_pieces)
{
    struct fsm_revisions revisions;
    begin_with_projects();
    upload('a', "a");
    uint64_t service = use('a', (struct fsm_command){.type = FSM_TASK_CREATE, .replicas = 1}).task;
    for (char name[] = "b"; *name <= 'z'; ++*name) {
        upload(*name, name);
        assert_int_equal(use(*name, (struct fsm_command){.type = FSM_TASK_CHANGE, .task = service}).status,
                         FSM_OK);
    }
    sweep_after(KEEP_MS);
    struct fsm_task task = task_of(service);
    fsm_revisions_of(&task, &revisions);
    for (size_t i = 0; i < revisions.count; i++)
        assert_true(has_piece(*fsm_project_of(revisions.items[i].spec).data));
    assert_int_equal(fsm_store_bytes(fsm) / PROJECT_PIECE_BYTES, FSM_REVISIONS);
}

TEST(old_revisions_give_up_their_pieces_in_order_unless_they_are_sent_again)
{
    const struct fsm_command sweep = {.type = FSM_PROJECTS_SWEEP, .ttl_ms = PROJECT_SWEEP_REVISION};
    begin_with_projects();
    upload('e', "e0");
    uint64_t service = use('e', (struct fsm_command){.type = FSM_TASK_CREATE, .replicas = 1}).task;
    struct fsm_command rollback = {.type = FSM_SERVICE_ROLLBACK, .task = service, .revision = 3};
    for (char name[] = "d0"; *name >= 'a'; --*name) {
        upload(*name, name);
        use(*name, (struct fsm_command){.type = FSM_TASK_CHANGE, .task = service});
    }
    assert_int_equal(fsm_projects_spare_bytes(fsm, now_ms, true) / PROJECT_PIECE_BYTES, 3);
    assert_int_equal(fsm_projects_spare_bytes(fsm, now_ms, false) / PROJECT_PIECE_BYTES, 2);
    now_ms++;
    open_project('d', "d0");
    for (const char *freed = "cb"; *freed; freed++) {
        assert_true(has_piece(*freed));
        assert_int_equal(apply_now(sweep).status, FSM_OK);
        assert_false(has_piece(*freed));
    }
    assert_int_equal(apply_now(sweep).status, FSM_NOT_FOUND);
    assert_true(has_piece('a') && has_piece('d') && has_piece('0'));
    assert_true(has_piece('e')); /* the first instance has it */
    assert_int_equal(apply_now(rollback).status, FSM_NO_PROJECT);
    rollback.revision = 2;
    assert_int_equal(apply_now(rollback).status, FSM_OK);
}

TEST(a_large_project_is_freed_in_steps_that_a_dump_does_not_see)
{
    struct hive_buffer dump = {0};
    begin_with_projects();
    upload('A', "abcdefghijklmnopqrstuvwxyz");
    open_project('B', "a1");
    uint64_t digest = fsm_digest(fsm), bytes = fsm_store_bytes(fsm);
    fsm_dump_begin(fsm);
    put_piece('B', 1);
    assert_int_equal(sweep_after(KEEP_MS), 3);
    dump_rest(fsm, &dump);
    fsm = load(&dump);
    assert_int_equal(fsm_digest(fsm), digest);
    assert_int_equal(fsm_store_bytes(fsm), bytes);
    sweep_after(0);
    assert_int_equal(fsm_store_bytes(fsm), 0);
}
