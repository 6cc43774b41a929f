/* An archive is made of blocks: a header for each member, and then its content. A member of type 'x' has the
 * pax records of the next one, each as "LENGTH KEY=VALUE\n". See "pax" in POSIX. */
#include "tarball/extras.h"

#include <errno.h>
#include <fcntl.h>
#include <pwd.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "hive/memory.h"

#define BLOCK_BYTES   ((size_t)512)
#define RECORDS_BYTES ((size_t)4 * 1024 * 1024)
#define ATTRIBUTE     "SCHILY.xattr."

struct header {
    char name[100], mode[8], uid[8], gid[8], size[12], time[12], checksum[8], type, target[100], magic[8],
        user[32], group[32], device[16], prefix[155];
};

struct member {
    size_t path_bytes, records_bytes;
    uid_t user;
    gid_t group;
};

struct record {
    const char *key, *value, *end;
};

/* Parses the pax record at `*at` into `record`, and advances `*at`. Returns false at `end`, and at a
 * malformed record. A NUL must follow the records. */
static bool next_record(struct record *record, const char **at, const char *end)
{
    char *blank;
    size_t bytes = *at < end ? strtoull(*at, &blank, 10) : 0;
    if (!bytes || bytes > (size_t)(end - *at) || *blank != ' ' || blank >= *at + bytes - 1)
        return false;
    *at += bytes;
    const char *sign = memchr(blank, '=', (size_t)(*at - 1 - blank));
    *record = (struct record){blank + 1, sign ? sign + 1 : NULL, *at - 1};
    return sign != NULL;
}

/* Returns the value of the first pax record that begins with `start`, such as "path=", or NULL. The caller
 * frees the value. */
static char *find_record(const struct hive_buffer *records, const char *start)
{
    struct record record;
    for (const char *at = records->data; at && next_record(&record, &at, records->data + records->size);)
        if (strncmp(record.key, start, strlen(start)) == 0)
            return hive_memdup(record.value, (size_t)(record.end - record.value));
    return NULL;
}

/* Returns a number of the current member: the value of its pax record `key` if there is one, or else the
 * octal `field` of its header. */
static uint64_t number_of(const struct extras *extras, const char *key, const char *field, size_t bytes)
{
    char *text = find_record(&extras->records, key), *octal = hive_memdup(field, bytes);
    uint64_t number = text ? strtoull(text, NULL, 10) : strtoull(octal, NULL, 8);
    free(octal);
    free(text);
    return number;
}

#define NUMBER(field) number_of(extras, #field "=", header->field, sizeof header->field)

/* Returns the id of the member's owner on this machine. The owner's name takes precedence, since the user may
 * have another number here. */
static uid_t user_of(const struct extras *extras, const struct header *header)
{
    struct passwd entry, *found = NULL;
    char texts[4096], *name = hive_memdup(header->user, sizeof header->user);
    if (*name)
        getpwnam_r(name, &entry, texts, sizeof texts, &found);
    free(name);
    return found ? found->pw_uid : (uid_t)NUMBER(uid);
}

static void add_member(struct extras *extras, const struct header *header)
{
    char *attribute = find_record(&extras->records, ATTRIBUTE "user.");
    bool has_extras = attribute || extras->needs_owners;
    free(attribute);
    if (!has_extras)
        return;
    char *path = find_record(&extras->records, "GNU.sparse.name=");
    if (!path)
        path = find_record(&extras->records, "path=");
    if (!path)
        path = hive_format("%.155s/%.100s", header->prefix, header->name);
    struct member member = {strlen(path) + 1, attribute ? extras->records.size : 0, geteuid(), getegid()};
    if (extras->needs_owners) {
        member.user = user_of(extras, header);
        member.group = (gid_t)NUMBER(gid);
    }
    hive_buffer_append(&extras->members, &member, sizeof member);
    hive_buffer_append(&extras->members, path, member.path_bytes);
    hive_buffer_append(&extras->members, extras->records.data, member.records_bytes);
    hive_buffer_append(&extras->members, "", 1);
    free(path);
}

/* Returns the size at which `extras->header` is complete: one block, and the pax records if it announces
 * any. */
static size_t wanted_bytes(const struct extras *extras)
{
    const struct header *header = (const struct header *)extras->header.data;
    if (extras->header.size < BLOCK_BYTES || header->type != 'x')
        return BLOCK_BYTES;
    return BLOCK_BYTES + MIN(NUMBER(size), RECORDS_BYTES);
}

