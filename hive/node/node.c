/* Opens the listening socket, starts the queen or the drone, serves until a signal arrives, and stops
 * everything in reverse order. All of this runs on one event loop, on the main thread. */
#include "node/node.h"

#include <arpa/inet.h>
#include <errno.h>
#include <inttypes.h>
#include <malloc.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "api/projects.h"
#include "api/usage.h"
#include "base/stop_signal.h"
#include "client/survey.h"
#include "drone/drone.h"
#include "drone/record.h"
#include "faults/faults.h"
#include "hive/address.h"
#include "hive/api.h"
#include "hive/clock.h"
#include "hive/encoding.h"
#include "hive/error.h"
#include "hive/http_client.h"
#include "hive/limits.h"
#include "hive/log.h"
#include "hive/memory.h"
#include "hive/options.h"
#include "hive/process.h"
#include "hive/server.h"
#include "hive/signature.h"
#include "hive/version.h"
#include "node/hollow.h"
#include "node/identity.h"
#include "node/name_keeper.h"
#include "node/restore.h"
#include "node/service_manager.h"
#include "queen/addresses.h"
#include "queen/force_new_cluster.h"
#include "queen/queen.h"
#include "queen/state_program.h"
#include "queen/sweeper.h"
#include "scheduler/controller.h"

/* How often to check that the data directory and the address are still there. */
#define CHECK_MS 1000
/* Under a watchdog, a node ends once its address was missing in this many checks in a row. */
#define ADDRESS_CHECKS 10
/* How often a drone that stops checks whether its programs have ended. */
#define PROGRAMS_MS 20

/* How long a stopping node waits for the leader's answers to forwarded requests. */
#define FORWARDED_MS 500

/* How long a node with a new address waits for an answer at its former one. */
#define FORMER_MS 1000

/* Beyond loopback, requests must be authenticated. */
static int check_exposure(const struct node_config *config, const struct sockaddr_storage *address,
                          struct hive_error *error)
{
    if (hive_address_is_loopback(address))
        return 0;
    if (!config->token)
        return hive_error_set(error, -EPERM,
                              "listening on %s, which other machines can reach, needs a token: use "
                              "--token-file FILE, or listen on 127.0.0.1",
                              config->listen.host);
    if (!config->insecure && !hive_tls_files())
        return hive_error_set(error, -EPERM,
                              "listening on %s, which other machines can reach, needs certificates: use "
                              "--tls-cert, --tls-key and --tls-ca, or listen on 127.0.0.1",
                              config->listen.host);
    return 0;
}

static int bind_listener(const struct hive_address *listen_address, const struct sockaddr_storage *address,
                         socklen_t bytes, struct hive_error *error)
{
    int on = 1, listener = socket(address->ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (listener >= 0 && setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) == 0 &&
        bind(listener, (const struct sockaddr *)address, bytes) == 0 && listen(listener, SOMAXCONN) == 0)
        return listener;
    int code = -errno;
    char text[HIVE_ADDRESS_BYTES];
    hive_address_format(listen_address, text);
    if (listener >= 0)
        close(listener);
    return hive_error_set(error, code, "cannot listen on %s: %s%s", text, strerror(-code),
                          code == -EADDRINUSE ? " (choose another port, or stop the program that uses it)"
                          : code == -EADDRNOTAVAIL
                              ? " (--listen needs an address of this machine, as 'ip addr' shows them; if "
                                "others use another one to reach it, give that with --advertise)"
                              : "");
}

int node_listen(const struct hive_address *address, struct hive_error *error)
{
    struct sockaddr_storage resolved;
    socklen_t bytes;
    int code = hive_address_resolve(address, &resolved, &bytes, error);
    return code ? code : bind_listener(address, &resolved, bytes, error);
}

/* Listens before anything else starts: the port is known from here on (also if it was 0), and connections
 * wait until the server accepts them. */
