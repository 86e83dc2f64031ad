/* SPDX-License-Identifier: Apache-2.0 */
/* Opens handles, by ticket or as public sessions, renews and closes them, and answers the workers'
 * queries about them. All ticket checks are in this file. */
#include "hsm-sim/core/login/session.h"

#include <string.h>

#include "base/codec.h"
#include "hsm-sim/core/quorum/quorum.h"
#include "hsm-sim/core/login/password.h"
#include "hsm-sim/core/state/answer.h"
#include "hsm-sim/core/state/memory.h"
#include "hsm-sim/core/state/policy.h"
#include "hsm-sim/core/state/seen.h"
#include "hsm-sim/core/state/shares.h"
#include "hsm-sim/core/state/suite.h"
#include "hsm-sim/core/state/ticket_keys.h"
#include "hsm-sim/core/state/time.h"
#include "hsm-sim/core/login/stc_channels.h"
#include "proto/agent.h"
#include "sks/continuation.h"
#include "sks/rotation.h"

#define ADMIN_MS (UINT64_C(10) * 60u * 1000u)

enum err keymgr_admin(struct keymgr *k, uint64_t handle, unsigned role, struct keymgr_handle **out)
{
    const uint64_t now = clock_boot_ms(k->clock);
    struct keymgr_handle *h = keymgr_handles_find(k->handles, handle, now);
    if (h == NULL || !h->admin) {
        return ERR_LOGIN_REQUIRED;
    }
    if (now - h->used_ms > ADMIN_MS) {
        keymgr_handles_drop(k->handles, h);
        return ERR_LOGIN_REQUIRED;
    }
    if (h->role != role) {
        return keymgr_refuse(k, "role", "logged in with another role", ERR_LOGIN_REQUIRED);
    }
    TRY(ped_permits(k, h));
    *out = h;
    return ERR_OK;
}

enum err keymgr_session(struct keymgr *k, uint64_t handle, struct keymgr_handle **out)
{
    struct keymgr_handle *h = keymgr_handles_find(k->handles, handle, clock_boot_ms(k->clock));
    if (h == NULL || h->admin) {
        return ERR_LOGIN_REQUIRED;
    }
    if (h->role != 0 && keymgr_now_s(k) >= h->ticket.expires) {
        keymgr_handles_drop(k->handles, h);
        return ERR_TICKET_EXPIRED;
    }
    *out = h;
    return ERR_OK;
}

enum err keymgr_session_record(struct keymgr *k,
                               uint64_t handle,
                               struct bytes sealed,
                               struct record *record,
                               struct keymgr_handle **out)
{
    TRY(keymgr_record_see(k, sealed, record));
    TRY(keymgr_session(k, handle, out));
    if (!id_equal(record->owner_id, (*out)->ticket.keyring_id)) {
        return keymgr_refuse(k, "role", "record of another keyring", ERR_REFUSED);
    }
    REQUIRE(record->state != RECORD_SUSPENDED, ERR_REFUSED);
    return ERR_OK;
}

enum err keymgr_session_is_current(const struct keymgr_handle *h, const struct record *r)
{
    REQUIRE(h->ticket.rotation == rotation_count(r, h->role), ERR_PIN_OLD);
    return ERR_OK;
}

/* Also rejects expired handles: a core login after ten minutes, a keyring login with its ticket. */
enum err keymgr_session_may(struct keymgr *k, const struct core_command_row *row, uint64_t handle)
{
    if (row->roles == ROLES_ANYONE) {
        return ERR_OK;
    }
    struct keymgr_handle *h = keymgr_handles_find(k->handles, handle, clock_boot_ms(k->clock));
    if (h == NULL) {
        return ERR_LOGIN_REQUIRED;
    }
    const unsigned role = h->role;
    if (h->admin) {
        TRY(keymgr_admin(k, handle, role, &h));
    } else {
        TRY(keymgr_session(k, handle, &h));
    }
    const enum err e = core_command_may(row, role);
    if (e != ERR_OK) {
        keymgr_note(k, "role", row->name, ERR_ROLE);
    }
    return e;
}

/* -- opening ---------------------------------------------------------------- */

