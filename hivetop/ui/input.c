/* The text field of the top layer gets a key first, its screen the rest. The mouse does nothing that a key
 * could not do, and asks the same questions.
 *
 * A field holds one line of limited length, so it cannot hold everything that is pasted. That does no harm to
 * a search or a note. But if the text must be exact (`is_exact`), the field records why the text differs
 * from the input (`flaw`), and refuses Enter until the user has erased what differs.
 *
 * Pastes count as one until the user types a character. They have several lines if text follows a line end
 * that follows text. A key that moves the cursor or erases returns into the pasted line, so that another
 * paste can replace a part of it. A terminal that does not mark pastes sends a line end as Enter. Only after
 * such an Enter does the pace of the keys decide whether they are pasted. */
#include "ui/input.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "base/text.h"
#include "terminal/cells.h"
#include "terminal/line_editor.h"
#include "ui/keys.h"

#define SEVERAL_LINES "has several lines"
#define TOO_LONG      "is too long"
#define UNPRINTABLE   "has control characters or invalid bytes"
#define INVALID_TEXT  "\ufffd" /* KEYS_INVALID */

/* Returns why Enter refuses the text, or NULL if it does not. */
static const char *find_flaw(const struct layer *layer)
{
    if (!layer->screen->is_exact)
        return NULL;
    return layer->has_invalid_bytes ? UNPRINTABLE : layer->flaw;
}

/* Records a flaw of the text that is about to be inserted. */
static void add_flaw(struct layer *layer, const char *flaw)
{
    if (!layer->flaw)
        memcpy(layer->intact, layer->text, sizeof layer->intact);
    layer->flaw = flaw;
}

/* Applies a typed key to the field. Returns LINE_NOT_MINE if the screen has no field. */
static enum line_result edit_field(struct layer *layer, int key)
{
    if (!layer->screen->text_bytes)
        return LINE_NOT_MINE;
    if (find_flaw(layer) && key == KEYS_CONTROL_U) /* the part behind the cursor has to go, too */
        layer->behind = 0;
    size_t former_bytes = strlen(layer->text);
    enum line_result result = line_key(layer->text, layer->screen->text_bytes, &layer->behind, key);
    if (result == LINE_NOT_MINE)
        return result;
    bool keeps_pasted_line = layer->paste && layer->text[0] && strlen(layer->text) <= former_bytes;
    layer->paste = keeps_pasted_line ? PASTE_IN_LINE : PASTE_NONE;
    if (strncmp(layer->text, layer->intact, strlen(layer->text)) == 0) {
        layer->flaw = NULL;
        layer->intact[0] = '\0';
    }
    if (result == LINE_FULL)
        layer->flaw = TOO_LONG;
    layer->has_invalid_bytes |= key == KEYS_INVALID;
    layer->has_invalid_bytes &= strstr(layer->text, INVALID_TEXT) != NULL;
    return result;
}

/* Inserts a pasted line at the cursor. Most fields omit the blanks around it. Control characters become
 * blanks, but an exact field keeps tabs. */
static void insert_line(struct layer *layer, char *line)
{
    if (!layer->screen->keeps_blanks)
        line = hive_text_trim(line);
    for (char *at = line; *at; at++) {
        bool is_control = (unsigned char)*at < ' ' || *at == KEYS_BACKSPACE;
        if (!is_control || (*at == '\t' && layer->screen->is_exact))
            continue;
        add_flaw(layer, UNPRINTABLE);
        *at = ' ';
    }
    layer->has_invalid_bytes |= strstr(line, INVALID_TEXT) != NULL;
    if (!line_insert(layer->text, layer->screen->text_bytes, layer->behind, line))
        layer->flaw = TOO_LONG;
}

/* Inserts the lines of a paste that have text, with a blank between them. A paste of mere blanks is
 * inserted, too, unless it is a line of its own. */
static void paste_into_field(struct layer *layer, const char *text)
{
    char lines[KEYBOARD_PASTE_BYTES];
    snprintf(lines, sizeof lines, "%s", text);
    const char *separator = "";
    for (char *rest = lines; rest;) {
        char *line = strsep(&rest, "\r");
        bool is_after_line = layer->paste >= PASTE_AFTER_LINE;
        if (line[hive_text_blanks(line)]) {
            line_insert(layer->text, layer->screen->text_bytes, layer->behind, separator);
            if (is_after_line)
                add_flaw(layer, SEVERAL_LINES);
            insert_line(layer, line);
            separator = " ";
            layer->paste = PASTE_IN_LINE;
        } else if (!is_after_line && !strchr(text, '\r')) {
            insert_line(layer, line);
        }
        if (rest && layer->paste == PASTE_IN_LINE)
            layer->paste = PASTE_AFTER_LINE;
    }
    if (strlen(text) + MB_LEN_MAX >= KEYBOARD_PASTE_BYTES) /* the keyboard may have cut such a text */
        layer->flaw = TOO_LONG;
}

bool input_is_answer(const struct ui *ui, int key)
{
    const char *answers = ui->top->screen->answers;
    return answers && !find_flaw(ui->top) && key > 0 && key < 0x80 && strchr(answers, key);
}

bool input_wants_interrupt_key(const struct ui *ui)
{
    return ui->rights.own_cluster[0] || ui->top->screen->kind != SCREEN_FULL;
}

static unsigned close_if_asked(struct ui *ui, const struct screen *screen, unsigned reactions)
{
    if (reactions & REACTION_BACK)
        ui_close(ui, screen);
    return reactions & ~(unsigned)(REACTION_BACK | REACTION_NOT_MINE);
}

