/* Cluster state files, and how the programs find the cluster that the user means. */

#include <errno.h>
#include <sys/wait.h>
#include <unistd.h>

#include "hive/api.h"
#include "hive/certificate.h"
#include "hive/cluster_file.h"
#include "hive/file.h"
#include "hive/memory.h"
#include "hive/tls.h"
#include "lib/unit.h"

/* Each test has a state directory of its own. */
static char state_home[64];
static struct hive_error error;

BEFORE_EACH
{
    snprintf(state_home, sizeof state_home, "/tmp/hive-cluster-file-test-XXXXXX");
    assert_non_null(mkdtemp(state_home));
    setenv("XDG_STATE_HOME", state_home, 1);
    unsetenv("HIVE_CONNECT");
    unsetenv("HIVE_TOKEN");
}

AFTER_EACH
{
    assert_int_equal(hive_file_remove_tree(state_home, NULL), 0);
}

static void check_error(int result, int expected, const char *part)
{
    if (result != expected || !strstr(error.message, part))
        fail_msg("%d instead of %d with '%s': %s", result, expected, part, error.message);
}

static void write_file(const char *cluster, const char *file, const char *text)
{
    char *directory = hive_format("%s/hive/%s", state_home, cluster),
         *path = hive_format("%s/%s", directory, file);
    assert_int_equal(hive_file_make_directories(directory, 0700, NULL), 0);
    assert_int_equal(hive_file_write(path, text, strlen(text), 0600, NULL), 0);
    free(path);
    free(directory);
}

/* A cluster of a drone and two queens, the first of which is paused. `token` may be NULL. */
static void save_cluster(const char *name, struct hive_process launcher, const char *token)
{
    struct hive_cluster_file_node nodes[] = {
        {.name = "d1", .role = HIVE_ROLE_DRONE, .state = HIVE_NODE_RUNNING, .address = "127.0.0.1:5001"},
        {.name = "q1", .role = HIVE_ROLE_QUEEN, .state = HIVE_NODE_PAUSED, .address = "127.0.0.1:8080"},
        {.name = "q2", .role = HIVE_ROLE_QUEEN, .state = HIVE_NODE_RUNNING, .address = "127.0.0.1:8081"},
    };
    struct hive_cluster_file cluster_file = {.nodes = nodes, .node_count = 3, .launcher = launcher};
    snprintf(cluster_file.name, sizeof cluster_file.name, "%s", name);
    char *json = hive_cluster_file_json(&cluster_file);
    write_file(name, "cluster.json", json);
    free(json);
    if (token)
        write_file(name, "token", token);
}

static struct hive_process this_process(void)
{
    return hive_process_of(getpid());
}

/* A process that has ended, and whose pid is free again. */
static struct hive_process ended_process(void)
{
    pid_t pid = fork();
    if (pid == 0)
        pause();
    struct hive_process process = hive_process_of(pid);
    assert_int_equal(hive_process_signal(process, SIGKILL), 0);
    assert_int_equal(waitpid(pid, NULL, 0), pid);
    return process;
}

/* ---- cluster files ---- */

