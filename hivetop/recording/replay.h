/* A recording that is played: the model at any moment of the file. The file is read in the background
 * once, to find its elections and to keep snapshots to start from. It is never in memory as a whole. One
 * thread. */
#ifndef MODEL_REPLAY_H
#define MODEL_REPLAY_H

#include <stdbool.h>
#include <stdint.h>

#include "hive/error.h"
#include "model/model.h"
#include "recording/logs.h"

struct replay;

/* NULL and an error if the file cannot be read or is no recording. */
struct replay *replay_open(const char *path, struct hive_error *error);
void replay_close(struct replay *replay);

/* Reads ahead for about this time. False: everything was read. */
bool replay_scan(struct replay *replay, int64_t budget_ms);

/* The model at that moment, from RECORDING_START_MS on. The replay keeps it. */
const struct model *replay_seek(struct replay *replay, int64_t at_ms);

int64_t replay_last_ms(const struct replay *replay);

/* The model as far as the file was read. */
const struct model *replay_known(const struct replay *replay);

/* Its log files, as far as it was read. */
const struct recorded_logs *replay_logs(const struct replay *replay);

/* Writes a note for that moment into the file, and opens it again: `*replay` is replaced. 0, or a negative
 * errno and a message; then the file is as it was. */
int replay_add_note(struct replay **replay, int64_t at_ms, const char *text, struct hive_error *error);

/* The first damaged line that was found, or NULL. Damaged lines are skipped. */
const char *replay_damage(const struct replay *replay);

#endif
