/* SPDX-License-Identifier: Apache-2.0 */
/* Opens Secure Trusted Channels, spends their sequence numbers and manages their identities. */
#include "hsm-sim/core/login/stc_channels.h"

#include <stdio.h>
#include <string.h>

#include "base/text.h"
#include "hsm-sim/limits.h"
#include "hsm-sim/core/login/session.h"
#include "hsm-sim/core/state/memory.h"
#include "hsm-sim/core/state/policy.h"
#include "hsm-sim/core/state/seen.h"
#include "hsm-sim/core/state/suite.h"
#include "hsm-sim/core/state/time.h"
#include "hsm-sim/core/stc/gate.h"
#include "hsm-sim/core/state/stc_identities.h"

static struct stc_channel *channel_of(const struct keymgr_handle *h)
{
    return (void *)h->channel.data;
}

/* Admin socket logins are exempt from force_stc; stc_gate limits them to restores and drills. */
enum err keymgr_stc_admit(
    struct keymgr *k, const struct record *r, unsigned role, const uint8_t client[32], bool stc)
{
    if (stc) {
        REQUIRE(stc_identities_allow(r, role, client), ERR_STC_IDENTITY);
        return ERR_OK;
    }
    const bool forced = policy_on(keymgr_policies_bits(r), POLICY_FORCE_STC) &&
                        !bytes_all_zero(bytes_of(client, STC_FINGERPRINT));
    if (!forced) {
        return ERR_OK;
    }
    return keymgr_deny(k, POLICY_OF_KEYRING, POLICY_FORCE_STC);
}

static enum err respond(const struct core_request *q,
                        const struct ticket *t,
                        struct buf *accept,
                        struct stc_keys *keys)
{
    SECRET_SCOPED memory = { 0 };
    struct bytes share = { 0 };
    TRY(secret_alloc(&memory, sizeof(struct stc_handshake)));
    struct stc_handshake *h = (void *)memory.data;
    memcpy(h->ts, t->ts, sizeof h->ts);
    TRY(stc_hello_check(h, q->section[CORE_IN(OPEN, ticket)], t->client_spki,
                        q->section[CORE_IN(OPEN, hello)], &share));
    TRY(crypt_random(h->seed, sizeof h->seed));
    return stc_accept_make(h, share, accept, keys);
}

enum err keymgr_stc_open(struct keymgr *k,
                         const struct core_request *q,
                         const struct record *r,
                         struct keymgr_handle *h,
                         struct buf *accept)
{
    const bool stc = (h->ticket.flags & TICKET_STC) != 0;
    if (stc != (q->section[CORE_IN(OPEN, hello)].size > 0)) {
        if (stc) {
            return ERR_STC_REQUIRED;
        }
        return ERR_STC_CHANNEL;
    }
    TRY(keymgr_stc_admit(k, r, h->role, h->ticket.client_spki, stc));
    if (!stc) {
        return ERR_OK;
    }
    TRY(keymgr_suite_allow(k, q->section[CORE_IN(OPEN, hello)].data[0] == STC_HYBRID));
    TRY(secret_alloc(&h->channel, sizeof(struct stc_channel)));
    channel_of(h)->expires = keymgr_now_s(k) + LIMIT_STC_S;
    const enum err e = respond(q, &h->ticket, accept, &channel_of(h)->keys);
    if (e != ERR_OK) {
        keymgr_note(k, "stc", "handshake not accepted", e);
    }
    REQUIRE(e == ERR_OK || e == ERR_UNSUPPORTED || e == ERR_NOMEM, ERR_STC_CHANNEL);
    return e;
}

void keymgr_stc_keys(const struct keymgr_handle *h, struct keymgr_out *out)
{
    const struct stc_channel *c = channel_of(h);
    if (c == NULL) {
        return;
    }
    while (out->count < CORE_OUT(KEYS, channel)) {
        (void)keymgr_out_space(out, 0);
    }
    uint8_t *at = keymgr_out_space(out, STC_CHANNEL_SIZE);
    memcpy(at, &c->keys, sizeof c->keys);
    put_u64(at + sizeof c->keys, c->expires);
}

