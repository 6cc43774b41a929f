/* The options of a node, and their checks. Everything that can be checked before the node starts is checked
 * here, and errors say what to type instead. */
#include "node/options.h"

#include <errno.h>
#include <sys/stat.h>

#include "api/node.h"
#include "api/openapi.h"
#include "base/parse.h"
#include "hive/encoding.h"
#include "hive/file.h"
#include "hive/log.h"
#include "hive/memory.h"
#include "hive/options.h"
#include "hive/process.h"
#include "node/default_directory.h"
#include "security/token.h"
#include "supervisor/cgroup.h"
#include "supervisor/ports.h"

#define QUEEN_PORT     8080
#define DRONE_PORT     5001
#define DRONE_CAPACITY 4
#define DRONE_LOST_MS  5000
#define DEFAULT_HOST   "127.0.0.1"
#define MAKE_TOKEN     "(umask 077; head -c 18 /dev/urandom | base64 >FILE)"

/* The variables of hive.conf, which systemd expands into the command lines of the units. */
#define QUEEN_UNIT_OPTIONS "HIVE_QUEEN_OPTIONS"
#define DRONE_UNIT_OPTIONS "HIVE_DRONE_OPTIONS"

#define LABEL_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789=._-"

static const char *const on_exit_names[] = {"kill", "keep", NULL};

/* Whether the drone may run programs. */
static int configure_allow(const struct cli_node *node, struct node_config *config, struct hive_error *error)
{
    for (size_t i = 0; i < node->allow.count; i++) {
        int kind = hive_parse_choice(node->allow.items[i], (const char *const[]){"exec", "container", NULL});
        bool is_exec = kind == 0;
        if (kind < 0)
            return hive_error_set(error, -EINVAL, "--allow %.40s: it can only be 'exec' or 'container'",
                                  node->allow.items[i]);
        config->allow_exec |= is_exec;
        config->allow_container |= !is_exec;
    }
    if (config->task_ports && ports_parse_range(config->task_ports, &(struct port_range){0}))
        return hive_error_set(
            error, -EINVAL,
            "--task-ports %.40s: give the first and last port, from 1024 up, as in 20000-20999",
            config->task_ports);
    cgroup_capacity(NULL, &config->cpus, &config->memory_mb);
    if (node->cpus)
        config->cpus = (int)node->cpus;
    if (node->memory_mb)
        config->memory_mb = node->memory_mb;
    for (size_t i = 0, used = 0; i < node->labels.count; i++) {
        const char *label = node->labels.items[i];
        if (!strchr(label, '=') || strspn(label, LABEL_CHARACTERS) != strlen(label))
            return hive_error_set(
                error, -EINVAL, "--label %.80s must have the form NAME=VALUE, with letters, digits and . _ -",
                label);
        used += (size_t)snprintf(config->labels + used, sizeof config->labels - used, "%s%s", i ? "," : "",
                                 label);
        if (used >= sizeof config->labels)
            return hive_error_set(error, -EINVAL, "all labels together must have less than %zu bytes",
                                  sizeof config->labels);
    }
    if (node->allow.count && !config->token)
        return hive_error_set(
            error, -EINVAL,
            "--allow needs a token, or every user of this machine could run programs as you: make one with "
            "'" MAKE_TOKEN "', and start every node with --token-file FILE (or $HIVE_TOKEN)");
    return 0;
}

