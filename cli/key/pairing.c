/* SPDX-License-Identifier: Apache-2.0 */
/* `key set-id`. Objects belong together if they have the same public key. No index covers that, so
 * the keyring is listed. */
#include <string.h>

#include "client/base/key_id.h"
#include "client/base/public_key.h"
#include "cli/key/match.h"
#include "cli/key/owner.h"
#include "cli/key/template.h"
#include "client/base/limits.h"
#include "client/search.h"
#include "proto/key/pkcs11_numbers.h"

#define PUBLIC_SCOPED __attribute__((cleanup(x509_keyfile_drop_public))) struct keyfile_public

static uint64_t class_of(struct bytes list)
{
    uint64_t class = UINT64_MAX;
    (void)!template_get_u64(list, CKA_CLASS, &class);
    return class;
}

static enum err certified_key(struct bytes list, struct keyfile_public *out)
{
    KEYFILE_SCOPED file = { .count = 0 };
    struct bytes der = { NULL, 0 };
    TRY(template_get(list, CKA_VALUE, &der));
    TRY(x509_keyfile_read(der, NULL, NULL, &file));
    *out = file.item[0].pub;
    file.item[0].pub = (struct keyfile_public){ 0 };
    return ERR_OK;
}

/* Extracts an object's public key. Leaves *out empty if it has none of a known type. */
static enum err public_key_of(struct bytes list, struct keyfile_public *out)
{
    enum err e;
    if (class_of(list) == CKO_CERTIFICATE) {
        e = certified_key(list, out);
    } else {
        e = client_public_key(list, out);
    }
    if (e == ERR_NOMEM) {
        return e;
    }
    return ERR_OK;
}

/* A key with its public keys and certificates. */
struct family {
    struct key_match key;
    struct keyfile_public public_key;
    struct {
        uint8_t object_id[ID_SIZE];
        bool has_other_id; /* it has a CKA_ID that differs from the key's */
    } partner[LIMIT_KEY_PARTNERS];
    size_t count;
    struct buf other_id; /* a template with the first differing CKA_ID */
    bool has_copy;       /* another private key has the same public key */
    enum err error;
};

static void family_drop(struct family *f)
{
    key_match_drop(&f->key);
    x509_keyfile_drop_public(&f->public_key);
    buf_drop(&f->other_id);
}

static enum err add_partner(struct family *f, const uint8_t object_id[ID_SIZE], struct bytes id)
{
    const bool other =
        id.size > 0 && !bytes_equal(id, client_key_id(buf_bytes(&f->key.attributes)));
    if (f->count == LIMIT_KEY_PARTNERS) {
        return ERR_TOO_LARGE;
    }
    memcpy(f->partner[f->count].object_id, object_id, ID_SIZE);
    f->partner[f->count++].has_other_id = other;
    if (other && f->other_id.size == 0) {
        return template_put(&f->other_id, CKA_ID, id);
    }
    return ERR_OK;
}

static bool note_relative(void *arg, const struct ringkeep_object *o)
{
    struct family *f = arg;
    const struct bytes list = bytes_of(o->attributes, o->attributes_size);
    PUBLIC_SCOPED key = { 0 };
    f->error = public_key_of(list, &key);
    if (f->error == ERR_OK && client_public_key_equal(&key, &f->public_key) &&
        memcmp(o->object_id, f->key.found[0], ID_SIZE) != 0) {
        if (class_of(list) == CKO_PRIVATE_KEY) {
            f->has_copy = true;
        } else {
            f->error = add_partner(f, o->object_id, client_key_id(list));
        }
    }
    return f->error == ERR_OK;
}

static enum err find_relatives(struct cli *s,
                               struct ringkeep_client *c,
                               const uint8_t keyring_id[ID_SIZE],
                               struct family *f)
{
    const struct bytes own = buf_bytes(&f->key.attributes);
    if (class_of(own) == CKO_SECRET_KEY) {
        return ERR_OK;
    }
    TRY(public_key_of(own, &f->public_key));
    static const uint64_t classes[] = { CKO_PUBLIC_KEY, CKO_CERTIFICATE, CKO_PRIVATE_KEY };
    enum err e = ERR_OK;
    for (size_t i = 0; i < sizeof classes / sizeof classes[0] && e == ERR_OK; i++) {
        e = client_list_class(c, keyring_id, classes[i], true, note_relative, f);
        if (e == ERR_OK) {
            e = f->error;
        }
    }
    if (e == ERR_OK && f->count == 0 && class_of(own) == CKO_PRIVATE_KEY) {
        cli_remark(s, "no public key was found for this key; if it has one, repeat the command "
                      "with that object's id and the same --id");
    }
    return cli_checked_as(s, e, "key set-id");
}

