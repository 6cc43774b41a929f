/* The window of keys on a simulated store, values as rows, and their screen. */
#include "ui/store.h"

#include "client/session.h"
#include "fixture.h"
#include "hive/splitmix.h"

#define HEIGHT 10

static struct key_list all;
/* Requests, and the keys in their ranges. */
static size_t requests, scanned;

static struct hive_buffer text_of(const char *text)
{
    return (struct hive_buffer){.data = (char *)text, .size = strlen(text)};
}

static void put(struct hive_buffer key, const char *value)
{
    static uint64_t index;
    size_t at = key_list_seek(&all, &key);
    if (!key_list_find(&all, &key)) {
        key_list_add(&all);
        memmove(all.items + at + 1, all.items + at, (all.count - 1 - at) * sizeof *all.items);
        all.items[at] = (struct key_entry){0};
    }
    struct hive_buffer bytes = text_of(value);
    key_copy(&all.items[at].key, &key);
    key_copy(&all.items[at].value, &bytes);
    all.items[at].index = ++index;
}

static void answer(struct key_call *call)
{
    if (call->verb == KEY_GET)
        key_after(&call->end, &call->key);
    size_t at = key_list_seek(&all, &call->key),
           end = call->end.size ? key_list_seek(&all, &call->end) : all.count;
    assert_true(at <= end);
    requests++;
    scanned += end - at;
    for (; at < end && (call->verb == KEY_GET || call->found.count < call->limit); at++) {
        struct key_entry *entry = key_list_add(&call->found);
        key_copy(&entry->key, &all.items[at].key);
        entry->index = all.items[at].index;
        if (call->verb == KEY_GET) {
            key_copy(&entry->value, &all.items[at].value);
            entry->size = (int64_t)entry->value.size;
        }
    }
    call->has_more = at < end;
    call->is_done = true;
}

static void settle(struct window *window, int64_t now_ms)
{
    requests = scanned = 0;
    for (struct key_call call = {0}; window_ask(window, &call); key_call_finish(&call)) {
        answer(&call);
        window_take(window, &call, now_ms);
        assert_true(requests < 500);
    }
}

static size_t below(uint64_t *seed, size_t end)
{
    return hive_mix_next(seed) % end;
}

static void put_random(uint64_t *seed, size_t count)
{
    static const char letters[] = {'a', '\xff', 0, 'b', '/', '\xfe', 1};
    size_t kinds = 2 + below(seed, sizeof letters - 1);
    put(text_of("a"), "");
    for (size_t i = 0; i < count; i++) {
        char key[14];
        for (size_t at = 0; at < sizeof key; at++)
            key[at] = letters[below(seed, kinds)];
        put((struct hive_buffer){.data = key, .size = 1 + below(seed, sizeof key)}, "");
    }
}

static void move_at_random(struct window *window, uint64_t *seed)
{
    long first = (long)key_list_seek(&all, &window->prefix), at = first;
    long end = (long)(window->end.size ? key_list_seek(&all, &window->end) : all.count);
    for (int step = 0; step < 60; step++) {
        long rows = (long)below(seed, 61) - 30;
        size_t kind = below(seed, 8);
        if (kind < 2) {
            at = kind ? end - 1 : first + (long)below(seed, (size_t)(end - first));
            window_jump(window, kind ? NULL : &all.items[at].key);
        } else if (kind == 2) {
            window_resize(window, 1 + (int)below(seed, 20));
        }
        window_move(window, rows);
        at = at + rows < first ? first : at + rows >= end ? end - 1 : at + rows;
        settle(window, 0);
        assert_true(window->at < window->height);
        assert_true(window->rows.count >= window->height || (long)window->rows.count == end - first);
        for (size_t i = 0; i < window->rows.count; i++) {
            assert_int_equal(window->rows.items[i].index, all.items[(size_t)at - window->at + i].index);
            assert_int_equal(window->rows.items[i].change, 0);
        }
    }
}

TEST(moves_end_where_they_would_in_the_list_of_all_keys)
{
    for (uint64_t round = 0; round < 40; round++) {
        uint64_t seed = round;
        struct window window = {.height = HEIGHT, .scans_ranges = round % 2};
        put_random(&seed, below(&seed, round % 5 ? 2000 : 20));
        window_set_prefix(&window, round % 3 ? "" : "a");
        move_at_random(&window, &seed);
        window_finish(&window);
        key_list_cut(&all, 0);
    }
}

TEST(only_the_surroundings_of_the_screen_are_read)
{
    struct window window = {.height = HEIGHT, .scans_ranges = true};
    all = (struct key_list){hive_calloc(100000, sizeof *all.items), 100000};
    for (size_t i = 0; i < all.count; i++)
        hive_buffer_format(&all.items[i].key, "users/%06zu", i);
    settle(&window, 0);
    window.is_due = true;
    settle(&window, 0);
    assert_int_equal(requests, 1);
    assert_int_equal(scanned, HEIGHT + 1);
    window_move(&window, 2L * HEIGHT);
    settle(&window, 0);
    assert_in_range(scanned, HEIGHT, 200);
    window_jump(&window, NULL);
    settle(&window, 0);
    assert_string_equal(window_selected(&window)->key.data, "users/099999");
    assert_in_range(requests, 1, 60);
    window_move(&window, -2L * HEIGHT);
    settle(&window, 0);
    assert_in_range(scanned, HEIGHT, 400);
    window_finish(&window);
    key_list_cut(&all, 0);
}

