/* Opens the connection, cuts messages into frames, and joins received frames into messages. */
#include "io/stream.h"

#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <sys/queue.h>
#include <sys/socket.h>
#include <unistd.h>

#include "faults/faults.h"
#include "hive/address.h"
#include "hive/buffer.h"
#include "hive/bytes.h"
#include "hive/cipher.h"
#include "hive/clock.h"
#include "hive/http_client.h"
#include "hive/limits.h"
#include "hive/memory.h"
#include "hive/signature.h"
#include "hive/tls.h"
#include "http/names.h"
#include "http/signing.h"

/* Timeout for the connection and the answer to the request. A machine that is down does not answer at all.
 * With TLS, this takes four round trips, so it grows with `timeout_ms`. */
#define HANDSHAKE_MS    1000
#define HEALED_CHECK_MS 500

#define FRAME_BYTES   ((size_t)64 * 1024)
#define HEADER_BYTES  4
#define LENGTH_MASK   0x3fffffffu
#define BULK_FLAG     0x40000000u
#define CONTINUE_FLAG 0x80000000u

/* Maximum size of a message. Urgent messages are small. */
static const size_t message_bytes[STREAM_LANES] = {FRAME_BYTES, HIVE_RPC_BODY_BYTES};
/* Maximum of unsent data in the kernel. Urgent messages wait behind it. */
#define UNSENT_BYTES (2 * FRAME_BYTES)
/* Maximum of data sent in one turn of the loop, so that a fast receiver does not keep the loop busy. */
#define SENT_AT_ONCE_BYTES (4 * FRAME_BYTES)
/* Maximum size of all queued messages. It is only reached if the other end does not read. */
static const size_t queue_bytes[STREAM_LANES] = {(size_t)1024 * 1024, (size_t)64 * 1024 * 1024};

enum state { CONNECTING, REQUESTING, OPEN, FAILED, CLOSED };

/* The messages of one lane. */
struct lane {
    /* To be sent: for each message, 4 bytes of length and the message. */
    struct hive_buffer queue;
    /* Offset of the first message, and how much of it was sent. */
    size_t first, sent;
    /* The received part of an incomplete message. */
    struct hive_buffer partial;
};

/* A message that a rule of `faults` delays. */
struct delayed {
    TAILQ_ENTRY(delayed) link;
    int64_t sent_ms, due_ms;
    enum stream_lane lane;
    struct hive_buffer message;
};

struct stream {
    struct stream_config config;
    char address[HIVE_ADDRESS_BYTES];
    enum state state;
    /* -1: none yet. Owned by `upgrade` if the stream was accepted. */
    int socket;
    struct hive_upgrade *upgrade;
    /* Encrypts a stream of stream_dial; or NULL. */
    struct hive_tls *tls;
    uv_poll_t poll;
    /* Before the stream is open: the timeout. Then: when the first delayed message is due. */
    uv_timer_t timer;
    uv_getaddrinfo_t lookup;
    bool is_looking_up;
    /* Where this stream connects to. */
    struct stream_place place;
    /* The name has another address after the one that this stream tries. */
    bool has_other_address;
    /* Number of the loop's handles and requests that refer to this struct. */
    unsigned pending;
    int failure;
    /* A rule of `faults` delays the connection until then (monotonic); 0: the attempt has started. */
    int64_t connect_at_ms;
    /* When the attempt to connect has started (monotonic). */
    int64_t started_ms;
    /* Of stream_dial: the head of the HTTP request, without its signature. */
    char *request;
    /* NULL: the request is not signed. */
    struct signing *signing;
    /* NULL if the cluster has no token, and until the stream is open. */
    struct hive_cipher *encryption, *decryption;

    struct lane lanes[STREAM_LANES];
    /* Received frames, and bytes for the socket. */
    struct hive_buffer in, out;
    /* Frames that are about to be encrypted. */
    struct hive_buffer plain;
    size_t out_sent;
    bool is_waiting_to_write;
    TAILQ_HEAD(delayed_messages, delayed) delayed;
};

/* ---- the end ---- */

