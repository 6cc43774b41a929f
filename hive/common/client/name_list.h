/* A short list of names for a sentence, sorted and without repetitions. Pure. */
#ifndef CLIENT_NAME_LIST_H
#define CLIENT_NAME_LIST_H

#include "client/decisions.h"

#define NAME_LIST_MOST 4 /* a longer list is shortened */

/* Starts zeroed. The last place only shows that there are more names. */
struct name_list {
    char items[NAME_LIST_MOST + 1][DECISION_NAME_BYTES];
    int count;
};

void name_list_add(struct name_list *names, const char *name);

/* Appends "d1", "d1, d2 and d3" or, if `others` is "other drones", "d1, d2, d3 and other drones". */
void name_list_append(struct hive_buffer *text, const struct name_list *names, const char *others);

#endif
