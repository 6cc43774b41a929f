/* The command line of a node: what the tutorial types works as it stands, and every wrong combination is
 * refused with what to type instead. */

#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

#include "hive/file.h"
#include "hive/memory.h"
#include "lib/unit.h"
#include "node/options.h"

static const struct hive_command command = {
    .name = "hive", .summary = "", .synopsis = "", .options = cli_node_options};

static char directory[64];
static struct cli_node node;
static struct node_config config;
static struct hive_error error;
static char *typed;                 /* the words of the last command line, which the result points into */
static struct hive_buffer warnings; /* what the last configure logged */

BEFORE_EACH
{
    snprintf(directory, sizeof directory, "/tmp/hive-node-test-XXXXXX");
    assert_non_null(mkdtemp(directory));
    setenv("XDG_STATE_HOME", directory, 1);
    unsetenv("HIVE_TOKEN");
}

AFTER_EACH
{
    cli_node_finish(&node);
    hive_buffer_finish(&warnings);
    free(typed);
    typed = NULL;
    assert_int_equal(hive_file_remove_tree(directory, NULL), 0);
}

/* Parses and configures, and keeps what goes to standard error meanwhile. */
static int configure(const char *line)
{
    char *words[32], *rest;
    int count = 0;
    free(typed);
    typed = hive_strdup(line);
    for (char *word = strtok_r(typed, " ", &rest); word; word = strtok_r(NULL, " ", &rest))
        words[count++] = word;
    cli_node_finish(&node);
    node = CLI_NODE_DEFAULTS;
    error = (struct hive_error){{0}};

    char *path = hive_format("%s/warnings", directory);
    int terminal = dup(STDERR_FILENO);
    assert_non_null(freopen(path, "w", stderr));
    int result = hive_options_parse(&command, count, words, &node, NULL, &error);
    if (!result)
        result = cli_node_configure(&node, &error);
    config = node.config;
    fflush(stderr);
    dup2(terminal, STDERR_FILENO);
    close(terminal);
    assert_int_equal(hive_file_read(path, 65536, &warnings, NULL), 0);
    free(path);
    return result;
}

static void configure_well(const char *line)
{
    if (configure(line))
        fail_msg("%s: %s", line, error.message);
}

static char *write_token(const char *text, mode_t mode)
{
    char *path = hive_format("%s/token", directory);
    assert_int_equal(hive_file_write(path, text, strlen(text), mode, NULL), 0);
    assert_int_equal(chmod(path, mode), 0);
    return path;
}

TEST(the_tutorials_queen_runs_as_typed)
{
    configure_well("hive --queen --interface lo --port 8080 --queen-list 127.0.0.1:8081 127.0.0.1:8082");
    assert_int_equal(config.mode, HIVE_MODE_QUEEN);
    assert_string_equal(config.listen.host, "127.0.0.1");
    assert_int_equal(config.listen.port, 8080);
    assert_string_equal(config.address, "127.0.0.1:8080");
    assert_int_equal(config.queens.count, 2);
    assert_string_equal(config.queens.items[0], "127.0.0.1:8081");
    assert_string_equal(config.queens.items[1], "127.0.0.1:8082");
    assert_null(config.token);
    assert_string_equal(config.data_directory + strlen(directory), "/hive/nodes/127.0.0.1_8080");
    assert_int_equal(config.election_timeout.min_ms, 150);
    assert_int_equal(config.election_timeout.max_ms, 300);
    assert_int_equal(config.heartbeat_ms, 50);
    assert_int_equal(config.drone_heartbeat_ms, 1000);
    assert_int_equal(config.drone_suspect_ms, 2000);
    assert_int_equal(config.drone_lost_ms, 5000);
    assert_int_equal(config.request_timeout_ms, 5000);
    assert_int_equal(warnings.size, 0);
}

TEST(the_tutorials_drone_runs_as_typed)
{
    configure_well("hive --queen-host 127.0.0.1:8080 --interface lo --port 5001");
    assert_int_equal(config.mode, HIVE_MODE_DRONE);
    assert_string_equal(config.address, "127.0.0.1:5001");
    assert_int_equal(config.queens.count, 1);
    assert_string_equal(config.queens.items[0], "127.0.0.1:8080");
    assert_null(config.name);
    assert_int_equal(config.capacity, 4);
    assert_int_equal(config.register_ms, 1000);
    assert_null(config.data_directory);
    assert_int_equal(warnings.size, 0);
}

