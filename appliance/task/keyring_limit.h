/* SPDX-License-Identifier: Apache-2.0 */
/* Tells the compiled limit on keyrings from a lower HSM policy 33. The core enforces both through
 * that policy. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_TASK_KEYRING_LIMIT_H
#define RINGKEEP_APPLIANCE_TASK_KEYRING_LIMIT_H

struct appliance;

/* Call when a new keyring was refused. If the cluster has LIMIT_KEYRINGS, reports that and returns
 * the message. Otherwise returns NULL. */
const char *keyring_limit_check(struct appliance *a);

#endif
