/* A client's operations on etcd's keys, with revisions as indexes. */
#ifndef SYSTEMS_ETCD_OPERATE_H
#define SYSTEMS_ETCD_OPERATE_H

#include "systems/client_op.h"

void etcd_operate(struct client_op *op);
void etcd_compact(struct hive_session *session, const char *address, uint64_t index);

#endif
