/* Restoring a backup: the new queen has another id and is alone in its cluster, an interrupted restore starts
 * no queen, and existing files are never overwritten. */
#include "unit/store/fixture.h"

#include "hive/clock.h"
#include "store/restore.h"

#define BACKUP  "/backup"
#define ADDRESS "queen-9:8080"
#define NOW_MS  ((int64_t)1795272969000)
#define FIRST   ((raft_index)NOW_MS * 250) /* the index at which a cluster begins that is restored now */

static void put_backup(raft_index index)
{
    struct hive_buffer backup = {0};
    snapshot_file_of(index, 3, &backup);
    put_file(BACKUP, backup.data, backup.size);
    assert_int_equal(disk->disk.sync_directory(&disk->disk, ""), 0);
    hive_buffer_finish(&backup);
}

static void begin_with_backup(uint64_t seed)
{
    new_disk(seed);
    put_backup(50);
}

static int restore_at(const char *directory, int64_t unix_ms, struct hive_error *error)
{
    return restore_run(&disk->disk, directory, BACKUP, ADDRESS, 0, unix_ms, error);
}

static int restore(const char *directory, struct hive_error *error)
{
    return restore_at(directory, NOW_MS, error);
}

/* Opens a restored directory, checks it, and appends an entry. Returns the queen's id, or 0: it was not
 * restored completely. */
static raft_id check_restored(const char *directory)
{
    struct store_config config = {.directory = directory, .disk = &disk->disk};
    struct store_recovery found;
    struct hive_error error = {""};
    int result = store_open(&config, &store, &found, &error);
    if (result < 0) {
        store = NULL;
        if (result != -EBADMSG || !strstr(error.message, "was interrupted: repeat it"))
            fail_msg("%s", error.message);
        return 0;
    }
    raft_id id = found.is_new ? 0 : found.id;
    if (id) {
        assert_int_equal(found.entry_count, 0);
        assert_int_equal(found.term, 3);
        assert_int_equal(found.voted_for, 0);
        assert_int_equal(found.snapshot->index, FIRST);
        assert_int_equal(found.snapshot->term, 3);
        const struct raft_configuration *members = &found.snapshot->configuration;
        assert_int_equal(members->index, FIRST);
        for (int i = 0; i < 2; i++, members = found.bootstrap) {
            assert_int_equal(members->count, 1);
            assert_int_equal(members->members[0].id, id);
            assert_int_equal(members->members[0].kind, RAFT_MEMBER_VOTER);
            assert_string_equal(members->members[0].address, ADDRESS);
        }
        check_snapshot(store, FIRST, 50);
        struct hive_buffer batch = {0};
        store_encode_entry(&batch, &(struct raft_entry){.index = FIRST + 1, .term = 3});
        assert_int_equal(write_batch(&batch), 0);
    }
    store_recovery_finish(&found);
    close_store();
    return id;
}

TEST(each_restored_queen_has_another_id)
{
    begin_with_backup(1);
    assert_int_equal(restore("/one", NULL), 0);
    assert_int_equal(restore("/two", NULL), 0);
    raft_id one = check_restored("/one"), two = check_restored("/two");
    assert_true(one && two && one != two);
    assert_null(sim_disk_file(disk, "/one/restoring"));
}

/* The first index of a cluster that is restored at that time. */
static raft_index first_index(int64_t unix_ms)
{
    static int count;
    struct store_recovery found;
    char directory[32];
    snprintf(directory, sizeof directory, "/restored-%d", count++);
    struct store_config config = {.directory = directory, .disk = &disk->disk};
    assert_int_equal(restore_at(directory, unix_ms, NULL), 0);
    assert_int_equal(store_open(&config, &store, &found, NULL), 0);
    raft_index index = found.snapshot->index;
    store_recovery_finish(&found);
    close_store();
    return index;
}

/* The original cluster may have written entries after the backup, and a restored one may be lost and restored
 * again. */
TEST(no_two_clusters_use_the_same_indexes)
{
    static const int64_t wrong_clocks_ms[] = {-1, 0, 60 * 1000, NOW_MS, NOW_MS * 3, INT64_MAX};
    begin_with_backup(1);
    raft_index first = first_index(NOW_MS), second = first_index(NOW_MS + 1000);
    assert_true(first > 50 + (raft_index)1000 * 1000 * 1000);
    assert_true(second >= first + 100 * 1000); /* more than a second's writes */
    put_backup(first + 7);
    assert_true(first_index(NOW_MS + 3000) == second + 500 * 1000);
    put_backup(FIRST + 1);
    for (size_t i = 0; i < COUNT(wrong_clocks_ms); i++)
        assert_true(first_index(wrong_clocks_ms[i]) == FIRST + 1 + (raft_index)1000 * 1000 * 1000 * 1000);
}

