/* The prompts that every screen has: for a command that a drone runs, a note, and the name of a recording. */
#include "screens/screens.h"

/* The reaction that Enter requests for the typed text, and the status that Escape shows. */
struct purpose {
    unsigned reaction;
    const char *canceled;
};

static unsigned type(const struct press *press)
{
    const struct purpose *purpose = press->state;
    if (press->code == KEYS_ESCAPE)
        return press_reply(press, EVENT_INFO, "%s", purpose->canceled);
    /* A command runs only after it was on the screen. Otherwise, the line end of a paste that the terminal
     * has not marked would run it. */
    if (press->code == KEYS_EDITED && purpose->reaction == REACTION_SUBMIT)
        press->ui->top->is_unseen = true;
    if (press->code != KEYS_ENTER)
        return REACTION_NONE;
    memcpy(press->ui->request.text, press->text, UI_INPUT_BYTES);
    bool has_default = purpose->reaction == REACTION_SUBMIT; /* the example */
    return REACTION_BACK | (press->text[0] || has_default ? purpose->reaction : REACTION_NONE);
}

#define PROMPT(bytes, function)                                                                              \
    SCREEN_PROMPT, .state_bytes = sizeof(struct purpose), .text_bytes = (bytes), .is_exact = true,           \
                   .answers = "\r", .key = type, .draw = (function)

/* Draws the prompt for a command. While it is empty, it says what Enter alone does. */
static void draw_command(const struct view *view, const void *state, struct cells *cells)
{
    struct area area = view->panels.prompt;
    view_prompt(view, state, cells);
    if (view->ui->top->text[0] || cells->cursor_column < 0)
        return;
    int column = cells->cursor_column + 1;
    cells_put(cells, column, area.row, area.column + area.columns - column, STYLE_DIM,
              "a shell command, or Enter alone for an example service");
}

static const struct screen task_prompt = {PROMPT(UI_INPUT_BYTES, draw_command), .title = "run on a drone: "};
static const struct screen note_prompt = {PROMPT(EVENT_TEXT_BYTES, view_prompt), .title = "note: "};
static const struct screen save_prompt = {PROMPT(UI_INPUT_BYTES, view_prompt),
                                          .title = "save the last hour as: "};

/* Opens a prompt whose text is passed on with `reaction`. The status `canceled` is shown after Escape. */
static unsigned ask(struct ui *ui, const struct screen *prompt, unsigned reaction, const char *canceled)
{
    *(struct purpose *)ui_open(ui, prompt)->state = (struct purpose){reaction, canceled};
    return REACTION_NONE;
}

unsigned prompt_task(const struct press *press)
{
    return ask(press->ui, &task_prompt, REACTION_SUBMIT, "nothing was submitted");
}

unsigned prompt_note(const struct press *press)
{
    press->ui->request.time_ms = press->model->unix_ms;
    return ask(press->ui, &note_prompt, REACTION_NOTE, "no note was written");
}

unsigned prompt_save(const struct press *press)
{
    const char *cluster = press->model->cluster;
    if (ui_is_replay(press->ui))
        return press_reply(press, EVENT_INFO, "this is a recording already");
    ask(press->ui, &save_prompt, REACTION_SAVE, "nothing was saved");
    snprintf(press->ui->top->text, UI_INPUT_BYTES, "%s.jsonl", cluster[0] ? cluster : "hive");
    return REACTION_NONE;
}
