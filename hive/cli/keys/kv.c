/* hive get, put and del: the key-value store. */
#include <sys/stat.h>
#include <unistd.h>

#include "base/lock_keys.h"
#include "cli/cli.h"
#include "cli/progress.h"
#include "hive/json.h"
#include "hive/memory.h"
#include "hive/terminal.h"

/* ---- get ---- */

struct get {
    struct cli cli;
    const char *prefix; /* of the keys to list, or NULL */
    bool stale, keys_only;
    struct cli_table table;
    size_t listed;
};

const struct hive_option cli_get_options[] = {
    {"prefix", 0, HIVE_OPTION_STRING, CLI_AT(get, prefix), .is_selector = true, .argument = "PREFIX",
     .completion = "key", .help = "List the keys that start with PREFIX (\"\": all keys) instead"},
    {"keys-only", 'k', HIVE_OPTION_FLAG, CLI_AT(get, keys_only),
     .help = "With --prefix: print one key a line, without values. Keys with line breaks are escaped, and "
             "can then look like others: --json has the exact keys"},
    {"stale", 0, HIVE_OPTION_FLAG, CLI_AT(get, stale),
     .help = "Accept the answer of any queen, even without a leader; it may be out of date"},
    CLI_OPTIONS,
};

static const struct cli_table_column columns[] = {{"KEY", false}, {"INDEX", true}, {"VALUE", false}};

/* Scripts that were written for 0.3.0 find bytes that are not text in NAME_base64. */
static void add_stored(cJSON *json, const char *name, const char *data, size_t bytes)
{
    char *encoding = hive_format("%s_encoding", name), *base64 = hive_format("%s_base64", name);
    cli_add_bytes(json, name, data, bytes);
    if (cJSON_HasObjectItem(json, encoding))
        cJSON_AddItemToObject(json, base64,
                              cJSON_Duplicate(cJSON_GetObjectItemCaseSensitive(json, name), false));
    free(encoding);
    free(base64);
}

static void print_value(const struct get *get, const struct hive_answer *answer)
{
    const char *key = get->cli.arguments.items[0], *value = answer->body.data ? answer->body.data : "";
    size_t bytes = answer->body.size;
    if (get->cli.json) {
        cJSON *json = cJSON_CreateObject();
        add_stored(json, "key", key, strlen(key));
        add_stored(json, "value", value, bytes);
        cJSON_AddNumberToObject(json, "index", (double)cli_etag_index(answer));
        cli_print_json(json);
        return;
    }
    if (!isatty(STDOUT_FILENO))
        fwrite(value, 1, bytes, stdout);
    else
        cli_print_text(value, bytes);
}

static enum hive_exit get_value(struct get *get)
{
    struct hive_answer answer;
    get->cli.wanted_key = get->cli.arguments.items[0];
    char *path = cli_path("/kv/", get->cli.arguments.items[0], get->stale ? "?consistency=stale" : "");
    enum hive_exit exit_status = cli_call(
        &get->cli, (struct hive_call){.method = "GET", .path = path, .is_idempotent = true}, &answer);
    if (exit_status == HIVE_EXIT_OK)
        print_value(get, &answer);
    hive_answer_finish(&answer);
    free(path);
    return exit_status;
}

static void add_cell(struct cli_table *table, const cJSON *entry, const char *name, const char *encoding)
{
    struct hive_buffer bytes = {0};
    const char *text;
    if (!hive_json_has(entry, encoding) && hive_json_string(entry, name, &text, NULL) == 0) {
        cli_table_add_bytes(table, text, strlen(text));
        return;
    }
    hive_json_bytes(entry, name, &bytes, NULL);
    cli_table_add_bytes(table, bytes.data, bytes.size);
    hive_buffer_finish(&bytes);
}

static int add_row(struct cli_table *table, const cJSON *json, const cJSON *entry, struct hive_error *error)
{
    (void)json;
    int64_t index = 0;
    int result = hive_json_int(entry, "index", 0, INT64_MAX, &index, error);
    add_cell(table, entry, "key", "key_encoding");
    cli_table_add(table, "%lld", (long long)index);
    add_cell(table, entry, "value", "value_encoding");
    return result;
}

static enum hive_exit print_names(const cJSON *entries)
{
    const cJSON *entry;
    cJSON_ArrayForEach(entry, entries) {
        struct hive_buffer key = {0}, line = {0};
        hive_json_bytes(entry, "key", &key, NULL);
        /* In a pipe, each part of such a key could be another one, which "xargs hive del" would remove. */
        if (memchr(key.data, '\n', key.size))
            hive_terminal_escape(&line, key.data, key.size);
        else
            hive_buffer_append(&line, key.data, key.size);
        cli_print_text(line.data, line.size);
        hive_buffer_finish(&key);
        hive_buffer_finish(&line);
    }
    return HIVE_EXIT_OK;
}

