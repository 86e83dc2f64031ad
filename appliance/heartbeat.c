/* SPDX-License-Identifier: Apache-2.0 */
/* Sends the launcher a periodic heartbeat while both event loops are running. */
#include "appliance/heartbeat.h"

#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/parse.h"
#include "base/syserr.h"

static void on_consensus(uv_timer_t *timer)
{
    struct heartbeat *h = timer->data;
    atomic_store(&h->consensus_ran, true);
}

/* Sends a heartbeat if the consensus loop has run too. A full pipe is harmless and never blocks. */
static void on_serving(uv_timer_t *timer)
{
    struct heartbeat *h = timer->data;
    if (atomic_exchange(&h->consensus_ran, false)) {
        (void)!write(h->fd, "", 1);
    }
}

static enum err start_timer(
    struct heartbeat *h, uv_loop_t *loop, uv_timer_t *timer, uv_timer_cb cb, uint64_t every_ms)
{
    int code = uv_timer_init(loop, timer);
    if (code == 0) {
        code = uv_timer_start(timer, cb, 0, every_ms);
    }
    if (code != 0) {
        return syserr_code(code, "start the heartbeat timer");
    }
    timer->data = h;
    uv_unref((uv_handle_t *)timer);
    return ERR_OK;
}

enum err heartbeat_start(struct heartbeat *h, uv_loop_t *serving, uv_loop_t *consensus)
{
    const char *given = getenv("RINGKEEP_HEARTBEAT");
    char *end = NULL;
    if (given == NULL) {
        return ERR_OK;
    }
    const unsigned long fd = decimal_prefix(given, &end);
    unsigned long every_ms = 0;
    if (*end == ':') {
        every_ms = decimal_prefix(end + 1, &end);
    }
    if (fd > INT_MAX || every_ms < 2 || *end != '\0') {
        return ERR_CONFIG;
    }
    h->fd = (int)fd;
    if (fcntl(h->fd, F_SETFD, FD_CLOEXEC) != 0) {
        return syserr("use descriptor %d for the heartbeat", h->fd);
    }
    TRY(start_timer(h, consensus, &h->consensus, on_consensus, every_ms / 2));
    return start_timer(h, serving, &h->serving, on_serving, every_ms);
}
