/* SPDX-License-Identifier: Apache-2.0 */
/* When wrong authorization data locks a key. It does so only under HSM policy `luna_lockout`, or
 * below the cluster version COMMAND_WITH_KEY_DELAYS. */
#ifndef RINGKEEP_PROTO_KEY_LOCKED_H
#define RINGKEEP_PROTO_KEY_LOCKED_H

#include <stdint.h>

#include "proto/role.h"

/* The failures after which the role can try no more. The CU may not destroy a key, so it never
 * gets the attempt that would lock one for every role. */
static inline uint64_t key_locked_after(unsigned role, uint64_t limit)
{
    return role == ROLE_CU && limit > 0 ? limit - 1 : limit;
}

#define KEY_LOCKED_TEXT "wrong authorization data has locked the key"

#endif
