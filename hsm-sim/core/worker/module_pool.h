/* SPDX-License-Identifier: Apache-2.0 */
/* A worker's module processes, and the calls that wait for them. The worker serves other requests
 * while a module runs. A process serves one module and keyring, and one client at a time; a client
 * occupies at most one process. One thread. */
#ifndef RINGKEEP_HSM_SIM_CORE_WORKER_MODULE_POOL_H
#define RINGKEEP_HSM_SIM_CORE_WORKER_MODULE_POOL_H

#include <poll.h>

#include "hsm-sim/limits.h"
#include "hsm-sim/core/worker/worker.h"

struct module_pool;
struct module_replies {
    void (*send)(void *arg,
                 unsigned slot,
                 const struct core_request *request,
                 const struct core_reply *reply,
                 uint32_t cost_ns);
    void *arg;
};

/* launcher: the worker's socket of module_launch.h; borrowed. */
enum err module_pool_open(struct worker *w,
                          int launcher,
                          struct module_replies replies,
                          struct module_pool **out) MUST_USE;
/* This function and those below accept a NULL pool. */
void module_pool_close(struct module_pool *pool);
/* After worker_answer: true if the pool has kept the request, and will reply to this slot. */
bool module_pool_took(struct module_pool *pool, unsigned slot);
bool module_pool_has_calls(const struct module_pool *pool);
/* Does one round of work without waiting. True: more is ready. */
bool module_pool_step(struct module_pool *pool);
/* Lists the descriptors to wait for, and returns their number. */
unsigned module_pool_fds(const struct module_pool *pool, struct pollfd out[LIMIT_MODULE_PROCESSES]);

#endif
