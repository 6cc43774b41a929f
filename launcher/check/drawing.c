/* Operations and steps become events, which are sorted by time and then drawn. */
#include "check/drawing.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "diagram/lanes.h"
#include "hive/terminal.h"

#define COLUMNS  80
#define ROWS_MIN 3
#define CLIENT   REPLICAS /* the lane of the client */
#define EVENTS   (TRIAL_STEPS + CONTRADICTION_OPS * (2 + REPLICAS * REPLICAS))
#define ROW_US   5000 /* arrivals within this time may share a row */

struct event {
    int64_t at_us;
    enum { EVENT_STEP, EVENT_REQUEST, EVENT_SPREAD, EVENT_REPLY } kind;
    const struct trial_step *step;
    const struct verdict_op *op;
    /* For EVENT_SPREAD: the replica that sent the put, and those that it reached at this time. */
    int sender;
    unsigned receivers;
    /* A shortened drawing keeps the row of this event. At most one event has this flag. */
    bool must_stay;
};

struct drawing {
    struct event events[EVENTS];
    size_t count;
    struct lanes lanes;
    unsigned down, cut_off, leader;
};

/* Adds an event for each replica that the put of `op` has reached from `sender` until `end_us`. If the put
 * was sent, but has reached none, adds one event without receivers. */
static void add_spread(struct drawing *drawing, const struct verdict_op *op, int sender, int64_t end_us)
{
    const struct trace *trace = &op->request.trace;
    bool has_arrived = false;
    for (int to = 0; to < REPLICAS; to++) {
        int64_t at_us = trace->arrived_us[sender][to];
        if (!at_us || at_us > end_us)
            continue;
        has_arrived = true;
        drawing->events[drawing->count++] =
            (struct event){at_us, EVENT_SPREAD, .op = op, .sender = sender, .receivers = ONLY(to)};
    }
    if (!has_arrived && trace->sent[sender] && trace->sent_us[sender] <= end_us)
        drawing->events[drawing->count++] =
            (struct event){trace->sent_us[sender], EVENT_SPREAD, .op = op, .sender = sender};
}

/* Adds the events of an operation: its request, its reply, and the way of its put until the "ok". The steps
 * end at `failure_us`, so a later message is left out: it would seem to pass through the last partition. */
static void add_op(struct drawing *drawing, const struct verdict_op *op, int64_t failure_us)
{
    drawing->events[drawing->count++] = (struct event){op->op.invoked_us, EVENT_REQUEST, .op = op};
    if (op->request.has_reply)
        drawing->events[drawing->count++] = (struct event){op->request.replied_us, EVENT_REPLY, .op = op};
    int64_t end_us = failure_us;
    if (op->op.outcome == HIVE_HISTORY_DONE && op->op.returned_us < end_us)
        end_us = op->op.returned_us;
    for (int sender = 0; sender < REPLICAS; sender++)
        add_spread(drawing, op, sender, end_us);
}

/* Adds a step of the scenario to the events. A leader is noticed only at a commit, but has led since it sent
 * the put, so its step moves back to that time, though not before `earliest_us`. */
static void add_step(struct drawing *drawing, const struct trial_step *step, int64_t earliest_us)
{
    int64_t at_us = step->at_us;
    for (size_t i = 0; i < drawing->count && step->kind == STEP_LEADER; i++) {
        const struct event *event = &drawing->events[i];
        if (event->kind != EVENT_SPREAD || ONLY(event->sender) != step->replicas)
            continue;
        bool has_replicated = event->op->request.trace.spreader == event->sender; /* and not forwarded */
        if (has_replicated && event->at_us > earliest_us && event->at_us < at_us)
            at_us = event->at_us;
    }
    drawing->events[drawing->count++] =
        (struct event){at_us, EVENT_STEP, .step = step, .must_stay = step->kind == STEP_SNAPSHOTS};
}

static int by_time(const void *a, const void *b)
{
    const struct event *one = a, *other = b;
    if (one->at_us == other->at_us)
        return (int)one->kind - (int)other->kind;
    return one->at_us < other->at_us ? -1 : 1;
}

static bool shares_row(const struct event *first, const struct event *next)
{
    bool are_arrivals = first->kind == EVENT_SPREAD && next->kind == EVENT_SPREAD;
    return are_arrivals && first->op == next->op && first->sender == next->sender &&
           next->at_us - first->at_us <= ROW_US;
}

