/* SPDX-License-Identifier: Apache-2.0 */
/* Determines which access a command withdraws, and delays its acknowledgment until no member can
 * still use that access. */
#include "appliance/task/settle.h"

#include "cluster/log/use_lease.h"

/* -- which keyrings are affected -- */

/* Whether the command affects a keyring with strict=lease; `absent` is the answer for a missing
 * keyring. To be safe, also true if the store is unreadable or may be out of date. */
static bool concerns_leases(const struct task *t, bool absent)
{
    STORE_VIEW_SCOPED *view = NULL;
    return !cluster_is_confirmed(t->a->cluster) || store_view_open(t->a->store, &view) != ERR_OK ||
           revocation_concerns_leases(view, &t->taking, absent);
}

void settle_note(struct task *t, unsigned field, const void *op_message)
{
    t->taking = revocation_of_command(field, op_message);
    t->leased = t->taking.scope != REVOKES_NOTHING && concerns_leases(t, false);
}

/* -- waiting for leases -- */

/* Waits until t->until_ms. Rechecks the clock each time, because libuv's timers can fire early. */
static void await_lease_expiry(void *arg)
{
    struct task *t = arg;
    const uint64_t now_ms = clock_boot_ms(t->a->clock);
    if (now_ms >= t->until_ms) {
        task_settled(t, ERR_OK);
    } else if (appliance_later(t->a, (unsigned)(t->until_ms - now_ms), await_lease_expiry, t) !=
               ERR_OK) {
        task_settled(t, ERR_NOMEM);
    }
}

/* If the cluster has too many waiters to track the members' confirmations (ERR_BUSY), falls back to
 * waiting until all earlier leases have expired. */
static void on_members(void *arg, enum err e, uint64_t index)
{
    (void)index;
    if (e == ERR_BUSY) {
        await_lease_expiry(arg);
        return;
    }
    task_settled(arg, e);
}

void settle_leased(struct task *t, uint64_t index)
{
    t->until_ms = clock_boot_ms(t->a->clock) + use_lease_wait_ms();
    if (cluster_settle(t->a->cluster, index, on_members, t) != ERR_OK) {
        await_lease_expiry(t);
    }
}

/* Rechecks for leases in a view with the command. A lagging member cannot tell, so it waits. */
static void on_visible(void *arg, enum err e, uint64_t index)
{
    struct task *t = arg;
    (void)index;
    if (e == ERR_OK && !concerns_leases(t, true)) {
        task_settled(t, ERR_OK);
        return;
    }
    settle_leased(t, t->index);
}

void settle(struct task *t, uint64_t index)
{
    t->index = index;
    if (t->taking.scope == REVOKES_NOTHING) {
        task_settled(t, ERR_OK);
    } else if (t->leased || cluster_wait_visible(t->a->cluster, index, LIMIT_USE_LEASE_MS,
                                                 on_visible, t) != ERR_OK) {
        settle_leased(t, index);
    }
}