static unsigned pass_key(struct ui *ui, const struct model *model, int key)
{
    const struct screen *screen = ui->top->screen;
    if (screen->kind == SCREEN_FULL)
        return keys_press(ui, model, key);
    if (key == KEYS_CONTROL_C && !input_is_answer(ui, key))
        key = KEYS_ESCAPE; /* as in a shell, it cancels what is being typed or asked */
    if (key == KEYS_ESCAPE && screen->canceled)
        ui_set_status(ui, model, EVENT_INFO, "%s", screen->canceled);
    struct press press = {ui, model, ui->top->state, ui->top->text, key, 0};
    unsigned reactions = screen->key ? screen->key(&press) : REACTION_NONE;
    if (reactions & REACTION_BACK)
        word_begin(&ui->word, key, screen->answers != NULL);
    return close_if_asked(ui, screen, reactions | (key == KEYS_ESCAPE ? REACTION_BACK : 0));
}

unsigned input_key(struct ui *ui, const struct model *model, int key)
{
    if (key == KEYS_NONE || key == KEYS_RESIZE)
        return REACTION_NONE;
    if (key == KEYS_CONTROL_L)
        return REACTION_REPAINT;
    bool is_habit = (key == 'y' || key == 'Y') && model->now_ms < ui->habit_until_ms;
    if (is_habit && ui->top->screen->kind == SCREEN_FULL) {
        word_begin(&ui->word, key, true);
        return REACTION_NONE; /* nothing was asked, so it must not copy, or clear the result of the key */
    }
    ui->status.text[0] = '\0';
    ui->selection.awaits_leader = false;
    enum line_result result = edit_field(ui->top, key);
    const char *flaw = find_flaw(ui->top);
    if (flaw)
        ui_set_status(ui, model, EVENT_BAD, "refused: the text %s; Ctrl-U erases it, Esc cancels", flaw);
    if (flaw && key == KEYS_ENTER)
        return REACTION_NONE;
    if (result != LINE_NOT_MINE)
        return result == LINE_EDITED ? pass_key(ui, model, KEYS_EDITED) : REACTION_NONE;
    if (key >= KEYS_ALT) {
        unsigned reactions = input_key(ui, model, KEYS_ESCAPE);
        return reactions | input_key(ui, model, key - KEYS_ALT);
    }
    if (key == KEYS_CONTROL_F || key == KEYS_CONTROL_B) /* on every screen, as in less and vim */
        key = key == KEYS_CONTROL_F ? KEYS_PAGE_DOWN : KEYS_PAGE_UP;
    return pass_key(ui, model, key);
}

unsigned input_paste(struct ui *ui, const struct model *model, const char *text)
{
    if (ui->top->screen->text_bytes) {
        paste_into_field(ui->top, text);
        return input_key(ui, model, KEYS_EDITED);
    }
    ui_set_status(ui, model, EVENT_WARNING,
                  "pasted text was ignored: paste only into text fields, as after S or /");
    return REACTION_NONE;
}

/* Returns true if the key means something else within a paste that the terminal has not marked. */
static bool may_be_pasted(const struct layer *layer, int key)
{
    if (key == KEYS_TAB && layer->screen->keeps_blanks)
        return true;
    bool is_text = key == KEYS_TAB || word_is_character(key);
    return is_text && layer->screen->is_exact && layer->paste == PASTE_AFTER_ENTER;
}

bool input_needs_pace(const struct ui *ui, int key)
{
    return may_be_pasted(ui->top, key) || input_is_answer(ui, key);
}

unsigned input_paced_key(struct ui *ui, const struct model *model, int key, bool is_followed)
{
    struct layer *layer = ui->top;
    bool is_alone = !is_followed && !layer->was_followed;
    layer->was_followed = is_followed;
    if (may_be_pasted(layer, key) && !is_alone) {
        char text[RUNE_TEXT_BYTES];
        rune_encode((wchar_t)key, text);
        return input_paste(ui, model, text);
    }
    if (!input_is_answer(ui, key) || !(layer->is_unseen || is_followed))
        return input_key(ui, model, key);
    if (layer->text[hive_text_blanks(layer->text)]) {
        layer->paste = PASTE_AFTER_ENTER;
    } else if (is_followed) { /* a blank line */
        layer->text[0] = '\0';
        layer->behind = 0;
    }
    ui_set_status(ui, model, EVENT_WARNING, INPUT_TOO_FAST);
    return REACTION_NONE;
}

unsigned input_mouse(struct ui *ui, const struct model *model, uint32_t tag, int wheel)
{
    const struct screen *screen = ui->top->screen;
    struct press press = {ui, model, ui->top->state, ui->top->text, KEYS_MOUSE, TAG_VALUE_OF(tag)};
    if (wheel)
        press.code = wheel > 0 ? KEYS_DOWN : KEYS_UP;
    else if (TAG_KIND_OF(tag) == TAG_KEY && screen->kind == SCREEN_FULL)
        return input_key(ui, model, press.argument);
    unsigned reactions = screen->mouse ? screen->mouse(&press, TAG_KIND_OF(tag)) : REACTION_NOT_MINE;
    for (int i = 0; wheel && reactions == REACTION_NOT_MINE && i < INPUT_WHEEL_ROWS; i++)
        input_key(ui, model, press.code);
    return close_if_asked(ui, screen, reactions);
}
