/* The claims of a screen, and whether they are true. A claim is a sentence as the user reads it: a table has
 * a pattern for each sentence, and a judge that compares its names and numbers with the truth. A sentence of
 * a diagram that no pattern matches counts as false, so a new sentence needs a judge. */
#ifndef SIM_PANELS_CLAIMS_H
#define SIM_PANELS_CLAIMS_H

#include "diagram/election.h"
#include "diagram/write.h"
#include "sim/panels/truth.h"

/* A queen reports what it has done at the end of the turn of its loop, which the simulator may delay. */
#define CLAIM_TURN_US 1000

/* A sentence, and where it stands. */
struct claim {
    const char *text;
    /* What the pattern has matched, in the order of the sentence. */
    uint64_t names[3], numbers[3];
    /* The moment that it is about. */
    int64_t time_us;
    /* In a diagram: its row, the queens that have a sign in it, and those to which its arrows point. */
    const struct lanes_row *row;
    uint64_t actors, receivers;
    /* The true voters of the candidate or the leader that the row is about. */
    uint64_t voters;
    /* The term of the row of an election, or the value of a write. */
    uint64_t term, value;
    /* It is shown by `launcher why`, and not by hivetop. */
    bool is_of_launcher;
    /* The key that has opened a question, and the queen that was selected. */
    int key, queen;
    /* Printed with a false claim. */
    const struct lanes *diagram;
    const char *context;
};

/* In a pattern, @ matches one or more queens, % a number, * the rest of the text, and (one|other) one of
 * these texts. A table ends with a zeroed row. */
struct claim_rule {
    const char *pattern;
    bool (*is_true)(const struct claim *claim);
};

/* Judges the claim by the first rule that matches its whole text. False: none does. */
bool claims_judge(const struct claim_rule *rules, struct claim *claim);

/* Counts a verdict for the report, under this name, and prints the first false ones. */
void claims_count(const char *name, bool is_true, const struct claim *claim);

/* Prints how often each claim was checked, and how often it was false. Returns true if none was. */
bool claims_report(void);

/* Reads the name of a queen, or the address of one whose name is forgotten. Returns the rest of the text, or
 * NULL. */
const char *claims_read_queen(const char *text, uint64_t *queen);

/* The queen of a set that has one. */
static inline int claim_queen(uint64_t set)
{
    return lanes_first(set) + 1;
}

/* ---- claims_scene.c: what both kinds of diagram have ---- */

/* Returns the queens that these lanes of the claim's diagram stand for. */
uint64_t claim_queens_of(const struct claim *claim, lanes_set lanes);

/* Judges the lanes and the `members` of the claim's diagram. Beside the voters, the queens in `others` may
 * have a lane, because they took part. With `is_reported`, the diagram has the events of the candidate or the
 * leader. */
void claims_check_lanes(const struct claim *claim, struct members members, uint64_t others, bool is_reported);

/* True if the program that makes the claim has certainly got what the queen did at that time: the queen has
 * run until the next poll of hivetop, or until `launcher why` asked it. */
bool claim_is_reported(const struct claim *claim, int queen, int64_t time_us);

/* True if the duration after " in " in the sentence is this one, except for rounding. */
bool claim_has_duration(const struct claim *claim, int64_t duration_us);

/* Judges the sentence of the row by `rules` or as a fault, and its lines as of `scene_us`. */
void claims_check_row(const struct claim_rule *rules, struct claim *claim, int64_t scene_us);

/* ---- claims_write.c ---- */

void claims_check_write(const struct write_diagram *write);

/* Judges a line of the list of events, if it is about logs or about a new leader. */
void claims_check_event(const char *text, int64_t time_us);

/* ---- claims_election.c ---- */

/* With `is_whole`, no step was left out for lack of room. */
void claims_check_election(const struct election *election, bool is_of_launcher, bool is_whole);

/* True if the old leader was stopped, killed or paused before the winner of the term became a candidate. */
bool claim_is_stopped_in_time(int old, raft_term term);

/* Two diagrams of one election must not have different durations in their titles. */
void claims_compare_durations(const struct election *one, const struct election *other);

/* Two stops of the key { must not be at the same election. */
void claims_compare_stops(int64_t earlier_ms, int64_t later_ms);

/* Judges the sentences of `launcher events`, and the conclusion of `launcher why` about each pre-vote. */
void claims_check_story(const struct hive_story *story, int64_t settled_us);

/* ---- claims_time.c ---- */

/* Judge whether the time of the claim's row is much too late for one of the queens that it names. */
void claims_check_write_time(const struct claim *claim, enum write_step_kind kind);
void claims_check_election_time(const struct claim *claim, enum election_step_kind kind);

/* Judges whether the diagram of a committed write has the copy of its slowest queen. */
void claims_check_slowest_copy(const struct claim *claim, const struct write_diagram *write);

/* ---- claims_screen.c ---- */

/* Judges the header and the question that `key` has opened for the queen; 0: none is open. */
void claims_check_screen(const char *screen, int key, int queen);

#endif
