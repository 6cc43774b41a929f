/* Files that are replaced atomically: a new version is written under another name, synced and renamed, and
 * the directory is synced. Only regular files are replaced; a rename would turn a device into a file. */
#include "hive/file.h"

#include <assert.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/magic.h>
#include <stdbool.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <unistd.h>

#include "base/file.h"
#include "base/state_place.h"
#include "hive/memory.h"
#include "hive/random.h"

/* Sets an error with the action, the file and the system's reason. */
static int failed(struct hive_error *error, const char *what, const char *path)
{
    int code = -errno;
    return hive_error_set(error, code, "cannot %s %s: %s", what, path, strerror(-code));
}

/* The directory that holds `path`, as a new string. */
static char *parent_of(const char *path)
{
    const char *slash = strrchr(path, '/');
    if (!slash)
        return hive_strdup(".");
    return hive_memdup(path, slash == path ? 1 : (size_t)(slash - path));
}

#define LINKS_MOST 40 /* in one path, as in Linux */

static bool is_trusted(uid_t owner)
{
    const char *caller = geteuid() == 0 ? getenv("SUDO_UID") : NULL;
    return owner == 0 || owner == geteuid() || (caller && strtoul(caller, NULL, 10) == owner);
}

static int check_owners(const char *path, int *links, struct hive_error *error);

/* Links in /proc lead to open files, whose names may be gone. */
static int check_target(const char *link, const char *directory, int *links, struct hive_error *error)
{
    char target[PATH_MAX] = "";
    struct statfs kind;
    if (++*links > LINKS_MOST || readlink(link, target, sizeof target - 1) < 0 ||
        (statfs(directory, &kind) == 0 && kind.f_type == PROC_SUPER_MAGIC))
        return 0;
    char *path = *target == '/' ? hive_strdup(target) : hive_format("%s/%s", directory, target);
    int result = check_owners(path, links, error);
    free(path);
    return result;
}

/* Checks a full path, all directories in it, and what its links lead to. Returns -ENOENT, without a message,
 * if one of them is missing in a shared directory. launcher/hosts/hosts.c has this rule as a shell
 * function. */
static int check_owners(const char *path, int *links, struct hive_error *error)
{
    struct stat entry, parent;
    char *directory = parent_of(path);
    int result = strcmp(directory, "/") == 0 ? 0 : check_owners(directory, links, error);
    bool is_shared = stat(directory, &parent) == 0 && parent.st_mode & S_IWOTH;
    if (!result && lstat(path, &entry) < 0)
        result = is_shared && errno == ENOENT ? -ENOENT : 0;
    else if (!result && is_shared && entry.st_uid != parent.st_uid && !is_trusted(entry.st_uid))
        result =
            hive_error_set(error, -EPERM,
                           "%s belongs to another user (%u), who could read or change what is in it: use a "
                           "file or directory of your own",
                           path, (unsigned)entry.st_uid);
    else if (!result && S_ISLNK(entry.st_mode))
        result = check_target(path, directory, links, error);
    free(directory);
    return result;
}

static int check_path(const char *path, struct hive_error *error)
{
    int links = 0;
    char *present = *path == '/' ? NULL : getcwd(NULL, 0);
    char *full = present ? hive_format("%s/%s", present, path) : hive_strdup(path);
    int result = *full == '/' ? check_owners(full, &links, error) : 0; /* else the directory is gone */
    free(full);
    free(present);
    return result;
}

int hive_file_check_owner(const char *path, struct hive_error *error)
{
    int result = check_path(path, error);
    return result == -ENOENT ? hive_error_set(error, result, "cannot open %s: %s", path, strerror(ENOENT))
                             : result;
}

/* The same for a file that may be created. Returns 1 if it is missing in a shared directory: then another
 * user may create it at any moment, so nothing that has this name later may be used. */
static int check_new(const char *path, struct hive_error *error)
{
    int result = check_path(path, error);
    if (result != -ENOENT)
        return result;
    char *directory = parent_of(path);
    result = hive_file_check_owner(directory, error);
    free(directory);
    return result ? result : 1;
}

int hive_file_create(const char *path, int flags, struct hive_error *error)
{
    int is_new = check_new(path, error);
    if (is_new < 0)
        return is_new;
    int file = open(path, flags | O_WRONLY | O_CREAT | O_NOCTTY | O_CLOEXEC | (is_new ? O_EXCL : 0), 0600);
    return file < 0 ? failed(error, "open", path) : file;
}

