/* Embeds a queen, and writes many keys without waiting in between; some of them twice, and reads those.
 * Prints how many keys were written, and how often the second value was read: test_embedded.py. */
#include <hive/queen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define KEYS  3000
#define TWICE 100

static int answered, written, right;

static void on_written(const struct hive_queen_answer *answer, void *context)
{
    (void)context;
    answered++;
    written += answer->status == HIVE_EXIT_OK;
}

static void on_read(const struct hive_queen_answer *answer, void *context)
{
    (void)context;
    answered++;
    right += answer->value && strcmp(answer->value, "second") == 0;
}

static void stop_loop(uv_timer_t *timer)
{
    uv_stop(timer->loop);
}

int main(int argc, char **argv)
{
    struct hive_queen *queen;
    struct hive_error error;
    const char *options[] = {"--port", argv[1], "--log-level", "error", "--data-dir", "data", NULL};
    if (argc != 2 || hive_queen_start(uv_default_loop(), options, &queen, &error))
        return 1;
    if (chdir("/")) /* as daemons do */
        return 1;
    for (int i = 0; i < KEYS; i++) {
        char key[16];
        snprintf(key, sizeof key, "key%d", i);
        hive_queen_put(queen, key, "first", 5, HIVE_ANY_INDEX, on_written, NULL);
        if (i >= TWICE)
            continue;
        hive_queen_put(queen, key, "second", 6, HIVE_ANY_INDEX, on_written, NULL);
        hive_queen_get(queen, key, on_read, NULL);
    }
    while (answered < KEYS + 2 * TWICE)
        uv_run(uv_default_loop(), UV_RUN_ONCE);
    uv_timer_t pause; /* a queen checks its files a second after a write */
    uv_timer_init(uv_default_loop(), &pause);
    uv_timer_start(&pause, stop_loop, 1500, 0);
    uv_run(uv_default_loop(), UV_RUN_DEFAULT);
    printf("%d %d\n", written, right);
    hive_queen_stop(queen);
    return 0;
}
