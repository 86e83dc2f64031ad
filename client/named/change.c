/* SPDX-License-Identifier: Apache-2.0 */
/* Creates, imports, rotates, configures and deletes named keys. Each change reads the key's record,
 * takes effect with one conditional write of it, and starts again after a conflict. Any caller
 * completes what an interrupted one began (client/named/key.h). */
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/clock.h"
#include "base/random.h"
#include "client/base/text.h"
#include "client/entry/entry.h"
#include "client/base/limits.h"
#include "client/named/destroy.h"
#include "client/named/import.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"

#define TEXT_SIZE 512u

struct change {
    struct record_store store;
    const char *name;
    unsigned flags; /* rotation flags, or the mask of fields in `settings` */
    const struct ringkeep_named_params *params;
    const struct ringkeep_named_settings *settings;
    uint8_t instance[ID_SIZE]; /* instance id for a record that this call creates */
    const struct named_import *import;
    unsigned traits;         /* of a new key */
    uint32_t stored_version; /* the version whose key this call has imported */
    uint32_t next_version;   /* the version that named_import_next adds */
    bool committed;
    uint64_t adopted_revision; /* revision of the record created for an ordinary key */
    struct client_grant grant;
    struct ringkeep_record guard; /* destructions require this record revision */
    size_t destroyed;
    struct ringkeep_named_settings previous; /* settings to restore if a trim is refused */
    uint64_t previous_configured;
};
/* One attempt at a change. If the name is unused, k has no revision and no version. */
typedef enum err (*step_cb)(struct change *x, struct named_key *k);

static uint64_t now_s(void)
{
    return clock_wall_s(clock_system());
}

/* A random pause keeps competing callers from colliding in lockstep. */
static void back_off(void)
{
    uint8_t share = 0;
    random_fill(random_system(), &share, 1);
    const struct timespec pause = { 0, (long)LIMIT_NAMED_PAUSE_MS * 1000000L / UINT8_MAX * share };
    (void)nanosleep(&pause, NULL);
}

static enum err repeat(struct change *x, step_cb step, struct ringkeep_named **out)
{
    NAMED_KEY_SCOPED k = { .oldest = 0 };
    random_fill(random_system(), x->instance, ID_SIZE);
    for (unsigned i = 0; i < LIMIT_NAMED_ATTEMPTS; i++) {
        enum err e = named_load(&x->store, x->name, RINGKEEP_LINEARIZABLE, &k);
        if (e == ERR_OK || e == ERR_NOTFOUND) {
            e = step(x, &k);
        }
        if (e != ERR_CONFLICT) {
            TRY(e);
            return named_move_to_heap(&k, out);
        }
        back_off();
    }
    return ERR_CONFLICT;
}

static enum err run(struct change *x, step_cb step, struct ringkeep_named **out)
{
    const enum err e = repeat(x, step, out);
    client_grant_end(&x->grant);
    return e;
}

static enum err save(const struct change *x, struct named_key *k)
{
    BUF_SCOPED value = { 0 };
    struct ringkeep_record record = named_record(k);
    if (record.revision == 0) {
        memcpy(k->instance, x->instance, ID_SIZE);
        k->rotated_s = now_s();
    }
    TRY(named_encode(k, &value));
    TRY((enum err)ringkeep_record_put(x->store.client, x->store.keyring_id, &record, value.data,
                                      value.size));
    k->shown.revision = record.revision;
    return ERR_OK;
}

/* Runs a cleanup after a refusal, and keeps the refusal's explanation. */
static enum err undo(struct change *x, struct named_key *k, step_cb cleanup, enum err e)
{
    char text[TEXT_SIZE];
    if (e == ERR_OK || e == ERR_CONFLICT || err_class_of(e) != ERR_CLASS_CALLER) {
        return e;
    }
    const bool own = client_text_states_cause(e);
    (void)snprintf(text, sizeof text, "%s", client_text_get());
    (void)cleanup(x, k);
    if (own) {
        client_text_set("%s", text);
    } else {
        client_text_set_foreign(text);
    }
    return e;
}