enum err keymgr_stc_gate(struct keymgr *k, const struct core_request *q)
{
    const struct keymgr_handle *h =
        keymgr_handles_find(k->handles, q->handle, clock_boot_ms(k->clock));
    if (h == NULL || h->admin) {
        return ERR_OK;
    }
    const struct stc_session s = { channel_of(h) != NULL, h->policies, h->role,
                                   h->ticket.client_spki };
    const enum err e = stc_gate(&s, q);
    if (e != ERR_POLICY) {
        return e;
    }
    return keymgr_deny(k, POLICY_OF_KEYRING, POLICY_FORCE_STC);
}

enum err keymgr_stc_spend(struct keymgr_call *call, struct keymgr_out *out)
{
    const struct core_request *q = call->request;
    struct keymgr_handle *h = NULL;
    (void)out;
    TRY(keymgr_session(call->k, q->handle, &h));
    struct stc_channel *c = channel_of(h);
    if (c == NULL) {
        return ERR_STC_CHANNEL;
    }
    if (q->number == 0) {
        keymgr_handles_drop(call->k->handles, h);
        keymgr_note(call->k, "stc", "channel closed: a request was altered", ERR_STC_CHANNEL);
        return ERR_STC_CHANNEL;
    }
    REQUIRE(stc_window_take(&c->window, q->mechanism, q->number), ERR_STC_CHANNEL);
    return ERR_OK;
}

/* -- identities ----------------------------------------------------------------------------- */

static bool is_name(struct bytes name)
{
    return name.size > 0 && !text_has_control(name);
}

static enum err change(struct keymgr_call *call, struct record *r, struct keymgr_out *out)
{
    const struct core_request *q = call->request;
    const struct bytes client = q->section[CORE_IN(STC_IDENTITY, client)];
    const struct bytes name = q->section[CORE_IN(STC_IDENTITY, name)];
    const bool adds = q->number == STC_REGISTER;
    struct audit_record *audit = &call->act->record;
    char hex[2 * STC_FINGERPRINT + 1], note[sizeof hex + 16];
    if (q->number > STC_REVOKE || client.size != STC_FINGERPRINT ||
        (adds ? !is_name(name) : name.size > 0)) {
        return ERR_MALFORMED;
    }
    _Static_assert(sizeof note <= sizeof audit->note, "the note holds a fingerprint");
    (void)snprintf(note, sizeof note, "%s %s", adds ? "register" : "revoke", hex_from(client, hex));
    audit->note_size = strlen(note);
    memcpy(audit->note, note, audit->note_size);
    TRY(stc_identities_set(r, client.data, name));
    return keymgr_record_reply(call->k, r, out);
}

static enum err list(struct keymgr_call *call, const struct record *r, struct keymgr_out *out)
{
    struct bytes identities;
    call->act->silent = true;
    TRY(stc_identities_list(r, &identities));
    while (out->count < CORE_OUT(STC_IDENTITY, identities)) {
        (void)keymgr_out_space(out, 0);
    }
    keymgr_out_put(out, identities.data, identities.size);
    return ERR_OK;
}

/* Requires a channel, since otherwise a daemon could register any key in the KRSO's session. */
enum err keymgr_stc_identity(struct keymgr_call *call, struct keymgr_out *out)
{
    const struct core_request *q = call->request;
    RECORD_SCOPED record = { 0 };
    struct keymgr_handle *h = NULL;
    TRY(keymgr_session_record(call->k, q->handle, q->section[CORE_IN(STC_IDENTITY, record)],
                              &record, &h));
    if (q->number != STC_LIST) {
        TRY(keymgr_session_is_current(h, &record));
    }
    if (channel_of(h) == NULL) {
        return ERR_STC_REQUIRED;
    }
    if (q->number == STC_LIST) {
        return list(call, &record, out);
    }
    return change(call, &record, out);
}