TEST(defaults_are_loopback_and_the_port_of_the_mode)
{
    configure_well("hive --queen");
    assert_string_equal(config.address, "127.0.0.1:8080");
    assert_int_equal(config.queens.count, 0);
    configure_well("hive --queen-host 127.0.0.1:8080 --queen-host 127.0.0.1:8081,127.0.0.1:8082");
    assert_string_equal(config.address, "127.0.0.1:5001");
    assert_int_equal(config.queens.count, 3);
}

TEST(all_queens_can_be_given_the_same_list)
{
    configure_well(
        "hive --queen --port 8081 --queen-list 127.0.0.1:8080 127.0.0.1:8081 localhost:8082 127.0.0.1:8080 "
        "LocalHost:8081");
    assert_int_equal(config.queens.count, 2);
    assert_string_equal(config.queens.items[0], "127.0.0.1:8080");
    assert_string_equal(config.queens.items[1], "127.0.0.1:8082");
}

TEST(there_are_four_ways_to_a_group)
{
    configure_well("hive --queen --queen-list 127.0.0.1:8081 127.0.0.1:8082");
    assert_int_equal(config.queens.count, 2);
    assert_int_equal(config.join.count, 0);
    assert_false(config.standby);
    assert_null(config.restore);
    configure_well("hive --queen --join localhost:8081,127.0.0.1:8081 --join 127.0.0.1:8082,127.0.0.1:8080");
    assert_int_equal(config.queens.count, 0);
    assert_int_equal(config.join.count, 2);
    assert_string_equal(config.join.items[0], "127.0.0.1:8081");
    assert_string_equal(config.join.items[1], "127.0.0.1:8082");
    assert_int_equal(warnings.size, 0);
    configure_well("hive --queen --standby");
    assert_true(config.standby);
    configure_well("hive --queen --restore backup");
    assert_string_equal(config.restore, "backup");
}

TEST(snapshots_and_leases_are_set_here)
{
    configure_well("hive --queen");
    assert_int_equal(config.snapshot_entries, 0);
    assert_int_equal(config.snapshot_interval_ms, 10 * 60 * 1000);
    assert_int_equal(config.snapshot_bytes, 64 * 1024 * 1024);
    assert_false(config.read_lease);
    assert_int_equal(config.clock_drift_percent, 10);
    configure_well("hive --queen --snapshot-entries 7 --snapshot-bytes 0 --read-lease --clock-drift 25");
    assert_int_equal(config.snapshot_entries, 7);
    assert_int_equal(config.snapshot_bytes, 0);
    assert_true(config.read_lease);
    assert_int_equal(config.clock_drift_percent, 25);
}

TEST(bare_times_of_both_releases_keep_their_meaning)
{
    static const struct {
        const char *line;
        int64_t election_ms, heartbeat_ms, lost_ms;
        bool is_reported;
    } cases[] = {
        {"hive --queen --election-timeout 150-300 --heartbeat 50", 150, 50, 5000, true},
        {"hive --queen --election-timeout 400-800", 400, 50, 5000, false},
        {"hive --queen --heartbeat 20 --drone-lost 9000", 150, 20, 9000, true},
        {"hive --queen --heartbeat 700 --election-timeout 2-4s", 2000, 700, 5000, true},
        {"hive --queen --drone-lost 9000 --election-timeout 200", 200, 50, 9000, true},
        {"hive --queen --heartbeat 1 --election-timeout 2-4s", 2000, 1000, 5000, false},
        {"hive --queen --drone-lost 9000", 150, 50, 9000000, false},
        {"hive --queen --heartbeat 50 --heartbeat 0.02 --drone-lost 30", 150, 20, 30000, false},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        configure_well(cases[i].line);
        assert_int_equal(config.election_timeout.min_ms, cases[i].election_ms);
        assert_int_equal(config.heartbeat_ms, cases[i].heartbeat_ms);
        assert_int_equal(config.drone_lost_ms, cases[i].lost_ms);
        assert_int_equal(strstr(warnings.data, " is taken as ") != NULL, cases[i].is_reported);
    }
    assert_int_equal(configure("hive --queen --drone-suspect 10"), -EINVAL); /* wrong in either unit */
}

