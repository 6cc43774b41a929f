/* The prompts that every screen has: for a command that a drone runs, a note, and the name of a recording. */
#include "screens/screens.h"

/* Handles a key in a prompt. The prompt's state is the reaction that Enter requests for the text. */
static unsigned type(const struct press *press)
{
    const unsigned *reaction = press->state;
    /* A command runs only after it was on the screen. Otherwise, the line end of a paste that the terminal
     * has not marked would run it. */
    if (press->code == KEYS_EDITED && *reaction == REACTION_SUBMIT)
        press->ui->top->is_unseen = true;
    if (press->code != KEYS_ENTER)
        return REACTION_NONE;
    memcpy(press->ui->request.text, press->text, UI_INPUT_BYTES);
    bool has_default = *reaction == REACTION_SUBMIT; /* the example */
    return REACTION_BACK | (press->text[0] || has_default ? *reaction : REACTION_NONE);
}

#define PASSES_TEXT .state_bytes = sizeof(unsigned), .answers = "\r", .key = type
#define PROMPT(...) EXACT_PROMPT(__VA_ARGS__), PASSES_TEXT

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

static const struct screen task_prompt = {PROMPT("run on a drone: ", UI_INPUT_BYTES, "nothing was submitted"),
                                          .keeps_blanks = true, .draw = draw_command};
static const struct screen note_prompt = {SCREEN_PROMPT,
                                          "note: ",
                                          PASSES_TEXT,
                                          .text_bytes = EVENT_TEXT_BYTES,
                                          .canceled = "no note was written",
                                          .draw = view_prompt};
static const struct screen save_prompt = {
    PROMPT("save the last hour as: ", UI_INPUT_BYTES, "nothing was saved"), .draw = view_prompt};

/* Opens a prompt whose text is passed on with `reaction`. */
static unsigned ask(struct ui *ui, const struct screen *prompt, unsigned reaction)
{
    *(unsigned *)ui_open(ui, prompt)->state = reaction;
    return REACTION_NONE;
}

unsigned prompt_task(const struct press *press)
{
    return ask(press->ui, &task_prompt, REACTION_SUBMIT);
}

unsigned prompt_note(const struct press *press)
{
    press->ui->request.time_ms = press->model->unix_ms;
    return ask(press->ui, &note_prompt, REACTION_NOTE);
}

unsigned prompt_save(const struct press *press)
{
    const char *cluster = press->model->cluster;
    if (ui_is_replay(press->ui))
        return press_reply(press, EVENT_INFO, "this is a recording already");
    ask(press->ui, &save_prompt, REACTION_SAVE);
    snprintf(press->ui->top->text, UI_INPUT_BYTES, "%s.jsonl", cluster[0] ? cluster : "hive");
    return REACTION_NONE;
}
