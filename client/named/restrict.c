/* SPDX-License-Identifier: Apache-2.0 */
/* Disables, enables and protects keys. */
#include "client/named/restrict.h"

#include "client.pb-c.h"
#include "client/base/text.h"
#include "client/cluster_version.h"
#include "client/guard.h"
#include "client/link/internal.h"
#include "client/named/change.h"
#include "client/ops.h"
#include "client/route.h"
#include "client/transaction.h"
#include "proto/key/way.h"
#include "proto/wire.h"

_Static_assert(RINGKEEP_ERR_KEY_DISABLED == ERR_KEY_DISABLED &&
                   RINGKEEP_ERR_KEY_PROTECTED == ERR_KEY_PROTECTED,
               "the public numbers are those of base/err.h");

/* -- reading -- */

enum ringkeep_key_state ringkeep_state_of(const struct ringkeep_object *o)
{
    switch (restriction_shown(restriction_of(bytes_of(o->attributes, o->attributes_size))) &
            RESTRICTION_USE) {
        case 0: return RINGKEEP_STATE_ENABLED;
        case RESTRICTION_DECRYPT_ONLY: return RINGKEEP_STATE_DECRYPT_ONLY;
        default: return RINGKEEP_STATE_DISABLED;
    }
}

bool ringkeep_is_protected(const struct ringkeep_object *o)
{
    const struct restriction state = restriction_of(bytes_of(o->attributes, o->attributes_size));
    return (state.flags & RESTRICTION_PROTECTED) != 0;
}

enum err named_restriction(const struct record_store *s,
                           const struct ringkeep_named *key,
                           uint32_t version,
                           struct restriction *out)
{
    const struct ringkeep_named_version v =
        named_version((const struct named_key *)key, version != 0 ? version : key->latest_version);
    struct restriction record;
    uint8_t id[ID_SIZE];
    const enum err e = record_read_state(s, v.key_id, out);
    if (version != 0 || key->revision == 0 || (e != ERR_OK && e != ERR_NOTFOUND)) {
        *out = restriction_as_guards(*out);
        return e;
    }
    record_id_of_key(key->name, id);
    TRY(record_read_state(s, id, &record));
    *out = restriction_of_key(record, *out);
    return ERR_OK;
}

/* -- one object -- */

/* Reduces a change to what the keyring's cluster can enforce. */
static enum err fit_change(const struct record_store *s, struct restriction_change *change)
{
    uint8_t encoded[RESTRICTION_CHANGE_SIZE];
    uint64_t since_s = 1;
    if (restriction_change_encode(change, encoded).size > RESTRICTION_CHANGE_SHORT) {
        TRY(client_rules_since(s->client, s->keyring_id, &since_s));
    }
    if (since_s == 0 && change->parts == 0) {
        change->state = restriction_as_guards(change->state);
    } else if (since_s == 0) {
        const uint32_t parts = change->parts & RESTRICTION_GUARDS;
        *change = (struct restriction_change){ .parts = parts,
                                               .state = restriction_only(change->state, parts) };
    }
    return ERR_OK;
}

/* *revision is that of a record, and 0 for a key. */
static enum err send_at(const struct record_store *s,
                        const uint8_t id[ID_SIZE],
                        uint64_t *revision,
                        const struct restriction_change *change)
{
    struct ringkeep_client *c = client_route(s->client, s->keyring_id);
    Ringkeep__SetAttributes m = RINGKEEP__SET_ATTRIBUTES__INIT;
    Ringkeep__WriteCondition condition = RINGKEEP__WRITE_CONDITION__INIT;
    Ringkeep__Write write = RINGKEEP__WRITE__INIT;
    struct client_request r = { CLIENT_REQUEST(s->keyring_id, RESTRICT, m), .write = &write };
    struct client_ids ids;
    uint8_t encoded[RESTRICTION_CHANGE_SIZE];
    struct restriction_change fitted = *change;
    TRY(fit_change(s, &fitted));
    if (fitted.parts == 0 && !restriction_is_set(fitted.state)) {
        return ERR_OK;
    }
    client_ops_begin_write(c, &ids, &write);
    m.has_object_id = true;
    m.object_id = condition.object_id = wire_array(id, ID_SIZE);
    m.template_ = wire_data(restriction_change_encode(&fitted, encoded));
    m.write = &write;
    if (*revision == 0) {
        return client_call_run_discard(c, &r);
    }
    condition.handle = *revision;
    write.condition = &condition;
    return client_ops_make(c, &r, 1, id, record_take_revision, revision);
}

