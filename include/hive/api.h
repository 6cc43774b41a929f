/* Hive's HTTP API as C types: the content of /healthz, and the requests of the command line. Field names and
 * meanings are those of docs/api.md. */
#ifndef HIVE_API_H
#define HIVE_API_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "hive/buffer.h"
#include "hive/error.h"
#include "hive/http_client.h"
#include "hive/json.h"
#include "hive/limits.h"
#include "hive/options.h"

#define HIVE_REASON_BYTES HIVE_ERROR_BYTES

enum hive_mode { HIVE_MODE_QUEEN, HIVE_MODE_DRONE };
extern const char *const hive_mode_names[]; /* "QUEEN", "DRONE" */

enum hive_raft_state { HIVE_RAFT_FOLLOWER, HIVE_RAFT_CANDIDATE, HIVE_RAFT_LEADER, HIVE_RAFT_LEARNER };
extern const char *const hive_raft_state_names[]; /* "FOLLOWER", "CANDIDATE", "LEADER", "LEARNER" */

enum hive_drone_state { HIVE_DRONE_HEALTHY, HIVE_DRONE_SUSPECT, HIVE_DRONE_LOST };
extern const char *const hive_drone_state_names[]; /* "healthy", "suspect", "lost" */

struct hive_transition {
    /* Unix time. */
    int64_t time_ms;
    uint64_t term;
    enum hive_raft_state state;
    /* Or empty. */
    char reason[HIVE_REASON_BYTES];
    /* For Hive itself; else 0. It takes the place of padding, so that the layout stays the same. */
    int reason_code;
};

struct hive_peer_health {
    char address[HIVE_ADDRESS_BYTES];
    /* "voter", "learner", "joining". */
    char kind[16];
    /* Only on the leader: the rest is valid. */
    bool has_progress;
    uint64_t match, next;
    /* "probe", "replicate", "snapshot". */
    char state[16];
    /* Unix time; 0: never. */
    int64_t last_ack_ms;
};

struct hive_drone_health {
    char address[HIVE_ADDRESS_BYTES];
    char name[HIVE_NAME_BYTES];
    enum hive_drone_state state;
    /* Unix time; 0: not yet by this leader. */
    int64_t last_seen_ms;
    /* Tasks. */
    int running;
    /* It gets no more tasks. */
    bool is_draining;
    /* Reserved by its tasks; only the leader reports that. */
    double cpus_used;
    int64_t memory_used_mb;
};

/* Tasks by state, according to the entries that this queen has applied. */
struct hive_task_counts {
    int64_t held, pending, assigned, running, succeeded, failed, stopped, lost;
};

/* The hash of all entries up to `index`, whose term is `term`. Queens with the same index and term must have
 * the same hash (State Machine Safety). */
struct hive_digest {
    uint64_t index, term;
    /* 16 hexadecimal digits. */
    char hash[20];
};

/* A fault on the way from this node to another one. */
struct hive_fault {
    char to[HIVE_ADDRESS_BYTES];
    /* All messages are dropped. */
    bool cut;
    int64_t delay_ms, jitter_ms;
    double loss_percent;
};

/* Something that works, but not as it should. */
struct hive_warning {
    /* "slow-disk"; docs/alerts.md lists them. */
    char type[32];
    char detail[HIVE_REASON_BYTES];
};

/* Appends them as a JSON array. */
void hive_warnings_append(struct hive_buffer *json, const struct hive_warning *warnings, size_t count);

/* One /healthz answer. Lists are owned. */
struct hive_health {
    bool ready;
    char version[32];
    /* The node was started with --enable-faults. */
    bool can_fault;
    struct hive_fault *faults;
    size_t fault_count;
    /* The factor of slow motion; 0: normal speed. */
    int64_t slow;
    enum hive_mode mode;
    /* Of a queen, a decimal number; of a drone, its name. */
    char id[HIVE_NAME_BYTES];
    char address[HIVE_ADDRESS_BYTES];
    /* Together they identify the process, as in struct hive_process. */
    int64_t pid;
    uint64_t started_at;
    int64_t uptime_ms;
    /* The node's Unix time when it answered: see hive_health_age_ms. 0: an older
     * version, which does not send it. */
    int64_t now_ms;

    /* ---- queens ---- */

