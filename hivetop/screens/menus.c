/* The menus for signals, faults of links, new nodes, clusters and quitting, and the palette, which finds
 * commands, themes and nodes while the user types. Choosing a line does the same as its key, with the same
 * questions and refusals.
 *
 * A menu collects typed letters in the text of its layer. If that text is a name of a line, the line is
 * selected. After any other text, Enter chooses nothing. */
#include <ctype.h>
#include <sys/param.h>

#include "base/text.h"
#include "client/link_values.h"
#include "model/link_faults.h"
#include "screens/screens.h"
#include "terminal/line_editor.h"
#include "terminal/palette.h"

#define MENU_LINES   64 /* the palette offers the best matches only */
#define LINE_NAMES   2
#define FILTER_BYTES 64
#define GAP          2  /* between a line and its hint */
#define HINT_BESIDE  30 /* the hint is left out if the line would get less than this */

struct menu_line {
    char text[128];
    /* The text at the right end, such as a key or an address. */
    char hint[HIVE_ADDRESS_BYTES];
    /* The function that is called when the line is chosen. If it is NULL, the line only closes the menu. */
    unsigned (*choose)(const struct press *press, const struct menu_line *line);
    int value;
    /* The words that name the line, besides its whole text. Unused ones are NULL. */
    const char *names[LINE_NAMES];
    /* How well the line matches the text that is typed into the palette. */
    int score;
};

struct menu {
    char title[128];
    struct menu_line lines[MENU_LINES];
    int count, at;
    /* The typed text names no line. */
    bool is_unmatched;
    /* The last letter if it has moved the selection, or 0. It may begin a name, as k begins "kill". */
    char moved_by;
    /* The menu is the palette, whose title is the text that the user types. */
    bool is_palette;
    /* The target of a signal: the node and the process that it had when the menu was opened. */
    struct action target;
};

/* Carries out the line with the index `at`, and closes the menu. */
static unsigned choose(const struct press *press, int at)
{
    const struct menu *menu = press->state;
    if (at >= menu->count || !menu->lines[at].choose)
        return REACTION_BACK;
    return REACTION_BACK | menu->lines[at].choose(press, &menu->lines[at]);
}

static void move(struct menu *menu, int code)
{
    menu->at = MAX(MIN(menu->at + keys_distance(code, 10), menu->count - 1), 0);
}

/* Returns the index of the first line with a name whose first `bytes` are those of `word`, or -1. */
static int find_line(const struct menu *menu, const char *word, size_t bytes)
{
    for (int at = 0; at < menu->count; at++) {
        const struct menu_line *line = &menu->lines[at];
        bool is_named = strncasecmp(line->text, word, bytes) == 0;
        for (int i = 0; i < LINE_NAMES && line->names[i]; i++)
            is_named |= strncasecmp(line->names[i], word, bytes) == 0;
        if (is_named)
            return at;
    }
    return -1;
}

/* Selects the line that the first `bytes` of the typed text name. */
static void select_named(struct menu *menu, const char *text, size_t bytes)
{
    char typed[FILTER_BYTES];
    snprintf(typed, sizeof typed, "%.*s", (int)bytes, text);
    const char *word = hive_text_trim(typed);
    int at = find_line(menu, word, strlen(word) + 1);
    menu->is_unmatched = word[0] && at < 0;
    if (at >= 0)
        menu->at = at;
}

static void erase_text(const struct press *press)
{
    struct menu *menu = press->state;
    menu->is_unmatched = false;
    press->text[0] = '\0';
    press->ui->top->behind = 0;
}

static unsigned refuse_text(const struct press *press)
{
    press_reply(press, EVENT_WARNING, "\"%s\" is not in this menu; Esc closes it", press->text);
    erase_text(press);
    return REACTION_NONE;
}

