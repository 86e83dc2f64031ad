/* SPDX-License-Identifier: Apache-2.0 */
/* Runs a call on a virtual slot at one member, and fails over to the others. */
#include <poll.h>

#include "client/ha/group.h"
#include "client/base/limits.h"
#include "proto/key/mechanism.h"
#include "proto/key/pqc.h"

#define PAUSE_MS 100

static int operate(const struct ha_member *m,
                   const struct virtual_call *v,
                   const struct ringkeep_key *key)
{
    struct ringkeep_use with = *(const struct ringkeep_use *)v->with;
    with.key = *key;
    return v->op == VIRTUAL_OPERATE
               ? ringkeep_operate_with(m->client, m->id, &with, v->out, v->out_size)
               : ringkeep_finish(m->client, m->id, &with, v->parts, v->out, v->out_size);
}

static int wrap(const struct ha_member *m,
                const struct virtual_call *v,
                const struct ringkeep_key *key)
{
    struct ringkeep_wrapping with = *(const struct ringkeep_wrapping *)v->with;
    with.by = *key;
    return ha_key_at(v->other, m->bit, &with.key)
               ? ringkeep_wrap_with(m->client, m->id, &with, v->out, v->out_size)
               : (int)ERR_NOTFOUND;
}

static int unwrap(const struct ha_member *m,
                  const struct virtual_call *v,
                  const struct ringkeep_key *key)
{
    struct ringkeep_unwrapping with = *(const struct ringkeep_unwrapping *)v->with;
    with.by = *key;
    return (v->op == VIRTUAL_UNWRAP ? ringkeep_unwrap_with
                                    : ringkeep_decapsulate)(m->client, m->id, &with, v->cb, v->arg);
}

static int derive(const struct ha_member *m,
                  const struct virtual_call *v,
                  const struct ringkeep_key *key)
{
    struct ringkeep_derivation with = *(const struct ringkeep_derivation *)v->with;
    with.base = *key;
    return v->op == VIRTUAL_DERIVE
               ? ringkeep_derive_with(m->client, m->id, &with, v->cb, v->arg)
               : ringkeep_encapsulate(m->client, m->id, &with, v->out, v->out_size, v->cb, v->arg);
}

static int dispatch(const struct ha_member *m,
                    const struct virtual_call *v,
                    const struct ringkeep_key *key)
{
    struct ringkeep_client *c = m->client;
    const uint8_t *id = m->id, *data = v->data.data;
    const size_t size = v->data.size;
    switch (v->op) {
        case VIRTUAL_OPERATE:
        case VIRTUAL_FINISH: return operate(m, v, key);
        case VIRTUAL_PART:
            return ringkeep_part(c, id, v->operation, key, v->number, data, size, v->out);
        case VIRTUAL_DIGEST:
            return ringkeep_digest(c, id, v->number, v->key != NULL ? key : NULL, data, size,
                                   v->second_out, v->out, v->out_size);
        case VIRTUAL_WRAP: return wrap(m, v, key);
        case VIRTUAL_REVEAL: return ringkeep_reveal(c, id, key, v->out, v->out_size);
        case VIRTUAL_RANDOM: return ringkeep_random(c, v->out, (size_t)v->number);
        case VIRTUAL_POLICIES: return ringkeep_policies_within(c, id, v->out, v->second_out, 0);
        case VIRTUAL_ROLES:
            return ringkeep_roles_bounds(c, id, v->out, (size_t)v->number, v->out_size,
                                         v->second_out, 0);
        case VIRTUAL_AUDIT_NOTE: return ringkeep_audit_note(c, id, data, size);
        case VIRTUAL_KEY_RELEASE: return ringkeep_key_release(c, id, v->with);
        case VIRTUAL_KEY_AUTHORIZE:
            return ringkeep_key_authorize(c, id, v->with, data, size, v->out);
        case VIRTUAL_CONTEXT_LOGIN:
            return ringkeep_context_login(c, id, v->with, data, size, v->out);
        case VIRTUAL_CHECK:
            return v->with != NULL ? ringkeep_check_up(c, id, v->with, v->out)
                                   : client_find_all(c, id, v->linearizable, v->out);
        case VIRTUAL_GENERATE: return ringkeep_generate_with(c, id, v->with, v->cb, v->arg);
        case VIRTUAL_IMPORT: return ringkeep_import_with(c, id, v->with, v->cb, v->arg);
        case VIRTUAL_CREATE_PUBLIC: return ringkeep_create_public(c, id, data, size, v->cb, v->arg);
        case VIRTUAL_UNWRAP:
        case VIRTUAL_DECAPSULATE: return unwrap(m, v, key);
        case VIRTUAL_DERIVE:
        case VIRTUAL_ENCAPSULATE: return derive(m, v, key);
        case VIRTUAL_COPY: return ringkeep_copy(c, id, key, data, size, v->token, v->cb, v->arg);
        case VIRTUAL_CHANGE: return ringkeep_change(c, id, key, data, size, v->cb, v->arg);
        case VIRTUAL_DESTROY: return ringkeep_destroy_key(c, id, key);
        case VIRTUAL_LOGIN:
        case VIRTUAL_LOGOUT:
        case VIRTUAL_LOGIN_ROLE:
        default: return ERR_USAGE;
    }
}

