/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps an adopted key or certificate from taking the label or CKA_ID of one of the keyring's own
 * keys. Objects that share a name in the source go on sharing it. */
#include "cli/partition/adopt.h"
#include "client/entry/view.h"

/* A private or secret key's session copy shows its public key, but lacks its names. */
static enum err plan(const struct adopt_object *o, struct entry_object *out)
{
    out->class = o->class;
    if (o->copy.attributes.size == 0) {
        return buf_append(&out->list, buf_bytes(&o->template), LIMIT_BLOB);
    }
    TRY(buf_append(&out->list, buf_bytes(&o->copy.attributes), LIMIT_BLOB));
    TRY(template_put(&out->list, CKA_LABEL, adopt_get(&o->template, CKA_LABEL)));
    return template_put(&out->list, CKA_ID, adopt_get(&o->template, CKA_ID));
}

static bool may_share(const struct entry_view *v,
                      struct entry_object *holder,
                      struct entry_object *planned,
                      uint32_t type)
{
    if (holder->class == planned->class) {
        return false;
    }
    if (holder->class == CKO_SECRET_KEY || planned->class == CKO_SECRET_KEY) {
        return type == CKA_ID;
    }
    return entry_same_key(v, holder, planned);
}

/* Returns ERR_EXISTS if the name is taken. */
static enum err check(const struct adoption *a,
                      struct entry_view *v,
                      struct entry_object *planned,
                      uint32_t type)
{
    bool is_taken = false;
    TRY(entry_search(v, planned, type));
    const struct entry_link *at = entry_peers(&v->keys, planned, type);
    if (at == NULL && type == CKA_LABEL && planned->class != CKO_CERTIFICATE) {
        return entry_check_label(v, planned); /* a named key also reserves labels */
    }
    for (; at != NULL; at = at->next) {
        if (adopt_has_matched(a, at->object->stored.object_id)) {
            return ERR_OK;
        }
        is_taken = is_taken || !may_share(v, at->object, planned, type);
    }
    REQUIRE(!is_taken, ERR_EXISTS);
    return ERR_OK;
}

enum err adopt_check_names(struct adoption *a, struct adopt_object *o)
{
    const struct entry_store store = key_entry_store(a->s, a->client, a->id, NULL);
    ENTRY_VIEW_SCOPED v = { .store = &store };
    ENTRY_OBJECT_SCOPED planned = { .class = 0 };
    const char *why = "another key of the keyring has its label";
    if (o->class == CKO_DATA) {
        return ERR_OK;
    }
    TRY(plan(o, &planned));
    enum err e = check(a, &v, &planned, CKA_LABEL);
    if (e == ERR_OK) {
        why = "another key of the keyring has its CKA_ID";
        e = check(a, &v, &planned, CKA_ID);
    }
    o->displaces = e == ERR_EXISTS;
    REQUIRE(!o->displaces, adopt_refuse(a, why));
    return e;
}