/* Derives a session's keys. The KRSO never gets the blob key BK, as it must not open keys. */
static enum err derive_keys(struct keymgr *k, struct keymgr_handle *h)
{
    const struct ticket *t = &h->ticket;
    uint8_t ks[CRYPT_KEY];
    TRY(smk_public(k->set.primary, t->keyring_id, h->pub));
    h->has_bk = h->role > RECORD_KRSO && (t->flags & TICKET_NO_KK) == 0;
    TRY(smk_share(k->set.primary, t->keyring_id, ks));
    enum err e = continuation_key(t, ks, k->smk_id, h->ck);
    if (e == ERR_OK && h->has_bk) {
        e = smk_blob_key(t->kk, ks, k->smk_id, t->keyring_id, t->kk_id, h->bk);
    }
    if (e == ERR_OK) {
        memcpy(h->smk_id, k->smk_id, ID_SIZE);
    }
    bytes_wipe(ks, sizeof ks);
    return e;
}

static enum err add_handle(struct keymgr *k, struct keymgr_handle *h, struct keymgr_out *out)
{
    struct keymgr_handle *added = NULL;
    TRY(derive_keys(k, h));
    TRY(keymgr_handles_add(k->handles, h, clock_boot_ms(k->clock), &added));
    h->channel = (struct secret){ 0 }; /* the table owns it now */
    out->number = added->id;
    return ERR_OK;
}

/* A ticket under an unknown key predates a rollover or `logout --all`, and counts as expired. */
static enum err open_ticket(struct keymgr *k,
                            struct bytes sealed,
                            const struct record *record,
                            struct ticket *out)
{
    struct blob_ticket_header h;
    uint8_t tk_id[ID_SIZE];
    enum err e = blob_ticket_parse(sealed, &h);
    if (e == ERR_OK) {
        const uint8_t *tk = keymgr_ticket_key_of(k, sealed);
        TRY(smk_tk_id(tk, tk_id));
        if (!id_equal(tk_id, h.tk_id)) {
            return ERR_TICKET_EXPIRED;
        }
        e = ticket_open(sealed, tk, record->owner_id, out);
    }
    if (e == ERR_OK) {
        return ERR_OK;
    }
    return keymgr_refuse(k, "ticket", "ticket not accepted", e);
}

static enum err check_ticket(struct keymgr *k,
                             const struct ticket *t,
                             const struct record *record,
                             const uint8_t client_spki[32])
{
    struct ticket_rules rules = { .now = keymgr_now_s(k), .record_epoch = record->epoch };
    const struct keymgr_floor *f = keymgr_floor_find(&k->state, record->owner_id);
    rules.floor_epoch = f != NULL ? f->epoch : 0;
    memcpy(rules.client_spki, client_spki, sizeof rules.client_spki);
    memcpy(rules.record_kk_id, record->kk_id, ID_SIZE);
    enum err e = ticket_reason(t, &rules);
    if (e == ERR_REFUSED) {
        return keymgr_refuse(k, "ticket", "ticket of another client", ERR_IDENTITY);
    }
    if (e == ERR_CLOCK && t->issued <= k->abandoned_s + KEYMGR_CLOCK_BACK_S) {
        return ERR_TICKET_EXPIRED; /* issued while the clock was ahead: its holder logs in again */
    }
    TRY(e);
    REQUIRE(record_row_of(record, t->role) != NULL, ERR_TICKET_EXPIRED);
    return rotation_check(record, t->role, t->rotation);
}

/* Tickets with the same scope allow the same uses of stored keys, and only their expiry ends one
 * without the others. The digest covers all else that a core checks. A ticket has no scope if it is
 * about to expire, if a restart ends it, or if a channel or an approval belongs to its login. */
