/* Most bytes of a model are zeros, and most numbers of its lists are close to the ones before them. So
 * zeros are counted, and the long lists are written as differences. */
#include "recording/packed_model.h"

#include <assert.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "hive/api.h"
#include "hive/health_changes.h"
#include "hive/memory.h"

/* Fewer zeros do not end a run of other bytes. */
#define ZEROS_MIN 3

struct input {
    /* Not owned. */
    const unsigned char *at, *end;
};

/* ---- numbers and bytes ---- */

/* Seven bits a byte, the lowest first; the highest bit says that more follow. */
static void put_number(struct hive_buffer *out, uint64_t number)
{
    unsigned char *at = hive_buffer_reserve(out, 10);
    for (; number >= 0x80; number >>= 7, out->size++)
        *at++ = (unsigned char)(number | 0x80);
    *at = (unsigned char)number;
    out->size++;
}

static uint64_t get_number(struct input *in)
{
    uint64_t number = 0;
    for (int shift = 0;; shift += 7) {
        assert(in->at < in->end);
        number |= (uint64_t)(*in->at & 0x7f) << shift;
        if (!(*in->at++ & 0x80))
            return number;
    }
}

/* Small numbers of both signs take one byte. */
static void put_difference(struct hive_buffer *out, int64_t number)
{
    put_number(out, (uint64_t)number << 1 ^ (number < 0 ? UINT64_MAX : 0));
}

static int64_t get_difference(struct input *in)
{
    uint64_t number = get_number(in);
    return (int64_t)(number >> 1 ^ (~(number & 1) + 1));
}

/* Runs of zeros as their length, then other bytes as their length and themselves. */
static void put_bytes(struct hive_buffer *out, const void *from, size_t bytes)
{
    const unsigned char *data = from;
    for (size_t at = 0; at < bytes;) {
        size_t start = at;
        while (start < bytes && !data[start])
            start++;
        size_t end = start;
        for (size_t i = start; i < bytes && i <= end + ZEROS_MIN; i++)
            end = data[i] ? i + 1 : end;
        put_number(out, start - at);
        put_number(out, end - start);
        hive_buffer_append(out, data + start, end - start);
        at = end;
    }
}

/* `target` is zeroed. */
static void get_bytes(struct input *in, void *target, size_t bytes)
{
    unsigned char *out = target;
    for (size_t at = 0; at < bytes;) {
        at += get_number(in);
        size_t count = get_number(in);
        assert(at + count <= bytes && count <= (size_t)(in->end - in->at));
        memcpy(out + at, in->at, count);
        in->at += count;
        at += count;
    }
}

static void put_list(struct hive_buffer *out, const void *items, size_t count, size_t bytes)
{
    put_number(out, count);
    put_bytes(out, items, count * bytes);
}

/* A new list with room for `capacity` items at least. */
static void *get_list(struct input *in, size_t capacity, size_t bytes, size_t *count)
{
    *count = get_number(in);
    void *items = hive_calloc(capacity > *count ? capacity : *count + 1, bytes);
    get_bytes(in, items, *count * bytes);
    return items;
}

/* ---- nodes ---- */

static void **items_of(struct hive_health *health, const struct hive_health_list *list)
{
    return (void **)((char *)health + list->offset);
}

static size_t *count_of(struct hive_health *health, const struct hive_health_list *list)
{
    return (size_t *)((char *)health + list->count);
}

static void put_node(struct hive_buffer *out, const struct node *node)
{
    struct node copy;
    memcpy(&copy, node, sizeof copy);
    struct hive_health *health = &copy.health;
    for (const struct hive_health_list *list = hive_health_lists; list->bytes; list++)
        *items_of(health, list) = NULL;
    copy.usage.last.programs = NULL;
    copy.usage.programs = NULL;
    put_bytes(out, &copy, sizeof copy);
    const struct usage *usage = &node->usage;
    put_list(out, usage->last.programs, usage->last.program_count, sizeof *usage->last.programs);
    put_list(out, usage->programs, usage->last.program_count, sizeof *usage->programs);
    memcpy(health, &node->health, sizeof *health);
    for (const struct hive_health_list *list = hive_health_lists; list->bytes; list++)
        put_list(out, *items_of(health, list), *count_of(health, list), list->bytes);
}