static enum err check_settings(const struct ringkeep_named_settings *s, uint32_t latest)
{
    const char *problem = named_settings_problem(s, latest);
    if (problem != NULL) {
        client_text_set("%s", problem);
    }
    REQUIRE(problem == NULL, ERR_USAGE);
    return ERR_OK;
}

/* -- destroying ------------------------------------------------------------------------------ */

/* Gathers the versions up to `last`, checks that they are destroyable, and obtains approval. */
static enum err prepare_destruction(struct change *x, uint32_t last, struct inventory *v)
{
    const enum err e = named_gather_versions(&x->store, x->name, 1, last, v);
    REQUIRE(e != ERR_NOTFOUND, ERR_CONFLICT);
    TRY(e);
    const struct entry_store entries = { .client = x->store.client,
                                         .keyring_id = x->store.keyring_id };
    TRY(entry_spare_issuers(&entries, v));
    return named_destroy_prepare(&x->store, v, &x->grant);
}

/* A deletion can be withdrawn, so it destroys only while the record is unchanged. A trim destroys
 * unconditionally, because frequent rotations would otherwise starve it. */
static enum err destroy_item(void *arg, const struct inventory_item *item)
{
    struct change *x = arg;
    if (x->guard.revision != 0) {
        TRY(record_destroy(&x->store, &x->guard, item->id));
    } else {
        TRY((enum err)ringkeep_destroy(x->store.client, x->store.keyring_id, item->id));
    }
    x->destroyed++;
    return ERR_OK;
}

static enum err withdraw_deletion(struct change *x, struct named_key *k)
{
    k->deleting = false;
    return save(x, k);
}

/* Destroys all versions, including one left by an interrupted rotation, and then the record. */
static enum err purge(struct change *x, struct named_key *k)
{
    INVENTORY_SCOPED v = { 0 };
    if (!k->deleting) {
        k->deleting = true;
        TRY(save(x, k));
    }
    x->guard = named_record(k);
    TRY(prepare_destruction(x, UINT32_MAX, &v));
    TRY(named_destroy_items(&x->store, &v, destroy_item, x));
    return (enum err)ringkeep_record_delete(x->store.client, x->store.keyring_id, &x->guard);
}

static enum err delete_step(struct change *x, struct named_key *k)
{
    INVENTORY_SCOPED v = { 0 };
    const bool same = memcmp(x->instance, k->instance, ID_SIZE) == 0;
    if (x->committed && !same) {
        return ERR_OK; /* another caller completed the deletion */
    }
    if (!named_is_usable(k)) {
        REQUIRE(k->shown.revision != 0, ERR_NOTFOUND);
        return purge(x, k);
    }
    if (!k->shown.settings.deletion_allowed) {
        client_text_set(
            "deletion is not allowed for this key: allow it in the key's configuration");
        return ERR_PROHIBITED;
    }
    TRY(prepare_destruction(x, UINT32_MAX, &v));
    k->deleting = true;
    TRY(save(x, k));
    x->committed = true;
    memcpy(x->instance, k->instance, ID_SIZE);
    return undo(x, k, withdraw_deletion, purge(x, k));
}

int ringkeep_named_delete(struct ringkeep_client *c, const uint8_t keyring_id[16], const char *name)
{
    struct change x = { .store = { c, keyring_id }, .name = name };
    return (int)run(&x, delete_step, NULL);
}

/* -- creating and rotating ------------------------------------------------------------------- */

static enum err begin_version(const struct change *x, struct named_key *k)
{
    TRY(named_add_version(k, now_s()));
    return named_generate_key(&x->store, k, k->shown.latest_version);
}

static enum err commit_version(const struct change *x, struct named_key *k)
{
    if (k->lacks_hmac) {
        TRY(named_generate_hmac(&x->store, k, 1));
    }
    k->lacks_hmac = false;
    TRY(named_generate_hmac(&x->store, k, k->shown.latest_version));
    return save(x, k);
}

/* Commits the version that a concurrent or interrupted caller began, and starts again. */
static enum err finish_other_version(const struct change *x, struct named_key *k)
{
    TRY(named_accept_key(&x->store, k, k->shown.latest_version));
    TRY(commit_version(x, k));
    return ERR_CONFLICT;
}

