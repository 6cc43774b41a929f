/* ssh handles everything that concerns the network: authentication, encryption, and detecting that a host is
 * lost. */
#include "hosts/hosts.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <netdb.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/file.h"
#include "hive/address.h"
#include "hive/buffer.h"
#include "hive/certificate.h"
#include "hive/clock.h"
#include "hive/file.h"
#include "hive/memory.h"
#include "hosts/host_names.h"
#include "hosts/remote.h"
#include "hosts/used_hosts.h"
#include "options/words.h"
#include "process/children.h"

/* Interval at which the keeper gets a byte, and the time after which it gives up without one. */
#define BEAT_MS    10000
#define SILENCE_MS 60000
/* For how long a host that has lost its connection keeps the data of a cluster without a name. */
#define DATA_GRACE_MS (24 * 3600 * 1000)

#define OUTPUT_BYTES ((size_t)64 * 1024)

/* ---- command lines ---- */

static void add_ssh(struct words *words, const struct hive_strings *ssh)
{
    words_copy(words, "/usr/bin/env"); /* finds ssh on the path */
    for (size_t i = 0; i < ssh->count; i++)
        words_copy(words, ssh->items[i]);
}

/* Runs a program until it ends, and takes its output. */
static int run(char **argv, struct hive_buffer *output, struct hive_error *error)
{
    const struct spawn spawn = {.argv = argv, .death_signal = SIGTERM, .streams = {0, SPAWN_CAPTURE}};
    int status = spawn_run(&spawn, output, error);
    if (status <= 0)
        return status;
    return hive_error_set(error, -EIO, "%s %s", argv[strcmp(argv[0], "/usr/bin/env") ? 0 : 1],
                          WEXITSTATUS(status) == SPAWN_NOT_FOUND ? "is not installed, and --hosts needs it"
                                                                 : "has failed");
}

/* ---- the list ---- */

/* The host name behind a destination, according to the configuration of ssh. */
static int find_name(const char *destination, const struct hive_strings *ssh, char name[HIVE_ADDRESS_BYTES],
                     struct hive_error *error)
{
    struct words command = {0};
    struct hive_buffer output = {0};
    add_ssh(&command, ssh);
    words_copy(&command, "-T", "-G", destination); /* -T: or it complains that there is no terminal */
    int result = run(command.items, &output, error);
    words_free(command.items);
    hive_buffer_append(&output, "", 1);
    const char *line = strstr(output.data, "hostname ");
    if (!result && (!line || sscanf(line, "hostname %263s", name) != 1))
        result = hive_error_set(error, -EINVAL, "ssh knows no host '%s'", destination);
    hive_buffer_finish(&output);
    return result;
}

static int add_host(struct host_list *list, const char *destination, const char *name,
                    const struct hive_strings *ssh, struct hive_error *error)
{
    struct hive_address address = {.port = 1};
    struct sockaddr_storage found;
    socklen_t bytes;
    struct host host = {0};
    int result = *name ? 0 : find_name(destination, ssh, address.host, error);
    if (*name)
        snprintf(address.host, sizeof address.host, "%s", name);
    if (!result)
        result = hive_address_resolve(&address, &found, &bytes, error);
    if (!result &&
        getnameinfo((struct sockaddr *)&found, bytes, host.ip, sizeof host.ip, NULL, 0, NI_NUMERICHOST))
        result = hive_error_set(error, -EINVAL, "%s has no address", address.host);
    if (result)
        return result;
    host.destination = hive_strdup(destination);
    list->items = hive_realloc(list->items, list->count + 1, sizeof *list->items);
    list->items[list->count++] = host;
    return 0;
}

int host_list_read(const struct hive_strings *texts, const struct hive_strings *ssh, struct host_list *list,
                   struct hive_error *error)
{
    struct host_names names = {0};
    *list = (struct host_list){0};
    int result = host_names_read(&names, texts, error);
    for (size_t i = 0; i < names.destinations.count && !result; i++) {
        result = add_host(list, names.destinations.items[i], names.addresses.items[i], ssh, error);
        if (result)
            hive_error_prefix(error, result, "%s", names.sources.items[i]);
    }
    host_names_finish(&names);
    if (result)
        host_list_finish(list);
    return result;
}

void host_list_finish(struct host_list *list)
{
    for (size_t i = 0; i < list->count; i++)
        free(list->items[i].destination);
    free(list->items);
    *list = (struct host_list){0};
}