static void expect_changes(struct window *window, int64_t now_ms, const char *signs)
{
    window->is_due = true;
    settle(window, now_ms);
    assert_int_equal(window->rows.count, strlen(signs));
    for (size_t i = 0; signs[i]; i++)
        assert_int_equal(window->rows.items[i].change, signs[i] == ' ' ? 0 : signs[i]);
}

TEST(changes_are_marked_for_a_while_and_the_selection_stays)
{
    struct window window = {.height = HEIGHT};
    put(text_of("b"), "");
    put(text_of("c"), "");
    put(text_of("d"), "");
    expect_changes(&window, 0, "   ");
    key_list_cut(&all, 2);
    put(text_of("a"), "");
    put(text_of("c"), "new");
    expect_changes(&window, 1, "+ *-");
    expect_changes(&window, WINDOW_CHANGE_MS, "+ *-");
    expect_changes(&window, WINDOW_CHANGE_MS + 1, "   ");
    assert_string_equal(window_selected(&window)->key.data, "b");
    assert_string_equal(window.rows.items[2].value.data, "new");
    window_finish(&window);
    key_list_cut(&all, 0);
}

static void expect_rows(const char *text, int columns, const char *expected)
{
    struct hive_buffer value = text_of(text), rows = {0};
    value_rows(&value, value_form_of(&value), columns, &rows);
    for (size_t i = 0; i < rows.size; i++)
        if (!rows.data[i])
            rows.data[i] = '|';
    assert_string_equal(rows.data, expected);
    hive_buffer_finish(&rows);
}

TEST(values_are_text_json_or_hex)
{
    expect_rows("0123456789\n\n\033[2J\n", 8, "01234567|89||\\x1b[2J|");
    expect_rows("{\"n\" :9007199254740993,\"a\":[\"\\\", {\\\\\",{ }]}", 80,
                "{|  \"n\": 9007199254740993,|  \"a\": [|    \"\\\", {\\\\\",|    {}|  ]|}|");
    expect_rows("{} {}", 80, "{} {}|");
    expect_rows("\xffwxyz", 30, "000000  ff 77 78 79  .wxy|000004  7a           z|");
}

/* ---- the screen ---- */

static struct store store;

static void turn(struct scene *scene)
{
    screen_text(scene, 80, 24, false);
    store.browser.tick++;
    for (int i = 0; i < 30; i++)
        store_turn(&store, &scene->ui, &scene->model);
}

static void open_store(struct scene *scene)
{
    static const struct key_store simulated = {.start = answer, .index_title = "INDEX"};
    static struct hive_session session;
    put(text_of("a/\xff\033[2J"), "two\nlines");
    put(text_of("a/z"), "{\"a\":[1,2]}");
    put(text_of("b"), "plain");
    store.browser.store = &simulated;
    store.browser.session = &session;
    store.browser.model = &scene->model;
    scene->ui.store = &store;
    press(scene, "b");
    turn(scene);
}

static void close_store(void)
{
    store_finish(&store);
    key_list_cut(&all, 0);
}

TEST(writes_need_a_yes_and_keep_bytes_that_cannot_be_typed)
{
    open_store(scene);
    assert_int_equal(press(scene, "jP\rx\r"), REACTION_NONE);
    assert_shows(scene, "Put the key a/\\xff\\x1b[2J?");
    assert_int_equal(press(scene, "y"), REACTION_ACT);
    assert_string_equal(store.write.key.data, "a/\xff\033[2J");
    assert_string_equal(store.write.value.data, "x");
    expect_status(scene, "jD\r", "canceled: the key b was not changed");
    press(scene, "P\r");
    assert_shows(scene, "with the value: plain");
    scene->ui.rights.is_readonly = true;
    expect_status(scene, "\033D", "read-only");
    expect_status(scene, "P", "read-only");
    close_store();
}

TEST(any_keys_at_any_size_draw_a_clean_screen)
{
    static const int keys[] = {'j',         'k',         'g',       'G',        '/',         'a',
                               'x',         'P',         'D',       '\r',       '\r',        '\t',
                               KEYS_ESCAPE, KEYS_ESCAPE, KEYS_LEFT, KEYS_RIGHT, KEYS_PAGE_UP};
    uint64_t seed = 1;
    open_store(scene);
    for (int i = 0; i < 1000; i++) {
        struct cells cells;
        int columns = 1 + (int)below(&seed, 100), rows = 1 + (int)below(&seed, 20);
        press_key(scene, ui_screen(&scene->ui) == &store_screen ? keys[below(&seed, LENGTH(keys))] : 'b');
        for (size_t turns = below(&seed, 5); turns > 0; turns--)
            store_turn(&store, &scene->ui, &scene->model);
        render(&scene->model, &scene->ui, columns, rows, false, &cells);
        check_cells(&cells, columns, rows);
        cells_finish(&cells);
    }
    close_store();
}
