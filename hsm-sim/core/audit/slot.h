/* SPDX-License-Identifier: Apache-2.0 */
/* The audit log's metadata, sealed under the MTK. docs/internals/audit-format.md specifies the byte
 * format. Pure. */
#ifndef RINGKEEP_HSM_SIM_CORE_AUDIT_SLOT_H
#define RINGKEEP_HSM_SIM_CORE_AUDIT_SLOT_H

#include "base/crypt/crypt.h"
#include "proto/audit/audit.h"

#define AUDIT_SLOT 16384u
#define AUDIT_HEADS 4u
#define AUDIT_SLOTS ((size_t)2 * AUDIT_SLOT) /* size of both slots; the ring follows */

/* This core's part in cluster-wide class settings. All zero for a new core. */
struct audit_shared {
    uint64_t generation;     /* generation of the last setting that was applied */
    uint8_t auditor_key[32]; /* derived from the auditor's password and the cluster id */
};

struct audit_slot {
    uint64_t sequence; /* counts slot writes; 0 if no log exists */
    uint8_t core[ID_SIZE], log[ID_SIZE];
    uint8_t key[32];        /* signs the next seal */
    uint64_t from, to;      /* log offsets of the unreleased text */
    uint64_t seals, sealed; /* number of seals; records covered by the last one */
    uint64_t lost;          /* records dropped since the log filled up */
    uint32_t choice;        /* the Auditor's class selection */
    bool raised;            /* the defaults of COMMAND_WITH_FIRST_USES were considered */
    struct audit_shared shared;
    uint32_t last_size; /* size of the last batch; 0 if there is none to check */
    uint8_t last_hash[AUDIT_HASH];
    uint8_t root[AUDIT_HASH]; /* Merkle root in the last seal */
    struct audit_tree tree;
    /* The subtrees added since each head that the other members may have. They are known to have
     * the first head; the others were handed out later. */
    unsigned heads;
    struct audit_tree since[AUDIT_HEADS];
};
enum err audit_slot_seal(const struct audit_slot *s,
                         const uint8_t mtk[32],
                         uint8_t out[AUDIT_SLOT]) MUST_USE;
enum err audit_slot_open(const uint8_t in[AUDIT_SLOT],
                         const uint8_t mtk[32],
                         struct audit_slot *out) MUST_USE;

#endif
