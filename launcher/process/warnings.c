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

/* Returns the rest of `line` if the line begins with `start`, and otherwise NULL. */
static const char *text_after(const char *line, const char *start)
{
    return strncmp(line, start, strlen(start)) == 0 ? line + strlen(start) : NULL;
}

/* Reports a warning in the launcher's own output. If that output is redirected, the warning goes to standard
 * error instead, so that a script which discards the events still shows the warning. */
static void report_warning(struct report *report, const char *node, const char *warning)
{
    struct report errors;
    report_open(&errors, stderr);
    if (report->is_log)
        report_event(report, REPORT_WAIT, node, "%s", warning); /* the line's level is "warning" */
    else if (isatty(fileno(report->out)))
        report_event(report, REPORT_BAD, node, "warning: %s", warning);
    else
        report_event(&errors, REPORT_BAD, node, "warning: %s", warning);
}

void warnings_publish(int file, struct report *report, const char *node, char *text, bool is_data_kept)
{
    for (const char *line; (line = strsep(&text, "\n"));) {
        const char *warning = text_after(line, WARNING_START);
        if (!warning && is_data_kept)
            warning = text_after(line, SAVE_WARNING_START);
        if (!warning)
            continue;
        report_warning(report, node, warning);
        dprintf(file, WARNING_START "%s\n", warning);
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
