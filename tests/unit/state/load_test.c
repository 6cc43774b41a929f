/* Invalid dumps are refused: damaged ones, and those that describe an impossible state. */
#include "hive/bytes.h"
#include "unit/state/random.h"

/* ---- damaged dumps ---- */

static void begin_with_random_state(struct stream *stream, struct hive_buffer *dump)
{
    begin();
    stream_start(stream, 3);
    stream->is_newest = true;
    fsm_set_format(fsm, FSM_FORMAT);
    for (uint64_t index = 1; index <= 200; index++) {
        stream_next(stream, index);
        stream_apply(stream, fsm, index);
    }
    fsm_dump_begin(fsm);
    dump_rest(fsm, dump);
}

TEST(a_changed_byte_is_an_error_or_gives_exactly_the_state_that_the_bytes_describe)
{
    struct stream stream;
    struct hive_buffer dump = {0}, again = {0};
    struct hive_error error;
    unsigned refused = 0, accepted = 0;
    begin_with_random_state(&stream, &dump);
    uint64_t digest = fsm_digest(fsm);
    for (size_t at = 0; at < dump.size; at++)
        for (int mask = 1; mask < 256; mask = mask < 128 ? mask * 2 : mask + 127) {
            dump.data[at] ^= (char)mask;
            struct fsm *loaded = load_bytes(dump.data, dump.size, &error);
            dump.data[at] ^= (char)mask;
            if (!loaded) {
                refused++;
                continue;
            }
            accepted++;
            hive_buffer_clear(&again);
            fsm_dump_begin(loaded);
            dump_rest(loaded, &again);
            assert_int_equal(again.size, dump.size);
            /* Only the newest of the entries is part of the digest. */
            assert_true(fsm_digest(loaded) != digest || memcmp(again.data, dump.data, dump.size) != 0);
            for (int i = 0; i < 30 && mask & 1 && fsm_applied_index(loaded) < UINT64_MAX - 1; i++) {
                uint64_t index = fsm_applied_index(loaded) + 1;
                stream_next(&stream, index);
                stream_apply(&stream, loaded, index); /* breaks no assertion */
            }
            fsm_destroy(loaded);
        }
    assert_true(refused > 1000 && accepted > 1000);
    stream_finish(&stream);
    hive_buffer_finish(&dump);
    hive_buffer_finish(&again);
}

TEST(incomplete_and_too_long_dumps_are_refused)
{
    struct stream stream;
    struct hive_buffer dump = {0};
    struct hive_error error;
    begin_with_random_state(&stream, &dump);
    for (size_t size = 0; size < dump.size; size++) {
        char *part = memcpy(hive_malloc(size + 1), dump.data, size);
        assert_null(load_bytes(part, size, &error));
        assert_non_null(strstr(error.message, "incomplete"));
        free(part);
    }
    hive_buffer_append(&dump, "\1", 1);
    assert_null(load_bytes(dump.data, dump.size, &error));
    assert_non_null(strstr(error.message, "after its last row"));
    stream_finish(&stream);
    hive_buffer_finish(&dump);
}

TEST(the_longest_fields_can_be_loaded)
{
    static char longest[HIVE_VALUE_BYTES];
    begin();
    memset(longest, 'x', sizeof longest);
    struct fsm_command commands[] = {
        {.type = FSM_KV_PUT, .key = {longest, HIVE_KEY_BYTES}, .value = {longest, HIVE_VALUE_BYTES}},
        {.type = FSM_DRONE_REGISTER,
         .name = {longest, HIVE_NAME_BYTES - 1},
         .version = {longest, HIVE_NAME_BYTES - 1},
         .capacity = UINT32_MAX},
        {.type = FSM_TASK_SUBMIT,
         .name = {longest, HIVE_NAME_BYTES - 1},
         .text = {longest, HIVE_TASK_TEXT_BYTES}},
        {.type = FSM_TASK_ASSIGN},
        {.type = FSM_TASK_UPDATE,
         .attempt = 1,
         .state = FSM_TASK_FAILED,
         .detail = {longest, HIVE_ERROR_BYTES - 1}},
    };
    for (size_t i = 0; i < COUNT(commands); i++) {
        commands[i].time_ms = INT64_MAX;
        commands[i].task = 3;
        commands[i].drone = (struct fsm_bytes){longest, HIVE_ADDRESS_BYTES - 1};
        commands[i].idempotency_key = (struct fsm_bytes){longest, HIVE_IDEMPOTENCY_KEY_BYTES - i};
        assert_int_equal(apply(commands[i]).status, FSM_OK);
    }
    struct fsm *copy = copy_of(fsm);
    assert_true(fsm_digest(copy) == fsm_digest(fsm));
    assert_true(apply_to(copy, commands[4]).replayed);
}

