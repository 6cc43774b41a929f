/* The first line, with the cluster in numbers, and the second line, which says how it is. If the screen is
 * narrow, parts are left out. */
#include "hive/clock.h"

#include "model/crowding.h"
#include "model/format.h"
#include "ui/keys.h"
#include "ui/program_output.h"
#include "ui/task_poller.h"
#include "views/view.h"

/* ---- the first line ---- */

struct part {
    char text[HIVE_ADDRESS_BYTES + 32];
    enum style style;
    /* The part with the highest rank is left out first; 0: never. */
    int rank;
};

#define PARTS 6
#define GAP   3 /* between two parts */

static int parts_width(const struct part *parts)
{
    int width = 0;
    for (int i = 0; i < PARTS; i++) {
        if (parts[i].text[0])
            width += cells_width(parts[i].text) + (width == 0 ? 0 : GAP);
    }
    return width;
}

static void drop_until_fit(struct part *parts, int width)
{
    while (parts_width(parts) > width) {
        int victim = -1;
        for (int i = 0; i < PARTS; i++) {
            if (parts[i].text[0] && parts[i].rank && (victim < 0 || parts[i].rank > parts[victim].rank))
                victim = i;
        }
        if (victim < 0)
            return;
        parts[victim].text[0] = '\0';
    }
}

/* The last part is at the right end. */
static void draw_parts(struct cells *cells, struct area area, struct part *parts)
{
    drop_until_fit(parts, area.columns - 1);
    cells_paint(cells, area.column, area.row, area.columns, STYLE_TITLE);
    int column = 0;
    for (int i = 0; i < PARTS; i++) {
        int width = cells_width(parts[i].text);
        if (!width)
            continue;
        column += column ? GAP : parts[i].text[0] == ' ' ? 0 : 1;
        if (i == PARTS - 1 && column < area.columns - width)
            column = area.columns - width;
        column += cells_put(cells, area.column + column, area.row, area.columns - column, parts[i].style,
                            parts[i].text);
    }
}

#define WRITE(part, ...) snprintf((part).text, sizeof(part).text, __VA_ARGS__)

/* The time that is shown: now, or a moment of the past. */
static void write_time(const struct view *view, struct part *part)
{
    const struct ui *ui = view->ui;
    char interval[FORMAT_BYTES], time[FORMAT_BYTES], behind[FORMAT_BYTES] = "";
    format_interval(ui->interval_ms, interval);
    hive_clock_format_local(view->model->unix_ms, time);
    time[8] = '\0';
    part->style = STYLE_TITLE_NOTE;
    if (ui->moment.replay[0]) {
        WRITE(*part, "%s", ui->moment.replay);
    } else if (ui->moment.shown_ms || ui->moment.is_frozen) {
        if (ui->moment.live_ms > view->model->unix_ms)
            format_age(ui->moment.live_ms - view->model->unix_ms, behind);
        WRITE(*part, "%s %s%s%s", ui->moment.is_frozen ? "FROZEN" : "PAST", time, behind[0] ? " -" : "",
              behind);
    } else if (!ui->is_print_out) {
        WRITE(*part, "LIVE %s", interval);
        part->style = STYLE_TITLE;
    }
}

static void write_tasks(const struct view *view, struct part *part)
{
    const struct summary *summary = &view->summary;
    if (!summary->leader || !model_supports(view->model, SYSTEM_TASKS))
        return;
    const struct hive_task_counts *tasks = &summary->leader->health.tasks;
    long long running = tasks->running, waiting = tasks->pending + tasks->assigned;
    if (waiting || ui_is_for_scripts(view->ui))
        WRITE(*part, "tasks %lld running, %lld waiting", running, waiting);
    else if (running)
        WRITE(*part, "tasks %lld running", running);
}

