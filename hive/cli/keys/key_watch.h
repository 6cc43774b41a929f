/* A wait that ends early if a key changes. It only saves time: no queen may be able to serve the watch, so
 * the caller also reads the key at intervals. Thread: main. */
#ifndef CLI_KEY_WATCH_H
#define CLI_KEY_WATCH_H

#include <signal.h>

#include "hive/api.h"

struct key_watch;

/* Creates a watch that has no key yet. `target` must outlive the watch. `signals` are blocked signals that
 * also end a wait; they stay pending. */
struct key_watch *key_watch_create(const struct hive_target *target, const sigset_t *signals);
void key_watch_destroy(struct key_watch *watch);

/* Starts to watch `key` for changes after log index `after`, in place of the previous key. Does nothing if
 * this key is watched already. An empty key ends the watching. */
void key_watch_choose(struct key_watch *watch, const char *key, uint64_t after);

/* Waits for up to `wait_ms`, or until a change or a signal arrives. Returns true if the key may have changed
 * since the last call. */
bool key_watch_wait(struct key_watch *watch, int64_t wait_ms);

#endif
