/* Decisions are based on what is on the disk now. Only the digest and the sizes are kept in memory. */
#include "drone/copies.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <inttypes.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <sys/eventfd.h>
#include <sys/param.h>
#include <unistd.h>

#include "base/cpu_time.h"
#include "base/json.h"
#include "hive/clock.h"
#include "hive/file.h"
#include "hive/memory.h"
#include "state/bytes.h"
#include "supervisor/terms.h"

#define IDENTITY_FILE  "identity"
#define IN_USE_FILE    "in-use"
#define FILLED_FILE    "filled"
#define DISMISSED_FILE "dismissed"
#define FILE_BYTES     1024
#define LOOK_MS        1000
/* A program that writes all the time changes the digest only this often. */
#define USE_PRECISION_MS 60000
/* Large trees are measured less often, so that measuring takes about 1/MEASURE_SHARE of a core. */
#define MEASURE_SHARE 500
/* A tree with more folders than this is not empty, even without a file. */
#define EMPTY_FOLDERS 64

struct copies {
    const struct data_store *store;
    pthread_t thread;
    /* An event descriptor that becomes readable when the thread is to end. */
    int stop;
    atomic_bool is_closed;
    /* This lock is held from a check of the disk to the change that depends on the check. */
    pthread_mutex_t disk_lock;
    /* Guards the members below. */
    pthread_mutex_t lock;
    struct data_copies measured;
    char digest[DATA_COPIES_DIGEST_BYTES];
};

/* ---- one directory ---- */

static char *path_of(const struct copies *copies, const char *name, const char *file)
{
    return hive_format("%s/%s/%s", copies->store->directory, name, file);
}

static int read_file(const struct copies *copies, const char *name, const char *file,
                     struct hive_buffer *text)
{
    char *path = path_of(copies, name, file);
    int result = hive_file_read(path, FILE_BYTES, text, NULL);
    free(path);
    return result;
}

static int write_file(const struct copies *copies, const char *name, const char *file, const char *text,
                      struct hive_error *error)
{
    char *path = path_of(copies, name, file);
    int result = hive_file_write(path, text, strlen(text), 0600, error);
    free(path);
    return result;
}

static void remove_file(const struct copies *copies, const char *name, const char *file)
{
    char *path = path_of(copies, name, file);
    unlink(path);
    free(path);
}

static bool has_file(const struct copies *copies, const char *name, const char *file)
{
    char *path = path_of(copies, name, file);
    bool exists = access(path, F_OK) == 0;
    free(path);
    return exists;
}

struct folders {
    char *paths[EMPTY_FOLDERS];
    size_t count;
};

/* Searches the folder `path` for a file, and adds its subfolders to `folders`. Returns the same values as
 * find_content. */
static int search_folder(const char *path, struct folders *folders)
{
    DIR *entries = opendir(path);
    if (!entries)
        return errno == ENOENT || hive_error_is_shortage(-errno) ? -errno : 0;
    int result = -ENOENT;
    for (const struct dirent *entry; result && (entry = readdir(entries));) {
        const char *name = entry->d_name;
        struct stat status;
        if (strcmp(name, ".") == 0 || strcmp(name, "..") == 0 || strcmp(name, "lost+found") == 0)
            continue;
        if (folders->count < EMPTY_FOLDERS &&
            fstatat(dirfd(entries), name, &status, AT_SYMLINK_NOFOLLOW) == 0 && S_ISDIR(status.st_mode))
            folders->paths[folders->count++] = hive_format("%s/%s", path, name);
        else
            result = 0;
    }
    closedir(entries);
    return result;
}

/* Searches the data of the copy `name` for any file. Returns 0 if there is one, or if a part cannot be read;
 * -ENOENT if there is none; or another negative errno if descriptors or memory ran out. It stops at the first
 * file, whereas fts(3) would read whole folders. */
