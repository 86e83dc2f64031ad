/* SPDX-License-Identifier: Apache-2.0 */
/* Adds a generated or imported version to a named key. An HA group needs no mark here: a version
 * exists once the record lists it, and objects that a caller left become the next version. */
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "client/base/text.h"
#include "client/cluster_version.h"
#include "client/link/virtual.h"
#include "client/named/change.h"
#include "client/named/deleted.h"
#include "client/named/import.h"
#include "client/named/restrict.h"
#include "client/named/revocation.h"
#include "client/named/watch.h"
#include "client/transaction.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"
#include "proto/policy.h"
#include "proto/version.h"

#define TEXT_SIZE 512u

struct rotation {
    unsigned flags;
    const uint32_t *if_version;
    const struct named_import *import;
    uint32_t next_version;     /* the version that named_import_next adds */
    uint32_t stored_version;   /* the version whose key this call has imported and stored */
    uint8_t instance[ID_SIZE]; /* of the key that got it */
    bool foreign;              /* the last attempt completed another caller's version */
    bool binds_context;        /* from this call's version on */
    bool rotated;
};

enum err named_check_rotates(const struct named_key *k)
{
    if (named_has(&k->shown, KEY_NO_ROTATION)) {
        client_text_set("the key was imported without allow_rotation: add versions with transit's "
                        "import_version");
        return ERR_USAGE;
    }
    return ERR_OK;
}

static bool starts_binding(const struct rotation *r, const struct named_key *k)
{
    return r->binds_context && k->context_since == 0 && !k->shown.derived;
}

static enum err check_may_bind(const struct record_store *s)
{
    uint64_t version = 0;
    TRY(client_cluster_version(s->client, s->keyring_id, KEYRINGS_PROBED, &version));
    if (version < COMMAND_WITH_BOUND_CONTEXT) {
        client_text_set(
            "binding the context needs cluster version %u: upgrade all members, and end "
            "any hold with 'ringkeep cluster finalize'",
            (unsigned)COMMAND_WITH_BOUND_CONTEXT);
        return ERR_WRONG_STATE;
    }
    return ERR_OK;
}

static enum err finish_version(struct named_change *x, struct named_key *k)
{
    const struct rotation *r = x->arg;
    if (r->foreign) {
        TRY(named_accept_key(&x->store, k, k->shown.latest_version));
    }
    TRY(named_complete_adoption(x, k));
    return named_generate_hmac(&x->store, k, k->shown.latest_version);
}

static enum err pass_on_state(const struct record_store *s,
                              const uint8_t *id,
                              struct restriction state)
{
    struct restriction own;
    const struct restrict_request q = { .object_id = id, .change.state = state };
    const enum err e = record_read_state(s, id, &own);
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    TRY(e);
    if (restriction_merge(own, state).flags == own.flags) {
        return ERR_OK;
    }
    return restrict_run(s, &q);
}

/* The core gives new objects the key's sealed state, but those that an interrupted caller left may
 * have missed a later one, which arrived from another keyring. */
static enum err publish_version(struct named_change *x, struct named_key *k)
{
    const struct rotation *r = x->arg;
    const struct key_state key = named_state(k);
    struct restriction state = { 0 };
    uint8_t id[ID_SIZE];
    const enum err e = named_restriction(&x->store, &k->shown, 0, &state);
    REQUIRE(e != ERR_NOTFOUND, ERR_CONFLICT);
    TRY(e);
    for (unsigned part = 0; part < KEY_PARTS && restriction_is_set(state); part++) {
        if (key_part_id(&key, key.latest, part, id)) {
            TRY(pass_on_state(&x->store, id, state));
        }
    }
    if (starts_binding(r, k) && !r->foreign) {
        k->context_since = k->shown.latest_version;
    }
    return named_change_save(x, k);
}

static enum err commit_version(struct named_change *x, struct named_key *k, named_step_cb build)
{
    const struct named_writes writes = { .build = build, .publish = publish_version };
    return named_change_commit(x, k, &writes);
}

