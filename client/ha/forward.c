/* SPDX-License-Identifier: Apache-2.0 */
/* Runs a call on a virtual slot at one member, and fails over to the others. */
#include <unistd.h>

#include "client/claim.h"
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
    if (v->op == VIRTUAL_OPERATE) {
        return ringkeep_operate_with(m->client, m->id, &with, v->out, v->out_size);
    }
    return ringkeep_finish(m->client, m->id, &with, v->parts, v->out, v->out_size);
}

static int wrap(const struct ha_member *m,
                const struct virtual_call *v,
                const struct ringkeep_key *key)
{
    struct ringkeep_wrapping with = *(const struct ringkeep_wrapping *)v->with;
    with.by = *key;
    if (ha_key_at(v->other, m->bit, &with.key)) {
        return ringkeep_wrap_with(m->client, m->id, &with, v->out, v->out_size);
    }
    return (int)ERR_NOTFOUND;
}

static struct client_claim claim_of(const struct virtual_call *v)
{
    return (struct client_claim){ v->claim, v->cb, v->arg };
}

static int unwrap(const struct ha_member *m,
                  const struct virtual_call *v,
                  const struct ringkeep_key *key)
{
    struct ringkeep_unwrapping with = *(const struct ringkeep_unwrapping *)v->with;
    with.by = *key;
    if (v->op == VIRTUAL_UNWRAP) {
        return client_unwrap(m->client, m->id, &with, claim_of(v));
    }
    return ringkeep_decapsulate(m->client, m->id, &with, v->cb, v->arg);
}

static int derive(const struct ha_member *m,
                  const struct virtual_call *v,
                  const struct ringkeep_key *key)
{
    struct ringkeep_derivation with = *(const struct ringkeep_derivation *)v->with;
    with.base = *key;
    if (v->op == VIRTUAL_DERIVE) {
        return ringkeep_derive_with(m->client, m->id, &with, v->cb, v->arg);
    }
    return ringkeep_encapsulate(m->client, m->id, &with, v->out, v->out_size, v->cb, v->arg);
}

/* Destroys an object at one member. v->number counts the members that have already done so. v->out
 * points to a bool that becomes true once a member has the tombstone or needs none. */
static enum err destroy(struct ha_group *g, const struct ha_member *m, const struct virtual_call *v)
{
    const struct record_store store = { m->client, m->id };
    struct ha_destruction d = { .group = g, .at = m, .object_id = v->key->object_id };
    bool *recorded = v->out;
    enum err e = ha_destruction_begin(&d);
    /* a full keyring must still allow destruction */
    if (e != ERR_FULL) {
        TRY(e);
    }
    HA_EACH_OF (g, e == ERR_FULL && v->number == 0 ? ~m->bit : 0, other) {
        if (ha_ping(other, LIMIT_CONNECT_MS) != ERR_OK ||
            !ringkeep_logged_in(other->client, other->id)) {
            client_text_set("%s has no space for a tombstone, so %s would bring the object back; "
                            "nothing was destroyed: "
                            "enlarge the partition, or wait for that member",
                            m->name, other->name);
            return ERR_FULL;
        }
    }
    if (v->record != NULL) {
        e = record_destroy(&store, v->record, d.object_id);
    } else {
        e = (enum err)ringkeep_destroy_key(m->client, m->id, v->key);
    }
    if (e == ERR_NOTFOUND && v->number > 0) {
        e = ERR_OK;
    }
    const enum err stored = ha_destruction_end(&d, e);
    *recorded = *recorded || (e == ERR_OK && stored == ERR_OK);
    return e;
}

static enum err access_record(const struct ha_member *m, const struct virtual_call *v)
{
    const struct record_store store = { m->client, m->id };
    if (v->op == VIRTUAL_RECORD_GENERATE) {
        return record_generate(&store, v->record, v->with, v->key->object_id, v->other->object_id);
    }
    if (v->op == VIRTUAL_RECORD_CREATE) {
        return record_create(&store, v->record, v->with, v->key->object_id);
    }
    if (v->op == VIRTUAL_RECORD_DESTROY) {
        if (v->key != NULL) {
            return record_destroy(&store, v->record, v->key->object_id);
        }
        return (enum err)ringkeep_record_delete(m->client, m->id, v->record);
    }
    if (v->op == VIRTUAL_RECORD_PUT) {
        return (enum err)ringkeep_record_put(m->client, m->id, v->record, v->data.data,
                                             v->data.size);
    }
    if (v->op == VIRTUAL_RECORD_LIST) {
        return record_names_read(&store, (unsigned)v->number, v->out);
    }
    return (enum err)ringkeep_record_get(m->client, m->id, v->record, (unsigned)v->number, v->out);
}

