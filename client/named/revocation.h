/* SPDX-License-Identifier: Apache-2.0 */
/* Makes a KMIP revocation outlast its object (proto/stored/kmip_revocation.h). */
#ifndef RINGKEEP_CLIENT_NAMED_REVOCATION_H
#define RINGKEEP_CLIENT_NAMED_REVOCATION_H

#include "client/named/record.h"
#include "proto/stored/kmip_revocation.h"

/* Leaves the tombstone from which a restore learns of a KMIP state's revocation, if it has one. */
enum err named_mark_revocation(const struct record_store *s,
                               const uint8_t state_id[ID_SIZE],
                               enum kmip_revocation revocation) MUST_USE;
/* Whether a real keyring has a tombstone of this id. */
enum err named_has_tombstone(const struct record_store *s,
                             const uint8_t id[ID_SIZE],
                             bool *out) MUST_USE;
/* Whether a destroyed object's state must stay: it has a revocation, and a blob, an archive or
 * another keyring could bring the object back. If the keyring does not answer, the state stays. */
bool named_keeps_revocation(const struct record_store *s, enum kmip_revocation revocation);

#endif
