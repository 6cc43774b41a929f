/* The details of the selected node. */
#include <inttypes.h>
#include <stdarg.h>

#include "hive/clock.h"

#include "model/format.h"
#include "views/usage.h"
#include "views/view.h"

#define LABEL_COLUMNS 9

/* The lines of the panel. */
struct page {
    struct cells *cells;
    struct area area;
    int row;
    /* The node no longer answers: its last values are dimmed. */
    bool is_old;
};

static void draw_field(struct page *page, const char *label, enum style style, const char *format, ...)
    __attribute__((format(printf, 4, 5)));

static void draw_field(struct page *page, const char *label, enum style style, const char *format, ...)
{
    char text[1024];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    if (page->is_old && style == STYLE_NORMAL)
        style = STYLE_DIM;
    page->row = view_paragraph(page->cells, page->area, page->row, label, LABEL_COLUMNS, style, text);
}

/* "4s ago", for a time in the node's answer. */
static void format_ago(const struct view *view, const struct node *node, int64_t time_ms,
                       char text[FORMAT_BYTES + 8])
{
    char age[FORMAT_BYTES];
    format_age(model_age_ms(view->model, node, time_ms), age);
    snprintf(text, FORMAT_BYTES + 8, "%s%s", time_ms > 0 ? age : "never", time_ms > 0 ? " ago" : "");
}

static void draw_process(struct page *page, const struct view *view, const struct node *node)
{
    char reason[128], age[FORMAT_BYTES], up[FORMAT_BYTES];
    bool is_dated = node->condition > CONDITION_UP && node->since_ms;
    node_reason(node, reason, sizeof reason);
    format_age(view->model->unix_ms > node->since_ms ? view->model->unix_ms - node->since_ms : 0, age);
    draw_field(page, "state", view_style(node), "%s%s%s%s%s", condition_names[node->condition],
               is_dated ? " for " : "", is_dated ? age : "", reason[0] ? ": " : "", reason);
    format_age(view->model->now_ms - node->answered_ms, age);
    bool is_old = node->has_health && view_is_stale(node);
    struct field trip = {0};
    view_fill_round_trip(view, node, &trip);
    if (!node->has_health)
        draw_field(page, "answer", STYLE_NORMAL, "none yet");
    else if (is_old)
        draw_field(page, "answer", STYLE_NORMAL, "%s ago; below are its last values", age);
    else
        draw_field(page, "answer", STYLE_NORMAL, "%s ago; round trip %s", age, trip.text);
    if (node->failures > 0 && node->failure[0])
        draw_field(page, "failure", STYLE_WARNING, "%s", node->failure);
    if (!node->has_health)
        return;
    page->is_old = is_old;
    const struct hive_health *health = &node->health;
    format_age(health->uptime_ms, up);
    const struct hive_system *sys = model_system(view->model);
    /* Traces of the simulator have no processes. */
    bool reports_process = health->pid > 0 && (health->version[0] || health->uptime_ms);
    if (!reports_process && node->process.pid > 0)
        draw_field(page, "process", STYLE_NORMAL, "%ld", (long)node->process.pid);
    if (!reports_process && health->version[0])
        draw_field(page, "version", STYLE_NORMAL, "%s %s", sys->title, health->version);
    if (reports_process)
        draw_field(page, "process", STYLE_NORMAL, "%" PRId64 ", %s %s, up for %s%s", health->pid, sys->name,
                   health->version[0] ? health->version : "?", up,
                   health->can_fault ? ", links can be cut" : "");
    if (health->id[0])
        draw_field(page, "id", STYLE_NORMAL, "%s", health->id);
}

static void draw_usage(struct page *page, const struct node *node)
{
    page->row = view_usage(page->cells, page->area, page->row, LABEL_COLUMNS,
                           page->is_old ? STYLE_DIM : STYLE_NORMAL, &node->usage.history);
}

