/* SPDX-License-Identifier: Apache-2.0 */
/* Entries whose key the core unwraps. A private key is first unwrapped as a session object, which
 * shows its public key, so that it can be stored last. */
#include "base/crypt/digest.h"
#include "base/limits.h"
#include "client/base/key_id.h"
#include "client/base/limits.h"
#include "client/base/text.h"
#include "client/entry/change.h"
#include "client/guard.h"

/* The public key gets its default usages, less those whose counterpart the private key lacks. */
static enum err public_template(struct entry_object *key, struct buf *out)
{
    static const uint32_t shared[] = { CKA_KEY_TYPE, CKA_LABEL,           CKA_ID,
                                       CKA_MODULUS,  CKA_PUBLIC_EXPONENT, CKA_EC_PARAMS,
                                       CKA_EC_POINT, CKA_PARAMETER_SET };
    static const uint32_t usages[][2] = { { CKA_SIGN, CKA_VERIFY },
                                          { CKA_SIGN_RECOVER, CKA_VERIFY_RECOVER },
                                          { CKA_DECRYPT, CKA_ENCRYPT },
                                          { CKA_DECAPSULATE, CKA_ENCAPSULATE } };
    for (size_t i = 0; i < sizeof shared / sizeof shared[0]; i++) {
        if (entry_value(key, shared[i]).size > 0) {
            TRY(template_put(out, shared[i], entry_value(key, shared[i])));
        }
    }
    for (size_t i = 0; i < sizeof usages / sizeof usages[0]; i++) {
        if (bytes_all_zero(entry_value(key, usages[i][0]))) {
            TRY(template_put_bool(out, usages[i][1], false));
        }
    }
    if (entry_value(key, CKA_PARAMETER_SET).size > 0) {
        TRY(template_put(out, CKA_VALUE, entry_public(key)));
    }
    TRY(template_put_u64(out, CKA_CLASS, CKO_PUBLIC_KEY));
    TRY(template_put_bool(out, CKA_TOKEN, true));
    return template_put_bool(out, CKA_PRIVATE, false);
}

/* Its arg is the creation of the private key, or NULL if that is stored already. */
static enum err decide_public(struct entry_view *v, const struct entry_creation *c, bool *needed)
{
    if (c->arg != NULL) {
        TRY(entry_decide_key(v, c->arg, needed));
    }
    for (const struct entry_link *at = entry_peers(&v->keys, c->planned, CKA_ID); at != NULL;
         at = at->next) {
        if (at->object->class == CKO_PUBLIC_KEY && entry_same_key(v, at->object, c->planned)) {
            *needed = false;
        }
    }
    return ERR_OK;
}

static enum err add_public(struct entry_view *v,
                           struct entry_object *key,
                           struct entry_creation *pending,
                           struct entry_object *half)
{
    if (entry_public(key).size == 0) {
        return ERR_OK;
    }
    TRY(public_template(key, &half->list));
    TRY(entry_search(v, half, CKA_ID));
    const struct entry_creation c = {
        .planned = half, .claimed = CKA_ID, .decide = decide_public, .arg = pending
    };
    return entry_create(v, &c);
}

/* Refuses a duplicate, but first gives it the public key that an interruption has left out. */
static enum err check_twin(struct entry_view *v, const struct entry_creation *c)
{
    ENTRY_OBJECT_SCOPED half = { .class = CKO_PUBLIC_KEY };
    char label[KEYFILE_NAME];
    bool needed = true;
    struct entry_object *twin = entry_twin(v, c->planned, c->claimed);
    if (twin == NULL) {
        return ERR_OK;
    }
    bool adds = entry_value(twin, CKA_ID).size > 0 && !entry_is_crypto_user(v->store);
    for (const struct entry_link *at = entry_peers(&v->keys, twin, CKA_LABEL); at != NULL;
         at = at->next) { /* keytool changes the CKA_ID of the private key alone */
        adds =
            adds && !(at->object->class == CKO_PUBLIC_KEY && entry_same_key(v, twin, at->object));
    }
    if (adds) {
        TRY(add_public(v, twin, NULL, &half));
    }
    if (half.made != NULL) {
        entry_note(v, "added the missing public key of '%s'", entry_label(twin, label));
    }
    return entry_decide_key(v, c, &needed);
}

/* Gets the attributes that the key will have. Leaves them empty if that would spend an approval, or
 * if the unwrapping key's template allows no session object. */
static enum err rehearse(const struct entry_store *s,
                         struct ringkeep_unwrapping with,
                         struct bytes by,
                         struct entry_object *out)
{
    CLIENT_GUARDS_SCOPED guards = { 0 };
    TRY(client_guards_read(s->client, s->keyring_id, &guards));
    if (client_guard_of(&guards, with.by.object_id, by, NULL)) {
        return ERR_OK;
    }
    with.token = false;
    const enum err e = entry_rehearse_unwrap(s, &with, out);
    if (e == ERR_TEMPLATE) {
        client_text_clear();
        return ERR_OK;
    }
    return e;
}

/* A repeated call gets the same CKA_ID, so it finds its public key and matches its approval. A
 * CKA_ID that a renamed or unlabeled copy has is skipped. */
