/* hive data move: puts the data on hold, copies and verifies it, switches to the copy, and deletes the
 * source. The switch is one entry of the log, so there is one current copy wherever this is interrupted.
 *
 * The name of the new directory is NAME-m, followed by a digest of its source, the source's generation and
 * random digits. By that name, a repeated command recognizes what an interrupted one has left. */
#include <errno.h>
#include <inttypes.h>

#include "base/usage.h"
#include "cli/tasks/data_hold.h"
#include "cli/tasks/data_transfers.h"
#include "cli/tasks/drones.h"
#include "hive/memory.h"
#include "hive/signature.h"

#define ORIGIN_BYTES 9

/* Writes "m" and a digest of the source's drone and directory, with which a move names its new directory. */
static void format_origin(const struct data_site *source, char origin[ORIGIN_BYTES + 1])
{
    char digest[HIVE_DIGEST_BYTES], *text = hive_format("%s %s", source->drone_name, source->directory);
    hive_digest(text, strlen(text), digest);
    snprintf(origin, ORIGIN_BYTES + 1, "m%.*s", ORIGIN_BYTES - 1, digest);
    free(text);
}

/* Returns the part of the directory's name after the last hyphen if a move has created it, or else NULL. */
static const char *find_mark(const struct data_site *site)
{
    const char *hyphen = strrchr(site->directory, '-');
    bool is_moved = hyphen && hyphen[1] == 'm' && strlen(hyphen + 1) > ORIGIN_BYTES + DATA_RANDOM_DIGITS;
    return is_moved ? hyphen + 1 : NULL;
}

/* Returns true if `copy` is left over from the move that created the current copy. That holds for the source
 * of the move if it was not used again, and for unused other copies of that source. */
static bool is_left_over(const struct data_record *current, const struct data_record *copy)
{
    const char *mark = find_mark(&current->site), *other = find_mark(&copy->site);
    char origin[ORIGIN_BYTES + 1];
    if (!mark || strcmp(copy->site.directory, current->site.directory) == 0)
        return false;
    if (!copy->generation)
        return other && strncmp(mark, other, ORIGIN_BYTES) == 0;
    char *digits = hive_memdup(mark + ORIGIN_BYTES, strlen(mark) - ORIGIN_BYTES - DATA_RANDOM_DIGITS);
    uint64_t generation = strtoull(digits, NULL, 16);
    free(digits);
    format_origin(&copy->site, origin);
    return strncmp(mark, origin, ORIGIN_BYTES) == 0 && copy->generation <= generation;
}

static enum hive_exit delete_copy(struct data_hold *hold, const struct data_site *site,
                                  const uint64_t *generation)
{
    struct data_link link = {.cli = hold->cli, .signals = hold->signals, .site = *site};
    int result = data_link_delete(&link, generation, &hold->error);
    data_link_finish(&link);
    if (result)
        hive_error_prefix(&hold->error, result,
                          "%s is moved, but an old copy is left; repeat the command to delete it",
                          hold->name);
    return result ? HIVE_EXIT_INCOMPLETE : HIVE_EXIT_OK;
}

static enum hive_exit delete_leftovers(cJSON *page, void *context)
{
    struct data_hold *hold = context;
    const cJSON *entry;
    cJSON_ArrayForEach(entry, hive_json_find(page, "copies")) {
        struct data_record copy = {0};
        if (!hive_json_read(entry, data_record_fields, &copy, NULL) && is_left_over(&hold->record, &copy) &&
            delete_copy(hold, &copy.site, &copy.generation))
            return HIVE_EXIT_INCOMPLETE;
    }
    return HIVE_EXIT_OK;
}

/* Names the new directory, and opens a transfer to the target drone. See data_link_open() for `name`. */
static enum hive_exit open_target(struct data_hold *hold, struct data_link *target, const char *name)
{
    char origin[ORIGIN_BYTES + 1];
    format_origin(&hold->record.site, origin);
    char *mark = hive_format("%s%" PRIx64, origin, hold->record.generation);
    data_hold_name_copy(hold, mark, &target->site);
    free(mark);
    return data_hold_status(data_link_open(target, name, true, &hold->error));
}

