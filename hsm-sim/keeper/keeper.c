/* SPDX-License-Identifier: Apache-2.0 */
/* The keeper as a table walk: verb, state, sizes, role, handler, answer; and the verbs that are
 * about the core as a whole. One thread. */
#include "hsm-sim/keeper/keeper.h"

#include <assert.h>
#include <string.h>

#include "hsm-sim/keeper/test.h"
#include "hsm-sim/login/officer.h"
#include "hsm-sim/login/session.h"
#include "hsm-sim/state/memory.h"
#include "hsm-sim/state/time.h"
#include "hsm-sim/state/policy.h"

/* -- the small verbs -------------------------------------------------------- */

enum err keeper_status(struct keeper_call *call, struct keeper_out *out)
{
    struct keeper *k = call->k;
    struct roster roster;
    struct core_status s = {
        .state = (uint32_t)keeper_state_now(k),
        .mtk_in_state = k->mtk_in_state,
        .lk_version = k->state.lk_version,
        .handles = keeper_handles_count(k->handles),
        .wall_s = clock_wall_s(k->clock),
        .scrypt_waiting = k->scrypt_waiting,
        .isolated = k->isolated,
        .locked = k->locked,
        .policies = keeper_policies_number(k),
        .unfit = k->unfit,
        .clock_ahead_s = keeper_clock_ahead_s(k),
    };
    memcpy(s.core_id, k->state.core_id, ID_SIZE);
    memcpy(s.cluster_id, k->state.cluster_id, ID_SIZE);
    memcpy(s.id_pub, k->id_pub, sizeof s.id_pub);
    memcpy(s.ak_pub, k->ak_pub, sizeof s.ak_pub);
    memcpy(s.smk_id, k->smk_id, ID_SIZE);
    if (keeper_state_roster(&k->state, &roster) == ERR_OK) {
        s.roster_version = roster.version;
    }
    core_status_encode(&s, keeper_out_room(out, CORE_STATUS_SIZE));
    put_u32(keeper_out_room(out, 4), k->abilities);
    out->number = s.state;
    return ERR_OK;
}

enum err keeper_log_status(struct keeper_call *call, struct keeper_out *out)
{
    const struct keeper *k = call->k;
    out->number = k->notes;
    put_u64(keeper_out_room(out, 8), k->refusals);
    put_u64(keeper_out_room(out, 8), k->started_s);
    return ERR_OK;
}

enum err keeper_zeroize(struct keeper_call *call, struct keeper_out *out)
{
    struct keeper *k = call->k;
    const bool factory = call->request->number == KEEPER_FACTORY_RESET;
    const char *word = factory ? KEEPER_FACTORY_WORD : KEEPER_ZEROIZE_WORD;
    (void)out;
    if (call->request->number > KEEPER_FACTORY_RESET) {
        return ERR_MALFORMED;
    }
    if (!bytes_equal(call->request->section[0], bytes_of_text(word))) {
        return ERR_CONFIRM;
    }
    keeper_note(k, "zeroize", factory ? "factory reset by the HSM SO" : "zeroized by the HSM SO",
                ERR_OK);
    return keeper_reset(k, !factory);
}

/* -- the table -------------------------------------------------------------- */

static const keeper_handler handlers[CORE_VERB_NUMBERS] = {
#define ROW_KEEPER(number, handler) [number] = handler,
#define ROW_INTERNAL(number, handler) ROW_KEEPER(number, handler)
#define ROW_WORKER(number, handler)
#define VERB(number, name, runs, handler, state, roles, leaves, sections)                          \
    ROW_##runs(number, handler)
#include "proto/table/core.def"
#undef VERB
};

static enum err check_state(const struct keeper *k, enum core_state least)
{
    const enum core_state state = keeper_state_now(k);
    if (state >= least) {
        return ERR_OK;
    }
    if (state == CORE_UNINITIALISED) {
        return ERR_UNINITIALISED;
    }
    return state == CORE_MEMBER ? ERR_SEALED : ERR_WRONG_STATE;
}

/* What lifts the bound, and what ends the core, is not stopped by it. */
static enum err may_be_recorded(const struct keeper *k, unsigned verb)
{
    const struct audit_act *act = audit_act_of(verb);
    const bool stops = act != NULL && verb != CORE_POLICY_CORE && verb != CORE_ZEROIZE;
    return stops ? keeper_act_may(k, act->class) : ERR_OK;
}

