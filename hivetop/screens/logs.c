/* The screen with the logs of nodes, the messages of replicas, or the output of a task. */
#include <time.h>

#include "hive/log.h"
#include "screens/screens.h"
#include "ui/messages.h"
#include "ui/save.h"

static bool is_of_nodes(const struct ui *ui)
{
    return !ui->messages || !messages_is_output(ui->messages);
}

/* From the messages of replicas or an output, it only changes to the logs. */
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
    if (!stays)
        ui_toggle(ui, &logs_screen);
    return REACTION_NONE;
}

static unsigned toggle_network(const struct press *press)
{
    struct messages *messages = press->ui->messages;
    if (!messages)
        return REACTION_NONE;
    if (!ui_shows(press->ui, SHOWS_LOGS) || messages->is_network)
        ui_toggle(press->ui, &logs_screen);
    messages->is_network = messages->is_all = true;
    return REACTION_NONE;
}

/* ---- prompts ---- */

/* The state before typing, to which Escape returns. */
struct before {
    char pattern[PATTERN_BYTES];
    struct messages_place bottom;
    int shift;
    bool was_following;
};

static void set_pattern(struct pattern *pattern, const char *text)
{
    snprintf(pattern->source, sizeof pattern->source, "%.*s", PATTERN_BYTES - 1, text);
    pattern_compile(pattern);
}

static unsigned find_next(const struct press *press)
{
    struct messages *messages = press->ui->messages;
    bool is_up = press->code != 'N';
    if (!messages->find.source[0])
        return press_reply(press, EVENT_INFO, "press / and type a text to find");
    if (messages_find(messages, is_up ? 1 : -1, true))
        return REACTION_NONE;
    return press_reply(press, EVENT_WARNING, "no line %s has \"%s\"%s", is_up ? "above" : "below",
                       messages->find.source,
                       is_up && messages_has_older(messages) ? "; g loads older lines" : "");
}

/* What the three prompts have in common. */
static unsigned prompt_key(const struct press *press)
{
    if (press->code == KEYS_UP || press->code == KEYS_DOWN)
        messages_scroll(press->ui->messages, keys_distance(press->code, 1));
    return press->code == KEYS_ENTER ? REACTION_BACK : REACTION_NONE;
}

static unsigned type_filter(const struct press *press)
{
    const struct before *before = press->state;
    if (press->code == KEYS_EDITED || press->code == KEYS_ESCAPE) {
        set_pattern(&press->ui->messages->filter, press->code == KEYS_EDITED ? press->text : before->pattern);
        messages_refilter(press->ui->messages);
    }
    return prompt_key(press);
}

/* Searches after each typed character, from the last visible line upwards. */
static unsigned type_find(const struct press *press)
{
    struct messages *messages = press->ui->messages;
    const struct before *before = press->state;
    if (press->code == KEYS_EDITED || press->code == KEYS_ESCAPE) {
        set_pattern(&messages->find, press->code == KEYS_EDITED ? press->text : "");
        messages->has_found = false;
        messages->bottom = before->bottom;
        messages->shift = before->shift;
        messages->is_following = before->was_following;
        if (!messages_find(messages, 1, false))
            messages_find(messages, -1, false);
    } else if (press->code == KEYS_F(3)) { /* as in htop */
        find_next(press);
    } else if (press->code == KEYS_ENTER && !press->text[0] && before->pattern[0]) {
        set_pattern(&messages->find, before->pattern); /* the last search goes on, as in less */
        messages->has_found = true;                    /* `found` is still the last match */
        find_next(press);
    } else if (press->code == KEYS_ENTER && press->text[0] && !messages->has_found) {
        press_reply(press, EVENT_WARNING, "\"%s\" was not found%s", press->text,
                    messages_has_older(messages) ? "; g loads older lines" : "");
    }
    return prompt_key(press);
}

