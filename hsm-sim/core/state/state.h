/* SPDX-License-Identifier: Apache-2.0 */
/* The core's persistent state and its two slots on disk (docs/internals/formats.md 1). The body has
 * this module's own format and is sealed under STK. Only the key manager includes this header.
 *
 * struct keymgr_state holds keys: keep it in secret memory. It starts as {0}; clear its floors
 * before you wipe it. No function here reads a clock. One thread.
 *
 * This directory is the key manager's memory. memory.c loads and stores the persistent part, which
 * state.c encodes and slots.c writes to two files in turn, so that a crash leaves one intact.
 * Keyring and cluster records are stored by the daemon, which the core does not trust: seen.c
 * verifies each one that is presented, and refuses a version below its floor (floors.c). Handles,
 * authorizations and cached passwords (handles.c, grants.c, proof.c) end with the process. */
#ifndef RINGKEEP_HSM_SIM_CORE_STATE_STATE_H
#define RINGKEEP_HSM_SIM_CORE_STATE_STATE_H

#include "hsm-sim/core/state/floors.h"
#include "hsm-sim/limits.h"
#include "proto/core.h"
#include "proto/policy.h"
#include "sks/record.h"
#include "sks/membership/membership.h"
#include "sks/smk/smk.h"

#define KEYMGR_INVITES 256u /* invites that a donor can remember until they expire */

/* Compares public keys. Never use it for secrets. */
static inline bool keymgr_same_key(const uint8_t a[32], const uint8_t b[32])
{
    return memory_equal(a, b, 32);
}

/* An invite that was used here, or against which a joiner failed. */
struct keymgr_invite {
    uint8_t invite_id[ID_SIZE];
    uint64_t expiry;
    uint8_t spent;
    uint8_t failures;
};

/* Tags of the wrong HSM SO passwords, the latest first (hsm-sim/core/login/refusals.h). */
struct keymgr_refusals {
    unsigned count;
    uint8_t tag[CORE_REFUSALS][ID_SIZE];
};

/* Versions of the body format. The first is only read. The third is written while a section has
 * content. */
enum keymgr_form { KEYMGR_FORM_1 = 3, KEYMGR_FORM_2 = 4, KEYMGR_FORM_SECTIONS = 5 };

enum keymgr_section {
#define SECTION(name, number, largest, scope) KEYMGR_SECTION_##name,
#include "hsm-sim/core/state/sections.def"
#undef SECTION
    KEYMGR_SECTIONS
};

struct keymgr_sections {
    uint32_t size[KEYMGR_SECTIONS];
#define SECTION(name, number, largest, scope) uint8_t of_##name[largest];
#include "hsm-sim/core/state/sections.def"
#undef SECTION
};

struct keymgr_state {
    bool predates_log; /* it was read in KEYMGR_FORM_1, whose cores may have no audit log */
    uint8_t state;     /* enum core_state, except AUTHORIZED, which is never stored */
    uint8_t core_id[ID_SIZE], id_private[32], ak_private[32];
    uint8_t label_size;
    uint8_t label[LIMIT_LABEL];
    struct record_row so;      /* the HSM SO's password row */
    struct record_row auditor; /* its role is 0 until an Auditor exists */
    struct policy_set policy;  /* the HSM policies */
    uint8_t failures[5];       /* failed logins, indexed by role 1..4 */
    uint64_t wait_until[5];    /* no attempt before this time; Unix s */
    uint8_t in_flight[5];      /* password checks in progress; not on disk */
    struct keymgr_refusals so_refusals;
    uint8_t erasure;   /* enum core_erasure */
    uint64_t erased_s; /* when that happened */
    /* The following cluster data is set only while the core is a member. */
    uint8_t cluster_id[ID_SIZE], domain_id[ID_SIZE], dk[CRYPT_KEY];
    size_t membership_size;
    uint8_t membership[LIMIT_MEMBERSHIP]; /* sealed; its version is the highest seen */
    uint8_t set[SMK_SET_SEALED];          /* the SMK set, sealed under CUK */
    uint8_t renew_for[ID_SIZE]; /* the member whose removal renews TK and LK; zero: none */
    struct record cluster_record;
    uint64_t lk_version; /* highest login key version seen */
    uint64_t latest_s;   /* latest time seen */
    uint64_t uses;       /* the counter behind keymgr_floor.used */
    struct keymgr_invite invite[KEYMGR_INVITES];
    struct keymgr_floors floors;
    struct keymgr_sections sections;
};