static void put_scope(struct keymgr *k,
                      const struct keymgr_handle *h,
                      struct bytes sealed,
                      struct keymgr_out *out)
{
    const struct ticket *t = &h->ticket;
    struct blob_ticket_header header;
    uint8_t numbers[2 + sizeof t->rotation + sizeof t->epoch];
    struct byte_writer w = writer_of(numbers, sizeof numbers);
    if (t->expires < keymgr_now_s(k) + AGENT_SCOPE_S || (t->flags & TICKET_STC) != 0 ||
        !policy_on(h->policies, POLICY_AUTO_ACTIVATION) ||
        approval_names_keyring(k, APPROVAL_KEY, t->keyring_id) ||
        blob_ticket_parse(sealed, &header) != ERR_OK) {
        return;
    }
    write_u8(&w, t->role);
    write_u8(&w, t->flags);
    write_u16(&w, t->rotation);
    write_u64(&w, t->epoch);
    const struct bytes parts[] = {
        bytes_of_text("ringkeep/1/scope"), bytes_of(header.tk_id, ID_SIZE),
        bytes_of(t->keyring_id, ID_SIZE),  bytes_of(t->client_spki, sizeof t->client_spki),
        bytes_of(t->kk_id, ID_SIZE),       bytes_of(numbers, sizeof numbers)
    };
    digest_sha256(parts, sizeof parts / sizeof parts[0], keymgr_out_space(out, AGENT_SCOPE));
}

static enum err open_handle(struct keymgr *k,
                            const struct core_request *q,
                            struct record *record,
                            struct keymgr_handle *h,
                            struct keymgr_out *out)
{
    TRY(keymgr_record_see(k, q->section[CORE_IN(OPEN, record)], record));
    TRY(open_ticket(k, q->section[CORE_IN(OPEN, ticket)], record, &h->ticket));
    TRY(check_ticket(k, &h->ticket, record, q->section[CORE_IN(OPEN, client)].data));
    h->role = h->ticket.role;
    uint64_t until_s = 0;
    TRY(ped_keyring_admit(k, record, h->role, &until_s));
    h->policies = keymgr_policies_bits(record);
    h->annex = annex_types(&record->annex);
    if (!policy_on(h->policies, POLICY_AUTO_ACTIVATION) && h->ticket.issued < k->started_s) {
        return ERR_TICKET_EXPIRED; /* issued before this core started */
    }
    BUF_SCOPED accept = { 0 };
    TRY(keymgr_stc_open(k, q, record, h, &accept));
    TRY(add_handle(k, h, out));
    keymgr_out_put(out, h->ticket.family, ID_SIZE);
    keymgr_out_put(out, &h->role, 1);
    keymgr_out_put(out, accept.data, accept.size);
    put_u16(keymgr_out_space(out, sizeof h->ticket.rotation), h->ticket.rotation);
    put_scope(k, h, q->section[CORE_IN(OPEN, ticket)], out);
    return ERR_OK;
}

enum err keymgr_session_open(struct keymgr_call *call, struct keymgr_out *out)
{
    RECORD_SCOPED record = { 0 };
    struct keymgr_handle h = { 0 };
    TRY(keymgr_section(call->request, CORE_IN(OPEN, client), 32));
    enum err e = open_handle(call->k, call->request, &record, &h, out);
    secret_drop(&h.channel);
    bytes_wipe(&h, sizeof h);
    return e;
}

enum err keymgr_session_open_public(struct keymgr_call *call, struct keymgr_out *out)
{
    RECORD_SCOPED record = { 0 };
    struct keymgr_handle h = { 0 };
    TRY(keymgr_section(call->request, CORE_IN(OPEN_PUBLIC, client), 32));
    enum err e =
        keymgr_record_see(call->k, call->request->section[CORE_IN(OPEN_PUBLIC, record)], &record);
    if (e == ERR_OK) {
        memcpy(h.ticket.keyring_id, record.owner_id, ID_SIZE);
        memcpy(h.ticket.client_spki, call->request->section[CORE_IN(OPEN_PUBLIC, client)].data,
               sizeof h.ticket.client_spki);
        h.policies = keymgr_policies_bits(&record);
        h.annex = annex_types(&record.annex);
        e = add_handle(call->k, &h, out);
    }
    bytes_wipe(&h, sizeof h);
    return e;
}

enum err keymgr_session_close(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr *k = call->k;
    struct keymgr_handle *h =
        keymgr_handles_find(k->handles, call->request->handle, clock_boot_ms(k->clock));
    (void)out;
    if (h != NULL) {
        keymgr_handles_drop(k->handles, h);
    }
    return ERR_OK;
}

