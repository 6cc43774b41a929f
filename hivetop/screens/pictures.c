/* A picture is a screen that shows only the queens. This file has what all pictures share, and the picture of
 * the last election or write, with its replay. */
#include "screens/screens.h"
#include "ui/election_player.h"
#include "views/election.h"
#include "views/ring.h"

unsigned picture_toggle(const struct press *press, const struct screen *picture)
{
    struct ui *ui = press->ui;
    const struct model *model = press->model;
    if (ui_screen(ui) == picture)
        return REACTION_BACK;
    ui_close_showing(ui, SHOWS_RING | SHOWS_RAFT_LOG | SHOWS_ALL_EVENTS);
    ui_open(ui, picture);
    ui->selection.panel = UI_PANEL_QUEENS;
    const struct node *selected = ui_selected(ui, model),
                      *queen = model_node(model, ui->selection.left[UI_PANEL_QUEENS]);
    if (!selected || selected->role == HIVE_ROLE_QUEEN)
        return REACTION_NONE;
    queen = queen ? queen : summary_leader(model);
    if (queen || model->queen_count)
        ui_select(ui, queen ? queen : model->nodes[0]);
    memcpy(ui->selection.covered_drone, selected->address, sizeof ui->selection.covered_drone);
    return REACTION_NONE;
}

void picture_close(struct ui *ui)
{
    if (!ui->selection.covered_drone[0])
        return;
    memcpy(ui->selection.node, ui->selection.covered_drone, sizeof ui->selection.node);
    ui->selection.panel = UI_PANEL_DRONES;
    ui->selection.covered_drone[0] = '\0';
}

static unsigned next_queen(const struct press *press)
{
    ui_move(press->ui, press->model, press->code == KEYS_TAB || press->code == KEYS_RIGHT ? 1 : -1);
    return REACTION_NONE;
}

static unsigned refuse_filter(const struct press *press)
{
    return press_reply(press, EVENT_INFO, "this picture always has all %ss",
                       model_system(press->model)->member);
}

const struct key picture_keys[] = {
    {{KEYS_TAB, KEYS_RIGHT, KEYS_BACK_TAB, KEYS_LEFT}, .act = next_queen},
    {{'f', KEYS_F(4)}, .act = refuse_filter},
    {.act = NULL},
};

const struct shown_key picture_footer[] = {{.code = 'K'}, {.code = 'R'}, TIME_FOOTER, NOW('E'),
                                           NOW('P'),      NOW('|'),      NOW('W'),    NOW('v'),
                                           NOW('['),      NOW('r'),      {0}};

/* ---- the election ---- */

unsigned election_toggle(const struct press *press)
{
    return picture_toggle(press, &election_screen);
}

/* Handles the keys of the replay: the period and the comma step through it, and Space pauses or plays it. */
static unsigned steer_player(const struct press *press)
{
    struct election_player *player = press->state;
    const struct key *key = keys_find(press->ui, &election_screen, press->code);
    player_set_time(player, press->ui->moment.now_ms);
    if (key && key->changes) /* an action applies to the present, and a replay would hide its effect */
        player->state = PLAYER_OFF;
    if (press->code == '.' || press->code == ',')
        player_step(player, press->code == '.' ? 1 : -1);
    else if (press->code == ' ' && player->state != PLAYER_OFF)
        player_toggle(player);
    else
        return REACTION_NOT_MINE;
    return REACTION_NONE;
}

static void layout_election(struct ui *ui, void *state, struct view *view)
{
    struct election_player *player = state;
    bool is_live = ring_travel_ms(view->model) > 0 && !ui_is_replay(ui);
    bool is_asked = ui->top->screen->answers != NULL;
    view_layout_panels(ui, NULL, view);
    player_set_time(player, ui->moment.now_ms);
    const struct write_diagram *write = view->election.write;
    double position = write->count ? player_follow_write(player, write, !is_live && !is_asked)
                                   : player_follow(player, view->election.election, !is_live && !is_asked);
    view->election.is_replay = player->state != PLAYER_OFF;
    view->is_moving = player->state == PLAYER_PLAYING;
    view_show_election(ui, view, position, player->state == PLAYER_OFF);
}

static void draw_election(const struct view *view, const void *state, struct cells *cells)
{
    static const char *const hints[] = {[PLAYER_OFF] = ", . replay",
                                        [PLAYER_PLAYING] = "Space hold  , . step",
                                        [PLAYER_PAUSED] = "Space play  , . step"};
    const struct election_player *player = state;
    view_election_screen(view, cells, hints[player->state]);
}

const struct screen election_screen = {
    .shows = SHOWS_OVERVIEW | SHOWS_QUEENS | SHOWS_RING,
    .state_bytes = sizeof(struct election_player),
    .keys = picture_keys,
    .base = &overview_screen,
    .footer = picture_footer,
    .key = steer_player,
    .mouse = overview_mouse,
    .layout = layout_election,
    .draw = draw_election,
    .close = picture_close,
};