static void release(struct stream *stream)
{
    struct delayed *delayed;
    if (--stream->pending > 0)
        return;
    (*stream->config.count)--;
    while ((delayed = TAILQ_FIRST(&stream->delayed))) {
        TAILQ_REMOVE(&stream->delayed, delayed, link);
        hive_buffer_finish(&delayed->message);
        free(delayed);
    }
    for (size_t i = 0; i < STREAM_LANES; i++) {
        hive_buffer_finish(&stream->lanes[i].queue);
        hive_buffer_finish(&stream->lanes[i].partial);
    }
    hive_buffer_finish(&stream->in);
    hive_buffer_finish(&stream->out);
    hive_buffer_finish(&stream->plain);
    free(stream->request);
    signing_destroy(stream->signing);
    hive_cipher_destroy(stream->encryption);
    hive_cipher_destroy(stream->decryption);
    free(stream);
}

static void on_handle_closed(uv_handle_t *handle)
{
    release(handle->data);
}

void stream_close(struct stream *stream)
{
    if (!stream || stream->state == CLOSED)
        return;
    stream->state = CLOSED;
    if (stream->socket >= 0)
        uv_close((uv_handle_t *)&stream->poll, on_handle_closed);
    uv_close((uv_handle_t *)&stream->timer, on_handle_closed);
    uv_cancel((uv_req_t *)&stream->lookup); /* without effect if there is none */
    if (stream->upgrade)
        hive_upgrade_close(stream->upgrade);
    else if (stream->socket >= 0)
        close(stream->socket);
    hive_tls_release(stream->tls, false);
}

static void fail(struct stream *stream, int code, const char *why)
{
    if (stream->state == CLOSED)
        return;
    if (code == -ECONNREFUSED && stream->has_other_address)
        code = -EHOSTUNREACH; /* the process may listen there */
    stream_close(stream);
    stream->config.owner->closed(stream->config.context, code, why);
}

/* ---- sending ---- */

static void watch_socket(struct stream *stream);

/* Appends the next frame of the lane's first message to `frames`. Returns false if there is none. */
static bool add_frame(struct stream *stream, enum stream_lane number, struct hive_buffer *frames)
{
    struct lane *lane = &stream->lanes[number];
    if (lane->first == lane->queue.size)
        return false;
    const uint8_t *message = (const uint8_t *)lane->queue.data + lane->first;
    size_t left = get_u32(message) - lane->sent, bytes = left < FRAME_BYTES ? left : FRAME_BYTES;
    bool has_more = bytes < left;
    uint8_t *at = hive_buffer_reserve(frames, HEADER_BYTES + bytes);
    put_u32(at, (uint32_t)bytes | (number == STREAM_BULK ? BULK_FLAG : 0) | (has_more ? CONTINUE_FLAG : 0));
    memcpy(at + HEADER_BYTES, message + HEADER_BYTES + lane->sent, bytes);
    frames->size += HEADER_BYTES + bytes;
    lane->sent += bytes;
    if (has_more)
        return true;
    lane->first += HEADER_BYTES + lane->sent;
    lane->sent = 0;
    if (lane->first == lane->queue.size) {
        hive_buffer_clear(&lane->queue);
        if (lane->queue.capacity > 4 * FRAME_BYTES)
            hive_buffer_finish(&lane->queue);
        lane->first = 0;
    } else if (lane->first > lane->queue.size / 2) {
        hive_buffer_consume(&lane->queue, lane->first);
        lane->first = 0;
    }
    return true;
}

/* Puts the next frames into `out`, urgent ones first. */
static void fill_out(struct stream *stream)
{
    struct hive_buffer *frames = stream->encryption ? &stream->plain : &stream->out;
    hive_buffer_clear(frames);
    while (frames->size < FRAME_BYTES &&
           (add_frame(stream, STREAM_URGENT, frames) || add_frame(stream, STREAM_BULK, frames)))
        ;
    if (stream->encryption)
        hive_cipher_encrypt(stream->encryption, frames->data, frames->size, &stream->out);
}