static int find_content(const struct copies *copies, const char *name)
{
    struct folders folders = {.paths = {path_of(copies, name, "files")}, .count = 1};
    int result = -ENOENT;
    for (size_t i = 0; i < folders.count; i++) {
        if (result == -ENOENT)
            result = search_folder(folders.paths[i], &folders);
        free(folders.paths[i]);
    }
    return result;
}

/* Creates or removes the file "filled" of the copy `name`, according to whether the copy has files. A failure
 * is ignored, since the next call tries again. */
static void record_content(const struct copies *copies, const char *name)
{
    int result = find_content(copies, name);
    if (result == -ENOENT)
        remove_file(copies, name, FILLED_FILE);
    else if (!result && !has_file(copies, name, FILLED_FILE))
        write_file(copies, name, FILLED_FILE, "", NULL);
}

/* Writes the inode number and the time of creation of a folder of the copy `name` to `text`. A duplicate of
 * the folder has other values, so they tell it from the original. Returns false if the path is not a
 * directory. */
static bool describe_folder(const struct copies *copies, const char *name, const char *folder,
                            char text[FILE_BYTES])
{
    struct statx status = {0};
    char *path = path_of(copies, name, folder);
    bool exists = statx(AT_FDCWD, path, 0, STATX_TYPE | STATX_INO | STATX_BTIME, &status) == 0;
    if (!(status.stx_mask & STATX_BTIME))
        status.stx_btime = (struct statx_timestamp){0};
    snprintf(text, FILE_BYTES, "%" PRIu64 " %" PRId64 ".%09u\n", (uint64_t)status.stx_ino,
             (int64_t)status.stx_btime.tv_sec, status.stx_btime.tv_nsec);
    free(path);
    return exists && S_ISDIR(status.stx_mode);
}

/* Fills `copy` from the file "identity" in the directory `name`. If that file is missing or damaged, the
 * copy's name is derived from the directory's. Returns 0, or a negative errno if descriptors or memory ran
 * out, which proves nothing about the copy. */
static int read_identity(const struct copies *copies, const char *name, struct data_copy *copy)
{
    struct hive_buffer text = {0};
    *copy = (struct data_copy){0};
    int result = read_file(copies, name, IDENTITY_FILE, &text);
    if (result || hive_json_parse(text.data, text.size, data_identity_fields, copy, NULL)) {
        const char *suffix = strrchr(name, '-');
        *copy = (struct data_copy){.flaw = result == -ENOENT ? DATA_FLAW_NONE : DATA_FLAW_DAMAGED};
        snprintf(copy->name, sizeof copy->name, "%.*s",
                 (int)(suffix ? (size_t)(suffix - name) : strlen(name)), name);
    }
    snprintf(copy->directory, sizeof copy->directory, "%.*s", DATA_COPY_DIRECTORY_BYTES - 1, name);
    hive_buffer_finish(&text);
    return hive_error_is_shortage(result) ? result : 0;
}

/* Raises the last use of the copy to the modification time in `status`, unless that time is in the future. */
static void add_use(struct data_copy *copy, const struct stat *status)
{
    int64_t modified_ms = (int64_t)status->st_mtime * 1000;
    if (modified_ms > copy->used_at_ms && modified_ms <= hive_clock_unix_ms())
        copy->used_at_ms = modified_ms;
}

/* Fills `copy` with the identity and the flaws of the copy in the directory `name`. Returns 0, -ENOENT if
 * there is no such directory, or another negative errno if descriptors or memory ran out. */
