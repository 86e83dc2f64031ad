/* SPDX-License-Identifier: Apache-2.0 */
/* Chooses the entry to evict from a full shared table. One pass counts each owner's entries, and a
 * second finds the oldest entry of the owner with the most. */
#include "hsm-sim/core/state/share.h"

#include <assert.h>

#define PLACES (2u * KEYMGR_SHARE_MOST)

_Static_assert((PLACES & (PLACES - 1)) == 0, "places are masked");

/* Returns the index of the first entry with entry i's owner. `table` holds indexes plus 1. */
static unsigned first_of(const struct keymgr_share *entry, unsigned i, uint16_t table[PLACES])
{
    unsigned at = (unsigned)((entry[i].owner ^ entry[i].owner >> 32) & (PLACES - 1));
    while (table[at] != 0 && entry[table[at] - 1].owner != entry[i].owner) {
        at = (at + 1) & (PLACES - 1);
    }
    if (table[at] == 0) {
        table[at] = (uint16_t)(i + 1);
    }
    return table[at] - 1u;
}

unsigned keymgr_share_victim(const struct keymgr_share *entry, unsigned count)
{
    uint16_t table[PLACES] = { 0 };
    uint16_t many[KEYMGR_SHARE_MOST] = { 0 };
    unsigned greediest = 0;
    assert(count > 0 && count <= KEYMGR_SHARE_MOST);
    for (unsigned i = 0; i < count; i++) {
        const unsigned first = first_of(entry, i, table);
        many[first]++;
        greediest = many[first] > many[greediest] ? first : greediest;
    }
    unsigned victim = greediest;
    for (unsigned i = 0; i < count; i++) {
        const bool older = entry[i].age < entry[victim].age;
        victim = entry[i].owner == entry[greediest].owner && older ? i : victim;
    }
    return victim;
}
