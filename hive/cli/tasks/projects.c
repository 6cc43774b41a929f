/* Uploads projects, and fetches those of running tasks. Uploads are encrypted with the cluster's token, as
 * programs are: somebody else may listen at the address of a queen that has died. */
#include "cli/tasks/projects.h"

#include <errno.h>

#include "cli/applications/runs.h"
#include "cli/progress.h"
#include "hive/json.h"
#include "hive/memory.h"
#include "project/transfer.h"
#include "security/seal.h"

#define MIB (1024.0 * 1024)

/* How often an upload is tried. The cluster may free its pieces while this process is suspended. */
#define UPLOADS 3

static struct kept {
    struct kept *next;
    struct project project;
    char *recipe;
    cJSON *small;
} * all_kept;

const struct project *cli_projects_keep(struct project *project, const char *recipe, const cJSON *small)
{
    struct kept *kept = hive_malloc(sizeof *kept);
    *kept = (struct kept){all_kept, *project, hive_strdup(recipe), cJSON_Duplicate(small, true)};
    *project = (struct project){0};
    all_kept = kept;
    return &kept->project;
}

const struct project *cli_projects_find(const char *name)
{
    for (const struct kept *kept = all_kept; kept; kept = kept->next)
        if (strcmp(kept->project.id, name) == 0 || strcmp(kept->recipe, name) == 0)
            return &kept->project;
    return NULL;
}

const cJSON *cli_projects_small_files(const char *id)
{
    for (const struct kept *kept = all_kept; kept; kept = kept->next)
        if (strcmp(kept->project.id, id) == 0)
            return kept->small;
    return NULL;
}

void cli_projects_set_small_files(cJSON *program, const cJSON *files)
{
    cJSON_DeleteItemFromObjectCaseSensitive(program, "project");
    cJSON_DeleteItemFromObjectCaseSensitive(program, "files");
    cJSON_AddItemToObject(program, "files", cJSON_Duplicate(files, true));
}

cJSON *cli_projects_program_of(cJSON *request)
{
    return cJSON_GetObjectItemCaseSensitive(request, hive_json_has(request, "exec") ? "exec" : "container");
}

/* ---- both directions ---- */

struct exchange {
    const struct cli *cli;
    const struct project *project;
    bool is_upload;
    bool *is_wanted;
    size_t done_bytes, wanted_bytes;
};

static size_t size_of(const struct project *project, size_t number)
{
    return project->offsets[number + 1] - project->offsets[number];
}

static const char *upload_query(const struct cli *cli)
{
    return *cli->target.token ? "?sealed=1" : "";
}

static void append_body(const struct cli *cli, const struct hive_buffer *content, struct hive_buffer *body)
{
    if (*cli->target.token)
        seal_bytes(cli->target.token, content->data, content->size, body);
    else
        hive_buffer_append(body, content->data, content->size);
}

static void provide_piece(void *context, size_t number, struct hive_buffer *body)
{
    const struct exchange *exchange = context;
    const struct project *project = exchange->project;
    struct hive_buffer packed = {0};
    pieces_pack(project->stream + project->offsets[number], size_of(project, number), &packed);
    append_body(exchange->cli, &packed, body);
    hive_buffer_finish(&packed);
}

static int take_answer(void *context, size_t number, struct fsm_bytes body, struct hive_error *error)
{
    struct exchange *exchange = context;
    const struct project *project = exchange->project;
    exchange->done_bytes += size_of(project, number);
    run_on_transfer(exchange->cli);
    cli_progress(exchange->cli, "%s files: %.1f of %.1f MiB", exchange->is_upload ? "sending" : "fetching",
                 (double)exchange->done_bytes / MIB, (double)exchange->wanted_bytes / MIB);
    if (exchange->is_upload)
        return 0;
    return pieces_expand(pieces_view(&project->index), number, body,
                         project->stream + project->offsets[number], error);
}

static size_t count_wanted_bytes(const struct exchange *exchange)
{
    size_t bytes = 0;
    for (size_t i = 0; i < exchange->project->count; i++)
        bytes += exchange->is_wanted[i] ? size_of(exchange->project, i) : 0;
    return bytes;
}

/* Uploads or fetches the wanted pieces, and shows the progress. The first requests go to `queen`, which has
 * just answered. */
