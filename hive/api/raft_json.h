/* Raft's requests and replies as JSON, with the argument names of the Raft paper: for people who call the
 * endpoints by hand, and for queens of version 0.3.0 and older. Pure; may be used on any thread. */
#ifndef API_RAFT_JSON_H
#define API_RAFT_JSON_H

#include "hive/buffer.h"
#include "hive/error.h"
#include "hive/json.h"
#include "io/snapshots.h"
#include "raft/raft.h"

/* The fields of the Raft messages, for the description of the API. */
extern const struct hive_json_field raft_vote_fields[], raft_vote_reply_fields[], raft_append_fields[],
    raft_append_reply_fields[], raft_piece_fields[], raft_piece_reply_fields[], raft_timeout_fields[],
    raft_term_fields[];

/* A parsed request. */
struct raft_json_request {
    /* Its entries are in `entries`. */
    struct raft_message message;
    struct raft_entry *entries;
};

/* Returns 0, or -EINVAL and a message that names the field. Call raft_json_finish in both cases. */
int raft_json_parse(enum raft_message_type type, const char *json, size_t bytes,
                    struct raft_json_request *request, struct hive_error *error);
void raft_json_finish(struct raft_json_request *request);

void raft_json_append_reply(struct hive_buffer *json, const struct raft_message *reply);

/* Parses a piece of a snapshot. Its data is in `data`, which the caller frees. */
int raft_json_parse_piece(const char *json, size_t bytes, struct snapshot_piece *piece,
                          struct hive_buffer *data, struct hive_error *error);
void raft_json_append_piece_reply(struct hive_buffer *json, const struct snapshot_piece_reply *reply);

#endif