static enum hive_exit print_page(cJSON *page, void *context)
{
    struct get *get = context;
    const cJSON *entries = cJSON_GetObjectItemCaseSensitive(page, "entries");
    struct stat output;
    get->listed += (size_t)cJSON_GetArraySize(entries);
    /* The reader of a pipe may write to the same terminal. */
    if (fstat(STDOUT_FILENO, &output) == 0 && !S_ISFIFO(output.st_mode) && !isatty(STDOUT_FILENO))
        cli_progress(&get->cli, "%zu listed", get->listed);
    return get->keys_only ? print_names(entries)
                          : cli_print_more("keys", &get->table, page, entries, add_row);
}

/* The first page of the keys that start with `prefix`. `query` has further parameters, each with "&" after
 * it. */
static char *list_path(const char *query, int limit, const char *prefix)
{
    char *start = hive_format("/kv?%slimit=%d&prefix=", query, limit), *path = cli_path(start, prefix, "");
    free(start);
    return path;
}

static enum hive_exit list_keys(struct get *get)
{
    enum hive_exit exit_status;
    char query[48];
    snprintf(query, sizeof query, "%s%s%s", get->cli.json ? "" : "changes=0&",
             get->stale ? "consistency=stale&" : "", get->keys_only ? "values=0&" : "");
    char *path = list_path(query, HIVE_LIST_ENTRIES, get->prefix);
    get->table = (struct cli_table)CLI_TABLE(columns);
    cJSON *json = get->cli.json ? cli_get_pages(&get->cli, path, "entries", &exit_status) : NULL;
    if (json)
        cli_print_json(json);
    else if (!get->cli.json) /* page by page: all keys together may have a gigabyte */
        exit_status = cli_each_page(&get->cli, path, print_page, get);
    cli_table_finish(&get->table);
    free(path);
    return exit_status;
}

static int run_get(struct get *get)
{
    if ((get->prefix != NULL) == (get->cli.arguments.count == 1))
        return cli_fail(HIVE_EXIT_USAGE, "give either a KEY or --prefix PREFIX");
    if (get->keys_only && !get->prefix)
        return cli_fail(HIVE_EXIT_USAGE, "--keys-only needs --prefix PREFIX");
    return get->prefix ? list_keys(get) : get_value(get);
}

CLI_DEFINE(get, struct get, run_get, .cli.timeout_ms = CLI_TIMEOUT_MS);

/* ---- put ---- */

struct put {
    struct cli cli;
    int64_t if_match; /* -1: without this condition */
    bool if_absent;
    int64_t ttl_ms, lease; /* 0: none */
};

const struct hive_option cli_put_options[] = {
    {"if-match", 0, HIVE_OPTION_INT, CLI_AT(put, if_match), .argument = "N",
     .help = "Write only if the key was last changed at index N", .max = (int64_t)1 << 53},
    {"if-absent", 0, HIVE_OPTION_FLAG, CLI_AT(put, if_absent),
     .help = "Write only if the key does not exist"},
    {"ttl", 0, HIVE_OPTION_MS, CLI_AT(put, ttl_ms), .argument = "TIME",
     .help = "Delete the key after this time (up to 24h), unless 'hive lease renew INDEX' is called before",
     .min = 100, .max = HIVE_LEASE_MAX_S * INT64_C(1000)},
    {"lease", 0, HIVE_OPTION_INT, CLI_AT(put, lease), .argument = "ID", .completion = "lease",
     .help = "Delete the key once this lease has ended: see 'hive lease --help'", .min = 1,
     .max = (int64_t)1 << 53},
    CLI_KEY_OPTION,
    CLI_OPTIONS,
};

static enum hive_exit read_value(const struct put *put, struct hive_buffer *value)
{
    const struct hive_strings *arguments = &put->cli.arguments;
    struct hive_error error;
    if (arguments->count == 2 && strcmp(arguments->items[1], "-") != 0)
        hive_buffer_append_text(value, arguments->items[1]);
    else if (cli_read_input("-", HIVE_VALUE_BYTES, value, &error))
        return cli_fail(HIVE_EXIT_FAILED, "cannot read the value: %s", error.message);
    return HIVE_EXIT_OK;
}

/* Sends a change of the key that is the first argument. The call has everything but the path. */
static cJSON *change_key(struct cli *cli, struct hive_call call, const char *query, int *http_status,
                         enum hive_exit *exit_status)
{
    const char *key = cli->arguments.items[0];
    char *path = cli_path("/kv/", key, query), *check_with = hive_format("hive get %s", key);
    call.path = path;
    call.is_keyed = true;
    cli->check_with = check_with;
    cJSON *json = cli_call_json(cli, call, http_status, exit_status);
    cli->check_with = NULL;
    free(path);
    free(check_with);
    return json;
}

