/* A message diagram: a vertical lane for each node, and a row for each event. Rows are not equal steps of
 * time, so milliseconds and minutes look alike. Pure.
 *
 *            q1    q2    q3
 *    0.0 ms  |     |     x     q3 was killed
 *    7.1 ms  C---->|        *o q1 asks for votes
 *    8.6 ms  |<----Y        ** q2 votes for q1
 */
#ifndef DIAGRAM_LANES_H
#define DIAGRAM_LANES_H

#include <stdbool.h>
#include <stdint.h>

#include "hive/buffer.h"
#include "hive/limits.h"

#define LANES_MAX          HIVE_QUEENS
#define LANES_NONE         (-1)
#define LANES_NO_TIME      INT64_MIN
#define LANES_TEXT_BYTES   160
#define LANES_TIME_BYTES   32
#define LANES_TALLY_BYTES  32
#define LANES_PITCH_MAX    9
#define LANES_GLYPHS       (LANES_MAX * LANES_PITCH_MAX)
#define LANES_TIME_COLUMNS 7

/* What a part of the diagram means. The caller chooses a colour for each tone. */
enum lanes_tone {
    LANES_PLAIN,
    LANES_FAINT,
    LANES_ASKING,
    LANES_GOOD,
    LANES_BAD,
    LANES_LEADING,
    LANES_ASLEEP
};

/* What stands on a lane in one row. */
enum lanes_sign {
    LANES_SIGN_NONE,
    LANES_SIGN_DOT,
    LANES_SIGN_PRE_VOTE,
    LANES_SIGN_CANDIDATE,
    LANES_SIGN_LEADER,
    LANES_SIGN_ENTRY,
    LANES_SIGN_YES,
    LANES_SIGN_NO,
    LANES_SIGN_SILENT, /* no answer: a dotted line leads to it, without an arrowhead */
    LANES_SIGN_DOWN,
    LANES_SIGN_PAUSED,
    LANES_SIGN_CUT,
};

/* How a lane is drawn where it has no sign. */
enum lanes_line {
    LANES_LINE_UP,
    LANES_LINE_LEADER,
    LANES_LINE_CUT_OFF,
    LANES_LINE_PAUSED,
    LANES_LINE_DOWN,
    LANES_LINE_NO_VOTE,
    LANES_LINE_UNKNOWN /* it is not known whether the queen ran */
};

/* A set of lanes, with a bit for each lane. */
typedef uint64_t lanes_set;
#define LANES_BIT(lane) (UINT64_C(1) << (lane))

static inline int lanes_size(lanes_set set)
{
    return __builtin_popcountll(set);
}

/* Returns the lowest lane in the set, which must not be empty. */
static inline int lanes_first(lanes_set set)
{
    return __builtin_ctzll(set);
}

struct lanes_row {
    /* The time since the diagram's beginning, or LANES_NO_TIME. */
    int64_t time_us;
    /* Arrows lead from each sender to each receiver. One of the two sets has at most one lane. */
    lanes_set senders, receivers;
    uint8_t signs[LANES_MAX]; /* enum lanes_sign */
    uint8_t lines[LANES_MAX]; /* enum lanes_line */
    enum lanes_tone tone;
    /* The count towards a majority. If `needed` is 0, the row shows no count. */
    int votes, needed;
    /* `brief`, unless it is empty, replaces a text that does not fit. */
    char text[LANES_TEXT_BYTES], brief[LANES_TEXT_BYTES];
    /* The text has the whole width, instead of the lanes. */
    bool is_note;
    /* The row belongs to the row before, so a screen sets it apart only if there is much room. */
    bool is_answer;
};

/* A whole diagram. A zeroed one is empty. */
struct lanes {
    char names[LANES_MAX][HIVE_NAME_BYTES];
    int count;
    /* The last lane stands for a client, not a node. */
    bool has_client;
    /* The lanes of queens that have no vote, and the number of voters whose names are unknown. */
    lanes_set without_vote;
    int unnamed;
    /* The lanes of former members whose processes the story has no events about. */
    lanes_set unobserved;
    struct lanes_row *rows; /* owned */
    int row_count;
};

void lanes_finish(struct lanes *lanes);

/* Returns the index of the lane with this name, and adds the lane if it is new. Returns LANES_NONE if there
 * are LANES_MAX other lanes already. */
int lanes_lane(struct lanes *lanes, const char *name);

/* Sorts the lanes of a diagram without rows by their names, in which numbers count as numbers. */
void lanes_sort(struct lanes *lanes);

/* Appends a row with the formatted text, which continues the lines of the row before. Returns the row, which
 * is valid until the next call. */
struct lanes_row *lanes_add(struct lanes *lanes, int64_t time_us, enum lanes_tone tone, const char *format,
                            ...) __attribute__((format(printf, 4, 5)));

/* Appends the whole diagram to `out` as lines of UTF-8 or ASCII text: the names of the lanes, and then all
 * rows. The texts of rows are never cut off. */
void lanes_print(const struct lanes *lanes, int columns, bool unicode, struct hive_buffer *out);

/* ---- the parts, for callers that have a screen ---- */

/* Where the parts of a diagram go. Columns count from the left edge, where the times are. */
struct lanes_layout {
    /* The lanes that are drawn. If not all lanes fit, those that take part the least are left out. */
    lanes_set shown;
    int pitch;
    int lanes_column, lanes_columns;
    int tally_column;
    int text_column, text_columns;
};

struct lanes_glyph {
    const char *text; /* static; one column wide */
    enum lanes_tone tone;
};

/* Returns a layout of the diagram for a width of `columns`. */
struct lanes_layout lanes_fit(const struct lanes *lanes, int columns);

/* Returns the column of a lane, counted from `layout->lanes_column`. The lane must be shown. */
int lanes_offset(const struct lanes_layout *layout, int lane);

/* Returns the label of a lane: as much of the end of its name as fits above the lane. */
const char *lanes_label(const struct lanes *lanes, const struct lanes_layout *layout, int lane);

/* Draws the lanes, signs and arrows of one row into the first `layout->lanes_columns` glyphs. The arrows have
 * gone `progress` of their way, from 0 to 1. */
void lanes_draw(const struct lanes_row *row, const struct lanes_layout *layout, double progress, bool unicode,
                struct lanes_glyph glyphs[LANES_GLYPHS]);

/* Returns the text of a row, or its brief text if the full one does not fit. */
const char *lanes_text(const struct lanes_row *row, const struct lanes_layout *layout);

/* Formats a duration as "8.9 ms", "312 ms" or "4.20 s". LANES_NO_TIME gives an empty text. */
void lanes_format_time(int64_t time_us, char text[LANES_TIME_BYTES]);

/* Formats a count of votes as one dot for each needed vote, filled if it was cast, or as "5/8" if many are
 * needed. Returns the width in columns. */
int lanes_format_tally(int votes, int needed, bool unicode, char text[LANES_TALLY_BYTES]);

#endif