static int open_listener(struct node *node, bool *is_loopback, int *listener, struct hive_error *error)
{
    struct sockaddr_storage address;
    socklen_t bytes;
    int code = hive_address_resolve(&node->config->listen, &address, &bytes, error);
    if (!code)
        code = check_exposure(node->config, &address, error);
    if (code)
        return code;
    *listener = node->config->listener;
    if (!*listener)
        *listener = bind_listener(&node->config->listen, &address, bytes, error);
    if (*listener < 0)
        return *listener;
    struct hive_address bound;
    hive_address_of_socket(*listener, &bound);
    snprintf(bound.host, sizeof bound.host, "%s", node->config->listen.host); /* keep the configured name */
    hive_address_format(&bound, node->address);
    if (node->config->address[0])
        snprintf(node->address, sizeof node->address, "%s", node->config->address);
    *is_loopback = hive_address_is_loopback(&address);
    return 0;
}

static int start_state_program(struct node *node, struct hive_error *error)
{
    char *directory = hive_format("%s/state-machine", node->config->data_directory);
    char *lock_path = hive_format("%s.lock", directory); /* outside, since the program may remove its files */
    struct state_program_config program = {
        .loop = node->loop,
        .queen = node->queen,
        .command = node->config->state_machine,
        .directory = directory,
        .lock_path = lock_path,
        .timeout_ms = node->config->request_timeout_ms,
    };
    int code = state_program_start(&program, &node->state_program, error);
    free(lock_path);
    free(directory);
    return code;
}

static void start_controller(struct node *node)
{
    const struct node_config *config = node->config;
    const struct controller_config controller = {
        .loop = node->loop,
        .queen = node->queen,
        .token = config->token,
        .second_token = config->second_token,
        .address = node->address,
        .faults = node->faults,
        .heartbeat_ms = config->drone_heartbeat_ms,
        .suspect_ms = config->drone_suspect_ms,
        .lost_ms = config->drone_lost_ms,
        .is_loss_final = config->has_drone_lost,
    };
    node->controller = controller_start(&controller);
    forward_start(node);
    node->sweeper = sweeper_start(node->loop, node->queen, (uint32_t)config->keep_files_ms,
                                  (uint64_t)config->max_store_bytes);
    node->fetches = hive_calloc(1, sizeof *node->fetches);
}

/* True if the node with this id still runs at its former address. This one then has a copy of its data. */
static bool still_runs_at(const struct node *node, const char *former, const char *id)
{
    if (strcmp(former, node->address) == 0)
        return false;
    struct survey survey = {.timeout_ms = FORMER_MS};
    const struct survey_node *other = survey_add(&survey, former);
    survey_wait(&survey);
    bool is_same = other->is_answered && strcmp(other->health.id, id) == 0;
    survey_finish(&survey);
    return is_same;
}

/* Two queens with one id could vote twice in a term. Call it before the loop runs. */
static int check_is_no_copy(const struct node *node, struct hive_error *error)
{
    struct raft_configuration members;
    char id[HIVE_NAME_BYTES];
    queen_members(node->queen, &members, NULL);
    snprintf(id, sizeof id, "%" PRIu64, queen_id(node->queen));
    const struct raft_member *own = raft_configuration_find(&members, queen_id(node->queen));
    if (!own || !still_runs_at(node, own->address, id))
        return 0;
    return hive_error_set(error, -EEXIST,
                          "%s is a copy of the data of the queen that runs at %s: a new queen needs an empty "
                          "--data-dir",
                          node->config->data_directory, own->address);
}

