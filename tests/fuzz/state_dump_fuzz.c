/* Fuzzes dumps of the state: one that is accepted can be upgraded, saved and loaded again. */
#include "fuzz/state.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct fsm *fsm = load(data, size, NULL);
    if (!fsm)
        return 0;
    check_reload(fsm);
    fsm_set_format(fsm, FSM_FORMAT);
    check_reload(fsm);
    fsm_destroy(fsm);
    return 0;
}
