/* Lines of logs and of programs: no control character is left, and each byte has a colour. */
#include <assert.h>
#include <stdlib.h>

#include "hivetop/logs/message.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    struct log_names names = {0};
    log_names_add(&names, "h:1", "q1");
    const struct message_origin origin = {.is_plain = bytes % 2, .names = &names, .node = "q2"};
    struct message *line = message_parse((const char *)data, bytes, &origin);
    for (size_t i = 0; line->text[i]; i++) {
        assert((unsigned char)line->text[i] >= ' ');
        assert(!line->inks || (line->inks[i].front < 7 && line->inks[i].back < 7));
    }
    free(line);
    log_names_finish(&names);
    return 0;
}
