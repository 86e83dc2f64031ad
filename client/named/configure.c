/* SPDX-License-Identifier: Apache-2.0 */
/* Changes the settings of a named key, and trims its versions. */
#include "client/named/configure.h"

#include <sys/param.h>

#include "client/base/text.h"
#include "client/link/virtual.h"
#include "client/named/change.h"
#include "client/named/enforce.h"
#include "client/named/shared.h"
#include "client/include/ringkeep_ha.h"
#include "client/transaction.h"

struct configuration {
    unsigned fields;
    const struct ringkeep_named_settings *settings;
    struct ringkeep_named_settings wanted; /* merged with the key's */
    bool destroyed;                        /* a single write has destroyed an object */
    bool partial;                          /* members of an HA group may miss the change */
    struct named_configuration *request;
    struct enforcement enforcement;
};
static void configuration_drop(struct configuration *c)
{
    enforcement_drop(&c->enforcement);
}

enum err named_check_settings(const struct named_key *k, const struct ringkeep_named_settings *s)
{
    const char *problem = named_settings_problem(s, k->shown.latest_version);
    if (problem != NULL) {
        client_text_set("%s", problem);
        return ERR_USAGE;
    }
    if (s->rotate_period_s == 0) {
        return ERR_OK;
    }
    return named_check_rotates(k);
}

static enum err merge(const struct configuration *c, struct ringkeep_named_settings *to)
{
    const struct ringkeep_named_settings *from = c->settings;
    if ((c->fields & RINGKEEP_SET_MIN_DECRYPTION) != 0) {
        if (from->min_decryption_version == 0) {
            to->min_decryption_version = 1;
        } else {
            to->min_decryption_version = from->min_decryption_version;
        }
    }
    if ((c->fields & RINGKEEP_SET_MIN_ENCRYPTION) != 0) {
        to->min_encryption_version = from->min_encryption_version;
    }
    if ((c->fields & RINGKEEP_SET_ROTATE_PERIOD) != 0) {
        to->rotate_period_s = from->rotate_period_s;
    }
    if ((c->fields & RINGKEEP_SET_DELETION_ALLOWED) != 0) {
        to->deletion_allowed = from->deletion_allowed;
    }
    if ((c->fields & RINGKEEP_SET_MIN_AVAILABLE) != 0) {
        if (from->min_available_version < to->min_available_version) {
            client_text_set("the versions below %u are already trimmed", to->min_available_version);
            return ERR_USAGE;
        }
        to->min_available_version = from->min_available_version;
    }
    return ERR_OK;
}

static void take_wanted(const struct configuration *c, struct named_key *k)
{
    k->rules = c->enforcement.record;
    if (c->fields != 0) {
        k->shown.settings = c->wanted;
        k->configured = MAX(named_now_s(), k->configured + 1);
    }
}

/* Settings alone can be merged later, unlike a new record or a new object. */
static enum err save_where_reachable(struct named_change *x, struct named_key *k)
{
    BUF_SCOPED value = { 0 };
    take_wanted(x->arg, k);
    x->record.revision = k->shown.revision;
    TRY(named_encode(k, &value));
    TRY((enum err)VIRTUAL_CALL(x->store.client, x->store.keyring_id, VIRTUAL_RECORD_PUT,
                               .record = &x->record, .token = true, .partial = true,
                               .rules = &k->rules, .value = buf_bytes(&value)));
    k->shown.revision = x->record.revision;
    return ERR_OK;
}

static enum err save_settings(struct named_change *x, struct named_key *k)
{
    const struct configuration *c = x->arg;
    if (c->partial && !k->lacks_hmac && x->adopted_revision == 0 &&
        (c->fields & RINGKEEP_SET_MIN_AVAILABLE) == 0) {
        return save_where_reachable(x, k);
    }
    take_wanted(c, k); /* first, so that a new HMAC secret gets the rules */
    TRY(named_complete_adoption(x, k));
    return named_change_save(x, k);
}

/* In single writes the record comes first, so that no rotation escapes the rules. */
static enum err save_and_enforce(struct named_change *x, struct named_key *k)
{
    const struct configuration *c = x->arg;
    if (transaction_is_staging(&x->store)) {
        TRY(save_settings(x, k));
    }
    return enforcement_write(&c->enforcement, &x->store, x->name);
}

/* This is unconditional, because frequent rotations would starve a long series of single writes. */
static enum err destroy_item(void *arg, const struct inventory_item *item)
{
    const struct named_change *x = arg;
    struct configuration *c = x->arg;
    TRY((enum err)ringkeep_destroy(x->store.client, x->store.keyring_id, item->id));
    c->destroyed = c->destroyed || !transaction_is_staging(&x->store);
    return ERR_OK;
}

static enum err trim(struct named_change *x, struct named_key *k)
{
    const struct configuration *c = x->arg;
    const uint32_t keep = c->wanted.min_available_version;
    TRY(named_keep_unshared(&x->store, &x->selected, x->name));
    TRY(named_destroy_items(&x->store, &x->selected, destroy_item, x));
    TRY(enforcement_write(&c->enforcement, &x->store, x->name));
    buf_consume(&k->created, sizeof(uint64_t) * (keep - k->oldest));
    k->oldest = keep;
    const enum err e = save_settings(x, k);
    if (e == ERR_CONFLICT && !transaction_is_staging(&x->store)) {
        return ERR_OK; /* the mark has retired the versions, and the next trim updates `oldest` */
    }
    return e;
}

