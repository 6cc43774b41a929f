/* Command lines described by tables: the parser, and what is generated from the same tables: help, man page
 * and shell completion. getopt would need a second list of the options, and knows neither lists nor types. */
#include "hive/options.h"

#include <ctype.h>
#include <errno.h>

#include "hive/address.h"
#include "hive/buffer.h"
#include "hive/json.h"
#include "hive/memory.h"
#include "hive/terminal.h"
#include "hive/version.h"

struct common {
    bool help, version, generate_man;
    int generate_completion; /* index into shells, or -1 */
};

static const char *const shells[] = {"bash", "zsh", "fish", NULL};

/* Options of every command. Those without a help text are for the Makefile: help and completion leave them
 * out, and their names cannot be abbreviated. */
static const struct hive_option common_options[] = {
    {"help", 'h', HIVE_OPTION_FLAG, offsetof(struct common, help), .help = "Show this help and exit"},
    {"version", 'V', HIVE_OPTION_FLAG, offsetof(struct common, version), .help = "Show the version and exit"},
    {"generate-man", 0, HIVE_OPTION_FLAG, offsetof(struct common, generate_man), .group = NULL},
    {"generate-completion", 0, HIVE_OPTION_CHOICE, offsetof(struct common, generate_completion),
     .choices = shells},
    {0},
};

/* For messages: the program whose verb was looked up last, as in "hive put"; or the one without a verb. */
static const struct hive_command *program;

/* See hive_options_want_json. */
static bool wants_json;

/* See hive_options_list_before_program. */
static const struct hive_option *list_before_program;

static const char *full_name(const struct hive_command *command)
{
    static char name[64];
    bool is_verb = false;
    for (const struct hive_command *verb = program ? program->verbs : NULL; verb && verb->name; verb++)
        is_verb = is_verb || verb == command;
    snprintf(name, sizeof name, "%s%s%s", is_verb ? program->name : "", is_verb ? " " : "", command->name);
    return name;
}

/* The command's own options, followed by the common ones. The last has no name. */
static const struct hive_option *option_at(const struct hive_command *command, size_t index)
{
    size_t own = 0;
    while (command->options && command->options[own].name)
        own++;
    return index < own ? &command->options[index] : &common_options[index - own];
}

static bool is_list(const struct hive_option *option)
{
    return option->type == HIVE_OPTION_LIST || option->type == HIVE_OPTION_WORDS ||
           option->type == HIVE_OPTION_TEXTS;
}

/* The choices of an option, joined. Valid until the next call. */
static const char *join_choices(const struct hive_option *option, const char *separator)
{
    static char text[256];
    size_t used = 0;
    for (size_t i = 0; option->choices[i] && used < sizeof text; i++)
        used +=
            (size_t)snprintf(text + used, sizeof text - used, "%s%s", i ? separator : "", option->choices[i]);
    return text;
}

/* How the value is written: "PORT", "HOST:PORT..." or "text|json"; "" for a flag. The dots mean that several
 * words may follow. Valid until the next call. */
static const char *value_form(const struct hive_option *option)
{
    static const char *const usual[] = {
        [HIVE_OPTION_FLAG] = "",      [HIVE_OPTION_STRING] = "TEXT",      [HIVE_OPTION_LIST] = "ITEM",
        [HIVE_OPTION_WORDS] = "ITEM", [HIVE_OPTION_TEXTS] = "TEXT",       [HIVE_OPTION_INT] = "NUMBER",
        [HIVE_OPTION_MS] = "TIME",    [HIVE_OPTION_RANGE_MS] = "MIN-MAX",
    };
    static char text[256];
    const char *form = option->argument                     ? option->argument
                       : option->type == HIVE_OPTION_CHOICE ? join_choices(option, "|")
                                                            : usual[option->type];
    snprintf(text, sizeof text, "%s%s", form, option->type == HIVE_OPTION_WORDS ? "..." : "");
    return text;
}

void hive_strings_append(struct hive_strings *strings, const char *text, size_t bytes)
{
    strings->items = hive_realloc(strings->items, strings->count + 1, sizeof *strings->items);
    strings->items[strings->count++] = hive_memdup(text, bytes);
}

void hive_strings_finish(struct hive_strings *strings)
{
    for (size_t i = 0; i < strings->count; i++)
        free((void *)(uintptr_t)strings->items[i]);
    free(strings->items);
    *strings = (struct hive_strings){0};
}

/* ---- "did you mean" ---- */

enum { NAME_BYTES_MAX = 63 }; /* longer names are not compared; no option or verb comes near */

/* The known name that is nearest to the mistyped one, or NULL if none is near. Starts with {.typed = …}. */
struct nearest {
    const char *typed, *name;
    size_t distance;
};

static size_t smaller(size_t a, size_t b)
{
    return a < b ? a : b;
}

/* The number of letters to insert, remove, replace or swap with their neighbour to get from `a` to `b`. */
static size_t edit_distance(const char *a, const char *b)
{
    /* distances between the first i letters of `a` and the first j of `b` */
    size_t table[NAME_BYTES_MAX + 1][NAME_BYTES_MAX + 1];
    size_t a_bytes = strlen(a), b_bytes = strlen(b);
    if (a_bytes > NAME_BYTES_MAX || b_bytes > NAME_BYTES_MAX)
        return SIZE_MAX;
    for (size_t i = 0; i <= a_bytes; i++) {
        for (size_t j = 0; j <= b_bytes; j++) {
            size_t least = i + j;
            if (i > 0 && j > 0)
                least = smaller(smaller(table[i - 1][j], table[i][j - 1]) + 1,
                                table[i - 1][j - 1] + (a[i - 1] != b[j - 1]));
            if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1])
                least = smaller(least, table[i - 2][j - 2] + 1);
            table[i][j] = least;
        }
    }
    return table[a_bytes][b_bytes];
}

/* With another first letter, two mistakes are a different word: 'help' is not 'del'. */
static void consider(struct nearest *nearest, const char *name)
{
    size_t distance = edit_distance(nearest->typed, name);
    if ((distance <= 1 || *name == *nearest->typed) &&
        distance < (nearest->name ? nearest->distance : strlen(nearest->typed) / 3 + 2)) {
        nearest->name = name;
        nearest->distance = distance;
    }
}

