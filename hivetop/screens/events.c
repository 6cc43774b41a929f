/* The screen that shows all events, and two pages that any key closes: the causes of an event, and the
 * results of the safety checks. */
#include "screens/screens.h"

unsigned events_toggle(const struct press *press)
{
    ui_close_showing(press->ui, SHOWS_RING | SHOWS_RAFT_LOG);
    press->ui->selection.panel = UI_PANEL_EVENTS;
    ui_toggle(press->ui, &events_screen);
    return REACTION_NONE;
}

unsigned events_explain(const struct press *press)
{
    const struct event *list[EVENT_CAPACITY];
    size_t count = ui_events(press->ui, press->model, list), at = ui_selected_event(press->ui, list, count);
    if (at < count && list[at]->decision)
        return raft_log_open_at(press, list[at]->decision);
    if (at == count || !list[at]->has_causes)
        return press_reply(press, EVENT_INFO, "what led to this event is not known");
    press->ui->selection.event_serial = list[at]->serial; /* it stays selected if newer events arrive */
    ui_open(press->ui, &why_screen);
    return REACTION_NONE;
}

static const struct shown_key footer[] = {{.code = 'K'},
                                          {.code = 'R'},
                                          {KEYS_ENTER, .word = "why"},
                                          {.code = '/'},
                                          {.code = 'n'},
                                          {.code = KEYS_PAGE_DOWN},
                                          {0}};

const struct screen events_screen = {
    .shows = SHOWS_OVERVIEW | SHOWS_ALL_EVENTS,
    .base = &overview_screen,
    .footer = footer,
    .mouse = overview_mouse,
    .layout = view_layout_panels,
    .draw = view_panels,
    .close = ui_focus_nodes,
};

static unsigned page_key(const struct press *press)
{
    (void)press;
    return REACTION_BACK;
}

static unsigned page_mouse(const struct press *press, enum tag_kind tag)
{
    (void)tag;
    return press->code == KEYS_MOUSE ? REACTION_BACK : REACTION_NONE;
}

const struct screen why_screen = {SCREEN_OVERLAY, .key = page_key, .mouse = page_mouse, .draw = view_why};
const struct screen checks_screen = {SCREEN_OVERLAY, .key = page_key, .mouse = page_mouse,
                                     .draw = view_evidence};
