/* hive txn: several operations as one. The words of the command line, or a file, become the document of POST
 * /txn. */
#include <errno.h>
#include <inttypes.h>

#include "base/parse.h"
#include "cli/cli.h"
#include "hive/json.h"
#include "hive/memory.h"

struct txn {
    struct cli cli;
    const char *file;      /* with the document; NULL: the words describe it */
    int64_t ttl_ms, lease; /* for all keys that are written; 0: none */
    bool has_read_input;
};

const struct hive_option cli_txn_options[] = {
    {"file", 'f', HIVE_OPTION_STRING, CLI_AT(txn, file), .argument = "FILE",
     .help = "The transaction in JSON, as for POST /txn (\"-\": standard input), instead of words",
     .completion = "file"},
    {"ttl", 0, HIVE_OPTION_MS, CLI_AT(txn, ttl_ms), .argument = "TIME",
     .help = "Delete the keys that it writes after this time (up to 24h), unless 'hive lease renew INDEX' is "
             "called before",
     .min = 100, .max = HIVE_LEASE_MAX_S * INT64_C(1000)},
    {"lease", 0, HIVE_OPTION_INT, CLI_AT(txn, lease), .argument = "ID",
     .help = "Delete the keys that it writes once this lease has ended", .min = 1, .max = (int64_t)1 << 53},
    CLI_KEY_OPTION,
    CLI_OPTIONS,
};

/* ---- words ---- */

/* The next word, or NULL with a message that says what is missing. */
static const char *next_word(const struct txn *txn, size_t *at, const char *what)
{
    const struct hive_strings *words = &txn->cli.arguments;
    if (*at < words->count)
        return words->items[(*at)++];
    cli_fail(HIVE_EXIT_USAGE, "%s is missing after '%s'", what, words->items[words->count - 1]);
    return NULL;
}

/* Adds the value that is the next word. "-" is standard input, which can be read once. */
static bool add_value(struct txn *txn, size_t *at, cJSON *step)
{
    const char *word = next_word(txn, at, "VALUE");
    struct hive_buffer value = {0};
    struct hive_error error = {{0}};
    if (!word)
        return false;
    if (strcmp(word, "-") != 0)
        hive_buffer_append_text(&value, word);
    else if (txn->has_read_input)
        hive_error_set(&error, 0, "only one value can be \"-\", which is standard input");
    else
        cli_read_input("-", HIVE_VALUE_BYTES, &value, &error);
    txn->has_read_input |= strcmp(word, "-") == 0;
    if (*error.message)
        cli_fail(HIVE_EXIT_USAGE, "%s", error.message);
    cli_add_bytes(step, "value", value.data ? value.data : "", value.size);
    hive_buffer_finish(&value);
    return !*error.message;
}

static bool add_comparison(struct txn *txn, size_t *at, cJSON *step)
{
    const char *how = next_word(txn, at, "index, value, exists or absent");
    if (!how)
        return false;
    if (strcmp(how, "exists") == 0 || strcmp(how, "absent") == 0) {
        cJSON_AddBoolToObject(step, "exists", *how == 'e');
        return true;
    }
    if (strcmp(how, "value") != 0 && strcmp(how, "index") != 0) {
        cli_fail(HIVE_EXIT_USAGE, "'%s' must be index N, value VALUE, exists or absent", how);
        return false;
    }
    if (*how == 'v')
        return add_value(txn, at, step);
    const char *index = next_word(txn, at, "N");
    int64_t number;
    if (!index)
        return false;
    if (hive_parse_int(index, 0, INT64_MAX, &number) == 0) {
        cJSON_AddNumberToObject(step, "index", (double)number);
        return true;
    }
    cli_fail(HIVE_EXIT_USAGE, "'%s' is no index", index);
    return false;
}

/* Adds the step that begins with the word `verb` to its list. */
static bool add_step(struct txn *txn, const char *verb, size_t *at, cJSON *list)
{
    const char *key = next_word(txn, at, "KEY");
    cJSON *step = cJSON_CreateObject();
    cJSON_AddItemToArray(list, step);
    if (!key)
        return false;
    cli_add_bytes(step, "key", key, strlen(key));
    if (strcmp(verb, "if") == 0)
        return add_comparison(txn, at, step);
    cJSON_AddStringToObject(step, "op", strcmp(verb, "del") == 0 ? "delete" : verb);
    if (strcmp(verb, "put") != 0)
        return true;
    if (txn->ttl_ms)
        cJSON_AddNumberToObject(step, "ttl_s", (double)txn->ttl_ms / 1000);
    else if (txn->lease)
        cJSON_AddNumberToObject(step, "lease", (double)txn->lease);
    return add_value(txn, at, step);
}

