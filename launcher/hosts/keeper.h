/* The two ends of the connection that decides how long a cluster's files stay on a host. The feeder runs on
 * the launcher's machine, and sends heartbeats. The keeper runs on the host, and removes the files when the
 * cluster ends or the heartbeats stop. Each function is the whole of a process, and returns its exit
 * status. */
#ifndef HOSTS_KEEPER_H
#define HOSTS_KEEPER_H

#include <stdbool.h>
#include <stdint.h>

/* Runs the feeder on the launcher's machine. Writes the file `archive` to standard output, and then a byte
 * every `beat_ms`. When standard input is closed, it reports the end of the cluster. As a process of its own,
 * it continues while the launcher is suspended, and notices if the launcher is killed. */
int feeder_main(const char *archive, int beat_ms);

/* Runs the keeper on the host, in the cluster's directory. Creates `file`, which is in the directory `run`,
 * prints its name, and reads the feeder's bytes. At the end of the cluster, it removes the programs, the
 * secrets and, unless `keeps_data`, the data. If the connection is lost instead, or silent for `silence_ms`,
 * the data stays for another `grace_ms`.
 *
 * Once the nodes have to end, the keeper moves `file` out of `run`, into the cluster's directory. A new
 * connection takes the data over by removing the file from either place. */
int keeper_main(const char *file, bool keeps_data, int64_t silence_ms, int64_t grace_ms);

#endif
