/* Decides how much of the diagram of an election or a write is shown. On the main screen, the steps appear
 * quickly one after the other. On the diagram's own screen, there is a slow replay, which the user can pause
 * and step through.
 *
 * A position counts steps: at 2.5, the third step is half done. This module does no input or output. */
#ifndef UI_ELECTION_PLAYER_H
#define UI_ELECTION_PLAYER_H

#include "diagram/election.h"
#include "diagram/write.h"

#define PLAYER_FRAME_MS 70
#define PLAYER_STEP_MS  1500 /* the duration of one step in the slow replay */

enum player_state { PLAYER_OFF, PLAYER_PLAYING, PLAYER_PAUSED };

/* The state of the slow replay. A zeroed struct is a replay that is off. */
struct election_player {
    /* The monotonic time of the last frame. */
    int64_t drawn_ms;
    enum player_state state;
    int64_t position_ms;
    int steps;
    /* When the shown diagram began, and the last term that was won. These reveal a new election. */
    int64_t begin_us;
    uint64_t won_term;
};

/* Advances a playing replay to the monotonic time `now_ms`. Call this before each frame. */
void player_set_time(struct election_player *player, int64_t now_ms);

/* Returns the position that the main screen shows at `unix_ms`, for a diagram that began at `begin_us`. No
 * step appears before it has happened, and the steps are spaced so that the user can follow them. */
double player_unfolded(const struct lanes *lanes, int64_t begin_us, int64_t unix_ms);

/* Returns the position of the slow replay of `election`. If `starts_itself` is true, each new election starts
 * the replay from its first step. Otherwise, a new election turns the replay off. */
double player_follow(struct election_player *player, const struct election *election, bool starts_itself);

/* Returns the position of the slow replay of `write`. If `starts_itself` is true, each new write starts the
 * replay, and steps that are added later, for example after a partition has healed, are played as well. */
double player_follow_write(struct election_player *player, const struct write_diagram *write,
                           bool starts_itself);

/* Pauses the replay if it is playing, and plays it otherwise. */
void player_toggle(struct election_player *player);

/* Moves the replay to the end of the next step (`direction` 1) or the previous step (-1), and pauses it.
 * Going past the last step turns the replay off. If it is off, 1 goes to the first step and -1 to the
 * last. */
void player_step(struct election_player *player, int direction);

#endif
