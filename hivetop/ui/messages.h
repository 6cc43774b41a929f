/* The messages of one node or several: which nodes, which lines, and the position. There
 * is a second one without keys, for the last messages of the selected node on a large main screen. Never
 * blocks; one thread. */
#ifndef UI_MESSAGES_H
#define UI_MESSAGES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "logs/message_list.h"
#include "recording/logs.h"
#include "source/source.h"
#include "terminal/cells.h"
#include "ui/program_output.h"
#include "ui/ui.h"

#define MESSAGES_BYTES         (32 * 1024 * 1024) /* that are kept of all files together */
#define MESSAGES_READ_MS       200                /* between two looks at the files */
#define MESSAGES_PATH_BYTES    1024
#define MESSAGES_SHIFT_COLUMNS 16 /* of one step sideways */

/* From this size on, the main screen shows the last messages of the selected node. */
#define MESSAGES_TAIL_COLUMNS 160
#define MESSAGES_TAIL_ROWS    45

enum messages_time { MESSAGES_TIME_OF_DAY, MESSAGES_AGE, MESSAGES_NO_TIME, MESSAGES_TIMES };

/* A line, identified by what does not change while others are added and removed. */
struct messages_place {
    int64_t order_ms, serial;
    int place;
    /* Rows of the line that are below the screen. */
    int below;
    int microseconds;
};

struct messages {
    /* Not owned. If a task is open there, its output is shown instead of the messages of nodes. NULL:
     * never. */
    const struct output *output;
    /* Not owned. The files of the recording that is played; or NULL. */
    const struct recorded_logs *recorded;
    /* What the nodes send to each other is shown instead of their logs. */
    bool is_network;
    /* The last messages of the selected node, without keys; `is_wanted` if the screen has room for them. */
    bool is_tail, is_wanted;
    /* Shown at present. Otherwise, no file is open. */
    bool is_open;

    /* The nodes. All of them, or `node`, or (if it is empty) the marked ones. The selection and the marks
     * are those of the main screen when this one was opened. */
    bool is_all;
    char node[HIVE_ADDRESS_BYTES];
    char marked[UI_MARKS][HIVE_ADDRESS_BYTES];
    char selected[HIVE_ADDRESS_BYTES];
    /* Go this many nodes further, or back. */
    int steps;
    /* The files are those of the nodes. */
    bool is_chosen;
    /* Empty: not started by a launcher on this machine, so there are no files. */
    char cluster[HIVE_NAME_BYTES];
    /* Owned. */
    struct message_file **files;
    size_t file_count;
    struct log_names names;
    /* Monotonic. */
    int64_t read_ms;
    struct message_list list;

    /* The time that is shown. In the past, later lines are hidden. */
    int64_t unix_ms;
    bool is_past;
    /* Something has changed; cleared when it was drawn. */
    bool has_news;

    struct pattern filter, find;
    /* The task for whose output they were typed; empty: for the messages of nodes. */
    char patterns_task[HIVE_ID_BYTES];
    /* The lowest level that is shown: enum hive_log_level. */
    int level;
    unsigned filter_serial;
    enum messages_time time;
    bool is_wrapped;
    /* Columns that are hidden at the left, if lines are not wrapped. */
    int shift;

    /* The last line stays at the bottom; otherwise, `bottom` does. */
    bool is_following;
    struct messages_place bottom;
    /* Earlier lines must be read; all of them. */
    bool is_at_top, is_going_first;
    /* The last match. */
    bool has_found;
    struct messages_place found;
    /* Its bytes in the line. */
    size_t found_start, found_end;
    /* The size of the lines on the screen, from the last layout. */
    int columns, rows;
};

void messages_init(struct messages *messages, bool is_tail);
void messages_finish(struct messages *messages);

/* Reads and filters lines for some milliseconds. Returns when to call again, in milliseconds; -1: not
 * needed. */
int messages_turn(struct messages *messages, const struct ui *ui, const struct model *model,
                  const struct source *source);

/* Clears the patterns and the position if another output, or the logs of nodes again, are to be shown. */
void messages_reset_if_switched(struct messages *messages);

/* Call after a change of `filter` or `level`. */
void messages_refilter(struct messages *messages);

/* Scrolling by any number of rows, also by 0, ends following the last line. */
void messages_scroll(struct messages *messages, long rows);
void messages_follow(struct messages *messages);
void messages_go_first(struct messages *messages);

/* Goes to the nearest match above (1) or below (-1): from the bottom of the screen or, if `is_next`, from the
 * last match. False: there is none. */
bool messages_find(struct messages *messages, int direction, bool is_next);

/* A file has earlier lines that were not read yet. */
bool messages_has_older(const struct messages *messages);

/* Appends all lines that can be shown. Returns their number. */
size_t messages_append_lines(struct messages *messages, struct hive_buffer *text);

/* A click on the line with that index in list.shown: marks it like a match. */
void messages_click(struct messages *messages, size_t index);

/* The lines that can be shown: [*begin, *end) of list.shown. */
void messages_range(const struct messages *messages, size_t *begin, size_t *end);

/* The columns of a row. */
struct messages_layout {
    /* Widths; 0: not shown. */
    int name, time, level;
    /* Where the text begins, and its width. */
    int text, width;
};
struct messages_layout messages_layout_make(const struct messages *messages, int columns);

/* The rows that the line takes. */
int messages_line_rows(const struct messages *messages, struct message *line, int width);

/* The line at the top of a screen of that size, and how many rows of it are above the screen. False: there
 * are no lines. */
bool messages_top(const struct messages *messages, int columns, int rows, size_t *index, int *above);

/* The output of a task is shown. */
bool messages_is_output(const struct messages *messages);

/* The line is the last match. */
bool messages_is_found(const struct messages *messages, const struct message *line);

#endif
