/* SPDX-License-Identifier: Apache-2.0 */
/* Runs a combined request (proto/inputs.h). A key is unsealed once for the consecutive inputs that
 * use it, and is wiped before the next one is unsealed. Each input passes the checks of a single
 * request. The inputs run in order, until time or reply space runs out. */
#include "proto/inputs.h"

#include "base/minimum.h"
#include "hsm-sim/core/worker/internal.h"
#include "hsm-sim/core/worker/restrict.h"
#include "hsm-sim/core/worker/signing.h"
#include "proto/key/mechanism.h"

#define BUDGET_NS (UINT64_C(1000) * LIMIT_INPUTS_US)

struct run {
    struct worker *worker;
    const struct core_request *request;
    struct key_act act;
    struct key_use *use; /* the key that is open */
    bool mixed;
    struct bytes key[LIMIT_INPUTS]; /* of a mixed request */
    const uint8_t *opened;          /* the one of them in `use`, or NULL */
    unsigned kind;                  /* kind_of the keys that have run, or 0 */
    struct input in[LIMIT_INPUTS];
    struct input_result result[LIMIT_INPUTS];
    unsigned count, done; /* inputs, and those whose result is in the reply */
    uint8_t *out;
    size_t size, space; /* bytes of the reply so far, and their limit */
    size_t capacity;    /* of `out`, which also holds a result that exceeds the limit */
    uint64_t began_ns, began_cpu_ns;
    bool batched; /* a multi-buffer batch was used */
    bool stopped; /* the reply is full, or the key gave a faulty result */
};

static uint8_t *data_at(const struct run *x)
{
    return x->out + x->size + INPUT_RESULT_HEAD;
}

/* -- the keys of a mixed request -- */

/* Keys of the same kind cost the same, and can share a multi-buffer batch. */
static unsigned kind_of(const struct key_info *k)
{
    if (k->class == SEAL_CLASS_SECRET) {
        return 1;
    }
    return (k->type + 1u) << 16 | k->bits;
}

/* Returns false if the input must be sent singly. That includes a key whose signatures are
 * recorded, because an input can run here without its result being returned. */
static bool open_key(struct run *x, unsigned i)
{
    if (x->opened != NULL && x->opened == x->key[i].data) {
        return true;
    }
    key_use_end(x->use);
    *x->use = (struct key_use){ 0 };
    x->opened = NULL;
    if (key_use_open(x->use, x->worker, x->request->handle, x->key[i], SEAL_K) != ERR_OK ||
        signing_is_recorded(x->use->info)) {
        return false;
    }
    if (x->kind == 0) {
        x->kind = kind_of(x->use->info);
    }
    if (x->kind == kind_of(x->use->info)) {
        x->opened = x->key[i].data;
    }
    return x->opened != NULL;
}

/* -- one input -- */

/* Runs an input, and leaves its output where the next result belongs. */
static void run_input(struct run *x, unsigned i, struct job *job)
{
    struct mech_call call;
    if (x->mixed && !open_key(x, i)) {
        x->result[i] = (struct input_result){ .error = ERR_TOO_LARGE };
        return;
    }
    x->act.parameter = x->in[i].parameter;
    key_use_call(x->use, &x->act, &call);
    call.job = job;
    call.data = x->in[i].data;
    call.signature = x->in[i].signature;
    call.out = data_at(x);
    call.capacity = x->capacity - x->size - INPUT_RESULT_HEAD;
    x->worker->denial = 0;
    enum err e = key_use_operate(x->use, &x->act, bytes_of(NULL, 0), &call);
    if (x->mixed && (e == ERR_KEY_USAGE || e == ERR_MECHANISM)) {
        e = ERR_TOO_LARGE; /* a single request says whether the key's template was narrowed */
    }
    x->result[i] = (struct input_result){ .error = e, .denial = x->worker->denial };
    if (e == ERR_OK && x->act.op != MECH_VERIFY) {
        x->result[i].data = bytes_of(call.out, call.size);
    } else if (e != ERR_OK) {
        worker_wipe_partial(call.data, call.out, call.capacity);
    }
}