static int check_mode(const struct cli_node *node, struct hive_error *error)
{
    bool is_drone = node->queen_hosts.count > 0;
    if (node->queen && is_drone)
        return hive_error_set(error, -EINVAL,
                              "--queen and --queen-host cannot be combined: a node is either a queen (with "
                              "--queen-list for the others) or a drone");
    if (!node->queen && !is_drone)
        return hive_error_set(error, -EINVAL,
                              "nothing to do: use --queen to run a queen, --queen-host HOST:PORT to run a "
                              "drone, or a verb such as 'status'");
    if (is_drone && node->queen_list.count)
        return hive_error_set(
            error, -EINVAL,
            "--queen-list is for queens: a drone gets the address of a queen with --queen-host");
    const struct {
        const char *option;
        bool is_for_queens, is_given;
    } options[] = {
        {"join", true, node->config.join.count > 0},
        {"standby", true, node->config.standby},
        {"restore", true, node->config.restore != NULL},
        {"force-new-cluster", true, node->config.force_new_cluster},
        {"state-machine", true, node->config.state_machine != NULL},
        {"name", false, node->config.name != NULL},
        {"hollow", false, node->hollow > 0},
        {"capacity", false, node->capacity > 0},
        {"allow", false, node->allow.count > 0},
        {"label", false, node->labels.count > 0},
        {"cpus", false, node->cpus > 0},
        {"memory", false, node->memory_mb > 0},
        {"task-ports", false, node->config.task_ports != NULL},
        {"on-exit", false, node->on_exit >= 0},
    };
    for (size_t i = 0; i < sizeof options / sizeof *options; i++)
        if (options[i].is_given && options[i].is_for_queens != node->queen)
            return hive_error_set(error, -EINVAL, "--%s is for %s", options[i].option,
                                  is_drone ? "queens: leave it out, or add --queen"
                                           : "drones: leave it out, or run a drone with --queen-host");
    if (is_drone && node->config.read_lease) /* 0.3.0 accepted it */
        hive_log_warning("--read-lease has no effect on a drone", LOG_S("advice", "leave it out"));
    if (node->config.state_machine && !*node->config.state_machine)
        return hive_error_set(error, -EINVAL, "--state-machine is empty: give a command, or leave it out");
    if (node->hollow && node->allow.count)
        return hive_error_set(
            error, -EINVAL,
            "--hollow and --allow cannot be combined: hollow drones take all tasks and run none");
    if (node->config.name && !hive_is_name(node->config.name))
        return hive_error_set(
            error, -EINVAL,
            "invalid name '%.80s': use up to %d letters, digits and . _ -, starting with a letter or digit",
            node->config.name, HIVE_NAME_BYTES - 1);
    return 0;
}

/* A new queen gets into a group in one of these ways. Without any, it forms a group of one. */
static int check_origin(const struct cli_node *node, struct hive_error *error)
{
    const struct {
        const char *option, *meaning;
        bool is_given;
    } ways[] = {
        {"queen-list", "forms a new group with those queens", node->queen_list.count > 0},
        {"join", "joins an existing group", node->config.join.count > 0},
        {"standby", "waits to be added to a group", node->config.standby},
        {"restore", "starts a new group from a backup", node->config.restore != NULL},
    };
    size_t first = sizeof ways / sizeof *ways;
    for (size_t i = 0; i < sizeof ways / sizeof *ways; i++) {
        if (!ways[i].is_given)
            continue;
        if (first < i)
            return hive_error_set(error, -EINVAL,
                                  "--%s and --%s cannot be combined: with --%s a queen %s, with --%s it %s",
                                  ways[first].option, ways[i].option, ways[first].option, ways[first].meaning,
                                  ways[i].option, ways[i].meaning);
        first = i;
    }
    if (node->config.force_new_cluster && node->config.restore)
        return hive_error_set(error, -EINVAL,
                              "--force-new-cluster and --restore cannot be combined: the first continues "
                              "with the log in --data-dir, the second starts from a backup");
    if (node->config.force && !node->config.force_new_cluster)
        return hive_error_set(error, -EINVAL, "--force needs --force-new-cluster");
    if (node->config.restore && !*node->config.restore)
        return hive_error_set(error, -EINVAL, "--restore is empty: give the name of a backup file");
    return 0;
}

static int check_times(const struct node_config *config, struct hive_error *error)
{
    if (config->heartbeat_ms >= config->election_timeout.min_ms)
        return hive_error_set(
            error, -EINVAL,
            "--heartbeat (%lld ms) must be shorter than the minimum of --election-timeout (%lld ms), or "
            "followers start elections although the leader is alive: use a third of it or less",
            (long long)config->heartbeat_ms, (long long)config->election_timeout.min_ms);
    if (config->read_lease && config->election_timeout.min_ms < HIVE_READ_LEASE_MS)
        return hive_error_set(
            error, -EINVAL,
            "--read-lease needs an --election-timeout of %d ms or more, which is the length of the lease",
            HIVE_READ_LEASE_MS);
    if (config->drone_heartbeat_ms >= config->drone_suspect_ms ||
        config->drone_suspect_ms >= config->drone_lost_ms)
        return hive_error_set(error, -EINVAL,
                              "--drone-heartbeat (%lld ms), --drone-suspect (%lld ms) and --drone-lost (%lld "
                              "ms) must each be longer than the one before",
                              (long long)config->drone_heartbeat_ms, (long long)config->drone_suspect_ms,
                              (long long)config->drone_lost_ms);
    return 0;
}

/* Parses an address, and replaces "localhost", so that all nodes write the same address. */
static int parse_address(const char *option, const char *text, struct hive_address *address,
                         struct hive_error *error)
{
    int result = hive_parse_address(text, address, error);
    return result ? hive_error_prefix(error, result, "--%s", option) : 0;
}

