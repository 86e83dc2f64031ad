/* SPDX-License-Identifier: Apache-2.0 */
/* Pairs the certificates of an import with their keys, by public key. No index covers that, so an
 * import without keys lists the keyring once. */
#include <stdio.h>

#include "client/base/text.h"
#include "client/entry/plan.h"
#include "proto/stored/key_state.h"

#define SUFFIX 4u /* bytes of a CKA_ID that make a label distinct */

static bool is_standard_input(struct bytes file_name)
{
    return bytes_equal(file_name, bytes_of_text("-"));
}

static bool is_chosen(const struct entry_plan *p, const struct entry_object *key, uint32_t type)
{
    return key != NULL && entry_value(key, type).size > 0 && entry_same(key, &p->names, type);
}

/* Whether the chosen label is the key's, or that of the named key of which it is a version. */
static bool has_chosen_name(const struct entry_plan *p, const struct entry_object *key)
{
    const struct bytes name = entry_value(&p->names, CKA_LABEL);
    return key != NULL && name.size > 0 &&
           (is_chosen(p, key, CKA_LABEL) ||
            bytes_equal(key_label_parse(entry_value(key, CKA_LABEL)).name, name));
}

static bool is_issuer(const struct entry_plan *p, const struct entry_object *o)
{
    return entry_index_find(&p->certificates, CKA_ISSUER, entry_value(o, CKA_SUBJECT)) != NULL;
}

/* Ranks the copies and halves of one key. */
static unsigned key_rank(const struct entry_plan *p, const struct entry_object *key)
{
    if (key == NULL) {
        return 0;
    }
    return 1u + 16u * is_chosen(p, key, CKA_ID) + 8u * (entry_value(key, CKA_ID).size > 0) +
           4u * (key->class == CKO_PRIVATE_KEY) + 2u * has_chosen_name(p, key) +
           1u * bytes_equal(entry_value(key, CKA_LABEL), p->import->file_name);
}

static unsigned leaf_rank(const struct entry_plan *p, const struct entry_object *o)
{
    return 4u * (has_chosen_name(p, o->key) || is_chosen(p, o->key, CKA_ID)) +
           2u * !is_issuer(p, o) + 1u * (o->key != NULL);
}

static void choose_key(const struct entry_plan *p,
                       struct entry_object *o,
                       const struct entry_link *at)
{
    for (; at != NULL; at = at->next) {
        if (entry_same_key(&p->view, at->object, o) &&
            key_rank(p, at->object) > key_rank(p, o->key)) {
            o->key = at->object;
        }
    }
}

static enum err find_stored_key(struct entry_plan *p, struct entry_object *o)
{
    struct entry_view *v = &p->view;
    choose_key(p, o, entry_index_find(&v->keys, CKA_VALUE, entry_public(o)));
    if (o->key == NULL) {
        return ERR_OK;
    }
    TRY(entry_search(v, o->key, CKA_ID)); /* a post-quantum private key is found only this way */
    choose_key(p, o, entry_peers(&v->keys, o->key, CKA_ID));
    if (entry_value(o->key, CKA_ID).size == 0) {
        entry_note(
            v,
            "warning: the certificate's key has no CKA_ID; pair them with 'ringkeep key set-id'");
    }
    return entry_inherit(o, o->key, CKA_ID);
}

/* Finds a key that has the certificate's label or CKA_ID, unless one of those keys may be its own.
 */
static enum err find_stranger(struct entry_view *v,
                              struct entry_object *o,
                              uint32_t type,
                              struct entry_object **out)
{
    *out = NULL;
    for (const struct entry_link *at = entry_peers(&v->keys, o, type); at != NULL; at = at->next) {
        struct entry_object *key = at->object;
        TRY(entry_search(v, key, CKA_ID));
        const struct entry_object half = { .list = key->list, .class = CKO_PUBLIC_KEY };
        const bool unknown = key->class == CKO_PRIVATE_KEY && entry_public(key).size == 0 &&
                             entry_twin(v, &half, CKA_ID) == NULL;
        if (unknown || entry_same_key(v, key, o)) {
            *out = NULL;
            return ERR_OK;
        }
        if (type == CKA_LABEL || key->class != CKO_SECRET_KEY) {
            *out = key;
        }
    }
    return ERR_OK;
}

/* Keeps a default label from being that of another key. */
static enum err avoid_keys(struct entry_plan *p, struct entry_object *o)
{
    char base[KEYFILE_NAME], hex[2 * SUFFIX + 1], label[sizeof base + sizeof hex];
    struct entry_object *stranger = NULL;
    TRY(find_stranger(&p->view, o, CKA_LABEL, &stranger));
    if (stranger == NULL && entry_peers(&p->keys, o, CKA_LABEL) == NULL) {
        return ERR_OK;
    }
    (void)snprintf(label, sizeof label, "%s-%s", entry_label(o, base),
                   hex_from(bytes_of(o->item->id, SUFFIX), hex));
    return template_put(&o->list, CKA_LABEL, bytes_of_text(label));
}

