/* Messages to the program are answered in order, so a list of those that were sent is all that is needed to
 * understand its answers. Its state is saved from time to time and becomes part of the queen's snapshots
 * (state/entries.c). */
#include "queen/state_program.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/queue.h>
#include <unistd.h>

#include "hive/clock.h"
#include "hive/encoding.h"
#include "hive/file.h"
#include "hive/json.h"
#include "hive/log.h"
#include "hive/memory.h"
#include "queen/queen.h"

/* Limits of what is sent before it is answered. */
#define UNANSWERED       64
#define UNANSWERED_BYTES ((size_t)4 * 1024 * 1024)
/* Limit of one line of the program. */
#define LINE_BYTES ((size_t)16 * 1024 * 1024)
/* Answers that are kept for repeated requests. */
#define ANSWERS      1000
#define ANSWER_BYTES ((size_t)4 * 1024 * 1024)
/* The state is saved when the entries since then take this much memory. */
#define SAVE_BYTES  ((size_t)4 * 1024 * 1024)
#define STATE_BYTES ((size_t)256 * 1024 * 1024)

#define CHECK_MS 100
/* Before the program is started again, or requested to save its state again. */
#define FIRST_PAUSE_MS 100
#define LAST_PAUSE_MS  10000
/* How long the program has to end after its input was closed. */
#define END_MS 1000

/* In the program's directory. */
#define SAVED_FILE    "snapshot.out"
#define RESTORED_FILE "snapshot.in"

enum message_type { MESSAGE_ENTRY, MESSAGE_SNAPSHOT, MESSAGE_RESTORE };

/* A message that the program has not answered yet. */
struct message {
    STAILQ_ENTRY(message) link;
    enum message_type type;
    /* Of the entry, or of the last one that the state covers. */
    uint64_t index;
    size_t bytes;
};

struct answer {
    TAILQ_ENTRY(answer) link;
    uint64_t index;
    char *text;
};

struct waiter {
    TAILQ_ENTRY(waiter) link;
    uint64_t index;
    int64_t due_ms;
    state_program_done *done;
    void *context;
};

struct state_program {
    uv_loop_t *loop;
    struct queen *queen;
    char *command, *directory, *lock_path;
    int64_t timeout_ms;

    uv_prepare_t prepare;
    uv_timer_t check;
    /* The running process. The pipes are open while it runs. */
    uv_process_t process;
    uv_pipe_t input, output;
    unsigned open_handles;
    bool is_running, is_stopping;
    int64_t started_ms, pause_ms, restart_ms;
    struct hive_buffer line;

    /* It has reported its index, and gets messages; or it is being killed. */
    bool is_ready, is_rejected;
    /* The line that is being received was too long. */
    bool skips_line;
    /* It was reported that its first line does not come. */
    bool is_late;
    /* The last entries that were sent and answered. */
    uint64_t sent, answered;
    STAILQ_HEAD(, message) messages;
    size_t message_count, message_bytes;

    TAILQ_HEAD(answer_list, answer) answers;
    size_t answer_count, answer_bytes;
    TAILQ_HEAD(, waiter) waiters;

    /* Memory of the entries that the program has, but not its saved state, up to entry `counted`. After a
     * failure: when to try again. */
    size_t unsaved_bytes;
    uint64_t counted;
    int64_t save_again_ms, save_pause_ms;
    /* A file is being read or written. */
    bool is_transferring;
    /* The state was requested; it was read, and waits for the end of a dump. */
    bool is_saving, has_state;
    struct hive_buffer state;
    uint64_t state_index, restored_index;
};

/* ---- answers ---- */

static void finish_waiter(struct state_program *program, struct waiter *waiter, const char *answer,
                          bool is_late)
{
    TAILQ_REMOVE(&program->waiters, waiter, link);
    waiter->done(answer, is_late, waiter->context);
    free(waiter);
}

static void drop_answer(struct state_program *program, struct answer *answer)
{
    TAILQ_REMOVE(&program->answers, answer, link);
    program->answer_count--;
    program->answer_bytes -= strlen(answer->text);
    free(answer->text);
    free(answer);
}