static int start_queen(struct node *node, struct hive_error *error)
{
    const struct node_config *config = node->config;
    struct queen_config queen = {
        .loop = node->loop,
        .queens = &config->queens,
        .join = &config->join,
        .standby = config->standby,
        .must_join = config->identity && config->identity->has_joined,
        .data_directory = config->data_directory,
        .token = config->token,
        .election_timeout = config->election_timeout,
        .heartbeat_ms = config->heartbeat_ms,
        .request_timeout_ms = config->request_timeout_ms,
        .snapshot_entries = config->snapshot_entries,
        .snapshot_bytes = config->snapshot_bytes,
        .snapshot_interval_ms = config->snapshot_interval_ms,
        .max_store_bytes = config->max_store_bytes,
        .read_lease = config->read_lease,
        .clock_drift_percent = config->clock_drift_percent,
        .faults = node->faults,
    };
    snprintf(queen.address, sizeof queen.address, "%s", node->address);
    char drone[HIVE_NAME_BYTES];
    if (config->token && hive_drone_key_name(config->token, drone))
        return hive_error_set(
            error, -EINVAL, "the token is the key of the drone %s: a queen needs the cluster's token", drone);
    node->client = hive_http_client_attach(node->loop);
    hive_http_client_limit_bytes(node->client, HIVE_ANSWERS_BYTES); /* the leader holds no more either */
    faults_attach(node->faults, node->client);
    struct queen_new_cluster new_cluster = {
        .directory = config->data_directory, .address = node->address, .force = config->force};
    int code = config->restore ? node_restore(config->data_directory, config->restore, node->address, error)
               : config->force_new_cluster ? queen_force_new_cluster(&new_cluster, error)
                                           : 0;
    if (!code)
        code = queen_start(&queen, &node->queen, error);
    if (!code)
        code = check_is_no_copy(node, error);
    if (code)
        return code;
    node->backup_index = node_restore_backup_index(config->data_directory);
    node->addresses = addresses_start(node->queen, &queen);
    start_controller(node);
    node->name_keeper = name_keeper_start(node->loop, node->queen);
    return config->state_machine ? start_state_program(node, error) : 0;
}

/* Replaces a token of the cluster by the drone's key. One that is a key already stays. */
static void derive_drone_key(char secret[HIVE_TOKEN_BYTES], const char *name)
{
    char token[HIVE_TOKEN_BYTES], owner[HIVE_NAME_BYTES];
    if (hive_drone_key_name(secret, owner))
        return;
    memcpy(token, secret, sizeof token);
    hive_drone_key(token, name, secret);
    explicit_bzero(token, sizeof token);
}

/* A drone needs only its own key: derives it from the token, and erases the token. Programs of tasks could
 * read it in the environment of the drone, also if the drone got its key in another way. */
static int take_drone_key(const struct node_config *config, const char *name, struct hive_error *error)
{
    char owner[HIVE_NAME_BYTES], *environment = getenv("HIVE_TOKEN");
    if (environment)
        explicit_bzero(environment, strlen(environment));
    if (!config->token)
        return 0;
    if (hive_drone_key_name(config->token, owner) && strcmp(owner, name) != 0)
        return hive_error_set(
            error, -EINVAL,
            "the token is the key of the drone %s, but this drone's name is %s: use that name, or join "
            "again with an empty --data-dir and a token",
            owner, name);
    derive_drone_key(config->token, name);
    if (config->second_token)
        derive_drone_key(config->second_token, name);
    return 0;
}

/* Other drones do not lock their directory, or create one, so several of them may have been given the same. */
static bool keeps_record(const struct node_config *config)
{
    return !config->hollow && (config->identity || config->allow_exec || config->allow_container);
}

void node_create_drone(struct node *node, const char *name, const char *key)
{
    const struct node_config *config = node->config;
    struct drone_config drone = {
        .address = node->address,
        .name = name,
        .queens = &config->queens,
        .record_directory = keeps_record(config) ? config->data_directory : NULL,
        .capacity = config->capacity,
        .key = key,
        .register_ms = config->register_ms,
        .program_directory = config->allow_exec || config->allow_container ? config->data_directory : NULL,
        .allow_exec = config->allow_exec,
        .allow_container = config->allow_container,
        .engine = config->engine,
        .run_arguments = config->engine_args,
        .keep_programs = config->keep_programs,
        .max_grace_ms = config->max_grace_ms,
        .task_ports = config->task_ports,
        .cpus = config->cpus,
        .memory_mb = config->memory_mb,
        .labels = config->labels,
        .hollow = config->hollow ? node->loop : NULL,
        .faults = node->faults,
    };
    node->drone = drone_create(&drone);
}

