/* The options of hive run and hive update: their own, and one for each row of description/fields.h. */
#include <inttypes.h>

#include "cli/tasks/program.h"
#include "cli/tasks/wait.h"
#include "hive/memory.h"

/* The initial value of each option, which the parser leaves as it is if the option is missing. */
#define NOT_GIVEN (-1)

static const struct hive_option of_run[] = {
    {"wait", 'w', HIVE_OPTION_FLAG, CLI_AT(run, wait),
     .help =
         "Wait until the program has ended, print its output, and exit with its exit code. Of a service: "
         "wait until all instances have run for 3 seconds, or one does not stay up. With --json, the task "
         "is printed instead of the output, which 'hive logs' has. If the reader of a pipe has ended, this "
         "waits for 3 more seconds at most"},
    {"pipe", 0, HIVE_OPTION_FLAG, CLI_AT(run, pipe),
     .help = "Like --wait, but also pass standard input on, and keep standard error apart"},
    {"job", 0, HIVE_OPTION_FLAG, CLI_AT(run, job),
     .help = "With --data: run the program once, and not as a service"},
    {"file", 'f', HIVE_OPTION_STRING, CLI_AT(run, file), .argument = "FILE", .completion = "file",
     .help = "Run the task that is described in FILE, as JSON (see docs/tasks.md); '-' is standard input"},
    CLI_KEY_OPTION,
    CLI_TARGET_OPTIONS,
    CLI_JSON_OPTION,
    CLI_QUIET_OPTION,
    {0},
};

static const struct hive_option of_update[] = {
    {"wait", 'w', HIVE_OPTION_FLAG, CLI_AT(run, wait),
     .help = "Wait until all instances are replaced and have run for 3 seconds. If one does not stay up, "
             "the service returns to its last good revision, and the exit status is 1. " CLI_WAIT_LIMIT_HELP},
    {"file", 'f', HIVE_OPTION_STRING, CLI_AT(run, file), .argument = "FILE", .completion = "file",
     .help = "Take the whole description from FILE, as JSON (see docs/tasks.md); '-' is standard input"},
    {"unset", 0, HIVE_OPTION_TEXTS, CLI_AT(run, unset), .argument = "OPTION[=ITEM]",
     .help = "Remove an option, as in '--unset memory', or one of its items, as in '--unset env=DEBUG'; can "
             "be repeated"},
    CLI_KEY_OPTION,
    CLI_OPTIONS,
};

struct hive_option cli_run_options[FIELDS_MAX + sizeof of_run / sizeof *of_run];
struct hive_option cli_update_options[FIELDS_MAX + sizeof of_update / sizeof *of_update];

static enum hive_option_type type_of(const struct field *field)
{
    switch (field->type) {
    case FIELD_FLAG:
        return HIVE_OPTION_FLAG;
    case FIELD_CHOICE:
        return HIVE_OPTION_CHOICE;
    case FIELD_COUNT:
    case FIELD_MEGABYTES:
        return HIVE_OPTION_INT;
    case FIELD_TIME:
        return HIVE_OPTION_MS;
    case FIELD_LIST:
    case FIELD_SET:
    case FIELD_MAP:
    case FIELD_FILES:
        return field->traits & FIELD_HAS_WORDS ? HIVE_OPTION_LIST : HIVE_OPTION_TEXTS;
    default:
        return HIVE_OPTION_STRING;
    }
}

static bool is_list(const struct field *field)
{
    return type_of(field) == HIVE_OPTION_LIST || type_of(field) == HIVE_OPTION_TEXTS;
}

/* Returns the help text of a field's option for hive update. An update keeps what is not given, so a default
 * in parentheses at the end is cut off. The text lasts as long as the process. */
static const char *update_help_of(const struct field *field)
{
    if (field->update_help)
        return field->update_help;
    const char *help = field->help, *opening = strrchr(help, '(');
    if (!opening || help[strlen(help) - 1] != ')')
        return help;
    return hive_memdup(help, (size_t)(opening - help) - strlen(" "));
}

