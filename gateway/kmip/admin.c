/* SPDX-License-Identifier: Apache-2.0 */
/* Imports objects from another server, and assigns objects to clients. */
#include "gateway/kmip/admin.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "base/text.h"
#include "client/link/virtual.h"
#include "client/named/discard.h"
#include "gateway/kmip/names.h"
#include "gateway/kmip/revoked.h"
#include "gateway/kmip/create.h"
#include "gateway/kmip/import_file.h"
#include "gateway/kmip/index.h"
#include "gateway/kmip/material.h"
#include "gateway/kmip/owners.h"
#include "gateway/kmip/parallel.h"
#include "gateway/kmip/registry.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/stored/kind.h"

static enum err read_file(struct kmip_call *c, const char *path, struct buf *out)
{
    FD_SCOPED fd = strcmp(path, "-") == 0 ? dup(STDIN_FILENO) : open(path, O_RDONLY | O_CLOEXEC);
    enum err e = ERR_IO;
    if (fd >= 0) {
        e = buf_read(out, fd, LIMIT_KMIP_IMPORT);
    }
    if (e == ERR_OK) {
        return e;
    }
    return KMIP_FAIL(c, KMIP_INVALID_FIELD, "cannot read %s: %s", path,
                     e == ERR_IO ? strerror(errno) : err_text(e));
}

static enum err no_password(void *arg, uint8_t *out, size_t capacity, size_t *size)
{
    (void)arg, (void)out, (void)capacity, (void)size;
    return ERR_PIN_INCORRECT;
}

static enum err identify(struct kmip_call *c, struct gateway_mount *m, struct bytes certificate)
{
    struct kmip_application found;
    uint8_t key[X509_SPKI_HASH];
    if (!c->config->applications) {
        return key_der_subject(certificate, c->owner, sizeof c->owner);
    }
    TRY(x509_cert_spki_hash(certificate, key));
    TRY(gateway_mount_check(m));
    const enum err e = kmip_registry_find(m, key, &found);
    if (e == ERR_NOTFOUND) {
        return KMIP_FAIL(c, KMIP_NOT_FOUND,
                         "--owner: no application has this certificate; first run 'ringkeep app "
                         "add NAME --kmip'");
    }
    TRY(e);
    c->fetches = found.fetches;
    (void)snprintf(c->owner, sizeof c->owner, KMIP_OWNER_PREFIX "%s", found.name);
    return ERR_OK;
}

static enum err read_certificate(struct kmip_call *c,
                                 const char *option,
                                 const char *path,
                                 struct buf *der)
{
    BUF_SCOPED content = { 0 };
    KEYFILE_SCOPED file = { .count = 0 };
    TRY(read_file(c, path, &content));
    const enum err e = x509_keyfile_read(buf_bytes(&content), no_password, NULL, &file);
    for (size_t i = 0; e == ERR_OK && i < file.count; i++) {
        if (file.item[i].kind == KEYFILE_CERTIFICATE) {
            return buf_append(der, buf_bytes(&file.item[i].der), LIMIT_KMIP_IMPORT);
        }
    }
    return KMIP_FAIL(c, KMIP_INVALID_FIELD, "%s%s is not a certificate in PEM or DER", option,
                     path);
}

static void set_up(const struct gateway *g, const struct gateway_mount *m, struct kmip_call *c)
{
    c->client = m->client;
    c->keyring = m->keyring_id;
    c->config = &g->config->kmip;
    c->now_s = clock_wall_s(clock_system());
}

static enum err begin(struct gateway *g,
                      const char *certificate,
                      bool needs_owner,
                      struct kmip_call *c)
{
    struct gateway_mount *m = gateway_mount_find(g, g->config->kmip.mount);
    if (m == NULL) {
        return KMIP_FAIL(c, KMIP_INVALID_FIELD,
                         "the configuration has no [kmip] section with a mount");
    }
    if (certificate == NULL && needs_owner) {
        return KMIP_FAIL(c, KMIP_INVALID_FIELD,
                         "add --owner with the certificate of the client that uses the objects");
    }
    set_up(g, m, c);
    if (certificate != NULL) {
        BUF_SCOPED der = { 0 };
        TRY(read_certificate(c, "--owner: ", certificate, &der));
        TRY(identify(c, m, buf_bytes(&der)));
    }
    TRY(gateway_mount_check(m));
    return kmip_catch_up(c, true);
}

