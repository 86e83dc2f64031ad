/* SPDX-License-Identifier: Apache-2.0 */
/* Ends the reservations of login attempts that nobody will resolve. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_PERIODIC_RESERVATIONS_H
#define RINGKEEP_APPLIANCE_PERIODIC_RESERVATIONS_H

#include "appliance/task/task.h"
#include "keyring/store/store.h"

/* Every member resolves those of its own earlier runs. The leader also resolves those of removed
 * members, and expires any after LIMIT_RESERVATION_S. `done` gets each command's outcome. */
void reservations_round(const struct task *t,
                        const struct store_view *view,
                        bool leads,
                        replica_outcome_cb done);

#endif