/* A drone keeps the name under which it has registered, unless the user had chosen that. */
static void find_default_name(const struct node *node, char name[HIVE_NAME_BYTES])
{
    struct drone_record record;
    const struct node_config *config = node->config;
    drone_record_load(keeps_record(config) ? config->data_directory : NULL, &config->queens, &record);
    bool is_default = *record.name && hive_drone_label(record.name, record.address) == record.address;
    if (is_default && !still_runs_at(node, record.address, record.name))
        memcpy(name, record.name, HIVE_NAME_BYTES);
    else
        hive_drone_name(node->address, name);
    drone_record_finish(&record);
}

static int create_drone(struct node *node, struct hive_error *error)
{
    const struct node_config *config = node->config;
    char name[HIVE_NAME_BYTES];
    if (config->hollow)
        return hollow_drones_create(node, error);
    if (config->name)
        snprintf(name, sizeof name, "%s", config->name);
    else if (!config->token || !hive_drone_key_name(config->token, name))
        find_default_name(node, name);
    int code = take_drone_key(config, name, error);
    if (!code)
        node_create_drone(node, name, config->token);
    return code;
}

/* Answers to other nodes are messages to them, and so subject to network faults.
 * Clients do not send this header. */
static int64_t answer_delay(struct hive_request *request, void *context)
{
    const struct node *node = context;
    /* Searching the headers takes longer than the rest. */
    const char *asking =
        faults_has_rules(node->faults) ? hive_request_header(request, FAULTS_NODE_HEADER) : NULL;
    _Static_assert(FAULTS_LOST == HIVE_ANSWER_LOST,
                   "the constants of the server and of the faults are equal");
    return asking ? faults_delay(node->faults, asking) : 0;
}

static int start_server(struct node *node, int listener, bool is_loopback, struct hive_error *error)
{
    struct hive_address advertised = {0};
    hive_address_parse(node->address, &advertised, NULL);
    const char *const names[] = {node->config->listen.host, advertised.host, NULL};
    const struct identity *identity = node->config->identity;
    struct hive_server_config server = {
        .listen_socket = listener,
        .routes = node_routes,
        .context = node,
        .context_of = node->others ? hollow_drones_find : NULL,
        .connections = node->others ? 2 * node->config->hollow + HIVE_CONNECTIONS : 0,
        .advertised = node->address,
        .token = node->config->token,
        .second_token = identity && *identity->second_key ? identity->second_key : node->config->second_token,
        .token_for_public = !is_loopback,
        .answer_delay = node->config->enable_faults ? answer_delay : NULL,
        .host_names = names,
        .loop = node->loop,
    };
    return hive_server_start(&server, &node->server, error);
}

void node_stop(struct node *node)
{
    /* A leader transfers its leadership first, which in a group of two needs requests of the other queen:
     * until then the server accepts them. Later requests are answered with "stopping". */
    if (node->config->identity)
        identity_stop(node->config->identity);
    node_usage_stop(node);
    name_keeper_stop(node->name_keeper);
    addresses_stop(node->addresses);
    controller_stop(node->controller);
    sweeper_stop(node->sweeper);
    forward_stop(node);
    if (node->queen)
        queen_stop(node->queen);
    if (node->state_program)
        state_program_stop(node->state_program);
    if (node->server)
        hive_server_quiesce(node->server);
    if (node->client)
        hive_http_client_expire(node->client, FORWARDED_MS);
    if (node->drone)
        drone_stop(node->drone);
    hollow_drones_stop(node);
    if (node->server)
        hive_server_destroy(node->server);
    hive_http_client_destroy(node->client);
    state_program_destroy(node->state_program);
    controller_destroy(node->controller);
    sweeper_destroy(node->sweeper);
    free(node->fetches);
    cJSON_Delete(node->applies.reports);
    queen_destroy(node->queen);
    drone_destroy(node->drone);
    hollow_drones_destroy(node);
    faults_destroy(node->faults);
}

/* Debian gives the name of a machine a loopback address on this machine itself. So a node that listens at its
 * name seems to work, until others try to reach it. */
