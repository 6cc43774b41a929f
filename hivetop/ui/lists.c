/* If a panel has no room for all nodes, the nodes that need attention come first. */
#include "ui/lists.h"

#include "hive/memory.h"
#include "ui/task_poller.h"
#include "ui/ui.h"

void ui_scroll(struct scroll *scroll, uint64_t selected, int at, int count, int height)
{
    int first = selected == scroll->selected ? at - scroll->row : scroll->first;
    int last = count > height ? count - height : 0;
    first = first + height <= at ? at - height + 1 : first;
    first = first > at ? at : first;
    first = first > last ? last : first < 0 ? 0 : first;
    *scroll = (struct scroll){selected, at - first, first};
}

bool ui_is_picture(const struct ui *ui)
{
    return ui_shows(ui, SHOWS_QUEENS) && !ui_shows(ui, SHOWS_DRONES);
}

const char *const sort_names[] = {"name", "state",  "term",      "last", "commit", "applied",
                                  "lag",  "rtt",    "heartbeat", "load", "done",   "failed",
                                  "cpu",  "memory", "data",      "sync", NULL};

const enum sort_column *ui_sort_columns(enum ui_panel panel)
{
    static const enum sort_column queens[] = {SORT_NAME,    SORT_STATE, SORT_TERM, SORT_LAST,   SORT_COMMIT,
                                              SORT_APPLIED, SORT_LAG,   SORT_CPU,  SORT_MEMORY, SORT_DATA,
                                              SORT_SYNC,    SORT_RTT,   SORT_COUNT};
    static const enum sort_column drones[] = {SORT_NAME, SORT_STATE,  SORT_LOAD,      SORT_CPU, SORT_MEMORY,
                                              SORT_DONE, SORT_FAILED, SORT_HEARTBEAT, SORT_RTT, SORT_COUNT};
    return panel == UI_PANEL_QUEENS ? queens : drones;
}

static bool has_column(enum ui_panel panel, enum sort_column sort)
{
    for (const enum sort_column *column = ui_sort_columns(panel); *column != SORT_COUNT; column++) {
        if (*column == sort)
            return true;
    }
    return false;
}

/* Returns the sort key of a node's state. Queens are ordered by their Raft role, the leader first. Nodes with
 * the same role are ordered by the first two letters of the state that is shown. */
static int64_t rank_of_state(const struct summary *summary, const struct node *node)
{
    const char *word = summary_state(summary, node);
    int64_t role = node->condition == CONDITION_UP ? node->health.raft_state : 0;
    return (8 - role) << 16 | word[0] << 8 | (word[0] ? word[1] : 0);
}

/* Returns the number by which the node is sorted in the column `sort`. Returns INT64_MAX, which sorts last,
 * if the value is unknown. */
static int64_t number_of(const struct summary *summary, const struct node *node, enum sort_column sort)
{
    const struct hive_health *health = &node->health;
    const struct hive_drone_health *drone = summary_drone(summary, node->address);
    bool is_old;
    int64_t lag;
    switch (sort) {
    case SORT_STATE:
        return (int64_t)node->condition << 32 | rank_of_state(summary, node);
    case SORT_HEARTBEAT:
        return drone ? -drone->last_seen_ms : INT64_MAX;
    case SORT_LAG:
        lag = summary_lag(summary, node, &is_old);
        return lag < 0 ? INT64_MAX : lag;
    case SORT_RTT: /* only the power of two counts, so that rows do not swap all the time */
        return node->has_health ? 64 - __builtin_clzll((uint64_t)node->usual_trip_us | 1023) : INT64_MAX;
    case SORT_TERM:
        return (int64_t)health->term;
    case SORT_LAST:
        return (int64_t)health->log_last;
    case SORT_COMMIT:
        return (int64_t)health->log_commit;
    case SORT_APPLIED:
        return (int64_t)health->log_applied;
    case SORT_LOAD:
        return (int64_t)(summary_load(summary, node) * 1000);
    case SORT_CPU:
    case SORT_MEMORY:
    case SORT_DATA:
    case SORT_SYNC: {
        double value = node_usage(node, (enum usage_figure)(sort - SORT_CPU));
        return value < 0 || value >= (double)INT64_MAX ? INT64_MAX : (int64_t)(value + 0.5);
    }
    case SORT_DONE:
        return health->done;
    case SORT_FAILED:
        return health->failed;
    default:
        return 0;
    }
}

struct ranked {
    const struct node *node;
    int64_t number;
    /* The position before sorting, so that equal rows keep their order. */
    size_t at;
};

static int compare(const void *a, const void *b)
{
    const struct ranked *left = a, *right = b;
    int order = (left->number > right->number) - (left->number < right->number);
    return order ? order : left->at < right->at ? -1 : 1;
}

static bool has_filter(const struct ui *ui)
{
    return ui->lists.is_filtered && !ui_is_picture(ui);
}

