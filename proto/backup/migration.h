/* SPDX-License-Identifier: Apache-2.0 */
/* A keyring moves to another cluster (docs/internals/formats.md 12): the request by which a core
 * there names itself, and what binds an officer's word to it. The keyring's file is one of
 * proto/backup/backup.h with this request in the place of the sheet. Pure functions, any thread. */
#ifndef RINGKEEP_PROTO_BACKUP_MIGRATION_H
#define RINGKEEP_PROTO_BACKUP_MIGRATION_H

#include "base/bytes.h"
#include "base/crypt/crypt.h"
#include "base/limits.h"

#define MIGRATION_SAID 168u
#define MIGRATION_REQUEST (MIGRATION_SAID + 64u)
struct migration_request {
    uint8_t cluster_id[ID_SIZE], core_id[ID_SIZE], request_id[ID_SIZE];
    uint8_t id_pub[32], ak_pub[32]; /* the core's: it signs, and the keyring is sealed to it */
    uint64_t made, until;
    char label[LIMIT_LABEL + 1]; /* the cluster's */
};
/* Signs with the core's private key. */
enum err migration_request_write(const struct migration_request *q,
                                 const uint8_t id_private[32],
                                 uint8_t out[MIGRATION_REQUEST]) MUST_USE;
/* ERR_MALFORMED: no request; ERR_UNSUPPORTED: of another release's format; ERR_BAD_TAG: changed
 * since the core that it names has signed it. */
enum err migration_request_read(struct bytes in, struct migration_request *out) MUST_USE;

/* The officer's program has seen whom it is about, and says so to his core by the secret of his
 * login, so that no daemon puts another in the place. said: the request, or the end of the file. */
#define MIGRATION_PROOF 32u
enum err migration_proof(const uint8_t ts[32],
                         struct bytes said,
                         uint8_t out[MIGRATION_PROOF]) MUST_USE;

#endif