/* Joins the arrivals of one broadcast into one event. The events must be sorted, so that no arrival is moved
 * past another event. */
static void join_arrivals(struct drawing *drawing)
{
    size_t kept = 0;
    for (size_t i = 0; i < drawing->count; i++) {
        if (kept && shares_row(&drawing->events[kept - 1], &drawing->events[i]))
            drawing->events[kept - 1].receivers |= drawing->events[i].receivers;
        else
            drawing->events[kept++] = drawing->events[i];
    }
    drawing->count = kept;
}

static enum lanes_line line_of(const struct drawing *drawing, int replica)
{
    if (drawing->down & ONLY(replica))
        return LANES_LINE_DOWN;
    if (drawing->cut_off & ONLY(replica))
        return LANES_LINE_CUT_OFF;
    return drawing->leader & ONLY(replica) ? LANES_LINE_LEADER : LANES_LINE_UP;
}

static void draw_step(struct drawing *drawing, int64_t at_us, const struct trial_step *step)
{
    static const enum lanes_sign signs[] = {
        [STEP_LINKS] = LANES_SIGN_CUT,     [STEP_KILLED] = LANES_SIGN_DOWN,
        [STEP_STARTED] = LANES_SIGN_DOT,   [STEP_CANDIDATE] = LANES_SIGN_CANDIDATE,
        [STEP_LEADER] = LANES_SIGN_LEADER, [STEP_LATE] = LANES_SIGN_DOT,
        [STEP_WRONG] = LANES_SIGN_NO,      [STEP_SNAPSHOTS] = LANES_SIGN_DOT};
    struct lanes_row *row = lanes_add(&drawing->lanes, at_us, LANES_PLAIN, "%s", step->text);
    unsigned marked = step->replicas;
    if (step->kind == STEP_LINKS) {
        marked &= ~drawing->cut_off & ~drawing->down;
        drawing->cut_off = step->replicas;
    } else if (step->kind == STEP_CANDIDATE) {
        drawing->cut_off = ALL & ~step->replicas & ~step->receivers;
    } else if (step->kind == STEP_KILLED) {
        drawing->down |= step->replicas;
        drawing->leader &= ~step->replicas;
    } else if (step->kind == STEP_STARTED) {
        drawing->down &= ~step->replicas;
    } else if (step->kind == STEP_LEADER) {
        drawing->leader = step->replicas;
    }
    row->senders = step->receivers ? step->replicas : 0;
    row->receivers = step->receivers;
    for (int i = 0; i < REPLICAS; i++) {
        row->lines[i] = line_of(drawing, i);
        row->signs[i] = marked & ONLY(i) ? signs[step->kind] : LANES_SIGN_NONE;
    }
}

static void describe_request(const struct verdict_op *op, struct hive_buffer *text)
{
    if (op->request.expected)
        hive_buffer_format(text, "cas key %u from %" PRIu64 " to %" PRIu64, op->op.key, op->expected_value,
                           op->value);
    else if (op->op.type == HIVE_HISTORY_PUT)
        hive_buffer_format(text, "put key %u = %" PRIu64, op->op.key, op->value);
    else
        hive_buffer_format(text, "get key %u", op->op.key);
    hive_buffer_format(text, " at r%d", op->request.to + 1);
}

static void describe_reply(const struct verdict_op *op, struct hive_buffer *text)
{
    hive_buffer_format(text, "r%d ", op->request.from + 1);
    if (op->op.type == HIVE_HISTORY_PUT) {
        hive_buffer_format(text, "%s %" PRIu64,
                           op->op.outcome == HIVE_HISTORY_DONE ? "acknowledges" : "refuses", op->value);
    } else if (op->request.outcome != REPLICA_OK && op->request.outcome != REPLICA_MISSING) {
        hive_buffer_append_text(text, "refuses the get");
    } else {
        hive_buffer_append_text(text, op->op.seen ? "answers " : "answers: no value");
        hive_terminal_escape(text, op->request.value, strlen(op->request.value));
    }
}

