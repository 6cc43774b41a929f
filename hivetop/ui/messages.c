/* Reads and filters the log files of the chosen nodes. */
#include "ui/messages.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "hive/clock.h"
#include "hive/log.h"
#include "hive/memory.h"
#include "logs/message_list.h"
#include "source/source.h"
#include "terminal/cells.h"
#include "ui/ui.h"

#define SLICE_MS    8    /* of work per turn, so that keys are handled in between */
#define SLICE_LINES 2000 /* filtered between two looks at the clock */

void messages_init(struct messages *messages, bool is_tail)
{
    *messages = (struct messages){.is_tail = is_tail,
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
    *messages = (struct messages){0};
}

static struct message_filter current_filter(const struct messages *messages)
{
    int level = messages_is_output(messages) ? HIVE_LOG_DEBUG : messages->level;
    return (struct message_filter){&messages->filter, level, messages->filter_serial};
}

void messages_refilter(struct messages *messages)
{
    messages->filter_serial++;
    message_list_restart(&messages->list);
    messages->has_news = true;
}

/* ---- which nodes ---- */

/* Starts with the marked nodes or, without marks, with the selected one. */
static void open_logs(struct messages *messages, const struct ui *ui, const struct model *model)
{
    const struct node *selected = ui_selected(ui, model);
    messages->is_open = true;
    messages->is_chosen = false;
    snprintf(messages->selected, sizeof messages->selected, "%s", ui->selection.node);
    messages->is_at_top = messages->is_going_first = false;
    messages->steps = 0;
    memcpy(messages->marked, ui->selection.marked, sizeof messages->marked);
    messages->node[0] = '\0';
    if ((messages->is_tail || !ui->selection.marked[0][0]) && selected)
        snprintf(messages->node, sizeof messages->node, "%s", selected->address);
}

static void close_logs(struct messages *messages)
{
    close_files(messages);
    messages->is_open = false;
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

bool messages_has_older(const struct messages *messages)
{
    return shortest(messages) != NULL;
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

void messages_reset_if_switched(struct messages *messages)
{
    const char *task = messages_is_output(messages) ? messages->output->task
                       : messages->is_network       ? "network"
                                                    : "";
    if (strcmp(messages->filter_task, task) == 0)
        return;
    snprintf(messages->filter_task, sizeof messages->filter_task, "%s", task);
    messages->filter.source[0] = '\0';
    pattern_compile(&messages->filter);
    messages_refilter(messages);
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
    bool is_wanted = messages->is_tail ? messages->is_wanted : ui_shows(ui, SHOWS_LOGS);
    if (!is_wanted) {
        if (messages->is_open)
            close_logs(messages);
        return -1;
    }
    messages_reset_if_switched(messages);
    int64_t now_ms =
        messages->recorded ? hive_clock_monotonic_ms() : model->now_ms; /* a replay can stand still */
    /* With a thousand nodes, there are thousands of turns per second, so the expensive steps are done less
     * often. */
    bool is_due = messages->read_ms == 0 || now_ms - messages->read_ms >= MESSAGES_READ_MS;
    bool is_elsewhere = messages->is_tail && strcmp(messages->selected, ui->selection.node) != 0;
    if (!messages->is_open || (messages->is_tail && (is_due || is_elsewhere)))
        open_logs(messages, ui, model);
    messages->is_past = ui->moment.shown_ms != 0;
    messages->has_news |= ui->moment.shown_ms && messages->unix_ms != ui->moment.shown_ms;
    messages->unix_ms = ui->moment.shown_ms ? ui->moment.shown_ms : model->unix_ms;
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

size_t messages_append_lines(struct messages *messages, struct hive_buffer *text)
{
    struct message_filter filter = current_filter(messages);
    size_t begin, end;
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
