/* One connection with TLS, and the certificates that the cluster makes. */
#include "hive/tls.h"

#include <endian.h>
#include <errno.h>
#include <gnutls/crypto.h>
#include <gnutls/x509.h>
#include <limits.h>
#include <netinet/in.h>
#include <sched.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "hive/certificate.h"
#include "hive/file.h"
#include "hive/memory.h"
#include "tests/lib/unit.h"

#define BYTES ((size_t)3 * 1000 * 1000)

static uv_loop_t loop;
/* What the server does at the first byte of the next handshake, on the thread for handshakes. */
static atomic_bool finds_nothing, takes_long;
/* Whether that thread is there now. */
static atomic_bool is_looking;
/* The sockets of the server, in the order in which it has begun their handshakes. */
static int begun[8];
static atomic_uint begun_count;
/* Of all sockets. */
static atomic_uint reads;

ssize_t recv(int socket, void *data, size_t bytes, int flags)
{
    reads++;
    if (flags & MSG_PEEK) {
        is_looking = true;
        begun[begun_count++ % 8] = socket;
        while (takes_long)
            sched_yield();
        is_looking = false;
        if (atomic_exchange(&finds_nothing, false)) {
            errno = EAGAIN;
            return -1;
        }
    }
    return recvfrom(socket, data, bytes, flags, NULL, NULL);
}

static unsigned count;

/* One side of a connection. */
struct side {
    struct hive_tls *tls;
    int plain;
    size_t sent, received;
    bool has_ended;
};

static char directory[] = "/tmp/hive-tls-XXXXXX";

static char *save(const char *name, const char *text)
{
    char *path = hive_format("%s/%s", directory, name);
    assert_int_equal(hive_file_write(path, text, strlen(text), 0600, NULL), 0);
    return path;
}

/* Makes an authority, and a certificate for 127.0.0.1. Uses them. */
static void use_certificates(void)
{
    struct hive_buffer authority_key = {0}, authority = {0}, key = {0}, request = {0}, certificate = {0};
    if (hive_tls_files())
        return;
    assert_non_null(mkdtemp(directory));
    hive_key_create(&authority_key);
    hive_authority_create(authority_key.data, &authority);
    hive_key_create(&key);
    assert_int_equal(hive_certificate_request(key.data, &request, NULL), 0);
    struct hive_certificate_order order = {.authority = authority.data,
                                           .authority_key = authority_key.data,
                                           .request = request.data,
                                           .hosts = (const char *const[]){"127.0.0.1", "name.test", NULL},
                                           .is_drone = true,
                                           .lifetime_s = 90};
    assert_int_equal(hive_certificate_issue(&order, &certificate, NULL), 0);
    assert_in_range(hive_certificate_fresh_s(certificate.data, "name.test"), 55, 60);
    assert_int_equal(hive_certificate_fresh_s(certificate.data, "127.0.0.2"), 0);
    assert_false(hive_certificate_has_expired(certificate.data));
    char *ca = save("ca.pem", authority.data), *own = save("node.pem", certificate.data),
         *own_key = save("node-key.pem", key.data);
    assert_int_equal(hive_tls_use(&(struct hive_tls_files){ca, own, own_key}, NULL), 0);
    free(ca);
    free(own);
    free(own_key);
    hive_buffer_finish(&authority_key);
    hive_buffer_finish(&authority);
    hive_buffer_finish(&key);
    hive_buffer_finish(&request);
    hive_buffer_finish(&certificate);
}

/* Two connected TCP sockets. The client has this address. */
static void connect_from(in_addr_t client, int sockets[2])
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t bytes = sizeof address;
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    assert_int_equal(bind(listener, (struct sockaddr *)&address, bytes), 0);
    assert_int_equal(listen(listener, 1), 0);
    getsockname(listener, (struct sockaddr *)&address, &bytes);
    sockets[0] = socket(AF_INET, SOCK_STREAM, 0);
    struct sockaddr_in source = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(client)};
    assert_int_equal(bind(sockets[0], (struct sockaddr *)&source, sizeof source), 0);
    assert_int_equal(connect(sockets[0], (struct sockaddr *)&address, bytes), 0);
    sockets[1] = accept4(listener, NULL, NULL, SOCK_NONBLOCK);
    close(listener);
}

