/* One connection with TLS: moves data between a TCP socket and the caller's pair of sockets.
 *
 * Each direction has a buffer for one record. It is filled again only once it is empty, so a slow reader
 * slows the writer down, as without TLS.
 *
 * Handshakes run on another thread. Anybody who reaches the port can begin one, and it may take long: the
 * other side chooses the size of its certificates and keys.
 *
 * Anybody can also send data that is slow to parse, on a thousand connections at once, and the HTTP library
 * parses all that it can read before the loop continues. So unknown clients take turns, and together get only
 * SHARED_BYTES in each iteration of the loop. */
#include "security/tls.h"

#include <arpa/inet.h>
#include <errno.h>
#include <gnutls/abstract.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdint.h>
#include <string.h>
#include <sys/queue.h>
#include <sys/socket.h>
#include <unistd.h>

#include "hive/limits.h"
#include "hive/log.h"
#include "hive/memory.h"

#define HANDSHAKE    22          /* the first byte of TLS */
#define RECORD_BYTES (16 * 1024) /* the largest one */
/* How much is read of a request without TLS. */
#define REQUEST_BYTES (64 * 1024)
/* Records that are moved in one iteration of the loop. */
#define RECORDS_AT_ONCE 32
/* What unknown clients may send in one iteration. That much can take about 10 ms to parse. */
#define SHARED_BYTES ((size_t)256 * 1024)
/* Each read counts as this many bytes more, for the work that even an empty record causes. */
#define READ_COST_BYTES 256
/* Size of the buffer for data that the network has not accepted yet. It is small, because urgent messages
 * wait behind these data. */
#define UNSENT_BYTES (64 * 1024)
/* How long the other side may take to receive the rest after the caller has closed its end. */
#define FLUSH_MS 5000

/* A handshake with more bytes is broken off. Most of them are certificates. GnuTLS keeps an unfinished
 * message of up to 16 MB, also from clients that have no certificate. */
#define HANDSHAKE_BYTES ((size_t)64 * 1024)

/* The other side's addresses are hashed into this many groups, which share the time for handshakes. */
#define ADDRESS_GROUPS 256
/* The time that a group can save up, for some dozens of usual handshakes. */
#define SAVED_NS ((uint64_t)20 * 1000 * 1000)

/* Data on its way in one direction. */
struct half {
    char data[RECORD_BYTES];
    size_t size, sent;
    /* The source has no more data. */
    bool is_ended;
};

/* A socket, and what the loop waits for there. */
struct end {
    int socket;
    uv_poll_t poll;
    int events;
    /* The last read has emptied it, and the loop has not reported more. */
    bool is_drained;
};

struct hive_tls {
    gnutls_session_t session;
    struct tls_credentials *credentials;
    /* Of the server, for GnuTLS, which does not copy it. NULL: this side is the server. */
    char *host;
    struct end network, caller;
    struct half received, written;
    /* Received before the connection was open. */
    size_t handshake_bytes;
    uv_work_t handshake;
    /* The result of the last step, from GnuTLS, and the time that it took. */
    int handshake_result;
    uint64_t handshake_ns;
    /* The group of the other side's address. */
    unsigned group;
    enum {
        IDLE,
        WAITING, /* in the list `waiting` */
        RUNNING, /* the other thread uses the session, and may change everything that belongs to it */
    } handshake_state;
    LIST_ENTRY(hive_tls) link;
    /* A client without a valid certificate, until hive_tls_exempt. */
    bool is_unknown;
    /* In `unknown.queue`; just taken from there. */
    bool is_queued, has_turn;
    /* It has been in the queue before. */
    bool was_queued;
    TAILQ_ENTRY(hive_tls) queue_link;
    /* Active if this is the first in the queue. */
    uv_idle_t next_turn;
    /* Ends a flush. */
    uv_timer_t timer;
    /* In `flushing`. */
    bool is_flushing;
    LIST_ENTRY(hive_tls) flush_link;
    /* What must end before the connection can be freed. */
    unsigned users, *count;
    /* Whether the first byte has arrived, which distinguishes TLS from plain HTTP. */
    bool has_begun;
    bool is_server, is_open, is_released, is_closing;
    const char *failure;
    int error_number;
    enum hive_tls_peer peer;
    const char *refusal;
    /* The error, if the server's certificate was rejected. */
    char refused[96];
};

