/* SPDX-License-Identifier: Apache-2.0 */
/* Reads objects into a view, and creates objects under a claim on what the view has. */
#include "client/entry/view.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/crypt/x509_chain.h"
#include "base/text.h"
#include "client.pb-c.h"
#include "client/search.h"
#include "proto/wire.h"
#include "client/base/limits.h"
#include "client/base/public_key.h"
#include "client/base/text.h"
#include "client/claim.h"
#include "client/link/internal.h"
#include "client/transaction.h"
#include "proto/key/search.h"

/* -- objects -- */

void entry_object_drop(struct entry_object *o)
{
    buf_drop(&o->list);
    x509_keyfile_drop_item(&o->parsed);
}

struct bytes entry_value(const struct entry_object *o, uint32_t type)
{
    struct bytes value;
    if (template_get(buf_bytes(&o->list), type, &value) != ERR_OK) {
        return bytes_of(NULL, 0);
    }
    return value;
}

bool entry_same(const struct entry_object *a, const struct entry_object *b, uint32_t type)
{
    return bytes_equal(entry_value(a, type), entry_value(b, type));
}

const char *entry_label(const struct entry_object *o, char out[KEYFILE_NAME])
{
    return text_printable(entry_value(o, CKA_LABEL), out, KEYFILE_NAME);
}

const struct entry_link *entry_peers(const struct entry_index *x,
                                     const struct entry_object *o,
                                     uint32_t type)
{
    return entry_index_find(x, type, entry_value(o, type));
}

const struct keyfile_item *entry_item(struct entry_object *o)
{
    enum err e;
    if (o->item != NULL) {
        return o->item;
    }
    if (o->class == CKO_CERTIFICATE) {
        e = x509_keyfile_certificate(entry_value(o, CKA_VALUE), &o->parsed);
    } else {
        e = client_public_key(buf_bytes(&o->list), &o->parsed.pub);
    }
    if (e != ERR_OK) {
        x509_keyfile_drop_item(&o->parsed);
    }
    o->item = &o->parsed;
    return o->item;
}

struct bytes entry_public(struct entry_object *o)
{
    const struct keyfile_public *pub = &entry_item(o)->pub;
    return buf_bytes(pub->modulus.size > 0 ? &pub->modulus : &pub->point);
}

bool entry_same_key(const struct entry_view *v,
                    struct entry_object *key,
                    struct entry_object *other)
{
    if (key->class == CKO_PRIVATE_KEY && entry_public(key).size == 0) {
        for (const struct entry_link *at = entry_peers(&v->keys, key, CKA_ID); at != NULL;
             at = at->next) {
            if (at->object->class == CKO_PUBLIC_KEY) {
                key = at->object;
            }
        }
    }
    return client_public_key_equal(&entry_item(key)->pub, &entry_item(other)->pub);
}

static bool names_issuer(struct entry_object *issuer, struct entry_object *o)
{
    return bytes_equal(buf_bytes(&entry_item(issuer)->subject), buf_bytes(&entry_item(o)->issuer));
}

bool entry_is_root(struct entry_object *o)
{
    return names_issuer(o, o);
}

bool entry_issued(struct entry_object *issuer, struct entry_object *o)
{
    return names_issuer(issuer, o) &&
           x509_cert_signed_by(entry_value(o, CKA_VALUE), entry_value(issuer, CKA_VALUE));
}

bool entry_is_self_signed(struct entry_object *o)
{
    if (!o->is_verified) {
        o->is_verified = true;
        o->is_self_signed = entry_issued(o, o);
    }
    return o->is_self_signed;
}

/* -- reading -- */

static void drop_last(struct entry_view *v)
{
    struct entry_object *o = v->objects;
    v->objects = o->next;
    entry_object_drop(o);
    free(o);
}

void entry_view_drop(struct entry_view *v)
{
    entry_index_drop(&v->all);
    entry_index_drop(&v->keys);
    entry_index_drop(&v->others);
    entry_index_drop(&v->searched);
    while (v->objects != NULL) {
        drop_last(v);
    }
}

static enum err index_names(struct entry_index *x, struct entry_object *o)
{
    TRY(entry_index_add(x, CKA_LABEL, entry_value(o, CKA_LABEL), o));
    return entry_index_add(x, CKA_ID, entry_value(o, CKA_ID), o);
}