/* Takes `text`. */
static void keep_answer(struct state_program *program, uint64_t index, char *text)
{
    struct answer *answer = hive_malloc(sizeof *answer);
    *answer = (struct answer){.index = index, .text = text};
    TAILQ_INSERT_TAIL(&program->answers, answer, link);
    program->answer_count++;
    program->answer_bytes += strlen(text);
    struct waiter *waiter, *next;
    for (waiter = TAILQ_FIRST(&program->waiters); waiter; waiter = next) {
        next = TAILQ_NEXT(waiter, link);
        if (waiter->index == index)
            finish_waiter(program, waiter, text, false);
    }
    while (program->answer_count > 1 &&
           (program->answer_count > ANSWERS || program->answer_bytes > ANSWER_BYTES))
        drop_answer(program, TAILQ_FIRST(&program->answers));
}

void state_program_let_others_lead(struct state_program *program)
{
    if (program && !program->is_ready && !program->is_stopping)
        queen_offer_leadership(program->queen);
}

/* For requests whose answer does not come any more. */
static void expire_waiters(struct state_program *program)
{
    int64_t now_ms = hive_clock_monotonic_ms();
    struct waiter *waiter, *next;
    for (waiter = TAILQ_FIRST(&program->waiters); waiter; waiter = next) {
        next = TAILQ_NEXT(waiter, link);
        if (program->is_ready && waiter->index <= program->answered)
            finish_waiter(program, waiter, NULL, false);
        else if (now_ms >= waiter->due_ms || program->is_stopping) {
            finish_waiter(program, waiter, NULL, true);
            state_program_let_others_lead(program);
        }
    }
}

void state_program_await(struct state_program *program, uint64_t index, state_program_done *done,
                         void *context)
{
    struct answer *answer;
    TAILQ_FOREACH_REVERSE(answer, &program->answers, answer_list, link) {
        if (answer->index != index)
            continue;
        done(answer->text, false, context);
        return;
    }
    struct waiter *waiter = hive_malloc(sizeof *waiter);
    *waiter = (struct waiter){.index = index,
                              .due_ms = hive_clock_monotonic_ms() + program->timeout_ms,
                              .done = done,
                              .context = context};
    TAILQ_INSERT_TAIL(&program->waiters, waiter, link);
    if (program->is_stopping || (program->is_ready && index <= program->answered))
        expire_waiters(program);
}

/* ---- messages to the program ---- */

struct write {
    uv_write_t request;
    struct hive_buffer line;
};

static void on_written(uv_write_t *request, int status)
{
    struct write *write = (struct write *)request;
    (void)status; /* the end of the process is reported separately */
    hive_buffer_finish(&write->line);
    free(write);
}

/* Takes `line`. */
static void send_line(struct state_program *program, struct hive_buffer *line, enum message_type type,
                      uint64_t index)
{
    struct message *message = hive_malloc(sizeof *message);
    *message = (struct message){.type = type, .index = index, .bytes = line->size};
    STAILQ_INSERT_TAIL(&program->messages, message, link);
    program->message_count++;
    program->message_bytes += line->size;
    struct write *write = hive_calloc(1, sizeof *write);
    write->line = *line;
    uv_buf_t buffer = uv_buf_init(write->line.data, (unsigned)write->line.size);
    if (uv_write(&write->request, (uv_stream_t *)&program->input, &buffer, 1, on_written))
        on_written(&write->request, 0);
}

static bool send_entry(const struct fsm_log_entry *entry, void *context)
{
    struct state_program *program = context;
    struct fsm_bytes text = entry->text;
    if (program->message_count >= UNANSWERED || program->message_bytes >= UNANSWERED_BYTES)
        return false;
    program->sent = entry->index;
    if (!entry->is_external)
        return true;
    struct hive_buffer line = {0};
    hive_buffer_format(&line, "{\"index\":%llu,\"term\":%llu,\"entry\":", (unsigned long long)entry->index,
                       (unsigned long long)entry->term);
    /* Many JSON parsers end a string at a NUL, and ours refuses it if the program sends it back. */
    if (hive_is_utf8(text.data, text.size) && !(text.size && memchr(text.data, '\0', text.size))) {
        hive_json_append_string(&line, text.data, text.size);
    } else {
        hive_buffer_append_text(&line, "\"");
        hive_base64_append(&line, text.data, text.size);
        hive_buffer_append_text(&line, "\",\"entry_encoding\":\"base64\"");
    }
    hive_buffer_append_text(&line, "}\n");
    send_line(program, &line, MESSAGE_ENTRY, entry->index);
    return true;
}