/* -- import -------------------------------------------------------------------------------- */

struct item {
    struct kmip_draft draft;
    bool present; /* an earlier import stored it */
    bool shared;  /* that import was for another client */
};

struct import {
    json_t *entries, *dropped;
    json_t *ids, *names[2]; /* sets; public keys have their own names */
    struct item *items;
    size_t count, at, added, shared;
    struct kmip_call *call;
    bool written; /* single writes may have taken effect */
};

static void import_drop(struct import *im)
{
    for (size_t i = 0; i < im->count; i++) {
        kmip_draft_drop(&im->items[i].draft);
    }
    free(im->items);
    json_decref(im->entries);
    json_decref(im->dropped);
    json_decref(im->ids);
    json_decref(im->names[0]);
    json_decref(im->names[1]);
}

static enum err read_entries(struct kmip_call *c, const char *path, struct import *im)
{
    BUF_SCOPED text = { 0 };
    json_error_t error;
    const char *why = "is too large";
    TRY(read_file(c, path, &text));
    if (text_clean(&text, LIMIT_KMIP_IMPORT, &why) != ERR_OK) {
        return KMIP_FAIL(c, KMIP_INVALID_FIELD, "%s %s", path, why);
    }
    im->entries = json_loadb((const char *)text.data, text.size, JSON_REJECT_DUPLICATES, &error);
    if (im->entries == NULL) { /* jansson's text could quote a key */
        return KMIP_FAIL(c, KMIP_INVALID_FIELD,
                         "%s has invalid JSON or a repeated field at line %d, column %d", path,
                         error.line, error.column);
    }
    const size_t count = json_array_size(im->entries);
    if (count == 0 || count > LIMIT_OBJECTS_PER_KEYRING) {
        return KMIP_FAIL(c, KMIP_INVALID_FIELD, "%s must be a JSON list of 1 to %u objects", path,
                         LIMIT_OBJECTS_PER_KEYRING);
    }
    im->items = calloc(count, sizeof *im->items);
    im->count = im->items == NULL ? 0 : count;
    REQUIRE(im->items != NULL, ERR_NOMEM);
    return ERR_OK;
}

static enum err add_unique(struct kmip_call *c, json_t *set, const char *what, const char *text)
{
    if (json_object_get(set, text) != NULL) {
        return KMIP_FAIL(c, KMIP_INVALID_FIELD, "the file has the %s '%s' twice", what, text);
    }
    REQUIRE(json_object_set_new_nocheck(set, text, json_true()) == 0, ERR_NOMEM);
    return ERR_OK;
}

/* Fails unless the stored object has the value of the draft, of which `trial` is a session copy. */
static enum err check_same(struct kmip_call *c,
                           const struct kmip_draft *d,
                           const struct kmip_object *trial,
                           const struct kmip_object *stored)
{
    TTLV_SCOPED fields = { 0 };
    uint8_t own[STORED_FINGERPRINT], other[STORED_FINGERPRINT];
    stored_fingerprint(buf_bytes(&trial->native), own);
    stored_fingerprint(buf_bytes(&stored->native), other);
    bool same = trial->class == stored->class && memory_equal(own, other, sizeof own) &&
                (trial->class == CKO_DATA || bytes_equal(kmip_native(trial, CKA_SENSITIVE),
                                                         kmip_native(stored, CKA_SENSITIVE)));
    if (same && !kmip_is_guarded(stored)) {
        TRY(kmip_fields(c, stored, 0, &fields));
        const struct bytes value = buf_bytes(&fields.buf);
        same = secret_equal(stored->class == CKO_DATA ? value : kmip_material(value).value,
                            buf_bytes(&d->material));
    }
    if (same) {
        return ERR_OK;
    }
    return KMIP_FAIL(c, KMIP_INVALID_FIELD, "another object has this identifier");
}

