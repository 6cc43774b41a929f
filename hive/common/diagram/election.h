/* Turns one election of a story into a list of steps, and the steps into a diagram. An arrow always rests on
 * an event: a request has reached a queen only if that queen has answered it. Pure. */
#ifndef DIAGRAM_ELECTION_H
#define DIAGRAM_ELECTION_H

#include "base/reason.h"
#include "diagram/scene.h"

enum election_step_kind {
    ELECTION_FAULT, /* a fault or its end; `event` says which */
    ELECTION_STEP_DOWN,
    ELECTION_TIME_OUT, /* the user times queens out */
    ELECTION_TRIGGER,  /* why the first queen asks for votes */
    ELECTION_HANDOVER,
    ELECTION_PRE_VOTE,
    ELECTION_WOULD_VOTE,
    ELECTION_WOULD_REFUSE,
    ELECTION_CANDIDATE,
    ELECTION_VOTE,
    ELECTION_REFUSAL,
    ELECTION_LOST_VOTES, /* the win needed votes whose voters are unknown */
    ELECTION_NOBODY_WON,
    ELECTION_LEADER,
    ELECTION_NO_MAJORITY,
};

struct election_step {
    enum election_step_kind kind;
    /* The story's time, but never before the step that it answers, whatever the clocks were. */
    int64_t time_us;
    /* The first event that the step stands for was this much earlier. */
    int64_t span_us;
    /* The step is known only from other events, so its time is only its place in the order. */
    bool is_inferred;
    uint64_t term;
    /* The queens that act, that have received the message, and that run but have not answered a failed
     * request. */
    lanes_set actors, reached, silent;
    /* The lane of the queen whose attempt the step belongs to, or LANES_NONE. */
    int candidate;
    /* The candidate's votes after the step, including its own, or 0 if nothing is counted. */
    int votes;
    /* The members that the candidate counts on. Candidates can disagree while the members change. */
    struct members members;
    /* Of ELECTION_NOBODY_WON: a majority has voted, but their candidate gave up before it knew. */
    bool is_too_late;
    /* Of ELECTION_VOTE: the voter was out of reach until after the win. */
    bool is_after_return;
    /* The event in the story that the step is based on. */
    const struct hive_event *event;
    /* The state of the processes and links after the step. */
    struct lanes_scene scene;
};

/* Starts zeroed. The caller adds a lane for each queen that the cluster has now. election_find replaces these
 * lanes by those of the election's time. */
struct election {
    struct lanes lanes;
    /* The caller sets this if the story has roles, but no messages. */
    bool lacks_votes;
    /* The caller sets this to the term of the queen that leads now, if it knows one. */
    uint64_t led_term;

    struct election_step *steps; /* owned */
    int count;
    uint64_t term, term_before;
    /* The lane of the winner or, without one, of the queen that came closest. */
    int favourite;
    /* The leader of `term_before`, if it is known, and has led until the first step. */
    lanes_set old_leader;
    /* The old leader, if a queen has reported its removal from the cluster. */
    lanes_set removed_leader;
    bool is_won, has_failed;
    /* The first step is the loss of the old leader, its handover or the winning time-out, and the winner has
     * reported its win. */
    bool has_duration;
    /* The number of terms with a candidate, and whether all earlier ones are known to have had no winner. */
    int rounds;
    bool knows_earlier_rounds;
    /* The last term with a candidate or a winner. It is below `term` if only a pre-vote has asked for that
     * one, and 0 if the diagram has nothing but pre-votes. */
    uint64_t last_round;
    /* The members that the favourite counts on. */
    struct members members;
    /* The times of the first step and of the win. */
    int64_t begin_us, won_us;
};

/* Fills `election` with the steps that lead to the event `outcome`: a leader, a term without one, a candidate
 * or a pre-vote. An attempt has failed if nothing has happened since `settled_us`. The story must not change
 * until election_finish. */
void election_find(struct election *election, const struct hive_story *story,
                   const struct hive_event *outcome, int64_t settled_us);
void election_finish(struct election *election);

/* Returns the time before which all requests have had their answers by `now_us`, if they get any. `slow` is
 * the factor of slow motion, or 0. */
int64_t election_settled_us(int64_t now_us, int slow);

/* Merges steps and leaves out the least important ones, until there are at most `most`. */
void election_condense(struct election *election, int most);

/* Returns the number of steps that remain if the election is condensed as far as possible without losing the
 * cause, the requests, the answers or the result of any kind of round. */
int election_essential_steps(const struct election *election);

/* Gives `election->lanes` a row for each step. */
void election_draw(struct election *election);

/* Writes the end of the diagram's title to `text`, such as "of term 3: q1 won in 8.9 ms". It follows the word
 * "election" or, without a `last_round`, the word "pre-vote". */
void election_title(const struct election *election, char *text, size_t bytes);

/* Writes how many votes win to `text`, such as "2 votes win". The text is empty if that is unknown. */
void election_note(const struct election *election, char *text, size_t bytes);

/* Returns the queens that cannot reach a majority in this scene because of cut links. */
lanes_set election_cut_off(const struct election *election, const struct lanes_scene *scene);

bool election_is_answer(const struct election_step *step);

#endif