static void connect_sockets(int sockets[2])
{
    connect_from(INADDR_LOOPBACK, sockets);
}

static void begin(struct side *client, struct side *server, const char *host)
{
    int sockets[2];
    use_certificates();
    uv_loop_init(&loop);
    connect_sockets(sockets);
    assert_int_equal(fcntl(sockets[0], F_SETFL, O_NONBLOCK), 0);
    client->tls = hive_tls_start(&loop, sockets[0], host, &count, &client->plain);
    server->tls = hive_tls_start(&loop, sockets[1], NULL, &count, &server->plain);
}

/* Closes both sides, and expects that nothing is left. */
static void end(struct side *client, struct side *server)
{
    struct side *sides[] = {client, server};
    for (size_t i = 0; i < 2; i++) {
        close(sides[i]->plain);
        hive_tls_release(sides[i]->tls, true);
    }
    while (count)
        uv_run(&loop, UV_RUN_ONCE);
    assert_int_equal(uv_loop_close(&loop), 0);
}

static char byte_at(size_t position)
{
    return (char)(position * 7 + position / 251);
}

/* Sends and receives what is possible now. */
static void talk(struct side *side, size_t to_send, size_t read_bytes)
{
    static char data[50000];
    size_t left = to_send - side->sent < sizeof data ? to_send - side->sent : sizeof data;
    for (size_t i = 0; i < left; i++)
        data[i] = byte_at(side->sent + i);
    ssize_t moved = left ? send(side->plain, data, left, MSG_NOSIGNAL) : 0;
    side->sent += moved > 0 ? (size_t)moved : 0;
    moved = recv(side->plain, data, read_bytes, 0);
    side->has_ended |= moved == 0;
    for (ssize_t i = 0; i < moved; i++)
        if (data[i] != byte_at(side->received + (size_t)i))
            fail_msg("byte %zu is wrong", side->received + (size_t)i);
    side->received += moved > 0 ? (size_t)moved : 0;
}

TEST(large_data_arrive_in_both_directions_also_if_one_side_reads_slowly)
{
    struct side client = {0}, server = {0};
    begin(&client, &server, "127.0.0.1");
    while (client.received < BYTES || server.received < BYTES) {
        uv_run(&loop, UV_RUN_NOWAIT);
        talk(&client, BYTES, 50000);
        talk(&server, BYTES, 3000);
        assert_false(client.has_ended || server.has_ended);
    }
    assert_int_equal(hive_tls_peer(client.tls), HIVE_TLS_DRONE);
    assert_int_equal(hive_tls_peer(server.tls), HIVE_TLS_DRONE);
    end(&client, &server);
}

TEST(a_client_can_begin_while_the_server_looks_whether_it_speaks_tls)
{
    struct side client = {0}, server = {0};
    finds_nothing = true;
    begin(&client, &server, "127.0.0.1");
    while (server.received < 100) {
        uv_run(&loop, UV_RUN_NOWAIT);
        talk(&client, 100, 100);
        talk(&server, 0, 100);
        assert_false(client.has_ended || server.has_ended);
    }
    assert_false(finds_nothing);
    end(&client, &server);
}

