/* Combines local files with those that a program has, and compares the files of two programs. */
#include "cli/tasks/copies.h"

#include <errno.h>

#include "base/task_files.h"
#include "cli/tasks/files.h"
#include "cli/tasks/projects.h"
#include "cli/tasks/small_files.h"
#include "hive/encoding.h"
#include "hive/memory.h"
#include "project/ignore.h"
#include "project/scan.h"

#define SHOWN_DIFFERENCES 10
#define REMEDY            ": with a file " IGNORE_FILE ", even an empty one, a folder is sent as it is"

static const char *project_of(const cJSON *program)
{
    const char *id = "";
    hive_json_string(program, "project", &id, NULL);
    return id;
}

/* ---- the files that a program has ---- */

static int load_small_files(const cJSON *files, struct project *loaded, struct hive_error *error)
{
    struct hive_buffer contents = {0};
    const cJSON *file;
    cJSON_ArrayForEach(file, files) {
        struct project_entry entry = {.type = ENTRY_FILE,
                                      .mode = cJSON_IsTrue(hive_json_find(file, "executable")) ? 0755 : 0644,
                                      .path = hive_strdup(hive_task_file_path(file)),
                                      .offset = contents.size};
        hive_json_bytes(file, "content", &contents, NULL);
        entry.size = contents.size - entry.offset;
        pieces_hash(contents.data + entry.offset, entry.size, entry.hash);
        listing_add_parents(&loaded->listing, entry.path);
        listing_add(&loaded->listing, entry);
    }
    loaded->stream = hive_buffer_take(&contents);
    return listing_settle(&loaded->listing, error);
}

/* Gives `loaded` a listing. If it comes from the cluster, it also gets an id. */
static int load(const struct cli *cli, const cJSON *program, struct project *loaded, struct hive_error *error)
{
    const char *id = project_of(program);
    if (!*id)
        return load_small_files(hive_json_find(program, "files"), loaded, error);
    const struct project *kept = cli_projects_find(id);
    if (!kept)
        return cli_projects_fetch_listing(cli, id, loaded, error);
    struct fsm_bytes encoded = {kept->stream, pieces_listing_bytes(pieces_view(&kept->index))};
    return listing_decode(&loaded->listing, encoded, kept->offsets[kept->count], error);
}

static void set_project(cJSON *program, const struct project *project)
{
    cJSON_DeleteItemFromObjectCaseSensitive(program, "files");
    cJSON_DeleteItemFromObjectCaseSensitive(program, "project");
    cJSON_AddStringToObject(program, "project", project->id);
}

/* Gives the program a project with the listing of `loaded`, which the caller has changed. `small` is as for
 * cli_projects_keep. */
static int rebuild(const struct cli *cli, cJSON *program, struct project *loaded, const char *recipe,
                   const cJSON *small, struct hive_error *error)
{
    const struct project *kept = *project_of(program) ? cli_projects_find(project_of(program)) : NULL;
    struct project project = {.listing = loaded->listing};
    loaded->listing = (struct listing){0};
    int result = listing_settle(&project.listing, error);
    if (!result)
        result = listing_check_limits(&project.listing, error);
    if (!result && *loaded->id)
        result = cli_projects_fetch_contents(cli, loaded, &project.listing, error);
    if (!result)
        result = project_build(&project, kept ? kept->stream : loaded->stream, error);
    if (!result)
        set_project(program, cli_projects_keep(&project, recipe, small));
    project_finish(&project);
    return result;
}

int cli_copies_remove(const struct cli *cli, cJSON *program, const char *path, struct hive_error *error)
{
    struct project loaded = {0};
    char *clean = cli_files_normalize(path);
    int result = load(cli, program, &loaded, error);
    if (!result && !listing_remove(&loaded.listing, clean))
        result = hive_error_set(error, -ENOENT, "the task has no file or folder '%s'", path);
    if (!result)
        result = rebuild(cli, program, &loaded, "", NULL, error);
    project_finish(&loaded);
    free(clean);
    return result;
}

/* ---- local files ---- */

static int scan_entry(const char *base, const char *entry, struct listing *listing, bool *is_marked,
                      struct hive_error *error)
{
    struct scan_source source;
    int result = cli_files_parse(base, entry, &source, error);
    if (!result)
        result = scan_tree(&source, listing, is_marked, error);
    scan_source_finish(&source);
    return result;
}

/* The array "files" that the program would have, or NULL if they do not fit into the description. */
static cJSON *read_small_files(const cJSON *program, const char *base, const struct hive_strings *entries)
{
    cJSON *trial = cJSON_Duplicate(program, true);
    bool fits = true;
    for (size_t i = 0; i < entries->count && fits; i++)
        fits = cli_files_add(trial, base, entries->items[i], NULL) == 0;
    char *text = cJSON_PrintUnformatted(trial);
    fits = fits && strlen(text) <= HIVE_TASK_TEXT_BYTES;
    cJSON *files = fits ? cJSON_DetachItemFromObjectCaseSensitive(trial, "files") : NULL;
    cJSON_free(text);
    cJSON_Delete(trial);
    return files;
}

/* An absolute target, such as the interpreter of a virtual environment, may exist on the drone. */
static bool leads_outside(const struct project_entry *link)
{
    const char *target = link->target;
    for (const char *slash = link->path; (slash = strchr(slash, '/')) && !strncmp(target, "../", 3); slash++)
        target += 3;
    return strncmp(target, "../", 3) == 0;
}

static void warn_of_broken_link(const struct listing *listing)
{
    for (size_t i = 0; i < listing->count; i++) {
        const struct project_entry *entry = &listing->entries[i];
        if (entry->type == ENTRY_LINK && leads_outside(entry)) {
            cli_fail(HIVE_EXIT_OK, "%s is a link to %s, which is outside the project: only the link is sent",
                     entry->path, entry->target);
            return;
        }
    }
}

