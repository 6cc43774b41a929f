/* The screen that shows the logs of nodes, the messages of replicas, or the output of a task. Its state is a
 * struct pager. views/messages.c draws it, and also the panel of logs on the main screen. */
#include <assert.h>
#include <time.h>

#include "hive/log.h"
#include "screens/screens.h"
#include "ui/pager.h"
#include "ui/save.h"

/* Returns true unless the screen shows the output of a task. */
static bool is_of_nodes(const struct ui *ui)
{
    return !ui->messages || !messages_is_output(ui->messages);
}

/* Opens or closes the logs of the nodes. If the screen shows the messages of replicas or a task's output, it
 * stays open and switches to the logs. */
static unsigned toggle(const struct press *press)
{
    struct ui *ui = press->ui;
    if (!ui->messages)
        return press_reply(press, EVENT_WARNING, "there are no logs here");
    bool stays = ui_shows(ui, SHOWS_LOGS) && (ui->messages->is_network || !is_of_nodes(ui));
    if (ui->messages->is_network)
        ui->messages->is_network = ui->messages->is_all = false;
    if (ui->output)
        output_open(ui->output, "", "");
    if (stays)
        ui_open(ui, &logs_screen);
    else
        ui_toggle(ui, &logs_screen);
    return REACTION_NONE;
}

/* Opens or closes the messages that the replicas send to each other. */
static unsigned toggle_network(const struct press *press)
{
    struct messages *messages = press->ui->messages;
    if (!messages)
        return REACTION_NONE;
    if (ui_shows(press->ui, SHOWS_LOGS) && messages->is_network)
        ui_close(press->ui, &logs_screen);
    else
        ui_open(press->ui, &logs_screen);
    messages->is_network = messages->is_all = true;
    return REACTION_NONE;
}

/* ---- prompts ---- */

static void set_pattern(struct pattern *pattern, const char *text)
{
    snprintf(pattern->source, sizeof pattern->source, "%.*s", PATTERN_BYTES - 1, text);
    pattern_compile(pattern);
}

/* Goes to a matching line, as the `find` function of struct search. The next match is the one above, since
 * the newest line is at the bottom. Returns NULL on success, and otherwise the text that says why there is no
 * match. */
static const char *find_line(const struct press *press, int direction)
{
    struct pager *pager = press->state;
    struct messages *messages = press->ui->messages;
    pattern_compile(&pager->find);
    pager->at.has_found &= direction != 0;
    if (pager_find(pager, messages, direction < 0 ? -1 : 1, direction != 0))
        return NULL;
    if (direction == 0 && pager_find(pager, messages, -1, false))
        return NULL;
    if (pager->find.problem)
        return pager->find.problem;
    if (direction < 0)
        return "not found below";
    if (messages_has_older(messages))
        return "not found; g loads older lines";
    return direction ? "not found above" : "not found";
}

static unsigned find(const struct press *press)
{
    static_assert(PATTERN_BYTES == UI_FIND_BYTES, "the prompt fills the pattern");
    struct pager *pager = press->state;
    return search_press(press,
                        &(struct search){pager->find.source, &pager->at, sizeof pager->at, find_line, true});
}

/* Handles the keys that the prompts of this screen share: Up and Down scroll the log, and Enter closes the
 * prompt. */
static unsigned prompt_key(const struct press *press)
{
    if (press->code == KEYS_UP || press->code == KEYS_DOWN)
        return keys_press(press->ui, press->model, press->code);
    return press->code == KEYS_ENTER ? REACTION_BACK : REACTION_NONE;
}

/* Handles a key in the filter prompt, and applies the filter while it is typed. The prompt's state is the
 * previous filter, which Escape restores. */
static unsigned type_filter(const struct press *press)
{
    if (press->code == KEYS_EDITED || press->code == KEYS_ESCAPE) {
        set_pattern(&press->ui->messages->filter, press->code == KEYS_EDITED ? press->text : press->state);
        messages_refilter(press->ui->messages);
    }
    return prompt_key(press);
}

/* Handles a key in the prompt for a file name. Enter saves the shown lines to that file. */
static unsigned type_path(const struct press *press)
{
    struct hive_buffer text = {0};
    struct hive_error error = {0};
    if (press->code != KEYS_ENTER || !press->text[0])
        return prompt_key(press);
    size_t lines = messages_append_lines(press->ui->messages, &text);
    if (save_text(press->text, &text, &error))
        press_reply(press, EVENT_BAD, "nothing was saved: %s", error.message);
    else
        press_reply(press, EVENT_GOOD, "%zu line%s saved to %s", lines, lines == 1 ? "" : "s", press->text);
    hive_buffer_finish(&text);
    return REACTION_BACK;
}