static enum err withdraw_trim(struct named_change *x, struct named_key *k)
{
    const struct configuration *c = x->arg;
    if (c->destroyed) {
        return ERR_OK;
    }
    k->rules = c->enforcement.record;
    return named_change_save(x, k);
}

static enum err prepare(struct configuration *c, const struct named_key *k)
{
    TRY(named_check_not_returning(k));
    REQUIRE(named_is_usable(k), ERR_NOTFOUND);
    c->wanted = k->shown.settings;
    TRY(merge(c, &c->wanted));
    return named_check_settings(k, &c->wanted);
}

enum err named_check_configuration(const struct ringkeep_named *key,
                                   unsigned fields,
                                   const struct ringkeep_named_settings *settings)
{
    struct configuration c = { .fields = fields, .settings = settings };
    return prepare(&c, (const struct named_key *)key);
}

static uint32_t rules_of(const struct configuration *c)
{
    if (c->request->enforces) {
        return RESTRICTION_RULES;
    }
    return ((c->fields & (RINGKEEP_SET_MIN_DECRYPTION | RINGKEEP_SET_MIN_ENCRYPTION)) != 0
                ? RESTRICTION_RETIRED
                : 0u) |
           ((c->fields & RINGKEEP_SET_DELETION_ALLOWED) != 0 ? RESTRICTION_DENIED : 0u);
}

static enum err plan_rules(struct named_change *x, const struct named_key *k)
{
    struct configuration *c = x->arg;
    struct named_configuration *q = c->request;
    TRY(enforcement_plan(&c->enforcement, &x->store, k, &c->wanted, rules_of(c), !q->enforces));
    q->binds = c->enforcement.binds || (q->enforces && c->enforcement.count > 0);
    if (q->stops == NULL) {
        return ERR_OK;
    }
    return enforcement_list_stops(&c->enforcement, q->stops);
}

static enum err try_configuration(struct named_change *x, struct named_key *k)
{
    struct configuration *c = x->arg;
    TRY(prepare(c, k));
    REQUIRE(!c->request->enforces || k->shown.revision != 0, ERR_NOTFOUND);
    TRY(plan_rules(x, k));
    if (c->request->dry_run || (c->request->enforces && !c->request->binds)) {
        return ERR_OK;
    }
    TRY(enforcement_approve(&c->enforcement, &x->store));
    if ((c->fields & RINGKEEP_SET_MIN_AVAILABLE) != 0 &&
        c->wanted.min_available_version > k->oldest) {
        TRY(named_select_versions(x, c->wanted.min_available_version - 1));
        const struct named_writes writes = { .mark = save_settings,
                                             .build = trim,
                                             .undo = withdraw_trim,
                                             .objects = x->selected.count + c->enforcement.count,
                                             .if_large = TRANSACTION_SINGLY };
        return named_change_commit(x, k, &writes);
    }
    TRY(named_change_adopt(x, k));
    if (c->enforcement.count > 0) {
        const struct named_writes writes = { .mark = save_settings,
                                             .build = save_and_enforce,
                                             .objects = c->enforcement.count + 1,
                                             .if_large = TRANSACTION_SINGLY };
        TRY(named_change_commit(x, k, &writes));
        k->shown.settings = c->wanted; /* in single writes, `build` has not saved them */
        return ERR_OK;
    }
    if (k->lacks_hmac) {
        return named_change_commit(x, k, &(struct named_writes){ .build = save_settings });
    }
    if (c->fields == 0 && !c->request->enforces && x->adopted_revision == 0) {
        return ERR_OK; /* only a new record has yet to inherit */
    }
    return save_settings(x, k);
}

enum err named_configure(const struct record_store *s,
                         const char *name,
                         struct named_configuration *q,
                         struct ringkeep_named **out)
{
    __attribute__((cleanup(configuration_drop))) struct configuration c = {
        .fields = q->fields & ~RINGKEEP_SET_WHERE_REACHABLE,
        .settings = q->settings,
        .partial = (q->fields & RINGKEEP_SET_WHERE_REACHABLE) != 0 &&
                   client_is_virtual(s->client, s->keyring_id),
        .request = q
    };
    struct named_change x = { .store = *s, .name = name, .arg = &c };
    REQUIRE(c.fields == 0 || c.settings != NULL, ERR_USAGE);
    return named_change_run(&x, try_configuration, out);
}

int ringkeep_named_configure(struct ringkeep_client *c,
                             const uint8_t keyring_id[16],
                             const char *name,
                             unsigned fields,
                             const struct ringkeep_named_settings *settings,
                             struct ringkeep_named **out)
{
    struct named_configuration q = { .fields = fields, .settings = settings };
    return (int)named_configure(&(struct record_store){ c, keyring_id }, name, &q, out);
}
