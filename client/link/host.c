/* SPDX-License-Identifier: Apache-2.0 */
/* Resolves host names. The library starts no threads, so only resolver timeouts limit a lookup.
 *
 * Lookups block the calling thread, so the client caches them. While another member is up, it
 * resolves only new names and those of unreachable members. When all seem to be down, it tries
 * each at its cached address before it waits for a full lookup, because a member may have
 * returned unnoticed. */
#include "client/link/host.h"

#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"

/* Splits "host:port" or "[v6]:port" in place. */
static bool split_address(char *address, const char **host, const char **port)
{
    char *colon = strrchr(address, ':');
    if (colon == NULL || colon == address) {
        return false;
    }
    *colon = '\0';
    *port = colon + 1;
    *host = address;
    if (address[0] == '[' && colon[-1] == ']') {
        colon[-1] = '\0';
        *host = address + 1;
    }
    return true;
}

static bool look_up(const char *name,
                    const char *port,
                    struct os_lookup how,
                    struct client_host *out)
{
    const unsigned count = os_resolve(name, port, how, out->address, LIMIT_HOST_ADDRESSES);
    if (count > 0) {
        out->count = count;
    }
    return count > 0;
}

static bool look_up_briefly(enum client_lookup how,
                            const char *name,
                            const char *port,
                            struct client_host *out)
{
    const struct os_lookup brief = { .first_server = how == LOOKUP_HURRIED,
                                     .timeout_ms = LIMIT_LOOKUP_MS };
    return look_up(name, port, brief, out);
}

/* Each further server and search domain would add a timeout, so they need a prompt first answer. */
static void look_up_hurriedly(const char *name, const char *port, struct client_host *out)
{
    const uint64_t prompt_ms = clock_mono_ms(clock_system()) + LIMIT_LOOKUP_MS / 2;
    if (!look_up_briefly(LOOKUP_HURRIED, name, port, out) &&
        clock_mono_ms(clock_system()) < prompt_ms) {
        (void)look_up_briefly(LOOKUP_BRIEF, name, port, out);
    }
}

void client_host_resolve(const char *address, enum client_lookup how, struct client_host *host)
{
    char copy[LIMIT_ADDRESS];
    const char *name = NULL, *port = NULL;
    (void)snprintf(copy, sizeof(copy), "%s", address);
    if (!split_address(copy, &name, &port) ||
        look_up(name, port, (struct os_lookup){ .numeric = true }, host)) {
        return;
    }
    if (how == LOOKUP_HURRIED) {
        look_up_hurriedly(name, port, host);
    } else if (how == LOOKUP_BRIEF) {
        (void)look_up_briefly(how, name, port, host);
    } else if (how == LOOKUP_FULL) {
        (void)look_up(name, port, (struct os_lookup){ 0 }, host);
    }
}