TEST(existing_files_are_not_overwritten)
{
    struct hive_error error = {""};
    begin_with_backup(1);
    open_store();
    assert_int_equal(restore(DIRECTORY, &error), -EWOULDBLOCK); /* a queen is running */
    append(5);
    close_store();
    assert_int_equal(restore(DIRECTORY, &error), -EEXIST);
    open_store();
    close_store();
    assert_int_equal(restore("/one", &error), 0);
    assert_int_equal(restore("/one", &error), -EEXIST);
    put_file("/disk/lost+found", "", 0);
    assert_int_equal(restore("/disk", &error), 0);
    put_file("/other/letters", "", 0);
    assert_int_equal(restore("/other", &error), -EEXIST);
    assert_non_null(strstr(error.message, "there is already a file 'letters' in /other"));
}

TEST(a_damaged_backup_or_a_wrong_address_changes_nothing)
{
    char address[HIVE_ADDRESS_BYTES + 1] = "";
    begin_with_backup(1);
    struct sim_file *backup = file_at(BACKUP);
    backup->data[backup->size / 2] ^= 1;
    assert_int_equal(restore("/one", NULL), -EBADMSG);
    backup->data[backup->size / 2] ^= 1;
    for (int i = 0; i < 2; i++) { /* empty, too long */
        assert_int_equal(restore_run(&disk->disk, "/one", BACKUP, address, 0, NOW_MS, NULL), -EINVAL);
        memset(address, 'a', HIVE_ADDRESS_BYTES);
    }
    assert_int_equal(restore_run(&disk->disk, "/one", "/nothing", ADDRESS, 0, NOW_MS, NULL), -ENOENT);
    assert_int_equal(restore("/one", NULL), 0);
    assert_true(check_restored("/one"));
}

TEST(an_interrupted_restore_starts_no_queen_and_can_be_repeated)
{
    for (uint64_t mode = 0; mode < 8; mode++) {
        uint64_t at = 1, unfinished = 0;
        for (bool was_reached = true; was_reached; at++) {
            begin_with_backup(mode * 1000 + at);
            disk->counts_reads = true;
            if (mode % 2)
                sim_disk_crash_after(disk, at);
            else
                sim_disk_fail_after(disk, at, -EIO);
            uint64_t last = disk->calls + at;
            int result = restore("/one", NULL);
            was_reached = disk->calls >= last;
            close_store();
            if (mode >= 2)
                lose_power();
            raft_id id = check_restored("/one");
            assert_true(id || result < 0);
            if (!id && !sim_disk_file(disk, "/one/identity")) {
                unfinished++;
                assert_int_equal(restore("/one", NULL), 0);
                assert_true(check_restored("/one"));
            }
        }
        assert_true(at > 40 && unfinished > 10);
    }
}

TEST(a_backup_can_be_restored_on_the_systems_disk)
{
    char directory[] = "/tmp/hive-restore-XXXXXX";
    struct hive_buffer backup = {0};
    struct raft_snapshot snapshot;
    struct store_recovery found;
    struct store *opened;
    assert_non_null(mkdtemp(directory));
    char *path = hive_format("%s/backup", directory), *queen = hive_format("%s/queen", directory);
    struct store_config config = {.directory = queen};
    snapshot_file_of(50, 3, &backup);
    assert_int_equal(hive_file_write(path, backup.data, backup.size, 0600, NULL), 0);
    assert_int_equal(store_snapshot_verify(path, &snapshot, NULL), 0);
    assert_int_equal(snapshot.index, 50);
    assert_int_equal(store_restore(queen, path, ADDRESS, 0, NULL), 0);
    assert_int_equal(store_open(&config, &opened, &found, NULL), 0);
    assert_true(found.snapshot->index > (raft_index)hive_clock_unix_ms() * 100);
    check_snapshot(opened, found.snapshot->index, 50);
    store_recovery_finish(&found);
    store_close(opened);
    assert_int_equal(hive_file_remove_tree(directory, NULL), 0);
    hive_buffer_finish(&backup);
    free(path);
    free(queen);
}
