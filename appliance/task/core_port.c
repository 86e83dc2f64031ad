/* SPDX-License-Identifier: Apache-2.0 */
/* Implements struct cluster_core on top of struct core, and polls the core's status. Loop
 * thread. */
#include "appliance/task/core_port.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "appliance/limits.h"
#include "base/clock.h"
#include "base/launcher_report.h"
#include "base/stall.h"

struct waiter {
    core_port_cb cb;
    void *arg;
};

struct core_port {
    const struct core *core; /* borrowed */
    struct core gate;        /* wraps `core` and enforces core_port_hold */
    bool holds;
    struct cluster_core cluster;
    struct core_status status;
    uint32_t abilities, audit_classes, audit_blocks, restarting, service;
    bool known, asking;
    uint64_t asked_ms;
    bool hangs;
    unsigned misses;
    struct waiter waiting[CORE_PORT_WAITERS];
    unsigned waiters;
    core_port_cb changed;
    void *changed_arg;
};

struct question {
    struct core_port *port;
    unsigned command;
    cluster_core_cb cb;
    void *arg;
};

static void on_answer(void *arg, enum err e, const struct core_reply *reply)
{
    static const struct bytes nothing[CORE_SECTIONS];
    struct question q = *(struct question *)arg;
    free(arg);
    const bool ok = e == ERR_OK && reply != NULL;
    q.cb(q.arg, e, ok ? reply->number : 0, ok ? reply->section : nothing);
    if (ok && q.command == CORE_CLONE_M4) {
        core_port_refresh(q.port, NULL, NULL);
    }
}

static enum err ask(void *impl,
                    unsigned command,
                    uint64_t handle,
                    uint64_t number,
                    const struct bytes *sections,
                    unsigned count,
                    cluster_core_cb cb,
                    void *arg)
{
    struct core_port *p = impl;
    struct core_request request = { .command = command, .handle = handle, .number = number };
    assert(count <= CORE_SECTIONS && cb != NULL);
    for (unsigned i = 0; i < count; i++) {
        request.section[i] = sections[i];
    }
    struct question *q = malloc(sizeof *q);
    if (q == NULL) {
        return ERR_NOMEM;
    }
    *q = (struct question){ p, command, cb, arg };
    const enum err e = core_call(&p->gate, &request, LIMIT_CALL_MS, on_answer, q);
    if (e != ERR_OK) {
        free(q);
    }
    return e;
}

static bool is_authorized(void *impl)
{
    const struct core_port *p = impl;
    return core_port_answering(p) && p->status.state == CORE_AUTHORIZED;
}

/* Whether the core is unsealed and answers STATUS promptly. */
static bool is_healthy(void *impl)
{
    const struct core_port *p = impl;
    const bool late =
        p->asking && clock_mono_ms(clock_system()) - p->asked_ms > LIMIT_CORE_ANSWER_MS;
    return is_authorized(impl) && p->misses == 0 && !late;
}

static uint64_t policies_of(void *impl)
{
    const struct core_port *p = impl;
    if (!core_port_answering(p)) {
        return 0;
    }
    return p->status.policies;
}

static uint32_t abilities_of(void *impl)
{
    const struct core_port *p = impl;
    if (!core_port_answering(p)) {
        return UINT32_MAX;
    }
    return p->abilities;
}

static uint32_t audit_classes_of(void *impl)
{
    const struct core_port *p = impl;
    if (!core_port_answering(p)) {
        return 0;
    }
    return p->audit_classes;
}

static uint32_t audit_blocks_of(void *impl)
{
    const struct core_port *p = impl;
    return p->audit_blocks;
}

static uint32_t service_of(void *impl)
{
    return core_port_service(impl);
}

static uint32_t restarting_of(void *impl)
{
    const struct core_port *p = impl;
    return p->restarting;
}

static enum err pass(void *impl,
                     const struct core_request *request,
                     unsigned timeout_ms,
                     core_reply_cb cb,
                     void *arg)
{
    const struct core_port *p = impl;
    const struct core_command_row *row = core_command_find(request->command);
    if (p->holds && row != NULL && row->state == CORE_AUTHORIZED) {
        return ERR_SEALED;
    }
    return core_call(p->core, request, timeout_ms, cb, arg);
}

