/* Lets the user of a program reach its lasting directory, which is inside the drone's private one. */
#ifndef SUPERVISOR_DATA_ACCESS_H
#define SUPERVISOR_DATA_ACCESS_H

#include <sys/types.h>

/* Makes the user the owner of `data`, a path of drone/data.h, and lets this user alone pass the drone's
 * directories above it. The same works for the working directory of a task, which lies equally deep.
 * 0, or -1 and errno. */
int data_access_grant(const char *data, uid_t user, gid_t group);

/* If the user still cannot reach these absolute paths (or ""), gives this process a view of the file system
 * in which the closed directory above them holds nothing else. Call it between setgid and setuid. After a
 * failure, the caller finds that the user has no access. */
#define DATA_ACCESS_PATHS 2
void data_access_open_way(const char *const paths[DATA_ACCESS_PATHS], uid_t user);

#endif
