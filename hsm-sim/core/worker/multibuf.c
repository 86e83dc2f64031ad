/* SPDX-License-Identifier: Apache-2.0 */
/* Runs a worker's requests in multi-buffer batches (hsm-sim/core/multibuf/multibuf.h). Each request
 * still goes through its own handler and all of its checks. */
#include "hsm-sim/core/multibuf/multibuf.h"
#include "hsm-sim/core/worker/internal.h"
#include "proto/policy.h"

void worker_use_multibuf(struct worker *w, struct multibuf *multibuf)
{
    w->multibuf = multibuf;
}

/* If the policies forbid having keys of several keyrings in cleartext at once, the request is not
 * batched. */
bool worker_multibuf_allowed(const struct worker *w, const struct session_keys *keys)
{
    return w->multibuf != NULL && policy_on(keys->session_info.policies, POLICY_SHARED_BATCHES);
}

static bool may_share(struct worker *w, const struct core_request *r)
{
    struct session_keys *keys = NULL;
    return worker_keys_get(w, r->handle, &keys) == ERR_OK && worker_multibuf_allowed(w, keys);
}

/* Whether a new key's reply, which has each template twice, fits WORKER_BATCH_REPLY. */
static bool is_small(const struct core_request *r)
{
    return core_request_size(r) <= LIMIT_RING_SMALL;
}

void worker_multibuf_begin(struct worker *w, unsigned job, const struct core_request *r)
{
    w->origin = r->origin;
    w->job_index = job;
    w->batched[job].request = r;
    if (may_share(w, r)) {
        w->job = multibuf_job_at(w->multibuf, job);
    } else {
        w->job = NULL;
    }
    w->batched[job].postponed = w->job != NULL && r->command == CORE_GENERATE_KEY && is_small(r);
    if (w->job != NULL) {
        multibuf_job_begin(w->job);
    }
}

bool worker_multibuf_waits(const struct worker *w)
{
    return w->job != NULL && (w->batched[w->job_index].postponed || multibuf_job_waits(w->job));
}

static uint8_t *reply_space(const struct worker *w, unsigned job)
{
    return w->batch_replies.data + job * WORKER_BATCH_REPLY;
}

/* A new key is audited before its reply leaves, which takes a round trip to the key manager. To
 * share one, the keys of a batch are completed here and their replies are held. */
static void answer_keys(struct worker *w, const bool creates[MULTIBUF_WIDTH])
{
    w->audit.defers = true;
    for (unsigned i = 0; i < MULTIBUF_WIDTH; i++) {
        struct worker_batched *b = &w->batched[i];
        if (creates[i]) {
            worker_multibuf_resume(w, i);
            worker_answer(w, b->request, reply_space(w, i), WORKER_BATCH_REPLY, &b->reply);
            b->answered = true;
        }
    }
    const enum err e = worker_uses_flush(w);
    for (unsigned i = 0; i < MULTIBUF_WIDTH && e != ERR_OK; i++) {
        if (creates[i] && w->batched[i].reply.error == ERR_OK) {
            w->batched[i].reply = (struct core_reply){ .error = e };
        }
    }
}

void worker_multibuf_compute(struct worker *w)
{
    bool creates[MULTIBUF_WIDTH];
    for (unsigned i = 0; i < MULTIBUF_WIDTH; i++) {
        struct worker_batched *b = &w->batched[i];
        creates[i] =
            b->postponed || (multibuf_job_waits(multibuf_job_at(w->multibuf, i)) &&
                             b->request->command == CORE_GENERATE_PAIR && is_small(b->request));
        b->postponed = false;
    }
    multibuf_compute(w->multibuf);
    answer_keys(w, creates);
}

void worker_multibuf_resume(struct worker *w, unsigned job)
{
    w->job_index = job;
    w->job = multibuf_job_at(w->multibuf, job);
}

void worker_multibuf_end(struct worker *w)
{
    if (w->job == NULL) {
        return;
    }
    if (w->batched[w->job_index].answered) {
        bytes_wipe(reply_space(w, w->job_index), WORKER_BATCH_REPLY);
        w->batched[w->job_index].answered = false;
    }
    multibuf_job_end(w->job);
    w->job = NULL;
}

static enum err copy_reply(const struct core_reply *held, struct answer *a)
{
    *a->reply = *held;
    for (unsigned i = 0; i < CORE_SECTIONS; i++) {
        TRY(answer_copy(a, held->section[i]));
    }
    return ERR_OK;
}

bool worker_multibuf_result(const struct job *job, const struct core_request *r, struct bytes *out)
{
    return (r->command == CORE_SIGN && multibuf_job_result(job, MULTIBUF_SIGN, out)) ||
           (r->command == CORE_VERIFY && multibuf_job_result(job, MULTIBUF_VERIFY, out));
}

static bool copy_result(const struct job *job, const struct core_request *r, struct answer *a)
{
    struct bytes result;
    return worker_multibuf_result(job, r, &result) && answer_copy(a, result) == ERR_OK;
}

bool worker_multibuf_answer(struct worker *w, const struct core_request *r, struct answer *a)
{
    const struct worker_batched *b = &w->batched[w->job_index];
    if (w->job != NULL && b->postponed) {
        return true;
    }
    if (w->job == NULL || (!b->answered && !copy_result(w->job, r, a))) {
        return false;
    }
    enum err e;
    if (b->answered) {
        e = copy_reply(&b->reply, a);
    } else {
        e = worker_uses_note(w, r, ERR_OK);
    }
    if (e != ERR_OK) {
        *a->reply = (struct core_reply){ .error = e };
    }
    return true;
}
