/* SPDX-License-Identifier: Apache-2.0 */
/* Shows the core the stored objects that bear on a new one: those from which a version inherits its
 * guards, and the keys that a CU's public key could pass for. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_OBJECT_RELATED_H
#define RINGKEEP_APPLIANCE_OBJECT_RELATED_H

#include "appliance/request/create.h"

/* A tail call, which ends in op_condition_propose. */
void op_related_propose(struct request *r);

#endif
