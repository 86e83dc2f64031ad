/* SPDX-License-Identifier: Apache-2.0 */
/* The worker: one operation at a time: unseal, check, use once, wipe. It asks the
 * keeper for a handle's keys, keeps them for LIMIT_KEY_CHECK_MS, and relays KEEPER
 * verbs untouched. Single thread, contexts and algorithms made at the start. */
#ifndef RINGKEEP_HSM_SIM_WORKER_WORKER_H
#define RINGKEEP_HSM_SIM_WORKER_WORKER_H

#include "base/clock.h"
#include "proto/core.h"

struct worker;

/* Asks the keeper and waits for its answer; sections of *reply point into
 * `scratch`, which the callee fills and the worker wipes. */
struct keymgr_link {
    enum err (*ask)(void *impl,
                    const struct core_request *request,
                    bool internal,
                    uint8_t *scratch,
                    size_t scratch_size,
                    struct core_reply *reply);
    void *impl;
};
enum err worker_open(const struct clock *clock,
                     const struct keymgr_link *link,
                     struct worker **out) MUST_USE;
void worker_close(struct worker *w);
/* Answers a WORKER verb; sections of *reply point into `out`. Everything a
 * client can influence is an error in the reply. */
void worker_answer(struct worker *w,
                   const struct core_request *request,
                   uint8_t *out,
                   size_t out_size,
                   struct core_reply *reply);

/* To be called every second: the keeper is told what was counted. now_ns: monotonic. */
void worker_tick(struct worker *w, uint64_t now_ns);

/* Long keys are made by this one, beside other work. Then worker_answer may end with
 * ERR_BUSY and worker_generator_began(): ask the same request again once its key is done. */
struct worker_generator;
void worker_use_generator(struct worker *w, struct worker_generator *generator);

/* Requests whose arithmetic is done at once (hsm-sim/worker/multibuf.c). Each is begun in a lane
 * and given to worker_answer; where worker_multibuf_waits then, there is no reply yet: after
 * worker_multibuf_compute it is resumed and given to worker_answer once more. worker_multibuf_end
 * wipes its lane. */
struct multibuf;
void worker_use_multibuf(struct worker *w, struct multibuf *multibuf); /* borrowed */
void worker_multibuf_begin(struct worker *w, unsigned job, const struct core_request *r);
bool worker_multibuf_waits(const struct worker *w);
void worker_multibuf_compute(struct worker *w);
void worker_multibuf_resume(struct worker *w, unsigned job);
void worker_multibuf_end(struct worker *w);

#endif
