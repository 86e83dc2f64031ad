/* SPDX-License-Identifier: Apache-2.0 */
/* Finds objects by their claims, and takes and releases those. */
#include "gateway/kmip/names.h"

#include <stdatomic.h>
#include <stdio.h>
#include <string.h>

#include "client/cluster_version.h"
#include "client/named/key.h"
#include "client/named/kmip_names.h"
#include "proto/version.h"

/* Imported identifiers, which end like versions, have one namespace for all types. */
static struct named_kmip_claim common_claim(const char *name, bool is_public)
{
    struct named_kmip_claim x = { .kind = is_public && named_label_stem(name) == 0
                                              ? STORED_KMIP_PUBLIC_NAME
                                              : STORED_KMIP_NAME };
    (void)snprintf(x.name, sizeof x.name, "%s", name);
    return x;
}

static struct named_kmip_claim own_claim(const struct named_kmip_claim *common, struct bytes owner)
{
    struct named_kmip_claim x = { .kind = common->kind };
    kmip_state_own_claim(x.kind, common->name, owner, x.name);
    return x;
}

static struct ringkeep_record record_of(const struct named_kmip_claim *x)
{
    return (struct ringkeep_record){ stored_row(x->kind)->space, x->name, x->revision };
}

static bool is_public_key(const struct kmip_object *o)
{
    return kmip_number(&o->list, ATTR_TYPE) == KMIP_PUBLIC;
}

/* A draft has no owner yet. */
static struct bytes owner_of(const struct kmip_call *c, const struct kmip_object *o)
{
    const struct ttlv owner = kmip_value(&o->list, ATTR_OWNER);
    return owner.tag != 0 ? owner.value : bytes_of_text(c->owner);
}

static bool has_user(const struct kmip_object *o, struct bytes owner)
{
    const struct kmip_attribute a = kmip_attribute_make(ATTR_OWNER, owner);
    return kmip_contains(&o->list, &a);
}

struct bytes kmip_seeker(const struct kmip_call *c)
{
    return c->config->isolate_clients ? bytes_of_text(c->owner) : KMIP_ANYONE;
}

bool kmip_is_neighbors(const struct kmip_call *c, const struct kmip_object *o, struct bytes owner)
{
    return c->config->applications && owner.data != NULL && !has_user(o, owner) &&
           bytes_start_with(kmip_value(&o->list, ATTR_OWNER).value, KMIP_OWNER_PREFIX);
}

/* -- finding -- */

struct loading {
    struct kmip_call *call;
    unsigned flags;
    struct kmip_object *object;
};

static enum err load_if_holder(void *arg, const char *name, const uint8_t id[ID_SIZE])
{
    const struct loading *l = arg;
    TRY(kmip_load(l->call, id, l->flags, l->object));
    return kmip_state_claims(buf_bytes(&l->object->list.buf), name) ? ERR_OK : ERR_NOTFOUND;
}

/* Returns ERR_NOTFOUND if the claim is free. */
static enum err load_holder(struct kmip_call *c,
                            struct named_kmip_claim *x,
                            unsigned flags,
                            struct kmip_object *o)
{
    return named_kmip_follow(&(struct record_store){ c->client, c->keyring }, x, flags,
                             load_if_holder, &(struct loading){ c, flags, o });
}

static enum err load_only_holder(struct kmip_call *c,
                                 const struct named_kmip_claim *common,
                                 unsigned flags,
                                 struct kmip_object *o)
{
    BUF_SCOPED ids = { 0 };
    struct named_kmip_holders h = { .count = 0 };
    TRY(named_kmip_holders(&(struct record_store){ c->client, c->keyring }, common->kind,
                           common->name, flags, &h));
    REQUIRE(h.count > 0, ERR_NOTFOUND);
    if (h.count == 1) {
        return kmip_load(c, h.at[0].id, flags, o);
    }
    TRY(named_kmip_describe(&h, &ids));
    return KMIP_FAIL(c, KMIP_DENIED,
                     "%zu owners have this name or identifier; select an object by its id: %s",
                     h.count, (const char *)ids.data);
}