static void draw_message(struct drawing *drawing, const struct event *event, bool is_wrong)
{
    const struct verdict_op *op = event->op;
    struct hive_buffer text = {0};
    int from = CLIENT;
    unsigned receivers = ONLY(op->request.to);
    if (event->kind == EVENT_REQUEST) {
        describe_request(op, &text);
    } else if (event->kind == EVENT_REPLY) {
        from = op->request.from;
        receivers = ONLY(CLIENT);
        describe_reply(op, &text);
    } else {
        from = event->sender;
        receivers = event->receivers;
        hive_buffer_format(&text, "%" PRIu64 " reaches %s", op->value,
                           receivers ? trial_names(receivers).text : "no other replica");
    }
    struct lanes_row *row =
        lanes_add(&drawing->lanes, event->at_us, LANES_PLAIN, "%s%s", text.data, is_wrong ? ": WRONG" : "");
    row->senders = receivers ? ONLY(from) : 0;
    row->receivers = receivers;
    row->signs[from] = is_wrong ? LANES_SIGN_NO : LANES_SIGN_DOT;
    hive_buffer_finish(&text);
}

static bool is_detail(const struct event *event)
{
    return event->kind == EVENT_STEP || event->kind == EVENT_SPREAD;
}

/* Removes up to `most` rows from the drawing, and returns how many it has removed. Steps and messages between
 * replicas go before requests and replies, each from the earliest on. The row of the snapshots is one of the
 * `rows_min` rows that stay. The drawing must have one row for each event. */
static int omit_rows(struct drawing *drawing, int most, int rows_min)
{
    struct lanes *lanes = &drawing->lanes;
    int omitted = 0, kept = 0, others = most, end = lanes->row_count - rows_min;
    for (int i = 0; i < end; i++) {
        end += drawing->events[i].must_stay;
        others -= is_detail(&drawing->events[i]) && !drawing->events[i].must_stay;
    }
    for (int i = 0; i < lanes->row_count; i++) {
        bool may_go = omitted < most && i < end && !drawing->events[i].must_stay;
        if (may_go && (is_detail(&drawing->events[i]) || others-- > 0))
            omitted++;
        else
            lanes->rows[kept++] = lanes->rows[i];
    }
    lanes->row_count = kept;
    return omitted;
}

/* Appends a heading that gives the lab's peer number above the lane of each replica. */
static void draw_peers(const struct lanes *lanes, const struct trial_settings *settings,
                       struct hive_buffer *text)
{
    struct lanes_layout layout = lanes_fit(lanes, COLUMNS);
    hive_buffer_format(text, "%*s", layout.lanes_column, "peer ");
    for (int i = 0; i < REPLICAS; i++)
        hive_buffer_format(text, "%*d", i ? layout.pitch : 0, trial_peer(settings, i));
    hive_buffer_append_text(text, "\n");
}

int drawing_append(const struct verdict *verdict, const struct trial_settings *settings, bool unicode,
                   int omitted, struct hive_buffer *text)
{
    struct drawing drawing = {0};
    for (int i = 0; i < REPLICAS; i++)
        lanes_lane(&drawing.lanes, trial_names(ONLY(i)).text);
    lanes_lane(&drawing.lanes, "you");
    for (size_t i = 0; i < verdict->op_count; i++)
        add_op(&drawing, &verdict->ops[i], verdict->at_us);
    for (size_t i = 0; i < verdict->step_count; i++)
        add_step(&drawing, &verdict->steps[i], i ? verdict->steps[i - 1].at_us : 0);
    qsort(drawing.events, drawing.count, sizeof *drawing.events, by_time);
    join_arrivals(&drawing);
    for (size_t i = 0; i < drawing.count; i++) {
        const struct event *event = &drawing.events[i];
        if (event->kind == EVENT_STEP)
            draw_step(&drawing, event->at_us, event->step);
        else
            draw_message(&drawing, event, event->kind == EVENT_REPLY && event->at_us == verdict->at_us);
    }
    /* The line of text about snapshots takes its room from the drawing, and not from the output of a
     * crash. */
    omitted = omit_rows(&drawing, omitted, verdict->snapshots ? ROWS_MIN - 1 : ROWS_MIN);
    if (omitted)
        lanes_add(&drawing.lanes, LANES_NO_TIME, LANES_FAINT, "(%d more rows are in the recording)", omitted)
            ->is_note = true;
    if (drawing.count && settings->is_lab)
        draw_peers(&drawing.lanes, settings, text);
    if (drawing.count)
        lanes_print(&drawing.lanes, COLUMNS, unicode, text);
    lanes_finish(&drawing.lanes);
    return omitted;
}
