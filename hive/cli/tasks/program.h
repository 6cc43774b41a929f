/* A program as the user describes it, by options or in a file. Thread: main. */
#ifndef CLI_PROGRAM_H
#define CLI_PROGRAM_H

#include "cli/cli.h"
#include "description/fields.h"

/* The value that the command line gives for one field. */
struct run_value {
    union { /* written by the option parser */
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

/* Parses the command line of hive run or hive update into `run`, and returns as cli_parse() does. The caller
 * calls cli_program_finish() in any case. */
bool cli_program_parse(struct run *run, const struct hive_command *command, int argc, char **argv,
                       int *exit_status);

/* Returns the JSON body of the request that the options describe, or NULL after printing an error. For an
 * update, `service` is the task whose program is changed; otherwise it is NULL. The caller frees the body. */
char *cli_program_build_body(const struct run *run, const cJSON *service);

/* Returns the JSON body of the request from --file, or NULL after printing an error. The caller frees it. */
char *cli_program_read_body(const struct run *run);

/* Returns true if the command line has a program, or any option that describes the task. */
bool cli_program_has_description(const struct run *run);

/* Encrypts the program in the body of a request with the cluster's token, if there is one. The program can
 * contain secrets, and somebody else may listen at the address of a queen that has died. Takes ownership of
 * `body`, and returns the body to send, which the caller frees. */
char *cli_program_seal(const struct cli *cli, char *body);

void cli_program_finish(struct run *run);

#endif