static enum err index_object(struct entry_view *v, struct entry_object *o)
{
    TRY(entry_index_add(&v->all, CKA_UNIQUE_ID, bytes_of(o->stored.object_id, ID_SIZE), o));
    TRY(index_names(&v->all, o));
    if (o->class == CKO_PRIVATE_KEY || o->class == CKO_PUBLIC_KEY || o->class == CKO_SECRET_KEY) {
        TRY(index_names(&v->keys, o));
        return entry_index_add(&v->keys, CKA_VALUE, entry_public(o), o);
    }
    if (o->class != CKO_CERTIFICATE || o->is_new) {
        return ERR_OK;
    }
    struct bytes subject = entry_value(o, CKA_SUBJECT), issuer = entry_value(o, CKA_ISSUER);
    if (subject.size == 0 || issuer.size == 0) { /* an application left them out */
        subject = buf_bytes(&entry_item(o)->subject);
        issuer = buf_bytes(&entry_item(o)->issuer);
    }
    TRY(index_names(&v->others, o));
    TRY(entry_index_add(&v->others, CKA_SUBJECT, subject, o));
    TRY(entry_index_add(&v->others, CKA_ISSUER, issuer, o));
    return entry_index_add(&v->others, CKA_VALUE, entry_value(o, CKA_VALUE), o);
}

/* A search omits the value of a private certificate. */
static enum err reveal(const struct entry_store *s, struct entry_object *o)
{
    BUF_SCOPED value = { 0 };
    const struct ringkeep_key key = { .object_id = o->stored.object_id };
    size_t size = LIMIT_TEMPLATE;
    uint8_t *at = NULL;
    TRY(buf_reserve(&value, size, size, &at));
    const enum err e = (enum err)ringkeep_reveal(s->client, s->keyring_id, &key, at, &size);
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    TRY(e);
    return template_put(&o->list, CKA_VALUE, bytes_of(at, size));
}

static enum err add(struct entry_view *v, const struct ringkeep_object *found, bool is_new)
{
    if (entry_index_find(&v->all, CKA_UNIQUE_ID, bytes_of(found->object_id, ID_SIZE)) != NULL) {
        return ERR_OK;
    }
    struct entry_object *o = malloc(sizeof *o);
    REQUIRE(o != NULL, ERR_NOMEM);
    *o = (struct entry_object){ .stored = *found, .next = v->objects, .is_new = is_new };
    v->objects = o;
    TRY(buf_append(&o->list, bytes_of(found->attributes, found->attributes_size), LIMIT_BLOB));
    o->class = template_u64_or_zero(buf_bytes(&o->list), CKA_CLASS);
    if (v->wanted != NULL && o->class != CKO_CERTIFICATE &&
        entry_peers(v->wanted, o, CKA_LABEL) == NULL &&
        entry_index_find(v->wanted, CKA_VALUE, entry_public(o)) == NULL) {
        drop_last(v);
        return ERR_OK;
    }
    if (o->class == CKO_CERTIFICATE && found->is_private && !is_new) {
        TRY(reveal(v->store, o));
    }
    o->stored.attributes = o->list.data;
    o->stored.attributes_size = o->list.size;
    return index_object(v, o);
}

static bool take_found(void *arg, const struct ringkeep_object *o)
{
    struct entry_view *v = arg;
    v->error = add(v, o, false);
    return v->error == ERR_OK;
}

static enum err search(struct entry_view *v, const struct entry_object *o, uint32_t type)
{
    BUF_SCOPED list = { 0 };
    TRY(template_put(&list, type, entry_value(o, type)));
    const struct ringkeep_filter filter = { .attributes = list.data,
                                            .attributes_size = list.size,
                                            .linearizable = !v->only_reads };
    TRY((enum err)ringkeep_find_filtered(v->store->client, v->store->keyring_id, &filter,
                                         take_found, v));
    return v->error;
}

enum err entry_search(struct entry_view *v, const struct entry_object *o, uint32_t type)
{
    if (entry_value(o, type).size == 0 || entry_peers(&v->searched, o, type) != NULL) {
        return ERR_OK;
    }
    TRY(search(v, o, type));
    return entry_index_add(&v->searched, type, entry_value(o, type), NULL);
}

