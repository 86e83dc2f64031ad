/* SPDX-License-Identifier: Apache-2.0 */
/* The key manager's dispatcher: looks up the operation, checks the core's state, the section sizes
 * and the role, runs the handler and replies. Also implements the core-wide operations. One
 * thread. */
#include "hsm-sim/core/keymgr/keymgr.h"

#include <assert.h>
#include <string.h>

#include "base/crypt/digest.h"
#include "hsm-sim/core/ped/ped.h"
#include "hsm-sim/core/quorum/quorum.h"
#include "hsm-sim/core/login/officer.h"
#include "hsm-sim/core/login/session.h"
#include "hsm-sim/core/state/memory.h"
#include "hsm-sim/core/state/suite.h"
#include "hsm-sim/core/state/time.h"
#include "hsm-sim/core/state/policy.h"
#include "hsm-sim/core/state/unseal_slots.h"
#include "hsm-sim/core/tamper/tamper.h"
#include "hsm-sim/core/login/stc_channels.h"

/* -- simple operations -- */

/* Every new password gets a random salt, so the stamp reveals nothing about the password. */
static void put_co_stamp(const struct keymgr *k, struct core_status *s)
{
    const struct record *r = &k->state.cluster_record;
    const struct record_row *row = record_row_of(r, RECORD_CO);
    uint8_t digest[DIGEST_SIZE];
    if (k->state.state < CORE_MEMBER || row == NULL || ped_is_enrolled(k, r, RECORD_CO)) {
        return;
    }
    const struct bytes parts[] = { bytes_of_text("ringkeep/1/password-stamp"),
                                   bytes_of(row->salt, sizeof row->salt) };
    digest_sha256(parts, 2, digest);
    memcpy(s->co_stamp, digest, sizeof s->co_stamp);
}

enum err keymgr_status(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr *k = call->k;
    struct membership membership;
    struct core_status s = {
        .state = (uint32_t)keymgr_state_now(k),
        .mtk_in_state = k->mtk_in_state,
        .lk_version = k->state.lk_version,
        .handles = keymgr_handles_count(k->handles),
        .wall_s = clock_wall_s(k->clock),
        .scrypt_waiting = k->scrypt_waiting,
        .isolated = k->isolated,
        .locked = k->locked,
        .unsealed_by_key = k->unsealed_by_key,
        .policies = keymgr_policies_hash(k),
        .unhealthy = k->unhealthy,
        .suite = (uint8_t)keymgr_suite(k),
        .clock_ahead_s = keymgr_clock_ahead_s(k),
        .luna_lockout = (uint8_t)k->state.policy.value[POLICY_HSM_LUNA_LOCKOUT],
        .erasure = k->state.erasure,
        .erased_s = k->state.erasure != CORE_ERASURE_NONE ? k->state.erased_s : 0,
    };
    memcpy(s.core_id, k->state.core_id, ID_SIZE);
    memcpy(s.cluster_id, k->state.cluster_id, ID_SIZE);
    memcpy(s.id_pub, k->id_pub, sizeof s.id_pub);
    memcpy(s.ak_pub, k->ak_pub, sizeof s.ak_pub);
    memcpy(s.smk_id, k->smk_id, ID_SIZE);
    if (keymgr_state_membership(&k->state, &membership) == ERR_OK) {
        s.membership_version = membership.version;
        if (s.suite != SUITE_CLASSICAL) {
            s.backup_suite = keymgr_suite_of_backups(&k->state.cluster_record, &membership);
        } else {
            s.backup_suite = 0;
        }
    }
    tamper_put_status(k, &s);
    put_co_stamp(k, &s);
    unseal_slots_put_status(&k->state, &s);
    core_status_encode(&s, keymgr_out_space(out, CORE_STATUS_SIZE));
    put_u32(keymgr_out_space(out, 4), k->abilities);
    out->number = s.state;
    return ERR_OK;
}

enum err keymgr_log_status(struct keymgr_call *call, struct keymgr_out *out)
{
    const struct keymgr *k = call->k;
    out->number = k->notes;
    put_u64(keymgr_out_space(out, 8), k->refusals);
    put_u64(keymgr_out_space(out, 8), k->started_s);
    return ERR_OK;
}

enum err keymgr_zeroize(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr *k = call->k;
    const bool factory = call->request->number == KEYMGR_FACTORY_RESET;
    const char *confirmation_code = KEYMGR_ZEROIZE_CONFIRM;
    if (factory) {
        confirmation_code = KEYMGR_FACTORY_CONFIRM;
    }
    (void)out;
    if (call->request->number > KEYMGR_FACTORY_RESET) {
        return ERR_MALFORMED;
    }
    if (!bytes_equal(call->request->section[CORE_IN(ZEROIZE, confirmation)],
                     bytes_of_text(confirmation_code))) {
        return ERR_CONFIRM;
    }
    keymgr_note(k, "zeroize", factory ? "factory reset by the HSM SO" : "zeroized by the HSM SO",
                ERR_OK);
    if (factory) {
        return keymgr_reset(k, false);
    }
    return keymgr_erase(k, CORE_ERASURE_COMMAND);
}

/* -- dispatch -- */

static const keymgr_handler handlers[CORE_COMMAND_NUMBERS] = {
#define ROW_KEYMGR(number, handler) [number] = handler,
#define ROW_INTERNAL(number, handler) ROW_KEYMGR(number, handler)
#define ROW_WORKER(number, handler)
#define COMMAND(number, name, runs, handler, ...) ROW_##runs(number, handler)
#include "proto/table/core.def"
#undef COMMAND
};

