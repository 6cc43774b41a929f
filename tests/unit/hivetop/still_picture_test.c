/* In the picture of the cluster, a queen moves only if the members, the partition or the window change. These
 * tests play elections and writes event by event, and compare the places of the queens in all frames. */
#include "unit/hivetop/fixture.h"

#define QUEENS_MAX 7
#define FRAME_MS   900

struct film {
    struct scene *scene;
    int columns, rows, queens, drones;
    int frames;
    /* The index of the first cell of each queen in the first frame, or 0 if that frame has no picture. */
    int places[QUEENS_MAX];
};

/* Finds the first cell of each queen's box. These are the cells that select a queen, from the heading of the
 * picture on. */
static void find_places(const struct cells *cells, int queens, int places[QUEENS_MAX])
{
    static const wchar_t heading[] = L"CLUSTER";
    size_t matched = 0;
    for (int i = 0; i < cells->columns * cells->rows; i++) {
        const struct cell *cell = &cells->grid[i];
        if (heading[matched]) {
            matched = cell->rune == heading[matched] ? matched + 1 : 0;
            continue;
        }
        for (int queen = 0; queen < queens; queen++) {
            if (!places[queen] && cell->tag == TAG(TAG_NODE, queen))
                places[queen] = i;
        }
    }
}

/* Lets some time pass, draws a frame, and fails if a queen is not where it was in the first frame. */
static void shoot(struct film *film, const char *moment)
{
    struct scene *scene = film->scene;
    struct cells cells;
    int places[QUEENS_MAX] = {0};
    model_set_time(&scene->model, scene->model.now_ms + FRAME_MS, scene->model.unix_ms + FRAME_MS);
    scene->ui.moment.now_ms = scene->model.now_ms;
    render(&scene->model, &scene->ui, film->columns, film->rows, false, &cells);
    check_cells(&cells, film->columns, film->rows);
    find_places(&cells, film->queens, places);
    cells_finish(&cells);
    if (film->frames++ == 0)
        memcpy(film->places, places, sizeof places);
    if (memcmp(film->places, places, sizeof places) != 0)
        fail_msg("a queen has moved at %dx%d in frame %d (%s):\n%s", film->columns, film->rows, film->frames,
                 moment, screen_text(scene, film->columns, film->rows, false));
}

static void happen(struct film *film, int queen, enum hive_event_kind kind, int peer, uint64_t term)
{
    struct model *model = &film->scene->model;
    struct hive_event event = {
        .time_us = model->unix_ms * 1000, .kind = kind, .term = term, .voters = (uint8_t)film->queens};
    if (kind != HIVE_EVENT_LEADER && kind != HIVE_EVENT_CANDIDATE && kind != HIVE_EVENT_VOTED) {
        event.from = 1;
        event.to = 21;
    }
    snprintf(event.node, sizeof event.node, "q%d", queen);
    if (peer)
        snprintf(event.peer, sizeof event.peer, "q%d", peer);
    model_take_story(model, model->nodes[queen - 1], &event, 1);
    shoot(film, "an event");
}

/* The last queen is killed, and the others elect q1. */
static void play_election(struct film *film)
{
    struct model *model = &film->scene->model;
    happen(film, film->queens, HIVE_EVENT_LEADER, 0, 2);
    fixture_fail(model, model->nodes[film->queens - 1]->name, -ECONNREFUSED);
    happen(film, film->queens, HIVE_EVENT_KILLED, 0, 0);
    happen(film, 1, HIVE_EVENT_CANDIDATE, film->queens, 3);
    for (int queen = 2; queen < film->queens; queen++)
        happen(film, queen, HIVE_EVENT_VOTED, 1, 3);
    happen(film, 1, HIVE_EVENT_LEADER, 0, 3);
    assert_shows_at(film->scene, 200, 55, "ELECTION of term 3");
}

static void play_write(struct film *film)
{
    happen(film, 1, HIVE_EVENT_WRITE_SENT, 0, 3);
    happen(film, 1, HIVE_EVENT_APPENDED, 0, 3);
    for (int queen = 2; queen < film->queens; queen++) {
        happen(film, 1, HIVE_EVENT_SENT, queen, 3);
        happen(film, 1, HIVE_EVENT_STORED, queen, 3);
    }
    happen(film, 1, HIVE_EVENT_COMMITTED, 0, 3);
    happen(film, 1, HIVE_EVENT_WRITE_DONE, 0, 3);
    assert_shows_at(film->scene, 200, 55, "WRITE x=1");
}

