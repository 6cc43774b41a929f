/* Reads the log files of the chosen nodes, keeps the position while lines come and go, and handles the
 * keys. */
#include "ui/messages.h"

#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <string.h>
#include <time.h>

#include "hive/clock.h"
#include "hive/log.h"
#include "hive/memory.h"
#include "logs/message_list.h"
#include "source/source.h"
#include "terminal/cells.h"
#include "terminal/keyboard.h"
#include "ui/save.h"
#include "ui/ui.h"

#define SLICE_MS      8    /* of work per turn, so that keys are handled in between */
#define SLICE_LINES   2000 /* filtered between two looks at the clock */
#define SHIFT_COLUMNS 16

/* Widths: of a node's name, also on a narrow screen; and of screens without milliseconds, and without
 * times. */
#define NAME_COLUMNS  8
#define SMALL_NAME    4
#define SMALL_COLUMNS 60
#define TINY_COLUMNS  40

void messages_init(struct messages *messages, bool is_tail)
{
    *messages = (struct messages){.is_tail = is_tail,
                                  .is_following = true,
                                  .is_wrapped = is_tail,
                                  .level = is_tail ? HIVE_LOG_INFO : HIVE_LOG_DEBUG,
                                  .filter_serial = 1};
}

static void close_files(struct messages *messages)
{
    for (size_t i = 0; i < messages->file_count; i++) {
        message_file_finish(messages->files[i]);
        free(messages->files[i]);
    }
    free(messages->files);
    messages->files = NULL;
    messages->file_count = 0;
    message_list_finish(&messages->list);
}

void messages_finish(struct messages *messages)
{
    close_files(messages);
    log_names_finish(&messages->names);
    pattern_finish(&messages->filter);
    pattern_finish(&messages->find);
    *messages = (struct messages){0};
}

