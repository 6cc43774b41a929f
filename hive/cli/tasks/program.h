/* A program as the user describes it, by options or in a file. Thread: main. */
#ifndef CLI_PROGRAM_H
#define CLI_PROGRAM_H

#include "cli/cli.h"

struct run {
    struct cli cli;
    const char *name, *cwd, *user, *image, *rootfs, *network, *file;
    const char *check, *check_http, *check_port;
    bool check_tcp;
    int64_t check_timeout_ms, start_timeout_ms; /* 0: not given */
    struct hive_strings env, env_files, volumes, copies;
    struct hive_strings ports, publish, labels;
    const char *cpus;
    const char *schedule, *zone;
    int64_t timeout_ms, grace_ms; /* grace_ms -1: the default */
    int64_t memory_mb, replicas;  /* 0: none */
    int restart, placement;       /* placement -1: not given */
    int order;                    /* -1: not given */
    int64_t lost_after_ms;        /* the same */
    bool tty, pipe, data, wait;
};

#define RUN_DEFAULTS .grace_ms = -1, .placement = -1, .order = -1, .lost_after_ms = -1

#define OPTION(option_name, option_type, member, value)                                                      \
    .name = option_name, .type = HIVE_OPTION_##option_type, .offset = offsetof(struct run, member),          \
    .argument = value

/* clang-format off */
#define CHECK_OPTIONS                                                                                        \
    {OPTION("check", STRING, check, "COMMAND"), .group = "Health",                                           \
     .help = "A shell command that succeeds while the program is healthy. The drone runs it every "          \
             "second. The task is 'running' after the first success, and fails after three failures "        \
             "in a row"},                                                                                    \
    {OPTION("check-http", STRING, check_http, "PATH"), .group = "Health",                                    \
     .help = "Instead of a command: a GET of this path must have a status below 400"},                       \
    {OPTION("check-tcp", FLAG, check_tcp, NULL), .group = "Health",                                          \
     .help = "Instead of a command: the program must accept connections"},                                   \
    {OPTION("check-port", STRING, check_port, "PORT"), .group = "Health",                                    \
     .help = "For these two: the name of a --port, or a number (default: the only one, or 'http')"},         \
    {OPTION("check-timeout", MS, check_timeout_ms, "TIME"), .group = "Health", .min = 1,                     \
     .max = TIMEOUT_MAX_MS, .help = "A check that takes longer has failed (10s)"},                           \
    {OPTION("start-timeout", MS, start_timeout_ms, "TIME"), .group = "Health", .min = 1,                     \
     .max = TIMEOUT_MAX_MS, .help = "The program fails if no check has succeeded by then (1m)"}
/* clang-format on */

/* Returns the body of the request, or NULL with a message. The program is the argument number `first`. An
 * update changes the program of `service`, which is NULL otherwise. */
char *cli_program_build_body(struct run *run, size_t first, const cJSON *service);

/* As cli_program_build_body, from --file. */
char *cli_program_read_body(const struct run *run, size_t first);

/* An option that describes the task, or its program, which is the argument number `first`. */
bool cli_program_has_description(const struct run *run, size_t first);

/* Encrypts the program, which can contain secrets: somebody else may listen at the address of a queen that
 * has died. Takes the body of a request, and returns the new one, which the caller owns. */
char *cli_program_seal(const struct cli *cli, char *body);

void cli_program_finish(struct run *run);

#endif
