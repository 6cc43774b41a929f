/* A wait that ends early if a key changes. It only saves time: no queen may be able to serve the watch, so
 * the caller also reads the key at intervals. Thread: main. */
#ifndef CLI_KEY_WATCH_H
#define CLI_KEY_WATCH_H

#include <signal.h>

#include "hive/api.h"

struct key_watch;

/* `target` must outlive it. `signals` are blocked ones that end a wait, too; they stay pending. */
struct key_watch *key_watch_create(const struct hive_target *target, const sigset_t *signals);
void key_watch_destroy(struct key_watch *watch);

/* Watches `key` for changes after this index, unless it is watched already. "": no key. */
void key_watch_choose(struct key_watch *watch, const char *key, uint64_t after);

/* Waits for up to `wait_ms`. True if the key may have changed since the last call. */
bool key_watch_wait(struct key_watch *watch, int64_t wait_ms);

#endif
