/* Options are written as words of the form --NAME=VALUE, and read by the parser of the command line. */
#include "start/kept_options.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "hive/buffer.h"
#include "hive/file.h"
#include "hive/memory.h"
#include "options/words.h"

#define FILE_NAME  "options"
#define FILE_BYTES ((size_t)16 * 1024 * 1024)

/* The options that are kept. The numbers of nodes, their ports and their hosts are in the cluster file
 * instead. */
static const struct kept {
    const char *name;
    /* True if the value is KEY=VALUE, and replaces only the kept value with the same key. */
    bool has_key;
    /* True if the value is a path. It is kept as an absolute one, since the next start may be elsewhere. */
    bool is_path;
} kept_options[] = {
    {.name = "election-timeout"},
    {.name = "heartbeat"},
    {.name = "log-level"},
    {.name = "hive", .is_path = true},
    {.name = "etcd", .is_path = true},
    {.name = "replica"},
    {.name = "protocol"},
    {.name = "first-id"},
    {.name = "replica-dir", .is_path = true},
    {.name = "bin", .has_key = true, .is_path = true},
    {.name = "env", .has_key = true},
    {.name = "queen-args"},
    {.name = "drone-args"},
    {.name = "no-faults"},
    {.name = "ssh"},
    {.name = "insecure"},
    {0},
};

/* Returns the kept option that `word` names, as "NAME", "--NAME" or "--NAME=VALUE". Returns NULL if there is
 * none. */
static const struct kept *find_kept(const char *word)
{
    const char *name = word + strspn(word, "-");
    size_t bytes = strcspn(name, "=");
    for (const struct kept *kept = kept_options; kept->name; kept++)
        if (strlen(kept->name) == bytes && strncmp(kept->name, name, bytes) == 0)
            return kept;
    return NULL;
}

/* ---- writing ---- */

/* Adds the word --NAME=VALUE to `words`. A relative path in the value is made absolute. */
static void add_text(struct words *words, const struct kept *kept, const char *value)
{
    const char *equals = kept->has_key ? strchr(value, '=') : NULL, *rest = equals ? equals + 1 : value;
    char *here = kept->is_path && *rest != '/' ? realpath(".", NULL) : NULL;
    words_add(words, hive_format("--%s=%.*s%s%s%s", kept->name, (int)(rest - value), value, here ? here : "",
                                 here ? "/" : "", rest));
    free(here);
}

/* Adds the words for `option`, whose value is at `field`, to `words`. Adds nothing if the option was not
 * given, or is not one that is kept. */
static void add_option(struct words *words, const struct hive_option *option, const void *field)
{
    const struct kept *kept = find_kept(option->name);
    const struct hive_strings *texts = field;
    const struct hive_range_ms *range = field;
    if (!kept)
        return;
    switch (option->type) {
    case HIVE_OPTION_FLAG:
        if (*(const bool *)field)
            words_add(words, hive_format("--%s", kept->name));
        break;
    case HIVE_OPTION_STRING:
        if (*(const char *const *)field)
            add_text(words, kept, *(const char *const *)field);
        break;
    case HIVE_OPTION_CHOICE:
        if (*(const int *)field != NOT_GIVEN)
            add_text(words, kept, option->choices[*(const int *)field]);
        break;
    case HIVE_OPTION_MS:
        if (*(const int64_t *)field)
            words_add(words, hive_format("--%s=%" PRId64 "ms", kept->name, *(const int64_t *)field));
        break;
    case HIVE_OPTION_RANGE_MS:
        if (range->max_ms)
            words_add(words, hive_format("--%s=%" PRId64 "-%" PRId64 "ms", kept->name, range->min_ms,
                                         range->max_ms));
        break;
    default:
        assert(option->type == HIVE_OPTION_TEXTS);
        for (size_t i = 0; i < texts->count; i++)
            add_text(words, kept, texts->items[i]);
    }
}

/* Returns the options in `start` that are to be kept, as words. The caller frees them. */
static struct words words_of(const struct start *start)
{
    struct words words = {0};
    for (const struct hive_option *option = start_options; option->name; option++)
        add_option(&words, option, (const char *)start + option->offset);
    return words;
}

void kept_options_format(const struct start *start, struct hive_buffer *line)
{
    struct words words = words_of(start);
    for (size_t i = 0; i < words.count; i++)
        words_append_quoted(line, words.items[i]);
    words_free(words.items);
}

int kept_options_save(const struct start *start, const struct hive_cluster_file *cluster_file,
                      struct hive_error *error)
{
    struct hive_buffer line = {0};
    char *path = hive_cluster_file_path(cluster_file, FILE_NAME);
    kept_options_format(start, &line);
    hive_buffer_append_text(&line, "\n");
    int result = hive_file_write(path, line.data, line.size, 0600, error);
    hive_buffer_finish(&line);
    free(path);
    return result;
}

