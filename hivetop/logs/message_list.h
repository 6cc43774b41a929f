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
    /* Unique for each filter, from 1. */
    unsigned serial;
};

struct message_list {
    /* Owned, without the messages; sorted by time, then file, then place in the file. */
    struct message **all;
    size_t all_count, all_capacity;
    /* all[0, unfiltered) must still be filtered. */
    size_t unfiltered;
    /* Owned: [first, last) are the matches, in the same order. */
    struct message **shown;
    size_t first, last, capacity;
};

void message_list_finish(struct message_list *list);

/* Takes all lines of these files, unfiltered. */
void message_list_rebuild(struct message_list *list, struct message_file *const *files, size_t count);

/* Starts filtering again, from the newest line. */
void message_list_restart(struct message_list *list);

void message_list_add(struct message_list *list, struct message *line, const struct message_filter *filter);

/* Filters up to `lines` lines. False: all lines are filtered. */
bool message_list_filter(struct message_list *list, const struct message_filter *filter, size_t lines);

/* The index of the first match at this time or later. */
size_t message_list_at(const struct message_list *list, int64_t order_ms);

#endif
