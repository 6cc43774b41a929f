/* One notice is shown at a time, the most urgent one. The list of marked nodes or a tip is appended to
 * advice, but is not shown together with the result of a key. A tip replaces a result that only repeats an
 * event, so that the tour goes on without a pause. */
#include "views/notice.h"

#include "views/tour.h"

#define KEPT_ROWS  5  /* left free for the first two lines, a heading, one row and the footer */
#define ROOMY_ROWS 12 /* a screen with fewer rows shows notices only in reply to a key */

static void set(struct notice *notice, enum style style, const char *text)
{
    notice->style = style == STYLE_NORMAL ? STYLE_HEADING : style; /* to stand out from the panel above */
    snprintf(notice->text, sizeof notice->text, "%s", text);
}

/* Appends a sentence to the notice. `style` applies only if this is the first sentence. */
static void add_sentence(struct notice *notice, enum style style, const char *text)
{
    if (notice->text[0])
        format_append(notice->text, sizeof notice->text, ". %s", text);
    else
        set(notice, style, text);
}

static bool can_act(const struct view *view)
{
    const struct ui *ui = view->ui;
    return ui_shows(ui, SHOWS_OVERVIEW) && !ui->rights.no_actions && !ui->rights.is_readonly &&
           !ui->is_print_out && !view->is_past;
}

/* Appends the names of the marked nodes to the notice. Returns false if no node is marked. */
static bool write_marks(const struct view *view, struct notice *notice)
{
    const struct node *marked[UI_MARKS];
    size_t count = ui_marked(view->ui, view->model, marked);
    if (count == 0)
        return false;
    add_sentence(notice, STYLE_NORMAL, "Actions apply to the marked nodes:");
    for (size_t i = 0; i < count; i++)
        format_append(notice->text, sizeof notice->text, " %s", marked[i]->name);
    const struct ui *ui = view->ui;
    bool is_escape_taken = ui->top->below || ui->lists.find[0] || ui->lists.is_filtered ||
                           ui->selection.panel == UI_PANEL_EVENTS;
    format_append(notice->text, sizeof notice->text, is_escape_taken ? "." : ". Esc unmarks them.");
    return true;
}

/* Appends the next tip to the notice, and returns whether there was one. */
static bool write_tip(const struct view *view, struct notice *notice)
{
    char tip[sizeof notice->text];
    if (!tour_write_tip(view, tip, sizeof tip))
        return false;
    add_sentence(notice, STYLE_FOCUS, tip);
    return true;
}

/* Writes the advice that the second line has no room for, and then the marked nodes or a tip. Returns true if
 * there is a tip. */
static bool write_advice(const struct view *view, int columns, struct notice *notice)
{
    const char *advice = view_alert_overflow(view, columns);
    if (advice)
        set(notice, STYLE_WARNING, advice);
    return can_act(view) && !write_marks(view, notice) && write_tip(view, notice);
}

void notice_make(const struct view *view, int columns, int rows, struct notice *notice)
{
    const struct status *status = &view->ui->status;
    bool has_tip = false;
    *notice = (struct notice){0};
    if (rows >= ROOMY_ROWS && columns >= UI_PANELS_COLUMNS_MIN)
        has_tip = write_advice(view, columns, notice);
    if (ui_has_status(view->ui, view->model) && !(has_tip && status->repeats_event))
        set(notice, view_event_styles[status->level], status->text);
    if (!notice->text[0] || rows < 2)
        return;
    int most = rows > KEPT_ROWS ? rows - KEPT_ROWS : 1;
    int needed =
        view_paragraph(NULL, (struct area){.columns = columns}, 0, "", 0, notice->style, notice->text);
    notice->rows = needed < most ? needed : most;
}

void notice_draw(const struct notice *notice, struct cells *cells, struct area area)
{
    cells_wipe(cells, area, STYLE_NORMAL); /* on a tiny screen, it covers a heading */
    view_paragraph(cells, area, 0, "", 0, notice->style, notice->text);
}