/* Only the KRCO can list deleted keys, so other roles go by the next version's tombstone. */
static enum err check_next_not_destroyed(const struct record_store *s, const struct named_key *k)
{
    const struct ringkeep_named_version next = named_version(k, k->shown.latest_version + 1);
    bool destroyed = false;
    TRY(named_has_tombstone(s, next.key_id, &destroyed));
    if (destroyed) {
        client_text_set(
            "a deleted key may still hold version %u, so only the KRCO can rotate this key now",
            next.version);
        return ERR_WRONG_STATE;
    }
    return ERR_OK;
}

static enum err check_next_not_deleted(const struct record_store *s, const struct named_key *k)
{
    DELETED_SET_SCOPED d = { 0 };
    const struct ringkeep_named_version first = named_version(k, 1);
    if (ringkeep_login_role(s->client, s->keyring_id) != RINGKEEP_ROLE_KRCO) {
        return check_next_not_destroyed(s, k);
    }
    /* A key that was adopted twice has two instances, which share only version 1. */
    uint8_t ids[2][ID_SIZE];
    const bool shares_first = k->oldest <= 1 && !bytes_all_zero(bytes_of(k->adopted, ID_SIZE));
    key_part_derive_id(k->instance, k->shown.latest_version + 1, KEY_PART_KEY, ids[0]);
    memcpy(ids[1], first.key_id, ID_SIZE);
    const struct deleted_filter filter = { bytes_of(ids, shares_first ? sizeof ids : ID_SIZE), 0 };
    TRY(named_deleted_read_some(s, filter, &d));
    DELETED_EACH (&d, item) {
        struct key_state deleted;
        uint8_t id[ID_SIZE];
        char hex[2 * ID_SIZE + 1];
        if (item->head->kind != STORED_KEY_STATE || item->version != k->shown.latest_version + 1 ||
            key_state_decode(buf_bytes(&item->head->value), &deleted) != ERR_OK) {
            continue;
        }
        if (item->version <= deleted.latest && key_part_id(&deleted, 1, KEY_PART_KEY, id) &&
            id_equal(id, first.key_id)) {
            deleted_shown_id(item->head, id);
            client_text_set("the deleted key %s still holds version %u, so nothing was rotated: "
                            "destroy the restored key and undelete that id, or purge that id if no "
                            "data needs its later versions",
                            hex_from(bytes_of(id, ID_SIZE), hex), item->version);
            return ERR_WRONG_STATE;
        }
    }
    return ERR_OK;
}

/* A key from an older backup must not reuse the number of a version that can be undeleted. */
static enum err check_next_is_free(void *key, const struct keyring_visit *k)
{
    const struct record_store *s = &(struct record_store){ k->client, k->id };
    struct ringkeep_policies policies;
    TRY((enum err)ringkeep_policies(s->client, s->keyring_id, &policies));
    if (policies.effective[POLICY_KEY_GRACE_DAYS] == 0) {
        return ERR_OK;
    }
    return check_next_not_deleted(s, key);
}

static enum err add_version(struct named_change *x, struct named_key *k, named_step_cb build)
{
    struct rotation *r = x->arg;
    if (starts_binding(r, k)) {
        TRY(check_may_bind(&x->store));
    }
    TRY(client_each_keyring(x->store.client, x->store.keyring_id, KEYRINGS_REACHABLE,
                            check_next_is_free, k));
    TRY(named_change_adopt(x, k));
    TRY(named_add_version(k, named_now_s()));
    TRY(commit_version(x, k, build));
    REQUIRE(!r->foreign, ERR_CONFLICT);
    r->rotated = true;
    return ERR_OK;
}

/* -- generating -- */

static enum err generate_version(struct named_change *x, struct named_key *k)
{
    struct rotation *r = x->arg;
    const enum err e = named_generate_key(&x->store, k, k->shown.latest_version);
    r->foreign = e == ERR_WRONG_STATE && k->shown.imported;
    if (!r->foreign) {
        TRY(e);
    }
    return finish_version(x, k);
}