static int dispatch(struct ha_group *g,
                    const struct ha_member *m,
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
            if (v->with != NULL) {
                return ringkeep_look_up(c, id, v->with, v->out);
            }
            return client_find_all(c, id, v->linearizable, v->out);
        case VIRTUAL_GENERATE: return client_generate(c, id, v->with, claim_of(v));
        case VIRTUAL_IMPORT: return client_import(c, id, v->with, claim_of(v));
        case VIRTUAL_CREATE_PUBLIC: return client_create_public(c, id, v->data, claim_of(v));
        case VIRTUAL_UNWRAP:
        case VIRTUAL_DECAPSULATE: return unwrap(m, v, key);
        case VIRTUAL_DERIVE:
        case VIRTUAL_ENCAPSULATE: return derive(m, v, key);
        case VIRTUAL_COPY: return ringkeep_copy(c, id, key, data, size, v->token, v->cb, v->arg);
        case VIRTUAL_CHANGE: return ringkeep_change(c, id, key, data, size, v->cb, v->arg);
        case VIRTUAL_DESTROY: return (int)destroy(g, m, v);
        case VIRTUAL_RECORD_GET:
        case VIRTUAL_RECORD_LIST:
        case VIRTUAL_RECORD_PUT:
        case VIRTUAL_RECORD_GENERATE:
        case VIRTUAL_RECORD_CREATE:
        case VIRTUAL_RECORD_DESTROY: return (int)access_record(m, v);
        case VIRTUAL_GUARDS:
        case VIRTUAL_GRANT:
        case VIRTUAL_LOGIN:
        case VIRTUAL_LOGOUT:
        case VIRTUAL_LOGIN_ROLE:
        default: return ERR_USAGE;
    }
}