enum err keymgr_session_refresh(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr *k = call->k;
    struct keymgr_handle *h = NULL;
    TRY(keymgr_session(k, call->request->handle, &h));
    if (h->role == 0) {
        return ERR_LOGIN_REQUIRED;
    }
    if (!policy_on(h->policies, POLICY_ACTIVATION)) {
        return keymgr_deny(k, POLICY_OF_KEYRING, POLICY_ACTIVATION);
    }
    TRY(keymgr_clock_check(k));
    const uint64_t life_s =
        h->ticket.expires - h->ticket.issued; /* the lifetime that policy 56 set at login */
    TRY(ticket_refresh(&h->ticket, keymgr_now_s(k), life_s));
    return ticket_seal(&h->ticket, keymgr_ticket_key(k), keymgr_out_space(out, BLOB_TICKET_SIZE));
}

/* Outputs the session's keys for the other SMKs that a migration or rollover left in use. */
static enum err put_previous_keys(struct keymgr *k,
                                  const struct keymgr_handle *h,
                                  struct keymgr_out *out)
{
    SMK_SHARES_SCOPED shares = { 0 };
    const struct ticket *t = &h->ticket;
    TRY(keymgr_shares_of_session(k, h, &shares));
    if (shares.count == 0) {
        return ERR_OK;
    }
    const size_t size = shares.count * (size_t)KEYMGR_PREVIOUS_KEYS;
    struct byte_writer w = writer_of(keymgr_out_space(out, size), size);
    for (unsigned i = 0; i < shares.count; i++) {
        const struct record_share *s = &shares.share[i];
        write_bytes(&w, s->smk_id, ID_SIZE);
        write_u64(&w, s->retired);
        write_bytes(&w, s->pub, CRYPT_KEY);
        uint8_t *bk = write_reserve(&w, CRYPT_KEY);
        uint8_t *ck = write_reserve(&w, CRYPT_KEY);
        memset(bk, 0, CRYPT_KEY);
        TRY(continuation_key(t, s->ks, s->smk_id, ck));
        if (h->has_bk) {
            TRY(smk_blob_key(t->kk, s->ks, s->smk_id, t->keyring_id, t->kk_id, bk));
        }
    }
    return ERR_OK;
}

/* -- requests from workers -- */

enum err keymgr_session_keys(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr *k = call->k;
    struct keymgr_handle *h = NULL;
    struct keymgr_keys keys = { 0 };
    TRY(keymgr_session(k, call->request->handle, &h));
    TRY(keymgr_act_may(k, AUDIT_USAGE));
    if (!id_equal(h->smk_id, k->smk_id)) {
        TRY(derive_keys(k, h));
    }
    if (h->has_bk) {
        TRY(crypt_hk(bytes_of(h->ticket.kk, CRYPT_KEY), bytes_of(NULL, 0), "session-copy",
                     bytes_of(h->ticket.keyring_id, ID_SIZE), (uint8_t *)&keys.copy,
                     sizeof keys.copy));
    }
    memcpy(keys.keyring_id, h->ticket.keyring_id, ID_SIZE);
    memcpy(keys.smk_id, k->smk_id, ID_SIZE);
    memcpy(keys.pub, h->pub, sizeof keys.pub);
    memcpy(keys.ck, h->ck, sizeof keys.ck);
    keys.role = h->role;
    keys.annex = h->annex | approval_worker_bits(k, h->ticket.keyring_id);
    keys.now_s = keymgr_now_s(k);
    keys.policies = policy_bound(h->policies, &k->state.policy);
    keys.expires = h->role != 0 ? h->ticket.expires : UINT64_MAX;
    if (k->acts.log != NULL) {
        keys.audit = audit_log_classes(k->acts.log);
    } else {
        keys.audit = 0;
    }
    memcpy(keys.client_spki, h->ticket.client_spki, sizeof keys.client_spki);
    if (h->role != 0) {
        memcpy(keys.family, h->ticket.family, ID_SIZE);
    }
    if (h->has_bk) {
        keys.has_bk = 1;
        memcpy(keys.kk_id, h->ticket.kk_id, ID_SIZE);
        memcpy(keys.bk, h->bk, sizeof keys.bk);
    }
    keymgr_keys_encode(&keys, keymgr_out_space(out, KEYMGR_KEYS_SIZE));
    bytes_wipe(&keys, sizeof keys);
    TRY(put_previous_keys(k, h, out));
    keymgr_stc_keys(h, out);
    return ERR_OK;
}

