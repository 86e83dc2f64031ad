/* SPDX-License-Identifier: Apache-2.0 */
/* The HSM policies that an invite token carries, and their comparison with a joining core's.
 * Pure; any thread. */
#ifndef RINGKEEP_PROTO_INVITE_POLICIES_H
#define RINGKEEP_PROTO_INVITE_POLICIES_H

#include "proto/envelope.h"
#include "proto/policy.h"

#define INVITE_POLICIES_TEXT (POLICY_NUMBERS * sizeof "63=4294967295")

void invite_policies_put(struct envelope_token *t, const struct policy_set *core);
/* Reads the inviting core's policies from a token. Returns false if they are malformed. */
bool invite_policies_get(const struct envelope_token *t, struct policy_set *out);

/* Formats the values of `wanted` that differ from `have` as an argument of --policy, such as
 * "15=1,33=10", or as "" if none differ. Returns true if changing one of these policies on a member
 * may destroy its keys. */
bool invite_policies_compare(const struct policy_set *have,
                             const struct policy_set *wanted,
                             char out[INVITE_POLICIES_TEXT]);

#endif
