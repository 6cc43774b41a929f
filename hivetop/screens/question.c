/* The dialog that asks for confirmation before an action. Enter means no, unless yes is selected. If the
 * action would leave the cluster without a majority, the user must type the name of the node instead. */
#include <sys/param.h>

#include "screens/screens.h"

#define BOX_ROWS     7  /* in a frame: question, effect, warning, blank, and the answers or the name */
#define ANSWER_WIDTH 11 /* "[ Yes (y) ]" */

struct question {
    bool needs_name, is_yes_chosen;
};

static bool must_type_name(const struct model *model, const struct action *action)
{
    return action->kind != ACTION_RESTART && quorum_is_lost_by(model, action);
}

/* Returns the leader if the action cuts it off and the system can show the steps of a write. Returns NULL
 * otherwise. */
static const struct node *find_isolated_leader(const struct model *model, const struct action *action)
{
    const struct node *leader = summary_leader(model);
    bool is_isolated = action->kind == ACTION_PARTITION && leader && action_names_node(action, leader->name);
    return is_isolated && model_supports(model, SYSTEM_EVENTS) ? leader : NULL;
}

/* Returns true if the action's node still exists and still has the process that the action names. Otherwise,
 * says so in the status line. The restart of a node that is not running is always allowed, and its process is
 * cleared from the action.
 *
 * The launcher checks the process, too. This check reports the reason, and covers nodes that were not running
 * when the dialog was opened. */
static bool is_still_meant(struct ui *ui, const struct model *model, struct action *action)
{
    const struct node *node = model_node_named(model, action->node);
    if (action->kind == ACTION_RESTART && node && node_needs_start(node)) {
        action->process = (struct hive_process){0}; /* the launcher would refuse one that has ended */
        return true;
    }
    bool is_list = action_is_on_side(action) || action->kind == ACTION_TIME_OUT;
    if ((!node && action->node[0] && !action_is_on_task(action) && !is_list) ||
        (action_is_on_process(action) && (!node || node->process.pid != action->process.pid ||
                                          node->process.started_at != action->process.started_at))) {
        ui_set_status(ui, model, EVENT_WARNING, "the process of %s has ended meanwhile; nothing was done",
                      action->node);
        return false;
    }
    return true;
}

struct action *question_actions(struct ui *ui, size_t *count)
{
    bool has_parts = ui->request.action.is_on_several;
    *count = has_parts ? ui->request.part_count : 1;
    return has_parts ? ui->request.parts : &ui->request.action;
}

static bool needs_launcher(const struct action *action)
{
    return action_is_on_process(action) || action->kind == ACTION_CUT || action->kind == ACTION_HEAL ||
           action_is_on_side(action) || action->kind == ACTION_TIME_OUT;
}

unsigned question_confirm(const struct press *press)
{
    struct ui *ui = press->ui;
    size_t count;
    struct action *action = &ui->request.action, *parts = question_actions(ui, &count);
    char object[3 * HIVE_NAME_BYTES];
    if (ui->rights.no_actions && needs_launcher(action)) /* the launcher was suspended or ended meanwhile */
        return press_reply(press, EVENT_WARNING, "nothing was done: %s", ui->rights.no_actions);
    for (size_t i = 0; i < count; i++) {
        if (!is_still_meant(ui, press->model, &parts[i]))
            return REACTION_NONE;
    }
    action_object(action, object, sizeof object);
    press_reply(press, EVENT_INFO, "%s %s", action_words[action->kind].doing, object);
    if (action_is_on_side(action)) /* with the marks, X would cut one more link instead of healing */
        memset(ui->selection.marked, 0, sizeof ui->selection.marked);
    return REACTION_ACT;
}

static unsigned cancel(const struct press *press)
{
    const struct action *action = &press->ui->request.action;
    char object[3 * HIVE_NAME_BYTES];
    action_object(action, object, sizeof object);
    press_reply(press, EVENT_INFO, "canceled: %s was not changed", object);
    return REACTION_BACK;
}

/* Handles a key while the user types the node's name to confirm. After a wrong name, the dialog stays open,
 * since the main screen would otherwise take the letters of the next attempt as commands. */
static unsigned name_key(const struct press *press)
{
    const char *name = press->ui->request.action.node;
    if (press->code == KEYS_ENTER && strcmp(press->text, name) == 0)
        return REACTION_BACK | question_confirm(press);
    if (press->code == KEYS_ENTER && press->text[0]) {
        press_reply(press, EVENT_WARNING, "\"%s\" is not %s; Esc cancels", press->text, name);
        press->text[0] = '\0';
        press->ui->top->behind = 0;
        return REACTION_NONE;
    }
    return press->code == KEYS_ENTER || press->code == KEYS_ESCAPE ? cancel(press) : REACTION_NONE;
}