/* ---- its state in snapshots ---- */

struct transfer {
    uv_work_t work;
    struct state_program *program;
    char *path;
    /* What was read; or what is written, if this is a restore. */
    struct hive_buffer state;
    struct fsm_saved_state *restored;
    bool is_restore;
    int code;
    struct hive_error error;
};

static void transfer_file(uv_work_t *work)
{
    struct transfer *transfer = work->data;
    if (!transfer->is_restore) {
        transfer->code = hive_file_read(transfer->path, STATE_BYTES, &transfer->state, &transfer->error);
        unlink(transfer->path); /* here, since removing a large file takes a while */
        return;
    }
    const struct hive_buffer *bytes = &transfer->restored->bytes;
    transfer->code =
        hive_file_write(transfer->path, bytes->data ? bytes->data : "", bytes->size, 0600, &transfer->error);
    fsm_release_program_state(transfer->restored);
}

static void kill_program(struct state_program *program)
{
    if (program->is_running)
        kill(-program->process.pid, SIGKILL); /* it leads a process group of its own */
}

/* It starts again after a pause, and gets what it lacks. */
static void restart_program(struct state_program *program)
{
    program->is_ready = false;
    program->is_rejected = true;
    kill_program(program);
}

static int64_t longer_pause_ms(int64_t pause_ms)
{
    return pause_ms * 2 < LAST_PAUSE_MS ? pause_ms * 2 : LAST_PAUSE_MS;
}

/* The entries stay until it succeeds. At the limit, there are no others that would cause another attempt. */
static void save_again_later(struct state_program *program)
{
    program->is_saving = false;
    program->save_again_ms = hive_clock_monotonic_ms() + program->save_pause_ms;
    program->save_pause_ms = longer_pause_ms(program->save_pause_ms);
}

static void on_transferred(uv_work_t *work, int status)
{
    struct transfer *transfer = work->data;
    struct state_program *program = transfer->program;
    (void)status;
    program->is_transferring = false;
    if (transfer->code) {
        hive_log_warning("the state of the state machine program cannot be transferred",
                         LOG_S("error", transfer->error.message));
        if (transfer->is_restore)
            restart_program(program);
        else
            save_again_later(program);
    } else if (!transfer->is_restore) {
        hive_buffer_finish(&program->state);
        program->state = transfer->state;
        /* Also if the process that has saved it has ended meanwhile: another state would replace its
         * index. */
        program->has_state = program->is_saving = true;
        program->save_pause_ms = FIRST_PAUSE_MS;
        transfer->state = (struct hive_buffer){0};
    } else if (program->is_ready) {
        struct hive_buffer line = {0};
        hive_buffer_format(&line, "{\"restore\":\"" RESTORED_FILE "\",\"index\":%llu}\n",
                           (unsigned long long)program->restored_index);
        program->sent = program->counted = program->restored_index;
        send_line(program, &line, MESSAGE_RESTORE, program->restored_index);
    }
    hive_buffer_finish(&transfer->state);
    free(transfer->path);
    free(transfer);
}

static void start_transfer(struct state_program *program, bool is_restore)
{
    struct transfer *transfer = hive_calloc(1, sizeof *transfer);
    transfer->work.data = transfer;
    transfer->program = program;
    transfer->is_restore = is_restore;
    transfer->path = hive_format("%s/%s", program->directory, is_restore ? RESTORED_FILE : SAVED_FILE);
    if (is_restore)
        transfer->restored = fsm_share_program_state(queen_state(program->queen));
    program->is_transferring = true;
    uv_queue_work(program->loop, &transfer->work, transfer_file, on_transferred);
}

