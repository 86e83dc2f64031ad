/* SPDX-License-Identifier: Apache-2.0 */
/* Runs a worker's requests in multi-buffer batches (hsm-sim/multibuf/multibuf.h). Each request
 * still goes through its own handler and all of its checks. */
#include "hsm-sim/multibuf/multibuf.h"
#include "hsm-sim/worker/internal.h"
#include "proto/policy.h"

void worker_use_multibuf(struct worker *w, struct multibuf *multibuf)
{
    w->multibuf = multibuf;
}

/* If the policies forbid having keys of several keyrings in cleartext at once, the request is not
 * batched. */
static bool may_share(struct worker *w, const struct core_request *r)
{
    struct session_keys *keys = NULL;
    return worker_keys_get(w, r->handle, &keys) == ERR_OK &&
           policy_on(keys->session_info.policies, POLICY_SHARED_BATCHES);
}

void worker_multibuf_begin(struct worker *w, unsigned job, const struct core_request *r)
{
    w->origin = r->origin;
    w->job = may_share(w, r) ? multibuf_job_at(w->multibuf, job) : NULL;
    if (w->job != NULL) {
        multibuf_job_begin(w->job);
    }
}

bool worker_multibuf_waits(const struct worker *w)
{
    return w->job != NULL && multibuf_job_waits(w->job);
}

void worker_multibuf_compute(struct worker *w)
{
    multibuf_compute(w->multibuf);
}

void worker_multibuf_resume(struct worker *w, unsigned job)
{
    w->job = multibuf_job_at(w->multibuf, job);
}

void worker_multibuf_end(struct worker *w)
{
    if (w->job != NULL) {
        multibuf_job_end(w->job);
    }
    w->job = NULL;
}

bool worker_multibuf_answer(const struct worker *w, const struct core_request *r, struct answer *a)
{
    struct bytes result;
    if (w->job == NULL) {
        return false;
    }
    if (r->command == CORE_SIGN && multibuf_job_result(w->job, MULTIBUF_SIGN, &result)) {
        return answer_copy(a, result) == ERR_OK;
    }
    return r->command == CORE_VERIFY && multibuf_job_result(w->job, MULTIBUF_VERIFY, &result);
}
