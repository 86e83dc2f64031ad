/* SPDX-License-Identifier: Apache-2.0 */
/* The one call that leads up into client/ha. All others go through struct virtual_slots. */
#ifndef RINGKEEP_CLIENT_HA_OPEN_H
#define RINGKEEP_CLIENT_HA_OPEN_H

#include "client/link/virtual.h"

typedef enum err (*ha_open_cb)(const struct ringkeep_client *like, struct ringkeep_client **out);
/* Opens the groups of `parent` or, if that is NULL, of the group file. Sets c->groups if there are
 * any. */
enum err ha_open(struct ringkeep_client *c,
                 const struct ringkeep_client *parent,
                 ha_open_cb open_cluster) MUST_USE;

#endif
