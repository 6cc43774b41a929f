/* Searches for a queen to talk to. Each round surveys all queens, and remembers those that it finds. */
#include "cli/seek.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/signalfd.h>

#include "hive/clock.h"
#include "hive/memory.h"
#include "hive/process.h"

#define SEEK_TIMEOUT_MS 1000
#define SEEK_SLOW_MS    3000 /* after no queen has answered in time: the client's own link may be slow */

static void add_address(struct cli_seek *seek, const char *address)
{
    for (size_t i = 0; i < seek->count; i++)
        if (strcmp(seek->addresses[i], address) == 0)
            return;
    seek->addresses = hive_realloc(seek->addresses, seek->count + 1, sizeof *seek->addresses);
    snprintf(seek->addresses[seek->count++], HIVE_ADDRESS_BYTES, "%s", address);
}

void cli_seek_begin(struct cli_seek *seek, const struct cli *cli)
{
    *seek = (struct cli_seek){.token = *cli->target.token ? cli->target.token : NULL};
    for (size_t i = 0; i < cli->target.count; i++)
        add_address(seek, cli->target.addresses[i]);
}

void cli_seek_finish(struct cli_seek *seek)
{
    free(seek->addresses);
    *seek = (struct cli_seek){0};
}

void cli_survey_explain(const struct survey *status, char reason[CLI_REASON_BYTES])
{
    for (size_t i = 0; i < status->count; i++) {
        const struct survey_node *queen = status->nodes[i];
        if (queen->is_answered)
            snprintf(reason, CLI_REASON_BYTES, "%s %s", queen->address,
                     queen->is_drone ? "is not a queen" : hive_health_why_no_leader(&queen->health));
        else if (i == 0)
            snprintf(reason, CLI_REASON_BYTES, "%s: %s", queen->address, queen->failure);
    }
}

/* Returns the next queen in round-robin order that has answered and is as `wanted`, or NULL. If a queen with
 * a leader is wanted, one that reports a problem comes last, since it may be unable to catch up. */
static const struct survey_node *find_next(const struct cli_seek *seek, const struct survey *status,
                                           enum cli_wanted wanted)
{
    const struct survey_node *troubled = NULL;
    for (size_t i = 0; i < seek->count; i++) {
        const struct survey_node *queen =
            survey_find(status, seek->addresses[(seek->turn + i) % seek->count]);
        if (!queen || !queen->is_answered || queen->is_drone ||
            (wanted != CLI_WANTED_ANY && !*queen->health.leader))
            continue;
        if (wanted == CLI_WANTED_ANY || !*queen->health.reason)
            return queen;
        troubled = troubled ? troubled : queen;
    }
    return troubled;
}

void cli_survey_again(const struct hive_target *target, int64_t until_ms, bool *is_slow,
                      struct survey *status)
{
    int64_t begun_ms = hive_clock_monotonic_ms(), timeout_ms = SEEK_TIMEOUT_MS;
    if (*is_slow && until_ms - begun_ms > timeout_ms)
        timeout_ms = until_ms - begun_ms < SEEK_SLOW_MS ? until_ms - begun_ms : SEEK_SLOW_MS;
    survey_discover(target, timeout_ms, status);
    *is_slow = hive_clock_monotonic_ms() - begun_ms >= SEEK_TIMEOUT_MS;
    for (size_t i = 0; i < status->count; i++)
        *is_slow &= !status->nodes[i]->is_answered;
}

bool cli_seek_round(struct cli_seek *seek, enum cli_wanted wanted, int64_t until_ms,
                    char address[HIVE_ADDRESS_BYTES])
{
    struct hive_target target = {.addresses = seek->addresses, .count = seek->count};
    struct survey status = {0};
    cli_survey_again(&target, until_ms, &seek->is_slow, &status);
    for (size_t i = 0; i < status.count; i++)
        if (!status.nodes[i]->is_drone)
            add_address(seek, status.nodes[i]->address);
    const struct survey_node *found =
        wanted == CLI_WANTED_LEADER ? survey_leader(&status) : find_next(seek, &status, wanted);
    if (found)
        snprintf(address, HIVE_ADDRESS_BYTES, "%s", found->address);
    else
        cli_survey_explain(&status, seek->reason);
    seek->group = found ? strtoull(found->health.log_group, NULL, 16) : 0;
    for (size_t i = 0; found && i < seek->count; i++)
        if (strcmp(seek->addresses[i], found->address) == 0)
            seek->turn = i + 1;
    survey_finish(&status);
    return found != NULL;
}

bool cli_seek_is_refused(struct cli_seek *seek, int status)
{
    bool is_unsigned = status == 401 || status == 421;
    seek->refusals = is_unsigned ? seek->refusals + 1 : 0;
    return is_unsigned ? seek->refusals >= seek->count : status >= 400 && status < 500;
}

int cli_open_signals(void)
{
    sigset_t ends;
    sigemptyset(&ends);
    if (hive_process_hangup() != HIVE_HANGUP_IGNORED) /* nohup makes it ignored */
        sigaddset(&ends, SIGHUP);
    cli_add_ending_signals(&ends);
    sigprocmask(SIG_BLOCK, &ends, NULL);
    return signalfd(-1, &ends, SFD_CLOEXEC | SFD_NONBLOCK);
}