static void warn_if_unreachable(const char *own_address, bool is_loopback)
{
    struct hive_address address;
    uint8_t number[16];
    if (is_loopback && hive_address_parse(own_address, &address, NULL) == 0 &&
        strcmp(address.host, "localhost") != 0 && inet_pton(AF_INET, address.host, number) != 1 &&
        inet_pton(AF_INET6, address.host, number) != 1)
        hive_log_warning("other machines cannot reach this node: it listens on loopback",
                         LOG_S("address", own_address),
                         LOG_S("advice", "--listen needs the IP address of this machine, and --advertise its "
                                         "name, unless a proxy passes requests on"));
}

int node_prepare(const struct node_config *config, struct hive_error *error)
{
    int code = config->log_file ? hive_log_to_file(config->log_file, error) : 0;
    if (!code && config->restore)
        code = node_restore_check(config->data_directory, config->restore, error);
    if (!code && config->identity && config->restore)
        code = node_restore_authority(config->data_directory, config->restore, error);
    return !code && config->identity ? identity_open(config->identity, config, error) : code;
}

int node_start(struct node *node, const struct node_config *config, uv_loop_t *loop, struct hive_error *error)
{
    *node = (struct node){.config = config,
                          .loop = loop,
                          .started_ms = hive_clock_monotonic_ms(),
                          .process = hive_process_of(getpid())};
    TAILQ_INIT(&node->listings);
    bool is_loopback = false;
    int listener, code = config->tls.certificate ? hive_tls_use(&config->tls, error) : 0;
    if (!code)
        code = open_listener(node, &is_loopback, &listener, error);
    if (code)
        return code;
    node->faults = faults_create(node->address, config->enable_faults);
    code = config->mode == HIVE_MODE_QUEEN ? start_queen(node, error) : create_drone(node, error);
    if (code)
        close(listener);
    else
        code = start_server(node, listener, is_loopback, error);
    if (!code && node->drone)
        code = node->others ? hollow_drones_start(node, error) : drone_start(node->drone, error);
    if (!code && config->identity)
        code = identity_start(config->identity, node, error);
    if (!code && !config->hollow)
        node_usage_start(node);
    if (code) {
        node_stop(node);
        return code;
    }
    hive_log_info("started", LOG_S("mode", hive_mode_names[config->mode]), LOG_S("address", node->address),
                  LOG_S("version", HIVE_VERSION), LOG_N("pid", getpid()));
    warn_if_unreachable(node->address, is_loopback);
    return 0;
}

/* False if `path` was removed or replaced: everything that is written to the open files would be lost. */
static bool is_same_directory(const char *path, const struct stat *before)
{
    struct stat now;
    if (stat(path, &now))
        return errno != ENOENT && errno != ENOTDIR;
    return now.st_dev == before->st_dev && now.st_ino == before->st_ino;
}

/* ---- signals ---- */

static const int signals[] = {SIGTERM, SIGINT, SIGHUP, SIGUSR1};
enum { SIGNALS = sizeof signals / sizeof *signals };

#define TRIM_MS     5000
#define TRIM_MAX_MS 20000

struct watcher {
    uv_signal_t signals[SIGNALS];
    uv_timer_t check, check_address, trim;
    const struct node_config *config;
    enum hive_hangup hangup;
    /* Without it, the node is of no use: a queen loses what it writes, and a drone fails all programs. */
    char *path;
    struct stat directory;
    /* The address that it listens on, with port 0, and how many checks in a row have missed it. */
    struct sockaddr_storage address;
    socklen_t address_bytes;
    int address_misses;
    /* Without a watchdog, a service manager may not restart the node. */
    bool has_watchdog;
    /* Why the node ends: a signal number, or -ENOENT if `path` is gone. 0: it does not. */
    int end;
};

static void (*libuv_handler)(int number);
static atomic_bool is_stopping, is_stop_repeated;

static void record_stop_signal(int number, siginfo_t *info, void *context)
{
    (void)context;
    if (stop_signal_record(number, info->si_code, is_stopping))
        is_stop_repeated = true;
    libuv_handler(number);
}

/* Puts record_stop_signal in front of libuv's handler for this signal, since libuv does not report how a
 * signal was sent. libuv has one handler for all signals. */
