/* SPDX-License-Identifier: Apache-2.0 */
/* How long a token lives. The functions work on its record (auth.h), and do no I/O. Times are in
 * seconds, and 0 means no limit. */
#ifndef RINGKEEP_GATEWAY_AUTH_LIFETIME_H
#define RINGKEEP_GATEWAY_AUTH_LIFETIME_H

#include "base/err.h"
#include "gateway/api/json_values.h"

uint64_t lifetime_shorter(uint64_t a_s, uint64_t b_s);
/* Returns the longest lifetime that a login method, or auth/token, allows. */
uint64_t lifetime_maximum(const json_t *method);
enum creator { CREATOR_PLAIN, CREATOR_SUDO, CREATOR_ROOT };
/* Returns why a parent may not ask for the lifetime in this new record, or NULL. */
const char *lifetime_refusal(const json_t *record, enum creator by);
/* Gives a token that a parent creates its default lease and its maximum. Only root may exceed the
 * default maximum. */
enum err lifetime_choose(json_t *record, const json_t *method, enum creator by) MUST_USE;
/* Gives a login's token the current limits of its role and method, and returns their default lease.
 * An explicit maximum is never raised. */
enum err lifetime_follow_role(json_t *record,
                              const json_t *role,
                              const json_t *method,
                              uint64_t *lease_s) MUST_USE;
/* Starts the first lease. The record's `ttl` holds the requested one, and receives the granted. */
enum err lifetime_begin(json_t *record, uint64_t now_s) MUST_USE;
/* Sets the expiry. *lease_s holds the requested lease, and receives the granted one, which is 0
 * past the token's maximum. */
enum err lifetime_extend(json_t *record, uint64_t now_s, uint64_t *lease_s) MUST_USE;

#endif