static struct hive_option option_of(const struct field *field, bool is_update)
{
    size_t value = offsetof(struct run, values) + (size_t)(field - field_table) * sizeof(struct run_value);
    struct hive_option option = {
        .name = is_update ? field_update_option(field) : field->option,
        .letter = field->letter,
        .type = type_of(field),
        .offset = value + (is_list(field) ? offsetof(struct run_value, texts) : 0),
        .argument = field->type == FIELD_TIME ? "TIME" : field->argument,
        .help = is_update ? update_help_of(field) : field->help,
        .group = field->group,
        .min = field->min,
        .max = field->max,
        .unit = field->type == FIELD_MEGABYTES ? "megabytes" : NULL,
        .choices = field->choices,
        .completion = field->completion,
    };
    /* instead of giving 0, the user omits the option */
    if (option.type == HIVE_OPTION_INT && option.min == 0)
        option.min = 1;
    return option;
}

/* Fills a verb's table of options: first its own options, then those of the fields, and last the options that
 * all verbs have. */
static void fill(struct hive_option *options, const struct hive_option *own, bool is_update)
{
    while (own->offset >= sizeof(struct cli))
        *options++ = *own++;
    for (const struct field *field = field_table; field->name; field++)
        if (is_update ? field_update_option(field) : field->option)
            *options++ = option_of(field, is_update);
    while (own->name)
        *options++ = *own++;
}

/* Fills the options of hive run and hive update before main() begins, since the table of verbs refers to
 * them, also for help and completion. */
__attribute__((constructor)) static void fill_options(void)
{
    fill(cli_run_options, of_run, false);
    fill(cli_update_options, of_update, true);
}

/* Returns the parsed value of a field's option as text, which the caller frees. Returns NULL if the option
 * was not given, or is a list. */
static char *text_of(const struct field *field, const struct run_value *value)
{
    switch (type_of(field)) {
    case HIVE_OPTION_FLAG:
        return value->flag == NOT_GIVEN ? NULL : hive_format("%d", value->flag);
    case HIVE_OPTION_CHOICE:
        return value->choice == NOT_GIVEN ? NULL : hive_strdup(field->choices[value->choice]);
    case HIVE_OPTION_INT:
        return value->number == NOT_GIVEN ? NULL : hive_format("%" PRId64, value->number);
    case HIVE_OPTION_MS:
        return value->number == NOT_GIVEN ? NULL : hive_format("%" PRId64 "ms", value->number);
    case HIVE_OPTION_STRING:
        return value->text ? hive_strdup(value->text) : NULL;
    default:
        return NULL;
    }
}

bool cli_program_parse(struct run *run, const struct hive_command *command, int argc, char **argv,
                       int *exit_status)
{
    for (size_t i = 0; field_table[i].name; i++)
        if (type_of(&field_table[i]) != HIVE_OPTION_STRING)
            run->values[i].number = NOT_GIVEN; /* also sets the union's shorter members */
    if (!cli_parse(&run->cli, command, argc, argv, exit_status))
        return false;
    for (size_t i = 0; field_table[i].name; i++) {
        char *text = text_of(&field_table[i], &run->values[i]);
        if (text)
            hive_strings_append(&run->values[i].texts, text, strlen(text));
        free(text);
    }
    const struct hive_strings *words = &run->cli.arguments;
    struct hive_strings *program = &run->values[field_find("argv") - field_table].texts;
    for (size_t i = (size_t)command->program_argument - 1; i < words->count; i++)
        hive_strings_append(program, words->items[i], strlen(words->items[i]));
    return true;
}

void cli_program_finish(struct run *run)
{
    for (size_t i = 0; field_table[i].name; i++)
        hive_strings_finish(&run->values[i].texts);
    hive_strings_finish(&run->unset);
}
