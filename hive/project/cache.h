/* The cache of projects on a drone: a folder of indexes and packed pieces, each in a file that is named by
 * its hash. project.h explains the terms. Nothing is synced to disk, since each file is verified whenever it
 * is read.
 *
 * The functions are thread-safe. They return 0 or a negative errno, which is -EBADMSG if an index or a piece
 * is damaged. */
#ifndef PROJECT_CACHE_H
#define PROJECT_CACHE_H

#include "hive/options.h"
#include "project/pieces.h"

/* The name of the cache's folder, which lies beside the directories of tasks. */
#define CACHE_FOLDER "pieces"

/* Returns the path of the cache that lies beside this directory of a task. The caller frees the path. */
char *cache_beside(const char *task_directory);

int cache_read_index(const char *cache, const char *id, struct hive_buffer *index, struct hive_error *error);
int cache_write_index(const char *cache, const char *id, struct fsm_bytes index, struct hive_error *error);

/* Reads piece `number` of the index from the cache, verifies it, and writes its uncompressed bytes to `data`,
 * which must have room for pieces_size() bytes. If `data` is NULL, the piece is only verified. */
int cache_read_piece(const char *cache, struct fsm_bytes index, size_t number, void *data,
                     struct hive_error *error);
int cache_write_piece(const char *cache, struct fsm_bytes index, size_t number, struct fsm_bytes packed,
                      struct hive_error *error);

/* Deletes old files from the cache. The projects with these ids are kept, and so are the most recently used
 * other files, up to `spare_bytes` in total. Nothing may be written to the cache meanwhile. */
void cache_trim(const char *cache, const struct hive_strings *ids, uint64_t spare_bytes);

#endif
