/* SPDX-License-Identifier: Apache-2.0 */
/* Accepts a module call, serves the module's requests and builds the reply. Each request passes
 * through worker_answer under the caller's handle, so roles, policies, approvals and the audit log
 * apply as if the caller had sent it. */
#include <stdlib.h>
#include <string.h>

#include "base/minimum.h"
#include "hsm-sim/limits.h"
#include "hsm-sim/core/worker/module_internal.h"
#include "hsm-sim/core/multibuf/multibuf.h"
#include "proto/key/search.h"
#include "sks/annex.h"

_Static_assert(CORE_REPLY_HEAD + STC_REPLY_OVERHEAD + 2 * DIGEST_SIZE + LIMIT_MODULE_SMALL_BLOB +
                       SEARCH_TAGS + LIMIT_MODULE_SMALL <=
                   LIMIT_RING_SMALL,
               "a short output fits a small slot");

/* -- accepting -- */

enum err module_lookup(struct worker *w,
                       uint64_t handle,
                       struct bytes name,
                       struct module_manifest *out)
{
    const struct core_request q = { .command = CORE_MODULE_FIND,
                                    .handle = handle,
                                    .section = { name } };
    struct core_reply reply;
    const enum err e = worker_ask(w, &q, &reply);
    w->denial = e == ERR_POLICY ? reply.number : 0;
    TRY(e);
    if (reply.section[CORE_RESULT].size != sizeof *out) {
        return ERR_PROTOCOL;
    }
    memcpy(out, reply.section[CORE_RESULT].data, sizeof *out);
    return ERR_OK;
}

static enum err lookup_cached(struct module_pool *pool, struct module_call *c, uint64_t now_ms)
{
    const struct bytes name = c->request.section[CORE_IN(MODULE_CALL, name)];
    uint64_t index = c->request.handle;
    for (size_t i = 0; i < name.size; i++) {
        index = index * 31 + name.data[i];
    }
    struct module_lookup *l = &pool->lookup[index % LIMIT_MODULE_LOOKUPS];
    if (l->handle != c->request.handle || now_ms >= l->until_ms ||
        !bytes_equal(module_name(&l->manifest), name)) {
        TRY(module_lookup(pool->worker, c->request.handle, name, &l->manifest));
        l->handle = c->request.handle;
        l->until_ms = now_ms + LIMIT_KEY_CHECK_MS;
    }
    c->tenant.manifest = l->manifest;
    return ERR_OK;
}

void module_call_free(struct module_pool *pool, struct module_call *c)
{
    buf_drop(&c->state);
    buf_drop(&c->kept);
    bytes_wipe(c, sizeof *c + c->size);
    free(c);
    pool->calls--;
}

static enum err fill(struct worker *w, const struct core_request *r, struct module_call *c)
{
    const uint64_t now_ms = clock_mono_ms(w->clock);
    struct session_keys *keys = NULL;
    core_request_encode(r, c->frame);
    TRY(core_request_decode(bytes_of(c->frame, c->size), &c->request));
    if (r->exchange != NULL) {
        c->exchange = *r->exchange;
        c->request.exchange = &c->exchange;
    }
    if (r->number < LIMIT_MODULE_DATA) {
        c->request.number = r->number;
    } else {
        c->request.number = LIMIT_MODULE_DATA;
    }
    TRY(lookup_cached(w->modules, c, now_ms));
    TRY(worker_keys_get(w, r->handle, &keys));
    memcpy(c->tenant.keyring_id, keys->session_info.keyring_id, ID_SIZE);
    c->client = get_u64(keys->session_info.client_spki);
    c->time_s = worker_now_s(w, keys);
    c->deadline_ms = now_ms + LIMIT_MODULE_MS;
    c->spent = (keys->session_info.annex & ANNEX_BIT(ANNEX_APPROVAL)) != 0;
    return module_state_open(w, keys, c);
}

