/* hive snapshot: backups. A file gets its name only once it is complete, synced and checked, so that an error
 * never damages an older backup. */
#include "cli/cluster/snapshot.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <inttypes.h>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include "backup/backup_folder.h"
#include "base/file.h"
#include "base/json.h"
#include "cli/cluster/backup_sums.h"
#include "cli/progress.h"
#include "cli/seek.h"
#include "cli/tasks/save_target.h"
#include "hive/api.h"
#include "hive/clock.h"
#include "hive/file.h"
#include "hive/http_client.h"
#include "hive/json.h"
#include "hive/memory.h"
#include "hive/random.h"
#include "queen/force_new_cluster.h"
#include "queen/recover.h"
#include "store/directory.h"
#include "store/disk.h"
#include "store/store.h"

/* A queen writes its whole state before it sends the first byte. It gets SILENCE_MS for that, unless it
 * answers no other request for FROZEN_MS. After that byte, --timeout applies. */
#define FROZEN_MS      4000
#define SILENCE_MS     (10 * 60 * 1000)
#define PAUSE_MS       250
#define HEALTH_MS      1000 /* between two checks that it is not frozen */
#define SLOW_HEALTH_MS 3000 /* for the answer of a queen that has just answered, over any link */
/* The file is synced after this many bytes. One sync at the end would block a queen whose log is on the same
 * disk. */
#define PACE_BYTES (1024 * 1024)

struct snapshot {
    struct cli cli;
    bool force, stale, is_silent;
    uint64_t group; /* of the queen that has sent it */
    struct cli_seek seek;
    const char *data_directory; /* of a stopped queen; NULL: the cluster */
    uint64_t log_last;     /* with `stale`: the last entry in the log of the queen that sends the backup */
    uint64_t log_applied;  /* the last one that it has applied */
    bool has_leader;       /* with `stale`: that queen knows a leader */
    const char *path;      /* NULL: standard output */
    char *target;          /* owned: the file that `path` refers to, which may be a link */
    struct stat old;       /* of the file to replace; zeros if there is none */
    char *temporary;       /* owned: the name until the file is complete; NULL for standard output */
    int file;              /* open for writing */
    struct pollfd signals; /* readable after SIGINT or SIGTERM */
    uint64_t bytes;        /* received */
    int64_t received_ms;   /* monotonic time of the last ones */
    uint64_t synced;       /* bytes of them that are synced */
    bool is_ended, is_complete, is_refused;
    /* The leader could not write a snapshot, so any queen may send its own that has applied this entry; 0:
     * not so. */
    uint64_t needed;
    size_t unable;    /* answers of queens that cannot write one */
    int error_number; /* errno of a failed write, or 0 */
};

const struct hive_option cli_snapshot_options[] = {
    {"force", 0, HIVE_OPTION_FLAG, CLI_AT(snapshot, force), .help = "Replace FILE if it exists"},
    {"stale", 0, HIVE_OPTION_FLAG, CLI_AT(snapshot, stale),
     .help = "Accept the state of any queen, even without a leader; it may be out of date"},
    {"data-dir", 0, HIVE_OPTION_STRING, CLI_AT(snapshot, data_directory), .argument = "DIR",
     .help = "Save the contents of a stopped queen's data directory, including its whole log",
     .completion = "directory"},
    CLI_OPTIONS,
};

/* ---- the contents of a backup ---- */

/* The number of log entries after the backup. Only a stale backup can lack any. */
static uint64_t missing_entries(const struct snapshot *snapshot, raft_index index)
{
    return snapshot->log_last > index ? snapshot->log_last - index : 0;
}

/* Warns if acknowledged writes may be missing: without a leader, a queen has not applied all of its log. */
static enum hive_exit check_complete(const struct snapshot *snapshot, raft_index index)
{
    uint64_t missing = missing_entries(snapshot, index);
    if (missing == 0)
        return HIVE_EXIT_OK;
    if (snapshot->has_leader) {
        fprintf(stderr, "hive: the log continues for %" PRIu64 " entries after this backup\n", missing);
        return HIVE_EXIT_OK;
    }
    return cli_fail(HIVE_EXIT_INCOMPLETE,
                    "this backup is incomplete: it ends with entry %" PRIu64
                    ", but the log of the queen has %" PRIu64
                    " more, which no leader has confirmed; acknowledged writes may be among them. To save "
                    "them all, stop the queen and use --data-dir (see docs/majority-lost.md)",
                    index, missing);
}