static int parse_address_to_call(const char *option, const char *text, struct hive_address *address,
                                 struct hive_error *error)
{
    int result = parse_address(option, text, address, error);
    if (!result && address->port == 0)
        result = hive_error_set(error, -EINVAL, "--%s: port 0 in '%.200s' is not a port to connect to",
                                option, text);
    return result;
}

/* The address from which this machine reaches the queens; unchanged if all of them are on loopback. One
 * address is not enough to know that: the name of this machine can be an alias of a loopback address here. */
static int find_own_host(const struct hive_strings *queens, char host[HIVE_ADDRESS_BYTES],
                         struct hive_error *error)
{
    int failure = 0;
    for (size_t i = 0; i < queens->count; i++) {
        struct hive_address queen;
        struct sockaddr_storage resolved;
        socklen_t bytes;
        if (hive_parse_address(queens->items[i], &queen, NULL))
            return 0; /* see configure_queens */
        int result = hive_address_resolve(&queen, &resolved, &bytes, error);
        if (!result && hive_address_is_loopback(&resolved))
            continue;
        if (!result)
            result = hive_address_toward(&queen, host, error);
        if (!result)
            return 0;
        failure = result;
    }
    return failure;
}

/* The address to listen on, from --listen, --interface and --port. */
static int parse_listen(const struct cli_node *node, struct hive_address *listen, struct hive_error *error)
{
    if (node->listen)
        return parse_address("listen", node->listen, listen, error);
    listen->port = (uint16_t)(node->port >= 0 ? node->port : node->queen ? QUEEN_PORT : DRONE_PORT);
    if (node->interface) {
        int result = hive_address_of_interface(node->interface, listen->host, error);
        return result ? hive_error_prefix(error, result, "--interface") : 0;
    }
    snprintf(listen->host, sizeof listen->host, "%s", DEFAULT_HOST);
    /* The other queens must reach this node. */
    bool is_founder = node->queen_list.count && !node->advertise;
    const struct hive_strings *queens = !node->queen ? &node->queen_hosts
                                        : is_founder ? &node->queen_list
                                                     : &node->config.join;
    int result = find_own_host(queens, listen->host, error);
    /* The network may come later: then a supervisor starts the node again. */
    return result ? hive_error_prefix(error, result,
                                      "--listen is missing, and the address of this machine cannot be found")
                  : 0;
}

static int configure_listen(const struct cli_node *node, struct node_config *config, struct hive_error *error)
{
    int result = parse_listen(node, &config->listen, error);
    int listener = result ? -ENOENT : hive_process_take_listener(error);
    if (listener < 0)
        return listener == -ENOENT ? result : listener;
    struct hive_address bound;
    char text[HIVE_ADDRESS_BYTES];
    result = hive_address_of_socket(listener, &bound);
    if (result)
        return hive_error_set(error, result, "cannot use the socket in $LISTEN_FDS: %s", strerror(-result));
    hive_address_format(&bound, text);
    bool is_chosen = node->listen || node->interface || node->port >= 0;
    if (is_chosen && (bound.port != config->listen.port || strcmp(bound.host, config->listen.host) != 0))
        return hive_error_set(error, -EINVAL,
                              "this node was started with a socket that listens on %s ($LISTEN_FDS): leave "
                              "out --listen, --port and --interface",
                              text);
    config->listen = bound;
    config->listener = listener;
    return 0;
}

static bool is_any_host(const char *host)
{
    return strcmp(host, "0.0.0.0") == 0 || strcmp(host, "::") == 0;
}

static int configure_address(const struct cli_node *node, struct node_config *config,
                             struct hive_error *error)
{
    struct hive_address address = config->listen;
    if (node->hollow && (address.port == 0 || address.port + node->hollow - 1 > UINT16_MAX))
        return hive_error_set(error, -EINVAL,
                              "--hollow %lld needs as many ports, from --port on: the last one is %d",
                              (long long)node->hollow, UINT16_MAX);
    if (node->advertise) {
        int result = parse_address_to_call("advertise", node->advertise, &address, error);
        if (result)
            return result;
    }
    if (is_any_host(address.host))
        return hive_error_set(error, -EINVAL,
                              "%s means every address of this machine, so others cannot connect to it: use "
                              "--advertise HOST:PORT to give the address that they should use",
                              address.host);
    if (address.port == 0) {
        if (node->queen)
            return hive_error_set(error, -EINVAL,
                                  "others must know where to find a queen, so it needs a fixed port, not 0");
        return 0; /* the port is known once it is bound */
    }
    hive_address_format(&address, config->address);
    return 0;
}

