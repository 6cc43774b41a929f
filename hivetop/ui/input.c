/* A full-screen view gets its keys first, the table of keys the rest. The mouse does nothing that a key
 * could not do, and asks the same questions. */
#include "ui/input.h"

#include <stdbool.h>
#include <stdint.h>

#include "model/model.h"
#include "terminal/keyboard.h"
#include "terminal/line_editor.h"
#include "ui/dialog.h"
#include "ui/keys.h"
#include "ui/menus.h"
#include "ui/messages.h"
#include "ui/store.h"
#include "ui/tasks.h"

#define WHEEL_ROWS 3

static unsigned text_key(struct ui *ui, const struct model *model, int key)
{
    static const struct {
        unsigned reaction;
        const char *canceled;
    } uses[UI_PURPOSES] = {[UI_TASK] = {REACTION_SUBMIT, "nothing was submitted"},
                           [UI_SCALE] = {REACTION_NONE, "nothing was scaled"},
                           [UI_NOTE] = {REACTION_NOTE, "no note was written"},
                           [UI_SAVE] = {REACTION_SAVE, "nothing was saved"}};
    if (key == KEYS_ENTER) {
        ui->mode = UI_TABLES;
        if (ui->purpose == UI_SCALE && ui->input[0])
            dialog_take_replicas(ui, model);
        return ui->input[0] ? uses[ui->purpose].reaction : REACTION_NONE;
    }
    if (key == KEYS_ESCAPE) {
        ui->mode = UI_TABLES;
        ui_set_status(ui, model, EVENT_INFO, "%s", uses[ui->purpose].canceled);
    }
    return REACTION_NONE;
}

static void help_key(struct ui *ui, int key)
{
    struct help_line ignored[KEYS_HELP_LINES];
    if (ui->is_help_typed && key != KEYS_UP && key != KEYS_DOWN) {
        ui->is_help_typed = key != KEYS_ENTER && key != KEYS_ESCAPE;
        if (key == KEYS_ESCAPE)
            ui->help_find[0] = '\0';
        ui->help_first = 0;
        return;
    }
    int last = keys_help(ui, ignored) - ui->help_rows * (ui->is_wide ? 2 : 1);
    if (key == '/' || key == KEYS_F1 + 2)
        ui->is_help_typed = true;
    else if (key == 'j' || key == KEYS_DOWN)
        ui->help_first++;
    else if (key == 'k' || key == KEYS_UP)
        ui->help_first--;
    else if (key == KEYS_PAGE_DOWN || key == ' ' || key == KEYS_CONTROL_D)
        ui->help_first += ui->help_rows;
    else if (key == KEYS_PAGE_UP || key == KEYS_CONTROL_U)
        ui->help_first -= ui->help_rows;
    else if (key == 'g' || key == KEYS_HOME)
        ui->help_first = 0;
    else if (key == 'G' || key == KEYS_END)
        ui->help_first = last;
    else
        ui->mode = UI_TABLES;
    if (ui->help_first > last)
        ui->help_first = last;
    if (ui->help_first < 0)
        ui->help_first = 0;
}

/* The text field that is open, or NULL. */
static char *open_field(struct ui *ui, size_t *capacity)
{
    *capacity = sizeof ui->input;
    switch (ui->mode) {
    case UI_INPUT:
        return ui->input;
    case UI_DIALOG:
        *capacity = HIVE_NAME_BYTES;
        return ui->needs_name ? ui->input : NULL;
    case UI_FIND:
        *capacity = sizeof ui->find;
        return ui->find;
    case UI_MENU:
        *capacity = sizeof ui->menu.filter;
        return ui->menu.kind == MENU_PALETTE ? ui->menu.filter : NULL;
    case UI_TABLES:
        if (ui->screen == UI_SCREEN_MESSAGES && ui->messages)
            return messages_field(ui->messages, capacity);
        if (ui->screen == UI_SCREEN_STORE)
            return ui->store->typing ? ui->store->input : NULL;
        *capacity = UI_FIND_BYTES;
        return ui->screen == UI_SCREEN_TASKS && ui->tasks && ui->tasks->is_typing ? ui->tasks->find : NULL;
    case UI_HELP:
        *capacity = sizeof ui->help_find;
        return ui->is_help_typed ? ui->help_find : NULL;
    case UI_EVIDENCE:
    case UI_WHY:
        break;
    }
    return NULL;
}