static enum hive_exit print_file(const struct snapshot *snapshot, const char *path, const char *done,
                                 const struct raft_snapshot *content)
{
    const struct raft_configuration *configuration = &content->configuration;
    struct stat status = {0};
    stat(path, &status);
    if (!snapshot->cli.json) {
        printf("%s %s: index %" PRIu64 ", term %" PRIu64 ", %zu member%s", done, path, content->index,
               content->term, configuration->count, configuration->count == 1 ? "" : "s");
        if (S_ISDIR(status.st_mode))
            putchar('\n');
        else
            printf(", %lld bytes\n", (long long)status.st_size);
        return HIVE_EXIT_OK;
    }
    cJSON *json = cJSON_CreateObject(), *members = NULL;
    char id[24];
    cJSON_AddStringToObject(json, "file", path);
    cJSON_AddNumberToObject(json, "index", (double)content->index);
    cJSON_AddNumberToObject(json, "term", (double)content->term);
    cJSON_AddNumberToObject(json, "bytes", (double)status.st_size);
    if (snapshot->stale)
        cJSON_AddNumberToObject(json, "missing_entries", (double)missing_entries(snapshot, content->index));
    members = cJSON_AddArrayToObject(json, "members");
    for (size_t i = 0; i < configuration->count; i++) {
        const struct raft_member *member = &configuration->members[i];
        cJSON *object = cJSON_CreateObject();
        snprintf(id, sizeof id, "%" PRIu64, member->id);
        cJSON_AddStringToObject(object, "id", id);
        cJSON_AddStringToObject(object, "address", member->address);
        cJSON_AddStringToObject(object, "kind", raft_member_kind_names[member->kind]);
        cJSON_AddItemToArray(members, object);
    }
    cli_print_json(json);
    return HIVE_EXIT_OK;
}

static enum hive_exit verify_directory(const struct snapshot *snapshot, const char *path)
{
    struct queen_data data;
    struct hive_error error = {{0}};
    if (queen_data_load(path, false, &data, &error))
        return cli_fail(HIVE_EXIT_FAILED, "%s%s", error.message,
                        file_exists_in(path, DIRECTORY_IDENTITY_NAME)
                            ? ""
                            : "; it has no backup of 'hive backup' either");
    enum hive_exit exit_status = print_file(snapshot, path, "good:", &data.end);
    queen_data_finish(&data);
    return exit_status;
}

/* Returns true if the directory is a backup of `hive backup`, or a folder of such backups, and is not the
 * data directory of a queen. */
static bool is_backup_folder(const char *path)
{
    struct hive_strings names = {0};
    bool has_backups = backup_folder_list(path, &names) != 0;
    hive_strings_finish(&names);
    return !file_exists_in(path, DIRECTORY_IDENTITY_NAME) &&
           (has_backups || file_exists_in(path, BACKUP_CONTENTS) || file_exists_in(path, BACKUP_SUMS));
}

/* Names the data that a backup has left out. Returns true if a restored service would lack some of it. That
 * is not so for an original, because its service has continued with the heir's copy. */
static bool report_left_out(const cJSON *contents)
{
    bool lacks_data = false;
    const cJSON *entry, *left_out = hive_json_find(contents, "left_out");
    cJSON_ArrayForEach(entry, left_out) {
        const char *name = json_text(entry, "name");
        const char *last = json_text(entry, "last_backup");
        if (*last)
            cli_notice("%s was left out; it was last saved in %s, which was not checked", name, last);
        else
            cli_notice("%s was left out, and no earlier backup in its folder had it", name);
        lacks_data |= !*json_text(entry, "copied_for");
    }
    return lacks_data;
}

/* Checks all files of the backup in `directory`, and loads its snapshot into `content`. */
static enum hive_exit check_backup(const char *directory, struct raft_snapshot *content)
{
    struct hive_error error = {{0}};
    cJSON *contents = backup_folder_read(directory, &error);
    if (!contents)
        return cli_fail(HIVE_EXIT_FAILED, "cannot use %s/" BACKUP_CONTENTS ": %s", directory, error.message);
    bool lacks_data = report_left_out(contents);
    enum hive_exit status = backup_sums_check(directory, contents);
    char *path = hive_format("%s/" BACKUP_SNAPSHOT, directory);
    if (status != HIVE_EXIT_FAILED && queen_verify_backup(path, content, &error))
        status = cli_fail(HIVE_EXIT_FAILED, "%s", error.message);
    if (status == HIVE_EXIT_INCOMPLETE)
        cli_fail(status,
                 "%s has a good snapshot, and all its files with their sizes. It has no " BACKUP_SUMS
                 ", like backups from before 1.6.0, so only a restore can check the contents of those files",
                 directory);
    if (!status && lacks_data)
        status = cli_fail(HIVE_EXIT_INCOMPLETE,
                          "the files of %s are intact, but it cannot restore the data that was left out",
                          directory);
    free(path);
    cJSON_Delete(contents);
    return status;
}

