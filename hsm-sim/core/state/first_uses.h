/* SPDX-License-Identifier: Apache-2.0 */
/* Records each client's first use of a key (docs/operations/audit.md). These records are limited in
 * rate and in their share of the log, so that they never fill it. What the limits leave out is
 * counted for each client, and those counts are recorded. Statements (statements.h) have quotas of
 * their own under the same rules. Key manager thread. */
#ifndef RINGKEEP_HSM_SIM_CORE_STATE_FIRST_USES_H
#define RINGKEEP_HSM_SIM_CORE_STATE_FIRST_USES_H

#include "hsm-sim/core/audit/known.h"
#include "hsm-sim/limits.h"

struct keymgr;

enum keymgr_quota_kind { QUOTA_FIRSTS, QUOTA_CALLERS, QUOTA_CHANGES, QUOTAS };
struct keymgr_quota {
    uint64_t until_ms;          /* the end of the period, on the boot clock */
    unsigned recorded, clients; /* in this period */
    struct keymgr_first_user {
        uint8_t client[32];
        unsigned recorded;
        uint64_t left_out;                  /* and not yet counted in the log */
        bool reported;                      /* the log has a count from this period */
    } user[LIMIT_AUDIT_FIRSTS_CLIENTS + 1]; /* the last stands for all further clients */
};
struct keymgr_first_uses {
    struct audit_known_uses *known; /* the recorded uses; owned */
    struct keymgr_quota quota[QUOTAS];
};

/* Admits one record, or else counts the `times` events that it stands for as left out. */
bool keymgr_quota_take(struct keymgr *k,
                       enum keymgr_quota_kind kind,
                       const uint8_t client[32],
                       uint32_t times);
/* Records or counts a use that is new to a worker. */
enum err keymgr_first_uses_add(struct keymgr *k, const struct audit_use *use) MUST_USE;
/* Adds the counts that are due, or all if the log is closing, to the next commit. */
enum err keymgr_first_uses_report(struct keymgr *k, bool closing) MUST_USE;
/* Call when the cluster version allows it. Once for each cluster, this adds the class `first`
 * unless an Auditor has chosen classes. */
enum err keymgr_first_uses_begin(struct keymgr *k) MUST_USE;

#endif
