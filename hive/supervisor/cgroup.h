/* A control group (cgroup v2) for each task that runs a program: it limits memory and CPUs, and ends
 * everything in it at once. The groups are made below the drone's own group. But a group that limits its
 * subgroups cannot have processes itself: so if the drone's own group is called "hive", they are made beside
 * it.
 *
 * The functions for a task's group take its path, or NULL: then they do nothing. Thread-safe. */
#ifndef DRONE_CGROUP_H
#define DRONE_CGROUP_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "hive/error.h"

/* The path of the group in which those of tasks are made; the caller owns it. May move this process, and
 * process 1 of its container, to a subgroup. NULL and an error if this process may not make groups. */
char *cgroup_find_parent(struct hive_error *error);

/* What programs can use: the CPUs and memory of this machine, as far as `group` (NULL: that of this process)
 * and those above it allow. */
void cgroup_capacity(const char *group, int *cpus, int64_t *memory_mb);

/* Makes a group with these limits (0: none). Returns 0 or a negative errno. After an error, the group may
 * exist without limits. */
int cgroup_create(const char *group, int64_t cpus_milli, int64_t memory_mb, struct hive_error *error);

/* Moves this process, and those that it starts. */
void cgroup_enter(const char *group);

/* True if the process is in the group. It may have ended, but must not have been reaped. */
bool cgroup_has(const char *group, pid_t pid);

/* Kills all processes of the group. */
void cgroup_kill(const char *group);

/* True if a process of the group was killed because memory was short. */
bool cgroup_is_out_of_memory(const char *group);

/* Also removes the groups that a program has made in it. Its processes must have ended. */
void cgroup_remove(const char *group);

#endif
