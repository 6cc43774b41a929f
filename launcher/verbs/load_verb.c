/* The rate is set through the control socket, and the figures are read from their file. */
#include "verbs/load_verb.h"

#include <errno.h>
#include <inttypes.h>

#include "base/parse.h"
#include "client/control.h"
#include "verbs/verbs.h"

struct load_figures load_of(const struct hive_cluster_file *cluster_file)
{
    if (!hive_cluster_file_is_running(cluster_file))
        return (struct load_figures){0};
    char *path = hive_cluster_file_path(cluster_file, LOAD_FILE);
    struct load_figures figures = load_read(path);
    free(path);
    return figures;
}

void print_load(const struct hive_cluster_file *cluster_file)
{
    struct load_figures figures = load_of(cluster_file);
    struct hive_buffer text = {0};
    load_describe(&figures, &text);
    if (figures.rate)
        printf("\nload: %s ('launcher load off' ends it)\n", text.data);
    hive_buffer_finish(&text);
}

static int parse_rate(const char *text, int64_t *rate, struct hive_error *error)
{
    static const int64_t rates[] = {0, LOAD_LIGHT, LOAD_HEAVY};
    int level = hive_parse_choice(text, (const char *const[]){"off", "light", "heavy", NULL});
    if (level >= 0)
        *rate = rates[level];
    else if (hive_parse_int(text, 0, LOAD_MAX, rate))
        return hive_error_set(
            error, -EINVAL, "the load must be off, light, heavy, or up to %d writes per second, not '%.40s'",
            LOAD_MAX, text);
    return 0;
}

int load_run(struct verb *verb)
{
    struct control_request request = {.verb = CONTROL_LOAD, .number = LOAD_LIGHT};
    struct hive_error error;
    if (verb->words.count && parse_rate(verb->words.items[0], &request.number, &error))
        return hive_options_usage_error(verb->command, &error);
    int status = (int)control_send(&verb->cluster_file, &request, NULL, &error);
    if (status != HIVE_EXIT_OK)
        hive_options_print_error(&error);
    else if (!verb->is_quiet && request.number)
        printf("the load is %" PRId64 " writes/s: see hivetop, or 'launcher status'\n", request.number);
    else if (!verb->is_quiet)
        puts("the load is off");
    return status;
}