static enum err walk(struct keeper_call *call, bool internal, struct keeper_out *out)
{
    struct keeper *k = call->k;
    const struct core_verb_row *row = core_verb_find(call->request->verb);
    const keeper_handler handler = row == NULL ? NULL : handlers[row->verb];
    if (handler == NULL || (row->runs == CORE_RUNS_INTERNAL && !internal)) {
        return ERR_UNSUPPORTED;
    }
    if (k->unfit && row->verb != CORE_STATUS) {
        return ERR_SELF_TEST;
    }
    if (k->broken && row->verb != CORE_STATUS && row->verb != CORE_CLOSE) {
        return ERR_IO;
    }
    if (!core_verb_fits(row, call->request)) {
        return ERR_TOO_LARGE;
    }
    TRY(check_state(k, row->state));
    TRY(keeper_session_may(k, row, call->request->handle));
    TRY(may_be_recorded(k, row->verb));
    return handler(call, out);
}

void keeper_answer(struct keeper *k,
                   const struct core_request *request,
                   bool internal,
                   keeper_reply_cb cb,
                   void *arg)
{
    struct keeper_act act;
    struct keeper_call call = { .k = k, .request = request, .act = &act, .cb = cb, .arg = arg };
    struct keeper_out out;
    keeper_out_begin(&out);
    k->op = 0;
    keeper_tick(k);
    k->op = request->origin.operation;
    k->noted = false;
    keeper_act_begin(k, request, &act);
    const enum err e = walk(&call, internal, &out);
    assert(!call.later || e == ERR_OK);
    if (!call.later) {
        keeper_out_send(&out, k, &act, e, cb, arg);
    }
    bytes_wipe(out.buffer, out.used);
}

void keeper_tick(struct keeper *k)
{
    keeper_runs_sweep(&k->runs, clock_boot_ms(k->clock));
    keeper_acts_tick(k);
}

unsigned keeper_patience_ms(const struct keeper *k, unsigned most)
{
    return keeper_acts_patience_ms(k, most);
}

bool keeper_broken(const struct keeper *k)
{
    return k->broken;
}

/* -- life ------------------------------------------------------------------- */

void keeper_test_log_n(struct keeper *k, unsigned log_n)
{
    k->test_log_n = log_n;
}

void keeper_test_policy(struct keeper *k, unsigned number, uint32_t value)
{
    k->state.policy.value[number] = value;
    const enum err e = keeper_store(k);
    assert(e == ERR_OK);
}

void keeper_test_opener(struct keeper *k, enum smk_use use, struct smk_opener *out)
{
    *out = k->opener[use];
}

enum err keeper_open(struct keeper_options *options, struct keeper **out)
{
    SECRET_SCOPED mtk = secret_take(&options->mtk);
    struct secret memory = { 0 };
    if (mtk.size != CRYPT_KEY) {
        return ERR_USAGE;
    }
    TRY(crypt_init());
    TRY(secret_alloc(&memory, sizeof(struct keeper)));
    struct keeper *k = (void *)memory.data;
    k->memory = memory;
    k->clock = options->clock;
    k->scrypt = options->scrypt;
    k->mtk_in_state = options->mtk_in_state;
    k->isolated = options->isolated;
    k->locked = options->locked;
    k->unfit = options->unfit;
    k->abilities = options->abilities;
    memcpy(k->slots.fd, options->state_fd, sizeof k->slots.fd);
    memcpy(k->slots.mtk, mtk.data, CRYPT_KEY);
    enum err e = keeper_memory_open(k);
    e = e == ERR_OK && options->audit_fd != 0
            ? keeper_acts_open(k, options->audit_fd, options->audit_size)
            : e;
    e = e == ERR_OK ? keeper_officer_settle_full(k) : e;
    if (e != ERR_OK) {
        keeper_close(k);
        return e;
    }
    *out = k;
    return ERR_OK;
}

void keeper_close(struct keeper *k)
{
    if (k != NULL) {
        assert(k->scrypt_waiting == 0);
        keeper_memory_close(k);
    }
}
