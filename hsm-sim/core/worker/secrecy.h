/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps a key's outputs from being the value of a key that is derived from it. Every KDF consists
 * of a MAC, a hash or a cipher that a caller can also request directly.
 *
 * The rules make a MAC fail for some messages, so they apply only to a key whose DERIVE_TEMPLATE
 * demands unreadable derived keys. No change or copy removes that template, and a key that has one
 * is never wrapped. HKDF's extract step passes the demand on to its result. The rules read only the
 * sealed key, and change no derived value. */
#ifndef RINGKEEP_HSM_SIM_CORE_WORKER_SECRECY_H
#define RINGKEEP_HSM_SIM_CORE_WORKER_SECRECY_H

#include "hsm-sim/core/worker/internal.h"

/* ERR_KEY_USAGE if the MAC that this call signs could be a block of a derived key. */
enum err secrecy_check_mac(const struct key_use *u, const struct mech_call *c) MUST_USE;
/* The same for the first part of a multi-part CMAC. */
enum err secrecy_check_cmac_start(const struct key_use *u, struct bytes data) MUST_USE;
/* ERR_KEY_INDIGESTIBLE if hashing the key after `before` bytes is a step of HMAC or HKDF. */
enum err secrecy_check_digest(const struct key_use *u, unsigned hash, uint64_t before) MUST_USE;

/* Adds to a derived key's template what keeps it from revealing other keys of the same base. */
enum err secrecy_restrict_derived(const struct key_use *base,
                                  const struct key_act *act,
                                  struct buf *template) MUST_USE;
/* Whether a protected base key's own ciphers can compute every key that is derived from it. */
bool secrecy_is_computable(const struct key_use *base);

/* Call after a copy has narrowed u's key, which had the usages `before`. ERR_TEMPLATE if it drops
 * the ciphers of a protected key, because the original would compute the copy's derived keys. */
enum err secrecy_check_copy(const struct key_use *u, uint32_t before) MUST_USE;

#endif
