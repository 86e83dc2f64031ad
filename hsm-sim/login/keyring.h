/* SPDX-License-Identifier: Apache-2.0 */
/* The roles of keyrings: KRSO, KRCO, LCO and CU. What their verbs share. Envelopes are under LK.
 * The keeper's thread. */
#ifndef RINGKEEP_HSM_SIM_LOGIN_KEYRING_H
#define RINGKEEP_HSM_SIM_LOGIN_KEYRING_H

#include "hsm-sim/login/job.h"

struct keymgr_counter keymgr_keyring_counter(struct keymgr *k,
                                             const struct record *r,
                                             const struct record_row *row);
/* After a comparison. ERR_OK: it was right, and what held before it still does. */
enum err keymgr_keyring_settle(struct keymgr_job *job, struct keymgr_out *out) MUST_USE;

#endif