static void request_state(struct state_program *program)
{
    struct hive_buffer line = {0};
    char *path = hive_format("%s/" SAVED_FILE, program->directory);
    unlink(path); /* an attempt that has failed may have left it */
    free(path);
    hive_buffer_append_text(&line, "{\"snapshot\":\"" SAVED_FILE "\"}\n");
    program->is_saving = true;
    program->unsaved_bytes = 0;
    program->counted = program->sent;
    program->save_again_ms = INT64_MAX;
    send_line(program, &line, MESSAGE_SNAPSHOT, program->sent);
}

/* The state machine cannot change the state during a dump. */
static void take_state(struct state_program *program, struct fsm *fsm)
{
    struct fsm_bytes old;
    if (fsm_is_dumping(fsm))
        return;
    if (fsm_program_state(fsm, &old) < program->state_index)
        fsm_set_program_state(fsm, program->state_index, &program->state);
    hive_buffer_finish(&program->state);
    program->is_saving = program->has_state = false;
}

static void reject(struct state_program *program, const char *why)
{
    hive_log_error("the state machine program is stopped: it does not follow the protocol",
                   LOG_S("reason", why));
    restart_program(program);
}

/* A leader that has applied an entry of its own term has all that any program of its cluster can have. */
static bool is_of_another_cluster(const struct state_program *program, const struct fsm *fsm)
{
    raft_term term;
    uint64_t applied = fsm_log_hash(fsm).index;
    if (program->sent <= applied || !queen_is_leader(program->queen, &term))
        return false;
    const struct raft_entry *newest = queen_entry(program->queen, applied);
    return newest && newest->term == term;
}

/* Also those from before the program was started: it may have a state on disk, and does not get them
 * again. */
static bool count_unsaved(const struct fsm_log_entry *entry, void *context)
{
    struct state_program *program = context;
    if (entry->index > program->sent || program->unsaved_bytes >= SAVE_BYTES)
        return false;
    program->counted = entry->index;
    if (entry->is_external)
        program->unsaved_bytes += entry->text.size + FSM_ENTRY_BYTES;
    return true;
}

static void on_turn(uv_prepare_t *prepare)
{
    struct state_program *program = prepare->data;
    struct fsm *fsm = queen_state(program->queen);
    struct fsm_bytes state;
    if (program->has_state)
        take_state(program, fsm);
    if (!program->is_ready || program->is_transferring || program->is_stopping)
        return;
    if (is_of_another_cluster(program, fsm)) {
        reject(program, "it has applied more entries than there are: its state is that of another cluster");
        return;
    }
    uint64_t saved = fsm_program_state(fsm, &state);
    if (program->sent < saved && program->sent < fsm_entries_removed(fsm)) {
        if (program->message_count > 0)
            return; /* their answers come first */
        program->restored_index = saved;
        start_transfer(program, true);
        return;
    }
    if (program->sent < fsm_entries_last(fsm))
        fsm_entries_each(fsm, program->sent + 1, send_entry, program);
    fsm_entries_each(fsm, program->counted + 1, count_unsaved, program);
    bool is_due = program->unsaved_bytes >= SAVE_BYTES || hive_clock_monotonic_ms() >= program->save_again_ms;
    /* After a restart, a program with a state on disk can be ahead of the queen. No snapshot of the queen may
     * have that state. */
    if (is_due && !program->is_saving && program->sent <= fsm_applied_index(fsm))
        request_state(program);
}

/* ---- lines of the program ---- */

/* The rest of its answer as JSON, or NULL. The caller owns it. */
static char *read_answer(const cJSON *json)
{
    const cJSON *result = cJSON_GetObjectItemCaseSensitive(json, "result");
    const cJSON *error = cJSON_GetObjectItemCaseSensitive(json, "error");
    if ((result != NULL) == (error != NULL) || (error && !cJSON_IsString(error)))
        return NULL;
    char *value = cJSON_PrintUnformatted(result ? result : error);
    char *answer = hive_format("\"%s\":%s", result ? "result" : "error", value);
    cJSON_free(value);
    return answer;
}