static struct node *get_node(struct input *in)
{
    struct node *node = hive_calloc(1, sizeof *node);
    struct hive_health *health = &node->health;
    get_bytes(in, node, sizeof *node);
    struct usage *usage = &node->usage;
    usage->last.programs = get_list(in, 0, sizeof *usage->last.programs, &usage->last.program_count);
    usage->programs = get_list(in, 0, sizeof *usage->programs, &usage->last.program_count);
    for (const struct hive_health_list *list = hive_health_lists; list->bytes; list++)
        *items_of(health, list) = get_list(in, 0, list->bytes, count_of(health, list));
    return node;
}

/* ---- timeline ---- */

static void put_timeline(struct hive_buffer *out, const struct timeline *timeline)
{
    struct commit_sample last = {0};
    put_number(out, timeline->count);
    for (size_t i = 0; i < timeline->count; i++) {
        const struct timeline_row *row = &timeline->rows[i];
        put_bytes(out, row->address, sizeof row->address);
        put_difference(out, row->process);
        put_list(out, row->roles.items, row->roles.count, sizeof *row->roles.items);
        put_list(out, row->presence.items, row->presence.count, sizeof *row->presence.items);
    }
    put_bytes(out, timeline->log_group, sizeof timeline->log_group);
    put_number(out, timeline->commit_count);
    for (size_t i = 0; i < timeline->commit_count; i++) {
        const struct commit_sample *sample = &timeline->commits[i];
        put_difference(out, sample->at_ms - last.at_ms);
        put_difference(out, (int64_t)(sample->commit - last.commit));
        last = *sample;
    }
}

static void get_spans(struct input *in, struct spans *spans)
{
    spans->items = get_list(in, 0, sizeof *spans->items, &spans->count);
    spans->capacity = spans->count;
}

static void get_timeline(struct input *in, struct timeline *timeline)
{
    struct commit_sample last = {0};
    timeline->count = get_number(in);
    timeline->rows = hive_calloc(timeline->count + 1, sizeof *timeline->rows);
    for (size_t i = 0; i < timeline->count; i++) {
        struct timeline_row *row = &timeline->rows[i];
        get_bytes(in, row->address, sizeof row->address);
        row->process = get_difference(in);
        get_spans(in, &row->roles);
        get_spans(in, &row->presence);
    }
    get_bytes(in, timeline->log_group, sizeof timeline->log_group);
    timeline->commit_count = get_number(in);
    if (timeline->commit_count)
        timeline->commits = hive_calloc(TIMELINE_COMMITS, sizeof *timeline->commits);
    for (size_t i = 0; i < timeline->commit_count; i++) {
        last.at_ms += get_difference(in);
        last.commit += (uint64_t)get_difference(in);
        timeline->commits[i] = last;
    }
}

/* ---- the model ---- */

void snapshot_save(const struct model *model, struct hive_buffer *out)
{
    struct model copy;
    memcpy(&copy, model, sizeof copy);
    copy.nodes = NULL;
    copy.events.items = NULL;
    copy.story.items = NULL;
    copy.decisions.items = NULL;
    copy.task_names = NULL;
    copy.timeline = (struct timeline){0};
    copy.listener = NULL;
    copy.listener_context = NULL;
    put_bytes(out, &copy, sizeof copy);
    for (size_t i = 0; i < model->node_count; i++)
        put_node(out, model->nodes[i]);
    put_list(out, model->events.items, model->events.count, sizeof *model->events.items);
    put_list(out, model->story.items, model->story.count, sizeof *model->story.items);
    put_list(out, model->decisions.items, model->decisions.count, sizeof *model->decisions.items);
    put_list(out, model->task_names, model->task_name_count, sizeof *model->task_names);
    put_timeline(out, &model->timeline);
}

void snapshot_load(const struct hive_buffer *snapshot, struct model *model)
{
    struct input in = {.at = (const unsigned char *)snapshot->data,
                       .end = (const unsigned char *)snapshot->data + snapshot->size};
    memset(model, 0, sizeof *model);
    get_bytes(&in, model, sizeof *model);
    model->nodes = hive_calloc(model->node_count + 1, sizeof *model->nodes);
    for (size_t i = 0; i < model->node_count; i++)
        model->nodes[i] = get_node(&in);
    model->events.items = get_list(&in, EVENT_CAPACITY, sizeof *model->events.items, &model->events.count);
    model->story.items = get_list(&in, HIVE_STORY_EVENTS, sizeof *model->story.items, &model->story.count);
    model->decisions.items =
        get_list(&in, DECISIONS_KEPT, sizeof *model->decisions.items, &model->decisions.count);
    model->task_names = get_list(&in, 0, sizeof *model->task_names, &model->task_name_count);
    get_timeline(&in, &model->timeline);
    assert(in.at == in.end);
}