static enum err check_rotates(const struct named_key *k)
{
    if (named_has(&k->shown, KEY_NO_ROTATION)) {
        client_text_set("the key was imported without allow_rotation: add versions with transit's "
                        "import_version");
        return ERR_USAGE;
    }
    return ERR_OK;
}

static enum err reserve_name(const struct change *x, struct named_key *k)
{
    if (named_label_stem(x->name) > 0) {
        client_text_set("names that end in @ and a number are reserved for versions");
        return ERR_USAGE;
    }
    k->shown.settings.rotate_period_s = x->params->rotate_period_s;
    k->traits = x->traits;
    TRY(check_settings(&k->shown.settings, k->shown.latest_version));
    if (x->params->rotate_period_s != 0) {
        TRY(check_rotates(k));
    }
    TRY(named_set_type(k, x->params));
    return save(x, k);
}

static enum err create_step(struct change *x, struct named_key *k)
{
    const bool importing = named_has(&k->shown, KEY_IMPORTING);
    if (importing && !k->deleting && now_s() < k->rotated_s + LIMIT_NAMED_IMPORT_S) {
        client_text_set(
            "a key with this name is being imported; if that was interrupted, repeat the import");
        return ERR_WRONG_STATE;
    }
    if (k->deleting || importing) {
        TRY(purge(x, k));
        random_fill(random_system(), x->instance, ID_SIZE);
        return ERR_CONFLICT;
    }
    if (k->shown.latest_version == 0) {
        if (k->shown.revision == 0) {
            TRY(reserve_name(x, k));
        }
        TRY(undo(x, k, purge, begin_version(x, k)));
        TRY(undo(x, k, purge, commit_version(x, k)));
    }
    REQUIRE(memcmp(k->instance, x->instance, ID_SIZE) == 0, ERR_EXISTS);
    return ERR_OK;
}

int ringkeep_named_create(struct ringkeep_client *c,
                          const uint8_t keyring_id[16],
                          const char *name,
                          const struct ringkeep_named_params *params,
                          struct ringkeep_named **out)
{
    static const struct ringkeep_named_params defaults;
    struct change x = { .store = { c, keyring_id },
                        .name = name,
                        .params = params == NULL ? &defaults : params };
    return (int)run(&x, create_step, out);
}

enum err named_create(const struct record_store *s,
                      const char *name,
                      const struct ringkeep_named_params *params,
                      unsigned traits)
{
    struct change x = { .store = *s, .name = name, .params = params, .traits = traits };
    return run(&x, create_step, NULL);
}

/* Deletes the record that this call gave an ordinary key, so a refusal leaves the key as it was. */
static enum err withdraw_adoption(struct change *x, struct named_key *k)
{
    const struct ringkeep_record record = named_record(k);
    if (x->adopted_revision != record.revision) {
        return ERR_OK;
    }
    return (enum err)ringkeep_record_delete(x->store.client, x->store.keyring_id, &record);
}

static enum err begin_adoption(struct change *x, struct named_key *k)
{
    if (k->shown.revision == 0) {
        TRY(save(x, k));
        x->adopted_revision = k->shown.revision;
    }
    return ERR_OK;
}

/* Gives an ordinary key its record and its HMAC secret. */
static enum err adopt(struct change *x, struct named_key *k)
{
    TRY(begin_adoption(x, k));
    if (!k->lacks_hmac) {
        return ERR_OK;
    }
    TRY(undo(x, k, withdraw_adoption, named_generate_hmac(&x->store, k, 1)));
    k->lacks_hmac = false;
    return save(x, k);
}

static bool is_due(const struct named_key *k)
{
    return named_is_usable(k) && named_rotate_at(k) != 0 && named_rotate_at(k) <= now_s();
}

