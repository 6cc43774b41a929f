/* Looks up verbs and options in the tables that describe a command line. */
#include "options/command.h"

#include <errno.h>

#include "base/nearest.h"
#include "options/programs.h"

static const char *const shells[] = {"bash", "zsh", "fish", NULL};

const struct hive_option options_common[] = {
    {"help", 'h', HIVE_OPTION_FLAG, offsetof(struct options_common, help),
     .help = "Show the short help and exit"},
    {"help-all", 0, HIVE_OPTION_FLAG, offsetof(struct options_common, help_all),
     .help = "Show the whole help and exit"},
    {"version", 'V', HIVE_OPTION_FLAG, offsetof(struct options_common, version),
     .help = "Show the version and exit"},
    {"generate-man", 0, HIVE_OPTION_FLAG, offsetof(struct options_common, generate_man), .group = NULL},
    {"generate-completion", 0, HIVE_OPTION_CHOICE, offsetof(struct options_common, generate_completion),
     .choices = shells},
    {0},
};

const struct hive_command *options_program, *options_verb;

const char *options_full_name(const struct hive_command *command)
{
    static char name[64];
    bool is_verb = false;
    for (const struct hive_command *verb = options_program ? options_program->verbs : NULL;
         verb && verb->name; verb++)
        is_verb = is_verb || verb == command;
    snprintf(name, sizeof name, "%s%s%s", is_verb ? options_program->name : "", is_verb ? " " : "",
             command->name);
    return name;
}

size_t options_count(const struct hive_command *command)
{
    size_t own = 0;
    while (command->options && command->options[own].name)
        own++;
    return own;
}

const struct hive_option *options_at(const struct hive_command *command, size_t index)
{
    size_t own = options_count(command);
    return index < own ? &command->options[index] : &options_common[index - own];
}

const struct hive_option *options_named(const struct hive_command *command, const char *name)
{
    const struct hive_option *option;
    for (size_t i = 0; (option = options_at(command, i))->name; i++)
        if (strcmp(option->name, name) == 0)
            return option;
    return NULL;
}

const char *options_join_choices(const struct hive_option *option, const char *separator)
{
    static char text[256];
    size_t used = 0;
    for (size_t i = 0; option->choices[i] && used < sizeof text; i++)
        used +=
            (size_t)snprintf(text + used, sizeof text - used, "%s%s", i ? separator : "", option->choices[i]);
    return text;
}

const char *options_value_form(const struct hive_option *option)
{
    static const char *const usual[] = {
        [HIVE_OPTION_FLAG] = "",      [HIVE_OPTION_STRING] = "TEXT",      [HIVE_OPTION_LIST] = "ITEM",
        [HIVE_OPTION_WORDS] = "ITEM", [HIVE_OPTION_TEXTS] = "TEXT",       [HIVE_OPTION_INT] = "NUMBER",
        [HIVE_OPTION_MS] = "TIME",    [HIVE_OPTION_RANGE_MS] = "MIN-MAX",
    };
    static char text[256];
    const char *form = option->argument                     ? option->argument
                       : option->type == HIVE_OPTION_CHOICE ? options_join_choices(option, "|")
                                                            : usual[option->type];
    snprintf(text, sizeof text, "%s%s", form, option->type == HIVE_OPTION_WORDS ? "..." : "");
    return text;
}

bool options_has_word(const char *words, const char *word)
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

/* The verbs that are not suggested for a word that is merely similar, such as 'step' or 'pipe'. */
#define DESTRUCTIVE_VERBS "del down drain kill prune remove stop wipe"

/* Returns true if `typed` differs from `name` only in that two neighbouring letters are swapped, or a double
 * letter is single. */
static bool is_slip(const char *typed, const char *name)
{
    size_t at = 0;
    while (name[at] && typed[at] == name[at])
        at++;
    if (!name[at])
        return false;
    if (at > 0 && name[at] == name[at - 1] && strcmp(typed + at, name + at + 1) == 0)
        return true;
    return typed[at] && typed[at] == name[at + 1] && typed[at + 1] == name[at] &&
           strcmp(typed + at + 2, name + at + 2) == 0;
}

/* Sets the message for an unknown verb, with a suggestion if there is one. The same verb of the other program
 * (hive or launcher) is more likely meant than a similar verb of this program. */
static void explain_unknown_verb(const struct hive_command *command, const struct hive_nearest *nearest,
                                 struct hive_error *error)
{
    const char *name = nearest->typed;
    const struct options_verbs *other = options_other_with_verb(command->name, name);
    bool is_synonym = nearest->name && nearest->distance == 0;
    if (other && is_synonym)
        hive_error_set(error, -EINVAL, "unknown verb '%s': did you mean '%s %s' (for %s), or '%s %s'?", name,
                       other->program, name, other->subjects, command->name, nearest->name);
    else if (other)
        hive_error_set(error, -EINVAL, "unknown verb '%s': did you mean '%s %s'?", name, other->program,
                       name);
    else if (nearest->name)
        hive_error_set(error, -EINVAL, "unknown verb '%s': did you mean '%s'?", name, nearest->name);
    else
        hive_error_set(error, -EINVAL, "unknown verb '%s'", name);
}

const struct hive_command *hive_options_find_verb(const struct hive_command *command, const char *name,
                                                  struct hive_error *error)
{
    struct hive_nearest nearest = {.typed = name};
    options_program = command;
    for (const struct hive_command *verb = command->verbs; verb && verb->name; verb++) {
        if (strcmp(verb->name, name) == 0) {
            options_verb = verb;
            return verb;
        }
        if (verb->known_as && options_has_word(verb->known_as, name))
            nearest = (struct hive_nearest){.typed = name, .name = verb->name}; /* none is nearer */
        if (!options_has_word(DESTRUCTIVE_VERBS, verb->name) || is_slip(name, verb->name))
            hive_nearest_consider(&nearest, verb->name);
    }
    explain_unknown_verb(command, &nearest, error);
    return NULL;
}