TEST(the_format_of_the_file_is_stable)
{
    static const char expected[] =
        "{\"version\":1,\"name\":\"alpha\",\"system\":\"hive\",\"keep\":true,\"created_at_ms\":1790000000000,"
        "\"founded\":true,"
        "\"can_fault\":true,\"slow\":0,\"launcher\":{\"pid\":4700,\"started_at\":42},\"supervisor\":null,"
        "\"nodes\":[{\"name\":"
        "\"q1\","
        "\"role\":"
        "\"queen\",\"state\":\"running\",\"address\":\"127.0.0.1:8080\",\"pid\":4711,\"started_at\":"
        "123456789012,"
        "\"exit_status\":0,\"starts\":2,\"changed_at_ms\":1790000000001,\"changed_monotonic_ms\":5,"
        "\"wiping\":false,\"peer_port\":0,\"data_directory\":\"/old/data/\\\"q1\\\"\",\"log_path\":\"/old/"
        "q1.log\",\"program\":\"/old/"
        "hive\",\"host\":null},"
        "{\"name\":\"d1\",\"role\":\"drone\",\"state\":\"dead\",\"address\":\"[::1]:5001\",\"pid\":0,"
        "\"started_at\":0,\"exit_status\":139,\"starts\":0,\"changed_at_ms\":0,\"changed_monotonic_ms\":0,"
        "\"wiping\":false,\"peer_port\":0,\"data_directory\":null,\"log_path\":null,\"program\":null,"
        "\"host\":null}]}";
    char data_directory[] = "/old/data/\"q1\"", log_path[] = "/old/q1.log", program[] = "/old/hive";
    struct hive_cluster_file_node nodes[] = {
        {.name = "q1",
         .role = HIVE_ROLE_QUEEN,
         .state = HIVE_NODE_RUNNING,
         .address = "127.0.0.1:8080",
         .process = {.pid = 4711, .started_at = 123456789012},
         .starts = 2,
         .changed_at_ms = 1790000000001,
         .changed_monotonic_ms = 5,
         .data_directory = data_directory,
         .log_path = log_path,
         .program = program},
        {.name = "d1",
         .role = HIVE_ROLE_DRONE,
         .state = HIVE_NODE_DEAD,
         .address = "[::1]:5001",
         .exit_status = 0x8b},
    };
    struct hive_cluster_file saved = {.name = "alpha",
                                      .directory = hive_format("%s/hive/alpha", state_home),
                                      .keep = true,
                                      .founded = true,
                                      .can_fault = true,
                                      .launcher = {.pid = 4700, .started_at = 42},
                                      .created_at_ms = 1790000000000,
                                      .nodes = nodes,
                                      .node_count = 2};
    struct hive_cluster_file loaded;
    assert_int_equal(hive_file_make_directories(saved.directory, 0700, NULL), 0);
    assert_int_equal(hive_cluster_file_save(&saved, NULL), 0);
    assert_int_equal(hive_cluster_file_load("alpha", &loaded, NULL), 0);
    assert_string_equal(loaded.directory, saved.directory);
    /* Only the paths follow from the place of the file. */
    char *data = hive_cluster_file_path(&saved, "data/q1"),
         *log = hive_cluster_file_path(&saved, "logs/d1.log");
    assert_string_equal(loaded.nodes[0].data_directory, data);
    assert_string_equal(loaded.nodes[1].log_path, log);
    free(data);
    free(log);
    for (size_t i = 0; i < loaded.node_count; i++) {
        free(loaded.nodes[i].data_directory);
        free(loaded.nodes[i].log_path);
        loaded.nodes[i].data_directory = i ? NULL : hive_strdup(data_directory);
        loaded.nodes[i].log_path = i ? NULL : hive_strdup(log_path);
    }
    char *json = hive_cluster_file_json(&saved), *again = hive_cluster_file_json(&loaded),
         *node = hive_cluster_file_node_json(&loaded.nodes[0]);
    assert_string_equal(json, expected);
    assert_string_equal(again, expected);
    assert_non_null(strstr(expected, node));
    assert_ptr_equal(hive_cluster_file_node(&loaded, "d1"), &loaded.nodes[1]);
    assert_null(hive_cluster_file_node(&loaded, "d2"));
    free(json);
    free(again);
    free(node);
    hive_cluster_file_finish(&loaded);
    free(saved.directory);
}

