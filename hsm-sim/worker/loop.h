/* SPDX-License-Identifier: Apache-2.0 */
/* The loop of a worker process: its ring, and a socket to the keeper with frames as proto/core.h
 * has them. A worker's sequence starts at a random number, so that an answer to its dead
 * predecessor meets nobody.
 *
 * KEEPER verbs are passed on and answered when the keeper is done (scrypt takes
 * long), meanwhile the worker goes on with others. A broken ring frame, or the
 * keeper's end of the socket closed, ends the loop. One thread, and one more that makes
 * long RSA keys (hsm-sim/worker/generator.h). */
#ifndef RINGKEEP_HSM_SIM_WORKER_LOOP_H
#define RINGKEEP_HSM_SIM_WORKER_LOOP_H

#include "base/clock.h"
#include "base/bytes.h"

struct worker_loop;
/* Takes over the four descriptors (also on failure). Everything lazy in OpenSSL and
 * libc has happened when this returns: seal the sandbox after it. */
enum err worker_loop_open(const struct clock *clock,
                          const int ring_fds[3],
                          int keymgr_fd,
                          struct worker_loop **out) MUST_USE;
/* From then on requests that wait together are computed together (hsm-sim/multibuf/multibuf.h).
 * False: not on this machine. Before the sandbox is sealed. */
bool worker_loop_use_multibuf(struct worker_loop *l, int library);
/* Announces itself on the ring and works. Returns enum hsm_exit. */
int worker_loop_run(struct worker_loop *l);
/* Safe in a signal handler: the loop returns HSM_STOP within LIMIT_RING_WAIT_MS. */
void worker_loop_stop(struct worker_loop *l);
void worker_loop_close(struct worker_loop *l);

#endif