enum err worker_module_call(struct worker *w, const struct core_request *r, struct answer *a)
{
    struct module_pool *pool = w->modules;
    (void)a;
    if (pool == NULL) {
        return ERR_MODULE_PROCESS;
    }
    if (pool->calls >= LIMIT_MODULE_CALLS) {
        return ERR_BUSY;
    }
    const size_t size = core_request_size(r);
    struct module_call *c = malloc(sizeof *c + size);
    if (c == NULL) {
        return ERR_NOMEM;
    }
    *c = (struct module_call){ .size = size };
    pool->calls++;
    const enum err e = fill(w, r, c);
    if (e != ERR_OK) {
        module_call_free(pool, c);
        return e;
    }
    pool->taken = c;
    w->audit.noted = true; /* finish() audits the call once its result is known */
    return ERR_OK;
}

static struct bytes key_at(const struct module_call *c, unsigned handle)
{
    if (handle < LIMIT_MODULE_KEYS) {
        return c->request.section[CORE_IN(MODULE_CALL, key) + handle];
    }
    return bytes_of(NULL, 0);
}

struct module_message module_call_message(const struct module_call *c)
{
    struct module_message m = { .kind = MODULE_CALL,
                                .number = (uint32_t)c->request.number,
                                .wide = c->time_s,
                                .data = c->request.section[CORE_IN(MODULE_CALL, input)],
                                .extra = buf_bytes(&c->state) };
    while (key_at(c, m.key).size > 0) {
        m.key++;
    }
    return m;
}

/* -- the module's requests -- */

enum err module_text_append(struct buf *out, struct bytes text)
{
    size_t at = out->size;
    TRY(buf_append(out, bytes_of(text.data, (size_t)minimum(text.size, LIMIT_MODULE_TEXT)),
                   LIMIT_AUDIT_TEXT));
    for (; at < out->size; at++) {
        if (out->data[at] < ' ' || out->data[at] > '~') {
            out->data[at] = '?';
        }
    }
    return ERR_OK;
}

/* Appends "module NAME", the separator and the text. */
static enum err describe(const struct module_call *c,
                         const char *separator,
                         struct bytes text,
                         struct buf *out)
{
    TRY(module_text_append(out, bytes_of_text("module ")));
    TRY(module_text_append(out, module_name(&c->tenant.manifest)));
    TRY(module_text_append(out, bytes_of_text(separator)));
    return module_text_append(out, text);
}

static enum err audit(struct worker *w, const struct module_call *c, struct bytes text)
{
    BUF_SCOPED note = { 0 };
    struct core_reply reply;
    TRY(describe(c, ": ", text, &note));
    const struct core_request q = { .command = CORE_MODULE_NOTE,
                                    .handle = c->request.handle,
                                    .section = { buf_bytes(&note) } };
    w->origin = c->request.origin;
    return worker_ask(w, &q, &reply);
}

static struct core_request request_of(const struct module_call *c, const struct module_message *m)
{
    static const uint16_t commands[MODULE_KINDS] = {
        [MODULE_SIGN_RESULT] = CORE_SIGN, [MODULE_SIGN] = CORE_SIGN,
        [MODULE_VERIFY] = CORE_VERIFY,    [MODULE_ENCRYPT] = CORE_ENCRYPT,
        [MODULE_DECRYPT] = CORE_DECRYPT,  [MODULE_DIGEST] = CORE_DIGEST,
        [MODULE_RANDOM] = CORE_RANDOM
    };
    struct core_request q = { .command = commands[m->kind],
                              .handle = c->request.handle,
                              .mechanism = m->wide,
                              .origin = c->request.origin,
                              .exchange = c->request.exchange };
    if (m->kind == MODULE_RANDOM) {
        q.number = m->number;
        return q;
    }
    if (m->kind == MODULE_DIGEST) {
        q.number = WORKER_DIGEST_END;
        q.section[CORE_IN(DIGEST, data)] = m->data;
        return q;
    }
    q.section[CORE_IN(VERIFY, blob)] = key_at(c, m->key);
    q.section[CORE_IN(VERIFY, parameter)] = m->parameter;
    q.section[CORE_IN(VERIFY, data)] = m->data;
    if (m->kind == MODULE_VERIFY) {
        q.section[CORE_IN(VERIFY, signature)] = m->extra;
    }
    if (m->key == 0) { /* only key 0 may be bound, because only its module state is loaded */
        q.module = module_name(&c->tenant.manifest);
        q.section[CORE_IN(VERIFY, authorization)] =
            c->request.section[CORE_IN(MODULE_CALL, authorization)];
    }
    return q;
}

