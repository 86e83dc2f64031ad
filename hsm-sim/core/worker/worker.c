/* SPDX-License-Identifier: Apache-2.0 */
/* The worker's dispatcher and long-lived state: contexts, keyring keys by handle, and locked
 * buffers. One thread and one operation at a time. Any failure that a client can cause becomes an
 * error in the reply. */
#include "hsm-sim/core/worker/worker.h"

#include <assert.h>
#include <openssl/err.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/log.h"
#include "hsm-sim/core/worker/approval.h"
#include "hsm-sim/core/worker/key_cache.h"
#include "hsm-sim/core/worker/narrowed.h"
#include "hsm-sim/limits.h"
#include "hsm-sim/core/mechanism/selftest.h"
#include "hsm-sim/core/worker/internal.h"
#include "hsm-sim/core/worker/signing.h"
#include "proto/inputs.h"
#include "proto/policy.h"

#define MATERIAL_SIZE (LIMIT_IMPORT_MATERIAL + 64u)

enum err worker_random(struct worker *w, const struct core_request *r, struct answer *a)
{
    (void)w;
    if (r->number == 0 || r->number > LIMIT_DATA) {
        return ERR_DATA_LENGTH;
    }
    if (r->number > a->left) {
        return ERR_TOO_LARGE;
    }
    TRY(crypt_random(a->at, (size_t)r->number));
    answer_add(a, (size_t)r->number);
    return ERR_OK;
}

static const worker_handler handlers[CORE_COMMAND_NUMBERS] = {
#define ROW_KEYMGR(number, handler)
#define ROW_INTERNAL(number, handler)
#define ROW_WORKER(number, handler) [number] = handler,
#define COMMAND(number, name, runs, handler, ...) ROW_##runs(number, handler)
#include "proto/table/core.def"
#undef COMMAND
};

void answer_add(struct answer *a, size_t size)
{
    assert(size <= a->left && a->sections < CORE_SECTIONS);
    a->reply->section[a->sections++] = bytes_of(a->at, size);
    a->at += size;
    a->left -= size;
}

enum err answer_copy(struct answer *a, struct bytes b)
{
    if (b.size > a->left) {
        return ERR_TOO_LARGE;
    }
    bytes_copy(a->at, b);
    answer_add(a, b.size);
    return ERR_OK;
}

/* Triggers the lazy initialization in OpenSSL and libc, which the sandbox would block later. */
static enum err warm_up(struct worker *w)
{
    uint8_t material[FASTKEY_EC_MATERIAL], signature[2 * FASTKEY_EC_PRIVATE], digest[32];
    time_t now = 0;
    struct tm day;
    enum err e;
    (void)gmtime_r(&now, &day);
    TRY(crypt_random(digest, sizeof digest));
    TRY(fastkey_ec_generate(w->mech.ec, SEAL_CURVE_P256, material));
    e = fastkey_ec_sign(w->mech.ec, SEAL_CURVE_P256, bytes_of(material, 32),
                        bytes_of(digest, sizeof digest), signature);
    bytes_wipe(material, sizeof material);
    return e;
}

static enum err open_parts(struct worker *w)
{
    const char *what = "";
    TRY(crypt_init());
    TRY(mech_open(&w->mech));
    TRY(key_cache_open(&w->cache));
    TRY(worker_uses_open(w));
    TRY(stc_tunnel_open(&w->stc));
    TRY(secret_alloc(&w->plain, LIMIT_BLOB));
    TRY(secret_alloc(&w->container, LIMIT_BLOB));
    TRY(secret_alloc(&w->material, MATERIAL_SIZE));
    TRY(secret_alloc(&w->scratch, LIMIT_KEYMGR_FRAME));
    TRY(secret_alloc(&w->batch_replies, MULTIBUF_WIDTH * WORKER_BATCH_REPLY));
    TRY(warm_up(w));
    if (selftest_run(&w->mech, SELFTEST_NONE, &what) != ERR_OK) {
        log_error("self-test %s failed; this worker is out of service", what);
        w->unhealthy = true;
    }
    return ERR_OK;
}

enum err worker_open(const struct clock *clock, const struct keymgr_link *link, struct worker **out)
{
    struct worker *w = calloc(1, sizeof *w);
    enum err e;
    if (w == NULL) {
        return ERR_NOMEM;
    }
    w->clock = clock;
    w->link = *link;
    e = open_parts(w);
    if (e != ERR_OK) {
        worker_close(w);
        return e;
    }
    *out = w;
    return ERR_OK;
}