/* The common claim goes first, because a gateway of 1.0.0 moves only that one. */
static enum err find(struct kmip_call *c,
                     struct named_kmip_claim *common,
                     struct bytes owner,
                     unsigned flags,
                     struct kmip_object *o)
{
    KMIP_OBJECT_SCOPED other = { 0 };
    const enum err e = load_holder(c, common, flags, o);
    REQUIRE(e == ERR_OK || e == ERR_NOTFOUND, e);
    if (owner.data == NULL) {
        return common->shared ? load_only_holder(c, common, flags, o) : e;
    }
    if (e == ERR_OK && has_user(o, owner)) {
        return ERR_OK;
    }
    struct named_kmip_claim own = own_claim(common, owner);
    const enum err found = load_holder(c, &own, flags, &other);
    REQUIRE(found != ERR_NOTFOUND, e);
    kmip_object_drop(o);
    *o = other;
    other = (struct kmip_object){ 0 };
    return found;
}

enum err kmip_by_uid(
    struct kmip_call *c, const char *uid, struct bytes owner, unsigned flags, struct kmip_object *o)
{
    struct named_kmip_claim common = { .kind = STORED_KMIP_NAME };
    uint8_t id[ID_SIZE];
    const enum err by_id =
        hex_to(uid, id, ID_SIZE) == ERR_OK ? kmip_load(c, id, flags, o) : ERR_NOTFOUND;
    if ((by_id == ERR_OK ? !kmip_is_neighbors(c, o, owner) : by_id != ERR_NOTFOUND) ||
        strlen(uid) > LIMIT_KMIP_ID) {
        return by_id;
    }
    (void)snprintf(common.name, sizeof common.name, "%.*s" KMIP_STATE_ID_SUFFIX, (int)LIMIT_KMIP_ID,
                   uid);
    const enum err e = find(c, &common, owner, flags, o);
    if (e == ERR_OK ? !kmip_is_neighbors(c, o, owner) : e != ERR_NOTFOUND) {
        return e;
    }
    return by_id == ERR_OK ? kmip_load(c, id, flags, o) : ERR_NOTFOUND;
}

enum err kmip_by_name(
    struct kmip_call *c, const char *name, bool is_public, unsigned flags, struct kmip_object *o)
{
    struct named_kmip_claim common = common_claim(name, is_public);
    const enum err e = find(c, &common, kmip_seeker(c), flags, o);
    if (e != ERR_NOTFOUND || common.shared) {
        return e;
    }
    return kmip_by_label(c, name, is_public, flags, o);
}

/* -- claiming -- */

/* Finds the key that holds a name through its label. A renamed key's label holds nothing. */
static enum err load_labeled(struct kmip_call *c,
                             const char *name,
                             bool is_public,
                             struct kmip_object *o)
{
    struct ringkeep_named *key = NULL;
    struct ringkeep_named_version v;
    TRY((enum err)ringkeep_named_get(c->client, c->keyring, name, 0, &key));
    const bool ordinary = key->revision == 0 && named_select(key, 1, RINGKEEP_DECRYPT, &v) == 0;
    ringkeep_named_free(key);
    REQUIRE(ordinary, ERR_USAGE);
    TRY(kmip_load(c, v.key_id, 0, o));
    REQUIRE(o->revision == 0 || (!is_public && kmip_state_claims(buf_bytes(&o->list.buf), name)),
            ERR_NOTFOUND);
    return ERR_OK;
}

/* Members of 1.0.0 would leave shared claims out of a restore. A process has one KMIP keyring. */
static enum err has_own_names(const struct kmip_call *c, bool *out)
{
    static atomic_bool reached;
    uint64_t version = 0;
    if (c->config->applications && !reached) {
        TRY(client_cluster_version(c->client, c->keyring, KEYRINGS_PROBED, &version));
        reached = version >= COMMAND_WITH_OWN_KMIP_NAMES;
    }
    *out = c->config->applications && reached;
    return ERR_OK;
}

struct taking {
    const struct kmip_object *object, *from; /* either may hold the name already */
    bool reassigns;                          /* the object holds it for its last owner */
    struct named_kmip_claim common, own;
    bool wants_own, shares;  /* the object gets an own claim; another keeps the common one */
    uint8_t holder[ID_SIZE]; /* of the common claim afterwards */
};

