/* HOST:PORT. Hosts are names or IPv4 addresses, or IPv6 addresses in brackets. Thread-safe. */
#ifndef HIVE_ADDRESS_H
#define HIVE_ADDRESS_H

#include <netinet/in.h>
#include <stdbool.h>
#include <stdint.h>

#include "hive/error.h"
#include "hive/limits.h"

struct hive_address {
    char host[HIVE_ADDRESS_BYTES]; /* without brackets */
    uint16_t port;                 /* 1–65535; 0 only if the caller allows it */
};

/* Parses "HOST:PORT". Port 0 is valid here, for binding to any port. Returns 0, or -EINVAL with a message
 * that shows the right form. */
int hive_address_parse(const char *text, struct hive_address *address, struct hive_error *error);

/* The reverse. IPv6 hosts get brackets. */
void hive_address_format(const struct hive_address *address, char text[HIVE_ADDRESS_BYTES]);

/* If `text` is an address, writes it to `normal` as the cluster spells it, and returns that. Otherwise
 * returns `text`, which may be NULL. */
const char *hive_address_normalize(const char *text, char normal[HIVE_ADDRESS_BYTES]);

/* The IPv4 address of a network interface ("lo", "eth0"). Returns 0, or -ENODEV with a message that lists the
 * interfaces. */
int hive_address_of_interface(const char *interface, char host[HIVE_ADDRESS_BYTES], struct hive_error *error);

/* Resolves the host. Names may need DNS and block; addresses never do. */
int hive_address_resolve(const struct hive_address *address, struct sockaddr_storage *socket_address,
                         socklen_t *bytes, struct hive_error *error);

/* The local address that this machine uses to reach `remote`. No packet is sent. */
int hive_address_toward(const struct hive_address *remote, char host[HIVE_ADDRESS_BYTES],
                        struct hive_error *error);

/* The local address of an IPv4 or IPv6 socket. 0 or a negative errno. */
int hive_address_of_socket(int descriptor, struct hive_address *address);

/* True for a loopback address. */
bool hive_address_is_loopback(const struct sockaddr_storage *socket_address);

/* The same for HOST:PORT. Names other than "localhost" are not resolved, and count as false. */
bool hive_address_text_is_loopback(const char *text);

#endif