/* The answer to clients that do not use TLS. */
static const char plain_answer[] =
    "HTTP/1.1 421 Misdirected Request\r\nConnection: close\r\nContent-Type: application/problem+json\r\n\r\n"
    "{\"type\":\"https://hive.invalid/problems/tls-required\",\"title\":\"Misdirected "
    "Request\",\"status\":421,"
    "\"detail\":\"this node speaks TLS only: use https, and give your program the cluster's CA (HIVE_TLS_CA, "
    "or curl --cacert)\"}\n";

/* ---- costly keys ---- */

/* Longer RSA keys are refused, in bytes with a leading zero. Usual ones have 256 to 512, and an exponent
 * of 3. */
#define MODULUS_BYTES  (1 + 16384 / 8)
#define EXPONENT_BYTES (1 + 64 / 8)

static bool is_quick_key(const gnutls_datum_t *der)
{
    gnutls_x509_crt_t certificate;
    gnutls_pubkey_t key;
    gnutls_datum_t modulus = {0}, exponent = {0};
    if (gnutls_x509_crt_init(&certificate) || gnutls_pubkey_init(&key))
        abort(); /* out of memory */
    int algorithm = gnutls_x509_crt_import(certificate, der, GNUTLS_X509_FMT_DER) ||
                            gnutls_pubkey_import_x509(key, certificate, 0)
                        ? GNUTLS_PK_UNKNOWN
                        : gnutls_pubkey_get_pk_algorithm(key, NULL);
    bool is_quick = algorithm == GNUTLS_PK_ECDSA || algorithm == GNUTLS_PK_EDDSA_ED25519 ||
                    algorithm == GNUTLS_PK_EDDSA_ED448;
    if (!is_quick && gnutls_pubkey_export_rsa_raw(key, &modulus, &exponent) == 0)
        is_quick = modulus.size <= MODULUS_BYTES && exponent.size <= EXPONENT_BYTES;
    gnutls_free(modulus.data);
    gnutls_free(exponent.data);
    gnutls_pubkey_deinit(key);
    gnutls_x509_crt_deinit(certificate);
    return is_quick;
}

/* Called when the certificates of the other side have arrived, which anybody can make. GnuTLS checks a
 * signature with the key of the first one before it is known whose it is. With an exponent of the size of the
 * modulus, that took 0.8 s. */
static int check_key(gnutls_session_t session, unsigned type, unsigned when, unsigned is_incoming,
                     const gnutls_datum_t *message)
{
    const unsigned char *data = message->data;
    size_t left = message->size, skipped = 0;
    (void)type, (void)when;
    if (gnutls_protocol_get_version(session) >= GNUTLS_TLS1_3 && left > 0)
        skipped = 1 + (size_t)data[0]; /* the context */
    skipped += 3;                      /* the size of the list */
    if (!is_incoming || left < skipped + 3)
        return 0; /* there is none, or GnuTLS refuses the message */
    if (left > HIVE_CERTIFICATES_BYTES)
        return GNUTLS_E_UNSUPPORTED_CERTIFICATE_TYPE;
    data += skipped;
    left -= skipped + 3;
    size_t bytes = (size_t)data[0] << 16 | (size_t)data[1] << 8 | data[2];
    gnutls_datum_t first = {.data = (unsigned char *)data + 3, .size = (unsigned)bytes};
    return bytes > left || is_quick_key(&first) ? 0 : GNUTLS_E_UNSUPPORTED_CERTIFICATE_TYPE;
}

