/* The members of a cluster, and their encoding in logs and snapshots. */
#include "hive/buffer.h"
#include "lib/unit.h"
#include "raft/configuration.h"

static struct hive_buffer encoded;

AFTER_EACH
{
    hive_buffer_finish(&encoded);
}

static struct raft_configuration three(void)
{
    return (struct raft_configuration){.index = 7,
                                       .count = 3,
                                       .members = {{11, RAFT_MEMBER_VOTER, "a:1"},
                                                   {268, RAFT_MEMBER_JOINING, ""},
                                                   {13, RAFT_MEMBER_LEARNER, "b:2"}}};
}

static struct raft_configuration encode_and_decode(const struct raft_configuration *configuration)
{
    struct raft_configuration decoded;
    hive_buffer_clear(&encoded);
    raft_configuration_encode(&encoded, configuration);
    assert_true(raft_configuration_decode(encoded.data, encoded.size, 7, &decoded));
    assert_int_equal(decoded.index, 7);
    assert_int_equal(decoded.format, configuration->format);
    assert_int_equal(decoded.count, configuration->count);
    for (size_t i = 0; i < decoded.count; i++) {
        assert_int_equal(decoded.members[i].id, configuration->members[i].id);
        assert_int_equal(decoded.members[i].kind, configuration->members[i].kind);
        assert_string_equal(decoded.members[i].address, configuration->members[i].address);
    }
    return decoded;
}

/* Existing logs and snapshots depend on it. */
TEST(the_encoding_never_changes)
{
    static const unsigned char expected[] = {1,   3,   11, 0, 0, 0, 0, 0, 0, 0, 1,   3,   0,  'a',
                                             ':', '1', 12, 1, 0, 0, 0, 0, 0, 0, 2,   0,   0,  13,
                                             0,   0,   0,  0, 0, 0, 0, 3, 3, 0, 'b', ':', '2'};
    struct raft_configuration configuration = three();
    encode_and_decode(&configuration);
    assert_int_equal(encoded.size, sizeof expected);
    assert_memory_equal(encoded.data, expected, sizeof expected);
    /* A format changes the version, so that older programs refuse it. */
    configuration.format = 200;
    encode_and_decode(&configuration);
    assert_memory_equal(encoded.data, "\2\310\3", 3);
    configuration.format = 256;
    assert_false(raft_configuration_is_valid(&configuration));
}

TEST(the_largest_cluster_fits)
{
    struct raft_configuration configuration = {.count = HIVE_QUEENS};
    for (size_t i = 0; i < HIVE_QUEENS; i++) {
        configuration.members[i] = (struct raft_member){.id = UINT64_MAX - i, .kind = RAFT_MEMBER_VOTER};
        memset(configuration.members[i].address, 'x', HIVE_ADDRESS_BYTES - 1);
    }
    configuration = encode_and_decode(&configuration);
    assert_false(
        raft_configuration_put(&configuration, &(struct raft_member){.id = 99, .kind = RAFT_MEMBER_VOTER}));
    assert_true(raft_configuration_put(&configuration,
                                       &(struct raft_member){.id = UINT64_MAX, .kind = RAFT_MEMBER_LEARNER}));
    assert_int_equal(raft_configuration_voters(&configuration), HIVE_QUEENS - 1);
}

/* Decodes the first bytes of a copy, so that a sanitizer sees any access beyond them. */
static bool decodes(const char *bytes, size_t size)
{
    struct raft_configuration configuration;
    void *copy = memcpy(malloc(size + 1), bytes, size);
    bool is_decoded = raft_configuration_decode(copy, size, 1, &configuration);
    assert_true(!is_decoded || raft_configuration_is_valid(&configuration));
    free(copy);
    return is_decoded;
}

TEST(damaged_encodings_are_refused)
{
    static const struct {
        size_t at;
        char value;
        const char *what;
    } wrong[] = {
        {0, 0, "version 0"},
        {0, 2, "another version"},
        {1, HIVE_QUEENS + 1, "too many members"},
        {1, 2, "fewer members"},
        {1, 4, "more members"},
        {2, 0, "id 0"},
        {2, 13, "an id twice"},
        {10, 0, "no kind"},
        {10, 4, "an unknown kind"},
        {12, 1, "an address of 256 bytes"},
        {13, 0, "a NUL in the address"},
    };
    char bytes[64];
    struct raft_configuration configuration = three();
    encode_and_decode(&configuration);
    size_t size = encoded.size;
    for (size_t less = 0; less < size; less++)
        assert_false(decodes(encoded.data, less));
    hive_buffer_append_text(&encoded, "x");
    assert_false(decodes(encoded.data, size + 1));
    for (size_t i = 0; i < COUNT(wrong); i++) {
        memcpy(bytes, encoded.data, size);
        bytes[wrong[i].at] = wrong[i].value;
        if (decodes(bytes, size))
            fail_msg("%s", wrong[i].what);
    }
    uint64_t random = 1;
    for (int i = 0; i < 200000; i++) { /* any three bytes */
        memcpy(bytes, encoded.data, size);
        for (int n = 0; n < 3; n++) {
            random = random * 6364136223846793005U + 1442695040888963407U;
            bytes[(random >> 33) % size] = (char)(random >> 25);
        }
        decodes(bytes, size);
    }
}

TEST(members_are_found_and_removed)
{
    struct raft_configuration configuration = three();
    assert_int_equal(raft_configuration_find(&configuration, 268)->kind, RAFT_MEMBER_JOINING);
    assert_null(raft_configuration_find(&configuration, 14));
    assert_int_equal(raft_configuration_find_address(&configuration, "b:2")->id, 13);
    assert_null(raft_configuration_find_address(&configuration, "")); /* member 268 has no address */
    assert_false(raft_configuration_remove(&configuration, 14));
    assert_true(raft_configuration_remove(&configuration, 268));
    assert_int_equal(configuration.count, 2);
    assert_non_null(raft_configuration_find(&configuration, 13));
}