static void intercept_stop_signal(int number)
{
    struct sigaction action;
    sigaction(number, NULL, &action);
    libuv_handler = action.sa_handler;
    action.sa_sigaction = record_stop_signal;
    action.sa_flags |= SA_SIGINFO;
    sigaction(number, &action, NULL);
}

/* SIGHUP ends the node only if its terminal was closed. SIGUSR1 changes the level of the log. */
static void on_signal(uv_signal_t *handle, int number)
{
    struct watcher *watcher = handle->data;
    struct hive_error error;
    if (number == SIGUSR1) {
        hive_log_toggle_debug();
    } else if (number != SIGHUP || watcher->hangup == HIVE_HANGUP_ENDS) {
        watcher->end = number;
        uv_stop(handle->loop);
    } else if (watcher->config->log_file && hive_log_to_file(watcher->config->log_file, &error)) {
        hive_log_error("log not reopened", LOG_S("reason", error.message));
    }
}

static void check_directory(uv_timer_t *timer)
{
    struct watcher *watcher = timer->data;
    if (is_same_directory(watcher->path, &watcher->directory))
        return;
    watcher->end = -ENOENT;
    uv_stop(timer->loop);
}

/* A socket stays bound to an address that is gone, and receives nothing. A new start finds the new
 * address. The node ends as in a crash, so that the programs of a drone continue. */