/* Clients choose how long it takes. One whose certificate took a second could depose every leader. */
TEST(a_long_handshake_delays_no_open_connection)
{
    struct side client = {0}, server = {0}, slow_client = {0}, slow_server = {0};
    int sockets[2];
    begin(&client, &server, "127.0.0.1");
    while (server.received < 100) {
        uv_run(&loop, UV_RUN_NOWAIT);
        talk(&client, 100, 100);
        talk(&server, 0, 100);
    }
    takes_long = true;
    alarm(60); /* else it would never end if the loop waited */
    connect_sockets(sockets);
    assert_int_equal(fcntl(sockets[0], F_SETFL, O_NONBLOCK), 0);
    slow_client.tls = hive_tls_start(&loop, sockets[0], "127.0.0.1", &count, &slow_client.plain);
    slow_server.tls = hive_tls_start(&loop, sockets[1], NULL, &count, &slow_server.plain);
    while (server.received < BYTES) {
        uv_run(&loop, UV_RUN_NOWAIT);
        talk(&client, BYTES, 100);
        talk(&server, 0, 50000);
        talk(&slow_client, 100, 100);
        talk(&slow_server, 0, 100);
    }
    assert_int_equal(slow_server.received, 0);
    takes_long = false;
    while (slow_server.received < 100) {
        uv_run(&loop, UV_RUN_NOWAIT);
        talk(&slow_server, 0, 100);
    }
    alarm(0);
    close(slow_client.plain);
    close(slow_server.plain);
    hive_tls_release(slow_client.tls, false);
    hive_tls_release(slow_server.tls, false);
    end(&client, &server);
}

/* A client at 127.0.0.HOST that sends the first byte of a handshake. */
struct beginner {
    struct side server;
    int client, socket;
};

static void begin_from(struct beginner *beginner, unsigned host)
{
    int sockets[2];
    connect_from((INADDR_LOOPBACK & ~255U) + host, sockets);
    *beginner = (struct beginner){.client = sockets[0], .socket = sockets[1]};
    beginner->server.tls = hive_tls_start(&loop, sockets[1], NULL, &count, &beginner->server.plain);
    assert_int_equal(send(sockets[0], "\x16", 1, MSG_NOSIGNAL), 1);
}

/* Runs the loop until this number of handshakes have begun. */
static void run_until_begun(unsigned handshakes)
{
    do
        uv_run(&loop, UV_RUN_NOWAIT);
    while (begun_count < handshakes);
}

static void run_for_ms(uint64_t ms)
{
    uint64_t end_ns = uv_hrtime() + ms * 1000 * 1000;
    while (uv_hrtime() < end_ns)
        uv_run(&loop, UV_RUN_NOWAIT);
}

static void end_beginners(struct beginner *beginners, size_t beginner_count)
{
    for (size_t i = 0; i < beginner_count; i++) {
        close(beginners[i].client);
        close(beginners[i].server.plain);
        hive_tls_release(beginners[i].server.tls, false);
    }
    while (count)
        uv_run(&loop, UV_RUN_ONCE);
    assert_int_equal(uv_loop_close(&loop), 0);
}

/* 300 costly handshakes per second from one machine kept a restarted queen out of its cluster. */
TEST(a_machine_with_many_handshakes_does_not_delay_those_of_others)
{
    static const unsigned hosts[] = {1, 2, 1, 1, 1};
    enum { CLIENTS = sizeof hosts / sizeof *hosts };
    struct beginner clients[CLIENTS];
    use_certificates();
    uv_loop_init(&loop);
    takes_long = true;
    begun_count = 0;
    for (int i = 0; i < CLIENTS; i++) {
        begin_from(&clients[i], hosts[i]);
        run_until_begun(1);
    }
    run_for_ms(5);
    takes_long = false;
    run_until_begun(CLIENTS);
    int second = begun[1];
    end_beginners(clients, CLIENTS);
    assert_int_equal(second, clients[1].socket);
}

/* A machine can have many addresses. */
TEST(addresses_whose_handshakes_take_long_come_last)
{
    enum { CLIENTS = 5, LONG_MS = 30 };
    struct beginner clients[CLIENTS];
    use_certificates();
    uv_loop_init(&loop);
    begun_count = 0;
    takes_long = true;
    begin_from(&clients[0], 5);
    run_until_begun(1);
    run_for_ms(LONG_MS);
    takes_long = false;
    while (is_looking)
        sched_yield();
    takes_long = true;
    begin_from(&clients[1], 4);
    run_until_begun(2);
    begin_from(&clients[2], 5);
    begin_from(&clients[3], 3);
    begin_from(&clients[4], 4);
    run_for_ms(LONG_MS);
    takes_long = false;
    run_until_begun(CLIENTS);
    int third = begun[2];
    end_beginners(clients, CLIENTS);
    assert_int_equal(third, clients[3].socket);
}

