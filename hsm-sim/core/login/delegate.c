/* SPDX-License-Identifier: Apache-2.0 */
/* Issues the delegation tokens that the PO or CO gives to an account, and logs in with them. Such a
 * login cannot do anything that would outlast the delegation (keymgr_admin_undelegated). Key
 * manager thread. */
#include <string.h>

#include "hsm-sim/core/login/session.h"
#include "hsm-sim/core/state/answer.h"
#include "hsm-sim/core/state/memory.h"
#include "hsm-sim/core/state/seen.h"
#include "hsm-sim/core/state/ticket_keys.h"
#include "hsm-sim/core/state/time.h"
#include "sks/delegation.h"

#define AHEAD_S 300u /* tolerated clock skew, the same as for tickets */

/* Logs a refusal and returns the exact error, since the caller knows which token it sent. */
static enum err refuse(struct keymgr *k, const char *what, enum err e)
{
    keymgr_note(k, "login", what, e);
    return e;
}

enum err keymgr_admin_undelegated(struct keymgr *k, uint64_t handle)
{
    const struct keymgr_handle *h =
        keymgr_handles_find(k->handles, handle, clock_boot_ms(k->clock));
    if (h != NULL && h->delegation) {
        return refuse(k, "delegation token refused: the officer's password is required", ERR_ROLE);
    }
    return ERR_OK;
}

enum err keymgr_delegate(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr *k = call->k;
    const struct core_request *q = call->request;
    struct delegation l = { .issued = keymgr_now_s(k) };
    const struct keymgr_handle *h =
        keymgr_handles_find(k->handles, q->handle, clock_boot_ms(k->clock));
    const struct record_row *row = NULL;
    if (h != NULL) {
        row = record_row_of(&k->state.cluster_record, h->role);
    }
    TRY(keymgr_section(q, CORE_IN(DELEGATE, account), sizeof l.account));
    TRY(keymgr_admin_undelegated(k, q->handle));
    if (q->number == 0 || q->number > LIMIT_DELEGATE_S) {
        return ERR_REFUSED;
    }
    if (h == NULL || row == NULL) {
        return ERR_LOGIN_REQUIRED;
    }
    TRY(keymgr_clock_check(k));
    l.role = h->role;
    l.expires = l.issued + q->number;
    memcpy(l.cluster_id, k->state.cluster_id, ID_SIZE);
    memcpy(l.account, q->section[CORE_IN(DELEGATE, account)].data, sizeof l.account);
    memcpy(l.salt, row->salt, sizeof l.salt);
    TRY(delegation_seal(&l, keymgr_ticket_key(k), keymgr_out_space(out, DELEGATION_SIZE)));
    out->number = l.expires;
    keymgr_note(k, "login",
                l.role == RECORD_PO ? "delegation token issued by the PO"
                                    : "delegation token issued by the CO",
                ERR_OK);
    return ERR_OK;
}

/* Validates a token. It also counts as expired if the officer is locked or has a new password. */
static enum err check(struct keymgr *k, const struct delegation *l, const struct core_request *q)
{
    const struct record_row *row = record_row_of(&k->state.cluster_record, l->role);
    const uint64_t now = keymgr_now_s(k);
    if (!bytes_equal(bytes_of(l->account, sizeof l->account),
                     q->section[CORE_IN(DELEGATION_LOGIN, account)])) {
        return refuse(k, "delegation token of another account", ERR_IDENTITY);
    }
    if (l->role != (q->number & 0xffu)) {
        return refuse(k, "delegation token of another officer", ERR_ROLE);
    }
    if (l->issued > now && l->issued - now > AHEAD_S) {
        return ERR_CLOCK;
    }
    const bool same = row != NULL && bytes_equal(bytes_of(l->salt, sizeof l->salt),
                                                 bytes_of(row->salt, sizeof row->salt));
    REQUIRE(same && (row->flags & RECORD_LOCKED) == 0 && now < l->expires, ERR_TICKET_EXPIRED);
    return ERR_OK;
}

enum err keymgr_delegation_login(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr *k = call->k;
    const struct core_request *q = call->request;
    struct delegation l = { 0 };
    struct keymgr_handle handle = { .admin = true, .delegation = true }, *added = NULL;
    bool newer = false;
    TRY(keymgr_section(q, CORE_IN(DELEGATION_LOGIN, account), sizeof l.account));
    TRY(keymgr_cluster_record_see(k, q->section[CORE_IN(DELEGATION_LOGIN, cluster_record)],
                                  &newer));
    const struct bytes token = q->section[CORE_IN(DELEGATION_LOGIN, token)];
    const enum err e =
        delegation_open(token, keymgr_ticket_key_of(k, token), k->state.cluster_id, &l);
    if (e != ERR_OK) {
        REQUIRE(e != ERR_WRONG_KEY, ERR_TICKET_EXPIRED);
        return keymgr_refuse(k, "login", "delegation token not accepted", e);
    }
    TRY(check(k, &l, q));
    handle.role = l.role;
    delegation_ts(q->section[CORE_IN(DELEGATION_LOGIN, token)].data, handle.ticket.ts);
    TRY(keymgr_handles_add(k->handles, &handle, clock_boot_ms(k->clock), &added));
    keymgr_note(k, "login",
                l.role == RECORD_PO ? "po, by delegation token" : "co, by delegation token",
                ERR_OK);
    out->number = added->id;
    return ERR_OK;
}
