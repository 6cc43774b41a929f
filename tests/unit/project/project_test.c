/* Cutting a stream, the limits of a listing, and trimming a cache. */
#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

#include "hive/file.h"
#include "hive/memory.h"
#include "hive/splitmix.h"
#include "lib/unit.h"
#include "project/cache.h"
#include "project/listing.h"
#include "project/unpack.h"

static char stream[2 * 1024 * 1024];

static void fill(uint64_t seed)
{
    for (size_t i = 0; i < sizeof stream; i++)
        stream[i] = (char)hive_mix_next(&seed);
}

static struct hive_buffer cut(size_t bytes, char id[HIVE_DIGEST_BYTES])
{
    struct hive_buffer index = {0};
    pieces_cut((struct fsm_bytes){stream, bytes}, 0, &index);
    hive_digest(index.data, index.size, id);
    assert_int_equal(pieces_check_index(pieces_view(&index), id, NULL), 0);
    assert_int_equal(pieces_total_bytes(pieces_view(&index)), bytes);
    return index;
}

/* With another id, a client would replace all instances after its upgrade. */
TEST(the_id_of_a_stream_is_the_same_in_every_version)
{
    char id[HIVE_DIGEST_BYTES];
    fill(1);
    free(cut(sizeof stream, id).data);
    assert_string_equal(id, "8b0165162a1f0b2d75ba96a972763801620917bd60f45e0606f29ee68f5bf48b");
}

TEST(removing_a_line_anywhere_changes_few_pieces)
{
    char id[HIVE_DIGEST_BYTES];
    for (uint64_t seed = 1; seed <= 10; seed++) {
        size_t at = hive_mix(seed) % (sizeof stream - 80), changed = 0;
        fill(seed);
        struct hive_buffer before = cut(sizeof stream, id);
        memmove(stream + at, stream + at + 80, sizeof stream - at - 80);
        struct hive_buffer after = cut(sizeof stream - 80, id);
        for (size_t i = 0; i < fsm_index_count(pieces_view(&after)); i++)
            changed += !memmem(before.data, before.size, fsm_index_hash(pieces_view(&after), i).data,
                               PROJECT_HASH_BYTES);
        assert_in_range(changed, 1, 3);
        hive_buffer_finish(&before);
        hive_buffer_finish(&after);
    }
}

static void add_file(struct listing *listing, char *path, uint64_t size)
{
    listing_add_parents(listing, path);
    listing_add(listing, (struct project_entry){.type = ENTRY_FILE, .path = path, .size = size});
}

TEST(the_limits_are_exact_and_name_the_folder_to_blame)
{
    struct listing listing = {0};
    struct hive_error error;
    add_file(&listing, hive_strdup("large/file"), PROJECT_BYTES);
    for (int i = 1; i < PROJECT_FILES; i++)
        add_file(&listing, hive_format("many/%d", i), 0);
    assert_int_equal(listing_settle(&listing, NULL), 0);
    assert_int_equal(listing_check_limits(&listing, NULL), 0);
    add_file(&listing, hive_strdup("one more"), 0);
    assert_int_equal(listing_check_limits(&listing, &error), -EFBIG);
    assert_non_null(strstr(error.message, "largest: many (0.0 MiB in 49999 files), large"));
    assert_true(listing_remove(&listing, "many"));
    add_file(&listing, hive_strdup("small"), 1);
    assert_int_equal(listing_check_limits(&listing, &error), -EFBIG);
    assert_non_null(strstr(error.message, "largest: large (256.0 MiB in 1 file), small"));
    listing_finish(&listing);
}

static struct hive_buffer add_to_cache(const char *cache, uint64_t seed, char id[HIVE_DIGEST_BYTES])
{
    struct hive_buffer packed = {0};
    fill(seed);
    struct hive_buffer index = cut(1000, id);
    pieces_pack(stream, 1000, &packed);
    assert_int_equal(cache_write_index(cache, id, pieces_view(&index), NULL), 0);
    assert_int_equal(cache_write_piece(cache, pieces_view(&index), 0, pieces_view(&packed), NULL), 0);
    hive_buffer_finish(&packed);
    return index;
}

TEST(a_cache_keeps_the_projects_in_use_and_others_that_fit)
{
    char cache[] = "/tmp/hive-cache-XXXXXX", id[HIVE_DIGEST_BYTES];
    assert_non_null(mkdtemp(cache));
    struct hive_buffer unused = add_to_cache(cache, 1, id), used = add_to_cache(cache, 2, id);
    const struct hive_strings ids = {(const char *[]){id}, 1};
    cache_trim(cache, &ids, PROJECT_BYTES);
    assert_int_equal(cache_read_piece(cache, pieces_view(&unused), 0, NULL, NULL), 0);
    cache_trim(cache, &ids, 0);
    assert_int_equal(cache_read_piece(cache, pieces_view(&unused), 0, NULL, NULL), -ENOENT);
    assert_int_equal(cache_read_index(cache, id, &used, NULL), 0);
    assert_int_equal(cache_read_piece(cache, pieces_view(&used), 0, NULL, NULL), 0);
    hive_buffer_finish(&used);
    hive_buffer_finish(&unused);
    hive_file_remove_tree(cache, NULL);
}

TEST(nobody_else_can_write_to_a_directory_that_is_filled_for_another_user)
{
    char folder[] = "/tmp/hive-unpack-XXXXXX", id[HIVE_DIGEST_BYTES];
    struct stat status;
    assert_non_null(mkdtemp(folder));
    struct hive_buffer index = cut(0, id);
    assert_int_equal(cache_write_index(folder, id, pieces_view(&index), NULL), 0);
    assert_int_equal(chmod(folder, 0777), 0);
    const struct unpack unpack = {
        folder, id, folder, .has_owner = true, .user = geteuid(), .group = getegid()};
    assert_int_equal(unpack_project(&unpack, NULL), 0);
    assert_int_equal(stat(folder, &status), 0);
    assert_int_equal(status.st_mode & 0777, 0700);
    hive_buffer_finish(&index);
    hive_file_remove_tree(folder, NULL);
}
