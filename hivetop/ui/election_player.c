/* On the main screen, the position depends only on the model's time, so recordings and exports show the same
 * steps as the live screen. */
#include "ui/election_player.h"

#define UNFOLD_MS      2800 /* the time in which all steps appear on the main screen */
#define UNFOLD_STEP_MS 500  /* the longest time for one of these steps */
#define REST_STEPS     1    /* the slow replay stays at its end for this long */

void player_set_time(struct election_player *player, int64_t now_ms)
{
    if (player->state == PLAYER_PLAYING)
        player->position_ms += now_ms - player->drawn_ms;
    player->drawn_ms = now_ms;
}

double player_unfolded(const struct lanes *lanes, int64_t begin_us, int64_t unix_ms)
{
    if (!lanes->row_count)
        return 0;
    int64_t step_ms = UNFOLD_MS / lanes->row_count + 1, start_ms = begin_us / 1000;
    if (step_ms > UNFOLD_STEP_MS)
        step_ms = UNFOLD_STEP_MS;
    for (int i = 0; i < lanes->row_count; i++, start_ms += step_ms) {
        int64_t time_us = lanes->rows[i].time_us;
        if (time_us != LANES_NO_TIME && start_ms < (begin_us + time_us) / 1000)
            start_ms = (begin_us + time_us) / 1000;
        if (unix_ms < start_ms - UNFOLD_MS)
            break; /* the wall clock was set back */
        if (unix_ms < start_ms)
            return i;
        if (unix_ms < start_ms + step_ms)
            return i + (double)(unix_ms - start_ms) / (double)step_ms;
    }
    return lanes->row_count;
}

/* Moves the replay to `step`. The replay plays from there if `starts_itself` is true, and is off
 * otherwise. */
static void start_at(struct election_player *player, int step, bool starts_itself)
{
    player->state = starts_itself ? PLAYER_PLAYING : PLAYER_OFF;
    player->position_ms = (int64_t)step * PLAYER_STEP_MS;
}

/* Records which diagram is shown, turns the replay off if it has reached its end, and returns its position.
 * While the replay is off, the position is the end of the diagram. */
static double find_position(struct election_player *player, int64_t begin_us, int steps)
{
    player->begin_us = begin_us;
    player->steps = steps;
    double position = (double)player->position_ms / PLAYER_STEP_MS;
    if (!player->steps || position >= player->steps + REST_STEPS)
        player->state = PLAYER_OFF;
    return player->state == PLAYER_OFF || position > player->steps ? player->steps : position;
}

double player_follow(struct election_player *player, const struct election *election, bool starts_itself)
{
    bool is_decided_now = election->is_won && election->term > player->won_term;
    if (election->begin_us > player->begin_us || (is_decided_now && player->state == PLAYER_OFF))
        start_at(player, 0, starts_itself);
    player->won_term = election->is_won ? election->term : election->term_before;
    return find_position(player, election->begin_us, election->count);
}

double player_follow_write(struct election_player *player, const struct write_diagram *write,
                           bool starts_itself)
{
    if (write->begin_us != player->begin_us)
        start_at(player, 0, starts_itself);
    else if (write->count > player->steps && player->state == PLAYER_OFF)
        start_at(player, player->steps, starts_itself);
    return find_position(player, write->begin_us, write->count);
}

void player_toggle(struct election_player *player)
{
    player->state = player->state == PLAYER_PLAYING ? PLAYER_PAUSED : PLAYER_PLAYING;
}

void player_step(struct election_player *player, int direction)
{
    int64_t begun = (player->position_ms + PLAYER_STEP_MS - 1) / PLAYER_STEP_MS;
    if (begun > player->steps)
        begun = player->steps;
    if (player->state == PLAYER_OFF)
        begun = direction > 0 ? 0 : player->steps + 1;
    int64_t step = begun + direction < 1 ? 1 : begun + direction;
    player->state = step > player->steps ? PLAYER_OFF : PLAYER_PAUSED;
    player->position_ms = step * PLAYER_STEP_MS;
}