/* Verifies the backup that a restore from `path` would take. */
static enum hive_exit verify_backup(const struct snapshot *snapshot, const char *path)
{
    struct hive_error error = {{0}};
    char *directory = backup_folder_find(path, &error);
    if (!directory)
        return cli_fail(HIVE_EXIT_FAILED, "%s", error.message);
    struct raft_snapshot *content = hive_calloc(1, sizeof *content);
    enum hive_exit status = check_backup(directory, content);
    if (!status)
        status = print_file(snapshot, directory, "good:", content);
    char *other = backup_folder_describe_other_choice(path);
    if (other)
        cli_notice("warning: %s", other);
    free(other);
    free(content);
    free(directory);
    return status;
}

static enum hive_exit verify(const struct snapshot *snapshot, const char *path)
{
    struct stat status;
    bool exists = stat(path, &status) == 0;
    if (exists && S_ISDIR(status.st_mode))
        return is_backup_folder(path) ? verify_backup(snapshot, path) : verify_directory(snapshot, path);
    if (exists ? S_ISFIFO(status.st_mode) : strcmp(path, "-") == 0)
        return cli_fail(HIVE_EXIT_USAGE, "a pipe cannot be verified: write the backup to a file first");
    struct raft_snapshot *content = hive_calloc(1, sizeof *content);
    struct hive_error error = {{0}};
    enum hive_exit exit_status;
    int result = exists ? hive_file_check_owner(path, &error) : 0; /* as --restore does */
    if (!result)
        result = queen_verify_backup(path, content, &error);
    if (result && exists && fnmatch("*.tar", path, 0) == 0)
        exit_status = cli_fail(HIVE_EXIT_FAILED,
                               "%s. If it is the data of a service in a backup, verify its folder instead",
                               error.message);
    else if (result)
        exit_status = cli_fail(HIVE_EXIT_FAILED, "%s", error.message);
    else
        exit_status = print_file(snapshot, path, "good:", content);
    free(content);
    return exit_status;
}

/* ---- receiving ---- */

static bool write_chunk(const void *data, size_t bytes, void *context)
{
    struct snapshot *snapshot = context;
    save_target_watch(snapshot->path, NULL, 0); /* the reader of a pipe may take its time */
    if (!snapshot->error_number)
        snapshot->error_number = -hive_file_write_all(snapshot->file, data, bytes);
    snapshot->bytes += bytes;
    if (snapshot->path && !snapshot->error_number && snapshot->bytes - snapshot->synced >= PACE_BYTES) {
        snapshot->error_number = fdatasync(snapshot->file) ? errno : 0;
        snapshot->synced = snapshot->bytes;
    }
    save_target_unwatch();
    cli_progress(&snapshot->cli, "%.1f MiB", (double)snapshot->bytes / (1024 * 1024));
    snapshot->received_ms = hive_clock_monotonic_ms(); /* writing may have taken long */
    return !snapshot->error_number;
}

static void end_download(struct hive_http_response *response, void *context)
{
    struct snapshot *snapshot = context;
    struct hive_problem problem;
    snapshot->is_ended = true;
    snapshot->is_complete = response->status == 200;
    hive_problem_read(response, &problem);
    if (!snapshot->is_complete)
        snprintf(snapshot->seek.reason, sizeof snapshot->seek.reason, "%.400s", problem.detail);
    snapshot->unable += response->status == 500;
    if (cli_seek_is_refused(&snapshot->seek, response->status))
        snapshot->is_refused = true;
}

