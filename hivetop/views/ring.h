/* The picture of the cluster shows the queens in a ring, their links, and the messages in flight.
 * ring_content.c fills a struct ring with the present state, or with one step of an election or a write.
 * ring.c draws it, and ring_drones.c draws the drones below it. */
#ifndef VIEWS_RING_H
#define VIEWS_RING_H

#include "diagram/lanes.h"
#include "views/view.h"

#define RING_MESSAGES 256

struct ring_node {
    char name[HIVE_NAME_BYTES];
    const char *role;
    enum style style;
    /* The queen's term, or 0 if it is unknown. */
    uint64_t term;
    /* The votes that a candidate or leader has received, or 0 if they are unknown. */
    int votes;
    /* The name of the queen that this one has voted for, or NULL. */
    const char *voted_for;
    /* Whether the queen has the entry of the write that is shown, and whether it knows that the entry is
     * committed. */
    bool has_entry, has_commit;
    bool has_timer;
    int64_t timer_ms;
    double timer_share;
    bool is_selected, is_marked, is_down;
    /* The nodes to which this queen's links are cut, and the nodes that follow this queen. */
    lanes_set cuts, followers;
    uint32_t tag;
};

struct ring_message {
    int from, to;
    /* The part of the way that the message has travelled, from 0 to 1. */
    double part;
    const char *label;
    enum style style;
};

struct ring {
    struct ring_node nodes[LANES_MAX];
    int count;
    /* The number of voters, and of the votes that make a majority. Both are 0 if they are unknown. */
    int voters, needed;
    /* The nodes that do not count towards a majority, such as learners. */
    lanes_set without_vote;
    /* The text of the write that is shown, such as "x=1". It is the label of that write's messages. */
    const char *entry;
    struct ring_message messages[RING_MESSAGES];
    int message_count;
};

/* Fills a zeroed `ring` with the state of the queens in the model, and their messages in flight. */
void ring_of_present(struct ring *ring, const struct view *view);
/* Fills a zeroed `ring` with the state of the queens at the step of the election that the view shows. */
void ring_of_step(struct ring *ring, const struct view *view);
/* Fills a zeroed `ring` with the state of the queens at the step of the write that the view shows. */
void ring_of_write_step(struct ring *ring, const struct view *view);

/* Returns the largest group of connected queens. Queens are connected if working links join them, directly or
 * through running queens. Those that are down or paused count, too, so that a kill moves no queen to the
 * other side of the picture. */
lanes_set ring_largest_group(const struct ring *ring);

/* Returns the largest number of queens in `nodes` that are connected, and neither down nor paused. */
int ring_count_connected(const struct ring *ring, lanes_set nodes);

/* Returns true if the queens' timers and messages are known for the moment that is shown. */
bool ring_has_motion(const struct view *view);

/* Returns the time that a drawn message takes from sender to receiver, or 0 if messages are too fast to be
 * drawn. */
int64_t ring_travel_ms(const struct model *model);

/* Returns true if an area of this size has room to draw `count` queens with frames around them. */
bool ring_fits(int count, int columns, int rows);

void ring_draw(const struct ring *ring, struct cells *cells, struct area area);

/* Draws the frame of a node, around what is written there already. */
void ring_draw_frame(struct cells *cells, struct area box, enum style style, bool is_down);

/* Returns how many of a picture's rows the drones get. The number depends only on the members, so that the
 * queens keep their places. */
int ring_drone_rows(const struct model *model, int columns, int rows);

/* Draws the drones side by side, each with the programs that it runs. */
void ring_draw_drones(const struct view *view, struct cells *cells, struct area area);

#endif
