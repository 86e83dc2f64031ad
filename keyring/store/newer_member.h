/* SPDX-License-Identifier: Apache-2.0 */
/* Verifies that a TLS key belongs to a member that joined after the stored membership list
 * (docs/internals/replication.md 31). Thread-safe. */
#ifndef RINGKEEP_KEYRING_STORE_NEWER_MEMBER_H
#define RINGKEEP_KEYRING_STORE_NEWER_MEMBER_H

#include "base/bytes.h"

struct newer_member {
    const uint8_t *member_id, *spki_hash;
    struct bytes history, signature; /* see proto/history.h */
};
/* `membership` is the stored list. ERR_IDENTITY: it has the member, perhaps as removed, or no
 * signed lists lead from it to one that has. */
enum err newer_member_check(struct bytes membership, const struct newer_member *m) MUST_USE;

#endif
