/* Recordings repeat the updates of a model, in the lines of story/recording_lines.h. Files have them
 * (--record, traces of the simulator), and so has the history in memory. One thread. */
#ifndef MODEL_RECORDING_H
#define MODEL_RECORDING_H

#include <cjson/cJSON.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "hive/buffer.h"
#include "hive/error.h"
#include "model/model.h"

#define RECORDING_START_MS INT64_C(1000000) /* the model's time at the beginning of every file */

/* Of a struct action. */
extern const struct hive_json_field recording_action_fields[];

/* What the next answer of the node is compared with. */
const struct health_report *recording_last_health(const struct node *node);

/* ---- writing ---- */

struct recording_writer {
    /* The model's time at the beginning. */
    int64_t start_ms;
    /* The difference of the model's two clocks, as a reader knows it. */
    int64_t unix_offset_ms;
    struct hive_buffer lines;
};

/* Starts at the model's time. */
void recording_start(struct recording_writer *writer, const struct model *model);

/* The same for a file: appends its header, and the model as it is. */
void recording_start_file(struct recording_writer *writer, const struct model *model);

/* Appends the nodes, without their answers, and what the launcher has done to them. */
void recording_write_nodes(struct recording_writer *writer, const struct model *model);

/* Appends the update of the model. */
void recording_write(struct recording_writer *writer, const struct model *model, const struct update *update);

/* ---- reading ---- */

struct recording_reader {
    /* As of the last line that was applied. */
    struct model model;
    int64_t start_ms;
    int64_t unix_offset_ms;
    /* A trace of the simulator, which has a line only if something changes: until then, nodes are up to
     * date. */
    bool is_trace;
};

/* Reads the first line of a file. -EINVAL if it is none, or one of a newer version. */
int recording_read_header(struct recording_reader *reader, const char *line, size_t bytes,
                          struct hive_error *error);

/* Parses a line and its time. NULL and an error if it is damaged; release with cJSON_Delete. */
cJSON *recording_parse(const struct recording_reader *reader, const char *line, size_t bytes, int64_t *at_ms,
                       struct hive_error *error);

/* Applies a parsed line to the model. 0 or -EINVAL; the model can be used in both cases. */
int recording_apply(struct recording_reader *reader, const cJSON *line, int64_t at_ms,
                    struct hive_error *error);

/* Sets the time of the model, to show it. */
void recording_set_time(struct recording_reader *reader, int64_t at_ms);

#endif
