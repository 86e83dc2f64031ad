/* SPDX-License-Identifier: Apache-2.0 */
/* The HSM policies that an invite token carries, and their comparison with a joining core's.
 * Pure; any thread. */
#ifndef RINGKEEP_PROTO_INVITE_POLICIES_H
#define RINGKEEP_PROTO_INVITE_POLICIES_H

#include "proto/envelope.h"
#include "proto/policy.h"

#define INVITE_POLICIES_SINCE 5u /* older releases cannot read such a token */
#define INVITE_POLICIES_TEXT (POLICY_NUMBERS * sizeof "63=4294967295")

void invite_policies_put(struct envelope_token *t, const struct policy_set *core);
/* False: the token has no policies. */
bool invite_policies_get(const struct envelope_token *t, struct policy_set *out);

/* Writes the values of `wanted` that differ in `have` as an argument of --policy, "15=1,33=10";
 * empty if none do. Returns whether one of them cannot be freely changed on a member, because that
 * may destroy its keys. */
bool invite_policies_compare(const struct policy_set *have,
                             const struct policy_set *wanted,
                             char out[INVITE_POLICIES_TEXT]);

#endif