/* Downloads the snapshot from the queen at `address`. */
static void download(struct snapshot *snapshot, const char *address)
{
    bool is_own = snapshot->stale || snapshot->needed; /* this queen's, not the leader's */
    char *url = hive_format("http://%s/snapshot%s", address, is_own ? "?consistency=stale" : "");
    struct hive_http_request request = {.method = "GET",
                                        .url = url,
                                        .token = snapshot->seek.token,
                                        .idle_timeout_ms = SILENCE_MS,
                                        .piece = write_chunk};
    struct hive_health health;
    cli_get_health(address, SLOW_HEALTH_MS, &health); /* first, since later entries are not missing */
    snapshot->log_last = snapshot->stale ? (uint64_t)health.log_last : 0;
    snapshot->log_applied = (uint64_t)health.log_applied;
    snapshot->has_leader = health.leader[0] != '\0';
    bool has_needed = (uint64_t)health.log_applied >= snapshot->needed;
    bool is_unknown = snapshot->stale && !health.id[0];
    hive_health_finish(&health);
    if (!has_needed || is_unknown) {
        snprintf(snapshot->seek.reason, sizeof snapshot->seek.reason, "%.200s %s", address,
                 is_unknown ? "does not report the end of its log" : "has not caught up");
        free(url);
        return;
    }
    struct hive_http_client *client = hive_http_client_create();
    int64_t alive_ms = hive_clock_monotonic_ms();
    snapshot->is_ended = false;
    hive_http_client_start(client, &request, end_download, snapshot);
    while (!snapshot->is_ended && !snapshot->signals.revents) {
        hive_http_client_wait(client, &snapshot->signals, 1, PAUSE_MS);
        if (!snapshot->is_ended && !snapshot->bytes && hive_clock_monotonic_ms() - alive_ms >= HEALTH_MS) {
            cli_get_health(address, SLOW_HEALTH_MS, &health); /* it may still be writing the snapshot */
            alive_ms = health.id[0] ? hive_clock_monotonic_ms() : alive_ms;
            hive_health_finish(&health);
            hive_http_client_wait(client, NULL, 0, 0);
        }
        int64_t silent_ms = hive_clock_monotonic_ms() - (snapshot->bytes ? snapshot->received_ms : alive_ms);
        if (!snapshot->is_ended && silent_ms >= (snapshot->bytes ? snapshot->cli.timeout_ms : FROZEN_MS)) {
            snprintf(snapshot->seek.reason, sizeof snapshot->seek.reason, "%.200s has stopped sending",
                     address);
            snapshot->is_ended = true;
        }
    }
    hive_http_client_destroy(client);
    free(url);
}

/* Tries one queen after the other until --timeout. What was written to standard output cannot be undone, so
 * there a broken download is final. */
static enum hive_exit receive(struct snapshot *snapshot)
{
    int64_t until_ms = hive_clock_monotonic_ms() + snapshot->cli.timeout_ms;
    enum cli_wanted wanted = snapshot->stale ? CLI_WANTED_ANY : CLI_WANTED_LEADER;
    char address[HIVE_ADDRESS_BYTES];
    for (;;) {
        if (cli_seek_round(&snapshot->seek, wanted, until_ms, address))
            download(snapshot, address);
        if (snapshot->is_complete)
            return HIVE_EXIT_OK;
        if (snapshot->is_ended && wanted == CLI_WANTED_LEADER)
            wanted = CLI_WANTED_LED; /* it may only have claimed to lead; the others can serve this, too */
        if (snapshot->unable && !snapshot->needed) {
            /* It has confirmed before that it is up to date, so this covers everything that was
             * acknowledged until then. */
            struct hive_health health;
            cli_get_health(address, SLOW_HEALTH_MS, &health);
            snapshot->needed = (uint64_t)health.log_commit;
            wanted = CLI_WANTED_ANY;
            hive_health_finish(&health);
        }
        snapshot->is_refused |= snapshot->unable && snapshot->unable >= snapshot->seek.count;
        if (snapshot->signals.revents)
            return cli_fail(HIVE_EXIT_FAILED, "no backup: interrupted");
        bool is_lost = snapshot->bytes && !snapshot->temporary;
        if (snapshot->is_refused || (is_lost && !snapshot->error_number))
            return cli_fail(HIVE_EXIT_FAILED, "no backup: %s", snapshot->seek.reason);
        if (snapshot->error_number)
            return cli_fail(HIVE_EXIT_FAILED, "cannot write %s: %s",
                            snapshot->temporary ? snapshot->temporary : "to standard output",
                            strerror(snapshot->error_number));
        if (hive_clock_monotonic_ms() >= until_ms)
            return cli_fail(HIVE_EXIT_UNAVAILABLE, "no backup within %g s: %s; see 'hive status'",
                            (double)snapshot->cli.timeout_ms / 1000, snapshot->seek.reason);
        if (snapshot->bytes &&
            (disk_shrink(&disk_system, snapshot->file) < 0 || lseek(snapshot->file, 0, SEEK_SET) < 0))
            return cli_fail(HIVE_EXIT_FAILED, "cannot empty %s to start again", snapshot->temporary);
        snapshot->bytes = snapshot->synced = 0;
        poll(&snapshot->signals, 1, PAUSE_MS);
    }
}