/* Treats the typed text as a key if it is a single letter that moves the selection or closes the menu. */
static unsigned take_first_letter(const struct press *press)
{
    struct menu *menu = press->state;
    const char letter = press->text[0], pair[] = {menu->moved_by, letter, '\0'};
    menu->moved_by = 0;
    if (strlen(press->text) != 1)
        return REACTION_NONE;
    if (pair[0] && find_line(menu, pair, 2) >= 0) {
        memcpy(press->text, pair, sizeof pair);
    } else if (keys_distance(letter, 1)) {
        move(menu, letter);
        menu->moved_by = letter;
        erase_text(press);
    } else if (letter == 'q' && find_line(menu, "q", 1) < 0) {
        return REACTION_BACK;
    }
    return REACTION_NONE;
}

static unsigned menu_key(const struct press *press)
{
    struct menu *menu = press->state;
    if (press->code == KEYS_ENTER)
        return menu->is_unmatched ? refuse_text(press) : choose(press, menu->at);
    if (word_is_character(press->code) || press->code == KEYS_BACKSPACE) {
        line_key(press->text, FILTER_BYTES, &press->ui->top->behind, press->code);
        unsigned reactions = take_first_letter(press);
        select_named(menu, press->text, strlen(press->text));
        return reactions;
    }
    if (!menu->is_palette)
        erase_text(press);
    move(menu, press->code);
    return press->code == KEYS_F10 ? REACTION_BACK : REACTION_NONE;
}

static unsigned mouse(const struct press *press, enum tag_kind tag)
{
    if (press->code != KEYS_MOUSE)
        return menu_key(press);
    return tag == TAG_CHOICE ? choose(press, press->argument) : REACTION_BACK;
}

static int width_of(const struct menu *menu)
{
    int text = 0, hint = 0;
    for (int i = 0; i < menu->count; i++) {
        text = MAX(text, cells_width(menu->lines[i].text));
        hint = MAX(hint, cells_width(menu->lines[i].hint));
    }
    return MAX(text + (hint ? GAP + hint : 0), cells_width(menu->title) + 1);
}

static void draw_row(struct cells *cells, struct area area, int row, const struct menu_line *line, int at,
                     bool is_chosen)
{
    enum style style = is_chosen ? STYLE_BUTTON : STYLE_DIALOG;
    int hint = cells_width(line->hint), room = area.columns - (hint ? hint + GAP : 0);
    if (room < cells_width(line->text) && room < HINT_BESIDE) {
        room = area.columns;
        hint = 0;
    }
    cells_put(cells, area.column, row, room, style, line->text);
    cells_put(cells, area.column + area.columns - hint, row, hint, style, line->hint);
    cells_paint(cells, area.column, row, area.columns, style);
    cells_tag(cells, area.column, row, area.columns, TAG(TAG_CHOICE, at));
}

/* Draws a menu in a box, with the selected line in the middle if possible. The palette keeps its size while
 * the user types. */
static void draw(const struct view *view, const void *state, struct cells *cells)
{
    const struct menu *menu = state;
    bool is_typed = menu->is_palette;
    struct area box =
        view_box(view, cells, is_typed ? 76 : width_of(menu) + 4, is_typed ? 18 : menu->count + 4);
    int above = box.rows > MIN(menu->count, 3) + 3 ? 3 : 2; /* the frame, the title, and a gap if it fits */
    struct area inner = {box.column + 2, box.row + above, box.columns - 4, box.rows - above - 1};
    if (inner.rows < 1 || inner.columns < 1)
        return;
    cells_frame(cells, box, STYLE_DIALOG);
    if (is_typed)
        question_draw_typed(view, cells, (struct area){inner.column, box.row + 1, inner.columns, 1},
                            menu->title);
    else
        cells_put(cells, inner.column, box.row + 1, inner.columns, STYLE_DIALOG, menu->title);
    if (!is_typed && above == 3 && view->ui->top->text[0])
        question_draw_typed(view, cells, (struct area){inner.column, box.row + 2, inner.columns, 1},
                            view->ui->top->text);
    int first = MAX(MIN(menu->at - inner.rows / 2, menu->count - inner.rows), 0);
    if (menu->count == 0)
        cells_put(cells, inner.column, inner.row, inner.columns, STYLE_DIALOG, "not found");
    for (int i = first; i < first + inner.rows && i < menu->count; i++)
        draw_row(cells, inner, inner.row + i - first, &menu->lines[i], i,
                 i == menu->at && !menu->is_unmatched);
}

