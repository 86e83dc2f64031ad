/* SPDX-License-Identifier: Apache-2.0 */
/* A keyring record that the core has just sealed, on its way to the Raft log. The command also
 * carries in plaintext what members need to apply it: the version, the epoch, and the id of the key
 * that encrypts the keyring's private objects. */
#ifndef RINGKEEP_APPLIANCE_STATE_NEW_RECORD_H
#define RINGKEEP_APPLIANCE_STATE_NEW_RECORD_H

#include "proto/core.h"
#include "sks/blob.h"

struct Ringkeep__KeyringPut;
struct Ringkeep__KeyringReset;

struct new_record {
    struct buf sealed; /* empty until new_record_take succeeds */
    struct blob_record_header header;
    uint8_t kk_id[ID_SIZE];
};
void new_record_drop(struct new_record *n);

/* Copies the record and key id from reply sections `at` and `at` + 1. ERR_PROTOCOL if invalid. */
enum err new_record_take(struct new_record *n, const struct core_reply *core, unsigned at) MUST_USE;
/* These fill in a command's record fields, which then point into n. */
void new_record_put(const struct new_record *n, struct Ringkeep__KeyringPut *out);
void new_record_reset(const struct new_record *n, struct Ringkeep__KeyringReset *out);
/* Fill in the keyring policies that members enforce themselves. `number` is the core's (CORE_DELAYS
 * and so on). */
void new_record_put_policies(uint64_t number, struct Ringkeep__KeyringPut *out);
/* Records that the requested policies turn the grace period of keys off, if they do.
 * `version` is the cluster version. */
void new_record_put_no_grace(struct bytes changes,
                             uint32_t version,
                             struct Ringkeep__KeyringPut *out);

#endif