/* ---- impossible states ---- */

static struct hive_buffer dump; /* freed by the last test */

static void number(uint64_t value, size_t bytes)
{
    for (size_t i = 0; i < bytes; i++)
        hive_buffer_append(&dump, &(char){(char)(value >> 8 * i)}, 1);
}

static void text(const char *value)
{
    number(strlen(value), 4);
    hive_buffer_append_text(&dump, value);
}

/* Begins a dump with the numbers of rows; applied index 100, replicated time 1000, last time stamp 2000. */
static void head(uint64_t keys, uint64_t drones, uint64_t tasks, uint64_t results, uint64_t succeeded)
{
    const uint64_t numbers[] = {100, 1000, 2000, keys, drones, tasks, results, succeeded, 0, 0, 0, 0, 0, 0};
    hive_buffer_clear(&dump);
    hive_buffer_append(&dump, "hivedump\2\0\0\0", 12);
    for (size_t i = 0; i < COUNT(numbers); i++)
        number(numbers[i], 8);
}

static size_t begin_row(uint64_t table)
{
    number(table, 1);
    number(0, 4);
    return dump.size;
}

static void end_row(size_t at)
{
    size_t bytes = dump.size - at;
    for (size_t i = 0; i < 4; i++)
        dump.data[at - 4 + i] = (char)(bytes >> 8 * i);
}

static void key_row(const char *key, uint64_t created_index, uint64_t modified_index, uint64_t version)
{
    size_t at = begin_row(1);
    number(created_index, 8);
    number(modified_index, 8);
    number(version, 8);
    text(key);
    text("value");
    end_row(at);
}

static void drone_row(const char *address, const char *name, uint64_t index)
{
    size_t at = begin_row(2);
    number(index, 8);
    number(1000, 8);
    number(4, 4);
    text(address);
    text(name);
    text("");
    text("");
    end_row(at);
}

struct task {
    uint64_t number, end; /* `end`: its place among the finished ones */
    int state;
    uint32_t attempt;
    const char *drone;
    uint64_t assigned_at, finished_at;
};

static void task_row(struct task task)
{
    size_t at = begin_row(3);
    number(task.number, 8);
    number((uint64_t)task.state, 1);
    number(task.attempt, 4);
    number(1, 8);
    number(task.assigned_at, 8);
    number(task.finished_at, 8);
    number(task.end, 8);
    text("name");
    text("text");
    text(task.drone ? task.drone : "");
    text("");
    end_row(at);
}

struct result {
    uint64_t index, time, status, type, created, result_index, result_task;
    const char *key;
};

static void result_row(struct result result)
{
    size_t at = begin_row(4);
    number(result.index, 8);
    number(result.time, 8);
    number(77, 8);
    number(result.status, 1);
    number(result.type, 1);
    number(result.created, 1);
    number(result.result_index, 8);
    number(result.result_task, 8);
    number(0, 4);
    text(result.key);
    end_row(at);
}

/* Loads the dump: `why` is a part of the error message, or NULL if it is valid. */
static void check(const char *why)
{
    struct hive_error error;
    struct fsm *loaded = load_bytes(dump.data, dump.size, &error);
    if (why ? loaded || !strstr(error.message, why) : !loaded)
        fail_msg("expected: %s; got: %s", why ? why : "no error", error.message);
    fsm_destroy(loaded);
}

