/* System calls that older kernels, gVisor and the filters of containers lack. Each function tries the call,
 * and has the same effect without it. Thread-safe. */
#ifndef BASE_KERNEL_H
#define BASE_KERNEL_H

#include "hive/process.h"

/* Returns a descriptor (close-on-exec) that becomes readable when the process has ended, or a negative errno.
 * The caller checks afterwards that the pid was not reused. */
int kernel_watch_process(pid_t pid);

/* Sends the signal to the process if `check` returns a positive number for it. Returns 0 or a negative errno,
 * which may be that of `check`. With pidfds, the pid cannot be reused between the check and the signal. */
int kernel_signal_process(struct hive_process process, int number, int (*check)(struct hive_process));

enum kernel_closing { KERNEL_CLOSE_NOW, KERNEL_CLOSE_ON_EXEC };

/* Closes the descriptors from `first` to `last`, both included, either now or at the next exec. It is safe
 * between fork and exec. */
void kernel_close_descriptors(int first, int last, enum kernel_closing when);

#endif
