/* What happened, the newest first, and the results of the safety checks. */
#include <inttypes.h>

#include "hive/clock.h"
#include "story/story.h"

#include "model/format.h"
#include "views/view.h"

#define TIME_WIDTH_LESS 8
#define TIME_WIDTH      12 /* with milliseconds, as elections are quick */
#define AGE_WIDTH       4
#define WIDE_COLUMNS    60

static wchar_t sign_of(const struct event *event)
{
    return event->kind == EVENT_ELECTED    ? L'*'
           : event->kind == EVENT_NOTE     ? L'"'
           : event->level == EVENT_BAD     ? L'x'
           : event->level == EVENT_WARNING ? L'!'
                                           : L' ';
}

void view_event_text(const struct events *events, const struct event *event, char *text, size_t bytes)
{
    const struct event *cause = event->kind == EVENT_ELECTED ? events_cause(events, event) : NULL;
    snprintf(text, bytes, "%s", event->text);
    if (!cause)
        return;
    char age[FORMAT_BYTES];
    int64_t after_ms = event->time_ms - cause->time_ms;
    if (after_ms <= 0) /* the death was noticed later than it happened */
        snprintf(age, sizeof age, "right");
    else if (after_ms < 1000)
        snprintf(age, sizeof age, "%" PRId64 " ms", after_ms);
    else
        format_age(after_ms, age);
    if (strcmp(cause->node, event->node) != 0)
        format_append(text, bytes, ", %s after %s %s", age, cause->node, events_fate(events, event, cause));
    else if (after_ms > 0) /* it stepped down, and was elected again */
        format_append(text, bytes, ", after %s without a leader", age);
}

/* The short list has ages, and the complete one exact times. Returns the width. */
static int write_time(const struct view *view, const struct event *event, int columns,
                      char text[FORMAT_BYTES])
{
    if (!ui_shows(view->ui, SHOWS_ALL_EVENTS)) {
        int64_t age_ms = view->model->unix_ms - event->time_ms;
        format_age(age_ms > 0 ? age_ms : 0, text);
        return AGE_WIDTH;
    }
    int width = columns >= WIDE_COLUMNS ? TIME_WIDTH : TIME_WIDTH_LESS;
    hive_clock_format_local(event->time_ms, text);
    text[width] = '\0';
    return width;
}

/* Beside the picture, the panel is narrow but high, so all lines wrap. Elsewhere, only the decision on a move
 * is worth the row of another event. Scrolling needs one row for each event. */
static bool may_wrap(const struct view *view, const struct event *event, struct area area)
{
    const struct decision *decision = decisions_find(&view->model->decisions, event->decision);
    if (view_is_focused(view, UI_PANEL_EVENTS))
        return false;
    return area.row == view->panels.cluster.row || (decision && decision->kind == DECISION_REASSIGNED);
}

void view_events(const struct view *view, struct cells *cells, struct area area)
{
    const struct ui *ui = view->ui;
    const struct event *list[EVENT_CAPACITY];
    if (area.rows < 1)
        return;
    int count = (int)ui_events(ui, view->model, list), end = area.row + area.rows;
    int selected = (int)ui_selected_event(ui, list, (size_t)count),
        first = ui->lists.scrolls[UI_PANEL_EVENTS].first;

    char tail[CHECKS_TEXT_BYTES + 64] = "";
    struct heading heading = {"WHAT HAPPENED", view_is_focused(view, UI_PANEL_EVENTS), tail, STYLE_DIM};
    if (first > 0)
        snprintf(tail, sizeof tail, "%d newer", first);
    else if (ui->is_print_out && !view->is_broken) /* on a terminal, c shows them */
        checks_line(&view->model->checks, tail, sizeof tail);
    view_heading(cells, area, &heading);
    for (int row = area.row; row < end; row++)
        cells_tag(cells, area.column, row, area.columns, TAG(TAG_EVENT, 0));
    for (int i = first, row = area.row + 1; i < count && row < end; i++) {
        const struct event *event = list[i];
        char time[FORMAT_BYTES], text[EVENT_TEXT_BYTES + 64];
        int width = write_time(view, event, area.columns, time);
        view_event_text(&view->model->events, event, text, sizeof text);
        cells_put_right(cells, area.column + 1, row, width, STYLE_DIM, time);
        enum style style = event->kind == EVENT_ELECTED ? STYLE_LEADER
                           : event->kind == EVENT_NOTE  ? STYLE_TITLE_NOTE
                                                        : view_event_styles[event->level];
        cells_draw(cells, area.column + width + 2, row, style, sign_of(event));
        if (event->kind != EVENT_NOTE && event->level != EVENT_BAD)
            style = STYLE_NORMAL;
        struct area rest = {area.column + width + 3, row, area.columns - width - 3, end - row};
        int rows = 1;
        if (may_wrap(view, event, area) && rest.rows > 1)
            rows = view_paragraph(cells, rest, 0, "", 0, style, text);
        else
            cells_put(cells, rest.column + 1, row, rest.columns - 1, style, text);
        if (i == selected && view_is_focused(view, UI_PANEL_EVENTS)) {
            cells_put(cells, area.column, row, 1, STYLE_NORMAL, ">");
            cells_mark(cells, area.column, row, area.columns);
        }
        for (; rows > 0 && row < end; rows--, row++)
            cells_tag(cells, area.column, row, area.columns, TAG(TAG_EVENT, i + 1));
    }
}

/* ---- view why ---- */

