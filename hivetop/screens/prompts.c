/* The prompts that every screen has: for a text task, a note, and the name of a recording. */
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
    if (press->code != KEYS_ENTER)
        return REACTION_NONE;
    memcpy(press->ui->request.text, press->text, UI_INPUT_BYTES);
    return REACTION_BACK | (press->text[0] ? purpose->reaction : REACTION_NONE);
}

#define PROMPT                                                                                               \
    SCREEN_PROMPT, .state_bytes = sizeof(struct purpose), .text_bytes = UI_INPUT_BYTES, .answers = "\r",     \
                   .key = type, .draw = view_prompt

static const struct screen task_prompt = {PROMPT, .title = "text task: "};
static const struct screen note_prompt = {PROMPT, .title = "note: "};
static const struct screen save_prompt = {PROMPT, .title = "save the last hour as: "};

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
