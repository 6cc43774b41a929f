/* Command lines described by tables. The parser, --help, --version, the man page and shell completion all use
 * the same table, so they always agree. Use it on the main thread, before there are others. */
#ifndef HIVE_OPTIONS_H
#define HIVE_OPTIONS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "hive/error.h"

/* Exit statuses of all programs. */
enum hive_exit {
    HIVE_EXIT_OK = 0,
    HIVE_EXIT_FAILED = 1,      /* it failed, or its output could not be written */
    HIVE_EXIT_USAGE = 2,       /* the command line was wrong */
    HIVE_EXIT_UNAVAILABLE = 3, /* no node, no leader or no launcher answered; nothing was changed */
    HIVE_EXIT_UNKNOWN = 4,     /* the answer was lost: the change may or may not have been made */
    HIVE_EXIT_NOT_FOUND = 5,   /* no such key, task or node */
    HIVE_EXIT_CONFLICT = 6,    /* a condition (--if-match …) did not hold, or this is not possible now */
    HIVE_EXIT_BROKEN = 7,      /* a safety check failed: the cluster broke a guarantee */
    HIVE_EXIT_INCOMPLETE = 8,  /* partly done: a backup without the end of the log, for example */
    HIVE_EXIT_PENDING = 9,     /* accepted, but not finished yet; the message says how to wait */
};

enum hive_option_type {
    HIVE_OPTION_FLAG,   /* bool */
    HIVE_OPTION_STRING, /* const char *, points into argv */
    HIVE_OPTION_LIST,   /* struct hive_strings: repeated, or with commas or blanks between; starts empty */
    /* The same, but takes all words up to the next option. Only for commands without arguments. */
    HIVE_OPTION_WORDS,
    /* struct hive_strings: one value each time, taken literally, also with commas or a leading dash */
    HIVE_OPTION_TEXTS,
    HIVE_OPTION_INT, /* int64_t within min and max */
    /* int64_t milliseconds: "250ms", "1.5s", "1h30m", "1d". A number without a unit is seconds. */
    HIVE_OPTION_MS,
    /* struct hive_range_ms: "150-300ms", "150ms-2s", or one duration for both ends. It needs a unit, because
     * these are mostly milliseconds. */
    HIVE_OPTION_RANGE_MS,
    HIVE_OPTION_CHOICE, /* int: index into `choices` */
};

struct hive_strings {
    /* Owned, with the strings; released by hive_strings_finish. */
    const char **items;
    size_t count;
};
void hive_strings_finish(struct hive_strings *strings);

/* Appends a copy of the first `bytes` bytes of `text`. */
void hive_strings_append(struct hive_strings *strings, const char *text, size_t bytes);

struct hive_range_ms {
    int64_t min_ms, max_ms;
};

struct hive_option {
    /* Long name without dashes. */
    const char *name;
    /* Short name, or 0. */
    char letter;
    enum hive_option_type type;
    /* Offset of the field in the struct that hive_options_parse fills. */
    size_t offset;
    /* Shown in the help: "HOST:PORT"; NULL for flags. */
    const char *argument;
    /* One sentence without a full stop, with the default and the unit. */
    const char *help;
    /* Heading in the help; NULL: "Options". */
    const char *group;
    /* For INT, MS and RANGE_MS. Both 0: any non-negative value. */
    int64_t min, max;
    /* For INT: what is counted, for messages ("megabytes"); or NULL. */
    const char *unit;
    /* For INT: the value if none is given; the next word is one only if it begins with a digit. 0: it is
     * required. */
    int64_t implied;
    /* For CHOICE: NULL-terminated. */
    const char *const *choices;
    /* What shells complete, or NULL: "file", "directory", "command" (a program), "target" ("node", or
     * "leader" and so on), a kind that the program's `offer` knows, or any other word itself. '|' separates
     * several. */
    const char *completion;
    /* It selects what the command acts on, so a second value is refused instead of replacing the first. At
     * most one option of a command. */
    bool is_selector;
};