void hive_options_accept_help(int argc, char **argv)
{
    static char help[] = "--help", version[] = "--version";
    if (argc == 2 && strcmp(argv[1], "version") == 0)
        argv[1] = version;
    if (argc < 2 || argc > 3 || strcmp(argv[1], "help") != 0)
        return;
    argv[1] = argv[2]; /* NULL if there is no verb */
    argv[argc - 1] = help;
}

static bool has_word(const char *words, const char *word)
{
    size_t bytes = strlen(word);
    while (strcspn(words, " ") != bytes || strncmp(words, word, bytes) != 0) {
        words = strchr(words, ' ');
        if (!words)
            return false;
        words++;
    }
    return true;
}

const struct hive_command *hive_options_find_verb(const struct hive_command *command, const char *name,
                                                  struct hive_error *error)
{
    struct nearest nearest = {.typed = name};
    program = command;
    for (const struct hive_command *verb = command->verbs; verb && verb->name; verb++) {
        if (strcmp(verb->name, name) == 0)
            return verb;
        if (verb->known_as && has_word(verb->known_as, name))
            nearest = (struct nearest){.typed = name, .name = verb->name}; /* none is nearer */
        consider(&nearest, verb->name);
    }
    hive_error_set(error, -EINVAL,
                   nearest.name ? "unknown verb '%s': did you mean '%s'?" : "unknown verb '%s'", name,
                   nearest.name);
    return NULL;
}

/* ---- values ---- */

/* An option without bounds takes any number that is not negative. */
static bool is_in_range(const struct hive_option *option, int64_t value)
{
    bool has_range = option->min || option->max;
    return has_range ? value >= option->min && value <= option->max : value >= 0;
}

/* Parses "1.5s" by hand, since strtod accepts hexadecimal numbers and depends on the locale. A number without
 * a unit has *unit_ms (0: none is known, and only 0 needs none), which is set to the unit that was used. */
static bool parse_amount(const char *text, size_t bytes, int64_t *unit_ms, int64_t *value_ms)
{
    static const struct {
        const char *suffix;
        int64_t ms;
    } units[] = {{"ms", 1}, {"s", 1000}, {"m", 60 * 1000}, {"h", 3600 * 1000}, {"d", 24 * 3600 * 1000}};
    int64_t number = 0, scale = 1;
    size_t at = 0, digits = 0, i = 0;
    bool has_point = false;
    for (; at < bytes && (isdigit((unsigned char)text[at]) || (text[at] == '.' && !has_point)); at++) {
        if (text[at] == '.') {
            has_point = true;
            continue;
        }
        if (++digits > 11) /* so that the number of milliseconds always fits */
            return false;
        number = number * 10 + (text[at] - '0');
        scale *= has_point ? 10 : 1;
    }
    if (at < bytes) {
        while (i < sizeof units / sizeof *units &&
               (strlen(units[i].suffix) != bytes - at || memcmp(units[i].suffix, text + at, bytes - at) != 0))
            i++;
        if (i == sizeof units / sizeof *units)
            return false;
        *unit_ms = units[i].ms;
    }
    *value_ms = number * *unit_ms / scale;
    return digits > 0 && number * *unit_ms % scale == 0 && (*unit_ms || number == 0);
}

/* One amount, or several with smaller and smaller units, as in "1h30m". */
static bool parse_duration(const char *text, size_t bytes, int64_t *unit_ms, int64_t *value_ms)
{
    int64_t larger_unit_ms = INT64_MAX;
    size_t at = 0;
    *value_ms = 0;
    do {
        size_t end = at;
        int64_t amount_ms;
        while (end < bytes && !isalpha((unsigned char)text[end]))
            end++;
        while (end < bytes && isalpha((unsigned char)text[end]))
            end++;
        if (!parse_amount(text + at, end - at, unit_ms, &amount_ms) || *unit_ms >= larger_unit_ms)
            return false;
        *value_ms += amount_ms;
        larger_unit_ms = *unit_ms;
        at = end;
    } while (at < bytes);
    return true;
}

int hive_parse_duration(const char *text, int64_t *ms)
{
    int64_t unit_ms = 1000;
    return parse_duration(text, strlen(text), &unit_ms, ms) ? 0 : -EINVAL;
}

/* "24h", "60s" or "100ms". */
static void print_duration(int64_t ms, char text[24])
{
    bool is_hours = ms && ms % (3600 * 1000) == 0, is_seconds = ms && ms % 1000 == 0;
    snprintf(text, 24, "%lld%s",
             (long long)(ms / (is_hours     ? 3600 * 1000
                               : is_seconds ? 1000
                                            : 1)),
             is_hours     ? "h"
             : is_seconds ? "s"
                          : "ms");
}

static int set_duration(const struct hive_option *option, const char *text, struct hive_range_ms *value,
                        struct hive_error *error)
{
    bool is_range = option->type == HIVE_OPTION_RANGE_MS;
    const char *dash = is_range ? strchr(text, '-') : NULL, *last = dash ? dash + 1 : text;
    int64_t unit_ms = is_range ? 0 : 1000, min_ms = 0, max_ms = 0;
    bool is_valid = parse_duration(last, strlen(last), &unit_ms, &max_ms);
    if (dash) /* "1-2s": the second unit counts for both */
        is_valid = is_valid && parse_duration(text, (size_t)(dash - text), &unit_ms, &min_ms);
    else
        min_ms = max_ms;