static enum err check_leaf(struct entry_plan *p, uint32_t type)
{
    char label[KEYFILE_NAME];
    struct entry_object *stranger = NULL;
    TRY(entry_search(&p->view, p->leaf, type));
    TRY(find_stranger(&p->view, p->leaf, type, &stranger));
    if (stranger == NULL) {
        return ERR_OK;
    }
    if (type == CKA_LABEL && p->leaf->key != NULL && entry_value(&p->names, type).size == 0) {
        return template_put(&p->leaf->list, type, entry_value(p->leaf->key, type));
    }
    client_text_set("no certificate in the file has the public key of '%s'; check the file, or "
                    "choose another %s",
                    entry_label(stranger, label), type == CKA_LABEL ? "--label" : "--id");
    return ERR_DATA_INVALID;
}

static enum err name_leaf(struct entry_plan *p)
{
    struct entry_object *leaf = p->leaf;
    const bool has_label = entry_value(&p->names, CKA_LABEL).size > 0;
    if (!is_standard_input(p->import->file_name)) {
        TRY(template_put(&leaf->list, CKA_LABEL, p->import->file_name));
    }
    TRY(entry_inherit(leaf, &p->names, CKA_LABEL));
    TRY(entry_inherit(leaf, &p->names, CKA_ID));
    if (has_chosen_name(p, leaf->key) || (leaf->key != NULL && p->import->replace && !has_label)) {
        TRY(entry_inherit(leaf, leaf->key, CKA_LABEL));
    }
    TRY(check_leaf(p, CKA_LABEL));
    return check_leaf(p, CKA_ID);
}

static enum err pair_with_stored(struct entry_plan *p)
{
    TRY(entry_search_all(&p->view, &p->wanted));
    for (struct entry_object *o = p->object; o < p->object + p->count; o++) {
        TRY(entry_search(&p->view, o, CKA_LABEL)); /* a secret key may have it */
    }
    p->leaf = p->object;
    for (struct entry_object *o = p->object; o < p->object + p->count; o++) {
        TRY(find_stored_key(p, o));
        TRY(avoid_keys(p, o));
        if (leaf_rank(p, o) > leaf_rank(p, p->leaf)) {
            p->leaf = o;
        }
    }
    TRY(name_leaf(p));
    for (const struct entry_link *at =
             entry_index_find(&p->wanted, CKA_VALUE, entry_public(p->leaf));
         at != NULL; at = at->next) {
        if (at->object != p->leaf) {
            TRY(entry_inherit(at->object, p->leaf, CKA_LABEL));
            TRY(entry_inherit(at->object, p->leaf, CKA_ID));
        }
    }
    return ERR_OK;
}

/* Gives a certificate the names of its key in the file. */
static enum err follow_key(struct entry_plan *p, struct entry_object *o)
{
    char label[KEYFILE_NAME];
    struct entry_object *stranger = NULL;
    if (!is_standard_input(entry_value(o->key, CKA_LABEL))) {
        TRY(entry_inherit(o, o->key, CKA_LABEL));
    }
    TRY(find_stranger(&p->view, o, CKA_LABEL, &stranger));
    if (stranger != NULL) {
        client_text_set(
            "another key has the label '%s'; choose another --label, or destroy that key first",
            entry_label(o, label));
        return ERR_EXISTS;
    }
    return entry_inherit(o, o->key, CKA_ID);
}

static enum err pair_within_file(struct entry_plan *p)
{
    bool paired = false;
    for (struct entry_object *o = p->object; o < p->object + p->count; o++) {
        if (o->class == CKO_CERTIFICATE) {
            choose_key(p, o, entry_index_find(&p->keys, CKA_VALUE, entry_public(o)));
        }
        if (o->key != NULL) {
            paired = true;
            TRY(follow_key(p, o));
        }
        TRY(entry_search(&p->view, o, CKA_LABEL));
        TRY(entry_search(&p->view, o, CKA_ID));
        if (o->class != CKO_CERTIFICATE || o->key != NULL) {
            continue;
        }
        TRY(avoid_keys(p, o));
        if (entry_peers(&p->view.others, o, CKA_VALUE) == NULL) {
            TRY(entry_search(&p->view, o, CKA_CLASS)); /* it may have the names of its own key */
        }
    }
    if (!paired && p->object->class == CKO_PRIVATE_KEY && p->certificates.root != NULL) {
        entry_note(&p->view, "warning: no certificate in the file belongs to its key");
    }
    return ERR_OK;
}

enum err entry_plan_pairs(struct entry_plan *p)
{
    if (p->import->begin_key == NULL) {
        return pair_with_stored(p);
    }
    return pair_within_file(p);
}