static void add_result(struct run *x)
{
    const struct input_result *r = &x->result[x->done];
    const size_t size = input_result_encode(r, x->out + x->size);
    if (size > x->space - x->size) {
        bytes_wipe(x->out + x->size, size);
        if (r->error == ERR_OK && x->worker->audit.signings.count > 0) {
            x->worker->audit.signings.count--; /* this signature never leaves the core */
        }
        x->stopped = true;
        return;
    }
    x->size += size;
    x->done++;
    x->stopped = r->error == ERR_FAULT;
}

/* -- multi-buffer batches -- */

/* Returns true if the input waits in its job. Otherwise it has run. */
static bool record(struct run *x, unsigned index)
{
    struct job *job = multibuf_job_at(x->worker->multibuf, index);
    multibuf_job_begin(job);
    run_input(x, x->done + index, job);
    if (multibuf_job_waits(job)) {
        return true;
    }
    multibuf_job_end(job);
    return false;
}

static void resume(struct run *x, struct job *job)
{
    struct bytes data;
    if (worker_multibuf_result(job, x->request, &data)) {
        bytes_copy(data_at(x), data);
        x->result[x->done] = (struct input_result){ .data = bytes_of(data_at(x), data.size) };
    } else {
        run_input(x, x->done, job);
    }
}

/* Fills and computes the batch whose first job is recorded. An input that succeeds outside the
 * batch runs again in its turn, because the place of its output is not yet known. */
static void run_batch(struct run *x)
{
    const unsigned count = (unsigned)minimum(MULTIBUF_WIDTH, x->count - x->done);
    bool failed[MULTIBUF_WIDTH] = { false };
    for (unsigned i = 1; i < count; i++) {
        const struct input_result *r = &x->result[x->done + i];
        failed[i] = !record(x, i) && r->error != ERR_OK;
        bytes_wipe(data_at(x), r->data.size);
    }
    multibuf_compute(x->worker->multibuf);
    for (unsigned i = 0; i < count; i++) {
        struct job *job = multibuf_job_at(x->worker->multibuf, i);
        if (!x->stopped) {
            if (!failed[i]) {
                resume(x, job);
            }
            add_result(x);
        }
        multibuf_job_end(job);
    }
    x->batched = true;
}

/* -- the request -- */

/* Time lost to other processes does not count. CPU time is slow to read, so it is read only if the
 * elapsed time has reached `threshold_ns`. */
static uint64_t spent_ns(const struct run *x, uint64_t threshold_ns)
{
    const struct clock *clock = x->worker->clock;
    const uint64_t elapsed = clock->mono_ns(clock->impl) - x->began_ns;
    if (elapsed < threshold_ns) {
        return elapsed;
    }
    return minimum(elapsed, clock_thread_cpu_ns() - x->began_cpu_ns);
}

/* Whether the reply would hold the results of `count` inputs like those that have run. */
static bool results_fit(const struct run *x, unsigned count)
{
    const size_t inputs_size = x->request->section[CORE_IN(SIGN, inputs)].size;
    return x->size * count / x->done <= input_results_space(inputs_size * count / x->count, count);
}

/* Whether a mixed request would hold `count` keys like the last one that has run. */
static bool keys_fit(const struct run *x, unsigned count)
{
    return count * (x->key[x->done - 1].size + 2 * (size_t)INPUT_KEY_HEAD) <= LIMIT_INPUTS_KEYS;
}

/* Returns how many such inputs fit one request. Fewer than a multi-buffer batch are better sent
 * singly, because they then share batches with other requests. */
static uint8_t advised_limit(const struct run *x)
{
    const uint64_t spent = spent_ns(x, BUDGET_NS * x->done / LIMIT_INPUTS);
    uint64_t limit = minimum(BUDGET_NS * x->done / (spent + 1), LIMIT_INPUTS);
    if (x->batched && limit < MULTIBUF_WIDTH) {
        limit = MULTIBUF_WIDTH;
    }
    while (limit > 0 && !(results_fit(x, (unsigned)limit) && keys_fit(x, (unsigned)limit))) {
        limit--;
    }
    if (limit == 0 || (x->batched && limit < MULTIBUF_WIDTH)) {
        return 1;
    }
    return (uint8_t)limit;
}

