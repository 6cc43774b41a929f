/* The rows of nodes show the processor in whole percents, so that nothing changes while the cluster is
 * idle. */
#include "views/usage.h"

#define VALUE_COLUMNS 7
#define PEAK_COLUMNS  12

#define LARGE_STORE_BYTES 100e6
#define SLOW_US           50000 /* a third of the shortest election timeout */

void view_fill_usage(const struct view *view, const struct node *node, struct field *field)
{
    (void)view;
    enum usage_figure figure = (enum usage_figure)(field->sort - SORT_CPU);
    double value = node_usage(node, figure);
    if (figure == USAGE_CPU && value >= 0)
        snprintf(field->text, sizeof field->text, "%lld%%", (long long)(value + 0.5));
    else
        usage_format(figure, value, field->text);
    field->style = value < 0 ? STYLE_DIM : STYLE_NORMAL;
}

/* Returns true if any node in `rows` reports the figure of the column `sort`, or its companion: processor and
 * memory count together, and so do data and sync. A rate is known a moment later than its companion, and its
 * arrival must not move the columns. */
static bool is_reported(const struct rows *rows, enum sort_column sort)
{
    for (int i = 0; i < rows->count; i++) {
        const struct hive_usage *usage = &rows->nodes[i]->usage.last;
        if (sort <= SORT_MEMORY ? usage->has_cpu || usage->has_memory : usage->has_data || usage->has_sync)
            return true;
    }
    return false;
}

/* Returns true if the node's figure has been at least `value` at any time in the last minute. Looking back
 * keeps a column from appearing and vanishing with each sample. */
static bool has_reached(const struct node *node, enum usage_figure figure, double value)
{
    for (int age = 0; age < USAGE_SAMPLES; age++)
        if (usage_at(&node->usage.history, figure, age) >= value)
            return true;
    return false;
}

/* Returns true if the node's value in the column `sort` is unusual enough for that column to be shown. */
static bool is_remarkable(const struct view *view, const struct node *node, enum sort_column sort)
{
    switch (sort) {
    case SORT_DATA:
        return has_reached(node, USAGE_DATA, LARGE_STORE_BYTES);
    case SORT_SYNC:
        return has_reached(node, USAGE_SYNC, SLOW_US);
    case SORT_RTT:
        return node->condition == CONDITION_UP && node->usual_trip_us >= SLOW_US;
    case SORT_HEARTBEAT:
        return view->summary.doubted > 0;
    case SORT_APPLIED:
        return node->health.log_applied != node->health.log_commit &&
               model_is_known(view->model, node->health.log_applied);
    default:
        return true;
    }
}

/* Returns true if an optional column is to be shown: its value is remarkable for some node, the rows are
 * sorted by it, or the output is for scripts. Otherwise, only the details have the value. */
static bool is_wanted(const struct view *view, const struct rows *rows, enum sort_column sort)
{
    for (int i = 0; i < rows->count; i++)
        if (is_remarkable(view, rows->nodes[i], sort))
            return true;
    return sort == view->ui->lists.sort || ui_is_for_scripts(view->ui);
}

void view_choose_columns(const struct view *view, enum ui_panel panel, struct column *columns)
{
    const struct rows *rows = &view->rows[panel];
    for (struct column *column = columns; column->title; column++) {
        bool is_usage = column->sort >= SORT_CPU && column->sort <= SORT_SYNC;
        bool is_unwanted = column->rank && !is_wanted(view, rows, column->sort);
        if ((is_usage && !is_reported(rows, column->sort)) || is_unwanted)
            column->min = column->max = 0;
        else if (column->sort == view->ui->lists.sort && column->rank)
            column->rank = 1;
    }
}

/* Draws the recent samples of one figure as a bar graph in one line, followed by their peak. */
static void draw_graph(struct cells *cells, struct area line, const struct usage_history *history,
                       enum usage_figure figure)
{
    /* The scale has a minimum, so that noise does not fill the graph. */
    static const double least_tops[USAGE_FIGURES] = {[USAGE_CPU] = 10, 1, 1, [USAGE_SYNC] = 5000};
    int count = line.columns - PEAK_COLUMNS < USAGE_SAMPLES ? line.columns - PEAK_COLUMNS : USAGE_SAMPLES;
    char value[HIVE_USAGE_TEXT_BYTES], text[2 * HIVE_USAGE_TEXT_BYTES];
    double peak = 0;
    if (count < 1)
        return;
    for (int age = 0; age < count; age++)
        peak = usage_at(history, figure, age) > peak ? usage_at(history, figure, age) : peak;
    double top = peak > least_tops[figure] ? peak : least_tops[figure];
    for (int age = 0; age < count; age++) {
        double sample = usage_at(history, figure, age);
        /* Without the highest blocks, the graphs of two lines do not touch. */
        const wchar_t *levels = cells->unicode ? L"\u2581\u2582\u2583\u2584\u2585\u2586" : L"_.-=*#";
        if (sample >= 0)
            cells_draw(cells, line.column + count - 1 - age, line.row, STYLE_BAR,
                       levels[(int)(5 * sample / top + 0.5)]);
        else if (cells->unicode)
            cells_draw(cells, line.column + count - 1 - age, line.row, STYLE_RULE, L'\u00b7');
    }
    usage_format(figure, peak, value);
    snprintf(text, sizeof text, "peak %s", value);
    cells_put(cells, line.column + count + 1, line.row, PEAK_COLUMNS - 1, STYLE_DIM, text);
}

int view_usage(struct cells *cells, struct area area, int row, int label_columns, enum style style,
               const struct usage_history *history)
{
    static const char *const labels[USAGE_FIGURES] = {"cpu", "memory", "store", "sync"};
    int left = label_columns + 2 + VALUE_COLUMNS;
    for (enum usage_figure figure = 0; figure < USAGE_FIGURES; figure++) {
        char text[HIVE_USAGE_TEXT_BYTES];
        if (usage_at(history, figure, 0) < 0)
            continue;
        usage_format(figure, usage_at(history, figure, 0), text);
        if (row >= 0 && row < area.rows)
            draw_graph(cells, (struct area){area.column + left, area.row + row, area.columns - left, 1},
                       history, figure);
        row = view_paragraph(cells, area, row, labels[figure], label_columns, style, text);
    }
    return row;
}
