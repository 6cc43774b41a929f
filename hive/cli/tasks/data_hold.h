/* The requests to the leader that move, save and restore need. They look up where data is, put it on hold,
 * and switch it to another copy. While data is on hold, the leader stops its instance and starts no other, so
 * that the files can be copied. state/data.c explains the terms.
 *
 * Functions that return an exit status print no error, and set the hold's `error`. Thread: main. */
#ifndef CLI_TASKS_DATA_HOLD_H
#define CLI_TASKS_DATA_HOLD_H

#include <pthread.h>
#include <stdatomic.h>

#include "cli/tasks/data_link.h"

/* The answer to GET /data/NAME, or an entry of "copies" in the answer to GET /data. */
struct data_record {
    char name[TRANSFER_NAME_BYTES], application[HIVE_NAME_BYTES];
    struct data_site site;
    char task[HIVE_ID_BYTES], condition[HIVE_ID_BYTES];
    /* The full name of the heir if this data is the original of a copy, and otherwise empty. */
    char heir[TRANSFER_NAME_BYTES];
    uint64_t generation, copy_generation;
    /* The log index at which the data began empty, or 0 if that is unknown. */
    uint64_t created_index;
    /* The Unix time of the last use, or 0 if that is unknown. */
    int64_t used_at_ms;
    bool is_busy, is_on_hold, is_stranded;
    /* The client whose turn it is, and for how long it has renewed its hold without progress. The name is
     * empty if the hold has no holder, or if the leader is too old to report one. */
    char holder[HIVE_NAME_BYTES];
    int64_t idle_ms;
};
extern const struct hive_json_field data_record_fields[];

/* Returns true if the copy in `record` has this condition, such as "current". */
bool data_record_is(const struct data_record *record, const char *condition);

struct data_hold {
    const struct cli *cli;
    int signals;
    const char *name;
    /* In a move, the address of the target drone (otherwise NULL), and whether the leader has lost it. */
    const char *target;
    atomic_bool is_target_lost;
    /* The leader's last answer; zeros if there is no such data. */
    struct data_record record;
    struct hive_error error;
    /* The generation that the switch has set, or 0. Until a start raises the generation, a running program
     * still uses the previous copy. */
    uint64_t switched_generation;

    /* True if the switch only puts an original back, and does not choose it over its heir. */
    bool keeps_heir;

    /* The name under which this command holds data. */
    char holder[HIVE_NAME_BYTES];
    /* True if the user has been informed that this command waits for another one. */
    bool has_waited;

    /* Whether the data is on hold, at which generation, and the thread that renews the hold. */
    bool is_held;
    uint64_t generation;
    pthread_t renewer;
    atomic_bool is_ending;
    /* True if the answer to the last renewal named another holder, as after this process was suspended. */
    atomic_bool has_lost_turn;
    /* True if copying has made progress since the last renewal. The next renewal reports that to the
     * leader. */
    atomic_bool has_advanced;
};

/* Prepares `hold` for the data `name`, without sending a request. Blocks the signals that end the program, so
 * that the hold can be released first. */
void data_hold_init(struct data_hold *hold, const struct cli *cli, const char *name);
/* Prints the error if `status` is a failure, releases the data if it is still on hold, and returns the exit
 * status of the verb. */
int data_hold_finish(struct data_hold *hold, enum hive_exit status);

/* Converts the result of a function of data_link.h to an exit status. */
enum hive_exit data_hold_status(int result);

/* Gets the leader's record of the data into `hold->record`. */
enum hive_exit data_hold_look_up(struct data_hold *hold);
/* Waits after a switch until the drone has marked the new copy as the current one, and the leader has seen
 * that. Returns HIVE_EXIT_PENDING if that cannot be confirmed within --timeout. */
enum hive_exit data_hold_await_confirmed(struct data_hold *hold);

/* Waits while another command holds the data, if `hold->record` shows such a hold. The deadline `*end_ms`,
 * which may be NULL, is then set to --timeout after the end of that wait. Fails if the other command's copy
 * does not advance for --timeout. Without that option, the wait outlasts a save that has stalled. */
enum hive_exit data_hold_await_other(struct data_hold *hold, int64_t *end_ms);
/* Waits until no other command holds the data, and the leader sees its current copy. After a wait for another
 * command, the instance first gets the time to come up. */
enum hive_exit data_hold_await_turn(struct data_hold *hold);

/* Puts the data on hold, which stops its instance, and waits until the instance has ended. A thread renews
 * the hold, so the hold expires if this process dies. Prints a warning if the stop was slow.
 *
 * Call data_hold_await_turn() first. If another command has taken the hold since then, this function succeeds
 * without setting `is_held`, and the caller repeats both calls. */
enum hive_exit data_hold_take(struct data_hold *hold);
/* Ends the hold, so that the instance can start again. Fails if the data may have been used since
 * data_hold_take(). */
enum hive_exit data_hold_release(struct data_hold *hold);

/* Makes the copy at `site` the current one, and waits until the leader has seen it. If the data is on hold,
 * this ends the hold, and fails if the data may have been used since data_hold_take(), or has another
 * holder. */
enum hive_exit data_hold_switch(struct data_hold *hold, const struct data_site *site);
/* Undoes the switch of a move whose target drone is away (`is_stranded` in the record). Nothing has started
 * on the new copy, so the copy at `source` becomes current again. The move has failed, so this never returns
 * HIVE_EXIT_OK. */
enum hive_exit data_hold_switch_back(struct data_hold *hold, const struct data_site *source);
/* Waits for up to --timeout until the instance that uses the data has started, if there is one. */
enum hive_exit data_hold_await_start(struct data_hold *hold);

/* The number of random digits at the end of a new directory's name. */
#define DATA_RANDOM_DIGITS 6
/* Sets `site->directory` to a new name for a copy: the data's name, a hyphen, `mark` and random digits. */
void data_hold_name_copy(const struct data_hold *hold, const char *mark, struct data_site *site);

/* Prints the result of the verb: an object with --json, and otherwise `sentence`. Frees `sentence`. `link` is
 * the transfer that was made, or NULL. */
void data_hold_report(const struct data_hold *hold, const struct data_link *link, char *sentence);

#endif