/* Rewrites the list: each address once, in its canonical form, and without the node's own. */
static int normalise(const char *option, const char *own, struct hive_strings *list, struct hive_error *error)
{
    size_t kept = 0;
    int result = 0;
    for (size_t i = 0; i < list->count; i++) {
        struct hive_address address;
        char text[HIVE_ADDRESS_BYTES] = "";
        if (!result)
            result = parse_address_to_call(option, list->items[i], &address, error);
        if (!result)
            hive_address_format(&address, text);
        free((void *)(uintptr_t)list->items[i]);
        bool is_known = result || strcmp(text, own) == 0;
        for (size_t j = 0; j < kept; j++)
            is_known |= strcmp(list->items[j], text) == 0;
        if (!is_known)
            list->items[kept++] = hive_strdup(text);
    }
    list->count = kept;
    return result;
}

static int configure_queens(struct cli_node *node, struct node_config *config, struct hive_error *error)
{
    struct hive_strings *list = node->queen ? &node->queen_list : &node->queen_hosts;
    int result = normalise(node->queen ? "queen-list" : "queen-host", config->address, list, error);
    if (result)
        return result;
    config->queens = *list;
    bool is_joining = config->join.count > 0;
    result = normalise("join", config->address, &config->join, error);
    if (result)
        return result;
    if (is_joining && config->join.count == 0)
        return hive_error_set(
            error, -EINVAL, "--join is this queen's own address: give the address of a member of the group");
    if (!node->queen && list->count == 0)
        return hive_error_set(error, -EINVAL,
                              "--queen-host is this drone's own address: give the address of a queen");
    size_t group = list->count + 1;
    if (group > HIVE_QUEENS)
        return hive_error_set(error, -EINVAL, "a group of %zu queens is too large: the limit is %d", group,
                              HIVE_QUEENS);
    if (node->queen && group % 2 == 0 && list->count == node->queen_list.count && !node->advertise)
        hive_log_warning("even number of queens, with this one", LOG_N("queens", group),
                         LOG_S("advice",
                               "if --queen-list has this queen under a name, give that with --advertise; "
                               "otherwise, one queen less tolerates as many failures"));
    else if (node->queen && group % 2 == 0)
        hive_log_warning("even number of queens", LOG_N("queens", group), LOG_N("may_fail", (group - 1) / 2),
                         LOG_S("advice", "with one queen less the group tolerates as many failures, with one "
                                         "more it tolerates another"));
    return 0;
}

static int read_token_file(struct cli_node *node, struct hive_error *error)
{
    int result = hive_token_read(node->token_file, node->token, error);
    if (result)
        return hive_error_prefix(error, result, "--token-file");
    struct stat status;
    if (stat(node->token_file, &status) == 0 && status.st_mode & (S_IRGRP | S_IROTH))
        hive_log_warning(
            "token file is readable by others", LOG_S("file", node->token_file),
            LOG_S("advice", "run chmod 600 on it, and change the token if other users may have read it"));
    return 0;
}

/* Hides the tokens that systemd has put into a drone's environment with the variables of hive.conf. Programs
 * would inherit them, or read them in /proc, so the text is overwritten in place. */
static void hide_tokens_of_units(const struct cli_node *node)
{
    char *queen_options = getenv(QUEEN_UNIT_OPTIONS);
    if (queen_options)
        explicit_bzero(queen_options, strlen(queen_options));
    unsetenv(QUEEN_UNIT_OPTIONS);
    char *drone_options = getenv(DRONE_UNIT_OPTIONS);
    char *token = drone_options && node->join_token ? strstr(drone_options, node->join_token) : NULL;
    if (token)
        memset(token, 'x', strlen(node->join_token));
}

