/* hive data discard: deletes a copy that is not the current one. */
#include <errno.h>

#include "base/json.h"
#include "cli/tasks/data_hold.h"
#include "cli/tasks/data_transfers.h"
#include "hive/memory.h"
#include "reports/data_copy.h"
#include "state/services.h"

struct search {
    const char *name, *drone, *directory;
    struct data_record copy;
    char advice[HIVE_ERROR_BYTES];
    size_t count;
};

static const char *without_application(const char *name)
{
    const char *slash = strchr(name, '/');
    return slash ? slash + 1 : name;
}

static bool is_wanted(const struct search *search, const struct data_record *copy)
{
    const struct data_site *site = &copy->site;
    bool is_there = strcmp(search->drone, site->drone) == 0 || strcmp(search->drone, site->drone_name) == 0 ||
                    (*search->drone && strcasecmp(search->drone, site->drone_hostname) == 0);
    return is_there && fsm_name_matches(search->name, copy->application, without_application(copy->name)) &&
           (!*search->directory || strcmp(search->directory, site->directory) == 0);
}

static enum hive_exit search_page(cJSON *page, void *context)
{
    struct search *search = context;
    const cJSON *entry;
    cJSON_ArrayForEach(entry, hive_json_find(page, "copies")) {
        struct data_record copy = {0};
        if (!hive_json_read(entry, data_record_fields, &copy, NULL) && is_wanted(search, &copy)) {
            snprintf(search->advice, sizeof search->advice, "%s", json_text(entry, "advice"));
            search->copy = copy;
            search->count++;
        }
    }
    return HIVE_EXIT_OK;
}

static enum hive_exit find(const struct cli *cli, struct search *search)
{
    enum hive_exit status = cli_each_page(cli, "/data?" CLI_PAGE, search_page, search);
    if (status || search->count == 1)
        return status;
    if (search->count)
        return cli_fail(HIVE_EXIT_CONFLICT,
                        "%s has %zu such copies: add one of the directories that 'hive data' lists",
                        search->drone, search->count);
    return cli_fail(HIVE_EXIT_NOT_FOUND,
                    "%s reports no such copy of %s, apart from a current one: see 'hive data'", search->drone,
                    search->name);
}

/* Fails if the copy must not be discarded: while its data is on hold or, without --force, if the copy may
 * have files that the current one lacks. */
static enum hive_exit check(struct data_hold *hold, const struct search *search, bool is_forced)
{
    const struct data_record *copy = &search->copy;
    enum hive_exit status = data_hold_look_up(hold);
    bool is_ambiguous = status == HIVE_EXIT_CONFLICT; /* the copy does not name its owner */
    if (status && status != HIVE_EXIT_NOT_FOUND && !is_ambiguous)
        return status;
    if (hold->record.is_on_hold) {
        hive_error_set(&hold->error, -EBUSY, "%s is being moved or saved: try again after that", copy->name);
        return HIVE_EXIT_CONFLICT;
    }
    bool is_superseded = (data_record_is(copy, "outdated") || data_record_is(copy, "torn")) &&
                         data_record_is(&hold->record, "current");
    if (is_forced || is_superseded || data_record_is(copy, "abandoned"))
        return HIVE_EXIT_OK;
    if (*search->advice)
        cli_notice("%s", search->advice);
    hive_error_set(&hold->error, -EBUSY,
                   "this copy is %s, and no drone reports one that has all its data: only --force deletes it",
                   data_condition_words(copy->condition, copy->used_at_ms).text);
    return HIVE_EXIT_CONFLICT;
}

int cli_data_discard(const struct cli *cli, const char *directory, bool is_forced)
{
    struct search search = {
        .name = cli->arguments.items[1], .drone = cli->arguments.items[2], .directory = directory};
    const struct data_record *copy = &search.copy;
    struct data_hold hold;
    enum hive_exit status = find(cli, &search);
    if (status)
        return status;
    data_hold_init(&hold, cli, copy->name);
    struct data_link link = {.cli = cli, .signals = hold.signals, .site = copy->site};
    status = check(&hold, &search, is_forced);
    if (!status)
        status = data_hold_status(data_link_delete(&link, &copy->generation, &hold.error));
    if (!status) {
        hold.record = *copy;
        data_hold_report(
            &hold, NULL,
            hive_format("deleted the old copy of %s on %s", copy->name, data_site_label(&copy->site)));
    }
    data_link_finish(&link);
    return data_hold_finish(&hold, status);
}