    size_t bytes = strspn(text, "0123456789.-");
    if (!is_valid && is_range && isdigit((unsigned char)text[0]) && !text[bytes] &&
        isdigit((unsigned char)text[bytes - 1]))
        return hive_error_set(error, -EINVAL, "--%s needs a unit: '%sms' or '%ss', not '%s'", option->name,
                              text, text, text);
    if (!is_valid || !is_in_range(option, min_ms) || !is_in_range(option, max_ms)) {
        char range[64] = "", min[24], max[24];
        print_duration(option->min, min);
        print_duration(option->max, max);
        if (option->max)
            snprintf(range, sizeof range, " from %s to %s", min, max);
        return hive_error_set(error, -EINVAL, "--%s must be %s%s, not '%s'", option->name,
                              is_range ? "a range of durations (150-300ms, 1s-2s)"
                                       : "a duration (5 for seconds, 250ms, 2m)",
                              range, text);
    }
    if (min_ms > max_ms)
        return hive_error_set(error, -EINVAL, "--%s must start with the smaller value, unlike '%s'",
                              option->name, text);
    *value = (struct hive_range_ms){min_ms, max_ms};
    return 0;
}

static int set_int(const struct hive_option *option, const char *text, int64_t *field,
                   struct hive_error *error)
{
    char *end, range[64] = "";
    errno = 0;
    long long value = strtoll(text, &end, 10);
    if (end != text && !*end && !errno && !isspace((unsigned char)*text) && *text != '+' &&
        is_in_range(option, value)) {
        *field = value;
        return 0;
    }
    if (option->min || option->max)
        snprintf(range, sizeof range, " from %lld to %lld", (long long)option->min, (long long)option->max);
    return hive_error_set(error, -EINVAL, "--%s must be a whole number%s%s%s, not '%s'", option->name,
                          option->unit ? " of " : "", option->unit ? option->unit : "", range, text);
}

static int set_choice(const struct hive_option *option, const char *text, int *field,
                      struct hive_error *error)
{
    struct nearest nearest = {.typed = text};
    for (int i = 0; option->choices[i]; i++) {
        if (strcmp(option->choices[i], text) == 0) {
            *field = i;
            return 0;
        }
        consider(&nearest, option->choices[i]);
    }
    return hive_error_set(error, -EINVAL,
                          nearest.name ? "--%s must be one of %s, not '%s': did you mean '%s'?"
                                       : "--%s must be one of %s, not '%s'",
                          option->name, join_choices(option, ", "), text, nearest.name);
}

/* Between the items of a list. */
#define SEPARATORS ", \t\n"

/* Sets the option's field from the text; a list grows by it. */
static int set_value(const struct hive_option *option, const char *text, void *field,
                     struct hive_error *error)
{
    struct hive_range_ms range = {0};
    int result = 0;
    switch (option->type) {
    case HIVE_OPTION_FLAG:
        *(bool *)field = true;
        break;
    case HIVE_OPTION_STRING:
        *(const char **)field = text;
        break;
    case HIVE_OPTION_LIST:
    case HIVE_OPTION_WORDS:
        text += strspn(text, SEPARATORS);
        if (!*text) /* for example, "--join" would have no effect, and the queen would form a new cluster */
            return hive_error_set(error, -EINVAL, "--%s is empty, perhaps a variable that is not set",
                                  option->name);
        while (*text) {
            size_t bytes = strcspn(text, SEPARATORS);
            hive_strings_append(field, text, bytes);
            text += bytes + strspn(text + bytes, SEPARATORS);
        }
        break;
    case HIVE_OPTION_TEXTS:
        hive_strings_append(field, text, strlen(text));
        break;
    case HIVE_OPTION_INT:
        return set_int(option, text, field, error);
    case HIVE_OPTION_MS:
        result = set_duration(option, text, &range, error);
        if (result == 0)
            *(int64_t *)field = range.min_ms;
        break;
    case HIVE_OPTION_RANGE_MS:
        return set_duration(option, text, field, error);
    case HIVE_OPTION_CHOICE:
        return set_choice(option, text, field, error);
    }
    return result;
}

/* ---- help and man page ---- */

/* The same functions write both: `is_man` selects the markup of man(7) instead of text for 80 columns. */

enum { WIDTH = 79, OPTION_COLUMN_MAX = 34 };

static const char *const exits[] = {
    [HIVE_EXIT_OK] = "Done",
    [HIVE_EXIT_FAILED] = "It failed, or its output could not be written; see the message",
    [HIVE_EXIT_USAGE] = "Wrong command line",
    [HIVE_EXIT_UNAVAILABLE] = "No node, leader or launcher answered; nothing was changed",
    [HIVE_EXIT_UNKNOWN] = "The answer was lost; the change may or may not have been made",
    [HIVE_EXIT_NOT_FOUND] = "No such key, task or node",
    [HIVE_EXIT_CONFLICT] = "A condition was not met, or this is not possible now",
    [HIVE_EXIT_BROKEN] = "A safety check failed: the cluster broke a guarantee",
    [HIVE_EXIT_INCOMPLETE] = "Only part of it was done; the message says which",
    [HIVE_EXIT_PENDING] = "Accepted, but not finished yet; the message says how to wait for it",
    NULL,
};

/* Prints text so that roff shows it as it is: dashes stay dashes, and no line is taken for a request. */
static void print_roff(const char *text, size_t bytes)
{
    for (size_t i = 0; i < bytes; i++) {
        if ((i == 0 || text[i - 1] == '\n') && (text[i] == '.' || text[i] == '\''))
            fputs("\\&", stdout);
        if (text[i] == '\\' || text[i] == '-')
            putchar('\\');
        putchar(text[i] == '\\' ? 'e' : text[i]);
    }
}

/* Terminal columns of UTF-8 text without combining or wide characters. */
static int columns_of(const char *text, size_t bytes)
{
    int columns = 0;
    for (size_t i = 0; i < bytes; i++)
        columns += ((unsigned char)text[i] & 0xc0) != 0x80;
    return columns;
}

/* Prints words up to WIDTH. The first line starts in `column`, the others are indented by `indent`. */
static void print_wrapped(const char *text, size_t bytes, int indent, int column)
{
    const char *end = text + bytes, *separator = "";
    while ((text += strspn(text, " \n")) < end) {
        size_t word = strcspn(text, " \n");
        int columns = columns_of(text, word);
        if (*separator && column + 1 + columns > WIDTH) {
            printf("\n%*s", indent, "");
            column = indent;
        } else {
            column += printf("%s", separator);
        }
        fwrite(text, 1, word, stdout);
        column += columns;
        text += word;
        separator = " ";
    }
    putchar('\n');
}

