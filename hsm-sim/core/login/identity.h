/* SPDX-License-Identifier: Apache-2.0 */
/* The signed data that a core presents before a login: the login key L and the identities I of all
 * members. Key manager thread. */
#ifndef RINGKEEP_HSM_SIM_CORE_LOGIN_IDENTITY_H
#define RINGKEEP_HSM_SIM_CORE_LOGIN_IDENTITY_H

#include "proto/envelope.h"

struct keymgr;
/* Returns the signed login key L, renewing an old signature. Fails with ERR_SEALED. */
enum err keymgr_login_key(struct keymgr *k, uint8_t l[ENVELOPE_LOGIN_KEY]) MUST_USE;
enum err keymgr_identities(struct keymgr *k,
                           uint8_t i[ENVELOPE_IDENTITIES_MAX],
                           size_t *size) MUST_USE;

#endif
