/* SPDX-License-Identifier: Apache-2.0 */
/* The key manager's entire memory, in one locked allocation, and the core's life cycle: new,
 * initialized, cluster member, authorized, and back. `state` holds what survives a restart. Key
 * manager thread. */
#ifndef RINGKEEP_HSM_SIM_CORE_STATE_MEMORY_H
#define RINGKEEP_HSM_SIM_CORE_STATE_MEMORY_H

#include "base/clock.h"
#include "base/crypt/digest.h"
#include "hsm-sim/limits.h"
#include "hsm-sim/core/ped/ped.h"
#include "hsm-sim/core/state/events.h"
#include "hsm-sim/core/state/grants.h"
#include "hsm-sim/core/state/handles.h"
#include "hsm-sim/core/state/proof.h"
#include "hsm-sim/core/state/repeats.h"
#include "hsm-sim/core/state/runs.h"
#include "hsm-sim/core/state/state.h"
#include "proto/envelope_purpose.h"

struct keymgr_challenge {
    uint8_t value[ID_SIZE];
    uint64_t until_ms; /* expiry on the boot clock; 0 if the entry is free */
    uint64_t owner;    /* the requester, according to the daemon; 0: the local listener */
};

#define KEYMGR_MARKER 32u /* size of the marker by which tests find the SMK in memory */

/* A granted approval; see hsm-sim/core/approval/grant.h. */
struct approval_grant {
    struct buf ids; /* ascending; empty: the entry is free */
    uint8_t keyring_id[ID_SIZE], family[ID_SIZE], scope[DIGEST_SIZE];
    uint64_t client, number, rule;
    uint64_t created_ms, used_ms;
    bool active, single_use;
};

/* The keyring role with the last correct password. While its logins follow each other closely, the
 * attempt that each counted on disk is left there, and serves as the count of the next one. */
struct keymgr_advance {
    uint8_t keyring_id[ID_SIZE];
    const uint8_t *failures; /* identifies the role's counter; never dereferenced */
    uint64_t until_ms;       /* boot clock */
    bool on_disk;            /* that counter is 0 in memory and 1 on disk */
};

struct keymgr {
    struct secret memory; /* the allocation that holds this struct */
    const struct clock *clock;
    const struct executor *scrypt;
    bool mtk_in_state, isolated, locked, broken, unhealthy;
    unsigned abilities; /* enum pqc_ability */
    unsigned scrypt_waiting;
    uint64_t op;              /* the daemon's id for the current request (struct core_origin) */
    bool noted;               /* the current request already has a line in the security log */
    uint64_t denial;          /* policy_denial() or an approval draft for the next reply, or 0 */
    uint64_t notes, refusals; /* security log lines and refusals since startup */
    uint64_t started_s;       /* when this key manager started */
    uint64_t abandoned_s;     /* the latest time from which CLOCK_ACCEPT has gone back */
    uint64_t wipe_count;      /* incremented at each wipe, to invalidate running jobs */
    unsigned repairs;         /* enum core_repair: those that the daemon has not confirmed */
    struct keymgr_events acts;
    struct keymgr_slots slots;
    struct keymgr_advance advance;
    struct keymgr_repeats so_repeats;
    uint8_t id_pub[32], ak_pub[32];
    uint8_t kem_seed[HYBRID_SEED]; /* this core's ML-KEM key, which never leaves it */
    /* The following keys are set only while the core is authorized. */
    bool authorized;
    bool unsealed_by_key; /* an unseal key came first, and not the CO or a peer */
    uint8_t cuk[CRYPT_KEY];
#ifdef RINGKEEP_TEST_HOOKS
    _Alignas(8) uint8_t marker[KEYMGR_MARKER]; /* must directly precede `set` */
#endif
    struct smk_set set;
    uint8_t smk_id[ID_SIZE], lk_pub[32];
    struct smk_opener opener[SMK_USES];
    uint8_t list_signature[ENVELOPE_IDENTITIES_SIGNATURE];
    uint64_t list_version; /* the membership list version that list_signature covers, or 0 */
    uint8_t login_key[ENVELOPE_LOGIN_KEY];
    uint64_t login_key_s;
    struct {
        uint8_t tk[CRYPT_KEY];    /* the next ticket key (ticket_keys.h) */
        uint64_t in_flight_ms;    /* until then, envelopes for the previous LK may arrive */
        uint64_t handle, version; /* the login and cluster record that CA_START authorized */
        uint8_t phase;
    } rotation;
    uint64_t stored_latest_s;   /* the value of state.latest_s that is on disk */
    uint64_t ahead_s, ahead_ms; /* the last accepted wall time, and the boot clock at that time */
    struct keymgr_handles *handles;
    struct keymgr_grants *grants;
    struct keymgr_proofs *proofs;
    struct keymgr_challenge challenge[LIMIT_CHALLENGES];
    struct secret
        module_code[LIMIT_MODULE_CACHE]; /* code cache (hsm-sim/core/keymgr/module_registry.c) */
    unsigned module_chunks;              /* chunks added to that cache so far */
    struct secret drafts; /* approval drafts (hsm-sim/core/quorum/quorum.c); allocated on demand */
    struct approval_grant approved[LIMIT_APPROVAL_GRANTS];
    struct ped_memory ped;
    struct keymgr_runs runs;
    struct keymgr_state state;
};

