/* Forms a new group from the data directory of one member. Its log may end with entries that were not on a
 * majority. They are kept, because it cannot be determined which of them were acknowledged.
 *
 * Members of the old group must never mix with the new one: two of them that return could still elect a
 * leader, which would overwrite this log. So the new group is created as from a backup (store/restore.c):
 * this queen gets another id, to which old members send nothing, and indexes start where the old group never
 * was. The new directory is created beside the old one, and replaces it in one step. */
#include "queen/force_new_cluster.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "client/survey.h"
#include "hive/api.h"
#include "hive/file.h"
#include "hive/log.h"
#include "hive/memory.h"
#include "hive/random.h"
#include "queen/recover.h"
#include "raft/configuration.h"
#include "replica/replica.h"
#include "state/state_machine.h"
#include "store/directory.h"

/* File that marks a directory created here. Its content is for people. */
#define MARK_NAME "new-cluster"
/* The directory with the node's certificates, and the limit for one file there. */
#define CERTIFICATES      "tls"
#define CERTIFICATE_BYTES ((size_t)1024 * 1024)
/* Timeout for the answers of the other members. */
#define ANSWER_MS  1500
#define PIECE_SIZE ((size_t)256 * 1024)

/* ---- reading a directory ---- */

static int apply(struct queen_data *data, const struct raft_entry *entry, struct hive_error *error)
{
    struct fsm_result result = {0};
    replica_hash_entry(data->fsm, entry);
    if (entry->type == RAFT_ENTRY_COMMAND)
        fsm_apply(data->fsm, entry->index, entry->data, entry->bytes, &result);
    bool is_readable = result.status != FSM_INVALID;
    if (entry->type == RAFT_ENTRY_CONFIGURATION)
        is_readable =
            raft_configuration_decode(entry->data, entry->bytes, entry->index, &data->end.configuration);
    if (entry->type == RAFT_ENTRY_CONFIGURATION && is_readable) {
        is_readable = data->end.configuration.format <= FSM_FORMAT;
        fsm_set_format(data->fsm, data->end.configuration.format);
    }
    if (!is_readable)
        return hive_error_set(error, -ENOTSUP,
                              "entry %" PRIu64
                              " of the log cannot be read: a newer version of hive may have written it",
                              entry->index);
    data->end.index = entry->index;
    data->end.term = entry->term;
    return 0;
}

/* Otherwise store_open would make a new log there. */
static int check_has_data(const char *directory, struct hive_error *error)
{
    struct directory_listing listing;
    size_t count = 0;
    int result = directory_read(&disk_system, directory, &listing, error);
    if (result)
        return result;
    static const enum directory_kind kinds[] = {DIRECTORY_LOG_END, DIRECTORY_SEGMENT, DIRECTORY_SNAPSHOT};
    for (size_t i = 0; i < sizeof kinds / sizeof *kinds && !count; i++)
        directory_find(&listing, kinds[i], &count);
    directory_finish(&listing);
    return count ? 0 : hive_error_set(error, -ENOENT, "%s has no data of a queen", directory);
}

int queen_data_load(const char *directory, bool is_rescue, struct queen_data *data, struct hive_error *error)
{
    struct store_config config = {.directory = directory, .is_rescue = is_rescue};
    struct store_recovery found;
    struct store *store;
    *data = (struct queen_data){0};
    int result = check_has_data(directory, error);
    if (!result)
        result = store_open(&config, &store, &found, error);
    if (result == -EROFS) /* as after errors of the disk */
        return hive_error_set(
            error, result, "%s is on a read-only disk: copy it to another disk, and use the copy", directory);
    if (result)
        return result;
    data->id = found.id;
    data->is_end_unknown = found.is_end_unknown;
    if (found.bootstrap)
        data->end.configuration = *found.bootstrap;
    if (found.snapshot) {
        data->end = *found.snapshot;
        result = queen_load_machine(store, &data->fsm, error);
        if (!result)
            fsm_begin_at(data->fsm, found.snapshot->index, found.snapshot->configuration.format);
    } else {
        data->fsm = fsm_create();
    }
    for (size_t i = 0; i < found.entry_count && !result; i++)
        if (found.entries[i].index > data->end.index)
            result = apply(data, &found.entries[i], error);
    if (!result && data->end.index == 0)
        result = hive_error_set(error, -ENOENT, "the log of %s has no entries", directory);
    store_recovery_finish(&found);
    store_close(store);
    if (result)
        queen_data_finish(data);
    return result;
}

