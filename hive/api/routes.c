/* The route table: every path of a node, who may call it, and how much it may send. Queens and drones
 * share it, because a node of the wrong kind answers with a 400 that says where to go instead. */
#include "api/routes.h"

#include "api/node.h"
#include "hive/limits.h"
#include "hive/server.h"

const struct hive_route node_routes[] = {
    {"GET", "/healthz", handle_healthz, HIVE_ACCESS_ANYONE, 0,
     "Status of this node: role, term, log, drones, tasks"},
    {"GET", "/readyz", handle_readyz, HIVE_ACCESS_ANYONE, 0,
     "200 if this node can serve requests, else 503: for load balancers"},
    {"GET", "/metrics", handle_metrics, HIVE_ACCESS_ANYONE, 0, "Numbers for Prometheus"},
    {"GET", "/leader", handle_leader, HIVE_ACCESS_ANYONE, 0, "200 on the leader alone, else 503"},
    {"GET", "/openapi.json", handle_get_openapi, HIVE_ACCESS_ANYONE, 0, "This description of the API"},

    {"POST", "/request_vote", handle_request_vote, HIVE_ACCESS_NODE, HIVE_BODY_BYTES,
     "Raft: a candidate requests a vote"},
    {"POST", "/append_entries", handle_append_entries, HIVE_ACCESS_NODE, HIVE_RPC_BODY_BYTES,
     "Raft: the leader sends entries or a heartbeat"},
    {"POST", "/install_snapshot", handle_install_snapshot, HIVE_ACCESS_NODE, HIVE_RPC_BODY_BYTES,
     "Raft: the leader sends a chunk of a snapshot"},
    {"POST", "/timeout_now", handle_timeout_now, HIVE_ACCESS_NODE, HIVE_BODY_BYTES,
     "Raft: the leader transfers its leadership"},
    {"GET", "/stream", handle_stream, HIVE_ACCESS_NODE, 0,
     "A connection between two queens for all of these, as binary messages"},

    {"GET", "/members", handle_list_members, HIVE_ACCESS_PUBLIC, 0,
     "This queen, and the members of its group"},
    {"POST", "/members", handle_add_member, HIVE_ACCESS_TOKEN, HIVE_BODY_BYTES, "Adds a queen to the group"},
    {"POST", "/init", handle_init_members, HIVE_ACCESS_TOKEN, HIVE_BODY_BYTES,
     "Forms a new cluster of this queen and those of its --join"},
    {"POST", "/members/ID/promote", handle_promote_member, HIVE_ACCESS_TOKEN, HIVE_BODY_BYTES,
     "Makes a member a voter"},
    {"POST", "/members/ID/transfer", handle_transfer_leadership, HIVE_ACCESS_TOKEN, HIVE_BODY_BYTES,
     "Makes a member the leader"},
    {"DELETE", "/members/ID", handle_remove_member, HIVE_ACCESS_TOKEN, 0, "Removes a queen from the group"},

    {"GET", "/faults", handle_get_faults, HIVE_ACCESS_PUBLIC, 0,
     "The faults that this node applies to its outgoing messages"},
    {"PUT", "/faults", handle_put_faults, HIVE_ACCESS_TOKEN, HIVE_BODY_BYTES,
     "Drops or delays messages to other nodes"},

    {"GET", "/ca", handle_get_authority, HIVE_ACCESS_ANYONE, 0, "The certificate of the cluster's authority"},
    {"POST", "/join_tokens", handle_make_join_tokens, HIVE_ACCESS_TOKEN, HIVE_BODY_BYTES,
     "The tokens with which machines can join"},
    {"POST", "/certificates", handle_issue_certificate, HIVE_ACCESS_JOIN, HIVE_CERTIFICATE_REQUEST_BYTES,
     "A certificate for a machine that joins, or for a drone that renews its own"},

    {"POST", "/register", handle_register, HIVE_ACCESS_DRONE, HIVE_BODY_BYTES, "Registers a drone"},
    {"GET", "/drones", handle_list_drones, HIVE_ACCESS_PUBLIC, 0, "Lists the drones, in pages"},
    {"POST", "/drones/ADDRESS/drain", handle_drain_drone, HIVE_ACCESS_TOKEN, HIVE_BODY_BYTES,
     "Moves services and programs with `restart` to other drones"},
    {"DELETE", "/drones/ADDRESS/drain", handle_undrain_drone, HIVE_ACCESS_TOKEN, 0,
     "Lets it get tasks again"},

    {"POST", "/submit_task", handle_submit_task, HIVE_ACCESS_PUBLIC, HIVE_BODY_BYTES, "Submits a task"},
    {"GET", "/tasks", handle_list_tasks, HIVE_ACCESS_PUBLIC, 0, "Lists the tasks, in pages"},
    {"GET", "/tasks/ID", handle_get_task, HIVE_ACCESS_PUBLIC, 0, "One task"},
    {"GET", "/tasks/ID/output", handle_get_output, HIVE_ACCESS_TOKEN, 0,
     "What a task's program has written, on its drone"},
    {"POST", "/tasks/ID/update", handle_update_task, HIVE_ACCESS_TOKEN, HIVE_BODY_BYTES,
     "Replaces the instances of a service, one after the other"},
    {"POST", "/tasks/ID/scale", handle_scale_task, HIVE_ACCESS_TOKEN, HIVE_BODY_BYTES,
     "Changes the number of instances of a service"},
    {"POST", "/tasks/ID/restart", handle_restart_task, HIVE_ACCESS_TOKEN, HIVE_BODY_BYTES,
     "Begins a task again"},
    {"POST", "/tasks/ID/stop", handle_stop_task, HIVE_ACCESS_TOKEN, HIVE_BODY_BYTES, "Stops a task"},
    {"POST", "/tasks/ID/release", handle_release_task, HIVE_ACCESS_TOKEN, HIVE_BODY_BYTES,
     "Releases one held task, or all"},
    {"DELETE", "/data/NAME", handle_delete_data, HIVE_ACCESS_TOKEN, 0,
     "Deletes the lasting directory of an instance"},
    {"POST", "/do_task", handle_do_task, HIVE_ACCESS_NODE, HIVE_BODY_BYTES, "Assigns a task to this drone"},

    {"GET", "/kv", handle_list_keys, HIVE_ACCESS_PUBLIC, 0, "Lists the keys, in pages"},
    {"PUT", "/kv/...", handle_put_key, HIVE_ACCESS_PUBLIC, HIVE_VALUE_BYTES, "Writes a key"},
    {"GET", "/kv/...", handle_get_key, HIVE_ACCESS_PUBLIC, 0, "Reads a key"},
    {"DELETE", "/kv/...", handle_delete_key, HIVE_ACCESS_PUBLIC, 0, "Removes a key"},

    {"POST", "/txn", handle_txn, HIVE_ACCESS_PUBLIC, HIVE_BODY_BYTES,
     "Several operations on keys as one, if comparisons hold"},

    {"GET", "/leases", handle_list_leases, HIVE_ACCESS_PUBLIC, 0, "Lists the leases, in pages"},
    {"POST", "/leases", handle_grant_lease, HIVE_ACCESS_PUBLIC, HIVE_BODY_BYTES, "Grants a lease"},
    {"GET", "/leases/ID", handle_get_lease, HIVE_ACCESS_PUBLIC, 0, "One lease"},
    {"POST", "/leases/ID/renew", handle_renew_lease, HIVE_ACCESS_PUBLIC, HIVE_BODY_BYTES,
     "Renews a lease for its whole time"},
    {"DELETE", "/leases/ID", handle_revoke_lease, HIVE_ACCESS_PUBLIC, 0,
     "Ends a lease, and deletes its keys"},

    {"POST", "/entries", handle_append_entry, HIVE_ACCESS_PUBLIC, HIVE_VALUE_BYTES,
     "Appends an entry for the state machine, and returns its result"},
    {"GET", "/entries/INDEX/trace", handle_trace_entry, HIVE_ACCESS_PUBLIC, 0,
     "What this queen has done with a recent entry of its log, and when"},
    {"GET", "/events", handle_list_events, HIVE_ACCESS_PUBLIC, 0,
     "What happened in elections, as this queen has seen it"},
    {"GET", "/motion", handle_get_motion, HIVE_ACCESS_PUBLIC, 0,
     "The last messages that this queen has sent to others, and its timer"},
    {"GET", "/log", handle_get_log, HIVE_ACCESS_PUBLIC, 0,
     "The last entries of this queen's Raft log, committed or not"},
    {"GET", "/entries", handle_list_entries, HIVE_ACCESS_PUBLIC, 0, "Lists the entries, in pages"},

    {"GET", "/watch", handle_watch, HIVE_ACCESS_PUBLIC, 0, "Streams the changes of keys"},
    {"GET", "/snapshot", handle_get_snapshot, HIVE_ACCESS_TOKEN, 0, "A backup of the whole state"},
    {0},
};
