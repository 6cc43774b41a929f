/* Draws the picture of the cluster. Frames come first, then labels, and links get the cells that are left.
 * Links are made of Braille patterns, which have 2 by 4 dots in each cell. */
#include "views/ring.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "hive/memory.h"

#define FEW             7   /* up to this many queens, links are straight */
#define COLUMNS_PER_ROW 4.4 /* of the widest ring */
#define ROWS_PER_NODE   7   /* of the tallest ring */
#define LABELS          5   /* with this many messages, only some get one */
#define PATH_POINTS     512
#define BRAILLE         0x2800
#define WALL_COLUMNS    5 /* between the two sides of a partition */

struct size {
    int columns, rows;
};

static const struct size node_sizes[] = {{22, 4}, {17, 4}, {12, 3}, {12, 1}, {4, 1}};

/* In cells. */
struct point {
    double x, y;
};

/* Where links cross, the higher one gets the cell. */
enum rank { RANK_NONE, RANK_FOLLOWED, RANK_CUT, RANK_MESSAGE };

struct ink {
    uint8_t dots, rank, style;
};

struct canvas {
    const struct ring *ring;
    struct cells *cells;
    struct area area;
    struct area boxes[LANES_MAX];
    /* In a partition, the nodes at the right of the wall; otherwise 0. */
    lanes_set right;
    /* The areas of both sides; without a partition, the first one has all nodes. */
    struct area sides[2];
    struct ink *inks; /* one for each cell of the area */
};

/* ---- places ---- */

static bool contains(struct area area, int column, int row)
{
    return column >= area.column && column < area.column + area.columns && row >= area.row &&
           row < area.row + area.rows;
}

/* From 0 to 1 in both directions. */
static struct point on_circle(int at, int count)
{
    if (count <= 2)
        return (struct point){count == 1 ? 0.5 : at, 0.5};
    double step = 2 * M_PI / count, widest = sin(step * round(count / 4.0)),
           lowest = cos(step * floor(count / 2.0));
    return (struct point){(1 + sin(step * at) / widest) / 2, (1 - cos(step * at)) / (1 - lowest)};
}

/* Clockwise around a rectangle, with `side` nodes between the top and the bottom. */
static struct point on_rectangle(int at, int count, int side)
{
    int bottom = (count - 2 * side) / 2, top = count - 2 * side - bottom;
    if (at < top)
        return (struct point){at / (top - 1.0), 0};
    if (at < top + side)
        return (struct point){1, (at - top + 1.0) / (side + 1)};
    if (at < count - side)
        return (struct point){1 - (at - top - side) / (bottom - 1.0), 1};
    return (struct point){0, (count - at) / (side + 1.0)};
}

/* `side` negative: on a circle; two nodes, or three small ones, are above each other if there is no room beside. False if nodes
 * touch. */
static bool try_places(int count, struct area area, struct size size, int side, struct area *boxes)
{
    bool is_column = (count == 2 && area.columns < 2 * size.columns + WALL_COLUMNS) ||
                     (count == 3 && area.columns <= 2 * size.columns && size.rows < node_sizes[0].rows);
    for (int i = 0; i < count; i++) {
        struct point point = side < 0 ? on_circle(i, count) : on_rectangle(i, count, side);
        if (is_column)
            point = (struct point){0.5, i / (count - 1.0)};
        boxes[i] = (struct area){area.column + (int)(point.x * (area.columns - size.columns) + 0.501),
                                 area.row + (int)(point.y * (area.rows - size.rows) + 0.501), size.columns,
                                 size.rows};
        for (int k = 0; k < i; k++)
            if (abs(boxes[i].column - boxes[k].column) <= size.columns &&
                abs(boxes[i].row - boxes[k].row) < size.rows)
                return false;
    }
    return size.columns <= area.columns && size.rows <= area.rows;
}

static struct area middle_part(struct area area, int count)
{
    int rows = (int)fmin(area.rows > 20 ? area.rows - 2 : area.rows, ROWS_PER_NODE * count);
    int columns = (int)fmin(area.columns - 2, fmax(78, rows * COLUMNS_PER_ROW + 2 * count));
    return (struct area){area.column + (area.columns - columns) / 2, area.row + (area.rows - rows) / 2,
                         columns, rows};
}

