/* A whole model as a compact run of bytes, so that the history and replays need not start at the beginning
 * to show a moment. Only for this process: the bytes are those of its structs. Pure. */
#ifndef MODEL_PACKED_MODEL_H
#define MODEL_PACKED_MODEL_H

#include "hive/buffer.h"
#include "model/model.h"

/* Appends the model to `out`. */
void snapshot_save(const struct model *model, struct hive_buffer *out);

/* Makes a new model of it, without a listener; release with model_finish. */
void snapshot_load(const struct hive_buffer *snapshot, struct model *model);

#endif