/* ---- the programs ---- */

#define BLOCK_BYTES 65536 /* 128 of tar's blocks of 512 bytes */

struct connection {
    char *destination;
    /* The address on which its nodes listen. */
    char ip[HIVE_ADDRESS_BYTES];
    /* The control socket, through which other ssh processes share the connection. */
    char *socket;
    char *log_path;
    /* On the host, below its state directory. */
    char *directory;
    /* pid 0: not running. */
    struct hive_process ssh;
    /* The keeper's file. Its name is different at each start, so that agents cannot confuse an old keeper
     * with theirs. */
    char keeper[32];
    /* A descriptor: the standard input of the feeder. -1: closed. */
    int input;
    int64_t log_offset;
    /* The programs were sent at least once. */
    bool has_files;
};

struct hosts {
    const struct hive_cluster_file *cluster_file;
    const struct hive_strings *ssh;
    struct report *report;
    struct connection *items;
    size_t count;
    /* An archive of the programs, whose size is a multiple of BLOCK_BYTES, and the directory in which the
     * host unpacks it. */
    char *archive;
    int64_t blocks;
    /* Empty: nothing is encrypted. */
    struct hive_buffer authority, authority_key;
    int directory; /* descriptor; of the cluster */
    bool is_ending;
    int64_t end_ms; /* monotonic */
};

/* The libraries of a packed program (make static); NULL if it is none. The caller frees the path. */
static char *libraries_of(const char *program)
{
    char *lib = hive_format("%.*s/../lib/hive", (int)(strrchr(program, '/') - program), program);
    if (file_exists_in(lib, "hive.program"))
        return lib;
    free(lib);
    return NULL;
}

static int add_link(const char *directory, const char *folder, const char *name, const char *target,
                    struct hive_error *error)
{
    char *parent = hive_format("%s/%s", directory, folder), *link = hive_format("%s/%s", parent, name);
    int result = hive_file_make_directories(parent, 0700, error);
    if (!result && symlink(target, link) < 0)
        result = hive_error_set(error, -errno, "cannot make %s: %s", link, strerror(errno));
    free(link);
    free(parent);
    return result;
}

/* The archive is made from a directory of links to the files. */
static int pack(struct hosts *hosts, const char *hive, const char *backup, struct hive_error *error)
{
    char absolute[PATH_MAX];
    if (!realpath(hive, absolute)) /* a relative link would start at its own directory */
        return hive_error_set(error, -errno, "cannot read %s: %s", hive, strerror(errno));
    char *launcher = spawn_path_beside("launcher"), *lib = libraries_of(absolute);
    char *directory = hive_cluster_file_path(hosts->cluster_file, "programs");
    struct words tar = {0};
    words_copy(&tar, "/usr/bin/env", "tar", "-b128", "-chf", hosts->archive, "-C", directory, ".");
    struct stat archive;
    if (!lib && strchr(launcher, '/'))
        lib = libraries_of(launcher);
    hive_file_remove_tree(directory, NULL);
    int result = add_link(directory, "bin", "hive", absolute, error);
    if (!result)
        result = add_link(directory, "bin", "launcher", launcher, error);
    if (!result && backup)
        result = realpath(backup, absolute)
                     ? add_link(directory, "share", "backup", absolute, error)
                     : hive_error_set(error, -errno, "cannot read %s: %s", backup, strerror(errno));
    if (!result && lib)
        result = add_link(directory, "lib", "hive", lib, error);
    if (!result)
        result = run(tar.items, NULL, error);
    if (!result && stat(hosts->archive, &archive) < 0)
        result = hive_error_set(error, -errno, "cannot read %s: %s", hosts->archive, strerror(errno));
    if (!result)
        hosts->blocks = archive.st_size / BLOCK_BYTES;
    hive_file_remove_tree(directory, NULL);
    words_free(tar.items);
    free(directory);
    free(launcher);
    free(lib);
    return result;
}

/* A node is restarted more often than this. */
#define LIFETIME_S (INT64_C(5) * 365 * 24 * 3600)

/* Other programs find the authority's certificate in the cluster's directory. Its key is not saved, since no
 * other program needs it, and each start makes a new one. */