static int read_all(int file, const char *path, size_t max_bytes, struct hive_buffer *content,
                    struct hive_error *error)
{
    int result = 0;
    ssize_t bytes;
    do {
        size_t chunk = 65536, left = max_bytes - content->size;
        if (chunk > left)
            chunk = left + 1; /* one byte above the limit shows that the file is too large */
        bytes = read(file, hive_buffer_reserve(content, chunk), chunk);
        if (bytes > 0)
            content->size += (size_t)bytes;
        else if (bytes < 0 && errno != EINTR)
            result = failed(error, "read", path);
        if (content->size > max_bytes)
            result =
                hive_error_set(error, -EFBIG, "%s is larger than the limit of %zu bytes", path, max_bytes);
    } while (result == 0 && bytes != 0);
    if (result < 0)
        content->size = 0;
    content->data[content->size] = '\0';
    return result;
}

int hive_file_read(const char *path, size_t max_bytes, struct hive_buffer *content, struct hive_error *error)
{
    hive_buffer_clear(content);
    int result = hive_file_check_owner(path, error);
    if (result)
        return result;
    int file = open(path, O_RDONLY | O_CLOEXEC);
    if (file < 0)
        return failed(error, "open", path);
    result = read_all(file, path, max_bytes, content, error);
    close(file);
    return result;
}

int hive_file_read_input(const char *path, size_t max_bytes, struct hive_buffer *content,
                         struct hive_error *error)
{
    if (strcmp(path, "-") != 0)
        return hive_file_read(path, max_bytes, content, error);
    hive_buffer_clear(content);
    return read_all(STDIN_FILENO, "standard input", max_bytes, content, error);
}

int hive_file_write_all(int file, const void *data, size_t bytes)
{
    const char *at = data;
    while (bytes) {
        ssize_t written = write(file, at, bytes);
        if (written < 0 && errno != EINTR)
            return -errno;
        if (written > 0) {
            at += written;
            bytes -= (size_t)written;
        }
    }
    return 0;
}

/* Names what exists and cannot be replaced by a file. */
static int refuse(mode_t mode, const char *path, struct hive_error *error)
{
    const char *kind = S_ISDIR(mode)    ? "directory"
                       : S_ISFIFO(mode) ? "pipe"
                       : S_ISSOCK(mode) ? "socket"
                                        : "device";
    return hive_error_set(error, S_ISDIR(mode) ? -EISDIR : -EINVAL,
                          "%s is a %s and is not replaced: name a regular file", path, kind);
}

/* Resolves a symbolic link to a missing file. The file is created for that moment, so that the kernel decides
 * whether the link may be followed. */
static int resolve_dangling(const char *path, char **target, struct hive_error *error)
{
    struct stat created, found;
    int file = open(path, O_WRONLY | O_CREAT | O_NONBLOCK | O_CLOEXEC, 0600);
    if (file < 0)
        return failed(error, "create the file behind the link", path);
    *target = realpath(path, NULL);
    int result = *target && fstat(file, &created) == 0 && lstat(*target, &found) == 0
                     ? 0
                     : failed(error, "resolve", path);
    close(file);
    if (!result && (found.st_dev != created.st_dev || found.st_ino != created.st_ino ||
                    !S_ISREG(found.st_mode) || found.st_size > 0))
        result = hive_error_set(error, -EAGAIN, "cannot write %s: another process is changing it", path);
    if (!result && unlink(*target) < 0)
        result = failed(error, "replace", path);
    if (result) {
        free(*target);
        *target = NULL;
    }
    return result;
}

int hive_file_target(const char *path, char **target, struct stat *old, struct hive_error *error)
{
    *target = NULL;
    *old = (struct stat){0};
    struct stat link;
    int is_new = check_new(path, error);
    if (is_new > 0)
        *target = hive_strdup(path);
    if (is_new)
        return is_new < 0 ? is_new : 0;
    if (stat(path, old) < 0) {
        *old = (struct stat){0};
        if (errno != ENOENT)
            return failed(error, "write", path);
        if (lstat(path, &link) < 0 || !S_ISLNK(link.st_mode)) { /* missing, or created just now */
            *target = hive_strdup(path);
            return 0;
        }
        return resolve_dangling(path, target, error);
    }
    if (!S_ISREG(old->st_mode))
        return refuse(old->st_mode, path, error);
    if (faccessat(AT_FDCWD, path, W_OK, AT_EACCESS) < 0)
        return failed(error, "replace", path);
    *target = realpath(path, NULL);
    return *target ? 0 : failed(error, "resolve", path);
}