static struct taking taking_of(const char *name,
                               const struct kmip_object *o,
                               const struct kmip_object *from)
{
    return (struct taking){ o, from, .common = common_claim(name, is_public_key(o)) };
}

static bool is_rival(const struct taking *t, const struct kmip_object *holder)
{
    return !id_equal(holder->id, t->object->id) && !id_equal(holder->id, t->from->id);
}

static enum err fail_taken(struct kmip_call *c,
                           const struct taking *t,
                           const struct kmip_object *holder)
{
    char hex[2][2 * ID_SIZE + 1];
    const bool is_id = named_label_stem(t->common.name) != 0;
    const size_t size = strlen(t->common.name) - (is_id ? strlen(KMIP_STATE_ID_SUFFIX) : 0);
    if (!t->reassigns) {
        return KMIP_FAIL(c, KMIP_INVALID_FIELD, "another object has the %s '%.*s'",
                         is_id ? "identifier" : "name", (int)size, t->common.name);
    }
    return KMIP_FAIL(c, KMIP_INVALID_FIELD,
                     "object %s and the new owner's %s both have the %s '%.*s': %sdestroy one, or "
                     "choose another owner",
                     hex_from(bytes_of(t->object->id, ID_SIZE), hex[0]),
                     hex_from(bytes_of(holder->id, ID_SIZE), hex[1]), is_id ? "identifier" : "name",
                     (int)size, t->common.name, is_id ? "" : "rename or ");
}

/* Reads the claims' revisions, and fails unless the object may have the name. */
static enum err check(struct kmip_call *c, struct taking *t)
{
    KMIP_OBJECT_SCOPED holder = { 0 };
    const struct bytes owner = owner_of(c, t->object);
    bool own_names = false;
    TRY(has_own_names(c, &own_names));
    enum err e = load_holder(c, &t->common, RINGKEEP_LINEARIZABLE, &holder);
    if (e == ERR_NOTFOUND && !t->common.shared) {
        e = load_labeled(c, t->common.name, is_public_key(t->object), &holder);
    }
    REQUIRE(e != ERR_USAGE, fail_taken(c, t, &holder));
    REQUIRE(e == ERR_OK || e == ERR_NOTFOUND, e);
    const bool holds = e == ERR_OK && !is_rival(t, &holder);
    t->shares = e == ERR_OK && !holds;
    if (t->shares &&
        (has_user(&holder, owner) || !(t->common.shared || t->reassigns ||
                                       (own_names && kmip_is_neighbors(c, &holder, owner))))) {
        return fail_taken(c, t, &holder);
    }
    memcpy(t->holder, t->shares ? holder.id : t->object->id, ID_SIZE);
    t->wants_own = own_names || t->shares || t->common.shared;
    if (!t->wants_own) {
        return ERR_OK;
    }
    t->own = own_claim(&t->common, owner);
    e = load_holder(c, &t->own, RINGKEEP_LINEARIZABLE, &holder);
    if (e == ERR_NOTFOUND && !c->config->isolate_clients && !holds && !t->reassigns) {
        e = load_only_holder(c, &t->common, RINGKEEP_LINEARIZABLE, &holder);
    }
    REQUIRE(e != ERR_OK || !is_rival(t, &holder), fail_taken(c, t, &holder));
    return e == ERR_NOTFOUND ? ERR_OK : e;
}

static enum err put(struct kmip_call *c,
                    const struct named_kmip_claim *x,
                    const uint8_t id[ID_SIZE],
                    bool shared)
{
    uint8_t value[KMIP_SHARED_CLAIM] = { [ID_SIZE] = 1 };
    struct ringkeep_record record = record_of(x);
    memcpy(value, id, ID_SIZE);
    return (enum err)ringkeep_record_put(c->client, c->keyring, &record, value,
                                         shared ? KMIP_SHARED_CLAIM : ID_SIZE);
}

/* Rewrites even the object's own claim, so that a concurrent release or takeover of it fails. */
static enum err take(struct kmip_call *c, struct taking t)
{
    enum err e = ERR_CONFLICT;
    for (unsigned i = 0; i < kmip_attempts(c) && e == ERR_CONFLICT; i++) {
        TRY(check(c, &t));
        e = ERR_OK;
        if (!t.common.shared && (t.wants_own || !t.reassigns)) {
            e = put(c, &t.common, t.holder, t.shares);
        }
        if (e == ERR_OK && t.wants_own) {
            e = put(c, &t.own, t.object->id, false);
        }
    }
    return e;
}