/* Gives the nodes of `chosen` their boxes. */
static bool place_some(lanes_set chosen, struct area area, struct size size, struct area *boxes)
{
    struct area places[LANES_MAX];
    int count = lanes_size(chosen), side = -1;
    while (count > 0 && !try_places(count, area, size, side, places))
        if (count - 2 * ++side < 4)
            return false;
    for (int i = 0, taken = 0; taken < count; i++)
        if (chosen & LANES_BIT(i))
            boxes[i] = places[taken++];
    return true;
}

/* Each side gets a width for the nodes that are beside each other there, below a row for its caption. The
 * larger one gets at least that of two nodes. */
static void divide(struct canvas *canvas, int count, struct size size)
{
    struct area area = middle_part(canvas->area, count);
    canvas->sides[0] = area;
    if (!canvas->right)
        return;
    int right = lanes_size(canvas->right);
    int left_share = (count - right + 1) / 2 * 4 + 1, right_share = (right + 1) / 2 * 4 + 1;
    int columns = area.columns - WALL_COLUMNS, left = columns * left_share / (left_share + right_share);
    int pair = MAX(MIN(2 * size.columns + 1, columns - size.columns), 0);
    if (count > 3)
        left = 2 * right < count ? MAX(left, pair) : MIN(left, columns - pair);
    canvas->sides[0] = (struct area){area.column, area.row + 1, left, area.rows - 1};
    canvas->sides[1] =
        (struct area){area.column + left + WALL_COLUMNS, area.row + 1, columns - left, area.rows - 1};
}

/* With the largest nodes that fit. False: none do. */
static bool place(struct canvas *canvas, int count)
{
    lanes_set left = ~canvas->right & UINT64_MAX >> (64 - count);
    for (size_t i = 0; i < sizeof node_sizes / sizeof *node_sizes; i++) {
        if (i == 0 && (count > FEW || middle_part(canvas->area, count).columns < 4 * node_sizes[i].columns))
            continue; /* links need room, too */
        divide(canvas, count, node_sizes[i]);
        if (place_some(left, canvas->sides[0], node_sizes[i], canvas->boxes) &&
            place_some(canvas->right, canvas->sides[1], node_sizes[i], canvas->boxes))
            return true;
    }
    return false;
}

bool ring_fits(int count, int columns, int rows)
{
    struct canvas canvas = {.area = {0, 0, columns, rows}};
    return count > 0 && count <= LANES_MAX && place(&canvas, count) && canvas.boxes[0].rows > 1;
}

/* ---- nodes ---- */

static bool is_free(const struct canvas *canvas, int column, int row)
{
    const struct cell *cell = cells_at(canvas->cells, column, row);
    return cell && !cell->writes && contains(canvas->area, column, row);
}

void ring_draw_frame(struct cells *cells, struct area box, enum style style, bool is_down)
{
    const wchar_t *runes = L"╭─╮│ │╰─╯";
    if (!cells->unicode)
        runes = style == STYLE_LEADER ? L"#=## ##=#" : L"+-+| |+-+";
    else if (style == STYLE_LEADER)
        runes = L"┏━┓┃ ┃┗━┛";
    else if (is_down)
        runes = L"╭╌╮╎ ╎╰╌╯";
    for (int row = 0; row < box.rows; row++)
        for (int column = 0; column < box.columns; column++) {
            int rune = 3 * ((row > 0) + (row == box.rows - 1)) + (column > 0) + (column == box.columns - 1);
            const struct cell *cell = cells_at(cells, box.column + column, box.row + row);
            if (cell && !cell->writes)
                cells_draw(cells, box.column + column, box.row + row,
                           style == STYLE_NORMAL ? STYLE_FOLLOWER : style, runes[rune]);
        }
}

static void draw_timer(struct cells *cells, const struct ring_node *node, struct area box)
{
    char label[32];
    int row = box.row + box.rows - 1;
    snprintf(label, sizeof label, " timeout %.1fs ", fmin((double)node->timer_ms / 1000, 999));
    if (box.columns < node_sizes[0].columns)
        snprintf(label, sizeof label, box.rows > 3 ? " timeout " : "timer ");
    int used = cells_put(cells, box.column + 1, row, box.columns - 2, STYLE_DIM, label);
    cells_bar(cells, box.column + 1 + used, row, box.columns - 2 - used, STYLE_BAR, node->timer_share);
}

