/* In a hosts file, lines or commas separate the hosts, a blank separates a host from its address, and '#'
 * begins a comment. */
#include "hosts/host_names.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>

#include "base/parse.h"
#include "base/text.h"
#include "hive/encoding.h"
#include "hive/memory.h"

#define FILE_BYTES ((size_t)1024 * 1024)

static int check_word(const char *word, struct hive_error *error)
{
    const char *colon = strchr(word, ':');
    int64_t port;
    if (!hive_is_utf8(word, strlen(word)))
        return hive_error_set(error, -EINVAL, "the text is not UTF-8");
    if (!*word || *word == '-' || (*word == '[' && !colon) || strpbrk(word, "=\"'") ||
        strlen(word) >= HIVE_ADDRESS_BYTES)
        return hive_error_set(error, -EINVAL, "'%.80s' is not a host", word);
    if (colon && hive_parse_int(colon + 1, 1, UINT16_MAX, &port) == 0)
        return hive_error_set(
            error, -EINVAL, "'%.80s' has a port: write ssh://HOST:PORT for that of ssh, or use --port-queens",
            word);
    return 0;
}

/* Checks one host, and adds it to `names`. `address` may be NULL. Returns 0, or -EINVAL and a message that
 * begins with `source`. */
static int add(struct host_names *names, const char *source, const char *destination, const char *address,
               struct hive_error *error)
{
    if (check_word(destination, error) || (address && check_word(address, error)))
        return hive_error_prefix(error, -EINVAL, "%s", source);
    hive_strings_append(&names->destinations, destination, strlen(destination));
    hive_strings_append(&names->addresses, address ? address : "", address ? strlen(address) : 0);
    hive_strings_append(&names->sources, source, strlen(source));
    return 0;
}

/* Returns `word` without the quotes around it, which it removes in place. Spreadsheets put cells in quotes.
 * Returns NULL if `word` is NULL. */
static char *unquote(char *word)
{
    size_t bytes = word ? strlen(word) : 0;
    if (bytes < 2 || !strchr("\"'", *word) || word[bytes - 1] != *word)
        return word;
    word[bytes - 1] = '\0';
    return word + 1;
}

static int add_entry(struct host_names *names, const char *source, const char *entry,
                     struct hive_error *error)
{
    const char *rest = entry;
    char *destination = hive_parse_item(&rest), *address = hive_parse_item(&rest);
    int result = 0;
    if (*rest)
        result = hive_error_set(
            error, -EINVAL,
            "%s: '%.80s' is more than a host and its address: separate hosts by commas or lines", source,
            entry);
    else if (destination)
        result = add(names, source, unquote(destination), unquote(address), error);
    free(destination);
    free(address);
    return result;
}

int host_names_parse(struct host_names *names, const char *path, const char *text, struct hive_error *error)
{
    struct hive_lines lines = {.name = path, .rest = text};
    size_t before = names->destinations.count;
    int result = 0;
    for (char *line; !result && (line = hive_lines_next(&lines));) {
        char *source = hive_format("%s:%d", path, lines.number);
        line[strcspn(line, "#")] = '\0';
        if (*line == ';') /* a comment, or an empty cell before a host */
            result = hive_error_set(error, -EINVAL, "%s: a comment begins with '#', not ';'", source);
        for (char *entry; !result && (entry = strsep(&line, ",;"));)
            result = add_entry(names, source, hive_text_trim(entry), error);
        free(source);
    }
    hive_lines_finish(&lines);
    if (!result && names->destinations.count == before)
        result = hive_error_set(error, -EINVAL, "%s names no host", path);
    return result;
}

static int add_file(struct host_names *names, const char *path, struct hive_error *error)
{
    struct hive_buffer text = {0};
    int result = hive_text_read(path, FILE_BYTES, &text, error);
    result = result ? hive_error_prefix(error, result, "--hosts")
                    : host_names_parse(names, path, text.data, error);
    hive_buffer_finish(&text);
    return result;
}

int host_names_read(struct host_names *names, const struct hive_strings *values, struct hive_error *error)
{
    int result = 0;
    for (size_t i = 0; i < values->count && !result; i++) {
        const char *value = values->items[i];
        struct stat file;
        /* One of several values is taken as a host, even if a file has its name, unless it looks like a
         * path. */
        bool is_file = hive_text_is_path(value) ||
                       (values->count == 1 && stat(value, &file) == 0 && !S_ISDIR(file.st_mode));
        result = is_file ? add_file(names, value, error) : add(names, "--hosts", value, NULL, error);
    }
    return result;
}

void host_names_finish(struct host_names *names)
{
    hive_strings_finish(&names->destinations);
    hive_strings_finish(&names->addresses);
    hive_strings_finish(&names->sources);
}
