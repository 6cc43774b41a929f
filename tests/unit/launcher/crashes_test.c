/* Which crashes of a user's replica are one failure. */
#include "check/crashes.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "lib/unit.h"

static void expect_signature(const char *output, const char *expected)
{
    char *signature = crash_signature(output);
    assert_string_equal(signature, expected);
    free(signature);
}

static bool are_alike(const char *one, const char *other)
{
    char *first = crash_signature(one), *second = crash_signature(other);
    bool is_equal = strcmp(first, second) == 0;
    free(first);
    free(second);
    return is_equal;
}

TEST(a_crash_of_go_is_at_the_first_line_outside_its_library)
{
    expect_signature("raft.go:7: elected\n"
                     "fatal error: sync: unlock of unlocked mutex\n\n"
                     "goroutine 34 [running]:\n"
                     "sync.fatal({0x5d1a2b?, 0x0?})\n\t/usr/lib/go-1.19/src/runtime/panic.go:1031 +0x1e\n"
                     "sync.(*Mutex).Unlock(...)\n\t/usr/lib/go-1.19/src/sync/mutex.go:218\n"
                     "6.5840/raft1.(*Raft).last(...)\n\t/home/u/go/src/raft1/raft.go:88\n"
                     "6.5840/raft1.(*Raft).tick(0xc000118000)\n\t/home/u/go/src/raft1/raft.go:412 +0x2c5\n",
                     "raft.go:88");
}

TEST(a_crash_of_python_is_at_the_last_line_outside_its_library)
{
    expect_signature("Traceback (most recent call last):\n"
                     "  File \"/runs/data/r2/raft.py\", line 9, in caught\n"
                     "KeyError: 1\n"
                     "Traceback (most recent call last):\n"
                     "  File \"/runs/data/r2/raft.py\", line 300, in <module>\n    main()\n"
                     "  File \"/runs/data/r2/raft.py\", line 41, in load\n    json.loads(line)\n"
                     "  File \"/usr/lib/python3.11/json/__init__.py\", line 346, in loads\n"
                     "json.decoder.JSONDecodeError: Expecting value: line 1 column 1 (char 0)\n",
                     "raft.py:41");
}

TEST(crashes_of_other_languages_have_a_place)
{
    expect_signature("thread 'main' panicked at src/log.rs:12:5:\nindex out of bounds\n"
                     "note: run with `RUST_BACKTRACE=1` environment variable to display a backtrace\n",
                     "log.rs:12");
    expect_signature("Exception in thread \"main\" java.lang.IndexOutOfBoundsException: Index 7\n"
                     "\tat java.base/java.util.ArrayList.get(ArrayList.java:427)\n"
                     "\tat raft.Log.termAt(Log.java:31)\n\tat raft.Main.main(Main.java:8)\n",
                     "Log.java:31");
    expect_signature("TypeError: Cannot read properties of undefined (reading 'term')\n"
                     "    at termAt (/runs/data/r1/raft.js:20:17)\n"
                     "    at Socket.emit (node:events:517:28)\n\nNode.js v18.19.0\n",
                     "raft.js:20");
}

TEST(a_crash_in_a_helper_like_assert_is_also_at_its_caller)
{
    expect_signature("panic: the log is too short\n\ngoroutine 7 [running]:\n"
                     "log.Panicf({0x5d?, 0x0?})\n\t/usr/lib/go-1.19/src/log/log.go:395 +0x67\n"
                     "6.5840/raft1.assert(...)\n\t/home/u/raft1/util.go:9\n"
                     "6.5840/raft1.(*Raft).mustHave(0xc00, {0x1, 0x2})\n\t/home/u/raft1/raft.go:30 +0x1e\n"
                     "6.5840/raft1.(*Raft).checkpoint(0xc00)\n\t/home/u/raft1/raft.go:88 +0x2c5\n"
                     "6.5840/raft1.(*Raft).tick(0xc00)\n\t/home/u/raft1/raft.go:412 +0x2c5\n",
                     "util.go:9 raft.go:30 raft.go:88");
    expect_signature("Traceback (most recent call last):\n"
                     "  File \"/runs/raft.py\", line 300, in check_timers\n    self.load()\n"
                     "  File \"/runs/raft.py\", line 41, in load\n    require(lines)\n"
                     "  File \"/runs/raft.py\", line 5, in require\n    raise RuntimeError\n"
                     "RuntimeError\n",
                     "raft.py:41 raft.py:5");
    expect_signature("Exception in thread \"main\" java.lang.IllegalStateException\n"
                     "\tat raft.Util.check(Util.java:4)\n\tat raft.Log.termAt(Log.java:31)\n"
                     "\tat raft.Main.main(Main.java:8)\n",
                     "Util.java:4 Log.java:31");
    expect_signature("Error: no entry\n    at invariant (/runs/raft.js:3:9)\n"
                     "    at Raft.termAt (/runs/raft.js:20:17)\n    at /runs/raft.js:90:1\n",
                     "raft.js:3 raft.js:20");
}

TEST(without_a_trace_the_last_lines_are_compared_without_their_numbers)
{
    assert_true(are_alike("a\n10:41:07 no entry 12 at 0xc00a1f\n", "b\n10:42:55 no entry 7 at 0xc0b2\n"));
    assert_true(!are_alike("no entry 12\n", "no term 12\n"));
    assert_true(!are_alike("raft.c:12: Assertion `ok' failed.\n", "raft.c:40: Assertion `ok' failed.\n"));
    assert_true(are_alike("1\n", "2\n") && !crash_signature("") && !crash_excerpt(""));
}