static enum err check_unreserved(struct kmip_call *c, const char *name)
{
    if (named_label_stem(name) == 0) {
        return ERR_OK;
    }
    return KMIP_FAIL(c, KMIP_INVALID_FIELD,
                     "names that end in @ and a number are reserved for versions");
}

enum err kmip_check_name(struct kmip_call *c, const char *name, const struct kmip_object *o)
{
    struct taking t = taking_of(name, o, o);
    TRY(check_unreserved(c, name));
    return check(c, &t);
}

enum err kmip_claim(struct kmip_call *c,
                    const char *name,
                    const struct kmip_object *o,
                    const struct kmip_object *from)
{
    TRY(check_unreserved(c, name));
    return take(c, taking_of(name, o, from));
}

bool kmip_next_name(struct bytes *rest, char name[RINGKEEP_NAME_MAX + 1])
{
    for (struct kmip_attribute a; kmip_attribute_next(rest, &a);) {
        char other[RINGKEEP_NAME_MAX + 1];
        struct bytes later = *rest;
        bool is_last = kmip_unique_name(&a, name);
        while (is_last && kmip_attribute_next(&later, &a)) {
            is_last = !kmip_unique_name(&a, other) || strcmp(name, other) != 0;
        }
        if (is_last) {
            return true;
        }
    }
    return false;
}

enum err kmip_claim_all(struct kmip_call *c,
                        const struct kmip_object *o,
                        const struct kmip_object *replaced)
{
    char name[KMIP_STATE_CLAIM];
    struct bytes rest = buf_bytes(&o->list.buf);
    const struct bytes imported = kmip_value(&o->list, ATTR_IMPORTED_ID).value;
    if (imported.size > 0) {
        (void)snprintf(name, sizeof name, "%.*s" KMIP_STATE_ID_SUFFIX, (int)imported.size,
                       (const char *)imported.data);
        TRY(take(c, taking_of(name, o, o)));
    }
    while (kmip_next_name(&rest, name)) {
        if (replaced == NULL || !kmip_state_claims(buf_bytes(&replaced->list.buf), name)) {
            TRY(kmip_claim(c, name, o, o));
        }
    }
    return ERR_OK;
}

enum err kmip_claim_again(struct kmip_call *c,
                          const struct kmip_object *before,
                          const struct kmip_object *o,
                          bool dry)
{
    KMIP_OBJECT_SCOPED holder = { 0 };
    struct bytes rest = buf_bytes(&before->list.buf);
    for (char name[KMIP_STATE_CLAIM]; kmip_state_next_claim(&rest, name);) {
        struct taking t = taking_of(name, o, o);
        t.reassigns = true;
        const enum err e = find(c, &t.common, owner_of(c, before), 0, &holder);
        REQUIRE(e == ERR_OK || e == ERR_NOTFOUND, e);
        if (e == ERR_OK && !is_rival(&t, &holder)) {
            const enum err taken = dry ? check(c, &t) : take(c, t);
            TRY(taken);
        }
    }
    return ERR_OK;
}

void kmip_release(struct kmip_call *c, const struct kmip_object *before, struct bytes after)
{
    KMIP_OBJECT_SCOPED holder = { 0 };
    for (struct kmip_claims i = { .attributes = buf_bytes(&before->list.buf) };
         kmip_claims_next(&i);) {
        struct named_kmip_claim x = { .kind = i.kind };
        if (kmip_state_claims(after, i.name)) {
            continue;
        }
        memcpy(x.name, i.name, sizeof x.name);
        const enum err e = load_holder(c, &x, 0, &holder); /* this sees no staged write */
        const bool is_own = e == ERR_OK && kmip_is_staging(c) && id_equal(holder.id, before->id);
        if (!x.shared && (is_own || (e == ERR_NOTFOUND && x.revision != 0))) {
            const struct ringkeep_record record = record_of(&x);
            (void)ringkeep_record_delete(c->client, c->keyring, &record);
        }
    }
}