static int make_authority(struct hosts *hosts, struct hive_error *error)
{
    char *path = hive_cluster_file_path(hosts->cluster_file, HIVE_CLUSTER_AUTHORITY);
    hive_key_create(&hosts->authority_key);
    hive_authority_create(hosts->authority_key.data, &hosts->authority);
    int result = hive_file_write(path, hosts->authority.data, strlen(hosts->authority.data), 0600, error);
    free(path);
    return result ? result : hive_cluster_file_trust(hosts->cluster_file, error);
}

int hosts_open(const struct hive_cluster_file *cluster_file, const char *hive, const char *backup,
               const struct hive_strings *ssh, bool is_insecure, struct report *report, struct hosts **opened,
               struct hive_error *error)
{
    bool has_hosts = false;
    *opened = NULL;
    for (size_t i = 0; i < cluster_file->node_count; i++)
        has_hosts |= cluster_file->nodes[i].host != NULL;
    if (!has_hosts)
        return 0;
    struct hosts *hosts = *opened = hive_calloc(1, sizeof *hosts);
    *hosts = (struct hosts){.cluster_file = cluster_file, .ssh = ssh, .report = report};
    hosts->archive = hive_cluster_file_path(cluster_file, "programs.tar");
    hosts->directory = open(cluster_file->directory, O_PATH | O_CLOEXEC);
    if (hosts->directory < 0)
        return hive_error_set(error, -errno, "cannot open %s: %s", cluster_file->directory, strerror(errno));
    char *authority = hive_cluster_file_path(cluster_file, HIVE_CLUSTER_AUTHORITY);
    unlink(authority); /* of a launcher that was killed */
    free(authority);
    int result = used_hosts_save(cluster_file, error);
    if (!result)
        result = pack(hosts, hive, backup, error);
    return result || is_insecure ? result : make_authority(hosts, error);
}

void hosts_close(struct hosts *hosts)
{
    for (size_t i = 0; hosts && i < hosts->count; i++) {
        struct connection *connection = &hosts->items[i];
        if (connection->input >= 0)
            close(connection->input);
        free(connection->destination);
        free(connection->socket);
        free(connection->log_path);
        free(connection->directory);
    }
    if (hosts) {
        char *authority = hive_cluster_file_path(hosts->cluster_file, HIVE_CLUSTER_AUTHORITY);
        unlink(authority);
        free(authority);
        hive_buffer_finish(&hosts->authority);
        hive_buffer_finish(&hosts->authority_key);
        unlink(hosts->archive);
        free(hosts->archive);
        if (hosts->directory >= 0)
            close(hosts->directory);
        free(hosts->items);
    }
    free(hosts);
}

/* ---- connecting ---- */

#define STATE "d=${XDG_STATE_HOME:-$HOME/.local/state}/hive-hosts/%s; "

/* Defines `enter`, which goes to $d one name at a time, also through the targets of links. It applies the
 * rule of hive_file_check_owner before a program in $d runs, since another user could replace that program.
 * $r is the rest of the path, and $e the next entry. After `set`, $1 is the mode and $3 the owner. */
#define ENTER                                                                                                \
    "enter() { case $d in /*) r=$d/;; *) r=$PWD/$d/;; esac; cd /; "                                          \
    "while [ -n \"$r\" ]; do e=./${r%%%%/*}; r=${r#*/}; n=${PWD%%/}/${e#./}; "                               \
    "[ -d \"$e\" ] || { echo \"launcher: $n is not a directory\" >&2; return 1; }; "                         \
    "s=$(ls -ldn .) || return; set -- $s; "                                                                  \
    "case $1 in ????????w*) o=$3; s=$(ls -ldn \"$e\") || return; set -- $s; "                                \
    "case $3 in 0|\"$o\"|\"$(id -u)\") ;; *) "                                                               \
    "echo \"launcher: $n belongs to another user ($3), who could replace the programs in it: \""             \
    "\"set XDG_STATE_HOME on this host to a directory of your own\" >&2; return 1;; esac;; esac; "           \
    "if [ -L \"$e\" ]; then s=$(readlink \"$e\") || return; r=$s/$r; case $s in /*) cd /;; esac; "           \
    "else cd -P \"$e\" || return; fi; done; }; "

/* Unpacks the programs from standard input, and runs the keeper. If an older keeper is still running,
 * because the connection was lost a moment ago, it must end first. After a crash of the host, its process
 * id may be that of another process, whose command line does not name the file. The older keeper may remove
 * $d, so it is entered again. The outer command works in every login shell. */