void view_header(const struct view *view, struct cells *cells, struct area area)
{
    const struct summary *summary = &view->summary;
    const struct hive_system *sys = model_system(view->model);
    double rate = model_rate(view->model);
    const char *old = summary->is_old ? "~" : "";
    unsigned long long term = summary->term, commit = summary->commit;
    struct part parts[PARTS] = {{.rank = 3, .style = STYLE_TITLE}, {.rank = 0, .style = STYLE_TITLE},
                                {.rank = 0, .style = STYLE_TITLE}, {.rank = 2, .style = STYLE_TITLE},
                                {.rank = 4, .style = STYLE_TITLE}, {.rank = 1, .style = STYLE_TITLE}};
    const char *unnamed = sys->program == SYSTEM_PROGRAM_BUNDLED ? "hivetop" : sys->title;
    const char *name = view->model->cluster[0] ? view->model->cluster : unnamed;
    WRITE(parts[0], " %s", name);
    if (view->model->slow) { /* it explains why everything takes long, so it stays on narrow screens */
        WRITE(parts[0], " %.12s SLOW x%d", name, view->model->slow);
        parts[0].rank = 1;
    }
    if (view->ui->hides_joined_cluster) { /* WELL must not be mistaken for the state of the joined cluster */
        format_append(parts[0].text, sizeof parts[0].text, " (NOT THE JOINED CLUSTER)");
        parts[0].rank = 0;
    }
    char count[FORMAT_BYTES], leader[HIVE_ADDRESS_BYTES] = "";
    const char *absence = summary->may_work_unseen ? "leader unknown" : "no leader";
    summary_count(summary, count, sizeof count);
    WRITE(parts[1], "%ss %s", sys->member, count);
    if (summary->leader)
        node_short_name(view->model, summary->leader, area.columns / 3, leader);
    if (summary->leader && !model_is_known(view->model, term))
        WRITE(parts[2], "leader %s", leader);
    else if (summary->leader)
        WRITE(parts[2], "leader %s, term %llu", leader, term);
    else if (term > 0)
        WRITE(parts[2], "%s, term %s%llu", absence, old, term);
    else
        WRITE(parts[2], "%s", absence);
    WRITE(parts[3], "commit %s%llu", old, commit);
    bool is_rate_wanted = rate >= 1 || view->model->load.rate || ui_is_for_scripts(view->ui);
    if (summary->leader && rate >= 0 && is_rate_wanted)
        WRITE(parts[3], "commit %llu +%.0f/s", commit, rate);
    if (!model_is_known(view->model, commit) || (!commit && summary->may_work_unseen))
        parts[3].text[0] = '\0';
    write_tasks(view, &parts[4]);
    write_time(view, &parts[5]);
    draw_parts(cells, area, parts);
}

/* Everything on a screen that is too small for panels. */
void view_line(const struct view *view, struct cells *cells, struct area area)
{
    const struct summary *summary = &view->summary;
    if (ui_has_status(view->ui, view->model)) {
        cells_put(cells, area.column, area.row, area.columns, view_event_styles[view->ui->status.level],
                  view->ui->status.text);
        return;
    }
    const char *old = summary->is_old ? "~" : "";
    struct part parts[PARTS] = {
        {.style = view->diagnosis.severity == SEVERITY_BAD ? STYLE_BAD_BLOCK : STYLE_TITLE},
        {.style = STYLE_TITLE, .rank = 1},
        {.style = STYLE_TITLE, .rank = 2},
        {.style = STYLE_TITLE, .rank = 3}};
    WRITE(parts[0], "%s", view->diagnosis.label);
    summary_count(summary, parts[1].text, sizeof parts[1].text);
    if (summary->leader)
        WRITE(parts[2], "*%s", summary->leader->name);
    if (model_is_known(view->model, summary->term))
        WRITE(parts[3], "%st%llu", old, (unsigned long long)summary->term);
    draw_parts(cells, area, parts);
}

/* ---- the second line ---- */

/* "p select q2, then R restart": the key that helps, drawn at the right end, and perhaps the next one. */
struct hint {
    int code;
    char word[HIVE_ADDRESS_BYTES + 16];
    int next_code;
    const char *next_word;
};

