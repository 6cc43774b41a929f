/* Lets the user of a program reach its lasting directory, which is inside the drone's private one. */
#ifndef SUPERVISOR_DATA_ACCESS_H
#define SUPERVISOR_DATA_ACCESS_H

#include <sys/types.h>

/* Makes the user the owner of `data`, a path of drone/data.h, and lets this user alone pass the drone's
 * directories above it. On a file system without access control lists, it is left to the administrator to
 * open the drone's data directory. The same works for the working directory of a task, which lies equally
 * deep. 0, or -1 and errno. */
int data_access_grant(const char *data, uid_t user, gid_t group);

#endif