/* The token is the cluster's token, a drone's key, or a token to join a cluster. */
static int configure_token(struct cli_node *node, struct node_config *config, struct hive_error *error)
{
    if (node->join_token && node->token_file)
        return hive_error_set(
            error, -EINVAL,
            "--token and --token-file cannot be combined: once the node has joined, leave out --token");
    if (node->second_token_file) {
        int result = hive_token_read(node->second_token_file, node->second_token, error);
        if (result)
            return hive_error_prefix(error, result, "--second-token-file");
        config->second_token = node->second_token;
    }
    int result = node->join_token   ? hive_token_take("--token", node->join_token, node->token, error)
                 : node->token_file ? read_token_file(node, error)
                                    : hive_token_of_environment(node->token, error);
    node->has_join_token = !result && hive_join_token_parse(node->token, &node->joining);
    if (!result && !node->has_join_token && hive_join_token_begins(node->token))
        return hive_error_set(error, -EINVAL,
                              "the token is incomplete: copy all of it, also if it fills more than one line");
    if (!result && node->join_token && !node->has_join_token)
        return hive_error_set(error, -EINVAL,
                              "--token is for the tokens that 'hive token' prints. Others can see it, so the "
                              "cluster's own token needs a file: --token-file");
    if (node->has_join_token)
        node->token[0] = '\0';
    if (!node->queen)
        hide_tokens_of_units(node);
    if (node->join_token) /* other users can read the command line */
        memset((char *)(uintptr_t)node->join_token, 'x', strlen(node->join_token));
    config->token = *node->token ? node->token : NULL;
    if (config->token && strlen(config->token) < HIVE_TOKEN_SAFE_BYTES)
        hive_log_warning("the token is short",
                         LOG_S("advice", "others can guess it, since they can try thousands "
                                         "in a second: make one with '" MAKE_TOKEN "'"));
    return result;
}

static int check_tls(const struct node_config *config, struct hive_error *error)
{
    int given = !!config->tls.ca + !!config->tls.certificate + !!config->tls.key;
    if (given && given < 3)
        return hive_error_set(error, -EINVAL,
                              "--tls-cert, --tls-key and --tls-ca belong together: give all three");
    return given && config->insecure
               ? hive_error_set(error, -EINVAL,
                                "--insecure and --tls-cert cannot be combined: leave out --insecure")
               : 0;
}

/* An address that other machines can reach needs TLS, unless the user allows unencrypted traffic. If the user
 * has no certificates, the cluster makes them. */
static int check_exposure(struct cli_node *node, struct node_config *config, struct hive_error *error)
{
    struct sockaddr_storage socket_address;
    socklen_t bytes;
    int result = hive_address_resolve(&config->listen, &socket_address, &bytes, error);
    if (result)
        return hive_error_prefix(error, result, "cannot listen");
    bool has_choice = config->insecure || config->tls.certificate;
    if (node->has_join_token && node->hollow)
        return hive_error_set(error, -EINVAL,
                              "--hollow needs the cluster's own token (--token-file), since each of its "
                              "drones has a key of its own");
    if (node->has_join_token && has_choice)
        return hive_error_set(error, -EINVAL,
                              "with a token to join, the node gets its certificate from the cluster: leave "
                              "out --insecure and --tls-cert");
    if (hive_address_is_loopback(&socket_address) && !node->has_join_token)
        return 0;
    if (!has_choice) {
        node->identity = (struct identity){.joining = node->has_join_token ? &node->joining : NULL,
                                           .is_token_of_environment = *node->token && !node->token_file,
                                           .lifetime_s = node->certificate_lifetime_ms / 1000};
        config->identity = &node->identity;
        config->token = node->token;
        return 0;
    }
    if (!config->token)
        return hive_error_set(
            error, -EINVAL,
            "to listen on %s, which other machines can reach, the cluster needs a token: make one with "
            "'" MAKE_TOKEN "', and start every node with --token-file FILE (or $HIVE_TOKEN)",
            config->listen.host);
    return 0;
}

static int configure_data_directory(struct cli_node *node, struct node_config *config,
                                    struct hive_error *error)
{
    if (config->data_directory && !*config->data_directory)
        return hive_error_set(error, -EINVAL,
                              "--data-dir is empty: give the name of a directory, or leave it out");
    if (config->data_directory || (!node->queen && !node->allow.count && !config->identity))
        return 0;
    if (!config->address[0])
        return hive_error_set(
            error, -EINVAL,
            "with --port 0, this node needs --data-dir: by default, the directory is named after the port");
    bool is_address_chosen = node->listen || node->interface || node->advertise;
    int result = default_directory_find(config, is_address_chosen, &node->default_data_directory, error);
    config->data_directory = node->default_data_directory;
    return result;
}

