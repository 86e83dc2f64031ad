/* SPDX-License-Identifier: Apache-2.0 */
/* Runs a call on a virtual slot at one member, with its timeout and its login. */
#include <assert.h>

#include "client/claim.h"
#include "client/ha/group.h"
#include "client/link/authorization.h"
#include "client/login.h"
#include "client/named/restrict.h"
#include "proto/key/mechanism.h"
#include "proto/key/pqc.h"

static struct client_claim claim_of(const struct virtual_call *v)
{
    return (struct client_claim){ v->claim, v->cb, v->arg };
}

/* -- the real calls; v->key and v->other are this member's copies -- */

static int operate(const struct ha_member *m, const struct virtual_call *v)
{
    struct ringkeep_use with = *v->use.with;
    assert(v->key != NULL);
    with.key = *v->key;
    return ringkeep_operate_with(m->client, m->id, &with, v->use.out, v->use.size);
}

static int finish(const struct ha_member *m, const struct virtual_call *v)
{
    struct ringkeep_use with = *v->use.with;
    with.key = *v->key;
    return ringkeep_finish(m->client, m->id, &with, v->use.state, v->use.out, v->use.size);
}

static int part(const struct ha_member *m, const struct virtual_call *v)
{
    return ringkeep_part(m->client, m->id, v->part.operation, v->key, v->part.mechanism,
                         v->part.data.data, v->part.data.size, v->part.state);
}

static int digest(const struct ha_member *m, const struct virtual_call *v)
{
    return ringkeep_digest(m->client, m->id, v->digest.mechanism, v->key, v->digest.data.data,
                           v->digest.data.size, v->digest.state, v->digest.out, v->digest.size);
}

static int wrap(const struct ha_member *m, const struct virtual_call *v)
{
    struct ringkeep_wrapping with = *v->wrap.with;
    with.by = *v->key;
    with.key = *v->other;
    return ringkeep_wrap_with(m->client, m->id, &with, v->wrap.out, v->wrap.size);
}

static int reveal(const struct ha_member *m, const struct virtual_call *v)
{
    return ringkeep_reveal(m->client, m->id, v->key, v->reveal.out, v->reveal.size);
}

static int random_bytes(const struct ha_member *m, const struct virtual_call *v)
{
    return ringkeep_random(m->client, v->random.out, v->random.size);
}

static int policies(const struct ha_member *m, const struct virtual_call *v)
{
    return ringkeep_policies_within(m->client, m->id, v->policies.out, v->policies.abilities, 0);
}

static int roles(const struct ha_member *m, const struct virtual_call *v)
{
    return ringkeep_roles_bounds(m->client, m->id, v->roles.out, v->roles.capacity, v->roles.count,
                                 v->roles.bounds, 0);
}

static int audit_note(const struct ha_member *m, const struct virtual_call *v)
{
    return ringkeep_audit_note(m->client, m->id, v->note.data, v->note.size);
}

static int key_release(const struct ha_member *m, const struct virtual_call *v)
{
    return ringkeep_key_release(m->client, m->id, v->authorization);
}

static int key_authorize(const struct ha_member *m, const struct virtual_call *v)
{
    return ringkeep_key_authorize(m->client, m->id, v->authorize.object_id,
                                  v->authorize.secret.data, v->authorize.secret.size,
                                  v->authorize.out);
}

static int context_login(const struct ha_member *m, const struct virtual_call *v)
{
    return ringkeep_context_login(m->client, m->id, v->authorize.object_id,
                                  v->authorize.secret.data, v->authorize.secret.size,
                                  v->authorize.out);
}

static int search(const struct ha_member *m, const struct virtual_call *v)
{
    if (v->search.filter != NULL) {
        return ringkeep_look_up(m->client, m->id, v->search.filter, v->search.out);
    }
    return client_find_all(m->client, m->id, v->search.linearizable, v->search.confirm,
                           v->search.out);
}

static int get_record(const struct ha_member *m, const struct virtual_call *v)
{
    return ringkeep_record_get(m->client, m->id, v->record, v->get.flags, v->get.out);
}

