/* What really happened in a simulated cluster: the state and the disk of each queen at each moment, every
 * message, and the fate of each write of the user. It is taken from the simulator, and never from the events
 * that queens report. Queens are numbered from 1, and bit 0 of a set stands for q1. Times
 * are Unix times in microseconds. */
#ifndef SIM_PANELS_TRUTH_H
#define SIM_PANELS_TRUTH_H

#include "raft/raft.h"

#define TRUTH_QUEENS     9
#define TRUTH_WRITES     64 /* their values begin at 1 */
#define TRUTH_TIME_OUTS  64 /* of one queen */
#define TRUTH_EPOCH_US   INT64_C(1790000000000000)
#define TRUTH_POLL_US    500000 /* the longest time between two polls */
#define TRUTH_NEVER      INT64_MAX
#define TRUTH_BIT(queen) (UINT64_C(1) << ((queen)-1))

/* A queen, from `time_us` until its next state. */
struct truth_state {
    int64_t time_us;
    bool is_up, is_paused, is_stopping;
    enum raft_role role;
    raft_term term;
    int vote, leader;
    raft_index last, commit, last_on_disk;
    /* A bit for each write whose entry it has. */
    uint64_t in_log, on_disk;
    /* The queens to which its links are cut, cut in only one direction, and delayed. */
    uint64_t cuts, losses, delays;
    /* The voters of its newest configuration, and those of them whose disks have not been wiped since. */
    uint64_t voters, intact_voters;
    /* All members of that configuration. */
    uint64_t members;
    /* Of a leader, by the number of the peer. */
    raft_index next[TRUTH_QUEENS + 1], match[TRUTH_QUEENS + 1];
};

/* A message that was sent, or has arrived. */
struct truth_message {
    int64_t time_us;
    bool has_arrived;
    /* Its pointers are not valid. */
    struct raft_message content;
};

struct truth_write {
    int64_t sent_us;
    /* Of its entry; 0: it has none. */
    raft_index index;
    raft_term term;
    int author;
    int64_t appended_us;
    /* The author's voters and members when it appended the entry. A change can follow in the same moment. */
    uint64_t voters, members;
    /* When its entry was first committed, or another one at its index. */
    int64_t committed_us, overruled_us;
    bool is_acknowledged;
};

/* A queen has asked for votes or pre-votes in a term, and had these voters then. */
struct truth_request {
    int64_t time_us;
    raft_term term;
    uint64_t voters;
};

struct truth_queen {
    struct truth_state *states;
    size_t count, capacity;
    struct truth_request *requests;
    size_t request_count, request_capacity;
    /* The terms that it has begun because the user timed it out. */
    raft_term time_outs[TRUTH_TIME_OUTS];
    size_t time_out_count;
    /* When the dashboard last got its events. */
    int64_t polled_us;
};

struct truth_link {
    struct truth_message *messages;
    size_t count, capacity;
};

/* The release whose events the queens and the launcher report. */
enum truth_release { TRUTH_CURRENT, TRUTH_1_5, TRUTH_1_4 };

struct truth {
    uint64_t seed;
    /* The queens that the launcher lists now, and how the cluster reports what happens. */
    uint64_t listed;
    enum truth_release release;
    int64_t now_us, election_timeout_us;
    /* The time that slow motion adds to each message now. */
    int64_t slow_motion_us;
    /* When the user last did something, and whether that was a write or a time-out. */
    int64_t action_us;
    bool has_asked_for_diagram;
    struct truth_queen queens[TRUTH_QUEENS + 1];
    /* By sender and receiver. */
    struct truth_link links[TRUTH_QUEENS + 1][TRUTH_QUEENS + 1];
    struct truth_write writes[TRUTH_WRITES];
};

extern struct truth truth;

/* Loops over the queens of a set, the states of a queen, and the messages from one queen to another. */
#define EACH_QUEEN(queen, set)                                                                               \
    for (int queen = 1; queen <= TRUTH_QUEENS; queen++)                                                      \
        if ((set)&TRUTH_BIT(queen))
#define EACH_STATE(state, queen)                                                                             \
    for (const struct truth_state *state = truth.queens[queen].states;                                       \
         state < truth.queens[queen].states + truth.queens[queen].count; state++)
#define EACH_MESSAGE(message, from, to)                                                                      \
    for (size_t at_ = 0; at_ < truth.links[from][to].count; at_++)                                           \
        for (const struct truth_message *message = &truth.links[from][to].messages[at_]; message;            \
             message = NULL)

struct world;

/* Records what happens in the world from now on, until truth_finish. */
void truth_begin(struct world *world, enum truth_release release);
void truth_finish(void);

/* Records the states of all queens, after a change from outside such as a fault. */
void truth_record(struct world *world);

/* The state of the queen after everything that happened at this time. */
const struct truth_state *truth_at(int queen, int64_t time_us);

/* The winner of the term, or 0. Stores the time of the win in `*won_us`, or TRUTH_NEVER. */
int truth_winner(raft_term term, int64_t *won_us);

/* The queens that have voted for the candidate in the term until this time, including the candidate. */
uint64_t truth_voters(int candidate, raft_term term, int64_t time_us);

/* The queens that were candidates in the term. */
uint64_t truth_candidates(raft_term term);

/* True if the queen has been up at some moment until this time. */
bool truth_has_run(int queen, int64_t time_us);

/* The size of a majority of these voters. */
int truth_majority(uint64_t voters);

/* The queens that run, and are not paused. */
uint64_t truth_running(void);

/* The largest number of these queens that one of them reaches, including itself, if the links between `side`
 * and the other queens are cut in addition to those that are cut now. */
int truth_largest_reach(uint64_t queens, uint64_t side);

#endif