static enum err send_change(const struct record_store *s,
                            const uint8_t id[ID_SIZE],
                            uint64_t revision,
                            const struct restriction_change *change)
{
    return send_at(s, id, &revision, change);
}

enum err client_restrict_record(const struct record_store *s,
                                const uint8_t id[ID_SIZE],
                                uint64_t *revision,
                                struct restriction state)
{
    return send_at(s, id, revision, &(struct restriction_change){ .state = state });
}

enum err client_restrict(struct ringkeep_client *c,
                         const uint8_t keyring_id[ID_SIZE],
                         const uint8_t id[ID_SIZE],
                         const struct restriction_change *change)
{
    BUF_SCOPED attributes = { 0 };
    const struct record_store s = { c, keyring_id };
    struct ringkeep_object o;
    TRY(record_find(&s, id, RINGKEEP_LINEARIZABLE, &attributes, &o));
    const bool is_record = stored_kind_of(id, buf_bytes(&attributes), NULL) == STORED_KEY_STATE;
    return send_change(&s, id, is_record ? o.handle : 0, change);
}

/* -- a named key in one keyring -- */

struct plan {
    const struct record_store *store;
    const struct restrict_request *request;
    const struct named_key *key;
    struct restriction_change change; /* for the versions */
    struct buf ids;                   /* of the parts to change, newest first; some may not exist */
};
static void plan_drop(struct plan *p)
{
    buf_drop(&p->ids);
}
#define PLAN_SCOPED __attribute__((cleanup(plan_drop))) struct plan

/* The whole key includes the next version, which a rotation in single writes may have begun. */
static enum err list_parts(struct plan *p)
{
    const uint32_t version = p->request->version;
    REQUIRE(named_is_usable(p->key) || p->key->shown.revision != 0, ERR_NOTFOUND);
    const struct key_state k = named_state(p->key);
    uint32_t first = version, last = version;
    WAY_ASSERT(ROTATION, LATER, INHERITED);
    if (version == 0) {
        first = k.oldest;
        last = p->key->shown.revision != 0 ? k.latest + 1 : k.latest;
    } else if (version < k.oldest || version > k.latest) {
        client_text_set("the key has no version %u; see 'ringkeep key show'", version);
        return ERR_KEY_VERSION;
    }
    for (uint32_t n = last; n >= first; n--) {
        uint8_t id[ID_SIZE];
        for (unsigned part = 0; part < KEY_PARTS; part++) {
            if (!key_part_id(&k, n, part, id)) {
                continue;
            }
            TRY(buf_append(&p->ids, bytes_of(id, ID_SIZE),
                           (size_t)(KEY_VERSIONS_MAX + 1) * KEY_PARTS * ID_SIZE));
        }
    }
    return ERR_OK;
}

/* For one version, the record keeps the whole key's state, so that a rotation after a leak gives a
 * usable version. */
static enum err change_record(const struct plan *p)
{
    struct restriction_change change = p->request->change;
    uint8_t id[ID_SIZE];
    record_id_of_key(p->request->name, id);
    if (p->key->shown.revision == 0) {
        return transaction_require(p->store, id, false);
    }
    if (p->request->version != 0) {
        change.parts = 0;
        TRY(named_restriction(p->store, &p->key->shown, 0, &change.state));
        change.state.use_counter = 1; /* counts only if the record has no state yet */
    }
    return send_change(p->store, id, p->key->shown.revision, &change);
}

/* The record comes first, so that even with single writes no later version escapes the change. */
static enum err build(void *arg)
{
    const struct plan *p = arg;
    TRY(change_record(p));
    for (size_t at = 0; at < p->ids.size; at += ID_SIZE) {
        enum err e = send_change(p->store, p->ids.data + at, 0, &p->change);
        if (e == ERR_NOTFOUND) {
            e = transaction_require(p->store, p->ids.data + at, false);
        }
        if (e != ERR_KEY_TYPE) { /* any user can store a certificate under a future version's id */
            TRY(e);
        }
    }
    return ERR_OK;
}

