/* A simulated cluster: queens (queen/queen.c and what it consists of) on simulated disks, networks, event
 * loops and clocks, in virtual time and in one thread. What a queen uses of the world is replaced at link
 * time: libuv and the clocks (loop.c), io/disk_thread.h (writer.c), io/peers.h (network.c, stream.c),
 * queen/bootstrap.h (members.c) and scheduler/controller.h (node.c).
 *
 * A run depends only on its seed and on the faults that are left out. So nothing here may use real time, the
 * order of pointers, or uninitialized memory.
 *
 * All files in this folder may use the fields of these structs. */
#ifndef SIM_WORLD_H
#define SIM_WORLD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/queue.h>

#include "hive/buffer.h"
#include "queen/queen.h"
#include "raft/raft.h"
#include "sim/clock.h"
#include "sim/coverage.h"
#include "sim/entry_traffic.h"
#include "sim/events.h"
#include "sim/loop.h"
#include "sim/random.h"
#include "sim/sim_disk.h"
#include "state/keys.h"
#include "state/tasks.h"
#include "store/store.h"

#define SIM_NODES 9               /* numbered from 1 */
#define MS        ((int64_t)1000) /* virtual time is in microseconds */

struct world;
struct node;
struct packet;
struct stream;
struct call;
struct checks;
struct faults;
struct trace;
struct clients;
struct holders;
struct known_configuration;
struct rpc;

/* The settings of a run, chosen by its seed. */
struct world_config {
    /* The first members start with an older version, and each is upgraded when it restarts. */
    bool is_upgraded;
    /* Number of first members: 1 to 7. */
    unsigned founders;
    /* The faults of the schedule are injected for this time. Then lasting faults replace them. */
    int64_t faults_ms;
    /* Without the id. */
    struct raft_config raft;
    int64_t request_timeout_ms, rpc_timeout_ms;
    uint64_t snapshot_entries, snapshot_bytes, trailing_entries;
    /* Sizes of log segments, of the pieces in which a snapshot is written, and of the chunks in which it is
     * sent. */
    size_t segment_bytes, piece_bytes, chunk_bytes;
    /* Duration of a disk write. */
    int64_t disk_min_us, disk_max_us;
    /* Delay of a packet. */
    int64_t delay_min_us, delay_max_us;
    /* `noticed`: lost packets whose sender gets an error. */
    unsigned drop_per_mille, duplicate_per_mille, noticed_per_mille;
    /* Packets that may overtake others on the same link. */
    unsigned reorder_per_mille;
    unsigned client_count, key_count;
    /* Longest pause of a client between two requests. */
    int64_t think_ms;
    /* Largest error of a clock's rate. */
    unsigned drift_per_mille;
};

enum crash_kind { CRASH_PROCESS, CRASH_POWER };
enum node_state {
    NODE_ABSENT, /* never started */
    NODE_DOWN,
    NODE_UP,
};

/* A machine: an address, a disk, and a queen's process if it is up. */
struct node {
    struct world *world;
    unsigned number;
    char address[HIVE_ADDRESS_BYTES];
    enum node_state state;
    /* The number of the process; events for an earlier process are dropped. */
    uint64_t process;
    /* The process has crashed, and is only freeing its memory. */
    bool is_crashing;
    enum crash_kind crash;
    bool is_paused;
    /* Asks to be added while it is not a member, as a learner or as a voter. */
    bool wants_to_join, is_learner;
    bool was_started;
    /* The bootstrap configuration is on its disk. */
    bool has_bootstrap;
    struct sim_disk *disk;
    struct sim_clock clock;
    /* Stored on its disk; 0: never started with this disk. */
    raft_id id;
    /* Events that arrived while it was paused. */
    struct sim_event_list deferred;
    /* Lasting faults: it is not restarted; each disk operation takes this much longer. */
    bool stays_down;
    int64_t lasting_disk_us;
    /* The size of the last snapshot that a leader has begun to send to it. */
    uint64_t snapshot_bytes;
    /* A leader has waited PEERS_LAST_TIMEOUT_MS in vain for its reply to a piece of a snapshot. */
    bool has_missed_longest_timeout;

