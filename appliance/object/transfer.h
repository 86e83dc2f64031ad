/* SPDX-License-Identifier: Apache-2.0 */
/* Requests that move objects in containers: applications' blobs, and cloning. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_OBJECT_TRANSFER_H
#define RINGKEEP_APPLIANCE_OBJECT_TRANSFER_H

#include "appliance/request/ops.h"

/* Call first in a handler whose `key` (a Ringkeep__KeyRef, or NULL) may be an application's blob,
 * because the core needs the keyring's current masking key. On false, the handler must return: the
 * request has failed, or will be dispatched again. */
bool transfer_key_is_ready(struct request *r, const void *key) MUST_USE;
/* Handles the objects that the core unpacked: stores token objects in one command, and replies. */
void transfer_insert(struct request *r, enum err e, const struct core_reply *core);

/* Whether the core has the keyring's current record. If not, sends it and reruns the handler. */
bool transfer_core_is_current(struct request *r);

#endif
