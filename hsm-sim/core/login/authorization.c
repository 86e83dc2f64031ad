/* SPDX-License-Identifier: Apache-2.0 */
/* Operations for keys that need more than a login: the authorizations that workers request and
 * consume, this core's count of failed attempts per key, and the public keys that a KRSO trusts for
 * wrapping. Key manager thread. */
#include "hsm-sim/core/login/session.h"
#include "hsm-sim/core/state/answer.h"
#include "hsm-sim/core/state/memory.h"
#include "hsm-sim/core/state/seen.h"
#include "sks/trust.h"

/* -- authorizations ----------------------------------------------------------------------- */

static enum err grant_of(struct keymgr_call *call, struct keymgr_grant_of *of)
{
    struct keymgr *k = call->k;
    struct keymgr_handle *h = NULL;
    TRY(keymgr_session(k, call->request->handle, &h));
    of->core_id = k->state.core_id;
    of->keyring_id = h->ticket.keyring_id;
    of->family = h->ticket.family;
    of->object_id = call->request->section[CORE_IN(GRANT, object_id)].data;
    return ERR_OK;
}

static enum err kind_of(const struct core_request *q, struct keymgr_grant_of *of)
{
    TRY(keymgr_section(q, CORE_IN(GRANT, object_id), ID_SIZE));
    of->kind = (unsigned)q->number;
    REQUIRE(q->number >= KEYMGR_GRANT_KEY && q->number <= KEYMGR_GRANT_LOGIN_ONCE, ERR_MALFORMED);
    return ERR_OK;
}

enum err keymgr_authorization_make(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr_grant_of of = { 0 };
    TRY(kind_of(call->request, &of));
    TRY(grant_of(call, &of));
    if (of.kind == KEYMGR_GRANT_LOGIN_ONCE) {
        return ERR_MALFORMED; /* only CONTEXT, which checks the password, may grant these */
    }
    return keymgr_grants_make(call->k->grants, &of, clock_boot_ms(call->k->clock),
                              keymgr_out_space(out, KEYMGR_GRANT_ID));
}

enum err keymgr_authorization_use(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr_grant_of of = { 0 };
    (void)out;
    TRY(kind_of(call->request, &of));
    TRY(keymgr_section(call->request, CORE_IN(GRANT_USE, authorization), KEYMGR_GRANT_ID));
    TRY(grant_of(call, &of));
    return keymgr_grants_use(call->k->grants, &of,
                             call->request->section[CORE_IN(GRANT_USE, authorization)].data,
                             clock_boot_ms(call->k->clock));
}

enum err keymgr_authorization_end(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr_grant_of of = { 0 };
    (void)out;
    TRY(keymgr_section(call->request, CORE_IN(GRANT_END, authorization), KEYMGR_GRANT_ID));
    TRY(grant_of(call, &of));
    return keymgr_grants_end(call->k->grants, &of,
                             call->request->section[CORE_IN(GRANT_END, authorization)].data);
}

enum err keymgr_authorization_try(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr *k = call->k;
    const struct core_request *q = call->request;
    struct keymgr_grant_of of = { 0 };
    TRY(keymgr_section(q, CORE_IN(KEY_TRY, object_id), ID_SIZE));
    TRY(grant_of(call, &of));
    if (k->state.policy.value[POLICY_HSM_LUNA_LOCKOUT] != 0 &&
        (q->number == KEYMGR_TRY_BEGIN || q->number == KEYMGR_TRY_REPEAT)) {
        return keymgr_grants_try(k->grants, &of, q->mechanism, clock_boot_ms(k->clock));
    }
    switch (q->number) {
        case KEYMGR_TRY_BEGIN:
            return keymgr_grants_try_delayed(k->grants, &of, clock_boot_ms(k->clock), &out->number);
        case KEYMGR_TRY_REPEAT: {
            const enum err e =
                keymgr_grants_repeat(k->grants, &of, clock_boot_ms(k->clock), &out->number);
            out->number |= CORE_WRONG_SPARED;
            return e;
        }
        case KEYMGR_TRY_RIGHT:
            keymgr_grants_succeeded(k->grants, &of, clock_boot_ms(k->clock));
            return ERR_OK;
        case KEYMGR_TRY_WRONG:
            keymgr_note(k, "login", "wrong authorization data for a key", ERR_PIN_INCORRECT);
            return ERR_OK;
        case KEYMGR_TRY_WRONG_AGAIN:
            keymgr_note(k, "login", "repeated wrong authorization data for a key, not counted",
                        ERR_PIN_INCORRECT);
            return ERR_OK;
        default: return ERR_MALFORMED;
    }
}

/* -- trusted keys ------------------------------------------------------------------------ */