static void print_paragraphs(const char *text, bool is_man)
{
    for (; *text; text += strspn(text, "\n")) {
        const char *end = strstr(text, "\n\n");
        size_t bytes = end ? (size_t)(end - text) : strlen(text);
        puts(is_man ? ".PP" : "");
        if (is_man) {
            print_roff(text, bytes);
            putchar('\n');
        } else {
            print_wrapped(text, bytes, 0, 0);
        }
        text += bytes;
    }
}

static void print_heading(const char *text, bool is_man)
{
    if (is_man) {
        fputs(".SH ", stdout);
        for (; *text; text++)
            putchar(toupper((unsigned char)*text));
        putchar('\n');
    } else {
        printf("\n%s:\n", text);
    }
}

/* A term and its explanation, which starts in `column`, or in the next line if the term is too long. */
static void print_item(const char *term, const char *value, const char *text, size_t bytes, int column,
                       bool is_man)
{
    if (is_man) {
        fputs(".TP\n\\fB", stdout);
        print_roff(term, strlen(term));
        fputs(*value ? "\\fR \\fI" : "", stdout);
        print_roff(value, strlen(value));
        puts("\\fR");
        print_roff(text, bytes);
        puts(bytes > 0 && text[bytes - 1] != '.' ? "." : "");
        return;
    }
    printf("  %s%s%s", term, *value ? " " : "", value);
    int used = 2 + columns_of(term, strlen(term)) + (*value ? 1 + columns_of(value, strlen(value)) : 0);
    bool fits = used + 2 <= column;
    printf("%s%*s", fits ? "" : "\n", fits ? column - used : column, "");
    print_wrapped(text, bytes, column, column);
}

/* Prints the option, or, if `column` is 0, only returns the column that its help text needs. */
static int print_option(const struct hive_option *option, int column, bool is_man)
{
    char term[80];
    const char *value = value_form(option);
    if (option->letter)
        snprintf(term, sizeof term, "-%c, --%s", option->letter, option->name);
    else
        snprintf(term, sizeof term, "%s--%s", is_man ? "" : "    ", option->name);
    if (column)
        print_item(term, value, option->help, strlen(option->help), column, is_man);
    return 2 + (int)strlen(term) + (*value ? 1 + columns_of(value, strlen(value)) : 0) + 2;
}

static const char *group_of(const struct hive_option *option)
{
    return option->group ? option->group : "Options";
}

/* All options, group by group, in the order in which the table first mentions the groups. */
static void print_options(const struct hive_command *command, bool is_man)
{
    const struct hive_option *option;
    int column = 1;
    for (size_t i = 0; (option = option_at(command, i))->help; i++) {
        int needed = print_option(option, 0, is_man);
        column = needed > column && needed <= OPTION_COLUMN_MAX ? needed : column;
    }
    if (is_man)
        print_heading("Options", is_man);
    for (size_t i = 0; (option = option_at(command, i))->help; i++) {
        const char *group = group_of(option);
        size_t first = 0;
        while (strcmp(group_of(option_at(command, first)), group) != 0)
            first++;
        if (first < i)
            continue;
        if (!is_man)
            print_heading(group, is_man);
        else if (i > 0 || option->group)
            printf(".SS %s\n", group);
        for (size_t j = i; (option = option_at(command, j))->help; j++)
            if (strcmp(group_of(option), group) == 0)
                print_option(option, column, is_man);
    }
}

static void print_usage(const struct hive_command *command, bool is_man)
{
    const char *name = full_name(command), *synopsis = command->synopsis ? command->synopsis : "";
    if (is_man) {
        printf("\\fB%s\\fR [\\fIOPTION\\fR]... \\fI", name);
        print_roff(synopsis, strlen(synopsis));
        puts("\\fR");
    } else {
        char *usage = hive_format("%s [OPTION]... %s", name, synopsis);
        fputs("Usage: ", stdout);
        print_wrapped(usage, strlen(usage), 7 + (int)strlen(command->name) + 1, 7);
        free(usage);
    }
    if (command->verbs)
        printf(is_man ? ".br\n\\fB%s\\fR \\fIVERB\\fR [\\fIOPTION\\fR]... [\\fIARGUMENT\\fR]...\n"
                      : "       %s VERB [OPTION]... [ARGUMENT]...\n",
               name);
}

/* Prints the verb's options for the man page. Those that an earlier verb also has are only named. */
static void print_verb_options(const struct hive_command *command, const struct hive_command *verb)
{
    struct hive_buffer known = {0};
    for (const struct hive_option *option = verb->options; option && option->name; option++) {
        bool is_known = false;
        for (const struct hive_command *before = command->verbs; before < verb && !is_known; before++)
            for (const struct hive_option *other = before->options; other && other->name; other++)
                is_known |= strcmp(option->name, other->name) == 0 && strcmp(option->help, other->help) == 0;
        if (is_known)
            hive_buffer_format(&known, "%s--%s", known.size ? ", " : "", option->name);
        else
            print_option(option, 1, true);
    }
    if (known.size) {
        fputs(".PP\nAs explained above: ", stdout);
        print_roff(known.data, known.size);
        puts(".");
    }
    hive_buffer_finish(&known);
}

/* The help lists the verbs, whose own help has the details. The man page has everything. */
static void print_verbs(const struct hive_command *command, bool is_man)
{
    int column = 0;
    for (const struct hive_command *verb = command->verbs; verb->name; verb++)
        column = (int)strlen(verb->name) + 4 > column ? (int)strlen(verb->name) + 4 : column;
    if (is_man)
        print_heading("Verbs", is_man);
    else
        printf("\nVerbs ('%s VERB --help' shows details):\n", command->name);
    program = command;
    for (const struct hive_command *verb = command->verbs; verb->name; verb++) {
        if (!is_man) {
            print_item(verb->name, "", verb->summary, strlen(verb->summary), column, is_man);
            continue;
        }
        printf(".SS %s\n", verb->name);
        print_usage(verb, is_man);
        printf(".PP\n%s.\n", verb->summary);
        print_paragraphs(verb->description ? verb->description : "", is_man);
        print_verb_options(command, verb);
    }
}

