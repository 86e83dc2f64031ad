/* SPDX-License-Identifier: Apache-2.0 */
/* Names the conflict copy (proto/stored/merge.h) that a restore stores. The core derives the copy's
 * ids from this, so a daemon cannot put a key under the id of an unrelated one. Thread-safe. */
#ifndef RINGKEEP_PROTO_BACKUP_CONFLICT_H
#define RINGKEEP_PROTO_BACKUP_CONFLICT_H

#include "proto/stored/merge.h"

/* The arguments of key_conflict_init. The struct holds only bytes and is sent as is. */
struct restore_conflict {
    uint8_t instance[ID_SIZE];
    uint8_t has_fingerprint, fingerprint[STORED_FINGERPRINT];
    char name[STORED_NAME_MAX + 1];
};
/* Derives the conflict copy of `state` from an encoded restore_conflict, or ERR_MALFORMED. */
enum err restore_conflict_derive(struct bytes encoded,
                                 struct key_state state,
                                 struct key_conflict *out) MUST_USE;

#endif
