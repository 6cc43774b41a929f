/* What the diagrams of an election and of a write share: the effect of faults on the lanes, and the way from
 * a step to a row. Pure. */
#ifndef DIAGRAM_SCENE_H
#define DIAGRAM_SCENE_H

#include "diagram/members.h"
#include "reports/replication_events.h"

/* The processes and links at one moment. */
struct lanes_scene {
    lanes_set down, paused, leaders;
    lanes_set cuts[LANES_MAX];
};

/* Returns the set that holds only the lane with this name, or 0 if there is no such lane. */
lanes_set scene_lane(const struct lanes *lanes, const char *name);
/* Returns the lanes of the nodes in `names`, a list such as "q1, q2". An empty list stands for all nodes. */
lanes_set scene_lanes(const struct lanes *lanes, const char *names);

/* Returns the lanes that an event is about: its node or, for an event about links, the smaller side. For a
 * single link, these are both ends. */
lanes_set scene_victims(const struct lanes *lanes, const struct hive_event *event);

/* Updates the scene for a fault or its end. Other events change nothing. */
void scene_apply(const struct lanes *lanes, const struct hive_event *event, struct lanes_scene *scene);

/* Returns the queens that cannot reach a majority of the members because of cut links. That is known only if
 * the voters are. */
lanes_set scene_cut_off(const struct lanes_scene *scene, struct members members);

/* Returns the lanes that a message from the lane `from` does not reach, as they are down, paused or cut
 * off. */
lanes_set scene_out_of_reach(const struct lanes_scene *scene, int from);

/* Returns true if two moments of a diagram that begins at `begin_us` are so close that one row, which has one
 * time, may stand for both. */
bool scene_is_close(int64_t begin_us, int64_t earlier_us, int64_t later_us);

/* How a step is drawn and described; `brief` is for narrow screens. In both sentences, {queen} stands for the
 * names of the actors, [singular|plural] follows their number, and any other name in braces is a field. */
struct scene_wording {
    enum lanes_sign sign;
    enum lanes_tone tone;
    const char *text, *brief;
};

/* What a name such as "{term}" stands for in a sentence: the text or, without one, the number. A zeroed field
 * ends a list. */
struct scene_field {
    const char *name;
    const char *text;
    uint64_t number;
};

/* Returns the wording of a fault. Its sentence needs the field {role}: ", the leader," or nothing. */
const struct scene_wording *scene_fault_wording(const struct hive_event *fault, lanes_set victims,
                                                lanes_set cut_off);

/* Appends a row with the sentences of `wording`, filled in from `fields`, and with its sign on the lanes of
 * the actors. Returns the row, which is valid until the next call. */
struct lanes_row *scene_add_row(struct lanes *lanes, int64_t time_us, const struct scene_wording *wording,
                                lanes_set actors, const struct scene_field *fields);

/* Gives a row arrows from the `actors` to the lanes that a message has `reached`, and dotted lines to the
 * lanes that stay `silent`. */
void scene_draw_arrows(struct lanes_row *row, lanes_set actors, lanes_set reached, lanes_set silent);
/* Sets the line of each lane in a row to show whether its node is down, paused, cut off, the leader or
 * without a vote. */
void scene_draw_lines(const struct lanes *lanes, struct lanes_row *row, const struct lanes_scene *scene,
                      lanes_set cut_off);

#endif
