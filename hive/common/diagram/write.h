/* Turns one write of a story into a list of steps, and the steps into a diagram: from the client's request to
 * the commit, or to the repair that replaces its entry. Each step is an event, and each arrowhead rests on an
 * event of its receiver. The repair of a log is drawn only while the write's outcome is open. Pure. */
#ifndef DIAGRAM_WRITE_H
#define DIAGRAM_WRITE_H

#include "diagram/scene.h"
#include "reports/replication_events.h"

#define WRITE_TEXT_BYTES 24

enum write_step_kind {
    WRITE_FAULT, /* a fault or its end */
    WRITE_REQUEST,
    WRITE_REDIRECT,
    WRITE_APPEND,
    WRITE_STEP_DOWN,
    WRITE_NEW_LEADER,
    WRITE_BEHIND,
    WRITE_MISMATCH,
    WRITE_SEND,
    WRITE_REPLACE,
    WRITE_COPY,
    WRITE_CAUGHT_UP,
    WRITE_COMMIT,
    WRITE_LATE_COMMIT, /* by the leader of a later term, together with an entry of that term */
    WRITE_SUCCESS,
    WRITE_REFUSAL,
    WRITE_UNKNOWN,
    WRITE_LEARN, /* followers learn of the commit */
    WRITE_LOST,
    WRITE_STEP_KINDS
};

struct write_step {
    enum write_step_kind kind;
    /* The story's time, but not before the request or the step that has caused it. */
    int64_t time_us;
    /* If steps were merged into this one, the first of them was this much earlier. */
    int64_t span_us;
    /* The lanes that the step is about. */
    lanes_set actors;
    /* The lanes that have sent the step's messages, that have received one, and that have not. */
    lanes_set senders, reached, silent;
    /* The copies on disk that the leader of the entry's term has counted; 0: none, or that is not known. */
    int copies;
    /* The event in the story that the step is based on. */
    const struct hive_event *event;
    /* The queens that have the entry after the step, and those that know that it is committed. */
    lanes_set holders, informed;
    struct lanes_scene scene;
};

/* Starts zeroed. The caller adds a lane for each queen that the cluster has now. write_find replaces these
 * lanes by those of the write's time, and that of the client follows them. */
struct write_diagram {
    struct lanes lanes;
    struct write_step *steps; /* owned */
    int count;
    /* The number that is written, and the write as text: "x=1". */
    uint64_t value;
    char text[WRITE_TEXT_BYTES];
    /* The index and the term of the write's entry, or 0 if no queen has reported one. */
    uint64_t index, term;
    /* The members when the entry was appended. */
    struct members members;
    /* The time of the request, and the time from which the write is known to be committed or lost, or 0. */
    int64_t begin_us, decided_us;
    /* The title, such as "x=1: committed in 2.1 ms". Condensing does not change it. */
    char title[LANES_TEXT_BYTES];
};

/* Fills `write` with the steps that follow `request`, an event of the kind HIVE_EVENT_WRITE_SENT. A copy that
 * was sent before `settled_us` has had its answer. The story must not change until write_finish. */
void write_find(struct write_diagram *write, const struct hive_story *story, const struct hive_event *request,
                int64_t settled_us);
void write_finish(struct write_diagram *write);

/* Returns the first step of this kind, or NULL. */
const struct write_step *write_step(const struct write_diagram *write, enum write_step_kind kind);

/* Merges steps and leaves out the least important ones, until there are at most `most`. */
void write_condense(struct write_diagram *write, int most);

/* Writes the size of a majority to `text`, such as "a majority is 2 of 3". The text is empty if that is
 * unknown. */
void write_note(const struct write_diagram *write, char *text, size_t bytes);

/* Gives `write->lanes` a row for each step. */
void write_draw(struct write_diagram *write);

#endif
