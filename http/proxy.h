/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the real client behind a proxy, from the PROXY protocol (versions 1 and 2) or from
 * X-Forwarded-For. Addresses are IPv6 or IPv4-mapped. Pure functions. */
#ifndef RINGKEEP_HTTP_PROXY_H
#define RINGKEEP_HTTP_PROXY_H

#include "base/bytes.h"
#include "http/limits.h"

#define NET_ADDRESS 16u

struct proxy_list {
    struct proxy_range {
        uint8_t address[NET_ADDRESS];
        unsigned bits;
    } ranges[LIMIT_PROXY_RANGES];
    size_t count;
};

/* Adds addresses and networks such as 10.0.0.0/8, separated by commas or blanks. */
bool proxy_list_add(struct proxy_list *l, const char *text);
bool proxy_list_has(const struct proxy_list *l, const uint8_t address[NET_ADDRESS]);

/* Parses the PROXY header that starts `data`. *size is its length, or 0 if it is incomplete.
 * `client` is unchanged if the header names no TCP client, as in a proxy's own health check. */
enum err proxy_header_parse(struct bytes data, size_t *size, uint8_t client[NET_ADDRESS]) MUST_USE;

/* Reads one X-Forwarded-For line; call it for each in order, starting with *found false. The client
 * is the last address that is not a listed proxy, since anyone can forge those before it. */
void proxy_forwarded_parse(const struct proxy_list *l,
                           const char *line,
                           bool *found,
                           uint8_t client[NET_ADDRESS]);

#endif
