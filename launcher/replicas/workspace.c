/* The origin may be a home directory, so the work and the space for copies are limited. */
#include "replicas/workspace.h"

#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <uv.h>

#include "hive/file.h"
#include "hive/memory.h"

#define ENTRY_BYTES ((off_t)4 * 1024 * 1024) /* the limit for a file, or a directory with its contents */
#define TOTAL_BYTES (4 * ENTRY_BYTES)
#define FILE_BYTES  ((off_t)32 * 1024) /* added for each file, which limits their number */

struct workspace {
    struct stat facts;
    off_t bytes_left;
};

/* Returns true if a replica might write to the file or directory, so that it needs a copy of its own. */
static bool may_hold_state(const FTSENT *file)
{
    bool is_data = file->fts_info == FTS_F && !(file->fts_statp->st_mode & S_IXUSR);
    return (is_data || file->fts_info == FTS_D) && *file->fts_name != '.' &&
           access(file->fts_path, R_OK | W_OK) == 0;
}

/* Subtracts the size of the tree at `path` from the space that is left for copies, and returns true. Returns
 * false instead if the tree is too large, or contains the workspace. */
static bool reserve(struct workspace *workspace, char *path)
{
    off_t bytes = 0, most = workspace->bytes_left < ENTRY_BYTES ? workspace->bytes_left : ENTRY_BYTES;
    FTS *tree = fts_open((char *[]){path, NULL}, FTS_PHYSICAL | FTS_NOCHDIR, NULL);
    if (!tree)
        return false;
    for (FTSENT *file; bytes <= most && (file = fts_read(tree));) {
        const struct stat *facts = file->fts_statp;
        bytes += FILE_BYTES;
        if (!may_hold_state(file))
            fts_set(tree, file, FTS_SKIP);
        else if (facts->st_dev == workspace->facts.st_dev && facts->st_ino == workspace->facts.st_ino)
            bytes += most;
        else
            bytes += facts->st_size;
    }
    fts_close(tree);
    workspace->bytes_left -= bytes <= most ? bytes : 0;
    return bytes <= most;
}

static bool is_later(struct timespec one, struct timespec other)
{
    return one.tv_sec == other.tv_sec ? one.tv_nsec > other.tv_nsec : one.tv_sec > other.tv_sec;
}

/* Copies `file` to `path`, and keeps its times, because build tools compare them. Returns 0 or a negative
 * errno. */
static int copy_file(const FTSENT *file, const char *path)
{
    uv_fs_t request;
    unlink(path);
    int result = uv_fs_copyfile(NULL, &request, file->fts_path, path, UV_FS_COPYFILE_EXCL, NULL);
    uv_fs_req_cleanup(&request);
    utimensat(AT_FDCWD, path, (struct timespec[]){file->fts_statp->st_atim, file->fts_statp->st_mtim}, 0);
    return result == UV_ENOENT ? 0 : result; /* the original was deleted in the meantime */
}

/* Creates or updates `path` in the workspace as a copy of `file`, or as a link to it. Returns 1 if `path` is
 * a directory that still needs the contents of `file`, 0 if it is complete, or a negative errno. */
static int place(struct workspace *workspace, const FTSENT *file, const char *path)
{
    struct stat own;
    if (lstat(path, &own) == 0) {
        if (file->fts_info == FTS_F && S_ISREG(own.st_mode) &&
            is_later(file->fts_statp->st_ctim, own.st_ctim))
            return copy_file(file, path);
        return file->fts_info == FTS_D && S_ISDIR(own.st_mode);
    }
    if (!may_hold_state(file) || (file->fts_level == 1 && !reserve(workspace, file->fts_path)))
        return symlink(file->fts_path, path) < 0 ? -errno : 0;
    if (file->fts_info == FTS_F)
        return copy_file(file, path);
    return mkdir(path, 0700) < 0 ? -errno : 1;
}

static int files_first(const FTSENT **one, const FTSENT **other)
{
    int order = ((*one)->fts_info == FTS_D) - ((*other)->fts_info == FTS_D);
    return order ? order : strcmp((*one)->fts_name, (*other)->fts_name);
}

int workspace_prepare(const char *origin, const char *directory, struct hive_error *error)
{
    struct workspace workspace = {.bytes_left = TOTAL_BYTES};
    int result = hive_file_make_directories(directory, 0700, error);
    if (result)
        return result;
    stat(directory, &workspace.facts);
    char *root = hive_strdup(origin);
    FTS *tree = fts_open((char *[]){root, NULL}, FTS_PHYSICAL | FTS_COMFOLLOW | FTS_NOCHDIR, files_first);
    for (FTSENT *file; tree && result >= 0 && (file = fts_read(tree));) {
        if (file->fts_level == 0 || file->fts_info == FTS_DP)
            continue;
        char *path = hive_format("%s/%s", directory, file->fts_path + strlen(root));
        result = place(&workspace, file, path);
        if (result < 0)
            hive_error_set(error, result, "cannot create %s: %s", path, strerror(-result));
        else if (!result)
            fts_set(tree, file, FTS_SKIP);
        free(path);
    }
    if (tree)
        fts_close(tree);
    free(root);
    return result < 0 ? result : 0;
}