void stream_flush(struct stream *stream)
{
    size_t sent = 0;
    if (stream->state != OPEN && stream->state != REQUESTING)
        return;
    while (sent < SENT_AT_ONCE_BYTES) {
        if (stream->out_sent == stream->out.size) {
            hive_buffer_clear(&stream->out);
            stream->out_sent = 0;
            if (stream->state == OPEN)
                fill_out(stream);
        }
        size_t left = stream->out.size - stream->out_sent;
        if (left == 0)
            break;
        ssize_t count = send(stream->socket, stream->out.data + stream->out_sent, left, MSG_NOSIGNAL);
        if (count < 0 && errno == EINTR)
            continue;
        if (count < 0)
            break; /* the kernel's buffer is full, or the connection broken: then reading fails, too */
        stream->out_sent += (size_t)count;
        sent += (size_t)count;
    }
    watch_socket(stream);
}

static void queue_message(struct stream *stream, enum stream_lane number, const void *message, size_t bytes)
{
    struct lane *lane = &stream->lanes[number];
    if (lane->queue.size - lane->first + bytes > queue_bytes[number])
        return;
    uint8_t *at = hive_buffer_reserve(&lane->queue, HEADER_BYTES + bytes);
    memcpy(put_u32(at, (uint32_t)bytes), message, bytes);
    lane->queue.size += HEADER_BYTES + bytes;
}

static void on_timer(uv_timer_t *timer);

static void set_timer(struct stream *stream, int64_t delay_ms)
{
    uv_timer_start(&stream->timer, on_timer, delay_ms > 0 ? (uint64_t)delay_ms : 0, 0);
}

/* Also looks now and then whether the link was healed. */
static void await_delay(struct stream *stream, int64_t delay_ms)
{
    set_timer(stream, delay_ms < HEALED_CHECK_MS ? delay_ms : HEALED_CHECK_MS);
}

/* Sends the delayed messages that are due; sooner if the delay was lowered or the link healed. A cut
 * drops them. */
static void send_delayed(struct stream *stream)
{
    struct delayed *delayed;
    int64_t now_ms = hive_clock_monotonic_ms();
    int64_t longest_ms = faults_longest_delay(stream->config.faults, stream->address);
    while ((delayed = TAILQ_FIRST(&stream->delayed)) &&
           (delayed->due_ms <= now_ms || now_ms - delayed->sent_ms >= longest_ms)) {
        TAILQ_REMOVE(&stream->delayed, delayed, link);
        if (longest_ms != FAULTS_LOST)
            queue_message(stream, delayed->lane, delayed->message.data, delayed->message.size);
        hive_buffer_finish(&delayed->message);
        free(delayed);
    }
    if (delayed)
        await_delay(stream, delayed->due_ms - now_ms);
    stream_flush(stream);
}

void stream_send(struct stream *stream, enum stream_lane lane, const void *message, size_t bytes)
{
    int64_t delay_ms = faults_delay(stream->config.faults, stream->address);
    if (stream->state >= FAILED || delay_ms == FAULTS_LOST)
        return;
    const struct delayed *last = TAILQ_LAST(&stream->delayed, delayed_messages);
    if (delay_ms == 0 && !last) {
        queue_message(stream, lane, message, bytes);
        return;
    }
    struct delayed *delayed = hive_calloc(1, sizeof *delayed);
    delayed->sent_ms = hive_clock_monotonic_ms();
    delayed->due_ms = delayed->sent_ms + delay_ms;
    if (last && last->due_ms > delayed->due_ms)
        delayed->due_ms = last->due_ms; /* a connection keeps the order */
    delayed->lane = lane;
    hive_buffer_append(&delayed->message, message, bytes);
    TAILQ_INSERT_TAIL(&stream->delayed, delayed, link);
    if (!last && stream->state == OPEN)
        await_delay(stream, delay_ms);
}

/* ---- receiving ---- */