static void draw_votes(const struct canvas *canvas, const struct ring_node *node, struct area line,
                       bool is_brief)
{
    static const char *const entry_states[2][2] = {{"in the log", "committed"}, {"?", ""}};
    char tally[LANES_TALLY_BYTES], text[HIVE_ADDRESS_BYTES + 32] = "";
    int needed = canvas->ring->needed;
    enum style style = node->votes >= needed ? STYLE_GOOD : STYLE_WARNING;
    lanes_format_tally(node->votes, needed, canvas->cells->unicode, tally);
    if (node->has_entry) {
        snprintf(text, sizeof text, is_brief ? " %s%s " : "%s %s", canvas->ring->entry,
                 entry_states[is_brief][node->has_commit]);
        style = node->has_commit ? STYLE_GOOD : STYLE_WARNING;
    } else if (node->votes && is_brief) {
        snprintf(text, sizeof text, " %s ", tally);
    } else if (node->votes && strchr(tally, '/')) {
        snprintf(text, sizeof text, "%s votes", tally);
    } else if (node->votes) {
        snprintf(text, sizeof text, "%s %d vote%s", tally, node->votes, node->votes == 1 ? "" : "s");
    } else if (node->voted_for) {
        snprintf(text, sizeof text, is_brief ? " voted %-3s" : "voted for %s", node->voted_for);
        if (cells_width(text) > line.columns)
            snprintf(text, sizeof text, "for %s", node->voted_for);
        style = STYLE_NORMAL;
    }
    cells_put(canvas->cells, line.column, line.row, line.columns, style, text);
}

static void draw_title(struct cells *cells, const struct ring_node *node, struct area line,
                       const char *addition)
{
    char text[HIVE_ADDRESS_BYTES + 64];
    snprintf(text, sizeof text, "%s%s%s", node->is_selected ? ">" : " ", node->is_marked ? "+" : "",
             node->name);
    if (*addition && cells_width(text) + 1 + cells_width(addition) <= line.columns)
        format_append(text, sizeof text, " %s", addition);
    if (cells_width(text) < line.columns)
        format_append(text, sizeof text, " ");
    int used = cells_put(cells, line.column, line.row, line.columns,
                         node->style == STYLE_NORMAL ? STYLE_HEADING : node->style, text);
    if (node->is_selected)
        cells_mark(cells, line.column, line.row, used);
}

static void draw_node(const struct canvas *canvas, const struct ring_node *node, struct area box)
{
    struct cells *cells = canvas->cells;
    bool is_small = box.rows < 4;
    bool has_role_inside =
        is_small || cells_width(node->name) + cells_width(node->role) + 4 + node->is_marked > box.columns;
    char term[32] = "";
    for (int row = 0; row < box.rows; row++)
        cells_tag(cells, box.column, box.row + row, box.columns, node->tag);
    if (box.rows == 1) {
        draw_title(cells, node, box, node->role);
        return;
    }
    if (node->term)
        snprintf(term, sizeof term, has_role_inside ? "t%llu" : "term %llu", (unsigned long long)node->term);
    draw_title(cells, node, (struct area){box.column + 1, box.row, box.columns - 2, 1},
               has_role_inside ? term : node->role);
    int width = box.columns - 3;
    cells_put(cells, box.column + 2, box.row + 1, width, has_role_inside ? node->style : STYLE_DIM,
              has_role_inside ? node->role : term);
    bool has_news = node->votes || node->has_entry; /* in a small frame, that covers the timer */
    if (node->has_timer && !(is_small && has_news))
        draw_timer(cells, node, box);
    if (!is_small || !node->has_timer || has_news)
        draw_votes(canvas, node, (struct area){box.column + 2 - is_small, box.row + 2, width + is_small, 1},
                   is_small);
    ring_draw_frame(cells, box, node->style, node->is_down);
}

/* ---- partitions ---- */

static bool is_right(const struct canvas *canvas, int node)
{
    return (canvas->right & LANES_BIT(node)) != 0;
}

static int wall_column(const struct canvas *canvas)
{
    return canvas->sides[1].column - (WALL_COLUMNS + 1) / 2;
}

