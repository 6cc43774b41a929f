/* Requests whose server was replaced do not wait for a connection to it. */
#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "http/http_withdraw.h"
#include "lib/loop.h"
#include "lib/unit.h"

#define HOUR_MS 3600000

static void take(struct hive_http_response *response, void *result)
{
    *(struct hive_http_response *)result = *response;
}

/* If a kept connection ends without an answer, curl opens another one. A full listen queue drops its SYN. */
static void withdraw_around_a_reconnection(int turns_before)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t bytes = sizeof address;
    int listener = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0), filler = socket(AF_INET, SOCK_STREAM, 0);
    assert_int_equal(bind(listener, (struct sockaddr *)&address, bytes), 0);
    assert_int_equal(listen(listener, 0), 0);
    assert_int_equal(getsockname(listener, (struct sockaddr *)&address, &bytes), 0);
    char url[64], received[4096];
    snprintf(url, sizeof url, "http://127.0.0.1:%d/", ntohs(address.sin_port));
    const struct hive_http_request request = {.method = "DELETE", .url = url, .timeout_ms = HOUR_MS};
    const char *answer = "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n";
    struct hive_http_response first = {0}, second = {0};
    loop_open();
    struct hive_http_client *client = hive_http_client_attach(&test_loop);

    int kept;
    hive_http_client_start(client, &request, take, &first);
    LOOP_POLL_UNTIL((kept = accept(listener, NULL, NULL)) >= 0);
    LOOP_POLL_UNTIL(recv(kept, received, sizeof received, MSG_DONTWAIT) > 0);
    assert_int_equal(write(kept, answer, strlen(answer)), strlen(answer));
    LOOP_UNTIL(first.status == 200);

    hive_http_client_start(client, &request, take, &second);
    LOOP_POLL_UNTIL(recv(kept, received, sizeof received, MSG_DONTWAIT) > 0);
    assert_int_equal(connect(filler, (struct sockaddr *)&address, bytes), 0);
    close(kept);
    LOOP_POLL_UNTIL(turns_before-- == 0);
    http_client_withdraw(client, "successor", HOUR_MS, "replaced");
    LOOP_UNTIL(second.error_number);
    assert_true(second.was_sent);

    hive_http_client_destroy(client);
    loop_close();
    close(filler);
    close(listener);
}

TEST(a_reconnection_is_ended)
{
    withdraw_around_a_reconnection(10);
}

TEST(no_reconnection_begins)
{
    withdraw_around_a_reconnection(0);
}