/* A version has the stricter of its own state and the key's, so that neither lifts the other. */
static enum err choose_scope(struct plan *p)
{
    const uint32_t version = p->request->version;
    uint64_t since_s = 0;
    p->change = p->request->change;
    if ((p->change.parts & RESTRICTION_USE) != 0 && p->key->shown.revision != 0) {
        TRY(client_rules_since(p->store->client, p->store->keyring_id, &since_s));
    }
    if (since_s == 0) {
        return ERR_OK;
    }
    p->change.scope = version != 0 ? RESTRICTION_OF_VERSION : RESTRICTION_OF_KEY;
    TRY(named_restriction(p->store, &p->key->shown, 0, &p->change.key));
    if (version != 0 &&
        (p->change.state.flags & RESTRICTION_USE) < (p->change.key.flags & RESTRICTION_USE)) {
        client_text_set("the whole key is %s, so version %u cannot be %s: first restrict the other "
                        "versions with --key-version, and then change the key's state",
                        restriction_use_name(p->change.key.flags), version,
                        restriction_use_name(p->change.state.flags));
        return ERR_WRONG_STATE;
    }
    return ERR_OK;
}

static enum err attempt(struct named_change *x, struct named_key *k)
{
    PLAN_SCOPED p = { .store = &x->store, .request = x->arg, .key = k };
    TRY(list_parts(&p));
    if (p.request->keeps_disabled) {
        struct restriction state;
        TRY(named_restriction(&x->store, &k->shown, 0, &state));
        if ((state.flags & RESTRICTION_DISABLED) != 0) {
            return ERR_OK;
        }
    }
    TRY(choose_scope(&p));
    return transaction_run(&(struct transaction){ .store = x->store,
                                                  .build = build,
                                                  .arg = &p,
                                                  .objects = p.ids.size / ID_SIZE + 1,
                                                  .if_large = TRANSACTION_SINGLY });
}

enum err restrict_run(const struct record_store *s, const struct restrict_request *q)
{
    struct restrict_request request = *q;
    struct named_change x = { .store = *s, .name = q->name, .arg = &request };
    if (client_is_virtual(s->client, s->keyring_id)) {
        const struct ringkeep_key key = { .object_id = q->object_id };
        return (enum err)VIRTUAL_CALL(s->client, s->keyring_id, VIRTUAL_RESTRICT, .key = &key,
                                      .token = true, .restriction = q);
    }
    if (q->name == NULL) {
        return client_restrict(s->client, s->keyring_id, q->object_id, &q->change);
    }
    return named_change_run(&x, attempt, NULL);
}

/* -- the public calls -- */

struct restriction_change named_restriction_change(struct restriction_change change,
                                                   enum ringkeep_key_state state,
                                                   enum ringkeep_protection protection)
{
    static const uint32_t flags[] = { [RINGKEEP_STATE_DECRYPT_ONLY] = RESTRICTION_DECRYPT_ONLY,
                                      [RINGKEEP_STATE_DISABLED] = RESTRICTION_DISABLED };
    if (state != RINGKEEP_STATE_UNCHANGED) {
        change.parts |= RESTRICTION_USE;
        change.state.flags |= flags[state];
    }
    if (protection != RINGKEEP_PROTECTION_UNCHANGED) {
        change.parts |= RESTRICTION_PROTECTED;
    }
    if (protection == RINGKEEP_PROTECTION_ON) {
        change.state.flags |= RESTRICTION_PROTECTED;
    }
    return change;
}

static enum err prepare_change(const struct record_store *s,
                               enum ringkeep_key_state state,
                               enum ringkeep_protection protection,
                               struct restriction_change *out)
{
    const unsigned role = ringkeep_login_role(s->client, s->keyring_id);
    client_text_clear();
    REQUIRE((unsigned)state <= RINGKEEP_STATE_DISABLED &&
                (unsigned)protection <= RINGKEEP_PROTECTION_ON,
            ERR_USAGE);
    if (role != 0 && role != RINGKEEP_ROLE_KRCO) {
        client_text_set("only the KRCO can change a key's state or protection: log in as the KRCO");
        return ERR_ROLE;
    }
    *out = named_restriction_change(*out, state, protection);
    REQUIRE(out->parts != 0 || out->state.use_counter != 0, ERR_USAGE);
    if (client_is_virtual(s->client, s->keyring_id) && out->state.use_counter == 0) {
        out->state.use_counter = named_now_us();
        out->state.protection_counter = out->state.use_counter;
        out->state.recording_counter = out->state.use_counter;
    }
    return ERR_OK;
}

/* The new record gets the key's present state: from change_record if one version changes, and
 * otherwise when it is saved again. */
