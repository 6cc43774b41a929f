/* A frame is made in two steps. First, the layout functions of the open screens update their states and fill
 * the view. Then the frame is drawn from the view, which no longer changes. */
#include <assert.h>
#include <sys/param.h>

#include "hive/memory.h"
#include "model/last_election.h"
#include "ui/raft_log.h"
#include "views/layout.h"
#include "views/notice.h"

/* Returns the default areas of the header, body, notice and footer, for screens that do not lay out their
 * own. */
static struct panels usual_panels(int columns, int rows, int notice_rows)
{
    int page = rows - notice_rows;
    int has_top = columns >= UI_PANELS_COLUMNS_MIN && page >= UI_PANELS_ROWS_MIN, top = 2 * has_top;
    return (struct panels){.header = {0, 0, columns, has_top},
                           .alert = {0, 1, columns, has_top},
                           .body = {0, top, columns, MAX(page - top - 1, 0)},
                           .notice = {0, page - 1, columns, notice_rows},
                           .footer = {0, rows - 1, columns, page > top + 1},
                           .prompt = {0, rows - 1, columns, 1}};
}

/* Draws the full screen in `layer` with the header, footer and notice around it, and then the overlays above
 * it. */
static void draw(const struct view *view, const struct layer *layer, const struct notice *notice,
                 struct cells *cells)
{
    const struct panels *panels = &view->panels;
    cells->keeps_words = ui_shows(view->ui, SHOWS_OVERVIEW) && !ui_is_for_scripts(view->ui);
    if (panels->is_line)
        view_line(view, cells, panels->header);
    else if (panels->header.rows)
        view_header(view, cells, panels->header);
    view_alert(view, cells, panels->alert);
    view_load(view, cells, panels->load);
    layer->screen->draw(view, layer->state, cells);
    view_footer(view, cells, panels->footer);
    notice_draw(notice, cells, panels->notice);
    if (view->model->highlight[0] && !view->ui->moment.shown_ms)
        cells_highlight(cells, view->model->highlight, STYLE_FOUND);
    cells->keeps_words = false; /* a text field must show the word that is being typed */
    while ((layer = layer->above))
        layer->screen->draw(view, layer->state, cells);
}

bool render(const struct model *model, struct ui *ui, int columns, int rows, bool unicode,
            struct cells *cells)
{
    struct last_election last = {0};
    struct view view = {
        .model = model,
        .ui = ui,
        .all = {0, 0, columns, rows},
        .election = {.election = &last.election, .write = &last.write},
    };
    struct notice notice;
    summary_of(model, &view.summary);
    diagnosis_make(model, &view.summary, &view.diagnosis);
    ui_settle_selection(ui, model, &view.summary);
    view.selected = ui_selected(ui, model);
    view.is_broken = checks_is_broken(&model->checks);
    view.is_past = ui_is_past(ui);
    if (ui_shows(ui, SHOWS_OVERVIEW) && (!ui->is_print_out || ui->is_export))
        last_election_init(&last, model);
    if (ui->raft_log)
        ui->raft_log->wants_motion = false;
    notice_make(&view, columns, rows, &notice);
    view.panels = usual_panels(columns, rows, notice.rows);
    const struct layer *full = ui_layer(ui, ui_screen(ui));
    assert(full);
    for (const struct layer *layer = full; layer; layer = layer->above) {
        if (layer->screen->layout)
            layer->screen->layout(ui, layer->state, &view);
    }

    cells_init(cells, columns, rows, unicode);
    draw(&view, full, &notice, cells);
    last_election_finish(&last);
    free(view.rows[UI_PANEL_QUEENS].nodes);
    free(view.rows[UI_PANEL_DRONES].nodes);
    return view.is_moving;
}
