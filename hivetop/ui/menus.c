/* A line does the same as a key would, with the same questions and refusals. */
#include "ui/menus.h"

#include <ctype.h>
#include <stdbool.h>
#include <stddef.h>
#include <string.h>

#include "hive/limits.h"
#include "model/model.h"
#include "terminal/keyboard.h"
#include "terminal/palette.h"
#include "ui/dialog.h"
#include "ui/keys.h"
#include "ui/ui.h"

const char *menu_title(const struct ui *ui, char *text, size_t bytes)
{
    switch (ui->menu.kind) {
    case MENU_SIGNALS:
        snprintf(text, bytes, "Send to %s", ui->marked[0][0] ? "the marked nodes" : ui->menu.node);
        break;
    case MENU_ADD:
        snprintf(text, bytes, "Add a node");
        break;
    case MENU_CLUSTERS_LIST:
        snprintf(text, bytes, "Clusters on this machine");
        break;
    case MENU_PALETTE:
        snprintf(text, bytes, ":%s", ui->menu.filter);
        break;
    case MENU_LEAVE:
        snprintf(text, bytes, "Stop the cluster %s, too?", ui->own_cluster);
        break;
    }
    return text;
}

/* ---- lines ---- */

static const struct menu_line signals[] = {
    {"SIGTERM", "terminate", MENU_ACTION, ACTION_STOP},
    {"SIGKILL", "kill", MENU_ACTION, ACTION_KILL},
    {"SIGSTOP", "pause", MENU_ACTION, ACTION_PAUSE},
    {"SIGCONT", "resume", MENU_ACTION, ACTION_RESUME},
};

static const struct menu_line additions[] = {
    {"a drone", "it runs tasks", MENU_ACTION, ACTION_ADD_DRONE},
    {"a queen", "it joins the Raft cluster", MENU_ACTION, ACTION_ADD_QUEEN},
};

/* Each line begins with its key. The last one is selected first. */
static const struct menu_line ways_to_leave[] = {
    {"y    stop it and delete its data", "", MENU_END, 1},
    {"d    keep it running in the background", "", MENU_END, 0},
    {"Esc  back", "", MENU_BACK, 0},
};
#define LEAVE_LINES (int)(sizeof ways_to_leave / sizeof *ways_to_leave)
_Static_assert(LEAVE_LINES == MENU_LEAVE_BACK + 1, "the last line closes the menu");

/* The best lines so far. Equally good ones keep their order. */
struct best {
    struct menu_line *lines;
    int scores[MENU_LINES];
    size_t count;
};

static void offer(struct best *best, int score, const struct menu_line *line)
{
    size_t at = best->count;
    while (at > 0 && best->scores[at - 1] < score)
        at--;
    if (score < 0 || at == MENU_LINES)
        return;
    size_t moved = (best->count < MENU_LINES ? best->count : MENU_LINES - 1) - at;
    memmove(&best->lines[at + 1], &best->lines[at], moved * sizeof *line);
    memmove(&best->scores[at + 1], &best->scores[at], moved * sizeof *best->scores);
    best->lines[at] = *line;
    best->scores[at] = score;
    best->count = at + moved + 1;
}

static size_t palette_lines(const struct ui *ui, const struct model *model, struct menu_line *lines)
{
    struct best best = {.lines = lines};
    const char *filter = ui->menu.filter;
    for (const struct key *key = keys_table; key->name; key++) {
        if (!key->act || key->group == KEYS_MOVE || key->codes[0] == ':' || !keys_is_valid(ui, key) ||
            keys_replay_help(ui, key))
            continue;
        struct menu_line line = {.choice = MENU_KEY, .value = key->codes[0]};
        snprintf(line.text, sizeof line.text, "%s: %s", key->word, key->help);
        snprintf(line.hint, sizeof line.hint, "%s", key->name);
        offer(&best, fuzzy_score(filter, line.text), &line);
    }
    for (int i = 0; palette_names[i]; i++) {
        struct menu_line line = {.choice = MENU_THEME, .value = i};
        snprintf(line.text, sizeof line.text, "Theme: %s", palette_names[i]);
        if (strcmp(ui->theme[0] ? ui->theme : palette_names[0], palette_names[i]) == 0)
            snprintf(line.hint, sizeof line.hint, "current");
        offer(&best, fuzzy_score(filter, line.text), &line);
    }
    for (size_t i = 0; i < model->node_count; i++) {
        struct menu_line line = {.choice = MENU_NODE, .value = (int)i};
        snprintf(line.text, sizeof line.text, "%.*s", HIVE_NAME_BYTES, model->nodes[i]->name);
        snprintf(line.hint, sizeof line.hint, "%s", model->nodes[i]->address);
        int by_name = fuzzy_score(filter, line.text), by_address = fuzzy_score(filter, line.hint);
        offer(&best, by_name > by_address ? by_name : by_address, &line);
    }
    return best.count;
}

static size_t fixed_lines(const struct menu_line *from, size_t count, struct menu_line *lines)
{
    memcpy(lines, from, count * sizeof *lines);
    return count;
}

