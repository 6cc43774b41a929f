/* Both loopback addresses are tried, since a server on "localhost" may listen on either. */
#include "supervisor/probe.h"

#include <errno.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include "hive/http_client.h"
#include "hive/memory.h"
#include "supervisor/ports.h"

static int try_connect(const struct sockaddr *address, socklen_t bytes)
{
    int connection = socket(address->sa_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (connection < 0)
        return -errno;
    int result = connect(connection, address, bytes) < 0 ? -errno : 0;
    close(connection);
    return result;
}

static int probe_tcp(uint16_t port, struct hive_error *error)
{
    struct sockaddr_in ipv4 = {
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    struct sockaddr_in6 ipv6 = {
        .sin6_family = AF_INET6, .sin6_port = htons(port), .sin6_addr = in6addr_loopback};
    int result = try_connect((struct sockaddr *)&ipv4, sizeof ipv4);
    if (!result || !try_connect((struct sockaddr *)&ipv6, sizeof ipv6))
        return 0;
    return hive_error_set(error, result, "cannot connect to port %d: %s", port, strerror(-result));
}

/* libcurl resolves "localhost" itself, to both addresses. A redirect is a success, and is not followed. */
static int probe_http(const struct check_spec *check, uint16_t port, struct hive_error *error)
{
    struct hive_http_response response;
    char *url = hive_format("http://localhost:%d%s", port, check->path);
    /* The supervisor ends a check that is late. */
    struct hive_http_request request = {.method = "GET", .url = url, .timeout_ms = 2 * check->timeout_ms};
    int result = hive_http_call(&request, &response, NULL);
    if (result)
        hive_error_set(error, result, "no HTTP answer from port %d: %s", port, response.failure);
    else if (response.status >= 400)
        result = hive_error_set(error, -EIO, "HTTP status %d from port %d", response.status, port);
    hive_http_response_finish(&response);
    free(url);
    return result;
}

int probe_run(const struct check_spec *check, const char *ports, struct hive_error *error)
{
    uint16_t port = (uint16_t)(check->port_name ? ports_find(ports, check->port_name) : check->port);
    return check->kind == CHECK_HTTP ? probe_http(check, port, error) : probe_tcp(port, error);
}
