/* SPDX-License-Identifier: Apache-2.0 */
/* The rule that a member whose store is damaged twice in a day stays down, because its hardware is
 * suspect. The operator's next start goes on with the repair. Any thread. */
#ifndef RINGKEEP_CLUSTER_LINK_DAMAGE_H
#define RINGKEEP_CLUSTER_LINK_DAMAGE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Whether damage at now_s follows that at before_s too closely. If so, `text` gets the cause and
 * the remedy. */
bool store_damage_repeats(
    uint64_t before_s, uint64_t now_s, const char *cause, char *text, size_t text_size);

#endif