/* ---- turns of unknown clients ---- */

/* Of this thread's loop. */
static _Thread_local struct {
    TAILQ_HEAD(, hive_tls) queue;
    /* Received since the queue was served last. */
    size_t bytes;
} unknown;

static void run(struct hive_tls *tls);
static void serve_queue(uv_idle_t *next_turn);

/* A connection may go first once, since its first request shows whether the client has the token. */
static void enter_queue(struct hive_tls *tls)
{
    struct hive_tls *first = TAILQ_FIRST(&unknown.queue);
    tls->is_queued = true;
    if (first && tls->was_queued) {
        TAILQ_INSERT_TAIL(&unknown.queue, tls, queue_link);
        return;
    }
    if (first)
        uv_idle_stop(&first->next_turn);
    else
        TAILQ_INIT(&unknown.queue);
    TAILQ_INSERT_HEAD(&unknown.queue, tls, queue_link);
    uv_idle_start(&tls->next_turn, serve_queue);
}

static void leave_queue(struct hive_tls *tls)
{
    tls->is_queued = false;
    tls->was_queued = true;
    TAILQ_REMOVE(&unknown.queue, tls, queue_link);
    uv_idle_stop(&tls->next_turn);
    if (!TAILQ_EMPTY(&unknown.queue))
        uv_idle_start(&TAILQ_FIRST(&unknown.queue)->next_turn, serve_queue);
}

static void serve_queue(uv_idle_t *next_turn)
{
    struct hive_tls *tls;
    (void)next_turn;
    unknown.bytes = 0;
    while (unknown.bytes < SHARED_BYTES && (tls = TAILQ_FIRST(&unknown.queue))) {
        leave_queue(tls);
        tls->has_turn = true;
        run(tls);
    }
}

/* False: it waits in the queue. */
static bool may_receive(struct hive_tls *tls)
{
    bool has_turn = tls->has_turn || (unknown.bytes < SHARED_BYTES && TAILQ_EMPTY(&unknown.queue));
    tls->has_turn = false;
    if (tls->is_unknown && !has_turn && !tls->is_queued)
        enter_queue(tls);
    return !tls->is_queued;
}

void hive_tls_exempt(struct hive_tls *tls)
{
    tls->is_unknown = false;
    if (!tls->is_queued)
        return;
    leave_queue(tls);
    run(tls);
}

/* ---- the end ---- */

/* Released connections that still have data to send, the newest first. */
static _Thread_local LIST_HEAD(, hive_tls) flushing;

static void end_use(struct hive_tls *tls)
{
    if (--tls->users > 0)
        return;
    close(tls->network.socket);
    close(tls->caller.socket);
    gnutls_deinit(tls->session);
    free(tls->host);
    tls_credentials_release(tls->credentials);
    (*tls->count)--;
    explicit_bzero(tls, sizeof *tls);
    free(tls);
}

static void on_handle_closed(uv_handle_t *handle)
{
    end_use(handle->data);
}

static void close_all(struct hive_tls *tls)
{
    if (tls->is_closing)
        return;
    tls->is_closing = true;
    if (tls->is_flushing)
        LIST_REMOVE(tls, flush_link);
    if (tls->handshake_state == WAITING)
        LIST_REMOVE(tls, link);
    if (tls->is_queued)
        leave_queue(tls);
    uv_close((uv_handle_t *)&tls->next_turn, on_handle_closed);
    uv_close((uv_handle_t *)&tls->network.poll, on_handle_closed);
    uv_close((uv_handle_t *)&tls->caller.poll, on_handle_closed);
    uv_close((uv_handle_t *)&tls->timer, on_handle_closed);
}

