/* SPDX-License-Identifier: Apache-2.0 */
/* The rule that a member whose store is damaged twice in a day stays down, because its hardware is
 * suspect. The operator's next start goes on with the repair. Any thread. */
#ifndef RINGKEEP_CLUSTER_LINK_DAMAGE_H
#define RINGKEEP_CLUSTER_LINK_DAMAGE_H

#include <stdbool.h>
#include <stdint.h>

/* Whether damage at now_s follows that at before_s too closely. */
bool store_damage_is_recent(uint64_t before_s, uint64_t now_s);

#define STORE_DAMAGE_REMEDY                                                                        \
    "it was damaged before: test this machine's memory and disk, then start the member again"

#endif
