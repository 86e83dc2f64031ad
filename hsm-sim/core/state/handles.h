/* SPDX-License-Identifier: Apache-2.0 */
/* The key manager's table of handles: logins by ticket, public sessions and logins to the core
 * itself. Each id is 64 random bits. Above LIMIT_HANDLES, the longest idle handle is dropped. A
 * handle pointer is valid until the next _add or _drop. One thread. */
#ifndef RINGKEEP_HSM_SIM_CORE_STATE_HANDLES_H
#define RINGKEEP_HSM_SIM_CORE_STATE_HANDLES_H

#include "sks/membership/ticket.h"

struct keymgr_handle {
    uint64_t id;
    uint64_t ped_request;    /* the quorum request that confines this login; 0: none */
    bool admin;              /* an officer's login to the core, not to a keyring */
    bool delegation;         /* logged in with a delegation token (sks/delegation.h) */
    uint8_t role;            /* 0 for a public session */
    uint64_t used_ms;        /* last use, or login time if admin; boot clock */
    struct ticket ticket;    /* only keyring_id is set if public, and only ts if admin */
    uint8_t smk_id[ID_SIZE]; /* the SMK from which bk, pub and ck are derived */
    union {
        struct {
            uint8_t bk[CRYPT_KEY]; /* seals private objects; zero unless has_bk */
            uint8_t pub[CRYPT_KEY];
        };
        uint8_t password_key[2 * CRYPT_KEY]; /* scrypt of a PO, CO or Auditor password */
    };
    uint8_t ck[CRYPT_KEY]; /* seals states of multi-part operations */
    struct secret channel; /* struct stc_channel, if the ticket requires one */
    bool has_bk;
    uint64_t policies;                   /* the keyring's policy bits (proto/policy.h) */
    uint32_t annex;                      /* the keyring's annex sections, as bits */
    struct keymgr_handle *newer, *older; /* list ordered by last use */
};
struct keymgr_handles;

enum err keymgr_handles_open(struct keymgr_handles **out) MUST_USE;
void keymgr_handles_close(struct keymgr_handles *h); /* wipes the table; accepts NULL */
/* Copies *from and generates an id. The caller still owns its copy of the secrets. */
enum err keymgr_handles_add(struct keymgr_handles *h,
                            const struct keymgr_handle *from,
                            uint64_t now_ms,
                            struct keymgr_handle **out) MUST_USE;
/* Returns the handle and marks it as used, or returns NULL. */
struct keymgr_handle *keymgr_handles_find(struct keymgr_handles *h, uint64_t id, uint64_t now_ms);
void keymgr_handles_drop(struct keymgr_handles *h, struct keymgr_handle *handle);
/* Drops the keyring's handles whose tickets have an epoch below this one. */
void keymgr_handles_end_epoch(struct keymgr_handles *h,
                              const uint8_t keyring_id[ID_SIZE],
                              uint64_t epoch);
/* Updates the keyring's open handles, so that a newer record's policies apply at once. */
void keymgr_handles_set_policies(struct keymgr_handles *h,
                                 const uint8_t keyring_id[ID_SIZE],
                                 uint64_t policies,
                                 uint32_t annex);
/* Ends the core logins of these roles. `roles` is a bit set (proto/role.h). */
void keymgr_handles_end_admin(struct keymgr_handles *h, uint32_t roles);
/* Drops the keyring's ticket handles for which `keep` returns false. */
typedef bool (*keymgr_handles_keep_cb)(const void *arg, const struct keymgr_handle *h);
void keymgr_handles_end_roles(struct keymgr_handles *h,
                              const uint8_t keyring_id[ID_SIZE],
                              keymgr_handles_keep_cb keep,
                              const void *arg);
void keymgr_handles_clear(struct keymgr_handles *h);
unsigned keymgr_handles_count(const struct keymgr_handles *h);

#endif
