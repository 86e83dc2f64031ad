/* SPDX-License-Identifier: Apache-2.0 */
/* Reads and replaces the chain of one key. */
#include "base/limits.h"
#include "client/base/text.h"
#include "client/entry/view.h"

void entry_chain_drop(struct entry_chain *chain)
{
    while (chain->count > 0) {
        buf_drop(&chain->link[--chain->count].der);
    }
}

static enum err begin(struct entry_view *v, struct bytes attributes, struct entry_object *o)
{
    o->class = template_u64_or_zero(attributes, CKA_CLASS);
    TRY(buf_append(&o->list, attributes, LIMIT_BLOB));
    return entry_search(v, o, CKA_ID);
}

enum err entry_chain_replace(const struct entry_store *s,
                             struct bytes key,
                             const struct keyfile *file,
                             struct buf *staged)
{
    ENTRY_VIEW_SCOPED v = { .store = s };
    ENTRY_OBJECT_SCOPED own = { .class = 0 };
    char label[KEYFILE_NAME];
    TRY(begin(&v, key, &own));
    const struct entry_import im = { .file = file,
                                     .names = key,
                                     .file_name = entry_value(&own, CKA_LABEL),
                                     .replace = true,
                                     .is_sole = true,
                                     .staged = staged };
    for (size_t i = 0; i < file->count; i++) {
        struct entry_object o = { .item = &file->item[i] };
        if (o.item->kind == KEYFILE_CERTIFICATE && entry_same_key(&v, &own, &o)) {
            return entry_import(s, &im);
        }
    }
    client_text_set("no certificate of the chain has the public key of '%s'",
                    entry_label(&own, label));
    return ERR_DATA_INVALID;
}

static bool outlasts(struct entry_object *o, struct entry_object *best)
{
    return best == NULL || entry_item(o)->not_after_s > entry_item(best)->not_after_s;
}

static struct entry_object *leaf_of(const struct entry_view *v,
                                    struct entry_object *own,
                                    uint32_t type)
{
    struct entry_object *best = NULL;
    for (const struct entry_link *at = entry_peers(&v->others, own, type); at != NULL;
         at = at->next) {
        const bool fits = own->class != CKO_CERTIFICATE || entry_same(own, at->object, CKA_VALUE);
        if (fits && entry_same_key(v, own, at->object) && outlasts(at->object, best)) {
            best = at->object;
        }
    }
    return best;
}

static bool is_linked(const struct entry_chain *chain, const struct entry_object *o)
{
    for (size_t i = 0; i < chain->count; i++) {
        if (bytes_equal(buf_bytes(&chain->link[i].der), entry_value(o, CKA_VALUE))) {
            return true;
        }
    }
    return false;
}

static struct entry_object *issuer_of(const struct entry_view *v,
                                      struct entry_object *o,
                                      const struct entry_chain *chain)
{
    struct entry_object *best = NULL;
    const struct entry_link *at =
        entry_index_find(&v->others, CKA_SUBJECT, buf_bytes(&entry_item(o)->issuer));
    for (; at != NULL; at = at->next) {
        if (outlasts(at->object, best) && !is_linked(chain, at->object) &&
            entry_issued(at->object, o)) {
            best = at->object;
        }
    }
    return best;
}

enum err entry_chain_get(const struct entry_store *s,
                         struct bytes object,
                         bool leaf_only,
                         struct entry_chain *out)
{
    ENTRY_VIEW_SCOPED v = { .store = s, .only_reads = true };
    ENTRY_OBJECT_SCOPED own = { .class = 0 };
    *out = (struct entry_chain){ .count = 0 };
    TRY(begin(&v, object, &own));
    struct entry_object *o = leaf_of(&v, &own, CKA_ID);
    if (o == NULL) {
        TRY(entry_search(&v, &own, CKA_LABEL));
        o = leaf_of(&v, &own, CKA_LABEL);
    }
    if (o == NULL && own.class == CKO_CERTIFICATE) {
        TRY(entry_search(&v, &own, CKA_CLASS));
        o = leaf_of(&v, &own, CKA_VALUE);
    }
    for (; o != NULL; o = issuer_of(&v, o, out)) {
        REQUIRE(out->count < ENTRY_CHAIN, ERR_TOO_LARGE);
        memcpy(out->link[out->count].object_id, o->stored.object_id, ID_SIZE);
        TRY(buf_append(&out->link[out->count++].der, entry_value(o, CKA_VALUE), LIMIT_BLOB));
        if (leaf_only || entry_is_self_signed(o)) {
            break;
        }
        TRY(entry_search(&v, o, CKA_CLASS));
    }
    return ERR_OK;
}
