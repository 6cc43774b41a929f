/* Whatever a user's replica prints before it ends. */
#include <assert.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "check/crashes.h"
#include "hive/memory.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    char *output = hive_format("%.*s\n", (int)bytes, (const char *)data); /* the launcher keeps whole lines */
    char *excerpt = crash_excerpt(output), *signature = crash_signature(output);
    assert(*excerpt && strstr(output, excerpt));
    assert(excerpt[strlen(excerpt) - 1] == '\n'); /* the report relies on this when it shortens the excerpt */
    assert(signature && strlen(signature) <= strlen(output));
    free(signature);
    free(excerpt);
    free(output);
    return 0;
}