static void check_address(uv_timer_t *timer)
{
    struct watcher *watcher = timer->data;
    const char *host = watcher->config->listen.host;
    int probe = socket(watcher->address.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (probe < 0)
        return;
    setsockopt(probe, IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, &(int){1}, sizeof(int)); /* programs need them */
    bool is_gone = bind(probe, (struct sockaddr *)&watcher->address, watcher->address_bytes) < 0 &&
                   errno == EADDRNOTAVAIL;
    close(probe);
    if (is_gone && !watcher->address_misses)
        hive_log_warning(
            "this machine no longer has the address of this node", LOG_S("address", host),
            LOG_S("advice",
                  "if it has a new one, restart the node, and correct --listen if it has that option"));
    if (!is_gone && watcher->address_misses)
        hive_log_info("the address of this node is back", LOG_S("address", host));
    watcher->address_misses = is_gone ? watcher->address_misses + 1 : 0;
    if (watcher->has_watchdog && watcher->address_misses >= ADDRESS_CHECKS) {
        hive_log_error("exiting to be restarted, since the address is gone", LOG_S("address", host));
        _exit(EXIT_FAILURE);
    }
}

/* free() returns only the end of the heap to the system. A fragmented heap takes longer to trim, so the pause
 * grows with that time. */
static void trim_memory(uv_timer_t *timer)
{
    int64_t start_ms = hive_clock_monotonic_ms();
    malloc_trim(0);
    int64_t pause_ms = TRIM_MS + 100 * (hive_clock_monotonic_ms() - start_ms);
    uv_timer_start(timer, trim_memory, (uint64_t)(pause_ms < TRIM_MAX_MS ? pause_ms : TRIM_MAX_MS), 0);
}

static void start_watching(struct watcher *watcher, uv_loop_t *loop, const struct node_config *config)
{
    *watcher = (struct watcher){
        .config = config,
        .hangup = hive_process_hangup(),
        .path = hive_format("%s%s", config->data_directory, config->mode == HIVE_MODE_QUEEN ? "" : "/tasks"),
    };
    if (config->log_file && watcher->hangup == HIVE_HANGUP_ENDS)
        watcher->hangup = HIVE_HANGUP_REOPENS;
    sigset_t blocked;
    sigemptyset(&blocked);
    for (size_t i = 0; i < SIGNALS; i++) {
        sigaddset(&blocked, signals[i]);
        uv_signal_init(loop, &watcher->signals[i]);
        watcher->signals[i].data = watcher;
        if (signals[i] != SIGHUP || watcher->hangup != HIVE_HANGUP_IGNORED)
            uv_signal_start(&watcher->signals[i], on_signal, signals[i]);
    }
    intercept_stop_signal(SIGTERM);
    intercept_stop_signal(SIGINT);
    pthread_sigmask(SIG_UNBLOCK, &blocked, NULL); /* the parent process may have blocked them */
    uv_timer_init(loop, &watcher->check);
    watcher->check.data = watcher;
    uv_timer_init(loop, &watcher->check_address);
    watcher->check_address.data = watcher;
    uv_timer_init(loop, &watcher->trim);
    uv_timer_start(&watcher->trim, trim_memory, TRIM_MS, 0);
}

/* Serves until a signal ends the node, or its data are removed. */
static int serve(struct watcher *watcher, uv_loop_t *loop, struct hive_error *error)
{
    const struct node_config *config = watcher->config;
    bool has_data = config->mode == HIVE_MODE_QUEEN || config->allow_exec || config->allow_container;
    if (has_data && stat(watcher->path, &watcher->directory) == 0)
        uv_timer_start(&watcher->check, check_directory, CHECK_MS, CHECK_MS);
    struct hive_address any_port = config->listen;
    any_port.port = 0;
    if (hive_address_resolve(&any_port, &watcher->address, &watcher->address_bytes, NULL) == 0)
        uv_timer_start(&watcher->check_address, check_address, CHECK_MS, CHECK_MS);
    while (!watcher->end)
        uv_run(loop, UV_RUN_DEFAULT);
    uv_timer_stop(&watcher->check_address);
    uv_timer_stop(&watcher->check);
    if (watcher->end < 0)
        return hive_error_set(error, watcher->end,
                              "the data directory %s was removed or replaced: this %s cannot continue",
                              watcher->path, config->mode == HIVE_MODE_QUEEN ? "queen" : "drone");
    hive_log_info("stopping", LOG_S("signal", sigabbrev_np(watcher->end)));
    return 0;
}

static void look_again(uv_timer_t *timer)
{
    (void)timer;
}

/* Programs of a drone get their grace period. Meanwhile it answers the queens, which would otherwise start
 * them on another drone. The user's second request ends that wait (see base/stop_signal.h). */
static void end_programs(struct watcher *watcher, uv_loop_t *loop, struct node *node)
{
    bool is_on_purpose = watcher->end > 0;
    is_stopping = true;
    uv_timer_start(&watcher->check, look_again, PROGRAMS_MS, PROGRAMS_MS);
    while (node->drone && !is_stop_repeated && drone_end_programs(node->drone))
        uv_run(loop, UV_RUN_ONCE);
    uv_timer_stop(&watcher->check);
    if (node->drone && is_on_purpose)
        drone_leave(node->drone);
}

static void close_loop(struct watcher *watcher, uv_loop_t *loop)
{
    for (size_t i = 0; i < SIGNALS; i++)
        uv_close((uv_handle_t *)&watcher->signals[i], NULL);
    uv_close((uv_handle_t *)&watcher->trim, NULL);
    uv_close((uv_handle_t *)&watcher->check, NULL);
    uv_close((uv_handle_t *)&watcher->check_address, NULL);
    free(watcher->path);
    while (uv_loop_close(loop) == UV_EBUSY)
        uv_run(loop, UV_RUN_ONCE);
}

int node_run(const struct node_config *config, struct hive_error *error)
{
    signal(SIGPIPE, SIG_IGN);
    signal(SIGXFSZ, SIG_IGN); /* a limit on the size of files is like a full disk: the write fails */
    hive_process_raise_descriptor_limit(); /* for connections, log segments and requests under way */

    uv_loop_t loop;
    struct node node;
    struct watcher watcher;
    struct service service;
    int code = node_prepare(config, error); /* no loop runs yet, so signals still end the process at once */
    if (code)
        return code;
    if (uv_loop_init(&loop))
        abort(); /* only without memory or descriptors */
    service_open(&service, &loop);
    start_watching(&watcher, &loop, config);
    watcher.has_watchdog = service.watchdog_ms > 0;
    code = node_start(&node, config, &loop, error);
    if (!code) {
        service_started(&service, &node);
        code = serve(&watcher, &loop, error);
        service_stopping(&service);
        end_programs(&watcher, &loop, &node);
        node_stop(&node);
    }
    service_close(&service);
    close_loop(&watcher, &loop);
    if (!code)
        hive_log_info("stopped");
    return code;
}
