/* The state of a session with etcd, which client.c, health.c and report.c share. */
#ifndef SYSTEMS_ETCD_STATE_H
#define SYSTEMS_ETCD_STATE_H

#include <stdlib.h>
#include <sys/queue.h>

#include "base/usage.h"
#include "reports/fact.h"
#include "systems/etcd/client.h"

/* What the session knows about one address that it has called. Times are monotonic. */
struct etcd_endpoint {
    struct etcd_endpoint *next;
    char address[HIVE_ADDRESS_BYTES];
    /* Whether the last call got a reply from etcd, and whether calls use gRPC instead of the gateway. */
    bool answers, uses_grpc;
    /* The last login here has failed, as it does at a learner. */
    bool fails_logins;

    /* The ids of the member that has answered here and of its cluster, or 0. */
    uint64_t id, cluster;
    /* The member's last answers, each owned or NULL. `raft` is "raft.status" of /debug/vars. */
    cJSON *status, *raft, *members;
    /* The outcomes of the last requests for the status and the members. `members` outlasts a refusal. */
    struct fact status_fact, members_fact;
    int64_t listed_ms;
    /* When to request /debug/vars, the list of members and /metrics again. */
    int64_t raft_due_ms, members_due_ms, metrics_due_ms;
    /* Values from /metrics, read at `measured_ms`. An unknown value is 0, or negative for `cpu_percent`. */
    double started_s, cpu_s, cpu_percent, memory_bytes;
    double size_bytes, used_bytes, quota_bytes;
    struct hive_meter sync_us;
    char version[32];
    bool is_learner;
    int64_t measured_ms;
};

/* The first member of a call or a probe that is under way. Each of those is one block of memory. */
struct etcd_job {
    LIST_ENTRY(etcd_job) link;
    struct hive_session *session;
    struct etcd_endpoint *endpoint;
    int64_t timeout_ms;
    void *context;
    bool is_forgotten;
    /* The login that a call waits for, counted from 1; or 0. */
    unsigned awaited_login;
};

struct etcd_state {
    /* The endpoints, which are owned, in the order of their first use. */
    struct etcd_endpoint *endpoints;
    LIST_HEAD(, etcd_job) jobs;
    /* The header line with the token; owned, or NULL. */
    char *authorization;
    /* The numbers of successful logins, of failures since the last success, and of all attempts. */
    unsigned logins, failed_logins, login_attempts;
    bool is_logging_in;
    /* Why etcd has rejected the password, which is then not sent again. */
    struct hive_error rejection;
};

/* Allocates a zeroed block of `bytes` that begins with a job for `address`, and returns it. The session owns
 * the block. */
void *etcd_job_create(struct hive_session *session, size_t bytes, const char *address, int64_t timeout_ms,
                      void *context);
void etcd_job_destroy(struct etcd_job *job);

/* Sends GET PATH to the job's endpoint. The context of `done` is the job. */
void etcd_job_get(struct etcd_job *job, const char *path, hive_http_done *done);

/* Returns what is known of the endpoint's member, as a JSON document like that of /healthz. The caller frees
 * it. */
char *etcd_report(const struct hive_session *session, const struct etcd_endpoint *endpoint);

/* Returns the member with this id from a JSON list of members, or NULL. `members` may be NULL. */
const cJSON *etcd_find_member(const cJSON *members, uint64_t id);

/* Returns the member id in the field `name` of "raft.status", which writes ids in hexadecimal. */
static inline uint64_t etcd_raft_id(const cJSON *raft, const char *name)
{
    return strtoull(json_text(raft, name), NULL, 16);
}

#endif
