/* Sends the user's actions: to the launcher's control socket, or (tasks, transfer of the leadership) to
 * the queens. Never blocks; results appear in the status line and as events. One thread. */
#ifndef HIVETOP_ACTION_CLIENT_H
#define HIVETOP_ACTION_CLIENT_H

#include "hive/http_client.h"
#include "model/action.h"
#include "model/model.h"
#include "source/poller.h"
#include "ui/ui.h"
#include "write_client.h"

#define ACTION_CLIENT_REQUESTS (2 * UI_MARKS) /* at the same time */

struct action_request;

struct action_client {
    /* Not owned. */
    struct hive_http_client *http;
    const struct source *source;
    struct model *model;
    struct ui *ui;
    struct poller *poller;
    /* Owned: ACTION_CLIENT_REQUESTS. */
    struct action_request *requests;
    struct write_client writer;
    /* Counts the calls of action_client_act, and lists what the last one has changed. */
    unsigned batch;
    char changed[4 * HIVE_NAME_BYTES];
    /* The last transfer: its target, the term in which it was requested, and its status line if it failed. */
    struct {
        char node[HIVE_NAME_BYTES];
        uint64_t term;
        char failure[HIVE_ERROR_BYTES];
    } transfer;
};

void action_client_init(struct action_client *client, struct hive_http_client *http,
                        const struct source *source, struct model *model, struct ui *ui,
                        struct poller *poller);

/* Cancels all requests. Call before the HTTP client is destroyed. */
void action_client_finish(struct action_client *client);

/* Sends actions of one kind at the same time. They share one status. */
void action_client_act(struct action_client *client, const struct action *actions, size_t count);

/* Replaces the status of a failed transfer once a later election has a winner. The old leader cannot report
 * that, because it gives up before a slow queen has started its election. */
void action_client_follow_transfer(struct action_client *client);

/* Submits a job that runs this shell command, in UTF-8, or the example service if the command is blank. */
void action_client_submit(struct action_client *client, const char *command);

#endif
