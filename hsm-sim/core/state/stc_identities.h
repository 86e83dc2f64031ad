/* SPDX-License-Identifier: Apache-2.0 */
/* The client keys that a keyring's KRSO has registered for Secure Trusted Channels. They are a
 * section of the record's annex. */
#ifndef RINGKEEP_HSM_SIM_CORE_STATE_STC_IDENTITIES_H
#define RINGKEEP_HSM_SIM_CORE_STATE_STC_IDENTITIES_H

#include "sks/record.h"

/* The KRSO needs no registration: that role makes the first one, and replaces lost ones. */
bool stc_identities_allow(const struct record *r, unsigned role, const uint8_t client[32]);
/* Gives the record the section, so that a release without STC refuses it. */
enum err stc_identities_begin(struct record *r) MUST_USE;
enum err stc_identities_list(const struct record *r, struct bytes *out) MUST_USE;
/* Adds or renames an identity; an empty name removes it. ERR_NOTFOUND, ERR_EXISTS (the name),
 * ERR_FULL. */
enum err stc_identities_set(struct record *r, const uint8_t client[32], struct bytes name) MUST_USE;

#endif
