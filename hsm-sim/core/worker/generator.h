/* SPDX-License-Identifier: Apache-2.0 */
/* A worker's thread for generating and validating large RSA keys, which lets the worker serve other
 * requests meanwhile. It works on one key at a time, for at most LIMIT_KEYGEN_MS. Call all
 * functions from the worker's thread. */
#ifndef RINGKEEP_HSM_SIM_CORE_WORKER_GENERATOR_H
#define RINGKEEP_HSM_SIM_CORE_WORKER_GENERATOR_H

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"
#include "base/clock.h"
#include "base/err.h"

struct worker_generator;

/* Starts the thread, which takes no signals: before the sandbox is sealed. */
enum err worker_generator_open(const struct clock *clock, struct worker_generator **out) MUST_USE;
void worker_generator_close(
    struct worker_generator *m); /* aborts the generation, wipes; NULL is fine */
/* Readable once a key is done, until worker_generator_forget. */
int worker_generator_fd(const struct worker_generator *m);
/* Starts generating a key and returns ERR_BUSY, as do all calls until worker_generator_forget.
 * After worker_generator_claim, returns the generated key, ERR_TIMEOUT or ERR_CRYPTO. out: as for
 * fastkey_rsa_generate. */
enum err worker_generator_rsa(struct worker_generator *m,
                              unsigned bits,
                              uint64_t e,
                              uint8_t *out) MUST_USE;
/* The same for mech_rsa_validate, which works on a copy. After worker_generator_claim, returns its
 * result, and replaces the material with the validated copy. */
enum err worker_generator_validate(struct worker_generator *m,
                                   unsigned bits,
                                   uint8_t *material,
                                   size_t size) MUST_USE;
/* Returns that copy while it is claimed, valid or not; otherwise, or if m is NULL, no bytes. The
 * current request then runs for the second time, and has spent its challenge or authorization. */
struct bytes worker_generator_resumed(const struct worker_generator *m);
/* True once after a call of _rsa or _validate that began one. */
bool worker_generator_began(struct worker_generator *m);
bool worker_generator_done(struct worker_generator *m);
/* Declares that the next call is for the request that started the finished key. No other
 * request may receive it. */
void worker_generator_claim(struct worker_generator *m);
/* Wipes the generated key and frees the thread for the next one. */
void worker_generator_forget(struct worker_generator *m);
/* For tests: another deadline, ms. */
void worker_generator_deadline(struct worker_generator *m, uint64_t ms);

#endif
