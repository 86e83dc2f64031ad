/* SPDX-License-Identifier: Apache-2.0 */
/* The form of FIND that asks which backups hold a purged key. */
#ifndef RINGKEEP_APPLIANCE_OBJECT_FIND_PURGED_H
#define RINGKEEP_APPLIANCE_OBJECT_FIND_PURGED_H

#include "appliance/request/request.h"

void find_purged(struct request *r);

#endif