static void handle_first_line(struct state_program *program, const cJSON *json)
{
    int64_t index;
    struct hive_error error;
    struct fsm_bytes state;
    if (hive_json_int(json, "index", 0, (int64_t)1 << 53, &index, &error)) {
        reject(program, "its first line must be {\"index\":N}, the last entry that it has applied, or 0");
        return;
    }
    program->is_ready = true;
    program->sent = program->answered = (uint64_t)index;
    program->unsaved_bytes = 0;
    program->counted = fsm_program_state(queen_state(program->queen), &state);
    hive_log_info("state machine program started", LOG_N("pid", program->process.pid), LOG_N("index", index));
    expire_waiters(program);
}

/* Removes the oldest message, which the program has answered. The caller owns it. */
static struct message *take_message(struct state_program *program)
{
    struct message *message = STAILQ_FIRST(&program->messages);
    STAILQ_REMOVE_HEAD(&program->messages, link);
    program->message_count--;
    program->message_bytes -= message->bytes;
    return message;
}

/* True if the line is meant as the answer to an entry. If it cannot be read, only that answer is lost. The
 * entry may be the cause, as with a NaN or half a surrogate pair, and would be so again after each
 * restart. */
static bool answers_entry(const struct state_program *program, const char *line, size_t bytes)
{
    const struct message *message = STAILQ_FIRST(&program->messages);
    bool is_answer = memmem(line, bytes, "\"result\"", 8) || memmem(line, bytes, "\"error\"", 7);
    return message && message->type == MESSAGE_ENTRY && is_answer && *line == '{';
}

static void drop_unreadable_answer(struct state_program *program, const char *reason)
{
    struct message *message = take_message(program);
    hive_log_warning("an answer of the state machine program cannot be read",
                     LOG_N("index", (int64_t)message->index), LOG_S("reason", reason));
    program->answered = message->index;
    expire_waiters(program);
    free(message);
}

static void handle_answer(struct state_program *program, const cJSON *json)
{
    struct message *message = STAILQ_FIRST(&program->messages);
    char *answer = read_answer(json);
    if (!message || !answer) {
        free(answer);
        reject(program, message ? "each line must have a \"result\", or an \"error\" that is text"
                                : "it has answered more lines than it got");
        return;
    }
    bool is_error = strncmp(answer, "\"error\"", 7) == 0;
    take_message(program);
    if (message->type == MESSAGE_ENTRY) {
        program->answered = message->index;
        keep_answer(program, message->index, answer);
        answer = NULL;
    } else if (is_error && message->type == MESSAGE_RESTORE) {
        reject(program, answer);
    } else if (is_error) {
        hive_log_warning("the state machine program cannot save its state", LOG_S("answer", answer));
        save_again_later(program);
    } else if (message->type == MESSAGE_SNAPSHOT) {
        program->state_index = message->index;
        start_transfer(program, false);
    } else {
        program->answered = message->index;
        expire_waiters(program);
    }
    free(answer);
    free(message);
}

static void handle_line(struct state_program *program, const char *line, size_t bytes)
{
    struct hive_error error;
    cJSON *json = hive_json_parse_object(line, bytes, &error);
    if (!json && answers_entry(program, line, bytes))
        drop_unreadable_answer(program, error.message);
    else if (!json)
        reject(program, error.message);
    else if (program->is_ready)
        handle_answer(program, json);
    else
        handle_first_line(program, json);
    cJSON_Delete(json);
}

static void reserve(uv_handle_t *handle, size_t suggested, uv_buf_t *buffer)
{
    struct state_program *program = handle->data;
    *buffer = uv_buf_init(hive_buffer_reserve(&program->line, suggested), (unsigned)suggested);
}

static void on_output(uv_stream_t *stream, ssize_t bytes, const uv_buf_t *buffer)
{
    struct state_program *program = stream->data;
    (void)buffer;
    if (bytes <= 0)
        return; /* the end of the process is reported separately */
    size_t new = program->line.size, start = 0;
    program->line.size += (size_t)bytes;
    for (size_t i = new; i < program->line.size; i++) {
        if (program->line.data[i] != '\n')
            continue;
        if (!program->is_stopping && !program->is_rejected && !program->skips_line)
            handle_line(program, program->line.data + start, i - start);
        program->skips_line = false;
        start = i + 1;
    }
    hive_buffer_consume(&program->line, program->skips_line ? program->line.size : start);
    if (program->line.size <= LINE_BYTES || program->is_rejected)
        return;
    program->skips_line = answers_entry(program, program->line.data, program->line.size);
    if (program->skips_line)
        drop_unreadable_answer(program, "it is too long");
    else
        reject(program, "a line is too long");
}

