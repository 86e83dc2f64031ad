/* SPDX-License-Identifier: Apache-2.0 */
/* Tries an address with a socket that is bound but never listens. */
#include "base/listen_check.h"

#include <arpa/inet.h>
#include <errno.h>
#include <ifaddrs.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/address.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/os/os.h"

#define LOOKUP_MS 2000u /* for each name server */
#define NAME_ADDRESSES 16u
#define OWN_TEXT 160u

/* Returns 0 or an errno value. SO_REUSEADDR ignores closed connections, as the servers do. */
static int try_bind(const struct os_address *address)
{
    struct sockaddr_storage at = { 0 };
    const int on = 1;
    memcpy(&at, address->data, address->size);
    FD_SCOPED fd = socket(at.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) != 0 ||
        bind(fd, (const struct sockaddr *)&at, (socklen_t)address->size) != 0) {
        return errno;
    }
    return 0;
}

static int try_ip(const char *ip, unsigned port)
{
    struct os_address address;
    char service[16];
    (void)snprintf(service, sizeof service, "%u", port);
    if (os_resolve(ip, service, (struct os_lookup){ .numeric = true }, &address, 1) == 0) {
        return EADDRNOTAVAIL; /* its zone names no interface */
    }
    return try_bind(&address);
}

static int try_name(const char *name, unsigned port)
{
    if (strcasecmp(name, "localhost") == 0) {
        return try_ip("127.0.0.1", port);
    }
    const int code = try_ip("::", port);
    return code == EAFNOSUPPORT ? try_ip("0.0.0.0", port) : code;
}

/* Lists as many of this machine's addresses of a family as fit, so that a typing error shows. */
static void list_own(int family, char out[OWN_TEXT])
{
    struct ifaddrs *all = NULL;
    size_t used = 0;
    out[0] = '\0';
    if (getifaddrs(&all) != 0) {
        return;
    }
    for (const struct ifaddrs *a = all; a != NULL; a = a->ifa_next) {
        const size_t offset = family == AF_INET ? offsetof(struct sockaddr_in, sin_addr)
                                                : offsetof(struct sockaddr_in6, sin6_addr);
        char text[OS_IP_TEXT];
        if (a->ifa_addr == NULL || a->ifa_addr->sa_family != family ||
            inet_ntop(family, (const char *)a->ifa_addr + offset, text, sizeof text) == NULL) {
            continue;
        }
        const int size =
            snprintf(out + used, OWN_TEXT - used, "%s%s", used == 0 ? ", which has " : ", ", text);
        if (size < 0 || (size_t)size >= OWN_TEXT - used) {
            out[used] = '\0';
            break;
        }
        used += (size_t)size;
    }
    freeifaddrs(all);
}

static enum listen_verdict check_name(const char *name, char why[LISTEN_TEXT])
{
    struct os_address found[NAME_ADDRESSES];
    const unsigned count =
        os_resolve(name, "0", (struct os_lookup){ .timeout_ms = LOOKUP_MS }, found, NAME_ADDRESSES);
    if (count == 0) {
        (void)snprintf(why, LISTEN_TEXT, "the name %.253s does not resolve on this machine", name);
        return LISTEN_UNRESOLVED;
    }
    for (unsigned i = 0; i < count; i++) {
        if (try_bind(&found[i]) == 0) {
            return LISTEN_POSSIBLE;
        }
    }
    (void)snprintf(why, LISTEN_TEXT, "the name %.253s resolves to no address of this machine",
                   name);
    return LISTEN_ELSEWHERE;
}

enum listen_verdict listen_check(const char *host, unsigned port, char why[LISTEN_TEXT])
{
    char bare[LIMIT_ADDRESS], own[OWN_TEXT];
    const char *begin = host[0] == '[' ? host + 1 : host;
    (void)snprintf(bare, sizeof bare, "%.*s", (int)strcspn(begin, "]"), begin);
    const bool is_ip = address_is_ip(bare);
    const int code = is_ip ? try_ip(bare, port) : try_name(bare, port);
    why[0] = '\0';
    if (code == 0) {
        return is_ip ? LISTEN_POSSIBLE : check_name(bare, why);
    }
    if (is_ip && (code == EADDRNOTAVAIL || code == EAFNOSUPPORT)) {
        list_own(strchr(bare, ':') != NULL ? AF_INET6 : AF_INET, own);
        (void)snprintf(why, LISTEN_TEXT, "%.253s is not an address of this machine%s", bare, own);
        return LISTEN_FOREIGN;
    }
    if (code == EADDRINUSE) {
        (void)snprintf(why, LISTEN_TEXT, "port %u of %.253s is in use", port, bare);
        return LISTEN_TAKEN;
    }
    (void)snprintf(why, LISTEN_TEXT, "cannot listen at port %u of %.253s: %.100s", port, bare,
                   strerror(code));
    return LISTEN_DENIED;
}
