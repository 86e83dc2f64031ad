/* SPDX-License-Identifier: Apache-2.0 */
/* Sets, uses and removes the core's unseal key. A use opens no handle and counts no attempt, since
 * the key cannot be guessed. Key manager thread. */
#include "base/wipe.h"
#include "hsm-sim/core/login/password.h"
#include "hsm-sim/core/login/session.h"
#include "hsm-sim/core/state/memory.h"
#include "hsm-sim/core/state/unseal_slots.h"

#define PIN_SCOPED __attribute__((cleanup(envelope_pin_wipe))) struct envelope_pin

_Static_assert(CORE_IN(UNSEAL_KEY_SET, challenge) == CORE_IN(UNSEAL_KEY_USE, challenge) &&
                   CORE_IN(UNSEAL_KEY_SET, envelope) == CORE_IN(UNSEAL_KEY_USE, envelope),
               "both requests begin alike");

/* Opens the envelope, and names its key in the audit record. */
static enum err open_key(struct keymgr_call *call, struct envelope_pin *out)
{
    struct keymgr *k = call->k;
    struct audit_record *r = &call->act->record;
    uint8_t id[UNSEAL_KEY_ID];
    const struct keymgr_envelope e = {
        .challenge = call->request->section[CORE_IN(UNSEAL_KEY_USE, challenge)],
        .envelope = call->request->section[CORE_IN(UNSEAL_KEY_USE, envelope)],
        .command = ENVELOPE_UNSEAL,
        .kr_id = k->state.core_id,
    };
    TRY(keymgr_envelope_open(k, &e, out));
    REQUIRE(out->pin_size == UNSEAL_KEY_SIZE, ERR_PIN_LENGTH);
    TRY(unseal_key_derive_id(out->pin, k->state.core_id, id));
    (void)hex_from(bytes_of(id, sizeof id), (char *)r->note);
    r->note_size = 2 * sizeof id;
    return ERR_OK;
}

enum err keymgr_unseal_key_set(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr *k = call->k;
    struct keymgr_handle *login = NULL;
    PIN_SCOPED key = { 0 };
    (void)out;
    TRY(keymgr_admin_undelegated(k, call->request->handle)); /* the key outlasts any delegation */
    TRY(keymgr_admin(k, call->request->handle, RECORD_CO, &login));
    TRY(open_key(call, &key));
    /* Otherwise the daemon could use any login of the CO to set a key of its own. */
    if (!secret_equal(bytes_of(key.ts, ENVELOPE_TS), bytes_of(login->ticket.ts, ENVELOPE_TS))) {
        return keymgr_refuse(k, "authorize", "unseal key set by another login", ERR_REFUSED);
    }
    TRY(unseal_slots_add(&k->state, key.pin, k->cuk));
    keymgr_note(k, "authorize", "unseal key set", ERR_OK);
    return keymgr_store(k);
}

static enum err unseal(struct keymgr *k, const uint8_t cuk[CRYPT_KEY])
{
    SMK_SET_SCOPED set = { 0 };
    const enum err e =
        smk_set_open(bytes_of(k->state.set, sizeof k->state.set), cuk, k->state.cluster_id, &set);
    if (e != ERR_OK) {
        return keymgr_refuse(k, "authorize", "the SMK set cannot be decrypted", e);
    }
    TRY(keymgr_authorize(k, cuk, &set));
    k->unsealed_by_key = true;
    keymgr_note(k, "authorize", "authorized by an unseal key", ERR_OK);
    return ERR_OK;
}

enum err keymgr_unseal_key_use(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr *k = call->k;
    const bool sealed = !k->authorized;
    PIN_SCOPED key = { 0 };
    KEY_SCOPED(cuk);
    bool changed = false;
    (void)out;
    REQUIRE(call->request->number <= 1, ERR_MALFORMED);
    REQUIRE(!sealed || call->request->number == 1, ERR_SEALED);
    TRY(open_key(call, &key));
    TRY(unseal_slots_open(&k->state, key.pin, cuk));
    if (sealed) {
        TRY(unseal(k, cuk));
    } else {
        call->act->record.what = "unseal key proved";
    }
    REQUIRE(secret_equal(bytes_of(cuk, CRYPT_KEY), bytes_of(k->cuk, CRYPT_KEY)), ERR_WRONG_KEY);
    TRY(unseal_slots_prove(&k->state, key.pin, cuk, &changed));
    return changed ? keymgr_store(k) : ERR_OK;
}

enum err keymgr_unseal_key_undo(struct keymgr_call *call, struct keymgr_out *out)
{
    (void)out;
    REQUIRE(call->k->unsealed_by_key, ERR_WRONG_STATE);
    keymgr_seal(call->k);
    keymgr_note(call->k, "authorize", "sealed again after an unseal key's use", ERR_OK);
    return ERR_OK;
}

enum err keymgr_unseal_key_remove(struct keymgr_call *call, struct keymgr_out *out)
{
    out->number = unseal_slots_clear(&call->k->state);
    call->act->silent = out->number == 0;
    if (out->number == 0) {
        return ERR_OK;
    }
    keymgr_note(call->k, "authorize", "unseal key removed", ERR_OK);
    return keymgr_store(call->k);
}