static enum hive_exit copy_files(struct data_hold *hold, struct data_link *target)
{
    struct data_link source = {.cli = hold->cli,
                               .signals = hold->signals,
                               .site = hold->record.site,
                               .partner = target,
                               .progress = &hold->has_advanced};
    int result = data_link_open(&source, "", false, &hold->error);
    if (!result)
        result = data_link_read(&source, data_link_write, target, &hold->error);
    if (!result)
        result = data_link_commit(target, &hold->error);
    if (!result && !target->status.has_checksum)
        result = hive_error_set(&hold->error, -EPROTO, "the copy could not be verified");
    if (result)
        hive_error_prefix(&hold->error, result, "%s stays on %s", hold->name, data_site_label(&source.site));
    data_link_finish(&source);
    return data_hold_status(result);
}

/* Waits for this command's turn, and puts the data on hold unless it is on the target drone by then. A trial
 * transfer comes first, so that the instance keeps running if that drone cannot take the data. The trial has
 * no name, since it must not cancel the transfer of a move that gets the hold before this one. */
static enum hive_exit take_turn(struct data_hold *hold, const struct data_link *target)
{
    enum hive_exit status = HIVE_EXIT_OK;
    while (!status && !hold->is_held) {
        struct data_link trial = *target;
        status = data_hold_await_turn(hold);
        if (status || strcmp(hold->record.site.drone, target->site.drone) == 0)
            break;
        hold->target = target->site.drone;
        status = open_target(hold, &trial, "");
        data_link_finish(&trial);
        if (!status)
            status = data_hold_take(hold);
    }
    return status;
}

static enum hive_exit move(struct data_hold *hold, struct data_link *target)
{
    enum hive_exit status = open_target(hold, target, hold->record.name);
    const struct data_site source = hold->record.site;
    /* The source is deleted only at this generation, since a user may adopt it again before then. An unmarked
     * source is about to get a generation, so it is deleted at any. */
    const uint64_t generation =
        strcmp(hold->record.condition, "current") == 0 ? hold->record.copy_generation : 0;
    if (!status)
        status = copy_files(hold, target);
    if (!status)
        status = data_hold_switch(hold, &target->site);
    if (status == HIVE_EXIT_PENDING && hold->record.is_stranded)
        return data_hold_switch_back(hold, &source);
    return status ? status : delete_copy(hold, &source, generation ? &generation : NULL);
}

static enum hive_exit conclude(struct data_hold *hold, const struct data_link *target)
{
    char size[HIVE_USAGE_TEXT_BYTES];
    enum hive_exit status = data_hold_await_confirmed(hold);
    if (!status && cli_each_page(hold->cli, "/data?" CLI_PAGE, delete_leftovers, hold))
        status = HIVE_EXIT_INCOMPLETE;
    if (!status)
        status = data_hold_await_start(hold);
    if (status)
        return status;
    const char *drone = data_site_label(&target->site);
    hive_usage_format_bytes(target->status.total_bytes, size);
    data_hold_report(hold, target,
                     target->offset ? hive_format("moved %s to %s (%s, verified)", hold->name, drone, size)
                                    : hive_format("%s is on %s already", hold->name, drone));
    return HIVE_EXIT_OK;
}

int cli_data_move(const struct cli *cli)
{
    struct data_hold hold;
    struct data_link target = {.cli = cli};
    enum hive_exit status = cli_find_open_drone(cli, cli->arguments.items[2], &target.site);
    if (status)
        return status;
    data_hold_init(&hold, cli, cli->arguments.items[1]);
    target.signals = hold.signals;
    target.is_lost = &hold.is_target_lost;
    target.progress = &hold.has_advanced;
    status = take_turn(&hold, &target);
    if (!status && hold.is_held)
        status = move(&hold, &target);
    if (!status)
        status = conclude(&hold, &target);
    data_link_finish(&target);
    return data_hold_finish(&hold, status);
}