TEST(what_was_written_before_the_end_still_arrives)
{
    struct side client = {0}, server = {0};
    begin(&client, &server, "name.test");
    while (server.sent < 100000) {
        uv_run(&loop, UV_RUN_NOWAIT);
        talk(&server, 100000, 100);
    }
    close(server.plain);
    hive_tls_release(server.tls, true);
    while (!client.has_ended) {
        uv_run(&loop, UV_RUN_NOWAIT);
        talk(&client, 0, 700);
    }
    assert_int_equal(client.received, 100000);
    server = (struct side){.plain = -1};
    end(&client, &server);
}

TEST(the_address_is_copied)
{
    struct side client = {0}, server = {0};
    char host[] = "127.0.0.1";
    begin(&client, &server, host);
    memcpy(host, "127.0.0.9", sizeof host);
    while (server.received < 100 && !client.has_ended) {
        uv_run(&loop, UV_RUN_NOWAIT);
        talk(&client, 100, 100);
        talk(&server, 0, 100);
    }
    assert_int_equal(server.received, 100);
    end(&client, &server);
}

TEST(a_certificate_for_another_address_is_refused_with_the_reason)
{
    struct side client = {0}, server = {0};
    const char *why;
    begin(&client, &server, "127.0.0.9");
    while (!client.has_ended || !server.has_ended) {
        uv_run(&loop, UV_RUN_NOWAIT);
        talk(&client, 100, 100);
        talk(&server, 0, 100);
    }
    assert_int_equal(server.received, 0);
    assert_int_equal(hive_tls_failure(client.tls, &why), -EPROTO);
    assert_string_equal(why, "its certificate is for another address");
    end(&client, &server);
}

/* For tests that write the client's bytes themselves. */
static void end_server(struct side *server, int client)
{
    close(client);
    close(server->plain);
    hive_tls_release(server->tls, true);
    while (count)
        uv_run(&loop, UV_RUN_ONCE);
    assert_int_equal(uv_loop_close(&loop), 0);
}

/* 50 clients, each with an unfinished message of 8 MB, took 480 MB of memory. */
TEST(a_client_cannot_begin_with_a_long_message)
{
    enum { PARTS = 6, PART = 16 * 1000, MESSAGE = (PARTS + 1) * PART };
    static const unsigned char record[] = {22, 3, 1, PART >> 8, PART & 255},
                               hello[] = {1, MESSAGE >> 16, MESSAGE >> 8 & 255, MESSAGE & 255, 3, 3};
    static char part[PART];
    int sockets[2];
    struct side server = {0};
    use_certificates();
    uv_loop_init(&loop);
    connect_sockets(sockets);
    server.tls = hive_tls_start(&loop, sockets[1], NULL, &count, &server.plain);
    memcpy(part, hello, sizeof hello);
    for (int i = 0; i < PARTS; i++, memset(part, 0, sizeof hello)) {
        assert_int_equal(send(sockets[0], record, sizeof record, MSG_NOSIGNAL), sizeof record);
        assert_int_equal(send(sockets[0], part, PART, MSG_NOSIGNAL), PART);
    }
    uint64_t end_ns = uv_hrtime() + (uint64_t)10 * 1000 * 1000 * 1000;
    while (!server.has_ended && uv_hrtime() < end_ns) {
        uv_run(&loop, UV_RUN_NOWAIT);
        talk(&server, 0, 1);
    }
    bool has_ended = server.has_ended;
    end_server(&server, sockets[0]);
    assert_true(has_ended);
}

