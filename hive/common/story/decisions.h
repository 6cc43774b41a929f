/* A decision is a committed log entry about a drone or a program, such as "nap goes to d3". Queens keep the
 * recent ones (GET /decisions). All queens apply the same entries, so the index identifies a decision, and
 * any queen can report it. Decisions are kept apart from the events of elections, which a large service would
 * otherwise displace. Pure. */
#ifndef CLIENT_DECISIONS_H
#define CLIENT_DECISIONS_H

#include "base/released_texts.h"
#include "hive/events.h"

/* Only the names are sent and stored. */
enum decision_kind {
    DECISION_UNKNOWN, /* a kind of a newer version */
    DECISION_OTHER,   /* only the text says what the entry does */

    /* These kinds are about `drone`. */
    DECISION_DRONE_AVAILABLE, /* the drone has registered, or its drain has ended */
    DECISION_DRONE_LOST,
    DECISION_DRONE_STOPPED,
    DECISION_DRONE_DRAINED, /* its drain begins */

    /* These kinds are about the program `name` on `drone`. SETTLED and STOPPED may have no drone. */
    DECISION_STARTED,    /* an instance of a new service runs for the first time */
    DECISION_REASSIGNED, /* the leader has chosen `drone` for a program that last ran on `former` */
    DECISION_MOVED,      /* that program runs on `drone`, and `former` has stopped it or is given up */
    DECISION_FAILED,     /* an attempt has failed */
    DECISION_EXITED,     /* a program that should keep running has exited with 0 */
    DECISION_WAITING,    /* an attempt was stopped or lost, and the program waits for its next one */
    DECISION_RUNNING,    /* the program runs on `drone`, and that is neither its start nor a move */
    DECISION_SETTLED,    /* all instances of the service run, as after the stop of one that kept failing */
    DECISION_STOPPED,    /* a job, or the last instance of a service, has stopped on request */
    DECISION_LOST,       /* a job was lost, and gets no other attempt */
    DECISION_SUCCEEDED,  /* a job has succeeded after other news about it */
    DECISION_KINDS
};
extern const char *const decision_names[]; /* ends with NULL */

#define DECISION_NAME_BYTES 128 /* longer labels are cut off */
#define DECISION_TEXT_BYTES 64  /* the programs of 1.7.0 reject a list that has a longer text */

struct decision {
    uint64_t index, term;
    /* When the leader proposed the entry. The owner of the list defines the clock. */
    int64_t time_us;
    enum decision_kind kind;
    /* The number of the task, and of its service. Each is 0 if there is none. */
    uint64_t task, service;
    /* Labels for people. Each is empty if the kind has none. */
    char name[DECISION_NAME_BYTES], drone[DECISION_NAME_BYTES], former[DECISION_NAME_BYTES];
    /* Of a move: other instances of the service have to leave `former`, and do not run elsewhere yet. */
    bool is_partial;
    /* After this entry, the service has an instance that is not ready, or too few or too many instances. */
    bool is_unsettled;
    /* Of a decision about a drone: its address, and how many tasks become unreachable or reachable. If those
     * belong to a single program, `task`, `service` and `name` identify it. */
    char address[HIVE_ADDRESS_BYTES];
    int task_count;
    /* How a failed program has ended. Both are 0 if it could not be started. */
    int exit_code, signal;
    enum failure_cause cause;
    /* What the entry does, in a few words. */
    char text[DECISION_TEXT_BYTES];
};
extern const struct hive_json_field decision_fields[];

#define DECISIONS_KEPT 512 /* a full list drops its oldest quarter */

/* A list in the order of the indexes. It starts zeroed. */
struct decisions {
    struct decision *items; /* owned */
    size_t count;
};

void decisions_finish(struct decisions *decisions);

/* Inserts a decision, and returns its place, which is valid until the next call. Returns NULL if the list has
 * that index already. The earlier of the two times is then kept, because a follower's idea of the leader's
 * clock is late by the delay of its link. */
const struct decision *decisions_add(struct decisions *decisions, const struct decision *decision);

/* Returns the decision with this index, or NULL. */
const struct decision *decisions_find(const struct decisions *decisions, uint64_t index);

/* Returns the newest decision of this kind, or NULL. */
const struct decision *decisions_last(const struct decisions *decisions, enum decision_kind kind);

/* The answer to GET /decisions. Its times are on the clock of the queen, as in struct hive_event_list. */
struct decisions_answer {
    char address[HIVE_ADDRESS_BYTES];
    char clock[HIVE_EVENT_CLOCK_BYTES];
    int64_t now_us;
    struct decision *items; /* owned; release with hive_json_finish */
    size_t count;
};
extern const struct hive_json_field decisions_answer_fields[];

/* ---- decision_lines.c: which lines hivetop and 'launcher events' show ---- */

/* Returns true if the decision is a start, a step of a move, or a failure. */
bool decision_is_milestone(const struct decision *decision);

/* After repeated failures, a new attempt is only news once it has lasted this long. */
#define DECISION_PROBATION_US INT64_C(10000000)

/* Returns true if this decision of the list is shown to people at the time `now_us`. */
bool decisions_is_news(const struct decisions *decisions, const struct decision *decision, int64_t now_us);

/* Jobs with the same name, such as the runs of a schedule, count as one program. */
bool decision_is_of_same_program(const struct decision *one, const struct decision *other);

/* Returns the last decision before `end` that changed the state of this drone, or NULL. */
const struct decision *decisions_last_about_drone(const struct decisions *decisions,
                                                  const struct decision *end, const char *drone);

/* Returns the earlier decision of the list whose line `decision` continues, or NULL if it begins a line. */
const struct decision *decisions_previous_in_line(const struct decisions *decisions,
                                                  const struct decision *decision);

/* A line that is being added to a list of lines. */
struct new_line {
    /* The decision that ends the line, and its result of decisions_previous_in_line. */
    const struct decision *last, *previous;
    /* True if the last line before `previous` about the same program is of another kind. Without the line of
     * `previous`, that outdated line would be the last one about the program. It starts as false. */
    bool is_previous_a_correction;
};

/* Returns true if the line that ends with `earlier` is dropped for the new line. Call this for each line of
 * the list, the oldest first, since it records in `line` what the earlier lines were. */
bool new_line_replaces(struct new_line *line, const struct decision *earlier);

/* Sets the flag of each decision that ends a line at the time `now_us`. `is_last` has one for each
 * decision. */
void decisions_find_lines(const struct decisions *decisions, int64_t now_us, bool *is_last);

/* ---- decision_sentences.c ---- */

/* Writes the sentence of the line that ends with `decision`. The story names the leader and the fault that
 * came before, and must be on the same clock as the decisions. */
void decisions_describe(const struct decisions *decisions, const struct decision *decision,
                        const struct hive_story *story, char *text, size_t bytes);

#endif
