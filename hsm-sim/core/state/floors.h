/* SPDX-License-Identifier: Apache-2.0 */
/* What a core remembers of each keyring that it has served. The table grows in chunks of secret
 * memory, and a floor never moves, so a password check may hold a pointer to it. One thread. */
#ifndef RINGKEEP_HSM_SIM_CORE_STATE_FLOORS_H
#define RINGKEEP_HSM_SIM_CORE_STATE_FLOORS_H

#include "hsm-sim/limits.h"
#include "sks/record.h"
#include "sks/smk/smk.h"

#define KEYMGR_KEYRING_ROLES 4u
#define KEYMGR_SALT 8u
#define KEYMGR_FLOOR_CHUNK 256u
#define KEYMGR_FLOOR_HASH_BITS 14u

/* A keyring's floor: the newest record version that this core has seen, and its failure counts. */
struct keymgr_floor {
    uint8_t keyring_id[ID_SIZE];
    uint64_t version, epoch;
    uint8_t digest[32]; /* hash of that version of the record; zero if unknown */
    uint64_t used;      /* sequence number of the last use */
    uint8_t failures[KEYMGR_KEYRING_ROLES];    /* failed logins of KRSO, KRCO, LCO and CU */
    uint8_t in_flight[KEYMGR_KEYRING_ROLES];   /* password checks in progress; not on disk */
    uint64_t wait_until[KEYMGR_KEYRING_ROLES]; /* end of the lockout delay, in Unix seconds */
    struct keymgr_exempt { /* the second counters of hsm-sim/core/login/exemption.h */
        uint8_t failures[KEYMGR_KEYRING_ROLES], in_flight[KEYMGR_KEYRING_ROLES];
        uint64_t wait_until[KEYMGR_KEYRING_ROLES]; /* not on disk: a restart begins it again */
    } exempt;
    /* The first bytes of each row's salt, which tie the failures to a password; zero: unknown. */
    uint8_t salt[KEYMGR_KEYRING_ROLES][KEYMGR_SALT];
    /* The record's shares of other SMKs, which still seal some objects. Not on disk. */
    uint8_t smk_id[ID_SIZE]; /* the SMK that sealed the record */
    uint8_t share_count;
    struct record_share share[SMK_SHARES];
    struct secret annex;       /* cached (annexes.h); not on disk */
    struct keymgr_floor *next; /* in the hash bucket */
};

/* Starts as {0}. */
struct keymgr_floors {
    unsigned count;
    unsigned annex_turn; /* the next floor that loses its annex when the cache is full */
    size_t annex_bytes;
    struct secret chunk[LIMIT_KEYRING_FLOORS / KEYMGR_FLOOR_CHUNK];
    struct keymgr_floor *bucket[1u << KEYMGR_FLOOR_HASH_BITS];
};

struct keymgr_floor *keymgr_floors_at(const struct keymgr_floors *t, unsigned index);
struct keymgr_floor *keymgr_floors_find(const struct keymgr_floors *t, const uint8_t id[ID_SIZE]);
/* Finds or adds a floor, or returns NULL if memory has run out. At LIMIT_KEYRING_FLOORS, a new one
 * replaces the least recently used, preferably one without failed logins or shares, and never one
 * with a password check in progress. */
struct keymgr_floor *keymgr_floors_get(struct keymgr_floors *t, const uint8_t id[ID_SIZE]);
/* Clears both counters of the role at this index, except for comparisons in progress. */
void keymgr_floor_clear_failures(struct keymgr_floor *f, unsigned at);
void keymgr_floors_drop_annex(struct keymgr_floors *t, struct keymgr_floor *f);
/* Wipes and frees all floors. */
void keymgr_floors_clear(struct keymgr_floors *t);

#endif