int hive_file_keep_owner(int file, const struct stat *old)
{
    mode_t mode = old->st_mode & 07777;
    if (!S_ISREG(old->st_mode))
        return 0; /* nothing is replaced */
    if (fchown(file, old->st_uid, old->st_gid) < 0) {
        if (fchown(file, old->st_uid, (gid_t)-1) < 0)
            return -errno;
        mode = (mode & 0707) | (mode & 07) << 3; /* another group gets the rights of others */
    }
    return fchmod(file, mode) < 0 ? -errno : 0;
}

/* Writes and syncs the new version. Unless `is_named`, it has no name until it is complete, so that a crash
 * leaves nothing behind. */
static int write_temporary(const char *path, bool is_named, const void *data, size_t bytes, unsigned mode,
                           const struct stat *old, struct hive_error *error)
{
    char *directory = parent_of(path), unnamed[32];
    int result = 0, file = is_named ? open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode)
                                    : open(directory, O_WRONLY | O_TMPFILE | O_CLOEXEC, mode);
    free(directory);
    if (file < 0)
        return failed(error, "create", path);
    snprintf(unnamed, sizeof unnamed, "/proc/self/fd/%d", file);
    if ((errno = -hive_file_keep_owner(file, old)) != 0)
        result = failed(error, "keep the owner in", path);
    else if (hive_file_write_all(file, data, bytes) < 0 || fsync(file) < 0)
        result = failed(error, "write", path);
    else if (!is_named && linkat(AT_FDCWD, unnamed, AT_FDCWD, path, AT_SYMLINK_FOLLOW) < 0)
        result = failed(error, "name", path);
    if (close(file) < 0 && result == 0)
        result = failed(error, "write", path);
    if (result < 0)
        unlink(path);
    return result;
}

int hive_file_write(const char *path, const void *data, size_t bytes, unsigned mode, struct hive_error *error)
{
    char suffix[17], *target;
    struct stat old;
    int result = hive_file_target(path, &target, &old, error);
    if (result < 0)
        return result;
    assert(target);
    hive_random_hex(suffix, sizeof suffix - 1);
    char *temporary = hive_format("%s.%s.tmp", target, suffix);
    result = write_temporary(temporary, false, data, bytes, mode, &old, error);
    if (result < 0) /* some file systems have no unnamed files */
        result = write_temporary(temporary, true, data, bytes, mode, &old, error);
    if (result == 0 && rename(temporary, target) < 0) {
        result = failed(error, "replace", target);
        unlink(temporary);
    }
    if (result == 0)
        result = hive_file_sync_parent(target, error);
    free(temporary);
    free(target);
    return result;
}

int hive_file_rename_new(const char *from, const char *to)
{
    if (renameat2(AT_FDCWD, from, AT_FDCWD, to, RENAME_NOREPLACE) == 0)
        return 0;
    if (errno != EINVAL && errno != ENOSYS)
        return -errno;
    /* Network file systems such as NFS cannot do this in one step. A second name never replaces a file
     * either. */
    if (link(from, to) == 0)
        return unlink(from) < 0 ? -errno : 0;
    if (errno == EEXIST || access(to, F_OK) == 0)
        return -EEXIST;
    return rename(from, to) < 0 ? -errno : 0; /* it has no second names */
}

int hive_file_make_directories(const char *path, unsigned mode, struct hive_error *error)
{
    char *part = hive_strdup(path);
    size_t length = strlen(path);
    int result = 0;
    for (size_t i = 1; i <= length && result == 0; i++) {
        if (path[i] != '/' && path[i] != '\0')
            continue;
        part[i] = '\0';
        if (mkdir(part, mode) == 0) {
            result = hive_file_sync_parent(part, error);
        } else if (errno != EEXIST) {
            result = failed(error, "create the directory", part);
        } else {
            result = hive_file_check_owner(part, error);
        }
        part[i] = path[i];
    }
    free(part);
    struct stat status;
    if (result == 0 && stat(path, &status) < 0)
        result = failed(error, "use the directory", path);
    else if (result == 0 && !S_ISDIR(status.st_mode))
        result = hive_error_set(error, -ENOTDIR, "%s exists and is not a directory", path);
    else if (result == 0 && status.st_mode & S_IWOTH)
        result = hive_error_set(error, -EPERM,
                                "every user can put files into %s: use a new directory in it, or 'chmod o-w'",
                                path);
    return result;
}

