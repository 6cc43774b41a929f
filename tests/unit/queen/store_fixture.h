/* A store in a temporary directory. */
#ifndef TESTS_QUEEN_STORE_FIXTURE_H
#define TESTS_QUEEN_STORE_FIXTURE_H

#include <stdio.h>
#include <stdlib.h>

#include "hive/file.h"
#include "lib/loop.h"
#include "store/store.h"

struct test_store {
    char directory[64];
    /* The system's disk, of which a test may replace functions. */
    struct disk disk;
    struct store *store;
};

/* `recovery` may be NULL. */
static inline void open_store(struct test_store *test, struct store_recovery *recovery)
{
    struct store_config config = {.directory = test->directory, .disk = &test->disk};
    struct store_recovery ignored = {0};
    struct hive_error error;
    if (store_open(&config, &test->store, recovery ? recovery : &ignored, &error))
        fail_msg("%s", error.message);
    store_recovery_finish(&ignored);
}

static inline void create_store(struct test_store *test)
{
    snprintf(test->directory, sizeof test->directory, "/tmp/hive-test-XXXXXX");
    assert_non_null(mkdtemp(test->directory));
    test->disk = disk_system;
    open_store(test, NULL);
}

static inline void remove_store(struct test_store *test)
{
    store_close(test->store);
    assert_int_equal(hive_file_remove_tree(test->directory, NULL), 0);
}

#endif