#define KEEPER_SCRIPT                                                                                        \
    "exec sh -c '" STATE ENTER "umask 077; "                                                                 \
    "(enter && for k in run/keeper-* keeper-*; do p=$(cat \"$k\") || continue; rm -f \"$k\"; "               \
    "while grep -qs \"${k##*/}\" \"/proc/$p/cmdline\"; do sleep 0.1; done; done) 2>/dev/null; "              \
    "mkdir -p \"$d\" && enter && rm -rf run keeper-* && mkdir run && "                                       \
    "{ dd bs=%d count=%" PRId64 " iflag=fullblock of=run/programs 2>/dev/null && "                           \
    "tar -xf run/programs -C run && rm run/programs || { rm -rf run; exit 1; }; } && "                       \
    "exec run/bin/launcher " REMOTE_KEEPER " %s %s %d %d'"

#define AGENT_SCRIPT "exec sh -c '" STATE ENTER "enter && exec run/bin/launcher " REMOTE_AGENT " %s'"

static bool asks_for_forwarding(const struct hive_strings *ssh)
{
    for (size_t i = 1; i < ssh->count; i++) {
        const char *word = ssh->items[i];
        if ((*word == '-' && word[1] && strchr("LRD", word[1])) || strcasestr(word, "Forward="))
            return true;
    }
    return false;
}

/* The user's options come first, so they take precedence. */
static void add_session(struct words *command, const struct hosts *hosts, const struct connection *connection,
                        bool is_first, char *script)
{
    add_ssh(command, hosts->ssh);
    if (!asks_for_forwarding(hosts->ssh)) /* those in the configuration are for the user's own sessions */
        words_copy(command, "-oClearAllForwardings=yes");
    words_copy(command, "-T", "-oBatchMode=yes", "-oConnectTimeout=10", "-oServerAliveInterval=5",
               "-oServerAliveCountMax=3", "-oControlPersist=no", "-oRemoteCommand=none",
               is_first ? "-oControlMaster=yes" : "-oControlMaster=no", "-S", connection->socket,
               connection->destination);
    words_add(command, script);
}

/* The name of a host as that of a file. The caller owns it. */
static char *safe_name(const char *destination)
{
    char *safe = hive_strdup(destination);
    for (char *at = safe; *at; at++)
        if (!strchr("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-", *at))
            *at = '_';
    return safe;
}

char *hosts_directory(const struct hive_cluster_file *cluster_file, const char *destination)
{
    char *safe = safe_name(destination);
    char *directory = hive_format("%s-%" PRId64 "/%s", cluster_file->name, cluster_file->created_at_ms, safe);
    free(safe);
    return directory;
}

static struct connection *find_connection(struct hosts *hosts, const struct hive_cluster_file_node *node)
{
    const char *destination = node->host;
    struct hive_address address;
    for (size_t i = 0; i < hosts->count; i++)
        if (strcmp(hosts->items[i].destination, destination) == 0)
            return &hosts->items[i];
    char *safe = safe_name(destination);
    hosts->items = hive_realloc(hosts->items, hosts->count + 1, sizeof *hosts->items);
    struct connection *connection = &hosts->items[hosts->count++];
    *connection = (struct connection){.destination = hive_strdup(destination), .input = -1};
    if (!hive_address_parse(node->address, &address, NULL))
        snprintf(connection->ip, sizeof connection->ip, "%s", address.host);
    /* Short, and free of %: ssh expands the path, and appends 17 bytes to it. */
    connection->socket = hive_format("/proc/%d/fd/%d/h%zu", (int)getpid(), hosts->directory, hosts->count);
    connection->log_path = hive_format("%s/logs/host-%s", hosts->cluster_file->directory, safe);
    connection->directory = hosts_directory(hosts->cluster_file, destination);
    free(safe);
    return connection;
}

/* The feeder runs until `*input` is closed. */
static int start_feeder(const struct hosts *hosts, int output, int *input, struct hive_error *error)
{
    int ends[2];
    struct words command = {0};
    struct hive_process feeder;
    if (pipe2(ends, O_CLOEXEC) < 0)
        return hive_error_set(error, -errno, "cannot make a pipe: %s", strerror(errno));
    words_add(&command, spawn_path_beside("launcher"));
    words_copy(&command, REMOTE_FEEDER, hosts->archive);
    words_add(&command, hive_format("%d", BEAT_MS));
    const struct spawn spawn = {.argv = command.items, .log_path = "/dev/null", .streams = {ends[0], output}};
    int result = spawn_start(&spawn, &feeder, error);
    words_free(command.items);
    close(ends[0]);
    *input = ends[1];
    return result;
}

