/* The simulated disk loses what a disk can lose, and keeps what was synced. A disk that loses too little
 * would hide bugs of the store. */
#include "sim/sim_disk.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>

#include "lib/unit.h"

#define SECTOR SIM_SECTOR_BYTES

static struct sim_disk *disk;
static const struct disk *calls;
static int file;

AFTER_EACH
{
    sim_disk_destroy(disk);
    disk = NULL;
}

static ssize_t put(off_t offset, char byte, size_t size)
{
    char bytes[4 * SECTOR];
    memset(bytes, byte, sizeof bytes);
    return disk_write_bytes(calls, file, bytes, size, offset);
}

/* A new disk with an open file, /d/f: four sectors of 'a', which are durable. */
static void begin(uint64_t seed)
{
    sim_disk_destroy(disk);
    disk = sim_disk_create(sim_random_stream(seed, 0));
    calls = &disk->disk;
    file = calls->open(calls, "/d/f", O_RDWR | O_CREAT);
    assert_int_equal(put(0, 'a', 4 * SECTOR), 0);
    assert_int_equal(calls->sync(calls, file), 0);
    assert_int_equal(calls->sync_directory(calls, "/d"), 0);
}

/* The byte at that offset; '-': no such file, '.': the file is shorter, '0': a zero. */
static char get(const char *path, size_t offset)
{
    const struct sim_file *found = sim_disk_file(disk, path);
    if (!found || offset >= found->size)
        return found ? '.' : '-';
    return found->data[offset] ? found->data[offset] : '0';
}

static void lose_power(void)
{
    sim_disk_kill(disk);
    sim_disk_lose_power(disk);
    sim_disk_revive(disk);
}

TEST(each_unsynced_sector_is_lost_or_kept)
{
    unsigned seen[16] = {0};
    for (uint64_t seed = 1; seed <= 2000; seed++) {
        unsigned kept = 0;
        begin(seed);
        assert_int_equal(put(0, 'b', 4 * SECTOR), 0);
        assert_int_equal(get("/d/f", 0), 'b');
        lose_power();
        for (unsigned sector = 0; sector < 4; sector++) {
            char byte = get("/d/f", sector * SECTOR);
            assert_true(byte == 'a' || byte == 'b');
            assert_int_equal(byte, get("/d/f", sector * SECTOR + SECTOR - 1));
            kept |= (unsigned)(byte == 'b') << sector;
        }
        seen[kept]++;
    }
    for (size_t i = 0; i < COUNT(seen); i++)
        assert_true(seen[i] > 0);
}

TEST(after_a_failed_sync_a_later_one_does_not_help)
{
    unsigned lost = 0;
    for (uint64_t seed = 1; seed <= 200; seed++) {
        begin(seed);
        put(0, 'b', SECTOR);
        sim_disk_fail_after(disk, 1, -EIO);
        assert_int_equal(calls->sync(calls, file), -EIO);
        assert_int_equal(calls->sync(calls, file), 0);
        assert_int_equal(get("/d/f", 0), 'b');
        lose_power();
        lost += get("/d/f", 0) == 'a';
    }
    assert_true(lost > 20);
}

TEST(names_are_lost_or_kept_until_the_directory_is_synced)
{
    unsigned seen[4] = {0};
    for (uint64_t seed = 1; seed <= 400; seed++) {
        begin(seed);
        assert_int_equal(calls->rename(calls, "/d/f", "/d/g"), 0);
        calls->open(calls, "/d/h", O_RDWR | O_CREAT);
        lose_power();
        bool is_renamed = get("/d/g", 0) == 'a';
        assert_int_equal(get("/d/f", 0), is_renamed ? '-' : 'a');
        seen[is_renamed * 2 + (get("/d/h", 0) != '-')]++;
    }
    for (size_t i = 0; i < COUNT(seen); i++)
        assert_true(seen[i] > 0);
}

TEST(a_new_size_is_lost_or_kept_until_it_is_synced)
{
    unsigned kept = 0, lost = 0;
    for (uint64_t seed = 1; seed <= 200; seed++) {
        begin(seed);
        put(4 * SECTOR, 'b', SECTOR);
        lose_power();
        lost += get("/d/f", 4 * SECTOR) == '.';
        kept += get("/d/f", 4 * SECTOR) == 'b';
    }
    assert_true(kept > 0 && lost > 0);
}

TEST(a_process_can_end_in_the_middle_of_a_write)
{
    unsigned partial = 0;
    for (uint64_t seed = 1; seed <= 200; seed++) {
        begin(seed);
        sim_disk_crash_after(disk, 1);
        assert_int_equal(put(0, 'b', 4 * SECTOR), -EIO);
        assert_true(disk->is_dead);
        assert_int_equal(put(0, 'c', SECTOR), -EIO);
        sim_disk_revive(disk);
        partial += get("/d/f", 0) == 'b' && get("/d/f", 4 * SECTOR - 1) == 'a';
    }
    assert_true(partial > 100);
}

static int count_name(const char *name, void *context)
{
    (void)name;
    ++*(int *)context;
    return 0;
}

TEST(calls_work_as_those_of_the_system)
{
    struct hive_error error;
    int count = 0;
    begin(1);
    assert_int_equal(calls->open(calls, "/d/none", O_RDONLY), -ENOENT);
    assert_int_equal(calls->truncate(calls, file, SECTOR), 0);
    assert_int_equal(calls->truncate(calls, file, 2 * SECTOR), 0);
    assert_int_equal(get("/d/f", SECTOR), '0');
    for (int i = 0; i < 2; i++) {
        int lock = calls->lock(calls, "/d/lock", &error);
        assert_true(lock >= 0);
        assert_int_equal(calls->lock(calls, "/d/lock", &error), -EWOULDBLOCK);
        calls->close(calls, lock);
    }
    calls->open(calls, "/d/deeper/x", O_RDWR | O_CREAT);
    assert_int_equal(calls->list(calls, "/d", count_name, &count), 0);
    assert_int_equal(count, 2);
    assert_int_equal(calls->remove(calls, "/d/f"), 0);
    assert_int_equal(calls->size(calls, file), 2 * SECTOR); /* it is still open */
}