/* Many servers show certificates and public keys to every client, so several exports have them. */
static enum err add_user(struct kmip_call *c, struct kmip_object *o)
{
    struct kmip_attribute user = kmip_attribute_make(ATTR_OWNER, bytes_of_text(c->owner));
    const uint64_t type = kmip_number(&o->list, ATTR_TYPE);
    if (kmip_is_user(o, c->owner)) {
        return ERR_OK;
    }
    if ((type != KMIP_CERTIFICATE && type != KMIP_PUBLIC) ||
        kmip_value(&o->list, ATTR_OWNER).value.size == 0) {
        return KMIP_FAIL(c, KMIP_DENIED,
                         "it is already stored with another owner: run kmip-assign");
    }
    return kmip_attribute_add(c, &o->list, &user);
}

static enum err check_item(struct kmip_call *c, struct import *im, struct item *item)
{
    TTLV_SCOPED object = { 0 };
    KMIP_OBJECT_SCOPED trial = { 0 };
    KMIP_OBJECT_SCOPED stored = { 0 };
    char name[RINGKEEP_NAME_MAX + 1];
    struct kmip_draft *d = &item->draft;
    TRY(kmip_import_entry(c, json_array_get(im->entries, im->at), &d->object, &object,
                          im->dropped));
    TRY(add_unique(c, im->ids, "identifier", d->object.uid));
    TRY(kmip_draft_prepare(c, ttlv_head(object.buf.data), d));
    TRY((enum err)ringkeep_import(c->client, c->keyring, d->list.data, d->list.size,
                                  d->material.data, d->material.size, false, kmip_take, &trial));
    const enum err e = kmip_by_uid(c, d->object.uid, kmip_seeker(c), 0, &stored);
    item->present = e == ERR_OK && !kmip_is_neighbors(c, &stored, kmip_seeker(c));
    if (item->present) {
        TRY(check_same(c, d, &trial, &stored));
    } else if (e != ERR_NOTFOUND) {
        TRY(e);
    }
    if (item->present) {
        TRY(kmip_load(c, stored.id, 0, &d->object));
        item->shared = c->owner[0] != '\0' && !kmip_is_user(&stored, c->owner);
    }
    if (item->shared) {
        TRY(add_user(c, &stored)); /* a trial: this copy is not saved */
    }
    struct bytes rest = buf_bytes(&d->object.list.buf);
    for (struct kmip_attribute a; kmip_attribute_next(&rest, &a);) {
        if (!kmip_unique_name(&a, name)) {
            continue;
        }
        TRY(add_unique(c, im->names[kmip_number(&d->object.list, ATTR_TYPE) == KMIP_PUBLIC], "name",
                       name));
        TRY(kmip_check_name(c, name, &d->object));
    }
    return ERR_OK;
}

static enum err store_item(struct kmip_call *c, struct import *im, struct item *item)
{
    struct kmip_object *o = &item->draft.made;
    if (item->present) { /* an interruption may have left it without its names */
        TRY(kmip_load(c, item->draft.object.id, 0, o));
        TRY(kmip_claim_all(c, o, NULL));
        if (item->shared) {
            return ERR_OK; /* `share` settles it, so that its record is written once */
        }
        return kmip_settle(c, o);
    }
    TRY(kmip_publish(c, &item->draft, NULL));
    im->added++;
    return ERR_OK;
}

static enum err share(struct kmip_call *c, struct kmip_object *o)
{
    kmip_unset(&o->list, ATTR_PENDING);
    return add_user(c, o);
}

static enum err store_items(void *arg)
{
    struct import *im = arg;
    im->added = im->shared = 0;
    im->written = !kmip_is_staging(im->call);
    for (im->at = 0; im->at < im->count; im->at++) {
        TRY(store_item(im->call, im, &im->items[im->at]));
    }
    for (im->at = 0; im->at < im->count; im->at++) { /* last, because it is not undone */
        if (im->items[im->at].shared) {
            im->shared++;
            TRY(kmip_update(im->call, &im->items[im->at].draft.made, share));
        }
    }
    return ERR_OK;
}