/* Opens the record that lists the trusted keys, and checks that it is the session's keyring. */
static enum err open_trusted(struct keymgr *k, const struct core_request *q, struct record *out)
{
    struct keymgr_handle *h = NULL;
    TRY(keymgr_session(k, q->handle, &h));
    enum err e = keymgr_record_open(k, q->section[CORE_IN(TRUSTED, record)], out);
    if (e == ERR_OK && !id_equal(out->owner_id, h->ticket.keyring_id)) {
        record_wipe(out);
        e = ERR_WRONG_KEY;
    }
    if (e == ERR_OK) {
        return ERR_OK;
    }
    return keymgr_refuse(k, "key", "record of trusted keys not accepted", e);
}

enum err keymgr_trust_ask(struct keymgr_call *call, struct keymgr_out *out)
{
    RECORD_SCOPED record = { 0 };
    TRY(keymgr_section(call->request, CORE_IN(TRUSTED, object_id), ID_SIZE));
    TRY(open_trusted(call->k, call->request, &record));
    if (trust_covers(&record, call->request->section[CORE_IN(TRUSTED, object_id)].data,
                     call->request->section[CORE_IN(TRUSTED, fingerprint)])) {
        out->number = 1;
    } else {
        out->number = 0;
    }
    return ERR_OK;
}

enum err keymgr_trust_list(struct keymgr_call *call, struct keymgr_out *out)
{
    RECORD_SCOPED record = { 0 };
    TRY(open_trusted(call->k, call->request, &record));
    keymgr_out_put(out, record.trusted, (size_t)record.trusted_count * ID_SIZE);
    for (unsigned i = 0; i < record.trusted_count; i++) {
        if (trust_is_unbound(&record, record.trusted[i])) {
            keymgr_out_put(out, record.trusted[i], ID_SIZE);
            break;
        }
    }
    return ERR_OK;
}

static enum err change_trusted(struct keymgr *k, const struct core_request *q, struct record *r)
{
    /* New trust is meant for the key that has the id now. */
    TRY(trust_bind(r, q->section[CORE_IN(TRUST, object_id)].data, bytes_of(NULL, 0)));
    if (q->number == 0) {
        record_trusted_remove(r, q->section[CORE_IN(TRUST, object_id)].data);
    } else {
        TRY(record_trusted_put(r, q->section[CORE_IN(TRUST, object_id)].data));
    }
    keymgr_note(k, "admin", q->number == 0 ? "key no longer trusted" : "key trusted", ERR_OK);
    return ERR_OK;
}

/* Sets or clears a key's trusted status by its id, because a KRSO cannot open keys. */
enum err keymgr_trust_set(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr *k = call->k;
    const struct core_request *q = call->request;
    struct keymgr_handle *h = NULL;
    RECORD_SCOPED record = { 0 };
    TRY(keymgr_section(q, CORE_IN(TRUST, object_id), ID_SIZE));
    if (q->number > 1 || bytes_all_zero(q->section[CORE_IN(TRUST, object_id)])) {
        return ERR_MALFORMED;
    }
    enum err e =
        keymgr_session_record(k, q->handle, q->section[CORE_IN(TRUST, record)], &record, &h);
    if (e == ERR_OK) {
        e = keymgr_session_is_current(h, &record);
    }
    if (e == ERR_OK) {
        e = change_trusted(k, q, &record);
    }
    if (e == ERR_OK) {
        e = keymgr_record_reply(k, &record, out);
    }
    out->number = record.version;
    return e;
}

enum err keymgr_trust_bind(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr *k = call->k;
    const struct core_request *q = call->request;
    const uint8_t *id = q->section[CORE_IN(TRUST_RECORD, object_id)].data;
    const struct bytes fingerprint = q->section[CORE_IN(TRUST_RECORD, fingerprint)];
    struct keymgr_handle *h = NULL;
    RECORD_SCOPED record = { 0 };
    TRY(keymgr_section(q, CORE_IN(TRUST_RECORD, object_id), ID_SIZE));
    TRY(keymgr_session_record(k, q->handle, q->section[CORE_IN(TRUST_RECORD, record)], &record,
                              &h));
    /* A worker that has missed a rollover takes a resealed key for a damaged one. */
    REQUIRE(bytes_equal(q->section[CORE_IN(TRUST_RECORD, smk_id)], bytes_of(k->smk_id, ID_SIZE)),
            ERR_LAGGING);
    REQUIRE(trust_is_unbound(&record, id), ERR_REFUSED);
    const enum err e = trust_bind(&record, id, fingerprint);
    if (e == ERR_FULL || fingerprint.size == 0) { /* a refusal would block every write */
        record_trusted_remove(&record, id);
        call->act->record.what = "trust ended: it cannot be bound to a key";
        keymgr_note(k, "admin", call->act->record.what, e);
    } else {
        TRY(e);
    }
    return keymgr_record_reply(k, &record, out);
}