enum err core_port_open(const struct core *core, struct core_port **out)
{
    struct core_port *p = calloc(1, sizeof *p);
    if (p == NULL) {
        return ERR_NOMEM;
    }
    p->core = core;
    p->gate = (struct core){ pass, p };
    p->cluster = (struct cluster_core){ ask,
                                        is_authorized,
                                        p,
                                        policies_of,
                                        is_healthy,
                                        abilities_of,
                                        audit_classes_of,
                                        restarting_of,
                                        audit_blocks_of,
                                        service_of };
    core_port_read_restarting(p);
    *out = p;
    return ERR_OK;
}

const struct cluster_core *core_port_cluster(struct core_port *p)
{
    return &p->cluster;
}

const struct core *core_port_core(const struct core_port *p)
{
    return &p->gate;
}

void core_port_hold(struct core_port *p, bool holds)
{
    p->holds = holds;
}

void core_port_set_audit_classes(struct core_port *p, uint32_t classes)
{
    p->audit_classes = classes;
}

void core_port_set_audit_blocks(struct core_port *p, uint32_t blocks)
{
    p->audit_blocks = blocks;
}

void core_port_set_service(struct core_port *p, uint32_t fault)
{
    p->service = fault;
}

uint32_t core_port_service(const struct core_port *p)
{
    return p->service;
}

void core_port_read_restarting(struct core_port *p)
{
    p->restarting = launcher_report_read().restarting;
}

bool core_port_holds(const struct core_port *p)
{
    return p->holds;
}

const struct core_status *core_port_status(const struct core_port *p)
{
    return &p->status;
}

bool core_port_answering(const struct core_port *p)
{
    return p->known && p->misses < CORE_PORT_MISSES;
}

bool core_port_hangs(const struct core_port *p)
{
    return p->hangs;
}

void core_port_on_change(struct core_port *p, core_port_cb cb, void *arg)
{
    p->changed = cb;
    p->changed_arg = arg;
}

static void call_waiters(struct core_port *p)
{
    struct waiter now[CORE_PORT_WAITERS];
    const unsigned count = p->waiters;
    memcpy(now, p->waiting, count * sizeof now[0]);
    p->waiters = 0;
    for (unsigned i = 0; i < count; i++) {
        now[i].cb(now[i].arg);
    }
}

static void on_status(void *arg, enum err e, const struct core_reply *reply)
{
    struct core_port *p = arg;
    struct core_status status = { 0 };
    const bool was = core_port_answering(p);
    const uint32_t before = p->status.state;
    const bool hung = p->hangs;
    p->asking = false;
    p->hangs = e == ERR_TIMEOUT;
    if (e == ERR_OK && reply != NULL) {
        e = core_status_decode(reply->section[CORE_OUT(STATUS, status)], &status);
    }
    /* A core that restarted would be sealed. */
    if (e == ERR_OK && hung && before == CORE_AUTHORIZED && status.state == CORE_AUTHORIZED) {
        stall_record("the core, which writes its state and audit ring, did not respond");
    }
    if (e == ERR_OK) {
        p->status = status;
        if (reply->section[CORE_OUT(STATUS, abilities)].size == 4) {
            p->abilities = get_u32(reply->section[CORE_OUT(STATUS, abilities)].data);
        } else {
            p->abilities = 0;
        }
        if (p->holds && status.state == CORE_AUTHORIZED) {
            p->status.state = CORE_MEMBER;
        }
        p->known = true;
        p->misses = 0;
    } else if (p->misses < CORE_PORT_MISSES) {
        p->misses++;
    }
    if (p->changed != NULL && (was != core_port_answering(p) || before != p->status.state)) {
        p->changed(p->changed_arg);
    }
    call_waiters(p);
}

void core_port_refresh(struct core_port *p, core_port_cb done, void *arg)
{
    if (done != NULL && p->waiters == CORE_PORT_WAITERS) {
        done(arg);
        return;
    }
    if (done != NULL) {
        p->waiting[p->waiters++] = (struct waiter){ done, arg };
    }
    if (p->asking) {
        return;
    }
    const struct core_request request = { .command = CORE_STATUS };
    p->asking = true;
    p->asked_ms = clock_mono_ms(clock_system());
    if (core_call(p->core, &request, LIMIT_REQUEST_MS, on_status, p) != ERR_OK) {
        on_status(p, ERR_BUSY, NULL);
    }
}
