/* SPDX-License-Identifier: Apache-2.0 */
/* Makes the core enforce a deactivation or a compromise, so that it holds in every protocol. */
#ifndef RINGKEEP_GATEWAY_KMIP_REVOKED_H
#define RINGKEEP_GATEWAY_KMIP_REVOKED_H

#include "gateway/kmip/object.h"

/* Limits a deactivated or compromised key to decrypting, verifying and unwrapping, and with a
 * compromised key its public key. Does nothing for other objects. Logs a failure. */
enum err kmip_revoked_enforce(struct kmip_call *c, const uint8_t id[ID_SIZE]) MUST_USE;
/* Does that for keys whose Deactivation Date has come, that an older release revoked, or that were
 * imported, restored or enabled since. A key that was deactivated before its cluster could enforce
 * that waits for an officer. It first updates the index, and fails only if that does. One thread at
 * a time. */
enum err kmip_revoked_sweep(struct kmip_call *c) MUST_USE;

#endif
