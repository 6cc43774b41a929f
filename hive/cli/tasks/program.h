/* A program as the user describes it, by options or in a file. Thread: main. */
#ifndef CLI_PROGRAM_H
#define CLI_PROGRAM_H

#include "cli/cli.h"
#include "description/fields.h"

/* What was given for a field. */
struct run_value {
    union { /* for the parser */
        signed char flag;
        int choice;
        int64_t number;
        const char *text;
    };
    struct hive_strings texts;
};

struct run {
    struct cli cli;
    const char *file;
    bool pipe, wait, job;
    struct hive_strings unset;
    struct run_value values[FIELDS_MAX]; /* in the order of field_table */
};

/* cli_parse for hive run and hive update. In any case, release with cli_program_finish. */
bool cli_program_parse(struct run *run, const struct hive_command *command, int argc, char **argv,
                       int *exit_status);

/* Returns the body of the request, or NULL with a message. An update changes the program of `service`, which
 * is NULL otherwise. */
char *cli_program_build_body(const struct run *run, const cJSON *service);

/* As cli_program_build_body, from --file. */
char *cli_program_read_body(const struct run *run);

/* An option that describes the task, or its program. */
bool cli_program_has_description(const struct run *run);

/* Encrypts the program, which can contain secrets: somebody else may listen at the address of a queen that
 * has died. Takes the body of a request, and returns the new one, which the caller owns. */
char *cli_program_seal(const struct cli *cli, char *body);

void cli_program_finish(struct run *run);

#endif
