/* SPDX-License-Identifier: Apache-2.0 */
/* Lets a restore see that a KMIP object was revoked after the backup, even if the object or its
 * keyring is gone. Thread-safe.
 *
 * Whoever revokes an object, or destroys a revoked one, writes a marker and deletes it again. That
 * leaves a tombstone (keyring/store/tombstones.h), which takes no space in the keyring and which a
 * daemon can find without a login. The marker is an empty record in the space `kmip`. Its name is
 * the object id of the KMIP state in hex, followed by `/revoked` or `/compromised`.
 *
 * Clients also ask for these tombstones, but they exist only with a recovery key. So where a blob,
 * an archive or a clone can bring the object back, its revoked state also stays in the keyring, and
 * plan.h merges the incoming state with it as with any other. */
#ifndef RINGKEEP_PROTO_STORED_KMIP_REVOCATION_H
#define RINGKEEP_PROTO_STORED_KMIP_REVOCATION_H

#include "proto/stored/kind.h"

#define KMIP_REVOCATION_MARKER 48u  /* bytes of a marker's name */
#define KMIP_REVOCATION_GROWTH 256u /* bytes that a revocation adds to a record or its row */

enum kmip_revocation { REVOKED_NEVER, REVOKED_DEACTIVATED, REVOKED_COMPROMISED };

enum kmip_revocation kmip_revocation_in(struct bytes attributes);
enum kmip_revocation kmip_revocation_of(struct bytes record); /* of a stored KMIP state */
void kmip_revocation_marker(const uint8_t state_id[ID_SIZE],
                            enum kmip_revocation revocation,
                            char out[KMIP_REVOCATION_MARKER]);

typedef bool kmip_was_destroyed(const void *arg, const uint8_t id[ID_SIZE]);
/* The gravest revocation whose marker was destroyed. */
enum kmip_revocation kmip_revocation_find(const uint8_t state_id[ID_SIZE],
                                          kmip_was_destroyed *was_destroyed,
                                          const void *arg);
/* Whether a record is valid and at an earlier stage. */
bool kmip_revocation_is_missing(struct bytes record, enum kmip_revocation revocation);
/* Appends to *out the record, extended by the attributes of the revocation that it lacks. The Last
 * Change Date stays, so that a copy with the original reason and dates wins a later merge. */
enum err kmip_revocation_add(struct bytes record,
                             enum kmip_revocation revocation,
                             uint64_t now_s,
                             struct buf *out) MUST_USE;

#endif
