/* Finds what small files lose in a description. */
#include "cli/tasks/small_files.h"

#include "base/task_files.h"
#include "cli/cli.h"
#include "cli/tasks/files.h"
#include "hive/memory.h"

/* A description gives 0644 or 0755. Modes that differ only by the usual umasks count as these. */
#define UMASK_BITS 0022U

/* NULL: the entry arrives as it is. */
static const char *loss_of(const struct listing *listing, size_t number)
{
    const struct project_entry *entry = &listing->entries[number];
    unsigned mode = entry->mode | UMASK_BITS;
    if (entry->type == ENTRY_LINK)
        return "is sent as a copy, not as a link";
    if (entry->type == ENTRY_FOLDER && listing_skip(listing, number) == number + 1)
        return "is empty, and not sent";
    return mode == 0777 || mode == 0666 ? NULL : "is sent without its mode";
}

static bool has_path(const struct listing *listing, const char *path)
{
    for (size_t i = 0; i < listing->count; i++)
        if (strcmp(listing->entries[i].path, path) == 0)
            return true;
    return false;
}

/* The length of the path without its last part, but with the slash before that. */
static size_t folder_bytes(const char *path, size_t bytes)
{
    while (bytes && path[bytes - 1] != '/')
        bytes--;
    return bytes;
}

static bool has_target(const struct listing *listing, const struct project_entry *link)
{
    char *target = cli_files_normalize(link->target);
    const char *rest = target;
    size_t bytes = folder_bytes(link->path, strlen(link->path));
    for (; bytes && strncmp(rest, "../", 3) == 0; rest += 3)
        bytes = folder_bytes(link->path, bytes - 1);
    char *path = hive_format("%.*s%s", (int)bytes, link->path, rest);
    bool is_found = has_path(listing, path);
    free(path);
    free(target);
    return is_found;
}

bool small_files_need_project(const struct listing *listing)
{
    bool has_loss = false;
    for (size_t i = 0; i < listing->count; i++) {
        if (listing->entries[i].type == ENTRY_LINK && !has_target(listing, &listing->entries[i]))
            return false;
        has_loss = has_loss || loss_of(listing, i);
    }
    return has_loss;
}

void small_files_warn(const struct listing *listing, const char *reason)
{
    size_t number = 0;
    while (number < listing->count && !loss_of(listing, number))
        number++;
    if (number < listing->count)
        cli_fail(HIVE_EXIT_OK, "%s %s, %s", listing->entries[number].path, loss_of(listing, number), reason);
}

static bool is_of_git(const cJSON *file)
{
    char *path = hive_format("/%s/", hive_task_file_path(file));
    bool is_found = strstr(path, "/.git/") != NULL;
    free(path);
    return is_found;
}

bool small_files_are_equal(const cJSON *old, const cJSON *wanted)
{
    if (!old || !wanted)
        return false;
    const cJSON *next = wanted->child;
    for (const cJSON *file = old->child; file; file = file->next) {
        cJSON *plain = small_files_without_mark(file);
        bool is_next = next && cJSON_Compare(plain, next, true);
        cJSON_Delete(plain);
        if (is_next)
            next = next->next;
        else if (!is_of_git(file))
            return false;
    }
    return !next;
}

void small_files_mark(cJSON *files)
{
    cJSON *file = files ? files->child : NULL;
    while (file && hive_json_has(file, "executable"))
        file = file->next;
    if (file)
        cJSON_AddFalseToObject(file, "executable");
}

static bool has_mark(const cJSON *file)
{
    return cJSON_IsFalse(hive_json_find(file, "executable"));
}

bool small_files_are_marked(const cJSON *files)
{
    const cJSON *file = files ? files->child : NULL;
    while (file && !has_mark(file))
        file = file->next;
    return file != NULL;
}

cJSON *small_files_without_mark(const cJSON *file)
{
    cJSON *copy = cJSON_Duplicate(file, true);
    if (has_mark(copy))
        cJSON_DeleteItemFromObjectCaseSensitive(copy, "executable");
    return copy;
}

void small_files_set(cJSON *program, const cJSON *files)
{
    cJSON *copy = cJSON_Duplicate(files, true);
    cJSON_DeleteItemFromObjectCaseSensitive(program, "project");
    cJSON_DeleteItemFromObjectCaseSensitive(program, "files");
    cJSON_AddItemToObject(program, "files", copy);
}
