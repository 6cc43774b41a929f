/* Parses a command line by its tables. getopt would need a second list of the options, and knows neither
 * lists nor types. */
#include <ctype.h>
#include <errno.h>

#include "base/nearest.h"
#include "base/parse.h"
#include "hive/address.h"
#include "hive/memory.h"
#include "hive/version.h"
#include "options/command.h"
#include "options/timers.h"

/* See hive_options_list_before_program. */
static const struct hive_option *list_before_program;

struct parser {
    const struct hive_command *command;
    int argc, next; /* argv[next] is the word to look at next */
    char **argv;
    void *target;
    struct options_common common;
    const struct hive_option *list; /* the last list that took its value from argv[list_end - 1], or NULL */
    int list_end;
    bool has_selector;
    struct options_timers timers;
    struct hive_strings *arguments;
    struct hive_error *error;
};

static bool is_list(const struct hive_option *option)
{
    return option->type == HIVE_OPTION_LIST || option->type == HIVE_OPTION_WORDS ||
           option->type == HIVE_OPTION_TEXTS;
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

/* Returns the advice to write '--', for the message about an unknown option, or "". If the command takes
 * arguments, a word such as "-100" may be meant as one, but not as the name of a program. */
static const char *dashes_hint(const struct parser *parser)
{
    return parser->command->arguments_max != 0 && !parser->command->program_argument
               ? " (write '--' before an argument that begins with '-')"
               : "";
}

/* Returns true if a verb of the program has an option with this name or, if `name` is NULL, with this letter.
 * "hive --json status" is a frequent mistake. */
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

/* Returns true if `name` begins with `stem` and a hyphen, as "env-file" extends "env". */
static bool extends(const char *name, const char *stem)
{
    return strncmp(name, stem, strlen(stem)) == 0 && name[strlen(stem)] == '-';
}

/* Returns the only option whose long name begins with `name`, or NULL with a message. Options that extend the
 * name of that option do not count, so that adding them breaks no abbreviation. */
static const struct hive_option *find_by_start(const struct parser *parser, const char *name)
{
    const struct hive_option *option, *found = NULL;
    char matches[256] = "";
    size_t bytes = strlen(name), used = 0, count = 0;
    struct hive_nearest nearest = {.typed = name};
    for (size_t i = 0; (option = options_at(parser->command, i))->name; i++) {
        if (!option->help)
            continue;
        hive_nearest_consider(&nearest, option->name);
        if (bytes == 0 || strncmp(option->name, name, bytes) != 0)
            continue;
        if (!found || extends(found->name, option->name))
            found = option;
        if (used < sizeof matches)
            used += (size_t)snprintf(matches + used, sizeof matches - used, "%s--%s", count ? ", " : "",
                                     option->name);
        count++;
    }
    size_t extensions = 0;
    for (size_t i = 0; found && (option = options_at(parser->command, i))->name; i++)
        extensions += extends(option->name, found->name);
    if (count == 1 + extensions)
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

/* Returns -EINVAL if the word after the option's value looks like another address of its list, and otherwise
 * 0. Without this check, "hive put --connect 127.0.0.1:8080 127.0.0.1:8081 x" would write x under the key
 * "127.0.0.1:8081". An attached value (--connect=A) is not checked. */
static int check_next_word(const struct parser *parser, const struct hive_option *option)
{
    struct hive_address first, second;
    const char *value = parser->argv[parser->next - 1], *next = parser->argv[parser->next];
    const char *last = strrchr(value, ',');
    /* After a plain address, a URL is an argument. */
    bool is_other_form = next && strchr(next, '/') && !strchr(value, '/');
    if (!next || is_other_form || hive_parse_address(last ? last + 1 : value, &first, NULL) ||
        hive_parse_address(next, &second, NULL))
        return 0;
    bool is_number =
        strchr(next, '[') || (strchr(next, '.') && !second.host[strspn(second.host, "0123456789.")]);
    if (!is_number && first.port != second.port)
        return 0;
    return hive_error_set(
        parser->error, -EINVAL,
        "'%s' looks like another value of --%s: separate them by a comma; if it is not, write --%s=%s", next,
        option->name, option->name, value);
}

/* Returns the number, as a text, for which the name `text` stands, or else `text` itself. The `choices` of an
 * INT option define such names: "heavy=1000". */
static const char *resolve_name(const struct hive_option *option, const char *text)
{
    for (const char *const *at = option->choices; option->type == HIVE_OPTION_INT && at && *at; at++)
        if (strncmp(*at, text, strlen(text)) == 0 && (*at)[strlen(text)] == '=')
            return *at + strlen(text) + 1;
    return text;
}

static int set_value(struct parser *parser, const struct hive_option *option, const char *text, void *field)
{
    if (options_timers_defer(&parser->timers, option, text))
        return 0;
    int result = options_set_value(option, resolve_name(option, text), field, parser->error);
    if (strcmp(option->name, "json") == 0)
        options_wants_json = result || option->type != HIVE_OPTION_FLAG || *(bool *)field;
    return result;
}

/* Returns true if the next word is another item of the list `option`. In "--hosts a status", the last word is
 * a misplaced verb, and no item. */
static bool continues_list(const struct parser *parser, const struct hive_option *option)
{
    const char *word = parser->next < parser->argc ? parser->argv[parser->next] : "-";
    if (option->type != HIVE_OPTION_LIST)
        return option->type == HIVE_OPTION_WORDS && *word != '-';
    return *word != '-' && !(parser->command->verbs && hive_options_find_verb(parser->command, word, NULL));
}

/* Sets an option from the value that is attached to it, or from the next words. */
static int take_value(struct parser *parser, const struct hive_option *option, const char *attached)
{
    bool is_common = false;
    for (const struct hive_option *common = options_common; common->name; common++)
        is_common = is_common || common == option;
    void *field = (char *)(is_common ? &parser->common : parser->target) + option->offset;
    if (option->is_selector && parser->has_selector)
        return hive_error_set(parser->error, -EINVAL,
                              "--%s can be given only once: use one command for each value", option->name);
    parser->has_selector |= option->is_selector;
    if (attached && is_list(option)) {
        parser->list = option;
        parser->list_end = parser->next;
    }
    if (option->type == HIVE_OPTION_FLAG || attached)
        return set_value(parser, option, attached, field);

    /* "-" is often a file, and "-5" a number: they are values. */
    const char *word = parser->next < parser->argc ? parser->argv[parser->next] : NULL;
    bool is_option = word && word[0] == '-' && word[1] && !isdigit((unsigned char)word[1]);
    if (option->implied && !(word && isdigit((unsigned char)*resolve_name(option, word)))) {
        *(int64_t *)field = option->implied;
        return 0;
    }
    if (!word || (is_option && option->type != HIVE_OPTION_TEXTS)) {
        return hive_error_set(parser->error, -EINVAL, "--%s needs a value: --%s %s", option->name,
                              option->name, options_value_form(option));
    }
    parser->next++;
    int result = set_value(parser, option, word, field);
    if (is_list(option)) {
        parser->list = option;
        parser->list_end = parser->next;
    }
    if (option->type == HIVE_OPTION_LIST && parser->command->arguments_max != 0)
        return result ? result : check_next_word(parser, option);
    while (result == 0 && continues_list(parser, option))
        result = set_value(parser, option, parser->argv[parser->next++], field);
    return result;
}

static int parse_long(struct parser *parser, const char *word)
{
    size_t bytes = strcspn(word, "=");
    char *name = hive_memdup(word + 2, bytes - 2);
    const struct hive_option *option = options_named(parser->command, name);
    if (!option)
        option = options_released_as(parser->command, name);
    if (!option)
        option = find_by_start(parser, name);
    free(name);
    return option ? take_value(parser, option, word[bytes] ? word + bytes + 1 : NULL) : -EINVAL;
}

/* Parses a word of short options. "-qv" is "-q -v" if q is a flag. Otherwise, "v" is the value of -q. Returns
 * 0 or -EINVAL. */
static int parse_letters(struct parser *parser, const char *word)
{
    int result = 0;
    for (const char *at = word + 1; *at && result == 0; at++) {
        const struct hive_option *option;
        size_t i = 0;
        while ((option = options_at(parser->command, i))->name && option->letter != *at)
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
    if (max == 0 && list && list->type == HIVE_OPTION_LIST &&
        !(command->verbs && hive_options_find_verb(command, word, NULL)))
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

/* Prints the help, version, man page or completion script if a common option has requested it, and then
 * returns 1. Otherwise returns 0. */
static int run_common(const struct parser *parser)
{
    const struct hive_command *command = parser->command;
    if (parser->common.help)
        options_print_overview(command);
    else if (parser->common.help_all || parser->common.generate_man)
        options_print_page(command, parser->common.generate_man);
    else if (parser->common.version)
        printf("%s %s\n", options_program ? options_program->name : command->name, HIVE_VERSION);
    else if (parser->common.generate_completion >= 0)
        options_print_script(command, parser->common.generate_completion);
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
        .timers = {.command = command, .target = target},
        .arguments = arguments,
        .error = error,
    };
    options_program = options_program ? options_program : command;
    list_before_program = NULL;
    if (argc > 1 && strcmp(argv[1], "--complete") == 0) {
        options_print_candidates(command, argv + 2, argc - 2);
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
    if (result == 0)
        result = options_timers_set(&parser.timers, error);
    size_t count = arguments ? arguments->count : 0;
    if (result == 0 && (int)count < command->arguments_min)
        result = hive_error_set(error, -EINVAL, count ? "too few arguments: %s" : "arguments are missing: %s",
                                command->synopsis);
    if (result == 0)
        return 0;
    for (; parser.next < argc; parser.next++) /* the words after the wrong one */
        options_wants_json = options_wants_json || strcmp(argv[parser.next], "--json") == 0;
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