/* The key does here what it does on the main screen: R restarts a task in the list of tasks, and an overlay
 * takes all keys. */
static bool is_main_key(const struct view *view, int code)
{
    const struct ui *ui = view->ui;
    const struct key *key = keys_find(ui, ui_screen(ui), code);
    bool is_output = ui_shows(ui, SHOWS_LOGS) && ui->output && ui->output->task[0];
    bool is_here = (code == 'q' && ui->top->below) || (code == 'l' && ui_shows(ui, SHOWS_LOGS)) ||
                   (code == 't' && (ui_shows(ui, SHOWS_TASKS) || is_output));
    return ui->top->screen->kind == SCREEN_FULL && !is_here && key == keys_find(ui, ui->screens[0], code) &&
           model_supports(view->model, key->needs);
}

/* A key for the node, which may have to be selected first. */
static void offer(struct hint *hint, const struct node *node, bool is_selected, int code, const char *word,
                  const char *preposition)
{
    if (is_selected) {
        *hint = (struct hint){.code = code};
        snprintf(hint->word, sizeof hint->word, "%s%s %s", word, preposition, node->name);
    } else {
        *hint = (struct hint){.code = 'p', .next_code = code, .next_word = word};
        snprintf(hint->word, sizeof hint->word, "select %s", node->name);
    }
}

/* With marks, the key that helps would do something else, so they have to go first. Escape removes them only
 * on the main screen. */
static void offer_unmarking(const struct view *view, struct hint *hint, int next_code, const char *next_word)
{
    if (!view->ui->top->below)
        *hint = (struct hint){KEYS_ESCAPE, "unmark", next_code, next_word};
    else if (ui_shows(view->ui, SHOWS_OVERVIEW))
        *hint = (struct hint){.code = KEYS_ESCAPE, .word = "back"};
}

/* Offers X for all links. With two marked nodes, X would cut or heal only the link between them. */
static void offer_healing(const struct view *view, struct hint *hint)
{
    const struct node *marked[UI_MARKS];
    if (ui_marked(view->ui, view->model, marked) == 2)
        offer_unmarking(view, hint, 'X', "heal");
    else
        *hint = (struct hint){.code = 'X', .word = "heal the links"};
}

/* Returns true if the node is marked, and all other marked nodes need the same remedy. */
static bool are_marked_like(const struct view *view, const struct node *node)
{
    const struct node *marked[UI_MARKS];
    for (size_t i = ui_marked(view->ui, view->model, marked); i-- > 0;) {
        if (marked[i]->condition != node->condition)
            return false;
    }
    return ui_is_marked(view->ui, node);
}