    /* ---- while it is up ---- */

    struct queen *queen;
    /* Of the queen, to observe it. */
    struct replica *replica;
    const struct replica_io *io;
    void *io_context;
    /* The Raft core has made a step that was not checked yet. */
    bool has_stepped;
    struct sim_loop loop;
    struct log_writer *writer;
    struct peers *peers;
    /* Requests of peers without a reply yet. */
    LIST_HEAD(, rpc) rpcs;
    /* The disk's number of failures when the process started. */
    uint64_t seen_failures;
    /* What its disk must contain (checks.c). */
    struct shadow *shadow;
    /* What happens if the disk ends the process (sim_disk_crash_after). */
    enum crash_kind disk_crash;
    int64_t stalled_until_us, slow_factor;
    /* Requested, and not answered yet. */
    unsigned backups;

    /* ---- state after the last step, for checks and trace ---- */

    enum raft_role role;
    raft_term term;
    raft_index commit, applied;
    raft_id leader;
    enum raft_membership_status status;
    /* `members_before`: NULL, or the members before a change in this step. */
    struct raft_configuration *members, *members_before;
};

/* Follows a run from outside, as the simulator of hivetop's panels does. */
struct world_witness {
    /* The node has handled an event. */
    void (*stepped)(struct node *node);
    /* The packet was handed to the network, or has arrived. */
    void (*packet)(const struct world *world, const struct packet *packet, bool has_arrived);
};

struct world {
    uint64_t seed;
    struct world_config config;
    int64_t now_us;
    uint64_t steps, process_count;
    struct sim_events events;
    struct sim_random network_random, disk_random, node_random, client_random, member_random, loop_random;
    /* By number; [0] is not used. */
    struct node nodes[SIM_NODES + 1];
    /* NULL: none. */
    struct node *stopping;
    /* All faults of the schedule are over. */
    bool is_healed;
    /* A write was committed after that. */
    bool is_probed;

    /* Count 0: some of the first members have not started yet. */
    struct raft_configuration bootstrap;
    /* [from][to]: number of faults that cut this link. */
    unsigned char cut[SIM_NODES + 1][SIM_NODES + 1];
    int64_t last_arrival_us[SIM_NODES + 1][SIM_NODES + 1];
    /* Current values: faults can raise those of the settings. */
    unsigned drop_per_mille;
    int64_t delay_max_us;
    /* In slow motion, each message between queens takes this much longer. */
    int64_t slow_motion_us;
    /* [from][to]: the additional delay of a lasting fault. */
    int64_t lasting_delay_us[SIM_NODES + 1][SIM_NODES + 1];
    /* Bit n: node n has a lasting fault. */
    unsigned faulty_nodes;
    /* [from][to]: the number of requests, with the pieces of snapshots, since the count was last reset. */
    int64_t requests[SIM_NODES + 1][SIM_NODES + 1];
    /* [from][to]: the entries that were sent since the count was last reset. */
    struct entry_traffic entry_traffic[SIM_NODES + 1][SIM_NODES + 1];
    /* [from][to]: until then, errors for lost packets can arrive, which justify copies of entries. */
    int64_t broken_until_us[SIM_NODES + 1][SIM_NODES + 1];

    struct identity {
        raft_id id;
        unsigned node;
        bool is_wiped;
    } * identities;
    size_t identity_count;
    /* All configurations that any node has used (members.c). */
    struct known_configuration *known;
    size_t known_count, known_capacity;

    uint64_t stream_count;
    /* Everything that has to be freed at the end. */
    LIST_HEAD(, packet) packets;
    LIST_HEAD(, call) calls;
    /* Those whose client waits for an answer, oldest first. */
    TAILQ_HEAD(, call) waiting_calls;

    struct checks *checks;
    struct faults *faults;
    /* NULL: none. */
    struct trace *trace;
    struct clients *clients;
    struct holders *holders;
    struct coverage coverage;
    /* NULL: none. */
    const struct world_witness *witness;
};

/* ---- runs ---- */

void world_config_from_seed(uint64_t seed, struct world_config *config);

