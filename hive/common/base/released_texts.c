/* These texts were released, so they never change here. */
#include "base/released_texts.h"

#include <string.h>

#define OUTPUT_LOST "a part of its output is lost"
#define LEFT_BEHIND "exit code 0, but what it left in the background was stopped"

static const struct {
    const char *text;
    enum hive_reason reason;
    bool is_prefix;
} reasons[] = {
    {"started", HIVE_REASON_STARTED, false},
    {"new cluster", HIVE_REASON_NEW_CLUSTER, false},
    {"election timeout", HIVE_REASON_ELECTION_TIMEOUT, false},
    {"leader process ended", HIVE_REASON_LEADER_ENDED, false},
    {"won the pre-vote", HIVE_REASON_PRE_VOTE_WON, false},
    {"lost the pre-vote", HIVE_REASON_PRE_VOTE_LOST, false},
    {"won the election", HIVE_REASON_ELECTION_WON, false},
    {"lost the election", HIVE_REASON_ELECTION_LOST, false},
    {"no majority", HIVE_REASON_NO_MAJORITY, false},
    {"lost contact with the majority", HIVE_REASON_MAJORITY_LOST, false},
    {"following the leader of this term", HIVE_REASON_LEADER_FOUND, false},
    {"higher term seen", HIVE_REASON_HIGHER_TERM, false},
    {"much higher term seen", HIVE_REASON_MUCH_HIGHER_TERM, false},
    {"leadership transfer", HIVE_REASON_TRANSFER, false},
    {"leadership transferred", HIVE_REASON_TRANSFERRED, false},
    {"has no vote", HIVE_REASON_NO_VOTE, false},
    {"no leader yet", HIVE_REASON_NO_LEADER_YET, false},
    {"no contact with a quorum", HIVE_REASON_NO_QUORUM, false},
    {"there is a leader", HIVE_REASON_HAS_LEADER, false},
    {"its term is old", HIVE_REASON_OLD_TERM, false},
    {"it has voted already", HIVE_REASON_ALREADY_VOTED, false},
    {"its log is older", HIVE_REASON_OLDER_LOG, false},
    {"removed from the ", HIVE_REASON_REMOVED, true},
    {"disk stalled", HIVE_REASON_DISK_STALLED, true},
    {"waiting to be added to a group", HIVE_REASON_NOT_A_MEMBER, true},
    {"the log lacks entries", HIVE_REASON_ENTRIES_LOST, true},
    {"the leader sends entry", HIVE_REASON_ENTRIES_REFUSED, true},
    {"too many entries wait for the state machine program", HIVE_REASON_ENTRIES_REFUSED, true},
    {"stopped at entry", HIVE_REASON_HALTED, true},
};

static bool starts_with(const char *text, const char *start)
{
    return strncmp(text, start, strlen(start)) == 0;
}

bool hive_released_detail_has_lost_output(const char *detail)
{
    return strstr(detail, OUTPUT_LOST) != NULL;
}

bool hive_released_detail_fits_success(const char *detail)
{
    return !*detail || starts_with(detail, LEFT_BEHIND) || starts_with(detail, OUTPUT_LOST);
}

enum failure_cause hive_released_failure_cause(const char *detail)
{
    static const char *const beginnings[CAUSE_COUNT] = {
        [CAUSE_TIMEOUT] = "stopped after its timeout",
        [CAUSE_CHECK] = "stopped because its health check failed",
        [CAUSE_MEMORY] = "out of memory",
        [CAUSE_INPUT] = "stopped because no 'hive run --pipe'",
    };
    for (enum failure_cause cause = CAUSE_TIMEOUT; cause < CAUSE_COUNT; cause++)
        if (starts_with(detail, beginnings[cause]))
            return cause;
    return CAUSE_NONE;
}

/* Returns the last part of `detail` that begins with `start`, or NULL. Supervisors up to 1.8.3 do not mask
 * the output of a health check, which precedes their own records. */
static const char *find_part(const char *detail, const char *start)
{
    const char *found = starts_with(detail, start) ? detail : NULL;
    for (const char *at = strstr(detail, "; "); at; at = strstr(at + 2, "; "))
        if (starts_with(at + 2, start))
            found = at + 2;
    return found;
}

struct slow_stop hive_released_slow_stop(const char *detail)
{
    if (starts_with(detail, DETAIL_RESTARTED))
        return (struct slow_stop){0};
    const char *killed = find_part(detail, SLOW_STOP_KILLED);
    const char *text = killed ? killed : find_part(detail, SLOW_STOP_ENDED);
    return (struct slow_stop){
        .text = text, .is_kill = killed, .is_shortened = text && strstr(text, SLOW_STOP_SHORTENED)};
}

void hive_released_mask_records(char *output)
{
    static const char *const phrases[] = {SLOW_STOP_KILLED, SLOW_STOP_ENDED, OUTPUT_LOST};
    for (size_t i = 0; i < sizeof phrases / sizeof *phrases; i++)
        for (char *found; (found = strstr(output, phrases[i]));)
            *strchr(found, ' ') = '_';
}

enum hive_reason hive_released_reason(const char *text)
{
    for (size_t i = 0; *text && i < sizeof reasons / sizeof *reasons; i++)
        if (reasons[i].is_prefix ? starts_with(text, reasons[i].text) : strcmp(text, reasons[i].text) == 0)
            return reasons[i].reason;
    return HIVE_REASON_NONE;
}