static enum err check_state(const struct keymgr *k, enum core_state required)
{
    const enum core_state state = keymgr_state_now(k);
    if (state >= required) {
        return ERR_OK;
    }
    if (state == CORE_UNINITIALISED) {
        return ERR_UNINITIALISED;
    }
    if (state == CORE_MEMBER) {
        return ERR_SEALED;
    }
    return ERR_WRONG_STATE;
}

/* A full audit log never blocks zeroize, or the HSM policy change that would lift the block. */
static enum err may_be_recorded(const struct keymgr *k, unsigned command)
{
    const struct audit_act *act = audit_act_of(command);
    const bool stops = act != NULL && command != CORE_POLICY_CORE && command != CORE_ZEROIZE;
    if (!stops) {
        return ERR_OK;
    }
    return keymgr_act_may(k, act->class);
}

static enum err check_and_dispatch(struct keymgr_call *call, bool internal, struct keymgr_out *out)
{
    struct keymgr *k = call->k;
    const struct core_command_row *row = core_command_find(call->request->command);
    const keymgr_handler handler = row == NULL ? NULL : handlers[row->command];
    if (handler == NULL || (row->runs == CORE_RUNS_INTERNAL && !internal)) {
        return ERR_UNSUPPORTED;
    }
    if (k->unhealthy && row->command != CORE_STATUS) {
        return ERR_SELF_TEST;
    }
    if (k->broken && row->command != CORE_STATUS && row->command != CORE_CLOSE) {
        return ERR_IO;
    }
    if (!core_command_fits(row, call->request)) {
        return ERR_TOO_LARGE;
    }
    TRY(check_state(k, row->state));
    TRY(tamper_permits(k, call->request));
    TRY(keymgr_session_may(k, row, call->request->handle));
    if (!internal) {
        TRY(keymgr_stc_gate(k, call->request));
    }
    TRY(may_be_recorded(k, row->command));
    TRY(approval_gate(call));
    return handler(call, out);
}

void keymgr_answer(struct keymgr *k,
                   const struct core_request *request,
                   bool internal,
                   keymgr_reply_cb cb,
                   void *arg)
{
    struct keymgr_act act;
    struct keymgr_call call = { .k = k, .request = request, .act = &act, .cb = cb, .arg = arg };
    struct keymgr_out out;
    keymgr_out_begin(&out);
    k->op = 0;
    keymgr_tick(k);
    k->op = request->origin.operation;
    k->noted = false;
    keymgr_act_begin(k, request, &act);
    ped_call_begin(k, request);
    const enum err e = check_and_dispatch(&call, internal, &out);
    ped_call_end(k, e);
    assert(!call.deferred || e == ERR_OK);
    if (!call.deferred) {
        keymgr_out_send(&out, k, &act, e, cb, arg);
    }
    bytes_wipe(out.buffer, out.used);
}

void keymgr_tick(struct keymgr *k)
{
    keymgr_runs_sweep(&k->runs, clock_boot_ms(k->clock));
    keymgr_advance_expire(k, clock_boot_ms(k->clock));
    keymgr_events_tick(k);
    tamper_tick(k);
    ped_sweep(k, clock_boot_ms(k->clock));
}

unsigned keymgr_tick_timeout_ms(const struct keymgr *k, unsigned max_ms)
{
    const bool sooner = k->advance.on_disk && max_ms > LIMIT_LOGIN_AGAIN_MS;
    return keymgr_events_timeout_ms(k, sooner ? LIMIT_LOGIN_AGAIN_MS : max_ms);
}

bool keymgr_broken(const struct keymgr *k)
{
    return k->broken;
}

/* -- opening and closing -- */

enum err keymgr_open(struct keymgr_options *options, struct keymgr **out)
{
    SECRET_SCOPED mtk = secret_take(&options->mtk);
    struct secret memory = { 0 };
    if (mtk.size != CRYPT_KEY) {
        return ERR_USAGE;
    }
    TRY(crypt_init());
    TRY(secret_alloc(&memory, sizeof(struct keymgr)));
    struct keymgr *k = (void *)memory.data;
    k->memory = memory;
    k->clock = options->clock;
    k->scrypt = options->scrypt;
    k->mtk_in_state = options->mtk_in_state;
    k->isolated = options->isolated;
    k->locked = options->locked;
    k->unhealthy = options->unhealthy;
    k->acts.signings.grouped = options->groups_syncs;
    k->abilities = options->abilities;
    memcpy(k->slots.fd, options->state_fd, sizeof k->slots.fd);
    memcpy(k->slots.mtk, mtk.data, CRYPT_KEY);
    k->slots.repaired = options->repaired;
    enum err e = keymgr_memory_open(k);
    if (e == ERR_OK && options->audit_fd != 0) {
        e = keymgr_events_open(k, options->audit_fd, options->audit_size);
    }
    if (e == ERR_OK) {
        e = keymgr_officer_settle_full(k);
    }
    if (e != ERR_OK) {
        keymgr_close(k);
        return e;
    }
    *out = k;
    return ERR_OK;
}

void keymgr_close(struct keymgr *k)
{
    if (k != NULL) {
        assert(k->scrypt_waiting == 0);
        keymgr_memory_close(k);
    }
}