void queen_data_finish(struct queen_data *data)
{
    fsm_destroy(data->fsm);
    *data = (struct queen_data){0};
}

/* ---- saving it as a backup ---- */

static int write_snapshot(const struct queen_data *data, struct store *store, struct hive_error *error)
{
    struct store_snapshot_writer *writer;
    struct hive_buffer piece = {0};
    int result = store_snapshot_begin(store, &data->end, &writer, error);
    if (result)
        return result;
    fsm_dump_begin(data->fsm);
    for (bool has_more = true; has_more && !result;) {
        hive_buffer_clear(&piece);
        has_more = fsm_dump_next(data->fsm, &piece, PIECE_SIZE);
        result = store_snapshot_append(writer, piece.data, piece.size, error);
    }
    hive_buffer_finish(&piece);
    if (!result)
        return store_snapshot_commit(writer, error);
    fsm_dump_abort(data->fsm);
    store_snapshot_abort(writer);
    return result;
}

int queen_data_save(const struct queen_data *data, const char *path, struct hive_error *error)
{
    /* The store writes snapshots only into its own directory. */
    char *directory = hive_format("%s.%" PRIu64 ".part", path, hive_random_below(UINT32_MAX));
    char *file = hive_format("%s/" DIRECTORY_SNAPSHOT_NAME, directory, (uint64_t)data->end.index,
                             (uint64_t)data->end.term);
    struct store_config config = {.directory = directory};
    struct store_recovery found;
    struct store *store = NULL;
    bool is_new = access(directory, F_OK) < 0;
    int result = store_open(&config, &store, &found, error);
    if (!result) {
        store_recovery_finish(&found);
        result = write_snapshot(data, store, error);
        store_close(store);
    }
    int code = result ? 0 : hive_file_rename_new(file, path);
    if (code)
        result = hive_error_set(error, code, "cannot write %s: %s", path, strerror(-code));
    if (!result)
        result = hive_file_sync_parent(path, error);
    if (is_new)
        hive_file_remove_tree(directory, NULL);
    free(file);
    free(directory);
    return result;
}

/* ---- checking that the majority is lost ---- */

static int check_others(const struct queen_data *data, struct hive_error *error)
{
    const struct raft_configuration *members = &data->end.configuration;
    struct survey survey = {.timeout_ms = ANSWER_MS};
    const struct raft_member *others[HIVE_QUEENS];
    size_t voters = 0, count = 0, answers = 0;
    struct hive_buffer names = {0};
    for (size_t i = 0; i < members->count; i++) {
        const struct raft_member *member = &members->members[i];
        voters += member->kind == RAFT_MEMBER_VOTER;
        if (member->kind != RAFT_MEMBER_VOTER || member->id == data->id)
            continue;
        others[count++] = member;
        survey_add(&survey, member->address);
    }
    survey_wait(&survey);
    for (size_t i = 0; i < count; i++) {
        const struct survey_node *queen = survey_find(&survey, others[i]->address);
        /* A queen with an emptied directory has another id, and does not count. */
        if (queen->is_answered && strtoull(queen->health.id, NULL, 10) == others[i]->id)
            hive_buffer_format(&names, "%s%s", answers++ ? ", " : "", queen->address);
    }
    survey_finish(&survey);
    int result = 0;
    bool is_voter = count < voters; /* all other voters were polled */
    if (answers > 0 && answers + is_voter >= voters / 2 + 1)
        result = hive_error_set(error, -EBUSY,
                                "the majority is not lost: %.200s of the group's %zu voters %s, and %s"
                                "that makes %zu: start %s without --force-new-cluster (or add --force)",
                                names.data, voters, answers > 1 ? "answer" : "answers",
                                is_voter ? "with this queen " : "", answers + is_voter,
                                is_voter ? "it" : "this queen");
    hive_buffer_finish(&names);
    return result;
}