/* ---- reading ---- */

static int check_forgotten(const struct start *start, struct hive_error *error)
{
    struct hive_buffer names = {0};
    int result = 0;
    for (const struct kept *kept = kept_options; kept->name; kept++)
        hive_buffer_format(&names, "%s, ", kept->name);
    for (size_t i = 0; i < start->forgotten.count; i++) {
        const char *name = start->forgotten.items[i];
        if (!start->name)
            result = hive_error_set(error, -EINVAL, "--forget needs --name: other clusters keep nothing");
        else if (strchr(name, '=') || (strcmp(name, "all") != 0 && !find_kept(name)))
            result = hive_error_set(error, -EINVAL, "--forget must be %sor all, not '%s'", names.data, name);
    }
    hive_buffer_finish(&names);
    return result;
}

/* Returns true if --forget names the option `kept`. If `kept` is NULL, returns true for '--forget all'. */
static bool is_forgotten(const struct start *start, const struct kept *kept)
{
    for (size_t i = 0; i < start->forgotten.count; i++)
        if (find_kept(start->forgotten.items[i]) == kept)
            return true;
    return false;
}

/* Returns the KEY of a word --NAME=KEY=VALUE. The caller frees it. */
static char *key_of(const char *word)
{
    const char *equals = strchr(word, '='), *key = equals ? equals + 1 : "";
    return hive_memdup(key, strcspn(key, "="));
}

/* Returns true if the stored option `word` applies to this start: it is neither forgotten, nor replaced on
 * the command line, nor made obsolete by a removed node or by --slow. */
static bool still_applies(const char *word, const struct kept *kept, const struct start *start,
                          const struct hive_cluster_file *cluster_file)
{
    struct words given = words_of(start);
    char *key = key_of(word);
    bool applies = !is_forgotten(start, kept);
    for (size_t i = 0; i < given.count; i++) {
        char *other = key_of(given.items[i]);
        applies &= find_kept(given.items[i]) != kept || (kept->has_key && strcmp(key, other) != 0);
        free(other);
    }
    bool is_flag = !strchr(word, '=');
    for (int i = 1; is_flag && i < start->argc; i++) /* --FLAG=no leaves no trace in `given` */
        applies &=
            start->argv[i][0] != '-' || find_kept(start->argv[i]) != kept || !strchr(start->argv[i], '=');
    if (strcmp(kept->name, "bin") == 0) /* the node may have been removed */
        applies &= hive_cluster_file_node(cluster_file, key) != NULL;
    if (strcmp(kept->name, "no-faults") == 0) /* slow motion needs faults */
        applies &= start->slow <= 1;
    free(key);
    words_free(given.items);
    return applies;
}

/* Parses the stored command line `line`, and sets the options in `start` that still apply. */
static int apply(const char *line, struct start *start, const struct hive_cluster_file *cluster_file,
                 struct hive_error *error)
{
    static const struct hive_command command = {.name = "launcher", .synopsis = "", .options = start_options};
    struct hive_strings words = {0};
    int result = words_split(line, &words, error);
    words_copy(&start->kept, command.name);
    for (size_t i = 0; i < words.count && !result; i++) {
        const struct kept *kept = find_kept(words.items[i]);
        if (!kept)
            result = hive_error_set(error, -EINVAL, "'%s' is not a kept --OPTION=VALUE", words.items[i]);
        else if (still_applies(words.items[i], kept, start, cluster_file))
            words_copy(&start->kept, words.items[i]);
    }
    hive_strings_finish(&words);
    return result
               ? result
               : hive_options_parse(&command, (int)start->kept.count, start->kept.items, start, NULL, error);
}

int kept_options_load(struct start *start, struct hive_error *error)
{
    struct hive_cluster_file cluster_file;
    struct hive_buffer line = {0};
    int result = check_forgotten(start, error);
    if (result || !start->name || is_forgotten(start, NULL))
        return result;
    if (hive_cluster_file_load(start->name, &cluster_file, NULL))
        return 0; /* it is new, or cluster_open reports the reason */
    char *path = hive_cluster_file_path(&cluster_file, FILE_NAME);
    result = hive_file_read(path, FILE_BYTES, &line, error);
    if (!result && line.size)
        result = apply(line.data, start, &cluster_file, error);
    if (result && result != -ENOENT)
        hive_error_prefix(error, result, "cannot use the options in %s ('--forget all' drops them)", path);
    free(path);
    hive_buffer_finish(&line);
    hive_cluster_file_finish(&cluster_file);
    return result == -ENOENT ? 0 : result;
}
