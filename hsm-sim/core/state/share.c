/* SPDX-License-Identifier: Apache-2.0 */
/* Chooses the entry to evict from a full shared table. One pass counts each owner's entries, and a
 * second finds the oldest entry of the owner with the most. */
#include "hsm-sim/core/state/share.h"

#include <assert.h>

#define SLOTS (2u * KEYMGR_SHARE_MAX)

_Static_assert((SLOTS & (SLOTS - 1)) == 0, "places are masked");

/* Returns the index of the first entry with entry i's owner. `table` holds indexes plus 1. */
static unsigned first_of(const struct keymgr_share *entry, unsigned i, uint16_t table[SLOTS])
{
    unsigned at = (unsigned)((entry[i].owner ^ entry[i].owner >> 32) & (SLOTS - 1));
    while (table[at] != 0 && entry[table[at] - 1].owner != entry[i].owner) {
        at = (at + 1) & (SLOTS - 1);
    }
    if (table[at] == 0) {
        table[at] = (uint16_t)(i + 1);
    }
    return table[at] - 1u;
}

unsigned keymgr_share_victim(const struct keymgr_share *entry, unsigned count)
{
    uint16_t table[SLOTS] = { 0 };
    uint16_t counts[KEYMGR_SHARE_MAX] = { 0 };
    unsigned largest = 0;
    assert(count > 0 && count <= KEYMGR_SHARE_MAX);
    for (unsigned i = 0; i < count; i++) {
        const unsigned first = first_of(entry, i, table);
        counts[first]++;
        if (counts[first] > counts[largest]) {
            largest = first;
        }
    }
    unsigned victim = largest;
    for (unsigned i = 0; i < count; i++) {
        const bool older = entry[i].age < entry[victim].age;
        if (entry[i].owner == entry[largest].owner && older) {
            victim = i;
        }
    }
    return victim;
}