static enum err erase_items(void *arg)
{
    BUF_SCOPED ids = { 0 };
    struct import *im = arg;
    struct kmip_call *c = im->call;
    if (im->shared > 0) {
        return ERR_OK;
    }
    for (const struct item *item = im->items; item < im->items + im->at; item++) {
        if (!item->present) {
            TRY(kmip_erase(c, &item->draft.made));
            TRY(buf_append(&ids, bytes_of(item->draft.made.id, ID_SIZE), im->count * ID_SIZE));
        }
    }
    im->written = false;
    return named_discard(&(struct record_store){ c->client, c->keyring }, buf_bytes(&ids));
}

static enum err import_items(struct kmip_call *c, struct import *im)
{
    /* Most entries have a value, attributes, an identifier and a name. */
    const struct transaction t = { .store = { c->client, c->keyring },
                                   .build = store_items,
                                   .undo = erase_items,
                                   .arg = im,
                                   .objects = 4 * im->count,
                                   .if_large = TRANSACTION_SINGLY };
    im->call = c;
    for (im->at = 0; im->at < im->count; im->at++) {
        TRY(check_item(c, im, &im->items[im->at]));
    }
    return transaction_run(&t);
}

/* After an outage, repeating the command continues it. */
static void give_up(struct kmip_call *c, struct import *im, enum err e)
{
    const char *id = json_string_value(json_object_get(json_array_get(im->entries, im->at), "id"));
    const bool clean = !im->written && e != ERR_UNKNOWN_OUTCOME;
    kmip_explain_error(c, e);
    if (im->at == im->count) {
        log_error("%s", c->text);
    } else {
        log_error("entry %zu, '%.200s': %s", im->at + 1, id == NULL ? "" : id, c->text);
    }
    log_error("%s",
              clean ? "nothing was imported" : "the import is incomplete: repeat the command");
}

enum err kmip_admin_import(struct gateway *g, const char *path, const char *certificate)
{
    __attribute__((cleanup(import_drop))) struct import im = {
        .dropped = json_object(), .ids = json_object(), .names = { json_object(), json_object() }
    };
    struct kmip_call c = { .current = c.outcomes };
    enum err e = begin(g, certificate, g->config->kmip.isolate_clients, &c);
    if (e == ERR_OK) {
        e = read_entries(&c, path, &im);
    }
    if (e == ERR_OK) {
        e = import_items(&c, &im);
    }
    if (e != ERR_OK) {
        give_up(&c, &im, e);
        return e;
    }
    for (void *i = json_object_iter(im.dropped); i != NULL;
         i = json_object_iter_next(im.dropped, i)) {
        log_warn("left out the attribute '%s'", json_object_iter_key(i));
    }
    if (im.shared > 0) {
        log_info("%zu certificates or public keys belong to another client; this one can now use "
                 "them, but not change them",
                 im.shared);
    }
    log_info("imported %zu objects; %zu were already present", im.added, im.count - im.added);
    return ERR_OK;
}

/* -- owners -------------------------------------------------------------------------------- */

static enum err find_owned(struct kmip_call *c, const char *owner, struct buf *ids)
{
    struct kmip_owned owned = { owner, *ids };
    const enum err e = kmip_owners_find(c, &owned, 1);
    *ids = owned.ids;
    return e;
}

struct assignment {
    struct kmip_call call;          /* first, so that an edit can find the rest */
    const char *from;               /* the subject to replace; NULL for the owner of one object */
    char subject[LIMIT_KMIP_OWNER]; /* of an earlier certificate */
    const uint8_t *id;              /* of the object at hand */
    unsigned flags;                 /* for loading it */
    bool dry;
};