#define MENU SCREEN_OVERLAY, .title = "menu", .state_bytes = sizeof(struct menu), .mouse = mouse, .draw = draw

static const struct screen plain_menu = {MENU, .answers = "\r", .key = menu_key};

static struct menu *open_menu(struct ui *ui, const struct screen *screen, const char *title,
                              const struct menu_line *lines, int count)
{
    struct menu *menu = ui_open(ui, screen)->state;
    snprintf(menu->title, sizeof menu->title, "%s", title);
    for (; menu->count < count; menu->count++)
        menu->lines[menu->count] = lines[menu->count];
    return menu;
}

/* ---- signals, new nodes and clusters ---- */

static unsigned choose_signal(const struct press *press, const struct menu_line *line)
{
    const struct action *target = &((const struct menu *)press->state)->target;
    const struct node *node = model_node_named(press->model, target->node);
    bool is_same = node && node->process.pid == target->process.pid &&
                   node->process.started_at == target->process.started_at;
    if (is_same || press->ui->selection.marked[0][0])
        return actions_ask_about(press, node, (enum action_kind)line->value);
    return press_reply(press, EVENT_WARNING, "the process of %s has ended meanwhile; nothing was done",
                       target->node);
}

unsigned menu_signals(const struct press *press)
{
    static const struct menu_line lines[] = {
        {"SIGTERM", "terminate", choose_signal, .value = ACTION_STOP, .names = {"term", "terminate"}},
        {"SIGKILL", "kill", choose_signal, .value = ACTION_KILL, .names = {"kill"}},
        {"SIGSTOP", "pause", choose_signal, .value = ACTION_PAUSE, .names = {"stop", "pause"}},
        {"SIGCONT", "resume", choose_signal, .value = ACTION_RESUME, .names = {"cont", "resume"}},
    };
    const struct node *node = ui_selected(press->ui, press->model);
    bool has_marks = press->ui->selection.marked[0][0];
    if (!has_marks && !actions_is_possible(press, node, ACTION_KILL))
        return REACTION_NONE;
    struct menu *menu = open_menu(press->ui, &plain_menu, "Send to the marked nodes", lines, 4);
    if (!has_marks) {
        snprintf(menu->target.node, HIVE_NAME_BYTES, "%.*s", HIVE_NAME_BYTES - 1, node->name);
        snprintf(menu->title, sizeof menu->title, "Send to %s", menu->target.node);
        menu->target.process = node->process;
    }
    return REACTION_NONE;
}

static unsigned choose_addition(const struct press *press, const struct menu_line *line)
{
    press->ui->request.action = (struct action){.kind = (enum action_kind)line->value};
    press_reply(press, EVENT_INFO, "adding %s", line->text);
    return REACTION_ACT;
}

unsigned menu_add(const struct press *press)
{
    struct menu_line lines[] = {
        {"a drone", "it runs tasks", choose_addition, .value = ACTION_ADD_DRONE, .names = {"drone"}},
        {"", "it joins the Raft cluster", choose_addition, .value = ACTION_ADD_QUEEN},
    };
    const struct hive_system *sys = model_system(press->model);
    int first = !hive_system_has(sys, SYSTEM_TASKS);
    if (press->ui->rights.no_actions)
        return press_reply(press, EVENT_WARNING, "%s", press->ui->rights.no_actions);
    snprintf(lines[1].text, sizeof lines[1].text, "a %s", sys->member);
    lines[1].names[0] = sys->member;
    open_menu(press->ui, &plain_menu, "Add a node", lines + first, 2 - first);
    return REACTION_NONE;
}

static unsigned choose_cluster(const struct press *press, const struct menu_line *line)
{
    memcpy(press->ui->request.text, line->text, sizeof line->text);
    return REACTION_CLUSTER;
}

