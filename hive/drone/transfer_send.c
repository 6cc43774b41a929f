/* Packs a lasting directory, and checks that nothing has written to it meanwhile. */
#include <errno.h>
#include <sys/stat.h>

#include "drone/transfer.h"
#include "hive/memory.h"
#include "tarball/tar.h"

static int check_unused(const struct transfer *transfer, struct hive_error *error)
{
    if (task_runner_uses_data(transfer->task_runner, transfer->order.directory))
        return hive_error_set(error, -EBUSY, "a program uses %s", transfer->order.directory);
    return 0;
}

/* Returns true if the archive is to store the owners of the files by name. A user of the machine can have
 * another number elsewhere, while a user of a container has only a number. The directory `outer` is opened
 * only for the former: see supervisor/data_access.h. */
static bool has_named_owners(const char *outer, const struct inventory *inventory)
{
    struct stat status;
    return !inventory->has_other_owners || (stat(outer, &status) == 0 && (status.st_mode & S_IXGRP));
}

static int pack(struct transfer *transfer, const char *outer, const char *files, struct hive_error *error)
{
    struct inventory inventory;
    struct tar tar;
    int result = inventory_take(files, &transfer->progress, &inventory, error);
    if (!result)
        result = tar_pack(&tar, files, &inventory, has_named_owners(outer, &inventory), error);
    if (result)
        return result;
    transfer_announce(transfer, &inventory);
    if (*transfer->order.clone) {
        transfer->source = tar.archive;
        result = transfer_receive(transfer, transfer->order.clone, error);
    } else {
        result = transfer_hand_over(transfer, tar.archive, error);
        tar.archive = -1;
    }
    int ended = tar_end(&tar, transfer->cancel, result ? NULL : error);
    if (result || ended)
        return result ? result : ended;
    transfer_enter(transfer, TRANSFER_VERIFYING);
    return inventory_check_unchanged(files, &inventory, error);
}

/* Checks that the clone of the order still has the same files as the folder `files`. */
static int compare(struct transfer *transfer, const char *files, struct hive_error *error)
{
    char *clone = hive_format("%s/%s/files", transfer->store->directory, transfer->order.clone);
    int result = inventory_compare(files, clone, NULL, error); /* most changes show without reading a file */
    if (!result)
        result = inventory_compare(files, clone, &transfer->progress, error);
    free(clone);
    return result;
}

int transfer_send(struct transfer *transfer, struct hive_error *error)
{
    char *outer = hive_format("%s/%s", transfer->store->directory, transfer->order.directory);
    char *files = hive_format("%s/files", outer);
    int result = check_unused(transfer, error);
    if (!result)
        result = transfer->order.compared_generation ? compare(transfer, files, error)
                                                     : pack(transfer, outer, files, error);
    free(files);
    free(outer);
    return result ? result : check_unused(transfer, error);
}
