/* SPDX-License-Identifier: Apache-2.0 */
/* Linked into ringkeepd, makes a daemon that misbehaves towards its own core and clients, for
 * tests/e2e/stc_*.sh. In its member's directory:
 *   ctl/mode     names the misbehavior; read for each message
 *   ctl/traffic  gets every message to and from the core, and every reply to a client
 *   ctl/results  gets "OPERATION ERROR READABLE_BYTES" for each of the core's replies */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "appliance/listener/server.h"
#include "hsm-sim/driver/core_client.h"
#include "proto/frame.h"

#include <client.pb-c.h>

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's names */
const struct core *__real_core_rings_core(struct core_rings *c);
const struct core *__wrap_core_rings_core(struct core_rings *c);
enum err __real_server_send(struct server_conn *c, unsigned type, uint64_t n, const void *message);
enum err __wrap_server_send(struct server_conn *c, unsigned type, uint64_t n, void *message);

#define REPLAYS 4u

static const struct core *real;
static char mode[32];

static void read_mode(void)
{
    FILE *f = fopen("ctl/mode", "re");
    if (f == NULL || fgets(mode, sizeof mode, f) == NULL) {
        mode[0] = '\0';
    }
    if (f != NULL) {
        (void)fclose(f);
    }
}

static bool is(const char *name)
{
    return strcmp(mode, name) == 0;
}

static void append(const char *path, struct bytes data)
{
    FILE *f = fopen(path, "ae");
    if (f == NULL || fwrite(data.data, 1, data.size, f) != data.size || fclose(f) != 0) {
        abort();
    }
}

static void keep(struct buf *b, struct bytes data)
{
    buf_clear(b);
    if (buf_append(b, data, SIZE_MAX) != ERR_OK) {
        abort();
    }
}

static struct bytes flipped(struct bytes data)
{
    static struct buf copy;
    keep(&copy, data);
    if (copy.size > 0) {
        copy.data[copy.size / 2] ^= 1;
    }
    return buf_bytes(&copy);
}

/* -- towards the core ----------------------------------------------------------------------- */

struct call {
    core_reply_cb cb; /* NULL for a replayed request */
    void *arg;
    struct core_request request;
    uint8_t frame[];
};

static enum err submit(const struct core_request *q, unsigned ms, core_reply_cb cb, void *arg);

static void on_reply(void *arg, enum err e, const struct core_reply *reply)
{
    static uint8_t frame[LIMIT_RING_LARGE];
    struct call *c = arg;
    const struct core_command_row *row = core_command_find(c->request.command);
    char line[128];
    if (reply != NULL && row != NULL) {
        core_reply_encode(reply, frame);
        append("ctl/traffic", bytes_of(frame, core_reply_size(reply)));
        (void)snprintf(line, sizeof line, "%s %s %zu\n", row->name, err_name(e),
                       reply->section[0].size);
        append("ctl/results", bytes_of_text(line));
    }
    const bool replays =
        is("replay") && c->cb != NULL &&
        (c->request.command == CORE_SIGN || c->request.command == CORE_GENERATE_KEY);
    for (unsigned i = 0; replays && i < REPLAYS; i++) {
        (void)submit(&c->request, LIMIT_CALL_MS, NULL, NULL);
    }
    if (c->cb != NULL) {
        c->cb(c->arg, e, reply);
    }
    free(c);
}

static enum err submit(const struct core_request *q, unsigned ms, core_reply_cb cb, void *arg)
{
    const size_t size = core_request_size(q);
    struct call *c = calloc(1, sizeof *c + size);
    if (c == NULL) {
        return ERR_NOMEM;
    }
    c->cb = cb;
    c->arg = arg;
    core_request_encode(q, c->frame);
    append("ctl/traffic", bytes_of(c->frame, size));
    enum err e = core_request_decode(bytes_of(c->frame, size), &c->request);
    e = e == ERR_OK ? core_call(real, q, ms, on_reply, c) : e;
    if (e != ERR_OK) {
        free(c);
    }
    return e;
}

static void change_signing(struct core_request *q)
{
    static struct buf blob;
    if (is("record")) {
        keep(&blob, q->section[CORE_IN(SIGN, blob)]);
    } else if (is("swap-key")) {
        q->section[CORE_IN(SIGN, blob)] = buf_bytes(&blob);
    } else if (is("alter")) {
        q->sealed = flipped(q->sealed);
    } else if (is("swap-operation")) {
        q->command = CORE_DECRYPT;
    } else if (is("inject") || is("add-data")) {
        q->mechanism = 0x1041; /* CKM_ECDSA */
        q->section[CORE_IN(SIGN, data)] = bytes_of_text("32 bytes that the daemon chose..");
        q->sealed.size = is("inject") ? 0 : q->sealed.size;
    }
}

static enum err call(
    void *impl, const struct core_request *request, unsigned ms, core_reply_cb cb, void *arg)
{
    struct core_request q = *request;
    struct bytes *hello = &q.section[CORE_IN(OPEN, hello)];
    (void)impl;
    read_mode();
    if (q.command == CORE_SIGN) {
        change_signing(&q);
    } else if (q.command == CORE_OPEN && is("drop-hello")) {
        hello->size = 0;
    } else if (q.command == CORE_OPEN && is("alter-hello")) {
        *hello = flipped(*hello);
    } else if (q.command == CORE_TRUST && is("inject")) {
        q.sealed.size = 0;
    }
    return submit(&q, ms, cb, arg);
}

const struct core *__wrap_core_rings_core(struct core_rings *c)
{
    static const struct core hostile = { call, NULL };
    real = __real_core_rings_core(c);
    return &hostile;
}

/* -- towards clients ------------------------------------------------------------------------ */

static void change_reply(unsigned type, Ringkeep__Reply *r)
{
    static struct buf earlier;
    if (type == FRAME_SIGN && is("record")) {
        keep(&earlier, bytes_of(r->stc.data, r->stc.len));
    } else if (type == FRAME_SIGN && is("replay-reply")) {
        r->stc = (ProtobufCBinaryData){ earlier.size, earlier.data };
    } else if (r->has_stc && is(type == FRAME_OPEN ? "alter-accept" : "alter-reply")) {
        r->stc.data[r->stc.len / 4] ^= 1;
    } else if (type == FRAME_VERIFY && (is("claim-valid") || is("drop-verdict"))) {
        r->error = ERR_OK;
        r->has_stc = r->has_stc && is("claim-valid");
    } else if (r->n_objects > 0 && is("invent-key")) {
        r->objects[0]->attributes.data[8] = 3; /* CKA_CLASS is first: CKO_PRIVATE_KEY */
    } else if (r->n_objects >= 2 && (is("swap-labels") || is("swap-handles"))) {
        const Ringkeep__ObjectInfo first = *r->objects[0];
        r->objects[0]->attributes = r->objects[1]->attributes;
        r->objects[1]->attributes = first.attributes;
        if (is("swap-handles")) {
            r->objects[0]->object_id = r->objects[1]->object_id;
            r->objects[1]->object_id = first.object_id;
        }
    }
}

enum err __wrap_server_send(struct server_conn *c, unsigned type, uint64_t n, void *message)
{
    BUF_SCOPED packed = { 0 };
    if (((ProtobufCMessage *)message)->descriptor == &ringkeep__reply__descriptor) {
        read_mode();
        change_reply(type & ~FRAME_REPLY, message);
        TRY(message_pack(&packed, message, LIMIT_FRAME_CLIENT));
        append("ctl/traffic", buf_bytes(&packed));
    }
    return __real_server_send(c, type, n, message);
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