static enum hive_exit run_exchange(struct exchange *exchange, const char *queen, struct hive_error *error)
{
    const struct cli *cli = exchange->cli;
    struct hive_target target = cli_copy_target(cli);
    hive_target_prefer(&target, queen);
    struct transfer transfer = {.client = hive_http_client_create(),
                                .target = &target,
                                .timeout_ms = cli->timeout_ms + TRANSFER_ATTEMPT_MS,
                                .id = exchange->project->id,
                                .query = exchange->is_upload ? upload_query(cli) : "",
                                .is_wanted = exchange->is_wanted,
                                .count = exchange->project->count,
                                .provide = exchange->is_upload ? provide_piece : NULL,
                                .take = take_answer,
                                .context = exchange};
    exchange->wanted_bytes = count_wanted_bytes(exchange);
    enum hive_exit result = transfer_run(&transfer, error);
    cli_progress_clear();
    hive_http_client_destroy(transfer.client);
    hive_target_finish(&target);
    return result;
}

/* Sends `index` to the leader as the index of project `id`, or requests the index if `index` is NULL. */
static enum hive_exit call_project(const struct cli *cli, const char *id, const struct hive_buffer *index,
                                   struct hive_answer *answer, struct hive_error *error)
{
    struct hive_buffer body = {0};
    char *path = hive_format("/projects/%s%s", id, index ? upload_query(cli) : "");
    struct hive_call call = {.method = "GET",
                             .path = path,
                             .timeout_ms = cli->timeout_ms,
                             .is_idempotent = true,
                             .is_for_leader = true};
    if (index) {
        append_body(cli, index, &body);
        call.method = "PUT";
        call.content_type = "application/octet-stream";
        call.body = body.data;
        call.body_bytes = body.size;
    }
    enum hive_exit result = hive_call(&cli->target, &call, answer, error);
    hive_buffer_finish(&body);
    free(path);
    return result;
}

/* ---- uploads ---- */

/* Returns -ENOSPC if the wanted pieces need more than the `free_bytes` of the cluster's store, and otherwise
 * 0. An upload that cannot succeed must not take the room that other writes need. */
static int check_room(struct exchange *exchange, int64_t free_bytes, struct hive_error *error)
{
    struct hive_buffer body = {0};
    int64_t needed = 0;
    if ((int64_t)count_wanted_bytes(exchange) <= free_bytes / 2)
        return 0;
    for (size_t i = 0; i < exchange->project->count; i++) {
        hive_buffer_clear(&body);
        if (exchange->is_wanted[i])
            provide_piece(exchange, i, &body);
        needed += (int64_t)body.size;
    }
    hive_buffer_finish(&body);
    if (needed <= free_bytes)
        return 0;
    return hive_error_set(
        error, -ENOSPC,
        "they need %.1f MiB more in the cluster's store, which has room for %.1f MiB: leave "
        "some out with .hiveignore, or raise --max-store-bytes of the queens",
        (double)needed / MIB, (double)free_bytes / MIB);
}

static int read_missing(struct exchange *exchange, const struct hive_buffer *body, bool *has_old_nodes,
                        struct hive_error *error)
{
    cJSON *json = hive_json_parse_object(body->data, body->size, error);
    const cJSON *missing = NULL, *number;
    int64_t free_bytes = INT64_MAX;
    int result = json ? hive_json_array(json, "missing", &missing, error) : -EINVAL;
    cJSON_ArrayForEach(number, missing) {
        if (number->valueint >= 0 && (size_t)number->valueint < exchange->project->count)
            exchange->is_wanted[number->valueint] = true;
    }
    hive_json_int(json, "free_bytes", 0, INT64_MAX, &free_bytes, NULL);
    hive_json_bool(json, "has_old_drones", has_old_nodes, NULL);
    cJSON_Delete(json);
    pieces_drop_repeats(pieces_view(&exchange->project->index), exchange->is_wanted);
    return result ? result : check_room(exchange, free_bytes, error);
}

static enum hive_exit upload(const struct cli *cli, const struct project *project, bool *has_old_nodes,
                             struct hive_error *error)
{
    struct exchange exchange = {cli, project, true,
                                .is_wanted = hive_calloc(project->count + 1, sizeof(bool))};
    struct hive_answer answer;
    enum hive_exit result = call_project(cli, project->id, &project->index, &answer, error);
    if (result == HIVE_EXIT_NOT_FOUND || strcmp(answer.problem.type, "too-old") == 0) {
        hive_error_set(error, 0, "a queen runs a version without projects: upgrade all queens first");
        *has_old_nodes = true;
        result = HIVE_EXIT_FAILED;
    }
    if (!result && read_missing(&exchange, &answer.body, has_old_nodes, error))
        result = HIVE_EXIT_FAILED;
    if (!result)
        result = run_exchange(&exchange, answer.from, error);
    hive_answer_finish(&answer);
    free(exchange.is_wanted);
    return result;
}

