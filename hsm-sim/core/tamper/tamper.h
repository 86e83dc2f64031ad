/* SPDX-License-Identifier: Apache-2.0 */
/* The core's response to tamper events, decommissioning and secure transport mode
 * (docs/operations/tamper.md). Key manager thread. */
#ifndef RINGKEEP_HSM_SIM_CORE_TAMPER_TAMPER_H
#define RINGKEEP_HSM_SIM_CORE_TAMPER_TAMPER_H

#include "base/control.h"
#include "proto/core.h"

struct keymgr;
struct keymgr_slots;

/* -- event.c -- */

/* ERR_TAMPERED: the core is locked, and this request is not needed to examine or clear it. */
enum err tamper_permits(const struct keymgr *k, const struct core_request *q) MUST_USE;
void tamper_put_status(const struct keymgr *k, struct core_status *s);
/* True if the core has an SMK, and knows neither another member nor a recovery key. */
bool tamper_is_only_copy(const struct keymgr *k);
/* Carries out the launcher's request and turns it into the reply. */
void tamper_answer(struct keymgr *k, struct control *m);
/* Called when the entire member has restarted. Clears the event unless HSM policy 48 is on. */
enum err tamper_member_started(struct keymgr *k) MUST_USE;
enum err tamper_audit_recovery(struct keymgr *k, const char *verification) MUST_USE;
/* Forgets a cleared event once the core is authorized again. */
void tamper_tick(struct keymgr *k);

/* -- transport.c. Both replace the transport string in m by the verification string. -- */

/* Reseals both state slots under the transport string. The key manager is unusable afterwards. */
enum err transport_seal(struct keymgr *k, struct control *m) MUST_USE;
/* Seals both slots under the MTK again. ERR_PIN_INCORRECT: neither opens. ERR_WRONG_STATE: the
 * state opens without the string. */
enum err transport_recover(struct keymgr_slots *slots, struct control *m) MUST_USE;

#endif
