/* Changes the files in which supervisors look for their drone: see hive/supervisor/supervisor.h. */
#include "process/orphans.h"

#include <dirent.h>
#include <unistd.h>

#include "hive/file.h"
#include "hive/memory.h"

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
