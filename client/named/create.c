/* SPDX-License-Identifier: Apache-2.0 */
/* Creates a named key, by generating its first version or by importing all its versions. */
#include <string.h>
#include <sys/param.h>

#include "base/random.h"
#include "client/base/limits.h"
#include "client/base/text.h"
#include "client/cluster_version.h"
#include "client/named/change.h"
#include "client/named/discard.h"
#include "client/named/import.h"
#include "client/transaction.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/version.h"

struct creation {
    const struct ringkeep_named_params *params;
    unsigned traits;
    const struct named_import *import;
    bool omits_chains;
    bool marked; /* this call has stored the record of an unfinished import */
};

static enum err describe_new(const struct named_change *x, struct named_key *k)
{
    const struct creation *c = x->arg;
    if (named_label_stem(x->name) > 0) {
        client_text_set("names that end in @ and a number are reserved for versions");
        return ERR_USAGE;
    }
    memcpy(k->instance, x->instance, ID_SIZE);
    k->rotated_s = named_now_s();
    k->shown.settings.rotate_period_s = c->params->rotate_period_s;
    k->traits = c->traits;
    TRY(named_check_settings(k, &k->shown.settings));
    return named_set_type(k, c->params);
}

/* A new key is bound by its rules, unless the cluster can still return to release 1.0.0. The
 * creation itself reports an absent keyring. */
static enum err bind_rules(const struct record_store *s, struct named_key *k)
{
    uint64_t since_s = 0;
    TRY(client_rules_since(s->client, s->keyring_id, &since_s));
    if (since_s != 0) {
        k->rules.retirement_counter = k->rules.deletion_counter = named_now_us();
    }
    return ERR_OK;
}

/* A conflict can also mean that a public object occupies the record's id. */
static enum err commit_new(struct named_change *x,
                           struct named_key *k,
                           const struct named_writes *writes)
{
    uint8_t id[ID_SIZE];
    const enum err e = named_change_commit(x, k, writes);
    if (e == ERR_CONFLICT && k->shown.revision == 0) {
        record_id_of_key(x->name, id);
        (void)!record_evict(&x->store, id);
    }
    return e;
}

/* -- generating -- */

static enum err generate_first(struct named_change *x, struct named_key *k)
{
    TRY(named_add_version(k, named_now_s()));
    TRY(named_generate_key(&x->store, k, 1));
    return named_generate_hmac(&x->store, k, 1);
}

static enum err try_creation(struct named_change *x, struct named_key *k)
{
    /* In an HA group, `mark` reserves the name, even if an interrupted caller has: that may have
     * reached only some keyrings. */
    static const struct named_writes writes = { .mark = named_change_save,
                                                .build = generate_first,
                                                .publish = named_change_save };
    const bool importing = named_has(&k->shown, KEY_IMPORTING);
    TRY(named_check_not_returning(k));
    if (importing && !k->deleting && named_now_s() < k->rotated_s + LIMIT_NAMED_IMPORT_S) {
        client_text_set(
            "a key with this name is being imported; if that was interrupted, repeat the import");
        return ERR_WRONG_STATE;
    }
    if (k->deleting || importing) {
        TRY(named_remove_unfinished(x, k));
        random_fill(random_system(), x->instance, ID_SIZE);
        return ERR_CONFLICT;
    }
    if (k->shown.latest_version == 0) {
        TRY(bind_rules(&x->store, k));
        if (k->shown.revision == 0) {
            _Static_assert(COMMAND_WITH_BOUND_CONTEXT == COMMAND_WITH_KEY_RULES, "one test serves");
            TRY(describe_new(x, k));
            k->context_since = restriction_is_set(k->rules) && !k->shown.derived ? 1 : 0;
        }
        TRY(commit_new(x, k, &writes));
    }
    REQUIRE(id_equal(k->instance, x->instance), ERR_EXISTS);
    return ERR_OK;
}

int ringkeep_named_create(struct ringkeep_client *c,
                          const uint8_t keyring_id[16],
                          const char *name,
                          const struct ringkeep_named_params *params,
                          struct ringkeep_named **out)
{
    static const struct ringkeep_named_params defaults;
    struct creation creation = { .params = params == NULL ? &defaults : params };
    struct named_change x = { .store = { c, keyring_id }, .name = name, .arg = &creation };
    return (int)named_change_run(&x, try_creation, out);
}

