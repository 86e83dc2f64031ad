/* SPDX-License-Identifier: Apache-2.0 */
/* The main loop of a worker process. It serves the worker's ring and a socket to the key manager,
 * with the frames of proto/core.h. Sequence numbers start at a random value, so that a reply meant
 * for a dead predecessor matches no request.
 *
 * KEYMGR operations are relayed and answered when the key manager is done (scrypt is slow); the
 * worker serves other requests meanwhile. The loop ends on a malformed ring frame or when the key
 * manager closes the socket. One thread, plus one for large RSA keys
 * (hsm-sim/core/worker/generator.h). */
#ifndef RINGKEEP_HSM_SIM_CORE_WORKER_LOOP_H
#define RINGKEEP_HSM_SIM_CORE_WORKER_LOOP_H

#include "base/clock.h"
#include "base/bytes.h"

struct worker_loop;
/* Takes ownership of the four descriptors, even on failure. Triggers all lazy initialization in
 * OpenSSL and libc, so seal the sandbox afterwards. */
enum err worker_loop_open(const struct clock *clock,
                          const int ring_fds[3],
                          int keymgr_fd,
                          struct worker_loop **out) MUST_USE;
/* Enables multi-buffer batches (hsm-sim/core/multibuf/multibuf.h). False: not available on this
 * machine. Call before the sandbox is sealed. */
bool worker_loop_use_multibuf(struct worker_loop *l, int library);
/* Enables functionality modules. launcher: the socket of hsm-sim/launcher/run_modules.h. */
enum err worker_loop_use_modules(struct worker_loop *l, int launcher) MUST_USE;
/* Marks the worker as started on its ring, and serves requests. Returns an enum hsm_exit. */
int worker_loop_run(struct worker_loop *l);
/* Safe in a signal handler: the loop returns HSM_STOP within LIMIT_RING_WAIT_MS. */
void worker_loop_stop(struct worker_loop *l);
void worker_loop_close(struct worker_loop *l);

#endif
