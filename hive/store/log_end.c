/* The file `log-end`: the log's last durable write, recorded outside of the log.
 *
 * A write that a crash interrupts leaves zeros or a part of itself at the end of the log, and recovery
 * removes it, as it was never acknowledged. A log that lost acknowledged writes (a segment that was
 * truncated, zeroed, removed, or replaced by an older copy) looks the same. This record tells the two apart:
 * a log that ends before it has lost something, and the queen must not start, since it would vote and
 * acknowledge as if it had never had the rest.
 *
 * It costs no sync per write. store_write updates it after the sync of the log, in the page cache; it is
 * synced at most a second after the last write (store_settle), and when the store is closed. So the record is
 * never ahead of the log, and it can lag only if the machine itself stops:
 *   - If the process ends, in whatever way, the record is exact. Any lost write is detected.
 *   - After a power failure or kernel crash, the record may be up to a second old. If the disk has also lost
 *     synced writes of that second, they are not missed.
 *   - If the whole directory is replaced by an older copy, log and record agree. Only the leader can detect
 *     that (raft_lacks_acknowledged).
 *
 * The file has two sectors with a record each; the higher number counts. Between two syncs only one of them
 * is written, so the other one stays valid. All integers are little-endian.
 *
 *     offset  bytes
 *          0      8  "HIVEEND" and a NUL
 *          8      4  format version, 1
 *         12      4  zero
 *         16      8  id of the queen
 *         24      8  number of the write; 0: none
 *         32      8  sequence number of its segment
 *         40      8  offset of its end in the segment
 *         48      8  index of the log's last entry
 *         56      4  CRC32C of all above */
#include "store/log_end.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>

#include "hive/buffer.h"
#include "hive/bytes.h"
#include "hive/memory.h"
#include "store/crc32c.h"
#include "store/directory.h"

#define VERSION      1
#define SECTOR_BYTES 512
#define RECORD_BYTES 60
#define FILE_BYTES   ((size_t)2 * SECTOR_BYTES)

static const char magic[8] = "HIVEEND";

static void encode(raft_id id, const struct log_end *end, uint8_t record[RECORD_BYTES])
{
    memcpy(record, magic, sizeof magic);
    uint8_t *at = put_u32(put_u32(record + 8, VERSION), 0);
    at = put_u64(put_u64(put_u64(at, id), end->number), end->sequence);
    at = put_u64(put_u64(at, end->offset), end->last);
    put_u32(at, crc32c(0, record, RECORD_BYTES - 4));
}

static bool decode(const uint8_t *record, raft_id *id, struct log_end *end)
{
    if (memcmp(record, magic, sizeof magic) != 0 ||
        get_u32(record + RECORD_BYTES - 4) != crc32c(0, record, RECORD_BYTES - 4))
        return false;
    *id = get_u64(record + 16);
    *end = (struct log_end){get_u64(record + 24), get_u64(record + 32), get_u64(record + 40),
                            get_u64(record + 48)};
    return true;
}

int log_end_read(const struct disk *disk, const char *directory, raft_id id, struct log_end *end,
                 struct hive_error *error)
{
    char *path = hive_format("%s/" DIRECTORY_LOG_END_NAME, directory);
    struct hive_buffer content = {0};
    int file = disk->open(disk, path, O_RDONLY);
    int result = file < 0 ? file : disk_read_all(disk, file, FILE_BYTES, &content);
    if (file >= 0)
        disk->close(disk, file);
    bool is_found = false;
    raft_id owner = 0;
    *end = (struct log_end){0};
    for (size_t at = 0; result == 0 && at + RECORD_BYTES <= content.size; at += SECTOR_BYTES) {
        struct log_end record;
        if (!decode((const uint8_t *)content.data + at, &owner, &record))
            continue;
        if (!is_found || record.number > end->number)
            *end = record;
        is_found = true;
    }
    if (result < 0 && result != -ENOENT)
        hive_error_set(error, result, "cannot read %s: %s", path, strerror(-result));
    else if (result == 0 && !is_found)
        result = hive_error_set(error, -EBADMSG, "%s is damaged: " DIRECTORY_ADVICE DIRECTORY_IF_DAMAGED,
                                path, directory);
    else if (result == 0 && owner != id)
        result = hive_error_set(error, -EINVAL,
                                "%s belongs to queen %" PRIu64 ", and its directory to queen %" PRIu64
                                ": files of two queens were mixed; restore the right ones",
                                path, owner, id);
    hive_buffer_finish(&content);
    free(path);
    return result;
}

/* Replaces the older record, as writing to the log does, or what is no record: the other one must stay
 * valid. */
static int replace_record(const struct disk *disk, const char *path, raft_id id, const struct log_end *end,
                          struct log_end_file *file)
{
    uint8_t content[FILE_BYTES] = {0};
    struct log_end records[2] = {{0}, {0}};
    bool is_valid[2];
    raft_id owner;
    *file = (struct log_end_file){.file = disk->open(disk, path, O_RDWR)};
    if (file->file < 0)
        return file->file;
    ssize_t got = disk_read(disk, file->file, content, sizeof content, 0);
    for (size_t i = 0; i < 2; i++)
        is_valid[i] = decode(content + i * SECTOR_BYTES, &owner, &records[i]);
    file->sector = is_valid[0] && (!is_valid[1] || records[0].number > records[1].number);
    /* The other record may be only in the page cache. After a failed sync, only a write gets it to disk. */
    int result = got < 0 ? (int)got : disk_write_bytes(disk, file->file, content, (size_t)got, 0);
    if (result == 0)
        result = disk_sync(disk, file->file);
    if (result == 0)
        result = log_end_write(disk, file, id, end);
    return result < 0 ? result : log_end_sync(disk, file);
}

int log_end_open(const struct disk *disk, const char *directory, raft_id id, const struct log_end *end,
                 struct log_end_file *file, struct hive_error *error)
{
    uint8_t content[FILE_BYTES] = {0};
    encode(id, end, content);
    char *path = hive_format("%s/" DIRECTORY_LOG_END_NAME, directory);
    int result = disk_put_file(disk, directory, DIRECTORY_LOG_END_NAME, content, sizeof content, error);
    if (result == 0) {
        *file = (struct log_end_file){.file = disk->open(disk, path, O_RDWR), .sector = 1};
        result = file->file < 0 ? file->file : 0;
        if (result < 0)
            hive_error_set(error, result, "cannot open %s: %s", path, strerror(-result));
    } else if ((result == -ENOSPC || result == -EDQUOT) && replace_record(disk, path, id, end, file) == 0) {
        /* A queen can start on a full disk. It removes its unfinished files, votes, and answers reads. */
        result = disk->sync_directory(disk, directory);
    }
    free(path);
    return result;
}

int log_end_write(const struct disk *disk, struct log_end_file *file, raft_id id, const struct log_end *end)
{
    uint8_t record[RECORD_BYTES];
    encode(id, end, record);
    file->is_unsynced = true;
    return disk_write_bytes(disk, file->file, record, sizeof record, (off_t)file->sector * SECTOR_BYTES);
}

int log_end_sync(const struct disk *disk, struct log_end_file *file)
{
    if (!file->is_unsynced)
        return 0;
    file->is_unsynced = false;
    file->sector = !file->sector;
    return disk_sync(disk, file->file);
}

void log_end_close(const struct disk *disk, struct log_end_file *file)
{
    if (file->file >= 0)
        disk->close(disk, file->file);
    *file = LOG_END_CLOSED;
}