/* Handles a received frame. Returns false if the stream was closed, or must be. */
static bool take_frame(struct stream *stream, uint32_t header, const void *data, size_t bytes)
{
    enum stream_lane number = header & BULK_FLAG ? STREAM_BULK : STREAM_URGENT;
    struct lane *lane = &stream->lanes[number];
    if (lane->partial.size == 0 && !(header & CONTINUE_FLAG))
        return stream->config.owner->received(stream->config.context, data, bytes);
    if (lane->partial.size + bytes > message_bytes[number])
        return false;
    hive_buffer_append(&lane->partial, data, bytes);
    if (header & CONTINUE_FLAG)
        return true;
    struct hive_buffer message = lane->partial;
    lane->partial = (struct hive_buffer){0};
    bool is_good = stream->config.owner->received(stream->config.context, message.data, message.size);
    hive_buffer_finish(&message);
    return is_good;
}

/* Decrypts the bytes of `in` from `start` on. */
static void decrypt(struct stream *stream, size_t start)
{
    size_t bytes = stream->in.size - start;
    stream->in.size = start;
    if (hive_cipher_decrypt(stream->decryption, stream->in.data + start, bytes, &stream->in))
        fail(stream, -EBADMSG, "its data was not encrypted with the token of this cluster");
}

static void take_frames(struct stream *stream)
{
    const uint8_t *in = (const uint8_t *)stream->in.data;
    size_t at = 0;
    while (stream->state == OPEN && stream->in.size - at >= HEADER_BYTES) {
        uint32_t header = get_u32(in + at);
        size_t bytes = header & LENGTH_MASK;
        if (bytes > FRAME_BYTES) {
            fail(stream, -EBADMSG, "a frame is too long");
            return;
        }
        if (stream->in.size - at < HEADER_BYTES + bytes)
            break;
        if (!take_frame(stream, header, in + at + HEADER_BYTES, bytes)) {
            fail(stream, -EBADMSG, "a message cannot be read");
            return;
        }
        at += HEADER_BYTES + bytes;
    }
    if (stream->state == OPEN)
        hive_buffer_consume(&stream->in, at);
}

/* Copies the value of a header in `head`, or "". */
static const char *header_of(const char *head, const char *name, char value[256])
{
    size_t length = strlen(name);
    value[0] = '\0';
    for (const char *line = strstr(head, "\r\n"); line; line = strstr(line, "\r\n")) {
        line += 2;
        if (strncasecmp(line, name, length) || line[length] != ':')
            continue;
        line += length + 1;
        line += strspn(line, " \t");
        snprintf(value, 256, "%.*s", (int)strcspn(line, "\r\n"), line);
        break;
    }
    return value;
}

static int status_of(const char *head)
{
    int status = 0;
    sscanf(head, "HTTP/1.1 %d", &status);
    return status;
}

#define OTHER_TOKEN "it does not have the token of this cluster"

/* Returns why the stream was refused, or NULL if it was accepted. */
static const char *judge_answer(const struct stream *stream, const char *head, char why[64])
{
    char value[256], digest[HIVE_DIGEST_BYTES];
    int status = status_of(head);
    if (stream->tls && hive_tls_peer(stream->tls) == HIVE_TLS_DRONE)
        return "it has the certificate of a drone";
    if (status == 101 && stream->signing) {
        hive_digest("", 0, digest);
        struct hive_signed_answer answer = {.status = status, .location = "", .etag = "", .body = digest};
        if (!signing_check(stream->signing, &answer, header_of(head, HIVE_ANSWER_HEADER, value)))
            return OTHER_TOKEN;
    }
    if (status == 101)
        return NULL;
    if (status == 401)
        return OTHER_TOKEN;
    if (status == 404)
        return "it is of a version without streams: upgrade it";
    if (status == 409)
        return "another queen answers at this address, with an emptied directory or in another group";
    snprintf(why, 64, "HTTP status %d", status);
    return why;
}

static void write_request(struct stream *stream);

/* The size of the whole answer, with its body. */
static size_t answer_bytes(const char *head, size_t head_bytes)
{
    char length[256];
    return head_bytes + strtoul(header_of(head, "Content-Length", length), NULL, 10);
}

/* If the request was refused only because its signature had the wrong time, repeats it with the
 * time in the answer, on the same connection, once the answer is complete. Returns false if it was
 * refused for another reason. */
