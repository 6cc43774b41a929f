/* The main screen's position follows from the model's time alone, so recordings and exports show the same. */
#include "ui/election_player.h"

#define UNFOLD_MS      2800 /* for all steps */
#define UNFOLD_STEP_MS 500  /* at most */
#define REST_STEPS     1    /* the slow replay stays at its end for this long */

void player_set_time(struct election_player *player, int64_t now_ms)
{
    if (player->state == PLAYER_PLAYING)
        player->position_ms += now_ms - player->drawn_ms;
    player->drawn_ms = now_ms;
}

double player_unfolded(const struct election *election, int64_t unix_ms)
{
    if (!election->count)
        return election->count;
    int64_t step_ms = UNFOLD_MS / election->count + 1, start_ms = INT64_MIN;
    if (step_ms > UNFOLD_STEP_MS)
        step_ms = UNFOLD_STEP_MS;
    for (int i = 0; i < election->count; i++, start_ms += step_ms) {
        if (start_ms < election->steps[i].time_us / 1000)
            start_ms = election->steps[i].time_us / 1000;
        if (unix_ms < start_ms - UNFOLD_MS)
            break; /* the wall clock was set back */
        if (unix_ms < start_ms)
            return i;
        if (unix_ms < start_ms + step_ms)
            return i + (double)(unix_ms - start_ms) / (double)step_ms;
    }
    return election->count;
}

double player_follow(struct election_player *player, const struct election *election, bool starts_itself)
{
    bool is_decided_now = election->is_won && election->term > player->won_term;
    if (election->begin_us > player->begin_us || (is_decided_now && player->state == PLAYER_OFF)) {
        player->state = starts_itself ? PLAYER_PLAYING : PLAYER_OFF;
        player->position_ms = 0;
    }
    player->begin_us = election->begin_us;
    player->won_term = election->is_won ? election->term : election->term_before;
    player->steps = election->count;
    double position = (double)player->position_ms / PLAYER_STEP_MS;
    if (!player->steps || position >= player->steps + REST_STEPS)
        player->state = PLAYER_OFF;
    return player->state == PLAYER_OFF || position > player->steps ? player->steps : position;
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
