/* The incremental search that all screens share: / opens the prompt, and n and N go to the next and the
 * previous match. After each typed character, the search starts again from the original position. */
#include "hive/memory.h"
#include "screens/screens.h"

#define HINT_COLUMNS 60 /* a narrower prompt has no room for the syntax */

struct prompt {
    struct search search;
    /* The state of the screen that is searched. */
    void *state;
    /* The search text and a copy of the position from before the prompt was opened. The prompt owns the
     * copy. */
    char last_text[UI_FIND_BYTES];
    void *start;
    /* The message of the last search if it has found nothing, or NULL. */
    const char *miss;
};

static void report(const struct press *press, const struct search *search, const char *miss)
{
    if (miss)
        press_reply(press, EVENT_WARNING, "\"%s\": %s", search->text, miss);
}

/* Restores the position from before the prompt was opened, and searches for `text` from there. */
static void search_again(const struct press *press, struct prompt *prompt, const char *text, int direction)
{
    snprintf(prompt->search.text, UI_FIND_BYTES, "%.*s", UI_FIND_BYTES - 1, text);
    memcpy(prompt->search.position, prompt->start, prompt->search.position_bytes);
    const char *miss = prompt->search.find(press, direction);
    prompt->miss = text[0] ? miss : NULL;
}

static unsigned type(const struct press *press)
{
    struct prompt *prompt = press->state;
    struct press below = {press->ui, press->model, prompt->state, NULL, press->code, 0};
    switch (press->code) {
    case KEYS_EDITED:
        search_again(&below, prompt, press->text, 0);
        break;
    case KEYS_ESCAPE:
        search_again(&below, prompt, "", 0);
        break;
    case KEYS_F(3): /* as in htop */
        if (press->text[0])
            prompt->search.find(&below, 1);
        break;
    case KEYS_UP:
    case KEYS_DOWN:
        return keys_press(press->ui, press->model, press->code);
    case KEYS_ENTER:
        if (!press->text[0] && prompt->last_text[0]) /* the last search goes on, as in less */
            search_again(&below, prompt, prompt->last_text, 1);
        report(press, &prompt->search, prompt->miss);
        return REACTION_BACK;
    }
    return REACTION_NONE;
}

static void draw(const struct view *view, const void *state, struct cells *cells)
{
    const struct prompt *prompt = state;
    struct area area = view->panels.prompt;
    bool has_hint = prompt->search.has_patterns && area.columns >= HINT_COLUMNS && !prompt->miss;
    int width = prompt->miss ? cells_width(prompt->miss) + 1 : 0;
    cells_wipe(cells, area, STYLE_NORMAL);
    if (prompt->miss && area.columns > width + width / 2) {
        area.columns -= width;
        cells_put(cells, area.column + area.columns, area.row, width, STYLE_WARNING, prompt->miss);
    }
    view_input(view, cells, area, has_hint ? "find (~ expression, ! not): " : "find: ");
}

static void finish(void *state)
{
    struct prompt *prompt = state;
    free(prompt->start);
}

static void open_prompt(const struct press *press, const struct search *search)
{
    static const struct screen screen = {SCREEN_PROMPT,
                                         .state_bytes = sizeof(struct prompt),
                                         .text_bytes = UI_FIND_BYTES,
                                         .key = type,
                                         .draw = draw,
                                         .finish = finish};
    struct prompt *prompt = ui_open(press->ui, &screen)->state;
    *prompt = (struct prompt){*search, press->state, .start = hive_calloc(1, search->position_bytes)};
    memcpy(prompt->last_text, search->text, UI_FIND_BYTES);
    memcpy(prompt->start, search->position, search->position_bytes);
    search_again(press, prompt, "", 0);
}

unsigned search_press(const struct press *press, const struct search *search)
{
    if (press->code != 'n' && press->code != 'N')
        open_prompt(press, search);
    else if (search->text[0])
        report(press, search, search->find(press, press->code == 'n' ? 1 : -1));
    else
        press_reply(press, EVENT_INFO, "press / and type a text to find");
    return REACTION_NONE;
}
