/* SPDX-License-Identifier: Apache-2.0 */
/* Finds and lists named keys, and ordinary keys by their labels. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/limits.h"
#include "client/base/text.h"
#include "client/named/key.h"
#include "client/link/internal.h"
#include "client/route.h"
#include "client/use_notes.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"
#include "proto/stored/merge.h"

struct ringkeep_record named_record(const struct named_key *k)
{
    return (struct ringkeep_record){ RECORD_SPACE_KEYS, k->shown.name, k->shown.revision };
}

bool named_is_usable(const struct named_key *k)
{
    return k->shown.latest_version > 0 && !k->deleting && !named_has(&k->shown, KEY_IMPORTING);
}

enum err named_check_not_returning(const struct named_key *k)
{
    if (named_has(&k->shown, KEY_RETURNING) && !k->deleting) {
        uint8_t id[ID_SIZE];
        char hex[2 * ID_SIZE + 1];
        record_id_of_key(k->shown.name, id);
        client_text_set("a key with this name is being undeleted, copied or restored; if that was "
                        "interrupted, repeat the command, or give it up by destroying object %s",
                        hex_from(bytes_of(id, ID_SIZE), hex));
        return ERR_WRONG_STATE;
    }
    return ERR_OK;
}

static uint64_t class_of(const struct ringkeep_object *o)
{
    return template_u64_or(bytes_of(o->attributes, o->attributes_size), CKA_CLASS, CKO_DATA);
}

static bool is_key(const struct ringkeep_object *o)
{
    return class_of(o) == CKO_SECRET_KEY || class_of(o) == CKO_PRIVATE_KEY;
}

/* -- ordinary keys --------------------------------------------------------------------------- */

struct labeled {
    struct named_key *k;
    struct buf *attributes; /* attributes of the secret or private key */
    unsigned keys, public_keys;
    uint64_t public_handle;
    enum err error;
};

static bool take_key(void *arg, const struct ringkeep_object *o)
{
    struct labeled *l = arg;
    if (is_key(o) && l->keys++ == 0) {
        memcpy(l->k->adopted, o->object_id, ID_SIZE);
        l->error =
            buf_append(l->attributes, bytes_of(o->attributes, o->attributes_size), LIMIT_BLOB);
    }
    return true;
}

/* A post-quantum private key exposes no public value, so CKA_LOCAL is compared instead. */
bool named_is_pair(struct bytes private_key, struct bytes public_key)
{
    struct bytes own = { 0 }, other = { 0 };
    const bool opaque = template_get(private_key, CKA_PARAMETER_SET, &own) == ERR_OK;
    const uint32_t shared[] = { CKA_KEY_TYPE, CKA_MODULUS, CKA_PUBLIC_EXPONENT, CKA_PARAMETER_SET,
                                opaque ? CKA_LOCAL : CKA_EC_POINT };
    for (size_t i = 0; i < sizeof shared / sizeof shared[0]; i++) {
        if (template_get(private_key, shared[i], &own) == ERR_OK &&
            (template_get(public_key, shared[i], &other) != ERR_OK || !bytes_equal(own, other))) {
            return false;
        }
    }
    return true;
}

enum err named_check_public(const struct record_store *s, const struct ringkeep_named_version *v)
{
    BUF_SCOPED own = { 0 };
    BUF_SCOPED other = { 0 };
    struct ringkeep_object o;
    TRY(record_find(s, v->key_id, 0, &own, &o));
    REQUIRE(o.is_private, ERR_BAD_CONTENT);
    TRY(record_find(s, v->public_id, 0, &other, &o));
    REQUIRE(named_is_pair(buf_bytes(&own), buf_bytes(&other)), ERR_BAD_CONTENT);
    return ERR_OK;
}

/* Any user can store a public key under any label, so it must agree with the private key. The
 * oldest one counts, so that a later copy changes nothing. */
static bool take_public(void *arg, const struct ringkeep_object *o)
{
    struct labeled *l = arg;
    if (class_of(o) == CKO_PUBLIC_KEY &&
        named_is_pair(buf_bytes(l->attributes), bytes_of(o->attributes, o->attributes_size))) {
        if (l->public_keys++ == 0 || o->handle < l->public_handle) {
            l->public_handle = o->handle;
            memcpy(l->k->adopted_public, o->object_id, ID_SIZE);
        }
    }
    return true;
}