static void run(struct module_pool *pool, const struct core_request *q, struct core_reply *reply)
{
    if (q->command != CORE_DIGEST && q->command != CORE_RANDOM &&
        q->section[CORE_IN(SIGN, blob)].size == 0) {
        *reply = (struct core_reply){ .error = ERR_MODULE_KEY };
        return;
    }
    worker_answer(pool->worker, q, pool->output, sizeof pool->output, reply);
}

struct module_message module_call_serve(struct module_pool *pool,
                                        struct module_call *c,
                                        const struct module_message *m)
{
    struct core_reply reply = { .error = c->error };
    if (c->error == ERR_OK && m->kind == MODULE_AUDIT) {
        reply.error = audit(pool->worker, c, m->data);
    } else if (c->error == ERR_OK) {
        const struct core_request q = request_of(c, m);
        run(pool, &q, &reply);
        /* These errors override the module's result, so the client can retry, log in or wait. */
        if (reply.error == ERR_APPROVAL ||
            (reply.error != ERR_OK && err_class_of(reply.error) != ERR_CLASS_CALLER)) {
            c->error = reply.error;
            c->denial = reply.number;
        }
    }
    return (struct module_message){ .kind = MODULE_ANSWER,
                                    .number = reply.error,
                                    .data = reply.section[CORE_RESULT] };
}

/* -- replies -- */

/* Seals the new module state. An STC request first spends its sequence number at the key manager,
 * so that it cannot be replayed at another worker. */
static enum err write_state(struct worker *w, const struct module_call *c, struct answer *a)
{
    const struct core_request q = { .command = CORE_STC_SPEND,
                                    .handle = c->request.handle,
                                    .mechanism = c->exchange.head.slot,
                                    .number = c->exchange.head.sequence };
    struct session_keys *keys = NULL;
    struct core_reply reply;
    if (c->request.exchange != NULL && !c->spent) {
        TRY(worker_ask(w, &q, &reply));
    }
    TRY(worker_keys_get(w, c->request.handle, &keys));
    return module_state_seal(w, keys, c, a);
}

/* Builds the reply. A refusal or failure goes in a section, which STC hides from the daemon. */
static enum err build(struct worker *w,
                      const struct module_call *c,
                      enum err verdict,
                      struct bytes output,
                      struct answer *a)
{
    BUF_SCOPED reason = { 0 };
    if ((c->result.flags & MODULE_READS) != 0) {
        a->reply->number = MODULE_READ_STATE;
    } else {
        a->reply->number = 0;
    }
    if (verdict == ERR_OK) {
        REQUIRE(output.size <= c->request.number, ERR_TOO_LARGE);
        a->reply->section[CORE_OUT(MODULE_CALL, output)] = output;
        a->sections = CORE_OUT(MODULE_CALL, state);
        if ((c->result.flags & MODULE_WRITES) == 0) {
            return ERR_OK;
        }
        return write_state(w, c, a);
    }
    const uint8_t code = (uint8_t)verdict;
    TRY(buf_append(&reason, bytes_of(&code, 1), 1));
    const char *outcome = verdict == ERR_MODULE_REFUSED ? " refused: " : " failed: ";
    TRY(describe(c, outcome, output, &reason));
    a->sections = CORE_OUT(MODULE_CALL, reason);
    return answer_copy(a, buf_bytes(&reason));
}