/* Changes what is above and below the picture. */
static void play_surroundings(struct film *film)
{
    struct scene *scene = film->scene;
    ui_set_status(&scene->ui, &scene->model, EVENT_GOOD, "q1 killed");
    shoot(film, "a notice");
    scene->model.load.rate = LOAD_LIGHT;
    shoot(film, "a notice and a load");
    scene->ui.status.text[0] = '\0';
    for (int drone = 0; drone < film->drones; drone++) {
        fixture_fail(&scene->model, scene->model.nodes[film->queens + drone]->name, -ETIMEDOUT);
        shoot(film, "a silent drone");
    }
}

/* Begins a film of a cluster whose drones have had no task. */
static void begin(struct film *film, const struct screen *screen, bool has_log)
{
    struct model *model = calm_model(film->scene, film->queens, film->drones);
    for (int drone = 1; drone <= film->drones; drone++)
        fixture_answer_drone(model, drone, 0, 0, 0);
    if (has_log)
        snprintf(model->nodes[0]->report.log_terms, sizeof model->nodes[0]->report.log_terms, "3:1");
    reset_ui(film->scene, 500);
    film->scene->ui.moment.is_animated = true;
    show_screen(film->scene, screen);
}

TEST(no_queen_moves_during_an_election_and_a_write)
{
    static const int sizes[][2] = {{60, 15},  {80, 24},  {100, 30}, {120, 30}, {120, 33},
                                   {120, 35}, {120, 36}, {120, 40}, {160, 45}, {200, 55}};
    static const int members[][2] = {{3, 0}, {5, 3}, {7, 8}};
    int pictures = 0, films = 0;
    for (size_t size = 0; size < LENGTH(sizes); size++) {
        for (size_t i = 0; i < 2 * LENGTH(members); i++, films++) {
            struct film film = {.scene = scene,
                                .columns = sizes[size][0],
                                .rows = sizes[size][1],
                                .queens = members[i / 2][0],
                                .drones = members[i / 2][1]};
            begin(&film, i % 2 ? &election_screen : &overview_screen, size % 3 != 0);
            scene->model.slow = size % 2 ? 20 : 0;
            shoot(&film, "the start");
            play_election(&film);
            play_write(&film);
            play_surroundings(&film);
            pictures += film.places[0] != 0;
        }
    }
    assert_true(pictures > films * 3 / 4);
}

TEST(the_first_tasks_move_no_queen)
{
    for (int rows = 35; rows <= 60; rows++) {
        struct film film = {.scene = scene, .columns = 120, .rows = rows, .queens = 5, .drones = 3};
        begin(&film, &overview_screen, true);
        shoot(&film, "the start");
        assert_true(film.places[0]);
        for (int drone = 1; drone <= film.drones; drone++) {
            fixture_answer_drone(&scene->model, drone, 1, 0, 0);
            shoot(&film, "a task");
        }
    }
}

TEST(the_first_answers_move_no_queen)
{
    struct film film = {.scene = scene, .columns = 120, .rows = 40, .queens = 5, .drones = 3};
    struct hive_cluster_file_node nodes[8];
    struct hive_cluster_file file = fixture_cluster_file(nodes, film.queens, film.drones);
    model_take_cluster_file(empty_model(scene), &file);
    shoot(&film, "the start");
    begin(&film, &overview_screen, true);
    shoot(&film, "all have answered");
    assert_true(film.places[0]);
}

/* Each side keeps a running queen, which knows the cut links. */
TEST(kills_and_pauses_move_no_queen_to_another_side_of_a_partition)
{
    static const char *const partitions[] = {"aabbb", "abbbb", "abbcc", "ababa", "aabbccc"};
    for (size_t i = 0; i < LENGTH(partitions); i++) {
        const char *sides = partitions[i];
        for (int kills = 0; kills < 4; kills++) {
            struct film film = {
                .scene = scene, .columns = 120, .rows = 40, .queens = (int)strlen(sides), .drones = 0};
            begin(&film, &election_screen, false);
            for (int one = 0; one < film.queens; one++)
                for (int other = 0; other < film.queens; other++)
                    if (sides[one] != sides[other])
                        fixture_cut_link(scene->model.nodes[one], other + 1);
            shoot(&film, "the start");
            assert_shows_at(scene, 120, 40, "no majority");
            for (int queen = 0; queen < film.queens; queen++) {
                struct node *node = scene->model.nodes[queen];
                if (!strchr(sides + queen + 1, sides[queen]))
                    continue;
                if (kills & (1 << queen % 2))
                    fixture_fail(&scene->model, node->name, -ECONNREFUSED);
                else
                    model_take_stopped(&scene->model, node, true);
                shoot(&film, sides);
            }
        }
    }
}