TEST(values_can_be_written_as_elsewhere)
{
    static const char token[] = "\ufeff\r\n  0123456789abcdef0123456789\u00a0\r\n";
    char *line =
        hive_format("hive --queen --max-store-bytes 2GB --clock-drift 5%% --token-file %s/t", directory);
    assert_int_equal(hive_file_write(strrchr(line, ' ') + 1, token, strlen(token), 0600, NULL), 0);
    configure_well(line);
    free(line);
    assert_string_equal(config.token, "0123456789abcdef0123456789");
    assert_int_equal(config.max_store_bytes, INT64_C(2) << 30);
    assert_int_equal(config.clock_drift_percent, 5);
    configure_well("hive --queen-host http://localhost:8080/ --memory 1Gi --read-lease");
    assert_string_equal(config.queens.items[0], "127.0.0.1:8080");
    assert_int_equal(config.memory_mb, 1024);
    assert_non_null(strstr(warnings.data, "--read-lease has no effect"));
}

TEST(listen_and_advertise_override)
{
    configure_well("hive --queen --interface lo --port 1 --listen localhost:8090");
    assert_string_equal(config.listen.host, "127.0.0.1");
    assert_string_equal(config.address, "127.0.0.1:8090");
    configure_well("hive --queen --listen [::1]:8090");
    assert_string_equal(config.address, "[::1]:8090");
    configure_well(
        "hive --queen --advertise queen.example:80 --queen-list queen.example:80 other.example:80");
    assert_string_equal(config.address, "queen.example:80");
    assert_int_equal(config.listen.port, 8080);
    assert_int_equal(config.queens.count, 1);
    configure_well("hive --queen-host 127.0.0.1:8080 --port 0");
    assert_string_equal(config.address, "");
    assert_int_equal(config.listen.port, 0);
}

