/* All file access of the store, behind function pointers: tests use disks that fail, write only a part, or
 * lose what was not synced, and the simulator has disks in memory. The store uses files, threads and random
 * numbers only through this.
 *
 * Every call gets the disk first, so that a disk can be part of a larger struct. The system's disk is
 * thread-safe. Results: 0 or more, or a negative errno. As in POSIX, removed files stay usable while they are
 * open, and rename replaces. */
#ifndef STORE_DISK_H
#define STORE_DISK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>
#include <sys/uio.h>

#include "hive/error.h"

struct disk {
    /* As open(2) with O_CLOEXEC, mode 0600. Flags: O_RDONLY, or O_RDWR, alone or with O_CREAT or O_CREAT |
     * O_TRUNC. */
    int (*open)(const struct disk *disk, const char *path, int flags);
    void (*close)(const struct disk *disk, int file);
    /* pread(2). */
    ssize_t (*read)(const struct disk *disk, int file, void *bytes, size_t size, off_t offset);
    /* pwritev(2). */
    ssize_t (*write)(const struct disk *disk, int file, const struct iovec *parts, int count, off_t offset);
    /* fdatasync(2). */
    int (*sync)(const struct disk *disk, int file);
    /* Bytes of the file. */
    int64_t (*size)(const struct disk *disk, int file);
    /* ftruncate(2). */
    int (*truncate)(const struct disk *disk, int file, off_t bytes);
    /* True if the file is unlinked and no other process has it open. */
    bool (*is_orphan)(const struct disk *disk, int file);
    /* True if the path no longer leads to this open file. NULL: nobody else changes this disk. */
    bool (*is_displaced)(const struct disk *disk, int file, const char *path);
    int (*rename)(const struct disk *disk, const char *from, const char *to);
    /* unlink(2). */
    int (*remove)(const struct disk *disk, const char *path);
    /* See hive/file.h. */
    int (*make_directories)(const struct disk *disk, const char *path, struct hive_error *error);
    int (*sync_directory)(const struct disk *disk, const char *path);
    /* Visits all names in the directory, in any order. Stops if `visit` does not return 0, and returns
     * that. */
    int (*list)(const struct disk *disk, const char *path, int (*visit)(const char *name, void *context),
                void *context);
    /* Locks the file, and creates it if it is missing. Returns a handle, or -EWOULDBLOCK with a message that
     * names the owner of the lock. Closing the handle releases the lock. */
    int (*lock)(const struct disk *disk, const char *path, struct hive_error *error);
    uint64_t (*random)(const struct disk *disk);
    /* Runs work(argument) on another thread; join waits for it. Both NULL: it is run at once. */
    int (*begin)(const struct disk *disk, void (*work)(void *argument), void *argument, void **task);
    void (*join)(const struct disk *disk, void *task);
    /* The same without a join; the process may end before the work does. NULL: it is run at once. */
    int (*detach)(const struct disk *disk, void (*work)(void *argument), void *argument);
    /* Pauses, so that other writers can use the disk; NULL: no pause. */
    void (*pause)(const struct disk *disk, int ms);
};

/* The system's disk. */
extern const struct disk disk_system;

/* Writes all parts at `offset`, and continues after interrupts and short writes. 0, or a negative errno.
 * Changes `parts`. */
int disk_write(const struct disk *disk, int file, struct iovec *parts, int count, off_t offset);
int disk_write_bytes(const struct disk *disk, int file, const void *bytes, size_t size, off_t offset);

/* Writes `bytes` zeros at `offset`. */
int disk_write_zeros(const struct disk *disk, int file, off_t offset, size_t bytes);

/* Reads `size` bytes, or fewer at the end of the file. Returns their number. */
ssize_t disk_read(const struct disk *disk, int file, void *bytes, size_t size, off_t offset);

/* Reads the whole file. -EFBIG: it has more than `max` bytes. */
struct hive_buffer;
int disk_read_all(const struct disk *disk, int file, size_t max, struct hive_buffer *content);

/* Makes the file's content durable. After an error, the writes since the last sync may be on the disk or not,
 * and another sync does not change that. */
int disk_sync(const struct disk *disk, int file);

/* Creates or replaces a small file, durably. A crash leaves the old one or the new one, and maybe
 * NAME.tmp. */
int disk_put_file(const struct disk *disk, const char *directory, const char *name, const void *bytes,
                  size_t size, struct hive_error *error);

/* Frees the space of a file in steps, each synced, so that other syncs never wait long. A gigabyte takes
 * seconds. */
int disk_shrink(const struct disk *disk, int file);

/* Closes a removed file. Its space is released in steps and in the background, unless the file is still in
 * use. */
void disk_release(const struct disk *disk, int file);

/* Removes a file that may be large, and releases it. Only for files that do no harm if a crash brings them
 * back with fewer bytes. */
int disk_remove(const struct disk *disk, const char *path);

/* disk->pause, if there is one. */
void disk_pause(const struct disk *disk, int ms);

/* disk->begin and join, or the work at once. */
int disk_begin(const struct disk *disk, void (*work)(void *argument), void *argument, void **task);
void disk_join(const struct disk *disk, void *task);

#endif
