/* SPDX-License-Identifier: Apache-2.0 */
/* A timer on each loop shows that it runs. The one on the clients' loop also acts on a stall. */
#include "appliance/stalls.h"

#include <stdlib.h>

#include "appliance/client_listener/listener.h"
#include "base/log.h"
#include "base/stall.h"
#include "base/syserr.h"

static bool another_serves(const struct appliance *a)
{
    struct cluster_member members[LIMIT_MEMBERS];
    const unsigned count = cluster_members(a->cluster, members, LIMIT_MEMBERS);
    for (unsigned i = 0; i < count; i++) {
        if (!members[i].self && members[i].alive && members[i].authorized) {
            return true;
        }
    }
    return false;
}

/* Waiting requests cannot be canceled, so their clients are disconnected and retry elsewhere. If no
 * other member serves, waiting for this disk is their best chance. */
static void on_serving(uv_timer_t *timer)
{
    struct appliance *a = timer->data;
    stall_begin(STALL_SERVING);
    const bool redirects = stall_now() != STALL_NONE && another_serves(a);
    if (redirects && !a->redirects && a->clients != NULL) {
        log_warn("the disk is not responding: redirecting clients to other members");
        client_listener_drop_all(a->clients);
    }
    a->redirects = redirects;
}

static void on_consensus(uv_timer_t *timer)
{
    (void)timer;
    stall_begin(STALL_CONSENSUS);
}

static enum err start_timer(uv_loop_t *loop, uv_timer_t *timer, uv_timer_cb cb)
{
    int code = uv_timer_init(loop, timer);
    if (code == 0) {
        code = uv_timer_start(timer, cb, 0, STALL_TICK_MS);
    }
    REQUIRE(code == 0, syserr_code(code, "start the stall timer"));
    uv_unref((uv_handle_t *)timer);
    return ERR_OK;
}

enum err stalls_start(struct stalls *s, struct appliance *a, uv_loop_t *consensus)
{
    s->serving.data = a;
    TRY(start_timer(a->loop, &s->serving, on_serving));
    TRY(start_timer(consensus, &s->consensus, on_consensus));
    TRY(stall_watch());
    if (getenv("RINGKEEP_STALLED") != NULL) { /* set by the launcher */
        stall_record("the daemon restarted because the disk did not respond");
    }
    return ERR_OK;
}