TEST(errors_name_the_damaged_file_and_field)
{
#define HEAD "{\"version\":1,\"name\":\"x\",\"launcher\":{\"pid\":1,\"started_at\":1},"
#define LONG "0123456789012345678901234567890123456789012345678901234567890123456789"
    static const struct {
        const char *text, *part;
    } cases[] = {
        {"", ""},
        {"{\"version\":1,", ""},
        {"[]", ""},
        {"{\"version\":0}", "version"},
        {"{\"version\":1,\"name\":\"x\",\"nodes\":[]}", "launcher"},
        {"{\"version\":1,\"name\":\"" LONG "\",\"launcher\":{\"pid\":1,\"started_at\":1},\"nodes\":[]}",
         "\"name\""},
        {HEAD "\"nodes\":{}}", "nodes"},
        {HEAD "\"nodes\":[7]}", "entry 1 of \"nodes\""},
        {HEAD "\"nodes\":[{\"name\":\"q1\",\"role\":\"king\"}]}", "king"},
        {HEAD
         "\"nodes\":[{\"name\":\"q1\",\"role\":\"queen\",\"state\":\"dead\",\"address\":\"a:1\",\"pid\":-1,"
         "\"started_at\":0}]}",
         "pid"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct hive_cluster_file cluster_file;
        write_file("x", "cluster.json", cases[i].text);
        check_error(hive_cluster_file_load("x", &cluster_file, &error), -EINVAL, cases[i].part);
        assert_non_null(strstr(error.message, "x/cluster.json"));
        assert_null(cluster_file.nodes);
    }
}

/* Who takes it for damaged and deletes it loses the data. */
TEST(a_file_of_a_newer_version_is_not_called_damaged)
{
    struct hive_cluster_file cluster_file;
    write_file("x", "cluster.json", "{\"version\":2,\"name\":[]}");
    check_error(hive_cluster_file_load("x", &cluster_file, &error), -ENOTSUP, "newer version");
    assert_non_null(strstr(error.message, "x/cluster.json"));
    assert_null(strstr(error.message, "damaged"));
}

TEST(only_directories_with_a_cluster_file_are_clusters)
{
    struct hive_cluster_file cluster_file;
    char **names;
    size_t count;
    assert_int_equal(hive_cluster_file_names(&names, &count, NULL), 0);
    assert_int_equal(count, 0);
    check_error(hive_cluster_file_load("beta", &cluster_file, &error), -ENOENT, "launcher");

    save_cluster("zeta", (struct hive_process){0}, NULL);
    save_cluster("alpha", (struct hive_process){0}, NULL);
    write_file("nodes", "other", "{}");
    write_file(".hidden", "cluster.json", "{}");
    write_file("../escaped", "cluster.json", "{}");
    assert_int_equal(hive_cluster_file_names(&names, &count, NULL), 0);
    assert_int_equal(count, 2);
    assert_string_equal(names[0], "alpha");
    assert_string_equal(names[1], "zeta");
    free(names[0]);
    free(names[1]);
    free(names);
    check_error(hive_cluster_file_load("beta", &cluster_file, &error), -ENOENT,
                "'beta'; there are: alpha, zeta");
    assert_int_equal(hive_cluster_file_load("../escaped", &cluster_file, NULL), -ENOENT);
}

TEST(the_only_running_cluster_is_found)
{
    struct hive_cluster_file cluster_file;
    struct hive_process reused = this_process();
    reused.started_at++; /* another process had this pid */
    check_error(hive_cluster_file_find_running(NULL, &cluster_file, &error), -ENOENT, "launcher --top");
    save_cluster("killed", ended_process(), NULL);
    save_cluster("reused", reused, NULL);
    write_file("damaged", "cluster.json", "{");
    check_error(hive_cluster_file_find_running(NULL, &cluster_file, &error), -ENOENT, "damaged/cluster.json");

    save_cluster("b", this_process(), NULL);
    assert_int_equal(hive_cluster_file_find_running(NULL, &cluster_file, &error), 0);
    assert_string_equal(cluster_file.name, "b");
    assert_true(hive_cluster_file_is_running(&cluster_file));
    hive_cluster_file_finish(&cluster_file);
    assert_int_equal(hive_cluster_file_load("killed", &cluster_file, NULL), 0);
    assert_false(hive_cluster_file_is_running(&cluster_file));
    hive_cluster_file_finish(&cluster_file);

    save_cluster("a", this_process(), NULL);
    check_error(hive_cluster_file_find_running(NULL, &cluster_file, &error), -EEXIST, "HIVE_CLUSTER: a, b");
}

TEST(a_token_is_one_printable_word)
{
    char token[HIVE_TOKEN_BYTES], longest[HIVE_TOKEN_BYTES + 1];
    struct hive_cluster_file cluster_file = {.directory = hive_format("%s/hive/x", state_home)};
    memset(longest, 'a', HIVE_TOKEN_BYTES);
    longest[HIVE_TOKEN_BYTES] = '\0';
    const struct {
        const char *text, *token; /* NULL: invalid */
    } cases[] = {{"5ecre7\n", "5ecre7"}, {longest + 1, longest + 1}, {longest, NULL},      {"", NULL},
                 {"\n", NULL},           {"two words", NULL},        {"caf\xc3\xa9", NULL}};
    assert_int_equal(hive_cluster_file_token(&cluster_file, token, &error), -ENOENT);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        write_file("x", "token", cases[i].text);
        int result = hive_cluster_file_token(&cluster_file, token, &error);
        if (cases[i].token)
            assert_string_equal(token, cases[i].token);
        else
            check_error(result, -EINVAL, "x/token");
    }
    free(cluster_file.directory);
}

/* ---- the target of a command ---- */

