/* A drone's folder with indexes and packed pieces, each in a file that has its hash as the name. Nothing is
 * synced to disk, since each file is verified whenever it is read. Thread-safe. Functions return 0 or a
 * negative errno; -EBADMSG: the file is damaged. */
#ifndef PROJECT_CACHE_H
#define PROJECT_CACHE_H

#include "hive/options.h"
#include "project/pieces.h"

/* Beside the directories of tasks. */
#define CACHE_FOLDER "pieces"

/* The cache for the directory of a task. Owned by the caller. */
char *cache_beside(const char *task_directory);

int cache_read_index(const char *cache, const char *id, struct hive_buffer *index, struct hive_error *error);
int cache_write_index(const char *cache, const char *id, struct fsm_bytes index, struct hive_error *error);

/* `data` is as for pieces_expand. */
int cache_read_piece(const char *cache, struct fsm_bytes index, size_t number, void *data,
                     struct hive_error *error);
int cache_write_piece(const char *cache, struct fsm_bytes index, size_t number, struct fsm_bytes packed,
                      struct hive_error *error);

/* Keeps the projects with these ids, and of the other files the `spare_bytes` that were used last. Nothing
 * may be written meanwhile. */
void cache_trim(const char *cache, const struct hive_strings *ids, uint64_t spare_bytes);

#endif