/* ---- replacing the old directory ---- */

static int cannot_rename(const char *directory, int code, struct hive_error *error)
{
    return hive_error_set(error, code, "cannot rename %s: %s%s", directory, strerror(-code),
                          code == -EBUSY || code == -EACCES
                              ? ": save its log as a backup, and restore that elsewhere, as step 4 of "
                                "docs/majority-lost.md shows"
                              : "");
}

/* Renames `directory` to `old`, and `made` to `directory`. Removes `made` only if the first rename fails:
 * after an exchange, it has the old data. */
static int exchange(const char *made, const char *directory, const char *old, struct hive_error *error)
{
    int result = renameat2(AT_FDCWD, made, AT_FDCWD, directory, RENAME_EXCHANGE) ? -errno : 0;
    bool can_exchange = result != -EINVAL && result != -ENOSYS; /* it depends on the file system */
    if (!can_exchange)
        result = rename(directory, old) ? -errno : 0;
    if (result)
        hive_file_remove_tree(made, NULL);
    else
        result = rename(made, can_exchange ? old : directory) ? -errno : 0;
    return result ? cannot_rename(directory, result, error) : hive_file_sync_parent(directory, error);
}

/* Root may do this for a service with a user of its own: `path` gets the owner of `old`. */
static int give(const char *path, const char *old, struct hive_error *error)
{
    struct stat owner;
    if (geteuid() != 0 || (stat(old, &owner) == 0 && lchown(path, owner.st_uid, owner.st_gid) == 0))
        return 0;
    return hive_error_set(error, -errno, "cannot change the owner of %s: %s", path, strerror(errno));
}

static int make_directory(const char *path, const char *old, struct hive_error *error)
{
    if (mkdir(path, 0700) < 0)
        return hive_error_set(error, -errno, "cannot create %s: %s", path, strerror(errno));
    return give(path, old, error);
}

static int write_mark(const char *directory, const struct queen_data *data, const char *old,
                      struct hive_error *error)
{
    char *path = hive_format("%s/" MARK_NAME, directory);
    char *text = hive_format("Made by --force-new-cluster from queen %" PRIu64 " (term %" PRIu64
                             ", entry %" PRIu64 "), whose directory is now %s\n",
                             data->id, data->end.term, data->end.index, old);
    int result = hive_file_write(path, text, strlen(text), 0600, error);
    if (!result)
        result = give(path, directory, error);
    free(text);
    free(path);
    return result;
}

/* Copies the certificates (node/identity.c), so that other machines can still connect to this queen and join
 * again. The old directory keeps its own copy. */
static int copy_certificates(const char *from, const char *to, struct hive_error *error)
{
    char *source = hive_format("%s/" CERTIFICATES, from), *target = hive_format("%s/" CERTIFICATES, to);
    DIR *files = opendir(source);
    const struct dirent *file;
    int result = files ? make_directory(target, source, error)
                 : errno == ENOENT
                     ? 0
                     : hive_error_set(error, -errno, "cannot read %s: %s", source, strerror(errno));
    while (files && !result && (file = readdir(files))) {
        struct hive_buffer content = {0};
        if (*file->d_name == '.')
            continue;
        char *old = hive_format("%s/%s", source, file->d_name),
             *new = hive_format("%s/%s", target, file->d_name);
        result = hive_file_read(old, CERTIFICATE_BYTES, &content, error);
        if (!result)
            result = hive_file_write(new, content.data, content.size, 0600, error);
        if (!result)
            result = give(new, old, error);
        hive_buffer_finish(&content);
        free(old);
        free(new);
    }
    if (files)
        closedir(files);
    free(source);
    free(target);
    return result;
}

static bool has_mark(const char *directory)
{
    return file_exists_in(directory, MARK_NAME);
}