static enum err rotate_step(struct change *x, struct named_key *k)
{
    if (!named_is_usable(k)) {
        return ERR_NOTFOUND;
    }
    if ((x->flags & RINGKEEP_NAMED_IF_DUE) != 0 && !is_due(k)) {
        return ERR_OK;
    }
    TRY(check_rotates(k));
    TRY(begin_adoption(x, k));
    const enum err e = begin_version(x, k);
    const enum err result =
        e == ERR_WRONG_STATE && k->shown.imported ? finish_other_version(x, k) : e;
    TRY(undo(x, k, withdraw_adoption, result));
    TRY(commit_version(x, k));
    x->committed = true;
    return ERR_OK;
}

int ringkeep_named_rotate(struct ringkeep_client *c,
                          const uint8_t keyring_id[16],
                          const char *name,
                          unsigned flags,
                          struct ringkeep_named **out)
{
    struct change x = { .store = { c, keyring_id }, .name = name, .flags = flags };
    return (int)run(&x, rotate_step, out);
}

struct schedule {
    struct record_store store;
    unsigned rotated;
    enum err error;
    char text[TEXT_SIZE];
};

static bool rotate_if_due(void *arg, const struct ringkeep_record *record)
{
    NAMED_KEY_SCOPED k = { .oldest = 0 };
    struct schedule *s = arg;
    struct change x = { .store = s->store, .name = record->name, .flags = RINGKEEP_NAMED_IF_DUE };
    enum err e = named_load(&s->store, record->name, 0, &k);
    if (e == ERR_OK && is_due(&k)) {
        e = run(&x, rotate_step, NULL);
    }
    if (x.committed) {
        s->rotated++;
    }
    if (e != ERR_OK && e != ERR_NOTFOUND && s->error == ERR_OK) {
        s->error = e;
        (void)snprintf(s->text, sizeof s->text, "key '%.128s': %.360s", record->name,
                       client_text_states_cause(e) ? client_text_get() : err_text(e));
    }
    return err_class_of(e) == ERR_CLASS_CALLER; /* an outage would fail every other key too */
}

int ringkeep_named_rotate_due(struct ringkeep_client *c,
                              const uint8_t keyring_id[16],
                              unsigned *rotated)
{
    struct schedule s = { .store = { c, keyring_id } };
    const int error = ringkeep_named_list(c, keyring_id, 0, rotate_if_due, &s);
    if (rotated != NULL) {
        *rotated = s.rotated;
    }
    if (s.error != ERR_OK) {
        client_text_set("%s", s.text);
    }
    if (error != 0) {
        return error;
    }
    return (int)s.error;
}

/* -- importing ------------------------------------------------------------------------------- */

static enum err store_key(struct change *x,
                          struct named_key *k,
                          uint32_t version,
                          const struct named_material *m)
{
    const struct record_object object = { .material = buf_bytes(&m->key),
                                          .wrapping = x->import->wrapping };
    bool stored = false;
    const enum err e = named_store_key(&x->store, k, version, object, &stored);
    x->stored_version = stored ? version : 0;
    return e;
}

static enum err store_versions(struct change *x, struct named_key *k)
{
    for (uint32_t version = k->oldest; version <= k->shown.latest_version; version++) {
        const struct named_material *m = &x->import->versions[version - k->oldest];
        const enum err e = store_key(x, k, version, m);
        if (x->import->wrapping == NULL &&
            (e == ERR_TEMPLATE || e == ERR_ATTRIBUTE || e == ERR_KEY_SIZE)) {
            client_text_set("version %u is not a valid %s key, so nothing was imported", version,
                            k->shown.type);
        }
        TRY(e);
        TRY(named_store_hmac(&x->store, k, version, buf_bytes(&m->hmac)));
    }
    return ERR_OK;
}

