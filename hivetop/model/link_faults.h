/* Suggests faults of links that have a visible effect at the cluster's present election timeouts. Pure. */
#ifndef MODEL_LINK_FAULTS_H
#define MODEL_LINK_FAULTS_H

#include "model/model.h"

/* Returns a delay whose beginning makes a follower time out, and with which a leader cannot stay. */
int64_t link_faults_delay_ms(const struct model *model);

/* Returns a loss with which a follower times out now and then. */
int link_faults_loss_percent(const struct model *model);

#endif
