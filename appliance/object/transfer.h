/* SPDX-License-Identifier: Apache-2.0 */
/* Requests that move objects in containers: applications' blobs, and cloning. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_OBJECT_TRANSFER_H
#define RINGKEEP_APPLIANCE_OBJECT_TRANSFER_H

#include "appliance/request/ops.h"

/* Call first in a handler that takes an application's blob as its key (a Ringkeep__KeyRef, or
 * NULL). False: the core has yet to see the record with the masking key, and the handler will run
 * again. */
bool transfer_key_passes(struct request *r, const void *key) MUST_USE;
/* Takes a core's reply of unpacked objects, stores the token objects in one command, and replies.
 */
void transfer_insert(struct request *r, enum err e, const struct core_reply *core);

/* True if the core has seen the keyring's record. Otherwise the handler runs again once it has. */
bool transfer_core_is_current(struct request *r);

#endif
