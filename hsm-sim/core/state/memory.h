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
#include "hsm-sim/core/state/runs.h"
#include "hsm-sim/core/state/state.h"
#include "proto/envelope_purpose.h"

struct keymgr_challenge {
    uint8_t value[ID_SIZE];
    uint64_t until_ms; /* boot clock; 0: free */
    uint64_t owner;    /* the requester, according to the daemon; 0: the local listener */
};

#define KEYMGR_MARKER 32u /* test hook */

/* hsm-sim/core/approval/grant.h */
struct approval_grant {
    struct buf ids; /* ascending; empty: the entry is free */
    uint8_t keyring_id[ID_SIZE], family[ID_SIZE], scope[DIGEST_SIZE];
    uint64_t client, number, rule;
    uint64_t created_ms, used_ms;
    bool active, single_use;
};

struct keymgr {
    struct secret memory; /* this struct */
    const struct clock *clock;
    const struct executor *scrypt;
    bool mtk_in_state, isolated, locked, broken, unhealthy;
    unsigned abilities; /* enum pqc_ability */
    unsigned scrypt_waiting;
    uint64_t op;     /* of the request under way, as the daemon says (struct core_origin) */
    bool noted;      /* the request under way has its line in the security log */
    uint64_t denial; /* policy_denial() or an approval draft for the next reply, or 0 */
    uint64_t notes, refusals; /* lines since the start */
    uint64_t started_s;       /* when this key manager started */
    uint64_t abandoned_s;     /* the latest time that CLOCK_ACCEPT has abandoned */
    uint64_t life;            /* raised when the state is wiped under running jobs */
    struct keymgr_events acts;
    struct keymgr_slots slots;
    uint8_t id_pub[32], ak_pub[32];
    uint8_t kem_seed[HYBRID_SEED]; /* this core's ML-KEM key, which never leaves it */
    /* while authorized */
    bool authorized;
    uint8_t cuk[CRYPT_KEY];
#ifdef RINGKEEP_TEST_HOOKS
    _Alignas(8) uint8_t marker[KEYMGR_MARKER]; /* nothing between it and the set */
#endif
    struct smk_set set;
    uint8_t smk_id[ID_SIZE], lk_pub[32];
    struct smk_opener opener[SMK_USES];
    uint8_t list_signature[ENVELOPE_IDENTITIES_SIGNATURE];
    uint64_t list_version; /* version of the membership list whose I it signs; 0: none */
    uint8_t login_key[ENVELOPE_LOGIN_KEY];
    uint64_t login_key_s;
    struct {
        uint8_t tk[CRYPT_KEY];    /* the next one (ticket_keys.h) */
        uint64_t in_flight_ms;    /* until then, envelopes for the previous LK may arrive */
        uint64_t handle, version; /* what CA_START authorized: for whom, on which cluster record */
        uint8_t phase;
    } rotation;
    uint64_t stored_latest_s;   /* the latest time seen, as on disk */
    uint64_t ahead_s, ahead_ms; /* the wall clock when it was last ahead, and the boot clock then */
    struct keymgr_handles *handles;
    struct keymgr_grants *grants;
    struct keymgr_proofs *proofs;
    struct keymgr_challenge challenge[LIMIT_CHALLENGES];
    struct secret annex[LIMIT_KEYRING_FLOORS];     /* annexes.h */
    struct secret module_code[LIMIT_MODULE_CACHE]; /* hsm-sim/core/keymgr/module_registry.c */
    unsigned module_chunks;                        /* cached so far */
    struct secret drafts; /* hsm-sim/core/quorum/quorum.c; allocated at first use */
    struct approval_grant approved[LIMIT_APPROVAL_GRANTS];
    struct ped_memory ped;
    struct keymgr_runs runs;
    struct keymgr_state state;
};

/* Reads the slots, or makes a new core where they are empty. */
enum err keymgr_memory_open(struct keymgr *k) MUST_USE;
void keymgr_memory_close(struct keymgr *k); /* wipes *k, too */

enum core_state keymgr_state_now(const struct keymgr *k);
/* Writes the state to disk. After a failure the key manager is permanently broken. */
enum err keymgr_store(struct keymgr *k) MUST_USE;
/* A new core: core_id, ID, AK; everything else zero but, if kept, its policies. Writes
 * both slots. */
enum err keymgr_reset(struct keymgr *k, bool keep_policies) MUST_USE;
/* The cluster partition is zeroized: the core is of no cluster any more, its HSM SO and
 * Auditor stay. Writes both slots. */
enum err keymgr_leave(struct keymgr *k) MUST_USE;
/* Wipes the keys and logins in memory, and discards the password checks in progress. */
void keymgr_drop_keys(struct keymgr *k);
/* While this is true, nothing authorizes the core. */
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
    const struct record *home;
    struct bytes membership; /* sealed and verified */
};
/* Also authorizes the core. The state is on disk on return. */
enum err keymgr_become_member(struct keymgr *k, const struct keymgr_membership *m) MUST_USE;

#endif