/* This test keeps TLS 1.3 off. */
TEST(a_client_that_offers_a_newer_version_gets_tls_1_2)
{
    int sockets[2], result;
    gnutls_session_t client;
    gnutls_certificate_credentials_t none;
    struct side server = {0};
    use_certificates();
    uv_loop_init(&loop);
    connect_sockets(sockets);
    assert_int_equal(fcntl(sockets[0], F_SETFL, O_NONBLOCK), 0);
    server.tls = hive_tls_start(&loop, sockets[1], NULL, &count, &server.plain);
    gnutls_certificate_allocate_credentials(&none);
    gnutls_init(&client, GNUTLS_CLIENT | GNUTLS_NONBLOCK | GNUTLS_NO_SIGNAL);
    gnutls_priority_set_direct(client, "NORMAL:-VERS-ALL:+VERS-TLS1.3:+VERS-TLS1.2", NULL);
    gnutls_credentials_set(client, GNUTLS_CRD_CERTIFICATE, none);
    gnutls_transport_set_int(client, sockets[0]);
    while ((result = gnutls_handshake(client)) == GNUTLS_E_AGAIN)
        uv_run(&loop, UV_RUN_NOWAIT);
    gnutls_protocol_t version = gnutls_protocol_get_version(client);
    gnutls_deinit(client);
    gnutls_certificate_free_credentials(none);
    end_server(&server, sockets[0]);
    assert_int_equal(result, 0);
    assert_int_equal(version, GNUTLS_TLS1_2);
}

/* It must not occupy the loop by sending on and on. */
TEST(of_a_client_without_tls_only_a_part_is_read)
{
    static char data[1024 * 1024];
    int sockets[2], unread = 0, before = 0;
    struct side server = {0};
    use_certificates();
    uv_loop_init(&loop);
    connect_sockets(sockets);
    assert_in_range(send(sockets[0], data, sizeof data, MSG_DONTWAIT), 100000, sizeof data);
    while (before < 100000) /* the system passes it on */
        assert_int_equal(ioctl(sockets[1], FIONREAD, &before), 0);
    server.tls = hive_tls_start(&loop, sockets[1], NULL, &count, &server.plain);
    while (!server.has_ended) {
        uv_run(&loop, UV_RUN_NOWAIT);
        talk(&server, 0, 1);
    }
    assert_int_equal(ioctl(sockets[1], FIONREAD, &unread), 0);
    assert_in_range(unread, 1, INT_MAX);
    assert_in_range(recv(sockets[0], data, sizeof data, 0), 1, sizeof data);
    assert_memory_equal(data, "HTTP/1.1 421", 12);
    close(server.plain);
    hive_tls_release(server.tls, true);
    while (count)
        uv_run(&loop, UV_RUN_ONCE);
    assert_int_equal(uv_loop_close(&loop), 0);
    close(sockets[0]);
}

/* A request with these organizational units. */
static void request_as(gnutls_pk_algorithm_t kind, const char *unit, int units, char text[64 * 1024])
{
    gnutls_x509_privkey_t key;
    gnutls_x509_crq_t request;
    size_t bytes = (size_t)64 * 1024;
    gnutls_x509_privkey_init(&key);
    gnutls_x509_crq_init(&request);
    assert_int_equal(gnutls_x509_privkey_generate(key, kind, kind == GNUTLS_PK_RSA ? 2048 : 256, 0), 0);
    assert_int_equal(gnutls_x509_crq_set_key(request, key), 0);
    for (int i = 0; i < units; i++)
        assert_int_equal(gnutls_x509_crq_set_dn_by_oid(request, GNUTLS_OID_X520_ORGANIZATIONAL_UNIT_NAME, 0,
                                                       unit, (unsigned)strlen(unit)),
                         0);
    assert_int_equal(gnutls_x509_crq_sign2(request, key, GNUTLS_DIG_SHA256, 0), 0);
    assert_int_equal(gnutls_x509_crq_export(request, GNUTLS_X509_FMT_PEM, text, &bytes), 0);
    gnutls_x509_crq_deinit(request);
    gnutls_x509_privkey_deinit(key);
}