/* Reorders `rows`: first the nodes that have a problem, then the leader, then the rest. If the filter is on,
 * only the nodes with a problem and the selected node are kept. Returns the new number of rows. */
static size_t put_problems_first(const struct ui *ui, const struct model *model, const struct node *rows[],
                                 size_t count)
{
    struct summary summary;
    size_t sorted = 0;
    const struct node **all = hive_calloc(count + 1, sizeof *all);
    memcpy(all, rows, count * sizeof *all);
    summary_of(model, &summary);
    for (int rank = 0; rank < 3; rank++) {
        for (size_t i = 0; i < count; i++) {
            if (!all[i])
                continue;
            bool is_unwell = diagnosis_is_unwell(model, &summary, all[i]);
            bool is_next = rank == 0   ? is_unwell
                           : rank == 1 ? all[i] == summary.leader && !has_filter(ui)
                                       : !has_filter(ui) || strcmp(all[i]->address, ui->selection.node) == 0;
            if (is_next) {
                rows[sorted++] = all[i];
                all[i] = NULL;
            }
        }
    }
    free(all);
    return sorted;
}

size_t ui_rows(const struct ui *ui, const struct model *model, enum ui_panel panel, const struct node *rows[])
{
    if (panel == UI_PANEL_EVENTS)
        return 0;
    size_t first = panel == UI_PANEL_QUEENS ? 0 : model->queen_count;
    size_t count = panel == UI_PANEL_QUEENS ? model->queen_count : model->node_count - model->queen_count;
    for (size_t i = 0; i < count; i++)
        rows[i] = model->nodes[first + i];
    if (ui_shows(ui, SHOWS_RING))
        return count; /* the queens keep their places in the ring */
    bool is_sorted = has_column(panel, ui->lists.sort), is_reversed = is_sorted && ui->lists.is_sort_reversed;
    enum sort_column sort = is_sorted ? ui->lists.sort : SORT_NAME;
    bool is_crowded = ui->lists.room[panel] > 0 && count > (size_t)ui->lists.room[panel];
    if (has_filter(ui) || (is_crowded && sort == SORT_NAME && !is_reversed))
        count = put_problems_first(ui, model, rows, count);
    if (sort != SORT_NAME && count > 0) {
        struct summary summary;
        summary_of(model, &summary);
        struct ranked *ranked = hive_calloc(count, sizeof *ranked);
        for (size_t i = 0; i < count; i++) {
            int64_t number = number_of(&summary, rows[i], sort);
            ranked[i] =
                (struct ranked){rows[i], sort >= SORT_LAG && number != INT64_MAX ? -number : number, i};
        }
        qsort(ranked, count, sizeof *ranked, compare);
        for (size_t i = 0; i < count; i++)
            rows[i] = ranked[i].node;
        free(ranked);
    }
    for (size_t i = 0; is_reversed && i < count / 2; i++) {
        const struct node *other = rows[count - 1 - i];
        rows[count - 1 - i] = rows[i];
        rows[i] = other;
    }
    return count;
}

bool ui_matches(const struct ui *ui, const char *text)
{
    return ui->lists.find[0] && strcasestr(text, ui->lists.find);
}

/* Returns true if the search text occurs in the task's id, or in the label that its drone's row shows. */
static bool matches_task(const struct ui *ui, const char *id)
{
    char label[HIVE_NAME_BYTES];
    const struct task *task = ui->unfinished ? task_list_find(&ui->unfinished->list, task_number(id)) : NULL;
    if (task)
        task_label(task, label);
    return ui_matches(ui, id) || (task && ui_matches(ui, label));
}

bool ui_matches_node(const struct ui *ui, const struct model *model, const struct summary *summary,
                     const struct node *node)
{
    char note[256];
    if (!ui->lists.find[0])
        return false;
    diagnosis_note(model, summary, node, (int)sizeof note - 1, note, sizeof note);
    if (ui_matches(ui, node->name) || ui_matches(ui, node->address) || ui_matches(ui, note) ||
        ui_matches(ui, summary_state(summary, node)))
        return true;
    for (size_t i = 0; node->has_health && i < node->health.running_task_count; i++) {
        if (matches_task(ui, node->health.running_tasks[i]))
            return true;
    }
    return false;
}

size_t ui_all_rows(const struct ui *ui, const struct model *model, const struct node ***rows)
{
    *rows = hive_calloc(model->node_count + 1, sizeof **rows);
    size_t queens = ui_rows(ui, model, UI_PANEL_QUEENS, *rows);
    return queens + ui_rows(ui, model, UI_PANEL_DRONES, *rows + queens);
}

size_t ui_events(const struct ui *ui, const struct model *model, const struct event *list[EVENT_CAPACITY])
{
    const struct events *events = &model->events;
    size_t count = 0;
    for (size_t i = events->count; i-- > 0;) {
        if (ui_shows(ui, SHOWS_ALL_EVENTS) || events->items[i].kind != EVENT_STEP)
            list[count++] = &events->items[i];
    }
    return count;
}
