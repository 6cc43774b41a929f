/* hive data move, save, restore and discard. Their words are the arguments of `cli`, and they return the exit
 * status. */
#ifndef CLI_TASKS_DATA_TRANSFERS_H
#define CLI_TASKS_DATA_TRANSFERS_H

#include "cli/tasks/data_link.h"

int cli_data_move(const struct cli *cli);
int cli_data_save(const struct cli *cli, bool may_replace);
int cli_data_restore(const struct cli *cli);
/* `directory` may be empty. */
int cli_data_discard(const struct cli *cli, const char *directory, bool is_forced);

/* A save or a restore for another verb. */
struct data_archive {
    /* Of the data, and of the file or "-". */
    const char *name, *path;
    /* It is part of a whole backup or restore, so only errors are printed. */
    bool is_silent;
    /* A save sets both. A restore goes to this drone; if it is empty, to the one that has the data. */
    struct data_site site;
    uint64_t bytes;
    /* A save sets it: a copy of this generation or a later one has all that was saved. */
    uint64_t least_generation;
    /* A save has failed because the drone of `site` has not reported a current copy. */
    bool is_absent;
};

/* HIVE_EXIT_INCOMPLETE: the file is saved, but the instance has not started again. */
int data_archive_save(const struct cli *cli, struct data_archive *archive, bool may_replace);
int data_archive_restore(const struct cli *cli, const struct data_archive *archive);

#endif
