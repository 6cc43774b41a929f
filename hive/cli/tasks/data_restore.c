/* hive data restore. The archive becomes a new directory while the instance runs on, and the previous one
 * stays. So a wrong or damaged file costs nothing. */
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <unistd.h>

#include "backup/backup_folder.h"
#include "base/json.h"
#include "base/parse.h"
#include "cli/tasks/data_hold.h"
#include "cli/tasks/data_jobs.h"
#include "cli/tasks/data_transfers.h"
#include "cli/tasks/drones.h"
#include "cli/tasks/slow_stops.h"
#include "hive/file.h"
#include "hive/memory.h"

#define INPUT_MS 1000

static int upload(int file, const char *path, struct data_link *target, struct hive_error *error)
{
    struct pollfd events[] = {{.fd = file, .events = POLLIN}, {.fd = target->signals, .events = POLLIN}};
    char *part = hive_malloc(TRANSFER_PART_BYTES);
    int result = 0;
    for (ssize_t bytes = 1; bytes > 0 && !result;) {
        poll(events, 2, INPUT_MS);
        result = events[1].revents ? data_pause(target->signals, 0, error) : data_link_keep(target, error);
        if (result || !events[0].revents)
            continue;
        bytes = read(file, part, TRANSFER_PART_BYTES);
        result = bytes < 0 ? hive_error_set(error, -errno, "cannot read %s: %s", path, strerror(errno))
                           : data_link_write(target, part, (size_t)bytes, error);
    }
    free(part);
    return result ? result : data_link_commit(target, error);
}

/* Looks the data up, and sets `site` to the drone that has the data unless the user has chosen a drone. */
static enum hive_exit choose_site(struct data_hold *hold, struct data_site *site)
{
    enum hive_exit status = data_hold_look_up(hold);
    if (*site->drone)
        return status == HIVE_EXIT_NOT_FOUND ? HIVE_EXIT_OK : status;
    if (status == HIVE_EXIT_NOT_FOUND)
        hive_error_set(
            &hold->error, -ENOENT,
            "there is no data %s: see 'hive data', or name a drone after the file to create it there",
            hold->name);
    *site = hold->record.site;
    return status;
}

static char *describe(const struct data_hold *hold, const struct data_link *target,
                      const struct data_site *previous)
{
    struct hive_buffer text = {0};
    hive_buffer_format(&text, "restored %s on %s (%s)", hold->name, data_site_label(&target->site),
                       target->status.has_checksum ? "verified"
                                                   : "not verified: the archive has no checksum");
    if (previous)
        hive_buffer_format(&text, "\nthe previous files are kept: 'hive data adopt %s %s %s' returns to them",
                           hold->name, data_site_label(previous), previous->directory);
    return hive_buffer_take(&text);
}

static enum hive_exit restore(struct data_hold *hold, const struct data_archive *archive, int file,
                              struct data_link *target)
{
    const struct data_record previous = hold->record;
    if (previous.is_busy)
        cli_slow_stops_watch_id(hold->cli, previous.task);
    data_hold_name_copy(hold, "r", &target->site);
    int result = data_link_open(target, *previous.name ? previous.name : hold->name, true, &hold->error);
    if (result == -EHOSTUNREACH)
        hive_error_prefix(&hold->error, result, "name a running drone after the file");
    if (!result)
        result = upload(file, archive->path, target, &hold->error);
    if (result)
        return data_hold_status(hive_error_prefix(&hold->error, result, "%s is unchanged", hold->name));
    hold->keeps_heir = archive->is_silent && *previous.heir;
    hold->generation = hold->keeps_heir ? previous.generation : 0;
    enum hive_exit status = data_hold_switch(hold, &target->site);
    if (!status)
        status = data_hold_await_start(hold);
    bool has_previous =
        strcmp(previous.condition, "current") == 0 || strcmp(previous.condition, "unknown") == 0;
    if (status || archive->is_silent)
        return status;
    data_hold_report(hold, target, describe(hold, target, has_previous ? &previous.site : NULL));
    data_jobs_advise(hold->cli, &hold->record);
    return HIVE_EXIT_OK;
}

int data_archive_restore(const struct cli *cli, const struct data_archive *archive)
{
    struct data_hold hold;
    struct data_link target = {.cli = cli, .site = archive->site};
    struct hive_error error;
    bool is_file = strcmp(archive->path, "-") != 0;
    if (is_file && hive_file_check_owner(archive->path, &error))
        return cli_fail(HIVE_EXIT_FAILED, "%s", error.message);
    int file = is_file ? open(archive->path, O_RDONLY | O_CLOEXEC) : STDIN_FILENO;
    if (file < 0)
        return cli_fail(HIVE_EXIT_FAILED, "cannot read %s: %s", archive->path, strerror(errno));
    data_hold_init(&hold, cli, archive->name);
    target.signals = hold.signals;
    enum hive_exit status = choose_site(&hold, &target.site);
    if (!status)
        status = restore(&hold, archive, file, &target);
    data_link_finish(&target);
    if (is_file)
        close(file);
    return data_hold_finish(&hold, status);
}

