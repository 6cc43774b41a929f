/* The oldest directories are deleted first. That happens if the archive exceeds a number of tasks or a total
 * size, or if the disk is short of room. */
#include "drone/archive.h"

#include <pthread.h>
#include <sys/queue.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "hive/file.h"
#include "hive/memory.h"
#include "supervisor/supervisor.h"
#include "supervisor/task_directory.h"

/* The disk blocks of an ended task's directory and its small files. */
#define SMALL_FILES_BYTES ((uint64_t)28 * 1024)

/* The directory of a program that has ended. */
struct remains {
    TAILQ_ENTRY(remains) link;
    char *directory;
    uint64_t bytes;
};

struct archive {
    const char *directory;
    int capacity;
    pthread_mutex_t lock;        /* guards the members below */
    TAILQ_HEAD(, remains) ended; /* oldest first */
    size_t ended_count;
    uint64_t ended_bytes;
};

/* Removes `remains` from the list of ended tasks. Call with the lock held. */
static void take_remains(struct archive *archive, struct remains *remains)
{
    TAILQ_REMOVE(&archive->ended, remains, link);
    archive->ended_count--;
    archive->ended_bytes -= remains->bytes;
}

/* Deletes the directory of an ended task, and frees `remains`, which may be NULL. Call without the lock, as
 * this can take long. */
static void delete_remains(struct remains *remains)
{
    if (!remains)
        return;
    hive_file_remove_tree(remains->directory, NULL);
    free(remains->directory);
    free(remains);
}

#define REMAINS_INODES 9 /* about how many files and directories an ended task leaves */

/* Returns true if the archive exceeds its limits of number or size, or takes more bytes or inodes than the
 * disk has free. Call with the lock held. */
static bool has_too_many_remains(const struct archive *archive)
{
    struct statvfs disk;
    return archive->ended_count > HIVE_TASK_OUTPUTS || archive->ended_bytes > HIVE_TASK_OUTPUTS_BYTES ||
           (statvfs(archive->directory, &disk) == 0 &&
            ((disk.f_blocks > 0 && archive->ended_bytes > (uint64_t)disk.f_bavail * disk.f_frsize) ||
             (disk.f_files > 0 && archive->ended_count * REMAINS_INODES > disk.f_favail)));
}

/* A task needs this much for its files and the beginning of its output. */
#define START_BYTES  ((uint64_t)64 * 1024)
#define START_INODES 16

static bool lacks_bytes(const struct archive *archive)
{
    struct statvfs disk;
    return statvfs(archive->directory, &disk) == 0 && disk.f_blocks > 0 &&
           (uint64_t)disk.f_bavail * disk.f_frsize < START_BYTES;
}

static bool lacks_inodes(const struct archive *archive)
{
    struct statvfs disk;
    return statvfs(archive->directory, &disk) == 0 && disk.f_files > 0 && disk.f_favail < START_INODES;
}

/* Drops the outputs of ended tasks, oldest first, until the disk has room for a new task. Returns false if
 * there is still no room. The statuses stay, as the leader may not have them yet. */
static bool make_room_to_start(struct archive *archive)
{
    if (lacks_inodes(archive))
        return false; /* dropping outputs would not help */
    bool has_room = !lacks_bytes(archive);
    pthread_mutex_lock(&archive->lock);
    for (struct remains *remains = TAILQ_FIRST(&archive->ended); remains && !has_room;
         remains = TAILQ_NEXT(remains, link)) {
        task_output_drop(remains->directory);
        archive->ended_bytes -= remains->bytes - SMALL_FILES_BYTES;
        remains->bytes = SMALL_FILES_BYTES;
        has_room = !lacks_bytes(archive);
    }
    pthread_mutex_unlock(&archive->lock);
    return has_room;
}

static void delete_oldest_remains(struct archive *archive)
{
    struct remains *oldest;
    pthread_mutex_lock(&archive->lock);
    while (archive->ended_count > (size_t)archive->capacity && has_too_many_remains(archive)) {
        take_remains(archive, oldest = TAILQ_FIRST(&archive->ended));
        pthread_mutex_unlock(&archive->lock);
        delete_remains(oldest);
        pthread_mutex_lock(&archive->lock);
    }
    pthread_mutex_unlock(&archive->lock);
}

static void *remove_work(void *work)
{
    supervisor_remove_work(work);
    free(work);
    return NULL;
}

/* Starts a thread that removes the working directory of an ended task, if a supervisor that was killed has
 * left it behind. The directory can be large. If this drone ends first, the next one continues the
 * removal. */
static void begin_work_removal(const char *directory)
{
    char *work = hive_format("%s/" SUPERVISOR_WORK_DIRECTORY, directory);
    pthread_t thread;
    if (access(work, F_OK) == 0 && pthread_create(&thread, NULL, remove_work, work) == 0)
        pthread_detach(thread);
    else
        free(work);
}

void archive_add(struct archive *archive, char *directory)
{
    struct remains *remains = hive_calloc(1, sizeof *remains);
    begin_work_removal(directory);
    *remains =
        (struct remains){.directory = directory, .bytes = task_output_size(directory) + SMALL_FILES_BYTES};
    pthread_mutex_lock(&archive->lock);
    TAILQ_INSERT_TAIL(&archive->ended, remains, link);
    archive->ended_count++;
    archive->ended_bytes += remains->bytes;
    pthread_mutex_unlock(&archive->lock);
    delete_oldest_remains(archive);
}

bool archive_take(struct archive *archive, const char *directory)
{
    pthread_mutex_lock(&archive->lock);
    struct remains *remains = TAILQ_FIRST(&archive->ended);
    while (remains && strcmp(remains->directory, directory) != 0)
        remains = TAILQ_NEXT(remains, link);
    if (remains)
        take_remains(archive, remains);
    pthread_mutex_unlock(&archive->lock);
    if (!remains)
        return false;
    free(remains->directory);
    free(remains);
    return true;
}

bool archive_forget_other_cluster(struct archive *archive, const char *directory, const char *cluster)
{
    char *other = task_directory_read(directory, TASK_CLUSTER_FILE);
    bool is_other = *other && *cluster && strcmp(other, cluster) != 0;
    free(other);
    if (!is_other || !archive_take(archive, directory))
        return false;
    /* The client of the new task would take a half-removed directory for its own, and add files to it. */
    char *aside = hive_format("%s/.old-%s", archive->directory, strrchr(directory, '/') + 1);
    hive_file_remove_tree(aside, NULL);
    hive_file_remove_tree(rename(directory, aside) == 0 ? aside : directory, NULL);
    free(aside);
    return true;
}

bool archive_make_room(struct archive *archive)
{
    delete_oldest_remains(archive); /* others may have filled the disk */
    return make_room_to_start(archive);
}

struct archive *archive_create(const char *directory, int capacity)
{
    struct archive *archive = hive_calloc(1, sizeof *archive);
    archive->directory = directory;
    archive->capacity = capacity;
    pthread_mutex_init(&archive->lock, NULL);
    TAILQ_INIT(&archive->ended);
    return archive;
}

void archive_destroy(struct archive *archive)
{
    struct remains *remains;
    if (!archive)
        return;
    while ((remains = TAILQ_FIRST(&archive->ended))) {
        TAILQ_REMOVE(&archive->ended, remains, link);
        free(remains->directory);
        free(remains);
    }
    pthread_mutex_destroy(&archive->lock);
    free(archive);
}