static enum err derive_id(struct entry_view *v, struct entry_object *key, struct bytes seed)
{
    uint8_t digest[DIGEST_SIZE];
    for (uint8_t i = 0; i < LIMIT_CLAIM_ATTEMPTS; i++) {
        const struct bytes parts[] = { bytes_of(&i, 1), seed, entry_value(key, CKA_LABEL) };
        digest_sha256(parts, sizeof parts / sizeof parts[0], digest);
        TRY(template_put(&key->list, CKA_ID, bytes_of(digest, ID_SIZE)));
        TRY(entry_search(v, key, CKA_ID));
        if (entry_twin(v, key, CKA_ID) == NULL) {
            return ERR_OK;
        }
    }
    TRY(template_remove(&key->list, CKA_ID));
    return client_key_id_default(&key->list, NULL);
}

static bool prescribes_id(struct bytes by)
{
    struct bytes list, id;
    return template_get(by, CKA_UNWRAP_TEMPLATE, &list) == ERR_OK &&
           template_get(list, CKA_ID, &id) == ERR_OK;
}

struct unwrapping {
    const struct ringkeep_unwrapping *with;
    struct bytes by;
    struct entry_view view;
    struct entry_object key, shown, half; /* `shown` has the attributes that the key will get */
};
static void unwrapping_drop(struct unwrapping *u)
{
    entry_view_drop(&u->view);
    entry_object_drop(&u->key);
    entry_object_drop(&u->shown);
    entry_object_drop(&u->half);
}
#define UNWRAPPING_SCOPED __attribute__((cleanup(unwrapping_drop))) struct unwrapping

static enum err plan(const struct entry_store *s, struct unwrapping *u, struct entry_creation *c)
{
    const struct bytes list = bytes_of(u->with->template_tlv, u->with->template_size);
    unwrapping_drop(u);
    *u = (struct unwrapping){ .with = u->with, .by = u->by, .view.store = s };
    u->key.class = u->shown.class = template_u64_or_zero(list, CKA_CLASS);
    u->half.class = CKO_PUBLIC_KEY;
    *c = (struct entry_creation){ .planned = &u->key,
                                  .claimed = CKA_ID,
                                  .decide = entry_decide_key };
    TRY(buf_append(&u->key.list, list, LIMIT_TEMPLATE));
    if (client_key_id(list).size == 0 && entry_value(&u->key, CKA_LABEL).size > 0) {
        c->claimed = CKA_LABEL;
    }
    TRY(entry_search(&u->view, &u->key, CKA_LABEL));
    return entry_search(&u->view, &u->key, CKA_ID);
}

static enum err build(const struct entry_store *s, void *arg)
{
    struct unwrapping *u = arg;
    struct ringkeep_unwrapping named = *u->with;
    struct entry_creation c;
    TRY(plan(s, u, &c));
    if (u->key.class == CKO_PRIVATE_KEY && !entry_is_crypto_user(s)) {
        TRY(rehearse(s, named, u->by, &u->shown));
    }
    const struct bytes public = entry_public(&u->shown);
    if (entry_value(&u->key, CKA_ID).size == 0 && !prescribes_id(u->by)) {
        const struct bytes seed =
            public.size > 0 ? public : bytes_of(named.wrapped, named.wrapped_size);
        TRY(derive_id(&u->view, &u->key, seed));
        TRY(template_put(&u->shown.list, CKA_ID, entry_value(&u->key, CKA_ID)));
    }
    named.template_tlv = u->key.list.data;
    named.template_size = u->key.list.size;
    c.unwrap = &named;
    c.labeled = public.size > 0 ? &u->shown : &u->key;
    TRY(entry_check_label(&u->view, c.labeled));
    TRY(add_public(&u->view, &u->shown, &c, &u->half));
    TRY(entry_create(&u->view, &c));
    if (public.size > 0) {
        return ERR_OK;
    }
    return add_public(&u->view, u->key.made, NULL, &u->half);
}

/* A concurrent call that has stored the same private key relies on this call's public key. */
static bool keeps(void *arg)
{
    struct unwrapping *u = arg;
    struct entry_object *twin = entry_twin(&u->view, &u->shown, CKA_ID);
    return twin != NULL && !twin->is_new && entry_same_key(&u->view, twin, &u->shown);
}

enum err entry_unwrap(const struct entry_store *s,
                      const struct ringkeep_unwrapping *with,
                      struct bytes by)
{
    UNWRAPPING_SCOPED u = { .with = with, .by = by };
    struct entry_creation c;
    TRY(plan(s, &u, &c));
    TRY(check_twin(&u.view, &c));
    TRY(entry_change_run(s, &(struct entry_change){ build, keeps, &u, &u.view, 0 }));
    if (u.key.class == CKO_PRIVATE_KEY && u.half.list.size == 0) {
        entry_note(
            &u.view,
            "warning: this key does not show its public key; import that with the same --id");
    }
    entry_deliver(&u.view, u.key.made);
    entry_deliver(&u.view, u.half.made);
    return ERR_OK;
}
