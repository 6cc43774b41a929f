/* Lets the user of a program reach its lasting directory, which is inside the drone's private one. */
#ifndef SUPERVISOR_DATA_ACCESS_H
#define SUPERVISOR_DATA_ACCESS_H

#include <sys/types.h>

/* Makes the user the owner of `data`, a path of drone/data.h, and lets this user alone pass the drone's
 * directories above it. `data` may also be the working directory of a task, which lies equally deep. Returns
 * 0, or -1 with errno set. */
int data_access_grant(const char *data, uid_t user, gid_t group);

#define DATA_ACCESS_PATHS 2
/* Makes the absolute `paths` reachable for a user who cannot pass a directory above them: gives this process
 * a view of the file system in which the closed directory holds nothing else. An empty path is skipped. Call
 * it between setgid and setuid. After a failure, the caller finds that the user has no access. */
void data_access_open_way(const char *const paths[DATA_ACCESS_PATHS], uid_t user);

#endif
