/* SPDX-License-Identifier: Apache-2.0 */
/* Sends objects to another keyring of a cloning domain, and receives them. The key manager checks
 * the other side and derives the transfer's key (hsm-sim/core/masking/cloning.c). */
#include <string.h>

#include "hsm-sim/core/worker/container.h"
#include "hsm-sim/core/worker/events.h"
#include "sks/domain.h"

static const struct container_gate cloning = { POLICY_PRIVATE_CLONING, POLICY_SECRET_CLONING };

static enum err ask_key(const struct container_job *job,
                        enum container_step step,
                        struct bytes message,
                        struct domain_transfer *t,
                        struct container_key *out)
{
    const struct core_request q = { .command = CORE_DOMAIN_KEY,
                                    .handle = job->request->handle,
                                    .number = step,
                                    .section = { message } };
    struct core_reply reply;
    enum err e = worker_ask(job->w, &q, &reply);
    const struct bytes answer = reply.section[CORE_OUT(DOMAIN_KEY, transfer)];
    job->w->denial = e == ERR_POLICY ? reply.number : 0;
    if (e == ERR_OK && answer.size != sizeof *t) {
        e = ERR_PROTOCOL;
    }
    if (e == ERR_OK) {
        memcpy(t, answer.data, sizeof *t);
    }
    worker_scratch_wipe(job->w);
    TRY(e);
    return container_key_open(t->domain_id, t->key, out);
}

enum err worker_domain_send(struct worker *w, const struct core_request *r, struct answer *a)
{
    CONTAINER_JOB_SCOPED job = {
        .w = w, .request = r, .gate = cloning, .header.purpose = CONTAINER_CLONED
    };
    DOMAIN_TRANSFER_SCOPED t = { 0 };
    CONTAINER_KEY_SCOPED key = { 0 };
    audit_note_destination(r->section[CORE_IN(DOMAIN_SEND, offer)], w->audit.event.note);
    TRY(ask_key(&job, CONTAINER_SEND, r->section[CORE_IN(DOMAIN_SEND, offer)], &t, &key));
    TRY(worker_container_pack(&job, r->section[CORE_IN(DOMAIN_SEND, blobs)]));
    return worker_container_seal(&job, &key, NULL, domain_transfer_front(&t), a);
}

enum err worker_domain_receive(struct worker *w, const struct core_request *r, struct answer *a)
{
    CONTAINER_JOB_SCOPED job = { .w = w, .request = r, .gate = cloning };
    DOMAIN_TRANSFER_SCOPED t = { 0 };
    CONTAINER_KEY_SCOPED key = { 0 };
    struct bytes sealed;
    TRY(domain_transfer_parse(r->section[CORE_IN(DOMAIN_RECEIVE, transfer)], CONTAINER_CLONED, &t,
                              &job.header, &sealed));
    worker_event_object(w, bytes_of(job.header.object_id, ID_SIZE));
    TRY(ask_key(&job, CONTAINER_RECEIVE, bytes_of(&t, sizeof t), &t, &key));
    return worker_container_unpack(&job, &key, NULL, sealed, a);
}
