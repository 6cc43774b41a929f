/* The actions move, save, restore and discard of 'hive data', and the parts of that verb that others use. The
 * actions take their arguments from `cli`, print their errors, and return the exit status. */
#ifndef CLI_TASKS_DATA_TRANSFERS_H
#define CLI_TASKS_DATA_TRANSFERS_H

#include "cli/tasks/data_link.h"

int cli_data_move(const struct cli *cli);
int cli_data_save(const struct cli *cli, bool may_replace);
int cli_data_restore(const struct cli *cli);
/* Deletes a copy that is not the current one. `directory` selects among several copies, and may be empty. */
int cli_data_discard(const struct cli *cli, const char *directory, bool is_forced);

/* Prints the leader's advice on each old copy in `list`, an answer to GET /data, unless a user has knowingly
 * replaced that copy. `list` may be NULL. */
void cli_data_warn_of_copies(const cJSON *list);

/* The arguments and results of saving or restoring one data directory, also for other verbs. */
struct data_archive {
    /* The name of the data, and the path of the archive or "-". */
    const char *name, *path;
    /* True if this is part of a whole backup or restore, so that only errors are printed. */
    bool is_silent;
    /* Where the saved data was, and the size of its archive. For a restore, `site` names the destination
     * drone, or is empty for the drone that has the data. */
    struct data_site site;
    uint64_t bytes;
    /* Set by a save: a copy of this generation or a later one has all that was saved. */
    uint64_t least_generation;
    /* True if a save has failed because the drone of `site` has not reported a current copy. */
    bool is_absent;
};

/* Saves the data to the archive, and stops its instance meanwhile. Returns an exit status, which is
 * HIVE_EXIT_INCOMPLETE if the file is saved but the instance has not started again. */
int data_archive_save(const struct cli *cli, struct data_archive *archive, bool may_replace);
int data_archive_restore(const struct cli *cli, const struct data_archive *archive);

#endif