/* Handles a key that does not confirm. A character that is no answer leaves the dialog open, since it may
 * begin a word such as "okay". */
static unsigned decline(const struct press *press)
{
    int code = press->code;
    if (!word_is_character(code) || code == 'n' || code == 'N' || code == 'q')
        return cancel(press);
    press->ui->word.state = WORD_REFUSED;
    return press_reply(press, EVENT_WARNING,
                       "that is no answer: wait a moment, and press y or n; Esc cancels");
}

/* Handles a key in the dialog that asks for yes or no. If the leader is being cut off, E means yes, followed
 * by a write to that leader. */
static unsigned choice_key(const struct press *press)
{
    struct question *question = press->state;
    int code = press->code;
    if (code == KEYS_LEFT || code == KEYS_RIGHT || code == KEYS_TAB) {
        question->is_yes_chosen = !question->is_yes_chosen;
        return REACTION_NONE;
    }
    struct action *action = &press->ui->request.action;
    const struct node *leader = code == 'E' ? find_isolated_leader(press->model, action) : NULL;
    if (leader) {
        action->is_before_write = true;
        memcpy(action->member, leader->address, sizeof action->member);
    } else if (code != 'y' && code != 'Y' && !(code == KEYS_ENTER && question->is_yes_chosen)) {
        return decline(press);
    }
    /* Other queens may have failed since the dialog was opened. The user must then type the name as well. */
    bool needs_name = must_type_name(press->model, action);
    return REACTION_BACK | (needs_name ? question_ask(press) : question_confirm(press));
}

static unsigned mouse(const struct press *press, enum tag_kind tag)
{
    static const int codes[] = {KEYS_ESCAPE, 'y', 'E'};
    if (tag != TAG_ANSWER || press->code != KEYS_MOUSE)
        return REACTION_NONE;
    struct press answer = *press;
    answer.code = codes[press->argument];
    return choice_key(&answer);
}

/* ---- drawing ---- */

/* Writes why the requested action costs the majority: too few voters will run, or their links are cut. */
static void warn_of_lost_majority(const struct view *view, char *text, size_t bytes)
{
    const struct action *action = &view->ui->request.action;
    const struct summary *summary = &view->summary;
    const char *when = action->kind == ACTION_RESTART ? "until it is back" : "will be left";
    const char *member = model_system(view->model)->member;
    int left = quorum_count_left(view->model, summary, action);
    if (left < summary->needed)
        snprintf(text, bytes, "No majority %s: only %d of %d %ss", when, left, summary->queens, member);
    else
        snprintf(text, bytes, "No majority %s: no %s reaches %d of %d", when, member, summary->needed,
                 summary->queens);
}

/* Writes a warning about the requested action to `text`, such as the loss of the majority or of the leader.
 * The text is empty if there is nothing to warn of. */
static void warn(const struct view *view, char *text, size_t bytes)
{
    const struct action *action = &view->ui->request.action;
    const struct summary *summary = &view->summary;
    bool is_isolation = action->kind == ACTION_PARTITION && !strchr(action->node, ',');
    bool unseats = is_isolation || (action_is_on_process(action) && action->kind != ACTION_RESUME);
    const struct node *node = model_node_named(view->model, action->node);
    bool unseats_leader = unseats && summary->leader && action_names_node(action, summary->leader->name);
    const char *leader = unseats_leader && action->is_on_several ? summary->leader->name : "It";
    text[0] = '\0';
    if (quorum_is_lost_by(view->model, action))
        warn_of_lost_majority(view, text, bytes);
    else if (unseats_leader && summary->spare > 0)
        snprintf(text, bytes, "%.60s is the leader: the others will elect a new one", leader);
    else if (unseats_leader && summary->queens_up > summary->needed) /* only faults leave no queen spare */
        snprintf(text, bytes, "%.60s is the leader, and links between %ss have faults", leader,
                 model_system(view->model)->member);
    else if (summary->leader && is_isolation && node && node->condition == CONDITION_DOWN)
        snprintf(text, bytes, "It is down; the leader is %.60s", summary->leader->name);
}

/* Returns the line of the dialog that describes what the action will do. */
static const char *effect(const struct action *action)
{
    if (action->is_schedule)
        return action->kind == ACTION_STOP_TASK ? "the schedule ends, with its present run"
                                                : "an extra run starts now";
    return !action->is_service                ? action_words[action->kind].effect
           : action->kind == ACTION_STOP_TASK ? "the service ends, with all its instances"
                                              : "its instances are replaced, one after the other";
}

