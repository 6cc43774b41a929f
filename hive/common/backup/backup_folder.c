/* Finds backups and their files by name. */
#include "backup/backup_folder.h"

#include <dirent.h>
#include <errno.h>
#include <fnmatch.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/json.h"
#include "hive/file.h"
#include "hive/memory.h"
#include "options/words.h"

#define CONTENTS_BYTES ((size_t)64 * 1024 * 1024)

static int is_backup(const struct dirent *entry)
{
    return fnmatch("[0-9][0-9][0-9][0-9][0-9][0-9]_[0-9]*-[0-9][0-9]-[0-9][0-9]_[0-9][0-9][0-9][0-9]",
                   entry->d_name, 0) == 0;
}

long backup_folder_list(const char *folder, struct hive_strings *names)
{
    struct dirent **entries = NULL;
    long number = 0;
    int count = scandir(folder, &entries, is_backup, versionsort);
    for (int i = 0; i < count; i++) {
        hive_strings_append(names, entries[i]->d_name, strlen(entries[i]->d_name));
        number = strtol(entries[i]->d_name, NULL, 10);
        free(entries[i]);
    }
    free(entries);
    return number;
}

static bool has_contents(const char *directory)
{
    return file_exists_in(directory, BACKUP_CONTENTS);
}

char *backup_folder_find(const char *path, struct hive_error *error)
{
    struct hive_strings names = {0};
    if (access(path, R_OK | X_OK) < 0) {
        hive_error_set(error, -errno, "cannot read the folder %s: %s", path, strerror(errno));
        return NULL;
    }
    if (has_contents(path))
        return hive_strdup(path);
    backup_folder_list(path, &names);
    char *newest = names.count ? hive_format("%s/%s", path, names.items[names.count - 1]) : NULL;
    hive_strings_finish(&names);
    if (newest && has_contents(newest))
        return newest;
    hive_error_set(error, -ENOENT, "%s has no complete backup of 'hive backup'", newest ? newest : path);
    free(newest);
    return NULL;
}

char *backup_folder_snapshot(const char *path, struct hive_error *error)
{
    struct stat status;
    if (stat(path, &status) < 0 || !S_ISDIR(status.st_mode))
        return hive_strdup(path);
    char *directory = backup_folder_find(path, error);
    char *snapshot = directory ? hive_format("%s/" BACKUP_SNAPSHOT, directory) : NULL;
    free(directory);
    return snapshot;
}

char *backup_folder_of_snapshot(const char *snapshot)
{
    char *directory = realpath(snapshot, NULL);
    if (!directory)
        return NULL;
    char *slash = strrchr(directory, '/');
    *slash = '\0';
    if (strcmp(slash + 1, BACKUP_SNAPSHOT) == 0 && has_contents(directory))
        return directory;
    free(directory);
    return NULL;
}

char *backup_folder_next_command(const char *snapshot)
{
    struct hive_buffer command = {0};
    char *directory = backup_folder_of_snapshot(snapshot);
    if (directory) {
        hive_buffer_append_text(&command, "hive restore");
        words_append_quoted(&command, directory);
    }
    free(directory);
    return command.data;
}

cJSON *backup_folder_read(const char *directory, struct hive_error *error)
{
    struct hive_buffer text = {0};
    char *path = hive_format("%s/" BACKUP_CONTENTS, directory);
    int result = hive_file_read(path, CONTENTS_BYTES, &text, error);
    cJSON *contents = result ? NULL : hive_json_parse_object(text.data, text.size, error);
    hive_buffer_finish(&text);
    free(path);
    return contents;
}

const cJSON *backup_folder_find_entry(const cJSON *contents, const char *name)
{
    const cJSON *entry, *entries = hive_json_find(contents, "data");
    cJSON_ArrayForEach(entry, entries)
        if (strcmp(json_text(entry, "name"), name) == 0)
            return entry;
    return NULL;
}

/* Returns the full name of data that the backup `other` has and `own` lacks, or NULL. Data that its own
 * cluster has deleted does not count. */
static const char *find_lacking(const cJSON *own, const cJSON *other)
{
    const cJSON *entry, *entries = hive_json_find(other, "data");
    if (strcmp(json_text(own, "cluster"), json_text(other, "cluster")) == 0)
        return NULL;
    cJSON_ArrayForEach(entry, entries)
        if (!backup_folder_find_entry(own, json_text(entry, "name")))
            return json_text(entry, "name");
    return NULL;
}

/* Returns a sentence that names a backup in `folder` with a later date than that of the highest number, or
 * NULL. Two folders that were copied into one have such backups. */
static char *describe_later_date(const char *folder)
{
    struct hive_strings names = {0};
    char *sentence = NULL;
    backup_folder_list(folder, &names);
    const char *chosen = names.count ? names.items[names.count - 1] : NULL, *latest = chosen;
    for (size_t i = 0; i < names.count; i++)
        if (strcmp(strchr(names.items[i], '_'), strchr(latest, '_')) > 0)
            latest = names.items[i];
    if (latest != chosen)
        sentence = hive_format("%s/%s has a later date than %s, which counts as the newest by its number: "
                               "name the backup that you mean",
                               folder, latest, chosen);
    hive_strings_finish(&names);
    return sentence;
}

char *backup_folder_describe_other_choice(const char *backup)
{
    struct hive_strings names = {0};
    char *directory = backup_folder_find(backup, NULL), *sentence = NULL;
    char *folder = directory ? realpath(directory, NULL) : NULL;
    cJSON *own = folder ? backup_folder_read(folder, NULL) : NULL;
    if (own) {
        *strrchr(folder, '/') = '\0';
        backup_folder_list(folder, &names);
    }
    for (size_t i = names.count; i > 0 && !sentence; i--) {
        char *path = hive_format("%s/%s", folder, names.items[i - 1]);
        cJSON *other = backup_folder_read(path, NULL);
        const char *name = find_lacking(own, other);
        if (name)
            sentence = hive_format("this backup has no data %s, but %s of another cluster has",
                                   name + (*name == '/'), path);
        cJSON_Delete(other);
        free(path);
    }
    hive_strings_finish(&names);
    cJSON_Delete(own);
    free(folder);
    free(directory);
    return sentence ? sentence : describe_later_date(backup);
}

char *backup_folder_archive(const char *directory, const char *name)
{
    char *path = hive_format("%s/%s.tar", directory, name + (*name == '/'));
    for (char *slash = path + strlen(directory) + 1; (slash = strchr(slash, '/'));)
        *slash = '+';
    return path;
}
