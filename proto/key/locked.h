/* SPDX-License-Identifier: Apache-2.0 */
/* When wrong authorization data locks a key, and what members and the command line say then. */
#ifndef RINGKEEP_PROTO_KEY_LOCKED_H
#define RINGKEEP_PROTO_KEY_LOCKED_H

#include <stdint.h>

#include "proto/role.h"

/* The failures after which the role can try no more. The CU may not destroy a key, so it never
 * gets the attempt that would lock one permanently. */
static inline uint64_t key_locked_after(unsigned role, uint64_t limit)
{
    return role == ROLE_CU && limit > 0 ? limit - 1 : limit;
}

#define KEY_LOCKED_FOR_CU_TEXT                                                                     \
    "wrong authorization data has locked the key for the CU; the KRCO or LCO has one attempt to "  \
    "unlock it with the correct data: ringkeep key authorize KEYRING KEY --key-secret-file FILE"
#define KEY_LOCKED_TEXT                                                                            \
    "wrong authorization data has locked the key permanently; to get it back, restore a backup "   \
    "from "                                                                                        \
    "before the lock: ringkeep backup restore FILE --keyring KEYRING --label COPY"

#endif