/* ---- start and end of the process ---- */

static void forget_messages(struct state_program *program)
{
    while (!STAILQ_EMPTY(&program->messages))
        free(take_message(program));
    program->skips_line = false;
    hive_buffer_clear(&program->line);
}

static void on_closed(uv_handle_t *handle)
{
    struct state_program *program = handle->data;
    program->open_handles--;
}

static void close_handle(struct state_program *program, void *handle)
{
    program->open_handles++;
    uv_close(handle, on_closed);
}

static void start_again_later(struct state_program *program)
{
    program->restart_ms = hive_clock_monotonic_ms() + program->pause_ms;
    program->pause_ms = longer_pause_ms(program->pause_ms);
}

static void on_process_end(uv_process_t *process, int64_t exit_status, int signal_number)
{
    struct state_program *program = process->data;
    int64_t now_ms = hive_clock_monotonic_ms();
    kill_program(program); /* only the shell may have ended */
    program->is_running = program->is_ready = false;
    program->is_saving = program->has_state;
    forget_messages(program);
    close_handle(program, process);
    close_handle(program, &program->output);
    if (!uv_is_closing((uv_handle_t *)&program->input))
        close_handle(program, &program->input);
    if (program->is_stopping)
        return;
    if (now_ms - program->started_ms > LAST_PAUSE_MS)
        program->pause_ms = FIRST_PAUSE_MS;
    hive_log_warning("the state machine program has ended, and is started again",
                     LOG_N("exit_code", exit_status), LOG_N("signal", signal_number),
                     LOG_N("pause_ms", program->pause_ms));
    start_again_later(program);
}

/* Without the cluster's token. The caller frees the array. */
static char **environment(void)
{
    extern char **environ;
    size_t count = 0, kept = 0;
    while (environ[count])
        count++;
    char **variables = hive_calloc(count + 1, sizeof *variables);
    for (size_t i = 0; i < count; i++)
        if (strncmp(environ[i], "HIVE_TOKEN=", 11) != 0)
            variables[kept++] = environ[i];
    return variables;
}

/* Two copies on one state would apply entries twice. The program inherits the lock, so that it lasts even if
 * the queen is killed. Returns the descriptor, or a negative errno. */
static int take_lock(const struct state_program *program)
{
    struct hive_error error;
    int lock = hive_file_lock(program->lock_path, &error);
    if (lock == -EWOULDBLOCK)
        hive_log_warning("an earlier state machine program, or a process of it, still runs: if it does not "
                         "end, kill what has this file open (fuser -k FILE)",
                         LOG_S("file", program->lock_path), LOG_N("pause_ms", program->pause_ms));
    else if (lock < 0)
        hive_log_error("the state machine program cannot be started", LOG_S("error", error.message));
    return lock;
}

static void start_process(struct state_program *program)
{
    int lock = take_lock(program);
    if (lock < 0) {
        start_again_later(program);
        return;
    }
    char shell[] = "sh", option[] = "-c", *arguments[] = {shell, option, program->command, NULL};
    char **variables = environment();
    uv_stdio_container_t streams[] = {
        {.flags = UV_CREATE_PIPE | UV_READABLE_PIPE, .data.stream = (uv_stream_t *)&program->input},
        {.flags = UV_CREATE_PIPE | UV_WRITABLE_PIPE, .data.stream = (uv_stream_t *)&program->output},
        {.flags = UV_INHERIT_FD, .data.fd = 2},
        {.flags = UV_INHERIT_FD, .data.fd = lock},
    };
    uv_process_options_t options = {
        .exit_cb = on_process_end,
        .file = "/bin/sh",
        .args = arguments,
        .env = variables,
        .cwd = program->directory,
        .flags = UV_PROCESS_DETACHED, /* so that Ctrl-C does not end it before the queen */
        .stdio_count = 4,
        .stdio = streams,
    };
    uv_pipe_init(program->loop, &program->input, 0);
    uv_pipe_init(program->loop, &program->output, 0);
    program->input.data = program->output.data = program->process.data = program;
    program->started_ms = hive_clock_monotonic_ms();
    program->restart_ms = INT64_MAX;
    program->is_rejected = program->is_late = false;
    int code = uv_spawn(program->loop, &program->process, &options);
    close(lock);
    free(variables);
    if (code) {
        hive_log_error("the state machine program cannot be started", LOG_S("error", uv_strerror(code)));
        on_process_end(&program->process, 0, 0);
        return;
    }
    program->is_running = true;
    uv_read_start((uv_stream_t *)&program->output, reserve, on_output);
}