/* Issues a drone's certificate, and returns its subject. */
static int issue(const char *request, const char *host, char subject[256])
{
    struct hive_buffer authority_key = {0}, authority = {0}, text = {0};
    struct hive_error error;
    hive_key_create(&authority_key);
    hive_authority_create(authority_key.data, &authority);
    struct hive_certificate_order order = {.authority = authority.data,
                                           .authority_key = authority_key.data,
                                           .request = request,
                                           .hosts = (const char *const[]){host, NULL},
                                           .is_drone = true,
                                           .lifetime_s = 90};
    int result = hive_certificate_issue(&order, &text, &error);
    if (!result) {
        gnutls_x509_crt_t certificate;
        size_t bytes = 256;
        gnutls_datum_t data = {.data = (unsigned char *)text.data, .size = (unsigned)strlen(text.data)};
        gnutls_x509_crt_init(&certificate);
        assert_int_equal(gnutls_x509_crt_import(certificate, &data, GNUTLS_X509_FMT_PEM), 0);
        assert_int_equal(gnutls_x509_crt_get_dn(certificate, subject, &bytes), 0);
        gnutls_x509_crt_deinit(certificate);
    }
    hive_buffer_finish(&authority_key);
    hive_buffer_finish(&authority);
    hive_buffer_finish(&text);
    return result;
}

TEST(who_asks_for_a_certificate_chooses_neither_its_name_nor_its_size)
{
    static char request[64 * 1024];
    char subject[256], host[5000];
    request_as(GNUTLS_PK_ECDSA, "queen", 1, request);
    assert_int_equal(issue(request, "127.0.0.1", subject), 0);
    assert_null(strstr(subject, "queen"));
    assert_non_null(strstr(subject, "OU=drone"));
    request_as(GNUTLS_PK_ECDSA, "0123456789012345678901234567890123456789012345678901234567890123", 200,
               request);
    assert_int_equal(issue(request, "127.0.0.1", subject), 0);
    request_as(GNUTLS_PK_RSA, "drone", 1, request);
    assert_int_equal(issue(request, "127.0.0.1", subject), -EINVAL);
    request_as(GNUTLS_PK_ECDSA, "drone", 1, request);
    memset(host, 'a', sizeof host - 1);
    host[sizeof host - 1] = '\0';
    assert_int_equal(issue(request, host, subject), -EINVAL);
    assert_int_equal(issue(request, "\xff\xfe", subject), -EINVAL);
}

/* openssl makes such authorities, too. */
TEST(an_authority_can_have_another_kind_of_key)
{
    const struct {
        gnutls_pk_algorithm_t kind;
        unsigned bits;
    } keys[] = {{GNUTLS_PK_EDDSA_ED25519, 256}, {GNUTLS_PK_RSA, 2048}, {GNUTLS_PK_ECDSA, 384}};
    static char request[64 * 1024], authority_key[64 * 1024];
    request_as(GNUTLS_PK_ECDSA, "drone", 1, request);
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) {
        struct hive_buffer authority = {0}, text = {0};
        gnutls_x509_privkey_t key;
        gnutls_x509_crt_t issuer, certificate;
        unsigned status = 1;
        size_t bytes = sizeof authority_key;
        gnutls_x509_privkey_init(&key);
        assert_int_equal(gnutls_x509_privkey_generate(key, keys[i].kind, keys[i].bits, 0), 0);
        assert_int_equal(
            gnutls_x509_privkey_export_pkcs8(key, GNUTLS_X509_FMT_PEM, NULL, 0, authority_key, &bytes), 0);
        gnutls_x509_privkey_deinit(key);
        hive_authority_create(authority_key, &authority);
        struct hive_certificate_order order = {.authority = authority.data,
                                               .authority_key = authority_key,
                                               .request = request,
                                               .hosts = (const char *const[]){"127.0.0.1", NULL},
                                               .lifetime_s = 90};
        assert_int_equal(hive_certificate_issue(&order, &text, NULL), 0);
        gnutls_x509_crt_init(&issuer);
        gnutls_x509_crt_init(&certificate);
        gnutls_datum_t data = {.data = (unsigned char *)authority.data, .size = (unsigned)authority.size};
        assert_int_equal(gnutls_x509_crt_import(issuer, &data, GNUTLS_X509_FMT_PEM), 0);
        data = (gnutls_datum_t){.data = (unsigned char *)text.data, .size = (unsigned)text.size};
        assert_int_equal(gnutls_x509_crt_import(certificate, &data, GNUTLS_X509_FMT_PEM), 0);
        assert_int_equal(gnutls_x509_crt_verify(certificate, &issuer, 1, 0, &status), 0);
        assert_int_equal(status, 0);
        gnutls_x509_crt_deinit(certificate);
        gnutls_x509_crt_deinit(issuer);
        hive_buffer_finish(&authority);
        hive_buffer_finish(&text);
    }
}

