/* Times without a unit in the options that 0.3.0 had. It took them for milliseconds, and since 1.0.0 they are
 * seconds. To keep the command lines of both releases working, they are converted together at the end: as
 * milliseconds if 1.0.0 refused the line and that makes it valid, and as seconds otherwise. */
#ifndef OPTIONS_TIMERS_H
#define OPTIONS_TIMERS_H

#include "hive/options.h"

#define OPTIONS_TIMERS 10

/* Starts with {.command = …, .target = …}. */
struct options_timers {
    const struct hive_command *command;
    void *target;
    const char *bare[OPTIONS_TIMERS]; /* the value, if it has no unit */
};

/* Call it for every value of an option. True: options_timers_set will set it. `text` is not copied. */
bool options_timers_defer(struct options_timers *timers, const struct hive_option *option, const char *text);

/* Returns 0, or -EINVAL with a message. Milliseconds are reported on standard error. */
int options_timers_set(const struct options_timers *timers, struct hive_error *error);

#endif
