/* SPDX-License-Identifier: Apache-2.0 */
/* One thread of a worker that makes RSA keys which take seconds, so that the worker goes on
 * with others' requests meanwhile. One key at a time, until LIMIT_KEYGEN_MS.
 * Everything but the thread itself runs on the worker's thread. */
#ifndef RINGKEEP_HSM_SIM_WORKER_GENERATOR_H
#define RINGKEEP_HSM_SIM_WORKER_GENERATOR_H

#include <stdbool.h>
#include <stdint.h>

#include "base/clock.h"
#include "base/err.h"

struct worker_generator;

/* Starts the thread, which takes no signals: before the sandbox is sealed. */
enum err worker_generator_open(const struct clock *clock, struct worker_generator **out) MUST_USE;
void worker_generator_close(
    struct worker_generator *m); /* gives up what is being made, wipes; NULL is fine */
/* Readable once a key is done, until worker_generator_forget. */
int worker_generator_fd(const struct worker_generator *m);
/* Begins a key and says ERR_BUSY, as it does to whoever else asks until that one is forgotten.
 * After worker_generator_claim: the key that was made, ERR_TIMEOUT, ERR_CRYPTO. out: as
 * fastkey_rsa_generate. */
enum err worker_generator_rsa(struct worker_generator *m,
                              unsigned bits,
                              uint64_t e,
                              uint8_t *out) MUST_USE;
/* True once after a call of _rsa that began one. */
bool worker_generator_began(struct worker_generator *m);
bool worker_generator_done(struct worker_generator *m);
/* What asks next is the request that began the key which is done: no other one may have it. */
void worker_generator_claim(struct worker_generator *m);
/* Wipes what was made and makes room for the next. */
void worker_generator_forget(struct worker_generator *m);
/* For tests: another deadline, ms. */
void worker_generator_deadline(struct worker_generator *m, uint64_t ms);

#endif