/* Without --id, prefers an existing CKA_ID to a new one, because applications may use it. */
static enum err choose_id(const struct family *f, struct buf *change)
{
    struct bytes id = client_key_id(buf_bytes(&f->key.attributes));
    if (id.size == 0 && !f->has_copy) {
        id = client_key_id(buf_bytes(&f->other_id));
    }
    if (change->size == 0 && id.size > 0) {
        return template_put(change, CKA_ID, id);
    }
    return client_key_id_default(change, NULL);
}

struct rival {
    const struct family *f;
    bool exists;
};

/* Another class may be the other half of a key that does not show its public key. */
static bool note_rival(void *arg, const struct ringkeep_object *o)
{
    struct rival *r = arg;
    r->exists = class_of(bytes_of(o->attributes, o->attributes_size)) ==
                class_of(buf_bytes(&r->f->key.attributes));
    for (size_t i = 0; i < r->f->count; i++) {
        r->exists = r->exists && memcmp(o->object_id, r->f->partner[i].object_id, ID_SIZE) != 0;
    }
    return !r->exists;
}

static enum err check_id(struct cli *s,
                         struct ringkeep_client *c,
                         const uint8_t keyring_id[ID_SIZE],
                         const struct family *f,
                         struct bytes change)
{
    struct rival r = { .f = f };
    if (bytes_equal(client_key_id(change), client_key_id(buf_bytes(&f->key.attributes)))) {
        return ERR_OK;
    }
    TRY(cli_checked_as(
        s, ringkeep_find_matching(c, keyring_id, change.data, change.size, note_rival, &r),
        "key set-id"));
    REQUIRE(
        !r.exists,
        cli_error(s, ERR_EXISTS,
                  "key set-id: another key already has this CKA_ID; give a free one with --id"));
    return ERR_OK;
}

/* Changes the key first, so that a refusal changes nothing and a rerun can finish the rest. */
static enum err change_all(struct ringkeep_client *c,
                           const uint8_t keyring_id[ID_SIZE],
                           const struct ringkeep_key *key,
                           const struct family *f,
                           struct bytes change,
                           struct key_listing *l)
{
    TRY((enum err)ringkeep_change(c, keyring_id, key, change.data, change.size, key_listing_object,
                                  l));
    for (size_t i = 0; i < f->count; i++) {
        if (f->has_copy && f->partner[i].has_other_id) {
            continue; /* it may belong to the duplicate private key */
        }
        TRY((enum err)ringkeep_set_attributes(c, keyring_id, f->partner[i].object_id, change.data,
                                              change.size, key_listing_object, l));
    }
    return ERR_OK;
}

enum err cli_key_set_id(struct cli *s)
{
    CLIENT_SCOPED *c = NULL;
    BUF_SCOPED change = { 0 };
    __attribute__((cleanup(family_drop))) struct family f = {
        .key = { .class = { CKO_PRIVATE_KEY, CKO_SECRET_KEY }, .or_public = true }
    };
    uint8_t keyring_id[ID_SIZE];
    TRY(key_template_names(s, &change));
    TRY(key_use_keyring(s, &c, keyring_id));
    TRY(key_match_one(s, c, keyring_id, &f.key));
    TRY(find_relatives(s, c, keyring_id, &f));
    if (f.has_copy && class_of(buf_bytes(&f.key.attributes)) == CKO_PUBLIC_KEY) {
        return cli_error(
            s, ERR_USAGE,
            "key set-id: this public key has a private key; name that one to change both");
    }
    TRY(choose_id(&f, &change));
    TRY(check_id(s, c, keyring_id, &f, buf_bytes(&change)));
    struct key_owned k = { .key = { .object_id = f.key.found[0] } };
    TRY(key_owner_authorize(s, c, keyring_id, &k));
    struct key_listing l = key_listing_begin(s);
    const enum err e = change_all(c, keyring_id, &k.key, &f, buf_bytes(&change), &l);
    key_listing_end(&l, e == ERR_OK);
    key_owner_release(c, keyring_id, &k);
    return cli_checked_as(s, e, "key set-id");
}