enum err named_create(const struct record_store *s,
                      const char *name,
                      const struct ringkeep_named_params *params,
                      unsigned traits)
{
    struct creation c = { .params = params, .traits = traits };
    struct named_change x = { .store = *s, .name = name, .arg = &c };
    return named_change_run(&x, try_creation, NULL);
}

/* -- importing -- */

/* The record lists all versions from the start, so that any caller can remove a partial import. */
static enum err mark_importing(struct named_change *x, struct named_key *k)
{
    struct creation *c = x->arg;
    TRY(named_change_save(x, k));
    c->marked = true;
    return ERR_OK;
}

static enum err discard_new(struct named_change *x, struct named_key *k)
{
    TRY(named_remove_unfinished(x, k));
    return named_discard(&x->store, bytes_of(x->instance, ID_SIZE));
}

/* A chain that is refused must not cost the key, so the import then starts again without them. */
static enum err stage_chains(struct named_change *x, const struct named_key *k)
{
    struct creation *c = x->arg;
    if (c->import->store_chains == NULL || c->omits_chains || !transaction_is_staging(&x->store)) {
        return ERR_OK;
    }
    const enum err e = c->import->store_chains(&x->store, &k->shown, c->import);
    c->omits_chains = e != ERR_OK && err_class_of(e) == ERR_CLASS_CALLER;
    REQUIRE(!c->omits_chains, ERR_CONFLICT);
    return e;
}

static enum err store_versions(struct named_change *x, struct named_key *k)
{
    const struct named_import *im = ((const struct creation *)x->arg)->import;
    for (uint32_t version = k->oldest; version <= k->shown.latest_version; version++) {
        const struct named_material *m = &im->versions[version - k->oldest];
        const struct record_object object = { .material = buf_bytes(&m->key),
                                              .wrapping = im->wrapping };
        const enum err e = named_store_key(&x->store, k, version, object);
        if (im->wrapping == NULL &&
            (e == ERR_TEMPLATE || e == ERR_ATTRIBUTE || e == ERR_KEY_SIZE)) {
            client_text_set("version %u is not a valid %s key, so nothing was imported", version,
                            k->shown.type);
        }
        TRY(e);
        TRY(named_store_hmac(&x->store, k, version, buf_bytes(&m->hmac)));
    }
    TRY(stage_chains(x, k));
    k->traits &= ~(unsigned)KEY_IMPORTING;
    return named_change_save(x, k);
}

static enum err try_import(struct named_change *x, struct named_key *k)
{
    const struct creation *c = x->arg;
    const struct named_import *im = c->import;
    REQUIRE(!named_is_usable(k), ERR_EXISTS);
    TRY(named_check_not_returning(k));
    if (c->marked && !id_equal(x->instance, k->instance)) {
        client_text_set("another caller imported or deleted this name at the same time");
        return ERR_WRONG_STATE;
    }
    if (k->shown.revision != 0) {
        TRY(named_remove_unfinished(x, k));
        /* If the role or a rule forbids the purge, the grace period frees the space. */
        if ((k->traits & (KEY_IMPORTING | KEY_RETURNING)) == KEY_IMPORTING) {
            (void)!named_discard(&x->store, bytes_of(k->instance, ID_SIZE));
        }
        return ERR_CONFLICT;
    }
    k->shown.settings = im->settings;
    k->shown.imported = true;
    k->oldest = MAX(im->settings.min_available_version, 1);
    k->shown.latest_version = k->oldest - 1;
    for (const struct named_material *m = im->versions; m < im->versions + im->count; m++) {
        const uint64_t created_s = m->created_s != 0 ? m->created_s : named_now_s();
        TRY(named_add_version(k, created_s));
    }
    TRY(describe_new(x, k));
    if (!im->binds_later) {
        TRY(bind_rules(&x->store, k));
    }
    const size_t parts = 1u + k->pair + (k->shown.key_type != CKK_GENERIC_SECRET);
    const struct named_writes writes = { .mark = mark_importing,
                                         .build = store_versions,
                                         .undo = discard_new,
                                         .objects = parts * im->count + 1,
                                         .if_large = TRANSACTION_SINGLY };
    return commit_new(x, k, &writes);
}

enum err named_import(const struct record_store *s,
                      const char *name,
                      const struct named_import *import,
                      struct ringkeep_named **out)
{
    struct creation c = { .params = &import->params,
                          .traits = import->traits | KEY_IMPORTING | KEY_FROM_VAULT,
                          .import = import };
    struct named_change x = { .store = *s, .name = name, .arg = &c };
    return named_change_run(&x, try_import, out);
}