void worker_use_generator(struct worker *w, struct worker_generator *generator)
{
    w->generator = generator;
}

void worker_close(struct worker *w)
{
    if (w == NULL) {
        return;
    }
    key_cache_close(w->cache);
    worker_uses_close(w);
    stc_tunnel_close(&w->stc);
    mech_close(&w->mech);
    secret_drop(&w->plain);
    secret_drop(&w->container);
    secret_drop(&w->material);
    secret_drop(&w->scratch);
    secret_drop(&w->batch_replies);
    free(w);
}

void worker_wipe_partial(struct bytes data, uint8_t *out, size_t out_size)
{
    const size_t size = data.size + FASTKEY_RSA_BYTES;
    bytes_wipe(out, size < out_size ? size : out_size);
}

void worker_note(
    const struct worker *w, const char *class_name, const char *who, const char *what, enum err e)
{
    log_event(&(struct log_event){ .op = w->origin.operation,
                                   .class_name = class_name,
                                   .who = who,
                                   .what = what,
                                   .code = err_name(e) });
}

void worker_note_refusal(struct worker *w, const struct core_command_row *row, enum err e)
{
    const uint64_t second = clock_mono_ms(w->clock) / 1000;
    if (!err_is_refusal(e)) {
        return;
    }
    if (w->log_s != second) {
        w->log_s = second;
        w->log_lines = 0;
    }
    if (w->log_lines++ < LIMIT_REFUSALS_LOGGED) {
        worker_note(w, "refused", "worker", row->name, e);
    }
}

/* Returns the request's final result. A refusal is recorded once for each of its inputs. */
static enum err audit(struct worker *w, const struct core_request *r, enum err e)
{
    if (e == ERR_OK) {
        return worker_uses_note(w, r, e);
    }
    enum err noted = ERR_OK;
    for (unsigned i = 0; i < inputs_count(r) && noted == ERR_OK; i++) {
        noted = worker_uses_note(w, r, e);
    }
    return e;
}

void worker_answer(struct worker *w,
                   const struct core_request *request,
                   uint8_t *out,
                   size_t out_size,
                   struct core_reply *reply)
{
    struct answer a = { .reply = reply, .at = out, .left = out_size };
    worker_handler handler = NULL;
    if (request->command < CORE_COMMAND_NUMBERS) {
        handler = handlers[request->command];
    }
    const struct core_command_row *row = core_command_find(request->command);
    enum err e = ERR_PROTOCOL;
    memset(reply, 0, sizeof *reply);
    w->origin = request->origin;
    w->denial = 0;
    if (worker_multibuf_answer(w, request, &a)) {
        return;
    }
    if (handler != NULL && row != NULL) {
        w->request = request;
        w->approval = 0;
        if (w->unhealthy) {
            e = ERR_SELF_TEST;
        } else {
            e = worker_keys_may(w, row, request->handle);
        }
        if (e == ERR_OK) {
            e = worker_stc_gate(w, row, request);
        }
        if (e == ERR_OK) {
            e = handler(w, request, &a);
            worker_narrowed_explain(w, request, e);
        }
        if (e == ERR_OK) {
            e = worker_tags_add(w, request, &a);
        }
        if (e == ERR_OK && w->approval != 0) {
            e = worker_approval_spend(w, out, &a);
        }
        w->request = NULL;
    }
    if (ERR_peek_error() != 0) {
        ERR_clear_error();
    }
    fastkey_digest_wipe(w->mech.digest);
    bytes_wipe(&w->mech.cmac_prefix, sizeof w->mech.cmac_prefix);
    if (inputs_are_mixed(request) && err_is_refusal(e)) {
        e = ERR_TOO_LARGE; /* the record of a refusal must name each input's own key */
    }
    const bool returns_singly = inputs_are_in(request) && inputs_return_singly(e);
    if (row != NULL && !returns_singly) {
        worker_note_refusal(w, row, e);
    }
    if (!worker_multibuf_waits(w) && !returns_singly) {
        e = audit(w, request, e);
    }
    if (w->audit.signings.count > 0) {
        e = signing_finish(w, e);
    }
    if (e != ERR_OK) {
        const uint64_t wrong = e == ERR_PIN_INCORRECT ? reply->number : 0;
        memset(reply, 0, sizeof *reply);
        worker_wipe_partial(request->section[CORE_IN(DECRYPT, data)], out, out_size);
        reply->number = policy_may_cause(e) || e == ERR_APPROVAL ? w->denial : wrong;
    }
    reply->error = e;
}
