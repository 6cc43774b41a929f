/* Embeds a queen with the options of its command line, until SIGTERM, and prints which keys change:
 * test_embedded.py. */
#include <hive/queen.h>
#include <locale.h>
#include <signal.h>
#include <stdio.h>

static void on_signal(uv_signal_t *handle, int number)
{
    (void)number;
    uv_stop(handle->loop);
}

static void on_changed(const char *key, const char *value, size_t bytes, void *context)
{
    (void)value;
    (void)bytes;
    (void)context;
    printf("changed: %s\n", key);
    fflush(stdout);
}

static void on_failed(const char *message, void *context)
{
    (void)context;
    printf("failed: %s\n", message);
    fflush(stdout);
}

int main(int argc, char **argv)
{
    struct hive_queen *queen;
    struct hive_error error;
    uv_signal_t end;
    uv_loop_t *loop = uv_default_loop();
    (void)argc;
    setlocale(LC_ALL, "");
    signal(SIGXFSZ, SIG_IGN);
    if (hive_queen_start(loop, (const char *const *)argv + 1, &queen, &error) ||
        hive_queen_watch(queen, "", on_changed, NULL, &error)) {
        fprintf(stderr, "%s\n", error.message);
        return 1;
    }
    hive_queen_on_failure(queen, on_failed, NULL);
    uv_signal_init(loop, &end);
    uv_signal_start(&end, on_signal, SIGTERM);
    uv_run(loop, UV_RUN_DEFAULT);
    hive_queen_stop(queen);
    printf("a half in its own locale: %.1f\n", 0.5);
    return 0;
}