void menu_offer_clusters(struct ui *ui, const struct model *model, char (*names)[HIVE_NAME_BYTES],
                         size_t count)
{
    if (count == 0) {
        ui_set_status(ui, model, EVENT_WARNING, "no cluster is running on this machine");
        return;
    }
    struct menu *menu = open_menu(ui, &plain_menu, "Clusters on this machine", NULL, 0);
    for (; menu->count < (int)MIN(count, MENU_LINES); menu->count++) {
        struct menu_line *line = &menu->lines[menu->count];
        line->choose = choose_cluster;
        snprintf(line->text, sizeof line->text, "%s", names[menu->count]);
        if (strcmp(line->text, model->cluster) == 0) {
            snprintf(line->hint, sizeof line->hint, "current");
            menu->at = menu->count;
        }
    }
}

/* ---- faults of links ---- */

#define VALUE_BYTES 40

/* Asks whether to apply the line's value. An invalid value leaves the menu open, so that it can be mended. */
static unsigned choose_link_fault(const struct press *press, const struct menu_line *line)
{
    struct action *action = &press->ui->request.action;
    struct hive_error error;
    action->kind = (enum action_kind)line->value;
    action->change = (struct link_change){0};
    int result = action->kind == ACTION_DELAY ? link_parse_delay(line->hint, &action->change, &error)
                                              : link_parse_loss(line->hint, &action->change, &error);
    if (result)
        return press_reply(press, EVENT_WARNING, "%s", error.message);
    return REACTION_BACK | question_ask(press);
}

/* Gives each line its suggested value. If the user has typed a value, the selected line gets that instead. */
static void fill_values(struct menu *menu, const struct model *model, const char *typed)
{
    snprintf(menu->lines[0].hint, VALUE_BYTES, "%lldms", (long long)link_faults_delay_ms(model));
    snprintf(menu->lines[1].hint, VALUE_BYTES, "%d%%", link_faults_loss_percent(model));
    if (typed[0])
        snprintf(menu->lines[menu->at].hint, VALUE_BYTES, "%s", typed);
}

/* Returns the length of the name in a text such as "lose 50%". No value begins with a letter. */
static size_t measure_name(const char *text)
{
    size_t bytes = 0;
    while (isalpha((unsigned char)text[bytes]) || text[bytes] == ' ')
        bytes++;
    return bytes;
}

/* Handles a key in the menu for links, whose text is a name, a value, or both. */
static unsigned links_key(const struct press *press)
{
    struct menu *menu = press->state;
    if (press->code == KEYS_ENTER)
        return menu->is_unmatched ? refuse_text(press) : choose_link_fault(press, &menu->lines[menu->at]);
    unsigned reactions = REACTION_NONE;
    if (press->code == KEYS_EDITED)
        reactions = take_first_letter(press);
    else if (press->text[0] && measure_name(press->text) == 0) /* a value moves with the selection */
        move(menu, press->code);
    else
        reactions = menu_key(press);
    size_t name_bytes = measure_name(press->text);
    select_named(menu, press->text, name_bytes);
    fill_values(menu, press->model, menu->is_unmatched ? "" : press->text + name_bytes);
    return reactions;
}

static unsigned links_mouse(const struct press *press, enum tag_kind tag)
{
    struct menu *menu = press->state;
    if (press->code != KEYS_MOUSE)
        return links_key(press);
    return tag == TAG_CHOICE ? choose_link_fault(press, &menu->lines[press->argument]) : REACTION_BACK;
}

unsigned menu_links(const struct press *press)
{
    static const struct screen links_menu = {SCREEN_OVERLAY,
                                             .title = "menu",
                                             .state_bytes = sizeof(struct menu),
                                             .text_bytes = VALUE_BYTES,
                                             .is_exact = true,
                                             .key = links_key,
                                             .mouse = links_mouse,
                                             .draw = draw};
    static const struct menu_line lines[] = {
        {"delay each packet by", .value = ACTION_DELAY, .names = {"delay"}},
        {"lose packets", .value = ACTION_LOSE, .names = {"lose", "loss"}},
    };
    if (!actions_aim_at_side(press))
        return REACTION_NONE;
    struct menu *menu = open_menu(press->ui, &links_menu, "", lines, 2);
    snprintf(menu->title, sizeof menu->title, "Spoil the links of %s (type to change the value)",
             press->ui->request.action.node);
    fill_values(menu, press->model, "");
    return REACTION_NONE;
}