#define SINCE_WIDTH 10 /* "1234.5 ms" */

/* From the row on, which can be before or after the page. Returns the row after the last one. */
static int draw_causes(const struct model *model, const struct hive_event *event, struct cells *cells,
                       struct area page, int row)
{
    const struct hive_story *story = &model->story;
    const struct hive_event *chain[HIVE_STORY_EVENTS];
    struct area line = {page.column + SINCE_WIDTH + 2, page.row, page.columns - SINCE_WIDTH - 2, page.rows};
    char text[EVENT_TEXT_BYTES + 64];
    size_t count = hive_story_why(story, event, chain, (size_t)page.rows);
    for (size_t i = 0; i < count; i++) {
        char since[32];
        double ms = (double)(chain[i]->time_us - chain[0]->time_us) / 1000;
        snprintf(since, sizeof since, ms < 1000 ? "%.1f ms" : "%.2f s ", ms < 1000 ? ms : ms / 1000);
        hive_story_describe(story, chain[i], text, sizeof text);
        if (row >= 0 && row < page.rows)
            cells_put_right(cells, page.column + 1, page.row + row, SINCE_WIDTH, STYLE_DIM, since);
        row = view_paragraph(cells, line, row, "", 0, chain[i] == event ? STYLE_LEADER : STYLE_NORMAL, text);
    }
    story_conclude(story, event, election_settled_us(model->unix_ms * 1000, model->slow), text, sizeof text);
    return text[0] ? view_paragraph(cells, page, row, "", SINCE_WIDTH + 1, STYLE_NORMAL, text) : row;
}

/* The causes of the selected event, in the order of time, with the time since the first one. */
void view_why(const struct view *view, const void *state, struct cells *cells)
{
    struct area area = view->all;
    const struct event *list[EVENT_CAPACITY];
    const struct hive_story *story = &view->model->story;
    const struct hive_event *event = NULL;
    size_t count = ui_events(view->ui, view->model, list), at = ui_selected_event(view->ui, list, count);
    (void)state;
    if (at < count && list[at]->has_causes)
        event = hive_story_find(story, list[at]->order_us, list[at]->story_kind, list[at]->story_node);
    char text[EVENT_TEXT_BYTES + 64];
    snprintf(text, sizeof text, "hivetop: why? %s", at < count ? list[at]->text : "");
    view_page(view, cells, text, event && area.rows >= 7, "any key goes back");
    if (!event || area.rows < 7)
        return;
    struct area page = {area.column, area.row + 3, area.columns - 1, area.rows - 5};
    /* First behind the page, only to count the rows. If there are too many, the last ones are drawn. */
    int rows = draw_causes(view->model, event, cells, page, page.rows) - page.rows;
    draw_causes(view->model, event, cells, page, rows > page.rows ? page.rows - rows : 0);
}

/* ---- view evidence ---- */

static int draw_findings(struct cells *cells, struct area area, int row, const struct checks *checks)
{
    for (size_t i = 0; i < checks->finding_count; i++) {
        const struct checks_finding *finding = &checks->findings[i];
        char time[FORMAT_BYTES];
        hive_clock_format_local(finding->time_ms, time);
        time[TIME_WIDTH_LESS] = '\0';
        row = view_paragraph(cells, area, row, time, TIME_WIDTH_LESS, STYLE_BAD, finding->text);
    }
    if (checks->more > 0) {
        char text[64];
        snprintf(text, sizeof text, "%" PRIu64 " more", checks->more);
        row = view_paragraph(cells, area, row, "", 0, STYLE_BAD, text);
    }
    return row;
}

void view_evidence(const struct view *view, const void *state, struct cells *cells)
{
    struct area area = view->all;
    const struct checks *checks = &view->model->checks;
    char text[CHECKS_TEXT_BYTES];
    int top = area.rows < 8 ? 1 : 2; /* with the second line of the main screen */
    struct area page = {area.column, area.row + top, area.columns - 1, area.rows - top - 1};
    (void)state;
    view_page(view, cells, "hivetop: safety checks", top > 1, "any key goes back");
    checks_line(checks, text, sizeof text);
    int row = view_paragraph(cells, page, 0, "", 0, view->is_broken ? STYLE_BAD : STYLE_NORMAL,
                             view->is_broken ? "SAFETY VIOLATION" : text);
    row = draw_findings(cells, page, row, checks);
    snprintf(text, sizeof text, "Answers of %ss: %" PRIu64 ", leaders: %" PRIu64,
             model_system(view->model)->member, checks->answers, checks->leaders);
    if (!checks->lacks_hashes)
        format_append(text, sizeof text, ", log hashes that two queens have in common: %" PRIu64,
                      checks->compared);
    row = view_paragraph(cells, page, row + 1, "", 0, STYLE_NORMAL, text);
    static const char *const checked[] = {
        "at most one leader in each term",
        "committed logs are equal: same index, same hash",
        "terms never decrease, not even after a restart",
        "commit and applied index decrease only in a restart, and never below the snapshot",
        "only committed entries are applied",
        NULL};
    static const char *const without_hashes[] = {"at most one leader in each term",
                                                 "term, commit and applied index decrease only in a restart",
                                                 "only committed entries are applied", NULL};
    row++;
    for (const char *const *rule = checks->lacks_hashes ? without_hashes : checked; *rule; rule++)
        row = view_paragraph(cells, page, row, "-", 1, STYLE_NORMAL, *rule);
}
