/* One election of a story as a list of steps, and these as a diagram. An arrow always rests on an event: a
 * request has reached a queen only if that queen has answered it. Pure. */
#ifndef DIAGRAM_ELECTION_H
#define DIAGRAM_ELECTION_H

#include "base/reason.h"
#include "diagram/scene.h"

enum election_step_kind {
    ELECTION_FAULT, /* or its end: `event` says which */
    ELECTION_STEP_DOWN,
    ELECTION_TRIGGER, /* why the first queen asks for votes */
    ELECTION_HANDOVER,
    ELECTION_PRE_VOTE,
    ELECTION_WOULD_VOTE,
    ELECTION_WOULD_REFUSE,
    ELECTION_CANDIDATE,
    ELECTION_VOTE,
    ELECTION_REFUSAL,
    ELECTION_NOBODY_WON,
    ELECTION_LEADER,
    ELECTION_NO_MAJORITY,
};

struct election_step {
    enum election_step_kind kind;
    /* The story's time, but never before the step that it answers, whatever the clocks were. */
    int64_t time_us;
    /* It is known from other events, so its time is only its place in the order. */
    bool is_inferred;
    uint64_t term;
    /* Who acts; who has received the message; and who runs, but has not answered a failed request. */
    lanes_set actors, reached, silent;
    /* Whose attempt it belongs to; or LANES_NONE. */
    int candidate;
    /* That queen's votes after the step, with its own; 0: nothing is counted. */
    int votes;
    /* Of ELECTION_NOBODY_WON: a majority has voted, but their candidate gave up before it knew. */
    bool is_too_late;
    /* Of ELECTION_VOTE: its queen was out of reach until after the win. */
    bool is_after_return;
    /* In the story. */
    const struct hive_event *event;
    /* After the step. */
    struct lanes_scene scene;
};

/* Starts zeroed. The caller adds a lane for each queen, in the order in which they are drawn. */
struct election {
    struct lanes lanes;
    /* The caller sets this if the story has roles, but no messages. */
    bool lacks_votes;

    struct election_step *steps; /* owned */
    int count;
    uint64_t term, term_before;
    /* The winner; without one, the queen that came closest. */
    int favourite;
    /* The leader of `term_before`, if it is known, and has led until the first step. */
    lanes_set old_leader;
    bool is_won, has_failed;
    /* The first step is the loss of the old leader or its handover, and the winner has reported its win. */
    bool has_duration;
    /* Terms with a candidate. */
    int rounds;
    /* Votes for a majority. */
    int needed;
    /* Of the first step, and of the win. */
    int64_t begin_us, won_us;
};

/* Finds the steps that lead to `outcome`: a leader, a term without one, a candidate or a pre-vote. An
 * attempt has failed if nothing has happened since `settled_us`. The story must not change until
 * election_finish. */
void election_find(struct election *election, const struct hive_story *story,
                   const struct hive_event *outcome, int64_t settled_us);
void election_finish(struct election *election);

/* Requests from before this time have had their answers. `slow` is the factor of slow motion, or 0. */
int64_t election_settled_us(int64_t now_us, int slow);

/* Merges steps and leaves out the least important ones, until there are at most `most`. */
void election_condense(struct election *election, int most);

/* The number of steps that show the cause, the requests, the answers and the result of each kind of round. */
int election_essential_steps(const struct election *election);

/* Gives `election->lanes` a row for each step. */
void election_draw(struct election *election);

/* "of term 3: q1 won in 8.9 ms". */
void election_title(const struct election *election, char *text, size_t bytes);

/* The queens that cut links keep from a majority. */
lanes_set election_cut_off(const struct election *election, const struct lanes_scene *scene);

bool election_is_answer(const struct election_step *step);

#endif