int hive_file_sync_directory(const char *path, struct hive_error *error)
{
    int directory = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (directory < 0)
        return failed(error, "open the directory", path);
    /* EINVAL: this file system, which is on another machine, has no such operation. */
    int result = fsync(directory) < 0 && errno != EINVAL ? failed(error, "sync the directory", path) : 0;
    close(directory);
    return result;
}

int hive_file_sync_parent(const char *path, struct hive_error *error)
{
    char *parent = parent_of(path);
    int result = hive_file_sync_directory(parent, error);
    if (result == -EACCES) { /* it may be written, but not read */
        sync();
        result = 0;
    }
    free(parent);
    return result;
}

/* Removes an entry of the directory. Returns 1 if that is a directory with contents, and -1 and errno on
 * errors. */
static int remove_entry(int directory, const char *name)
{
    if (unlinkat(directory, name, 0) == 0 || errno == ENOENT)
        return 0;
    if (errno != EISDIR && errno != EPERM)
        return -1;
    if (unlinkat(directory, name, AT_REMOVEDIR) == 0 || errno == ENOENT)
        return 0;
    return errno == ENOTEMPTY || errno == EEXIST ? 1 : -1;
}

/* Passes each entry of the directory to `visit`, and then closes `descriptor`. Goes on after errors, and
 * returns the first one: -1 and errno. */
static int each_entry(int descriptor, int (*visit)(int directory, const char *name, void *context),
                      void *context)
{
    DIR *directory = descriptor < 0 ? NULL : fdopendir(descriptor);
    const struct dirent *entry;
    int failure = directory ? 0 : errno;
    while (directory && (errno = 0, entry = readdir(directory)))
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0 &&
            visit(descriptor, entry->d_name, context) < 0 && !failure)
            failure = errno;
    if (!failure)
        failure = errno;
    if (directory)
        closedir(directory);
    else if (descriptor >= 0)
        close(descriptor);
    errno = failure;
    return failure ? -1 : 0;
}

/* A descriptor, or -1 and errno. */
static int open_directory(int parent, const char *name)
{
    const int flags = O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC;
    struct stat status;
    int descriptor = openat(parent, name, flags);
    if (descriptor < 0 && errno == EACCES && fchmodat(parent, name, S_IRWXU, AT_SYMLINK_NOFOLLOW) == 0)
        descriptor = openat(parent, name, flags);
    /* Some programs leave directories that even their owner cannot change, such as Go's module cache. */
    if (descriptor >= 0 && fstat(descriptor, &status) == 0 && (status.st_mode & S_IRWXU) != S_IRWXU)
        fchmod(descriptor, S_IRWXU);
    return descriptor;
}

/* The directory that is being emptied. */
struct emptied {
    int descriptor;
    /* The next name to try for a directory that is moved up. */
    size_t number;
    /* One was moved up in this pass, so another pass is needed. */
    bool has_more;
};

/* Removes an entry of a subdirectory, or moves it up. */
static int remove_or_move(int directory, const char *name, void *context)
{
    struct emptied *emptied = context;
    int result = remove_entry(directory, name);
    int moved =
        result > 0 ? open_directory(directory, name) : -1; /* it can only be moved if it can be changed */
    if (moved >= 0)
        close(moved);
    while (result > 0) {
        char new[32];
        snprintf(new, sizeof new, "%zu", emptied->number++);
        if (renameat(directory, name, emptied->descriptor, new) == 0 || errno == ENOENT)
            result = 0;
        else if (errno != ENOTEMPTY && errno != EEXIST && errno != ENOTDIR) /* else the name is taken */
            result = -1;
        emptied->has_more |= result == 0;
    }
    return result;
}

static int remove_with_contents(int directory, const char *name, void *context)
{
    struct emptied *emptied = context;
    int result = remove_entry(directory, name);
    if (result <= 0)
        return result;
    if (each_entry(open_directory(directory, name), remove_or_move, emptied) == 0)
        return unlinkat(directory, name, AT_REMOVEDIR);
    return errno == ENOENT ? 0 : -1;
}

/* Only uses descriptors, so that it cannot be redirected by a link that is created meanwhile. Directories are
 * moved up instead of being entered, so that a deep tree, which any task can make, takes no more memory than
 * a flat one. */