enum hive_exit cli_projects_send(const struct cli *cli, cJSON *request)
{
    struct hive_error error;
    cJSON *program = cli_projects_program_of(request);
    const char *id = cJSON_GetStringValue(hive_json_find(program, "project"));
    const struct project *project = id ? cli_projects_find(id) : NULL;
    bool has_old_nodes = false;
    if (!project)
        return HIVE_EXIT_OK;
    enum hive_exit result = HIVE_EXIT_NOT_FOUND;
    for (int i = 0; i < UPLOADS && result == HIVE_EXIT_NOT_FOUND; i++)
        result = upload(cli, project, &has_old_nodes, &error);
    const cJSON *small = cli_projects_small_files(id);
    if (has_old_nodes && small) {
        if (!cli->quiet)
            cli_notice("warning: modes, links and empty folders are not kept until all nodes are "
                       "upgraded");
        cli_projects_set_small_files(program, small);
        return HIVE_EXIT_OK;
    }
    return result ? cli_fail(result, "cannot send the files: %s", error.message) : HIVE_EXIT_OK;
}

enum hive_exit cli_projects_send_text(const struct cli *cli, char **request)
{
    if (!all_kept)
        return HIVE_EXIT_OK;
    cJSON *json = cJSON_Parse(*request);
    assert(json); /* this process has printed it */
    enum hive_exit result = cli_projects_send(cli, json);
    free(*request);
    *request = hive_json_print_and_delete(json);
    return result;
}

/* ---- downloads ---- */

/* Marks as wanted the pieces that cover `bytes` bytes of the stream at `offset`. The search begins at piece
 * `*first` and advances it, so the offsets of successive calls must rise. */
static void want(struct exchange *exchange, size_t offset, size_t bytes, size_t *first)
{
    const struct project *project = exchange->project;
    while (*first < project->count && project->offsets[*first + 1] <= offset)
        ++*first;
    for (size_t i = *first; bytes && i < project->count && project->offsets[i] < offset + bytes; i++)
        exchange->is_wanted[i] = true;
}

/* Fetches into the project's stream the contents of those `entries` that have no local source. If `entries`
 * is NULL, sets the project up from its index, and fetches the pieces with its listing. */
static int fetch(const struct cli *cli, const char *id, struct project *project,
                 const struct listing *entries, struct hive_error *error)
{
    struct hive_answer answer;
    size_t first = 0;
    if (call_project(cli, id, NULL, &answer, error) ||
        pieces_check_index(pieces_view(&answer.body), id, error)) {
        hive_answer_finish(&answer);
        return -EIO;
    }
    if (!entries) {
        snprintf(project->id, sizeof project->id, "%s", id);
        hive_buffer_append(&project->index, answer.body.data, answer.body.size);
        project_locate_pieces(project);
        project->stream = hive_calloc(project->offsets[project->count] + 1, 1);
    }
    struct exchange exchange = {cli, project, false,
                                .is_wanted = hive_calloc(project->count + 1, sizeof(bool))};
    if (!entries)
        want(&exchange, 0, pieces_listing_bytes(pieces_view(&project->index)), &first);
    for (size_t i = 0; entries && i < entries->count; i++)
        if (!entries->entries[i].source)
            want(&exchange, entries->entries[i].offset, entries->entries[i].size, &first);
    enum hive_exit result = run_exchange(&exchange, answer.from, error);
    hive_answer_finish(&answer);
    free(exchange.is_wanted);
    return result ? -EIO : 0;
}

int cli_projects_fetch_listing(const struct cli *cli, const char *id, struct project *project,
                               struct hive_error *error)
{
    int result = fetch(cli, id, project, NULL, error);
    if (result)
        return result;
    struct fsm_bytes encoded = {project->stream, pieces_listing_bytes(pieces_view(&project->index))};
    return listing_decode(&project->listing, encoded, project->offsets[project->count], error);
}

int cli_projects_fetch_contents(const struct cli *cli, struct project *project, const struct listing *entries,
                                struct hive_error *error)
{
    char id[HIVE_DIGEST_BYTES];
    memcpy(id, project->id, sizeof id);
    return fetch(cli, id, project, entries, error);
}