static bool is_due(const struct named_key *k)
{
    return named_is_usable(k) && named_rotate_at(k) != 0 && named_rotate_at(k) <= named_now_s();
}

static enum err try_rotation(struct named_change *x, struct named_key *k)
{
    const struct rotation *r = x->arg;
    REQUIRE(named_is_usable(k), ERR_NOTFOUND);
    if (((r->flags & RINGKEEP_NAMED_IF_DUE) != 0 && !is_due(k)) ||
        (r->if_version != NULL && *r->if_version != k->shown.latest_version)) {
        return ERR_OK;
    }
    TRY(named_check_rotates(k));
    return add_version(x, k, generate_version);
}

enum err named_rotate(const struct record_store *s,
                      const char *name,
                      unsigned flags,
                      const uint32_t *if_version,
                      struct ringkeep_named **out)
{
    struct rotation r = { .flags = flags, .if_version = if_version };
    struct named_change x = { .store = *s, .name = name, .arg = &r };
    return named_change_run(&x, try_rotation, out);
}

/* The binding begins with a new version, so the old ciphertexts keep their meaning, as do those of
 * a gateway that has yet to see the change. */
static enum err try_binding(struct named_change *x, struct named_key *k)
{
    REQUIRE(named_is_usable(k), ERR_NOTFOUND);
    if (!starts_binding(x->arg, k)) {
        return ERR_OK;
    }
    if (named_has(&k->shown, KEY_NO_ROTATION)) {
        client_text_set("binding the context adds a version, but the key was imported without "
                        "allow_rotation: send bind_context with transit's import_version");
        return ERR_USAGE;
    }
    return add_version(x, k, generate_version);
}

enum err named_bind_context(const struct record_store *s,
                            const char *name,
                            struct ringkeep_named **out)
{
    struct rotation r = { .binds_context = true };
    struct named_change x = { .store = *s, .name = name, .arg = &r };
    return named_change_run(&x, try_binding, out);
}