static unsigned pass_to_screen(struct ui *ui, const struct model *model, int key)
{
    unsigned reactions = REACTION_NOT_MINE;
    bool is_find = key == KEYS_F1 + 2, is_filter = key == KEYS_F1 + 3; /* as on the main screen */
    size_t capacity;
    if (!open_field(ui, &capacity))
        key = is_find ? '/' : is_filter ? 'f' : key;
    if (ui->screen == UI_SCREEN_MESSAGES && ui->messages)
        reactions = messages_key(ui->messages, key);
    else if (ui->screen == UI_SCREEN_TASKS && ui->tasks)
        reactions = tasks_key(ui->tasks, key);
    else if (ui->screen == UI_SCREEN_STORE)
        reactions = store_key(ui, model, key);
    if (reactions & REACTION_BACK)
        ui_close_screen(ui);
    return reactions & ~(unsigned)REACTION_BACK;
}

unsigned input_paste(struct ui *ui, const struct model *model, const char *text)
{
    size_t capacity;
    char *field = open_field(ui, &capacity);
    if (field) {
        line_insert(field, capacity, ui->behind, text);
        return input_key(ui, model, KEYS_EDITED);
    }
    ui_set_status(ui, model, EVENT_WARNING,
                  "pasted text was ignored: paste only into text fields, as after S or /");
    return REACTION_NONE;
}

bool input_is_answer(const struct ui *ui, int key)
{
    bool is_enter = key == KEYS_ENTER;
    if (ui->mode == UI_INPUT)
        return is_enter;
    if (ui->mode == UI_DIALOG)
        return is_enter || (!ui->needs_name && (key == 'y' || key == 'Y'));
    return ui->mode == UI_MENU && ui->menu.kind != MENU_PALETTE && (is_enter || ui->menu.kind == MENU_LEAVE);
}

static bool has_something_open(struct ui *ui)
{
    size_t capacity;
    return ui->mode != UI_TABLES || open_field(ui, &capacity);
}

bool input_wants_interrupt_key(struct ui *ui)
{
    return ui->own_cluster[0] || has_something_open(ui);
}

/* To whatever is open. */
static unsigned pass_key(struct ui *ui, const struct model *model, int key)
{
    if (key == KEYS_CONTROL_C) {
        if (ui->mode == UI_MENU && ui->menu.is_interrupt)
            return menu_key(ui, model, 'y');
        if (!input_wants_interrupt_key(ui))
            return REACTION_QUIT; /* it was typed just before it became a signal again */
        if (!has_something_open(ui)) {
            ui_open_menu(ui, MENU_LEAVE);
            ui->menu.is_interrupt = true;
            return REACTION_NONE;
        }
        key = KEYS_ESCAPE; /* as in a shell, it cancels what is being typed or asked */
    }
    switch (ui->mode) {
    case UI_DIALOG:
        return dialog_key(ui, model, key);
    case UI_INPUT:
        return text_key(ui, model, key);
    case UI_FIND:
        return ui_find_key(ui, model, key);
    case UI_MENU:
        return menu_key(ui, model, key);
    case UI_HELP:
        help_key(ui, key);
        return REACTION_NONE;
    case UI_EVIDENCE:
    case UI_WHY:
        ui->mode = UI_TABLES;
        return REACTION_NONE;
    case UI_TABLES:
        break;
    }
    unsigned reactions = pass_to_screen(ui, model, key);
    return reactions & REACTION_NOT_MINE ? keys_press(ui, model, key) : reactions;
}

unsigned input_key(struct ui *ui, const struct model *model, int key)
{
    size_t capacity;
    if (key == KEYS_NONE || key == KEYS_RESIZE)
        return REACTION_NONE;
    if (key == KEYS_CONTROL_L)
        return REACTION_REPAINT;
    ui->status[0] = '\0';
    ui->awaits_leader = false;
    char *field = open_field(ui, &capacity);
    enum line_result result = field ? line_key(field, capacity, &ui->behind, key) : LINE_NOT_MINE;
    if (result == LINE_MOVED)
        return REACTION_NONE;
    if (result == LINE_NOT_MINE && key >= KEYS_ALT) {
        unsigned reactions = input_key(ui, model, KEYS_ESCAPE);
        return reactions | input_key(ui, model, key - KEYS_ALT);
    }
    if (result == LINE_EDITED)
        key = KEYS_EDITED;
    else if (key == KEYS_CONTROL_F || key == KEYS_CONTROL_B) /* on every screen, as in less and vim */
        key = key == KEYS_CONTROL_F ? KEYS_PAGE_DOWN : KEYS_PAGE_UP;
    unsigned reactions = pass_key(ui, model, key);
    if (open_field(ui, &capacity) != field)
        ui->behind = 0;
    return reactions;
}

/* ---- mouse ---- */