size_t menu_lines(const struct ui *ui, const struct model *model, struct menu_line lines[MENU_LINES])
{
    switch (ui->menu.kind) {
    case MENU_SIGNALS:
        return fixed_lines(signals, sizeof signals / sizeof *signals, lines);
    case MENU_ADD:
        if (!hive_system_has(model_system(model), SYSTEM_TASKS)) {
            lines[0] = additions[1];
            snprintf(lines[0].text, sizeof lines[0].text, "a %s", model_system(model)->member);
            return 1;
        }
        return fixed_lines(additions, sizeof additions / sizeof *additions, lines);
    case MENU_CLUSTERS_LIST:
        for (size_t i = 0; i < ui->menu.cluster_count; i++) {
            lines[i] = (struct menu_line){.choice = MENU_CLUSTER, .value = (int)i};
            snprintf(lines[i].text, sizeof lines[i].text, "%s", ui->menu.clusters[i]);
            if (strcmp(ui->menu.clusters[i], model->cluster) == 0)
                snprintf(lines[i].hint, sizeof lines[i].hint, "current");
        }
        return ui->menu.cluster_count;
    case MENU_PALETTE:
        return palette_lines(ui, model, lines);
    case MENU_LEAVE:
        fixed_lines(ways_to_leave, LEAVE_LINES, lines);
        if (ui->keeps_own_data)
            snprintf(lines[0].text, sizeof lines[0].text, "y    stop it and keep its data");
        return LEAVE_LINES;
    }
    return 0;
}

/* ---- choosing ---- */

static unsigned choose_action(struct ui *ui, const struct model *model, enum action_kind kind)
{
    if (ui->menu.kind == MENU_ADD) {
        ui->action = (struct action){.kind = kind};
        ui_set_status(ui, model, EVENT_INFO, "adding a %s",
                      kind == ACTION_ADD_QUEEN ? model_system(model)->member : "drone");
        return REACTION_ACT;
    }
    const struct node *node = model_node_named(model, ui->menu.node);
    if (ui->marked[0][0])
        return dialog_open(ui, model, NULL, kind);
    if (node && node->process.pid == ui->menu.process.pid &&
        node->process.started_at == ui->menu.process.started_at)
        return dialog_open(ui, model, node, kind);
    ui_set_status(ui, model, EVENT_WARNING, "the process of %s has ended meanwhile; nothing was done",
                  ui->menu.node);
    return REACTION_NONE;
}

static unsigned choose(struct ui *ui, const struct model *model, int at)
{
    struct menu_line lines[MENU_LINES];
    size_t count = menu_lines(ui, model, lines);
    ui->mode = UI_TABLES;
    if (at < 0 || (size_t)at >= count)
        return REACTION_NONE;
    const struct menu_line *line = &lines[at];
    switch (line->choice) {
    case MENU_KEY:
        return keys_press(ui, model, line->value);
    case MENU_NODE: /* goes there */
        ui_open_screen(ui, UI_SCREEN_MAIN);
        ui->has_all_events = false;
        ui_select(ui, model->nodes[line->value]);
        return REACTION_NONE;
    case MENU_ACTION:
        return choose_action(ui, model, (enum action_kind)line->value);
    case MENU_CLUSTER:
        snprintf(ui->cluster, sizeof ui->cluster, "%s", ui->menu.clusters[line->value]);
        return REACTION_CLUSTER;
    case MENU_THEME:
        snprintf(ui->theme, sizeof ui->theme, "%s", palette_names[line->value]);
        return REACTION_THEME | REACTION_CONFIG;
    case MENU_END:
        ui->is_cluster_ended = line->value;
        return REACTION_QUIT;
    case MENU_BACK:
        return REACTION_NONE;
    }
    return REACTION_NONE;
}

static void move(struct ui *ui, const struct model *model, int lines_down)
{
    struct menu_line lines[MENU_LINES];
    int count = (int)menu_lines(ui, model, lines);
    ui->menu.at += lines_down;
    if (ui->menu.at >= count)
        ui->menu.at = count - 1;
    if (ui->menu.at < 0)
        ui->menu.at = 0;
}

unsigned menu_key(struct ui *ui, const struct model *model, int key)
{
    bool is_typed = ui->menu.kind == MENU_PALETTE;
    for (int i = 0; ui->menu.kind == MENU_LEAVE && i < LEAVE_LINES; i++) {
        if (key == ways_to_leave[i].text[0])
            return choose(ui, model, i);
    }
    switch (key) {
    case KEYS_ENTER:
        return choose(ui, model, ui->menu.at);
    case KEYS_ESCAPE:
        ui->mode = UI_TABLES;
        return REACTION_NONE;
    case KEYS_UP:
    case KEYS_DOWN:
        move(ui, model, key == KEYS_DOWN ? 1 : -1);
        return REACTION_NONE;
    case KEYS_PAGE_UP:
    case KEYS_PAGE_DOWN:
        move(ui, model, key == KEYS_PAGE_DOWN ? 10 : -10);
        return REACTION_NONE;
    default:
        break;
    }
    if (is_typed) {
        ui->menu.at = key == KEYS_EDITED ? 0 : ui->menu.at;
    } else if (key == 'j' || key == 'k') {
        move(ui, model, key == 'j' ? 1 : -1);
    } else {
        ui->mode = UI_TABLES;
    }
    return REACTION_NONE;
}

/* ---- fuzzy matching ---- */

#define SCORE_LETTER 1
#define SCORE_ROW    4 /* right after the previous match */
#define SCORE_WORD   3 /* at the beginning of a word ... */
#define SCORE_FIRST  5 /* ... or of the text */

static bool begins_word(const char *text, const char *at)
{
    return at == text || (!isalnum((unsigned char)at[-1]) && isalnum((unsigned char)*at));
}

/* The score if each letter is matched at its first place from `from` on. */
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
                 (begins_word(text, at) ? SCORE_WORD : 0) + (at == text ? SCORE_FIRST : 0);
        last = at++;
    }
    return score;
}

/* The first match need not be the best ("ill" in "it will kill"), so every start is tried. */
int fuzzy_score(const char *pattern, const char *text)
{
    pattern += strspn(pattern, " ");
    if (!*pattern)
        return 0;
    int best = -1;
    for (const char *from = text; *from; from++) {
        int score = score_from(pattern, text, from);
        best = score > best ? score : best;
    }
    return best;
}
