/* One notice is shown at a time, the most urgent one. The list of marked nodes or a tip is appended to
 * advice, but is not shown together with the result of a key. A tip replaces a result that only repeats an
 * event, so that the tour goes on without a pause. */
#include "views/notice.h"

#include "ui/raft_log.h"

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

struct tip {
    bool applies;
    /* The node that the user has to select, or NULL if any node will do. */
    const struct node *target;
    const char *text;
};

/* Returns true if the user has acted on a node whose answers do not show the effect yet. */
static bool is_effect_pending(const struct model *model)
{
    for (size_t i = 0; i < model->node_count; i++) {
        if (model->nodes[i]->action && model->nodes[i]->condition == CONDITION_UP)
            return true;
    }
    return false;
}

/* Returns the next step of the tour: an election, a restart, a write, a lost write, slow motion, and at last
 * the lessons. The tour repairs each of its faults before it goes on. The text is NULL if no step
 * applies. */
static struct tip next_tip(const struct view *view)
{
    const struct model *model = view->model;
    const struct node *leader = view->summary.leader, *troubled = model_node(model, view->diagnosis.node);
    const bool *has_tried = view->ui->has_tried;
    enum action_kind remedy = view->diagnosis.remedy;
    /* A write is lost only if the links stay cut until the others have replaced their leader. */
    bool has_leader_majority = view->summary.spare >= 0;
    bool is_well = view->diagnosis.severity == SEVERITY_WELL && view->summary.spare > 0;
    bool can_write = is_well && model_supports(model, SYSTEM_EVENTS);
    const struct tip tips[] = {
        {remedy == ACTION_RESTART && has_tried[ACTION_KILL], troubled,
         "press R to restart the node, and watch it return"},
        {remedy == ACTION_HEAL && has_tried[ACTION_PARTITION] && has_leader_majority, NULL,
         "press X to heal the links, and watch the logs become equal"},
        {is_well && !has_tried[ACTION_KILL], leader, "press K to kill the leader, and watch the election"},
        {can_write && !has_tried[ACTION_WRITE], leader, "press E to send a write, and follow it"},
        {can_write && !raft_log_drop(model, NULL, 1), leader,
         "press | and E to lose a write at a leader that is cut off"},
        {can_write && !model->slow && !has_tried[ACTION_SLOW_DOWN], leader,
         "press W, v and E to watch a write in slow motion; W and v end that"},
        {can_write && model->slow && has_tried[ACTION_SLOW_DOWN], leader,
         "press v and E to watch a write in slow motion; W and v end that"},
        {is_well && !model->slow && view->ui->is_in_sources, NULL,
         "press q to quit, then run 'build/bin/launcher lesson' for the lessons"},
        {is_well && !model->slow, NULL, "press q to quit, then run 'launcher lesson' for the lessons"},
        {true, NULL, NULL}};
    const struct tip *tip = tips;
    while (!tip->applies)
        tip++;
    return *tip;
}

/* Appends the next tip to the notice, if its keys would work now, and returns whether there was one. The tips
 * inject faults, so they are shown only for a disposable cluster, which keeps no data and runs no
 * programs. */
static bool write_tip(const struct view *view, struct notice *notice)
{
    const struct ui *ui = view->ui;
    const struct node *leader = view->summary.leader;
    bool is_toy = leader && leader->is_supervised && !view->model->is_kept && view->summary.running == 0;
    bool can_select = ui->selection.panel != UI_PANEL_EVENTS && !ui->lists.is_filtered;
    if (!is_toy || !can_select || view->model->has_lesson || ui->top->screen != ui->screens[0])
        return false;
    struct tip tip = next_tip(view);
    if (!tip.text || is_effect_pending(view->model))
        return false;
    add_sentence(notice, STYLE_FOCUS, "Try it: ");
    if (tip.target && tip.target != view->selected)
        format_append(notice->text, sizeof notice->text, "select %s with the arrow keys, then ",
                      tip.target->name);
    format_append(notice->text, sizeof notice->text, "%s.", tip.text);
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