static enum err find_label(const struct record_store *s,
                           struct bytes label,
                           ringkeep_object_cb cb,
                           void *arg)
{
    BUF_SCOPED list = { 0 };
    TRY(template_put(&list, CKA_LABEL, label));
    /* This is as current as the read of the key's record, unless a group chooses again. */
    const struct ringkeep_filter filter = { .attributes = list.data,
                                            .attributes_size = list.size,
                                            .local = !client_is_virtual(s->client, s->keyring_id) };
    return (enum err)ringkeep_find_filtered(s->client, s->keyring_id, &filter, cb, arg);
}

/* Calls cb for objects with the key's label, also with the NUL that C applications often store. */
static enum err each_labeled(const struct record_store *s, ringkeep_object_cb cb, struct labeled *l)
{
    const char *name = l->k->shown.name;
    for (size_t zero = 0; zero < 2; zero++) {
        TRY(find_label(s, bytes_of(name, strlen(name) + zero), cb, l));
    }
    return l->error;
}

static enum err load_labeled(const struct record_store *s, struct named_key *k)
{
    BUF_SCOPED attributes = { 0 };
    struct labeled l = { .k = k, .attributes = &attributes };
    if (named_label_stem(k->shown.name) > 0) {
        return ERR_NOTFOUND;
    }
    TRY(each_labeled(s, take_key, &l));
    if (l.keys > 1) {
        client_text_set("%u keys have this label: relabel or destroy all but one", l.keys);
        return ERR_USAGE;
    }
    REQUIRE(l.keys != 0, ERR_NOTFOUND);
    TRY(named_add_version(k, 0));
    named_describe(k, buf_bytes(&attributes));
    if (k->pair) {
        TRY(each_labeled(s, take_public, &l));
    }
    struct bytes set; /* several post-quantum matches may be different keys, so use none */
    if (l.public_keys > 1 &&
        template_get(buf_bytes(&attributes), CKA_PARAMETER_SET, &set) == ERR_OK) {
        memset(k->adopted_public, 0, ID_SIZE);
    }
    return ERR_OK;
}

/* Only a rotation gives a key its own object id as CKA_ID, and a label with a version. */
static bool take_version(void *found, const struct ringkeep_object *o)
{
    struct bytes id;
    if (is_key(o) &&
        template_get(bytes_of(o->attributes, o->attributes_size), CKA_ID, &id) == ERR_OK &&
        bytes_equal(id, bytes_of(o->object_id, ID_SIZE))) {
        *(bool *)found = true;
    }
    return true;
}

static enum err find_second_version(const struct record_store *s, const char *name, bool *found)
{
    char label[KEY_LABEL_SIZE];
    key_part_label(name, 2, KEY_PART_KEY, label);
    return find_label(s, bytes_of_text(label), take_version, found);
}

/* -- named keys ------------------------------------------------------------------------------ */

static enum err load_record(const struct record_store *s,
                            const char *name,
                            unsigned flags,
                            struct named_key *k)
{
    BUF_SCOPED value = { 0 };
    struct ringkeep_record record = { RECORD_SPACE_KEYS, name, 0 };
    TRY((enum err)ringkeep_record_get(s->client, s->keyring_id, &record, flags,
                                      (struct ringkeep_data *)&value));
    k->shown.revision = record.revision;
    return named_decode(buf_bytes(&value), k);
}

enum err named_load(const struct record_store *s,
                    const char *name,
                    unsigned flags,
                    struct named_key *k)
{
    named_key_drop(k);
    *k = (struct named_key){ .oldest = 1, .shown.settings.min_decryption_version = 1 };
    memcpy(k->keyring_id, s->keyring_id, ID_SIZE);
    (void)snprintf(k->shown.name, sizeof k->shown.name, "%s", name == NULL ? "" : name);
    enum err e = load_record(s, name, flags, k);
    if (e != ERR_NOTFOUND) {
        return e;
    }
    bool rotated = false;
    TRY(load_labeled(s, k));
    TRY(find_second_version(s, name, &rotated));
    /* The label may belong to a named key that was created just now. */
    e = load_record(s, name, RECORD_LOCAL, k);
    if (e == ERR_NOTFOUND && rotated) { /* the missing record may have retired version 1 */
        client_text_set("the key has several versions, but its settings are missing: undelete, "
                        "copy or restore the key again, or use a version by its object id");
        return ERR_WRONG_STATE;
    }
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return e;
}

enum err named_move_to_heap(struct named_key *k, struct ringkeep_named **out)
{
    if (out == NULL) {
        return ERR_OK;
    }
    struct named_key *copy = malloc(sizeof *copy);
    if (copy == NULL) {
        return ERR_NOMEM;
    }
    *copy = *k;
    copy->shown.rotate_at_s = named_rotate_at(k);
    k->created = (struct buf){ 0 };
    *out = &copy->shown;
    return ERR_OK;
}