/* Assigning one object to a client that shares it swaps that client and the owner. */
static enum err set_owner(struct kmip_call *c, struct kmip_object *o)
{
    TTLV_SCOPED before = o->list;
    const char *subject = ((const struct assignment *)c)->from;
    const struct bytes to = bytes_of_text(c->owner);
    struct bytes from = kmip_value(&before, ATTR_OWNER).value, rest = buf_bytes(&before.buf);
    if (subject != NULL) {
        from = bytes_of_text(subject);
    }
    o->list = (struct ttlv_writer){ .error = before.error };
    for (struct kmip_attribute a; kmip_attribute_next(&rest, &a);) {
        if (a.kind == ATTR_OWNER && bytes_equal(a.value.value, from)) {
            a.value.value = to;
        } else if (a.kind == ATTR_OWNER && subject == NULL && bytes_equal(a.value.value, to)) {
            a.value.value = from;
        }
        kmip_attribute_put(&o->list, &a);
    }
    return o->list.error;
}

struct transfer {
    const char *from;
    struct bytes ids;
    bool dry;
};

/* The names go with the object. */
static enum err reassign(void *arg)
{
    KMIP_OBJECT_SCOPED o = { 0 };
    KMIP_OBJECT_SCOPED before = { 0 };
    struct assignment *a = arg;
    struct kmip_call *c = &a->call;
    TRY(kmip_load(c, a->id, a->flags, &o));
    a->flags = RINGKEEP_LINEARIZABLE; /* another attempt follows a conflict */
    memcpy(before.id, o.id, ID_SIZE);
    TRY(buf_append(&before.list.buf, buf_bytes(&o.list.buf), RINGKEEP_RECORD_MAX));
    if (a->dry) {
        TRY(set_owner(c, &o));
        return kmip_claim_again(c, &before, &o, true);
    }
    TRY(kmip_update(c, &o, set_owner));
    TRY(kmip_claim_again(c, &before, &o, false));
    kmip_release(c, &before, buf_bytes(&o.list.buf));
    return ERR_OK;
}

static enum err assign_one(struct kmip_call *c, void *arg, size_t index)
{
    const struct transfer *t = arg;
    struct assignment a = { *c, t->from, .id = t->ids.data + index * ID_SIZE, .dry = t->dry };
    const enum err e =
        t->dry ? reassign(&a)
               : kmip_transact(&a.call, (struct transaction){ .build = reassign, .arg = &a });
    memcpy(c->text, a.call.text, sizeof c->text);
    return e;
}

/* A name that the new owner already has is found before any object moves. */
static enum err assign_each(struct assignment *a, struct bytes ids)
{
    struct transfer t = { a->from, ids, true };
    TRY(kmip_parallel(&a->call, ids.size / ID_SIZE, assign_one, &t));
    t.dry = false;
    return kmip_parallel(&a->call, ids.size / ID_SIZE, assign_one, &t);
}

static enum err assign(struct assignment *a, const char *which)
{
    struct kmip_call *c = &a->call;
    KMIP_OBJECT_SCOPED o = { 0 };
    BUF_SCOPED ids = { 0 };
    const bool unowned = strcmp(which, "unowned") == 0;
    enum err e = ERR_NOTFOUND;
    if (!unowned) {
        e = kmip_by_uid(c, which, KMIP_ANYONE, 0, &o);
    }
    if (e == ERR_OK) {
        TRY(buf_append(&ids, bytes_of(o.id, ID_SIZE), ID_SIZE));
    } else if (e != ERR_NOTFOUND) {
        TRY(e);
    }
    if (ids.size == 0 && which[0] != '\0') {
        a->from = unowned ? "" : which;
        TRY(find_owned(c, a->from, &ids));
    }
    if (ids.size == 0 && !unowned && access(which, F_OK) == 0) {
        BUF_SCOPED der = { 0 };
        TRY(read_certificate(c, "", which, &der));
        TRY(key_der_subject(buf_bytes(&der), a->subject, sizeof a->subject));
        a->from = a->subject;
        TRY(find_owned(c, a->from, &ids));
    }
    if (ids.size == 0 && !unowned) {
        return KMIP_FAIL(c, KMIP_NOT_FOUND, "no object has the identifier or owner '%s'", which);
    }
    TRY(assign_each(a, buf_bytes(&ids)));
    log_info("assigned %zu objects to %s", ids.size / ID_SIZE, c->owner);
    return ERR_OK;
}