static void take_header(struct extras *extras)
{
    const struct header *header = (const struct header *)extras->header.data;
    size_t read_bytes = extras->header.size - BLOCK_BYTES;
    extras->skipped_bytes = roundup(NUMBER(size), BLOCK_BYTES) - read_bytes;
    if (header->type >= '0' && header->type <= '7')
        add_member(extras, header);
    hive_buffer_clear(&extras->records);
    hive_buffer_append(&extras->records, extras->header.data + BLOCK_BYTES, read_bytes);
    hive_buffer_clear(&extras->header);
}

void extras_read(struct extras *extras, const char *data, size_t bytes)
{
    for (size_t at = 0, taken; at < bytes; at += taken) {
        taken = MIN(bytes - at, extras->skipped_bytes);
        extras->skipped_bytes -= taken;
        if (taken)
            continue;
        taken = MIN(bytes - at, wanted_bytes(extras) - extras->header.size);
        hive_buffer_append(&extras->header, data + at, taken);
        if (extras->header.size == wanted_bytes(extras))
            take_header(extras);
    }
}

void extras_finish(struct extras *extras)
{
    hive_buffer_finish(&extras->header);
    hive_buffer_finish(&extras->records);
    hive_buffer_finish(&extras->members);
}

/* Opens `path` below `root` with O_PATH, without following a symbolic link or "..". Returns the descriptor,
 * or -1. */
static int open_below(const char *root, const char *path)
{
    char *copy = hive_strdup(path), *rest = copy;
    int file = open(root, O_PATH | O_CLOEXEC);
    for (const char *name; file >= 0 && (name = strsep(&rest, "/"));) {
        if (!*name || strcmp(name, ".") == 0)
            continue;
        int next = strcmp(name, "..") == 0 ? -1 : openat(file, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
        close(file);
        file = next;
    }
    free(copy);
    return file;
}

/* Sets the extended attributes (user.*) of the pax `records` on the file `path`. As in tar, it is no error if
 * the file system has no attributes. */
static void set_attributes(const char *path, const char *records, size_t bytes)
{
    struct record record;
    for (const char *at = records; next_record(&record, &at, records + bytes);) {
        if (strncmp(record.key, ATTRIBUTE "user.", strlen(ATTRIBUTE "user.")) != 0)
            continue;
        struct hive_buffer name = {0};
        for (const char *key = record.key + strlen(ATTRIBUTE); key < record.value - 1; key++) {
            bool is_sign = strncmp(key, "%3D", 3) == 0;
            hive_buffer_append(&name, is_sign ? "=" : key, 1);
            key += is_sign || strncmp(key, "%25", 3) == 0 ? 2 : 0;
        }
        setxattr(path, name.data, record.value, (size_t)(record.end - record.value), 0);
        hive_buffer_finish(&name);
    }
}

/* Gives one unpacked file the attributes and the group of its member. The owner cannot be changed, so a file
 * of another user than root gets that user's rights for everybody. Returns -EPERM if a file of another user
 * was private. */
static int apply(int file, const struct member *member, const char *records)
{
    char path[32];
    struct stat status;
    snprintf(path, sizeof path, "/proc/self/fd/%d", file);
    if (fstat(file, &status) < 0 || S_ISLNK(status.st_mode))
        return 0;
    mode_t mode = status.st_mode & ALLPERMS;
    if (member->records_bytes && chmod(path, mode | S_IWUSR) == 0)
        set_attributes(path, records, member->records_bytes);
    if (member->group != getegid() && chown(path, (uid_t)-1, member->group) < 0 && errno != EPERM &&
        errno != EINVAL)
        return -errno;
    /* A program that keeps a file private usually insists on owning it. */
    if (member->user != geteuid() && !(mode & S_IROTH))
        return -EPERM;
    if (member->user != geteuid() && member->user != 0)
        mode = (mode & ~(mode_t)(S_ISUID | S_ISGID)) | ((mode & S_IRWXU) >> 6) * 011;
    return chmod(path, mode) < 0 ? -errno : 0;
}

int extras_apply(const struct extras *extras, const char *root, struct hive_error *error)
{
    struct member member;
    for (size_t at = 0; at < extras->members.size;
         at += sizeof member + member.path_bytes + member.records_bytes + 1) {
        memcpy(&member, extras->members.data + at, sizeof member);
        const char *path = extras->members.data + at + sizeof member;
        int file = open_below(root, path);
        if (file < 0)
            continue;
        int result = apply(file, &member, path + member.path_bytes);
        close(file);
        if (result)
            return hive_error_set(error, result, "cannot give %.200s to the user %u: %s%s",
                                  path + (*path == '/'), member.user, strerror(-result),
                                  result == -EPERM ? "; use a drone that runs as root" : "");
    }
    return 0;
}