static void draw_partition(const struct canvas *canvas)
{
    const struct ring *ring = canvas->ring;
    struct area area = canvas->sides[0];
    int column = wall_column(canvas), middle = area.row + (area.rows - 1) / 2;
    cells_put(canvas->cells, column - 1, middle, 3, STYLE_BAD, "cut");
    for (int row = area.row - 1; row < area.row + area.rows; row++)
        if (row != middle)
            cells_draw(canvas->cells, column, row, STYLE_BAD, canvas->cells->unicode ? L'┃' : L'|');
    for (int side = 0; side < 2 && ring->needed; side++) {
        char text[64];
        lanes_set nodes = side ? canvas->right : ~canvas->right;
        int reached = ring_count_connected(ring, nodes);
        bool has_majority = reached >= ring->needed;
        area = canvas->sides[side];
        snprintf(text, sizeof text, "%d of %d: %s majority", reached, ring->voters,
                 has_majority ? "the" : "no");
        if (cells_width(text) > area.columns)
            snprintf(text, sizeof text, "%smajority", has_majority ? "" : "no ");
        int margin = area.columns > cells_width(text) ? (area.columns - cells_width(text)) / 2 : 0;
        cells_put(canvas->cells, area.column + margin, area.row - 1, area.columns,
                  has_majority ? STYLE_GOOD : STYLE_BAD, text);
    }
}

/* ---- links and messages ---- */

struct path {
    struct point points[PATH_POINTS];
    int count;
};

static struct point middle_of(struct area area)
{
    return (struct point){area.column + area.columns / 2.0 - 0.01, area.row + area.rows / 2.0 - 0.01};
}

/* The part of a link between two frames, about one point for each dot. With many queens, it bends towards the
 * middle, so that it does not run behind their neighbours. The wall of a partition ends it. */
static void find_path(const struct canvas *canvas, int from, int to, struct path *path)
{
    struct point start = middle_of(canvas->boxes[from]), end = middle_of(canvas->boxes[to]);
    struct point bend = {(start.x + end.x) / 2, (start.y + end.y) / 2};
    bool crosses = is_right(canvas, from) != is_right(canvas, to);
    if (canvas->ring->count > FEW && !crosses)
        bend = middle_of(canvas->sides[is_right(canvas, from)]);
    double across = fmax(fabs(bend.x - start.x), fabs(end.x - bend.x)),
           down = fmax(fabs(bend.y - start.y), fabs(end.y - bend.y));
    int steps = (int)fmin(2 * fmax(2 * across, 4 * down) + 0.5, PATH_POINTS);
    path->count = 0;
    for (int i = 0; i < steps; i++) {
        double done = (double)i / steps, left = 1 - done;
        struct point point = {left * left * start.x + 2 * left * done * bend.x + done * done * end.x,
                              left * left * start.y + 2 * left * done * bend.y + done * done * end.y};
        if (crosses && abs((int)point.x - wall_column(canvas)) <= 1)
            return;
        if (!contains(canvas->boxes[from], (int)point.x, (int)point.y) &&
            !contains(canvas->boxes[to], (int)point.x, (int)point.y))
            path->points[path->count++] = point;
    }
}

static void plot(const struct canvas *canvas, struct point point, enum rank rank, enum style style)
{
    static const uint8_t bits[4][2] = {{0x01, 0x08}, {0x02, 0x10}, {0x04, 0x20}, {0x40, 0x80}};
    struct area area = canvas->area;
    if (!contains(area, (int)point.x, (int)point.y))
        return;
    struct ink *ink = &canvas->inks[((int)point.y - area.row) * area.columns + (int)point.x - area.column];
    if (rank > ink->rank)
        *ink = (struct ink){.rank = (uint8_t)rank, .style = (uint8_t)style};
    if (rank == ink->rank)
        ink->dots |= bits[(int)(point.y * 4) % 4][(int)(point.x * 2) % 2];
}

/* Centred on the point, if that place is free. */
static bool put_label(const struct canvas *canvas, struct point point, enum style style, const char *text)
{
    int width = cells_width(text), column = (int)point.x - width / 2, margin = width > 1;
    for (int i = -margin; i < width + margin; i++)
        if (!is_free(canvas, column + i, (int)point.y))
            return false;
    cells_put(canvas->cells, column, (int)point.y, width, style, text);
    return true;
}

static const char *arrowhead(const struct canvas *canvas, struct point from, struct point to)
{
    static const char *const heads[2][4] = {{"<", ">", "^", "v"}, {"◄", "►", "▲", "▼"}};
    bool is_steep = 2 * fabs(to.y - from.y) > fabs(to.x - from.x); /* a cell is twice as high as wide */
    return heads[canvas->cells->unicode][is_steep ? 2 + (to.y > from.y) : to.x > from.x];
}