static enum err attempt_adopted(struct named_change *x, struct named_key *k)
{
    const struct restrict_request *q = x->arg;
    REQUIRE(named_is_usable(k), ERR_NOTFOUND);
    TRY(named_change_adopt(x, k));
    if (q->version == 0) {
        TRY(named_change_save(x, k));
    }
    return restrict_run(&x->store, q);
}

static enum err run_adopted(const struct record_store *s, struct restrict_request q)
{
    struct named_change x = { .store = *s, .name = q.name, .arg = &q };
    TRY(named_change_run(&x, attempt_adopted, NULL));
    /* This adds the HMAC secret. If it fails, the first HMAC or the next change does. */
    (void)ringkeep_named_configure(s->client, s->keyring_id, q.name, 0, NULL, NULL);
    return ERR_OK;
}

static enum err run_approved(const struct record_store *s,
                             const struct restrict_request *q,
                             struct bytes ids)
{
    CLIENT_GRANT_SCOPED grant = { 0 };
    uint8_t encoded[RESTRICTION_CHANGE_SIZE];
    const struct client_intent intent = { .action = APPROVAL_TO_RESTRICT,
                                          .ids = ids,
                                          .argument =
                                              restriction_change_encode(&q->change, encoded) };
    TRY(client_grant_begin(&grant, s->client, s->keyring_id, &intent));
    if (q->adopts) {
        return run_adopted(s, *q);
    }
    return restrict_run(s, q);
}

enum err named_deactivate(const struct record_store *s, const uint8_t id[ID_SIZE])
{
    const struct restrict_request q = { .object_id = id,
                                        .change = { .parts = RESTRICTION_DEACTIVATED,
                                                    .state.flags = RESTRICTION_DEACTIVATED } };
    uint64_t since_s = 0;
    TRY(client_rules_since(s->client, s->keyring_id, &since_s));
    if (since_s == 0) {
        return ERR_OK;
    }
    return run_approved(s, &q, bytes_of(id, ID_SIZE));
}

int ringkeep_restrict(struct ringkeep_client *c,
                      const uint8_t keyring_id[16],
                      const uint8_t object_id[16],
                      enum ringkeep_key_state state,
                      enum ringkeep_protection protection)
{
    const struct record_store s = { c, keyring_id };
    const struct restrict_request q = { .object_id = object_id };
    return (int)named_restrict(&s, q, state, protection);
}

/* An adoption denies the key's deletion, which must not wait until after its protection is gone. */
static enum err deny_instead(const struct record_store *s, struct restriction_change *change)
{
    uint64_t since_s = 0;
    TRY(client_rules_since(s->client, s->keyring_id, &since_s));
    if (since_s != 0) {
        change->parts |= RESTRICTION_DENIED;
        change->state.flags |= RESTRICTION_DENIED;
        change->state.deletion_counter = change->state.protection_counter;
    }
    return ERR_OK;
}

enum err named_restrict(const struct record_store *s,
                        struct restrict_request q,
                        enum ringkeep_key_state state,
                        enum ringkeep_protection protection)
{
    NAMED_KEY_SCOPED k = { .oldest = 0 };
    PLAN_SCOPED p = { .store = s, .request = &q, .key = &k };
    TRY(prepare_change(s, state, protection, &q.change));
    if (q.name == NULL && q.object_id != NULL) {
        return run_approved(s, &q, bytes_of(q.object_id, ID_SIZE));
    }
    if (q.version != 0 && protection != RINGKEEP_PROTECTION_UNCHANGED) {
        client_text_set("protection applies to the whole key: leave out the version");
        return ERR_USAGE;
    }
    TRY(named_load(s, q.name, RINGKEEP_LINEARIZABLE, &k));
    /* A record that a later rotation created would pass one version's state on to every version. */
    q.adopts = k.shown.revision == 0 && (q.adopts || q.version != 0);
    if (q.adopts && protection == RINGKEEP_PROTECTION_OFF) {
        TRY(deny_instead(s, &q.change));
    }
    TRY(list_parts(&p));
    const struct ringkeep_named_version v =
        named_version(&k, q.version != 0 ? q.version : k.shown.latest_version);
    q.object_id = v.key_id;
    return run_approved(s, &q, buf_bytes(&p.ids));
}

int ringkeep_named_restrict(struct ringkeep_client *c,
                            const uint8_t keyring_id[16],
                            const char *name,
                            uint32_t version,
                            enum ringkeep_key_state state,
                            enum ringkeep_protection protection)
{
    const struct restrict_request q = { .name = name, .version = version };
    return (int)named_restrict(&(struct record_store){ c, keyring_id }, q, state, protection);
}