static void draw_consensus(struct page *page, const struct view *view, const struct node *node)
{
    const struct hive_health *health = &node->health;
    char ack[FORMAT_BYTES + 8];
    const char *leader = model_name(view->model, health->leader),
               *voted = model_name(view->model, health->voted_for);
    const char *role = summary_role(node), *standing = strcmp(role, health->standing) ? health->standing : "";
    draw_field(page, "role", STYLE_NORMAL, "%s%s%s, term %" PRIu64, role, standing[0] ? ", " : "", standing,
               health->term);
    if (health->reason[0])
        draw_field(page, "reason", STYLE_WARNING, "%s", health->reason);
    format_ago(view, node, health->last_heartbeat_ms, ack);
    bool has_heartbeat = health->last_heartbeat_ms > 0;
    if (health->raft_state == HIVE_RAFT_LEADER)
        draw_field(page, "leader", STYLE_NORMAL, "this queen; voted for %s", voted[0] ? voted : "none");
    else
        draw_field(page, "leader", STYLE_NORMAL, "%s%s%s; voted for %s", leader[0] ? leader : "unknown",
                   has_heartbeat ? ", last heartbeat " : "", has_heartbeat ? ack : "",
                   voted[0] ? voted : "none");
    draw_field(page, "log", STYLE_NORMAL,
               "entries %" PRIu64 " to %" PRIu64 ", commit %" PRIu64 ", applied %" PRIu64, health->log_first,
               health->log_last, health->log_commit, health->log_applied);
    if (health->log_snapshot > 0)
        draw_field(page, "snapshot", STYLE_NORMAL, "up to %" PRIu64, health->log_snapshot);
    if (health->digest_count > 0)
        draw_field(page, "hash", STYLE_NORMAL, "%s at %" PRIu64 ", term %" PRIu64, health->digests[0].hash,
                   health->digests[0].index, health->digests[0].term);
    const struct hive_task_counts *tasks = &health->tasks;
    draw_field(
        page, "tasks", STYLE_NORMAL,
        "%" PRId64 " waiting, %" PRId64 " running, %" PRId64 " done, %" PRId64 " failed, %" PRId64 " lost",
        tasks->pending + tasks->assigned, tasks->running, tasks->succeeded, tasks->failed, tasks->lost);
    if (tasks->held)
        draw_field(page, "held", STYLE_WARNING,
                   "%" PRId64 " tasks from a backup; 'hive status' names the next step", tasks->held);
}

/* The same for another system, as far as it is reported. */
static void draw_reported(struct page *page, const struct view *view, const struct node *node)
{
    const struct hive_health *health = &node->health;
    const char *names[] = {"last", "commit", "applied"};
    const uint64_t indexes[] = {health->log_last, health->log_commit, health->log_applied};
    char log[128] = "";
    if (summary_role(node)[0])
        draw_field(page, "role", STYLE_NORMAL, "%s", summary_role(node));
    if (health->term)
        draw_field(page, "term", STYLE_NORMAL, "%" PRIu64 "%s%s", health->term,
                   health->voted_for[0] ? ", voted for " : "", model_name(view->model, health->voted_for));
    draw_field(page, "leader", STYLE_NORMAL, "%s",
               health->leader[0] ? model_name(view->model, health->leader) : "unknown");
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (indexes[i])
            format_append(log, sizeof log, "%s%s %" PRIu64, log[0] ? ", " : "", names[i], indexes[i]);
    if (log[0])
        draw_field(page, "log", STYLE_NORMAL, "%s", log);
    for (size_t i = 0; i < health->warning_count; i++)
        draw_field(page, i ? "" : "warnings", STYLE_WARNING, "%s", health->warnings[i].detail);
}

static bool is_same_fault(const struct hive_fault *one, const struct hive_fault *other)
{
    return one->cut == other->cut &&
           (one->cut || (one->delay_ms == other->delay_ms && one->jitter_ms == other->jitter_ms &&
                         one->loss_percent == other->loss_percent));
}

/* Equal faults that follow each other share a line. */
static void draw_faults(struct page *page, const struct view *view, const struct hive_health *health)
{
    for (size_t first = 0, end; first < health->fault_count; first = end) {
        const struct hive_fault *fault = &health->faults[first];
        char what[96] = "cut", names[900] = "";
        if (!fault->cut)
            snprintf(what, sizeof what, "delay %" PRId64 "ms +-%" PRId64 ", loss %g%%", fault->delay_ms,
                     fault->jitter_ms, fault->loss_percent);
        for (end = first; end < health->fault_count && is_same_fault(fault, &health->faults[end]); end++)
            format_append(names, sizeof names, " %s", model_name(view->model, health->faults[end].to));
        draw_field(page, first == 0 ? "faults" : "", STYLE_WARNING, "to%s: %s", names, what);
    }
}

