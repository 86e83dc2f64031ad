/* SPDX-License-Identifier: Apache-2.0 */
/* Decides which policy lets an object into a container, or out of one. The core enforces that
 * policy, and the command line foresees its refusal. */
#ifndef RINGKEEP_PROTO_KEY_GATE_H
#define RINGKEEP_PROTO_KEY_GATE_H

#include "proto/policy.h"

struct container_gate {
    enum policy private_keys, secret_keys;
};
#define GATE_MASKING ((struct container_gate){ POLICY_PRIVATE_MASKING, POLICY_SECRET_MASKING })

enum gate_class { GATE_OTHER, GATE_PRIVATE_KEY, GATE_SECRET_KEY };

/* Returns the policy that must be on. Whatever is no private or secret key needs either one. */
static inline enum policy gate_policy(struct container_gate gate,
                                      enum gate_class class,
                                      uint64_t policies)
{
    const bool secret =
        class == GATE_SECRET_KEY || (class == GATE_OTHER && policy_on(policies, gate.secret_keys));
    return secret ? gate.secret_keys : gate.private_keys;
}

#endif