/* The caller finds the end of the stream, and releases the connection. */
static void fail(struct hive_tls *tls, int error_number, const char *why)
{
    if (!tls->failure) {
        tls->failure = why;
        tls->error_number = error_number;
    }
    tls->received.is_ended = tls->written.is_ended = true;
    tls->received.size = tls->written.size = tls->received.sent = tls->written.sent = 0;
    shutdown(tls->caller.socket, SHUT_RDWR);
}

/* ---- the handshake, on the other thread ---- */

/* Continues the handshake. A client that has sent anything else gets an answer that it can read. */
static int continue_handshake(struct hive_tls *tls)
{
    char first, request[REQUEST_BYTES];
    ssize_t count = tls->is_server && !tls->has_begun ? recv(tls->network.socket, &first, 1, MSG_PEEK) : 0;
    /* If the first byte arrived only now, GnuTLS would read it, and the next message of the client would be
     * taken for the first. */
    if (count < 0 && (errno == EAGAIN || errno == EINTR))
        return GNUTLS_E_AGAIN;
    tls->has_begun = true;
    if (count != 1 || first == HANDSHAKE)
        return gnutls_handshake(tls->session);
    /* Reads the rest of the request, because the system may discard the answer if data are unread. There is a
     * limit, since a client could send data for ever. */
    if (recv(tls->network.socket, request, sizeof request, 0) > 0 &&
        send(tls->network.socket, plain_answer, sizeof plain_answer - 1, MSG_NOSIGNAL) > 0)
        shutdown(tls->network.socket, SHUT_WR);
    return GNUTLS_E_UNEXPECTED_PACKET;
}

/* A server accepts clients without a certificate. Its caller rejects those with a wrong one, so that they get
 * an answer with the reason. */
static void judge_peer(struct hive_tls *tls)
{
    unsigned status = 0;
    bool must_verify = tls->is_server && gnutls_certificate_get_peers(tls->session, &(unsigned){0});
    int code = must_verify ? gnutls_certificate_verify_peers2(tls->session, &status) : 0;
    if (!code && !status) {
        tls->peer = tls_role(tls->session); /* only now: a name with hundreds of units takes long */
        return;
    }
    tls->peer = HIVE_TLS_REFUSED;
    tls->refusal = code ? "is not valid" : tls_explain(status);
}

static void shake_hands(uv_work_t *handshake)
{
    struct hive_tls *tls = handshake->data;
    uint64_t start_ns = uv_hrtime();
    tls->handshake_result = continue_handshake(tls);
    if (tls->handshake_result == 0)
        judge_peer(tls);
    tls->handshake_ns = uv_hrtime() - start_ns;
}

/* ---- data ---- */

static bool means_closed(int code)
{
    return code == GNUTLS_E_PREMATURE_TERMINATION || code == GNUTLS_E_PULL_ERROR ||
           code == GNUTLS_E_PUSH_ERROR;
}

/* Reports a connection that ended unexpectedly. */
static void break_off(struct hive_tls *tls, int code)
{
    fail(tls, -ECONNRESET, means_closed(code) ? "connection closed" : gnutls_strerror(code));
}

/* Sends an alert to a client that has requested a new handshake, and closes the connection. According to
 * gnutls_record_recv(3), a client may ignore such a request, but a server must perform it or close. */
static void refuse_renegotiation(struct hive_tls *tls)
{
    gnutls_alert_send(tls->session, GNUTLS_AL_WARNING, GNUTLS_A_NO_RENEGOTIATION);
    fail(tls, -EPROTO, "TLS renegotiation is not supported");
}

/* Fills the buffer from the network. */
static void receive(struct hive_tls *tls)
{
    struct half *half = &tls->received;
    if (half->is_ended || half->sent < half->size)
        return;
    half->sent = half->size = 0;
    if (tls->network.is_drained || !may_receive(tls))
        return;
    ssize_t count = gnutls_record_recv(tls->session, half->data, sizeof half->data);
    tls->network.is_drained = count == GNUTLS_E_AGAIN;
    half->size = count > 0 ? (size_t)count : 0;
    half->is_ended = count == 0;
    if (count == GNUTLS_E_REHANDSHAKE && tls->is_server)
        refuse_renegotiation(tls);
    else if (count < 0 && gnutls_error_is_fatal((int)count))
        break_off(tls, (int)count);
}

