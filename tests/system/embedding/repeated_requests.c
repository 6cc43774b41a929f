/* Embeds a queen that has no leader, repeats each request that fails, and stops: test_embedded.py. */
#include <hive/queen.h>
#include <stdio.h>

static struct hive_queen *queen;

static void write_key(void);

static void on_written(const struct hive_queen_answer *answer, void *context)
{
    (void)context;
    printf("%s\n", answer->message);
    if (answer->status != HIVE_EXIT_OK)
        write_key();
}

static void write_key(void)
{
    hive_queen_put(queen, "key", "value", 5, HIVE_ANY_INDEX, on_written, NULL);
}

int main(int argc, char **argv)
{
    struct hive_error error;
    const char *options[] = {"--port", argv[1], "--queen-list", argv[2], "--log-level", "error", NULL};
    if (argc != 3 || hive_queen_start(uv_default_loop(), options, &queen, &error))
        return 1;
    write_key();
    write_key();
    hive_queen_stop(queen);
    return 0;
}
