/* Draws the line with the figures of the launcher's load, as its client measures them. */
#include "views/view.h"

void view_load(const struct view *view, struct cells *cells, struct area area)
{
    const struct load_figures *load = &view->model->load;
    struct hive_buffer text = {0};
    if (area.rows < 1)
        return;
    load_describe(load, &text);
    int used = cells_put(cells, area.column, area.row, area.columns, STYLE_HEADING, " CLIENT  ");
    used += cells_put(cells, area.column + used, area.row, area.columns - used,
                      load_is_stalled(load) ? STYLE_WARNING : STYLE_NORMAL, text.data);
    hive_buffer_finish(&text);
    const char *next = load->rate < LOAD_HEAVY ? " more load " : " stop load ";
    int at = area.columns - cells_width(next) - 1;
    if (at < used + 2 || view->is_past || view->ui->rights.is_readonly || view->ui->is_print_out)
        return;
    cells_put(cells, area.column + at, area.row, 1, STYLE_KEY, "O");
    cells_put(cells, area.column + at + 1, area.row, area.columns - at - 1, STYLE_NORMAL, next);
}