static unsigned type_path(const struct press *press)
{
    struct hive_buffer text = {0};
    struct hive_error error = {0};
    if (press->code == KEYS_ESCAPE)
        return press_reply(press, EVENT_INFO, "nothing was saved");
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

static void draw_pattern(const struct view *view, const void *state, struct cells *cells)
{
    const struct screen *screen = view->ui->top->screen;
    const struct messages *messages = view->ui->messages;
    const char *problem = screen->key == type_filter ? messages->filter.problem : messages->find.problem;
    char label[128];
    (void)state;
    snprintf(label, sizeof label, "%s%s%s%s: ", screen->title,
             view->all.columns >= 60 ? " (~ expression, ! not)" : "", problem ? ", " : "",
             problem ? problem : "");
    view_input(view, cells, view->panels.prompt, label);
}

#define PATTERN .state_bytes = sizeof(struct before), .text_bytes = PATTERN_BYTES, .draw = draw_pattern

static unsigned open_filter(const struct press *press)
{
    static const struct screen prompt = {SCREEN_PROMPT, "filter", PATTERN, .key = type_filter};
    struct layer *layer = ui_open(press->ui, &prompt);
    memcpy(layer->text, press->ui->messages->filter.source, PATTERN_BYTES);
    memcpy(((struct before *)layer->state)->pattern, layer->text, PATTERN_BYTES);
    return REACTION_NONE;
}

static unsigned open_find(const struct press *press)
{
    static const struct screen prompt = {SCREEN_PROMPT, "find", PATTERN, .key = type_find};
    struct messages *messages = press->ui->messages;
    struct before *before = ui_open(press->ui, &prompt)->state;
    *before = (struct before){"", messages->bottom, messages->shift, messages->is_following};
    memcpy(before->pattern, messages->find.source, PATTERN_BYTES);
    set_pattern(&messages->find, "");
    messages->has_found = false;
    return REACTION_NONE;
}

static unsigned open_save(const struct press *press)
{
    static const struct screen prompt = {SCREEN_PROMPT, "save to: ", .text_bytes = MESSAGES_PATH_BYTES,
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
    struct messages *messages = press->ui->messages;
    int rows = keys_distance(press->argument ? press->argument : press->code, messages->rows - 1);
    messages_reset_if_switched(messages); /* keys can arrive before the first turn */
    if (rows == KEYS_FAR)
        messages_follow(messages);
    else if (rows == -KEYS_FAR)
        messages_go_first(messages);
    else if (rows)
        messages_scroll(messages, rows);
    return rows ? REACTION_NONE : REACTION_NOT_MINE;
}

static unsigned shift(const struct press *press)
{
    struct messages *messages = press->ui->messages;
    if (press->code == KEYS_LEFT && messages->shift > 0)
        messages->shift -= MESSAGES_SHIFT_COLUMNS;
    if (press->code == KEYS_RIGHT && !messages->is_wrapped && messages->shift < MESSAGE_FILE_LINE_BYTES)
        messages->shift += MESSAGES_SHIFT_COLUMNS;
    return REACTION_NONE;
}

static unsigned toggle_follow(const struct press *press)
{
    if (press->ui->messages->is_following)
        messages_scroll(press->ui->messages, 0);
    else
        messages_follow(press->ui->messages);
    return REACTION_NONE;
}

static unsigned toggle_wrap(const struct press *press)
{
    press->ui->messages->is_wrapped = !press->ui->messages->is_wrapped;
    press->ui->messages->shift = 0;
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

/* The action is about the node whose log is shown. The main screen shows its effect. */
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

/* Clears the search, then the filter. If that leaves no line, the screen says that Esc clears the filter. */
static unsigned clear(const struct press *press)
{
    struct messages *messages = press->ui->messages;
    size_t begin, end;
    messages_range(messages, &begin, &end);
    if (messages->find.source[0] && (begin < end || !messages->filter.source[0])) {
        set_pattern(&messages->find, "");
        messages->has_found = false;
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
    {{'/', KEYS_F(3)},          "/",         "Find",   "highlight a text and go to its last line", KEY_OWN, open_find},
    {{'F'},                     "F",         "Follow", "follow new lines (on/off)", KEY_OWN, toggle_follow},
    {{'a'},                     "a",         "All",    "all nodes, or the selected or marked ones", KEY_OWN, toggle_all,
                                             .applies = is_of_nodes},
    {{'w'},                     "w",         "Wrap",   "wrap long lines (on/off)", KEY_OWN, toggle_wrap},
    {{'T'},                     "T",         "Time",   "time of day, age, or neither", KEY_OWN, change_time},
    {{'1', '2', '3', '4'},      "1 2 3 4",   "Level",  "at least debug, info, warning or error", KEY_OWN, choose_level,
                                             .applies = is_of_nodes},
    {{'s'},                     "s",         "Save",   "save the lines that are shown to a file", KEY_OWN, open_save},
    {{'n', 'N'},                "n N",       "Next",   "next match above, below", KEY_OWN, find_next},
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
    messages_click(press->ui->messages, (size_t)press->argument);
    return REACTION_NONE;
}

static void layout(struct ui *ui, void *state, struct view *view)
{
    (void)state;
    ui->messages->columns = view->panels.body.columns;
    ui->messages->rows = view_below(view->panels.body, 1).rows;
}

const struct screen logs_screen = {
    .title = "In the logs",
    .place = "in the logs; l opens them",
    .shows = SHOWS_LOGS,
    .keys = keys,
    .footer = footer,
    .key = move,
    .mouse = mouse,
    .layout = layout,
    .draw = view_messages,
};
