/* SPDX-License-Identifier: Apache-2.0 */
/* The state of multi-step operations: SMK clone handshakes, restores, migrations and rollover
 * starts. Each is wiped when it ends or times out. Key manager thread. */
#ifndef RINGKEEP_HSM_SIM_CORE_STATE_RUNS_H
#define RINGKEEP_HSM_SIM_CORE_STATE_RUNS_H

#include "hsm-sim/limits.h"
#include "sks/clone.h"
#include "sks/membership/invite.h"
#include "sks/record.h"
#include "sks/recovery.h"
#include "sks/smk/rollover.h"

#define KEYMGR_CLONE_MS (UINT64_C(1000) * LIMIT_CLONE_S)

/* A clone handshake in which this core sends the SMK. */
struct keymgr_donor {
    uint64_t id; /* 0 if the entry is free */
    uint64_t until_ms;
    struct clone_donor donor;
    struct clone_params params;
    struct invite invite;        /* only for a join */
    uint64_t signed_heartbeat_s; /* unseal from a peer: the joiner's last signed heartbeat */
    bool checked;                /* message M2 is verified, and any invite is marked spent */
};

/* The clone handshake in which this core receives the SMK. Only one runs at a time. */
struct keymgr_joiner {
    uint64_t until_ms; /* expiry; 0 if no handshake is running */
    bool begun;        /* message M2 was sent */
    struct clone_own own;
    struct envelope_identities donors; /* who may unseal this core; unused in a join */
    uint8_t dk[CRYPT_KEY], invite_secret[32];
    struct clone_joiner joiner;
};

/* A backup that was opened with its shares, and the state that this core would take from it. One at
 * a time. */
struct keymgr_restore {
    uint64_t id; /* 0 if no backup is open */
    uint64_t until_ms;
    uint8_t cluster_id[ID_SIZE];
    struct recovery_box box;
    bool from_backup;   /* false for an SMK backup */
    struct smk_set set; /* the backup's SMK, with new ticket and login keys */
    size_t membership_size;
    uint8_t membership[LIMIT_MEMBERSHIP];
};

/* A keyring that is being imported from another cluster. Only one is open at a time. */
struct keymgr_migration {
    uint64_t id; /* 0 if no import is running */
    uint64_t until_ms;
    uint8_t request_id[ID_SIZE];
    uint64_t request_until; /* the request's expiry, in Unix seconds */
    struct record record;   /* includes the keyring's share of the source SMK */
};

/* The next SMK, until the start of its rollover is committed. */
struct keymgr_draft {
    uint64_t until_ms; /* expiry; 0 if there is no draft */
    uint8_t smk[CRYPT_KEY], smk_id[ID_SIZE];
    uint32_t generation;
    uint8_t absent;
    bool for_cause;
};

/* The SMKs of a backup until one keyring is chosen from it, and then that keyring's shares. */
struct keymgr_backup {
    uint64_t until_ms; /* expiry; 0 if no backup is open */
    struct smk_set set;
    uint8_t keyring_id[ID_SIZE];
    struct smk_shares shares;
};

struct keymgr_runs {
    struct keymgr_draft draft;
    struct keymgr_backup backup;
    struct keymgr_donor donor[LIMIT_CLONE_RUNS];
    struct keymgr_joiner joiner;
    struct keymgr_restore restore;
    struct keymgr_migration migration;
};
void keymgr_runs_end_donor(struct keymgr_donor *d);
void keymgr_runs_end_joiner(struct keymgr_joiner *j);
/* Wipes the operations that have expired. */
void keymgr_runs_sweep(struct keymgr_runs *r, uint64_t now_ms);
void keymgr_runs_clear(struct keymgr_runs *r);

#endif