/* Each entry is a line, followed by indented lines that explain it. */
static void print_entries(const char *heading, const char *line, bool is_man)
{
    print_heading(heading, is_man);
    while (*line) {
        char *command = hive_memdup(line, strcspn(line, "\n"));
        const char *text = line + strlen(command), *end = text;
        while (strncmp(end, "\n ", 2) == 0)
            end += 1 + strcspn(end + 1, "\n");
        text += strspn(text, "\n ");
        print_item(command, "", text, (size_t)(end - text), 6, is_man);
        free(command);
        line = end + (*end == '\n');
    }
}

static void print_page(const struct hive_command *command, bool is_man)
{
    if (is_man) {
        fputs(".TH ", stdout);
        for (const char *name = full_name(command); *name; name++)
            putchar(*name == ' ' ? '-' : toupper((unsigned char)*name));
        printf(" 1 \"\" \"Hive %s\" \"Hive\"\n.SH NAME\n%s \\- ", HIVE_VERSION, full_name(command));
        print_roff(command->summary, strlen(command->summary));
        puts("\n.SH SYNOPSIS");
    }
    print_usage(command, is_man);
    if (is_man)
        print_heading("Description", is_man);
    else
        printf("\n%s\n", command->summary);
    print_paragraphs(command->description ? command->description : "", is_man);
    if (command->verbs && !is_man) /* a person looks for these first */
        print_verbs(command, is_man);
    print_options(command, is_man);
    if (command->verbs && is_man)
        print_verbs(command, is_man);
    print_heading("Exit status", is_man);
    for (int i = 0; exits[i]; i++) {
        char status[] = {(char)('0' + i), '\0'};
        print_item(status, "", exits[i], strlen(exits[i]), 5, is_man);
    }
    if (is_man)
        puts(".PP\nIf a signal ends the program, a shell reports 128 plus its number, as for Ctrl-C (130). A "
             "change that was being sent then may or may not have been made.");
    if (command->examples)
        print_entries("Examples", command->examples, is_man);
    if (command->environment && is_man)
        print_entries("Environment", command->environment, is_man);
    if (command->files && is_man)
        print_entries("Files", command->files, is_man);
    if (command->see_also)
        printf(is_man ? ".SH SEE ALSO\n%s\n" : "\nSee also: %s\n", command->see_also);
}

/* ---- shell completion ---- */

/* The scripts call "PROGRAM --complete WORD...", where the last word is the one at the cursor. It prints one
 * candidate per line, with a tab and its help text, or ":file", ":directory" or ":command", which
 * the shell completes. */
static const char *const scripts[] = {
    /* bash splits --option=value and HOST:PORT into three words, and replaces only the last, $2 */
    "# bash completion of %1$s\n"
    "_%1$s()\n"
    "{\n"
    "    local words=() word\n"
    "    for word in \"${COMP_WORDS[@]:1:COMP_CWORD}\"; do\n"
    "        if [[ ${#words[@]} -gt 0 && ($word == :* || ${words[*]: -1} == *:) ]]; then\n"
    "            words[-1]+=$word\n"
    "        else\n"
    "            words+=(\"$word\")\n"
    "        fi\n"
    "    done\n"
    "    [[ ${words[-1]} == = ]] && words+=('')\n"
    "    COMPREPLY=()\n"
    "    while IFS=$'\\t' read -r word _; do\n"
    "        case $word in\n"
    "        :*) [[ $word == :command && ${words[-1]} != */* ]] || compopt -o filenames\n"
    "            mapfile -t COMPREPLY < <(compgen -A \"${word#:}\" -- \"${words[-1]}\") ;;\n"
    "        \"${words[-1]}\"*) COMPREPLY+=(\"$word\") ;;\n"
    "        esac\n"
    "    done < <(\"${1/#\\~/$HOME}\" --complete \"${words[@]}\" 2>/dev/null)\n"
    "    COMPREPLY=(\"${COMPREPLY[@]#\"${words[-1]%%\"$2\"}\"}\")\n"
    "}\n"
    "complete -F _%1$s %1$s\n",

    "#compdef %1$s\n"
    "_%1$s() {\n"
    "    local line\n"
    "    local -a offers\n"
    "    for line in \"${(@f)$(${~words[1]} --complete \"${(@Q)words[2,CURRENT]}\" 2>/dev/null)}\"; do\n"
    "        case $line in\n"
    "        (:command) _command_names -e || _path_files -g '*(*)'; return ;;\n"
    "        (:*) compset -P '--*='; _path_files ${${line:#:file}:+-/}; return ;;\n"
    "        (?*) offers+=(\"${${line%%%%$'\\t'*}//:/\\\\:}:${line#*$'\\t'}\") ;;\n"
    "        esac\n"
    "    done\n"
    "    _describe %1$s offers\n"
    "}\n"
    "_%1$s \"$@\"\n",

    "# fish completion of %1$s\n"
    "function __%1$s\n"
    "    set -l words (commandline -opc) (commandline -ct)\n"
    "    set -l offers ($words[1] --complete $words[2..] 2>/dev/null)\n"
    "    switch \"$offers[1]\"\n"
    "        case :file\n"
    "            complete -C \"'' $words[-1]\"\n"
    "        case :directory\n"
    "            __fish_complete_directories $words[-1]\n"
    "        case :command\n"
    "            complete -C \"$words[-1]\"\n"
    "        case '*'\n"
    "            printf '%%s\\n' $offers\n"
    "    end\n"
    "end\n"
    "complete -c %1$s -f -a '(__%1$s)'\n",
};

static void offer_kind(const struct hive_command *top, const char *kind, const char *prefix)
{
    if (strcmp(kind, "file") == 0 || strcmp(kind, "directory") == 0 || strcmp(kind, "command") == 0)
        printf(":%s\n", kind);
    else if (strcmp(kind, "-") != 0 && !(top->offer && top->offer(kind, prefix)))
        printf("%s%s\t\n", prefix, kind);
}