enum err entry_fetch(struct entry_view *v, const uint8_t id[ID_SIZE], struct entry_object **out)
{
    TRY((enum err)ringkeep_find_object(v->store->client, v->store->keyring_id, id, take_found, v));
    const struct entry_link *at = entry_index_find(&v->all, CKA_UNIQUE_ID, bytes_of(id, ID_SIZE));
    *out = at != NULL ? at->object : NULL;
    return v->error;
}

static enum err add_staged(struct entry_view *v)
{
    BUF_SCOPED attributes = { 0 };
    const struct record_store store = { v->store->client, v->store->keyring_id };
    const struct buf *ids = v->staged;
    struct ringkeep_object o;
    for (size_t at = 0; ids != NULL && at < ids->size; at += ID_SIZE) {
        TRY(record_find(&store, ids->data + at, 0, &attributes, &o));
        TRY(add(v, &o, false));
    }
    return ERR_OK;
}

enum err entry_search_all(struct entry_view *v, const struct entry_index *wanted)
{
    static const uint64_t classes[] = { CKO_PRIVATE_KEY, CKO_PUBLIC_KEY, CKO_CERTIFICATE };
    enum err e = ERR_OK;
    v->wanted = wanted;
    for (size_t i = 0; i < sizeof classes / sizeof classes[0] && e == ERR_OK; i++) {
        e = client_list_class(v->store->client, v->store->keyring_id, classes[i], true, take_found,
                              v);
        if (e == ERR_OK) {
            e = v->error;
        }
    }
    v->wanted = NULL;
    TRY(e);
    return add_staged(v);
}

/* -- writing -- */

static bool take_created(void *arg, const struct ringkeep_object *o)
{
    struct entry_view *v = arg;
    v->created++;
    v->error = add(v, o, true);
    if (v->error == ERR_OK && v->staged != NULL) {
        v->error = buf_append(v->staged, bytes_of(o->object_id, ID_SIZE), LIMIT_COMMAND);
    }
    return v->error == ERR_OK;
}

/* Imports a planned object with CKA_PRIVATE. */
static int send_import(const struct entry_store *s,
                       const struct entry_object *p,
                       bool token,
                       struct client_claim claim)
{
    BUF_SCOPED list = { 0 };
    struct bytes material = { NULL, 0 };
    TRY(buf_append(&list, buf_bytes(&p->list), LIMIT_TEMPLATE));
    TRY(template_put_bool(&list, CKA_TOKEN, token));
    TRY(template_put_bool(&list, CKA_PRIVATE, true));
    if (!token) { /* only a stored key can be bound to a module */
        TRY(template_remove(&list, CKA_RINGKEEP_MODULE));
    }
    if (p->class == CKO_PRIVATE_KEY || p->class == CKO_SECRET_KEY) {
        material = secret_bytes(&p->item->material);
    } else if (p->class == CKO_CERTIFICATE) {
        material = entry_value(p, CKA_VALUE);
        TRY(template_remove(&list, CKA_VALUE));
    }
    const struct ringkeep_material with = { list.data, list.size, material.data, material.size,
                                            token };
    return client_import(s->client, s->keyring_id, &with, claim);
}

static bool take_attributes(void *list, const struct ringkeep_object *o)
{
    return buf_append(list, bytes_of(o->attributes, o->attributes_size), LIMIT_BLOB) == ERR_OK;
}

enum err entry_rehearse(const struct entry_store *s,
                        const struct entry_object *planned,
                        struct entry_object *out)
{
    const struct client_claim none = { NULL, take_attributes, &out->list };
    TRY((enum err)send_import(s, planned, false, none));
    REQUIRE(out->list.size > 0, ERR_NOMEM);
    return ERR_OK;
}

enum err entry_rehearse_unwrap(const struct entry_store *s,
                               const struct ringkeep_unwrapping *with,
                               struct entry_object *out)
{
    const struct client_claim none = { NULL, take_attributes, &out->list };
    TRY((enum err)client_unwrap(s->client, s->keyring_id, with, none));
    REQUIRE(out->list.size > 0, ERR_NOMEM);
    return ERR_OK;
}

bool entry_is_crypto_user(const struct entry_store *s)
{
    return ringkeep_login_role(s->client, s->keyring_id) == RINGKEEP_ROLE_CU;
}

