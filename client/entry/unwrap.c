/* SPDX-License-Identifier: Apache-2.0 */
/* Entries whose key the core unwraps. A private key is first unwrapped as a session object, which
 * shows its public key, so that it can be stored last. */
#include "base/crypt/digest.h"
#include "base/limits.h"
#include "client/base/key_id.h"
#include "client/base/limits.h"
#include "client/base/text.h"
#include "client/entry/view.h"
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

/* A concurrent call that has stored the same private key relies on this call's public key. */
static enum err undo(struct entry_view *v, struct entry_object *shown, enum err e)
{
    struct entry_object *twin = entry_twin(v, shown, CKA_ID);
    if (twin != NULL && !twin->is_new && entry_same_key(v, twin, shown)) {
        return e;
    }
    return entry_undo(v, e);
}

enum err entry_unwrap(const struct entry_store *s,
                      const struct ringkeep_unwrapping *with,
                      struct bytes by)
{
    const struct bytes list = bytes_of(with->template_tlv, with->template_size);
    const bool has_id = client_key_id(list).size > 0;
    ENTRY_VIEW_SCOPED v = { .store = s };
    ENTRY_OBJECT_SCOPED key = { .class = template_u64_or_zero(list, CKA_CLASS) };
    ENTRY_OBJECT_SCOPED shown = { .class = key.class };
    ENTRY_OBJECT_SCOPED half = { .class = CKO_PUBLIC_KEY };
    struct ringkeep_unwrapping named = *with;
    struct entry_creation c = {
        .planned = &key, .unwrap = &named, .claimed = CKA_ID, .decide = entry_decide_key
    };
    TRY(buf_append(&key.list, list, LIMIT_TEMPLATE));
    if (!has_id && entry_value(&key, CKA_LABEL).size > 0) {
        c.claimed = CKA_LABEL;
    }
    TRY(entry_search(&v, &key, CKA_LABEL));
    TRY(entry_search(&v, &key, CKA_ID));
    TRY(check_twin(&v, &c));
    if (key.class == CKO_PRIVATE_KEY && !entry_is_crypto_user(s)) {
        TRY(rehearse(s, *with, by, &shown));
    }
    const struct bytes public = entry_public(&shown);
    if (!has_id && !prescribes_id(by)) {
        const struct bytes seed =
            public.size > 0 ? public : bytes_of(with->wrapped, with->wrapped_size);
        TRY(derive_id(&v, &key, seed));
        TRY(template_put(&shown.list, CKA_ID, entry_value(&key, CKA_ID)));
    }
    named.template_tlv = key.list.data;
    named.template_size = key.list.size;
    TRY(add_public(&v, &shown, &c, &half));
    TRY(undo(&v, &shown, entry_create(&v, &c)));
    if (public.size == 0) {
        TRY(entry_undo(&v, add_public(&v, key.made, NULL, &half)));
    }
    if (key.class == CKO_PRIVATE_KEY && half.list.size == 0) {
        entry_note(
            &v, "warning: this key does not show its public key; import that with the same --id");
    }
    entry_deliver(&v, key.made);
    entry_deliver(&v, half.made);
    entry_warn_of_label(&v, key.made, "");
    return ERR_OK;
}
