/* SPDX-License-Identifier: Apache-2.0 */
/* The key manager holds the SMK, keyring keys, roles, tickets, the membership list and clone
 * handshakes. It reads only fixed-size frames from its own workers. keymgr_answer dispatches
 * requests; process.c and tests/lib/core_local.c call it.
 *
 * It consists of four modules, none of which includes an earlier one: keymgr/ has the process, the
 * dispatcher and core-wide operations; member/ creates, joins and changes clusters; login/ checks
 * passwords and issues handles; state/ holds the state.
 *
 * It is single-threaded, except that scrypt runs on LIMIT_SCRYPT_THREADS threads. Operations such
 * as LOGIN therefore reply later, through keymgr_reply_cb. */
#ifndef RINGKEEP_HSM_SIM_CORE_KEYMGR_KEYMGR_H
#define RINGKEEP_HSM_SIM_CORE_KEYMGR_KEYMGR_H

#include "base/clock.h"
#include "base/executor.h"
#include "hsm-sim/core/state/answer.h"

/* The contexts of PIN envelopes that the key manager checks (docs/internals/formats.md 3):
 *   INIT, LOGIN_CORE role 1, domain secret (role 0) of CLUSTER_CREATE, JOIN_BEGIN:
 *       kr_id = core_id; LOGIN_CORE of PO, CO: kr_id = cluster_id
 *   PO and CO rows of CLUSTER_CREATE: kr_id zero; cluster_id is zero wherever
 *       there is no cluster yet; client_spki is zero (local listener)
 *   KEYRING_CREATE: under LK, kr_id = keyring id, role 6 (dual identity: 5), client_spki zero
 *   ROLE_PASSWORD, ROLE_RESET, AUDITOR_INIT: as LOGIN_CORE
 *   KEYRING_ROLE_SET: under LK, kr_id, the role that is set, client_spki of the handle's ticket
 *   LOGIN, PASSWORD: under LK, kr_id = keyring id, the role, client_spki
 * Setting a password (envelope command 3) is authorized by the request's handle: the envelope's ts
 * must equal that of the handle's login envelope. INIT has no handle. The first use of a challenge
 * consumes it, whether or not it succeeds. */

struct keymgr;

struct keymgr_options {
    int state_fd[2];   /* state.0, state.1, open for reading and writing; borrowed */
    struct secret mtk; /* keymgr_open takes ownership */
    int audit_fd;      /* the audit log's file; borrowed. 0: none, in tests */
    size_t audit_size; /* 0: from HSM policy 60 (audit log size) */
    unsigned repaired; /* enum core_repair: what the caller has repaired in the state files */
    bool mtk_in_state, isolated, locked;
    bool groups_syncs;  /* the caller runs keymgr_signings_sync after each round of requests */
    bool unhealthy;     /* the self-test failed */
    unsigned abilities; /* enum pqc_ability */
    const struct clock *clock;
    const struct executor *scrypt; /* executor_inline() in tests */
};
enum err keymgr_open(struct keymgr_options *options, struct keymgr **out) MUST_USE;
void keymgr_close(struct keymgr *k); /* wipes all keys; no scrypt job may be running */
/* True if the state could not be written. All operations are then refused, and the process must be
 * restarted. */
bool keymgr_broken(const struct keymgr *k);
/* keymgr_tick wipes expired clone handshakes and writes key use records. Call it within the time
 * that keymgr_tick_timeout_ms returns. */
void keymgr_tick(struct keymgr *k);
unsigned keymgr_tick_timeout_ms(const struct keymgr *k, unsigned max_ms);
/* `internal`: the request is a worker's own, so INTERNAL operations are allowed. cb is called
 * exactly once, possibly before this returns; its reply is borrowed for the call. */
void keymgr_answer(struct keymgr *k,
                   const struct core_request *request,
                   bool internal,
                   keymgr_reply_cb cb,
                   void *arg);

#endif