static int read_copy(const struct copies *copies, const char *name, struct data_copy *copy)
{
    char folder[FILE_BYTES];
    struct hive_buffer in_use = {0};
    int result = describe_folder(copies, name, ".", folder) ? read_identity(copies, name, copy) : -ENOENT;
    if (result)
        return result;
    result = read_file(copies, name, IN_USE_FILE, &in_use);
    if (result != -ENOENT && (!in_use.size || strcmp(in_use.data, folder) != 0))
        copy->flaw = DATA_FLAW_TORN;
    char *identity = path_of(copies, name, IDENTITY_FILE);
    struct stat status;
    if (stat(identity, &status) == 0) /* a start must count at once, but measuring is rare */
        add_use(copy, &status);
    free(identity);
    copy->is_dismissed = has_file(copies, name, DISMISSED_FILE);
    if (!describe_folder(copies, name, "files", folder))
        copy->flaw = DATA_FLAW_NO_FILES;
    if (!copy->flaw && has_file(copies, name, FILLED_FILE) && !in_use.size) {
        result = find_content(copies, name);
        if (result == -ENOENT)
            copy->flaw = DATA_FLAW_EMPTIED;
    }
    hive_buffer_finish(&in_use);
    return hive_error_is_shortage(result) ? result : 0;
}

static int set_in_use(const struct copies *copies, const char *name, struct hive_error *error)
{
    char folder[FILE_BYTES];
    struct hive_buffer old = {0};
    describe_folder(copies, name, ".", folder);
    bool is_set = !read_file(copies, name, IN_USE_FILE, &old) && old.size && strcmp(old.data, folder) == 0;
    hive_buffer_finish(&old);
    return is_set ? 0 : write_file(copies, name, IN_USE_FILE, folder, error);
}

static int create(const struct copies *copies, const struct data_mark *mark, struct hive_error *error)
{
    char *path;
    int result = data_store_provide(copies->store, mark->copy.directory,
                                    mark->is_for_container ? DATA_FOR_CONTAINER : DATA_FOR_DRONE_USER, &path);
    free(path);
    return result ? hive_error_set(error, result, "cannot create a directory in %s: %s",
                                   copies->store->directory, strerror(-result))
                  : 0;
}

/* Writes the files that record `mark` in the copy's directory. The file "identity" is written last, so that a
 * duplicate with the new identity also has the file "in-use". Writing it syncs the directory. */
static int write_mark(const struct copies *copies, const struct data_mark *mark, struct hive_error *error)
{
    const char *name = mark->copy.directory;
    struct hive_buffer json = {0};
    if (mark->copy.is_dismissed)
        return write_file(copies, name, DISMISSED_FILE, "", error);
    remove_file(copies, name, DISMISSED_FILE);
    int result = mark->is_new ? create(copies, mark, error) : 0;
    record_content(copies, name);
    if (!result && mark->is_starting)
        result = set_in_use(copies, name, error);
    else if (!result && mark->seen.flaw == DATA_FLAW_TORN)
        remove_file(copies, name, IN_USE_FILE);
    json_append_struct(&json, data_identity_fields, &mark->copy);
    hive_buffer_append_text(&json, "\n");
    if (!result)
        result = write_file(copies, name, IDENTITY_FILE, json.data, error);
    char *identity = path_of(copies, name, IDENTITY_FILE);
    if (!mark->is_starting) /* a move or a restore is no use of the files */
        utimensat(AT_FDCWD, identity, (struct timespec[2]){0}, 0);
    free(identity);
    hive_buffer_finish(&json);
    return result;
}

int copies_mark(struct copies *copies, const struct data_mark *mark, struct hive_error *error)
{
    struct data_copy found;
    if (copies->is_closed)
        return -ESHUTDOWN;
    pthread_mutex_lock(&copies->disk_lock);
    int result = read_copy(copies, mark->copy.directory, &found);
    if (result && result != -ENOENT)
        hive_error_set(error, result, "cannot read %s: %s", mark->copy.directory, strerror(-result));
    else
        result = data_mark_fits(mark, result ? NULL : &found) ? write_mark(copies, mark, error) : -ESTALE;
    pthread_mutex_unlock(&copies->disk_lock);
    return result;
}

int copies_check(struct copies *copies, const char *name, uint64_t generation)
{
    struct data_copy found;
    int result = copies ? read_copy(copies, name, &found) : -EIO;
    if (result)
        return result == -ENOENT ? 0 : result;
    return found.generation == generation ? 0 : -ESTALE;
}