/* ---- leaving ---- */

static unsigned choose_end(const struct press *press, const struct menu_line *line)
{
    press->ui->request.is_cluster_ended = line->value;
    return REACTION_QUIT;
}

/* Handles a key in the menu for quitting: y and Ctrl-C stop the cluster, d leaves it running, and n goes
 * back. Within a word, those letters are no keys. */
static unsigned leave_key(const struct press *press)
{
    int letter = press->text[0] || !isascii(press->code) ? 0 : tolower(press->code);
    if (letter == 'y' || press->code == KEYS_CONTROL_C)
        return choose(press, 0);
    if (letter == 'n')
        return REACTION_BACK;
    return letter == 'd' ? choose(press, 1) : menu_key(press);
}

unsigned menu_leave(const struct press *press)
{
    /* A second Ctrl-C confirms only if the first one has opened the menu. */
    static const struct screen after_key = {MENU, .answers = "\ryYdD", .key = leave_key};
    static const struct screen after_interrupt = {MENU, .answers = "\ryYdD\x03", .key = leave_key};
    static const struct menu_line lines[] = {
        {"y    stop it and delete its data", "", choose_end, .value = true, .names = {"stop"}},
        {"d    keep it running in the background", "", choose_end, .value = false, .names = {"keep"}},
        {.text = "Esc  back", .names = {"back"}},
    };
    const struct rights *rights = &press->ui->rights;
    if (!rights->own_cluster[0])
        return REACTION_QUIT;
    struct menu *menu =
        open_menu(press->ui, press->code == KEYS_CONTROL_C ? &after_interrupt : &after_key, "", lines, 3);
    snprintf(menu->title, sizeof menu->title, "Stop the cluster %s, too?", rights->own_cluster);
    if (rights->keeps_own_data)
        snprintf(menu->lines[0].text, sizeof menu->lines[0].text, "y    stop it and keep its data");
    menu->at = 2;
    return REACTION_NONE;
}

/* ---- the palette ---- */

static unsigned choose_key(const struct press *press, const struct menu_line *line)
{
    return keys_press(press->ui, press->model, line->value);
}

static unsigned choose_theme(const struct press *press, const struct menu_line *line)
{
    snprintf(press->ui->theme, sizeof press->ui->theme, "%s", palette_names[line->value]);
    return REACTION_THEME | REACTION_CONFIG;
}

static unsigned choose_node(const struct press *press, const struct menu_line *line)
{
    const struct node *node = model_node(press->model, line->hint);
    if (node)
        ui_select(press->ui, node);
    return REACTION_NONE;
}

/* Inserts a line into the menu in the order of scores, after the lines with the same score. A line with a
 * negative score is ignored, and a full menu drops its worst line. */
static void offer(struct menu *menu, int score, const struct menu_line *line)
{
    int at = menu->count;
    while (at > 0 && menu->lines[at - 1].score < score)
        at--;
    if (score < 0 || at == MENU_LINES)
        return;
    menu->count = MIN(menu->count + 1, MENU_LINES);
    memmove(&menu->lines[at + 1], &menu->lines[at], (size_t)(menu->count - 1 - at) * sizeof *line);
    menu->lines[at] = *line;
    menu->lines[at].score = score;
}