static unsigned turn(struct ui *ui, const struct model *model, uint32_t tag, int rows)
{
    if (ui->mode == UI_MENU || ui->mode == UI_HELP ||
        (ui->mode == UI_TABLES && ui->screen != UI_SCREEN_MAIN)) {
        unsigned reactions = REACTION_NONE;
        for (int i = 0; i < (ui->mode == UI_MENU ? 1 : WHEEL_ROWS); i++)
            reactions |= input_key(ui, model, rows > 0 ? KEYS_DOWN : KEYS_UP);
        return reactions;
    }
    if (ui->mode != UI_TABLES)
        return REACTION_NONE;
    if (TAG_KIND_OF(tag) == TAG_DETAILS) {
        ui->details_first += rows; /* render() keeps it in range */
        return REACTION_NONE;
    }
    enum ui_panel focus = ui->panel;
    if (TAG_KIND_OF(tag) == TAG_EVENT)
        ui->panel = UI_PANEL_EVENTS; /* only for this turn */
    else if (TAG_KIND_OF(tag) == TAG_NODE && focus == UI_PANEL_EVENTS)
        ui->panel = UI_PANEL_QUEENS;
    bool is_elsewhere = ui->panel == UI_PANEL_EVENTS;
    ui_move(ui, model, rows);
    if (is_elsewhere)
        ui->panel = focus;
    return REACTION_NONE;
}

/* Selects the event, or explains it if it is selected. */
static unsigned click_event(struct ui *ui, const struct model *model, size_t number)
{
    const struct event *list[EVENT_CAPACITY];
    size_t count = ui_events(ui, model, list);
    bool had_focus = ui->panel == UI_PANEL_EVENTS;
    ui->panel = UI_PANEL_EVENTS;
    if (number == 0 || number > count)
        return REACTION_NONE;
    if (had_focus && ui->event_serial == list[number - 1]->serial)
        return input_key(ui, model, KEYS_ENTER);
    ui->event_serial = list[number - 1]->serial;
    return REACTION_NONE;
}

/* On the main screen, a click opens the list at that task. */
static unsigned click_task(struct ui *ui, const struct model *model, size_t index)
{
    if (ui->screen == UI_SCREEN_TASKS) {
        tasks_click(ui->tasks, index);
        return REACTION_NONE;
    }
    size_t newest = ui->newest ? ui->newest->shown_count : 0;
    if (ui->tasks && index < newest)
        tasks_go_to(ui->tasks, ui->newest->shown[index]);
    else if (ui->tasks && ui->unfinished && index - newest < ui->unfinished->list.count)
        tasks_go_to(ui->tasks, ui->unfinished->list.items[index - newest]);
    return input_key(ui, model, 't');
}

static unsigned click_table(struct ui *ui, const struct model *model, uint32_t tag)
{
    int value = TAG_VALUE_OF(tag);
    switch (TAG_KIND_OF(tag)) {
    case TAG_NODE:
        if ((size_t)value < model->node_count)
            ui_select(ui, model->nodes[value]);
        return REACTION_NONE;
    case TAG_TITLE:
        ui_sort_by(ui, model, (enum sort_column)value);
        return REACTION_CONFIG;
    case TAG_EVENT:
        return click_event(ui, model, (size_t)value);
    case TAG_KEY:
        return input_key(ui, model, value);
    case TAG_TASK:
        return click_task(ui, model, (size_t)value);
    case TAG_STORE:
        store_click(ui->store, (size_t)value);
        return REACTION_NONE;
    case TAG_LINE:
        messages_click(ui->messages, (size_t)value);
        return REACTION_NONE;
    case TAG_TIME: /* to the end of that second */
        ui->seek = SEEK_BY;
        ui->seek_ms = value * INT64_C(1000) - 999 + model->unix_ms % 1000;
        return value > 0 ? REACTION_SEEK : REACTION_NONE;
    default:
        return REACTION_NONE;
    }
}

unsigned input_mouse(struct ui *ui, const struct model *model, uint32_t tag, int wheel)
{
    if (wheel)
        return turn(ui, model, tag, wheel * WHEEL_ROWS);
    switch (ui->mode) {
    case UI_TABLES:
        return click_table(ui, model, tag);
    case UI_HELP:
    case UI_EVIDENCE:
    case UI_WHY:
        ui->mode = UI_TABLES;
        return REACTION_NONE;
    case UI_DIALOG:
        if (TAG_KIND_OF(tag) == TAG_ANSWER)
            return input_key(ui, model, TAG_VALUE_OF(tag) ? 'y' : KEYS_ESCAPE);
        return REACTION_NONE;
    case UI_MENU:
        ui->menu.at = TAG_VALUE_OF(tag);
        return input_key(ui, model, TAG_KIND_OF(tag) == TAG_CHOICE ? KEYS_ENTER : KEYS_ESCAPE);
    case UI_INPUT:
    case UI_FIND:
        return REACTION_NONE;
    }
    return REACTION_NONE;
}