/* Loads the state from disk, or creates a new core if both slot files are empty. */
enum err keymgr_memory_open(struct keymgr *k) MUST_USE;
void keymgr_memory_close(struct keymgr *k); /* wipes *k, too */

enum core_state keymgr_state_now(const struct keymgr *k);
/* Writes the state to both files. After a failure the key manager is permanently broken. */
enum err keymgr_store(struct keymgr *k) MUST_USE;
/* The same if only the officers' counters and the floor f have changed. f may be NULL. */
enum err keymgr_store_counts(struct keymgr *k, const struct keymgr_floor *f) MUST_USE;
/* Takes an attempt that was counted in advance off the disk, if its time has passed. */
void keymgr_advance_expire(struct keymgr *k, uint64_t now_ms);
/* Erases the core and generates a new id and identity keys. Overwrites both state slots. */
enum err keymgr_reset(struct keymgr *k, bool keep_policies) MUST_USE;
/* The same with the policies kept, and with the cause noted for `status`. */
enum err keymgr_erase(struct keymgr *k, enum core_erasure cause) MUST_USE;
/* Zeroizes the cluster's keys and data, but keeps the HSM SO and the Auditor. Overwrites both state
 * slots. */
enum err keymgr_leave(struct keymgr *k) MUST_USE;
/* Wipes the keys and logins in memory. */
void keymgr_seal(struct keymgr *k);
/* The same, and discards the password checks in progress. */
void keymgr_drop_keys(struct keymgr *k);
/* Whether an uncleared tamper event locks the core, so that it cannot be authorized. */
bool keymgr_is_tampered(const struct keymgr *k);
/* Puts the SMK into use. The core must be a cluster member. */
enum err keymgr_authorize(struct keymgr *k,
                          const uint8_t cuk[CRYPT_KEY],
                          const struct smk_set *set) MUST_USE;
/* Generates a new TK for the set, and stores it before anything is served under it. Drops
 * everything that depends on the old one: handles, logins, and clone handshakes that would pass on
 * the old set. The core is not authorized afterwards. */
enum err keymgr_renew_set(struct keymgr *k,
                          const uint8_t cuk[CRYPT_KEY],
                          struct smk_set *set) MUST_USE;
/* What a core receives by creating a cluster, joining one, or unsealing from a peer. */
struct keymgr_membership {
    const uint8_t *cluster_id, *domain_id, *dk, *cuk;
    const struct smk_set *set;
    const struct record *cluster_record;
    struct bytes membership; /* sealed and verified */
    bool from_backup;        /* the holders of recovery shares have opened a backup */
};
/* Adopts the cluster's keys and authorizes the core. The state is on disk on return. */
enum err keymgr_become_member(struct keymgr *k, const struct keymgr_membership *m) MUST_USE;

#endif