int ringkeep_named_rotate(struct ringkeep_client *c,
                          const uint8_t keyring_id[16],
                          const char *name,
                          unsigned flags,
                          struct ringkeep_named **out)
{
    return (int)named_rotate(&(struct record_store){ c, keyring_id }, name, flags, NULL, out);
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
    struct rotation r = { .flags = RINGKEEP_NAMED_IF_DUE };
    struct named_change x = { .store = s->store, .name = record->name, .arg = &r };
    enum err e = named_load(&s->store, record->name, 0, &k);
    if (e == ERR_OK && is_due(&k)) {
        e = named_change_run(&x, try_rotation, NULL);
    }
    if (r.rotated) {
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
    RECORD_NAMES_SCOPED due = { .space = RECORD_SPACE_KEYS };
    struct schedule s = { .store = { c, keyring_id } };
    /* After a failure, the listing decides whether a group can do without one of its keyrings. */
    const int error = watch_find_due(&s.store, &due) == ERR_OK
                          ? (int)record_names_each(&due, rotate_if_due, &s)
                          : ringkeep_named_list(c, keyring_id, 0, rotate_if_due, &s);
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

/* -- importing -- */

static void note_stored(struct rotation *r, const struct named_key *k)
{
    r->stored_version = k->shown.latest_version;
    memcpy(r->instance, k->instance, ID_SIZE);
}

static enum err store_key(struct named_change *x,
                          struct named_key *k,
                          const struct named_material *m)
{
    const struct rotation *r = x->arg;
    const struct record_object object = { .material = buf_bytes(&m->key),
                                          .wrapping = r->import->wrapping };
    return named_store_key(&x->store, k, k->shown.latest_version, object);
}

static enum err import_version(struct named_change *x, struct named_key *k)
{
    struct rotation *r = x->arg;
    enum err e = ERR_EXISTS;
    if (r->stored_version == 0) {
        e = store_key(x, k, r->import->versions);
    }
    r->foreign = e == ERR_EXISTS;
    if (!r->foreign) {
        TRY(e);
    }
    return finish_version(x, k);
}

static enum err try_import_version(struct named_change *x, struct named_key *k)
{
    struct rotation *r = x->arg;
    if (!named_is_usable(k) || (r->stored_version != 0 && !id_equal(r->instance, k->instance))) {
        return ERR_NOTFOUND;
    }
    if (r->stored_version != 0 && r->stored_version <= k->shown.latest_version) {
        if (starts_binding(r, k)) {
            client_text_set("another caller completed version %u without binding the context: "
                            "import a further version",
                            r->stored_version);
            return ERR_WRONG_STATE;
        }
        return ERR_OK; /* committed by an earlier attempt or by another caller */
    }
    if (!k->shown.imported || named_has(&k->shown, KEY_CONVERGENT)) {
        client_text_set("import_version requires an imported key without convergent encryption");
        return ERR_USAGE;
    }
    x->stored = false;
    const enum err e = add_version(x, k, import_version);
    if (x->stored && !r->foreign) {
        note_stored(r, k);
    }
    return e;
}

enum err named_import_version(const struct record_store *s,
                              const char *name,
                              const struct named_import *import)
{
    struct rotation r = { .import = import, .binds_context = import->binds_context };
    struct named_change x = { .store = *s, .name = name, .arg = &r };
    return named_change_run(&x, try_import_version, NULL);
}

static enum err accept_imported(const struct named_change *x, const struct named_key *k)
{
    BUF_SCOPED attributes = { 0 };
    struct ringkeep_object o;
    bool generated = false;
    const struct ringkeep_named_version v = named_version(k, k->shown.latest_version);
    TRY(record_find(&x->store, v.key_id, RINGKEEP_LINEARIZABLE, &attributes, &o));
    if (template_get_bool(buf_bytes(&attributes), CKA_LOCAL, &generated) == ERR_OK && generated) {
        client_text_set("a rotation here has already generated version %u", v.version);
        return ERR_WRONG_STATE;
    }
    return named_accept_key(&x->store, k, v.version);
}

static enum err import_next(struct named_change *x, struct named_key *k)
{
    const struct rotation *r = x->arg;
    const uint32_t index = r->next_version - MAX(r->import->settings.min_available_version, 1);
    REQUIRE(r->next_version == k->shown.latest_version + 1 && index < r->import->count,
            ERR_KEY_VERSION);
    const struct named_material *m = &r->import->versions[index];
    const uint64_t created_s = m->created_s != 0 ? m->created_s : named_now_s();
    TRY(named_add_version(k, created_s));
    enum err e = store_key(x, k, m);
    if (e == ERR_EXISTS) {
        e = accept_imported(x, k);
    }
    TRY(e);
    e = named_store_hmac(&x->store, k, r->next_version, buf_bytes(&m->hmac));
    REQUIRE(e == ERR_OK || e == ERR_EXISTS, e);
    return ERR_OK;
}

static enum err try_import_next(struct named_change *x, struct named_key *k)
{
    const struct rotation *r = x->arg;
    REQUIRE(named_is_usable(k) && k->shown.revision != 0, ERR_NOTFOUND);
    if (r->next_version <= k->shown.latest_version) {
        return ERR_OK;
    }
    if (k->context_since != 0) {
        client_text_set(
            "the key binds the context here, so it would not decrypt what Vault has "
            "encrypted with version %u; copy Vault's with 'ringkeep key import --label'",
            r->next_version);
        return ERR_WRONG_STATE;
    }
    return commit_version(x, k, import_next);
}

enum err named_import_next(const struct record_store *s,
                           const char *name,
                           const struct named_import *import,
                           uint32_t version)
{
    struct rotation r = { .import = import, .next_version = version };
    struct named_change x = { .store = *s, .name = name, .arg = &r };
    return named_change_run(&x, try_import_next, NULL);
}
