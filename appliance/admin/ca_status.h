/* SPDX-License-Identifier: Apache-2.0 */
/* Reports the progress of a CA rotation, for `status` and `ca rotate status`. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_ADMIN_CA_STATUS_H
#define RINGKEEP_APPLIANCE_ADMIN_CA_STATUS_H

#include "appliance/command/request.h"
#include "keyring/store/ca.h"

/* Adds `next` fields with the remaining steps of a CA rotation. */
void admin_ca_put_next(struct admin_request *r);
bool admin_ca_client_waits(const struct Ringkeep__ClusterRow *c,
                           const struct Ringkeep__ClientRow *client);
/* Whether the SMK has just been replaced for cause, and the CA has not. */
bool admin_ca_is_due(const struct appliance *a, const struct Ringkeep__ClusterRow *c);
/* Seconds for which tickets under the previous key may still be in use. */
uint64_t admin_ca_overlap_left_s(const struct appliance *a, const struct Ringkeep__ClusterRow *c);

#endif