    enum hive_raft_state raft_state;
    /* For Hive itself; else 0. It takes the place of padding, so that the layout stays the same. */
    int reason_code;
    uint64_t term;
    /* The term on its disk: the term is not lower after a restart. */
    uint64_t durable_term;
    /* "none", "learner", "voter", "removed". */
    char standing[16];
    /* Why it is not ready; or empty. */
    char reason[HIVE_REASON_BYTES];
    /* Empty: unknown. */
    char leader[HIVE_ADDRESS_BYTES];
    /* Empty: no vote in this term. */
    char voted_for[HIVE_ADDRESS_BYTES];
    /* Unix time of the leader's last message; 0: never. */
    int64_t last_heartbeat_ms;
    uint64_t log_first, log_last, log_commit, log_applied, log_snapshot;
    /* The term of the entry at log_last; 0 from version 0.3.0. */
    uint64_t log_last_term;
    /* 16 hexadecimal digits that identify the cluster's log; empty: not known yet. */
    char log_group[20];
    /* Newest first; the first is at log_applied. */
    struct hive_digest *digests;
    size_t digest_count;
    struct hive_task_counts tasks;
    struct hive_warning *warnings;
    size_t warning_count;
    /* Oldest first. */
    struct hive_transition *transitions;
    size_t transition_count;
    /* The number of its last event, for GET /events; 0: an older version, which has none. */
    uint64_t last_event;
    struct hive_peer_health *peers;
    size_t peer_count;
    struct hive_drone_health *drones;
    size_t drone_count;

    /* ---- drones ---- */

    /* The queen that it is registered with; or empty. */
    char queen[HIVE_ADDRESS_BYTES];
    /* Tasks at once. */
    int capacity;
    /* Whether it runs programs, by themselves and in containers, and what these can reserve. */
    bool allows_exec, allows_container;
    int cpus;
    int64_t memory_mb;
    /* "NAME=VALUE,NAME=VALUE…" */
    char labels[HIVE_LABELS_BYTES];
    /* With which it has registered last, as `log_group` of the queens; empty: not known. */
    char cluster[HIVE_CLUSTER_ID_BYTES];
    int running;
    /* Their ids. */
    char (*running_tasks)[HIVE_ID_BYTES];
    size_t running_task_count;
    /* Tasks that have finished since the start, and those of them that failed. */
    int64_t done, failed;
};

/* Parses the JSON of /healthz. 0 or -EINVAL naming the field. Release with hive_health_finish. */
int hive_health_parse(const char *json, size_t bytes, struct hive_health *health, struct hive_error *error);
void hive_health_finish(struct hive_health *health);

/* True if a queen or a drone can send this field, such as "term" or "log.commit". What follows the name of a
 * list or map is not checked. */
bool hive_health_has_field(const char *path);

/* ---- the Raft log ---- */

#define HIVE_LOG_ENTRIES 32 /* of one answer, at most */

struct hive_log_entry {
    uint64_t index, term;
    /* "a=1", "no-op", "members": the beginning of what it does. */
    char text[32];
};

/* The end of a queen's log: the answer to GET /log. */
struct hive_log {
    char address[HIVE_ADDRESS_BYTES];
    /* The newest committed entry, as far as this queen knows. */
    uint64_t commit;
    struct hive_log_entry *entries; /* owned; in order */
    size_t count;
};
extern const struct hive_json_field hive_log_fields[];

/* ---- messages in flight ---- */

#define HIVE_MOTION_MESSAGES 64 /* of one answer, at most */

enum hive_message_kind {
    HIVE_MESSAGE_HEARTBEAT,
    HIVE_MESSAGE_ENTRIES,
    HIVE_MESSAGE_PRE_VOTE,
    HIVE_MESSAGE_VOTE,
    HIVE_MESSAGE_YES, /* to a candidate, or a leader */
    HIVE_MESSAGE_NO,
    HIVE_MESSAGE_OTHER,
};
extern const char *const hive_message_names[]; /* "heartbeat", "entries" …; ends with NULL */

struct hive_sent_message {
    int64_t time_us;
    char to[HIVE_ADDRESS_BYTES];
    enum hive_message_kind kind;
};

/* What a queen has sent lately, and when its timer ends: the answer to GET /motion. */
struct hive_motion {
    char address[HIVE_ADDRESS_BYTES];
    /* The queen's monotonic clock. */
    int64_t now_us;
    /* Until the election timeout or, for the leader, the next heartbeat. */
    int64_t timer_ms;
    struct hive_sent_message *messages; /* owned; oldest first */
    size_t count;
};
extern const struct hive_json_field hive_motion_fields[];

/* The transition at that index is the beginning of a pre-vote, which takes place in the current term; an
 * election starts a new one. The API has the state CANDIDATE for both. */
bool hive_health_is_pre_vote(const struct hive_health *health, size_t at);

/* The queen is in a pre-vote now. */
bool hive_health_is_pre_voting(const struct hive_health *health);

#define HIVE_PRE_VOTE_NAME "PRE-VOTE"

/* The role for people to read: the name of `raft_state`, HIVE_PRE_VOTE_NAME or "REMOVED". */
const char *hive_health_role(const struct hive_health *health);

/* For a message about a node that names no leader: the words after its address. */
const char *hive_health_why_no_leader(const struct hive_health *health);

/* Age of `time_ms`, a time in this answer, when the node answered; -1: unknown (0 means never). Never
 * subtract such a time from your own clock, because the clocks of two machines differ. */
int64_t hive_health_age_ms(const struct hive_health *health, int64_t time_ms);