struct world_options {
    uint64_t seed;
    /* 0: chosen by the seed. */
    int64_t faults_ms;
    unsigned founders;
    /* By number, whether the fault is injected; NULL: all are. */
    const bool *kept;
    size_t kept_count;
    /* NULL: none; "-": stdout. */
    const char *trace_path;
    bool trace_messages;
};
struct world_result {
    int64_t virtual_us;
    uint64_t steps;
    /* Equal runs have equal digests. */
    uint64_t digest;
    size_t fault_count;
    struct coverage coverage;
};
/* A failed check ends the process (world_fail). */
void world_run(const struct world_options *options, struct world_result *result);

/* The beginning and the end of world_run, for a caller that runs the events itself. */
struct world *world_create(const struct world_options *options);
void world_destroy(struct world *world);

/* Runs the next event. False: there is none until `until_us`, and the time is now `until_us`. */
bool world_step(struct world *world, int64_t until_us);

/* The run in this process; NULL: none. For signal handlers. */
struct world *world_running(void);

/* Prints the message with seed and time, and ends the process with status 1. */
void world_fail(struct world *world, const char *format, ...) __attribute__((format(printf, 2, 3), noreturn));

/* ---- requests of clients (calls.c) ---- */

enum sim_outcome {
    SIM_DONE,
    SIM_REFUSED, /* it certainly had no effect */
    SIM_UNKNOWN, /* it may have had its effect, or may have it later */
};

struct sim_answer {
    enum sim_outcome outcome;
    /* Number of the node that may be the leader; 0: unknown. */
    unsigned hint;
    uint64_t index;
    /* The result of a write. */
    struct fsm_result result;
    /* The result of a read. */
    bool is_found;
    const char *value;
    size_t value_bytes;
    uint64_t modified_index;
    /* Age of the data of a stale read. */
    int64_t age_ms;
};
typedef void sim_answered(struct world *world, const struct sim_answer *answer, void *context);

/* Sends a request to a node, as over HTTP: request and response take time and can be lost, and the node can
 * crash. `answered` is called exactly once, later, after some seconds at the latest (SIM_UNKNOWN), unless the
 * run ends before. The node adds its own time to a command. All arguments are copied. */
void world_write(struct world *world, unsigned node, const struct fsm_command *command,
                 sim_answered *answered, void *context);
void world_read(struct world *world, unsigned node, struct fsm_bytes key, bool is_stale,
                sim_answered *answered, void *context);

/* Calls `call` after this time. */
void world_after(struct world *world, int64_t delay_us, void (*call)(struct world *world, void *context),
                 void *context);

void calls_start(struct world *world);
/* Ends the wait for answers that cannot arrive, because a packet was lost. */
void calls_end_lost(struct world *world);
void calls_destroy(struct world *world);

/* ---- nodes (node.c) ---- */

/* The node whose disk has or had this id; NULL: none. */
struct node *world_node_of(struct world *world, raft_id id);
bool world_is_wiped(const struct world *world, raft_id id);
/* The leader with the highest term; NULL: none. */
struct node *world_leader(struct world *world);
void world_set_id(struct node *node, raft_id id);
void world_forget_id(struct node *node);

void node_start(struct node *node);
/* Ends the process without warning, possibly in the middle of a disk write. */
void node_crash(struct node *node, enum crash_kind kind);
/* Stops the process as SIGTERM does. The world goes on meanwhile, and the process may crash. False: another
 * one is stopping. */
bool node_stop(struct node *node);
/* Replaces its disk by an empty one. */
void node_wipe(struct node *node);
void node_pause(struct node *node, bool is_paused);
/* Its monotonic clock. */
int64_t node_now_ms(const struct node *node);
/* Duration of a disk operation that starts now. */
int64_t node_disk_delay_us(struct node *node);
/* False: the node is down. If the disk has ended its process, the node crashes here. */
bool node_is_alive(struct node *node);

/* The crash happens in the middle of a write to the log, if there is one (writer.c). */
void writer_crash(struct node *node);

/* Replaces the faults by lasting ones, and checks that the cluster makes progress (progress_checks.c). */
void progress_checks_run(struct world *world);

/* Repairs everything, and checks that the cluster recovers (final_checks.c). */
void final_checks_run(struct world *world);

#endif
