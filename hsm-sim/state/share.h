/* SPDX-License-Identifier: Apache-2.0 */
/* Who gives way in a full table that many share: whoever has the most in it. So nobody's entry
 * goes for another one's crowd. Pure; any thread. */
#ifndef RINGKEEP_HSM_SIM_STATE_SHARE_H
#define RINGKEEP_HSM_SIM_STATE_SHARE_H

#include <stdbool.h>
#include <stdint.h>

#define KEYMGR_SHARE_MOST 4096u

struct keymgr_share {
    uint64_t owner; /* of a random id or a hash: equal for equal owners */
    uint64_t age;   /* the lowest is the oldest */
};
/* The oldest entry of the owner with the most; count: 1..KEEPER_SHARE_MOST. */
unsigned keymgr_share_victim(const struct keymgr_share *entry, unsigned count);

#endif
