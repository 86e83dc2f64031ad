/* SPDX-License-Identifier: Apache-2.0 */
/* Keyring migration to another cluster (docs/internals/formats.md 12): the request in which a
 * destination core identifies itself, and the proof that binds an officer's approval to it. A
 * migration file has the format of proto/backup/backup.h, with this request in place of the share
 * manifest. Pure functions; thread-safe. */
#ifndef RINGKEEP_PROTO_BACKUP_MIGRATION_H
#define RINGKEEP_PROTO_BACKUP_MIGRATION_H

#include "base/bytes.h"
#include "base/crypt/crypt.h"
#include "base/limits.h"

#define MIGRATION_REQUEST_FIELDS 168u
#define MIGRATION_REQUEST (MIGRATION_REQUEST_FIELDS + 64u)
struct migration_request {
    uint8_t cluster_id[ID_SIZE], core_id[ID_SIZE], request_id[ID_SIZE];
    uint8_t id_pub[32], ak_pub[32]; /* the destination core's signing and sealing keys */
    uint64_t made, until;
    bool hybrid; /* the core's signed offer (proto/suite.h) follows, except in a migration file */
    char label[LIMIT_LABEL + 1]; /* the destination cluster's label */
};
/* Encodes the request and signs it with the core's identity key. */
enum err migration_request_write(const struct migration_request *q,
                                 const uint8_t id_private[32],
                                 uint8_t out[MIGRATION_REQUEST]) MUST_USE;
/* ERR_MALFORMED: not a request; ERR_UNSUPPORTED: another release's format; ERR_BAD_TAG: modified
 * after the core that it names signed it. */
enum err migration_request_read(struct bytes in, struct migration_request *out) MUST_USE;

/* Proves to an officer's core, with the login's secret ts, which request or file the officer's
 * client saw, so that a daemon cannot substitute another. `data` is the request or the file's
 * trailer. */
#define MIGRATION_PROOF 32u
enum err migration_proof(const uint8_t ts[32],
                         struct bytes data,
                         uint8_t out[MIGRATION_PROOF]) MUST_USE;

#endif
