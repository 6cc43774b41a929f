/* HTTP answers that the handlers share. Functions that "answer and return …" have sent the answer: the
 * caller must not answer again. */
#ifndef API_ANSWER_H
#define API_ANSWER_H

#include "api/node.h"
#include "hive/buffer.h"
#include "hive/json.h"
#include "hive/server.h"
#include "queen/queen.h"
#include "state/tasks.h"

/* Answers for every outcome except QUEEN_DONE, with the answer of the leader (forward.c) or a problem, and
 * returns true. Returns false for QUEEN_DONE: the caller answers. For a stale read, the header
 * Hive-Data-Age-Ms is set already. */
bool answer_unless_done(struct hive_request *request, const struct queen_answer *answer);

/* Answers with the reason why a membership change, a transfer or a time-out was refused, and with what to do
 * about it. */
void answer_refusal(struct hive_request *request, enum raft_status status);

/* Redirects the client to the leader and returns true if another queen leads. For requests that the leader
 * must get from the client itself; call it before answer_unless_done. */
bool answer_redirect(struct hive_request *request, const struct queen_answer *answer);

/* Lets the leader answer the request, unless the client wants a redirect (?forward=0). */
void forward_to_leader(struct hive_request *request, const char *leader);

/* How long to wait for the leader: `usual_ms`, and in slow motion the time that the messages travel. */
int64_t forward_timeout_ms(const struct node *node, int64_t usual_ms);

/* Redirects the client to the leader that this queen knows now, or answers that there is none. */
void redirect_to_leader(struct hive_request *request);

/* Sets the ETag "N" of an answer; and reads "N", with or without the quotes. */
void answer_set_etag(struct hive_request *request, uint64_t index);
bool answer_read_etag(const char *text, uint64_t *index);

/* The same for writes that can have an Idempotency-Key. Also answers if the key was used for another write.
 * If this write was applied before, sets `Idempotency-Replayed: true` for the caller's answer. */
bool answer_unless_applied(struct hive_request *request, const struct queen_answer *answer);

/* Answers 422: the Idempotency-Key belongs to another write. */
void answer_key_reused(struct hive_request *request);

/* Reads the header Idempotency-Key into `key`, which stays unchanged without one. Answers and returns false
 * if the header is not a valid key, or if answer_if_crowded has answered. */
bool answer_idempotency_key(struct hive_request *request, struct fsm_bytes *key);

/* Answers 429 and returns true if the client has no token, and such clients have used up their part of the
 * places for results with an idempotency key. Transactions have a limit of their own. */
bool answer_if_crowded(struct hive_request *request, enum fsm_command_type type, struct fsm_bytes key);

/* Answers 429, with a message that consists of the limit `cap` and `what`: "9 tasks are unfinished: wait for
 * some". `what` is NULL if this kind of write has no limit of its own. For a write with an Idempotency-Key,
 * the limit of keys may be the cause, so the answer mentions it, too. */
void answer_full(struct hive_request *request, int cap, const char *what);

