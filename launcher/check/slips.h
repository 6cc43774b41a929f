/* Detects slips: mistakes in the use of the protocol or of the command line, which have nothing to do with
 * Raft. */
#ifndef CHECK_SLIPS_H
#define CHECK_SLIPS_H

#include "check/verdict.h"

#define OUTSIDE_FILES "the program keeps files outside the working directory"

/* Looks for a slip in the finished trial, and makes it the reason of the verdict if there is one. To detect
 * unflushed output, it may close the standard input of a replica that has sent nothing. */
void slips_find(struct verdict *verdict, struct trial *trial);

/* Starts a program that has served no request again in `directory`, with the other protocol or with other
 * ids. If that works, the missing option becomes the reason of the verdict. */
void slips_try_options(struct verdict *verdict, const struct trial_settings *settings, const char *directory);

/* Starts new replicas in `directory`, and returns true if they still have a value or a request id of an
 * earlier scenario. The program then keeps files outside its working directory. */
bool slips_remembers(const struct trial_settings *settings, const char *directory);

/* Adds to `error` the advice to quote the program's command, if the command line has an unknown option that
 * may be meant for the program. */
void slips_advise_quotes(int argc, char **argv, const struct hive_option *options, struct hive_error *error);

#endif
