/* Files that are written atomically: a crash leaves the old or the new content. Thread-safe. */
#ifndef HIVE_FILE_H
#define HIVE_FILE_H

#include <stddef.h>
#include <sys/stat.h>

#include "hive/buffer.h"
#include "hive/error.h"

/* Reads the whole file into `content`. Returns -EFBIG above `max_bytes`, -ENOENT if it does not exist, and
 * -EPERM if hive_file_check_owner refuses it. */
int hive_file_read(const char *path, size_t max_bytes, struct hive_buffer *content, struct hive_error *error);

/* The same for a file that a user has named: "-" is standard input. */
int hive_file_read_input(const char *path, size_t max_bytes, struct hive_buffer *content,
                         struct hive_error *error);

/* Replaces the file: temporary name, fsync, rename, fsync of the directory. `mode` is for a new file, as in
 * open(2); an existing one keeps its owner and mode. A symbolic link stays, and the file that it points to is
 * replaced. Devices, pipes, read-only files, and those that hive_file_check_owner refuses, are not
 * replaced. */
int hive_file_write(const char *path, const void *data, size_t bytes, unsigned mode,
                    struct hive_error *error);

/* Writes everything to a descriptor, even if that takes several calls. 0 or a negative errno. */
int hive_file_write_all(int file, const void *data, size_t bytes);

/* For callers that write the new version themselves, in the directory of `*target`, and rename it to
 * `*target`: follows all links to the file, and gives its status, or zeros if it does not exist. Refuses
 * the same files as hive_file_write. The caller owns `*target`. */
int hive_file_target(const char *path, char **target, struct stat *old, struct hive_error *error);

/* Gives the new version the owner and mode of `old`. 0 or a negative errno. */
int hive_file_keep_owner(int file, const struct stat *old);

/* Refuses what another user has made in a directory where everybody can make files, such as /tmp: they may
 * want to read what will be in it, or choose what is read from it. The same holds for each directory on
 * the way there, also from the working directory and behind links. Under sudo, its caller is no other user.
 * Returns 0, -EPERM, or -ENOENT if it is missing in such a directory, where anybody could create it now. */
int hive_file_check_owner(const char *path, struct hive_error *error);

/* Opens a file for writing, with further `flags` of open(2), unless it belongs to another user as above. A
 * new one is readable by its owner only. Returns the descriptor, or a negative errno. */
int hive_file_create(const char *path, int flags, struct hive_error *error);

/* Creates the directory and its parents. They may exist, if hive_file_check_owner allows them. Returns -EPERM
 * if everybody can make files in the directory itself. */
int hive_file_make_directories(const char *path, unsigned mode, struct hive_error *error);

/* Renames a file unless `to` exists: then -EEXIST. Returns 0 or a negative errno. */
int hive_file_rename_new(const char *from, const char *to);

/* fsync of the directory itself, after a file in it was created, renamed or removed. */
int hive_file_sync_directory(const char *path, struct hive_error *error);
/* The same for the directory that `path` is in. */
int hive_file_sync_parent(const char *path, struct hive_error *error);

/* Removes the directory with its contents, without following links. It need not exist. A disk that is mounted
 * there is only emptied. After an error, everything else is removed nevertheless. */
int hive_file_remove_tree(const char *path, struct hive_error *error);
/* The same, but the directory itself stays, and `path` may be a link to it. */
int hive_file_empty_directory(const char *path, struct hive_error *error);

/* Takes an exclusive lock, which ends with the process. Returns the descriptor to close (>= 0), -EWOULDBLOCK
 * with the pid of the holder, and its machine if it is another one, in the message if another process has it,
 * or another error. */
int hive_file_lock(const char *path, struct hive_error *error);

/* $XDG_STATE_HOME/hive, or ~/.local/state/hive. The caller owns it. Returns NULL and an error if neither
 * variable is set to an absolute path, or if another user has made the directory. */
char *hive_file_state_directory(struct hive_error *error);

#endif
