/* The lines of several files, merged by time and filtered. One thread. */
#ifndef LOGS_MESSAGE_LIST_H
#define LOGS_MESSAGE_LIST_H

#include "logs/message_file.h"
#include "logs/pattern.h"

struct message_filter {
    const struct pattern *pattern;
    /* The lowest level. Lines without a level always match: they can show how a process died. What tasks
     * print counts as information. */
    int level;
    /* A number from 1 on that is unique for each filter. */
    unsigned serial;
};

struct message_list {
    /* All lines, sorted by time, then file, then place in the file. The array is owned; the messages are
     * not. */
    struct message **all;
    size_t all_count, all_capacity;
    /* all[0, unfiltered) must still be filtered. */
    size_t unfiltered;
    /* The matching lines [first, last), in the same order. The array is owned. */
    struct message **shown;
    size_t first, last, capacity;
};

void message_list_finish(struct message_list *list);

/* Replaces the contents of the list by all lines of these files, sorted but not yet filtered. */
void message_list_rebuild(struct message_list *list, struct message_file *const *files, size_t count);

/* Discards the matches, so that message_list_filter starts again from the newest line. */
void message_list_restart(struct message_list *list);

void message_list_add(struct message_list *list, struct message *line, const struct message_filter *filter);

/* Applies the filter to up to `lines` further lines, from new to old. Returns true if lines are left to
 * filter. */
bool message_list_filter(struct message_list *list, const struct message_filter *filter, size_t lines);

/* Returns the index in `shown` of the first match at this time or later, or `last` if there is none. */
size_t message_list_at(const struct message_list *list, int64_t order_ms);

#endif