static void finish(struct module_pool *pool, struct module_call *c, struct bytes output)
{
    struct worker *w = pool->worker;
    struct core_reply reply = { 0 };
    struct answer a = { .reply = &reply, .at = pool->sealed, .left = sizeof pool->sealed };
    enum err verdict = ERR_MODULE_REFUSED;
    if (c->result.kind != MODULE_REFUSED) {
        if (c->result.kind == MODULE_FAILED) {
            verdict = ERR_MODULE_FAILED;
        } else {
            verdict = ERR_OK;
        }
    }
    w->origin = c->request.origin;
    enum err e;
    if (c->error == ERR_OK) {
        e = build(w, c, verdict, output, &a);
    } else {
        e = c->error;
    }
    const enum err noted = worker_uses_note(w, &c->request, e == ERR_OK ? verdict : e);
    if (e == ERR_OK) {
        e = noted;
    }
    if (e != ERR_OK) {
        reply = (struct core_reply){ .error = e, .number = c->denial };
    }
    pool->replies.send(pool->replies.arg, c->slot, &c->request, &reply,
                       c->cost_ns < UINT32_MAX ? (uint32_t)c->cost_ns : UINT32_MAX);
    module_call_free(pool, c);
}

/* Signs and replies. Returns false if the signature must wait for worker_multibuf_compute. */
static bool sign(struct module_pool *pool, struct module_call *c, const struct core_request *q)
{
    const uint64_t began_ns = module_now_ns(pool);
    struct core_reply reply;
    run(pool, q, &reply);
    c->cost_ns += module_now_ns(pool) - began_ns;
    if (worker_multibuf_waits(pool->worker)) {
        return false;
    }
    worker_multibuf_end(pool->worker);
    c->error = reply.error;
    c->denial = reply.number;
    finish(pool, c, reply.section[CORE_RESULT]);
    bytes_wipe(pool->output, reply.section[CORE_RESULT].size);
    return true;
}

/* A request in a multi-buffer batch may run twice, which would spend an authorization twice. */
static bool may_batch(const struct worker *w, const struct core_request *q)
{
    const struct mech_row *row = mech_find(q->mechanism);
    return w->multibuf != NULL && row != NULL &&
           q->section[CORE_IN(SIGN, authorization)].size == 0 &&
           (row->key_type[0] == SEAL_KEY_RSA || row->key_type[0] == SEAL_KEY_EC);
}

static void sign_together(struct module_pool *pool,
                          struct module_call *const *calls,
                          unsigned count)
{
    const uint64_t began_ns = module_now_ns(pool);
    worker_multibuf_compute(pool->worker);
    const uint64_t took_ns = module_now_ns(pool) - began_ns;
    for (unsigned i = 0; i < count; i++) {
        const struct core_request q = request_of(calls[i], &calls[i]->result);
        calls[i]->cost_ns += took_ns / count;
        worker_multibuf_resume(pool->worker, i);
        (void)sign(pool, calls[i], &q);
    }
}

void module_calls_finish(struct module_pool *pool)
{
    struct module_call *batch[MULTIBUF_WIDTH], *next = TAILQ_FIRST(&pool->ready);
    unsigned count = 0;
    for (unsigned i = 0; i < MULTIBUF_WIDTH && next != NULL; i++) {
        struct module_call *c = next;
        next = TAILQ_NEXT(c, link);
        TAILQ_REMOVE(&pool->ready, c, link);
        if (c->error != ERR_OK || c->result.kind != MODULE_SIGN_RESULT) {
            finish(pool, c, c->result.data);
            continue;
        }
        const struct core_request q = request_of(c, &c->result);
        pool->worker->job = NULL;
        if ((count > 0 || next != NULL) && may_batch(pool->worker, &q)) {
            worker_multibuf_begin(pool->worker, count, &q);
        }
        if (!sign(pool, c, &q)) {
            batch[count++] = c;
        }
    }
    if (count > 0) {
        sign_together(pool, batch, count);
    }
}
