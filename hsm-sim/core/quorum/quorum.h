/* SPDX-License-Identifier: Apache-2.0 */
/* Quorum approval in the key manager.
 *
 * A guarded operation is described in a text, its subject, and fails with ERR_APPROVAL and the
 * number of a draft. The daemon turns the draft into a request, collects signatures, and presents
 * them. The same subject then passes once. Key manager thread.
 *
 * 1. The core refuses the operation with APPROVAL, and keeps its subject in memory as a draft.
 * 2. The daemon reads the subject's row after a read barrier. If there is none, it logs one from
 *    APPROVAL_REQUEST.
 * 3. Once the row has enough votes, the named member passes them to APPROVAL_PRESENT, and marks
 *    the row as used. The core counts the distinct approvers whose signatures verify.
 * 4. The daemon repeats an administrative operation itself. A client gets APPROVAL_ELSEWHERE, as
 *    from the other members, and retries without hedging.
 * 5. The core writes the stamp to its state and the approvers to the audit log. The key manager
 *    does so before its handler runs; a worker, after the operation succeeded and before the
 *    reply leaves.
 *
 * A command of several requests first sends its action and object ids to APPROVAL_GRANT, once
 * for each rule. The core spends the approval and keeps a grant in memory, which admits that
 * action on those objects for that login. The client stays at that member, and ends the grant
 * afterwards.
 *
 * State section 12 holds a u64 time and up to 1,024 stamps. When it is full, the oldest stamp's
 * creation time replaces that time, and no request created until then is accepted. Setting the
 * clock back therefore revives no executed request. */
#ifndef RINGKEEP_HSM_SIM_CORE_QUORUM_QUORUM_H
#define RINGKEEP_HSM_SIM_CORE_QUORUM_QUORUM_H

#include "hsm-sim/core/quorum/text.h"
#include "hsm-sim/core/state/answer.h"

/* The encoded rules in effect. */
struct bytes approval_rules(const struct keymgr *k);
/* Whether a rule for this operation (0: any) names the keyring. True if the rules are unreadable.
 */
bool approval_names_keyring(const struct keymgr *k,
                            unsigned operation,
                            const uint8_t keyring_id[ID_SIZE]);
/* Returns the bits for keymgr_keys.annex that tell workers when to check for approval. */
uint32_t approval_worker_bits(const struct keymgr *k, const uint8_t keyring_id[ID_SIZE]);

/* Returns ERR_OK with *draft = 0 if no rule covers the target, and ERR_APPROVAL if approval is
 * missing. After ERR_OK with a draft, call approval_spend before any result leaves the core. */
enum err approval_check(struct keymgr_call *call,
                        const struct approval_target *target,
                        const struct approval_text *details,
                        uint64_t *draft) MUST_USE;
/* Durably marks the approval as used and audits its approvers. Fails with ERR_APPROVAL_USED. */
enum err approval_spend(struct keymgr_call *call, uint64_t draft) MUST_USE;
/* Calls approval_check and then approval_spend. */
enum err approval_require(struct keymgr_call *call,
                          const struct approval_target *target,
                          const struct approval_text *details) MUST_USE;
/* Adds an audit record to the next commit, whichever classes the Auditor has chosen. */
enum err approval_audit(struct keymgr_call *call,
                        const struct approval_target *target,
                        const char *what,
                        const char *note) MUST_USE;

/* Runs before every handler, for the operations of guarded.def (gate.c). */
enum err approval_gate(struct keymgr_call *call) MUST_USE;

#endif
