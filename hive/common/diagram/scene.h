/* What the diagrams of an election and of a write share: the effect of faults on the lanes, and the way from
 * a step to a row. Pure. */
#ifndef DIAGRAM_SCENE_H
#define DIAGRAM_SCENE_H

#include "diagram/lanes.h"
#include "hive/events.h"

/* The processes and links at one moment. */
struct lanes_scene {
    lanes_set down, paused, leaders;
    lanes_set cuts[LANES_MAX];
};

/* The lane with that name, or 0; and those in a list of names, as for story_has_name. */
lanes_set scene_lane(const struct lanes *lanes, const char *name);
lanes_set scene_lanes(const struct lanes *lanes, const char *names);

/* Or the end of one. */
bool scene_is_fault(const struct hive_event *event);

/* Of links: the smaller side. */
lanes_set scene_victims(const struct lanes *lanes, const struct hive_event *event);

/* Events that are no faults change nothing. */
void scene_apply(const struct lanes *lanes, const struct hive_event *event, struct lanes_scene *scene);

/* The queens that cut links keep from a majority. */
lanes_set scene_cut_off(const struct lanes_scene *scene, int queens, int needed);

/* Those that a message of that lane does not reach. */
lanes_set scene_out_of_reach(const struct lanes_scene *scene, int from);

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

/* Appends a row with the sentences, and the sign on the lanes of the actors. Valid until the next call. */
struct lanes_row *scene_add_row(struct lanes *lanes, int64_t time_us, const struct scene_wording *wording,
                                lanes_set actors, const struct scene_field *fields);

/* A message gets an arrowhead if it has `reached` a lane, and a dotted line to those that stay `silent`. */
void scene_draw_arrows(struct lanes_row *row, lanes_set actors, lanes_set reached, lanes_set silent);
void scene_draw_lines(struct lanes_row *row, const struct lanes_scene *scene, lanes_set cut_off);

#endif