enum { CROWD = 64, CROWD_BYTES = 48000 };

/* All clients, which have no certificate, send at once. Returns the most that the server has received in one
 * iteration of the loop. */
static size_t receive_from_crowd(bool is_exempt)
{
    struct side clients[CROWD] = {0}, servers[CROWD] = {0};
    int sockets[CROWD][2];
    size_t most = 0;
    use_certificates();
    char *ca = hive_format("%s/ca.pem", directory), *own = hive_format("%s/node.pem", directory),
         *key = hive_format("%s/node-key.pem", directory);
    uv_loop_init(&loop);
    assert_int_equal(hive_tls_use(&(struct hive_tls_files){.ca = ca}, NULL), 0);
    for (size_t i = 0; i < CROWD; i++) {
        connect_sockets(sockets[i]);
        assert_int_equal(fcntl(sockets[i][0], F_SETFL, O_NONBLOCK), 0);
        clients[i].tls = hive_tls_start(&loop, sockets[i][0], "127.0.0.1", &count, &clients[i].plain);
    }
    assert_int_equal(hive_tls_use(&(struct hive_tls_files){ca, own, key}, NULL), 0);
    for (size_t i = 0; i < CROWD; i++) {
        servers[i].tls = hive_tls_start(&loop, sockets[i][1], NULL, &count, &servers[i].plain);
        while (!servers[i].received) {
            uv_run(&loop, UV_RUN_NOWAIT);
            talk(&clients[i], 1, 1);
            talk(&servers[i], 0, 1);
        }
        assert_int_equal(hive_tls_peer(servers[i].tls), HIVE_TLS_CLIENT);
        if (is_exempt)
            hive_tls_exempt(servers[i].tls);
    }
    for (size_t total = CROWD, before = total; total < (size_t)CROWD * CROWD_BYTES; before = total) {
        total = 0;
        uv_run(&loop, UV_RUN_NOWAIT);
        for (size_t i = 0; i < CROWD; i++) {
            talk(&clients[i], CROWD_BYTES, 1);
            talk(&servers[i], 0, CROWD_BYTES);
            assert_false(servers[i].has_ended);
            total += servers[i].received;
        }
        most = total - before > most ? total - before : most;
    }
    for (size_t i = 1; i < CROWD; i++) {
        close(clients[i].plain);
        close(servers[i].plain);
        hive_tls_release(clients[i].tls, false);
        hive_tls_release(servers[i].tls, false);
    }
    end(&clients[0], &servers[0]);
    free(ca);
    free(own);
    free(key);
    return most;
}

/* A thousand of them could keep the leader in the HTTP parser until it was deposed. */
TEST(unknown_clients_share_a_limited_number_of_bytes_in_each_iteration)
{
    assert_in_range(receive_from_crowd(false), 1, 300 * 1024);
    assert_in_range(receive_from_crowd(true), 1024 * 1024, SIZE_MAX);
}

