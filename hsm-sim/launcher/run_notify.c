/* SPDX-License-Identifier: Apache-2.0 */
/* Sends status datagrams to the service manager, and feeds its watchdog from the daemon's
 * heartbeat. */
#include "hsm-sim/launcher/run_notify.h"

#include <fcntl.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/parse.h"

#define HEARTBEAT_MIN_MS 20u
#define HEARTBEAT_MAX_MS 500u
#define RESTART_USEC "300000000" /* TimeoutStartSec of the unit */

static struct sockaddr_un manager;
static socklen_t manager_size;
static uint64_t watchdog_ms; /* 0: the manager has no watchdog on this process */

/* Accepts a path, or "@name" for an abstract socket. Returns the address size, or 0 if invalid. */
static socklen_t fill_address(const char *path, struct sockaddr_un *out)
{
    const size_t size = strlen(path);
    if ((path[0] != '/' && path[0] != '@') || size < 2 || size >= sizeof out->sun_path) {
        return 0;
    }
    out->sun_family = AF_UNIX;
    memcpy(out->sun_path, path, size + 1);
    if (path[0] == '@') {
        out->sun_path[0] = 0;
    }
    return (socklen_t)(offsetof(struct sockaddr_un, sun_path) + size + (path[0] == '/' ? 1 : 0));
}

bool run_notify_open(void)
{
    const char *path = getenv("NOTIFY_SOCKET");
    if (path == NULL) {
        manager_size = 0;
    } else {
        manager_size = fill_address(path, &manager);
    }
    const char *usec = getenv("WATCHDOG_USEC"), *pid = getenv("WATCHDOG_PID");
    if (usec != NULL && (pid == NULL || decimal_prefix(pid, NULL) == (uint64_t)getpid())) {
        watchdog_ms = decimal_prefix(usec, NULL) / 1000;
    }
    (void)unsetenv("NOTIFY_SOCKET");
    return manager_size > 0;
}

/* Never blocks and ignores errors, so an unresponsive manager cannot stop the launcher. */
void run_notify(const char *state)
{
    if (manager_size == 0) {
        return;
    }
    const int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd >= 0) {
        (void)sendto(fd, state, strlen(state), MSG_NOSIGNAL | MSG_DONTWAIT,
                     (const struct sockaddr *)&manager, manager_size);
        (void)close(fd);
    }
}

void run_notify_waiting(const char *why)
{
    char state[640];
    (void)snprintf(state, sizeof state, "EXTEND_TIMEOUT_USEC=" RESTART_USEC "\nSTATUS=%.512s", why);
    run_notify(state);
}

/* -- the daemon's heartbeat ------------------------------------------------------------------ */

/* Aims for a quarter of the watchdog timeout, so that one late heartbeat does no harm. */
static unsigned interval_ms(void)
{
    const uint64_t quarter = watchdog_ms / 4;
    if (watchdog_ms == 0 || quarter > HEARTBEAT_MAX_MS) {
        return HEARTBEAT_MAX_MS;
    }
    if (quarter < HEARTBEAT_MIN_MS) {
        return HEARTBEAT_MIN_MS;
    }
    return (unsigned)quarter;
}

void run_heartbeat_open(struct run_heartbeat *h, int daemon_fd)
{
    if (pipe2(h->pipe, O_CLOEXEC | O_NONBLOCK) != 0) {
        run_setup_refuse("cannot create", "a pipe for the heartbeat");
    }
    (void)snprintf(h->variable, sizeof h->variable, "RINGKEEP_HEARTBEAT=%d:%u", daemon_fd,
                   interval_ms());
}

static bool drain(const struct run_heartbeat *h)
{
    char beats[4096];
    return read(h->pipe[0], beats, sizeof beats) > 0;
}

bool run_heartbeat_poll(struct run_heartbeat *h)
{
    if (!drain(h)) {
        return false;
    }
    const bool first = !h->serves;
    h->serves = h->has_served = true;
    if (watchdog_ms != 0) {
        run_notify("WATCHDOG=1");
    }
    return first;
}

void run_heartbeat_reset(struct run_heartbeat *h)
{
    (void)drain(h);
    h->serves = false;
    if (h->has_served && watchdog_ms != 0) {
        run_notify("EXTEND_TIMEOUT_USEC=" RESTART_USEC);
    }
}