/* ---- saving ---- */

/* Opens the file to be replaced. Returns -1 if there is none, or if it is not a regular file. */
static int open_old(const char *path)
{
    struct stat status;
    return lstat(path, &status) == 0 && S_ISREG(status.st_mode)
               ? open(path, O_RDWR | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK)
               : -1;
}

/* Closes a file. If it was unlinked and no other process has it open, it is truncated step by step first:
 * freeing a large file at once blocks the disk. */
static void close_old(int file)
{
    if (file >= 0 && disk_system.is_orphan(&disk_system, file))
        disk_shrink(&disk_system, file);
    if (file >= 0)
        close(file);
}

/* Syncs and checks the complete file, and renames it. */
static enum hive_exit keep(struct snapshot *snapshot)
{
    struct hive_error error = {{0}};
    struct raft_snapshot *content = hive_calloc(1, sizeof *content);
    enum hive_exit exit_status = HIVE_EXIT_OK;
    int old = snapshot->force ? open_old(snapshot->target) : -1;
    bool is_replaced = false;
    if (save_target_is_open(&snapshot->cli, snapshot->file, snapshot->is_silent ? NULL : snapshot->path))
        snapshot->old = (struct stat){0}; /* it has no owner and mode to keep */
    if (snapshot->old.st_mode & S_IRWXO) /* such a mode was not chosen for secrets, which a backup can hold */
        snapshot->old.st_mode &= ~(mode_t)(S_IRWXG | S_IRWXO);
    if (fsync(snapshot->file))
        exit_status = cli_fail(HIVE_EXIT_FAILED, "cannot write %s: %s", snapshot->temporary, strerror(errno));
    else if (store_snapshot_verify(snapshot->temporary, content, &error))
        exit_status = cli_fail(HIVE_EXIT_FAILED, "the backup is damaged: %s", error.message);
    else if ((errno = -hive_file_keep_owner(snapshot->file, &snapshot->old)) != 0)
        exit_status =
            cli_fail(HIVE_EXIT_FAILED, "cannot keep the owner of %s: %s", snapshot->path, strerror(errno));
    else if (snapshot->force ? rename(snapshot->temporary, snapshot->target)
                             : (errno = -hive_file_rename_new(snapshot->temporary, snapshot->target)))
        exit_status =
            cli_fail(HIVE_EXIT_FAILED, "cannot rename the backup to %s: %s", snapshot->path, strerror(errno));
    else if (hive_file_sync_parent(snapshot->target, &error))
        exit_status = cli_fail(HIVE_EXIT_FAILED, "%s", error.message);
    else
        is_replaced = true;
    if (is_replaced && !snapshot->is_silent) {
        bool is_complete = snapshot->has_leader || missing_entries(snapshot, content->index) == 0;
        print_file(snapshot, snapshot->path, is_complete ? "saved" : "saved an incomplete backup:", content);
        fflush(stdout);
        exit_status = check_complete(snapshot, content->index);
    }
    if (is_replaced)
        close_old(old);
    else if (old >= 0)
        close(old);
    free(content);
    return exit_status;
}

