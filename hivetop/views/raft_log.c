/* The ends of all Raft logs below each other, as in figures 6 and 7 of the Raft paper: a column for each
 * index, with the term and the command of the entry. Each term has a colour. */
#include <inttypes.h>
#include <sys/param.h>

#include "ui/raft_log.h"
#include "views/view.h"

#define NAME_COLUMNS      14
#define ENTRY_COLUMNS     10 /* least and most for an entry */
#define ENTRY_COLUMNS_MAX 24
#define ENTRIES_MIN       4 /* entries get wider for their texts until only these fit */
#define ENTRIES_WANTED    8 /* more are shown only if entries still have the least width */

/* Which entries are shown: `count` from `first` on, each with so many columns. */
struct window {
    uint64_t first;
    int count, width;
};

static enum style style_of_term(uint64_t term)
{
    return (enum style)(STYLE_TERM_1 + term % STYLE_TERMS);
}

static uint64_t term_at(const struct hive_log *log, uint64_t index)
{
    for (size_t i = 0; i < log->count; i++)
        if (log->entries[i].index == index)
            return log->entries[i].term;
    return 0;
}

/* The first and the last entry that any queen has shown. False: there is none. */
static bool find_ends(const struct raft_log *log, uint64_t *first, uint64_t *last)
{
    *first = UINT64_MAX;
    *last = 0;
    for (size_t i = 0; i < HIVE_QUEENS; i++) {
        const struct hive_log *one = &log->queens[i].log;
        if (one->count == 0)
            continue;
        *first = one->entries[0].index < *first ? one->entries[0].index : *first;
        *last = one->entries[one->count - 1].index > *last ? one->entries[one->count - 1].index : *last;
    }
    return *last > 0;
}

/* Two logs have or may have different entries there, or one was replaced a moment ago. */
static bool is_interesting(const struct view *view, uint64_t index)
{
    const struct raft_log *log = view->ui->raft_log;
    uint64_t common = 0;
    for (size_t i = 0; i < HIVE_QUEENS; i++) {
        const struct raft_log_queen *queen = &log->queens[i];
        uint64_t term = term_at(&queen->log, index);
        if (term && common && term != common)
            return true;
        common = term ? term : common;
        if (queen->replaced_from == index && view->model->now_ms - queen->replaced_ms < RAFT_LOG_REPLACED_MS)
            return true;
    }
    return index == log->focus;
}

/* The first interesting index before `end`; `end` if there is none. Only looks where entries are: a queen
 * that was lost long ago can be millions of indexes behind. */
static uint64_t first_interesting(const struct view *view, uint64_t end)
{
    for (size_t i = 0; i < HIVE_QUEENS; i++) {
        const struct hive_log *log = &view->ui->raft_log->queens[i].log;
        for (size_t j = 0; j < log->count; j++)
            if (log->entries[j].index < end && is_interesting(view, log->entries[j].index))
                end = log->entries[j].index;
    }
    return end;
}

/* If there is no room for "a/b/c=VALUE", it becomes "../c=VALUE": the last part of a key is what differs. */
static void fit_text(const struct hive_log_entry *entry, int columns, char *out, size_t bytes)
{
    const char *text = entry->text, *slash = memrchr(text, '/', strcspn(text, "="));
    bool is_shortened = cells_width(text) > columns && strchr(text, '=') && slash && slash - text > 2;
    snprintf(out, bytes, "%s%s", is_shortened ? ".." : "", is_shortened ? slash : text);
}

/* What the longest entry needs if it is shortened, with a blank at both sides. */
static int needed_columns(const struct raft_log *log)
{
    int columns = ENTRY_COLUMNS;
    for (size_t i = 0; i < HIVE_QUEENS; i++) {
        for (size_t j = 0; j < log->queens[i].log.count; j++) {
            char text[2 * sizeof log->queens[i].log.entries[j].text];
            fit_text(&log->queens[i].log.entries[j], 0, text, sizeof text);
            columns = MAX(columns, cells_width(text) + 2);
        }
    }
    return columns;
}

/* The newest entries, or those where the logs differ. */
static struct window choose_window(const struct view *view, int columns)
{
    uint64_t first, last;
    struct window window = {.first = 1, .width = ENTRY_COLUMNS};
    if (!find_ends(view->ui->raft_log, &first, &last) || columns < ENTRY_COLUMNS)
        return window;
    int wanted = last - first + 1 < ENTRIES_WANTED ? (int)(last - first + 1) : ENTRIES_WANTED;
    int width = MAX(columns / wanted, MIN(needed_columns(view->ui->raft_log), columns / ENTRIES_MIN));
    window.width = MAX(MIN(width, ENTRY_COLUMNS_MAX), ENTRY_COLUMNS);
    window.count = columns / window.width;
    window.first = last - first + 1 > (uint64_t)window.count ? last - (uint64_t)window.count + 1 : first;
    uint64_t interesting = first_interesting(view, window.first);
    if (interesting < window.first)
        window.first = interesting > first ? interesting - 1 : first;
    return window;
}

