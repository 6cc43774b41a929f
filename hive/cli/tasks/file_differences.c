/* Neither another umask nor an upgrade of Hive is a change of the files. */
#include "cli/tasks/file_differences.h"

#include <sys/stat.h>

#include "cli/tasks/copies.h"
#include "cli/tasks/projects.h"
#include "cli/tasks/released_forms.h"
#include "hive/encoding.h"
#include "hive/memory.h"

#define SHOWN_DIFFERENCES 10

struct differences {
    bool is_job;
    cJSON *lines;
    size_t count;
};

/* Appends `line` to the differences, and frees it. A path can have any bytes but JSON cannot, so in a line
 * that is not UTF-8, bytes outside ASCII become '?'. */
static void add_line(struct differences *found, char *line)
{
    bool is_text = hive_is_utf8(line, strlen(line));
    for (char *at = line; !is_text && *at; at++)
        if ((unsigned char)*at > '~')
            *at = '?';
    cJSON_AddItemToArray(found->lines, cJSON_CreateString(line));
    free(line);
}

static void add(struct differences *found, const char *change, const char *path)
{
    if (++found->count <= SHOWN_DIFFERENCES)
        add_line(found, hive_format("%s %s", change, path));
}

static void add_entry(struct differences *found, char sign, const struct project_entry *entry)
{
    static const char *const words[] = {
        [ENTRY_FILE] = "file", [ENTRY_FOLDER] = "folder", [ENTRY_LINK] = "link"};
    char change[16];
    snprintf(change, sizeof change, "%c %s", sign, words[entry->type]);
    add(found, change, entry->path);
}

/* Records an entry that only one listing has as one difference, together with all entries below it. Returns
 * the position after those entries. */
static size_t add_tree(struct differences *found, char sign, const struct listing *listing, size_t number)
{
    size_t end = listing_skip(listing, number);
    bool counts = !found->is_job;
    for (size_t i = number; i < end; i++)
        counts |= listing->entries[i].type != ENTRY_FOLDER;
    if (counts)
        add_entry(found, sign, &listing->entries[number]);
    return end;
}

static bool have_same_target(const struct project_entry *a, const struct project_entry *b)
{
    return a->target && b->target && strcmp(a->target, b->target) == 0;
}

static void add_changes(struct differences *found, const struct project_entry *old,
                        const struct project_entry *wanted)
{
    unsigned modes = (old->mode ^ wanted->mode) & ~LISTING_SHARED_WRITING;
    bool decides = wanted->type == ENTRY_FILE && modes & S_IXUSR;
    if (old->type != wanted->type || memcmp(old->hash, wanted->hash, sizeof old->hash) != 0 ||
        (old->type == ENTRY_LINK && !have_same_target(old, wanted)))
        add_entry(found, '~', wanted);
    else if (modes && (decides || !found->is_job))
        add(found, "~ mode", wanted->path);
}

static void add_listings(struct differences *found, const struct listing *old, const struct listing *wanted)
{
    for (size_t a = 0, b = 0; a < old->count || b < wanted->count;) {
        int order = a < old->count ? -1 : 1;
        if (a < old->count && b < wanted->count)
            order = listing_compare(old->entries[a].path, wanted->entries[b].path);
        if (order < 0) {
            a = add_tree(found, '-', old, a);
        } else if (order > 0) {
            b = add_tree(found, '+', wanted, b);
        } else {
            const struct project_entry *before = &old->entries[a++], *after = &wanted->entries[b];
            /* Version 1.2.0 has sent links that are now copied. */
            if (found->is_job && have_same_target(before, after)) {
                b = listing_skip(wanted, b);
            } else {
                add_changes(found, before, after);
                b++;
            }
        }
    }
}

static void add_programs(const struct cli *cli, const cJSON *old, const cJSON *program,
                         struct differences *found)
{
    struct project before = {0}, small = {0};
    struct hive_error error;
    const struct project *after = cli_projects_find(cli_copies_project_of(program));
    if (!*cli_copies_project_of(program)) {
        cli_copies_load(cli, program, &small, &error);
        char *contents = small.stream;
        project_build(&small, contents, &error);
        free(contents);
        after = &small;
    }
    /* The project of a job that has ended may have been freed. Then only its id is known. */
    if (cli_copies_load(cli, old, &before, &error) == 0)
        add_listings(found, &before.listing, &after->listing);
    else if (!found->is_job || !project_differs_by_umask(after, cli_copies_project_of(old)))
        add(found, "~", "files");
    if (found->count > SHOWN_DIFFERENCES)
        add_line(found, hive_format("~ files: %zu more", found->count - SHOWN_DIFFERENCES));
    project_finish(&small);
    project_finish(&before);
}

enum files_relation file_differences_relate(const cJSON *old, const cJSON *program, const cJSON *small,
                                            const struct listing *listing)
{
    const char *old_id = cli_copies_project_of(old), *id = cli_copies_project_of(program);
    const cJSON *old_files = hive_json_find(old, "files");
    if (!*id)
        return released_files_are_equal(old_files, hive_json_find(program, "files")) ? FILES_SAME
                                                                                     : FILES_TO_COMPARE;
    if (strcmp(old_id, id) == 0)
        return FILES_SAME;
    if (released_files_are_equal(old_files, small) && released_files_may_be_lossy(old_files, listing))
        return FILES_IN_EARLIER_FORM;
    return FILES_TO_COMPARE;
}

static void copy_files(const cJSON *from, cJSON *to)
{
    draft_copy_field(from, to, "files");
    draft_copy_field(from, to, "project");
}

void file_differences_list(const struct cli *cli, const cJSON *old, bool is_job, cJSON *request, cJSON *lines)
{
    cJSON *program = cli_projects_program_of(request);
    const char *id = cli_copies_project_of(program);
    const struct listing *listing = *id ? &cli_projects_find(id)->listing : NULL;
    struct differences found = {is_job, lines, 0};
    enum files_relation relation =
        file_differences_relate(old, program, cli_projects_small_files(id), listing);
    if (relation == FILES_TO_COMPARE)
        add_programs(cli, old, program, &found);
    if (relation == FILES_IN_EARLIER_FORM && !is_job && !cli->quiet)
        cli_notice("%s, and all other modes, links and empty folders, arrive once a file changes",
                   cli_copies_find_loss(listing)->path);
    cJSON *checked = cJSON_Duplicate(program, true);
    /* If a job runs again, then with the files as they are now. */
    if (relation == FILES_SAME || (!found.count && !is_job))
        copy_files(old, program);
    else
        released_files_mark(cJSON_GetObjectItemCaseSensitive(program, "files"));
    char *text = cJSON_PrintUnformatted(program);
    if (strlen(text) > HIVE_TASK_TEXT_BYTES) /* the form that has passed the check is shorter */
        copy_files(checked, program);
    cJSON_free(text);
    cJSON_Delete(checked);
}
