/* A command finds the file among the launcher's descriptors by its name. */
#include "process/warnings.h"

#include <dirent.h>
#include <fcntl.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#define FILE_NAME "launcher-warnings"

int warnings_create(void)
{
    return memfd_create(FILE_NAME, MFD_CLOEXEC);
}

void warnings_publish(int file, struct report *report, const char *node, char *text)
{
    for (const char *line; (line = strsep(&text, "\n"));) {
        if (strncmp(line, WARNING_START, strlen(WARNING_START)) != 0)
            continue;
        report_event(report, REPORT_BAD, node, "warning: %s", line + strlen(WARNING_START));
        dprintf(file, "%s\n", line);
    }
}

int warnings_open(struct hive_process launcher)
{
    char path[32];
    int file = -1;
    snprintf(path, sizeof path, "/proc/%d/fd", (int)launcher.pid);
    DIR *descriptors = opendir(path);
    if (!descriptors)
        return -1;
    for (const struct dirent *entry; file < 0 && (entry = readdir(descriptors));) {
        char target[64] = "";
        if (readlinkat(dirfd(descriptors), entry->d_name, target, sizeof target - 1) > 0 &&
            strcmp(target, "/memfd:" FILE_NAME " (deleted)") == 0)
            file = openat(dirfd(descriptors), entry->d_name, O_RDONLY | O_CLOEXEC);
    }
    closedir(descriptors);
    lseek(file, 0, SEEK_END);
    return file;
}

void warnings_print(int file)
{
    char text[4096];
    if (file < 0)
        return;
    fflush(stdout);
    for (ssize_t bytes; (bytes = read(file, text, sizeof text)) > 0;)
        fwrite(text, 1, (size_t)bytes, stderr);
    close(file);
}
