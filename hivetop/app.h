/* The dashboard: all its parts together, and the two ways to run it. One thread. */
#ifndef HIVETOP_APP_H
#define HIVETOP_APP_H

#include <stdbool.h>
#include <stdint.h>

#include "action_client.h"
#include "hive/error.h"
#include "hive/http_client.h"
#include "hive/options.h"
#include "model/model.h"
#include "recording/recorder.h"
#include "recording/recording.h"
#include "source/poller.h"
#include "ui/config.h"
#include "ui/messages.h"
#include "ui/playback.h"
#include "ui/program_output.h"
#include "ui/raft_log.h"
#include "ui/store.h"
#include "ui/task_poller.h"
#include "ui/ui.h"

struct app {
    struct hive_http_client *client;
    struct model model;
    struct source source;
    struct poller poller;
    struct action_client action_client;
    struct messages messages, tail;
    struct tasks tasks, newest, unfinished;
    struct output output;
    struct raft_log raft_log;
    struct store store;
    struct ui ui;
    struct playback playback;
    /* Owned; NULL: nothing is recorded. */
    struct recorder *recorder;
    int64_t flushed_ms;
    struct config config;
    /* Several clusters run, and the user has named none. */
    bool offers_clusters;
    /* With --readonly and --allow-changes. */
    bool is_readonly, allows_changes;
    /* Also if the terminal has UTF-8. */
    bool is_ascii;
};

/* The command line. */
struct app_options {
    struct hive_strings connect;
    /* NULL: the one that runs. */
    const char *cluster;
    /* NULL: the default. */
    const char *interval;
    /* Frames; 0: no limit, or one on standard output. */
    int64_t count;
    /* To wait for a leader, on standard output. */
    int64_t timeout_ms;
    /* To find out the system before the first frame. */
    int64_t recognition_ms;
    bool is_once, is_json, requires_well;
    bool is_readonly, allows_changes;
    struct access_options access;
    bool has_no_mouse, is_ascii;
    /* Files; NULL: none. */
    const char *record, *replay;
    /* Instead of playing the recording; NULL: none. */
    const char *export;
    /* Of an exported frame, as text; NULL: the default. */
    const char *size;
    int columns, rows;
    /* As text; NULL: 1. */
    const char *speed;
    double speed_factor;
    /* Where a replay starts; -1: not given. */
    int64_t at_ms;
    bool is_frozen;
    /* NULL: the default file. */
    const char *config;
    bool has_no_config;
    /* Ask whether to stop the cluster, too: the exit status is 0 for yes, and APP_EXIT_LEFT for no. */
    bool ends_cluster;
};

/* The cluster keeps running without the dashboard. */
#define APP_EXIT_LEFT 10

/* Finds the cluster, or opens the recording. 0, or a negative errno and a message. */
int app_open(struct app *app, const struct app_options *options, int64_t interval_ms,
             struct hive_error *error);

/* Says so if a launcher's cluster was opened in place of the one that this machine has joined: on standard
 * error, and with `has_screen` also on the screen. */
void app_report_choice(struct app *app, const struct app_options *options, bool has_screen);

/* 0, or the error of the recording. */
int app_close(struct app *app, struct hive_error *error);

/* Does what is due. Returns how long to wait for answers, in milliseconds. */
int app_turn(struct app *app);

/* Shows another cluster of this machine, if that is possible. */
void app_switch(struct app *app, const char *cluster);

/* Damaged lines are skipped, and reported at the end. */
int app_check_damage(const struct replay *replay, struct hive_error *error);

/* Runs on the terminal until the user quits. Returns an exit status. */
int app_run_live(struct app *app, const struct app_options *options, struct hive_error *error);

/* Writes the recording to the file of --export. Returns an exit status. */
int app_run_export(struct app *app, const struct app_options *options, struct hive_error *error);

/* Prints frames as text or JSON. Returns an exit status. */
int app_run_print(struct app *app, const struct app_options *options, struct hive_error *error);

/* Reads the settings; returns as config_load. Afterwards, the valid ones can be applied. */
int app_load_config(struct app *app, const struct app_options *options, struct hive_error *error);
void app_apply_config(struct app *app, const struct app_options *options);

#endif
