/* `launcher client`: writes a value again and again, and prints what became of each write. */
#ifndef CLIENT_H
#define CLIENT_H

#include "hive/options.h"

extern const struct hive_option client_options[];
int client_run(const struct hive_command *command, int argc, char **argv);

#endif