static void draw_entry(const struct raft_log_queen *queen, const struct hive_log_entry *entry,
                       bool is_replaced, struct cells *cells, struct area area)
{
    int width = area.columns - 1;
    char term[32], text[80], command[2 * sizeof entry->text];
    bool is_committed = entry->index <= queen->log.commit;
    snprintf(term, sizeof term, " t%" PRIu64 "%s", entry->term, is_committed ? "" : "?");
    snprintf(text, sizeof text, "%-*s", width, term);
    cells_put(cells, area.column, area.row, width, style_of_term(entry->term), text);
    if (area.rows < 2)
        return;
    fit_text(entry, width - 1, command, sizeof command);
    if (is_replaced)
        snprintf(text, sizeof text, "!was t%" PRIu64, queen->replaced_term);
    else
        snprintf(text, sizeof text, " %s", command);
    cells_put(cells, area.column, area.row + 1, width,
              is_replaced    ? STYLE_WARNING_BLOCK
              : is_committed ? STYLE_NORMAL
                             : STYLE_DIM,
              text);
}

/* Why a row has no entries, which would otherwise look like an empty log. */
static void draw_absence(const struct node *node, const struct window *window, struct cells *cells,
                         struct area area)
{
    const struct hive_health *health = &node->health;
    char text[96] = "";
    if (node->condition != CONDITION_UP)
        snprintf(text, sizeof text, " unknown: it does not answer");
    else if (health->log_first > window->first)
        snprintf(text, sizeof text, " in its snapshot; its log ends at %" PRIu64 " with t%" PRIu64,
                 health->log_last, health->log_last_term);
    else
        snprintf(text, sizeof text, " its log ends at %" PRIu64 " with t%" PRIu64, health->log_last,
                 health->log_last_term);
    cells_put(cells, area.column + NAME_COLUMNS, area.row, area.columns - NAME_COLUMNS, STYLE_DIM, text);
}

static void draw_queen(const struct view *view, const struct node *node, const struct window *window,
                       struct cells *cells, struct area area)
{
    const struct raft_log_queen *queen = raft_log_find(view->ui->raft_log, node->address);
    struct field role = {0};
    view_fill_role(view, node, NAME_COLUMNS, &role);
    cells_put(cells, area.column + 1, area.row, NAME_COLUMNS - 2, view_style(node), node->name);
    cells_put(cells, area.column + 1, area.row + 1, area.rows > 1 ? NAME_COLUMNS - 2 : 0, role.style,
              role.text);
    if (node == view->selected)
        cells_put(cells, area.column, area.row, 1, STYLE_NORMAL, ">");
    if (area.rows == 1 && node == view->summary.leader)
        cells_put(cells, area.column + NAME_COLUMNS - 2, area.row, 1, STYLE_LEADER, "*");
    bool has_entries = false;
    for (size_t i = 0; queen && i < queen->log.count; i++) {
        const struct hive_log_entry *entry = &queen->log.entries[i];
        bool is_replaced = entry->index >= queen->replaced_from && entry->index <= queen->replaced_to &&
                           view->model->now_ms - queen->replaced_ms < RAFT_LOG_REPLACED_MS;
        if (entry->index < window->first || entry->index >= window->first + (uint64_t)window->count)
            continue;
        struct area place = {area.column + NAME_COLUMNS + (int)(entry->index - window->first) * window->width,
                             area.row, window->width, area.rows};
        draw_entry(queen, entry, is_replaced, cells, place);
        has_entries = true;
    }
    if (!has_entries && window->count)
        draw_absence(node, window, cells, area);
}

void view_raft_log(const struct view *view, const void *state, struct cells *cells)
{
    struct area area = view->panels.body;
    const struct rows *rows = &view->rows[UI_PANEL_QUEENS];
    struct heading heading = {"RAFT LOG", true,
                              view->is_past ? "as of now: the past has no log" : "? not committed yet",
                              STYLE_DIM};
    int room = area.rows - 2;
    (void)state;
    if (area.rows < 3 || !view->ui->raft_log)
        return;
    if (view->ui->raft_log->focus && !view->is_past)
        heading.tail = "where the logs diverge; ? not committed yet";
    view_heading(cells, area, &heading);
    uint64_t first, last;
    const struct window window = choose_window(view, area.columns - NAME_COLUMNS);
    find_ends(view->ui->raft_log, &first, &last);
    cells_put(cells, area.column + 1, area.row + 1, NAME_COLUMNS - 1, STYLE_DIM, "index");
    for (int i = 0; i < window.count && window.first + (uint64_t)i <= last; i++) {
        char text[24];
        snprintf(text, sizeof text, " %" PRIu64, window.first + (uint64_t)i);
        cells_put(cells, area.column + NAME_COLUMNS + i * window.width, area.row + 1, window.width - 1,
                  STYLE_DIM, text);
    }
    int height = rows->count * 3 <= room + 1 ? 3 : rows->count * 2 <= room ? 2 : 1;
    for (int i = 0; i < rows->count && (i + 1) * height <= room + (height == 3); i++)
        draw_queen(view, rows->nodes[i], &window, cells,
                   (struct area){area.column, area.row + 2 + i * height, area.columns, height < 2 ? 1 : 2});
}
