/* SPDX-License-Identifier: Apache-2.0 */
/* Adds signatures to the audit log, and lets the workers' reports share a sync. */
#include "hsm-sim/core/state/signings.h"

#include "hsm-sim/core/state/memory.h"
#include "hsm-sim/core/state/time.h"

static enum err add_row(struct keymgr *k, const struct audit_signing_row *row, uint64_t now_s)
{
    static const char *const texts[SIGNING_EVENTS] = {
        [SIGNING_MADE] = AUDIT_SIGNATURE_MADE,
        [SIGNING_STARTED] = AUDIT_SIGNATURE_STARTED,
        [SIGNING_INHERITED] = AUDIT_SIGNATURE_INHERITED,
        [SIGNING_STOPPED] = AUDIT_SIGNATURE_STOPPED,
        [SIGNING_EXPORTED] = AUDIT_SIGNATURE_EXPORTED,
    };
    struct audit_use use;
    struct audit_record r;
    audit_use_decode(row->use, &use);
    REQUIRE(row->signing.event < SIGNING_EVENTS &&
                row->signing.digest_size <= AUDIT_SIGNATURE_DIGEST,
            ERR_MALFORMED);
    REQUIRE(audit_use_record(&use, now_s, &r), ERR_MALFORMED);
    REQUIRE(!audit_log_is_full(k->acts.log), ERR_AUDIT_FULL);
    r.what = texts[row->signing.event];
    r.signing = &row->signing;
    return keymgr_events_add(k, &r);
}

enum err keymgr_signings_add(struct keymgr_call *call, struct bytes rows)
{
    struct keymgr *k = call->k;
    struct keymgr_signings *s = &k->acts.signings;
    const struct audit_signing_row *row = (const void *)rows.data;
    const size_t count = rows.size / sizeof *row;
    const uint64_t now_s = keymgr_now_s(k);
    REQUIRE(count > 0 && rows.size % sizeof *row == 0, ERR_MALFORMED);
    /* Any other event comes alone, and may use the space of a change to a key. */
    if (row->signing.event == SIGNING_MADE) {
        REQUIRE(audit_log_takes_signatures(k->acts.log, count), ERR_AUDIT_FULL);
    }
    for (size_t i = 0; i < count; i++) {
        TRY(add_row(k, &row[i], now_s));
    }
    if (!s->grouped || s->count == LIMIT_AUDIT_SYNC_WAITERS) {
        return keymgr_events_commit(k);
    }
    s->waiter[s->count].cb = call->cb;
    s->waiter[s->count++].arg = call->arg;
    call->deferred = true;
    return ERR_OK;
}

void keymgr_signings_sync(struct keymgr *k)
{
    struct keymgr_signings *s = &k->acts.signings;
    struct core_reply reply = { .error = ERR_IO };
    if (s->count > 0 && !k->broken) {
        reply.error = keymgr_events_commit(k);
    }
    for (unsigned i = 0; i < s->count; i++) {
        s->waiter[i].cb(s->waiter[i].arg, &reply);
    }
    s->count = 0;
}