int cli_node_configure(struct cli_node *node, struct hive_error *error)
{
    struct node_config *config = &node->config;
    hive_log_configure((enum hive_log_level)node->log_level, (enum hive_log_format)node->log_format);
    config->mode = node->queen ? HIVE_MODE_QUEEN : HIVE_MODE_DRONE;
    config->drone_lost_ms = node->drone_lost_ms ? node->drone_lost_ms : DRONE_LOST_MS;
    config->has_drone_lost = node->drone_lost_ms > 0;
    config->clock_drift_percent = (int)node->clock_drift_percent;
    config->hollow = (int)node->hollow;
    config->capacity = node->capacity ? (int)node->capacity : DRONE_CAPACITY;
    config->keep_programs = node->on_exit > 0;
    int result = check_mode(node, error);
    if (!result)
        result = configure_token(node, config, error);
    if (!result)
        result = check_origin(node, error);
    if (!result)
        result = check_times(config, error);
    if (!result)
        result = configure_listen(node, config, error);
    if (!result)
        result = configure_address(node, config, error);
    if (!result)
        result = configure_queens(node, config, error);
    if (!result)
        result = check_tls(config, error);
    if (!result)
        result = check_exposure(node, config, error);
    if (!result)
        result = configure_allow(node, config, error);
    if (!result)
        result = configure_data_directory(node, config, error);
    return result;
}

void cli_node_finish(struct cli_node *node)
{
    hive_strings_finish(&node->queen_hosts);
    hive_strings_finish(&node->queen_list);
    hive_strings_finish(&node->config.join);
    hive_strings_finish(&node->allow);
    hive_strings_finish(&node->labels);
    identity_finish(&node->identity);
    free(node->default_data_directory);
    node->default_data_directory = NULL;
}

/* ---- node options ---- */

#define QUEENS "Queens"
#define DRONES "Drones"
#define LOG    "Log"

#define DAY_MS (24 * 3600 * 1000)

#define OPTION(option_name, option_type, member, value)                                                      \
    .name = option_name, .type = HIVE_OPTION_##option_type, .offset = offsetof(struct cli_node, member),     \
    .argument = value

