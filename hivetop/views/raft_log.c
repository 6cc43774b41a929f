/* An entry that all queens have is plain text, and the others have the colour of their term, so that the eye
 * goes to the differences. If the focus is far from the newest entry, the columns have a gap between the
 * two. */
#include "views/raft_log.h"

#include <inttypes.h>
#include <sys/param.h>

#include "reports/replication_events.h"
#include "story/story.h"
#include "ui/raft_log.h"

#define NAME_COLUMNS 12 /* at most */
#define ROLE_COLUMNS 10
#define ENTRIES_MAX  64

struct grid {
    /* Of each column; 0: the gap. */
    uint64_t indexes[ENTRIES_MAX];
    /* Where each column begins, and where the last one ends. */
    int starts[ENTRIES_MAX + 1];
    int count;
    /* The widths of the names, and of the commit index (0: it is not shown). */
    int name, commit;
};

enum style view_term_style(uint64_t term)
{
    return (enum style)(STYLE_TERM_1 + term % STYLE_TERMS);
}

static int digits(uint64_t number)
{
    return snprintf(NULL, 0, "%" PRIu64, number);
}

/* Returns the number of the user's write in that entry, or 0. With `term` 0, it returns the highest number
 * of all entries at that index. */
static uint64_t written_value(const struct hive_story *story, uint64_t index, uint64_t term)
{
    uint64_t value = 0;
    for (const struct hive_event *event = story->items; event < story->items + story->count; event++)
        if (event->kind == HIVE_EVENT_APPENDED && EVENT_ENTRY_INDEX(event) == index &&
            (!term || event->term == term))
            value = MAX(value, EVENT_VALUE(event));
    return value;
}

/* Chooses the indexes of `grid->count` columns, and returns where the last one ends. A column with a write
 * of the user is wider. */
static int place_columns(const struct view *view, uint64_t focus, struct grid *grid)
{
    uint64_t first = raft_log_last_index(view->model) - (uint64_t)grid->count + 1;
    uint64_t start = focus > 1 ? focus - 1 : focus; /* with an entry that they share */
    int gap = start && start < first ? (grid->count + 1) / 2 : -1;
    for (int i = 0; i < grid->count; i++) {
        grid->indexes[i] = i == gap ? 0 : (i < gap ? start : first) + (uint64_t)i;
        uint64_t value = written_value(&view->model->story, grid->indexes[i], 0);
        grid->starts[i + 1] = grid->starts[i] + (int)strlen(" t? ") + digits(view->summary.term);
        if (value)
            grid->starts[i + 1] += (int)strlen(" x=") + digits(value);
    }
    return grid->starts[grid->count];
}

static struct grid make_grid(const struct view *view, const struct log_strip *strip, int columns)
{
    uint64_t last = raft_log_last_index(view->model);
    struct grid grid = {.count = (int)MIN(last, MIN((size_t)columns / strlen(" t1? "), ENTRIES_MAX))};
    for (int i = 0; i < strip->count; i++)
        grid.name = MAX(grid.name, MIN(cells_width(strip->queens[i]->name), NAME_COLUMNS));
    grid.starts[0] = grid.name + 2;
    if (strip->has_states) {
        grid.starts[0] += ROLE_COLUMNS;
        grid.commit = MAX(digits(last) + 1, (int)strlen("COMMIT")) + 1;
    }
    while (grid.count > 0 && place_columns(view, strip->focus, &grid) > columns - grid.commit)
        grid.count--;
    return grid;
}

/* Long numbers are only written above some of the entries. */
static void draw_indexes(const struct grid *grid, struct cells *cells, struct area row)
{
    int free = 0, end = row.columns - grid->commit;
    for (int i = 0; i < grid->count; i++) {
        char text[FORMAT_BYTES];
        int column = grid->starts[i] + 1;
        int width = snprintf(text, sizeof text, "%" PRIu64, grid->indexes[i]);
        if (grid->indexes[i] && column >= free && column + width < end)
            free = column + 1 + cells_put(cells, row.column + column, row.row, width, STYLE_DIM, text);
    }
    cells_put_right(cells, row.column + end, row.row, grid->commit - 1, STYLE_HEADING, "COMMIT");
}

/* True if every queen that has ever answered has that entry, or a snapshot in its place. */
static bool is_agreed(const struct view *view, uint64_t index, uint64_t term)
{
    for (size_t i = 0; i < view->model->queen_count; i++) {
        const struct node *queen = view->model->nodes[i];
        uint64_t own_term = raft_log_term_at(view->ui, queen, index);
        if (queen->has_health && (own_term ? own_term != term : index > queen->health.log_commit))
            return false;
    }
    return true;
}