/* Which keys help now. `code` is 0 if none does. */
static void find_hint(const struct view *view, const struct diagnosis *diagnosis, struct hint *hint)
{
    static const struct {
        int code;
        const char *word;
    } remedies[ACTION_COUNT] = {[ACTION_RESTART] = {'R', "restart"}, [ACTION_RESUME] = {'P', "resume"}};
    const struct ui *ui = view->ui;
    const struct node *node = model_node(view->model, diagnosis->node), *selected = view->selected;
    if (node && selected && node->condition != CONDITION_UP && selected->condition == node->condition &&
        selected->role == node->role)
        node = selected; /* it needs the same, and is nearer */
    bool is_launchers = node && node->is_supervised, is_selected = node && node == selected;
    bool can_act = !ui->rights.no_actions && !ui->rights.is_readonly;
    *hint = (struct hint){0};
    if (ui->is_print_out)
        return;
    if (view->is_past) {
        *hint = (struct hint){.code = '0', .word = "back to now"};
    } else if (view->is_broken) {
        *hint = (struct hint){.code = 'c', .word = "evidence"};
    } else if (view->model->cluster[0] &&
               (!view->model->has_launcher || view->model->is_launcher_suspended)) {
        *hint = (struct hint){.code = 'q', .word = "quit"};
    } else if (node && can_act && diagnosis->remedy == ACTION_HEAL) {
        offer_healing(view, hint);
    } else if (is_launchers && can_act && diagnosis->remedy && ui->selection.marked[0][0]) {
        if (are_marked_like(view, node)) {
            hint->code = remedies[diagnosis->remedy].code;
            snprintf(hint->word, sizeof hint->word, "%s the marked", remedies[diagnosis->remedy].word);
        } else {
            offer_unmarking(view, hint, 0, NULL);
        }
    } else if (is_launchers && can_act && diagnosis->remedy) {
        offer(hint, node, is_selected, remedies[diagnosis->remedy].code, remedies[diagnosis->remedy].word,
              "");
    } else if (is_launchers && !ui->moment.replay[0]) { /* a recording has no logs */
        offer(hint, node, is_selected, 'l', "log", " of");
    } else if (node && !is_selected) {
        offer(hint, node, false, 0, "", "");
    } else if (!node && !ui->rights.is_readonly && ui->unfinished && ui_shows(ui, SHOWS_OVERVIEW) &&
               crowding_find(&view->summary, &ui->unfinished->list)) {
        *hint = (struct hint){.code = 'B', .word = "spread"};
    } else if (!node && diagnosis->has_task_problem && !ui->moment.replay[0]) {
        *hint = (struct hint){.code = 't', .word = "tasks"};
    }
    bool leads_elsewhere =
        hint->code == 'p' && ui_problem_ahead(ui, view->model, &view->summary, diagnosis) != node;
    if (leads_elsewhere || (hint->code && !is_main_key(view, hint->code)))
        *hint = (struct hint){0};
}

static int key_width(int code)
{
    return code == KEYS_ESCAPE ? (int)strlen("Esc") : 1;
}

static void draw_step(struct cells *cells, int column, int row, int code, const char *word)
{
    const char letter[] = {(char)code, '\0'};
    int width =
        cells_put(cells, column, row, key_width(code), STYLE_KEY, code == KEYS_ESCAPE ? "Esc" : letter);
    cells_tag(cells, column, row, width, TAG(TAG_KEY, code));
    cells_put(cells, column + width + 1, row, cells_width(word), STYLE_NORMAL, word);
}

/* Returns the columns that are left for the text. The next key is shown only if that leaves `wanted`. */
static int draw_hint(const struct hint *hint, struct cells *cells, struct area area, int least, int wanted)
{
    static const char then[] = ", then ";
    char word[sizeof hint->word + sizeof then];
    if (!hint->code)
        return area.columns;
    int room = area.columns - key_width(hint->code) - 1 - cells_width(hint->word);
    int next = hint->next_code ? 2 + cells_width(hint->next_word) : 0;
    if (room < least || room - cells_width(then) - next - 2 < wanted)
        next = 0;
    snprintf(word, sizeof word, "%s%s", hint->word, next ? then : "");
    if (room < least)
        word[strcspn(word, " ")] = '\0'; /* only the verb */
    int left = area.columns - key_width(hint->code) - 1 - cells_width(word) - next;
    draw_step(cells, area.column + left, area.row, hint->code, word);
    if (next)
        draw_step(cells, area.column + area.columns - next, area.row, hint->next_code, hint->next_word);
    return left - 2;
}

/* The sentence from `start` on. Beside a picture of the past, it also names a leader that is new since
 * then. */
static void write_sentence(const struct view *view, const struct diagnosis *diagnosis, size_t start,
                           char *text, size_t bytes)
{
    const struct node *then = view->summary.leader;
    bool is_new = view->is_past && diagnosis->leader[0] && then && strcmp(then->name, diagnosis->leader) != 0;
    snprintf(text, bytes, "%s%s%s%s", diagnosis->text + start, is_new ? "; " : "",
             is_new ? diagnosis->leader : "", is_new ? " leads now" : "");
}

#define MORE " ..."