/* The feeder and ssh get no signal if the launcher dies: they have to report that to the keeper. */
static int connect_to_host(struct hosts *hosts, struct connection *connection, struct hive_error *error)
{
    int ends[2];
    struct stat log;
    struct words command = {0};
    if (pipe2(ends, O_CLOEXEC) < 0)
        return hive_error_set(error, -errno, "cannot make a pipe: %s", strerror(errno));
    unlink(connection->socket); /* of an earlier process that was killed */
    snprintf(connection->keeper, sizeof connection->keeper, "run/keeper-%" PRId64, hive_clock_monotonic_us());
    connection->log_offset = stat(connection->log_path, &log) == 0 ? log.st_size : 0;
    add_session(&command, hosts, connection, true,
                hive_format(KEEPER_SCRIPT, connection->directory, BLOCK_BYTES, hosts->blocks,
                            connection->keeper, hosts->cluster_file->keep ? "keep" : "end", SILENCE_MS,
                            DATA_GRACE_MS));
    int result = spawn_start(&(struct spawn){.argv = command.items,
                                             .log_path = connection->log_path,
                                             .streams = {[STDIN_FILENO] = ends[0]}},
                             &connection->ssh, error);
    if (!result)
        result = start_feeder(hosts, ends[1], &connection->input, error);
    words_free(command.items);
    close(ends[0]);
    close(ends[1]);
    return result;
}

static void add_text(struct hive_buffer *order, const char *text)
{
    hive_buffer_append(order, text, strlen(text) + 1);
}

static void add_file(struct hive_buffer *order, const char *path_format, const char *node,
                     const char *content)
{
    char path[HIVE_NAME_BYTES + 32];
    snprintf(path, sizeof path, path_format, node);
    add_text(order, path);
    add_text(order, content);
}

/* Each start of a node gets a new certificate, so none has to be renewed. */
static int add_certificate(const struct hosts *hosts, const struct hive_cluster_file_node *node,
                           struct hive_buffer *order, struct hive_error *error)
{
    struct hive_buffer key = {0}, request = {0}, certificate = {0};
    struct hive_address address;
    int result = hive_address_parse(node->address, &address, error);
    bool is_drone = node->role == HIVE_ROLE_DRONE; /* with more names, it could pass for a queen */
    hive_key_create(&key);
    if (!result)
        result = hive_certificate_request(key.data, &request, error);
    if (!result)
        result = hive_certificate_issue(
            &(struct hive_certificate_order){
                .authority = hosts->authority.data,
                .authority_key = hosts->authority_key.data,
                .request = request.data,
                .hosts = (const char *[]){address.host, is_drone ? NULL : "localhost", "127.0.0.1", NULL},
                .is_drone = is_drone,
                .lifetime_s = LIFETIME_S},
            &certificate, error);
    if (!result) {
        add_file(order, REMOTE_AUTHORITY, "", hosts->authority.data);
        add_file(order, REMOTE_CERTIFICATE, node->name, certificate.data);
        add_file(order, REMOTE_KEY, node->name, key.data);
    }
    hive_buffer_finish(&key);
    hive_buffer_finish(&request);
    hive_buffer_finish(&certificate);
    return result;
}

static int write_order(const struct hosts *hosts, const char *path, const struct hive_cluster_file_node *node,
                       const char *secret, bool must_wipe, char *const *environment, char *const *argv,
                       struct hive_error *error)
{
    struct hive_buffer order = {0};
    add_text(&order, node->name);
    add_text(&order, must_wipe ? "wipe" : "keep");
    add_file(&order, REMOTE_SECRET, node->name, secret);
    int result = hosts->authority.size ? add_certificate(hosts, node, &order, error) : 0;
    for (add_text(&order, ""); *environment; environment++)
        add_text(&order, *environment);
    for (add_text(&order, ""); *argv; argv++)
        add_text(&order, *argv);
    if (!result)
        result = hive_file_write(path, order.data, order.size, 0600, error);
    hive_buffer_finish(&order);
    return result;
}

