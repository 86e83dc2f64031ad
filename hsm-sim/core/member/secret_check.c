/* SPDX-License-Identifier: Apache-2.0 */
/* Tells the HSM SO whether a domain secret is this cluster's, so that a restore drill can prove it
 * without a second member. Key manager thread, except for work_check. */
#include <string.h>

#include "hsm-sim/core/login/job.h"
#include "hsm-sim/core/login/password.h"
#include "hsm-sim/core/login/session.h"
#include "hsm-sim/core/state/memory.h"

static enum err work_check(struct keymgr_job *job)
{
    return keymgr_job_domain_key(job, &job->pin[0]);
}

static enum err finish_check(struct keymgr_job *job, struct keymgr_out *out)
{
    (void)out;
    TRY(job->error);
    REQUIRE(secret_equal(bytes_of(job->dk, CRYPT_KEY), bytes_of(job->k->state.dk, CRYPT_KEY)),
            ERR_KEY_AUTH);
    return ERR_OK;
}

static enum err prepare_check(struct keymgr_call *call,
                              struct keymgr_out *out,
                              struct keymgr_job *job)
{
    struct keymgr *k = call->k;
    const struct core_request *q = call->request;
    struct keymgr_handle *handle = NULL;
    const struct keymgr_envelope secret = {
        .challenge = q->section[CORE_IN(SECRET_CHECK, challenge)],
        .envelope = q->section[CORE_IN(SECRET_CHECK, envelope)],
        .command = ENVELOPE_SET,
        .kr_id = k->state.core_id,
    };
    (void)out;
    TRY(keymgr_admin(k, q->handle, RECORD_HSM_SO, &handle));
    TRY(keymgr_envelope_open(k, &secret, &job->pin[0]));
    TRY(keymgr_set_check(k, handle, &job->pin[0]));
    memcpy(job->domain_id, k->state.domain_id, ID_SIZE);
    job->work = work_check;
    job->finish = finish_check;
    return ERR_OK;
}

enum err keymgr_secret_check(struct keymgr_call *call, struct keymgr_out *out)
{
    return keymgr_job_run(call, out, prepare_check);
}