/* Leaves out the last causes, so that the text fits. False: not even the first one does, and the text is
 * no longer usable. */
static bool fit_causes(const struct diagnosis *diagnosis, char *text, size_t causes_at, int columns)
{
    if (cells_width(text) <= columns)
        return true;
    for (size_t end = strlen(diagnosis->text + diagnosis->causes_at); end-- > 0;) {
        char *at = text + causes_at + end;
        if (!diagnosis->ends_cause[end])
            continue;
        *at = '\0';
        if (cells_width(text) + (int)strlen(MORE) <= columns) {
            memcpy(at, MORE, sizeof MORE); /* `text` is larger than that of the diagnosis */
            return true;
        }
    }
    return false;
}

#define TEXT_COLUMNS 60 /* for which the hint is shortened */

/* Returns the text for which there was no room, or NULL. */
static const char *draw_alert(const struct view *view, struct cells *cells, struct area area)
{
    static const struct {
        const char *sign;
        enum style style;
    } looks[] = {[SEVERITY_UNKNOWN] = {" ? ", STYLE_WARNING_BLOCK},
                 [SEVERITY_WELL] = {" ", STYLE_HEADING},
                 [SEVERITY_CALM] = {" ", STYLE_HEADING},
                 [SEVERITY_WARNING] = {" ! ", STYLE_WARNING_BLOCK},
                 [SEVERITY_BAD] = {" x ", STYLE_BAD_BLOCK}};
    const struct diagnosis *diagnosis = view->is_past ? &view->ui->moment.live : &view->diagnosis;
    struct hint hint;
    char label[64] = "";
    find_hint(view, diagnosis, &hint);
    if (diagnosis->label && diagnosis->label[0])
        snprintf(label, sizeof label, "%s%s ", looks[diagnosis->severity].sign, diagnosis->label);
    char text[DIAGNOSIS_TEXT_BYTES + HIVE_ADDRESS_BYTES + 16];
    write_sentence(view, diagnosis, 0, text, sizeof text);
    int right = draw_hint(&hint, cells, area, TEXT_COLUMNS, cells_width(label) + 1 + cells_width(text)),
        used = 0;
    if (view->is_past)
        used = cells_put(cells, area.column, area.row, right, STYLE_NORMAL, " now: ");
    used +=
        cells_put(cells, area.column + used, area.row, right - used, looks[diagnosis->severity].style, label);
    /* If not even the first cause fits behind the effect, the effect is left out. */
    size_t causes_at = diagnosis->causes_at;
    if (causes_at && !fit_causes(diagnosis, text, causes_at, right - used - 1)) {
        write_sentence(view, diagnosis, causes_at, text, sizeof text);
        if (!fit_causes(diagnosis, text, 0, right - used - 1))
            write_sentence(view, diagnosis, causes_at, text, sizeof text);
    }
    int room = right - used - 1;
    size_t bytes = strlen(text);
    bool lacks_causes = bytes > strlen(MORE) && strcmp(text + bytes - strlen(MORE), MORE) == 0;
    bool is_cut = cells_width(text) > room;
    if (is_cut && room > (int)strlen(MORE)) {
        text[cells_fitting(text, room - (int)strlen(MORE))] = '\0';
        format_append(text, sizeof text, MORE);
    }
    cells_put(cells, area.column + used + 1, area.row, room, STYLE_NORMAL, text);
    return (is_cut || lacks_causes) && diagnosis->severity != SEVERITY_WELL ? diagnosis->text + causes_at
                                                                            : NULL;
}

void view_alert(const struct view *view, struct cells *cells, struct area area)
{
    if (area.rows > 0)
        draw_alert(view, cells, area);
}

const char *view_alert_overflow(const struct view *view, int columns)
{
    struct cells line;
    cells_init(&line, columns, 1, false);
    const char *text = draw_alert(view, &line, (struct area){0, 0, columns, 1});
    cells_finish(&line);
    return text;
}