static void deliver(struct hive_tls *tls)
{
    struct half *half = &tls->received;
    size_t left = half->size - half->sent;
    ssize_t count = left ? send(tls->caller.socket, half->data + half->sent, left, MSG_NOSIGNAL) : 0;
    if (count > 0)
        half->sent += (size_t)count;
    else if (count < 0 && errno != EAGAIN && errno != EINTR)
        half->sent = half->size; /* the caller has closed its end */
}

/* Fills the buffer from the caller. */
static void take(struct hive_tls *tls)
{
    struct half *half = &tls->written;
    if (half->is_ended || half->sent < half->size)
        return;
    half->sent = half->size = 0;
    if (tls->caller.is_drained)
        return;
    ssize_t count = recv(tls->caller.socket, half->data, sizeof half->data, 0);
    tls->caller.is_drained = count < (ssize_t)sizeof half->data;
    half->size = count > 0 ? (size_t)count : 0;
    half->is_ended = count == 0 || (count < 0 && errno != EAGAIN && errno != EINTR);
}

static void transmit(struct hive_tls *tls)
{
    struct half *half = &tls->written;
    size_t left = half->size - half->sent;
    ssize_t count = left ? gnutls_record_send(tls->session, half->data + half->sent, left) : 0;
    if (count > 0)
        half->sent += (size_t)count;
    else if (count < 0 && gnutls_error_is_fatal((int)count))
        break_off(tls, (int)count);
}

/* Moves one record in each direction. Returns whether there may be more. */
static bool move(struct hive_tls *tls)
{
    bool had_received = tls->received.is_ended, had_written = tls->written.is_ended;
    receive(tls);
    deliver(tls);
    take(tls);
    transmit(tls);
    bool is_moving = (tls->received.size && tls->received.sent == tls->received.size) ||
                     (tls->written.size && tls->written.sent == tls->written.size);
    if (!had_received && tls->received.is_ended && !tls->failure)
        shutdown(tls->caller.socket, SHUT_WR);
    if (!had_written && tls->written.is_ended && !tls->failure)
        gnutls_bye(tls->session, GNUTLS_SHUT_WR);
    return is_moving;
}

/* ---- the loop ---- */

static void on_events(uv_poll_t *poll, int status, int events);

static void wait_for(struct end *end, int events)
{
    if (events == end->events)
        return;
    end->events = events;
    if (events)
        uv_poll_start(&end->poll, events, on_events);
    else
        uv_poll_stop(&end->poll);
}

static void wait_for_events(struct hive_tls *tls)
{
    const struct half *received = &tls->received, *written = &tls->written;
    bool has_received = received->sent < received->size, has_written = written->sent < written->size;
    if (!tls->is_open && !tls->failure) {
        wait_for(&tls->network, gnutls_record_get_direction(tls->session) ? UV_WRITABLE : UV_READABLE);
        return;
    }
    bool can_receive = !received->is_ended && !has_received && !tls->is_queued;
    wait_for(&tls->network, (can_receive ? UV_READABLE : 0) | (has_written ? UV_WRITABLE : 0));
    wait_for(&tls->caller,
             (written->is_ended || has_written ? 0 : UV_READABLE) | (has_received ? UV_WRITABLE : 0));
}

/* The connections of this thread's loop that can continue their handshake, newest first: if there are too
 * many, most of the older ones have been given up by their clients. The addresses whose handshakes have taken
 * the least time come first, so those that begin many or costly ones do not delay others. */
