/* SPDX-License-Identifier: Apache-2.0 */
/* Declarations shared by the files of hsm-sim/ped. Key manager thread. */
#ifndef RINGKEEP_HSM_SIM_CORE_PED_INTERNAL_H
#define RINGKEEP_HSM_SIM_CORE_PED_INTERNAL_H

#include "hsm-sim/core/quorum/text.h"
#include "hsm-sim/core/ped/ped.h"
#include "hsm-sim/core/state/memory.h"
#include "sks/shamir.h"

/* -- requests.c -- */

struct ped_pending {
    struct ped_request request;
    struct ped_summary summary;
    uint8_t subject[DIGEST_SIZE]; /* hash of the credential, quorum and description */
    uint8_t account[LIMIT_ACCOUNT];
    uint8_t answer_private[32];
    uint8_t policies[DIGEST_SIZE]; /* hash of the policy changes shown to the holders */
    struct shamir_share share[LIMIT_PED_HOLDERS];
    uint64_t until_ms, life;
    uint64_t serial;                         /* never reused, unlike the id */
    uint64_t spent_by[CORE_COMMAND_NUMBERS]; /* the call that ran each operation; 0 if none */
};
/* The action that the key holders are asked to approve. */
struct ped_question {
    struct ped_credential credential;
    struct ped_quorum quorum;
    bool trial; /* enrollment: the request generates a new secret and splits it among `quorum` */
    unsigned role;
    char command[LIMIT_NAME];
    struct approval_text text;
};
void ped_question_wipe(struct ped_question *q);
#define PED_QUESTION_SCOPED __attribute__((cleanup(ped_question_wipe))) struct ped_question
/* Sets the role and the command, and starts the description with them. */
void ped_question_begin(struct ped_question *q, unsigned role, const char *command);
/* Returns the request for exactly this question if it has enough shares, otherwise NULL. */
struct ped_pending *ped_granted(struct keymgr *k, const struct ped_question *q);
/* Opens the request unless it exists. Returns ERR_PED_PENDING or another error, never ERR_OK. */
enum err ped_ask(struct keymgr *k,
                 const struct ped_question *q,
                 const uint8_t account[LIMIT_ACCOUNT]) MUST_USE;
/* Combines the shares of a granted request into the role's password or the domain secret. */
enum err ped_password(const struct ped_pending *p,
                      uint8_t out[LIMIT_PASSWORD],
                      uint8_t *size) MUST_USE;
/* Marks the running operation as used for this request. ERR_PED_SCOPE if it was used before. */
enum err ped_spend(const struct keymgr *k, struct ped_pending *p) MUST_USE;
/* Returns the secret for one operation if the request is granted; otherwise calls ped_ask. */
enum err ped_obtain(struct keymgr *k,
                    const struct ped_question *q,
                    uint8_t out[LIMIT_PASSWORD],
                    uint8_t *size) MUST_USE;

/* -- holders.c -- */

/* Opens the keyring or cluster record that holds the role's row. Other roles need no record. */
enum err ped_record_of(struct keymgr *k,
                       unsigned role,
                       struct bytes sealed,
                       struct record *out) MUST_USE;
const struct record_row *ped_row_of(const struct keymgr *k, const struct record *r, unsigned role);
/* Reads the role's quorum. ERR_PED_NOT_ENROLLED, ERR_MALFORMED. */
enum err ped_holders_get(const struct keymgr *k,
                         const struct record *r,
                         unsigned role,
                         struct ped_quorum *out) MUST_USE;
/* Stores the quorum, bound to the role's current row, in r or the core state. NULL removes it. */
enum err ped_holders_put(struct keymgr *k,
                         struct record *r,
                         unsigned role,
                         const struct ped_quorum *q) MUST_USE;

/* -- activation.c -- */

/* Reads the quorum secret's row, which activation saved. False if the role is not activated. */
bool ped_saved_row(const struct record *r, unsigned role, struct record_row *out);
enum ped_role_state ped_activation_state(struct keymgr *k, const struct record *r, unsigned role);
/* Saves the role's row and installs the challenge secret's. until_s is 0 for no time limit. */
enum err ped_activate(struct keymgr *k,
                      struct record *r,
                      const struct record_row *row,
                      uint64_t until_s) MUST_USE;
/* Restores the saved row. Raises the record's epoch if tickets may still be valid. */
enum err ped_deactivate(struct keymgr *k, struct record *r, unsigned role) MUST_USE;

#endif
