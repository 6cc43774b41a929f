/* The file BACKUP_SUMS of a backup, which has the format of sha256sum. It may have passed through an editor
 * or another system, so the reader accepts any line ends and spacing. Lines that are no checksums are
 * skipped, and matter only if the checksum of a file is then missing. Thread-safe. */
#ifndef CLIENT_CHECKSUMS_H
#define CLIENT_CHECKSUMS_H

#include "backup/backup_folder.h"
#include "hive/buffer.h"
#include "hive/error.h"

/* The size of a SHA-256 digest as text: 64 hexadecimal digits in lower case, and a NUL. */
#define CHECKSUM_BYTES 65

/* What to do about a backup whose checksums refuse a restore. The argument is the backup's directory. */
#define CHECKSUMS_ADVICE                                                                                     \
    "copy the backup again. To restore its files as they are, move " BACKUP_SUMS " out of %s"

struct checksums {
    /* The directory of the backup, for messages. Not owned. */
    const char *directory;
    /* The name of a file, and its digest at the same position. */
    struct hive_strings names, digests;
    /* The number of the first line that is no checksum, or 0. */
    int bad_line;
};

/* Reads the checksums of the backup in `directory`. Returns 0, -ENOENT if the backup has none, or another
 * negative errno and a message. Call checksums_finish in any case. */
int checksums_load(struct checksums *sums, const char *directory, struct hive_error *error);

/* Does the same for the content of the file. Returns -EINVAL if the content has no checksum at all. */
int checksums_parse(struct checksums *sums, const char *directory, const struct hive_buffer *content,
                    struct hive_error *error);

void checksums_finish(struct checksums *sums);

/* Returns 0 if `digest` is the checksum of the backup's file `name`. Otherwise sets a message, and returns
 * -EBADMSG if that file has changed, or -ENODATA if BACKUP_SUMS has no intact checksum for the file. */
int checksums_compare(const struct checksums *sums, const char *name, const char *digest,
                      struct hive_error *error);

/* Computes the digest of the file at `path`. Unless `on_progress` is NULL, it is called with `context` after
 * each piece. Returns 0, or a negative errno and a message. */
int checksums_digest_file(const char *path, void (*on_progress)(const void *context), const void *context,
                          char digest[CHECKSUM_BYTES], struct hive_error *error);

/* Checks that the snapshot that `--restore backup` means is the one that was saved in its directory. The
 * checks within a snapshot cannot notice that it is a whole snapshot of another backup. Returns a negative
 * errno and a message if the snapshot is known to be another one, or if the folder has no backup. Returns 0
 * if `backup` is a file outside any backup, or lacks the checksums or the snapshot. Damaged checksums must
 * not prevent a restore either: the function then returns 0, and sets `*warning`, which is otherwise NULL.
 * The caller frees the warning. */
int checksums_check_snapshot(const char *backup, char **warning, struct hive_error *error);

#endif