static int replace(const struct queen_new_cluster *config, const struct queen_data *data,
                   struct hive_error *error)
{
    char *made = hive_format("%s.new", config->directory), *old = hive_format("%s.old", config->directory);
    char *work = hive_format("%s.hive-work.tmp", made), *backup = hive_format("%s/backup", work);
    int result = 0;
    const char *in_the_way = access(made, F_OK) == 0 ? made : access(old, F_OK) == 0 ? old : NULL;
    if (in_the_way == made && !has_mark(config->directory))
        result = hive_error_set(
            error, -EEXIST,
            "%s already exists. If an earlier --force-new-cluster was interrupted, this is its "
            "unfinished copy, and %s is unchanged: move the copy away",
            made, config->directory);
    else if (in_the_way)
        result = hive_error_set(
            error, -EEXIST, "%s already exists: save what you need from it, then move it away", in_the_way);
    char *parent = hive_format("%s/..", config->directory);
    if (!result && access(parent, W_OK) < 0)
        result = cannot_rename(config->directory, -errno, error);
    free(parent);
    hive_file_remove_tree(work, NULL); /* of an attempt that was killed */
    if (!result)
        result = hive_file_make_directories(work, 0700, error);
    if (!result)
        result = queen_data_save(data, backup, error);
    if (!result) {
        result = make_directory(made, config->directory, error);
        if (!result)
            result = store_restore(made, backup, config->address, FSM_FORMAT, error);
        hive_file_remove_tree(work, NULL);
        if (!result)
            result = write_mark(made, data, old, error);
        if (!result)
            result = copy_certificates(config->directory, made, error);
        if (result)
            hive_file_remove_tree(made, NULL);
        else
            result = exchange(made, config->directory, old, error);
    }
    if (!result)
        hive_log_warning("continuing alone in a new group", LOG_N("entries", data->end.index),
                         LOG_N("term", data->end.term), LOG_S("old_directory", old),
                         LOG_S("advice",
                               "data that only the lost queens had is gone; the others can rejoin with empty "
                               "directories and --join"));
    if (result)
        hive_file_remove_tree(work, NULL);
    free(backup);
    free(work);
    free(old);
    free(made);
    return result;
}

/* After a crash between the two steps of exchange(), the old data still has the name of the new. */
static void finish_exchange(const char *directory)
{
    char *made = hive_format("%s.new", directory), *old = hive_format("%s.old", directory);
    if (access(old, F_OK) < 0 && !has_mark(made))
        rename(made, old);
    free(old);
    free(made);
}

static int continue_alone(const struct queen_new_cluster *config, struct hive_error *error)
{
    struct queen_data data;
    int result = queen_data_load(config->directory, false, &data, error);
    if (result)
        return result;
    const struct raft_configuration *members = &data.end.configuration;
    bool is_alone = members->count == 1 && members->members[0].id == data.id;
    struct raft_position lost;
    bool can_lead = queen_read_lost_entry(config->directory, &lost, NULL) == 0 && !lost.index;
    if (is_alone && can_lead && strcmp(members->members[0].address, config->address) == 0) {
        hive_log_info("this queen is already alone in its group: --force-new-cluster changes nothing");
        if (!has_mark(config->directory)) /* the option may stay while others join */
            result = write_mark(config->directory, &data, config->directory, error);
        else
            finish_exchange(config->directory);
    } else if (!is_alone && !config->force && has_mark(config->directory)) {
        /* If the option was left in a unit file, it must not split the group at every restart. */
        hive_log_warning(
            "--force-new-cluster was used before, and others have joined since: staying in their group",
            LOG_S("advice", "if the majority is lost again, add --force for one start"));
    } else {
        if (!is_alone && !config->force) /* if alone, it has a new address, or is an old copy */
            result = check_others(&data, error);
        if (!result)
            result = replace(config, &data, error);
    }
    queen_data_finish(&data);
    return result;
}

int queen_force_new_cluster(const struct queen_new_cluster *config, struct hive_error *error)
{
    /* The directory is renamed: not a link to it, and without a slash at its end. */
    char *directory = realpath(config->directory, NULL);
    if (!directory)
        return hive_error_set(error, -errno, "cannot read %s: %s", config->directory, strerror(errno));
    struct queen_new_cluster real = *config;
    real.directory = directory;
    int result = continue_alone(&real, error);
    free(directory);
    return result;
}