/* Prints what the first `bytes` bytes of a table's `completion` name, each with `prefix` before it. `before`
 * is the word before the cursor. */
static void offer(const struct hive_command *top, const char *completion, size_t bytes, const char *prefix,
                  const char *before)
{
    char *kinds = hive_memdup(completion, bytes), *place = NULL;
    for (char *kind = strtok_r(kinds, "|", &place); kind; kind = strtok_r(NULL, "|", &place)) {
        char *colon = strchr(kind, ':');
        if (colon && (strlen(before) != (size_t)(colon - kind) || memcmp(before, kind, strlen(before)) != 0))
            continue;
        kind = colon ? colon + 1 : kind;
        if (strcmp(kind, "target") == 0)
            offer(top, "leader|follower|random|node", strlen("leader|follower|random|node"), prefix, before);
        else
            offer_kind(top, kind, prefix);
    }
    free(kinds);
}

/* The option that the first `bytes` bytes of `word` name in full, or NULL. */
static const struct hive_option *option_named(const struct hive_command *command, const char *word,
                                              size_t bytes)
{
    const struct hive_option *option;
    for (size_t i = 0; (option = option_at(command, i))->help; i++)
        if (bytes > 1 && word[0] == '-' &&
            ((bytes == 2 && option->letter == word[1]) ||
             (word[1] == '-' && strlen(option->name) == bytes - 2 &&
              memcmp(option->name, word + 2, bytes - 2) == 0)))
            return option;
    return NULL;
}

/* The entry of the command's completion for the word at the cursor, the last of `words`. Sets whether that
 * word cannot be an option, because it comes after "--" or belongs to a program. */
static const char *find_entry(const struct hive_command *command, char **words, int count, bool *is_literal)
{
    const char *entry = command->completion ? command->completion : "";
    int arguments = 0;
    *is_literal = false;
    for (int i = 1; i + 1 < count; i++) {
        const struct hive_option *option =
            *is_literal ? NULL : option_named(command, words[i], strlen(words[i]));
        if (option && option->type != HIVE_OPTION_FLAG) {
            i++; /* its value */
        } else if (!*is_literal && strcmp(words[i], "--") == 0) {
            *is_literal = true;
        } else if (*is_literal || words[i][0] != '-') {
            *is_literal |= ++arguments == command->program_argument;
            entry = strchr(entry, ' ') ? strchr(entry, ' ') + 1 : entry;
        }
    }
    return entry;
}

/* Answers a completion script. The shell picks the candidates that match the word at the cursor. */
static void print_candidates(const struct hive_command *command, char **words, int count)
{
    const char *word = count > 0 ? words[count - 1] : "", *before = count > 1 ? words[count - 2] : "";
    const struct hive_command *top = command;
    for (const struct hive_command *verb = command->verbs; verb && verb->name && count > 1; verb++)
        if (strcmp(verb->name, words[0]) == 0)
            command = verb;

    const char *equals = strncmp(word, "--", 2) == 0 ? strchr(word, '=') : NULL;
    char *prefix = hive_memdup(word, equals ? (size_t)(equals - word) + 1 : 0);
    if (equals)
        before = word;
    else if (strcmp(before, "=") == 0 && count > 2) /* from bash */
        before = words[count - 3];
    bool is_literal;
    const char *entry = find_entry(command, words, count, &is_literal);
    const struct hive_option *option =
        is_literal ? NULL : option_named(command, before, strcspn(before, "="));
    if (option && option->type != HIVE_OPTION_FLAG) {
        for (int i = 0; option->choices && option->choices[i]; i++)
            printf("%s%s\t\n", prefix, option->choices[i]);
        if (option->completion)
            offer(top, option->completion, strlen(option->completion), prefix, before);
    } else if (word[0] == '-' && !is_literal) {
        for (size_t i = 0; (option = option_at(command, i))->help; i++)
            printf("--%s\t%s\n", option->name, option->help);
    } else if (command->verbs && count <= 1) {
        for (const struct hive_command *verb = command->verbs; verb->name; verb++)
            printf("%s\t%s\n", verb->name, verb->summary);
    } else {
        offer(top, entry, strcspn(entry, " "), "", before);
    }
    free(prefix);
}

/* ---- the parser ---- */

struct parser {
    const struct hive_command *command;
    int argc, next; /* argv[next] is the word to look at next */
    char **argv;
    void *target;
    struct common common;
    const struct hive_option *list; /* the last list that took its value from argv[list_end - 1], or NULL */
    int list_end;
    bool has_selector;
    struct hive_strings *arguments;
    struct hive_error *error;
};

/* If arguments are possible, a word such as "-100" may be meant as one, but not as the name of a program. */
static const char *dashes_hint(const struct parser *parser)
{
    return parser->command->arguments_max != 0 && !parser->command->program_argument
               ? " (write '--' before an argument that begins with '-')"
               : "";
}

/* Whether a verb of the program has an option with this name or, if `name` is NULL, with this letter: "hive
 * --json status" is a frequent mistake. */
static bool is_of_verbs(const struct hive_command *command, const char *name, char letter)
{
    for (const struct hive_command *verb = command->verbs; verb && verb->name; verb++) {
        for (const struct hive_option *option = verb->options; option && option->name; option++) {
            if (name ? strcmp(option->name, name) == 0 : option->letter == letter)
                return true;
        }
    }
    return false;
}

/* Finds the option called `name`, or the only one that begins with it. Otherwise returns NULL with a
 * message. */