/* Fills the menu with the commands, themes and nodes that match `filter`, the best match first. */
static void fill_palette(const struct ui *ui, const struct model *model, const char *filter,
                         struct menu *menu)
{
    menu->is_palette = true;
    menu->count = menu->at = 0;
    snprintf(menu->title, sizeof menu->title, ":%.*s", FILTER_BYTES, filter);
    for (const struct screen *const *owner = ui->screens; *owner; owner++) {
        for (const struct key *key = (*owner)->keys; key->act; key++) {
            if (!key->help || key->group == KEYS_MOVE || key->act == menu_palette ||
                keys_find(ui, ui_screen(ui), key->codes[0]) != key || !model_supports(model, key->needs))
                continue;
            struct menu_line line = {.choose = choose_key, .value = key->codes[0]};
            snprintf(line.text, sizeof line.text, "%s: %s", key->word, key->help);
            snprintf(line.hint, sizeof line.hint, "%s", key->name);
            offer(menu, fuzzy_score(filter, line.text), &line);
        }
    }
    for (int i = 0; palette_names[i]; i++) {
        struct menu_line line = {.choose = choose_theme, .value = i};
        snprintf(line.text, sizeof line.text, "Theme: %s", palette_names[i]);
        if (strcmp(ui->theme[0] ? ui->theme : palette_names[0], palette_names[i]) == 0)
            snprintf(line.hint, sizeof line.hint, "current");
        offer(menu, fuzzy_score(filter, line.text), &line);
    }
    for (size_t i = 0; i < model->node_count; i++) {
        struct menu_line line = {.choose = choose_node};
        snprintf(line.text, sizeof line.text, "%.*s", HIVE_NAME_BYTES, model->nodes[i]->name);
        snprintf(line.hint, sizeof line.hint, "%s", model->nodes[i]->address);
        int by_name = fuzzy_score(filter, line.text), by_address = fuzzy_score(filter, line.hint);
        offer(menu, by_name > by_address ? by_name : by_address, &line);
    }
}

static unsigned palette_key(const struct press *press)
{
    if (press->code == KEYS_EDITED)
        fill_palette(press->ui, press->model, press->text, press->state);
    return press->code == KEYS_ENTER || keys_distance(press->code, 1) ? menu_key(press) : REACTION_NONE;
}

unsigned menu_palette(const struct press *press)
{
    /* The palette has no `answers`, since it changes nothing without a further question. */
    static const struct screen palette = {MENU, .text_bytes = FILTER_BYTES, .key = palette_key};
    fill_palette(press->ui, press->model, "", ui_open(press->ui, &palette)->state);
    return REACTION_NONE;
}

/* ---- fuzzy matching ---- */

#define SCORE_LETTER 1
#define SCORE_ROW    4 /* for a letter right after the previous match */
#define SCORE_WORD   3 /* for a letter at the beginning of a word */
#define SCORE_FIRST  5 /* for the first letter of the text */
#define SCORE_LAST   1 /* for the last letter of the text, so that "light" finds the theme, not the load */

static bool begins_word(const char *text, const char *at)
{
    return at == text || (!isalnum((unsigned char)at[-1]) && isalnum((unsigned char)*at));
}

/* Returns the score of matching each letter of `pattern` at its earliest place in `text`, starting at `from`.
 * Returns -1 if a letter is not found. */
static int score_from(const char *pattern, const char *text, const char *from)
{
    int score = 0;
    const char *last = NULL, *at = from;
    for (; *pattern; pattern++) {
        if (*pattern == ' ')
            continue;
        while (*at && tolower((unsigned char)*at) != tolower((unsigned char)*pattern))
            at++;
        if (!*at)
            return -1;
        score += SCORE_LETTER + (last && at == last + 1 ? SCORE_ROW : 0) +
                 (begins_word(text, at) ? SCORE_WORD : 0) + (at == text ? SCORE_FIRST : 0) +
                 (at[1] ? 0 : SCORE_LAST);
        last = at++;
    }
    return score;
}

int fuzzy_score(const char *pattern, const char *text)
{
    pattern += strspn(pattern, " ");
    if (!*pattern)
        return 0;
    /* The first match need not be the best ("ill" in "it will kill"), so every start is tried. */
    int best = -1;
    for (const char *from = text; *from; from++) {
        int score = score_from(pattern, text, from);
        best = score > best ? score : best;
    }
    return best;
}