/* Whether the core must have begun an audit log. */
static inline bool keymgr_state_has_log(const struct keymgr_state *s)
{
    return s->state != CORE_UNINITIALISED && !s->predates_log;
}

/* Returns the section, or no bytes if it is absent. Valid until the section is set again. */
struct bytes keymgr_section_get(const struct keymgr_state *s, enum keymgr_section which);
/* Changes memory only. The content must fit sections.def; empty content removes the section. */
void keymgr_section_set(struct keymgr_state *s, enum keymgr_section which, struct bytes content);
/* Removes the sections that belong to the cluster. */
void keymgr_sections_leave(struct keymgr_state *s);

/* Encode and decode the body. Decoding gives ERR_CORRUPT for an invalid encoding. */
enum err keymgr_state_encode(const struct keymgr_state *s, struct secret *out) MUST_USE;
enum err keymgr_state_decode(struct bytes body, struct keymgr_state *out) MUST_USE;

/* A journal entry holds what a login changes: the officers' counters, the time, and one floor
 * (none if f is NULL). It has no secret. `index` is its position in the journal. */
#define KEYMGR_ENTRY 200u
void keymgr_entry_encode(const struct keymgr_state *s,
                         const struct keymgr_floor *f,
                         uint32_t index,
                         uint8_t out[KEYMGR_ENTRY]);
/* ERR_NOTFOUND, and no change, if these bytes are not the entry with this index. */
enum err keymgr_entry_apply(struct bytes entry, uint32_t index, struct keymgr_state *s) MUST_USE;

struct keymgr_slots {
    int fd[2]; /* the two slot files; borrowed */
    uint64_t sequence;
    size_t size;          /* of the current slot, without its journal */
    uint32_t entries;     /* in that journal */
    bool mirrored;        /* both files hold the same slot and journal */
    uint8_t chain[2][32]; /* a hash of each file's journal */
    /* Bit i stands for fd[i]. A store moves the bits of `damaged` to `repaired`. */
    unsigned damaged, repaired;
    uint8_t mtk[CRYPT_KEY];
};
/* Loads the valid slot with the higher sequence number, and sets `damaged` and `mirrored`.
 * ERR_NOTFOUND if both files are empty; ERR_CORRUPT if neither opens, as under the wrong MTK. If
 * `out` is NULL, nothing is decoded. */
enum err keymgr_slots_load(struct keymgr_slots *slots, struct keymgr_state *out) MUST_USE;
/* Tells whether a slot opens, with the same errors, but reads no journal. */
enum err keymgr_slots_check(const struct keymgr_slots *slots) MUST_USE;
/* Reads both files back, and adds those that differ from what was written to `damaged`. */
void keymgr_slots_scrub(struct keymgr_slots *slots);
/* Writes the state to both files, and waits until it is on disk. */
enum err keymgr_slots_store(struct keymgr_slots *slots, const struct keymgr_state *s) MUST_USE;
/* Like keymgr_slots_store, for a change that a journal entry can hold. Its average cost does not
 * grow with the number of floors. */
enum err keymgr_slots_append(struct keymgr_slots *slots,
                             const struct keymgr_state *s,
                             const struct keymgr_floor *f) MUST_USE;

struct keymgr_floor *keymgr_floor_find(struct keymgr_state *s, const uint8_t keyring_id[ID_SIZE]);
/* Finds or creates the keyring's floor. Returns NULL if memory has run out. */
struct keymgr_floor *keymgr_floor_use(struct keymgr_state *s, const uint8_t keyring_id[ID_SIZE]);
struct keymgr_invite *keymgr_invite_find(struct keymgr_state *s, const uint8_t invite_id[ID_SIZE]);
/* Finds or adds the invite, reusing an expired entry. Returns NULL if the table is full. */
struct keymgr_invite *keymgr_invite_use(struct keymgr_state *s,
                                        const uint8_t invite_id[ID_SIZE],
                                        uint64_t expiry,
                                        uint64_t now);
/* True if two cluster records have the same content, whichever core sealed them. */
bool keymgr_same_cluster_record(const struct record *a, const struct record *b);
/* Reads the cleartext part of the stored membership list. ERR_NOTFOUND if there is none yet. */
enum err keymgr_state_membership(const struct keymgr_state *s, struct membership *out) MUST_USE;

#endif
