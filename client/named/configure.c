/* SPDX-License-Identifier: Apache-2.0 */
/* Changes the settings of a named key, and trims its versions. */
#include "client/named/configure.h"

#include <sys/param.h>

#include "client/base/text.h"
#include "client/link/virtual.h"
#include "client/named/change.h"
#include "client/named/shared.h"
#include "client/ringkeep_ha.h"
#include "client/transaction.h"

struct configuration {
    unsigned fields;
    const struct ringkeep_named_settings *settings;
    struct ringkeep_named_settings wanted; /* merged with the key's */
    bool destroyed;                        /* a single write has destroyed an object */
    bool partial;                          /* members of an HA group may miss the change */
};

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
    if (c->fields != 0) {
        k->shown.settings = c->wanted;
        k->configured = MAX(named_now_s(), k->configured + 1);
    }
}

static enum err save_settings(struct named_change *x, struct named_key *k)
{
    TRY(named_complete_adoption(x, k));
    take_wanted(x->arg, k);
    return named_change_save(x, k);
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
                               .value = buf_bytes(&value)));
    k->shown.revision = x->record.revision;
    return ERR_OK;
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

static enum err try_configuration(struct named_change *x, struct named_key *k)
{
    struct configuration *c = x->arg;
    TRY(prepare(c, k));
    if ((c->fields & RINGKEEP_SET_MIN_AVAILABLE) != 0 &&
        c->wanted.min_available_version > k->oldest) {
        TRY(named_select_versions(x, c->wanted.min_available_version - 1));
        const struct named_writes writes = { .mark = save_settings,
                                             .build = trim,
                                             .undo = withdraw_trim,
                                             .objects = x->selected.count,
                                             .if_large = TRANSACTION_SINGLY };
        return named_change_commit(x, k, &writes);
    }
    TRY(named_change_adopt(x, k));
    if (k->lacks_hmac) {
        return named_change_commit(x, k, &(struct named_writes){ .build = save_settings });
    }
    if (c->fields == 0 && x->adopted_revision == 0) { /* a new record has yet to inherit */
        return ERR_OK;
    }
    if (c->partial && x->adopted_revision == 0) {
        return save_where_reachable(x, k);
    }
    return save_settings(x, k);
}

int ringkeep_named_configure(struct ringkeep_client *c,
                             const uint8_t keyring_id[16],
                             const char *name,
                             unsigned fields,
                             const struct ringkeep_named_settings *settings,
                             struct ringkeep_named **out)
{
    const bool partial = (fields & RINGKEEP_SET_WHERE_REACHABLE) != 0;
    struct configuration configuration = { .fields = fields & ~RINGKEEP_SET_WHERE_REACHABLE,
                                           .settings = settings,
                                           .partial = partial && client_is_virtual(c, keyring_id) };
    struct named_change x = { .store = { c, keyring_id }, .name = name, .arg = &configuration };
    REQUIRE(configuration.fields == 0 || settings != NULL, ERR_USAGE);
    return (int)named_change_run(&x, try_configuration, out);
}
