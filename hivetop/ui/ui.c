/* The life of the shared state, and the status line. */
#include "ui/ui.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>

void ui_init(struct ui *ui, const struct screen *const *screens, int64_t interval_ms)
{
    for (const struct screen *const *screen = screens + 1; *screen; screen++)
        assert((*screen)->title && (*screen)->place && (*screen)->keys);
    *ui = (struct ui){.screens = screens, .interval_ms = interval_ms};
    ui_open(ui, screens[0]);
}

void ui_finish(struct ui *ui)
{
    while (ui->top)
        ui_close(ui, ui->top->screen);
}

void ui_forget(struct ui *ui)
{
    ui_close_showing(ui, SHOWS_ALL_EVENTS);
    ui->selection = (struct selection){.awaits_leader = true};
    ui->lists.find[0] = '\0';
    ui->lists.is_filtered = false;
}

static void set_status(struct status *status, const struct model *model, enum event_level level,
                       const char *format, va_list arguments) __attribute__((format(printf, 4, 0)));

static void set_status(struct status *status, const struct model *model, enum event_level level,
                       const char *format, va_list arguments)
{
    vsnprintf(status->text, sizeof status->text, format, arguments);
    status->level = level;
    status->repeats_event = false;
    status->until_ms = level == EVENT_BAD ? INT64_MAX : model->now_ms + UI_STATUS_SHOW_MS;
}

void ui_set_status(struct ui *ui, const struct model *model, enum event_level level, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    set_status(&ui->status, model, level, format, arguments);
    va_end(arguments);
}

unsigned press_reply(const struct press *press, enum event_level level, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    set_status(&press->ui->status, press->model, level, format, arguments);
    va_end(arguments);
    return REACTION_NONE;
}

bool ui_has_status(const struct ui *ui, const struct model *model)
{
    return ui->status.text[0] && model->now_ms < ui->status.until_ms;
}

bool ui_is_now(const struct ui *ui)
{
    return !ui_is_past(ui) && !ui_is_replay(ui);
}

bool ui_is_past(const struct ui *ui)
{
    return (ui->moment.shown_ms || ui->moment.is_frozen) && !ui_is_replay(ui);
}

bool ui_is_replay(const struct ui *ui)
{
    return ui->moment.replay[0];
}

bool ui_is_for_scripts(const struct ui *ui)
{
    return ui->is_print_out && !ui->is_export;
}
