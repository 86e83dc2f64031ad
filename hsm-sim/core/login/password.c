/* SPDX-License-Identifier: Apache-2.0 */
/* Issues login challenges, opens password envelopes and validates new passwords. */
#include "hsm-sim/core/login/password.h"

#include <string.h>

#include "hsm-sim/limits.h"
#include "hsm-sim/core/state/answer.h"
#include "hsm-sim/core/state/memory.h"
#include "hsm-sim/core/state/share.h"
#include "hsm-sim/core/state/suite.h"
#include "hsm-sim/core/state/ticket_keys.h"
#include "proto/password.h"

#define CHALLENGE_MS (UINT64_C(1000) * LIMIT_CHALLENGE_S)

static struct keymgr_challenge *find_challenge_slot(struct keymgr *k)
{
    struct keymgr_share share[LIMIT_CHALLENGES];
    const uint64_t now = clock_boot_ms(k->clock);
    for (unsigned i = 0; i < LIMIT_CHALLENGES; i++) {
        const struct keymgr_challenge *c = &k->challenge[i];
        if (c->until_ms <= now) {
            return &k->challenge[i];
        }
        share[i] = (struct keymgr_share){ c->owner, c->until_ms };
    }
    return &k->challenge[keymgr_share_victim(share, LIMIT_CHALLENGES)];
}

enum err keymgr_challenge_make(struct keymgr *k, uint64_t owner, uint8_t out[ID_SIZE])
{
    struct keymgr_challenge *c = find_challenge_slot(k);
    TRY(crypt_random(c->value, ID_SIZE));
    c->until_ms = clock_boot_ms(k->clock) + CHALLENGE_MS;
    c->owner = owner;
    memcpy(out, c->value, ID_SIZE);
    return ERR_OK;
}

enum err keymgr_challenge_spend(struct keymgr *k, const uint8_t c[ID_SIZE])
{
    const uint64_t now = clock_boot_ms(k->clock);
    enum err e = ERR_REFUSED;
    for (unsigned i = 0; i < LIMIT_CHALLENGES; i++) {
        struct keymgr_challenge *x = &k->challenge[i];
        if (x->until_ms > now && id_equal(x->value, c)) {
            x->until_ms = 0;
            e = ERR_OK;
        }
    }
    return e;
}

/* Normalizes a new password and rejects invisible characters. Not used for a domain secret (role
 * 0), which must stay unchanged to give the same key at a join. */
static enum err normalize_new_pin(struct envelope_pin *pin)
{
    uint8_t text[LIMIT_PASSWORD];
    const size_t size = password_text(keymgr_new_pin(pin), text);
    const enum err e = password_check(bytes_of(text, size));
    memcpy(pin->new_pin, text, size);
    pin->new_pin_size = (uint8_t)size;
    bytes_wipe(text, sizeof text);
    return e;
}

/* Checks that the client sealed the password for this operation and not for another. */
static enum err check_purpose(const struct keymgr_envelope *e, const struct envelope_pin *pin)
{
    if (pin->command == ENVELOPE_ENTER_STC && e->command == ENVELOPE_ENTER) {
        return ERR_OK;
    }
    const bool other_key = pin->command == ENVELOPE_USE &&
                           (e->object_id == NULL || !id_equal(pin->new_pin, e->object_id));
    REQUIRE(pin->command == e->command && !other_key, ERR_WRONG_STATE);
    return ERR_OK;
}

/* Spends the challenge, and opens the envelope if its suite, context and purpose are right. */
static enum err open_for_purpose(struct keymgr *k,
                                 const struct keymgr_envelope *e,
                                 const uint8_t bound[ENVELOPE_PIN_CONTEXT],
                                 struct envelope_pin *out)
{
    const bool hybrid = e->envelope.size == envelope_pin_size(true);
    TRY(keymgr_challenge_spend(k, e->challenge.data));
    TRY(keymgr_suite_allow(k, hybrid));
    const uint8_t *key = e->by_lk ? k->set.lk_private : k->state.ak_private;
    const struct hybrid_private own = { key, hybrid ? k->kem_seed : NULL };
    const enum err opened = envelope_pin_open_as(e->envelope, own, bound, out);
    if (opened != ERR_OK && e->by_lk && keymgr_login_key_is_new(k)) {
        return ERR_LAGGING;
    }
    TRY(opened);
    return check_purpose(e, out);
}

enum err keymgr_envelope_open(struct keymgr *k,
                              const struct keymgr_envelope *e,
                              struct envelope_pin *out)
{
    struct envelope_context context = { .role = e->role };
    uint8_t bound[ENVELOPE_PIN_CONTEXT];
    if (e->challenge.size != ID_SIZE || !envelope_pin_fits(e->envelope.size)) {
        return ERR_MALFORMED;
    }
    memcpy(context.challenge, e->challenge.data, ID_SIZE);
    memcpy(context.cluster_id, k->state.cluster_id, ID_SIZE);
    if (e->kr_id != NULL) {
        memcpy(context.kr_id, e->kr_id, ID_SIZE);
    }
    if (e->client_spki != NULL) {
        memcpy(context.client_spki, e->client_spki, sizeof context.client_spki);
    }
    envelope_pin_context(&context, bound);
    enum err cause = open_for_purpose(k, e, bound, out);
    if (cause != ERR_OK) {
        envelope_pin_wipe(out);
    }
    if (cause == ERR_LAGGING) { /* the client retries with the new login key */
        keymgr_note(k, "login", "envelope not accepted, not counted", cause);
        return cause;
    }
    if (cause == ERR_OK && envelope_sets_password(out->command) && e->role != 0) {
        cause = normalize_new_pin(out);
    }
    if (cause == ERR_OK) {
        return ped_envelope(k, e->role, out);
    }
    return keymgr_refuse(k, "login", "envelope not accepted, not counted", cause);
}

enum err keymgr_set_check(struct keymgr *k,
                          const struct keymgr_handle *h,
                          const struct envelope_pin *pin)
{
    if (envelope_pin_check_set(pin, h->ticket.ts) != ERR_OK) {
        return keymgr_refuse(k, "login", "password set by another login", ERR_REFUSED);
    }
    return keymgr_new_pin_check(pin, NULL);
}

struct bytes keymgr_new_pin(const struct envelope_pin *pin)
{
    return bytes_of(pin->new_pin, pin->new_pin_size);
}

enum err keymgr_new_pin_check(const struct envelope_pin *pin, const struct policy_set *keyring)
{
    uint32_t min_size = LIMIT_PASSWORD_MIN;
    if (keyring != NULL) {
        min_size = keyring->value[POLICY_PIN_MIN];
    }
    uint32_t max_size = LIMIT_PASSWORD;
    if (keyring != NULL) {
        max_size = keyring->value[POLICY_PIN_MAX];
    }
    if (pin->new_pin_size < min_size || pin->new_pin_size > max_size) {
        return ERR_PIN_LENGTH;
    }
    PASSWORD_FORMS_SCOPED before;
    bool same = false;
    password_forms(bytes_of(pin->pin, pin->pin_size), &before);
    for (unsigned i = 0; i < before.count; i++) {
        same |= secret_equal(before.form[i], keymgr_new_pin(pin));
    }
    REQUIRE(!same, ERR_REFUSED);
    return ERR_OK;
}
