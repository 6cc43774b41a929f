/* Mistakes in the use of the protocol or of the command line, which have nothing to do with Raft. */
#ifndef CHECK_SLIPS_H
#define CHECK_SLIPS_H

#include "check/verdict.h"

#define OUTSIDE_FILES "the program keeps files outside the working directory"

/* Blames a slip that the trial shows. It may end the input of a replica that has sent nothing. */
void slips_find(struct verdict *verdict, struct trial *trial);

/* For a program that has served no request: starts it in `directory` with another protocol or other ids, and
 * blames the option if that helps. */
void slips_try_options(struct verdict *verdict, const struct trial_settings *settings, const char *directory);

/* After a scenario: true if new replicas in `directory` have one of its values. */
bool slips_remembers(const struct trial_settings *settings, const char *directory);

/* Adds advice to the error about a command line if the options may be those of the program. */
void slips_advise_quotes(int argc, char **argv, const struct hive_option *options, struct hive_error *error);

#endif