/* Appends a record with up to 16 bytes of data (RFC 5288, section 3). GnuTLS would not send an empty one. */
static void append_record(struct hive_buffer *records, gnutls_session_t session, uint64_t number,
                          const char *data, size_t bytes)
{
    enum { DATA = 23, TAG_BYTES = 16 };
    gnutls_datum_t salt, key;
    gnutls_aead_cipher_hd_t cipher;
    uint64_t sequence = htobe64(number);
    uint8_t nonce[12], sealed[32], covered[13] = {[8] = DATA, 3, 3, 0, (uint8_t)bytes};
    size_t sealed_bytes = sizeof sealed;
    assert_int_equal(gnutls_record_get_state(session, 0, NULL, &salt, &key, NULL), 0);
    memcpy(nonce, salt.data, 4);
    memcpy(nonce + 4, &sequence, sizeof sequence);
    memcpy(covered, &sequence, sizeof sequence);
    gnutls_aead_cipher_init(&cipher, GNUTLS_CIPHER_AES_256_GCM, &key);
    gnutls_aead_cipher_encrypt(cipher, nonce, sizeof nonce, covered, sizeof covered, TAG_BYTES, data, bytes,
                               sealed, &sealed_bytes);
    gnutls_aead_cipher_deinit(cipher);
    const uint8_t head[] = {DATA, 3, 3, 0, (uint8_t)(sizeof sequence + sealed_bytes)};
    hive_buffer_append(records, head, sizeof head);
    hive_buffer_append(records, &sequence, sizeof sequence);
    hive_buffer_append(records, sealed, sealed_bytes);
}

/* GnuTLS drops them without returning. Four connections could depose the leader. */
TEST(empty_records_count_for_the_share_of_unknown_clients)
{
    enum { ROUNDS = 10, EMPTY = 150 };
    struct side server = {0};
    int sockets[2];
    gnutls_session_t client;
    gnutls_certificate_credentials_t none;
    struct hive_buffer records = {0};
    use_certificates();
    uv_loop_init(&loop);
    connect_sockets(sockets);
    assert_int_equal(fcntl(sockets[0], F_SETFL, O_NONBLOCK), 0);
    server.tls = hive_tls_start(&loop, sockets[1], NULL, &count, &server.plain);
    gnutls_certificate_allocate_credentials(&none);
    gnutls_init(&client, GNUTLS_CLIENT | GNUTLS_NONBLOCK);
    gnutls_priority_set_direct(client, "NORMAL:-CIPHER-ALL:+AES-256-GCM", NULL);
    gnutls_credentials_set(client, GNUTLS_CRD_CERTIFICATE, none);
    gnutls_transport_set_int(client, sockets[0]);
    while (gnutls_handshake(client) == GNUTLS_E_AGAIN)
        uv_run(&loop, UV_RUN_NOWAIT);
    for (size_t i = 0; i < (size_t)ROUNDS * (EMPTY + 1); i++) {
        char byte = byte_at(i / (EMPTY + 1));
        size_t bytes = i % (EMPTY + 1) == EMPTY;
        append_record(&records, client, i + 1, &byte, bytes);
    }
    assert_int_equal(send(sockets[0], records.data, records.size, 0), records.size);
    hive_buffer_finish(&records);
    while (server.received < ROUNDS) {
        reads = 0;
        uv_run(&loop, UV_RUN_NOWAIT);
        assert_in_range(reads, 0, 1500); /* of about 3,000 */
        talk(&server, 0, ROUNDS);
        assert_false(server.has_ended);
    }
    gnutls_deinit(client);
    gnutls_certificate_free_credentials(none);
    close(sockets[0]);
    close(server.plain);
    hive_tls_release(server.tls, false);
    while (count)
        uv_run(&loop, UV_RUN_ONCE);
    assert_int_equal(uv_loop_close(&loop), 0);
}

TEST(the_certificates_are_removed)
{
    assert_int_equal(hive_file_remove_tree(directory, NULL), 0);
}