static void draw_filter(const struct view *view, const void *state, struct cells *cells)
{
    const char *problem = view->ui->messages->filter.problem;
    char label[128];
    (void)state;
    snprintf(label, sizeof label, "filter%s%s%s: ", view->all.columns >= 60 ? " (~ expression, ! not)" : "",
             problem ? ", " : "", problem ? problem : "");
    view_input(view, cells, view->panels.prompt, label);
}

static unsigned open_filter(const struct press *press)
{
    static const struct screen prompt = {SCREEN_PROMPT, .state_bytes = PATTERN_BYTES,
                                         .text_bytes = PATTERN_BYTES, .key = type_filter,
                                         .draw = draw_filter};
    struct layer *layer = ui_open(press->ui, &prompt);
    memcpy(layer->text, press->ui->messages->filter.source, PATTERN_BYTES);
    memcpy(layer->state, layer->text, PATTERN_BYTES);
    return REACTION_NONE;
}

static unsigned open_save(const struct press *press)
{
    static const struct screen prompt = {EXACT_PROMPT("save to: ", MESSAGES_PATH_BYTES, "nothing was saved"),
                                         .key = type_path, .draw = view_prompt};
    const struct messages *messages = press->ui->messages;
    time_t seconds = (time_t)(messages->unix_ms / 1000);
    struct tm now;
    char text[32] = "";
    if (localtime_r(&seconds, &now))
        strftime(text, sizeof text, "%Y%m%d-%H%M%S", &now);
    snprintf(ui_open(press->ui, &prompt)->text, MESSAGES_PATH_BYTES, "%s-%s.log",
             messages->cluster[0] ? messages->cluster : "hive", text);
    return REACTION_NONE;
}

/* ---- keys ---- */

static unsigned move(const struct press *press)
{
    struct pager *pager = press->state;
    struct messages *messages = press->ui->messages;
    int rows = keys_distance(press->argument ? press->argument : press->code, messages->rows - 1);
    messages_reset_if_switched(messages); /* keys can arrive before the first turn */
    if (rows == KEYS_FAR)
        pager_follow(pager, messages);
    else if (rows == -KEYS_FAR)
        pager_go_first(pager, messages);
    else if (rows)
        pager_scroll(pager, messages, rows);
    return rows ? REACTION_NONE : REACTION_NOT_MINE;
}

/* Scrolls long lines to the left or the right. */
static unsigned shift(const struct press *press)
{
    struct pager *pager = press->state;
    struct messages *messages = press->ui->messages;
    if (press->code == KEYS_LEFT && pager->at.shift > 0)
        pager->at.shift -= MESSAGES_SHIFT_COLUMNS;
    if (press->code == KEYS_RIGHT && !messages->is_wrapped && pager->at.shift < MESSAGE_FILE_LINE_BYTES)
        pager->at.shift += MESSAGES_SHIFT_COLUMNS;
    return REACTION_NONE;
}

static unsigned toggle_follow(const struct press *press)
{
    struct pager *pager = press->state;
    if (pager->at.is_held)
        pager_follow(pager, press->ui->messages);
    else
        pager_scroll(pager, press->ui->messages, 0);
    return REACTION_NONE;
}

static unsigned toggle_wrap(const struct press *press)
{
    struct pager *pager = press->state;
    press->ui->messages->is_wrapped = !press->ui->messages->is_wrapped;
    pager->at.shift = 0;
    return REACTION_NONE;
}

static unsigned change_time(const struct press *press)
{
    static const char *const words[] = {"time of day", "age", "none"};
    struct messages *messages = press->ui->messages;
    messages->time = (messages->time + 1) % MESSAGES_TIMES;
    return press_reply(press, EVENT_INFO, "time in each line: %s", words[messages->time]);
}

static unsigned choose_level(const struct press *press)
{
    press->ui->messages->level = HIVE_LOG_DEBUG + press->code - '1';
    messages_refilter(press->ui->messages);
    return REACTION_NONE;
}

static unsigned toggle_all(const struct press *press)
{
    press->ui->messages->is_all = !press->ui->messages->is_all;
    press->ui->messages->is_chosen = false;
    return REACTION_NONE;
}

static unsigned next_node(const struct press *press)
{
    press->ui->messages->steps += press->code == KEYS_TAB ? 1 : -1;
    return REACTION_NONE;
}

static unsigned refuse_in_output(const struct press *press)
{
    return press_reply(press, EVENT_INFO, "this is the output of one task; l shows the logs of nodes");
}

/* Returns to the main screen, selects the node whose log was shown, and handles the key there, so that the
 * user sees the effect of the action. */
static unsigned act_on_node(const struct press *press)
{
    const struct messages *messages = press->ui->messages;
    const struct node *node = messages->is_open ? model_node(press->model, messages->node) : NULL;
    while (!ui_shows(press->ui, SHOWS_OVERVIEW))
        ui_close(press->ui, ui_screen(press->ui));
    if (node)
        ui_select(press->ui, node);
    return keys_press(press->ui, press->model, press->code);
}