char **hosts_make_relay(struct hosts *hosts, const struct hive_cluster_file_node *node, const char *secret,
                        bool must_wipe, char *const *environment, char *const *argv, struct hive_error *error)
{
    struct connection *connection = find_connection(hosts, node);
    char *order = hive_format("%s/order", node->data_directory);
    struct words command = {0};
    int result = connection->ssh.pid ? 0 : connect_to_host(hosts, connection, error);
    if (!result)
        result = write_order(hosts, order, node, secret, must_wipe, environment, argv, error);
    if (!result) {
        words_add(&command, spawn_path_beside("launcher"));
        words_copy(&command, REMOTE_RELAY);
        words_add(&command, hive_format("%d", (int)connection->ssh.pid));
        words_add(&command, hive_format("%" PRIu64, connection->ssh.started_at));
        words_copy(&command, connection->log_path, connection->keeper, order);
        add_session(&command, hosts, connection, false,
                    hive_format(AGENT_SCRIPT, connection->directory, connection->keeper));
    }
    free(order);
    return command.items;
}

/* ---- while they are connected ---- */

struct host_list hosts_connected(const struct hosts *hosts)
{
    struct host_list list = {0};
    for (size_t i = 0; hosts && i < hosts->count; i++) {
        if (!hosts->items[i].ssh.pid)
            continue;
        list.items = hive_realloc(list.items, list.count + 1, sizeof *list.items);
        struct host *host = &list.items[list.count++];
        host->destination = hive_strdup(hosts->items[i].destination);
        memcpy(host->ip, hosts->items[i].ip, sizeof host->ip);
    }
    return list;
}

/* The keeper prints the name of its file once the programs are unpacked. */
static bool has_keeper_run(const struct connection *connection)
{
    struct hive_buffer log = {0};
    bool has_run = hive_file_read(connection->log_path, OUTPUT_BYTES, &log, NULL) ||
                   (log.size && strstr(log.data, connection->keeper));
    hive_buffer_finish(&log);
    return has_run;
}

bool hosts_is_connected(const struct hosts *hosts, const char *destination)
{
    for (size_t i = 0; hosts && i < hosts->count; i++)
        if (strcmp(hosts->items[i].destination, destination) == 0)
            return hosts->items[i].ssh.pid && has_keeper_run(&hosts->items[i]);
    return false;
}

void hosts_take_status(struct hosts *hosts, pid_t pid, int status)
{
    for (size_t i = 0; hosts && i < hosts->count && (WIFEXITED(status) || WIFSIGNALED(status)); i++) {
        struct connection *connection = &hosts->items[i];
        if (pid != connection->ssh.pid)
            continue;
        connection->ssh = (struct hive_process){0};
        connection->has_files |= has_keeper_run(connection);
        if (connection->input >= 0)
            close(connection->input);
        connection->input = -1;
        if (hosts->is_ending && status == 0)
            continue;
        report_event(hosts->report, REPORT_BAD, connection->destination, "%s; the end of %s:",
                     hosts->is_ending ? "files may remain on this host"
                                      : "the connection is lost, and so are its nodes",
                     connection->log_path);
        log_tail_report(connection->log_path, connection->log_offset, hosts->report);
    }
}

/* Keepers wait for their agents, which have ended already. */
#define END_MS 10000

bool hosts_end(struct hosts *hosts, int64_t now_ms, int64_t *due_ms)
{
    bool has_ended = true, is_first = hosts && !hosts->is_ending;
    if (is_first)
        hosts->end_ms = now_ms + END_MS;
    for (size_t i = 0; hosts && i < hosts->count; i++) {
        struct connection *connection = &hosts->items[i];
        hosts->is_ending = true;
        if (is_first && !connection->ssh.pid && connection->has_files)
            report_event(hosts->report, REPORT_BAD, connection->destination,
                         "the connection was lost, so files may remain on this host");
        if (connection->input >= 0)
            close(connection->input);
        connection->input = -1;
        if (connection->ssh.pid && now_ms >= hosts->end_ms)
            hive_process_signal(connection->ssh, SIGKILL);
        has_ended &= !connection->ssh.pid;
    }
    if (!has_ended && hosts->end_ms < *due_ms)
        *due_ms = hosts->end_ms;
    return has_ended;
}
