/* SPDX-License-Identifier: Apache-2.0 */
/* Multifactor quorum authentication (docs/internals/ped.md), as the rest of the core uses it. An
 * enrolled role's password is a random secret that is split among holders. Key manager thread. */
#ifndef RINGKEEP_HSM_SIM_CORE_PED_PED_H
#define RINGKEEP_HSM_SIM_CORE_PED_PED_H

#include "hsm-sim/limits.h"
#include "hsm-sim/core/state/answer.h"
#include "hsm-sim/core/state/handles.h"
#include "proto/envelope.h"
#include "proto/ped/quorum.h"
#include "sks/record.h"

struct keymgr_job;
struct ped_memory {
    const struct core_request *running;
    uint64_t call;                             /* counts the key manager's requests */
    uint64_t opened;                           /* counts the quorum requests */
    struct secret pending[LIMIT_PED_REQUESTS]; /* each holds a struct ped_pending */
    struct ped_quorum loaded[LIMIT_PED_LOADED];
    unsigned loads;
    uint64_t activations_from_s; /* earlier activations are void on this core */
};

/* Call these before and after every request. A failed operation does not use up its quorum. */
void ped_call_begin(struct keymgr *k, const struct core_request *q);
void ped_call_end(struct keymgr *k, enum err result);
/* Wipes the requests that have expired by now_ms, or predate a wipe of the core's state. */
void ped_sweep(struct keymgr *k, uint64_t now_ms);

/* Replaces the credential in an officer's pin[0] by the role's secret. Password roles pass
 * unchanged. ERR_PED_PENDING, ERR_PED_REQUIRED, ERR_PED_NOT_ENROLLED. */
enum err ped_officer_login(struct keymgr_job *job) MUST_USE;
/* Replaces a credential by its secret when the quorum is in a file, as for a domain secret or the
 * CO of an SMK backup. Also refuses a credential as a new password. */
enum err ped_envelope(struct keymgr *k, unsigned role, struct envelope_pin *pin) MUST_USE;
/* ERR_PED_SCOPE: the holders of this quorum login did not agree to the running operation. */
enum err ped_permits(struct keymgr *k, const struct keymgr_handle *h) MUST_USE;

/* Whether the role uses a quorum. Fails safe: also true if the holders cannot be read. */
bool ped_is_enrolled(const struct keymgr *k, const struct record *r, unsigned role);
/* Whether a keyring role may log in or open a session now. *until_s is the end of a quorum login,
 * otherwise 0. ERR_PED_INACTIVE. */
enum err ped_keyring_admit(struct keymgr *k,
                           const struct record *r,
                           unsigned role,
                           uint64_t *until_s) MUST_USE;
/* ERR_PED_REQUIRED: setting this role's password would circumvent a quorum. */
enum err ped_may_set_role(const struct keymgr *k,
                          const struct keymgr_handle *h,
                          const struct record *r,
                          unsigned role) MUST_USE;
/* Deactivates all of the record's roles. The caller must raise its epoch. */
void ped_deactivate_all(struct record *r);
/* Called at startup. A long downtime or a tamper event voids all earlier activations. */
void ped_started(struct keymgr *k, uint64_t last_alive_s);
/* Stores the cutoff time for activations. */
enum err ped_keep_voided(struct keymgr *k) MUST_USE;

#endif