static int remove_contents(const char *path)
{
    struct emptied emptied = {.descriptor = open_directory(AT_FDCWD, path)};
    int result = emptied.descriptor < 0 ? -1 : 0;
    for (emptied.has_more = result == 0; emptied.has_more;) {
        emptied.has_more = false;
        result = each_entry(open_directory(emptied.descriptor, "."), remove_with_contents, &emptied);
    }
    int saved_errno = errno;
    if (emptied.descriptor >= 0)
        close(emptied.descriptor);
    errno = saved_errno;
    return result;
}

int hive_file_remove_tree(const char *path, struct hive_error *error)
{
    struct stat status;
    if (lstat(path, &status) == 0 && S_ISLNK(status.st_mode))
        return unlink(path) < 0 ? failed(error, "remove the link", path) : 0;
    if (remove_contents(path) < 0 || (rmdir(path) < 0 && errno != EBUSY)) /* EBUSY: a mount point */
        return errno == ENOENT ? 0 : failed(error, "remove the directory", path);
    return 0;
}

int hive_file_empty_directory(const char *path, struct hive_error *error)
{
    char *target = realpath(path, NULL);
    int result = (!target || remove_contents(target) < 0) && errno != ENOENT
                     ? failed(error, "empty the directory", path)
                     : 0;
    free(target);
    return result;
}

#define HOST_BYTES 65 /* the longest name of a Linux machine */

/* Names the process that holds the lock: it wrote its pid and its machine into the file. Several machines can
 * share a file system, and containers a directory. */
static int locked_by_other(int file, const char *path, struct hive_error *error)
{
    char text[128] = "", pid[16] = "(unknown)", host[HOST_BYTES] = "", own[HOST_BYTES] = "";
    if (pread(file, text, sizeof text - 1, 0) > 0)
        sscanf(text, "%15[0-9] %64s", pid, host);
    gethostname(own, sizeof own - 1);
    bool is_elsewhere = *host && strcmp(host, own) != 0;
    return hive_error_set(error, -EWOULDBLOCK,
                          "%s is locked by process %s%s%s: end it first, or use another directory", path, pid,
                          is_elsewhere ? " on the machine " : "", is_elsewhere ? host : "");
}

int hive_file_lock(const char *path, struct hive_error *error)
{
    for (;;) {
        /* Root may lock the directory of another user, whose link could lead to any file. */
        int file = open(path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
        if (file < 0)
            return failed(error, "open", path);
        int result = 0;
        if (flock(file, LOCK_EX | LOCK_NB) < 0)
            result = errno == EWOULDBLOCK ? locked_by_other(file, path, error) : failed(error, "lock", path);
        if (result < 0) {
            close(file);
            return result;
        }
        /* The file may have been removed and created again between open and flock: then this lock is on an
         * unlinked file and excludes no other process. */
        struct stat ours, named;
        if (fstat(file, &ours) == 0 && stat(path, &named) == 0 && ours.st_ino == named.st_ino &&
            ours.st_dev == named.st_dev) {
            /* Always the same length, so that the file need not be truncated, which is slow on some file
             * systems. */
            char text[128], host[HOST_BYTES] = "";
            gethostname(host, sizeof host - 1);
            int bytes = snprintf(text, sizeof text, "%-10d %-64s\n", (int)getpid(), host);
            if (pwrite(file, text, (size_t)bytes, 0) != bytes) {
                result = failed(error, "write", path);
                close(file);
                return result;
            }
            return file;
        }
        close(file);
    }
}

char *hive_file_state_directory(struct hive_error *error)
{
    const char *state = getenv("XDG_STATE_HOME"), *home = getenv("HOME");
    char *path = state && state[0] == '/' ? hive_format("%s/hive", state)
                 : home && home[0] == '/' ? hive_format("%s/.local/state/hive", home)
                                          : NULL;
    if (!path)
        hive_error_set(error, -ENOENT,
                       "neither $XDG_STATE_HOME nor $HOME is set to an absolute path: set one of them");
    if (!path || check_path(path, error) != -EPERM)
        return path;
    state_place_advise(error, -EPERM, STATE_PLACE_VARIABLE);
    free(path);
    return NULL;
}

bool file_exists_in(const char *directory, const char *name)
{
    char *path = hive_format("%s/%s", directory, name);
    bool exists = access(path, F_OK) == 0;
    free(path);
    return exists;
}