/* The record lists all versions from the start, so that any caller can remove a partial import. */
static enum err import_step(struct change *x, struct named_key *k)
{
    const struct named_import *im = x->import;
    if (named_is_usable(k)) {
        return ERR_EXISTS;
    }
    if (x->committed && !id_equal(x->instance, k->instance)) {
        client_text_set("another caller imported or deleted this name at the same time");
        return ERR_WRONG_STATE;
    }
    if (k->shown.revision != 0) {
        TRY(purge(x, k));
        return ERR_CONFLICT;
    }
    k->shown.settings = im->settings;
    k->shown.imported = true;
    if (im->settings.min_available_version == 0) {
        k->oldest = 1;
    } else {
        k->oldest = im->settings.min_available_version;
    }
    k->shown.latest_version = k->oldest - 1;
    for (const struct named_material *m = im->versions; m < im->versions + im->count; m++) {
        const uint64_t created_s = m->created_s != 0 ? m->created_s : now_s();
        TRY(named_add_version(k, created_s));
    }
    TRY(reserve_name(x, k));
    x->committed = true;
    TRY(undo(x, k, purge, store_versions(x, k)));
    k->traits &= ~(unsigned)KEY_IMPORTING;
    return save(x, k);
}

enum err named_import(const struct record_store *s,
                      const char *name,
                      const struct named_import *import,
                      struct ringkeep_named **out)
{
    struct change x = { .store = *s,
                        .name = name,
                        .params = &import->params,
                        .import = import,
                        .traits = import->traits | KEY_IMPORTING | KEY_FROM_VAULT };
    return run(&x, import_step, out);
}

static enum err import_version_step(struct change *x, struct named_key *k)
{
    if (!named_is_usable(k) || (x->stored_version != 0 && !id_equal(x->instance, k->instance))) {
        return ERR_NOTFOUND;
    }
    if (x->stored_version != 0 && x->stored_version <= k->shown.latest_version) {
        return ERR_OK; /* committed by an earlier attempt or by another caller */
    }
    if (!k->shown.imported || named_has(&k->shown, KEY_CONVERGENT)) {
        client_text_set("import_version requires an imported key without convergent encryption");
        return ERR_USAGE;
    }
    TRY(begin_adoption(x, k));
    TRY(named_add_version(k, now_s()));
    enum err e = ERR_EXISTS;
    if (x->stored_version == 0) {
        e = store_key(x, k, k->shown.latest_version, x->import->versions);
    }
    if (x->stored_version != 0) {
        memcpy(x->instance, k->instance, ID_SIZE);
    }
    if (e == ERR_EXISTS) {
        TRY(finish_other_version(x, k));
    } else {
        TRY(undo(x, k, withdraw_adoption, e));
    }
    return commit_version(x, k);
}

enum err named_import_version(const struct record_store *s,
                              const char *name,
                              const struct named_import *import)
{
    struct change x = { .store = *s, .name = name, .import = import };
    return run(&x, import_version_step, NULL);
}

static enum err accept_imported(const struct change *x, const struct named_key *k)
{
    BUF_SCOPED attributes = { 0 };
    struct ringkeep_object o;
    bool generated = false;
    const struct ringkeep_named_version v = named_version(k, x->next_version);
    TRY(record_find(&x->store, v.key_id, RINGKEEP_LINEARIZABLE, &attributes, &o));
    if (template_get_bool(buf_bytes(&attributes), CKA_LOCAL, &generated) == ERR_OK && generated) {
        client_text_set("a rotation here has already generated version %u", v.version);
        return ERR_WRONG_STATE;
    }
    return named_accept_key(&x->store, k, v.version);
}

static enum err import_next_step(struct change *x, struct named_key *k)
{
    const struct named_import *im = x->import;
    const uint32_t version = x->next_version, base = im->settings.min_available_version;
    const uint32_t index = version - (base == 0 ? 1 : base);
    REQUIRE(named_is_usable(k) && k->shown.revision != 0, ERR_NOTFOUND);
    if (version <= k->shown.latest_version) {
        return ERR_OK;
    }
    REQUIRE(version == k->shown.latest_version + 1 && index < im->count, ERR_KEY_VERSION);
    const struct named_material *m = &im->versions[index];
    const uint64_t created_s = m->created_s != 0 ? m->created_s : now_s();
    TRY(named_add_version(k, created_s));
    enum err e = store_key(x, k, version, m);
    if (e == ERR_EXISTS) {
        e = accept_imported(x, k);
    }
    TRY(e);
    e = named_store_hmac(&x->store, k, version, buf_bytes(&m->hmac));
    if (e != ERR_EXISTS) {
        TRY(e);
    }
    return save(x, k);
}