TEST(rows_of_keys_are_checked)
{
    static char longest[HIVE_KEY_BYTES + 1], too_long[HIVE_KEY_BYTES + 2];
    const struct {
        const char *key;
        uint64_t created, modified, version;
        const char *why;
    } cases[] = {
        {"k", 7, 100, 94, NULL},      {"k", 0, 7, 1, "key 0: its indexes"},
        {"k", 7, 6, 1, "indexes"},    {"k", 7, 101, 1, "indexes"},
        {"k", 7, 7, 0, "version"},    {"k", 7, 7, 1, NULL},
        {"k", 7, 100, 95, "version"}, {"", 7, 7, 1, "length"},
        {longest, 7, 7, 1, NULL},     {too_long, 7, 7, 1, "length"},
    };
    memset(longest, 'x', HIVE_KEY_BYTES);
    memset(too_long, 'x', HIVE_KEY_BYTES + 1);
    for (size_t i = 0; i < COUNT(cases); i++) {
        head(1, 0, 0, 0, 0);
        key_row(cases[i].key, cases[i].created, cases[i].modified, cases[i].version);
        check(cases[i].why);
    }
    for (int same = 0; same <= 1; same++) {
        head(2, 0, 0, 0, 0);
        key_row("b", 1, 1, 1);
        key_row(same ? "b" : "a", 2, 2, 1); /* the order does not matter */
        check(same ? "twice" : NULL);
    }
}

TEST(the_frame_of_a_dump_is_checked)
{
    static const struct {
        size_t at; /* the row of the key begins at 124 */
        unsigned char value;
        const char *why;
    } cases[] = {
        {7, 'P', "not a dump"},
        {8, 1, "version 1"},
        {27, 0x80, "time is out of range"}, /* negative */
        {27, 0x40, "time is out of range"}, /* too close to the end */
        {27, 0x3f, NULL},
        {35, 0x80, "time is out of range"},
        {35, 0x7f, NULL},
        {124, 0, "table 0"},
        {124, 99, "table 99"},
        {125, 39, "incomplete"},
        {125, 37, "length"},
        {128, 1, "bytes in table 1"},
    };
    for (size_t i = 0; i < COUNT(cases); i++) {
        head(1, 0, 0, 0, 0);
        key_row("k", 7, 7, 1);
        assert_int_equal(dump.data[125], 38);
        dump.data[cases[i].at] = (char)cases[i].value;
        check(cases[i].why);
    }
    head(UINT64_MAX, 1, 0, 0, 0);
    check("impossible number of rows");
    head(1, 1, 0, 0, 0);
    key_row("a", 1, 1, 1);
    key_row("b", 1, 1, 1); /* instead of a drone */
    check("more than the dump");
    head(0, 0, 0, 0, 0);
    check(NULL);
}

TEST(a_dump_is_no_newer_than_its_snapshot)
{
    for (int missing = 0; missing < 2; missing++) {
        head(0, 0, 0, 0, 0);
        uint64_t last = get_u64((const uint8_t *)dump.data + 12);
        struct fsm_loader *loader = fsm_load_begin(last - (uint64_t)missing);
        struct fsm *loaded;
        fsm_load_feed(loader, dump.data, dump.size, NULL);
        assert_int_equal(fsm_load_end(loader, &loaded, NULL), missing ? -EBADMSG : 0);
        fsm_destroy(loaded);
    }
}

TEST(a_loader_stays_in_error)
{
    struct fsm_loader *loader = fsm_load_begin(UINT64_MAX);
    struct fsm *loaded;
    struct hive_error error;
    head(0, 0, 0, 0, 0);
    assert_int_equal(fsm_load_feed(loader, "nonsense", 8, &error), 0);
    assert_int_equal(fsm_load_feed(loader, dump.data, dump.size, &error), -EBADMSG);
    assert_int_equal(fsm_load_feed(loader, dump.data, dump.size, &error), -EBADMSG);
    assert_int_equal(fsm_load_end(loader, &loaded, &error), -EBADMSG);
    assert_non_null(strstr(error.message, "not a dump"));
    fsm_load_abort(fsm_load_begin(UINT64_MAX));
    fsm_load_abort(NULL);
}

TEST(a_newer_format_is_refused)
{
    begin();
    char format[16];
    snprintf(format, sizeof format, "format %d", FSM_FORMAT + 1);
    fsm_set_format(fsm, FSM_FORMAT + 1);
    hive_buffer_clear(&dump);
    fsm_dump_begin(fsm);
    dump_rest(fsm, &dump);
    check(format);
}

