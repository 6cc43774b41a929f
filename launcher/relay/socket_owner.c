/* sock_diag(7) finds a socket by its addresses at once. On kernels without it, the list of all sockets in
 * /proc is searched. */
#include "relay/socket_owner.h"

#include <dirent.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define FAMILY_MAX 32 /* the most processes that are searched */

static bool look_up(const struct inet_diag_sockid *id, unsigned long *inode)
{
    const struct {
        struct nlmsghdr head;
        struct inet_diag_req_v2 body;
    } request = {
        {.nlmsg_len = sizeof request, .nlmsg_type = SOCK_DIAG_BY_FAMILY, .nlmsg_flags = NLM_F_REQUEST},
        {.sdiag_family = AF_INET, .sdiag_protocol = IPPROTO_TCP, .idiag_states = ~0U, .id = *id}};
    struct {
        struct nlmsghdr head;
        struct inet_diag_msg body;
    } reply = {0};
    int kernel = socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_SOCK_DIAG);
    if (kernel < 0)
        return false;
    bool is_found = send(kernel, &request, sizeof request, 0) > 0 &&
                    recv(kernel, &reply, sizeof reply, 0) == sizeof reply &&
                    reply.head.nlmsg_type == SOCK_DIAG_BY_FAMILY &&
                    reply.body.id.idiag_dport == id->idiag_dport;
    close(kernel);
    *inode = reply.body.idiag_inode;
    return is_found;
}

static unsigned long search_list(const struct inet_diag_sockid *id)
{
    char line[256], ends[40], inode[24] = "";
    FILE *list = fopen("/proc/net/tcp", "re");
    if (!list)
        return 0;
    snprintf(ends, sizeof ends, ": %08X:%04X %08X:%04X ", id->idiag_src[0], ntohs(id->idiag_sport),
             id->idiag_dst[0], ntohs(id->idiag_dport));
    while (fgets(line, sizeof line, list))
        if (strstr(line, ends) && sscanf(line, "%*s %*s %*s %*s %*s %*s %*s %*s %*s %23s", inode) == 1)
            break;
    fclose(list);
    return strtoul(inode, NULL, 10);
}

unsigned long socket_peer_inode(int connection)
{
    struct sockaddr_in own = {0}, peer = {0};
    socklen_t bytes = sizeof own;
    unsigned long inode;
    if (getsockname(connection, (struct sockaddr *)&own, &bytes) ||
        getpeername(connection, (struct sockaddr *)&peer, &bytes))
        return 0;
    const struct inet_diag_sockid id = {.idiag_sport = peer.sin_port,
                                        .idiag_dport = own.sin_port,
                                        .idiag_src = {peer.sin_addr.s_addr},
                                        .idiag_dst = {own.sin_addr.s_addr},
                                        .idiag_cookie = {INET_DIAG_NOCOOKIE, INET_DIAG_NOCOOKIE}};
    return look_up(&id, &inode) ? inode : search_list(&id);
}

static bool has_open(long pid, unsigned long inode)
{
    char path[48], wanted[40], target[40];
    int bytes = snprintf(wanted, sizeof wanted, "socket:[%lu]", inode);
    snprintf(path, sizeof path, "/proc/%ld/fd", pid);
    DIR *descriptors = opendir(path);
    if (!descriptors)
        return false;
    bool is_found = false;
    for (const struct dirent *entry; !is_found && (entry = readdir(descriptors));)
        is_found = readlinkat(dirfd(descriptors), entry->d_name, target, sizeof target) == bytes &&
                   memcmp(target, wanted, (size_t)bytes) == 0;
    closedir(descriptors);
    return is_found;
}

bool socket_is_owned_by(unsigned long inode, pid_t pid)
{
    long family[FAMILY_MAX] = {pid};
    for (size_t i = 0, count = 1; i < count; i++) {
        char path[80], child[16];
        if (has_open(family[i], inode))
            return true;
        snprintf(path, sizeof path, "/proc/%ld/task/%ld/children", family[i], family[i]);
        FILE *children = fopen(path, "re");
        if (!children)
            continue;
        while (count < FAMILY_MAX && fscanf(children, "%15s", child) == 1)
            family[count++] = strtol(child, NULL, 10);
        fclose(children);
    }
    return false;
}
