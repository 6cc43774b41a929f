/* A slip is named as the reason only with evidence: a message, or a second start that works. */
#include "check/slips.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "check/clients.h"
#include "hive/clock.h"
#include "hive/file.h"
#include "hive/memory.h"
#include "options/words.h"

#define EXIT_MS  1000
#define PROBE_MS 6000

static int64_t count_sent(const struct trial *trial)
{
    int64_t count = trial->traffic.tally.replies;
    for (int i = 0; i < REPLICAS; i++) {
        struct network_replica replica = network_replica(trial->network, i);
        count += replica.sent + replica.was_ready;
    }
    return count;
}

/* Closes the standard input of the first replica, and returns true if messages arrive only then. Most
 * programs exit at the end of their input, and then write what they have buffered. `was_mute` says that no
 * replica had sent its hello. */
static bool has_unflushed_output(struct trial *trial, bool was_mute)
{
    int64_t before = count_sent(trial), until_ms = hive_clock_monotonic_ms() + trial_patience_ms(EXIT_MS);
    network_close_input(trial->network, 0);
    while (network_replica(trial->network, 0).is_running && hive_clock_monotonic_ms() < until_ms)
        uv_run(&trial->loop, UV_RUN_ONCE);
    bool was_only_slow = was_mute && network_replica(trial->network, 1).was_ready;
    return count_sent(trial) > before && !was_only_slow;
}

/* Makes a replica's invalid JSON message the reason of a stall. Text that is not JSON is usually harmless,
 * and is not blamed. Nothing is blamed if requests of the required type have succeeded before. */
static void blame_invalid_message(struct verdict *verdict, const struct trial *trial)
{
    bool has_worked = false;
    for (uint64_t number = 1; number <= trial->history.count; number++)
        has_worked |= trial->history.ops[number].type == trial->required && clients_is_done(trial, number);
    for (int i = 0; i < REPLICAS && !verdict->is_slip; i++) {
        struct network_replica replica = network_replica(trial->network, i);
        if (*replica.quote == '{' && !has_worked)
            verdict_blame_slip(verdict, replica.problem, replica.quote);
    }
}

/* Explains a failure in which no request was served: blames unflushed output, or adds a hint about the
 * protocol if no replica has sent its hello. */
static void explain_silence(struct verdict *verdict, struct trial *trial)
{
    const struct protocol *protocol = trial->settings->protocol;
    bool may_buffer =
        protocol->is_piped && verdict->kind == VERDICT_NO_PROGRESS && count_sent(trial) <= REPLICAS;
    if (may_buffer && has_unflushed_output(trial, verdict->was_mute)) {
        verdict_blame_slip(verdict,
                           "the output came only when the program ended: flush it after each message", NULL);
        return;
    }
    if (verdict->was_mute)
        verdict_add_hint(verdict, hive_format("no replica sent \"%s\"; they were started for --protocol %s",
                                              protocol->hello, protocol->name));
}

void slips_find(struct verdict *verdict, struct trial *trial)
{
    const struct trial_slip *slip = NULL;
    if (verdict->kind == VERDICT_BROKEN && trial->misnamed.number)
        slip = &trial->misnamed;
    else if (verdict->scenario->judges_types && trial->mistyped.number)
        slip = &trial->mistyped;
    if (slip) {
        verdict->kind = VERDICT_BROKEN;
        verdict->at_us = trial->requests[slip->number].replied_us;
        verdict_blame_slip(verdict, slip->text, *slip->quote ? slip->quote : NULL);
    } else if (verdict->kind == VERDICT_BROKEN && trial->old_read) {
        verdict_blame_slip(verdict, "a get returned a value of an earlier scenario: " OUTSIDE_FILES, NULL);
    }
    if (verdict->kind == VERDICT_NO_PROGRESS)
        blame_invalid_message(verdict, trial);
    verdict->was_mute = true;
    for (int i = 0; i < REPLICAS; i++)
        verdict->was_mute &= !network_replica(trial->network, i).was_ready;
    if (verdict_is_failure(verdict) && !verdict->is_slip && !trial->acknowledged)
        explain_silence(verdict, trial);
}

/* Starts the program in `directory` with the named protocol. Returns true if it sends its hello and, with
 * `must_serve`, acknowledges a put. */
static bool works_with(struct trial_settings settings, const char *protocol, bool must_serve,
                       const char *directory)
{
    struct trial trial;
    settings.protocol = protocol_find(protocol);
    if (settings.timeout_ms > PROBE_MS)
        settings.timeout_ms = PROBE_MS;
    if (trial_init(&trial, &settings, directory, clients_on_reply, NULL))
        return false;
    trial_start(&trial, must_serve ? ALL : ONLY(0));
    if (must_serve)
        clients_require(&trial, PUT, 0, ALL);
    bool works = !trial_is_over(&trial);
    trial_finish(&trial);
    hive_file_remove_tree(directory, NULL);
    return works;
}

bool slips_remembers(const struct trial_settings *settings, const char *directory)
{
    struct trial trial;
    if (trial_init(&trial, settings, directory, clients_on_reply, NULL))
        return false;
    trial_start(&trial, ALL);
    clients_require(&trial, PUT, 0, ALL);
    clients_try(&trial, GET, 1, ALL, trial_patience_ms(trial_timer_ms(&trial)));
    bool remembers = trial.old_read || trial.has_old_id;
    trial_finish(&trial);
    hive_file_remove_tree(directory, NULL);
    return remembers;
}

void slips_try_options(struct verdict *verdict, const struct trial_settings *settings, const char *directory)
{
    const char *other = settings->protocol->is_piped ? "udp" : "maelstrom";
    if (verdict->is_slip)
        return;
    if (settings->protocol->first_id && works_with(*settings, PROTOCOL_FROM_N0, true, directory)) {
        verdict_blame_slip(verdict, "the program served a put once the ids began with n0: use --first-id 0",
                           NULL);
    } else if (verdict->was_mute && works_with(*settings, other, false, directory)) {
        char *reason = hive_format("the program starts with the other protocol: use --protocol %s", other);
        verdict_blame_slip(verdict, reason, NULL);
        free(reason);
    }
}

/* Returns the entry of the table `option` that `word` names as "--name", "--name=value" or "-n", or NULL. */
static const struct hive_option *option_of(const char *word, const struct hive_option *option)
{
    for (; option->name && *word == '-'; option++) {
        size_t bytes = strlen(option->name);
        if (word[1] == '-' && strncmp(word + 2, option->name, bytes) == 0 && strcspn(word + 2, "=") == bytes)
            return option;
        if (word[1] && word[1] == option->letter && !word[2])
            return option;
    }
    return NULL;
}

void slips_advise_quotes(int argc, char **argv, const struct hive_option *options, struct hive_error *error)
{
    struct hive_buffer program = {0}, line = {0};
    bool has_option = false;
    for (int i = 1; i < argc; i++) {
        const struct hive_option *option = option_of(argv[i], options);
        if (option) {
            i += option->argument && !strchr(argv[i], '=');
        } else if (*argv[i] == '-' && !program.size) {
            break;
        } else {
            has_option |= *argv[i] == '-';
            words_append_quoted(&program, argv[i]);
        }
    }
    if (has_option) {
        hive_buffer_format(&line, "%s. If the option is the program's, use quotes: launcher check",
                           error->message);
        words_append_quoted(&line, program.data);
        hive_error_set(error, -EINVAL, "%s", line.data);
    }
    hive_buffer_finish(&program);
    hive_buffer_finish(&line);
}
