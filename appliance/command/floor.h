/* SPDX-License-Identifier: Apache-2.0 */
/* Admits administrative commands while the cluster version is below the floor
 * (docs/internals/replication.md 8). Loop thread. */
#ifndef RINGKEEP_APPLIANCE_COMMAND_FLOOR_H
#define RINGKEEP_APPLIANCE_COMMAND_FLOOR_H

#include "appliance/command/request.h"

/* Whether the cluster is below the floor, and the command needs more than that. */
bool floor_concerns(const struct admin_request *r);
/* Whether such a command should wait, because the version may be about to rise. */
bool floor_delays(const struct admin_request *r);
/* Refuses such a command with a message, unless it is root's `cluster finalize` on a member without
 * a tamper event. */
enum err floor_check(const struct admin_request *r, char *text, size_t text_size) MUST_USE;
/* Whether only `cluster finalize` can bring the cluster to the floor. */
bool floor_is_held(const struct appliance *a);
/* Says why this member is sealed, and what ends that. */
void floor_advice(const struct appliance *a, char *text, size_t text_size);
/* The same without its command, which it returns, or else NULL. */
const char *const *floor_step(const struct appliance *a, char *text, size_t text_size);

#endif
