/* SPDX-License-Identifier: Apache-2.0 */
/* What the keeper does, and what workers tell it, as records of the audit log. What it answers with
 * success is on disk before the answer; uses of keys and refusals are within LIMIT_AUDIT_MS. The
 * keeper's thread. */
#ifndef RINGKEEP_HSM_SIM_STATE_EVENTS_H
#define RINGKEEP_HSM_SIM_STATE_EVENTS_H

#include "hsm-sim/audit/log.h"
#include "hsm-sim/audit/uses.h"
#include "hsm-sim/state/commands.h"

struct keymgr;

/* One request: what is to be said of it, taken before its handler runs, which may end the login
 * or wipe the core. */
struct keymgr_act {
    unsigned command;
    bool silent; /* it changes nothing, such as a dry run */
    struct audit_record record;
};

struct keymgr_events {
    struct audit_log *log;
    int fd;
    uint64_t since_ms; /* when the oldest record that waits was added; boot clock */
    struct audit_uses refused;
    struct keymgr_commands commands;
    /* Workers that said they hold uses, and when they were last heard. */
    struct {
        uint64_t run, heard_ms;
    } worker[LIMIT_WORKERS];
    /* Messages in a second, by client. */
    struct {
        uint64_t client, second;
        unsigned count;
    } note[64];
    uint64_t first[AUDIT_FIRSTS]; /* uses that were seen, of any worker */
};

/* Opens the log, or begins one where it is not this core's. */
enum err keymgr_events_open(struct keymgr *k, int fd, size_t size) MUST_USE;
void keymgr_events_close(struct keymgr *k);
/* Around a reset: the old core's log says so last, and the new one's begins. */
enum err keymgr_events_end(struct keymgr *k) MUST_USE;
enum err keymgr_events_begin(struct keymgr *k) MUST_USE;
/* Forgets what the log knows of the cluster that the core has left. */
enum err keymgr_events_leave(struct keymgr *k) MUST_USE;
/* Commits what waits long enough. */
void keymgr_events_tick(struct keymgr *k);
/* Until it wants to be called again. */
unsigned keymgr_events_patience_ms(const struct keymgr *k, unsigned most);

void keymgr_act_begin(struct keymgr *k, const struct core_request *q, struct keymgr_act *out);
/* ERR_AUDIT_FULL: policy 59 stops such an act while the log is full. */
enum err keymgr_act_may(const struct keymgr *k, unsigned class) MUST_USE;
/* Gives what the answer says: e, or why the record could not be written. */
enum err keymgr_act_end(struct keymgr *k, struct keymgr_act *act, enum err e) MUST_USE;
/* Whether the auditor has chosen this class and this result. */
bool keymgr_events_chosen(const struct keymgr *k, unsigned class, enum err result);
/* Adds a record to the next commit, whatever was chosen. */
enum err keymgr_events_add(struct keymgr *k, const struct audit_record *r) MUST_USE;
/* What the core does of its own accord; on disk when it returns. */
enum err keymgr_act_own(struct keymgr *k, unsigned class, const char *what) MUST_USE;
/* The file was put back: the log says so and ends, and another one begins. */
enum err keymgr_events_restart(struct keymgr *k) MUST_USE;
/* One more message of this client in this second. ERR_BUSY. */
enum err keymgr_events_share(struct keymgr *k, const struct audit_record *r) MUST_USE;
/* Commits all that waits. ERR_IO: the keeper is unfit from then on. */
enum err keymgr_events_commit(struct keymgr *k) MUST_USE;
/* The same for whatever else was written to the log: e as it came. */
enum err keymgr_events_written(struct keymgr *k, enum err e) MUST_USE;
/* Rows of a worker. run: a number of its own; holds: it goes on counting. */
enum err keymgr_events_uses(struct keymgr *k, struct bytes rows, uint64_t run, bool holds) MUST_USE;
/* No secret: a refusal, and not only "later" or "elsewhere". */
bool keymgr_is_refusal(enum err e);

#endif
