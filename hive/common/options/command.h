/* What the parser, the help and the completion share: they all read the same tables. Main thread only. */
#ifndef OPTIONS_COMMAND_H
#define OPTIONS_COMMAND_H

#include "hive/options.h"

struct options_common {
    bool help, help_all, version, generate_man;
    int generate_completion; /* the index of the shell, or -1 */
};

/* Options of every command. Those without a help text are for the Makefile: help and completion leave them
 * out, and their names cannot be abbreviated. */
extern const struct hive_option options_common[];

/* The program that messages name: the one whose verb was looked up last, as in "hive put", or the one without
 * a verb. */
extern const struct hive_command *options_program;

/* The verb that was looked up last, or NULL. */
extern const struct hive_command *options_verb;

/* See hive_options_want_json. */
extern bool options_wants_json;

/* Returns the command's name, with the program's name before a verb: "hive put". The text is valid until the
 * next call. */
const char *options_full_name(const struct hive_command *command);

/* Returns the number of the command's own options, without the common ones. */
size_t options_count(const struct hive_command *command);

/* Returns the option at `index` in the list of the command's own options followed by the common ones. The
 * list ends with an option without a name. */
const struct hive_option *options_at(const struct hive_command *command, size_t index);

/* Returns the command's option with exactly this long name, or NULL. */
const struct hive_option *options_named(const struct hive_command *command, const char *name);

/* Returns the option that `abbreviation` meant in an earlier release, if later options have made it
 * ambiguous. Otherwise returns NULL. */
const struct hive_option *options_released_as(const struct hive_command *command, const char *abbreviation);

/* Returns true if `word` is one of `words`, which are separated by spaces. */
bool options_has_word(const char *words, const char *word);

/* Returns the choices of an option, joined by `separator`. The text is valid until the next call. */
const char *options_join_choices(const struct hive_option *option, const char *separator);

/* Returns the placeholder for the option's value in the help: "PORT", "HOST:PORT..." or "text|json", or ""
 * for a flag. The dots mean that several words may follow. The text is valid until the next call. */
const char *options_value_form(const struct hive_option *option);

/* Converts `text` to the option's type and stores it in `field`, or appends it if the option is a list.
 * Returns 0, or -EINVAL with a message. */
int options_set_value(const struct hive_option *option, const char *text, void *field,
                      struct hive_error *error);

/* Prints the help that fits on a screen; see overview.h. */
void options_print_overview(const struct hive_command *command);

/* Prints the whole help, or the man page. */
void options_print_page(const struct hive_command *command, bool is_man);

/* Prints the completion script for one of the choices of --generate-completion. */
void options_print_script(const struct hive_command *command, int shell);

/* Prints the candidates for completing the last of `words`, for a completion script. The shell picks those
 * that match the word at the cursor. */
void options_print_candidates(const struct hive_command *command, char **words, int count);

#endif
