/* Chooses the unit for times that are given without one, in the options that 0.3.0 had. That release took
 * them for milliseconds, and since 1.0.0 they are seconds. To keep the command lines of both releases
 * working, they are converted together at the end: as milliseconds if 1.0.0 refused the line and that makes
 * it valid, and as seconds otherwise. */
#ifndef OPTIONS_TIMERS_H
#define OPTIONS_TIMERS_H

#include "hive/options.h"

#define OPTIONS_TIMERS 10

/* The times that wait for their unit. Initialize it with {.command = …, .target = …}. */
struct options_timers {
    const struct hive_command *command;
    void *target;
    const char *bare[OPTIONS_TIMERS]; /* each option's value if it has no unit, or NULL */
};

/* Records `text` and returns true if it is a time without a unit for one of these options; options_timers_set
 * then sets the option. Call it for every value of an option. `text` is not copied. */
bool options_timers_defer(struct options_timers *timers, const struct hive_option *option, const char *text);

/* Sets the options whose values options_timers_defer has recorded, all in seconds or all in milliseconds. The
 * choice of milliseconds is reported on standard error. Returns 0, or -EINVAL with a message. */
int options_timers_set(const struct options_timers *timers, struct hive_error *error);

#endif