/* Handles Escape: clears the search, or else the filter, or else closes the screen. If no line is shown, the
 * filter is cleared first, as the screen's hint promises. */
static unsigned clear(const struct press *press)
{
    struct pager *pager = press->state;
    struct messages *messages = press->ui->messages;
    size_t begin, end;
    messages_range(messages, &begin, &end);
    if (pager->find.source[0] && (begin < end || !messages->filter.source[0])) {
        set_pattern(&pager->find, "");
        pager->at.has_found = false;
    } else if (messages->filter.source[0]) {
        set_pattern(&messages->filter, "");
        messages_refilter(messages);
    } else {
        return REACTION_BACK;
    }
    return REACTION_NONE;
}

/* clang-format off */
static const struct key keys[] = {
    {{'l'},                     "l",         "Logs",   "the logs of the nodes", KEY_OPENS, toggle},
    {{'M'},                     "M",         "Messages", "what your replicas send, with the contents", KEY_OPENS, toggle_network,
                                             .needs = SYSTEM_MESSAGE_LOG},
    {{'f', '&', KEYS_F(4)},     "f &",       "Filter", "matching lines only; ~ expression, ! not", KEY_OWN, open_filter},
    {{'/', KEYS_F(3)},          "/",         "Find",   "highlight a text and go to its last line", KEY_OWN, find},
    {{'F'},                     "F",         "Follow", "follow new lines (on/off)", KEY_OWN, toggle_follow},
    {{'a'},                     "a",         "All",    "all nodes, or the selected or marked ones", KEY_OWN, toggle_all,
                                             .applies = is_of_nodes},
    {{'w'},                     "w",         "Wrap",   "wrap long lines (on/off)", KEY_OWN, toggle_wrap},
    {{'T'},                     "T",         "Time",   "time of day, age, or neither", KEY_OWN, change_time},
    {{'1', '2', '3', '4'},      "1 2 3 4",   "Level",  "at least debug, info, warning or error", KEY_OWN, choose_level,
                                             .applies = is_of_nodes},
    {{'s'},                     "s",         "Save",   "save the lines that are shown to a file", KEY_OWN, open_save},
    {{'n', 'N'},                "n N",       "Next",   "next match above, below", KEY_OWN, find},
    {{KEYS_TAB, KEYS_BACK_TAB}, "Tab S-Tab", "Node",   "log of the next or previous node", KEY_OWN, next_node,
                                             .applies = is_of_nodes},
    {{'g', KEYS_HOME},          "g Home",    "First",  "first line", KEY_OWN, move},
    {{'G', KEYS_END},           "G End",     "Last",   "last line, and follow", KEY_OWN, move},
    {{KEYS_RIGHT, KEYS_LEFT},   "Right",     "Sideways", "scroll long lines; Left goes back", KEY_OWN, shift},
    {{'K'},                     "K",         "Kill",    .group = KEYS_CHANGE, true, false, act_on_node, .applies = is_of_nodes},
    {{'R'},                     "R",         "Restart", .group = KEYS_CHANGE, true, false, act_on_node, .applies = is_of_nodes},
    {{'b', 'u'},                "b u",       .act = move, KEYS_PAGE_UP}, /* as in less */
    {{'d'},                     "d",         .act = move, KEYS_PAGE_DOWN},
    {{'a', KEYS_TAB, KEYS_BACK_TAB}, .act = refuse_in_output},
    {{'1', '2', '3', '4'},           .act = refuse_in_output},
    {{KEYS_ESCAPE},                  .act = clear},
    {.act = NULL},
};

static const struct shown_key footer[] = {
    {.code = 'K'}, {.code = 'R'}, {.code = 'f'}, {.code = '/'}, {.code = 'F'}, {.code = 'a'}, {.code = 'w'}, {.code = 's'},
    {.code = 'n'}, {.code = 'T'}, {0}};
/* clang-format on */

static unsigned mouse(const struct press *press, enum tag_kind tag)
{
    if (tag != TAG_LINE || press->code != KEYS_MOUSE)
        return REACTION_NOT_MINE;
    pager_click(press->state, press->ui->messages, (size_t)press->argument);
    return REACTION_NONE;
}

static void layout(struct ui *ui, void *state, struct view *view)
{
    struct pager *pager = state;
    pager->columns = view->panels.body.columns;
    ui->messages->rows = view_below(view->panels.body, 1).rows;
}

static void finish(void *state)
{
    struct pager *pager = state;
    pattern_finish(&pager->find);
}

const struct screen logs_screen = {
    .title = "In the logs",
    .place = "in the logs; l opens them",
    .shows = SHOWS_LOGS,
    .state_bytes = sizeof(struct pager),
    .keys = keys,
    .footer = footer,
    .key = move,
    .mouse = mouse,
    .layout = layout,
    .draw = view_messages,
    .finish = finish,
};
