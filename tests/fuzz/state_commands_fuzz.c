/* Fuzzes commands: whatever a log has, the state can be saved and loaded again. Each command follows its
 * length in one byte. The state begins in the format before the newest, and an empty command upgrades it. */
#include "fuzz/state.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct fsm *fsm = fsm_create();
    struct fsm_result result;
    fsm_set_format(fsm, FSM_FORMAT - 1);
    for (size_t at = 0; at < size && data[at] < size - at; at += 1 + data[at]) {
        const uint8_t *command = data + at + 1;
        if (!data[at])
            fsm_set_format(fsm, FSM_FORMAT);
        else if (fsm_command_format(command, data[at]) <= fsm_format(fsm))
            fsm_apply(fsm, fsm_applied_index(fsm) + 1, command, data[at], &result);
    }
    check_reload(fsm);
    fsm_destroy(fsm);
    return 0;
}
