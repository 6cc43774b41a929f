/* The user gets an entry in the access control list of the drone's directories: see acl(5). Those above them,
 * such as /root, are not the drone's to open, so they are bypassed in a mount namespace. */
#include "supervisor/data_access.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <linux/posix_acl.h>
#include <linux/posix_acl_xattr.h>
#include <sched.h>
#include <stdbool.h>
#include <stdint.h>
#include <string.h>
#include <sys/file.h>
#include <sys/fsuid.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "hive/memory.h"

#define ATTRIBUTE "system.posix_acl_access"
#define ENTRIES   500
#define NO_ID     ((uint32_t)ACL_UNDEFINED_ID)

struct access_list {
    struct {
        struct posix_acl_xattr_header header;
        /* Ordered by tag and id. */
        struct posix_acl_xattr_entry entries[ENTRIES];
    } stored;
    size_t count;
};

/* Adds rights to the entry of the access control list with this tag and id, and creates the entry if
 * necessary. Returns true if the entry's rights have changed. */
static bool allow(struct access_list *list, uint16_t tag, uint32_t id, unsigned rights)
{
    struct posix_acl_xattr_entry *entry = list->stored.entries, *end = entry + list->count;
    while (entry < end &&
           (le16toh(entry->e_tag) < tag || (le16toh(entry->e_tag) == tag && le32toh(entry->e_id) < id)))
        entry++;
    if (entry == end || le16toh(entry->e_tag) != tag || le32toh(entry->e_id) != id) {
        memmove(entry + 1, entry, (size_t)(end - entry) * sizeof *entry);
        *entry = (struct posix_acl_xattr_entry){.e_tag = htole16(tag), .e_id = htole32(id)};
        list->count++;
    }
    uint16_t before = entry->e_perm;
    entry->e_perm |= htole16((uint16_t)(rights & S_IRWXO));
    return entry->e_perm != before;
}

/* Gives the user the right to pass through `directory`, by an entry in its access control list. Returns 0, or
 * -1 with errno set. */
static int let_pass(int directory, uid_t user)
{
    struct access_list list = {.stored.header.a_version = htole32(POSIX_ACL_XATTR_VERSION)};
    const size_t head_bytes = sizeof list.stored.header, entry_bytes = sizeof *list.stored.entries;
    struct stat status;
    if (fstat(directory, &status) < 0)
        return -1;
    if (status.st_mode & S_IXOTH)
        return 0;
    /* Room is left for the user and the mask. */
    ssize_t bytes = fgetxattr(directory, ATTRIBUTE, &list.stored, sizeof list.stored - 2 * entry_bytes);
    if (bytes < 0 && errno != ENODATA)
        return -1;
    if (bytes > (ssize_t)head_bytes) {
        list.count = ((size_t)bytes - head_bytes) / entry_bytes;
    } else {
        allow(&list, ACL_USER_OBJ, NO_ID, status.st_mode >> 6);
        allow(&list, ACL_GROUP_OBJ, NO_ID, status.st_mode >> 3);
        allow(&list, ACL_OTHER, NO_ID, status.st_mode);
    }
    bool is_changed = allow(&list, ACL_USER, user, ACL_EXECUTE);
    is_changed |= allow(&list, ACL_MASK, NO_ID, status.st_mode >> 3 | ACL_EXECUTE);
    return is_changed
               ? fsetxattr(directory, ATTRIBUTE, &list.stored, head_bytes + list.count * entry_bytes, 0)
               : 0;
}

int data_access_grant(const char *data, uid_t user, gid_t group)
{
    enum { NAME, STORE, DRONE, LEVELS };
    int levels[LEVELS];
    if (chown(data, user, group) < 0)
        return -1;
    char *path = hive_strdup(data), *above = path;
    for (int level = NAME; level < LEVELS; level++) {
        above = dirname(above);
        levels[level] = open(above, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    }
    free(path);
    flock(levels[DRONE], LOCK_EX); /* other supervisors change the same lists */
    /* After a failure, the caller finds that the user has no access. */
    for (int level = NAME; level < LEVELS; level++)
        if (let_pass(levels[level], user) < 0 && errno == ENOTSUP && level != DRONE)
            fchmod(levels[level], S_IRWXU | S_IXGRP | S_IXOTH);
    for (int level = NAME; level < LEVELS; level++)
        if (levels[level] >= 0)
            close(levels[level]);
    return 0;
}

/* Returns the length of the first prefix of `path` that is a directory which the user cannot pass, or 0 if
 * there is none. */
static size_t find_closed(const char *path, uid_t user)
{
    size_t closed = 0;
    setfsuid(user);
    for (const char *end = path; !closed && (end = strchr(end + 1, '/'));) {
        struct stat status;
        char *inside = hive_format("%.*s/.", (int)(end - path), path);
        if (stat(inside, &status) < 0 && errno == EACCES)
            closed = (size_t)(end - path);
        free(inside);
    }
    setfsuid(geteuid());
    return closed;
}

/* Mounts an empty tmpfs over the directory above `path` that the user cannot pass, and binds `directory` at
 * `path` inside it. The call for an earlier path may have mounted the tmpfs already. */
static void bypass(const char *path, int directory, uid_t user)
{
    char way[PATH_MAX], source[32];
    snprintf(way, sizeof way, "%.*s", (int)find_closed(path, user), path);
    if (*way && mount("hive", way, "tmpfs", MS_NOSUID | MS_NODEV, "mode=0711,size=64k") < 0)
        return;
    if (access(path, F_OK) == 0)
        return;
    mode_t mask = umask(0);
    for (const char *end = path; *end;) {
        end = strchrnul(end + 1, '/');
        snprintf(way, sizeof way, "%.*s", (int)(end - path), path);
        mkdir(way, 0711);
    }
    umask(mask);
    snprintf(source, sizeof source, "/proc/self/fd/%d", directory);
    mount(source, path, NULL, MS_BIND | MS_REC, NULL);
}

/* Lets the user pass through the directories of the launcher that has started the drone. That works even
 * without the right to mount, as in a container. The files in these directories are readable by their owner
 * only. */
static void pass_launcher(uid_t user)
{
    static const char *const names[] = {"..", ".", "data"};
    const char *cluster = getenv("HIVE_TASK_CLUSTER");
    for (size_t i = 0; cluster && *cluster && i < sizeof names / sizeof *names; i++) {
        char *path = hive_format("%s/%s", cluster, names[i]);
        int directory = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        free(path);
        if (directory < 0)
            continue;
        flock(directory, LOCK_EX);
        let_pass(directory, user);
        close(directory);
    }
}

void data_access_open_way(const char *const paths[DATA_ACCESS_PATHS], uid_t user)
{
    int directories[DATA_ACCESS_PATHS];
    bool is_closed = false;
    for (size_t i = 0; i < DATA_ACCESS_PATHS; i++)
        is_closed |= *paths[i] && find_closed(paths[i], user);
    if (!is_closed)
        return;
    if (unshare(CLONE_NEWNS) < 0 || mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) < 0) {
        pass_launcher(user);
        return;
    }
    for (size_t i = 0; i < DATA_ACCESS_PATHS; i++)
        directories[i] = open(paths[i], O_PATH | O_DIRECTORY | O_CLOEXEC);
    for (size_t i = 0; i < DATA_ACCESS_PATHS; i++) {
        if (directories[i] < 0)
            continue;
        bypass(paths[i], directories[i], user);
        close(directories[i]);
    }
}
