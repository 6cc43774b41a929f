/* Faults as scenes, and steps as rows. */
#include "diagram/scene.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "story/story.h"

#define NAMES_MAX 4 /* more names than this are only counted */

/* The steps of a row may be apart by a tenth of the row's time, within these bounds. Healthy disks can differ
 * by the lower one. */
#define CLOSE_MIN_US 15000
#define CLOSE_MAX_US 50000

lanes_set scene_lane(const struct lanes *lanes, const char *name)
{
    for (int lane = 0; lane < lanes->count; lane++)
        if (strncmp(lanes->names[lane], name, HIVE_NAME_BYTES - 1) == 0)
            return LANES_BIT(lane);
    return 0;
}

/* ---- faults ---- */

lanes_set scene_lanes(const struct lanes *lanes, const char *names)
{
    lanes_set side = 0;
    for (int lane = 0; lane < lanes->count - lanes->has_client; lane++)
        if (story_has_name(names, lanes->names[lane]))
            side |= LANES_BIT(lane);
    return side;
}

lanes_set scene_victims(const struct lanes *lanes, const struct hive_event *event)
{
    if (!event_is_in(event->kind, EVENTS_OF_LINKS))
        return scene_lane(lanes, event->node);
    lanes_set one = scene_lanes(lanes, event->node), other = scene_lanes(lanes, event->peer);
    if (lanes_size(one) == 1 && lanes_size(other) == 1)
        return one | other;
    return lanes_size(other) < lanes_size(one) ? other : one;
}

static void change_links(const struct lanes *lanes, const struct hive_event *event, struct lanes_scene *scene)
{
    lanes_set one = scene_lanes(lanes, event->node), other = scene_lanes(lanes, event->peer);
    for (int lane = 0; lane < lanes->count; lane++) {
        lanes_set ends = (one & LANES_BIT(lane) ? other : 0) | (other & LANES_BIT(lane) ? one : 0);
        if (event->kind == HIVE_EVENT_CUT)
            scene->cuts[lane] |= ends & ~LANES_BIT(lane);
        else if (!event->reason[0]) /* with a reason, only a delay or a loss has ended */
            scene->cuts[lane] &= ~ends;
    }
}

void scene_apply(const struct lanes *lanes, const struct hive_event *event, struct lanes_scene *scene)
{
    lanes_set node = scene_lane(lanes, event->node);
    switch (event->kind) {
    case HIVE_EVENT_KILLED:
    case HIVE_EVENT_TERMINATED:
    case HIVE_EVENT_DIED:
        scene->down |= node;
        scene->leaders &= ~node;
        break;
    case HIVE_EVENT_PAUSED:
        scene->paused |= node;
        break;
    case HIVE_EVENT_RUN:
    case HIVE_EVENT_RESUMED:
        scene->down &= ~node;
        scene->paused &= ~node;
        break;
    case HIVE_EVENT_CUT:
    case HIVE_EVENT_HEALED:
        change_links(lanes, event, scene);
        break;
    default:
        break;
    }
}

lanes_set scene_cut_off(const struct lanes_scene *scene, struct members members)
{
    lanes_set cut_off = 0;
    for (int lane = 0; lane < LANES_MAX; lane++) {
        lanes_set lost = scene->cuts[lane] & members.voters;
        if (lost && members.count - lanes_size(lost) < members_needed(members))
            cut_off |= LANES_BIT(lane);
    }
    return cut_off;
}

lanes_set scene_out_of_reach(const struct lanes_scene *scene, int from)
{
    return scene->down | scene->paused | scene->cuts[from];
}

/* ---- rows ---- */

bool scene_is_close(int64_t begin_us, int64_t earlier_us, int64_t later_us)
{
    int64_t tenth_us = (later_us - begin_us) / 10;
    return later_us - earlier_us <= MIN(MAX(tenth_us, CLOSE_MIN_US), CLOSE_MAX_US);
}

/* clang-format off */
static const struct scene_wording fault_wordings[HIVE_EVENT_KINDS] = {
    [HIVE_EVENT_KILLED]     = {LANES_SIGN_DOWN,   LANES_BAD,    "{queen}{role} is killed", "{queen} is killed"},
    [HIVE_EVENT_TERMINATED] = {LANES_SIGN_DOWN,   LANES_BAD,    "{queen}{role} is stopped", "{queen} is stopped"},
    [HIVE_EVENT_DIED]       = {LANES_SIGN_DOWN,   LANES_BAD,    "{queen}{role} goes down", "{queen} goes down"},
    [HIVE_EVENT_PAUSED]     = {LANES_SIGN_PAUSED, LANES_ASLEEP, "{queen}{role} is paused", "{queen} is paused"},
    [HIVE_EVENT_RESUMED]    = {LANES_SIGN_DOT,    LANES_GOOD,   "{queen} is resumed", ""},
    [HIVE_EVENT_RUN]        = {LANES_SIGN_DOT,    LANES_GOOD,   "{queen} is started", ""},
    [HIVE_EVENT_CUT]        = {LANES_SIGN_CUT,    LANES_BAD,    "links of {queen} are cut", "links are cut"},
    [HIVE_EVENT_DELAYED]    = {LANES_SIGN_CUT,    LANES_ASKING, "links of {queen} are delayed", "links are delayed"},
    [HIVE_EVENT_LOSSY]      = {LANES_SIGN_CUT,    LANES_ASKING, "links of {queen} lose packets", "links lose packets"},
    [HIVE_EVENT_HEALED]     = {LANES_SIGN_NONE,   LANES_GOOD,   "links are healed", ""},
};