enum err ha_forward(const struct ha_member *m, const struct virtual_call *call)
{
    struct ringkeep_key key = { 0 };
    return ha_key_at(call->key, m->bit, &key) ? (enum err)dispatch(m, call, &key) : ERR_NOTFOUND;
}

bool ha_is_slow(const struct virtual_call *call)
{
    if (call->op == VIRTUAL_OPERATE || call->op == VIRTUAL_FINISH) {
        const struct ringkeep_use *use = call->with;
        return use->key.authorization != NULL ||
               (mechanism_needs(use->mechanism) & PQC_SLH_DSA) != 0;
    }
    return call->token || call->op == VIRTUAL_GENERATE || call->op == VIRTUAL_KEY_AUTHORIZE ||
           call->op == VIRTUAL_CONTEXT_LOGIN;
}

bool ha_is_elsewhere(enum err e)
{
    return e == ERR_NOTFOUND || e == ERR_CONTINUATION || e == ERR_KEY_AUTH_ELSEWHERE ||
           e == ERR_BLOB_FOREIGN || e == ERR_ALGORITHM;
}

static enum err attempt(struct ha_group *g,
                        struct ha_member *m,
                        const struct virtual_call *call,
                        uint64_t ms)
{
    /* Without its login, a member would answer searches with public objects only. */
    if (call->op != VIRTUAL_OPERATE && g->role != 0 && !ringkeep_logged_in(m->client, m->id) &&
        ha_login_role(g) != 0) {
        return ERR_LOGIN_REQUIRED;
    }
    const bool slow = ha_is_slow(call);
    TRY(slow ? ha_ping(m, ms) : ERR_OK);
    const uint64_t before = client_call_patience(slow ? LIMIT_CALL_MS : ms);
    m->busy++;
    const enum err e = ha_forward(m, call);
    m->busy--;
    (void)client_call_patience(before);
    return e;
}

/* Tries each member once. *again: one that timed out, or any at all, may yet answer. */
static enum err one_round(struct ha_group *g,
                          const struct virtual_call *call,
                          uint64_t ms,
                          struct ha_member **by,
                          bool *again)
{
    const bool balance = call->op == VIRTUAL_OPERATE && call->key->authorization == NULL;
    enum err e = ERR_UNREACHABLE, answer = ERR_OK;
    unsigned skip = 0;
    bool transient = false, late = false;
    *again = false;
    for (struct ha_member *m = ha_choose(g, 0, balance); m != NULL;
         m = ha_choose(g, skip, balance)) {
        const bool was_up = m->error == 0;
        skip |= m->bit;
        e = attempt(g, m, call, ms);
        if (ha_failed(g, m, e)) {
            if (e == ERR_UNKNOWN_OUTCOME) {
                return e; /* repeating it elsewhere could create a second object */
            }
            transient = transient || err_class_of(e) == ERR_CLASS_RETRY;
            late = late || (was_up && e == ERR_TIMEOUT);
        } else if (ha_is_elsewhere(e)) {
            answer = e;
        } else {
            m->error = e == ERR_OK ? 0 : m->error;
            m->uses += e == ERR_OK && call->op <= VIRTUAL_FINISH ? 1 : 0;
            *by = m;
            return e;
        }
    }
    if (skip == 0) {
        client_text_set("every member of the group is strict or behind; see ringkeep hagroup list");
    }
    *again = answer == ERR_OK ? transient : late;
    return answer != ERR_OK ? answer : e;
}

enum err ha_serve(struct ha_group *g, const struct virtual_call *call, struct ha_member **by)
{
    bool again = false;
    enum err e = one_round(g, call, LIMIT_HA_SILENCE_MS, by, &again);
    const uint64_t until_ms = again ? client_now_ms() + g->root->call_ms : 0;
    while (again && client_now_ms() < until_ms) {
        (void)poll(NULL, 0, PAUSE_MS);
        ha_maintain(g);
        e = one_round(g, call, LIMIT_REQUEST_MS, by, &again);
    }
    return e;
}