enum err kmip_admin_assign(struct gateway *g, const char *which, const char *certificate)
{
    struct assignment a = { .call.current = a.call.outcomes };
    enum err e = begin(g, certificate, true, &a.call);
    if (e == ERR_OK) {
        e = assign(&a, which);
    }
    if (e != ERR_OK) {
        kmip_explain_error(&a.call, e);
        log_error("%s", a.call.text);
    }
    return e;
}

enum err kmip_admin_find(const struct gateway *g,
                         const struct gateway_mount *m,
                         struct kmip_owned *owned,
                         size_t count)
{
    struct kmip_call c = { .current = c.outcomes };
    set_up(g, m, &c);
    return kmip_owners_find(&c, owned, count);
}

enum err kmip_admin_move(const struct gateway *g,
                         const struct gateway_mount *m,
                         const char *from,
                         const char *to,
                         char why[KMIP_TEXT])
{
    BUF_SCOPED ids = { 0 };
    struct assignment a = { .call.current = a.call.outcomes, .from = from };
    set_up(g, m, &a.call);
    (void)snprintf(a.call.owner, sizeof a.call.owner, "%s", to);
    TRY(find_owned(&a.call, from, &ids));
    const enum err e = assign_each(&a, buf_bytes(&ids));
    memcpy(why, a.call.text, KMIP_TEXT);
    return e;
}

struct survey {
    char owner[LIMIT_KMIP_OWNER]; /* of the first object that may be shared */
    size_t ownerless;             /* KMIP objects */
    bool may_be_shared;
};

static enum err take_surveyed(void *arg, const struct kmip_object *o, uint64_t order)
{
    struct survey *s = arg;
    const struct bytes owner = kmip_value(&o->list, ATTR_OWNER).value;
    (void)order;
    if (kmip_is_user(o, KMIP_NEVER_SHARED)) {
        return ERR_OK;
    }
    if (s->owner[0] == '\0' && owner.size < sizeof s->owner) {
        bytes_copy(s->owner, owner);
    }
    s->ownerless += o->revision != 0 && owner.size == 0;
    s->may_be_shared =
        s->may_be_shared || owner.size == 0 || !bytes_equal(owner, bytes_of_text(s->owner));
    return ERR_OK;
}

enum err kmip_admin_survey(const struct gateway *g, const struct gateway_mount *m)
{
    struct survey s = { .owner = "" };
    struct kmip_call c = { .current = c.outcomes };
    set_up(g, m, &c);
    enum err e = kmip_index_update(&c);
    if (e == ERR_OK) {
        c.now_s = clock_wall_s(clock_system());
        e = kmip_index_each(&c, bytes_of(NULL, 0), take_surveyed, &s);
    }
    if (e != ERR_OK) {
        kmip_explain_error(&c, e);
        log_warn("kmip: cannot index the keyring: %s", c.text);
        return e;
    }
    if (s.may_be_shared && c.config->isolation_stated == 0) {
        log_error(
            "[kmip] needs isolate_clients, because the keyring has keys of several clients or "
            "of none: set it to no if clients share keys, or else to yes");
        return ERR_CONFIG;
    }
    if (s.ownerless > 0 && c.config->isolate_clients) {
        log_warn("kmip: %zu objects have no owner, so no client can use them: run ringkeep-gateway "
                 "kmip-assign",
                 s.ownerless);
    }
    return ERR_OK;
}

unsigned kmip_admin_refresh(const struct gateway *g, const struct gateway_mount *m)
{
    struct kmip_call c = { .current = c.outcomes };
    set_up(g, m, &c);
    const enum err e = kmip_revoked_sweep(&c);
    if (e == ERR_OK && !client_is_virtual(c.client, c.keyring)) {
        return LIMIT_GATEWAY_CHECK_MS;
    }
    return LIMIT_GATEWAY_UPKEEP_MS;
}