static void draw_answers(bool is_yes_chosen, bool offers_write, struct cells *cells, struct area line)
{
    const char *answers[] = {is_yes_chosen ? "  No (n)" : "[ No (n) ]",
                             is_yes_chosen ? "[ Yes (y) ]" : "  Yes (y)", "Yes, then write to it (E)"};
    for (int i = 0, left = 0; i < 2 + offers_write && left < line.columns; i++, left += ANSWER_WIDTH + 1) {
        int room = MIN(line.columns - left, MAX(ANSWER_WIDTH, cells_width(answers[i])));
        enum style style = i == is_yes_chosen ? STYLE_BUTTON : STYLE_DIALOG;
        cells_put(cells, line.column + left, line.row, room, style, answers[i]);
        cells_tag(cells, line.column + left, line.row, room, TAG(TAG_ANSWER, i));
    }
}

void question_draw_typed(const struct view *view, struct cells *cells, struct area line, const char *text)
{
    int used = cells_put(cells, line.column, line.row, line.columns, STYLE_DIALOG, text);
    int behind = cells_width(text + strlen(text) - view->ui->top->behind);
    cells->cursor_column = line.column + MIN(used, line.columns - 1) - behind;
    cells->cursor_row = line.row;
}

/* Draws the question in the last one or two rows, for a screen that is too small for the box. The keys to
 * press are always shown. */
static void draw_line(const struct view *view, const struct question *question, struct cells *cells,
                      const char *text)
{
    struct area area = view->all;
    char answer[2 * HIVE_NAME_BYTES + 16];
    if (question->needs_name)
        snprintf(answer, sizeof answer, "Type %s: %.*s", view->ui->request.action.node, HIVE_NAME_BYTES,
                 view->ui->top->text);
    else
        snprintf(answer, sizeof answer, "%s", question->is_yes_chosen ? "n/[Y]" : "y/[N]");
    bool is_split = area.rows > 1 && cells_width(text) + 1 + cells_width(answer) > area.columns;
    int row = MAX(area.rows - 1, 0) - is_split;
    cells_wipe(cells, (struct area){0, row, area.columns, 1 + is_split}, STYLE_DIALOG);
    int used = cells_put(cells, 0, row, area.columns, STYLE_DIALOG, text);
    if (is_split)
        cells_put(cells, 0, row + 1, area.columns, STYLE_DIALOG, answer);
    else
        cells_put(cells, used + 1, row, area.columns - used - 1, STYLE_DIALOG, answer);
}

static void draw(const struct view *view, const void *state, struct cells *cells)
{
    const struct question *question = state;
    const struct action *action = &view->ui->request.action;
    char text[128], warning[128], typed[256] = "";
    action_question(action, text, sizeof text);
    warn(view, warning, sizeof warning);
    if (view->all.rows < BOX_ROWS || view->all.columns < cells_width(text) + 4) {
        draw_line(view, question, cells, text);
        return;
    }
    if (question->needs_name)
        snprintf(typed, sizeof typed, "To confirm, type %s and press Enter: %.*s", action->node,
                 HIVE_NAME_BYTES, view->ui->top->text);
    const char *lines[] = {text, effect(action), warning};
    int width = question->needs_name ? cells_width(typed) + 1 : 2 * ANSWER_WIDTH + 1;
    for (int i = 0; i < 3; i++)
        width = MAX(width, cells_width(lines[i]));
    struct area box = view_box(view, cells, width + 4, BOX_ROWS);
    struct area last = {box.column + 2, box.row + box.rows - 2, box.columns - 4, 1};
    cells_frame(cells, box, STYLE_DIALOG);
    for (int i = 0; i < 3; i++)
        cells_put(cells, last.column, box.row + 1 + i, last.columns, STYLE_DIALOG, lines[i]);
    if (question->needs_name)
        question_draw_typed(view, cells, last, typed);
    else
        draw_answers(question->is_yes_chosen, find_isolated_leader(view->model, action) != NULL, cells, last);
}

#define QUESTION                                                                                             \
    SCREEN_OVERLAY, .title = "question", .state_bytes = sizeof(struct question), .mouse = mouse, .draw = draw

static const struct screen by_choice = {QUESTION, .answers = "\ryYE", .key = choice_key};
static const struct screen by_name = {QUESTION, .text_bytes = HIVE_NAME_BYTES, .answers = "\r",
                                      .key = name_key};

unsigned question_ask(const struct press *press)
{
    bool needs_name = must_type_name(press->model, &press->ui->request.action);
    struct question *question = ui_open(press->ui, needs_name ? &by_name : &by_choice)->state;
    question->needs_name = needs_name;
    return REACTION_NONE;
}