TEST(every_invalid_combination_is_reported_with_advice)
{
    static const struct {
        const char *line, *says;
    } cases[] = {
        {"hive", "--queen-host"},
        {"hive --port 8080", "--queen"},
        {"hive --queen --queen-host 127.0.0.1:8080", "cannot be combined"},
        {"hive --queen-host 127.0.0.1:8080 --queen-list 127.0.0.1:8081", "--queen-list is for queens"},
        {"hive --queen --name q1", "--name is for drones"},
        {"hive --queen --capacity 2", "--capacity is for drones"},
        {"hive --queen --hollow 2", "--hollow is for drones"},
        {"hive --queen-host 127.0.0.1:8080 --hollow 2 --allow exec",
         "--hollow and --allow cannot be combined"},
        {"hive --queen-host 127.0.0.1:8080 --hollow 1000 --port 65000", "as many ports"},
        {"hive --queen-host 127.0.0.1:8080 --name a/b", "invalid name"},
        {"hive --queen-host 127.0.0.1:8080 --capacity 0", "--capacity"},
        {"hive --queen-host 127.0.0.1", "--queen-host: "},
        {"hive --queen-host 127.0.0.1:0", "port 0"},
        {"hive --queen-host 127.0.0.1:5001", "own address"},
        {"hive --queen --queen-list 127.0.0.1", "--queen-list: "},
        {"hive --queen --listen 8080", "--listen: "},
        {"hive --queen --advertise 127.0.0.1:0", "port 0"},
        {"hive --queen --port 0", "fixed port"},
        {"hive --queen --port 65536", "--port"},
        {"hive --queen --heartbeat 150ms", "--election-timeout"},
        {"hive --queen --heartbeat 1s", "--election-timeout"},
        {"hive --queen --read-lease --election-timeout 100-300ms", "length of the lease"},
        {"hive --queen --election-timeout 40-300ms", "--heartbeat"},
        {"hive --queen --drone-heartbeat 2s", "--drone-suspect"},
        {"hive --queen --drone-suspect 5s", "--drone-lost"},
        {"hive --queen --data-dir=", "--data-dir"},
        {"hive --queen --listen 0.0.0.0:8080", "--advertise"},
        {"hive --queen --listen 0.0.0.0:8080 --advertise 127.0.0.1:8080 --insecure", "--token-file"},
        {"hive --queen --token secret", "'hive token'"},
        {"hive --queen --token hive-queen-4 --token-file new", "leave out --token"},
        {"hive --queen --token hive-queen-4-c7dd9f1eef666d2f", "incomplete"},
        {"hive --queen --tls-ca ca.pem", "give all three"},
        {"hive --queen --log-level loud", "--log-level"},
        {"hive --queen --join 127.0.0.1:8081 --queen-list 127.0.0.1:8081",
         "--queen-list and --join cannot be combined"},
        {"hive --queen --standby --queen-list 127.0.0.1:8081",
         "--queen-list and --standby cannot be combined"},
        {"hive --queen --join 127.0.0.1:8081 --standby", "--join and --standby cannot be combined"},
        {"hive --queen --restore f --queen-list 127.0.0.1:8081",
         "--queen-list and --restore cannot be combined"},
        {"hive --queen --restore f --join 127.0.0.1:8081", "--join and --restore cannot be combined"},
        {"hive --queen --restore f --standby", "--standby and --restore cannot be combined"},
        {"hive --queen --restore=", "--restore is empty"},
        {"hive --queen --join 127.0.0.1:8080", "--join is this queen's own address"},
        {"hive --queen --join 127.0.0.1", "--join: "},
        {"hive --queen-host 127.0.0.1:8080 --join 127.0.0.1:8081", "--join is for queens"},
        {"hive --queen-host 127.0.0.1:8080 --standby", "--standby is for queens"},
        {"hive --queen-host 127.0.0.1:8080 --restore f", "--restore is for queens"},
        {"hive --queen-host 127.0.0.1:8080 --state-machine cat", "--state-machine is for queens"},
        {"hive --queen --label a=b", "--label is for drones"},
        {"hive --queen --cpus 1", "--cpus is for drones"},
        {"hive --queen --memory 100", "--memory is for drones"},
        {"hive --queen --on-exit kill", "--on-exit is for drones"},
        {"hive --queen --state-machine=", "--state-machine is empty"},
        {"hive --queen --advertise 0.0.0.0:8080", "every address"},
        {"hive --queen --advertise [::]:8080", "every address"},
        {"hive --queen --clock-drift 91", "--clock-drift"},
        {"hive --queen --snapshot-entries -1", "--snapshot-entries"},
        {"hive --queen --snapshot-bytes many", "--snapshot-bytes"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        if (configure(cases[i].line) != -EINVAL || !strstr(error.message, cases[i].says))
            fail_msg("%s: \"%s\"", cases[i].line, error.message);
    assert_int_equal(configure("hive --queen --interface nope0"), -ENODEV); /* it may come later */
    assert_non_null(strstr(error.message, "lo"));
}

TEST(too_large_a_group_is_refused)
{
    struct hive_buffer line = {0};
    hive_buffer_append_text(&line, "hive --queen --queen-list 127.0.0.1:9000");
    for (int i = 1; i < HIVE_QUEENS; i++)
        hive_buffer_format(&line, ",127.0.0.1:%d", 9000 + i);
    assert_int_equal(configure(line.data), -EINVAL);
    assert_non_null(strstr(error.message, "too large"));
    hive_buffer_finish(&line);
}

TEST(beyond_loopback_the_cluster_makes_certificates_unless_it_is_insecure)
{
    static const char line[] = "hive --queen --listen 0.0.0.0:8080 --advertise 10.0.0.1:8080";
    char more[256];
    configure_well(line);
    assert_non_null(config.identity);
    assert_non_null(config.token);

    snprintf(more, sizeof more, "%s --insecure", line);
    assert_int_equal(configure(more), -EINVAL);
    assert_non_null(strstr(error.message, "token"));

    setenv("HIVE_TOKEN", "5ecre7", 1);
    configure_well(more);
    assert_null(config.identity);
    assert_true(config.insecure);
    assert_string_equal(config.token, "5ecre7");
    assert_string_equal(config.address, "10.0.0.1:8080");
}

TEST(the_token_file_is_read_and_comes_before_the_environment)
{
    setenv("HIVE_TOKEN", "environments", 1);
    char *path = write_token("files\n", 0600), line[256];
    snprintf(line, sizeof line, "hive --queen --token-file %s", path);
    configure_well(line);
    assert_string_equal(config.token, "files");
    assert_null(strstr(warnings.data, "readable"));
    configure_well("hive --queen");
    assert_string_equal(config.token, "environments");
    setenv("HIVE_TOKEN", "", 1);
    configure_well("hive --queen");
    assert_null(config.token);
    free(path);
}

TEST(an_invalid_token_is_reported_with_its_source)
{
    char *path = write_token("\n", 0600), line[256];
    snprintf(line, sizeof line, "hive --queen --token-file %s", path);
    assert_int_equal(configure(line), -EINVAL);
    assert_non_null(strstr(error.message, path));
    assert_int_equal(unlink(path), 0);
    assert_int_equal(configure(line), -ENOENT);
    assert_non_null(strstr(error.message, path));
    setenv("HIVE_TOKEN", "two words", 1);
    assert_int_equal(configure("hive --queen"), -EINVAL);
    assert_non_null(strstr(error.message, "$HIVE_TOKEN"));
    free(path);
}

TEST(a_token_file_that_others_can_read_is_warned_of)
{
    char *path = write_token("5ecre7", 0644), line[256];
    snprintf(line, sizeof line, "hive --queen --token-file %s", path);
    configure_well(line);
    assert_non_null(strstr(warnings.data, path));
    assert_null(strstr(warnings.data, "5ecre7"));
    free(path);
}

/* Another user had found this one after 27,000 requests, which took a second. */
TEST(a_token_that_others_can_guess_is_warned_of)
{
    setenv("HIVE_TOKEN", "sunshine", 1);
    configure_well("hive --queen");
    assert_non_null(strstr(warnings.data, "the token is short"));
    setenv("HIVE_TOKEN", "9f0c4b6a1d2e7f38", 1);
    configure_well("hive --queen");
    assert_int_equal(warnings.size, 0);
}

TEST(an_even_group_is_warned_of)
{
    configure_well("hive --queen --queen-list 127.0.0.1:8081");
    assert_non_null(strstr(warnings.data, "even number of queens"));
    configure_well("hive --queen --queen-list 127.0.0.1:8081 --log-level error");
    assert_int_equal(warnings.size, 0);
    configure_well("hive --queen-host 127.0.0.1:8081 --log-level info");
    assert_int_equal(warnings.size, 0);
}

TEST(a_queen_with_a_new_address_finds_its_directory)
{
    char *folder = hive_format("%s/hive/nodes/192.0.2.1_8080", directory);
    char *identity = hive_format("%s/identity", folder);
    assert_int_equal(hive_file_make_directories(folder, 0700, NULL), 0);
    assert_int_equal(hive_file_write(identity, "", 0, 0600, NULL), 0);
    configure_well("hive --queen --listen 192.0.2.2:8080");
    assert_string_equal(config.data_directory, folder);
    configure_well("hive --queen --listen 192.0.2.2:8080 --join 192.0.2.3:8080");
    assert_string_equal(config.data_directory, folder);
    static const char *const others[] = {
        "hive --queen --listen 192.0.2.2:8081",
        "hive --queen",
        "hive --queen --listen 192.0.2.2:8080 --restore backup",
        "hive --queen-host 192.0.2.3:8080 --listen 192.0.2.2:8080",
    };
    for (size_t i = 0; i < sizeof others / sizeof *others; i++) {
        configure_well(others[i]);
        assert_string_not_equal(config.data_directory, folder);
    }
    char *path = hive_format("%s/lock", folder);
    int lock = hive_file_lock(path, NULL);
    configure_well("hive --queen --listen 192.0.2.2:8080");
    assert_string_not_equal(config.data_directory, folder);
    close(lock);
    free(path);
    free(identity);
    free(folder);
}

TEST(a_place_for_the_log_is_demanded)
{
    char *home = hive_strdup(getenv("HOME"));
    unsetenv("XDG_STATE_HOME");
    unsetenv("HOME");
    assert_int_equal(configure("hive --queen"), -ENOENT);
    assert_non_null(strstr(error.message, "--data-dir"));
    configure_well("hive --queen --data-dir /tmp/somewhere");
    assert_string_equal(config.data_directory, "/tmp/somewhere");
    setenv("HOME", directory, 1);
    configure_well("hive --queen");
    assert_memory_equal(config.data_directory, directory, strlen(directory));
    assert_string_equal(config.data_directory + strlen(directory), "/.local/state/hive/nodes/127.0.0.1_8080");
    if (home)
        setenv("HOME", home, 1);
    free(home);
}
