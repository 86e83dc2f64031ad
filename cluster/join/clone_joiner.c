/* SPDX-License-Identifier: Apache-2.0 */
/* The joiner's side of the clone handshake, used both to join and to unseal from a peer. Relays M1
 * from the donor to our core, M2 back, then M3 and M4. The owner supplies the transport. Loop
 * thread; no callback runs from inside joiner_begin. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "proto/core.h"
#include "cluster/join/internal.h"
#include "peer.pb-c.h"

enum joiner_step { JOINER_M1, JOINER_M2, JOINER_M3, JOINER_M4, JOINER_ENDED };

struct joiner {
    struct joiner_options o;
    enum joiner_step step; /* the message that is awaited */
    bool core_pending;     /* a core request is pending */
    bool closed, spent;
    uint64_t run;
};

static void drop(struct joiner *t)
{
    struct cluster *c = t->o.c;
    free(t);
    cluster_release(c);
}

static void fail(struct joiner *t, enum err e, const char *text)
{
    if (t->step != JOINER_ENDED) {
        t->step = JOINER_ENDED;
        t->o.failed(t->o.arg, e, text, t->spent);
    }
}

static void fail_core(struct joiner *t, enum err e)
{
    char text[CLUSTER_TEXT];
    (void)snprintf(text, sizeof text, "this member's core refused: %s", err_text(e));
    fail(t, e, text);
}

/* Call first in each core callback. Returns false if the core refused, or if the owner has closed
 * the joiner, which is then freed. */
static bool core_succeeded(struct joiner *t, enum err e)
{
    t->core_pending = false;
    if (t->closed) {
        drop(t);
        return false;
    }
    if (e != ERR_OK) {
        fail_core(t, e);
    }
    return e == ERR_OK;
}

static enum err call_core(struct joiner *t,
                          unsigned command,
                          struct bytes section,
                          cluster_core_cb cb)
{
    const struct cluster_core *core = t->o.c->o.core;
    t->core_pending = true;
    const enum err e = core->ask(core->impl, command, 0, 0, &section, 1, cb, t);
    t->core_pending = e == ERR_OK;
    return e;
}

/* Sends our core's M2 or M4 message to the donor. */
static enum err send_clone(struct joiner *t, unsigned type, struct bytes message)
{
    Ringkeep__CloneM2 m2 = RINGKEEP__CLONE_M2__INIT;
    Ringkeep__CloneM4 m4 = RINGKEEP__CLONE_M4__INIT;
    m2.run = m4.run = t->run;
    m2.message.data = m4.message.data = (uint8_t *)(uintptr_t)message.data;
    m2.message.len = m4.message.len = message.size;
    return t->o.send(t->o.arg, type,
                     type == FRAME_CLONE_M2 ? (const void *)&m2 : (const void *)&m4);
}

static void on_m2(void *arg, enum err e, uint64_t number, const struct bytes *sections)
{
    struct joiner *t = arg;
    (void)number;
    if (!core_succeeded(t, e)) {
        return;
    }
    t->step = JOINER_M3;
    t->spent = true;
    e = send_clone(t, FRAME_CLONE_M2, sections[0]);
    if (e != ERR_OK) {
        fail(t, e, "the donor disconnected during the handshake");
    }
}

static void log_fingerprint(struct bytes fingerprint)
{
    char text[64];
    size_t size;
    if (fingerprint.size < sizeof text) {
        size = fingerprint.size;
    } else {
        size = sizeof text - 1;
    }
    if (size > 0) {
        memcpy(text, fingerprint.data, size);
        text[size] = '\0';
        log_info("this member's core received the SMK: fingerprint %s", text);
    }
}

static void on_m4(void *arg, enum err e, uint64_t number, const struct bytes *sections)
{
    struct joiner *t = arg;
    (void)number;
    if (!core_succeeded(t, e)) {
        return;
    }
    log_fingerprint(sections[3]);
    t->step = JOINER_ENDED;
    e = send_clone(t, FRAME_CLONE_M4, sections[0]);
    if (e != ERR_OK) {
        t->o.failed(t->o.arg, e,
                    "the donor disconnected before it learned that the core has the SMK", true);
        return;
    }
    t->o.succeeded(t->o.arg);
}

static enum err take_message(struct joiner *t, const Ringkeep__PeerReply *r)
{
    const struct bytes message = bytes_of(r->clone_message.data, r->clone_message.len);
    if (!r->has_clone_message) {
        return ERR_PROTOCOL;
    }
    if (t->step == JOINER_M1) {
        t->run = r->clone_run;
        t->step = JOINER_M2;
        return call_core(t, CORE_CLONE_M2, message, on_m2);
    }
    t->step = JOINER_M4;
    return call_core(t, CORE_CLONE_M4, message, on_m4);
}

void joiner_reply(struct joiner *t, enum err e, const void *reply)
{
    const Ringkeep__PeerReply *r = reply;
    if (e != ERR_OK) {
        fail(t, e, "the donor disconnected during the handshake");
        return;
    }
    if (r->error != ERR_OK) {
        fail(t, err_from_wire(r->error),
             r->text != NULL ? r->text : err_text(err_from_wire(r->error)));
        return;
    }
    if (t->step != JOINER_M1 && t->step != JOINER_M3) {
        fail(t, ERR_PROTOCOL, "the donor sent an unexpected message");
        return;
    }
    e = take_message(t, r);
    if (e != ERR_OK) {
        fail_core(t, e);
    }
}

enum err joiner_begin(struct joiner *t, const void *clone_begin)
{
    return t->o.send(t->o.arg, FRAME_CLONE_BEGIN, clone_begin);
}

enum err joiner_open(const struct joiner_options *o, struct joiner **out)
{
    struct joiner *t = calloc(1, sizeof *t);
    if (t == NULL) {
        return ERR_NOMEM;
    }
    t->o = *o;
    cluster_hold(o->c);
    *out = t;
    return ERR_OK;
}

void joiner_close(struct joiner *t)
{
    if (t == NULL) {
        return;
    }
    t->closed = true;
    t->step = JOINER_ENDED;
    if (!t->core_pending) {
        drop(t);
    }
}
