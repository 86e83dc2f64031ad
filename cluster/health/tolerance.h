/* SPDX-License-Identifier: Apache-2.0 */
/* Computes how many voters may fail, for `status`, the metrics and `member remove`. Pure. */
#ifndef RINGKEEP_CLUSTER_HEALTH_TOLERANCE_H
#define RINGKEEP_CLUSTER_HEALTH_TOLERANCE_H

#include "cluster/link/types.h"

/* Returns the largest number of voters, chosen at will, that can fail without stopping writes. If
 * writes have stopped, returns minus the number of voters that a majority lacks. */
int tolerance_of(const struct cluster_member *members, unsigned count);

#endif
