/* The state and the functions that http1.c, http1_answer.c and http1_head.c share. */
#ifndef HTTPD_HTTP1_PARTS_H
#define HTTPD_HTTP1_PARTS_H

#include <microhttpd.h>

#include "httpd/http1.h"
#include "httpd/request.h"

struct http1 {
    struct MHD_Daemon *daemon;
    /* Connections that libmicrohttpd has not reported yet, newest first. */
    LIST_HEAD(, newcomer) newcomers;
    /* This version of libmicrohttpd leaves the parts of a head where they arrived; see http1_head.c. */
    bool compares_positions;
    /* libmicrohttpd has called this server since it last began to run. */
    bool was_called;
    /* The number of runs without a callback since libmicrohttpd last had nothing to do. */
    uint64_t idle_runs;
};

/* These functions implement the members of struct protocol for HTTP/1.1; protocol.h describes them. */
bool http1_check_head(struct hive_request *request);
bool http1_check_trailers(struct hive_request *request);
bool http1_send(struct hive_request *request);
void http1_serve_woken(struct connection *connection);

#endif
