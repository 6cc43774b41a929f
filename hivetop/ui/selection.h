/* The selected and the marked nodes, to which actions apply, and the selected event. Pure. */
#ifndef UI_SELECTION_H
#define UI_SELECTION_H

#include "model/diagnosis.h"
#include "ui/lists.h"

#define UI_MARKS 16

/* Nodes are given by their addresses; empty: none. */
struct selection {
    /* The panel that gets the arrow keys. */
    enum ui_panel panel;
    /* Empty: the first one. */
    char node[HIVE_ADDRESS_BYTES];
    /* The leader is selected as soon as there is one, unless the user has pressed a key before. */
    bool awaits_leader;
    /* The queen was the leader while it was selected. */
    bool was_leader;
    /* The last selection in each panel of nodes. */
    char left[2][HIVE_ADDRESS_BYTES];
    /* The drone that was selected before a picture was opened, until a queen is chosen. */
    char covered_drone[HIVE_ADDRESS_BYTES];
    /* The diagnosed node at the last press of p. */
    char visited_cause[HIVE_ADDRESS_BYTES];
    /* The distance of a move to the first or last node, or 0. The next layout repeats it, as the order of the
     * rows depends on the size of their panel, and that on the selection. */
    int repeated_move;
    /* The oldest mark first. */
    char marked[UI_MARKS][HIVE_ADDRESS_BYTES];
    /* The selected event (0: the newest), and whether the events had the focus in the last frame. */
    uint64_t event_serial;
    bool had_event_cursor;
};

/* The selected node, or NULL if there are no nodes. */
const struct node *ui_selected(const struct ui *ui, const struct model *model);
/* Closes the screens without that node, so that no key changes a node that is not on the screen. */
void ui_select(struct ui *ui, const struct node *node);

/* Before each frame: the selection stays on its node, and removed nodes lose their marks. */
void ui_settle_selection(struct ui *ui, const struct model *model, const struct summary *summary);

/* Call when a fault is repaired. If the selection has stayed on a former leader, it goes to the present one,
 * at which the next fault is most likely aimed; unless the details of that queen are open. */
void ui_return_to_leader(struct ui *ui);

/* Gives the focus to the panel of the selected node. */
void ui_focus_nodes(struct ui *ui);

/* Moves the selection in the panel that has the focus. */
void ui_move(struct ui *ui, const struct model *model, int rows);

/* The marked nodes, the oldest mark first. Returns their number. */
size_t ui_marked(const struct ui *ui, const struct model *model, const struct node *nodes[UI_MARKS]);
/* The nodes that an action applies to: the marked ones, or else the selected one. */
size_t ui_targets(const struct ui *ui, const struct model *model, const struct node *nodes[UI_MARKS]);

/* Marks the node, or removes its mark. A third mark replaces the oldest. */
void ui_mark(struct ui *ui, const struct node *node);
bool ui_is_marked(const struct ui *ui, const struct node *node);

/* X would cut the link between the marked nodes (ACTION_CUT), heal links (ACTION_HEAL), or do nothing. */
enum action_kind ui_link_action(const struct ui *ui, const struct model *model);

/* The node that `diagnosis` is about; once that was visited, the next one that is not well. NULL: none. */
const struct node *ui_problem_ahead(const struct ui *ui, const struct model *model,
                                    const struct summary *summary, const struct diagnosis *diagnosis);

/* The index of the selected event in the list of ui_events. */
size_t ui_selected_event(const struct ui *ui, const struct event *const *list, size_t count);

/* Before each frame. A cursor stays on its event; when it leaves the list, that follows the newest again. */
void ui_scroll_events(struct ui *ui, const struct model *model);

#endif