/* A program, or one of its verbs. */
struct hive_command {
    /* "hive", or "put" for a verb. */
    const char *name;
    /* One line. */
    const char *summary;
    /* The arguments after the options: "KEY [VALUE]"; "" for none. */
    const char *synopsis;
    /* Paragraphs separated by blank lines, or NULL. */
    const char *description;
    /* Ends with a zeroed element; NULL for none. */
    const struct hive_option *options;
    /* Number of positional arguments; maximum -1: unlimited. */
    int arguments_min, arguments_max;
    /* The number of the argument (from 1) that is a program to run: options after it are the program's. 0:
     * none. */
    int program_argument;
    /* The number of the first argument (from 1) that may be empty, because it is any text. 0: none may,
     * except the arguments of a program. Other empty arguments are rejected, since they usually come from
     * unset variables of a script. */
    int text_argument;
    /* In alphabetical order, ending with a zeroed element; or NULL. */
    const struct hive_command *verbs;
    /* Names of this verb in other tools, separated by spaces; or NULL. If a user types one of them, the error
     * message suggests this verb. */
    const char *known_as;
    /* Lines of "command\n    what it does\n", or NULL. */
    const char *examples;
    /* "hivetop(1), launcher(1)"; or NULL. */
    const char *see_also;
    /* For the man page, written as the examples; or NULL. */
    const char *environment, *files;
    /* What shells complete for arguments, as above, or NULL. A space separates the first argument from the
     * second, and so on; the last entry is for all that follow. "" as an entry is written "-". "add:KIND"
     * only counts after the word "add". */
    const char *completion;
    /* Of a program: prints what only the program knows, such as keys, one a line with `prefix` before it and
     * a tab behind it. Returns false if it does not know this kind. Or NULL. */
    bool (*offer)(const char *kind, const char *prefix);
    /* Runs a verb, whose name is argv[0]. Returns an exit status. */
    int (*run)(const struct hive_command *command, int argc, char **argv);
};

/* For `environment` and `files` of the programs that use clusters. */
#define HIVE_CLUSTER_ENVIRONMENT                                                                             \
    "HIVE_CONNECT\n    Addresses of queens, as for --connect\n"                                              \
    "HIVE_CLUSTER\n    The name of a local cluster, as for --cluster, if HIVE_CONNECT is not set\n"          \
    "HIVE_TOKEN\n    The cluster's token, if it is not a local cluster\n"                                    \
    "HIVE_TLS_CA\n    The file with the cluster's certificate authority, if it uses "                        \
    "TLS\n" HIVE_COMMON_ENVIRONMENT
#define HIVE_COMMON_ENVIRONMENT                                                                              \
    "XDG_STATE_HOME\n    Where the files of clusters are; default: ~/.local/state\n"                         \
    "NO_COLOR\n    If this is set, there are no colours\n"
#define HIVE_CLUSTER_FILES                                                                                   \
    "$XDG_STATE_HOME/hive/NAME\n    The files of a local cluster: its description cluster.json, token, "     \
    "logs "                                                                                                  \
    "and data\n"

/* Fills `target`, whose fields hold the defaults, from argv[1…]; copies of the positional arguments go to
 * `arguments` (NULL if the command takes none). "--" ends the options; --name=value, --name value, -x value,
 * -xvalue and unambiguous starts of long names are accepted. Every command has --help and --version, and for
 * `make`, --generate-man and --generate-completion=bash|zsh|fish; the completion scripts run "PROGRAM
 * --complete WORD...".
 *
 * Returns 0; 1 if something was printed instead (exit with hive_options_check_output(command, HIVE_EXIT_OK));
 * or -EINVAL with a message that names the option, and the nearest one if there is none of that name. Unless
 * it returns 0, all lists are left empty. */
int hive_options_parse(const struct hive_command *command, int argc, char **argv, void *target,
                       struct hive_strings *arguments, struct hive_error *error);

/* After hive_options_parse: the repeatable option whose value is the word directly before the
 * `program_argument`, as in "--port http admin"; or NULL. The program may then be meant as another value. */
const struct hive_option *hive_options_list_before_program(void);

/* Parses a duration with its unit, as options do: "250ms", "1.5s", "2m". 0 or -EINVAL. */
int hive_parse_duration(const char *text, int64_t *ms);

/* Prints "PROGRAM: MESSAGE" on standard error. The message can quote files of strangers, so it is escaped. */
void hive_options_print_error(const struct hive_error *error);

/* The same, and, if the command line has --json, a problem document on standard output. Returns `status`. */
int hive_options_fail(int status, const struct hive_error *error);

/* That document, as in the HTTP API, with the `exit_status`. `type` may be NULL: it follows from the
 * status. */
struct cJSON *hive_options_problem(int exit_status, const char *type, const char *detail);
/* True if the command line has --json. */
bool hive_options_want_json(void);

/* Like hive_options_fail, for a wrong command line: also prints how to get help. Returns HIVE_EXIT_USAGE. */
int hive_options_usage_error(const struct hive_command *command, const struct hive_error *error);

/* Call it last in a program that prints: flushes standard output. Returns `status`, or HIVE_EXIT_FAILED with
 * a message if that was HIVE_EXIT_OK but output was lost. */
int hive_options_check_output(const struct hive_command *command, int status);

/* Turns "PROGRAM help" into "PROGRAM --help", "PROGRAM help VERB" into "PROGRAM VERB --help", and "PROGRAM
 * version" into "PROGRAM --version". */
void hive_options_accept_help(int argc, char **argv);

/* The verb of that name, or NULL with a message that suggests the nearest one. */
const struct hive_command *hive_options_find_verb(const struct hive_command *command, const char *name,
                                                  struct hive_error *error);

#endif
