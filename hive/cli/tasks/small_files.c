/* Finds what small files lose in a description. */
#include "cli/tasks/small_files.h"

#include "base/task_files.h"
#include "hive/memory.h"

const struct project_entry *small_files_find_loss(const struct listing *listing)
{
    for (size_t i = 0; i < listing->count; i++) {
        const struct project_entry *entry = &listing->entries[i];
        bool is_empty = entry->type == ENTRY_FOLDER && listing_skip(listing, i) == i + 1;
        unsigned mode = entry->mode | LISTING_SHARED_WRITING;
        if (entry->type == ENTRY_LINK || is_empty || (mode != 0777 && mode != 0666))
            return entry;
    }
    return NULL;
}

static bool is_of_git(const cJSON *file)
{
    char *path = hive_format("/%s/", hive_task_file_path(file));
    bool is_found = strstr(path, "/.git/") != NULL;
    free(path);
    return is_found;
}

static bool has_mark(const cJSON *file)
{
    return cJSON_IsFalse(hive_json_find(file, "executable"));
}

static cJSON *copy_without_mark(const cJSON *file)
{
    cJSON *copy = cJSON_Duplicate(file, true);
    if (has_mark(copy))
        cJSON_DeleteItemFromObjectCaseSensitive(copy, "executable");
    return copy;
}

bool small_files_are_equal(const cJSON *old, const cJSON *wanted)
{
    if (!old || !wanted)
        return false;
    const cJSON *next = wanted->child;
    for (const cJSON *file = old->child; file; file = file->next) {
        cJSON *plain = copy_without_mark(file);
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
    int marks = 0;
    for (cJSON *file = files ? files->child : NULL; file && marks < 2; file = file->next) {
        if (!hive_json_has(file, "executable"))
            cJSON_AddFalseToObject(file, "executable");
        marks += has_mark(file);
    }
}

bool small_files_are_exact(const cJSON *files, const struct listing *listing)
{
    int marks = 0;
    bool has_copied_link = false; /* then version 1.2.0 used a description, whatever that lost */
    for (const cJSON *file = files->child; file; file = file->next)
        marks += has_mark(file);
    for (size_t i = 0; i < listing->count; i++)
        has_copied_link |= listing->entries[i].target && listing->entries[i].type != ENTRY_LINK;
    return marks > (has_copied_link ? 1 : 0);
}

void small_files_set(cJSON *program, const cJSON *files)
{
    cJSON *copy = cJSON_Duplicate(files, true);
    cJSON_DeleteItemFromObjectCaseSensitive(program, "project");
    cJSON_DeleteItemFromObjectCaseSensitive(program, "files");
    cJSON_AddItemToObject(program, "files", copy);
}
