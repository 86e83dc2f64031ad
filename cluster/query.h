/* SPDX-License-Identifier: Apache-2.0 */
/* Queries between the members' daemons (cluster_query), which the cluster only carries. */
#ifndef RINGKEEP_CLUSTER_QUERY_H
#define RINGKEEP_CLUSTER_QUERY_H

struct guest;
struct frame;
/* Handles PeerQuery, on the cluster's loop. */
void query_frame(struct guest *g, const struct frame *f);

#endif