static int list_records(const struct ha_member *m, const struct virtual_call *v)
{
    const struct record_store store = { m->client, m->id };
    return (int)record_names_read(&store, v->list.flags, v->list.out);
}

static int put_record(const struct ha_member *m, const struct virtual_call *v)
{
    return (int)record_put(&(struct record_store){ m->client, m->id }, v->record, v->value,
                           *v->rules);
}

static int generate_part(const struct ha_member *m, const struct virtual_call *v)
{
    const struct record_store store = { m->client, m->id };
    return (int)record_generate(&store, v->record, v->generate, v->key->object_id,
                                v->other->object_id);
}

static int create_part(const struct ha_member *m, const struct virtual_call *v)
{
    const struct record_store store = { m->client, m->id };
    return (int)record_create(&store, v->record, v->create, v->key->object_id);
}

static int destroy_part(const struct ha_member *m, const struct virtual_call *v)
{
    const struct record_store store = { m->client, m->id };
    if (v->key != NULL) {
        return (int)record_destroy(&store, v->record, v->key->object_id);
    }
    return ringkeep_record_delete(m->client, m->id, v->record);
}

static int generate(const struct ha_member *m, const struct virtual_call *v)
{
    return client_generate(m->client, m->id, v->generate, claim_of(v));
}

static int import_key(const struct ha_member *m, const struct virtual_call *v)
{
    return client_import(m->client, m->id, v->material, claim_of(v));
}

static int create_public(const struct ha_member *m, const struct virtual_call *v)
{
    return client_create_public(m->client, m->id, v->attributes, claim_of(v));
}

static int unwrap(const struct ha_member *m, const struct virtual_call *v)
{
    struct ringkeep_unwrapping with = *v->unwrap;
    with.by = *v->key;
    return client_unwrap(m->client, m->id, &with, claim_of(v));
}

static int derive(const struct ha_member *m, const struct virtual_call *v)
{
    struct ringkeep_derivation with = *v->derive;
    with.base = *v->key;
    return ringkeep_derive_with(m->client, m->id, &with, v->cb, v->arg);
}

static int copy(const struct ha_member *m, const struct virtual_call *v)
{
    return ringkeep_copy(m->client, m->id, v->key, v->attributes.data, v->attributes.size, v->token,
                         v->cb, v->arg);
}

static int encapsulate(const struct ha_member *m, const struct virtual_call *v)
{
    struct ringkeep_derivation with = *v->encapsulate.with;
    with.base = *v->key;
    return ringkeep_encapsulate(m->client, m->id, &with, v->encapsulate.out, v->encapsulate.size,
                                v->cb, v->arg);
}

static int decapsulate(const struct ha_member *m, const struct virtual_call *v)
{
    struct ringkeep_unwrapping with = *v->unwrap;
    with.by = *v->key;
    return ringkeep_decapsulate(m->client, m->id, &with, v->cb, v->arg);
}

static int change(const struct ha_member *m, const struct virtual_call *v)
{
    return ringkeep_change(m->client, m->id, v->key, v->attributes.data, v->attributes.size, v->cb,
                           v->arg);
}

static int restrict_key(const struct ha_member *m, const struct virtual_call *v)
{
    return (int)restrict_run(&(struct record_store){ m->client, m->id }, v->restriction);
}

