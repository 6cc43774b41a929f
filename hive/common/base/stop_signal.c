/* A signal from kill(), a terminal or a service manager has another code than SI_QUEUE. */
#include "base/stop_signal.h"

#include <signal.h>
#include <stdatomic.h>

#include "base/process.h"

int stop_signal_send(struct hive_process process)
{
    return process_queue_signal(process, SIGTERM, 0);
}

bool stop_signal_record(int code)
{
    static atomic_flag was_requested = ATOMIC_FLAG_INIT;
    return code != SI_QUEUE && atomic_flag_test_and_set(&was_requested);
}