/* Sorts the peers by name. Returns their number. */
static size_t sort_peers(const struct view *view, const struct hive_health *health,
                         const struct hive_peer_health *peers[HIVE_QUEENS])
{
    size_t count = 0;
    for (size_t i = 0; i < health->peer_count && count < HIVE_QUEENS; i++) {
        const struct hive_peer_health *peer = &health->peers[i];
        const char *name = model_name(view->model, peer->address);
        size_t at = count++;
        for (; at > 0 && strverscmp(model_name(view->model, peers[at - 1]->address), name) > 0; at--)
            peers[at] = peers[at - 1];
        peers[at] = peer;
    }
    return count;
}

/* Only the leader reports progress; the others just name their peers. */
static void draw_peer_names(struct page *page, const struct view *view,
                            const struct hive_peer_health *const *peers, size_t count)
{
    char text[1024] = "";
    for (size_t i = 0; i < count; i++) {
        bool is_voter = !peers[i]->kind[0] || strcmp(peers[i]->kind, "voter") == 0;
        format_append(text, sizeof text, "%s%s%s%s%s", text[0] ? " " : "",
                      model_name(view->model, peers[i]->address), is_voter ? "" : " (",
                      is_voter ? "" : peers[i]->kind, is_voter ? "" : ")");
    }
    if (text[0])
        draw_field(page, "peers", STYLE_NORMAL, "%s", text);
}

static void draw_peers(struct page *page, const struct view *view, const struct node *node)
{
    const struct hive_health *health = &node->health;
    const struct hive_peer_health *peers[HIVE_QUEENS];
    size_t count = sort_peers(view, health, peers);
    bool is_first = true;
    for (size_t i = 0; i < count; i++) {
        const struct hive_peer_health *peer = peers[i];
        char ack[FORMAT_BYTES + 8], last[24] = "?";
        if (!peer->has_progress)
            continue;
        if (peer->match > 0)
            snprintf(last, sizeof last, "%" PRIu64, peer->match);
        format_ago(view, node, peer->last_ack_ms, ack);
        bool has_ack = model_is_known(view->model, (uint64_t)peer->last_ack_ms);
        draw_field(page, is_first ? "peers" : "", STYLE_NORMAL, "%s %s, %s, last %s%s%s",
                   model_name(view->model, peer->address), peer->kind[0] ? peer->kind : "peer",
                   view_progress(peer), last, has_ack ? ", ack " : "", has_ack ? ack : "");
        is_first = false;
    }
    if (is_first)
        draw_peer_names(page, view, peers, count);
}

/* The newest first, since the last ones may not fit. */
static void draw_transitions(struct page *page, const struct node *node)
{
    const struct hive_health *health = &node->health;
    for (size_t i = health->transition_count; i-- > 0;) {
        const struct hive_transition *transition = &health->transitions[i];
        static const enum style styles[] = {STYLE_NORMAL, STYLE_WARNING, STYLE_LEADER, STYLE_NORMAL};
        const char *role = hive_health_is_pre_vote(health, i) ? HIVE_PRE_VOTE_NAME
                                                              : hive_raft_state_names[transition->state];
        char time[FORMAT_BYTES];
        hive_clock_format_local(transition->time_ms - node->clock_ms, time);
        draw_field(page, i + 1 == health->transition_count ? "roles" : "", styles[transition->state],
                   "%s %s t%" PRIu64 "%s%s", time, role, transition->term, transition->reason[0] ? ": " : "",
                   transition->reason);
    }
}

/* In one line, since there may be many. */
static void draw_running(struct page *page, const struct view *view, const struct node *node, const char *id,
                         const char *label)
{
    char name[HIVE_NAME_BYTES], age[FORMAT_BYTES], text[TASK_TEXT_BYTES + 128];
    const struct task *task = view_running_task(view, node, id, name, age);
    int left = LABEL_COLUMNS + 2, row = page->row++;
    if (page->is_old) /* another drone may run it by now */
        age[0] = '\0';
    text[0] = '\0';
    for (enum usage_figure figure = 0; node->usage.last.program_count && figure <= USAGE_MEMORY; figure++) {
        char value[HIVE_USAGE_TEXT_BYTES];
        usage_format(figure, usage_at(usage_of_program(&node->usage, id), figure, 0), value);
        format_append(text, sizeof text, "%4s ", value);
    }
    format_append(text, sizeof text, "%s%s%s%s%s%s%s", name, age[0] ? " for " : "", age, task ? ", " : "",
                  task ? id : "", task ? ": " : "", task ? task->text : "");
    if (row < 0 || row >= page->area.rows || left >= page->area.columns)
        return;
    cells_put(page->cells, page->area.column + 1, page->area.row + row, LABEL_COLUMNS, STYLE_DIM, label);
    cells_put(page->cells, page->area.column + left, page->area.row + row, page->area.columns - left,
              page->is_old ? STYLE_DIM : STYLE_NORMAL, text);
}

