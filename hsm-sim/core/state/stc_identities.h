/* SPDX-License-Identifier: Apache-2.0 */
/* The client keys that a keyring's KRSO has registered for Secure Trusted Channels. They are a
 * section of the record's annex. */
#ifndef RINGKEEP_HSM_SIM_CORE_STATE_STC_IDENTITIES_H
#define RINGKEEP_HSM_SIM_CORE_STATE_STC_IDENTITIES_H

#include "sks/record.h"

/* Whether the client is registered. The KRSO is exempt, to register the first or a new client. */
bool stc_identities_allow(const struct record *r, unsigned role, const uint8_t client[32]);
/* Adds an empty identity section if there is none, so that pre-STC releases refuse the record. */
enum err stc_identities_begin(struct record *r) MUST_USE;
enum err stc_identities_list(const struct record *r, struct bytes *out) MUST_USE;
/* Adds or renames an identity; an empty name removes it. ERR_NOTFOUND, ERR_EXISTS (the name),
 * ERR_FULL. */
enum err stc_identities_set(struct record *r, const uint8_t client[32], struct bytes name) MUST_USE;

#endif