bool copies_is_as_seen(struct copies *copies, const struct data_copy *seen)
{
    struct data_copy found;
    return read_copy(copies, seen->directory, &found) == 0 && data_copy_is_alike(&found, seen);
}

int copies_enter(struct copies *copies, const char *name, uint64_t generation)
{
    struct data_copy found;
    if (!generation)
        return 0;
    if (!copies)
        return -EIO;
    pthread_mutex_lock(&copies->disk_lock);
    int result = read_copy(copies, name, &found);
    if (!result || result == -ENOENT)
        result =
            data_copy_admits(result ? NULL : &found, generation) ? set_in_use(copies, name, NULL) : -ESTALE;
    pthread_mutex_unlock(&copies->disk_lock);
    return result;
}

void copies_leave(struct copies *copies, const char *name)
{
    struct data_copy found;
    if (!copies || !*name)
        return;
    pthread_mutex_lock(&copies->disk_lock);
    if (read_copy(copies, name, &found) == 0 && !found.flaw) {
        if (found.generation)
            record_content(copies, name);
        remove_file(copies, name, IN_USE_FILE);
    }
    pthread_mutex_unlock(&copies->disk_lock);
}

/* ---- the list ---- */

static int is_data(const struct dirent *entry)
{
    return task_terms_is_data_name(entry->d_name);
}

/* Adds the last measured sizes to the copies in `list`, and stores the digest of the list in both `list` and
 * `copies`. */
static void add_sizes_and_digest(struct copies *copies, struct data_copies *list)
{
    uint64_t hash = 0;
    pthread_mutex_lock(&copies->lock);
    for (size_t i = 0; i < list->count; i++) {
        struct data_copy *copy = &list->items[i];
        const struct data_copy *measured = data_copies_find(&copies->measured, copy->directory);
        copy->has_bytes = measured && measured->has_bytes;
        copy->bytes = copy->has_bytes ? measured->bytes : 0;
        copy->used_at_ms = copy->has_bytes ? MAX(copy->used_at_ms, measured->used_at_ms) : 0;
        const uint64_t numbers[] = {copy->generation,      copy->flaw,
                                    copy->is_dismissed,    copy->has_bytes,
                                    (uint64_t)copy->bytes, (uint64_t)copy->used_at_ms / USE_PRECISION_MS};
        hash = bytes_hash(hash, numbers, sizeof numbers);
        hash = bytes_hash(hash, copy->directory, strlen(copy->directory));
        hash = bytes_hash(hash, copy->application, strlen(copy->application));
        hash = bytes_hash(hash, copy->name, strlen(copy->name));
    }
    snprintf(list->digest, sizeof list->digest, "%" PRIx64, hash);
    memcpy(copies->digest, list->digest, sizeof list->digest);
    pthread_mutex_unlock(&copies->lock);
}

/* Reads all copies of the store from the disk into `list`. Returns 0 or a negative errno. The caller frees
 * `list->items`, also after a failure. */
static int read_list(struct copies *copies, struct data_copies *list)
{
    struct dirent **entries = NULL;
    int count = scandir(copies->store->directory, &entries, is_data, alphasort);
    int result = count < 0 && errno != ENOENT ? -errno : 0;
    *list = (struct data_copies){0};
    for (int i = 0; i < count; i++) {
        struct data_copy copy;
        int code = read_copy(copies, entries[i]->d_name, &copy);
        if (!code)
            data_copies_put(list, &copy);
        else if (code != -ENOENT)
            result = code;
        free(entries[i]);
    }
    free((void *)entries);
    if (!result)
        add_sizes_and_digest(copies, list);
    return result;
}

int copies_append(struct copies *copies, const char *after, struct hive_buffer *json)
{
    struct data_copies list;
    int result = read_list(copies, &list);
    if (!result)
        data_copies_append_page(&list, after, DATA_COPIES_PAGE, json);
    free(list.items);
    return result;
}

