/* SPDX-License-Identifier: Apache-2.0 */
/* Who last fetched this process's metrics, and who was last refused. It outlives a reload, which
 * replaces the HTTP threads. Thread-safe. */
#ifndef RINGKEEP_APPLIANCE_STATE_SCRAPES_H
#define RINGKEEP_APPLIANCE_STATE_SCRAPES_H

#include <netinet/in.h>
#include <stdbool.h>
#include <stdint.h>

struct scrape {
    char from[INET6_ADDRSTRLEN]; /* "" if there was none */
    uint64_t at_ms;              /* monotonic */
};
struct scrapes {
    struct scrape served;
    struct scrape refused; /* for a credential that it sent, and not served since */
};

void scrapes_note(const char *from, bool served, uint64_t now_ms);
struct scrapes scrapes_last(void);

#endif
