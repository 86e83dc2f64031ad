/* SPDX-License-Identifier: Apache-2.0 */
/* Passwords on their way to the core: challenges, the envelopes that answer them, and what a new
 * password must be like. The keeper's thread. */
#ifndef RINGKEEP_HSM_SIM_LOGIN_PASSWORD_H
#define RINGKEEP_HSM_SIM_LOGIN_PASSWORD_H

#include "hsm-sim/state/handles.h"
#include "proto/envelope_purpose.h"
#include "proto/policy.h"

struct keymgr;
/* In a full table the owner with the most gives up his oldest. */
enum err keymgr_challenge_make(struct keymgr *k, uint64_t owner, uint8_t out[ID_SIZE]) MUST_USE;
/* Spends it. ERR_REFUSED. */
enum err keymgr_challenge_spend(struct keymgr *k, const uint8_t c[ID_SIZE]) MUST_USE;

/* What an envelope must be bound to (hsm-sim/keymgr/keymgr.h has a list by verb). */
struct keymgr_envelope {
    struct bytes challenge, envelope;
    uint8_t command; /* enum envelope_command that must be in it */
    bool unnamed;    /* an ENVELOPE_LOGIN serves too; else ERR_POLICY for it */
    uint8_t role;
    bool by_lk;                 /* else AK */
    const uint8_t *kr_id;       /* NULL: zero */
    const uint8_t *client_spki; /* NULL: zero */
    const uint8_t *object_id;   /* ENVELOPE_USE: the key that it must name */
};
/* Spends the challenge and opens. ERR_REFUSED for any fault, nothing is counted. */
enum err keymgr_envelope_open(struct keymgr *k,
                              const struct keymgr_envelope *e,
                              struct envelope_pin *out) MUST_USE;

struct bytes keymgr_new_pin(const struct envelope_pin *pin);
/* A new password's length, and that it is another one. keyring: NULL for roles of the
 * core. ERR_PIN_LENGTH, ERR_REFUSED. */
enum err keymgr_new_pin_check(const struct envelope_pin *pin,
                              const struct policy_set *keyring) MUST_USE;
/* The same for roles of the core, and a set's ts is that of the handle by whose right it
 * comes. */
enum err keymgr_set_check(struct keymgr *k,
                          const struct keymgr_handle *h,
                          const struct envelope_pin *pin) MUST_USE;

#endif
