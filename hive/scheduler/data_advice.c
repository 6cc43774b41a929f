/* Writes the warnings and the advice about data; see state/data.c for the terms. The simulator of services
 * follows the commands in these texts (tests/sim/services/advice.c). */
#include "scheduler/data_advice.h"

#include "base/drone_label.h"
#include "state/bytes.h"

static struct data_words words_for(enum data_condition condition)
{
    return data_condition_words(data_condition_name(condition), 0);
}

bool data_describe_loss(const struct scheduler *scheduler, char *text, size_t bytes)
{
    const struct fsm *fsm = scheduler->fsm;
    for (const struct fsm_data *data = fsm_data_after(fsm, NULL); data;
         data = fsm_data_after(fsm, &data->owner)) {
        const struct live_drone *drone = drone_health_find(scheduler->health, data->drone);
        if (!drone || data->phase != FSM_DATA_IS_MARKED || data->is_deleting || fsm_data_heir(fsm, data))
            continue;
        enum data_condition condition = data_condition_on(data, drone);
        if ((condition != DATA_MISSING && condition != DATA_EMPTIED) ||
            data_place_drone(scheduler, data) != drone)
            continue;
        char label[FSM_FULL_NAME_BYTES];
        fsm_data_label(fsm, &data->owner, label);
        snprintf(text, bytes, "the data %s on %s is %s: bring it back, or use 'hive data restore'", label,
                 drone->label, words_for(condition).text);
        return true;
    }
    return false;
}

/* Returns true if the copy is a stray: a copy that is not the current one, but could be mistaken for it. A
 * copy without an identity does not count, as it may still be arriving. An abandoned copy does not count
 * either, as it was left on purpose. */
static bool is_stray(const struct scheduler *scheduler, const struct live_drone *drone,
                     const struct data_copy *copy)
{
    const struct fsm_data *there = fsm_data_at(scheduler->fsm, drone->offer.store, copy->directory);
    if (!copy->generation || (there && data_place_drone(scheduler, there) == drone))
        return false;
    return data_condition_of_copy(scheduler->fsm, copy) != DATA_ABANDONED;
}

static struct data_words words_for_copy(const struct fsm *fsm, const struct data_copy *copy)
{
    enum data_condition condition =
        data_copy_is_replaced(fsm, copy) ? DATA_REPLACED : data_condition_of_copy(fsm, copy);
    return data_condition_words(data_condition_name(condition), copy->used_at_ms);
}

/* Appends "a copy of DATA on DRONE is CONDITION" to `text`. */
static void append_stray(const struct fsm *fsm, const struct live_drone *drone, const struct data_copy *copy,
                         struct hive_buffer *text)
{
    char label[FSM_FULL_NAME_BYTES];
    const struct fsm_data_owner owner = data_owner_of_copy(copy);
    fsm_data_label(fsm, &owner, label);
    hive_buffer_format(text, "a copy of %s on %s is %s", label, drone->label, words_for_copy(fsm, copy).text);
}

bool data_describe_stray(const struct scheduler *scheduler, char *text, size_t bytes)
{
    for (size_t i = 0; i < scheduler->health->count; i++) {
        const struct live_drone *drone = scheduler->health->drones[i];
        for (size_t j = 0; j < drone->copies.list.count && !drone->is_suspect; j++) {
            const struct data_copy *copy = &drone->copies.list.items[j];
            struct hive_buffer line = {0};
            if (!is_stray(scheduler, drone, copy) || data_copy_is_dismissed(scheduler->fsm, copy))
                continue;
            append_stray(scheduler->fsm, drone, copy, &line);
            snprintf(text, bytes, "%s: 'hive data' shows the choices", line.data);
            hive_buffer_finish(&line);
            return true;
        }
    }
    return false;
}