/* The document, or NULL with a message. */
static char *read_words(struct txn *txn)
{
    cJSON *json = cJSON_CreateObject(), *compare = cJSON_AddArrayToObject(json, "compare"),
          *operations = cJSON_AddArrayToObject(json, "success");
    bool is_valid = true, is_comparing = true;
    for (size_t at = 0; is_valid && at < txn->cli.arguments.count;) {
        const char *verb = txn->cli.arguments.items[at++];
        if (strcmp(verb, "if") == 0 && is_comparing) {
            is_valid = add_step(txn, verb, &at, compare);
        } else if (strcmp(verb, "put") == 0 || strcmp(verb, "del") == 0 || strcmp(verb, "get") == 0) {
            is_comparing = false;
            is_valid = add_step(txn, verb, &at, operations);
        } else if (strcmp(verb, "else") == 0 && !cJSON_HasObjectItem(json, "failure")) {
            is_comparing = false;
            operations = cJSON_AddArrayToObject(json, "failure");
        } else if (strcmp(verb, "then") != 0 || !is_comparing) {
            is_valid = false;
            cli_fail(HIVE_EXIT_USAGE,
                     "'%s' is not possible here: write [if KEY ...]... [then] put|del|get KEY ... [else "
                     "...], with options before that",
                     verb);
        }
    }
    if (is_valid)
        return hive_json_print_and_delete(json);
    cJSON_Delete(json);
    return NULL;
}

static char *read_document(struct txn *txn)
{
    cJSON *json = NULL;
    if (txn->ttl_ms && txn->lease)
        cli_fail(HIVE_EXIT_USAGE, "--ttl and --lease cannot be combined");
    else if (!txn->file && txn->cli.arguments.count > 0)
        return read_words(txn);
    else if (!txn->file || txn->cli.arguments.count > 0)
        cli_fail(HIVE_EXIT_USAGE, "give either words, such as 'put KEY VALUE', or --file FILE");
    else if (txn->ttl_ms || txn->lease)
        cli_fail(HIVE_EXIT_USAGE, "--ttl and --lease cannot be combined with --file: give each put in the "
                                  "file a \"ttl_s\" or a \"lease\"");
    else
        json = cli_read_json_file(txn->file);
    return json ? hive_json_print_and_delete(json) : NULL;
}

/* ---- the answer ---- */

/* Prints what the operation would print as a command of its own. */
static void print_result(const cJSON *result, int64_t index)
{
    struct hive_buffer value = {0};
    bool is_new = false;
    if (hive_json_bool(result, "created", &is_new, NULL) == 0)
        printf("%s at index %" PRId64 "\n", is_new ? "created" : "updated", index);
    else if (hive_json_bool(result, "deleted", &is_new, NULL) == 0)
        printf(is_new ? "deleted at index %" PRId64 "\n" : "no such key\n", index);
    else if (hive_json_bytes(result, "value", &value, NULL) == 0)
        cli_print_text(value.data ? value.data : "", value.size);
    else
        puts("");
    hive_buffer_finish(&value);
}

/* Whether all operations were reads. */
static bool has_only_read(const cJSON *json)
{
    const cJSON *result;
    cJSON_ArrayForEach(result, cJSON_GetObjectItemCaseSensitive(json, "results")) {
        if (!cJSON_HasObjectItem(result, "value"))
            return false;
    }
    return true;
}

/* Reports the comparison that did not hold. */
static enum hive_exit check_condition(const cJSON *json)
{
    struct hive_buffer key = {0};
    const cJSON *unmet;
    int64_t index;
    if (hive_json_object(json, "unmet", &unmet, NULL) != 0)
        return HIVE_EXIT_OK;
    hive_json_bytes(unmet, "key", &key, NULL);
    if (hive_json_int(unmet, "index", 0, INT64_MAX, &index, NULL) == 0)
        cli_fail(HIVE_EXIT_CONFLICT, "the condition was not met: %s was last changed at index %" PRId64,
                 key.data, index);
    else
        cli_fail(HIVE_EXIT_CONFLICT, "the condition was not met: there is no key %s", key.data);
    hive_buffer_finish(&key);
    return HIVE_EXIT_CONFLICT;
}

static int run_txn(struct txn *txn)
{
    enum hive_exit exit_status = HIVE_EXIT_USAGE;
    char *body = read_document(txn);
    cJSON *json = body ? cli_call_json(&txn->cli, cli_post("/txn", body), NULL, &exit_status) : NULL;
    if (json)
        exit_status = check_condition(json);
    if (json && has_only_read(json))
        cli_nothing_changed();
    if (json && txn->cli.json) {
        cli_print_json(json);
    } else if (json) {
        const cJSON *result;
        cJSON_ArrayForEach(result, cJSON_GetObjectItemCaseSensitive(json, "results")) {
            print_result(result, cli_number(json, "index"));
        }
        cJSON_Delete(json);
    }
    free(body);
    return (int)exit_status;
}

CLI_DEFINE(txn, struct txn, run_txn, .cli.timeout_ms = CLI_TIMEOUT_MS);