void ringkeep_named_free(struct ringkeep_named *key)
{
    if (key != NULL) {
        named_key_drop((struct named_key *)key);
        free(key);
    }
}

/* No member sees an attempt with a retired version. That with a trimmed one counts for the oldest
 * version, since the key is still asked for. */
int ringkeep_named_select(const struct ringkeep_named *key,
                          uint32_t version,
                          enum ringkeep_operation operation,
                          struct ringkeep_named_version *out)
{
    const struct named_key *k = (const struct named_key *)key;
    const enum err e = named_select(key, version, operation, out);
    if (e != ERR_OK && version != 0 && version <= key->latest_version) {
        const uint32_t oldest = key->settings.min_available_version;
        use_notes_defer(k->keyring_id,
                        named_version(k, version < oldest ? oldest : version).key_id);
    }
    return (int)e;
}

int ringkeep_named_get(struct ringkeep_client *c,
                       const uint8_t keyring_id[16],
                       const char *name,
                       unsigned flags,
                       struct ringkeep_named **out)
{
    NAMED_KEY_SCOPED k = { .oldest = 0 };
    const struct record_store s = { c, keyring_id };
    use_notes_flush(c);
    enum err e = named_load(&s, name, flags == 0 ? RECORD_LOCAL : flags, &k);
    const bool missing = e == ERR_NOTFOUND || (e == ERR_OK && !named_is_usable(&k));
    if (missing && (flags & RINGKEEP_LINEARIZABLE) == 0) {
        TRY(record_check_majority(&s, RECORD_SPACE_KEYS));
        e = named_load(&s, name, RINGKEEP_LINEARIZABLE, &k);
    }
    TRY(e);
    return (int)(named_is_usable(&k) ? named_move_to_heap(&k, out) : ERR_NOTFOUND);
}

enum err named_get_with_version(const struct record_store *s,
                                const char *name,
                                uint64_t version,
                                unsigned flags,
                                struct ringkeep_named **out)
{
    TRY((enum err)ringkeep_named_get(s->client, s->keyring_id, name, flags, out));
    if (version <= (*out)->latest_version || flags != 0) {
        return ERR_OK;
    }
    ringkeep_named_free(*out);
    *out = NULL;
    return (enum err)ringkeep_named_get(s->client, s->keyring_id, name, RECORD_CONFIRM, out);
}

static bool take_label(void *arg, const struct ringkeep_object *o)
{
    char label[RINGKEEP_NAME_MAX + 1];
    return !is_key(o) || !record_name_of(o, CKA_LABEL, label) || named_label_stem(label) > 0 ||
           record_names_add(arg, label, 0);
}

int ringkeep_named_list(struct ringkeep_client *c,
                        const uint8_t keyring_id[16],
                        unsigned flags,
                        ringkeep_record_cb cb,
                        void *arg)
{
    RECORD_NAMES_SCOPED names = { .space = RECORD_SPACE_KEYS };
    const struct record_store s = { c, keyring_id };
    TRY(record_names_read(&s, flags, &names));
    if ((flags & RINGKEEP_NAMED_LABELS) != 0) {
        TRY((enum err)ringkeep_find(c, keyring_id, take_label, &names));
    }
    return (int)record_names_each(&names, cb, arg);
}

/* -- conflict copies ------------------------------------------------------------------------- */

struct attempts {
    const struct record_store *store;
    const char *name;
    uint32_t version;
    named_attempt_cb attempt;
    void *arg;
    bool succeeded;
};

static bool try_copy(void *arg, const struct ringkeep_record *record)
{
    NAMED_KEY_SCOPED k = { .oldest = 0 };
    struct attempts *a = arg;
    struct ringkeep_named_version v;
    a->succeeded = key_conflict_is_copy(a->name, record->name) &&
                   named_load(a->store, record->name, 0, &k) == ERR_OK && named_is_usable(&k) &&
                   named_select(&k.shown, a->version, RINGKEEP_DECRYPT, &v) == ERR_OK &&
                   a->attempt(a->arg, &v);
    return !a->succeeded;
}

bool named_try_conflict_copies(const struct record_store *s,
                               const char *name,
                               uint32_t version,
                               named_attempt_cb attempt,
                               void *arg)
{
    struct attempts a = { s, name, version, attempt, arg, false };
    (void)ringkeep_named_list(s->client, s->keyring_id, 0, try_copy, &a);
    return a.succeeded;
}
