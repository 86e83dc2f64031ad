/* SPDX-License-Identifier: Apache-2.0 */
/* The worker runs one request at a time: it unseals the key, checks it, uses it and wipes
 * it. It fetches a handle's keys from the key manager, caches them for LIMIT_KEY_CHECK_MS, and
 * relays KEYMGR operations unchanged. Single-threaded; contexts and algorithms are created at
 * startup.
 *
 * loop.c copies each request out of the ring, which the daemon could still change, and gather.c
 * groups similar ones for multibuf.c. Batched or not, a request passes through the dispatcher in
 * worker.c to its handler, such as use.c, make.c or wrap.c. The handler opens the blob with the
 * keys that keys.c has fetched, checks the rules that are sealed in it and the policies (policy.c),
 * and only then runs a mechanism. uses.c reports the use to the key manager, which keeps the audit
 * log. */
#ifndef RINGKEEP_HSM_SIM_CORE_WORKER_WORKER_H
#define RINGKEEP_HSM_SIM_CORE_WORKER_WORKER_H

#include "base/clock.h"
#include "proto/core.h"

struct worker;

/* Calls the key manager and waits for its reply. The sections of *reply point into `scratch`, which
 * the callee fills and the worker wipes. */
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
/* Answers a WORKER operation. The sections of *reply point into `out`. Any failure that a client
 * can cause becomes an error in the reply. */
void worker_answer(struct worker *w,
                   const struct core_request *request,
                   uint8_t *out,
                   size_t out_size,
                   struct core_reply *reply);

/* worker_answer normally waits until a recorded key's signatures are in the log. While `batch` is
 * set and has space, it adds their rows there instead. The caller must then withhold the reply
 * until the key manager has accepted the batch's report, which borrows the rows. */
struct audit_signings;
void worker_collect_signatures(struct worker *w, struct audit_signings *batch);
struct core_request worker_signings_report(const struct audit_signings *rows);

/* Call every second: reports the counted key uses to the key manager, and wipes idle logins' keys.
 * now_ns: monotonic. */
void worker_tick(struct worker *w, uint64_t now_ns);

/* Generates and validates large keys in the background with `generator`. worker_answer may then
 * return ERR_BUSY with worker_generator_began() true: repeat the request once its key is done. */
struct worker_generator;
void worker_use_generator(struct worker *w, struct worker_generator *generator);

/* Multi-buffer batches (hsm-sim/core/worker/multibuf.c). Begin each request in a job and pass it to
 * worker_answer. If worker_multibuf_waits is then true, there is no reply yet: after
 * worker_multibuf_compute, resume the request and pass it to worker_answer again.
 * worker_multibuf_end wipes its job. The request is borrowed until then. */
struct multibuf;
void worker_use_multibuf(struct worker *w, struct multibuf *multibuf); /* borrowed */
void worker_multibuf_begin(struct worker *w, unsigned job, const struct core_request *r);
bool worker_multibuf_waits(const struct worker *w);
void worker_multibuf_compute(struct worker *w);
void worker_multibuf_resume(struct worker *w, unsigned job);
void worker_multibuf_end(struct worker *w);

#endif