const struct hive_option cli_node_options[] = {
    {OPTION("queen", FLAG, queen, NULL),
     .help = "Run a queen: a member of the Raft group that stores the cluster's state"},
    {OPTION("queen-host", WORDS, queen_hosts, "HOST:PORT"),
     .help =
         "Run a drone, and register it with this queen; if several are given, they are tried in turn. If a "
         "name cannot be resolved at the start, and no other queen is on another machine, --listen is needed",
     .completion = "queen-address"},
    {OPTION("interface", STRING, interface, "NAME"),
     .help = "Listen on the IPv4 address of this network interface (default: the address from which the "
             "queens of --queen-list, --join or --queen-host are reached, or 127.0.0.1)"},
    {OPTION("port", INT, port, "PORT"), .letter = 'p',
     .help = "Listen on this port (default: 8080 for a queen, 5001 for a drone)", .max = UINT16_MAX},
    {OPTION("listen", STRING, listen, "HOST:PORT"),
     .help = "Listen on this address; overrides --interface and --port"},
    {OPTION("advertise", STRING, advertise, "HOST:PORT"),
     .help = "The address that others use to reach this node (default: the one it listens on)"},
    {OPTION("data-dir", STRING, config.data_directory, "DIR"),
     .help = "Directory for a queen's log and snapshots, or for the output of a drone's programs (default: "
             "nodes/HOST_PORT in $XDG_STATE_HOME/hive, with the address of the first start)",
     .completion = "directory"},
    {OPTION("token-file", STRING, token_file, "FILE"),
     .help = "File with the cluster's token, a long secret; for a drone, also with its own key (default: "
             "$HIVE_TOKEN, or none)",
     .completion = "file"},
    {OPTION("token", STRING, join_token, "TOKEN"),
     .help = "Join a cluster on other machines, with a token that 'hive token' prints there. Needed once: "
             "the node gets a certificate of its own. --token-file and $HIVE_TOKEN take this token, too, and "
             "do not show it to other users"},
    {OPTION("second-token-file", STRING, second_token_file, "FILE"),
     .help =
         "File with another token that is accepted, too, while the token is changed: see docs/operations.md",
     .completion = "file"},
    {OPTION("tls-cert", STRING, config.tls.certificate, "FILE"),
     .help = "Encrypt all connections. This is the node's certificate, for the address that others use to "
             "reach it; all files are in PEM format",
     .completion = "file"},
    {OPTION("tls-key", STRING, config.tls.key, "FILE"), .help = "The private key of this certificate",
     .completion = "file"},
    {OPTION("tls-ca", STRING, config.tls.ca, "FILE"),
     .help = "The certificate authority of the cluster: other nodes need a certificate that it has signed",
     .completion = "file"},
    {OPTION("insecure", FLAG, config.insecure, NULL),
     .help = "Allow unencrypted traffic with other machines"},
    {OPTION("enable-faults", FLAG, config.enable_faults, NULL),
     .help =
         "Allow PUT /faults to drop and delay what this node sends to other nodes, for lessons and tests"},

    {OPTION("queen-list", WORDS, queen_list, "HOST:PORT"), .group = QUEENS,
     .help = "The queens that form a new group. The node's own address may be included, so that all can use "
             "the same list",
     .completion = "queen-address"},
    {OPTION("join", WORDS, config.join, "HOST:PORT"), .group = QUEENS,
     .help = "Join the group of this queen, with an empty --data-dir; if several are given, they are tried "
             "in turn",
     .completion = "queen-address"},
    {OPTION("standby", FLAG, config.standby, NULL), .group = QUEENS,
     .help = "Wait until this queen is added to a group with 'hive members add'"},
    {OPTION("restore", STRING, config.restore, "BACKUP"), .group = QUEENS,
     .help =
         "Start a new cluster from a folder of 'hive backup', or a file of 'hive snapshot save'; --data-dir "
         "must be empty. Remove the option afterwards: if the directory is lost, it starts a second cluster",
     .completion = "file"},
    {OPTION("force-new-cluster", FLAG, config.force_new_cluster, NULL), .group = QUEENS,
     .help = "If the majority of the group is permanently lost: start a new group of this queen alone, with "
             "all of the log in --data-dir. Others can then --join (see docs/majority-lost.md)"},
    {OPTION("force", FLAG, config.force, NULL), .group = QUEENS,
     .help = "With --force-new-cluster: do it even if a majority of the old members answers"},
    {OPTION("election-timeout", RANGE_MS, config.election_timeout, "MIN-MAX"), .group = QUEENS,
     .help = "Time without a heartbeat after which a queen starts an election, chosen at random from this "
             "range (150-300ms)",
     .min = 10, .max = 600 * 1000},
    {OPTION("heartbeat", MS, config.heartbeat_ms, "TIME"), .group = QUEENS,
     .help = "How often the leader sends heartbeats to the other queens (50ms)", .min = 1, .max = 600 * 1000},
    {OPTION("drone-heartbeat", MS, config.drone_heartbeat_ms, "TIME"), .group = QUEENS,
     .help = "How often the leader sends heartbeats to the drones (1s)", .min = 10, .max = DAY_MS},
    {OPTION("drone-suspect", MS, config.drone_suspect_ms, "TIME"), .group = QUEENS,
     .help = "A drone that has not answered for this long, or refuses connections, gets no new tasks (2s)",
     .min = 10, .max = DAY_MS},
    {OPTION("drone-lost", MS, drone_lost_ms, "TIME"), .group = QUEENS,
     .help = "A drone that has not answered for this long is removed, and its tasks are reassigned (5s). "
             "Unless this is given, programs that nothing replaces wait 5 more minutes for it",
     .min = 10, .max = DAY_MS},
    {OPTION("certificate-lifetime", MS, certificate_lifetime_ms, "TIME"), .group = QUEENS,
     .help = "How long the certificates are valid that this queen makes for nodes (2160h, which is 90 days). "
             "They are renewed after two thirds of this time",
     .min = 1000, .max = 3660 * (int64_t)DAY_MS},
    {OPTION("request-timeout", MS, config.request_timeout_ms, "TIME"), .group = QUEENS,
     .help = "A write that takes longer is answered with \"unknown outcome\" (5s)", .min = 10, .max = DAY_MS},

    {OPTION("snapshot-entries", INT, config.snapshot_entries, "N"), .group = QUEENS,
     .help = "Take a snapshot and discard the log before it after this many entries (0, which is never)",
     .max = INT64_C(1) << 50},
    {OPTION("snapshot-bytes", INT, config.snapshot_bytes, "SIZE"), .unit = "bytes", .group = QUEENS,
     .help = "The same, after this many bytes of commands (67108864, which is 64 MiB; 0: never), or "
             "from 4 MiB on once writes have paused",
     .max = INT64_C(1) << 50},
    {OPTION("snapshot-interval", MS, config.snapshot_interval_ms, "TIME"), .group = QUEENS,
     .help = "The same, after this time (10m). Under load, the log must have reached a quarter of the last "
             "snapshot's size, so that a few changes do not rewrite a large state; unless half of the data "
             "was deleted",
     .min = 1000, .max = 366 * (int64_t)DAY_MS},
    {OPTION("max-store-bytes", INT, config.max_store_bytes, "SIZE"), .unit = "bytes", .group = QUEENS,
     .help =
         "Limit for the total size of keys, values and projects, where each key counts at least 128 bytes: "
         "the leader refuses writes that exceed it, but those in flight can overshoot it (1073741824, "
         "which is 1 GiB; 0: no limit)",
     .max = INT64_C(1) << 50},
    {OPTION("keep-files", MS, config.keep_files_ms, "TIME"), .group = QUEENS,
     .help = "How long the project of an ended task is kept, if there is room (30d)", .min = 1000,
     .max = 30 * (int64_t)DAY_MS},
    {OPTION("state-machine", STRING, config.state_machine, "COMMAND"), .group = QUEENS,
     .help = "Run COMMAND beside this queen, and pass it the entries of 'hive append' (see "
             "docs/state-machine.md). Use it on all queens of a group, or on none"},
    {OPTION("read-lease", FLAG, config.read_lease, NULL), .group = QUEENS,
     .help = "Let the leader answer reads from a lease, without contacting the others. This relies on the "
             "clocks staying within --clock-drift. Use it on all queens of a group, or on none: to change "
             "that, stop all of them"},
    {OPTION("clock-drift", INT, clock_drift_percent, "PERCENT"), .unit = "percent", .group = QUEENS,
     .help = "Maximum difference in speed between the clocks of two queens in percent, for --read-lease (10)",
     .max = 90},

    {OPTION("name", STRING, config.name, "NAME"), .group = DRONES,
     .help = "The drone's name (default: made from its first address)"},
    {OPTION("hollow", INT, hollow, "N"), .group = DRONES,
     .help = "Play N drones in this one process, to test a large cluster: they take all tasks and run none. "
             "They use the ports from --port on",
     .min = 1, .max = HIVE_DRONES},
    {OPTION("capacity", INT, capacity, "N"), .group = DRONES,
     .help = "How many tasks the drone runs at once (4)", .min = 1, .max = HIVE_DRONE_CAPACITY},
    {OPTION("allow", LIST, allow, "exec,container"), .group = DRONES,
     .help = "Let everybody who has the cluster's token run programs on this drone, as its user, or "
             "containers (see 'hive run')"},
    {OPTION("engine", STRING, config.engine, "COMMAND"), .group = DRONES,
     .help = "The container engine, as a name or an absolute path, with its global options (default: podman "
             "or docker, whichever works)"},
    {OPTION("engine-args", STRING, config.engine_args, "ARGS"), .group = DRONES,
     .help =
         "More options for 'run' of the container engine: --engine-args='--security-opt no-new-privileges'"},
    {OPTION("cpus", INT, cpus, "N"), .group = DRONES,
     .help =
         "How many CPUs programs can reserve with 'hive run --cpus' (default: all that this process may use)",
     .min = 1, .max = 1000000},
    {OPTION("memory", INT, memory_mb, "SIZE"), .group = DRONES, .unit = "megabytes",
     .help = "The same for memory, with 'hive run --memory'", .min = 1, .max = INT32_MAX},
    {OPTION("label", LIST, labels, "NAME=VALUE"), .group = DRONES,
     .help = "A label by which 'hive run --label' can choose this drone; can be repeated"},
    {OPTION("on-exit", CHOICE, on_exit, NULL), .group = DRONES, .choices = on_exit_names,
     .help = "What happens to running programs if the drone is stopped: 'keep' lets them run on for a "
             "minute, so that the drone can be restarted (kill)"},
    {OPTION("max-grace", MS, config.max_grace_ms, "TIME"), .group = DRONES,
     .help = "How long programs have to end when the drone is stopped, if their grace period ('hive run "
             "--grace') is longer (no limit)",
     .max = DAY_MS},
    {OPTION("task-ports", STRING, config.task_ports, "FIRST-LAST"), .group = DRONES,
     .help =
         "The ports that the drone gives to programs, which a firewall must allow (" PORTS_DEFAULT_RANGE ")"},
    {OPTION("register-interval", MS, config.register_ms, "TIME"), .group = DRONES,
     .help = "How often the drone renews its registration (1s)", .min = 10, .max = DAY_MS},

    {OPTION("log-file", STRING, config.log_file, "FILE"), .group = LOG,
     .help = "Append the log and all other output to FILE; SIGHUP reopens it, for log rotation",
     .completion = "file"},
    {OPTION("log-level", CHOICE, log_level, NULL), .group = LOG, .choices = hive_log_level_names,
     .help = "Lowest level to log (info)"},
    {OPTION("log-format", CHOICE, log_format, NULL), .group = LOG, .choices = hive_log_format_names,
     .help = "Log one line of text or one JSON object per event (text)"},
    {0},
};

void cli_node_print_openapi(void)
{
    puts(openapi_document());
}
