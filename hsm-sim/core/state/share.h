/* SPDX-License-Identifier: Apache-2.0 */
/* Chooses the entry to evict from a full shared table: one of the owner with the most entries, so
 * that no owner can crowd out the others. Pure; any thread. */
#ifndef RINGKEEP_HSM_SIM_CORE_STATE_SHARE_H
#define RINGKEEP_HSM_SIM_CORE_STATE_SHARE_H

#include <stdbool.h>
#include <stdint.h>

#define KEYMGR_SHARE_MAX 4096u

struct keymgr_share {
    uint64_t owner; /* identifies the owner; taken from a random id or a hash */
    uint64_t age;   /* the lowest is the oldest */
};
/* Returns the oldest entry of the owner with the most entries. count is 1..KEYMGR_SHARE_MAX. */
unsigned keymgr_share_victim(const struct keymgr_share *entry, unsigned count);

#endif
