/* SPDX-License-Identifier: Apache-2.0 */
/* How passwords reach the core: challenges, the envelopes that answer them, and the rules for new
 * passwords. Key manager thread. */
#ifndef RINGKEEP_HSM_SIM_CORE_LOGIN_PASSWORD_H
#define RINGKEEP_HSM_SIM_CORE_LOGIN_PASSWORD_H

#include "hsm-sim/core/state/handles.h"
#include "proto/envelope_purpose.h"
#include "proto/policy.h"

struct keymgr;
/* If the table is full, the owner with the most challenges loses its oldest. */
enum err keymgr_challenge_make(struct keymgr *k, uint64_t owner, uint8_t out[ID_SIZE]) MUST_USE;
/* Consumes the challenge. Returns ERR_REFUSED if it is unknown or expired. */
enum err keymgr_challenge_spend(struct keymgr *k, const uint8_t c[ID_SIZE]) MUST_USE;

/* What an envelope must be bound to. hsm-sim/core/keymgr/keymgr.h lists the values for each
 * operation. */
struct keymgr_envelope {
    struct bytes challenge, envelope;
    uint8_t command; /* the expected enum envelope_command */
    uint8_t role;
    bool by_lk;                 /* sealed to the cluster's LK, not this core's AK */
    const uint8_t *kr_id;       /* NULL means all zeros */
    const uint8_t *client_spki; /* NULL means all zeros */
    const uint8_t *object_id;   /* ENVELOPE_USE: the key that it must name */
};
/* Consumes the challenge and opens the envelope. A fault is not counted as a failed attempt. It
 * gives ERR_REFUSED, or ERR_LAGGING just after the login key has changed. */
enum err keymgr_envelope_open(struct keymgr *k,
                              const struct keymgr_envelope *e,
                              struct envelope_pin *out) MUST_USE;

struct bytes keymgr_new_pin(const struct envelope_pin *pin);
/* Checks that a new password has a valid length and differs from the old one. keyring: NULL for the
 * core's roles. ERR_PIN_LENGTH, ERR_REFUSED. */
enum err keymgr_new_pin_check(const struct envelope_pin *pin,
                              const struct policy_set *keyring) MUST_USE;
/* Like keymgr_new_pin_check with the default limits. Also checks that the envelope carries the
 * secret ts of the login that authorizes the change. */
enum err keymgr_set_check(struct keymgr *k,
                          const struct keymgr_handle *h,
                          const struct envelope_pin *pin) MUST_USE;

#endif