static bool repeat_request(struct stream *stream, const char *head, size_t head_bytes)
{
    char time[256];
    if (!stream->signing || status_of(head) != 401 || !*header_of(head, HIVE_SIGNATURE_TIME_HEADER, time))
        return false;
    size_t bytes = answer_bytes(head, head_bytes);
    if (stream->in.size < bytes)
        return bytes <= HIVE_HEADER_BYTES;
    if (!signing_must_repeat(stream->signing, 401, time))
        return false;
    hive_buffer_consume(&stream->in, bytes);
    write_request(stream);
    stream_flush(stream);
    return true;
}

/* `signature` is that of the request, or NULL. */
static void open_stream(struct stream *stream, const char *signature)
{
    const struct delayed *delayed = TAILQ_FIRST(&stream->delayed);
    if (signature) {
        struct hive_cipher *client =
            hive_cipher_create(stream->config.token, signature, HIVE_CIPHER_FROM_CLIENT);
        struct hive_cipher *server =
            hive_cipher_create(stream->config.token, signature, HIVE_CIPHER_FROM_SERVER);
        stream->encryption = stream->upgrade ? server : client;
        stream->decryption = stream->upgrade ? client : server;
    }
    stream->state = OPEN;
    if (stream->config.place)
        *stream->config.place = stream->place;
    uv_timer_stop(&stream->timer);
    if (delayed)
        await_delay(stream, delayed->due_ms - hive_clock_monotonic_ms());
}

/* Reads the other queen's answer, which explains what is wrong with the certificate of this one. */
static void fail_forbidden(struct stream *stream, const char *head, size_t head_bytes)
{
    struct hive_problem problem;
    char encoding[256];
    size_t bytes = answer_bytes(head, head_bytes);
    if (stream->in.size < bytes && bytes <= HIVE_HEADER_BYTES)
        return; /* until the rest has arrived */
    hive_buffer_consume(&stream->in, head_bytes);
    if (stream->signing && strcmp(header_of(head, "Content-Encoding", encoding), HIVE_CIPHER_ENCODING) == 0) {
        stream->decryption =
            hive_cipher_create(stream->config.token, stream->signing->signature.mac, HIVE_CIPHER_FROM_SERVER);
        decrypt(stream, 0);
    }
    hive_problem_read(&(struct hive_http_response){.status = 403, .body = stream->in}, &problem);
    fail(stream, -EPROTO, problem.detail);
}

static void take_answer(struct stream *stream)
{
    char *end = stream->in.size ? strstr(stream->in.data, "\r\n\r\n") : NULL, why[64];
    if (!end && stream->in.size > HIVE_HEADER_BYTES)
        fail(stream, -EPROTO, "not an answer of a queen");
    if (!end)
        return;
    size_t bytes = (size_t)(end + 4 - stream->in.data);
    char *head = hive_memdup(stream->in.data, bytes);
    const char *refusal = judge_answer(stream, head, why);
    if (!refusal) {
        hive_buffer_consume(&stream->in, bytes);
        open_stream(stream, stream->signing ? stream->signing->signature.mac : NULL);
        stream->config.owner->opened(stream->config.context);
        stream_flush(stream);
    } else if (status_of(head) == 403) {
        fail_forbidden(stream, head, bytes);
    } else if (!repeat_request(stream, head, bytes)) {
        fail(stream, strcmp(refusal, OTHER_TOKEN) == 0 ? -EACCES : -EPROTO, refusal);
    }
    free(head);
}

static void receive(struct stream *stream)
{
    size_t start = stream->state == OPEN ? stream->in.size : 0;
    ssize_t count =
        recv(stream->socket, hive_buffer_reserve(&stream->in, 4 * FRAME_BYTES), 4 * FRAME_BYTES, 0);
    if (count < 0 && (errno == EAGAIN || errno == EINTR))
        return;
    if (count <= 0) {
        const char *why = count ? strerror(errno) : "connection closed";
        int code = count ? -errno : -ECONNRESET;
        if (stream->tls)
            code = hive_tls_failure(stream->tls, &why);
        fail(stream, code, why);
        return;
    }
    stream->in.size += (size_t)count;
    stream->in.data[stream->in.size] = '\0';
    if (stream->state == REQUESTING)
        take_answer(stream);
    if (stream->state == OPEN && stream->decryption)
        decrypt(stream, start);
    if (stream->state == OPEN)
        take_frames(stream);
    if (stream->state == OPEN && stream->in.size == 0 && stream->in.capacity > 8 * FRAME_BYTES)
        hive_buffer_finish(&stream->in);
}

