/* SPDX-License-Identifier: Apache-2.0 */
/* Decides which stored objects belong to an entry, and which of them other entries need. */
#include "base/crypt/x509_facts.h"
#include "client/entry/view.h"
#include "client/named/gather.h"

/* A private key that does not show its public key has that of an object with its CKA_ID. */
static bool has_public_key(const struct entry_view *v,
                           struct entry_object *o,
                           struct entry_object *half)
{
    if (o->class != CKO_PRIVATE_KEY || entry_public(o).size > 0) {
        return entry_same_key(v, o, half);
    }
    for (const struct entry_link *at = entry_peers(&v->all, o, CKA_ID); at != NULL; at = at->next) {
        if (entry_same_key(v, half, at->object)) {
            return true;
        }
    }
    return false;
}

static size_t count_class(const struct entry_view *v, uint64_t class)
{
    size_t count = 0;
    for (const struct entry_object *o = v->objects; o != NULL; o = o->next) {
        count += o->class == class;
    }
    return count;
}

enum err entry_is_one(const struct entry_store *s, struct bytes ids, bool *out)
{
    ENTRY_VIEW_SCOPED v = { .store = s };
    struct entry_object *o = NULL, *half = NULL;
    *out = false;
    for (size_t at = 0; at < ids.size; at += ID_SIZE) {
        TRY(entry_fetch(&v, ids.data + at, &o));
        if (o == NULL) {
            return ERR_OK;
        }
        if (o->class != CKO_CERTIFICATE && entry_public(o).size > 0) {
            half = o;
        }
    }
    const size_t keys = count_class(&v, CKO_PRIVATE_KEY);
    if (half == NULL || keys > 1 || count_class(&v, CKO_PUBLIC_KEY) > 1) {
        return ERR_OK;
    }
    for (o = v.objects; o != NULL; o = o->next) { /* a search adds objects before these */
        TRY(entry_search(&v, o, CKA_ID));
        if (!has_public_key(&v, o, half)) {
            return ERR_OK;
        }
    }
    *out = count_class(&v, CKO_PRIVATE_KEY) == keys;
    return ERR_OK;
}

static struct bytes name_of(const struct entry_object *o)
{
    return key_label_parse(entry_value(o, CKA_LABEL)).name;
}

enum err entry_warn_of_other_labels(const struct entry_store *s,
                                    const uint8_t object_id[ID_SIZE],
                                    const struct inventory *selected)
{
    ENTRY_VIEW_SCOPED v = { .store = s, .only_reads = true };
    char hex[2 * ID_SIZE + 1], label[KEYFILE_NAME];
    struct entry_object *key = NULL;
    TRY(entry_fetch(&v, object_id, &key));
    if (key == NULL || key->class != CKO_PRIVATE_KEY) {
        return ERR_OK;
    }
    TRY(entry_search(&v, key, CKA_ID));
    for (const struct entry_link *at = entry_peers(&v.others, key, CKA_ID); at != NULL;
         at = at->next) {
        const uint8_t *id = at->object->stored.object_id;
        if (!bytes_equal(name_of(at->object), name_of(key)) &&
            (selected == NULL || inventory_find(selected, id) == NULL)) {
            entry_note(&v,
                       "warning: the key's certificate '%s' is left out, because it has another "
                       "label; to include it, repeat the command with %s",
                       entry_label(at->object, label), hex_from(bytes_of(id, ID_SIZE), hex));
        }
    }
    return ERR_OK;
}

/* -- issuers -- */

static bool is_target(const struct inventory_item *item)
{
    return item != NULL && (item->tag & (NAMED_IGNORED | NAMED_CONTEXT)) == 0;
}

/* Only these are worth a pass over all certificates. */
static bool may_issue(struct entry_object *o)
{
    X509_FACTS_SCOPED facts = { 0 };
    return x509_facts_read(entry_value(o, CKA_VALUE), &facts) == ERR_OK &&
           (facts.is_ca || entry_is_root(o));
}

static enum err spare_if_needed(struct entry_view *v,
                                const struct inventory *selected,
                                struct inventory_item *item,
                                bool *changed)
{
    char hex[2 * ID_SIZE + 1], own[KEYFILE_NAME], other[KEYFILE_NAME];
    struct entry_object *o = NULL;
    TRY(entry_fetch(v, item->id, &o));
    if (o == NULL || !may_issue(o)) {
        return ERR_OK;
    }
    TRY(entry_search(v, o, CKA_CLASS));
    const struct entry_link *at =
        entry_index_find(&v->others, CKA_ISSUER, buf_bytes(&entry_item(o)->subject));
    for (; at != NULL; at = at->next) {
        if (!is_target(inventory_find(selected, at->object->stored.object_id)) &&
            !entry_same_key(v, o, at->object) && entry_issued(o, at->object)) {
            item->tag |= NAMED_CONTEXT;
            *changed = true;
            entry_note(v,
                       "certificate %s '%s' stays, because the chain of '%s' needs it; "
                       "'ringkeep cert delete' removes it",
                       hex_from(bytes_of(item->id, ID_SIZE), hex), entry_label(o, own),
                       entry_label(at->object, other));
            break;
        }
    }
    return ERR_OK;
}

enum err entry_spare_issuers(const struct entry_store *s, struct inventory *selected)
{
    ENTRY_VIEW_SCOPED v = { .store = s };
    bool changed = true; /* a version that stays may need the certificate of an earlier one */
    for (unsigned depth = 0; depth < ENTRY_CHAIN && changed; depth++) {
        changed = false;
        for (size_t i = 0; i < selected->count; i++) {
            struct inventory_item *item = &selected->item[i];
            if (item->kind != STORED_CERTIFICATE || !is_target(item)) {
                continue;
            }
            TRY(spare_if_needed(&v, selected, item, &changed));
        }
    }
    return ERR_OK;
}
