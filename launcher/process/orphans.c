/* Changes the files in which supervisors look for their drone: see hive/supervisor/supervisor.h. */
#include "process/orphans.h"

#include <dirent.h>
#include <poll.h>
#include <signal.h>
#include <unistd.h>

#include "base/file.h"
#include "hive/clock.h"
#include "hive/file.h"
#include "hive/memory.h"
#include "process/programs.h"

#define LOOK_MS  100
#define START_MS 1000 /* a supervisor that has just been started writes its status within this time */

static void remove_file(const char *data_directory, const char *name)
{
    char *file = hive_format("%s/%s", data_directory, name);
    unlink(file);
    free(file);
}

int orphans_stop_main(const char *data_directory, bool must_kill)
{
    signal(SIGTERM, SIG_IGN); /* at a shutdown, the launcher must go on waiting */
    bool is_waiting = !file_exists_in(data_directory, "tasks/kept");
    if (must_kill) { /* supervisors then end a stop at once */
        remove_file(data_directory, "tasks/spared");
        remove_file(data_directory, "tasks/drone");
    }
    int64_t began_ms = hive_clock_monotonic_ms(), killed_ms = began_ms;
    while (is_waiting) {
        struct programs_count count = programs_visit_and_print(data_directory, PROGRAMS_STOP);
        int64_t now_ms = hive_clock_monotonic_ms();
        if (count.in_grace && !must_kill)
            killed_ms = now_ms;
        if (count.supervised)
            is_waiting = now_ms < killed_ms + ORPHANS_KILL_MS;
        else
            is_waiting = count.unfinished && now_ms < began_ms + START_MS;
        if (is_waiting)
            poll(NULL, 0, LOOK_MS);
    }
    programs_visit_and_print(data_directory, PROGRAMS_GIVE_UP);
    return EXIT_SUCCESS;
}

void orphans_dismiss(const char *directory)
{
    char *data = hive_format("%s/data", directory);
    DIR *nodes = opendir(data);
    free(data);
    if (!nodes)
        return;
    for (const struct dirent *node; (node = readdir(nodes));) {
        char *file = hive_format("%s/tasks/drone", node->d_name);
        if (*node->d_name != '.')
            unlinkat(dirfd(nodes), file, 0);
        free(file);
    }
    closedir(nodes);
}

void orphans_spare(const char *data_directory)
{
    char *file = hive_format("%s/tasks/spared", data_directory);
    hive_file_write(file, "", 0, 0600, NULL);
    free(file);
}
