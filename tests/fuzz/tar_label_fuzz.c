/* Fuzzes the label at the beginning of saved data, and the reader of its extras. */
#include "tarball/extras.h"
#include "tarball/tar.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct inventory inventory;
    char label[INVENTORY_LABEL_BYTES];
    struct extras extras = {.needs_owners = size % 2};
    extras_read(&extras, (const char *)data, size);
    extras_apply(&extras, "/dev/null/nothing", NULL);
    extras_finish(&extras);
    tar_read_label((const char *)data, size, &inventory, NULL);
    if (inventory_find_label(data, size, &inventory))
        return 0;
    inventory_format_label(&inventory, label);
    if (!memmem(data, size, label, strlen(label)))
        abort();
    return 0;
}