static int add_entries(const struct cli *cli, cJSON *program, const char *base,
                       const struct hive_strings *entries, const char *recipe, size_t *culprit,
                       struct hive_error *error)
{
    struct project loaded = {0};
    bool is_project = *project_of(program), may_warn = !cli || !cli->quiet;
    int result = load(cli, program, &loaded, error);
    for (size_t i = 0; i < entries->count && !result; i++) {
        result = scan_entry(base, entries->items[i], &loaded.listing, &is_project, error);
        *culprit = result ? i : entries->count;
    }
    cJSON *small = is_project ? NULL : read_small_files(program, base, entries);
    if (small && listing_settle(&loaded.listing, NULL))
        result = -EINVAL;
    if (small && (result || !small_files_need_project(&loaded.listing))) {
        result = 0;
        small_files_set(program, small);
        if (may_warn)
            small_files_warn(&loaded.listing, "as a link leads to files that are not sent" REMEDY);
    } else if (!result) {
        if (may_warn)
            warn_of_broken_link(&loaded.listing);
        result = rebuild(cli, program, &loaded, recipe, small, error);
    }
    cJSON_Delete(small);
    project_finish(&loaded);
    return result;
}

int cli_copies_add(const struct cli *cli, cJSON *program, const char *base,
                   const struct hive_strings *entries, size_t *culprit, struct hive_error *error)
{
    struct hive_buffer recipe = {0};
    int result = 0;
    *culprit = entries->count;
    if (!entries->count)
        return 0;
    /* The services of an application often have the same files, which are then read once. */
    hive_buffer_append_text(&recipe, base ? base : "");
    for (size_t i = 0; i < entries->count; i++)
        hive_json_append_string(&recipe, entries->items[i], strlen(entries->items[i]));
    bool has_none = !*project_of(program) && !hive_json_has(program, "files");
    const struct project *known = has_none ? cli_projects_find(recipe.data) : NULL;
    if (known)
        set_project(program, known);
    else
        result = add_entries(cli, program, base, entries, has_none ? recipe.data : "", culprit, error);
    hive_buffer_finish(&recipe);
    return result;
}

/* ---- differences ---- */

void cli_copies_keep_form(const struct cli *cli, const cJSON *old, cJSON *request)
{
    cJSON *program = cli_projects_program_of(request);
    const char *id = project_of(program);
    const cJSON *files = hive_json_find(old, "files");
    cJSON *wanted = cJSON_GetObjectItemCaseSensitive(program, "files");
    if (*id && small_files_are_marked(files))
        return;
    if (!small_files_are_equal(files, *id ? cli_projects_small_files(id) : wanted)) {
        small_files_mark(wanted);
        return;
    }
    if (*id && !cli->quiet)
        small_files_warn(&cli_projects_find(id)->listing, "until a file changes" REMEDY);
    small_files_set(program, files);
}

static bool are_equal(const struct project_entry *a, const struct project_entry *b)
{
    return a->type == b->type && a->mode == b->mode && memcmp(a->hash, b->hash, sizeof a->hash) == 0 &&
           (a->type != ENTRY_LINK || strcmp(a->target, b->target) == 0);
}

/* Takes the line. A path can have any bytes, but JSON cannot. */
static void add_line(cJSON *lines, char *line)
{
    bool is_text = hive_is_utf8(line, strlen(line));
    for (char *at = line; !is_text && *at; at++)
        if ((unsigned char)*at > '~')
            *at = '?';
    cJSON_AddItemToArray(lines, cJSON_CreateString(line));
    free(line);
}

static void add_difference(cJSON *lines, char sign, const struct project_entry *entry, size_t *count)
{
    static const char *const words[] = {
        [ENTRY_FILE] = "file", [ENTRY_FOLDER] = "folder", [ENTRY_LINK] = "link"};
    if (++*count <= SHOWN_DIFFERENCES)
        add_line(lines, hive_format("%c %s %s", sign, words[entry->type], entry->path));
}

/* A folder that only one side has is one difference. Returns their number. */
static size_t add_differences(const struct listing *old, const struct listing *wanted, cJSON *lines)
{
    size_t count = 0;
    for (size_t a = 0, b = 0; a < old->count || b < wanted->count;) {
        int order = a < old->count ? -1 : 1;
        if (a < old->count && b < wanted->count)
            order = listing_compare(old->entries[a].path, wanted->entries[b].path);
        if (order < 0) {
            add_difference(lines, '-', &old->entries[a], &count);
            a = listing_skip(old, a);
        } else if (order > 0) {
            add_difference(lines, '+', &wanted->entries[b], &count);
            b = listing_skip(wanted, b);
        } else {
            if (!are_equal(&old->entries[a], &wanted->entries[b]))
                add_difference(lines, '~', &wanted->entries[b], &count);
            a++;
            b++;
        }
    }
    return count;
}

void cli_copies_compare(const struct cli *cli, const cJSON *old, const cJSON *wanted, cJSON *lines)
{
    struct project before = {0}, after = {0};
    struct hive_error error;
    size_t count = 0;
    if (strcmp(project_of(old), project_of(wanted)) == 0)
        return;
    /* The project of a job that has ended may have been freed. */
    if (!load(cli, old, &before, &error) && !load(cli, wanted, &after, &error))
        count = add_differences(&before.listing, &after.listing, lines);
    if (!count)
        add_line(lines, hive_strdup("~ files"));
    if (count > SHOWN_DIFFERENCES)
        add_line(lines, hive_format("~ files: %zu more", count - SHOWN_DIFFERENCES));
    project_finish(&before);
    project_finish(&after);
}