/* Opens the key that all inputs share, or reads the list of their keys. */
static enum err prepare_keys(struct run *x)
{
    const struct core_request *r = x->request;
    if (x->mixed) {
        REQUIRE(r->section[CORE_IN(SIGN, blob)].size == 0, ERR_MALFORMED);
        TRY(input_keys_decode(r->section[CORE_IN(SIGN, keys)], x->count, x->key));
        return worker_keys_get(x->worker, r->handle, &x->use->keys);
    }
    TRY(key_use_open_for(x->use, x->worker, r, x->act.op));
    /* The key's state refuses every input, so the request fails as one. */
    if ((x->use->info->flags & SEAL_RESTRICTED) != 0) {
        TRY(restrict_check_use(x->use->info, &x->act));
    }
    return ERR_OK;
}

static enum err run_inputs(struct run *x)
{
    struct worker *w = x->worker;
    TRY(prepare_keys(x));
    const bool may_batch = worker_multibuf_allowed(w, x->use->keys);
    x->began_ns = w->clock->mono_ns(w->clock->impl);
    x->began_cpu_ns = clock_thread_cpu_ns();
    do {
        if (!may_batch) {
            run_input(x, x->done, NULL);
            add_result(x);
        } else if (record(x, 0)) {
            run_batch(x);
        } else {
            add_result(x);
        }
    } while (x->done < x->count && !x->stopped && spent_ns(x, BUDGET_NS) < BUDGET_NS);
    REQUIRE(x->done > 0, ERR_TOO_LARGE);
    x->out[0] = advised_limit(x);
    return ERR_OK;
}

/* As in a single request, only a success depends on its record. */
static enum err audit(const struct run *x, struct core_reply *reply)
{
    struct core_request r = *x->request;
    enum err refusal_noted = ERR_OK;
    /* Opening a later key may have found that the login has ended. */
    REQUIRE(worker_keys_known(x->worker, r.handle) != NULL, ERR_LOGIN_REQUIRED);
    for (unsigned i = 0; i < x->done; i++) {
        const enum err e = x->result[i].error;
        if (input_is_declined(x->mixed, e)) {
            continue;
        }
        if (x->mixed) {
            r.section[CORE_IN(SIGN, blob)] = x->key[i];
        }
        if (e == ERR_OK) {
            TRY(worker_uses_note(x->worker, &r, e));
            reply->number++;
            continue;
        }
        if (refusal_noted == ERR_OK) {
            refusal_noted = worker_uses_note(x->worker, &r, e);
        }
        worker_note_refusal(x->worker, core_command_find(r.command), e);
        reply->number += 1u << INPUTS_FAILED_SHIFT;
    }
    x->worker->audit.noted = true;
    return ERR_OK;
}

enum err worker_inputs(struct worker *w,
                       const struct core_request *r,
                       const struct key_act *act,
                       struct answer *a)
{
    const struct bytes list = r->section[CORE_IN(SIGN, inputs)];
    KEY_USE_SCOPED use = { 0 };
    struct run x = { .worker = w,
                     .request = r,
                     .act = *act,
                     .use = &use,
                     .mixed = inputs_are_mixed(r),
                     .out = a->at,
                     .size = 1,
                     .capacity = a->left };
    for (size_t i = CORE_IN(SIGN, parameter); i < CORE_IN(SIGN, inputs); i++) {
        REQUIRE(r->section[i].size == 0, ERR_MALFORMED);
    }
    TRY(inputs_decode(list, r->number, x.in));
    x.count = inputs_count(r);
    for (unsigned i = 0; i < x.count; i++) {
        REQUIRE(act->op == MECH_VERIFY || x.in[i].signature.size == 0, ERR_MALFORMED);
    }
    x.space = input_results_space(list.size, x.count);
    REQUIRE(x.capacity >= x.space + INPUT_RESULT_HEAD + LIMIT_SIGNATURE, ERR_TOO_LARGE);
    if (act->op == MECH_SIGN) { /* a long signature is too slow to compute and then discard */
        REQUIRE(x.size + INPUT_RESULT_HEAD + mechanism_max_signature(r->mechanism) <= x.space,
                ERR_TOO_LARGE);
    }
    TRY(run_inputs(&x));
    const enum err e = audit(&x, a->reply);
    if (e != ERR_OK) {
        bytes_wipe(x.out, x.size);
        return e;
    }
    answer_add(a, x.size);
    return ERR_OK;
}
