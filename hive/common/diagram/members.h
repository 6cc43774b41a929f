/* Finds the voters that a cluster had at the time of an election or a write, which need not be the queens
 * that it has now. A candidate or a leader reports its voters by name. If that report is missing, because the
 * queen runs an older release or its events were lost, the present queens stand in only if nothing in the
 * story points to a change of members. Otherwise, what is not known stays unknown. Pure. */
#ifndef DIAGRAM_MEMBERS_H
#define DIAGRAM_MEMBERS_H

#include "diagram/lanes.h"
#include "hive/events.h"

struct members {
    /* The number of voters, or 0 if it is unknown. */
    int count;
    /* The lanes of the voters, or 0 if not all voters are known by name. */
    lanes_set voters;
};

/* Where members are looked up. */
struct members_source {
    const struct hive_story *story;
    /* The queens that the cluster has now. */
    struct lanes present;
    /* The present queens may not be the voters: the story has a sign that one was added, removed or wiped. */
    bool has_changed;
};

/* Takes the present queens from `lanes`, which is empty afterwards. */
void members_source_init(struct members_source *source, const struct hive_story *story, struct lanes *lanes);

/* Returns the members at the time of `event`, and adds a lane for each voter that is known. A pre-vote, a
 * candidacy and an appended entry report the voters of their queen; any other event only gives the time. If
 * not even the number of voters is known, the present queens that may have existed then get a lane. */
struct members members_find(const struct members_source *source, const struct hive_event *event,
                            struct lanes *lanes);

/* Returns true if the first event about the queen is its start, after `time_us`. */
bool members_has_come_after(const struct hive_story *story, const char *name, int64_t time_us);

/* Returns the size of a majority, or 0 if it is unknown. */
int members_needed(struct members members);

/* Returns true unless the lane is known to have had no vote. */
bool members_may_vote(struct members members, int lane);

/* Records in `lanes` which of them have no vote, which are unobserved, and how many voters have no lane. */
void members_mark_lanes(const struct members_source *source, struct members members, struct lanes *lanes);

#endif
