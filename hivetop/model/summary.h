/* The cluster as a whole: its leader, whether there is a majority, and how far behind each queen is. Pure. */
#ifndef MODEL_SUMMARY_H
#define MODEL_SUMMARY_H

#include "hive/buffer.h"
#include "model/model.h"

/* The links with a delay or a loss, as the nodes that are up report them. */
struct slow_links {
    bool has_delay, has_loss;
    /* The nodes that are an end of all of them: two if it is a single link. The others are NULL. */
    const struct node *ends[2];
};

struct summary {
    /* Of the newest term, and answering. NULL: there is none, or its majority has begun a later election. */
    const struct node *leader;
    /* The leader's term; without a leader, the newest that was reported. */
    uint64_t term;
    /* No queen answers: term and commit are the last known values. */
    bool is_old;
    uint64_t commit;
    /* Voters that are in contact with the leader (if none, with the queen that reaches the most); and all
     * voters. */
    int queens_up, queens;
    /* Voters for which there is no evidence, neither that they work nor that they do not. */
    int queens_unseen;
    /* Nodes that cannot be seen from here may have a leader and a majority. */
    bool may_work_unseen;
    /* Unless the members were observed, `queens`, `needed` and `spare` are only about the nodes that are
     * known. */
    struct fact members, alarms;
    /* The nodes whose answers have them; or NULL. */
    const struct node *lister, *alarmer;
    /* There is no leader, and cut links keep voters that answer us out of `queens_up`. */
    bool is_divided;
    /* For a majority. */
    int needed;
    /* How many more voters may fail; negative if the majority is lost. It is 0, too, if links between the
     * remaining voters are cut, lossy or too slow for elections, since nothing can be promised then. */
    int spare;
    /* `drones_up`: they answer or the leader reaches them, their link to it is not cut, and it has not given
     * them up. */
    int drones_up, drones;
    /* They do not answer us, but the leader has not given them up. */
    int drones_unseen;
    /* See summary_is_up_elsewhere. */
    bool has_drones_elsewhere;
    /* The leader's list of drones has one that is lost. */
    bool has_lost_drones;
    /* Drones that are not healthy for the leader, or get no more tasks. */
    int doubted;
    int64_t running;
    struct slow_links slow_links;
};

void summary_of(const struct model *model, struct summary *summary);

/* Returns the leader of the model's summary, or NULL if there is none. */
const struct node *summary_leader(const struct model *model);

/* "2/3"; with "?" for what is not known. */
void summary_count(const struct summary *summary, char *text, size_t bytes);

/* The queen has answered when it could know the leader, and has another one, or looks for one. */
bool summary_is_elsewhere(const struct model *model, const struct node *leader, const struct node *node);

/* Returns true if the queen is a candidate in a term that the leader is about to learn of. */
bool summary_is_challenger(const struct summary *summary, const struct node *node);

/* The drone answers the leader, but not us. That is no fault: clients need drones only for output and
 * data. */
bool summary_is_up_elsewhere(const struct model *model, const struct summary *summary,
                             const struct node *node);

/* A warning that all nodes report, and that stops all writes. */
bool summary_is_alarm(const struct hive_warning *warning);

/* The role of a queen in its last answer: "follower", "pre-vote", "CANDIDATE", "LEADER", "learner" or
 * "removed". Empty: unknown. */
const char *summary_role(const struct node *node);

/* The state of the node in a word, as its row shows it: "LEADER", "busy", "DOWN". */
const char *summary_state(const struct summary *summary, const struct node *node);

/* What the leader reports on this queen or drone, or NULL. */
const struct hive_peer_health *summary_peer(const struct summary *summary, const char *address);
const struct hive_drone_health *summary_drone(const struct summary *summary, const char *address);

/* How full the drone is, from 0 to 1: by tasks, by reserved CPUs or by reserved memory, whichever is most. */
double summary_load(const struct summary *summary, const struct node *node);

/* Entries of the leader that the queen lacks; negative if unknown. `*is_stale`: computed from an old
 * answer. */
int64_t summary_lag(const struct summary *summary, const struct node *node, bool *is_stale);

/* The entries that the queen really lacks: those of the last second may be on their way to a follower that
 * keeps up. */
int64_t summary_behind(const struct model *model, const struct summary *summary, const struct node *node);

/* The link is cut, in one direction at least. */
bool quorum_is_cut(const struct node *one, const struct node *other);

/* Returns true if the queen counts towards a majority while it runs: it is no learner, and was not removed or
 * wiped. */
bool summary_is_voter(const struct summary *summary, const struct node *node);

/* A voter reaches a majority, itself included. */
bool quorum_exists(const struct model *model, const struct summary *summary);

/* Returns true if enough voters run, but none reaches a majority over links on which elections are sure to
 * work. */
bool quorum_lacks_links(const struct model *model, const struct summary *summary);

/* Returns the number of voters that will still work after the action, even if their links are cut. */
int quorum_count_left(const struct model *model, const struct summary *summary, const struct action *action);

/* A queen reaches a majority now, and none would after the action. */
bool quorum_is_lost_by(const struct model *model, const struct action *action);

/* Appends the whole cluster as one JSON object, for scripts: `hivetop --json`. */
void summary_json(const struct model *model, struct hive_buffer *out);

#endif