static int send_creation(const struct entry_store *s,
                         const struct entry_creation *c,
                         struct client_claim claim)
{
    const struct entry_object *p = c->planned;
    if (c->generate != NULL) {
        return client_generate(s->client, s->keyring_id, c->generate, claim);
    }
    if (c->unwrap != NULL) {
        return client_unwrap(s->client, s->keyring_id, c->unwrap, claim);
    }
    if (c->decapsulate != NULL) {
        return ringkeep_decapsulate(s->client, s->keyring_id, c->decapsulate, claim.cb, claim.arg);
    }
    if (c->copy != NULL) {
        BUF_SCOPED changes = { 0 };
        TRY(template_put_bool(&changes, CKA_TOKEN, true));
        return ringkeep_copy(s->client, s->keyring_id, c->copy, changes.data, changes.size, true,
                             claim.cb, claim.arg);
    }
    if ((p->class == CKO_PUBLIC_KEY || p->class == CKO_CERTIFICATE) &&
        bytes_all_zero(entry_value(p, CKA_PRIVATE))) {
        return client_create_public(s->client, s->keyring_id, buf_bytes(&p->list), claim);
    }
    return send_import(s, p, true, claim);
}

struct claim {
    Ringkeep__WriteClaim message;
    uint8_t known[SEARCH_CLAIM_IDS][ID_SIZE];
};

/* A value that more than SEARCH_CLAIM_IDS objects share identifies nothing, and is not claimed. */
static Ringkeep__WriteClaim *claim_of(const struct entry_view *v,
                                      const struct entry_object *o,
                                      uint32_t type,
                                      struct claim *out)
{
    size_t count = 0;
    const struct entry_link *at = entry_peers(&v->all, o, type);
    *out = (struct claim){ .message = RINGKEEP__WRITE_CLAIM__INIT };
    for (; at != NULL && count < SEARCH_CLAIM_IDS; at = at->next) {
        memcpy(out->known[count++], at->object->stored.object_id, ID_SIZE);
    }
    out->message.attribute = type == CKA_LABEL ? SEARCH_LABEL : SEARCH_ID;
    out->message.known = wire_array(out->known, count * ID_SIZE);
    return type != 0 && at == NULL && entry_value(o, type).size > 0 ? &out->message : NULL;
}

/* A write carries one claim, so a transaction adds that of the label. */
static enum err create_once(struct entry_view *v, const struct entry_creation *c)
{
    struct claim own, label;
    const struct record_store store = { v->store->client, v->store->keyring_id };
    const struct client_claim claim = { claim_of(v, c->planned, c->claimed, &own), take_created,
                                        v };
    const bool adds_label = c->labeled != NULL && c->claimed != CKA_LABEL &&
                            claim_of(v, c->labeled, CKA_LABEL, &label) != NULL;
    TRY((enum err)send_creation(v->store, c, claim));
    TRY(v->error);
    c->planned->made = v->objects;
    if (!adds_label) {
        return ERR_OK;
    }
    return transaction_claim(&store, v->objects->stored.object_id, &label.message);
}

enum err entry_create(struct entry_view *v, const struct entry_creation *c)
{
    for (unsigned i = 0; i < LIMIT_CLAIM_ATTEMPTS; i++) {
        bool needed = true;
        if (c->decide != NULL) {
            TRY(c->decide(v, c, &needed));
        }
        if (!needed) {
            return ERR_OK;
        }
        if (c->labeled != NULL) {
            TRY(entry_check_label(v, c->labeled));
        }
        const enum err e = create_once(v, c);
        if (e != ERR_CONFLICT || c->claimed == 0) {
            return e;
        }
        TRY(search(v, c->planned, c->claimed));
    }
    return entry_refuse_contested();
}

enum err entry_refuse_contested(void)
{
    client_text_set("other clients keep taking this label or CKA_ID, or an unreadable object has "
                    "it: try again, or see the member's log");
    return ERR_CONFLICT;
}

enum err entry_destroy(const struct entry_view *v, const struct entry_object *o)
{
    const enum err e =
        (enum err)ringkeep_destroy(v->store->client, v->store->keyring_id, o->stored.object_id);
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return e;
}

void entry_deliver(const struct entry_view *v, const struct entry_object *made)
{
    if (made != NULL && v->store->each != NULL) {
        (void)v->store->each(v->store->arg, &made->stored);
    }
}

void entry_note(const struct entry_view *v, const char *format, ...)
{
    char text[LIMIT_ERROR_TEXT];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    if (v->store->note != NULL) {
        v->store->note(v->store->note_arg, text);
    }
}
