/* The record of a lesson: a file to which running programs append their process id and working directory
 * several times a second. It shows what runs where, whatever the queens and drones believe. */
#ifndef LESSONS_RECORD_H
#define LESSONS_RECORD_H

#include <stdbool.h>

#include "hive/buffer.h"
#include "hive/cluster_file.h"

/* The variable that has the path of the record. */
#define RECORD_VARIABLE "record"

/* Returns the path of the record, which the caller frees. */
char *record_path(const struct hive_cluster_file *cluster_file);

/* Returns true if `word` is record.count, record.drones or record.programs. */
bool record_is_word(const char *word);

/* Watches the record for a second or a little longer, and appends the value of such a word for the programs
 * that wrote meanwhile. */
void record_append_value(const struct hive_cluster_file *cluster_file, const char *word,
                         struct hive_buffer *value);

#endif
