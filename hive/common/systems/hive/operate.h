/* A client's operations on /kv. */
#ifndef SYSTEMS_HIVE_OPERATE_H
#define SYSTEMS_HIVE_OPERATE_H

#include "systems/client_op.h"

void hive_operate(struct client_op *op);

#endif
