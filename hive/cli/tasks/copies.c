/* Combines local files with the files that a program already has. */
#include "cli/tasks/copies.h"

#include <errno.h>

#include "base/json.h"
#include "base/task_files.h"
#include "cli/tasks/files.h"
#include "cli/tasks/first_lines.h"
#include "cli/tasks/projects.h"
#include "hive/memory.h"
#include "project/ignore.h"
#include "project/scan.h"

const char *cli_copies_project_of(const cJSON *program)
{
    return json_text(program, "project");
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

int cli_copies_load(const struct cli *cli, const cJSON *program, struct project *loaded,
                    struct hive_error *error)
{
    const char *id = cli_copies_project_of(program);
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

/* Builds a project in memory from the changed listing of `loaded`, and puts its id into the JSON `program` in
 * place of the former files. It fetches contents from the cluster if necessary, and moves the listing out of
 * `loaded`. The project is kept together with `recipe`, a text that identifies its sources, and `small`, the
 * same files as a JSON array or NULL. Returns 0, or a negative errno and a message. */
static int rebuild(const struct cli *cli, cJSON *program, struct project *loaded, const char *recipe,
                   const cJSON *small, struct hive_error *error)
{
    const struct project *kept =
        *cli_copies_project_of(program) ? cli_projects_find(cli_copies_project_of(program)) : NULL;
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
    int result = cli_copies_load(cli, program, &loaded, error);
    if (!result && !listing_remove(&loaded.listing, clean))
        result = hive_error_set(error, -ENOENT, "the task has no file or folder '%s'", path);
    if (!result)
        result = rebuild(cli, program, &loaded, "", NULL, error);
    project_finish(&loaded);
    free(clean);
    return result;
}

/* ---- local files ---- */

const struct project_entry *cli_copies_find_loss(const struct listing *listing)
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

/* Reads the local files that `entries` name, and returns the array "files" that the program would have with
 * them. Returns NULL if they cannot be read or do not fit into the description. */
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

static int scan_sources(struct scan_request *request, struct listing *listing, size_t *culprit,
                        struct hive_error *error)
{
    for (*culprit = 0; *culprit < request->count; ++*culprit) {
        size_t first = listing->count;
        int result = scan_tree(request, *culprit, listing, error);
        if (result)
            return result;
        first_lines_read(&request->sources[*culprit], listing, first);
    }
    return 0;
}

static bool is_absolute(const struct project_entry *link)
{
    return link->type == ENTRY_LINK && *link->target == '/';
}

static bool is_copied(const struct project_entry *link)
{
    return link->type != ENTRY_LINK;
}

static const char *find_link(const struct listing *listing, bool (*is_wanted)(const struct project_entry *))
{
    for (size_t i = 0; i < listing->count; i++)
        if (listing->entries[i].target && is_wanted(&listing->entries[i]))
            return listing->entries[i].path;
    return NULL;
}

/* Scans the sources of `request`, and adds their files to the program: to its description if nothing is lost
 * by that, and otherwise as a project. `small` is the array "files" for the description, or NULL if the files
 * do not fit there. */
static int add_sources(const struct cli *cli, cJSON *program, struct scan_request *request,
                       const cJSON *small, const char *recipe, size_t *culprit, struct hive_error *error)
{
    struct project loaded = {0};
    bool may_warn = !cli || !cli->quiet;
    int result = cli_copies_load(cli, program, &loaded, error);
    if (!result)
        result = scan_sources(request, &loaded.listing, culprit, error);
    if (!result)
        result = listing_settle(&loaded.listing, error);
    if (request->is_marked)
        small = NULL;
    if (request->unlike_git && may_warn)
        cli_notice("warning: %s is left out, unlike in git: its line in " IGNORE_FILE
                   " is indented, ends with a tab or begins with ./",
                   request->unlike_git);
    const char *copied = find_link(&loaded.listing, is_copied);
    if (copied && may_warn && !request->copies_absolute_links)
        cli_notice("the link %s leads out of the sent files, so its target is sent", copied);
    /* Released versions send such a link as a copy, and programs rely on that. */
    const char *link =
        small && !request->copies_absolute_links ? find_link(&loaded.listing, is_absolute) : NULL;
    if (!result && link) {
        if (may_warn)
            cli_notice(
                "warning: the absolute link %s is sent as a copy only while the files are small: make it "
                "relative to keep the copy, or add a file " IGNORE_FILE " to send the link",
                link);
        request->copies_absolute_links = true;
        result = add_sources(cli, program, request, small, recipe, culprit, error);
    } else if (!result && small && !cli_copies_find_loss(&loaded.listing)) {
        cli_projects_set_small_files(program, small);
    } else if (!result) {
        result = rebuild(cli, program, &loaded, recipe, small, error);
    }
    project_finish(&loaded);
    return result;
}

static int add_entries(const struct cli *cli, cJSON *program, const char *base,
                       const struct hive_strings *entries, const char *recipe, size_t *culprit,
                       struct hive_error *error)
{
    struct scan_source *sources = hive_calloc(entries->count, sizeof *sources);
    struct scan_request request = {.sources = sources, .count = entries->count};
    int result = 0;
    for (size_t i = 0; i < entries->count && !result; i++) {
        result = cli_files_parse(base, entries->items[i], &sources[i], error);
        *culprit = result ? i : entries->count;
    }
    cJSON *small =
        result || *cli_copies_project_of(program) ? NULL : read_small_files(program, base, entries);
    if (!result)
        result = add_sources(cli, program, &request, small, recipe, culprit, error);
    for (size_t i = 0; i < entries->count; i++)
        scan_source_finish(&sources[i]);
    free(sources);
    free(request.unlike_git);
    cJSON_Delete(small);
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
    bool has_none = !*cli_copies_project_of(program) && !hive_json_has(program, "files");
    const struct project *known = has_none ? cli_projects_find(recipe.data) : NULL;
    if (known)
        set_project(program, known);
    else
        result = add_entries(cli, program, base, entries, has_none ? recipe.data : "", culprit, error);
    hive_buffer_finish(&recipe);
    return result;
}
