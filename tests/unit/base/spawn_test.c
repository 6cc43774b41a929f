/* Starting programs: their streams, what they inherit, and how they fail. */
#include "base/spawn.h"

#include <errno.h>
#include <signal.h>
#include <unistd.h>

#include "base/child.h"
#include "lib/unit.h"

#define SHELL(script) ((char *[]){(char[]){"/bin/sh"}, (char[]){"-c"}, (char[]){script}, NULL})

TEST(output_that_exceeds_a_pipe_is_captured_with_the_status)
{
    struct hive_buffer output = {0};
    const struct spawn spawn = {.argv = SHELL("pwd >&2; cat; head -c 200000 /dev/zero; exit 3"),
                                .directory = "/",
                                .streams = {SPAWN_NULL, SPAWN_CAPTURE, SPAWN_CAPTURE}};
    assert_int_equal(spawn_shell_status(spawn_run(&spawn, &output, NULL)), 3);
    assert_string_equal(output.data, "/\n");
    assert_int_equal(output.size, 200002);
    hive_buffer_finish(&output);
}

TEST(the_path_is_searched_only_on_request)
{
    struct hive_error error;
    struct spawn spawn = {.argv = (char *[]){(char[]){"true"}, NULL}};
    assert_int_equal(spawn_run(&spawn, NULL, &error), -ENOENT);
    assert_string_equal(error.message, "cannot run true: No such file or directory");
    spawn.searches_path = true;
    assert_int_equal(spawn_run(&spawn, NULL, &error), 0);
}

static int status_of_command(const struct spawn *spawn)
{
    struct hive_process process;
    assert_int_equal(spawn_start_command(spawn, "", &process, NULL), 0);
    return spawn_shell_status(spawn_wait(process.pid));
}

TEST(only_a_command_of_the_user_inherits_files_and_ignored_signals)
{
    const struct spawn file = {.argv = SHELL("test -e /proc/self/fd/77")};
    const struct spawn hangup = {.argv = SHELL("kill -HUP $$")};
    dup2(STDERR_FILENO, 77);
    signal(SIGHUP, SIG_IGN);
    assert_int_equal(status_of_command(&file), 0);
    assert_int_equal(status_of_command(&hangup), 0);
    assert_int_equal(spawn_shell_status(spawn_run(&file, NULL, NULL)), 1);
    assert_int_equal(spawn_shell_status(spawn_run(&hangup, NULL, NULL)), 128 + SIGHUP);
    signal(SIGHUP, SIG_DFL);
    close(77);
}

TEST(a_program_is_killed_after_its_time)
{
    struct hive_process process;
    assert_int_equal(spawn_start(&(struct spawn){.argv = SHELL("exec sleep 100")}, &process, NULL), 0);
    assert_int_equal(spawn_shell_status(spawn_wait_at_most(process.pid, 1, -1)), 128 + SIGKILL);
}

TEST(the_orphans_of_a_command_are_ended_even_if_they_ignore_sigterm)
{
    struct child child;
    child_start(&child, &(struct spawn){.argv = SHELL("trap '' TERM; sleep 100 &")}, "");
    while (!child_has_ended(&child))
        usleep(1000);
    assert_true(child_is_left(&child, false));
    child_end(&child, 1);
    assert_false(child_is_left(&child, false));
}
