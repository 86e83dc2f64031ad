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

/* Starts the thread with all signals blocked. Call it before the sandbox is sealed. */
enum err worker_generator_open(const struct clock *clock, struct worker_generator **out) MUST_USE;
void worker_generator_close(struct worker_generator *m); /* aborts and wipes; accepts NULL */
/* Returns a descriptor that is readable from a key's completion until worker_generator_forget. */
int worker_generator_fd(const struct worker_generator *m);
/* Starts generating a key and returns ERR_BUSY, as do all calls until worker_generator_forget.
 * After worker_generator_claim, returns the generated key, ERR_TIMEOUT or ERR_CRYPTO. out: as for
 * fastkey_rsa_generate. */
enum err worker_generator_rsa(struct worker_generator *m,
                              unsigned bits,
                              uint64_t e,
                              uint8_t *out) MUST_USE;
/* Like worker_generator_rsa, but runs mech_rsa_validate on a copy of the material. After
 * worker_generator_claim, returns the result and copies the validated material back. */
enum err worker_generator_validate(struct worker_generator *m,
                                   unsigned bits,
                                   uint8_t *material,
                                   size_t size) MUST_USE;
/* Returns the claimed key from a validation, valid or not; otherwise no bytes. m may be NULL. A key
 * means that the request is being rerun, and has already spent its challenge or authorization. */
struct bytes worker_generator_resumed(const struct worker_generator *m);
/* Returns true once after a call has started a generation or validation. */
bool worker_generator_began(struct worker_generator *m);
bool worker_generator_done(struct worker_generator *m);
/* Declares that the next call is for the request that started the finished key. No other
 * request may receive it. */
void worker_generator_claim(struct worker_generator *m);
/* Wipes the generated key and frees the thread for the next one. */
void worker_generator_forget(struct worker_generator *m);

#endif