enum err ha_forward(struct ha_group *g, const struct ha_member *m, const struct virtual_call *call)
{
    struct ringkeep_key key = { 0 };
    REQUIRE(ha_key_at(call->key, m->bit, &key), ERR_NOTFOUND);
    return (enum err)dispatch(g, m, call, &key);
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

bool ha_may_succeed_elsewhere(enum err e)
{
    return e == ERR_NOTFOUND || e == ERR_CONTINUATION || e == ERR_KEY_AUTH_ELSEWHERE ||
           e == ERR_BLOB_FOREIGN || e == ERR_ALGORITHM;
}

enum err ha_attempt(struct ha_group *g,
                    struct ha_member *m,
                    const struct virtual_call *call,
                    uint64_t ms)
{
    /* Without its login, a member would answer searches with public objects only. */
    if (call->op != VIRTUAL_OPERATE && g->role != 0 && !ringkeep_logged_in(m->client, m->id) &&
        (ha_login_role(g) != 0 || ha_password_may_relogin(g, m))) {
        return ERR_LOGIN_REQUIRED;
    }
    const bool slow = ha_is_slow(call);
    if (slow) {
        TRY(ha_ping(m, ms));
    }
    const uint64_t before = client_set_group_timeout(slow ? LIMIT_CALL_MS : ms);
    m->busy++;
    const enum err e = ha_forward(g, m, call);
    m->busy--;
    (void)client_set_group_timeout(before);
    return e;
}

static bool is_stored(const struct ringkeep_key *key)
{
    return key != NULL && key->blob == NULL && key->object_id != NULL;
}

unsigned ha_avoid(struct ha_group *g, const struct ringkeep_key *key)
{
    if ((g->avoided | g->unguarded) == 0 || !is_stored(key)) {
        return 0;
    }
    return ha_difference_of(g, key->object_id).avoid |
           (g->unguarded != 0 ? ha_settings_weaker(g, key->object_id) : 0);
}

static unsigned excluded_members(struct ha_group *g, const struct virtual_call *call)
{
    if (call->op != VIRTUAL_RECORD_GET) {
        return ha_avoid(g, call->key) | ha_avoid(g, call->other);
    }
    const struct ha_difference r = ha_difference_of(g, call->key->object_id);
    const unsigned holders = r.at[HA_OBJECT] & ~(unsigned)r.avoid,
                   current = holders & ~(unsigned)r.behind;
    if (r.behind == 0 || (holders & ha_reachable(g)) == 0) {
        return r.avoid;
    }
    return ~(current != 0 ? current : holders);
}

static enum ha_choice choice_for(const struct virtual_call *call)
{
    if (call->op == VIRTUAL_OPERATE && call->key->authorization == NULL) {
        return HA_BALANCED;
    }
    if (call->record != NULL) {
        return HA_IN_ORDER;
    }
    /* Policies rank members only for key use: a stricter one cannot clone to a looser one. */
    const bool uses_key = call->op <= VIRTUAL_REVEAL ||
                          (call->op >= VIRTUAL_KEY_RELEASE && call->op <= VIRTUAL_CONTEXT_LOGIN) ||
                          (call->key != NULL && !call->token);
    return uses_key ? HA_STRICTEST : HA_CURRENT;
}

/* Whether this member's ERR_NOTFOUND holds for the group, even if another still has the key. */
static bool is_gone(struct ha_group *g, const struct ha_member *m, const struct virtual_call *call)
{
    if (call->op == VIRTUAL_RECORD_GET) {
        return true;
    }
    const uint64_t before = client_set_group_timeout(LIMIT_HA_SILENCE_MS);
    const bool gone =
        call->op != VIRTUAL_DESTROY &&
        ((is_stored(call->key) && ha_tombstone_find(g, m, call->key->object_id) == ERR_OK) ||
         (is_stored(call->other) && ha_tombstone_find(g, m, call->other->object_id) == ERR_OK));
    (void)client_set_group_timeout(before);
    return gone;
}

/* Logs in again at members that a call cannot do without, and returns the call's error meanwhile.
 * ERR_LOGIN_REQUIRED would end the application's login, so it requires that all of them refuse. */
static enum err log_in_again(struct ha_group *g, unsigned members, uint64_t ms, bool *again)
{
    enum err e = ERR_LOGIN_REQUIRED;
    (void)ha_check(g, members, ms, HA_ROUTINE);
    HA_EACH_OF (g, members, m) {
        if (m->logging_in || ringkeep_logged_in(m->client, m->id)) {
            *again = true;
        }
        if (!m->login_refused) {
            e = ERR_UNREACHABLE;
        }
    }
    return e;
}

/* Tries each member once. Sets *again if a timeout or transient error justifies another round. */
static enum err one_round(struct ha_group *g,
                          const struct virtual_call *call,
                          uint64_t ms,
                          struct ha_member **by,
                          bool *again)
{
    const enum ha_choice choice = choice_for(call);
    const unsigned excluded = excluded_members(g, call);
    enum err e = ERR_UNREACHABLE, answer = ERR_OK;
    unsigned skip = excluded, logged_out = 0;
    bool transient = false, late = false;
    *again = false;
    if (excluded != 0 && is_stored(call->key) &&
        (ha_difference_of(g, call->key->object_id).flags & HA_DESTROYED) != 0) {
        answer = ERR_NOTFOUND;
    }
    for (struct ha_member *m = ha_choose(g, skip, choice); m != NULL;
         m = ha_choose(g, skip, choice)) {
        const bool was_up = m->error == 0;
        skip |= m->bit;
        e = ha_attempt(g, m, call, ms);
        if (ha_failed(g, m, e)) {
            if (e == ERR_UNKNOWN_OUTCOME) {
                return e; /* repeating it elsewhere could create a second object */
            }
            transient = transient || err_class_of(e) == ERR_CLASS_RETRY;
            late = late || (was_up && e == ERR_TIMEOUT);
            if (ha_lost_login(g, m, e) && ha_password_may_relogin(g, m)) {
                logged_out |= m->bit;
            }
        } else if (ha_may_succeed_elsewhere(e) && !(e == ERR_NOTFOUND && is_gone(g, m, call))) {
            answer = e;
        } else {
            if (e == ERR_OK) {
                m->error = 0;
            }
            if (e == ERR_OK && call->op <= VIRTUAL_FINISH) {
                m->uses++;
            }
            *by = m;
            return e;
        }
    }
    if (logged_out != 0 && answer == ERR_OK && !call->optional) {
        e = log_in_again(g, logged_out, ms, &transient);
    }
    if (skip == 0) {
        client_text_set("every member of the group is strict or behind; see ringkeep hagroup list");
    } else if (excluded != 0 && answer == ERR_OK) {
        client_text_set("the available members have an outdated or less guarded copy of this key; "
                        "see ringkeep hagroup list");
        if (err_class_of(e) == ERR_CLASS_LOGIN && ha_login_role(g) != 0) {
            e = ERR_UNREACHABLE;
        }
    }
    *again = answer == ERR_OK ? transient : late;
    TRY(answer);
    return e;
}

enum err ha_serve(struct ha_group *g, const struct virtual_call *call, struct ha_member **by)
{
    bool again = false;
    enum err e = one_round(g, call, LIMIT_HA_SILENCE_MS, by, &again);
    uint64_t until_ms = 0;
    if (again && !call->optional) {
        until_ms = client_now_ms() + g->root->call_ms;
    }
    while (again && client_now_ms() < until_ms) {
        (void)usleep(PAUSE_MS * 1000);
        ha_maintain(g);
        e = one_round(g, call, LIMIT_REQUEST_MS, by, &again);
    }
    return e;
}
