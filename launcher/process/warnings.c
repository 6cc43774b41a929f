/* A command finds the file among the launcher's descriptors by its name. */
#include "process/warnings.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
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

/* Appends a warning to the log of a launcher in the foreground, whose output may have no reader left. */
static void log_warning(const struct hive_cluster_file *cluster_file, const char *node, const char *warning)
{
    char *path = hive_cluster_file_path(cluster_file, REPORT_LOG);
    int file = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    struct report log = {.out = file < 0 ? NULL : fdopen(file, "a"), .is_log = true};
    free(path);
    if (!log.out)
        return;
    report_warning(&log, node, warning);
    fclose(log.out);
}

void warnings_publish(int file, const struct hive_cluster_file *cluster_file, struct report *report,
                      const char *node, char *text, bool is_data_kept)
{
    for (const char *line; (line = strsep(&text, "\n"));) {
        const char *warning = text_after(line, WARNING_START);
        if (!warning && is_data_kept)
            warning = text_after(line, SAVE_WARNING_START);
        if (!warning)
            continue;
        if (!report->is_log)
            log_warning(cluster_file, node, warning);
        report_warning(report, node, warning);
        dprintf(file, WARNING_START "%s\n", warning);
    }
}

int warnings_open(struct hive_process launcher)
{
    char path[32];
    int file = -ENOENT;
    snprintf(path, sizeof path, "/proc/%d/fd", (int)launcher.pid);
    DIR *descriptors = opendir(path);
    if (!descriptors)
        return -errno;
    for (const struct dirent *entry; file == -ENOENT && (entry = readdir(descriptors));) {
        char target[64] = "";
        if (readlinkat(dirfd(descriptors), entry->d_name, target, sizeof target - 1) < 0 && errno == EACCES)
            file = -EACCES; /* this process has another group than the launcher, as after newgrp */
        else if (strcmp(target, "/memfd:" FILE_NAME " (deleted)") == 0)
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

void warnings_report_unread(int opened, const struct hive_cluster_file *cluster_file)
{
    bool has_drones = false;
    for (size_t i = 0; i < cluster_file->node_count; i++)
        has_drones |= cluster_file->nodes[i].role == HIVE_ROLE_DRONE;
    if (opened != -EACCES || !has_drones)
        return;
    fflush(stdout);
    fprintf(stderr, WARNING_START "cannot read the launcher's warnings about programs: %s", strerror(EACCES));
    if (access(cluster_file->directory, F_OK) == 0)
        fprintf(stderr, "; see 'launcher logs launcher --cluster %s'", cluster_file->name);
    fputc('\n', stderr);
}
