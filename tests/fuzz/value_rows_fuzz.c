/* Fuzzes the forms in which hivetop shows a value. */
#include <stdlib.h>

#include "store/value.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct hive_buffer value = {0}, rows = {0};
    hive_buffer_append(&value, data, size);
    for (int form = 0; form < VALUE_FORMS; form++) {
        value_rows(&value, (enum value_form)form, (int)(size % 100), &rows);
        for (size_t i = 0; i < rows.size; i++) {
            if (rows.data[i] && rows.data[i] != '\t' && (unsigned char)rows.data[i] < ' ')
                abort();
        }
    }
    hive_buffer_finish(&value);
    hive_buffer_finish(&rows);
    return 0;
}
