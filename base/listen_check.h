/* SPDX-License-Identifier: Apache-2.0 */
/* Finds out whether a server on this machine could listen at an address, before a configuration
 * names it. Nothing is sent to that address. A DNS name blocks for the resolver. Any thread. */
#ifndef RINGKEEP_BASE_LISTEN_CHECK_H
#define RINGKEEP_BASE_LISTEN_CHECK_H

#include <stdbool.h>

enum listen_verdict {
    LISTEN_POSSIBLE,
    /* A server on all interfaces would start, and others may still reach it, as through NAT. */
    LISTEN_UNRESOLVED, /* the name has no address here */
    LISTEN_ELSEWHERE,  /* none of the name's addresses belongs to this machine */
    /* A server would not start, unless it has other privileges or another network namespace. */
    LISTEN_FOREIGN, /* the IP address does not belong to this machine */
    LISTEN_TAKEN,   /* another socket has the port */
    LISTEN_DENIED,  /* the system refuses for another reason */
};

#define LISTEN_TEXT 512u

/* `host` is an IP address, with or without brackets, or a DNS name. A name stands for all
 * interfaces, and localhost for 127.0.0.1. Port 0 checks only the host. `why` gets a clause that
 * names the address and the cause, or "". */
enum listen_verdict listen_check(const char *host, unsigned port, char why[LISTEN_TEXT]);

static inline bool listen_fails(enum listen_verdict verdict)
{
    return verdict >= LISTEN_FOREIGN;
}

#endif
