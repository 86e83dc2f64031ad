/* SPDX-License-Identifier: Apache-2.0 */
/* A keyring's record that the core has just made, on its way into the log. Beside it the
 * command says in clear what members decide by: version, epoch, and which key the keyring's
 * private objects lie under. */
#ifndef RINGKEEP_APPLIANCE_STATE_NEW_RECORD_H
#define RINGKEEP_APPLIANCE_STATE_NEW_RECORD_H

#include "proto/core.h"
#include "sks/blob.h"

struct Ringkeep__KeyringPut;
struct Ringkeep__KeyringReset;

struct new_record {
    struct buf sealed; /* empty: none was taken */
    struct blob_record_header header;
    uint8_t kk_id[ID_SIZE];
};
void new_record_drop(struct new_record *n);

/* From sections `at` and `at` + 1 of the core's answer. ERR_PROTOCOL: they are no record. */
enum err new_record_take(struct new_record *n, const struct core_reply *core, unsigned at) MUST_USE;
/* Fills the fields that follow from it; they borrow from n. */
void new_record_put(const struct new_record *n, struct Ringkeep__KeyringPut *out);
void new_record_reset(const struct new_record *n, struct Ringkeep__KeyringReset *out);
/* What members go by themselves of a keyring's policies: `number` is the core's (CORE_DELAYS ..),
 * `version` the cluster's, which may be too old for what is new. */
void new_record_put_policies(uint64_t number, uint32_t version, struct Ringkeep__KeyringPut *out);
void new_record_reset_policies(uint64_t number,
                               uint32_t version,
                               struct Ringkeep__KeyringReset *out);

#endif
