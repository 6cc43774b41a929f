/* Waits for a client's operation or cancels it, which works in the same way for all systems. */
#include "systems/client_op.h"

static void take_end(struct client_op *op)
{
    op->context = NULL;
}

void client_op_wait(const struct hive_system *sys, struct client_op *op)
{
    op->done = take_end;
    op->context = op;
    sys->operate(op);
    while (op->context)
        hive_http_client_wait(op->session->client, NULL, 0, 1000);
}

void client_op_cancel(struct client_op *op)
{
    hive_call_finish(op->call);
    op->call = NULL;
    hive_session_forget(op->session, op);
}