/* `term` 0: it is not known, and `unknown` stands for the entry. */
static void draw_entry(const struct view *view, const struct grid *grid, int at, uint64_t term,
                       bool is_committed, const char *unknown, struct cells *cells, struct area row)
{
    char text[FORMAT_BYTES];
    int column = row.column + grid->starts[at], width = grid->starts[at + 1] - grid->starts[at] - 1;
    uint64_t value = written_value(&view->model->story, grid->indexes[at], term);
    snprintf(text, sizeof text, " t%" PRIu64, term);
    if (value)
        format_append(text, sizeof text, " x=%" PRIu64, value);
    format_append(text, sizeof text, "%s", is_committed ? "" : "?");
    cells_put(cells, column, row.row, width, term && value ? STYLE_HEADING : STYLE_DIM,
              term ? text : unknown);
    if (term && !is_agreed(view, grid->indexes[at], term))
        cells_paint(cells, column, row.row, width, view_term_style(term));
}

static void draw_queen(const struct view *view, const struct grid *grid, const struct node *node,
                       struct cells *cells, struct area row)
{
    const struct hive_health *health = &node->health;
    struct field role = {0}, commit = {.width = grid->commit - 1};
    char name[HIVE_ADDRESS_BYTES];
    node_short_name(view->model, node, grid->name, name);
    cells_put(cells, row.column + 1, row.row, grid->name, view_style(node), name);
    for (int i = 0; i < grid->count; i++) {
        uint64_t index = grid->indexes[i];
        if (!index && health->log_last > grid->indexes[i - 1])
            draw_entry(view, grid, i, 0, false, " ...", cells, row);
        else if (index && index <= health->log_last)
            draw_entry(view, grid, i, raft_log_term_at(view->ui, node, index), index <= health->log_commit,
                       index < health->log_first ? "snap" : " -", cells, row);
    }
    if (!grid->commit)
        return;
    view_fill_role(view, node, &role);
    view_fill_number(node, health->log_commit, &commit);
    cells_put(cells, row.column + grid->name + 2, row.row, ROLE_COLUMNS, role.style, role.text);
    cells_put_right(cells, row.column + row.columns - grid->commit, row.row, grid->commit - 1, commit.style,
                    commit.text);
}

static void draw_dropped(const struct view *view, const struct grid *grid, const struct hive_event *drop,
                         struct cells *cells, struct area row)
{
    char label[HIVE_EVENT_NODES_BYTES + 16];
    snprintf(label, sizeof label, "%s dropped", drop->node);
    cells_put(cells, row.column + 1, row.row, grid->starts[0] - 1, STYLE_WARNING, label);
    for (int i = 0; i < grid->count; i++) {
        uint64_t index = grid->indexes[i];
        if (index >= drop->from && index <= drop->to)
            draw_entry(view, grid, i, raft_log_dropped_term(view->ui, view->model, drop, index), false, " -",
                       cells, row);
    }
}

int view_log_strip(const struct view *view, const struct log_strip *strip, struct cells *cells,
                   struct area area)
{
    struct grid grid = make_grid(view, strip, area.columns);
    int row = 1;
    if (area.rows < 1 || area.columns < grid.starts[0] + grid.commit)
        return 0;
    draw_indexes(&grid, cells, area);
    for (; row <= strip->count && row < area.rows; row++)
        draw_queen(view, &grid, strip->queens[row - 1], cells, view_below(area, row));
    if (strip->drop && row < area.rows)
        draw_dropped(view, &grid, strip->drop, cells, view_below(area, row++));
    return row;
}

/* The focus is where the logs diverge, or else the end of the shortest one. */
void view_log_ends(const struct view *view, struct cells *cells, struct area area)
{
    const struct model *model = view->model;
    struct log_strip strip = {.queens = (const struct node *const *)model->nodes,
                              .count = (int)model->queen_count};
    uint64_t shortest = UINT64_MAX;
    if (area.rows < 1)
        return;
    for (size_t i = 0; i < model->queen_count; i++) {
        if (model->nodes[i]->health.log_last)
            shortest = MIN(shortest, model->nodes[i]->health.log_last);
    }
    strip.focus = raft_log_divergence(view->ui, model);
    if (!strip.focus && shortest != UINT64_MAX)
        strip.focus = shortest;
    bool has_write = story_last_before(&model->story, story_end(&model->story), HIVE_EVENT_APPENDED, NULL, 0);
    view_heading(cells, area,
                 &(struct heading){"RAFT LOG", false, has_write ? WHOLE_KEY_TEXT : NULL, STYLE_DIM});
    view_log_strip(view, &strip, cells, view_below(area, 1));
    for (int i = 0; i < area.rows; i++) /* a click opens the entries */
        cells_tag(cells, area.column, area.row + i, area.columns, TAG(TAG_KEY, 'r'));
}
