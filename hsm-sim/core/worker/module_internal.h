/* SPDX-License-Identifier: Apache-2.0 */
/* Declarations shared by the worker's side of functionality modules. One thread. */
#ifndef RINGKEEP_HSM_SIM_CORE_WORKER_MODULE_INTERNAL_H
#define RINGKEEP_HSM_SIM_CORE_WORKER_MODULE_INTERNAL_H

#include <sys/queue.h>

#include "hsm-sim/limits.h"
#include "hsm-sim/boundary/module_message.h"
#include "hsm-sim/core/worker/module_pool.h"
#include "hsm-sim/core/worker/internal.h"
#include "proto/module.h"

/* The keyring and module that a process serves. */
struct module_tenant {
    uint8_t keyring_id[ID_SIZE];
    struct module_manifest manifest;
};

struct module_call {
    TAILQ_ENTRY(module_call) link;
    struct module_tenant tenant;
    struct core_request request; /* points into `frame` */
    struct stc_exchange exchange;
    uint64_t client, time_s, deadline_ms, cost_ns;
    unsigned slot, requests;
    bool alone;     /* run it unbatched, because its batch's process died */
    bool spent;     /* the channel has spent its sequence number at the key manager */
    enum err error; /* replaces the module's result */
    uint64_t denial;
    struct module_message result; /* points into `kept` */
    struct buf state, kept;
    size_t size;
    uint8_t frame[];
};
TAILQ_HEAD(module_calls, module_call);

struct module_process {
    int fd; /* -1: the slot is free */
    bool loading;
    struct module_tenant tenant;
    struct module_calls batch; /* calls in progress; empty if the process is idle */
    uint64_t began_ms;         /* when the latest batch started */
    uint64_t sent_ns;          /* when the latest packet was sent */
};

struct module_pool {
    struct worker *worker;
    int launcher;
    struct module_replies replies;
    struct module_process process[LIMIT_MODULE_PROCESSES];
    struct module_calls waiting, ready;
    struct module_call *taken; /* just accepted; module_pool_took queues it */
    unsigned calls, running;   /* calls in all lists; running processes */
    struct module_lookup {
        uint64_t handle, until_ms;
        struct module_manifest manifest;
    } lookup[LIMIT_MODULE_LOOKUPS];
    struct module_packet packet;
    uint8_t output[LIMIT_MODULE_DATA], sealed[LIMIT_MODULE_STATE_BLOB], state_hash[DIGEST_SIZE];
};

static inline uint64_t module_now_ns(const struct module_pool *pool)
{
    return pool->worker->clock->mono_ns(pool->worker->clock->impl);
}

/* pool.c: loads the code into a process and waits for the verdict. *why is empty if it is valid. */
enum err module_pool_validate(struct module_pool *pool,
                              const struct module_file *file,
                              struct buf *why) MUST_USE;

/* call.c */
enum err module_lookup(struct worker *w,
                       uint64_t handle,
                       struct bytes name,
                       struct module_manifest *out) MUST_USE;
struct module_message module_call_message(const struct module_call *c);
/* Serves a module's request. The answer points into pool->output. */
struct module_message module_call_serve(struct module_pool *pool,
                                        struct module_call *c,
                                        const struct module_message *m);
/* Replies to one multi-buffer batch of pool->ready. */
void module_calls_finish(struct module_pool *pool);
void module_call_free(struct module_pool *pool, struct module_call *c);
/* Appends a module's text, with '?' for what is not printable ASCII. */
enum err module_text_append(struct buf *out, struct bytes text) MUST_USE;

/* objects.c */
enum err module_state_open(struct worker *w,
                           const struct session_keys *keys,
                           struct module_call *c) MUST_USE;
/* Adds two sections: the blob, or its hash with MODULE_CACHED_STATE, and its search tags. */
enum err module_state_seal(struct worker *w,
                           const struct session_keys *keys,
                           const struct module_call *c,
                           struct answer *a) MUST_USE;
/* ERR_MODULE_RETRY: the daemon must supply the code first. */
enum err module_code_fetch(struct worker *w,
                           const struct module_manifest *m,
                           struct buf *out) MUST_USE;

#endif
