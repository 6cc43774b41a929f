/* Reads the output of one task from its drones, and prints it. Thread: main. */
#ifndef CLI_READER_H
#define CLI_READER_H

#include "cli/tasks/task.h"

/* For output that is merged with that of other tasks: only whole lines are printed, each with a label. */
struct reader_label {
    char id[HIVE_ID_BYTES], drone[HIVE_ADDRESS_BYTES];
    int attempt;
    struct hive_buffer line; /* the beginning of a line that has not ended yet */
};

/* Prints the line that is buffered in `label`, if any, with its label and a newline, and frees the buffer. */
void reader_end_line(struct reader_label *label);

/* The position and the settings of a reader of one task's output. */
struct reader {
    int attempt;
    char drone[HIVE_ADDRESS_BYTES], drone_name[HIVE_NAME_BYTES]; /* the drone of the attempt */
    char drone_label[HIVE_ADDRESS_BYTES];
    char cluster[HIVE_CLUSTER_ID_BYTES]; /* the task's cluster; its drone may have joined another one */
    uint64_t from;
    uint64_t end;      /* the end of the output at the first read */
    bool has_begun;    /* the drone has answered for this attempt */
    bool has_failed;   /* the last request has failed, and that was reported */
    bool has_gap;      /* some output of any attempt is missing */
    bool is_once;      /* only the output that exists at the first read is wanted */
    bool wants_status; /* the command exits with the program's exit status */
    /* How many last lines to print of the output that exists at the first read, which are collected in
     * `held`. It is -1 if all lines are wanted, or the last ones have been printed. */
    int64_t lines;
    struct hive_buffer held;
    /* If the program's standard error is kept apart: the offset of its next byte, and its size so far. */
    uint64_t errors_from, errors_end;
    bool reads_errors; /* this reader reads standard error instead of the output */
    /* Neither is owned, and both may be NULL. With an attachment, the drone drops nothing unread. */
    struct reader_label *label;
    struct cli_attachment *attachment;
    /* If set, this buffer receives the output, and nothing is printed, not even errors. */
    struct hive_buffer *copy;
};

/* The answer of a drone to one request. */
struct reader_part {
    int result, status; /* 0 or a negative errno, with `error`; and the HTTP status */
    struct hive_error error;
    struct hive_buffer output;
    int64_t from, next, end, errors_end;
};

enum reader_outcome {
    READER_NEXT,
    READER_AFTER_GAP, /* the drone has dropped bytes before this part */
    READER_TOO_LATE,  /* the drone has dropped the rest of the output of the first read */
    READER_NOT_YET,   /* no error, as the program has not started */
    READER_FAILED,
};

/* Classifies the drone's answer to a request for output, from the reader's position and the task's state.
 * Does no I/O, and changes nothing. */
enum reader_outcome reader_judge(const struct reader *reader, const struct hive_task *task,
                                 const struct reader_part *part);

void reader_take_cluster(struct reader *reader, const cJSON *task);

/* Prints the available output of the reader's attempt, and returns its size in bytes or a negative errno. A
 * program may write more all the time, so with `is_once` this stops where the output ended at the first
 * read. */
int64_t reader_print_attempt(const struct cli *cli, const struct hive_task *task, struct reader *reader);

/* Finds the drone of `reader->attempt` in the events of the task `json`; its address stays empty if they do
 * not reach back so far. Returns false if the attempt is known not to have run. */
bool reader_find_attempt(const cJSON *json, struct reader *reader);

/* Prints the task's available output, beginning with what is left of earlier attempts. `json` is the document
 * from which `task` was read. Returns 1 if there was output, 0 if not, or a negative errno. */
int reader_print(const struct cli *cli, const struct hive_task *task, const cJSON *json,
                 struct reader *reader);

#endif