TEST(rows_of_drones_are_checked)
{
    static const struct {
        const char *address, *name;
        uint64_t index;
        const char *why;
    } cases[] = {
        {"h:1", "n", 100, NULL}, {"h:1", "n", 101, "index"}, {"h:1", "n", 0, "index"},
        {"", "n", 1, "texts"},   {"h:1", "", 1, "texts"},
    };
    for (size_t i = 0; i < COUNT(cases); i++) {
        head(0, 1, 0, 0, 0);
        drone_row(cases[i].address, cases[i].name, cases[i].index);
        check(cases[i].why);
    }
    head(0, 1, 0, 0, 0);
    drone_row("h:1", "name", 1);
    *(char *)memmem(dump.data, dump.size, "name", 4) = '\0';
    check("texts");
    head(0, 2, 0, 0, 0);
    drone_row("h:1", "n", 1);
    drone_row("h:1", "n", 2);
    check("twice");
}

TEST(rows_of_tasks_are_checked)
{
    static const struct {
        struct task task;
        uint64_t succeeded;
        const char *why;
    } cases[] = {
        {{.number = 100, .state = 1}, 0, NULL},
        {{.number = 101, .state = 1}, 0, "number"},
        {{.number = 0, .state = 1}, 0, "number"},
        {{.number = 9, .state = 0}, 0, "state is unknown"},
        {{.number = 9, .state = 8}, 0, "state is unknown"},
        {{.number = 9, .state = 8, .attempt = 1, .end = 1}, 1, "state is unknown"},
        {{.number = 9, .state = 1, .end = 1}, 1, "place among"},
        {{.number = 9, .state = 4, .attempt = 1, .drone = "h:1"}, 1, "place among"},
        {{.number = 9, .state = 4, .attempt = 1, .drone = "h:1", .end = 1}, 1, NULL},
        {{.number = 9, .state = 4, .attempt = 1, .drone = "gone:1", .end = 1}, 1, NULL},
        {{.number = 9, .state = 4, .attempt = 0, .drone = "h:1", .end = 1}, 1, "never assigned"},
        {{.number = 9, .state = 4, .attempt = 1, .drone = "h:1", .end = 2}, 1, "has the wrong place"},
        {{.number = 9, .state = 4, .attempt = 1, .drone = "h:1", .end = 1}, 2, "has the wrong place"},
        {{.number = 9, .state = 4, .attempt = 1, .drone = "h:1", .end = 2}, 2, NULL},
        {{.number = 9, .state = 4, .attempt = 1, .drone = "h:1", .end = 1}, 0, "more tasks have finished"},
        {{.number = 9, .state = 5, .attempt = 1, .drone = "h:1", .end = 1}, 1, "more tasks have finished"},
        {{.number = 9, .state = 6, .attempt = 1, .drone = "h:1", .end = 1}, 1, "more tasks have finished"},
        {{.number = 9, .state = 7, .attempt = 1, .drone = "h:1", .end = 1}, 1, "more tasks have finished"},
        {{.number = 9, .state = 2, .attempt = 1, .drone = "h:1", .assigned_at = 5}, 0, NULL},
        {{.number = 9, .state = 2, .attempt = 0, .drone = "h:1"}, 0, "never assigned"},
        {{.number = 9, .state = 3, .attempt = 0, .drone = "h:1"}, 0, "never assigned"},
        {{.number = 9, .state = 2, .attempt = 1, .drone = "h:2"}, 0, "drone that does not exist"},
        {{.number = 9, .state = 3, .attempt = 1}, 0, "drone that does not exist"},
        {{.number = 9, .state = 1, .attempt = 1, .drone = "h:2"}, 0, NULL}, /* it was returned */
        {{.number = 9, .state = 1, .assigned_at = 5}, 0, "has not happened"},
        {{.number = 9, .state = 2, .attempt = 1, .drone = "h:1", .finished_at = 5}, 0, "has not happened"},
    };
    for (size_t i = 0; i < COUNT(cases); i++) {
        head(0, 1, 1, 0, cases[i].succeeded);
        task_row(cases[i].task); /* before its drone: the order does not matter */
        drone_row("h:1", "n", 1);
        check(cases[i].why);
    }
    head(0, 0, 2, 0, 0);
    task_row((struct task){.number = 9, .state = 1});
    task_row((struct task){.number = 9, .state = 1});
    check("twice");
    head(0, 0, 2, 0, 2);
    task_row((struct task){.number = 9, .state = 4, .attempt = 1, .end = 2});
    task_row((struct task){.number = 8, .state = 4, .attempt = 1, .end = 2});
    check("has the wrong place");
    head(0, 0, 2, 0, 3); /* the one between them was removed: texts and programs are counted separately */
    task_row((struct task){.number = 9, .state = 4, .attempt = 1, .end = 3});
    task_row((struct task){.number = 8, .state = 4, .attempt = 1, .end = 1});
    check(NULL);
    for (size_t at = 76; at <= 92; at += 8) { /* the counts of failed, stopped and lost tasks */
        head(0, 0, 0, 0, UINT64_MAX);
        check(NULL);
        dump.data[at] = 1;
        check("can be counted");
    }
}