static _Thread_local struct {
    LIST_HEAD(, hive_tls) waiting;
    uint64_t taken_ns;
} groups[ADDRESS_GROUPS];
/* The most that a group had taken when it was chosen. The others can be up to SAVED_NS behind it. */
static _Thread_local uint64_t level_ns = SAVED_NS;
/* There is only one at a time, so that handshakes leave a processor and libuv's other threads to others. */
static _Thread_local bool has_handshake;

static void on_shaken(uv_work_t *handshake, int status);

/* Addresses that differ only in their last byte are in different groups. */
static unsigned address_group(int socket)
{
    struct sockaddr_storage address = {0};
    socklen_t bytes = sizeof address;
    getpeername(socket, (struct sockaddr *)&address, &bytes);
    bool is_ipv6 = address.ss_family == AF_INET6;
    const unsigned char *data = is_ipv6 ? ((struct sockaddr_in6 *)&address)->sin6_addr.s6_addr
                                        : (unsigned char *)&((struct sockaddr_in *)&address)->sin_addr;
    unsigned group = 0;
    for (size_t i = 0; i < (is_ipv6 ? sizeof(struct in6_addr) : sizeof(struct in_addr)); i++)
        group = group * 31 + data[i];
    return group % ADDRESS_GROUPS;
}

static void add_waiting(struct hive_tls *tls)
{
    tls->group = address_group(tls->network.socket);
    if (groups[tls->group].taken_ns < level_ns - SAVED_NS)
        groups[tls->group].taken_ns = level_ns - SAVED_NS;
    LIST_INSERT_HEAD(&groups[tls->group].waiting, tls, link);
    tls->handshake_state = WAITING;
}

static struct hive_tls *find_next(void)
{
    unsigned next = ADDRESS_GROUPS;
    for (unsigned i = 0; i < ADDRESS_GROUPS; i++)
        if (!LIST_EMPTY(&groups[i].waiting) &&
            (next == ADDRESS_GROUPS || groups[i].taken_ns < groups[next].taken_ns))
            next = i;
    if (next == ADDRESS_GROUPS)
        return NULL;
    if (level_ns < groups[next].taken_ns)
        level_ns = groups[next].taken_ns;
    return LIST_FIRST(&groups[next].waiting);
}

static void start_handshake(void)
{
    struct hive_tls *tls = has_handshake ? NULL : find_next();
    if (!tls)
        return;
    LIST_REMOVE(tls, link);
    has_handshake = true;
    tls->handshake_state = RUNNING;
    tls->users++;
    uv_queue_work(tls->timer.loop, &tls->handshake, shake_hands, on_shaken);
}

/* False: there is no connection. */
static bool request_handshake(struct hive_tls *tls)
{
    int failure = 0;
    socklen_t bytes = sizeof failure;
    if (getsockopt(tls->network.socket, SOL_SOCKET, SO_ERROR, &failure, &bytes) == 0 && failure) {
        fail(tls, -failure, strerror(failure));
        return false;
    }
    wait_for(&tls->network, 0);
    add_waiting(tls);
    start_handshake();
    return true;
}

static const char *explain_handshake(struct hive_tls *tls, int code)
{
    if (code == GNUTLS_E_CERTIFICATE_VERIFICATION_ERROR) {
        snprintf(tls->refused, sizeof tls->refused, "its certificate %s",
                 tls_explain(gnutls_session_get_verify_cert_status(tls->session)));
        return tls->refused;
    }
    return code == GNUTLS_E_UNEXPECTED_PACKET_LENGTH || code == GNUTLS_E_UNEXPECTED_PACKET ||
                   code == GNUTLS_E_RECORD_OVERFLOW || code == GNUTLS_E_UNSUPPORTED_VERSION_PACKET
               ? "it does not speak TLS"
               : gnutls_strerror(code);
}

