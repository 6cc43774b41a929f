/* The clients of a run. They read, write, compare and set, delete, and submit tasks. They follow redirects,
 * and repeat requests without an answer with the same idempotency key. All results are recorded and checked
 * at the end. */
#ifndef SIM_CLIENTS_H
#define SIM_CLIENTS_H

#include <stdbool.h>

struct world;
struct clients;

/* They start at once. Their number is a setting of the run. All random numbers are from
 * world->client_random. */
struct clients *clients_create(struct world *world);
void clients_destroy(struct clients *clients);

/* Starts no new requests. Those that are running end within half a minute. */
void clients_stop(struct clients *clients);
/* Starts requests again after clients_stop. */
void clients_resume(struct clients *clients);
/* No request is running. */
bool clients_are_idle(const struct clients *clients);

/* Reads each key once more, and repeats this until there is an answer (clients_are_idle). Only after all
 * faults are over. */
void clients_read_all(struct clients *clients);

/* Checks that the history of each key is linearizable, that stale reads were as fresh as promised, and that
 * each task was submitted exactly once if the client got that answer, and at most once otherwise. Must be
 * called after clients_read_all, when the clients are idle and there is a leader. */
void clients_check(struct clients *clients);

#endif