/* ---- the socket ---- */

static void on_socket(uv_poll_t *poll, int status, int events)
{
    struct stream *stream = poll->data;
    int code = status;
    if (stream->state == CONNECTING) {
        /* libuv reports every error as EBADF. */
        socklen_t bytes = sizeof code;
        if (getsockopt(stream->socket, SOL_SOCKET, SO_ERROR, &code, &bytes) == 0 && (code || !status))
            code = -code;
        if (code) {
            fail(stream, code, strerror(-code));
            return;
        }
        stream->state = REQUESTING;
        stream_flush(stream);
        return;
    }
    if (events & UV_READABLE || status)
        receive(stream);
    if (status)
        fail(stream, -ECONNRESET, "connection reset"); /* libuv no longer watches the socket */
    if (events & UV_WRITABLE)
        stream_flush(stream);
}

static bool has_messages(const struct stream *stream)
{
    bool has_any = false;
    for (size_t i = 0; i < STREAM_LANES; i++)
        has_any |= stream->lanes[i].first < stream->lanes[i].queue.size;
    return has_any;
}

/* Polls the socket for the events that the stream needs next. */
static void watch_socket(struct stream *stream)
{
    bool must_write = stream->state == CONNECTING || stream->out_sent < stream->out.size ||
                      (stream->state == OPEN && has_messages(stream));
    if (stream->state < FAILED && must_write != stream->is_waiting_to_write) {
        stream->is_waiting_to_write = must_write;
        uv_poll_start(&stream->poll, UV_READABLE | (must_write ? UV_WRITABLE : 0), on_socket);
    }
}

