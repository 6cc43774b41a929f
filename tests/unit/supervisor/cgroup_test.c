/* What a drone offers to programs: never more than its control group may use. The files are those of cgroup
 * v2. */
#include "supervisor/cgroup.h"

#include <sys/stat.h>
#include <unistd.h>

#include "hive/file.h"
#include "hive/memory.h"
#include "lib/unit.h"

static char folder[] = "/tmp/hive-cgroup-XXXXXX";

AFTER_EACH
{
    hive_file_remove_tree(folder, NULL);
}

static void write_limit(const char *name, const char *text)
{
    char *path = hive_format("%s/%s", folder, name);
    assert_int_equal(hive_file_write(path, text, strlen(text), 0600, NULL), 0);
    free(path);
}

TEST(the_lowest_limit_counts_on_the_way_to_the_top)
{
    int machine_cpus, cpus;
    int64_t machine_mb, memory_mb;
    assert_non_null(mkdtemp(folder));
    char *group = hive_format("%s/pod/drone", folder);
    assert_int_equal(hive_file_make_directories(group, 0700, NULL), 0);
    cgroup_capacity(group, &machine_cpus, &machine_mb);
    assert_true(machine_cpus >= 1 && machine_mb > 64);

    write_limit("pod/drone/memory.max", "max\n");
    write_limit("pod/drone/cpu.max", "max 100000\n");
    cgroup_capacity(group, &cpus, &memory_mb);
    assert_true(cpus == machine_cpus && memory_mb == machine_mb);

    write_limit("pod/drone/cpu.max", "50000 100000\n");
    write_limit("pod/drone/memory.max", "67108864\n");
    write_limit("pod/memory.max", "33554432\n");
    cgroup_capacity(group, &cpus, &memory_mb);
    assert_true(cpus == 1 && memory_mb == 32);
    free(group);
}

/* The kernel refuses smaller limits, and the program would have none. */
TEST(a_tiny_part_of_a_cpu_is_the_least_that_the_kernel_allows)
{
    static const struct {
        int64_t cpus_milli;
        const char *limit;
    } cases[] = {{2500, "250000 100000"}, {10, "1000 100000"}, {5, "1000 100000"}};
    snprintf(folder, sizeof folder, "/tmp/hive-cgroup-XXXXXX");
    assert_non_null(mkdtemp(folder));
    char *path = hive_format("%s/cpu.max", folder);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct hive_buffer text = {0};
        write_limit("cpu.max", "");
        assert_int_equal(cgroup_create(folder, cases[i].cpus_milli, 0, NULL), 0);
        assert_int_equal(hive_file_read(path, 100, &text, NULL), 0);
        assert_string_equal(text.data, cases[i].limit);
        hive_buffer_finish(&text);
    }
    free(path);
}

/* As container engines do, and drones that are tasks themselves. */
TEST(groups_that_a_program_has_made_are_removed_with_its_own)
{
    snprintf(folder, sizeof folder, "/tmp/hive-cgroup-XXXXXX");
    assert_non_null(mkdtemp(folder));
    char *inner = hive_format("%s/engine/.container", folder);
    assert_int_equal(hive_file_make_directories(inner, 0700, NULL), 0);
    cgroup_remove(folder);
    assert_int_equal(access(folder, F_OK), -1);
    free(inner);
}