static const struct hive_option *find_long(const struct parser *parser, const char *name)
{
    const struct hive_option *option, *found = NULL;
    char matches[256] = "";
    size_t bytes = strlen(name), used = 0, count = 0;
    struct nearest nearest = {.typed = name};
    for (size_t i = 0; (option = option_at(parser->command, i))->name; i++) {
        if (strcmp(option->name, name) == 0)
            return option;
        if (!option->help)
            continue;
        consider(&nearest, option->name);
        if (bytes == 0 || strncmp(option->name, name, bytes) != 0)
            continue;
        found = option;
        if (used < sizeof matches)
            used += (size_t)snprintf(matches + used, sizeof matches - used, "%s--%s", count ? ", " : "",
                                     option->name);
        count++;
    }
    if (count == 1)
        return found;
    if (count > 1)
        hive_error_set(parser->error, -EINVAL, "'--%s' could be any of %s", name, matches);
    else if (is_of_verbs(parser->command, name, 0))
        hive_error_set(parser->error, -EINVAL,
                       "--%s is only for some verbs, and comes after them: '%s VERB --%s'", name,
                       parser->command->name, name);
    else if (nearest.name)
        hive_error_set(parser->error, -EINVAL, "unknown option '--%s': did you mean '--%s'?", name,
                       nearest.name);
    else
        hive_error_set(parser->error, -EINVAL, "unknown option '--%s'%s", name, dashes_hint(parser));
    return NULL;
}

/* "hive put --connect 127.0.0.1:8080 127.0.0.1:8081 x" would write x under the key "127.0.0.1:8081". So an
 * argument that looks like the next address of a list is refused, unless the value is attached
 * (--connect=A). */
static int check_next_word(const struct parser *parser, const struct hive_option *option)
{
    struct hive_address first, second;
    const char *value = parser->argv[parser->next - 1], *next = parser->argv[parser->next];
    const char *last = strrchr(value, ',');
    if (parser->command->arguments_max == 0 || !next ||
        hive_address_parse(last ? last + 1 : value, &first, NULL) || hive_address_parse(next, &second, NULL))
        return 0;
    bool is_number =
        *next == '[' || (strchr(second.host, '.') && !second.host[strspn(second.host, "0123456789.")]);
    if (!is_number && first.port != second.port)
        return 0;
    return hive_error_set(
        parser->error, -EINVAL,
        "'%s' looks like another value of --%s: separate them by a comma; if it is not, write --%s=%s", next,
        option->name, option->name, value);
}

/* Sets an option from the value that is attached to it, or from the next words. */
static int take_value(struct parser *parser, const struct hive_option *option, const char *attached)
{
    bool is_common = false;
    for (const struct hive_option *common = common_options; common->name; common++)
        is_common = is_common || common == option;
    wants_json = wants_json || strcmp(option->name, "json") == 0;
    void *field = (char *)(is_common ? &parser->common : parser->target) + option->offset;
    if (option->type == HIVE_OPTION_FLAG && attached)
        return hive_error_set(parser->error, -EINVAL, "--%s takes no value", option->name);
    if (option->is_selector && parser->has_selector)
        return hive_error_set(parser->error, -EINVAL,
                              "--%s can be given only once: use one command for each value", option->name);
    parser->has_selector |= option->is_selector;
    if (attached && is_list(option)) {
        parser->list = option;
        parser->list_end = parser->next;
    }
    if (option->type == HIVE_OPTION_FLAG || attached)
        return set_value(option, attached, field, parser->error);

    /* "-" is often a file, and "-5" a number: they are values. */
    const char *word = parser->next < parser->argc ? parser->argv[parser->next] : NULL;
    bool is_option = word && word[0] == '-' && word[1] && !isdigit((unsigned char)word[1]);
    if (option->implied && !(word && isdigit((unsigned char)*word))) {
        *(int64_t *)field = option->implied;
        return 0;
    }
    if (!word || (is_option && option->type != HIVE_OPTION_TEXTS)) {
        return hive_error_set(parser->error, -EINVAL, "--%s needs a value: --%s %s", option->name,
                              option->name, value_form(option));
    }
    parser->next++;
    int result = set_value(option, word, field, parser->error);
    if (is_list(option)) {
        parser->list = option;
        parser->list_end = parser->next;
    }
    if (option->type == HIVE_OPTION_LIST)
        return result ? result : check_next_word(parser, option);
    while (option->type == HIVE_OPTION_WORDS && result == 0 && parser->next < parser->argc &&
           parser->argv[parser->next][0] != '-')
        result = set_value(option, parser->argv[parser->next++], field, parser->error);
    return result;
}

static int parse_long(struct parser *parser, const char *word)
{
    size_t bytes = strcspn(word, "=");
    char *name = hive_memdup(word + 2, bytes - 2);
    const struct hive_option *option = find_long(parser, name);
    free(name);
    return option ? take_value(parser, option, word[bytes] ? word + bytes + 1 : NULL) : -EINVAL;
}

/* "-qv" is "-q -v" if q is a flag. Otherwise, "v" is the value of -q. */
static int parse_letters(struct parser *parser, const char *word)
{
    int result = 0;
    for (const char *at = word + 1; *at && result == 0; at++) {
        const struct hive_option *option;
        size_t i = 0;
        while ((option = option_at(parser->command, i))->name && option->letter != *at)
            i++;
        if (!option->name && !word[2] && is_of_verbs(parser->command, NULL, *at))
            return hive_error_set(parser->error, -EINVAL,
                                  "%s is only for some verbs, and comes after them: '%s VERB %s'", word,
                                  parser->command->name, word);
        if (!option->name && !word[2])
            return hive_error_set(parser->error, -EINVAL, "unknown option '%s'%s", word, dashes_hint(parser));
        if (!option->name)
            return hive_error_set(parser->error, -EINVAL, "unknown option '-%c' in '%s'%s", *at, word,
                                  dashes_hint(parser));
        if (option->type != HIVE_OPTION_FLAG)
            return take_value(parser, option, at[1] ? at + 1 : NULL);
        result = take_value(parser, option, NULL);
    }
    return result;
}