/* Prints the answer to a change, which has the index of its log entry. */
static void print_change(const struct cli *cli, cJSON *json, const char *done)
{
    if (cli->json) {
        cli_print_json(json);
        return;
    }
    int64_t index = cli_number(json, "index");
    if (index)
        printf("%s at index %lld\n", done, (long long)index);
    else
        puts(done);
    cJSON_Delete(json);
}

static enum hive_exit send_value(struct put *put, const struct hive_buffer *value)
{
    char condition[64] = "If-None-Match: *";
    if (put->if_match > 0)
        snprintf(condition, sizeof condition, "If-Match: \"%lld\"", (long long)put->if_match);
    const char *headers[] = {put->if_match > 0 || put->if_absent ? condition : NULL, NULL};
    struct hive_call call = {.method = "PUT",
                             .content_type = "application/octet-stream",
                             .headers = headers,
                             .body = value->data ? value->data : "",
                             .body_bytes = value->size};
    int http_status;
    enum hive_exit exit_status;
    char query[48] = "";
    if (put->ttl_ms)
        snprintf(query, sizeof query, "?ttl_s=%.3f", (double)put->ttl_ms / 1000);
    else if (put->lease)
        snprintf(query, sizeof query, "?lease=%lld", (long long)put->lease);
    cJSON *json = change_key(&put->cli, call, query, &http_status, &exit_status);
    if (json) {
        cJSON_AddBoolToObject(json, "created", http_status == 201);
        print_change(&put->cli, json, http_status == 201 ? "created" : "updated");
    }
    return exit_status;
}

static int run_put(struct put *put)
{
    if (put->if_match == 0)
        return cli_fail(HIVE_EXIT_USAGE,
                        "--if-match cannot be 0: to write only if the key does not exist, use --if-absent");
    if (put->if_match > 0 && put->if_absent)
        return cli_fail(HIVE_EXIT_USAGE, "--if-match and --if-absent cannot be combined");
    if (put->ttl_ms && put->lease)
        return cli_fail(HIVE_EXIT_USAGE, "--ttl and --lease cannot be combined");
    struct hive_buffer value = {0};
    int exit_status = read_value(put, &value);
    if (exit_status == HIVE_EXIT_OK)
        exit_status = send_value(put, &value);
    hive_buffer_finish(&value);
    return exit_status;
}

CLI_DEFINE(put, struct put, run_put, .cli.timeout_ms = CLI_TIMEOUT_MS, .if_match = -1);

/* ---- del ---- */

struct del {
    struct cli cli;
    const char *prefix; /* of the keys to remove, or NULL */
    bool all;
    int64_t if_match;    /* 0: whatever it is */
    int deleted;         /* keys that are removed already, with --prefix or --all */
    cJSON *spared;       /* the locks that they have left alone */
    bool is_cluster_old; /* a queen does not have DELETE /kv */
};

const struct hive_option cli_del_options[] = {
    {"if-match", 0, HIVE_OPTION_INT, CLI_AT(del, if_match), .argument = "N",
     .help = "Remove only if the key was last changed at index N", .min = 1, .max = (int64_t)1 << 53},
    {"prefix", 0, HIVE_OPTION_STRING, CLI_AT(del, prefix), .is_selector = true, .argument = "PREFIX",
     .completion = "key", .help = "Remove all keys that start with PREFIX"},
    {"all", 0, HIVE_OPTION_FLAG, CLI_AT(del, all), .help = "Remove all keys"},
    CLI_KEY_OPTION,
    CLI_OPTIONS,
};

static enum hive_exit delete_key(struct del *del)
{
    char condition[48];
    const char *headers[] = {del->if_match ? condition : NULL, NULL};
    enum hive_exit exit_status;
    snprintf(condition, sizeof condition, "If-Match: \"%lld\"", (long long)del->if_match);
    del->cli.wanted_key = del->cli.arguments.items[0];
    cJSON *json = change_key(&del->cli, (struct hive_call){.method = "DELETE", .headers = headers}, "", NULL,
                             &exit_status);
    if (json)
        print_change(&del->cli, json, "deleted");
    return exit_status;
}

static void report_spared(struct del *del, const cJSON *entry)
{
    struct hive_buffer key = {0};
    cJSON *lock = cJSON_CreateObject();
    hive_json_bytes(entry, "key", &key, NULL);
    cli_add_bytes(lock, "key", key.data, key.size);
    cJSON_AddItemToArray(del->spared, lock);
    if (!del->cli.json && !del->cli.quiet)
        cli_notice("spared %s, a lock that is held; to break it, delete it by name", key.data);
    hive_buffer_finish(&key);
}

