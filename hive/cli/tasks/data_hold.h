/* What move, save and restore need of the leader: where data is, that nothing runs on it, and the switch to
 * another copy. Functions that return an exit status print nothing, and set `error`. Thread: main. */
#ifndef CLI_TASKS_DATA_HOLD_H
#define CLI_TASKS_DATA_HOLD_H

#include <pthread.h>
#include <stdatomic.h>

#include "cli/tasks/data_link.h"

/* GET /data/NAME, or one of the other copies in GET /data. */
struct data_record {
    char name[TRANSFER_NAME_BYTES], application[HIVE_NAME_BYTES];
    struct data_site site;
    char task[HIVE_ID_BYTES], condition[HIVE_ID_BYTES];
    /* The full name of the heir, if this data is the original of a copy; else empty. */
    char heir[TRANSFER_NAME_BYTES];
    uint64_t generation, copy_generation;
    /* Unix time; 0: not known. */
    int64_t used_at_ms;
    bool is_busy, is_on_hold, is_stranded;
};
extern const struct hive_json_field data_record_fields[];

struct data_hold {
    const struct cli *cli;
    int signals;
    const char *name;
    /* Of a move: the address of its target, and whether the leader has lost that drone. Else NULL. */
    const char *target;
    atomic_bool is_target_lost;
    /* The leader's last answer; zeros if there is no such data. */
    struct data_record record;
    struct hive_error error;
    /* Of the switch, or 0. Until a start raises it, a program that runs has the previous copy. */
    uint64_t switched_generation;

    /* The switch only puts an original back. It is no choice between that original and its heir. */
    bool keeps_heir;

    /* While it is held: at which generation, and the thread that renews that. */
    bool is_held;
    uint64_t generation;
    pthread_t renewer;
    atomic_bool is_ending;
    /* The copy has made progress since the last renewal, which reports that to the leader. */
    atomic_bool has_advanced;
};

/* Blocks the signals that end the program. */
void data_hold_init(struct data_hold *hold, const struct cli *cli, const char *name);
/* Releases the data, prints the error if there is one, and returns the exit status of the verb. */
int data_hold_finish(struct data_hold *hold, enum hive_exit status);

/* The exit status for a result of data_link.h. */
enum hive_exit data_hold_status(int result);

enum hive_exit data_hold_look_up(struct data_hold *hold);
/* The same, but it fails unless the leader sees the current copy within --timeout. */
enum hive_exit data_hold_await_current(struct data_hold *hold);
/* After a switch: waits until that copy has its identity, too. Fails with HIVE_EXIT_PENDING. */
enum hive_exit data_hold_await_confirmed(struct data_hold *hold);

/* Stops the instance, and waits for its end. Keeps `waiting` (or NULL) alive meanwhile. The hold expires if
 * this process dies. */
enum hive_exit data_hold_take(struct data_hold *hold, struct data_link *waiting);
/* Fails if the data may have been used since it was taken. */
enum hive_exit data_hold_release(struct data_hold *hold);

/* Makes the copy at `site` the current one, and waits until the leader has seen that. If the data is held,
 * it fails like data_hold_release. */
enum hive_exit data_hold_switch(struct data_hold *hold, const struct data_site *site);
/* For a move whose record `is_stranded` after the switch: nothing has started on the new copy, so the one at
 * `source` becomes current again. Never returns HIVE_EXIT_OK. */
enum hive_exit data_hold_switch_back(struct data_hold *hold, const struct data_site *source);
/* Waits until the instance runs, if there is one. */
enum hive_exit data_hold_await_start(struct data_hold *hold);

/* Names a new directory for the data. `mark` follows the hyphen, and random digits end it. */
#define DATA_RANDOM_DIGITS 6
void data_hold_name_copy(const struct data_hold *hold, const char *mark, struct data_site *site);

/* Prints the result as JSON, or else `sentence`, which it frees. `link`: the transfer, or NULL. */
void data_hold_report(const struct data_hold *hold, const struct data_link *link, char *sentence);

#endif
