/* Answers questions about the entries in the queens' Raft logs, from the model and from the entries that were
 * fetched. The functions are declared in ui/raft_log.h. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "ui/raft_log.h"

/* A run of consecutive entries that have the same term, and the index of its first entry. */
struct run {
    uint64_t term, first;
};

/* Parses the next run from `*terms`, a queen's list of "term:first" pairs with the newest run first, and
 * advances `*terms`. Returns false at the end of the list. */
static bool next_run(const char **terms, struct run *run)
{
    int bytes = 0;
    sscanf(*terms, " %" SCNu64 ":%" SCNu64 "%n", &run->term, &run->first, &bytes);
    *terms += bytes;
    return bytes > 0;
}

const struct hive_log_entry *raft_log_entry(const struct hive_log *log, uint64_t index)
{
    for (size_t i = 0; i < log->count; i++) {
        if (log->entries[i].index == index)
            return &log->entries[i];
    }
    return NULL;
}

uint64_t raft_log_term_at(const struct ui *ui, const struct node *queen, uint64_t index)
{
    const char *terms = queen->report.log_terms;
    struct run run;
    if (index >= queen->health.log_last)
        return index == queen->health.log_last ? queen->health.log_last_term : 0;
    while (next_run(&terms, &run)) {
        if (run.first <= index)
            return run.term;
    }
    /* Older queens report no terms. Their answers are current only while the entries are polled. */
    bool is_polled = ui->raft_log && ui_is_now(ui) && ui_shows(ui, SHOWS_RAFT_LOG);
    const struct raft_log_queen *fetched = is_polled ? raft_log_find(ui->raft_log, queen->address) : NULL;
    const struct hive_log_entry *entry = fetched ? raft_log_entry(&fetched->log, index) : NULL;
    return entry ? entry->term : 0;
}

/* Returns the text of the entry with this index and term, or NULL if `log` has no such entry. */
static const char *text_in(const struct hive_log *log, uint64_t index, uint64_t term)
{
    const struct hive_log_entry *entry = raft_log_entry(log, index);
    return entry && entry->term == term ? entry->text : NULL;
}

const char *raft_log_text(const struct ui *ui, uint64_t index, uint64_t term)
{
    const struct raft_log *log = ui->raft_log;
    const char *text = NULL;
    for (size_t i = 0; log && i < HIVE_QUEENS && !text; i++)
        text = text_in(&log->queens[i].log, index, term);
    for (size_t i = 0; log && i < RAFT_LOG_REPAIRS && !text; i++) {
        text = text_in(&log->repairs[i].dropped, index, term);
        if (!text)
            text = text_in(&log->repairs[i].replacing, index, term);
    }
    return text;
}

/* ---- all logs ---- */

uint64_t raft_log_last_index(const struct model *model)
{
    uint64_t last = 0;
    for (size_t i = 0; i < model->queen_count; i++)
        last = MAX(last, model->nodes[i]->health.log_last);
    return last;
}

/* Returns the first index at which the log of `queen` is not known to match that of `newest`, or 0 if all of
 * its entries match. Committed entries are equal, and two logs are equal up to any entry that has the same
 * term in both, so a binary search finds the index. */
static uint64_t first_difference(const struct ui *ui, const struct node *queen, const struct node *newest)
{
    uint64_t shared = queen->health.log_commit, different = queen->health.log_last + 1;
    while (shared + 1 < different) {
        uint64_t middle = shared + (different - shared) / 2, term = raft_log_term_at(ui, queen, middle);
        if (term && term == raft_log_term_at(ui, newest, middle))
            shared = middle;
        else
            different = middle;
    }
    return different <= queen->health.log_last ? different : 0;
}

uint64_t raft_log_divergence(const struct ui *ui, const struct model *model)
{
    const struct node *newest = NULL;
    uint64_t first = 0;
    for (size_t i = 0; i < model->queen_count; i++) {
        const struct node *queen = model->nodes[i];
        if (queen->condition == CONDITION_UP &&
            (!newest || queen->health.log_last_term > newest->health.log_last_term))
            newest = queen;
    }
    for (size_t i = 0; newest && i < model->queen_count; i++) {
        const struct node *queen = model->nodes[i];
        if (queen->condition != CONDITION_UP || queen->health.log_last_term == newest->health.log_last_term)
            continue;
        uint64_t index = first_difference(ui, queen, newest);
        if (index && (!first || index < first))
            first = index;
    }
    return first;
}

/* ---- repairs ---- */

const struct hive_event *raft_log_drop(const struct model *model, const struct node *queen, int back)
{
    for (size_t i = model->story.count; i-- > 0 && back > 0;) {
        const struct hive_event *event = &model->story.items[i];
        if (event->kind != HIVE_EVENT_DROPPED || (queen && strcmp(event->node, queen->name) != 0))
            continue;
        if (--back == 0)
            return event;
    }
    return NULL;
}

const struct raft_log_repair *raft_log_repair(const struct raft_log *log, const struct hive_event *drop)
{
    for (size_t i = 0; log && i < RAFT_LOG_REPAIRS; i++) {
        if (log->repairs[i].time_us == drop->time_us)
            return &log->repairs[i];
    }
    return NULL;
}

uint64_t raft_log_dropped_term(const struct ui *ui, const struct model *model, const struct hive_event *drop,
                               uint64_t index)
{
    const struct raft_log_repair *repair = raft_log_repair(ui->raft_log, drop);
    const struct node *queen = model_node_named(model, drop->node);
    const struct hive_log_entry *entry = repair ? raft_log_entry(&repair->dropped, index) : NULL;
    if (entry && repair->dropped.entries[0].index == drop->from) /* else, they belong to a later repair */
        return entry->term;
    /* The event has the term of the last dropped entry, and the terms in a log never decrease. */
    bool is_one_term = queen && raft_log_term_at(ui, queen, drop->from - 1) == drop->term;
    return is_one_term || index == drop->to ? drop->term : 0;
}
