/* Keeps the selected node and the marked nodes, to which actions apply, and the selected event. This module
 * does no input or output. */
#ifndef UI_SELECTION_H
#define UI_SELECTION_H

#include "model/diagnosis.h"
#include "ui/lists.h"

#define UI_MARKS 16

/* Nodes are identified by their addresses. An empty address means no node. */
struct selection {
    /* The panel that gets the arrow keys. */
    enum ui_panel panel;
    /* The selected node. If this is empty, the first node is selected. */
    char node[HIVE_ADDRESS_BYTES];
    /* True if the leader is to be selected as soon as there is one. A key of the user cancels this. */
    bool awaits_leader;
    /* True if the selected queen has been the leader at some time since it was selected. */
    bool was_leader;
    /* The node that was selected last in each of the two panels of nodes. */
    char left[2][HIVE_ADDRESS_BYTES];
    /* The drone that was selected before a picture of the queens was opened. Selecting a node clears it. */
    char covered_drone[HIVE_ADDRESS_BYTES];
    /* The node that the diagnosis named when the user last pressed p. */
    char visited_cause[HIVE_ADDRESS_BYTES];
    /* The distance of a move to the first or last node, or 0. The next layout repeats the move, because the
     * order of the rows depends on the size of their panel, which in turn depends on the selection. */
    int repeated_move;
    /* The marked nodes, the oldest mark first. */
    char marked[UI_MARKS][HIVE_ADDRESS_BYTES];
    /* The serial of the selected event (0 for the newest), and whether the events had the focus in the last
     * frame. */
    uint64_t event_serial;
    bool had_event_cursor;
};

/* Returns the selected node, or the first shown node if the selected one is gone. Returns NULL if there are
 * no nodes. */
const struct node *ui_selected(const struct ui *ui, const struct model *model);
/* Selects the node, and gives the focus to its panel. Screens that do not show the node are closed, so that
 * no key changes a node that the user cannot see. */
void ui_select(struct ui *ui, const struct node *node);

/* Updates the selection before each frame: selects the leader if it is awaited, records the address of the
 * selected node, and unmarks nodes that were removed. */
void ui_settle_selection(struct ui *ui, const struct model *model, const struct summary *summary);

/* Arranges for the leader to be selected if the selection is still on a former leader, unless that queen's
 * details are open. Call this when a fault is repaired, since the next fault is most likely aimed at the
 * current leader. */
void ui_return_to_leader(struct ui *ui);

/* Gives the focus to the panel of the selected node. */
void ui_focus_nodes(struct ui *ui);

/* Moves the selection down by `rows`, or up if `rows` is negative, among the nodes or the events, whichever
 * have the focus. */
void ui_move(struct ui *ui, const struct model *model, int rows);

/* Fills `nodes` with the marked nodes, the oldest mark first, and returns their number. */
size_t ui_marked(const struct ui *ui, const struct model *model, const struct node *nodes[UI_MARKS]);
/* Fills `nodes` with the nodes that an action applies to, and returns their number. These are the marked
 * nodes or, if none is marked, the selected node. */
size_t ui_targets(const struct ui *ui, const struct model *model, const struct node *nodes[UI_MARKS]);

/* Marks the node, or unmarks it if it is marked. If UI_MARKS nodes are marked, the oldest mark is dropped. */
void ui_mark(struct ui *ui, const struct node *node);
bool ui_is_marked(const struct ui *ui, const struct node *node);

/* Returns what the key X would do. With two marked nodes, that is ACTION_CUT, or ACTION_HEAL if their link is
 * cut. Otherwise, it is ACTION_HEAL if any node has a network fault, and ACTION_NONE if none has. */
enum action_kind ui_link_action(const struct ui *ui, const struct model *model);

/* Returns the next node with a problem for the user to visit: first the node that `diagnosis` names, and then
 * the next such node below the selection, wrapping around. Returns NULL if there is no other such node. */
const struct node *ui_problem_ahead(const struct ui *ui, const struct model *model,
                                    const struct summary *summary, const struct diagnosis *diagnosis);

/* Returns the index of the selected event in `list`, which comes from ui_events, or 0 if it is not there. */
size_t ui_selected_event(const struct ui *ui, const struct event *const *list, size_t count);

/* Scrolls the list of events to the selected event before each frame. While the list has the focus, the
 * selection stays on its event. When the list loses the focus, it follows the newest event again. */
void ui_scroll_events(struct ui *ui, const struct model *model);

#endif
