/* The questions before an action on the cluster, and the answers that count as yes. Pure. */
#ifndef UI_DIALOG_H
#define UI_DIALOG_H

#include <stdbool.h>

#include "ui/ui.h"

/* The action is possible on that node; otherwise the status line says why not. */
bool dialog_is_possible(struct ui *ui, const struct model *model, const struct node *node,
                        enum action_kind kind);

/* Opens the dialog for ui->action. */
void dialog_ask(struct ui *ui, const struct model *model);

/* What REACTION_ACT stands for: `ui->action`, or its parts. */
struct action *dialog_actions(struct ui *ui, size_t *count);

/* Opens the dialog for an action on the marked nodes, or else on `node`; or says in the status line why it is
 * not possible. A transfer ignores the marks. To start nodes that are down needs no question. Returns
 * reactions. */
unsigned dialog_open(struct ui *ui, const struct model *model, const struct node *node,
                     enum action_kind kind);

/* Opens it for the selected task: ACTION_STOP_TASK or ACTION_RESTART_TASK. */
void dialog_open_task(struct ui *ui, const struct model *model, enum action_kind kind);

/* The same for the selected service, or that of the selected instance: ACTION_ROLL_BACK or ACTION_SCALE. The
 * latter first asks for a number, which dialog_take_replicas takes. */
void dialog_open_service(struct ui *ui, const struct model *model, enum action_kind kind);
void dialog_take_replicas(struct ui *ui, const struct model *model);

/* The same to drain the marked or selected drones, or to end that. */
void dialog_open_drain(struct ui *ui, const struct model *model);

/* The same to restart a service whose instances share a drone. */
void dialog_open_spread(struct ui *ui, const struct model *model);

/* What dialog_open_link does: ACTION_CUT, ACTION_HEAL or, if it has nothing to do, ACTION_NONE. */
enum action_kind dialog_link_action(const struct ui *ui, const struct model *model);

/* The same for the link between the marked nodes: cuts it, or heals it if it is cut. Without two marked
 * nodes, heals all links. */
void dialog_open_link(struct ui *ui, const struct model *model);

/* The same for the links between the marked nodes (or the selected one) and all others. */
void dialog_open_partition(struct ui *ui, const struct model *model);

/* Takes a key of the open dialog. Returns reactions. */
unsigned dialog_key(struct ui *ui, const struct model *model, int key);

#endif