/* Returns true if a drone reports the current copy of the same data, and that copy descends from `copy`. */
static bool is_superseded(const struct scheduler *scheduler, const struct data_copy *copy)
{
    const struct fsm_data_owner owner = data_owner_of_copy(copy);
    enum data_condition condition = data_condition_of_copy(scheduler->fsm, copy);
    if ((condition != DATA_OUTDATED && condition != DATA_TORN) || data_copy_is_replaced(scheduler->fsm, copy))
        return false;
    return data_place_find(scheduler, &owner).condition == DATA_CURRENT;
}

bool data_advise_stray(const struct scheduler *scheduler, const struct live_drone *drone,
                       const struct data_copy *copy, char text[HIVE_ERROR_BYTES])
{
    char key[FSM_FULL_NAME_BYTES];
    struct hive_buffer line = {0};
    const struct fsm_data_owner owner = data_owner_of_copy(copy);
    if (!is_stray(scheduler, drone, copy))
        return false;
    fsm_data_key(scheduler->fsm, &owner, key);
    append_stray(scheduler->fsm, drone, copy, &line);
    if (is_superseded(scheduler, copy)) {
        hive_buffer_format(&line,
                           ". The current one has all its data: 'hive data discard %s %s %s' deletes it", key,
                           drone->label, copy->directory);
    } else {
        hive_buffer_format(
            &line,
            ". It may have data that no other copy has: 'hive data adopt %s %s %s' makes it the "
            "current one, and deletes nothing",
            key, drone->label, copy->directory);
        if (!fsm_data_at(scheduler->fsm, drone->offer.store, copy->directory))
            hive_buffer_format(&line, "; 'hive data adopt /old-%s %s %s' gives it to a second service",
                               owner.name, drone->label, copy->directory);
    }
    snprintf(text, HIVE_ERROR_BYTES, "%s", line.data);
    hive_buffer_finish(&line);
    return true;
}

/* Returns the name for people of the drone that had the data last. */
static const char *home_of(const struct fsm *fsm, const struct fsm_data *data)
{
    return drone_label(data->drone_name, fsm_drone_hostname(fsm, data->drone), data->drone);
}

/* Appends to `text` the reason why a task cannot start on the data at `place`. */
static void append_obstacle(const struct fsm *fsm, const struct data_place *place, struct hive_buffer *text)
{
    if (!place->data && !place->other)
        hive_buffer_append_text(text,
                                "the cluster was restored from a backup that has no record of its data");
    else if (!place->data)
        hive_buffer_append_text(text, "the cluster has no record of its data");
    else if (place->is_deletion_stuck)
        hive_buffer_format(text, "its old data cannot be deleted while %s is away",
                           home_of(fsm, place->data));
    else if (!place->drone)
        hive_buffer_format(text, "its data is on %s, which is away", home_of(fsm, place->data));
    else if (place->is_open)
        hive_buffer_format(text, "its data is on %s, which is drained, full or cannot run it",
                           place->drone->label);
    else if (place->condition == DATA_UNKNOWN)
        hive_buffer_format(text, "%s cannot check its data: see that drone's version and log",
                           place->drone->label);
    else
        hive_buffer_format(text, "its data on %s is %s", place->drone->label,
                           words_for(place->condition).text);
}

/* Appends the command with which the owner called `label` takes the files of `other` away from their
 * owner. */
static void append_takeover(const struct fsm *fsm, const char *label, const struct fsm_data *other,
                            struct hive_buffer *text)
{
    hive_buffer_format(text, "; 'hive data adopt %s %s %s' takes the files away from %s/%s", label,
                       home_of(fsm, other), other->directory, other->owner.application, other->owner.name);
}