/* Answers with a JSON document that is formatted as by printf. The arguments are not escaped. */
void answer_json(struct hive_request *request, unsigned status, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* Answers 200 with the JSON document, and deletes the document. */
void answer_document(struct hive_request *request, cJSON *json);

/* Answers 503 with a problem whose detail is formatted as by printf, and tells the client to try again in a
 * second. */
void answer_unavailable(struct hive_request *request, const char *type, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* Parses the body of a request as a JSON object, which the caller owns. Returns NULL with a message if the
 * body is invalid. */
cJSON *answer_parse_body(const struct hive_request *request, struct hive_error *error);

/* The JSON body of a request that needs no token, which the caller owns. NULL, with a message: it is invalid,
 * or has more values than this client may send. */
cJSON *answer_parse_public_body(struct hive_request *request, struct hive_error *error);

/* Answers 401 to a client without the token, which needs it for `action`: "run programs". */
void answer_needs_token(struct hive_request *request, const char *action);

/* FSM_JOIN_TOKENS_KEY: clients can read it, but neither list nor change it, so that deleting all keys does
 * not invalidate the tokens. */
bool answer_is_own_key(const char *key, size_t bytes);
/* Answers 403 and returns true if the command would change that key. */
bool answer_if_own_key(struct hive_request *request, struct fsm_command command);

/* For a queen that knows no leader: answers 503 and returns true if the reason is that it was removed. */
bool answer_if_removed(struct hive_request *request);

/* Answers 400 and returns true if this node is a drone. */
bool answer_if_drone(struct hive_request *request, const struct node *node);

/* Reads ?consistency. Answers 400 and returns false if it is neither "stale" nor "linearizable". */
bool answer_reads_stale(struct hive_request *request, bool *stale);

/* queen_read or queen_read_last, depending on the client. */
void answer_read(const struct hive_request *request, const struct node *node, bool stale, queen_done *done,
                 void *context);

/* A whole handler that reads with the consistency of the request. `done` gets the request as its context. */
void answer_from_state(struct hive_request *request, const struct node *node, queen_done *done);

/* queen_propose for a command whose answer contains values. Such an answer can take milliseconds, and
 * delays all entries after it. So clients without the token have only a few of them in the log at a time.
 * What the command points to must stay valid until `done` is called. */
void answer_propose_reading(const struct hive_request *request, struct node *node,
                            const struct fsm_command *command, queen_done *done, void *context);

/* Reads ?limit, 1 to HIVE_LIST_ENTRIES. Answers 400 and returns false if it is anything else. */
bool answer_limit(struct hive_request *request, int64_t *limit);

/* Reads a parameter such as 0, true or yes; its name alone means 1. Without it, `*flag` stays unchanged.
 * Answers 400 and returns false if it is anything else. */
bool answer_flag(struct hive_request *request, const char *name, bool *flag);

/* Converts the duration of a lease. Returns 0, or -EINVAL if it is out of range. In that case, answer_ttl
 * answers 400 and returns false. It does the same if answer_if_too_many_leases has answered. */
int answer_read_ttl(double ttl_s, uint32_t *ttl_ms, struct hive_error *error);
bool answer_ttl(struct hive_request *request, double ttl_s, uint32_t *ttl_ms);
/* Clients without the cluster's token get HIVE_LEASES_PUBLIC leases, so that others can still take locks.
 * Answers 429 and returns true if that many exist. */
bool answer_if_too_many_leases(struct hive_request *request);
/* Reads the id of a lease. If it is none, returns false and answers 404 for a path, or 400 for a
 * parameter. */
bool answer_lease_id(struct hive_request *request, const char *text, bool is_in_path, uint64_t *id);
/* Answers 404: there is no such lease. */
void answer_no_lease(struct hive_request *request);

/* Converts times of the replicated state for one answer, to Unix milliseconds on this machine's clock. */
struct answer_clock {
    /* When the answer is written. The answer contains it. */
    int64_t now_ms;
    /* How far this machine's clock is ahead of the clock of the replicated state. */
    int64_t ahead_ms;
};
struct answer_clock answer_clock(const struct node *node);

/* Converts one time. 0 ("never") stays 0. */
int64_t answer_time(const struct answer_clock *clock, int64_t state_ms);

/* Appends "NAME":"TEXT". Bytes that are not UTF-8 or contain a NUL are written in base64, followed by
 * "NAME_encoding":"base64". */
void answer_append_bytes(struct hive_buffer *json, const char *name, struct fsm_bytes bytes);

/* The same for keys and values in the answers of /kv and /watch. Clients that were written for 0.3.0 find
 * the base64 in "NAME_base64". */
void answer_append_stored(struct hive_buffer *json, const char *name, struct fsm_bytes bytes);

/* Appends "next":"TEXT", the value of ?after for the page that follows the key `last`: the key, or "base64:"
 * and the key in base64 if the key is not text, or starts with "base64:" itself. */
void answer_append_next(struct hive_buffer *json, struct fsm_bytes last);
/* Reads the key from ?after; "" if it is missing. Answers 400 and returns false if it is invalid. */
bool answer_after(struct hive_request *request, struct hive_buffer *key);

#endif