/* Returns true if `entry` is the original of `other`. Both are entries of a backup's contents.json, and may
 * be NULL. A backup of 1.4.0 does not record heirs, but an heir has the higher generation. */
static bool is_original_of(const cJSON *entry, const cJSON *other)
{
    if (hive_json_has(entry, "copied_for") || hive_json_has(other, "copied_for"))
        return other && strcmp(json_text(entry, "copied_for"), json_text(other, "name")) == 0;
    return cJSON_GetNumberValue(hive_json_find(entry, "least_generation")) <
           cJSON_GetNumberValue(hive_json_find(other, "least_generation"));
}

/* Returns the full name of the heir that the data called `plain`, such as "/db.1", had when a backup was
 * made, or "" if it had none. */
static const char *find_heir(const cJSON *contents, const char *plain)
{
    const cJSON *entry = backup_folder_find_entry(contents, plain);
    const cJSON *other, *entries = hive_json_find(contents, "data");
    cJSON_ArrayForEach(other, entries) {
        const char *name = json_text(other, "name");
        if (strcmp(name + strcspn(name, "/"), plain) == 0 && is_original_of(entry, other))
            return name;
    }
    return json_text(entry, "copied_for"); /* The backup may have left the heir's data out. */
}

/* Finds the right file for a restore from a file such as BACKUP/db.1.tar. That file has the data of /db.1,
 * which may be an original that its service had left behind (see state/data.c).
 *
 * If db.1 now means the heir of that original, `*path` is set to the heir's file, and the caller frees it.
 * Otherwise an original is refused, since the user may want either its files or those of its heir. With a
 * full name, or if the file is no original, the file that was given is used. */
static enum hive_exit choose_file(const struct cli *cli, const struct data_archive *archive, char **path)
{
    struct data_hold data = {.cli = cli, .name = archive->name};
    const char *separator = strchr(archive->name, '/'), *name = separator ? separator + 1 : archive->name;
    char *given = hive_strdup(archive->path), *plain = hive_format("/%s", name);
    const char *directory = dirname(given);
    char *plain_file = backup_folder_archive(directory, plain);
    const char *slash = strrchr(archive->path, '/');
    bool is_plain = strcmp(slash ? slash + 1 : archive->path, strrchr(plain_file, '/') + 1) == 0;
    cJSON *contents = is_plain && !data_hold_look_up(&data) ? backup_folder_read(directory, NULL) : NULL;
    char *owner = hive_format("%s/%s", data.record.application, name);
    const char *heir = find_heir(contents, plain);
    const cJSON *own_entry = backup_folder_find_entry(contents, owner);
    bool is_owners_original = is_original_of(backup_folder_find_entry(contents, plain), own_entry);
    enum hive_exit status = HIVE_EXIT_OK;
    if (*heir && !is_owners_original && !separator) {
        char *heirs_file = backup_folder_archive(directory, heir);
        status =
            cli_fail(HIVE_EXIT_CONFLICT,
                     "%s has the files that %s had left behind, and those of %s were in use: restore %s, or "
                     "write the full name %s to get the earlier files",
                     archive->path, plain, heir, heirs_file, owner);
        free(heirs_file);
    } else if (own_entry && *data.record.application && backup_folder_find_entry(contents, plain)) {
        char *own_file = backup_folder_archive(directory, owner);
        *path = is_owners_original && !separator ? hive_strdup(own_file) : NULL;
        cli_notice("%s has the files of %s, and %s those of %s: restoring the %s", archive->path, plain,
                   own_file, owner, *path ? "latter" : "former");
        free(own_file);
    }
    cJSON_Delete(contents);
    free(owner);
    free(plain_file);
    free(plain);
    free(given);
    return status;
}

int cli_data_restore(const struct cli *cli)
{
    struct data_archive archive = {.name = cli->arguments.items[1], .path = cli->arguments.items[2]};
    const char *slot = strrchr(archive.name, '.');
    enum hive_exit status = HIVE_EXIT_OK;
    if (!slot || hive_parse_int(slot + 1, 1, INT32_MAX, &(int64_t){0}))
        return cli_fail(HIVE_EXIT_USAGE, "'%s' is no name of data, such as db.1 or shop/db.1", archive.name);
    if (strcmp(archive.path, "-") == 0 && isatty(STDIN_FILENO))
        return cli_fail(HIVE_EXIT_USAGE, "with -, the archive comes from standard input: redirect that");
    if (cli->arguments.count > 3)
        status = cli_find_open_drone(cli, cli->arguments.items[3], &archive.site);
    char *path = NULL;
    if (!status)
        status = choose_file(cli, &archive, &path);
    if (path)
        archive.path = path;
    int exit_status = status ? (int)status : data_archive_restore(cli, &archive);
    free(path);
    return exit_status;
}
