/* The program hive: runs a queen or a drone, or a verb that uses a running cluster. */
#include <errno.h>
#include <malloc.h>

#include "cli/cli.h"
#include "cli/overviews.h"
#include "description/fields.h"
#include "hive/process.h"
#include "node/node.h"
#include "node/options.h"
#include "supervisor/supervisor.h"

/* Under this name, the program is `hive replica`: a simulator of a networking course starts it so. */
#define REPLICA_NAME "3700kvstore"

static const struct hive_command program = {
    .name = "hive",
    .summary = "Run a node of a small Raft cluster, or use the cluster",
    .synopsis = "--queen | --queen-host HOST:PORT | VERB ...",
    .description = "A queen is a member of a Raft group that replicates a key-value store, the list of "
                   "drones and the list of tasks. A drone registers with the queens and runs the tasks that "
                   "they assign to it. A verb sends a request to a running cluster.\n\nWithout a token, a "
                   "node accepts connections from this machine only. If it is started with a listening "
                   "socket, for example by a systemd socket unit, it uses that one.",
    .options = cli_node_options,
    .verbs = cli_verbs,
    .examples = "hive --queen --port 8080 --queen-list 127.0.0.1:8080 127.0.0.1:8081 127.0.0.1:8082\n    Run "
                "one of three queens on this machine\nhive --queen-host 127.0.0.1:8080 --port 5001\n    Run "
                "a drone\nhive status --connect 127.0.0.1:8080\n    Show this cluster. One of "
                "'launcher' is found without --connect\n",
    .see_also = "hivetop(1), launcher(1)",
    .environment = HIVE_CLUSTER_ENVIRONMENT "HIVE_KEY, HIVE_EVENT, HIVE_INDEX, HIVE_AFTER, HIVE_FENCE\n    "
                                            "Set for the programs that 'hive watch' and 'hive lock' run\n",
    .files =
        "$XDG_STATE_HOME/hive/nodes/HOST_PORT\n    The data of a node that was started by hand, unless "
        "--data-dir is given\n" HIVE_CLUSTER_FILES
        "PREFIX/share/hive/openapi.json\n    The HTTP API in OpenAPI, as nodes also send it: GET "
        "/openapi.json\nPREFIX/share/hive/task.schema.json\n    What 'hive run --file' takes\n"
        "PREFIX/share/doc/hive/docs\n    The documents that messages refer to, such as docs/operations.md\n",
    .offer = cli_offer,
};

static int fail(const struct hive_error *error)
{
    fprintf(stderr, "hive: %s\n", error->message);
    return HIVE_EXIT_FAILED;
}

/* A value of 1 MiB is copied several times on its way. If the memory were returned to the kernel each time,
 * the event loop would spend most of the time for such a value on page faults. */
#define SPARE_MEMORY_BYTES (16 * 1024 * 1024)
#define OWN_PAGES_BYTES    (4 * 1024 * 1024) /* larger blocks are returned at once */

static int run_node(struct cli_node *node)
{
    struct hive_error error = {{0}};
    mallopt(M_TRIM_THRESHOLD, SPARE_MEMORY_BYTES);
    mallopt(M_MMAP_THRESHOLD, OWN_PAGES_BYTES);
    /* No lists of small free blocks: a busy leader would spend several percent of its time merging them. */
    mallopt(M_MXFAST, 0);
    int result = cli_node_configure(node, &error);
    if (result)
        return result == -EINVAL ? hive_options_usage_error(&program, &error) : fail(&error);
    return node_run(&node->config, &error) ? fail(&error) : HIVE_EXIT_OK;
}

int main(int argc, char **argv)
{
    /* Drones start this: it is no verb for people. Its signals stay blocked until it handles them. */
    if (argc == 3 && strcmp(argv[1], SUPERVISOR_VERB) == 0)
        return supervisor_main(argv[2]);
    hive_process_begin();
    options_overviews = cli_overviews;
    hive_process_fork_if_init();
    struct hive_error error = {{0}};
    if (argc == 2 && strcmp(argv[1], CLI_OPENAPI_OPTION) == 0) { /* for make */
        cli_node_print_openapi();
        return hive_options_check_output(&program, HIVE_EXIT_OK);
    }
    if (argc == 2 && strcmp(argv[1], FIELDS_PRINT_OPTION) == 0) {
        fields_print();
        return hive_options_check_output(&program, HIVE_EXIT_OK);
    }
    if (argc > 0 && strcmp(basename(argv[0]), REPLICA_NAME) == 0)
        return cli_run_verb(hive_options_find_verb(&program, "replica", &error), argc, argv);
    hive_options_accept_help(argc, argv);
    if (argc > 1 && argv[1][0] != '-') {
        const struct hive_command *verb = hive_options_find_verb(&program, argv[1], &error);
        return verb ? cli_run_verb(verb, argc - 1, argv + 1) : hive_options_usage_error(&program, &error);
    }

    struct cli_node node = CLI_NODE_DEFAULTS;
    int result = hive_options_parse(&program, argc, argv, &node, NULL, &error);
    if (result > 0)
        return hive_options_check_output(&program, HIVE_EXIT_OK);
    if (result < 0)
        return hive_options_usage_error(&program, &error);
    int exit_status = run_node(&node);
    cli_node_finish(&node);
    return exit_status;
}
