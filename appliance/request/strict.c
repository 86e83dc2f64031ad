/* SPDX-License-Identifier: Apache-2.0 */
/* Delays a request on a strict keyring until this member's view and core are known to be current,
 * and a request on a partition until its rate limit allows it. */
#include "appliance/request/strict.h"

#include <string.h>
#include <sys/param.h>

#include "appliance/request/dispatch.h"
#include "appliance/rollover/rollover.h"
#include "appliance/state/sessions.h"
#include "keyring/store/query.h"
#include "proto/policy.h"

#include <command.pb-c.h>

#include "proto/wire.h"

#define RETRY_MS 20u
#define POLL_MS 100u
#define REPLY_MS 500u /* part of the deadline reserved for sending the reply */

/* -- keeping the core's record current -- */

void strict_note_seen(struct request *r, const struct core_reply *core)
{
    struct session_keyring *k = sessions_keyring(r->a->sessions, r->session.keyring_id);
    if (k != NULL) {
        strict_sync_note(&k->strict_sync, core->number, clock_mono_ms(r->a->clock));
    }
}

/* Retries the request. If the core refused the record as outdated, a new view has a newer one. */
static void on_record_seen(struct request *r, enum err e, const struct core_reply *core)
{
    if (e != ERR_OK && task_expired(&r->task)) {
        request_fail(r, e);
        return;
    }
    if (e == ERR_OK) {
        strict_note_seen(r, core);
    }
    request_later(r, RETRY_MS, dispatch_again);
}

static void report_core(struct request *r, const Ringkeep__KeyringRow *row)
{
    const struct core_request q = { .command = CORE_RECORD_SEEN,
                                    .section = { wire_bytes(row->record) } };
    request_core(r, &q, on_record_seen);
}

static bool core_passes(struct request *r, const struct store_view *view)
{
    const struct session_keyring *k = sessions_keyring(r->a->sessions, r->session.keyring_id);
    uint64_t wait_ms = 0;
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    const enum err e = query_keyring(view, r->session.keyring_id, &row);
    if (e != ERR_OK || k == NULL) {
        request_fail(r, e != ERR_OK ? e : ERR_LOGIN_REQUIRED);
        return false;
    }
    const enum strict_sync_step step =
        strict_sync_check(&k->strict_sync, row->version, clock_mono_ms(r->a->clock), &wait_ms);
    if (step == STRICT_SYNC_REPORT) {
        report_core(r, row);
    } else if (step == STRICT_SYNC_WAIT) {
        request_later(r, (unsigned)wait_ms, dispatch_again);
    }
    return step == STRICT_SYNC_PASSES;
}

/* -- admitting requests -- */

/* Limits how stale this member's state may be even for a keyring that is not strict, because an
 * isolated member does not learn of destroyed keys (docs/internals/replication.md 14). */
static bool is_fresh_enough(const struct request *r, const struct query_uses *uses)
{
    return uses->max_stale_h == LIMIT_STALE_FOR_EVER ||
           cluster_stale_s(r->a->cluster) <= (uint64_t)uses->max_stale_h * 3600u;
}

/* Rate-limits a partition's key operations, except destroy. False if delayed or failed. */
static bool rate_passes(struct request *r, const struct query_uses *uses)
{
    unsigned wait_ms = 0;
    if (r->type == FRAME_DESTROY || r->type == FRAME_PURGE ||
        (strcmp(r->row->audit, "use") != 0 && strcmp(r->row->audit, "key") != 0)) {
        return true;
    }
    r->in_partition = true;
    if (r->inputs > 0) { /* under a limit, each input must wait for its own turn */
        r->partition = uses->order;
        return request_require(r, uses->rate == 0 ? ERR_OK : ERR_TOO_LARGE);
    }
    const enum err e =
        rates_take(&r->a->rates, uses->order, uses->rate, clock_mono_ms(r->a->clock), &wait_ms);
    if (e != ERR_OK) {
        r->advice = strdup("the partition is over its rate limit; see ringkeep partition show");
        request_fail(r, e);
    } else if (wait_ms > 0) {
        request_later(r, wait_ms, dispatch_again);
    }
    return e == ERR_OK && wait_ms == 0;
}

bool strict_view_passes(struct request *r, const struct query_uses *uses)
{
    if (uses->strict == POLICY_STRICT_NONE) {
        if (!is_fresh_enough(r, uses)) {
            request_fail(r, ERR_STALE);
            return false;
        }
        return true;
    }
    if (!r->confirmed && !cluster_may_use_keys(r->a->cluster, uses->strict, r->shown)) {
        dispatch_confirm(r);
        return false;
    }
    return true;
}

bool strict_passes(struct request *r, const struct store_view *view)
{
    struct query_uses uses;
    if (r->row->state == CORE_AUTHORIZED && !rollover_serves(r->a, view, MAX(r->inputs, 1))) {
        request_fail(r, ERR_LAGGING);
        return false;
    }
    if (r->session.id == 0 || r->row->state != CORE_AUTHORIZED) {
        return true;
    }
    if (!request_require(r, dispatch_uses(r, view, &uses))) {
        return false;
    }
    r->strict = uses.strict;
    r->counts_uses = uses.counts;
    if (uses.partition && !r->in_partition && !rate_passes(r, &uses)) {
        return false;
    }
    return strict_view_passes(r, &uses) &&
           (uses.strict == POLICY_STRICT_NONE || core_passes(r, view));
}

/* -- becoming strict ----------------------------------------------------------------- */

static bool is_everywhere(const struct request *r, uint64_t index)
{
    struct cluster_member member[LIMIT_MEMBERS];
    const unsigned count = cluster_members(r->a->cluster, member, LIMIT_MEMBERS);
    for (unsigned i = 0; i < count; i++) {
        if (member[i].applied_index < index || member[i].listed_index < index) {
            return false;
        }
    }
    return count > 0;
}

static void poll_members(struct request *r)
{
    if (is_everywhere(r, r->awaited)) {
        r->index_cb(r, ERR_OK, r->awaited);
    } else if (task_remaining_ms(&r->task) < REPLY_MS) {
        r->index_cb(r, ERR_NOT_EVERYWHERE, r->awaited);
    } else {
        request_later(r, POLL_MS, poll_members);
    }
}

/* The first poll is delayed, so that the member list has usually caught up with `index`. */
void strict_everywhere(struct request *r, uint64_t index, request_index_cb cb)
{
    r->index_cb = cb;
    r->awaited = index;
    request_later(r, 2 * POLL_MS, poll_members);
}