static int add_argument(const struct parser *parser, const char *word)
{
    const struct hive_command *command = parser->command;
    int max = command->arguments_max,
        text = command->text_argument ? command->text_argument : command->program_argument;
    if (!*word && max != 0 && (!text || parser->arguments->count + 1 < (size_t)text))
        return hive_error_set(parser->error, -EINVAL,
                              "an argument is empty, perhaps a variable that is not set: %s",
                              command->synopsis);
    const struct hive_option *list = parser->list_end == parser->next - 1 ? parser->list : NULL;
    if (max < 0 || (max > 0 && parser->arguments->count < (size_t)max)) {
        hive_strings_append(parser->arguments, word, strlen(word));
        if (parser->arguments->count == (size_t)command->program_argument)
            list_before_program = list;
        return 0;
    }
    if (max == 0 && list && list->type == HIVE_OPTION_LIST)
        return hive_error_set(
            parser->error, -EINVAL,
            "unexpected '%s': --%s takes one value; separate several by commas, or repeat --%s", word,
            list->name, list->name);
    if (max == 0 && command->verbs)
        return hive_options_find_verb(command, word, parser->error)
                   ? hive_error_set(parser->error, -EINVAL, "'%s' must come first: %s %s …", word,
                                    command->name, word)
                   : -EINVAL;
    return hive_error_set(parser->error, -EINVAL,
                          max > 0 ? "unexpected argument '%s' after %s" : "unexpected argument '%s'", word,
                          command->synopsis);
}

/* Prints what one of the common options requested. Returns 1 if there was one. */
static int run_common(const struct parser *parser)
{
    const struct hive_command *command = parser->command;
    if (parser->common.help || parser->common.generate_man)
        print_page(command, parser->common.generate_man);
    else if (parser->common.version)
        printf("%s %s\n", program ? program->name : command->name, HIVE_VERSION);
    else if (parser->common.generate_completion >= 0)
        printf(scripts[parser->common.generate_completion], command->name);
    else
        return 0;
    return 1;
}

int hive_options_parse(const struct hive_command *command, int argc, char **argv, void *target,
                       struct hive_strings *arguments, struct hive_error *error)
{
    struct parser parser = {
        .command = command,
        .argc = argc,
        .next = 1,
        .argv = argv,
        .target = target,
        .common = {.generate_completion = -1},
        .arguments = arguments,
        .error = error,
    };
    program = program ? program : command;
    list_before_program = NULL;
    if (argc > 1 && strcmp(argv[1], "--complete") == 0) {
        print_candidates(command, argv + 2, argc - 2);
        return 1;
    }
    int result = 0;
    bool takes_options = true;
    while (result == 0 && parser.next < argc) {
        const char *word = argv[parser.next++];
        if (takes_options && strcmp(word, "--") == 0)
            takes_options = false;
        else if (!takes_options || word[0] != '-' || word[1] == '\0')
            result = add_argument(&parser, word);
        else
            result = word[1] == '-' ? parse_long(&parser, word) : parse_letters(&parser, word);
        if (result == 0)
            result = run_common(&parser);
        if (command->program_argument && arguments->count == (size_t)command->program_argument)
            takes_options = false;
    }
    size_t count = arguments ? arguments->count : 0;
    if (result == 0 && (int)count < command->arguments_min)
        result = hive_error_set(error, -EINVAL, count ? "too few arguments: %s" : "arguments are missing: %s",
                                command->synopsis);
    if (result == 0)
        return 0;
    for (; parser.next < argc; parser.next++) /* the words after the wrong one */
        wants_json = wants_json || strcmp(argv[parser.next], "--json") == 0;
    for (const struct hive_option *option = command->options; option && option->name; option++)
        if (is_list(option))
            hive_strings_finish((void *)((char *)target + option->offset));
    if (arguments)
        hive_strings_finish(arguments);
    return result;
}

const struct hive_option *hive_options_list_before_program(void)
{
    return list_before_program;
}

/* ---- errors ---- */

static const char *const problem_types[] = {
    [HIVE_EXIT_OK] = "",
    [HIVE_EXIT_FAILED] = "failed",
    [HIVE_EXIT_USAGE] = "bad-request",
    [HIVE_EXIT_UNAVAILABLE] = "no-leader",
    [HIVE_EXIT_UNKNOWN] = "unknown-outcome",
    [HIVE_EXIT_NOT_FOUND] = "not-found",
    [HIVE_EXIT_CONFLICT] = "conflict",
    [HIVE_EXIT_BROKEN] = "broken",
    [HIVE_EXIT_INCOMPLETE] = "incomplete",
    [HIVE_EXIT_PENDING] = "pending",
};

cJSON *hive_options_problem(int exit_status, const char *type, const char *detail)
{
    char *uri = hive_format(HIVE_PROBLEM_URI "%s", type ? type : problem_types[exit_status]);
    cJSON *problem = cJSON_CreateObject();
    cJSON_AddStringToObject(problem, "type", uri);
    cJSON_AddStringToObject(problem, "detail", detail);
    cJSON_AddNumberToObject(problem, "exit_status", exit_status);
    free(uri);
    return problem;
}

bool hive_options_want_json(void)
{
    return wants_json;
}

static void print_problem(int status, const char *detail)
{
    if (!wants_json)
        return;
    char *text = hive_json_print_and_delete(hive_options_problem(status, NULL, detail));
    puts(text);
    free(text);
}

void hive_options_print_error(const struct hive_error *error)
{
    struct hive_buffer text = {0};
    hive_terminal_escape_lines(&text, error->message, strlen(error->message));
    hive_buffer_append(&text, "", 0); /* the NUL */
    fflush(stdout);
    fprintf(stderr, "%s: %s\n", program ? program->name : "hive", text.data);
    hive_buffer_finish(&text);
}

int hive_options_fail(int status, const struct hive_error *error)
{
    hive_options_print_error(error);
    print_problem(status, error->message);
    return status;
}

int hive_options_usage_error(const struct hive_command *command, const struct hive_error *error)
{
    const char *name = full_name(command);
    fprintf(stderr, "%s: %s\nTry '%s --help'.\n", name, error->message, name);
    print_problem(HIVE_EXIT_USAGE, error->message);
    return HIVE_EXIT_USAGE;
}

int hive_options_check_output(const struct hive_command *command, int status)
{
    errno = 0; /* stays 0 if the write that failed was an earlier one */
    if ((fflush(stdout) == 0 && !ferror(stdout)) || status != HIVE_EXIT_OK)
        return status;
    fprintf(stderr, "%s: cannot write to standard output%s%s\n", full_name(command), errno ? ": " : "",
            errno ? strerror(errno) : "");
    return HIVE_EXIT_FAILED;
}