/* Programs that do not flush their output would otherwise wait for ever, without any message. */
static void report_silence(struct state_program *program)
{
    if (!program->is_running || program->is_ready || program->is_rejected || program->is_late ||
        hive_clock_monotonic_ms() - program->started_ms < program->timeout_ms)
        return;
    program->is_late = true;
    hive_log_warning("the state machine program has not sent its first line: does it flush its output?",
                     LOG_N("pid", program->process.pid));
}

static void on_check(uv_timer_t *timer)
{
    struct state_program *program = timer->data;
    expire_waiters(program);
    report_silence(program);
    if (!program->is_running && program->open_handles == 0 && !program->is_stopping &&
        hive_clock_monotonic_ms() >= program->restart_ms)
        start_process(program);
}

int state_program_start(const struct state_program_config *config, struct state_program **started,
                        struct hive_error *error)
{
    struct sigaction on_broken_pipe;
    int code = hive_file_make_directories(config->directory, 0700, error);
    if (code)
        return code;
    /* libuv writes to the program's pipe without MSG_NOSIGNAL. */
    if (sigaction(SIGPIPE, NULL, &on_broken_pipe) == 0 && on_broken_pipe.sa_handler == SIG_DFL)
        signal(SIGPIPE, SIG_IGN);
    struct state_program *program = hive_calloc(1, sizeof *program);
    program->loop = config->loop;
    program->queen = config->queen;
    program->command = hive_format("%s", config->command);
    program->directory = hive_format("%s", config->directory);
    program->lock_path = hive_format("%s", config->lock_path);
    program->timeout_ms = config->timeout_ms;
    program->pause_ms = program->save_pause_ms = FIRST_PAUSE_MS;
    program->save_again_ms = INT64_MAX;
    STAILQ_INIT(&program->messages);
    TAILQ_INIT(&program->answers);
    TAILQ_INIT(&program->waiters);
    uv_prepare_init(program->loop, &program->prepare);
    uv_timer_init(program->loop, &program->check);
    program->prepare.data = program->check.data = program;
    uv_prepare_start(&program->prepare, on_turn);
    uv_timer_start(&program->check, on_check, CHECK_MS, CHECK_MS);
    start_process(program);
    *started = program;
    return 0;
}

void state_program_stop(struct state_program *program)
{
    int64_t end_ms = hive_clock_monotonic_ms() + END_MS;
    program->is_stopping = true;
    expire_waiters(program);
    if (program->is_running)
        close_handle(program, &program->input);
    while (program->is_running && hive_clock_monotonic_ms() < end_ms)
        uv_run(program->loop, UV_RUN_ONCE); /* the timer wakes it */
    kill_program(program);
    while (program->is_running || program->is_transferring)
        uv_run(program->loop, UV_RUN_ONCE);
    close_handle(program, &program->prepare);
    close_handle(program, &program->check);
    while (program->open_handles > 0)
        uv_run(program->loop, UV_RUN_ONCE);
}

void state_program_destroy(struct state_program *program)
{
    if (!program)
        return;
    while (!TAILQ_EMPTY(&program->answers))
        drop_answer(program, TAILQ_FIRST(&program->answers));
    forget_messages(program);
    hive_buffer_finish(&program->line);
    hive_buffer_finish(&program->state);
    free(program->command);
    free(program->directory);
    free(program->lock_path);
    free(program);
}
