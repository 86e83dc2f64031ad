/* SPDX-License-Identifier: Apache-2.0 */
/* What the daemon knows about wrong authorization data of keys: the cores' tags of the refused
 * data, and the keys that are locked or nearly so. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_STATE_KEY_ATTEMPTS_H
#define RINGKEEP_APPLIANCE_STATE_KEY_ATTEMPTS_H

#include "appliance/limits.h"
#include "proto/core.h"

struct store_view;
struct Ringkeep__ObjectRow;

struct keys_at_risk {
    unsigned count;
    char keyring[LIMIT_LABEL + 1]; /* of the first */
    uint8_t object_id[ID_SIZE];
};
struct key_risks {
    struct keys_at_risk last_attempt, locked;
};

struct key_attempts { /* starts as {0} */
    /* This member's refusals, the latest first. They stand in for those in the key's row while the
     * cluster version cannot store any. */
    struct key_refusal {
        uint8_t key[2 * ID_SIZE];
        uint64_t tag; /* 0 in a free entry */
    } recent[LIMIT_KEY_REFUSALS];
    /* The scan of all objects. */
    uint8_t next[2 * ID_SIZE];
    uint64_t begun_index, done_index;
    struct key_risks found, last;
};

void key_attempts_remember(struct key_attempts *k,
                           const uint8_t keyring_id[ID_SIZE],
                           const uint8_t object_id[ID_SIZE],
                           uint64_t tag);
void key_attempts_forget(struct key_attempts *k,
                         const uint8_t keyring_id[ID_SIZE],
                         const uint8_t object_id[ID_SIZE]);
/* Encodes the key's tags for KEY_AUTH into `out`. `row` may be NULL. */
struct bytes key_attempts_refused(const struct key_attempts *k,
                                  const uint8_t keyring_id[ID_SIZE],
                                  const uint8_t object_id[ID_SIZE],
                                  const struct Ringkeep__ObjectRow *row,
                                  uint8_t out[8 * CORE_REFUSALS]);

/* Continues the scan, if the store has changed. Its last result is k->last. */
void key_attempts_scan(struct key_attempts *k, const struct store_view *view);
/* Reads a small store at once, and otherwise returns the last result. */
struct key_risks key_attempts_risks(const struct key_attempts *k, const struct store_view *view);

#endif
