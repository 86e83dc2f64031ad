/* SPDX-License-Identifier: Apache-2.0 */
/* What the files of hsm-sim/core/ped share. Key manager thread. */
#ifndef RINGKEEP_HSM_SIM_CORE_PED_INTERNAL_H
#define RINGKEEP_HSM_SIM_CORE_PED_INTERNAL_H

#include "hsm-sim/core/quorum/text.h"
#include "hsm-sim/core/ped/ped.h"
#include "hsm-sim/core/state/memory.h"
#include "sks/shamir.h"

#define PED_RECORD_SCOPED __attribute__((cleanup(record_wipe))) struct record

/* -- requests.c -- */

struct ped_pending {
    struct ped_request request;
    struct ped_summary summary;
    uint8_t subject[DIGEST_SIZE]; /* of the credential, the quorum or plan, and the description */
    uint8_t account[LIMIT_ACCOUNT];
    uint8_t answer_private[32];
    uint8_t policies[DIGEST_SIZE]; /* of the changes that the holders saw */
    struct shamir_share share[LIMIT_PED_HOLDERS];
    uint64_t until_ms, life;
    uint64_t serial;                         /* never reused, unlike the id */
    uint64_t spent_by[CORE_COMMAND_NUMBERS]; /* a ped_memory.call; 0: not yet run */
};
/* What the holders are asked. */
struct ped_question {
    struct ped_credential credential;
    struct ped_quorum quorum;
    bool trial; /* quorum is a plan, for which a new request generates and splits a secret */
    unsigned role;
    char command[LIMIT_NAME];
    struct approval_text text;
};
void ped_question_wipe(struct ped_question *q);
#define PED_QUESTION_SCOPED __attribute__((cleanup(ped_question_wipe))) struct ped_question
/* Sets the role and the command, and writes the first lines. */
void ped_question_begin(struct ped_question *q, unsigned role, const char *command);
/* The request for exactly this question if it has enough shares, else NULL. */
struct ped_pending *ped_granted(struct keymgr *k, const struct ped_question *q);
/* Opens the request unless it exists. Returns ERR_PED_PENDING or another error, never ERR_OK. */
enum err ped_ask(struct keymgr *k,
                 const struct ped_question *q,
                 const uint8_t account[LIMIT_ACCOUNT]) MUST_USE;
/* Combines the shares of a granted request. */
enum err ped_password(const struct ped_pending *p,
                      uint8_t out[LIMIT_PASSWORD],
                      uint8_t *size) MUST_USE;
/* ERR_PED_SCOPE: an earlier call has run the running operation with this request. */
enum err ped_spend(const struct keymgr *k, struct ped_pending *p) MUST_USE;
/* The four steps above, for a quorum that allows only the running operation. */
enum err ped_obtain(struct keymgr *k,
                    const struct ped_question *q,
                    uint8_t out[LIMIT_PASSWORD],
                    uint8_t *size) MUST_USE;

/* -- holders.c -- */

/* Opens the record that has the role's row, if there is one. */
enum err ped_record_of(struct keymgr *k,
                       unsigned role,
                       struct bytes sealed,
                       struct record *out) MUST_USE;
const struct record_row *ped_row_of(const struct keymgr *k, const struct record *r, unsigned role);
/* ERR_PED_NOT_ENROLLED, ERR_MALFORMED. */
enum err ped_holders_get(const struct keymgr *k,
                         const struct record *r,
                         unsigned role,
                         struct ped_quorum *out) MUST_USE;
/* Ties q to the role's present row, in r or in the core's state. NULL removes the holders. */
enum err ped_holders_put(struct keymgr *k,
                         struct record *r,
                         unsigned role,
                         const struct ped_quorum *q) MUST_USE;

/* -- activation.c -- */

/* The row of the role's secret, which an activation has set aside. False: there is none. */
bool ped_saved_row(const struct record *r, unsigned role, struct record_row *out);
enum ped_role_state ped_activation_state(struct keymgr *k, const struct record *r, unsigned role);
/* Replaces the row of a deactivated role by that of a challenge secret. until_s: 0 for no limit. */
enum err ped_activate(struct keymgr *k,
                      struct record *r,
                      const struct record_row *row,
                      uint64_t until_s) MUST_USE;
/* Puts the saved row back. Raises the epoch if tickets may still be valid. */
enum err ped_deactivate(struct keymgr *k, struct record *r, unsigned role) MUST_USE;

#endif
