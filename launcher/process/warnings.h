/* Passes a launcher's warnings about programs to the commands that wait for it, such as 'launcher stop'.
 *
 * The launcher appends the warnings to a file in memory. A command opens that file through /proc before its
 * request, and reads it afterwards. So the warnings outlast the launcher and the cluster's directory, and
 * need no room on a disk. */
#ifndef PROCESS_WARNINGS_H
#define PROCESS_WARNINGS_H

#include "hive/cluster_file.h"
#include "hive/process.h"
#include "process/report.h"

/* The beginning of each line that is a warning. No line that a node logs or a task prints begins like it. */
#define WARNING_START "launcher: warning: "
/* The same for a warning about a program's last save, which matters only if the data is kept. */
#define SAVE_WARNING_START "launcher: warning about a save: "

/* Creates the file in the launcher. Returns its descriptor, or -1, which warnings_publish accepts. */
int warnings_create(void);

/* Reports each warning among the lines of `text` as an event of `node`, and appends it to `file` and to
 * the launcher's log. Warnings about saves are left out unless `is_data_kept`. Changes `text`, which may
 * be NULL. */
void warnings_publish(int file, const struct hive_cluster_file *cluster_file, struct report *report,
                      const char *node, char *text, bool is_data_kept);

/* Opens the file of `launcher` at its present end. Returns a descriptor, -EACCES if this process may not
 * read the launcher's descriptors, or another negative number if there is no such file, as with an older
 * release. */
int warnings_open(struct hive_process launcher);

/* Prints the warnings since warnings_open to standard error, and closes `file`, which may be negative. */
void warnings_print(int file);

/* Prints a warning if `opened`, the result of warnings_open, shows that warnings may have been missed. */
void warnings_report_unread(int opened, const struct hive_cluster_file *cluster_file);

#endif
