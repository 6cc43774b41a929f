/* The claims about faults, and the lines that show which queens are down or paused. */
#include <stdlib.h>
#include <string.h>

#include "sim/panels/claims.h"

static const struct truth_state *before(const struct claim *claim)
{
    return truth_at(claim_queen(claim->names[0]), claim->time_us - 1);
}

static const struct truth_state *after(const struct claim *claim)
{
    return truth_at(claim_queen(claim->names[0]), claim->time_us);
}

/* True unless the sentence calls its queen the leader, and the queen was not. That a leader had stepped down
 * cannot be known if its events were lost with its process, or it is paused. */
static bool has_right_title(const struct claim *claim)
{
    if (!strstr(claim->text, ", the leader,") || before(claim)->role == RAFT_LEADER)
        return true;
    /* A fault from before a write has no time in its diagram, and describes the moment of the request. */
    int64_t sent_us = claim->value ? truth.writes[claim->value].sent_us : 0;
    if (claim->time_us <= sent_us && truth_at(claim_queen(claim->names[0]), sent_us)->role == RAFT_LEADER)
        return true;
    const struct truth_state *state = before(claim);
    while (state->is_up && state[-1].role != RAFT_LEADER)
        state--;
    return state->is_up && !claim_is_reported(claim, claim_queen(claim->names[0]), state->time_us);
}

static bool has_ended(const struct claim *claim)
{
    return has_right_title(claim) && before(claim)->is_up &&
           (!after(claim)->is_up || after(claim)->is_stopping);
}

/* The removal is in the log of some queen. */
static bool has_ended_after_removal(const struct claim *claim)
{
    EACH_QUEEN(queen, UINT64_MAX)
        for (const struct truth_state *state = truth_at(queen, claim->time_us); state->is_up; state--)
            if (state->members && !(state->members & claim->names[0]) && state[-1].members & claim->names[0])
                return has_ended(claim);
    return false;
}

static bool is_paused(const struct claim *claim)
{
    return has_right_title(claim) && !before(claim)->is_paused && after(claim)->is_paused;
}

static bool is_back(const struct claim *claim)
{
    return (!before(claim)->is_up || before(claim)->is_paused) && after(claim)->is_up &&
           !after(claim)->is_paused;
}

static bool is_cut_off(const struct claim *claim)
{
    EACH_QUEEN(queen, claim->names[0]) {
        if (lanes_size(claim->voters & ~truth_at(queen, claim->time_us)->cuts) >=
            truth_majority(claim->voters))
            return false;
    }
    return has_right_title(claim);
}

static bool has_cut_links(const struct claim *claim)
{
    EACH_QUEEN(queen, claim->names[0]) {
        if (!truth_at(queen, claim->time_us)->cuts)
            return false;
    }
    return true;
}

static bool has_delayed_links(const struct claim *claim)
{
    EACH_QUEEN(queen, claim->names[0]) {
        if (!truth_at(queen, claim->time_us)->delays)
            return false;
    }
    return true;
}

static bool has_lossy_links(const struct claim *claim)
{
    EACH_QUEEN(queen, claim->names[0]) {
        if (!truth_at(queen, claim->time_us)->losses)
            return false;
    }
    return true;
}

/* The removal of a queen heals only the links to that queen. */
static bool is_healed(const struct claim *claim)
{
    EACH_QUEEN(queen, claim->actors) {
        uint64_t cuts = truth_at(queen, claim->time_us)->cuts;
        if (cuts && cuts == truth_at(queen, claim->time_us - 1)->cuts)
            return false;
    }
    return true;
}

static bool steps_down(const struct claim *claim)
{
    return before(claim)->role == RAFT_LEADER && after(claim)->role != RAFT_LEADER;
}

static const struct claim_rule fault_rules[] = {
    {"@(, the leader,|) (is killed|is stopped|goes down)", has_ended},
    {"@(, the leader,|) was removed, and stops", has_ended_after_removal},
    {"@(, the leader,|) is paused", is_paused},
    {"@ is (resumed|started)", is_back},
    {"@(, the leader,|) (is|are) cut off", is_cut_off},
    {"links of @ are cut", has_cut_links},
    {"links of @ are delayed", has_delayed_links},
    {"links of @ lose packets", has_lossy_links},
    {"links are healed", is_healed},
    {"@ (has no majority and |)steps down", steps_down},
    {0},
};