static void run(struct hive_tls *tls)
{
    if (tls->is_closing || tls->handshake_state != IDLE)
        return;
    if (!tls->is_open && !tls->failure && request_handshake(tls))
        return;
    for (int i = 0; i < RECORDS_AT_ONCE && tls->is_open && !tls->failure && move(tls); i++)
        ;
    bool is_done = tls->failure || (tls->written.is_ended && tls->written.sent == tls->written.size);
    if (tls->is_released && is_done)
        close_all(tls);
    else
        wait_for_events(tls);
}

static void on_shaken(uv_work_t *handshake, int status)
{
    struct hive_tls *tls = handshake->data;
    int result = tls->handshake_result;
    (void)status;
    groups[tls->group].taken_ns += tls->handshake_ns;
    has_handshake = false;
    start_handshake();
    tls->handshake_state = IDLE;
    tls->is_open = result == 0;
    tls->is_unknown = tls->is_server && (tls->peer == HIVE_TLS_CLIENT || tls->peer == HIVE_TLS_REFUSED);
    if (gnutls_error_is_fatal(result)) {
        gnutls_alert_send_appropriate(tls->session, result);
        fail(tls, means_closed(result) ? -ECONNRESET : -EPROTO, explain_handshake(tls, result));
        hive_log_debug("no TLS connection", LOG_S("reason", tls->failure));
    }
    /* An unknown client has sent nothing yet, and would only use up its place at the head of the queue. */
    if ((tls->is_open && (!tls->is_unknown || tls->is_released)) || tls->failure)
        run(tls);
    else if (!tls->is_closing)
        wait_for_events(tls);
    end_use(tls);
}

static void on_events(uv_poll_t *poll, int status, int events)
{
    struct hive_tls *tls = poll->data;
    struct end *end = poll == &tls->network.poll ? &tls->network : &tls->caller;
    (void)events;
    end->is_drained = false;
    if (status < 0) /* libuv has stopped watching this socket. Reading returns the error */
        end->events = 0;
    run(tls);
}

static void on_timer(uv_timer_t *timer)
{
    close_all(timer->data);
}

static void open_end(struct hive_tls *tls, uv_loop_t *loop, struct end *end, int socket)
{
    end->socket = socket;
    end->poll.data = tls;
    if (uv_poll_init(loop, &end->poll, socket))
        abort(); /* only if the system has no memory */
}

/* Reads from the network for GnuTLS. */
static ssize_t pull(gnutls_transport_ptr_t context, void *data, size_t bytes)
{
    struct hive_tls *tls = context;
    if (!tls->is_open && tls->handshake_bytes >= HANDSHAKE_BYTES) {
        errno = ECONNABORTED;
        return -1;
    }
    ssize_t count = recv(tls->network.socket, data, bytes, 0);
    if (!tls->is_open && count > 0)
        tls->handshake_bytes += (size_t)count;
    /* Counted here, since GnuTLS reads and drops hundreds of empty records in one call. */
    if (tls->is_open && tls->is_unknown)
        unknown.bytes += READ_COST_BYTES + (count > 0 ? (size_t)count : 0);
    return count;
}

/* An address is compared with those in the certificate, not with its names, and is no SNI name. */
static void expect_host(struct hive_tls *tls, const char *host)
{
    struct in6_addr address;
    bool is_name = inet_pton(AF_INET, host, &address) != 1 && inet_pton(AF_INET6, host, &address) != 1;
    if (is_name)
        gnutls_server_name_set(tls->session, GNUTLS_NAME_DNS, host, strlen(host));
    tls->host = hive_strdup(host);
    gnutls_session_set_verify_cert(tls->session, tls->host, 0);
}