/* One number for `pid` and `started_at`, which changes with each restart: in a container, the pid does
 * not. */
int64_t hive_health_process(const struct hive_health *health);

/* A cluster. */
struct hive_target {
    /* HOST:PORT of queens, in the order in which they are tried. Owned. */
    char (*addresses)[HIVE_ADDRESS_BYTES];
    size_t count;
    /* Signs the requests; or empty. */
    char token[HIVE_TOKEN_BYTES];
};

/* Finds the cluster: by the addresses of --connect, the name of --cluster, $HIVE_CONNECT, $HIVE_CLUSTER,
 * hive_cluster_file_of_task, or the only local cluster that is running. `connect` may be empty or NULL,
 * `cluster` only NULL. The token is that of the local cluster, or $HIVE_TOKEN. Returns 0, -EINVAL (invalid
 * addresses), -EEXIST (several clusters), or another negative errno. */
int hive_target_find(const struct hive_strings *connect, const char *cluster, struct hive_target *target,
                     struct hive_error *error);
void hive_target_finish(struct hive_target *target);
/* Makes `address` the first one to be tried, and adds it if it is new. */
void hive_target_prefer(struct hive_target *target, const char *address);

/* For messages, if none of the addresses answered. */
#define HIVE_TARGET_HINT   "if the cluster has other queens, name them, too: "
#define HIVE_TARGET_OPTION "--connect A,B"

/* A request to the cluster, whichever queen leads. It follows redirects, and waits while there is no leader.
 * If an answer is lost, a write is repeated only if that is safe: if it `is_idempotent` or `is_keyed`. */
struct hive_call {
    const char *method;
    /* With the query: "/kv/a?consistency=stale". */
    const char *path;
    const char *content_type;
    /* Lines "Name: value", ending with NULL; or NULL. */
    const char *const *headers;
    const void *body;
    size_t body_bytes;
    /* For all attempts together; 0: each address is tried once, with its redirects. */
    int64_t timeout_ms;
    /* For each attempt. 0: the health of a node is checked before it gets the request, which may then take
     * the rest of the time. */
    int64_t attempt_ms;
    /* Redirects to addresses outside the target are ignored. */
    bool is_confined;
    /* See struct hive_http_request. */
    bool is_anonymous;
    /* May be repeated any number of times. If the health is checked, any queen gets it, unless it
     * `is_for_leader`. */
    bool is_idempotent, is_for_leader;
    /* A write whose path takes an Idempotency-Key. All attempts have the same one, so it is applied once. */
    bool is_keyed;
    /* With `is_keyed`: this key; NULL: a random one. */
    const char *key;
    /* With `is_keyed`: no attempt begins later than this after the first; 0: HIVE_SESSION_FLOOR_MS / 2. */
    int64_t repeat_ms;
    /* How the user names more queens, for messages; NULL: HIVE_TARGET_OPTION. */
    const char *option;
};

struct hive_answer {
    /* Of HTTP; 0: there was no answer. */
    int status;
    /* Owned. */
    struct hive_buffer body;
    char etag[64];
    /* HOST:PORT of the node that answered. */
    char from[HIVE_ADDRESS_BYTES];
    /* If the status is not 2xx. */
    struct hive_problem problem;
};

/* Blocks until there is a result: HIVE_EXIT_OK for any 2xx; NOT_FOUND (404); CONFLICT (412); UNAVAILABLE: no
 * leader was found, and nothing was changed; UNKNOWN: the change may or may not have been made; FAILED: it
 * was rejected. `error` (may be NULL) has the reason. Call hive_answer_finish in every case. */
enum hive_exit hive_call(const struct hive_target *target, const struct hive_call *call,
                         struct hive_answer *answer, struct hive_error *error);
void hive_answer_finish(struct hive_answer *answer);

/* The same with the caller's client, until `*is_stopping` is true. Set that first, then wake the client. */
enum hive_exit hive_call_on(struct hive_http_client *client, const atomic_bool *is_stopping,
                            const struct hive_target *target, const struct hive_call *call,
                            struct hive_answer *answer, struct hive_error *error);

/* The same without blocking: hive_http_client_wait calls `done` once. The answer is valid until that
 * returns, but its body can be taken. `target` must have an address. It and `call` are copied, except for
 * the method and the content type. */
typedef void hive_call_done(enum hive_exit exit_status, struct hive_answer *answer,
                            const struct hive_error *error, void *context);
struct hive_pending_call *hive_call_start(struct hive_http_client *client, const struct hive_target *target,
                                          const struct hive_call *call, hive_call_done *done, void *context);

/* Frees the call. If it is under way, `done` is not called, and a change may have been made or not. Allowed
 * in `done`, but not after the client was destroyed. NULL is allowed. */
void hive_call_finish(struct hive_pending_call *pending);

/* Appends `text` to a path or as the value of a query, percent-encoded except for slashes. */
void hive_path_append(struct hive_buffer *path, const char *text);

#endif
