/* SPDX-License-Identifier: Apache-2.0 */
/* Turns the key manager's operations and the workers' reports into audit records. A successful
 * operation's record is on disk before its reply; key uses and refusals are on disk within
 * LIMIT_AUDIT_MS. Key manager thread. */
#ifndef RINGKEEP_HSM_SIM_CORE_STATE_EVENTS_H
#define RINGKEEP_HSM_SIM_CORE_STATE_EVENTS_H

#include "hsm-sim/core/audit/event.h"
#include "hsm-sim/core/audit/log.h"
#include "hsm-sim/core/audit/uses.h"
#include "hsm-sim/core/state/commands.h"
#include "hsm-sim/core/state/first_uses.h"
#include "hsm-sim/core/state/signings.h"

struct keymgr;

/* The audit data of one request. It is captured before the handler runs, because the handler may
 * end the login or wipe the core. */
struct keymgr_act {
    unsigned command;
    bool silent; /* write no record, as for a dry run */
    struct audit_record record;
};

struct keymgr_events {
    struct audit_log *log;
    int fd;
    uint64_t since_ms;         /* when the oldest uncommitted record was added; boot clock */
    struct audit_uses counted; /* refusals, and the events of session keys */
    struct keymgr_commands commands;
    struct keymgr_signings signings;
    /* Workers that hold unreported uses, and when each last reported. */
    struct {
        uint64_t run, heard_ms;
    } worker[LIMIT_WORKERS];
    /* Per-client counters that rate-limit external audit messages. */
    struct {
        uint64_t client, second;
        unsigned count;
    } note[64];
    struct keymgr_first_uses firsts;
};

/* Opens the audit log, and starts a new one if the file does not belong to this core. */
enum err keymgr_events_open(struct keymgr *k, int fd, size_t size) MUST_USE;
void keymgr_events_close(struct keymgr *k);
/* Call before and after a reset: end writes the old core's last record, and begin starts the new
 * core's log. */
enum err keymgr_events_end(struct keymgr *k) MUST_USE;
enum err keymgr_events_begin(struct keymgr *k) MUST_USE;
/* Clears the cluster-wide audit settings after the core has left its cluster. */
enum err keymgr_events_leave(struct keymgr *k) MUST_USE;
/* Commits records that have waited long enough. */
void keymgr_events_tick(struct keymgr *k);
/* Returns the time until the next tick is due, at most max_ms. */
unsigned keymgr_events_timeout_ms(const struct keymgr *k, unsigned max_ms);

void keymgr_act_begin(struct keymgr *k, const struct core_request *q, struct keymgr_act *out);
/* ERR_AUDIT_FULL: the log is full, and HSM policy 59 (what a full audit log blocks) blocks this
 * class. */
enum err keymgr_act_may(const struct keymgr *k, unsigned class) MUST_USE;
/* Returns the result for the reply: e, or the error that prevented writing the record. */
enum err keymgr_act_end(struct keymgr *k, struct keymgr_act *act, enum err e) MUST_USE;
/* Whether the Auditor has selected this class and this result for logging. */
bool keymgr_events_chosen(const struct keymgr *k, unsigned class, enum err result);
/* Adds a record to the next commit, regardless of the selected classes. */
enum err keymgr_events_add(struct keymgr *k, const struct audit_record *r) MUST_USE;
/* Records an event that the core initiated. It is on disk on return. */
enum err keymgr_act_own(struct keymgr *k, unsigned class, const char *what) MUST_USE;
/* After the log file was rolled back: records that fact, ends the log and starts a new one. */
enum err keymgr_events_restart(struct keymgr *k) MUST_USE;
/* Counts a message against this client's per-second limit. ERR_BUSY. */
enum err keymgr_events_rate_limit(struct keymgr *k, const struct audit_record *r) MUST_USE;
/* Commits all pending records. After ERR_IO the key manager is permanently broken. */
enum err keymgr_events_commit(struct keymgr *k) MUST_USE;
/* Marks the key manager as broken if e is a system error from a log write. Returns e. */
enum err keymgr_events_written(struct keymgr *k, enum err e) MUST_USE;
/* Records a worker's key uses. `run` identifies the process; has_pending means more will follow. */
enum err keymgr_events_uses(struct keymgr *k,
                            struct bytes rows,
                            const struct audit_event *event,
                            uint64_t run,
                            bool has_pending) MUST_USE;
/* True if e is a refusal, and not merely a reason to retry later or at another member. */
bool keymgr_is_refusal(enum err e);

#endif