/* Appends why an heir called `label` waits for a copy of the original, and the commands that end the wait. */
static void advise_heir(const struct fsm *fsm, const char *label, const struct data_place *place,
                        const char *copy_failure, struct hive_buffer *text)
{
    const struct fsm_data *orphan = place->orphan;
    hive_buffer_format(text, "%s has the data %s/%s, which ", home_of(fsm, orphan), orphan->owner.application,
                       orphan->owner.name);
    if (!place->orphan_drone) {
        hive_buffer_append_text(text, "may be meant for it");
    } else if (copy_failure) {
        hive_buffer_format(text, "cannot be copied for it (%.200s)", copy_failure);
    } else {
        hive_buffer_append_text(text, "is being copied for it");
        return;
    }
    append_takeover(fsm, label, orphan, text);
    hive_buffer_format(text, ", and 'hive data abandon %s' starts it empty", label);
}

/* Appends why the returning owner of an original waits, and the commands that choose between the original and
 * its heir's copy. */
static void advise_choice(const struct fsm *fsm, const char *label, const struct data_place *place,
                          const char *copy_failure, struct hive_buffer *text)
{
    const struct fsm_data_owner *heir = &place->heir->owner;
    if (place->heir->is_deleting || (place->can_compare && !copy_failure)) {
        hive_buffer_format(text, "the copy that %s/%s has got of its data is being %s", heir->application,
                           heir->name, place->heir->is_deleting ? "deleted" : "compared with the original");
        return;
    }
    hive_buffer_format(text, "%s/%s has used a copy of its data since, so either could be meant",
                       heir->application, heir->name);
    if (place->heir_drone)
        append_takeover(fsm, label, place->heir, text);
    if (place->condition <= DATA_UNMARKED)
        hive_buffer_format(text, "; 'hive data adopt %s %s %s' starts on its own", label,
                           home_of(fsm, place->data), place->data->directory);
}

/* Appends why the owner called `label` cannot start on its own data, and the commands that let it start. */
static void advise_owner(const struct fsm *fsm, const char *label, const struct data_place *place,
                         struct hive_buffer *text)
{
    const char *candidate = NULL;
    append_obstacle(fsm, place, text);
    if (place->other && !place->is_open) {
        candidate = place->other_drone->label;
        hive_buffer_format(text, ", and the copy on %s is %s", candidate,
                           words_for_copy(fsm, place->other).text);
    } else if (place->drone && place->condition > DATA_EMPTIED) {
        candidate = place->drone->label;
    }
    if (place->is_open)
        hive_buffer_format(text, "; 'hive data move %s DRONE' moves it", label);
    else if (candidate)
        hive_buffer_format(text, "; 'hive data adopt %s %s' starts on that copy", label, candidate);
    else if (!place->data)
        hive_buffer_append_text(
            text, "; once all drones with data are back, 'hive data confirm' lets new services start");
    else
        hive_buffer_append_text(text, "; it starts when the data is back, or after 'hive data restore'");
    hive_buffer_format(text, ", and 'hive data abandon %s' starts it empty", label);
    if (place->drone && place->condition == DATA_EMPTIED)
        hive_buffer_format(text, "; if the program removes all its files itself, run 'hive data adopt %s %s'",
                           label, place->drone->label);
}

void data_advise_waiting(const struct fsm *fsm, const struct fsm_data_owner *owner,
                         const struct data_place *place, const char *copy_failure,
                         char text[HIVE_ERROR_BYTES])
{
    char label[FSM_FULL_NAME_BYTES];
    struct hive_buffer line = {0};
    fsm_data_label(fsm, owner, label);
    if (fsm_data_resolve(fsm, fsm_bytes_of(label), &(struct fsm_data_owner){.name = ""}) > 1)
        fsm_data_key(fsm, owner, label); /* Another application also waits for its first data. */
    if (place->is_undecided)
        hive_buffer_append_text(&line, "a drone has not reported which data it has");
    else if (place->orphan)
        advise_heir(fsm, label, place, copy_failure, &line);
    else if (place->heir && (place->heir_drone || place->condition <= DATA_UNMARKED))
        advise_choice(fsm, label, place, copy_failure, &line);
    else
        advise_owner(fsm, label, place, &line);
    snprintf(text, HIVE_ERROR_BYTES, "%s", line.data);
    hive_buffer_finish(&line);
}
