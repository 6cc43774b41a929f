/* The disk or pipe that a backup is written to. It may hang, and it may have no file modes. Thread: main. */
#ifndef CLI_TASKS_SAVE_TARGET_H
#define CLI_TASKS_SAVE_TARGET_H

#include "cli/tasks/data_hold.h"

#define SAVE_TARGET_STALL_S 60

/* Starts or restarts a watchdog for an operation on `path` that may hang. Unless this function or
 * save_target_unwatch() is called within a minute plus `more_s` seconds, another thread releases `hold`
 * (which may be NULL), and ends the program with an error that names `path`. */
void save_target_watch(const char *path, struct data_hold *hold, int64_t more_s);
void save_target_unwatch(void);

/* The seconds that a slow disk may need to sync this many bytes. */
#define SAVE_TARGET_SYNC_S(bytes) ((int64_t)((bytes) >> 20))

/* Returns true if `file`, which was just created with mode 0600, is accessible to other users, as on exFAT or
 * NTFS. In that case it prints a warning that names `path`, unless that is NULL. */
bool save_target_is_open(const struct cli *cli, int file, const char *path);

#endif