static const struct scene_wording partition =
    {LANES_SIGN_CUT, LANES_BAD, "{queen}{role} [is|are] cut off", "{queen} [is|are] cut off"};
/* clang-format on */

const struct scene_wording *scene_fault_wording(const struct hive_event *fault, lanes_set victims,
                                                lanes_set cut_off)
{
    return fault->kind == HIVE_EVENT_CUT && !(victims & ~cut_off) ? &partition : &fault_wordings[fault->kind];
}

static void append_names(struct hive_buffer *text, const struct lanes *lanes, lanes_set set, bool is_brief)
{
    if (lanes_size(set) > (is_brief ? 1 : NAMES_MAX)) {
        hive_buffer_format(text, is_brief ? "%d" : "%d nodes", lanes_size(set));
        return;
    }
    for (int lane = 0, count = 0; lane < lanes->count; lane++)
        if (set & LANES_BIT(lane))
            hive_buffer_format(text, "%s%s", count++ ? ", " : "", lanes->names[lane]);
}

/* Appends the value of the field with that name, or else the `length` bytes of `part` themselves. */
static void append_part(struct hive_buffer *text, const struct scene_field *field, const char *part,
                        size_t length)
{
    while (field->name && strncmp(field->name, part, length) != 0)
        field++;
    if (!field->name)
        hive_buffer_append(text, part, length);
    else if (field->text)
        hive_buffer_append_text(text, field->text);
    else
        hive_buffer_format(text, "%" PRIu64, field->number);
}

struct lanes_row *scene_add_row(struct lanes *lanes, int64_t time_us, const struct scene_wording *wording,
                                lanes_set actors, const struct scene_field *fields)
{
    struct lanes_row *row = lanes_add(lanes, time_us, wording->tone, "%s", "");
    for (int is_brief = 0; is_brief < 2; is_brief++) {
        struct hive_buffer text = {0};
        bool is_plural = lanes_size(actors) > 1, is_skipped = false;
        size_t length; /* of the next part: a name in braces, or one character */
        for (const char *at = is_brief ? wording->brief : wording->text; *at; at += length) {
            length = *at == '{' ? strcspn(at, "}") + 1 : 1;
            if (strchr("[|]", *at))
                is_skipped = *at == (is_plural ? '[' : '|');
            else if (!is_skipped && strncmp(at, "{queen}", length) == 0)
                append_names(&text, lanes, actors, is_brief);
            else if (!is_skipped)
                append_part(&text, fields, at, length);
        }
        snprintf(is_brief ? row->brief : row->text, LANES_TEXT_BYTES, "%s", text.data ? text.data : "");
        hive_buffer_finish(&text);
    }
    for (int lane = 0; lane < lanes->count; lane++)
        if (actors & LANES_BIT(lane))
            row->signs[lane] = (uint8_t)wording->sign;
    return row;
}

void scene_draw_arrows(struct lanes_row *row, lanes_set actors, lanes_set reached, lanes_set silent)
{
    row->senders = reached || silent ? actors : 0;
    row->receivers = reached;
    for (int lane = 0; lane < LANES_MAX; lane++)
        if (silent & ~actors & LANES_BIT(lane))
            row->signs[lane] = LANES_SIGN_SILENT;
}

static enum lanes_line line_of(const struct lanes *lanes, const struct lanes_scene *scene, lanes_set cut_off,
                               lanes_set lane)
{
    if (lanes->unobserved & lane)
        return LANES_LINE_UNKNOWN;
    if (scene->down & lane)
        return LANES_LINE_DOWN;
    if (scene->paused & lane)
        return LANES_LINE_PAUSED;
    if (cut_off & lane)
        return LANES_LINE_CUT_OFF;
    if (lanes->without_vote & lane)
        return LANES_LINE_NO_VOTE;
    return scene->leaders & lane ? LANES_LINE_LEADER : LANES_LINE_UP;
}

void scene_draw_lines(const struct lanes *lanes, struct lanes_row *row, const struct lanes_scene *scene,
                      lanes_set cut_off)
{
    for (int lane = 0; lane < LANES_MAX; lane++)
        row->lines[lane] = (uint8_t)line_of(lanes, scene, cut_off, LANES_BIT(lane));
}
