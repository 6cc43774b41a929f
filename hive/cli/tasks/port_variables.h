/* Decides whether $PORT_NAME in the value of a variable means a port or is literal text. Thread: main. */
#ifndef CLI_PORT_VARIABLES_H
#define CLI_PORT_VARIABLES_H

#include "cli/tasks/draft.h"

#define PORT_VARIABLES_WITHOUT "env_without_ports"

/* Adds the ports that the draft's variables refer to, and lists in "env_without_ports" the variables whose
 * $PORT_ is literal text. A variable that `old`, a program or NULL, has too keeps its meaning.
 *
 * Call this when all other ports are known. If there are any, it prints a warning instead of adding a port,
 * since another port would change which one is checked. */
void port_variables_settle(struct draft *draft, const cJSON *old);

/* Where the ports of a program have come from. */
struct port_origins {
    cJSON *references;    /* the `references` of the program's draft */
    bool has_other_ports; /* it has ports that its variables did not request */
    bool has_list;        /* the user has written "env_without_ports" */
};

bool port_variable_mentions_port(const cJSON *variable);
/* Returns true if `text` has $PORT_NAME for the port whose name is the JSON string `port`. */
bool port_variable_refers_to(const char *text, const cJSON *port);
/* Returns the name of the program's first port that `text` refers to and `except` does not, or NULL. */
const char *port_variable_find_port(const cJSON *program, const char *text, const char *except);
/* Returns true if the drone replaces ports in the variable, as "env_without_ports" does not exempt it. */
bool port_variable_takes_ports(const cJSON *program, const cJSON *variable);
/* Returns true if the program, which may be NULL, has this variable with the same value. */
bool port_variable_is_in(const cJSON *program, const cJSON *variable);

#endif
