/* SPDX-License-Identifier: Apache-2.0 */
/* The keeper: SMK, keyring keys, roles, tickets, roster, clone handshakes. It reads only
 * fixed-size frames of its own workers. keymgr_answer is the table walk; process.c and
 * tests/lib/core_local.c call it.
 *
 * It has four rooms of hsm-sim/, and none includes one before it: keeper/ is the process, the
 * table and what is about the core as a whole; member/ makes, joins and changes clusters; login/
 * takes passwords and gives handles; state/ is what the keeper remembers.
 *
 * One thread, except scrypt, which runs on LIMIT_SCRYPT_THREADS threads of the
 * process: a LOGIN-like verb answers later through keymgr_reply_cb. */
#ifndef RINGKEEP_HSM_SIM_KEYMGR_KEYMGR_H
#define RINGKEEP_HSM_SIM_KEYMGR_KEYMGR_H

#include "base/clock.h"
#include "base/executor.h"
#include "hsm-sim/state/answer.h"

/* Contexts of PIN envelopes (docs/internals/formats.md 3), as the keeper checks them:
 *   INIT, LOGIN_CORE role 1, domain secret (role 0) of CLUSTER_CREATE, JOIN_BEGIN:
 *       kr_id = core_id; LOGIN_CORE of PO, CO: kr_id = cluster_id
 *   PO and CO rows of CLUSTER_CREATE: kr_id zero; cluster_id is zero wherever
 *       there is no cluster yet; client_spki is zero (local door)
 *   KEYRING_CREATE: under LK, kr_id = keyring id, role 6 (dual identity: 5), client_spki zero
 *   ROLE_PASSWORD, ROLE_RESET, AUDITOR_INIT: as LOGIN_CORE
 *   KEYRING_ROLE_SET: under LK, kr_id, the role that is set, client_spki of the handle's ticket
 *   LOGIN, PASSWORD: under LK, kr_id = keyring id, the role, client_spki
 * A set (envelope verb 3) stands by right of the request's handle: its ts must be
 * the ts of the envelope with which that handle was logged in; INIT has none.
 * Every challenge is spent by its first use, right or wrong. */

struct keymgr;

struct keymgr_options {
    int state_fd[2];   /* state.0, state.1, open for reading and writing; borrowed */
    struct secret mtk; /* taken over */
    int audit_fd;      /* the audit log's file; borrowed. 0: none, in tests */
    size_t audit_size; /* 0: by policy 60 */
    bool mtk_in_state, isolated, locked;
    bool unhealthy;     /* the self-test failed */
    unsigned abilities; /* enum pqc_ability */
    const struct clock *clock;
    const struct executor *scrypt; /* executor_inline() in tests */
};
enum err keymgr_open(struct keymgr_options *options, struct keymgr **out) MUST_USE;
void keymgr_close(struct keymgr *k); /* wipes; no scrypt job may be under way */
/* Its state could not be written: every verb is refused from now on. The process
 * shall end and be started again. */
bool keymgr_broken(const struct keymgr *k);
/* To be called after so long at the latest: wipes clone runs whose time is over, writes records of
 * uses. */
void keymgr_tick(struct keymgr *k);
unsigned keymgr_patience_ms(const struct keymgr *k, unsigned most);
/* `internal`: the frame came from a worker for itself (INTERNAL verbs allowed).
 * cb is called exactly once, perhaps before this returns; its reply is borrowed
 * for the call. */
void keymgr_answer(struct keymgr *k,
                   const struct core_request *request,
                   bool internal,
                   keymgr_reply_cb cb,
                   void *arg);

#endif
