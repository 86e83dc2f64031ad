/* SPDX-License-Identifier: Apache-2.0 */
/* The first cluster version or protocol version of each feature (proto/table/version.def). */
#ifndef RINGKEEP_PROTO_VERSION_H
#define RINGKEEP_PROTO_VERSION_H

#include <stdbool.h>
#include <stdint.h>

enum {
#define SINCE(name, kind, number, release, reader, feature, below) name = (number),
#include "proto/table/version.def"
#undef SINCE
};

/* The versions of the release before this one. Programs that know less are refused, and no member
 * serves a cluster that is below the floor (docs/internals/replication.md 8). */
#define CLUSTER_VERSION_FLOOR 10u
#define PROTOCOL_MINOR_FLOOR 10u
#define RELEASE_FLOOR "1.0.0"

/* False for 0, the version of a member that has no cluster's state. */
static inline bool version_is_below_floor(uint64_t cluster_version)
{
    return cluster_version != 0 && cluster_version < CLUSTER_VERSION_FLOOR;
}

#endif