enum err named_import_next(const struct record_store *s,
                           const char *name,
                           const struct named_import *import,
                           uint32_t version)
{
    struct change x = { .store = *s, .name = name, .import = import, .next_version = version };
    return run(&x, import_next_step, NULL);
}

/* -- settings -------------------------------------------------------------------------------- */

static enum err merge(const struct change *x, struct ringkeep_named_settings *to)
{
    const struct ringkeep_named_settings *from = x->settings;
    if ((x->flags & RINGKEEP_SET_MIN_DECRYPTION) != 0) {
        if (from->min_decryption_version == 0) {
            to->min_decryption_version = 1;
        } else {
            to->min_decryption_version = from->min_decryption_version;
        }
    }
    if ((x->flags & RINGKEEP_SET_MIN_ENCRYPTION) != 0) {
        to->min_encryption_version = from->min_encryption_version;
    }
    if ((x->flags & RINGKEEP_SET_ROTATE_PERIOD) != 0) {
        to->rotate_period_s = from->rotate_period_s;
    }
    if ((x->flags & RINGKEEP_SET_DELETION_ALLOWED) != 0) {
        to->deletion_allowed = from->deletion_allowed;
    }
    if ((x->flags & RINGKEEP_SET_MIN_AVAILABLE) != 0) {
        if (from->min_available_version < to->min_available_version) {
            client_text_set("the versions below %u are already trimmed", to->min_available_version);
            return ERR_USAGE;
        }
        to->min_available_version = from->min_available_version;
    }
    return ERR_OK;
}

static enum err withdraw_trim(struct change *x, struct named_key *k)
{
    k->shown.settings = x->previous;
    k->configured = x->previous_configured;
    if (x->destroyed != 0) {
        return ERR_OK;
    }
    return save(x, k);
}

/* Destroys the versions below min_available_version, then records that they are gone. */
static enum err finish_trim(struct change *x, struct named_key *k, const struct inventory *v)
{
    const uint32_t keep = k->shown.settings.min_available_version;
    TRY(undo(x, k, withdraw_trim, named_destroy_items(&x->store, v, destroy_item, x)));
    buf_consume(&k->created, sizeof(uint64_t) * (keep - k->oldest));
    k->oldest = keep;
    const enum err e = save(x, k);
    /* the next trim updates the record */
    if (e == ERR_CONFLICT) {
        return ERR_OK;
    }
    return e;
}

static enum err configure_step(struct change *x, struct named_key *k)
{
    INVENTORY_SCOPED v = { 0 };
    struct ringkeep_named_settings wanted = k->shown.settings;
    REQUIRE(named_is_usable(k), ERR_NOTFOUND);
    TRY(merge(x, &wanted));
    TRY(check_settings(&wanted, k->shown.latest_version));
    if (wanted.rotate_period_s != 0) {
        TRY(check_rotates(k));
    }
    const bool trims =
        (x->flags & RINGKEEP_SET_MIN_AVAILABLE) != 0 && wanted.min_available_version > k->oldest;
    if (trims) {
        TRY(prepare_destruction(x, wanted.min_available_version - 1, &v));
    }
    TRY(adopt(x, k));
    if (x->flags == 0) {
        return ERR_OK;
    }
    x->previous = k->shown.settings;
    x->previous_configured = k->configured;
    k->shown.settings = wanted;
    if (k->configured < now_s()) {
        k->configured = now_s();
    } else {
        k->configured = k->configured + 1;
    }
    TRY(save(x, k));
    if (!trims) {
        return ERR_OK;
    }
    return finish_trim(x, k, &v);
}

int ringkeep_named_configure(struct ringkeep_client *c,
                             const uint8_t keyring_id[16],
                             const char *name,
                             unsigned fields,
                             const struct ringkeep_named_settings *settings,
                             struct ringkeep_named **out)
{
    struct change x = {
        .store = { c, keyring_id }, .name = name, .flags = fields, .settings = settings
    };
    return (int)(fields != 0 && settings == NULL ? ERR_USAGE : run(&x, configure_step, out));
}