uint64_t claim_queens_of(const struct claim *claim, lanes_set lanes)
{
    uint64_t queens = 0, queen;
    for (int lane = 0; lane < claim->diagram->count; lane++)
        if (lanes & LANES_BIT(lane) && claims_read_queen(claim->diagram->names[lane], &queen))
            queens |= queen;
    return queens;
}

void claims_check_lanes(const struct claim *claim, struct members members, uint64_t others, bool is_reported)
{
    uint64_t voters = claim->voters;
    uint64_t drawn = claim_queens_of(claim, UINT64_MAX);
    if (!members.count) /* then a lane only claims that its queen has existed */
        EACH_QUEEN(queen, drawn)
            if (truth_has_run(queen, claim->time_us))
                others |= TRUTH_BIT(queen);
    claims_count("each lane is a queen of that time", !(drawn & ~(voters | others)), claim);
    /* Without the report of the candidate or the leader, voters may be unknown, but then the diagram says
     * so. */
    int missing = lanes_size(voters & ~drawn);
    if (members.voters)
        claims_count("the voters are those of that time", claim_queens_of(claim, members.voters) == voters,
                     claim);
    else if (members.count)
        claims_count("voters without a lane are counted",
                     members.count == lanes_size(voters) && claim->diagram->unnamed <= missing, claim);
    if (is_reported && truth.release == TRUTH_CURRENT)
        claims_count("each voter has a lane", !missing, claim);
}

bool claim_is_reported(const struct claim *claim, int queen, int64_t time_us)
{
    int64_t until_us = claim->is_of_launcher ? truth.now_us : time_us + TRUTH_POLL_US;
    const struct truth_state *last = truth_at(queen, until_us);
    for (const struct truth_state *state = truth_at(queen, time_us); state <= last; state++)
        if (!state->is_up || state->is_paused || state->is_stopping)
            return false;
    return true;
}

bool claim_has_duration(const struct claim *claim, int64_t duration_us)
{
    char *unit;
    double shown = strtod(strstr(claim->text, " in ") + 4, &unit);
    double shown_us = shown * (strncmp(unit, " ms", 3) == 0 ? 1e3 : 1e6);
    double late_us = shown_us - (double)duration_us, rounding_us = 100 + shown_us / 50;
    return late_us > -rounding_us && late_us < CLAIM_TURN_US + rounding_us;
}

static bool is_right_line(enum lanes_line line, const struct truth_state *state)
{
    bool is_yet_to_join = line == LANES_LINE_NO_VOTE && !state->is_up; /* a later leader, in a write */
    if (state->is_stopping || is_yet_to_join)
        return true;
    if (!state->is_up || state->is_paused)
        return line == (state->is_up ? LANES_LINE_PAUSED : LANES_LINE_DOWN);
    return line != LANES_LINE_DOWN && line != LANES_LINE_PAUSED;
}

/* Lasting faults can end several queens in one moment, whose rows then follow each other. */
static bool is_crash(int queen, int64_t time_us)
{
    return truth_at(queen, time_us - 1)->is_up && !truth_at(queen, time_us)->is_up;
}

void claims_check_row(const struct claim_rule *rules, struct claim *claim, int64_t scene_us)
{
    bool has_right_lines = true;
    claim->text = claim->row->text;
    claim->receivers = claim_queens_of(claim, claim->row->receivers);
    if (!claims_judge(rules, claim) && !claims_judge(fault_rules, claim))
        claims_count("the sentence has a judge", false, claim);
    for (int lane = 0; lane < claim->diagram->count; lane++) {
        enum lanes_line line = claim->row->lines[lane];
        bool is_address = strchr(claim->diagram->names[lane], ':');
        EACH_QUEEN(queen, claim_queens_of(claim, LANES_BIT(lane))) {
            if (line == LANES_LINE_UNKNOWN) /* only a former member may be left open */
                has_right_lines &= is_address || !(truth.listed & TRUTH_BIT(queen));
            else if (!strstr(claim->text, "goes down") || claim->actors & TRUTH_BIT(queen) ||
                     !is_crash(queen, scene_us))
                has_right_lines &= is_right_line(line, truth_at(queen, scene_us));
        }
    }
    claims_count("the lines of queens that are down or paused", has_right_lines, claim);
    if (claim->row->needed)
        claims_count("the size of a majority", claim->row->needed == truth_majority(claim->voters), claim);
}