static void draw_drone(struct page *page, const struct view *view, const struct node *node)
{
    const struct hive_health *health = &node->health;
    const struct hive_drone_health *drone = summary_drone(&view->summary, node->address);
    const char *queen = model_name(view->model, health->queen);
    if (drone) {
        char seen[FORMAT_BYTES + 8];
        format_ago(view, view->summary.leader, drone->last_seen_ms, seen);
        draw_field(page, "leader", drone->state == HIVE_DRONE_HEALTHY ? STYLE_NORMAL : STYLE_WARNING,
                   "sees it as %s, last heartbeat %s, tasks %d", hive_drone_state_names[drone->state], seen,
                   drone->running);
    }
    if (!node->has_health)
        return;
    draw_field(page, "queen", STYLE_NORMAL, "%s", queen[0] ? queen : "not registered");
    draw_field(page, "tasks", STYLE_NORMAL, "%d of %d running, %" PRId64 " ended, %" PRId64 " of them failed",
               health->running, health->capacity, health->done, health->failed);
    draw_usage(page, node);
    if (health->cpus) /* it runs programs */
        draw_field(page, "reserved", STYLE_NORMAL, "%g of %d cpus, %" PRId64 " of %" PRId64 " MB",
                   drone ? drone->cpus_used : 0, health->cpus, drone ? drone->memory_used_mb : 0,
                   health->memory_mb);
    if (health->labels[0])
        draw_field(page, "labels", STYLE_NORMAL, "%s", health->labels);
    for (size_t i = 0; i < health->running_task_count; i++)
        draw_running(page, view, node, health->running_tasks[i], i == 0 ? "runs" : "");
}

static void draw_node(struct page *page, const struct view *view, const struct node *node)
{
    draw_process(page, view, node);
    if (node->role == HIVE_ROLE_DRONE) {
        draw_drone(page, view, node);
    } else if (node->has_health) {
        (model_supports(view->model, SYSTEM_ALL_INDEXES) ? draw_consensus : draw_reported)(page, view, node);
        draw_faults(page, view, &node->health);
        draw_usage(page, node);
        draw_peers(page, view, node);
        draw_transitions(page, node);
    }
}

int view_details_lines(const struct view *view, int columns)
{
    struct page page = {.area = {.columns = columns}}; /* without rows, nothing is drawn */
    if (view->selected)
        draw_node(&page, view, view->selected);
    return page.row;
}

void view_details(const struct view *view, struct cells *cells, struct area area, int first, bool is_paged)
{
    const struct node *node = view->selected;
    if (area.rows < 1)
        return;
    for (int row = area.row; row < area.row + area.rows; row++)
        cells_tag(cells, area.column, row, area.columns, TAG(TAG_DETAILS, 0));
    char title[2 * HIVE_ADDRESS_BYTES + 16], tail[48] = "";
    struct page page = {
        .cells = cells, .area = {area.column, area.row + 1, area.columns, area.rows - 1}, .row = -first};
    snprintf(title, sizeof title, "DETAILS%s%s", node ? " " : "", node ? node->name : "");
    if (node && strcmp(node->name, node->address) != 0)
        snprintf(title, sizeof title, "DETAILS %s %s", node->name, node->address);
    if (node)
        draw_node(&page, view, node);
    int below = page.row - page.area.rows;
    if (below > 0)
        snprintf(tail, sizeof tail, "%d more line%s%s", below, below > 1 ? "s" : "",
                 is_paged ? ": PgDn" : "");
    else if (first > 0)
        snprintf(tail, sizeof tail, "more above: PgUp");
    view_heading(cells, area, &(struct heading){.title = title, .tail = tail, .tail_style = STYLE_DIM});
}
