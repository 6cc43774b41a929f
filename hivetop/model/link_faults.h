/* Classifies the faults of links, and suggests faults that have a visible effect at the cluster's present
 * election timeouts. Pure. */
#ifndef MODEL_LINK_FAULTS_H
#define MODEL_LINK_FAULTS_H

#include "model/model.h"

/* Returns true if no packet gets through: the link is cut, or loses all packets. */
bool link_faults_is_cut(const struct hive_fault *fault);

/* Returns true if this rule of the node `from` has more delay than slow motion gives the queens. */
bool link_faults_is_delayed(const struct model *model, const struct node *from,
                            const struct hive_fault *fault);

/* Returns true if this rule cuts a link of a drone, or delays it however little. A link to a queen with
 * `has_covered_delay` does not count, since that queen's delays are reported together. */
bool link_faults_is_of_drone(const struct model *model, const struct node *from,
                             const struct hive_fault *fault);

/* Returns a delay whose beginning makes a follower time out, and with which a leader cannot stay. */
int64_t link_faults_delay_ms(const struct model *model);

/* Returns a loss with which a follower times out now and then. */
int link_faults_loss_percent(const struct model *model);

#endif
