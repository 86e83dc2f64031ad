/* SPDX-License-Identifier: Apache-2.0 */
/* Has the core check a new object against stored ones. A new key version inherits the guards of its
 * predecessor, and a CU's public key must not impersonate another key. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_OBJECT_RELATED_H
#define RINGKEEP_APPLIANCE_OBJECT_RELATED_H

#include "appliance/request/create.h"

/* Runs the checks that apply to the request, and then calls op_condition_propose. A tail call. */
void op_related_propose(struct request *r);

#endif
