/* SPDX-License-Identifier: Apache-2.0 */
/* Answers a FIND that has tombstone_ids. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_OBJECT_FIND_TOMBSTONES_H
#define RINGKEEP_APPLIANCE_OBJECT_FIND_TOMBSTONES_H

#include "appliance/request/request.h"

void find_tombstones(struct request *r);

#endif