/* Builds the same context as envelope_import_context, but from the template's hash. */
static void import_context(const struct keymgr *k,
                           const struct keymgr_handle *h,
                           const struct core_request *q,
                           uint8_t out[ENVELOPE_IMPORT_CONTEXT])
{
    struct byte_writer w = writer_of(out, ENVELOPE_IMPORT_CONTEXT);
    write_bytes(&w, k->state.cluster_id, ID_SIZE);
    write_bytes(&w, q->section[CORE_IN(IMPORT_KEY, challenge)].data, ID_SIZE);
    write_bytes(&w, h->ticket.keyring_id, ID_SIZE);
    write_bytes(&w, h->ticket.client_spki, DIGEST_SIZE);
    write_bytes(&w, q->section[CORE_IN(IMPORT_KEY, template_hash)].data, DIGEST_SIZE);
}

enum err keymgr_session_import_key(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr *k = call->k;
    const struct core_request *q = call->request;
    struct keymgr_handle *h = NULL;
    uint8_t context[ENVELOPE_IMPORT_CONTEXT];
    uint8_t key[CRYPT_KEY];
    const struct bytes share = q->section[CORE_IN(IMPORT_KEY, share)];
    const bool hybrid = share.size == HYBRID_SHARE;
    const struct hybrid_private own = { k->set.lk_private, hybrid ? k->kem_seed : NULL };
    TRY(keymgr_section(q, CORE_IN(IMPORT_KEY, share), hybrid_share_size(hybrid)));
    TRY(keymgr_section(q, CORE_IN(IMPORT_KEY, challenge), ID_SIZE));
    TRY(keymgr_section(q, CORE_IN(IMPORT_KEY, template_hash), 32));
    TRY(keymgr_session(k, q->handle, &h));
    if (!h->has_bk) {
        return ERR_LOGIN_REQUIRED;
    }
    enum err e = keymgr_challenge_spend(k, q->section[CORE_IN(IMPORT_KEY, challenge)].data);
    if (e == ERR_OK) {
        e = keymgr_suite_allow(k, hybrid);
    }
    if (e == ERR_OK) {
        import_context(k, h, q, context);
        e = envelope_import_key_as(share.data, own, context, key);
    }
    if (e != ERR_OK) {
        return keymgr_refuse(k, "import", "envelope not accepted", e);
    }
    keymgr_out_put(out, key, sizeof key);
    /* The context is not secret. The worker needs it to authenticate the envelope. */
    keymgr_out_put(out, context, sizeof context);
    bytes_wipe(key, sizeof key);
    return ERR_OK;
}

enum err keymgr_session_sys_key(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr *k = call->k;
    struct keymgr_handle *handle = NULL;
    if (call->request->number > KEYMGR_SYS_CA) {
        return ERR_MALFORMED;
    }
    if (call->request->number == KEYMGR_SYS_CLIENT) {
        TRY(keymgr_admin(k, call->request->handle, RECORD_PO, &handle));
    }
    CA_ROTATION_SCOPED rotation = { .phase = CA_IDLE };
    TRY(keymgr_rotation(k, &rotation));
    if (call->request->number != KEYMGR_SYS_CLIENT) {
        call->act->silent = false;
        if (call->request->number == KEYMGR_SYS_CA) {
            call->act->record.what = "CA key generation started";
        } else {
            call->act->record.what = "CA key opened for signing";
        }
    }
    keymgr_out_put(out, k->opener[SMK_SYSTEM].key[0].key, CRYPT_KEY);
    keymgr_out_put(out, k->smk_id, ID_SIZE);
    keymgr_out_put(out, k->state.cluster_id, ID_SIZE);
    keymgr_out_put(out, rotation.key, get_u32(rotation.generation) != 0 ? sizeof rotation.key : 0);
    return ERR_OK;
}

enum err keymgr_session_reveal_key(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr_handle *h = NULL;
    TRY(keymgr_section(call->request, CORE_IN(REVEAL_KEY, request_id), ID_SIZE));
    TRY(keymgr_session(call->k, call->request->handle, &h));
    return envelope_reveal_key(h->ticket.ts,
                               call->request->section[CORE_IN(REVEAL_KEY, request_id)].data,
                               keymgr_out_space(out, CRYPT_KEY));
}