static int destroy(const struct ha_member *m, const struct virtual_call *v)
{
    const struct record_store store = { m->client, m->id };
    struct ha_destruction d = { .group = m->group, .at = m, .object_id = v->key->object_id };
    bool *recorded = v->destroy.recorded;
    enum err e = ha_destruction_begin(&d);
    /* a full keyring must still allow destruction */
    if (e != ERR_FULL) {
        TRY(e);
    }
    HA_EACH_OF (m->group, e == ERR_FULL && !v->destroy.repeated ? ~m->bit : 0, other) {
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
    if (e == ERR_NOTFOUND && v->destroy.repeated) {
        e = ERR_OK;
    }
    const enum err stored = ha_destruction_end(&d, e);
    *recorded = *recorded || (e == ERR_OK && stored == ERR_OK);
    return (int)e;
}

/* -- the attempt -- */

const struct ha_operation *ha_operation_of(const struct virtual_call *call)
{
    static const struct ha_operation rows[VIRTUAL_OPS] = {
#define VIRTUAL(name, in_group, at_member, choice, speed, replication, access)                     \
    [VIRTUAL_##name] = { at_member, HA_##choice, HA_SPEED_##speed, HA_REPLICATE_##replication,     \
                         HA_##access },
#define VIRTUAL_GROUP(...)
#include "client/link/virtual.def"
    };
    return &rows[call->op];
}

bool ha_is_slow(const struct virtual_call *call)
{
    const enum ha_speed speed = ha_operation_of(call)->speed;
    if (speed == HA_SPEED_BY_USE) {
        return call->use.with->key.authorization != NULL ||
               (mechanism_needs(call->use.with->mechanism) & PQC_SLH_DSA) != 0;
    }
    return speed == HA_SPEED_SLOW || (speed == HA_SPEED_BY_STORAGE && call->token);
}

/* A login that has merely ended is repeated within the real call. One that is pending or was
 * refused is completed here, because the member must be compared with the others before it serves.
 */
static enum err require_login(struct ha_member *m, const struct virtual_call *call, uint64_t ms)
{
    struct ha_group *g = m->group;
    if (g->role == 0 || ringkeep_logged_in(m->client, m->id) ||
        (ha_operation_of(call)->access == HA_PUBLIC && ha_login_status(g).role == 0)) {
        return ERR_OK;
    }
    REQUIRE(!call->optional && client_login_status(m->client, m->id).has_source,
            ERR_LOGIN_REQUIRED);
    m->error = ERR_LOGIN_REQUIRED;
    (void)ha_check(g, m->bit, ms, HA_PROBE);
    if (ringkeep_logged_in(m->client, m->id)) {
        REQUIRE(ha_may_serve(m, call), ERR_LAGGING);
        return ERR_OK;
    }
    const enum err e = (enum err)m->error;
    const struct client_login_status status = client_login_status(m->client, m->id);
    REQUIRE(status.has_source && !status.refused, ERR_LOGIN_REQUIRED);
    return e == ERR_OK || login_is_refusal(e) ? ERR_UNREACHABLE : e;
}

/* An authorization leaves a keyring only when that has failed, so a wrong secret costs one attempt.
 */
static void take_over_authorization(const struct ha_member *m, const uint8_t *authorization)
{
    HA_EACH (m->group, other) {
        if (other != m && other->error != 0) {
            client_authorization_move(other->client, other->id, m->client, m->id, authorization);
        }
    }
}

enum err ha_attempt(struct ha_member *m, const struct virtual_call *call, uint64_t ms)
{
    struct ringkeep_key key = { 0 }, other = { 0 };
    struct virtual_call real = *call;
    const struct ha_operation *row = ha_operation_of(call);
    REQUIRE(row->at_member != NULL, ERR_USAGE);
    /* A key operation saves the check, since it fails by itself without a login. */
    if (call->op != VIRTUAL_OPERATE || m->error != 0) {
        TRY(require_login(m, call, ms));
    }
    REQUIRE(ha_key_at(call->key, m->bit, &key) && ha_key_at(call->other, m->bit, &other),
            ERR_NOTFOUND);
    real.key = call->key != NULL ? &key : NULL;
    real.other = call->other != NULL ? &other : NULL;
    const bool slow = ha_is_slow(call);
    if (slow) {
        TRY(ha_ping(m, ms));
    }
    if (key.authorization != NULL) {
        take_over_authorization(m, key.authorization);
    }
    GROUP_TIMEOUT(slow ? LIMIT_CALL_MS : ms);
    m->busy++;
    const enum err e = (enum err)row->at_member(m, &real);
    m->busy--;
    return e;
}
