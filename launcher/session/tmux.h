/* `launcher --tmux`: shows a cluster that runs in the background in windows of tmux. */
#ifndef TMUX_H
#define TMUX_H

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

#include "hive/cluster_file.h"
#include "hive/error.h"
#include "hive/limits.h"

/* Makes the windows of a ready cluster: in a new session, or in the current one if this program runs in tmux.
 * Shows them on this terminal until they are closed or detached. Returns an exit status. */
int tmux_run(const char *cluster);

#define HIVETOP_EXIT_LEFT 10 /* exit status of hivetop --ends-cluster: the cluster continues */

/* This program runs in the pane that tmux_run has made for hivetop. */
bool tmux_is_top_pane(void);

/* Runs hivetop there. Quitting it ends the cluster, or leaves its windows. Returns an exit status. */
int tmux_run_top_pane(const struct hive_cluster_file *cluster_file);

/* 0, or a negative errno and a message if tmux cannot be run. */
int tmux_check(struct hive_error *error);

/* Closes all windows of the cluster, if there are any. */
void tmux_close(const struct hive_cluster_file *cluster_file);

/* ---- one pane beside a program ---- */

/* Room for tmux's name of a pane. */
#define TMUX_NAME_BYTES 16

/* This program runs in tmux. */
bool tmux_is_inside(void);

/* Runs this program with the same arguments in a session of its own, and shows that on this terminal until it
 * ends. `argv` begins with the verb. Returns an exit status. */
int tmux_run_again(int argc, char **argv);

/* Opens hivetop above the pane in which this program runs. It closes if Ctrl-C or another signal ends this
 * program. 0, or a negative errno and a message. */
int tmux_open_above(const struct hive_cluster_file *cluster_file, char pane[TMUX_NAME_BYTES],
                    struct hive_error *error);

/* Empty: nothing to close. */
void tmux_close_pane(const char *pane);

/* ---- panes for nodes that are added later ---- */

struct tmux_kept {
    char name[HIVE_NAME_BYTES];
    int starts;
    pid_t pid;
};

struct tmux_keep {
    /* This program runs in one of the cluster's windows, and adds the panes. */
    bool is_shown;
    /* The window for new nodes. */
    char window[16];
    /* Owned. The nodes that have, or had, a pane. */
    struct tmux_kept *nodes;
    size_t count;
};

void tmux_keep_begin(struct tmux_keep *keep, const struct hive_cluster_file *cluster_file);
void tmux_keep_end(struct tmux_keep *keep);

/* Adds panes for new nodes. (The pane of a removed node closes by itself.) */
void tmux_keep_update(struct tmux_keep *keep, const struct hive_cluster_file *cluster_file);

/* ---- the grid ---- */

/* The smallest useful pane. */
#define TMUX_PANE_COLUMNS 80
#define TMUX_PANE_ROWS    6

/* The last row may have fewer panes. */
struct tmux_layout {
    size_t columns, rows, panes;
};

/* A grid of at least one and at most `count` panes that fit into the space. */
struct tmux_layout tmux_layout_make(size_t count, size_t space_columns, size_t space_rows);

#endif