/* `transport` is the TCP socket, which differs from the first one if the connection is encrypted. */
static void adopt_socket(struct stream *stream, int socket, int transport)
{
    int one = 1, unsent = (int)UNSENT_BYTES, timeout_ms = (int)stream->config.timeout_ms;
    stream->socket = socket;
    setsockopt(transport, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
    setsockopt(transport, SOL_SOCKET, SO_KEEPALIVE, &one, sizeof one);
    setsockopt(transport, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &unsent, sizeof unsent);
    setsockopt(transport, IPPROTO_TCP, TCP_USER_TIMEOUT, &timeout_ms, sizeof timeout_ms);
    if (uv_poll_init(stream->config.loop, &stream->poll, socket))
        abort(); /* only if the system has no memory */
    stream->poll.data = stream;
    stream->pending++;
    uv_poll_start(&stream->poll, UV_READABLE, on_socket);
}

/* Reports the failure in the next turn of the loop, because the caller expects no callback now. */
static void fail_soon(struct stream *stream, int code)
{
    stream->state = FAILED;
    stream->failure = code;
    set_timer(stream, 0);
}

/* Afterwards the request can already be written. It is sent once the connection is open. */
static void encrypt(struct stream *stream, int descriptor)
{
    struct hive_address address;
    int plain;
    hive_address_parse(stream->address, &address, NULL);
    stream->tls = hive_tls_start(stream->config.loop, descriptor, address.host, stream->config.count, &plain);
    if (!stream->tls) {
        fail_soon(stream, -EMFILE);
        return;
    }
    adopt_socket(stream, plain, descriptor);
    stream->state = REQUESTING;
    stream_flush(stream);
}

static void connect_to(struct stream *stream, const struct sockaddr *address, socklen_t bytes)
{
    int descriptor = socket(address->sa_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    memcpy(&stream->place.address, address, bytes);
    stream->place.bytes = bytes;
    if (descriptor < 0) {
        fail_soon(stream, -errno);
        return;
    }
    int code = connect(descriptor, address, bytes) ? -errno : 0;
    if (code && code != -EINPROGRESS) {
        close(descriptor);
        fail_soon(stream, code);
        return;
    }
    if (hive_tls_files()) {
        encrypt(stream, descriptor);
        return;
    }
    adopt_socket(stream, descriptor, descriptor);
    watch_socket(stream);
}

/* A name can have several addresses, such as one for IPv6 and one for IPv4, and the queen may listen on one
 * of them only. So attempts take turns. */
static const struct addrinfo *choose_address(struct stream *stream, const struct addrinfo *found)
{
    unsigned count = 0;
    for (const struct addrinfo *at = found; at; at = at->ai_next)
        count++;
    for (unsigned skip = stream->config.attempt % count; skip > 0; skip--)
        found = found->ai_next;
    stream->has_other_address = found->ai_next;
    return found;
}

/* No name server has answered. The queen may be up all the same, also if it was never connected to. */
static void need_place(struct stream *stream)
{
    struct stream_place *place = stream->config.place;
    struct name_hosts hosts;
    struct hive_address address;
    if (!place)
        return;
    place->is_needed = true;
    if (!names_find(stream->address, &hosts) || hive_address_parse(stream->address, &address, NULL))
        return;
    /* Every other attempt is a lookup. */
    snprintf(address.host, sizeof address.host, "%s", hosts.items[stream->config.attempt / 2 % hosts.count]);
    hive_address_resolve(&address, &place->address, &place->bytes, NULL);
}

static void on_address(uv_getaddrinfo_t *lookup, int status, struct addrinfo *found)
{
    struct stream *stream = lookup->data;
    stream->is_looking_up = false;
    if (stream->state == CONNECTING && status) {
        if (status == UV_EAI_AGAIN)
            need_place(stream);
        fail(stream, -EHOSTUNREACH, "unknown host");
    } else if (stream->state == CONNECTING) {
        const struct addrinfo *address = choose_address(stream, found);
        connect_to(stream, address->ai_addr, address->ai_addrlen);
    }
    uv_freeaddrinfo(found);
    release(stream);
}

/* Returns the time that the handshake may take. Slow motion and a rule of `faults` delay the answer like any
 * message. That delay is added, or a link that carries messages could never be connected again. */
static int64_t handshake_limit_ms(const struct stream *stream)
{
    struct faults *faults = stream->config.faults;
    int64_t slow_motion_ms = HIVE_SLOW_MESSAGE_MS * (int64_t)(faults_slowness(faults) - 1);
    int64_t rule_ms = faults_packet_delay(faults, stream->address);
    return MAX(HANDSHAKE_MS, stream->config.timeout_ms / 4) + MAX(slow_motion_ms, rule_ms);
}

/* Fails the stream if its handshake has timed out, and otherwise sets the timer for the next check. */
static void check_handshake(struct stream *stream)
{
    /* Without a start, a cut has dropped the first packet, and the timer has run for HANDSHAKE_MS. */
    int64_t limit_ms = stream->started_ms ? handshake_limit_ms(stream) : HANDSHAKE_MS;
    int64_t left_ms = stream->started_ms + limit_ms - hive_clock_monotonic_ms();
    if (left_ms > 0) {
        await_delay(stream, left_ms);
        return;
    }
    if (stream->is_looking_up)
        need_place(stream);
    char why[80];
    snprintf(why, sizeof why, "no answer to a new connection within %lld ms", (long long)limit_ms);
    fail(stream, -ETIMEDOUT, why);
}

static void start_connecting(struct stream *stream)
{
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICHOST | AI_NUMERICSERV}, *found;
    struct hive_address address;
    char port[8];
    stream->connect_at_ms = 0;
    stream->started_ms = hive_clock_monotonic_ms();
    await_delay(stream, handshake_limit_ms(stream));
    if (hive_address_parse(stream->address, &address, NULL)) {
        fail_soon(stream, -EINVAL);
        return;
    }
    snprintf(port, sizeof port, "%u", address.port);
    if (getaddrinfo(address.host, port, &hints, &found) == 0) {
        connect_to(stream, found->ai_addr, found->ai_addrlen);
        freeaddrinfo(found);
        return;
    }
    struct stream_place *place = stream->config.place;
    if (place && place->is_needed && place->bytes > 0) {
        place->is_needed = false;
        stream->has_other_address = true; /* the name may lead elsewhere by now */
        connect_to(stream, (const struct sockaddr *)&place->address, place->bytes);
        return;
    }
    /* A host name: resolving it may block, so it is done on another thread. */
    hints.ai_flags = 0;
    names_refresh(stream->address); /* so that need_place has no older address than this attempt */
    stream->lookup.data = stream;
    if (uv_getaddrinfo(stream->config.loop, &stream->lookup, on_address, address.host, port, &hints))
        fail_soon(stream, -EHOSTUNREACH);
    else {
        stream->is_looking_up = true;
        stream->pending++;
    }
}

static void on_timer(uv_timer_t *timer)
{
    struct stream *stream = timer->data;
    int64_t left_ms = stream->connect_at_ms - hive_clock_monotonic_ms();
    if (stream->state == OPEN)
        send_delayed(stream);
    else if (stream->state == FAILED)
        fail(stream, stream->failure, strerror(-stream->failure));
    else if (left_ms > 0 && left_ms <= faults_longest_delay(stream->config.faults, stream->address))
        await_delay(stream, left_ms);
    else if (stream->connect_at_ms)
        start_connecting(stream);
    else
        check_handshake(stream);
}

/* ---- start and stop ---- */

static struct stream *create(const struct stream_config *config)
{
    struct stream *stream = hive_calloc(1, sizeof *stream);
    stream->config = *config;
    snprintf(stream->address, sizeof stream->address, "%s", config->address);
    stream->config.address = stream->address;
    stream->socket = -1;
    TAILQ_INIT(&stream->delayed);
    uv_timer_init(config->loop, &stream->timer);
    stream->timer.data = stream;
    stream->pending = 1;
    (*config->count)++;
    return stream;
}

/* Writes the HTTP request, which precedes all messages. */
static void write_request(struct stream *stream)
{
    char authorization[HIVE_SIGNATURE_TEXT_BYTES] = "";
    if (stream->signing)
        signing_sign(stream->signing, authorization);
    hive_buffer_format(&stream->out, "%s%s%s%s\r\n", stream->request, *authorization ? "Authorization: " : "",
                       authorization, *authorization ? "\r\n" : "");
}

struct stream *stream_dial(const struct stream_config *config, const char *own_address, const char *target)
{
    struct stream *stream = create(config);
    int64_t delay_ms = faults_delay(config->faults, stream->address);
    const char *host = stream->address;
    if (config->token) {
        char *url = hive_format("%s://%s%s", hive_tls_scheme(), stream->address, target);
        stream->signing =
            signing_create(&(struct hive_http_request){.method = "GET", .url = url, .token = config->token});
        host = stream->signing->address; /* without the port, if that is 443 */
        free(url);
    }
    stream->request =
        hive_format("GET %s HTTP/1.1\r\nHost: %s\r\nConnection: Upgrade\r\nUpgrade: " STREAM_PROTOCOL
                    "\r\n" FAULTS_NODE_HEADER ": %s\r\n",
                    target, host, own_address);
    write_request(stream);
    if (delay_ms == FAULTS_LOST) {
        set_timer(stream, HANDSHAKE_MS); /* as if the network had dropped the first packet */
    } else if (delay_ms > 0) {
        stream->connect_at_ms = hive_clock_monotonic_ms() + delay_ms;
        await_delay(stream, delay_ms);
    } else {
        start_connecting(stream);
    }
    return stream;
}

struct stream *stream_accept(const struct stream_config *config, struct hive_upgrade *upgrade, int socket,
                             const char *signature)
{
    struct stream *stream = create(config);
    stream->upgrade = upgrade;
    adopt_socket(stream, socket, hive_upgrade_transport(upgrade));
    open_stream(stream, config->token ? signature : NULL);
    return stream;
}