static void set_status(struct messages *messages, enum event_level level, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

static void set_status(struct messages *messages, enum event_level level, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(messages->status, sizeof messages->status, format, arguments);
    va_end(arguments);
    messages->status_level = level;
}

static struct message_filter current_filter(const struct messages *messages)
{
    int level = messages_is_output(messages) ? HIVE_LOG_DEBUG : messages->level;
    return (struct message_filter){&messages->filter, level, messages->filter_serial};
}

static void restart_filter(struct messages *messages)
{
    messages->filter_serial++;
    message_list_restart(&messages->list);
    messages->has_news = true;
}

/* ---- which nodes ---- */

/* Starts with the marked nodes or, without marks, with the selected one. */
static void open_logs(struct messages *messages, const struct ui *ui, const struct model *model)
{
    const struct node *selected = ui_selected(ui, model, NULL);
    messages->is_open = true;
    messages->is_chosen = false;
    snprintf(messages->selected, sizeof messages->selected, "%s", ui->selected);
    messages->is_following = true;
    messages->has_found = messages->is_at_top = messages->is_going_first = false;
    messages->shift = 0;
    messages->steps = 0;
    memcpy(messages->marked, ui->marked, sizeof messages->marked);
    messages->node[0] = '\0';
    if ((messages->is_tail || !ui->marked[0][0]) && selected)
        snprintf(messages->node, sizeof messages->node, "%s", selected->address);
}

static void close_logs(struct messages *messages)
{
    close_files(messages);
    messages->is_open = false;
    messages->typing = MESSAGES_NOT_TYPING;
    messages->status[0] = '\0';
}

/* Goes to the next or previous node. */
static void step(struct messages *messages, const struct model *model)
{
    const char *from = messages->node[0] ? messages->node : messages->marked[0];
    size_t at = 0;
    if (!messages->steps || !model->node_count)
        return;
    while (at < model->node_count && strcmp(model->nodes[at]->address, from) != 0)
        at++;
    long count = (long)model->node_count;
    long next = (((long)at + messages->steps) % count + count) % count;
    snprintf(messages->node, sizeof messages->node, "%s", model->nodes[next]->address);
    messages->is_all = messages->is_chosen = false;
    messages->steps = 0;
}

static bool is_selected(const struct messages *messages, const struct node *node)
{
    if (messages->is_all)
        return true;
    if (messages->node[0])
        return strcmp(node->address, messages->node) == 0;
    for (int i = 0; i < UI_MARKS; i++) {
        if (strcmp(node->address, messages->marked[i]) == 0)
            return true;
    }
    return false;
}

bool messages_is_output(const struct messages *messages)
{
    return messages->output && messages->output->task[0];
}

/* A file to show. */
struct choice {
    const char *name, *path;
    int place;
};

static bool is_same(const struct message_file *file, const struct choice *choice)
{
    return strcmp(file->reader.path, choice->path) == 0 && strcmp(file->name, choice->name) == 0;
}

static struct message_file *find_file(const struct messages *messages, const struct choice *choice)
{
    for (size_t i = 0; i < messages->file_count; i++) {
        if (is_same(messages->files[i], choice))
            return messages->files[i];
    }
    return NULL;
}

/* Fills `choices` (room for model->node_count + 1) with the file of the task or those of the selected
 * nodes. Returns their number. */
static size_t list_choices(const struct messages *messages, const struct model *model,
                           const struct source *source, struct choice *choices)
{
    size_t count = 0;
    if (messages_is_output(messages)) {
        const struct output *output = messages->output;
        choices[0] = (struct choice){output->task, output->path, 0};
        return output->is_ready && strcmp(output->opened, output->task) == 0;
    }
    for (size_t i = 0; i < model->node_count; i++) {
        const char *name = model->nodes[i]->name;
        const char *path = messages->recorded
                               ? recorded_logs_path(messages->recorded, name, messages->is_network)
                           : messages->is_network ? source_network_path(source, name)
                                                  : source_log_path(source, name);
        if (path && is_selected(messages, model->nodes[i]))
            choices[count++] = (struct choice){name, path, (int)i};
    }
    return count;
}

/* Opens the files to show, unless they are open already. */
static void choose_files(struct messages *messages, const struct model *model, const struct source *source)
{
    struct choice *choices = hive_calloc(model->node_count + 1, sizeof *choices);
    size_t count = list_choices(messages, model, source, choices), kept = 0;
    while (kept < count && kept < messages->file_count && is_same(messages->files[kept], &choices[kept]))
        kept++;
    if (kept == count && count == messages->file_count) {
        free(choices);
        return;
    }
    struct message_file **files = hive_calloc(count + 1, sizeof *files);
    size_t max_bytes = count ? MESSAGES_BYTES / count : 0;
    for (size_t i = 0; i < count; i++) {
        struct message_file *file = find_file(messages, &choices[i]);
        if (file && file->max_bytes == max_bytes) {
            file->place = choices[i].place;
            files[i] = file;
            file->is_kept = true;
            continue;
        }
        files[i] = hive_calloc(1, sizeof **files);
        message_file_init(files[i], choices[i].name, choices[i].path, choices[i].place, max_bytes);
        files[i]->is_plain = messages_is_output(messages);
        files[i]->names = &messages->names;
    }
    for (size_t i = 0; i < messages->file_count; i++) {
        if (!messages->files[i]->is_kept) {
            message_file_finish(messages->files[i]);
            free(messages->files[i]);
        }
    }
    free(messages->files);
    free(choices);
    messages->files = files;
    messages->file_count = count;
    for (size_t i = 0; i < count; i++)
        files[i]->is_kept = false;
    message_list_rebuild(&messages->list, files, count);
    messages->read_ms = 0;
    messages->has_news = true;
}

/* ---- reading ---- */

static void add_new(struct messages *messages, struct message_file *file)
{
    struct message_filter filter = current_filter(messages);
    size_t at = file->last;
    while (at > file->first && file->lines[at - 1]->serial >= file->taken_serial)
        at--;
    for (; at < file->last; at++)
        message_list_add(&messages->list, file->lines[at], &filter);
}

static void look(struct messages *messages)
{
    unsigned all = MESSAGE_FILE_SAME;
    for (size_t i = 0; i < messages->file_count; i++) {
        unsigned changes = message_file_read(messages->files[i]);
        messages->files[i]->has_grown = changes != MESSAGE_FILE_SAME;
        all |= changes;
    }
    if (all & MESSAGE_FILE_CHANGED)
        message_list_rebuild(&messages->list, messages->files, messages->file_count);
    for (size_t i = 0; i < messages->file_count; i++) {
        struct message_file *file = messages->files[i];
        if (file->has_grown && !(all & MESSAGE_FILE_CHANGED))
            add_new(messages, file);
        file->taken_serial = file->next_serial;
    }
    messages->has_news |= all != MESSAGE_FILE_SAME;
}

/* The file whose earlier lines are needed first, or NULL. Only from its first line on, the lines of all
 * files are there. */
static struct message_file *shortest(const struct messages *messages)
{
    struct message_file *found = NULL;
    for (size_t i = 0; i < messages->file_count; i++) {
        struct message_file *file = messages->files[i];
        if (file->first < file->last && message_file_has_older(file) &&
            (!found || file->lines[file->first]->order_ms > found->lines[found->first]->order_ms))
            found = file;
    }
    return found;
}

void messages_range(const struct messages *messages, size_t *begin, size_t *end)
{
    const struct message_list *list = &messages->list;
    const struct message_file *file = shortest(messages);
    *begin = file ? message_list_at(list, file->lines[file->first]->order_ms) : list->first;
    *end = messages->is_past ? message_list_at(list, messages->unix_ms + 1) : list->last;
    if (*begin > *end)
        *begin = *end;
}

/* Reads earlier lines if the user is at the first line, or if the screen is not full. False: not needed,
 * or not possible. */
static bool read_older(struct messages *messages)
{
    size_t begin, end;
    struct message_file *file = shortest(messages);
    messages_range(messages, &begin, &end);
    bool is_short = messages->rows > 0 && end - begin < (size_t)messages->rows;
    if (!file || !(messages->is_at_top || is_short)) {
        messages->is_at_top = messages->is_going_first = false;
        return false;
    }
    messages->has_news = true;
    message_file_read_older(file);
    message_list_rebuild(&messages->list, messages->files, messages->file_count);
    messages->is_at_top = messages->is_at_top && messages->is_going_first;
    return true;
}

static bool work(struct messages *messages)
{
    struct message_filter filter = current_filter(messages);
    int64_t until_ms = hive_clock_monotonic_ms() + SLICE_MS;
    for (;;) {
        size_t shown = messages->list.last - messages->list.first;
        bool has_more = message_list_filter(&messages->list, &filter, SLICE_LINES);
        messages->has_news |= messages->list.last - messages->list.first != shown;
        if (!has_more && !read_older(messages))
            return false;
        if (hive_clock_monotonic_ms() >= until_ms)
            return true;
    }
}

/* The patterns and the position in the messages of nodes do not apply to an output, nor those in one output
 * to anything else. */
static void reset_if_switched(struct messages *messages)
{
    const char *task = messages_is_output(messages) ? messages->output->task
                       : messages->is_network       ? "network"
                                                    : "";
    if (strcmp(messages->patterns_task, task) == 0)
        return;
    snprintf(messages->patterns_task, sizeof messages->patterns_task, "%s", task);
    messages->filter.source[0] = messages->find.source[0] = '\0';
    pattern_compile(&messages->filter);
    pattern_compile(&messages->find);
    restart_filter(messages);
    if (messages->is_open)
        close_logs(messages);
}

static void take_names(struct messages *messages, const struct model *model)
{
    log_names_finish(&messages->names);
    for (size_t i = 0; i < model->node_count; i++)
        log_names_add(&messages->names, model->nodes[i]->address, model->nodes[i]->name);
}

int messages_turn(struct messages *messages, const struct ui *ui, const struct model *model,
                  const struct source *source)
{
    bool is_wanted = messages->is_tail ? messages->is_wanted : ui->screen == UI_SCREEN_MESSAGES;
    if (!is_wanted) {
        if (messages->is_open)
            close_logs(messages);
        return -1;
    }
    reset_if_switched(messages);
    int64_t now_ms =
        messages->recorded ? hive_clock_monotonic_ms() : model->now_ms; /* a replay can stand still */
    /* With a thousand nodes, there are thousands of turns per second, so the expensive steps are done less
     * often. */
    bool is_due = messages->read_ms == 0 || now_ms - messages->read_ms >= MESSAGES_READ_MS;
    bool is_elsewhere = messages->is_tail && strcmp(messages->selected, ui->selected) != 0;
    if (!messages->is_open || (messages->is_tail && (is_due || is_elsewhere)))
        open_logs(messages, ui, model);
    messages->is_past = ui->shown_ms != 0;
    messages->has_news |= ui->shown_ms && messages->unix_ms != ui->shown_ms;
    messages->unix_ms = ui->shown_ms ? ui->shown_ms : model->unix_ms;
    snprintf(messages->cluster, sizeof messages->cluster, "%s", source->cluster);
    step(messages, model);
    if (is_due || !messages->is_chosen)
        choose_files(messages, model, source);
    messages->is_chosen = true;
    if (is_due || messages->read_ms == 0) {
        messages->read_ms = now_ms;
        take_names(messages, model);
        look(messages);
    }
    if (work(messages))
        return 0;
    return (int)(messages->read_ms + MESSAGES_READ_MS - now_ms);
}

/* ---- position ---- */

/* The position is the line at the bottom of the screen and the number of its rows below. So lines that are
 * added or removed elsewhere do not move the picture. */

struct messages_layout messages_layout_make(const struct messages *messages, int columns)
{
    struct messages_layout layout = {.level = 1};
    int most = columns < SMALL_COLUMNS ? SMALL_NAME : NAME_COLUMNS;
    for (size_t i = 0; messages->file_count > 1 && i < messages->file_count; i++) {
        int width = cells_width(messages->files[i]->name);
        width = width < most ? width : most;
        layout.name = width > layout.name ? width : layout.name;
    }
    /* The lines of a program have a time only if they came while they were shown. */
    bool has_times = !messages_is_output(messages) || !messages->output->is_complete ||
                     (messages->file_count && messages->files[0]->has_times);
    if (has_times && columns >= TINY_COLUMNS && messages->time != MESSAGES_NO_TIME)
        layout.time = messages->time == MESSAGES_AGE ? 4 : columns < SMALL_COLUMNS ? 8 : 12;
    layout.text =
        (layout.name ? layout.name + 1 : 0) + (layout.time ? layout.time + 1 : 0) + layout.level + 1;
    layout.width = columns > layout.text ? columns - layout.text : 1;
    return layout;
}

/* The row of the wrapped text that has the byte at `offset`, from 0; or the last row. */
static int row_of(const char *text, size_t offset, int width)
{
    int row = 0;
    for (size_t at = cells_fit(text, width); text[at] && at <= offset; at += cells_fit(text + at, width))
        row++;
    return row;
}

int messages_line_rows(const struct messages *messages, struct message *line, int width)
{
    if (!messages->is_wrapped)
        return 1;
    if (line->wrap_columns != width)
        line->wrap_rows = row_of(line->text, SIZE_MAX, width) + 1;
    line->wrap_columns = width;
    return line->wrap_rows;
}

void messages_resize(struct messages *messages, int columns, int rows)
{
    struct area area = messages_area(columns, rows);
    messages->columns = area.columns;
    messages->rows = area.rows;
}

struct area messages_area(int columns, int rows)
{
    int above = 1 + (columns >= UI_PANELS_COLUMNS_MIN && rows >= UI_PANELS_ROWS_MIN ? 2 : 0);
    return (struct area){0, above, columns, rows > above + 1 ? rows - above - 1 : 0};
}

static int compare(const struct message *line, const struct messages_place *place)
{
    if (line->order_ms != place->order_ms)
        return line->order_ms < place->order_ms ? -1 : 1;
    if (line->microseconds != place->microseconds)
        return line->microseconds < place->microseconds ? -1 : 1;
    if (line->file->place != place->place)
        return line->file->place < place->place ? -1 : 1;
    return (line->serial > place->serial) - (line->serial < place->serial);
}

static struct messages_place place_of(const struct message *line, int below)
{
    return (struct messages_place){line->order_ms, line->serial, line->file->place, below,
                                   line->microseconds};
}

bool messages_is_found(const struct messages *messages, const struct message *line)
{
    return messages->has_found && compare(line, &messages->found) == 0;
}

/* The index of the line, or of the next one if it is gone. */
static size_t find_place(const struct messages *messages, const struct messages_place *place, size_t begin,
                         size_t end)
{
    while (begin < end) {
        size_t middle = begin + (end - begin) / 2;
        if (compare(messages->list.shown[middle], place) < 0)
            begin = middle + 1;
        else
            end = middle;
    }
    return begin;
}

struct cursor {
    size_t index;
    /* Rows of the line that are below. */
    int below;
};

/* Moves up by `rows`, or to the first row. Returns how many rows are missing. */
static long go_up(const struct messages *messages, struct cursor *cursor, size_t begin, int width, long rows)
{
    while (rows > 0) {
        long left =
            messages_line_rows(messages, messages->list.shown[cursor->index], width) - 1 - cursor->below;
        if (rows <= left) {
            cursor->below += (int)rows;
            return 0;
        }
        if (cursor->index == begin) {
            cursor->below += (int)left;
            return rows - left;
        }
        rows -= left + 1;
        cursor->index--;
        cursor->below = 0;
    }
    return 0;
}

static void go_down(const struct messages *messages, struct cursor *cursor, size_t end, int width, long rows)
{
    while (rows > 0) {
        if (rows <= cursor->below) {
            cursor->below -= (int)rows;
            return;
        }
        rows -= cursor->below;
        cursor->below = 0;
        if (rows == 0 || cursor->index + 1 == end)
            return;
        cursor->index++;
        cursor->below = messages_line_rows(messages, messages->list.shown[cursor->index], width) - 1;
        rows--;
    }
}

/* The row at the bottom of the screen, never so far up that the screen is not full. There is at least one
 * line. */
static struct cursor bottom(const struct messages *messages, size_t begin, size_t end, int width, int rows)
{
    struct cursor cursor = {end - 1, 0};
    if (!messages->is_following) {
        size_t index = find_place(messages, &messages->bottom, begin, end);
        if (index < end) {
            int most = messages_line_rows(messages, messages->list.shown[index], width) - 1;
            cursor = (struct cursor){index, messages->bottom.below < most ? messages->bottom.below : most};
        }
    }
    struct cursor top = cursor;
    long missing = go_up(messages, &top, begin, width, rows - 1);
    go_down(messages, &cursor, end, width, missing);
    return cursor;
}

bool messages_top(const struct messages *messages, int columns, int rows, size_t *index, int *above)
{
    size_t begin, end;
    int width = messages_layout_make(messages, columns).width;
    messages_range(messages, &begin, &end);
    if (begin == end || rows < 1)
        return false;
    struct cursor cursor = bottom(messages, begin, end, width, rows);
    go_up(messages, &cursor, begin, width, rows - 1);
    *index = cursor.index;
    *above = messages_line_rows(messages, messages->list.shown[cursor.index], width) - 1 - cursor.below;
    return true;
}

static void follow(struct messages *messages)
{
    messages->is_following = true;
    messages->is_at_top = messages->is_going_first = false;
}

static void scroll_by(struct messages *messages, long rows)
{
    size_t begin, end;
    int width = messages_layout_make(messages, messages->columns).width;
    messages_range(messages, &begin, &end);
    if (begin == end)
        return;
    struct cursor cursor = bottom(messages, begin, end, width, messages->rows);
    messages->is_at_top = messages->is_going_first = false;
    if (rows < 0) {
        go_up(messages, &cursor, begin, width, -rows);
        struct cursor top = cursor;
        messages->is_at_top = go_up(messages, &top, begin, width, messages->rows) > 0;
    } else {
        go_down(messages, &cursor, end, width, rows);
    }
    messages->is_following = false;
    messages->bottom = place_of(messages->list.shown[cursor.index], cursor.below);
    cursor = bottom(messages, begin, end, width, messages->rows);
    messages->bottom = place_of(messages->list.shown[cursor.index], cursor.below);
}

static void go_first(struct messages *messages)
{
    messages->bottom = (struct messages_place){.order_ms = INT64_MIN};
    messages->is_following = false;
    messages->is_at_top = messages->is_going_first = true;
}

/* Scrolls sideways until the match is visible. */
static void shift_to_match(struct messages *messages, const struct message *line)
{
    size_t start = messages->found_start, end = messages->found_end;
    if (messages->is_wrapped)
        return;
    int all = cells_width(line->text), width = messages_layout_make(messages, messages->columns).width;
    int first = all - cells_width(line->text + start), last = all - cells_width(line->text + end);
    if (first < messages->shift || last >= messages->shift + width)
        messages->shift = last < width ? 0 : first / SHIFT_COLUMNS * SHIFT_COLUMNS;
}

/* Scrolls the match in this line to the middle of the screen, as far as possible. */
static void go_to(struct messages *messages, struct message *line)
{
    size_t begin, end;
    int width = messages_layout_make(messages, messages->columns).width;
    messages->found = place_of(line, 0);
    messages->has_found = true;
    messages->is_following = false;
    messages_range(messages, &begin, &end);
    struct cursor cursor = {find_place(messages, &messages->found, begin, end), 0};
    if (cursor.index >= end)
        return;
    if (messages->is_wrapped)
        cursor.below =
            messages_line_rows(messages, line, width) - 1 - row_of(line->text, messages->found_start, width);
    shift_to_match(messages, line);
    go_down(messages, &cursor, end, width, messages->rows / 2);
    messages->bottom = place_of(messages->list.shown[cursor.index], cursor.below);
    scroll_by(messages, 0);
}

void messages_click(struct messages *messages, size_t index)
{
    if (index < messages->list.first || index >= messages->list.last)
        return;
    scroll_by(messages, 0); /* stays there */
    messages->found = place_of(messages->list.shown[index], 0);
    messages->found_start = messages->found_end = 0;
    messages->has_found = true;
}

/* Goes to the next match in the line of the last one that is not wholly on the screen. */
static bool find_further(struct messages *messages, struct message *line)
{
    int width = messages_layout_make(messages, messages->columns).width;
    size_t start, end = messages->found_end;
    if (messages->find.is_inverted || end > strlen(line->text))
        return false;
    size_t visible = messages->is_wrapped ? end + cells_fit(line->text + end, width * (messages->rows / 2))
                                          : cells_fit(line->text, messages->shift + width - 1);
    do {
        if (!pattern_find(&messages->find, line->text, end, &start, &end) || start == end)
            return false;
    } while (end <= visible);
    messages->found_start = start;
    messages->found_end = end;
    go_to(messages, line);
    return true;
}

static bool find_line(struct messages *messages, int direction, bool is_next)
{
    size_t begin, end;
    messages_range(messages, &begin, &end);
    if (!messages->find.source[0] || begin == end)
        return false;
    size_t at = end - 1;
    if (is_next && messages->has_found) {
        at = find_place(messages, &messages->found, begin, end);
        bool is_there = at < end && messages_is_found(messages, messages->list.shown[at]);
        if (is_there && find_further(messages, messages->list.shown[at]))
            return true;
        if (direction > 0 ? at == begin : at + (size_t)is_there >= end)
            return false;
        at = direction > 0 ? at - 1 : at + (size_t)is_there;
    } else if (!messages->is_following) {
        at = find_place(messages, &messages->bottom, begin, end);
        at = at < end ? at : end - 1;
    }
    for (;;) {
        struct message *line = messages->list.shown[at];
        if (pattern_matches(&messages->find, line->text)) {
            messages->found_start = messages->found_end = 0;
            pattern_find(&messages->find, line->text, 0, &messages->found_start, &messages->found_end);
            go_to(messages, line);
            return true;
        }
        if (direction > 0 ? at == begin : at + 1 == end)
            return false;
        at = direction > 0 ? at - 1 : at + 1;
    }
}

/* ---- saving ---- */

static size_t append_lines(struct messages *messages, struct hive_buffer *text)
{
    struct message_filter filter = current_filter(messages);
    size_t begin, end;
    message_list_filter(&messages->list, &filter, messages->list.all_count);
    while (message_list_filter(&messages->list, &filter, messages->list.all_count))
        continue;
    messages_range(messages, &begin, &end);
    for (size_t i = begin; i < end; i++) {
        const struct message *line = messages->list.shown[i];
        hive_buffer_format(text, "%s ", line->file->name);
        if (line->time_ms) {
            char time[HIVE_CLOCK_TEXT_BYTES];
            hive_clock_format(line->time_ms, time);
            hive_buffer_format(text, "%s ", time);
        }
        if (line->level >= 0)
            hive_buffer_format(text, "%s ", hive_log_level_names[line->level]);
        hive_buffer_append_text(text, line->text);
        hive_buffer_append_text(text, "\n");
    }
    return end - begin;
}

static void save_lines(struct messages *messages)
{
    struct hive_buffer text = {0};
    struct hive_error error = {0};
    size_t lines = append_lines(messages, &text);
    if (save_text(messages->path, &text, &error))
        set_status(messages, EVENT_BAD, "nothing was saved: %s", error.message);
    else
        set_status(messages, EVENT_GOOD, "%zu line%s saved to %s", lines, lines == 1 ? "" : "s",
                   messages->path);
    hive_buffer_finish(&text);
}

/* ---- keys ---- */

static struct pattern *typed_pattern(struct messages *messages)
{
    return messages->typing == MESSAGES_TYPING_FILTER ? &messages->filter : &messages->find;
}

/* Filters or searches after each typed character, from the last visible line upwards. */
static void apply_typed(struct messages *messages)
{
    if (messages->typing == MESSAGES_TYPING_PATH)
        return;
    pattern_compile(typed_pattern(messages));
    if (messages->typing == MESSAGES_TYPING_FILTER) {
        restart_filter(messages);
        return;
    }
    messages->has_found = false;
    messages->bottom = messages->bottom_before;
    messages->shift = messages->shift_before;
    messages->is_following = messages->was_following;
    if (!find_line(messages, 1, false))
        find_line(messages, -1, false);
}

static void begin_typing(struct messages *messages, enum messages_typing typing)
{
    messages->typing = typing;
    if (typing == MESSAGES_TYPING_PATH) {
        time_t seconds = (time_t)(messages->unix_ms / 1000);
        struct tm now;
        char text[32] = "";
        if (localtime_r(&seconds, &now))
            strftime(text, sizeof text, "%Y%m%d-%H%M%S", &now);
        snprintf(messages->path, sizeof messages->path, "%s-%s.log",
                 messages->cluster[0] ? messages->cluster : "hive", text);
        return;
    }
    struct pattern *pattern = typed_pattern(messages);
    memcpy(messages->before, pattern->source, sizeof messages->before);
    messages->bottom_before = messages->bottom;
    messages->shift_before = messages->shift;
    messages->was_following = messages->is_following;
    if (typing == MESSAGES_TYPING_FIND) {
        pattern->source[0] = '\0';
        apply_typed(messages);
    }
}

static void find_next(struct messages *messages, int direction)
{
    if (!messages->find.source[0])
        set_status(messages, EVENT_INFO, "press / and type a text to find");
    else if (!find_line(messages, direction, true))
        set_status(messages, EVENT_WARNING, "no line %s has \"%s\"%s", direction > 0 ? "above" : "below",
                   messages->find.source, direction > 0 && shortest(messages) ? "; g loads older lines" : "");
}

/* Without a new text, the last search goes on, as in less. */
static void search_again(struct messages *messages)
{
    memcpy(messages->find.source, messages->before, sizeof messages->before);
    pattern_compile(&messages->find);
    messages->has_found = true; /* `found` is still the last match */
    find_next(messages, 1);
}

static void end_typing(struct messages *messages)
{
    enum messages_typing typing = messages->typing;
    messages->typing = MESSAGES_NOT_TYPING;
    if (typing == MESSAGES_TYPING_PATH && messages->path[0])
        save_lines(messages);
    else if (typing == MESSAGES_TYPING_FIND && !messages->find.source[0] && messages->before[0])
        search_again(messages);
    else if (typing == MESSAGES_TYPING_FIND && messages->find.source[0] && !messages->has_found)
        set_status(messages, EVENT_WARNING, "\"%s\" was not found%s", messages->find.source,
                   shortest(messages) ? "; g loads older lines" : "");
}

static void cancel_typing(struct messages *messages)
{
    if (messages->typing == MESSAGES_TYPING_PATH)
        set_status(messages, EVENT_INFO, "nothing was saved");
    else
        memcpy(typed_pattern(messages)->source, messages->before, sizeof messages->before);
    if (messages->typing == MESSAGES_TYPING_FIND)
        messages->find.source[0] = '\0';
    apply_typed(messages);
    messages->typing = MESSAGES_NOT_TYPING;
}

char *messages_field(struct messages *messages, size_t *capacity)
{
    *capacity = messages->typing == MESSAGES_TYPING_PATH ? sizeof messages->path : PATTERN_BYTES;
    if (messages->typing == MESSAGES_NOT_TYPING)
        return NULL;
    return messages->typing == MESSAGES_TYPING_PATH ? messages->path : typed_pattern(messages)->source;
}

static unsigned typing_key(struct messages *messages, int key)
{
    if (key == KEYS_ENTER)
        end_typing(messages);
    else if (key == KEYS_ESCAPE)
        cancel_typing(messages);
    else if (key == KEYS_UP)
        scroll_by(messages, -1);
    else if (key == KEYS_DOWN)
        scroll_by(messages, 1);
    else if (key == KEYS_F1 + 2 && messages->typing == MESSAGES_TYPING_FIND) /* as in htop */
        find_next(messages, 1);
    else if (key == KEYS_EDITED)
        apply_typed(messages);
    return REACTION_NONE;
}

/* Clears the search, then the filter, then closes the screen. */
static unsigned go_back(struct messages *messages)
{
    size_t begin, end;
    messages_range(messages, &begin, &end);
    bool has_lines = begin < end;
    /* If the filter leaves no line, the screen says that Esc clears it. */
    if (messages->find.source[0] && (has_lines || !messages->filter.source[0])) {
        messages->find.source[0] = '\0';
        pattern_compile(&messages->find);
        messages->has_found = false;
    } else if (messages->filter.source[0]) {
        messages->filter.source[0] = '\0';
        pattern_compile(&messages->filter);
        restart_filter(messages);
    } else {
        return REACTION_BACK;
    }
    return REACTION_NONE;
}

static bool move_key(struct messages *messages, int key)
{
    int page = messages->rows > 1 ? messages->rows - 1 : 1;
    switch (key) {
    case 'j':
    case KEYS_DOWN:
        scroll_by(messages, 1);
        return true;
    case 'k':
    case KEYS_UP:
        scroll_by(messages, -1);
        return true;
    case KEYS_PAGE_DOWN:
    case KEYS_CONTROL_D:
    case ' ':
    case 'd': /* d, u and b: as in less */
        scroll_by(messages, page);
        return true;
    case KEYS_PAGE_UP:
    case KEYS_CONTROL_U:
    case 'u':
    case 'b':
        scroll_by(messages, -page);
        return true;
    case 'g':
    case KEYS_HOME:
        go_first(messages);
        return true;
    case 'G':
    case KEYS_END:
        follow(messages);
        return true;
    case KEYS_LEFT:
        messages->shift -= messages->shift > 0 ? SHIFT_COLUMNS : 0;
        return true;
    case KEYS_RIGHT:
        messages->shift +=
            !messages->is_wrapped && messages->shift < MESSAGE_FILE_LINE_BYTES ? SHIFT_COLUMNS : 0;
        return true;
    default:
        return false;
    }
}

static void change_time(struct messages *messages)
{
    static const char *const words[] = {"time of day", "age", "none"};
    messages->time = (messages->time + 1) % MESSAGES_TIMES;
    set_status(messages, EVENT_INFO, "time in each line: %s", words[messages->time]);
}

bool messages_lacks_key(const struct messages *messages, int key)
{
    return messages_is_output(messages) &&
           (key == 'a' || key == KEYS_TAB || key == KEYS_BACK_TAB || (key >= '1' && key <= '4'));
}

unsigned messages_key(struct messages *messages, int key)
{
    messages->status[0] = '\0';
    reset_if_switched(messages); /* keys can arrive before the first turn */
    if (messages->typing != MESSAGES_NOT_TYPING)
        return typing_key(messages, key);
    if (messages_lacks_key(messages, key)) {
        set_status(messages, EVENT_INFO, "this is the output of one task; l shows the logs of nodes");
        return REACTION_NONE;
    }
    if (move_key(messages, key))
        return REACTION_NONE;
    switch (key) {
    case 'F':
        if (messages->is_following)
            scroll_by(messages, 0);
        else
            follow(messages);
        return REACTION_NONE;
    case 'w':
        messages->is_wrapped = !messages->is_wrapped;
        messages->shift = 0;
        return REACTION_NONE;
    case 'T':
        change_time(messages);
        return REACTION_NONE;
    case 'f':
    case '&':
        begin_typing(messages, MESSAGES_TYPING_FILTER);
        return REACTION_NONE;
    case '/':
        begin_typing(messages, MESSAGES_TYPING_FIND);
        return REACTION_NONE;
    case 'n':
    case 'N':
        find_next(messages, key == 'n' ? 1 : -1);
        return REACTION_NONE;
    case '1':
    case '2':
    case '3':
    case '4':
        messages->level = HIVE_LOG_DEBUG + key - '1';
        restart_filter(messages);
        return REACTION_NONE;
    case 'a':
        messages->is_all = !messages->is_all;
        messages->is_chosen = false;
        return REACTION_NONE;
    case KEYS_TAB:
    case KEYS_BACK_TAB:
        messages->steps += key == KEYS_TAB ? 1 : -1;
        return REACTION_NONE;
    case 's':
        begin_typing(messages, MESSAGES_TYPING_PATH);
        return REACTION_NONE;
    case KEYS_ESCAPE:
        return go_back(messages);
    default:
        return REACTION_NOT_MINE;
    }
}
