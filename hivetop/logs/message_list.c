/* New lines are nearly always the newest, and are inserted near the end. After any other change everything
 * is sorted again, which takes some milliseconds. */
#include "logs/message_list.h"

#include <string.h>

#include "hive/memory.h"

static int compare_numbers(int64_t a, int64_t b)
{
    return (a > b) - (a < b);
}

static int message_compare(const struct message *a, const struct message *b)
{
    int order = compare_numbers(a->order_ms, b->order_ms);
    if (!order)
        order = compare_numbers(a->microseconds, b->microseconds);
    if (!order)
        order = compare_numbers(a->file->place, b->file->place);
    return order ? order : compare_numbers(a->serial, b->serial);
}

#define SLACK 256 /* free places before and behind the matches */

void message_list_finish(struct message_list *list)
{
    free(list->all);
    free(list->shown);
    *list = (struct message_list){0};
}

static int compare(const void *a, const void *b)
{
    return message_compare(*(struct message *const *)a, *(struct message *const *)b);
}

void message_list_restart(struct message_list *list)
{
    size_t needed = list->all_count + SLACK;
    if (list->capacity < needed + SLACK) {
        list->capacity = needed + needed / 4 + SLACK;
        free(list->shown);
        list->shown = hive_calloc(list->capacity, sizeof(struct message *));
    }
    list->first = list->last = needed;
    list->unfiltered = list->all_count;
}

void message_list_rebuild(struct message_list *list, struct message_file *const *files, size_t count)
{
    size_t lines = 0;
    for (size_t i = 0; i < count; i++)
        lines += files[i]->last - files[i]->first;
    if (lines > list->all_capacity) {
        list->all_capacity = lines + lines / 4;
        free(list->all);
        list->all = hive_calloc(list->all_capacity, sizeof(struct message *));
    }
    list->all_count = 0;
    for (size_t i = 0; i < count; i++) {
        size_t of_file = files[i]->last - files[i]->first;
        if (of_file > 0)
            memcpy(list->all + list->all_count, files[i]->lines + files[i]->first,
                   of_file * sizeof *list->all);
        list->all_count += of_file;
    }
    if (count > 1 && list->all_count > 1)
        qsort(list->all, list->all_count, sizeof *list->all, compare);
    message_list_restart(list);
}

static bool is_match(struct message *line, const struct message_filter *filter)
{
    if (line->filtered != filter->serial) {
        line->filtered = filter->serial;
        line->is_match =
            (line->level < 0 || line->level >= filter->level) && pattern_matches(filter->pattern, line->text);
    }
    return line->is_match;
}

static void show_last(struct message_list *list, struct message *line)
{
    if (list->last == list->capacity) {
        list->capacity += list->capacity / 2 + SLACK;
        list->shown = hive_realloc(list->shown, list->capacity, sizeof *list->shown);
    }
    size_t at = list->last++;
    for (; at > list->first && message_compare(list->shown[at - 1], line) > 0; at--)
        list->shown[at] = list->shown[at - 1];
    list->shown[at] = line;
}

void message_list_add(struct message_list *list, struct message *line, const struct message_filter *filter)
{
    if (list->all_count == list->all_capacity) {
        list->all_capacity += list->all_capacity / 2 + SLACK;
        list->all = hive_realloc(list->all, list->all_capacity, sizeof *list->all);
    }
    size_t at = list->all_count++;
    for (; at > 0 && message_compare(list->all[at - 1], line) > 0; at--)
        list->all[at] = list->all[at - 1];
    list->all[at] = line;
    if (at < list->unfiltered)
        list->unfiltered++; /* filtered later */
    else if (is_match(line, filter))
        show_last(list, line);
}

bool message_list_filter(struct message_list *list, const struct message_filter *filter, size_t lines)
{
    for (; lines > 0 && list->unfiltered > 0; lines--) {
        if (list->first == 0) { /* late lines have used up the room */
            message_list_restart(list);
            return true;
        }
        struct message *line = list->all[--list->unfiltered];
        if (is_match(line, filter))
            list->shown[--list->first] = line;
    }
    return list->unfiltered > 0;
}

size_t message_list_at(const struct message_list *list, int64_t order_ms)
{
    size_t low = list->first, high = list->last;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (list->shown[middle]->order_ms < order_ms)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}