/* The options come first, then the environment, then the running cluster. */
TEST(the_target_is_found_in_this_order)
{
    static const struct {
        const char *connect, *cluster, *environment;
        const char *addresses[3], *token;
    } cases[] = {
        {"[::1]:08091", NULL, "10.0.0.1:1", {"[::1]:8091"}, "environment"},
        {"127.0.0.1:8095", "beta", NULL, {"127.0.0.1:8095"}, "of-beta"},
        {NULL, NULL, "LocalHost:8090", {"127.0.0.1:8090"}, "environment"}, /* not ::1, which others can use */
        {NULL, "beta", "127.0.0.1:8090", {"127.0.0.1:8081", "127.0.0.1:8080"}, "of-beta"},
        {NULL, NULL, "127.0.0.1:8090, 127.0.0.1:8091", {"127.0.0.1:8090", "127.0.0.1:8091"}, "environment"},
        /* The running queen comes before the paused one. */
        {NULL, NULL, NULL, {"127.0.0.1:8081", "127.0.0.1:8080"}, "of-beta"},
    };
    save_cluster("alpha", (struct hive_process){0}, "of-alpha");
    save_cluster("beta", this_process(), "of-beta\n");
    setenv("HIVE_TOKEN", "environment", 1);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct hive_strings connect = {(const char *[]){cases[i].connect}, cases[i].connect != NULL};
        struct hive_target target;
        size_t count = 0;
        if (cases[i].environment)
            setenv("HIVE_CONNECT", cases[i].environment, 1);
        else
            unsetenv("HIVE_CONNECT");
        if (hive_target_find(&connect, cases[i].cluster, &target, &error))
            fail_msg("case %zu: %s", i, error.message);
        for (; cases[i].addresses[count]; count++)
            assert_string_equal(target.addresses[count], cases[i].addresses[count]);
        assert_int_equal(target.count, count);
        assert_string_equal(target.token, cases[i].token);
        hive_target_finish(&target);
    }
}

TEST(errors_explain_how_to_choose_a_target)
{
    static const struct {
        const char *connect, *cluster, *environment;
        int code;
        const char *part;
    } cases[] = {
        {"localhost", NULL, NULL, -EINVAL, "--connect"},
        {"127.0.0.1:0", NULL, NULL, -EINVAL, "--connect"},
        {"", NULL, NULL, -EINVAL, "--connect"},
        {"127.0.0.1:99999", NULL, NULL, -EINVAL, "--connect"},
        {NULL, NULL, ",", -EINVAL, "$HIVE_CONNECT"},
        {NULL, NULL, "nonsense", -EINVAL, "$HIVE_CONNECT"},
        {NULL, "beta", NULL, -ENOENT, "beta has ended with its launcher"},
        {NULL, "gamma", NULL, -ENOENT, "beta"},
        {NULL, NULL, NULL, -ENOENT, "--connect"},
    };
    struct hive_target target;
    save_cluster("beta", (struct hive_process){0}, NULL);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct hive_strings connect = {(const char *[]){"127.0.0.1:8080", cases[i].connect},
                                       cases[i].connect ? 2 : 0};
        if (cases[i].environment)
            setenv("HIVE_CONNECT", cases[i].environment, 1);
        else
            unsetenv("HIVE_CONNECT");
        check_error(hive_target_find(&connect, cases[i].cluster, &target, &error), cases[i].code,
                    cases[i].part);
        assert_null(target.addresses);
    }
    save_cluster("alpha", this_process(), NULL);
    assert_int_equal(hive_target_find(NULL, NULL, &target, NULL), 0);
    assert_string_equal(target.token, ""); /* it has none */
    hive_target_finish(&target);
    write_file("alpha", "token", "\n");
    check_error(hive_target_find(NULL, NULL, &target, &error), -EINVAL, "alpha/token");
}

/* Whatever the names of its queens mean here: on Debian, a machine finds its own name at 127.0.1.1. */
TEST(the_cluster_that_this_machine_has_joined_is_used_with_its_certificates)
{
    static const struct {
        const char *connect[2], *token;
    } cases[] = {
        {{NULL}, "joined"},
        {{"name.invalid:8080", "127.0.0.1:8080"}, "joined"},
        {{"127.0.0.1:8080", "10.0.0.2:8080"}, "joined"},
        {{"127.0.0.1:8080", "localhost:8081"}, ""}, /* another cluster, on loopback */
    };
    struct hive_target target;
    struct hive_buffer key = {0}, authority = {0};
    hive_key_create(&key);
    hive_authority_create(key.data, &authority);
    write_file(HIVE_JOINED, "ca.pem", authority.data);
    write_file(HIVE_JOINED, "token", "joined\n");
    write_file(HIVE_JOINED, "connect", "localhost:8080\n10.0.0.2:8080\n");
    unsetenv("HIVE_TLS_CA");
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct hive_strings connect = {(const char **)cases[i].connect, cases[i].connect[0] ? 2 : 0};
        assert_int_equal(hive_tls_trust(NULL, NULL), 0);
        assert_int_equal(hive_target_find(&connect, NULL, &target, &error), 0);
        assert_string_equal(target.token, cases[i].token);
        assert_int_equal(hive_tls_files() != NULL, *cases[i].token != '\0');
        hive_target_finish(&target);
    }
    hive_tls_trust(NULL, NULL);
    hive_buffer_finish(&key);
    hive_buffer_finish(&authority);
}
