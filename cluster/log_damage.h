/* SPDX-License-Identifier: Apache-2.0 */
/* Reports damage to the Raft log that this member has found, but cannot repair yet. */
#ifndef RINGKEEP_CLUSTER_LOG_DAMAGE_H
#define RINGKEEP_CLUSTER_LOG_DAMAGE_H

struct cluster;

/* Returns the cause, or an empty text. Valid until the next call of cluster.h, on its thread. */
const char *cluster_log_damage(const struct cluster *c);

#endif