struct hive_tls *hive_tls_start(uv_loop_t *loop, int socket, const char *host, unsigned *count, int *plain)
{
    int pair[2], unsent = UNSENT_BYTES;
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, pair)) {
        close(socket);
        return NULL;
    }
    struct hive_tls *tls = hive_calloc(1, sizeof *tls);
    tls->is_server = !host;
    tls->credentials = tls_credentials_take();
    /* Unless it is forced, a client of TLS 1.2 shows no certificate with an EdDSA or RSA-PSS key. */
    unsigned side = host ? GNUTLS_CLIENT | GNUTLS_FORCE_CLIENT_CERT : GNUTLS_SERVER;
    if (gnutls_init(&tls->session, side | GNUTLS_NONBLOCK | GNUTLS_NO_SIGNAL) ||
        gnutls_priority_set_direct(tls->session, TLS_PRIORITIES, NULL) ||
        gnutls_credentials_set(tls->session, GNUTLS_CRD_CERTIFICATE, tls_credentials_get(tls->credentials)))
        abort(); /* out of memory */
    gnutls_transport_set_int(tls->session, socket);
    gnutls_transport_set_ptr2(tls->session, tls, (gnutls_transport_ptr_t)(intptr_t)socket);
    gnutls_transport_set_pull_function(tls->session, pull);
    gnutls_handshake_set_hook_function(tls->session, GNUTLS_HANDSHAKE_CERTIFICATE_PKT, GNUTLS_HOOK_POST,
                                       check_key);
    if (host)
        expect_host(tls, host);
    else
        gnutls_certificate_server_set_request(tls->session, GNUTLS_CERT_REQUEST);
    setsockopt(pair[1], SOL_SOCKET, SO_SNDBUF, &unsent, sizeof unsent);
    open_end(tls, loop, &tls->network, socket);
    open_end(tls, loop, &tls->caller, pair[0]);
    uv_timer_init(loop, &tls->timer);
    uv_idle_init(loop, &tls->next_turn);
    tls->timer.data = tls->next_turn.data = tls->handshake.data = tls;
    tls->users = 4; /* the handles */
    tls->count = count;
    (*count)++;
    *plain = pair[1];
    wait_for(&tls->network, host ? UV_WRITABLE : UV_READABLE);
    return tls;
}

void tls_offer_http2(struct hive_tls *tls)
{
    static unsigned char http1[] = "http/1.1", http2[] = "h2";
    const gnutls_datum_t protocols[] = {{http1, sizeof http1 - 1}, {http2, sizeof http2 - 1}};
    gnutls_alpn_set_protocols(tls->session, protocols, 2, GNUTLS_ALPN_SERVER_PRECEDENCE);
}

void hive_tls_release(struct hive_tls *tls, bool flush)
{
    char first;
    if (!tls)
        return;
    tls->is_released = true;
    tls->network.is_drained = tls->caller.is_drained = false; /* this may be the last run */
    bool is_unused = !tls->is_open && recv(tls->caller.socket, &first, 1, MSG_PEEK) <= 0;
    if (!is_unused)
        run(tls);
    if (!flush || is_unused)
        close_all(tls);
    if (tls->is_closing)
        return;
    tls->is_flushing = true;
    LIST_INSERT_HEAD(&flushing, tls, flush_link);
    uv_timer_start(&tls->timer, on_timer, FLUSH_MS, 0);
}

void tls_end_oldest_flush(const unsigned *count)
{
    struct hive_tls *each, *oldest = NULL;
    LIST_FOREACH(each, &flushing, flush_link)
        if (each->count == count)
            oldest = each;
    if (oldest)
        close_all(oldest);
}

/* ---- questions ---- */

int hive_tls_socket(const struct hive_tls *tls)
{
    return tls->network.socket;
}

int hive_tls_failure(const struct hive_tls *tls, const char **why)
{
    *why = tls->failure ? tls->failure : "connection closed";
    return tls->failure ? tls->error_number : -ECONNRESET;
}

enum hive_tls_peer hive_tls_peer(const struct hive_tls *tls)
{
    return tls->peer;
}

const char *hive_tls_refusal(const struct hive_tls *tls)
{
    return tls->refusal ? tls->refusal : "";
}

bool hive_tls_is_for(const struct hive_tls *tls, const char *host)
{
    return tls_is_for(tls->session, host);
}
