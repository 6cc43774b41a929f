/* A directory is renamed before it is removed, so that no program ever finds it half removed. */
#include "drone/data.h"

#include <dirent.h>
#include <errno.h>
#include <pthread.h>
#include <sys/stat.h>
#include <unistd.h>

#include "hive/file.h"
#include "hive/log.h"
#include "hive/memory.h"
#include "hive/random.h"

#define DELETED   ".deleted-"
#define ID_DIGITS (DRONE_STORE_BYTES - 1)

static void *remove_tree(void *path)
{
    struct hive_error error;
    if (hive_file_remove_tree(path, &error))
        hive_log_warning("deleted data is not removed completely", LOG_S("reason", error.message));
    free(path);
    return NULL;
}

/* Starts a thread that removes the tree at `path`, and takes ownership of the string. Files that are left are
 * removed after the next start of the drone. */
static void begin_removal(char *path)
{
    pthread_t thread;
    if (pthread_create(&thread, NULL, remove_tree, path) == 0)
        pthread_detach(thread);
    else
        free(path);
}

static void continue_removals(const char *directory)
{
    DIR *entries = opendir(directory);
    if (!entries)
        return;
    for (const struct dirent *entry; (entry = readdir(entries));)
        if (strncmp(entry->d_name, DELETED, strlen(DELETED)) == 0 ||
            strncmp(entry->d_name, DATA_STORE_INCOMING, strlen(DATA_STORE_INCOMING)) == 0)
            begin_removal(hive_format("%s/%s", directory, entry->d_name));
    closedir(entries);
}

/* Reads the id of the store from its file, or creates a random id and saves it if the file is missing. */
static int find_id(struct data_store *store, struct hive_error *error)
{
    struct hive_buffer text = {0};
    char *path = hive_format("%s/.id", store->directory);
    int result = hive_file_read(path, DRONE_STORE_BYTES, &text, error);
    if (result == -ENOENT) {
        hive_random_hex(store->id, ID_DIGITS);
        result = hive_file_write(path, store->id, ID_DIGITS, 0600, error);
        if (!result)
            result = hive_file_sync_parent(store->directory, error);
    } else if (!result && text.size && strspn(text.data, "0123456789abcdef") == ID_DIGITS) {
        memcpy(store->id, text.data, ID_DIGITS);
    } else if (!result) {
        result = hive_error_set(error, -EINVAL, "%s is damaged: restore it from a backup", path);
    }
    hive_buffer_finish(&text);
    free(path);
    return result;
}

int data_store_open(struct data_store *store, const char *drone_directory, struct hive_error *error)
{
    char *path = hive_format("%s/" DRONE_STORE_FOLDER, drone_directory);
    int result = hive_file_make_directories(path, 0700, error);
    *store = (struct data_store){.directory = result ? NULL : realpath(path, NULL)};
    if (store->directory) {
        continue_removals(store->directory);
        result = find_id(store, error);
    } else if (!result) {
        result = hive_error_set(error, -errno, "cannot find %s: %s", path, strerror(errno));
    }
    if (result)
        data_store_finish(store);
    free(path);
    return result;
}

void data_store_finish(struct data_store *store)
{
    free(store->directory);
    *store = (struct data_store){0};
}

static int make_directory(const char *path, mode_t mode)
{
    if (mkdir(path, mode) < 0)
        return errno == EEXIST ? 0 : -errno;
    return chmod(path, mode) < 0 ? -errno : hive_file_sync_parent(path, NULL);
}

int data_store_provide(const struct data_store *store, const char *name, enum data_user user, char **path)
{
    *path = NULL;
    if (!store->directory)
        return -ENOENT;
    char *outer = hive_format("%s/%s", store->directory, name), *files = hive_format("%s/files", outer);
    int result = make_directory(outer, 0700);
    /* Only the engine knows which user of this machine a container runs as. */
    mode_t mode = user == DATA_FOR_CONTAINER ? 0777 : 0700;
    struct stat status;
    if (!result)
        result = make_directory(files, mode);
    bool is_undecided =
        !result && stat(files, &status) == 0 && (status.st_mode & ALLPERMS) == DATA_STORE_UNDECIDED;
    if (is_undecided && chmod(files, mode) < 0)
        result = -errno;
    /* A container may have used the directory before. The supervisor makes the program's user its owner. */
    if (!result && user == DATA_FOR_OTHER_USER && geteuid() == 0 && chmod(files, 0700) < 0)
        result = -errno;
    free(outer);
    if (result)
        free(files);
    else
        *path = files;
    return result;
}

int data_store_delete(const struct data_store *store, const char *name, struct hive_error *error)
{
    if (!store->directory)
        return hive_error_set(error, -EIO, "this drone cannot open the data of its services: see its log");
    char suffix[DRONE_STORE_BYTES];
    hive_random_hex(suffix, ID_DIGITS);
    char *path = hive_format("%s/%s", store->directory, name),
         *deleted = hive_format("%s/" DELETED "%s", store->directory, suffix);
    int result = 0;
    if (rename(path, deleted) == 0) {
        hive_log_info("data deleted", LOG_S("name", name));
        result = hive_file_sync_directory(store->directory, error);
        begin_removal(hive_strdup(deleted));
    } else if (errno != ENOENT) {
        result = hive_error_set(error, -errno, "cannot delete %s: %s", path, strerror(errno));
    }
    free(deleted);
    free(path);
    return result;
}