static enum hive_exit save_file(struct snapshot *snapshot)
{
    struct stat status;
    struct hive_error error = {{0}};
    bool is_special = stat(snapshot->path, &status) == 0 && !S_ISREG(status.st_mode); /* --force is no help */
    if (!snapshot->force && !is_special && lstat(snapshot->path, &status) == 0)
        return cli_fail(HIVE_EXIT_CONFLICT, "%s exists: choose another name, or replace it with --force",
                        snapshot->path);
    int result = hive_file_target(snapshot->path, &snapshot->target, &snapshot->old, &error);
    if (result)
        return cli_fail(HIVE_EXIT_FAILED, "%s%s", error.message,
                        result == -EINVAL ? ", or - for standard output" : ""); /* such as /dev/stdout */
    snapshot->temporary = hive_format("%s.%" PRIu64 ".part", snapshot->target, hive_random_below(UINT32_MAX));
    snapshot->file = open(snapshot->temporary, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (snapshot->file < 0)
        return cli_fail(HIVE_EXIT_FAILED, "cannot write %s: %s", snapshot->temporary, strerror(errno));
    save_target_unwatch();
    enum hive_exit exit_status = receive(snapshot);
    cli_progress_clear();
    save_target_watch(snapshot->path, NULL,
                      SAVE_TARGET_SYNC_S(snapshot->bytes + (uint64_t)snapshot->old.st_size));
    if (exit_status == HIVE_EXIT_OK)
        exit_status = keep(snapshot);
    if (exit_status != HIVE_EXIT_OK && exit_status != HIVE_EXIT_INCOMPLETE)
        unlink(snapshot->temporary);
    close_old(snapshot->file);
    return exit_status;
}

static int save(struct snapshot *snapshot, const char *path)
{
    int exit_status;
    cli_seek_begin(&snapshot->seek, &snapshot->cli);
    snapshot->signals = (struct pollfd){.fd = -1, .events = POLLIN};
    if (strcmp(path, "-") != 0) {
        snapshot->path = path;
        snapshot->signals.fd = cli_open_signals();
        save_target_watch(path, NULL, 0);
        exit_status = save_file(snapshot);
        save_target_unwatch();
        if (exit_status != HIVE_EXIT_OK)
            exit_status = cli_end_by_signal(snapshot->signals.fd, exit_status);
        close(snapshot->signals.fd);
    } else if (isatty(STDOUT_FILENO)) {
        exit_status = cli_fail(HIVE_EXIT_USAGE,
                               "a backup is binary data: write it to a file or a pipe, not to a terminal");
    } else {
        snapshot->file = STDOUT_FILENO;
        exit_status = receive(snapshot);
        if (exit_status == HIVE_EXIT_OK && !snapshot->has_leader)
            exit_status = check_complete(snapshot, snapshot->log_applied);
    }
    free(snapshot->temporary);
    free(snapshot->target);
    snapshot->group = snapshot->seek.group;
    cli_seek_finish(&snapshot->seek);
    return exit_status;
}

int cli_snapshot_save(const struct cli *cli, const char *path, uint64_t *group)
{
    struct snapshot snapshot = {.cli = *cli, .is_silent = true};
    int exit_status = save(&snapshot, path);
    *group = snapshot.group;
    return exit_status;
}

static enum hive_exit save_directory(const struct snapshot *snapshot, const char *path)
{
    struct queen_data data;
    struct hive_error error = {{0}};
    if (access(path, F_OK) == 0)
        return cli_fail(HIVE_EXIT_CONFLICT, "%s exists: choose another name", path);
    if (queen_data_load(snapshot->data_directory, true, &data, &error))
        return cli_fail(HIVE_EXIT_FAILED, "%s", error.message);
    if (data.is_end_unknown)
        cli_notice("%s has no log-end: if its last writes were lost, that cannot be detected",
                   snapshot->data_directory);
    enum hive_exit exit_status = queen_data_save(&data, path, &error)
                                     ? cli_fail(HIVE_EXIT_FAILED, "%s", error.message)
                                     : print_file(snapshot, path, "saved", &data.end);
    queen_data_finish(&data);
    return exit_status;
}

int cli_snapshot(const struct hive_command *command, int argc, char **argv)
{
    struct snapshot snapshot = {.cli.timeout_ms = CLI_TIMEOUT_MS};
    int exit_status;
    if (!cli_parse(&snapshot.cli, command, argc, argv, &exit_status))
        return exit_status;
    const char *action = snapshot.cli.arguments.items[0], *path = snapshot.cli.arguments.items[1];
    if (snapshot.data_directory && (snapshot.force || snapshot.stale)) {
        exit_status = cli_fail(HIVE_EXIT_USAGE, "--data-dir cannot be combined with --force or --stale");
    } else if (snapshot.data_directory && strcmp(path, "-") == 0) {
        exit_status = cli_fail(HIVE_EXIT_USAGE,
                               "with --data-dir, give the name of a file, not \"-\" (standard output)");
    } else if (strcmp(action, "save") == 0 && snapshot.data_directory) {
        exit_status = save_directory(&snapshot, path);
    } else if (strcmp(action, "save") == 0) {
        if (!cli_find(&snapshot.cli, &exit_status))
            return exit_status;
        exit_status = save(&snapshot, path);
    } else if (strcmp(action, "verify") == 0) {
        exit_status = verify(&snapshot, path);
    } else {
        exit_status = cli_fail(HIVE_EXIT_USAGE, "'hive snapshot' saves or verifies a backup; to start a new "
                                                "cluster from one, use 'hive --queen --restore FILE', and "
                                                "reach it with --connect: see docs/backups.md");
    }
    cli_end(&snapshot.cli);
    return exit_status;
}