/* Its way so far with an arrowhead; or, in a second pass, its label near the middle of that way. */
static void draw_message(const struct canvas *canvas, const struct ring_message *message, bool is_label)
{
    struct path path;
    find_path(canvas, message->from, message->to, &path);
    if (!path.count)
        return;
    bool crosses = is_right(canvas, message->from) != is_right(canvas, message->to);
    double part = crosses ? fmin(2 * message->part, 1) : message->part; /* it is lost half way */
    int head = (int)(part * (path.count - 1));
    if (is_label) {
        for (int i = 0; i < head; i++)
            if (put_label(canvas, path.points[(head / 2 + i) % head], message->style, message->label))
                break;
        return;
    }
    for (int i = 0; i < head; i++)
        plot(canvas, path.points[i], RANK_MESSAGE, message->style);
    struct area target = canvas->boxes[message->to];
    struct point tip = path.points[head], aim = middle_of(target);
    if (tip.x >= target.column && tip.x < target.column + target.columns)
        aim.x = tip.x; /* above or below the frame, it points at that */
    put_label(canvas, tip, message->style, arrowhead(canvas, tip, aim));
}

/* Only the links of a leader are drawn, and those that are cut, unless the wall stands for them. */
static enum rank rank_of_link(const struct canvas *canvas, int one, int other)
{
    const struct ring_node *a = &canvas->ring->nodes[one], *b = &canvas->ring->nodes[other];
    if (a->is_down || b->is_down || is_right(canvas, one) != is_right(canvas, other))
        return RANK_NONE;
    if (a->cuts & LANES_BIT(other))
        return RANK_CUT;
    return a->followers & LANES_BIT(other) || b->followers & LANES_BIT(one) ? RANK_FOLLOWED : RANK_NONE;
}

/* Cut links are dashed. */
static void draw_link(const struct canvas *canvas, int one, int other)
{
    enum rank rank = rank_of_link(canvas, one, other);
    struct path path;
    if (rank == RANK_NONE)
        return;
    find_path(canvas, one, other, &path);
    for (int i = 0; i < path.count; i++)
        if (rank != RANK_CUT || i % 4 == 0)
            plot(canvas, path.points[i], rank, rank == RANK_CUT ? STYLE_BAD : STYLE_BAR);
    if (rank == RANK_CUT && path.count && !put_label(canvas, path.points[path.count / 2], STYLE_BAD, "cut"))
        put_label(canvas, path.points[path.count / 2], STYLE_BAD, "/");
}

static void draw_inks(const struct canvas *canvas)
{
    struct area area = canvas->area;
    for (int i = 0; i < area.columns * area.rows; i++) {
        const struct ink *ink = &canvas->inks[i];
        int column = area.column + i % area.columns, row = area.row + i / area.columns;
        wchar_t plain = ink->rank == RANK_MESSAGE ? L'*' : L'.';
        if (ink->dots && is_free(canvas, column, row))
            cells_draw(canvas->cells, column, row, (enum style)ink->style,
                       canvas->cells->unicode ? (wchar_t)(BRAILLE + ink->dots) : plain);
    }
}

void ring_draw(const struct ring *ring, struct cells *cells, struct area area)
{
    struct canvas canvas = {.ring = ring, .cells = cells, .area = area};
    if (!ring->count || area.rows < 1)
        return;
    lanes_set largest = ring_largest_group(ring), others = ~largest & UINT64_MAX >> (64 - ring->count);
    canvas.right = others & LANES_BIT(0) ? largest : others; /* the first queen stays at the left */
    if (canvas.right && !place(&canvas, ring->count))
        canvas.right = 0;
    if (!canvas.right && !place(&canvas, ring->count)) {
        cells_put(cells, area.column + 1, area.row, area.columns - 1, STYLE_DIM,
                  "The picture needs a larger window.");
        return;
    }
    canvas.inks = hive_calloc((size_t)area.columns * (size_t)area.rows, sizeof *canvas.inks);
    if (canvas.right)
        draw_partition(&canvas);
    for (int i = 0; i < ring->count; i++)
        draw_node(&canvas, &ring->nodes[i], canvas.boxes[i]);
    for (int i = 0; i < ring->message_count; i++)
        draw_message(&canvas, &ring->messages[i], false);
    for (int i = 0; i < ring->message_count; i++)
        if (ring->messages[i].label == ring->entry)
            draw_message(&canvas, &ring->messages[i], true);
    for (int i = 0; i < ring->message_count; i += 1 + ring->message_count / LABELS)
        if (ring->messages[i].label != ring->entry)
            draw_message(&canvas, &ring->messages[i], true);
    for (int one = 0; one < ring->count; one++)
        for (int other = 0; other < one; other++)
            draw_link(&canvas, one, other);
    draw_inks(&canvas);
    free(canvas.inks);
}
