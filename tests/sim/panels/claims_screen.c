/* The claims of the header and the questions, in a cluster whose last fault is long ago. These
 * sentences stand among other texts, so they are searched at the beginning of each word. */
#include <stdio.h>
#include <string.h>

#include "sim/panels/claims.h"

/* The running queen that leads the newest term, or 0. */
static int find_leader(void)
{
    int leader = 0;
    EACH_QUEEN(queen, truth_running()) {
        const struct truth_state *state = truth_at(queen, truth.now_us);
        if (state->role == RAFT_LEADER && (!leader || state->term > truth_at(leader, truth.now_us)->term))
            leader = queen;
    }
    return leader;
}

/* Returns the state of the queen whose configuration counts: the leader or, without one, any running queen if
 * they all agree. Returns NULL otherwise. */
static const struct truth_state *find_configuration(void)
{
    if (find_leader())
        return truth_at(find_leader(), truth.now_us);
    const struct truth_state *found = NULL;
    EACH_QUEEN(queen, truth.listed) {
        const struct truth_state *state = truth_at(queen, truth.now_us);
        while (!state->is_up && state > truth.queens[queen].states)
            state--;
        if (state->voters != truth_at(queen, truth.queens[queen].polled_us)->voters)
            return NULL; /* the queen has been silent since a change */
        if (found && (found->voters != state->voters || found->intact_voters != state->intact_voters))
            return NULL;
        found = state;
    }
    return found;
}

static uint64_t running_voters(void)
{
    return truth_running() & find_configuration()->intact_voters;
}

/* ---- the header ---- */

static bool is_count_of_queens(const struct claim *claim)
{
    int leader = find_leader(), reach = truth_largest_reach(running_voters(), 0);
    if (leader)
        reach = lanes_size(running_voters() & ~truth_at(leader, truth.now_us)->cuts);
    return (int)claim->numbers[0] == reach && (int)claim->numbers[1] == lanes_size(claim->voters);
}

static bool is_leader(const struct claim *claim)
{
    int leader = claim_queen(claim->names[0]);
    return leader == find_leader() && truth_at(leader, truth.now_us)->term == claim->numbers[0];
}

static bool has_no_leader(const struct claim *claim)
{
    (void)claim;
    return !find_leader();
}

/* A majority has the index on disk, and no queen that runs knows a higher one. */
static bool is_commit_index(const struct claim *claim)
{
    int holders = 0;
    EACH_QUEEN(queen, UINT64_MAX) {
        const struct truth_state *state = truth_at(queen, truth.now_us);
        holders += state->last_on_disk >= claim->numbers[0];
        if (truth_running() & TRUTH_BIT(queen) && state->commit > claim->numbers[0])
            return false;
    }
    return holders >=
           truth_majority(claim->voters) - lanes_size(claim->voters & ~find_configuration()->intact_voters);
}

/* True if a queen still reaches a majority, whichever `failures` of the running queens fail. */
static bool survives(const struct claim *claim, int failures)
{
    uint64_t running = running_voters();
    for (uint64_t failed = 0; failed <= running; failed++)
        if (!(failed & ~running) && lanes_size(failed) == failures &&
            truth_largest_reach(running & ~failed, 0) < truth_majority(claim->voters))
            return false;
    return true;
}

static bool survives_that_many(const struct claim *claim)
{
    return survives(claim, (int)claim->numbers[0]);
}

static bool survives_none(const struct claim *claim)
{
    return survives(claim, 0) && !survives(claim, 1);
}

static bool has_no_majority(const struct claim *claim)
{
    return !survives(claim, 0);
}

static bool are_all_up(const struct claim *claim)
{
    return !(claim->voters & ~truth_running());
}

/* ---- tips ---- */

static bool would_elect_another(const struct claim *claim)
{
    int leader = find_leader();
    return leader &&
           truth_largest_reach(running_voters() & ~TRUTH_BIT(leader), 0) >= truth_majority(claim->voters);
}

static bool has_cut_link(const struct claim *claim)
{
    EACH_QUEEN(queen, UINT64_MAX) {
        if (truth_at(queen, claim->time_us)->cuts)
            return true;
    }
    return false;
}

static bool has_queen_down(const struct claim *claim)
{
    EACH_QUEEN(queen, truth.listed) {
        if (!truth_at(queen, claim->time_us)->is_up)
            return true;
    }
    return false;
}

/* ---- questions ---- */

/* The most queens that one queen reaches after the action of the question. */
static int reach_after(const struct claim *claim)
{
    uint64_t self = TRUTH_BIT(claim->queen);
    return claim->key == 'K' ? truth_largest_reach(running_voters() & ~self, 0)
                             : truth_largest_reach(running_voters(), self);
}

static bool leaves_too_few(const struct claim *claim)
{
    return reach_after(claim) < truth_majority(claim->voters) &&
           (int)claim->numbers[0] < truth_majority(claim->voters) &&
           (int)claim->numbers[0] >= reach_after(claim) &&
           (int)claim->numbers[1] == lanes_size(claim->voters);
}

static bool leaves_no_majority(const struct claim *claim)
{
    return reach_after(claim) < truth_majority(claim->voters) &&
           (int)claim->numbers[0] == truth_majority(claim->voters) &&
           (int)claim->numbers[1] == lanes_size(claim->voters);
}

static bool is_replaceable_leader(const struct claim *claim)
{
    return claim->queen == find_leader() && would_elect_another(claim);
}

static bool is_leader_with_cut_links(const struct claim *claim)
{
    return claim->queen == find_leader() && has_cut_link(claim);
}

static const struct claim_rule screen_rules[] = {
    {"queens %/%*", is_count_of_queens},
    {"leader @, term %*", is_leader},
    {"no leader, term*", has_no_leader},
    {"commit %*", is_commit_index},
    {"the cluster survives % more failure*", survives_that_many},
    {"one (more |)failure stops all writes*", survives_none},
    {"NO WRITES*", has_no_majority},
    {"all queens are up*", are_all_up},
    {"press K to kill the leader, and watch the election*", would_elect_another},
    {"press X to heal the links*", has_cut_link},
    {"press R to restart the node*", has_queen_down},
    {0},
};

static const struct claim_rule question_rules[] = {
    {"No majority will be left: only % of % queens*", leaves_too_few},
    {"No majority will be left: no queen reaches % of %*", leaves_no_majority},
    {"It is the leader: the others will elect a new one*", is_replaceable_leader},
    {"It is the leader, and links between queens have faults*", is_leader_with_cut_links},
    {0},
};

void claims_check_screen(const char *screen, int key, int queen)
{
    struct claim claim = {.time_us = truth.now_us, .key = key, .queen = queen, .context = screen};
    if (!find_configuration())
        return;
    claim.voters = find_configuration()->voters;
    if (find_leader() && !(claim.voters & TRUTH_BIT(find_leader())))
        return; /* a leader without a vote is about to hand over, so the cluster is not at rest */
    for (const char *word = screen; *word; word += strcspn(word, " \n"), word += strspn(word, " \n")) {
        char line[128];
        snprintf(line, sizeof line, "%.*s", (int)strcspn(word, "\n"), word);
        claim.text = line;
        claims_judge(key ? question_rules : screen_rules, &claim);
    }
    claim.text = "no warning";
    if (key && survives(&claim, 0) && reach_after(&claim) < truth_majority(claim.voters))
        claims_count("a question warns of the loss of the majority", strstr(screen, "No majority"), &claim);
}
