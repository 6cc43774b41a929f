/* The log hash, by which observers compare queens: it covers each entry completely, and is part of dumps. */
#include "unit/state/fixture.h"

static const struct fsm_entry plain = {.term = 3, .type = 1, .data = "some bytes", .bytes = 10};
static const struct fsm_entry members = {
    .term = 3, .type = 1, .data = "some bytes", .bytes = 10, .is_configuration = true};

/* Adds the entry after the last one. */
static struct fsm_log_hash take(struct fsm *machine, struct fsm_entry entry)
{
    entry.index = fsm_log_hash(machine).index + 1;
    fsm_log_hash_take(machine, &entry);
    return fsm_log_hash(machine);
}

/* The hash of a log with two plain entries and this one. */
static uint64_t hash_with(struct fsm_entry entry)
{
    begin();
    take(fsm, plain);
    take(fsm, plain);
    return take(fsm, entry).hash;
}

TEST(the_hash_depends_on_every_byte_of_an_entry)
{
    char data[200] = "";
    for (size_t bytes = 0; bytes < sizeof data; bytes += 7) {
        struct fsm_entry entry = {.term = 3, .type = 1, .data = data, .bytes = bytes};
        uint64_t hash = hash_with(entry);
        assert_true(hash_with(entry) == hash);
        for (size_t i = 0; i < bytes; i++) {
            data[i] ^= 1;
            assert_true(hash_with(entry) != hash);
            data[i] ^= 1;
        }
        entry.term++;
        assert_true(hash_with(entry) != hash);
        entry.term--;
        entry.type++;
        assert_true(hash_with(entry) != hash);
        entry.type--;
        entry.bytes++;
        assert_true(hash_with(entry) != hash);
    }
}

TEST(the_first_configuration_identifies_the_cluster)
{
    struct fsm_entry other = members;
    other.data = "more bytes";
    begin();
    assert_true(take(fsm, plain).group == 0);
    struct fsm_log_hash first = take(fsm, members);
    assert_true(first.group != 0 && first.group == first.hash);
    struct fsm_log_hash second = take(fsm, other);
    assert_true(second.group == first.group && second.hash != first.hash);
}

TEST(a_dump_has_the_hash_of_its_beginning)
{
    struct hive_buffer dump = {0};
    begin();
    take(fsm, members);
    struct fsm_log_hash before = take(fsm, plain);
    fsm_dump_begin(fsm);
    struct fsm_log_hash after = take(fsm, plain);
    dump_rest(fsm, &dump);
    struct fsm *loaded = load(&dump);
    fsm_begin_at(loaded, 2, 0); /* the snapshot's index: nothing changes */
    assert_int_equal(fsm_log_hash(loaded).index, 2);
    assert_true(fsm_log_hash(loaded).hash == before.hash && fsm_log_hash(loaded).group == before.group);
    assert_true(take(loaded, plain).hash == after.hash);
    assert_true(fsm_digest(loaded) == fsm_digest(fsm));
}

TEST(a_restored_backup_gives_a_new_cluster)
{
    begin();
    struct fsm_log_hash before = take(fsm, members);
    struct fsm *one = copy_of(fsm), *same = copy_of(fsm), *other = copy_of(fsm);
    fsm_begin_at(one, 1000, 0);
    fsm_begin_at(same, 1000, 0);
    fsm_begin_at(other, 1001, 0);
    assert_int_equal(fsm_log_hash(one).index, 1000);
    assert_true(fsm_log_hash(one).group != before.group && fsm_log_hash(one).hash != before.hash);
    assert_true(fsm_log_hash(one).group == fsm_log_hash(same).group);
    assert_true(fsm_log_hash(one).group != fsm_log_hash(other).group);
    assert_true(take(one, plain).hash == take(same, plain).hash);
}
