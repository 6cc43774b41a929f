/* In its own file, because the kernel header with all of tcp_info conflicts with the C library
 * header that libuv includes. */
#include <linux/tcp.h>
#include <netinet/in.h>
#include <stdint.h>
#include <sys/socket.h>

#include "httpd/connections.h"

uint64_t connection_moved_bytes(int socket)
{
    struct tcp_info info = {0};
    socklen_t bytes = sizeof info;
    if (getsockopt(socket, IPPROTO_TCP, TCP_INFO, &info, &bytes))
        return UINT64_MAX;
    return info.tcpi_bytes_acked + info.tcpi_bytes_received;
}
