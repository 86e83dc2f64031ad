/* SPDX-License-Identifier: Apache-2.0 */
/* Compares the claims of a JWT with a login's role. No I/O; the caller verifies the JWT. */
#ifndef RINGKEEP_GATEWAY_AUTH_CLAIMS_H
#define RINGKEEP_GATEWAY_AUTH_CLAIMS_H

#include "gateway/api/json_values.h"

/* Looks up a claim. A name that starts with a slash is a JSON pointer (RFC 6901). */
const json_t *claims_at(const json_t *claims, const char *name);
/* Returns the name of a claim that the JWT role does not accept, or NULL. */
const char *claims_mismatch(const json_t *role, const json_t *claims);
/* Returns the string claims that the role's claim_mappings selects, under their new names. */
json_t *claims_map(const json_t *role, const json_t *claims);

/* Returns the name of a claim that the Kubernetes role does not accept, or NULL. */
const char *claims_account_mismatch(const json_t *role, const json_t *claims);
/* Describes the service account as a token's metadata. Returns NULL if the subject is none. */
json_t *claims_account(const json_t *claims);

#endif
