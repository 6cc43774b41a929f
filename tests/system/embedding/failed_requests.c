/* Embeds a queen that belongs to no cluster, and writes two keys three times each. Repeats each write that
 * fails, and prints the values of the first six that do: test_embedded.py. */
#include <hive/queen.h>
#include <stdio.h>

#define WRITES 6

static struct hive_queen *queen;
static int failed;

static void on_written(const struct hive_queen_answer *answer, void *context);

/* The key is the first letter of the value. */
static void put(char *value)
{
    hive_queen_put(queen, (char[]){value[0], '\0'}, value, 2, HIVE_ANY_INDEX, on_written, value);
}

static void on_written(const struct hive_queen_answer *answer, void *context)
{
    if (failed++ < WRITES)
        puts(answer->status == HIVE_EXIT_UNAVAILABLE ? (char *)context : answer->message);
    put(context);
}

int main(int argc, char **argv)
{
    static char values[WRITES][3] = {"a1", "b1", "a2", "b2", "a3", "b3"};
    struct hive_error error;
    const char *options[] = {"--port", argv[1], "--standby", "--log-level", "error", NULL};
    if (argc != 2 || hive_queen_start(uv_default_loop(), options, &queen, &error))
        return 1;
    for (int i = 0; i < WRITES; i++)
        put(values[i]);
    while (failed < WRITES)
        uv_run(uv_default_loop(), UV_RUN_ONCE);
    hive_queen_stop(queen);
    return 0;
}
