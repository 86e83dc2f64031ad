/* SPDX-License-Identifier: Apache-2.0 */
/* The slots in which the core's state keeps CUK for its unseal keys. Key manager thread.
 *
 * The section UNSEAL_KEYS has one or two slots. Of two, the first is proved and the second is not.
 * A slot has 122 bytes:
 *   u8 proved, u8 boxed, id 8, public key 32, share 32, encrypted CUK 32, tag 16
 *
 * For the unseal key U, with HK and XAES as in docs/internals/formats.md:
 *   id          HK(U, "", "unseal-key-id", core id, 8)
 *   public key  that of the X25519 key HK(U, "", "unseal-key-private", core id, 32)
 *   W           HK(U, share, "unseal-key-wrap", core id, 32), for a random share; if boxed, the key
 *               that hybrid_send agrees with the public key, with the same label and context
 *   CUK         XAES under W, with a zero nonce and the cluster id as associated data
 *
 * CUK can change while the core has neither U nor the earlier CUK, when a peer unseals it after a
 * rollover. A new CUK is therefore boxed. The key's next use replaces the box, so that breaking
 * X25519 opens only a disk from that interval.
 *
 * These functions change memory only. The caller stores the state. */
#ifndef RINGKEEP_HSM_SIM_CORE_STATE_UNSEAL_SLOTS_H
#define RINGKEEP_HSM_SIM_CORE_STATE_UNSEAL_SLOTS_H

#include "hsm-sim/core/state/state.h"
#include "proto/unseal_key.h"

/* Adds a slot for the key. It replaces a slot that is not proved. */
enum err unseal_slots_add(struct keymgr_state *s,
                          const uint8_t key[UNSEAL_KEY_SIZE],
                          const uint8_t cuk[CRYPT_KEY]) MUST_USE;
/* ERR_NOTFOUND: there is no slot. ERR_WRONG_KEY: none opens. */
enum err unseal_slots_open(const struct keymgr_state *s,
                           const uint8_t key[UNSEAL_KEY_SIZE],
                           uint8_t cuk[CRYPT_KEY]) MUST_USE;
/* Marks the key that has opened `cuk` as proved, which ends an earlier key. */
enum err unseal_slots_prove(struct keymgr_state *s,
                            const uint8_t key[UNSEAL_KEY_SIZE],
                            const uint8_t cuk[CRYPT_KEY],
                            bool *changed) MUST_USE;
/* Puts a new CUK into every slot, or after a failure into none. */
enum err unseal_slots_follow(struct keymgr_state *s, const uint8_t cuk[CRYPT_KEY]) MUST_USE;
/* Returns how many slots there were. */
unsigned unseal_slots_clear(struct keymgr_state *s);
void unseal_slots_put_status(const struct keymgr_state *s, struct core_status *out);

#endif
