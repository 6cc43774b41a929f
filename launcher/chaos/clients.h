/* Clients that write and read during the faults, and record every answer. Each has a thread of its own. */
#ifndef CHAOS_CLIENTS_H
#define CHAOS_CLIENTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "hive/api.h"
#include "hive/history.h"
#include "systems/system.h"

struct chaos_clients;

/* `target` must outlive them. In runs of more than an hour they do less in the same time, because the whole
 * history must fit into memory. With `has_stale_reads`, readers take what any node has. */
struct chaos_clients *chaos_clients_start(const struct hive_system *sys, const struct hive_target *target,
                                          uint64_t seed, int64_t for_ms, bool has_stale_reads);

/* Writes that were acknowledged so far. */
size_t chaos_clients_acknowledged(struct chaos_clients *clients);

/* Returns true if a write that began at or after this time of the monotonic clock has been acknowledged. */
bool chaos_clients_have_written_since(struct chaos_clients *clients, int64_t monotonic_us);

/* Has one more client change a key at the addresses `others`, and then read it at `address`, where the leader
 * is being isolated. Returns at once. */
void chaos_clients_probe(struct chaos_clients *clients, const char *address,
                         const struct hive_strings *others);

/* Converts a time of the monotonic clock to the clock of the history. */
int64_t chaos_clients_time_us(const struct chaos_clients *clients, int64_t monotonic_us);

/* Waits for the requests under way; there are no new ones. The functions below may be called after this. */
void chaos_clients_stop(struct chaos_clients *clients);

/* Writes one more key and reads all keys, each until it is answered. False: not all were answered in time. */
bool chaos_clients_read_all(struct chaos_clients *clients, int64_t until_ms);

const struct hive_history *chaos_clients_history(const struct chaos_clients *clients);
unsigned chaos_clients_keys(const struct chaos_clients *clients);

/* Stops at the first key that cannot be deleted. */
void chaos_clients_delete_keys(struct chaos_clients *clients);

void chaos_clients_finish(struct chaos_clients *clients);

#endif
