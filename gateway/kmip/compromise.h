/* SPDX-License-Identifier: Apache-2.0 */
/* Makes the core enforce a revocation for compromise, so that it holds in every protocol. */
#ifndef RINGKEEP_GATEWAY_KMIP_COMPROMISE_H
#define RINGKEEP_GATEWAY_KMIP_COMPROMISE_H

#include "gateway/kmip/object.h"

/* Limits a compromised key, and its public key, to decrypting, verifying and unwrapping. Does
 * nothing for other objects. Logs a failure. */
enum err kmip_compromise_enforce(struct kmip_call *c, const uint8_t id[ID_SIZE]) MUST_USE;
/* Does that for keys that an older release revoked, or that were imported, restored or enabled
 * since. It first updates the index, and fails only if that does. One thread at a time. */
enum err kmip_compromise_sweep(struct kmip_call *c) MUST_USE;

#endif
