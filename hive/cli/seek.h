/* The search for a queen that can serve a long request: a stream or a snapshot. */
#ifndef CLI_SEEK_H
#define CLI_SEEK_H

#include "cli/cli.h"
#include "client/survey.h"

#define CLI_REASON_BYTES 512

struct cli_seek {
    char (*addresses)[HIVE_ADDRESS_BYTES]; /* owned: the queens of the target, and those that they know */
    size_t count;
    size_t turn;                   /* where the next round begins */
    char reason[CLI_REASON_BYTES]; /* why the last round found no queen */
    const char *token;             /* or NULL */
    uint64_t group;                /* the cluster of the queen that was found last; 0: not known */
    size_t refusals;               /* in a row; see cli_seek_is_refused */
    bool is_slow;                  /* no queen has answered in time in the last round */
};

void cli_seek_begin(struct cli_seek *seek, const struct cli *cli);
void cli_seek_finish(struct cli_seek *seek);

enum cli_wanted {
    CLI_WANTED_LEADER,
    CLI_WANTED_LED, /* a queen that knows a leader, so that its state is up to date */
    CLI_WANTED_ANY,
};

/* Requests the health of all known queens, and chooses one: if possible not the same as before. Returns false
 * if there is none. It waits for a second; after a round without answers, for up to three, but not beyond
 * `until_ms` (monotonic). */
bool cli_seek_round(struct cli_seek *seek, enum cli_wanted wanted, int64_t until_ms,
                    char address[HIVE_ADDRESS_BYTES]);

/* True if there is no point in trying another queen after this HTTP status. 401 and 421 are not signed, and
 * another process may have the address of a queen, so they count only once all queens could have sent
 * them. */
bool cli_seek_is_refused(struct cli_seek *seek, int status);

/* survey_discover for commands that repeat it until `until_ms`. `*is_slow` is kept between the calls. */
void cli_survey_again(const struct hive_target *target, int64_t until_ms, bool *is_slow,
                      struct survey *status);

/* Why there is no leader, or no queen. */
void cli_survey_explain(const struct survey *status, char reason[CLI_REASON_BYTES]);

/* Blocks the signals that end a verb. Returns a descriptor that is readable once one of them has arrived; the
 * caller closes it. */
int cli_open_signals(void);

#endif