static enum hive_exit count_deleted(cJSON *page, void *context)
{
    struct del *del = context;
    const cJSON *lock;
    int64_t count = 0;
    del->is_cluster_old = hive_json_int(page, "count", 0, INT32_MAX, &count, NULL) != 0;
    del->deleted += (int)count;
    cJSON_ArrayForEach(lock, cJSON_GetObjectItemCaseSensitive(page, "spared")) {
        report_spared(del, lock);
    }
    cli_progress(&del->cli, "%d deleted so far", del->deleted);
    return HIVE_EXIT_OK;
}

static bool spare(struct del *del, const cJSON *entry, const struct hive_buffer *key)
{
    if (!key->size || !cJSON_HasObjectItem(entry, "lease"))
        return false;
    if (!lock_is_key(key->data))
        return lock_is_ticket(key->data);
    report_spared(del, entry);
    return true;
}

/* For older clusters: removes the keys of a page of a listing with one transaction. */
static enum hive_exit delete_page(cJSON *page, void *context)
{
    struct del *del = context;
    cJSON *entry, *json = cJSON_CreateObject(), *operations = cJSON_AddArrayToObject(json, "success");
    cJSON_ArrayForEach(entry, cJSON_GetObjectItemCaseSensitive(page, "entries")) {
        struct hive_buffer key = {0};
        hive_json_bytes(entry, "key", &key, NULL);
        if (!spare(del, entry, &key)) {
            cJSON *operation = cJSON_CreateObject();
            cJSON_AddStringToObject(operation, "op", "delete");
            cli_add_bytes(operation, "key", key.data, key.size);
            cJSON_AddItemToArray(operations, operation);
        }
        hive_buffer_finish(&key);
    }
    bool is_empty = !operations->child;
    char *body = hive_json_print_and_delete(json);
    enum hive_exit exit_status = HIVE_EXIT_OK;
    cJSON *answer = is_empty ? NULL : cli_call_json(&del->cli, cli_post("/txn", body), NULL, &exit_status);
    const cJSON *result;
    cJSON_ArrayForEach(result, cJSON_GetObjectItemCaseSensitive(answer, "results")) {
        del->deleted += cJSON_IsTrue(cJSON_GetObjectItemCaseSensitive(result, "deleted"));
    }
    cli_progress(&del->cli, "%d deleted so far", del->deleted);
    cJSON_Delete(answer);
    free(body);
    return exit_status;
}

static enum hive_exit print_deleted(const cJSON *json)
{
    printf("%d deleted\n", cJSON_GetObjectItemCaseSensitive(json, "deleted")->valueint);
    return HIVE_EXIT_OK;
}

static enum hive_exit delete_pages(struct del *del)
{
    char *path = del->all ? hive_strdup("/kv?all=1") : cli_path("/kv?prefix=", del->prefix, "");
    struct hive_call call = {.method = "DELETE", .path = path, .is_keyed = true};
    struct cli cli = del->cli;
    cli.has_fallback = true;
    enum hive_exit exit_status = cli_call_pages(&cli, call, count_deleted, del);
    free(path);
    if (!del->is_cluster_old)
        return exit_status;
    path = list_path("values=0&", HIVE_TXN_STEPS, del->all ? "" : del->prefix);
    exit_status = cli_each_page(&del->cli, path, delete_page, del);
    free(path);
    return exit_status;
}

static enum hive_exit delete_all(struct del *del)
{
    cJSON *json = cJSON_CreateObject(), *deleted = cJSON_AddNumberToObject(json, "deleted", 0);
    del->spared = cJSON_AddArrayToObject(json, "spared");
    enum hive_exit exit_status = delete_pages(del);
    cJSON_SetNumberHelper(deleted, del->deleted);
    if (exit_status == HIVE_EXIT_OK)
        return cli_print(&del->cli, json, print_deleted);
    cJSON_Delete(json);
    return del->deleted ? cli_fail(HIVE_EXIT_INCOMPLETE, "%d deleted before an error occurred", del->deleted)
                        : exit_status;
}

static int run_del(struct del *del)
{
    if ((del->prefix != NULL) + del->all + (int)del->cli.arguments.count != 1)
        return cli_fail(HIVE_EXIT_USAGE, "give either a KEY, --prefix PREFIX or --all");
    if (del->prefix && !*del->prefix) /* "$name" of a script, perhaps, which is not set */
        return cli_fail(HIVE_EXIT_USAGE, "an empty --prefix means all keys: write --all for that");
    if (!del->cli.arguments.count && (del->if_match || del->cli.key))
        return cli_fail(HIVE_EXIT_USAGE, "--if-match and --idempotency-key are for a single KEY");
    if (!del->cli.arguments.count)
        return delete_all(del);
    return delete_key(del);
}

CLI_DEFINE(del, struct del, run_del, .cli.timeout_ms = CLI_TIMEOUT_MS);