TEST(stored_results_are_checked)
{
    static const struct {
        struct result result;
        const char *why;
    } cases[] = {
        {{100, 1000, 2, 7, 1, 100, 100, "k"}, NULL},
        {{101, 1000, 0, 1, 0, 5, 0, "k"}, "index or time"},
        {{0, 1000, 0, 1, 0, 0, 0, "k"}, "index or time"},
        {{9, 1001, 0, 1, 0, 5, 0, "k"}, "index or time"},
        {{9, UINT64_MAX, 0, 1, 0, 5, 0, "k"}, "index or time"},
        {{9, 9, 3, 1, 0, 5, 0, "k"}, "result"},
        {{9, 9, 0, 0, 0, 5, 0, "k"}, "result"},
        {{9, 9, 0, FSM_COMMAND_TYPES, 0, 5, 0, "k"}, "result"},
        {{9, 9, 0, 1, 2, 5, 0, "k"}, "result"},
        {{9, 9, 0, 1, 0, 10, 0, "k"}, "result"},
        {{9, 9, 0, 1, 0, 0, 10, "k"}, "result"},
        {{9, 9, 0, 1, 0, 9, 9, ""}, "not a valid idempotency key"},
        {{9, 9, 0, 1, 0, 9, 9, "a\x7f"}, "not a valid idempotency key"},
    };
    for (size_t i = 0; i < COUNT(cases); i++) {
        head(0, 0, 0, 1, 0);
        result_row(cases[i].result);
        check(cases[i].why);
    }
    for (int i = 0; i < 4; i++) { /* the same index, the same key, both or none */
        head(0, 0, 0, 2, 0);
        result_row((struct result){9, 9, 0, 1, 0, 9, 0, "k"});
        result_row((struct result){i & 1 ? 8 : 9, 9, 0, 1, 0, 0, 0, i & 2 ? "l" : "k"});
        check(i == 3 ? NULL : "twice");
    }
    head(0, 0, 0, 2, 0);
    result_row((struct result){9, 9, 0, 1, 0, 9, 0, "k"});
    result_row((struct result){8, 10, 0, 1, 0, 0, 0, "l"});
    check("times decrease");
}

TEST(each_table_has_a_maximum_of_rows)
{
    enum { DRONES, FINISHED, UNFINISHED, RESULTS, TABLES };
    static const uint64_t limits[] = {HIVE_DRONES, HIVE_TASKS_FINISHED, HIVE_TASKS_UNFINISHED, HIVE_SESSIONS};
    for (int table = 0; table < TABLES; table++)
        for (uint64_t more = 0; more <= 1; more++) {
            uint64_t count = limits[table] + more;
            bool is_task = table == FINISHED || table == UNFINISHED;
            head(0, table == DRONES ? count : 0, is_task ? count : 0, table == RESULTS ? count : 0,
                 table == FINISHED ? count : 0);
            dump.data[15] = 1; /* applied index: above 2^24 */
            for (uint64_t i = 1; i <= count; i++) {
                char name[16];
                snprintf(name, sizeof name, "h:%" PRIu64, i);
                if (table == DRONES)
                    drone_row(name, "n", 1);
                else if (table == FINISHED)
                    task_row((struct task){.number = i, .state = 4, .attempt = 1, .end = i});
                else if (table == UNFINISHED)
                    task_row((struct task){.number = i, .state = 1});
                else
                    result_row((struct result){i, 9, 0, 1, 0, 0, 0, name});
            }
            check(more ? "too many" : NULL);
        }
    hive_buffer_finish(&dump);
}
