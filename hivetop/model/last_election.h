/* The election that the screen shows: an attempt that is under way, or the last one won. A write takes its
 * place if it was decided after the election, or if it is still open and has had a step since the election
 * began. A pre-vote does not displace the result of the user's last action. Pure. */
#ifndef MODEL_LAST_ELECTION_H
#define MODEL_LAST_ELECTION_H

#include "diagram/election.h"
#include "diagram/write.h"
#include "model/model.h"

struct last_election {
    /* The election, with the queens of its time. It has no steps if none is known. */
    struct election election;
    /* The write. At most one of the two diagrams has steps. */
    struct write_diagram write;
    /* If the queens report no events: the changes of role that were seen. */
    struct hive_story observed;
};

/* Finds the election or the write to show. The model must not change until last_election_finish. */
void last_election_init(struct last_election *last, const struct model *model);
void last_election_finish(struct last_election *last);

/* Writes the name that a queen has in the diagram and its sentences: short, and unlike the other names. */
void last_election_name(const struct model *model, const struct node *queen, char name[HIVE_NAME_BYTES]);

#endif