void copies_digest(struct copies *copies, char digest[DATA_COPIES_DIGEST_BYTES])
{
    pthread_mutex_lock(&copies->lock);
    memcpy(digest, copies->digest, sizeof copies->digest);
    pthread_mutex_unlock(&copies->lock);
}

/* ---- the thread ---- */

/* Waits up to `wait_ms` for the request to end the thread, and returns true if it has come. */
static bool is_stopped(const struct copies *copies, int wait_ms)
{
    return poll(&(struct pollfd){.fd = copies->stop, .events = POLLIN}, 1, wait_ms) > 0;
}

/* Walks through the files of `copy`, and sets its size and its time of last use. Both stay unknown if a part
 * cannot be read, such as the files of a container's user. */
static void measure(const struct copies *copies, struct data_copy *copy)
{
    char *paths[] = {path_of(copies, copy->directory, "files"), NULL};
    FTS *tree = fts_open(paths, FTS_PHYSICAL | FTS_COMFOLLOW | FTS_NOCHDIR, NULL);
    copy->has_bytes = tree != NULL;
    copy->bytes = 0;
    for (const FTSENT *entry; copy->has_bytes && (entry = fts_read(tree));) {
        const struct stat *status = entry->fts_statp;
        if (entry->fts_info == FTS_DNR || entry->fts_info == FTS_ERR || entry->fts_info == FTS_NS) {
            copy->has_bytes = entry->fts_errno == ENOENT;
            continue;
        }
        add_use(copy, status);
        if (entry->fts_info == FTS_D)
            copy->has_bytes = !is_stopped(copies, 0);
        else if (entry->fts_info == FTS_F && entry->fts_level && status->st_nlink)
            copy->bytes += (int64_t)status->st_blocks * S_BLKSIZE / (int64_t)status->st_nlink;
    }
    if (tree)
        fts_close(tree);
    free(paths[0]);
}

/* Measures the copies in `list`: all of them if `is_due`, and otherwise only the new ones. Keeps the list as
 * `copies->measured`, and takes ownership of its items. */
static void measure_list(struct copies *copies, struct data_copies *list, bool is_due)
{
    for (size_t i = 0; i < list->count; i++)
        if (is_due || !data_copies_find(&copies->measured, list->items[i].directory))
            measure(copies, &list->items[i]);
    pthread_mutex_lock(&copies->lock);
    free(copies->measured.items);
    copies->measured = *list;
    pthread_mutex_unlock(&copies->lock);
}

static void *watch(void *argument)
{
    struct copies *copies = argument;
    int64_t due_ms = 0;
    do {
        struct data_copies list;
        bool is_due = hive_clock_monotonic_ms() >= due_ms;
        int64_t before_us = hive_clock_thread_us();
        if (read_list(copies, &list) == 0)
            measure_list(copies, &list, is_due);
        else
            free(list.items);
        if (is_due)
            due_ms = hive_clock_monotonic_ms() + (hive_clock_thread_us() - before_us) * MEASURE_SHARE / 1000;
    } while (!is_stopped(copies, LOOK_MS));
    return NULL;
}

struct copies *copies_start(const struct data_store *store)
{
    struct copies *copies = hive_malloc(sizeof *copies);
    *copies = (struct copies){.store = store,
                              .stop = eventfd(0, EFD_CLOEXEC),
                              .disk_lock = PTHREAD_MUTEX_INITIALIZER,
                              .lock = PTHREAD_MUTEX_INITIALIZER,
                              .digest = "unread"};
    if (copies->stop >= 0 && pthread_create(&copies->thread, NULL, watch, copies) == 0)
        return copies;
    if (copies->stop >= 0)
        close(copies->stop);
    free(copies);
    return NULL;
}

void copies_close(struct copies *copies)
{
    if (copies)
        copies->is_closed = true;
}

void copies_destroy(struct copies *copies)
{
    if (!copies)
        return;
    eventfd_write(copies->stop, 1);
    pthread_join(copies->thread, NULL);
    close(copies->stop);
    free(copies->measured.items);
    free(copies);
}
