/* SPDX-License-Identifier: Apache-2.0 */
/* One write of an application's document (registry.h) decides who is admitted. Its certificates are
 * then copied to public objects, whose expiry the members watch. A repeated command repairs those.
 */
#include "gateway/kmip/application.h"

#include "base/address.h"
#include "base/clock.h"
#include "base/crypt/key_der.h"
#include "base/crypt/x509_facts.h"
#include "base/crypt/x509_keyfile.h"
#include "base/crypt/x509_sign.h"
#include "base/shell_word.h"
#include "client/named/scan.h"
#include "gateway/api/app_request.h"
#include "gateway/auth/auth.h"
#include "gateway/auth/tidy.h"
#include "gateway/kmip/admin.h"
#include "gateway/kmip/registry.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"
#include "proto/policy.h"
#include "proto/stored/kmip_state.h"

#define WATCHED 2u /* the current and the previous certificate */

struct application {
    const struct app_request *q;
    struct gateway_mount *mount;
    struct ringkeep_record record;
    json_t *document;     /* NULL if there is none */
    json_t *given, *held; /* the request's certificates, with a document's fields, or NULL */
    char record_name[RECORD_NAME], owner[RECORD_NAME];
};
static kmip_review_cb review_certificate; /* a process serves one request */
#define REFUSE(a, ...) app_request_refuse((a)->q, __VA_ARGS__)

static bool is(const struct application *a, const char *command)
{
    return strcmp(a->q->command, command) == 0;
}

static void warn(const struct application *a, json_t *text)
{
    (void)json_array_append_new(json_object_get(a->q->reply, "warnings"), text);
}

/* -- certificates -- */

static enum err take_block(void *der, struct bytes block)
{
    return buf_append(der, block, LIMIT_KMIP_CERTIFICATE);
}

static enum err decode(const json_t *object, const char *field, struct buf *der)
{
    return x509_each_block(bytes_of_text(text_of(object, field)), take_block, der);
}

static enum err read_certificate(const struct application *a, const char *field, json_t **out)
{
    BUF_SCOPED der = { 0 };
    X509_FACTS_SCOPED facts = { 0 };
    uint8_t hash[X509_SPKI_HASH];
    char hex[2 * X509_SPKI_HASH + 1], subject[LIMIT_KMIP_OWNER];
    if (!is_set(a->q->request, field)) {
        return ERR_OK;
    }
    if (decode(a->q->request, field, &der) != ERR_OK ||
        x509_facts_read(buf_bytes(&der), &facts) != ERR_OK ||
        x509_cert_spki_hash(buf_bytes(&der), hash) != ERR_OK ||
        key_der_subject(buf_bytes(&der), subject, sizeof subject) != ERR_OK) {
        return REFUSE(a, ERR_DATA_INVALID, "the certificate is malformed, or exceeds %u bytes",
                      LIMIT_KMIP_CERTIFICATE);
    }
    *out = json_pack("{ss ss ss ss sI}", "certificate", text_of(a->q->request, field), "key",
                     hex_from(bytes_of(hash, sizeof hash), hex), "subject", subject, "ends",
                     facts.ends, "expires", (json_int_t)(facts.ends_s > 0 ? facts.ends_s : 0));
    return set_value(*out, "issuer", json_string(text_of(a->q->request, "issuer")));
}

static const json_t *previous_of(const json_t *document)
{
    return json_object_get(document, "previous");
}

static bool same_key(const json_t *one, const json_t *other)
{
    return is_set(one, "key") && strcmp(text_of(one, "key"), text_of(other, "key")) == 0;
}

static bool has_expired(const json_t *certificate)
{
    return number_of(certificate, "expires") <= clock_wall_s(clock_system());
}

/* -- the copies that the members watch -- */

struct watch {
    struct buf der[WATCHED]; /* emptied once it is found */
    struct buf surplus;      /* object ids */
    enum err error;
};

static void watch_drop(struct watch *w)
{
    for (size_t i = 0; i < WATCHED; i++) {
        buf_drop(&w->der[i]);
    }
    buf_drop(&w->surplus);
}

static bool take_copy(void *arg, const struct ringkeep_object *o)
{
    struct watch *w = arg;
    struct bytes value = { NULL, 0 };
    (void)!template_get(bytes_of(o->attributes, o->attributes_size), CKA_VALUE, &value);
    for (size_t i = 0; i < WATCHED; i++) {
        if (value.size > 0 && bytes_equal(value, buf_bytes(&w->der[i]))) {
            buf_clear(&w->der[i]);
            return true;
        }
    }
    w->error = buf_append(&w->surplus, bytes_of(o->object_id, ID_SIZE),
                          (size_t)LIMIT_OBJECTS_PER_KEYRING * ID_SIZE);
    return w->error == ERR_OK;
}

static enum err store_copy(struct gateway_mount *m, struct bytes identity, struct bytes der)
{
    __attribute__((cleanup(x509_keyfile_drop_item))) struct keyfile_item item = { .name = "" };
    BUF_SCOPED list = { 0 };
    TRY(x509_keyfile_certificate(der, &item));
    TRY(buf_append(&list, identity, LIMIT_BLOB));
    TRY(template_put_u64(&list, CKA_CERTIFICATE_TYPE, CKC_X_509));
    TRY(template_put_bool(&list, CKA_TOKEN, true));
    TRY(template_put(&list, CKA_SUBJECT, buf_bytes(&item.subject)));
    TRY(template_put(&list, CKA_VALUE, der));
    return (enum err)ringkeep_create_public(m->client, m->keyring_id, list.data, list.size, NULL,
                                            NULL);
}

static enum err update_copies(const struct application *a)
{
    __attribute__((cleanup(watch_drop))) struct watch w = { .error = ERR_OK };
    BUF_SCOPED identity = { 0 };
    struct gateway_mount *m = a->mount;
    char label[RECORD_NAME];
    (void)snprintf(label, sizeof label, KMIP_CLIENT_LABEL "%s", a->q->name);
    TRY(decode(a->document, "certificate", &w.der[0]));
    TRY(decode(previous_of(a->document), "certificate", &w.der[1]));
    TRY(template_put_u64(&identity, CKA_CLASS, CKO_CERTIFICATE));
    TRY(template_put_bool(&identity, CKA_PRIVATE, false));
    TRY(template_put(&identity, CKA_LABEL, bytes_of_text(label)));
    TRY((enum err)ringkeep_find_matching(m->client, m->keyring_id, identity.data, identity.size,
                                         take_copy, &w));
    TRY(w.error);
    for (size_t i = 0; i < WATCHED; i++) {
        if (w.der[i].size > 0 && app_request_step(a->q, "certificate store", label)) {
            TRY(store_copy(m, buf_bytes(&identity), buf_bytes(&w.der[i])));
        }
    }
    for (size_t at = 0; at < w.surplus.size; at += ID_SIZE) {
        if (app_request_step(a->q, "certificate delete", label)) {
            const enum err e =
                (enum err)ringkeep_destroy(m->client, m->keyring_id, w.surplus.data + at);
            REQUIRE(e == ERR_OK || e == ERR_NOTFOUND, e); /* a concurrent command was faster */
        }
    }
    return ERR_OK;
}

/* -- the answer -- */

static json_t *summary_of(const char *name, const json_t *document)
{
    return json_pack("{ss ss ss sb ss*}", "name", name, "subject", text_of(document, "subject"),
                     "expires", text_of(document, "ends"), "fetch_keys",
                     flag_of(document, "fetch_keys"), "old_expires",
                     json_string_value(json_object_get(previous_of(document), "ends")));
}

static enum err add_once(json_t *list, const char *text)
{
    REQUIRE(text[0] == '\0' || list_has(list, text) ||
                json_array_append_new(list, json_string(text)) == 0,
            ERR_NOMEM);
    return ERR_OK;
}

static enum err describe_gateways(const struct application *a, json_t *authorities)
{
    json_auto_t *all = json_array();
    json_auto_t *addresses = json_array();
    TRY(kmip_addresses_list(a->q->g, a->mount, all));
    for (size_t i = 0; i < json_array_size(all); i++) {
        TRY(add_once(addresses, text_of(json_array_get(all, i), "address")));
        TRY(add_once(authorities, text_of(json_array_get(all, i), "ca")));
    }
    TRY(set_value(a->q->reply, "keyring", json_string(a->mount->config->keyring)));
    return set_value(a->q->reply, "gateways", json_incref(addresses));
}

static enum err describe(const struct application *a)
{
    json_auto_t *fields = summary_of(a->q->name, a->document);
    json_auto_t *authorities = json_array();
    json_t *reply = a->q->reply;
    REQUIRE(json_object_update(reply, fields) == 0, ERR_NOMEM);
    TRY(describe_gateways(a, authorities));
    TRY(set_value(reply, "address", json_string(text_of(a->document, "address"))));
    TRY(set_value(reply, "program", json_string(text_of(a->document, "program"))));
    TRY(set_number(reply, "days", number_of(a->document, "days")));
    return set_value(reply, "files",
                     json_pack("{ss ss sO}", "certificate", text_of(a->document, "certificate"),
                               "issuer", text_of(a->document, "issuer"), "ca", authorities));
}

static enum err take_document(void *all,
                              const struct ringkeep_record *r,
                              enum err e,
                              struct bytes value)
{
    json_t *document = NULL;
    TRY(e);
    TRY(store_parse(value, &document));
    return set_value(all, r->name + strlen(KMIP_REGISTRY_PREFIX), document);
}

/* Sets *out to all documents, by the applications' names. */
static enum err read_all(const struct application *a, json_t **out)
{
    RECORD_NAMES_SCOPED records = { .space = KMIP_APPLICATION_SPACE };
    json_auto_t *names = json_array();
    *out = json_object();
    TRY(store_names_below(a->mount, records.space, KMIP_REGISTRY_PREFIX, RINGKEEP_LINEARIZABLE,
                          names));
    for (size_t i = 0; i < json_array_size(names); i++) {
        char name[RECORD_NAME];
        (void)snprintf(name, sizeof name, KMIP_REGISTRY_PREFIX "%s", text_at(names, i));
        REQUIRE(record_names_add(&records, name, 0), records.error);
    }
    const struct record_scan scan = { .space = records.space, .cb = take_document, .arg = *out };
    return record_scan_names(&(struct record_store){ a->mount->client, a->mount->keyring_id },
                             &scan, &records);
}

static enum err list(const struct application *a)
{
    json_auto_t *all = NULL;
    json_auto_t *authorities = json_array();
    json_t *rows = a->q->rows;
    TRY(read_all(a, &all));
    for (void *i = json_object_iter(all); i != NULL; i = json_object_iter_next(all, i)) {
        const char *name = json_object_iter_key(i);
        size_t at = 0;
        while (at < json_array_size(rows) &&
               strcmp(text_of(json_array_get(rows, at), "name"), name) < 0) {
            at++;
        }
        REQUIRE(json_array_insert_new(rows, at, summary_of(name, json_object_iter_value(i))) == 0,
                ERR_NOMEM);
    }
    return describe_gateways(a, authorities);
}

/* Counts the objects of one or two owners. A command is tried before it runs, and then brings the
 * counts of that trial, so that the objects are read only once. */
static enum err count_owned(const struct application *a, const char *owner, const char *other)
{
    struct kmip_owned owned[KMIP_OWNERS_AT_ONCE] = { { .owner = owner }, { .owner = other } };
    const size_t count = other != NULL ? 2 : 1;
    json_t *known = json_object_get(a->q->request, "owned");
    if (json_object_get(known, owner) != NULL &&
        (other == NULL || json_object_get(known, other) != NULL)) {
        return set_value(a->q->reply, "owned", json_incref(known));
    }
    json_t *counts = json_object();
    TRY(set_value(a->q->reply, "owned", counts));
    enum err e = kmip_admin_find(a->q->g, a->mount, owned, count);
    for (size_t i = 0; i < count; i++) {
        if (e == ERR_OK) {
            e = set_number(counts, owned[i].owner, owned[i].ids.size / ID_SIZE);
        }
        buf_drop(&owned[i].ids);
    }
    return e;
}

static size_t count_of(const struct application *a, const char *owner)
{
    return number_of(json_object_get(a->q->reply, "owned"), owner);
}

static enum err count_objects(const struct application *a)
{
    TRY(count_owned(a, a->owner, NULL));
    return set_number(a->q->reply, "objects", count_of(a, a->owner));
}

/* -- the checks -- */

static enum err check_given(const struct application *a)
{
    json_auto_t *all = NULL;
    if (has_expired(a->given)) {
        return REFUSE(a, ERR_DATA_INVALID,
                      "the certificate expired at %s; register a new one with 'ringkeep app "
                      "rotate', or with 'ringkeep app add' if the application is new",
                      text_of(a->given, "ends"));
    }
    TRY(read_all(a, &all));
    (void)json_object_del(all, a->q->name);
    if (a->document == NULL && json_object_size(all) >= LIMIT_KMIP_CLIENTS) {
        return REFUSE(a, ERR_FULL, "a keyring has up to %u KMIP applications; remove one",
                      LIMIT_KMIP_CLIENTS);
    }
    for (void *i = json_object_iter(all); i != NULL; i = json_object_iter_next(all, i)) {
        const json_t *other = json_object_iter_value(i);
        if (same_key(a->given, other) || same_key(a->given, previous_of(other))) {
            return REFUSE(a, ERR_USAGE,
                          "the application %s has this public key; give each application a key "
                          "and a directory of its own",
                          json_object_iter_key(i));
        }
    }
    return ERR_OK;
}

/* Its key may be another cluster's only copy, or have been revoked on purpose. */
static enum err check_held(const struct application *a)
{
    const bool is_earlier = same_key(a->held, previous_of(a->document)) ||
                            same_key(a->held, json_object_get(a->document, "replaced"));
    if (a->held == NULL || same_key(a->held, a->document) || (is_earlier && !is(a, "add"))) {
        return ERR_OK;
    }
    return REFUSE(a, ERR_USAGE,
                  "the directory holds the certificate of another application, or one that was "
                  "removed or replaced; give --out a new directory");
}

static enum err check_keyring(const struct application *a)
{
    struct ringkeep_policies policies = { 0 };
    const char *label = a->mount->config->keyring;
    TRY((enum err)ringkeep_policies(a->mount->client, a->mount->keyring_id, &policies));
    if (flag_of(a->document, "fetch_keys") && policies.effective[POLICY_READABLE_DERIVED] == 0) {
        return REFUSE(a, ERR_POLICY,
                      "--fetch-keys needs a keyring that was created with the policy "
                      "readable_derived=1, which %s lacks; give --no-fetch-keys, or set up KMIP "
                      "with a new keyring",
                      label);
    }
    return ERR_OK;
}

static void check_address(const struct application *a)
{
    BUF_SCOPED der = { 0 };
    const char *path = a->q->g->config->kmip.certificate;
    char host[LIMIT_ADDRESS];
    unsigned port = 0;
    if (address_split(text_of(a->document, "address"), host, sizeof host, &port) == ERR_OK &&
        x509_cert_read(path, &der) == ERR_OK && !x509_cert_names(buf_bytes(&der), host)) {
        warn(a, json_sprintf("%s is not valid for %s, so a client that checks the name refuses it",
                             path, host));
    }
}

/* An application that silently got such objects could read another's data. One that silently
 * lacked them would create a new master key. */
static enum err settle_objects(const struct application *a, const char *owner)
{
    const size_t count = count_of(a, owner);
    if (count == 0) {
        return ERR_OK;
    }
    if (!flag_of(a->q->request, "adopt_keys")) {
        return REFUSE(a, ERR_USAGE,
                      "%s %s still owns objects (%zu); add --adopt-keys to give them to this "
                      "application, or choose another %s to start without them",
                      owner == a->owner ? "a removed application" : "the certificate subject",
                      owner == a->owner ? a->q->name : owner, count,
                      owner == a->owner ? "name" : "name and subject");
    }
    if (!app_request_step(a->q, "keys adopt", owner) || owner == a->owner) {
        return ERR_OK;
    }
    char why[KMIP_TEXT] = "";
    const enum err e = kmip_admin_move(a->q->g, a->mount, owner, a->owner, why);
    return e == ERR_REFUSED && why[0] != '\0' ? REFUSE(a, ERR_EXISTS, "%s", why) : e;
}

/* A gateway with a [kmip] section gives objects to the subject, also after the application was
 * added. */
static enum err settle_late_objects(const struct application *a)
{
    const char *subject = text_of(a->document, "subject");
    TRY(count_owned(a, subject, NULL));
    const size_t count = count_of(a, subject);
    if (flag_of(a->q->request, "adopt_keys")) {
        return settle_objects(a, subject);
    }
    if (count > 0) {
        warn(a, json_sprintf("the certificate subject %s owns objects (%zu), which the application "
                             "cannot use; add --adopt-keys to give them to it",
                             subject, count));
    }
    return ERR_OK;
}

/* -- the changes, which only edit a->document -- */

static enum err take_given(struct application *a)
{
    REQUIRE(json_object_update(a->document, a->given) == 0, ERR_NOMEM);
    return ERR_OK;
}

static enum err edit_for_add(struct application *a)
{
    if (a->document == NULL) {
        a->document = json_object();
        return take_given(a);
    }
    /* A repeated command issues a certificate for the same key, which is dropped. */
    if (same_key(a->given, a->document) &&
        (is_set(a->given, "issuer") ||
         strcmp(text_of(a->given, "certificate"), text_of(a->document, "certificate")) == 0)) {
        return ERR_OK;
    }
    return REFUSE(a, ERR_EXISTS,
                  "the application %s has another certificate; give its directory with --out, or "
                  "use 'ringkeep app rotate' to renew it or 'ringkeep app replace' if it is lost",
                  a->q->name);
}

static enum err edit_for_replace(struct application *a)
{
    if (same_key(a->given, a->document) || same_key(a->given, previous_of(a->document))) {
        return REFUSE(a, ERR_EXISTS,
                      "the application has this public key already, and a replacement must end "
                      "it; give a new key, or use 'ringkeep app rotate' to renew the certificate");
    }
    /* If the command is interrupted, the directory keeps this key. */
    const char *key = text_of(a->held != NULL ? a->held : a->document, "key");
    TRY(set_value(a->document, "replaced", json_pack("{ss}", "key", key)));
    (void)json_object_del(a->document, "previous");
    return take_given(a);
}

static enum err edit_for_rotate(struct application *a)
{
    const json_t *previous = previous_of(a->document), *d = a->document;
    const char *directory = text_of(a->q->request, "directory");
    const bool resumes =
        same_key(a->held, previous) && strcmp(text_of(previous, "directory"), directory) == 0;
    if (same_key(a->given, d) || resumes) {
        return take_given(a);
    }
    if (!has_expired(previous)) {
        return REFUSE(a, ERR_EXISTS,
                      "an earlier rotation is unfinished; deploy its files, and then run "
                      "'ringkeep app rotate %s --kmip --end-old'",
                      SHELL_WORD(a->q->name, "NAME"));
    }
    TRY(set_value(a->document, "previous",
                  json_pack("{ss ss ss sI ss}", "certificate", text_of(d, "certificate"), "key",
                            text_of(d, "key"), "ends", text_of(d, "ends"), "expires",
                            (json_int_t)number_of(d, "expires"), "directory", directory)));
    return take_given(a);
}

static enum err edit(struct application *a)
{
    TRY(read_certificate(a, "certificate", &a->given));
    TRY(read_certificate(a, "held", &a->held));
    TRY(check_held(a));
    TRY(check_given(a));
    if (is(a, "add")) {
        TRY(edit_for_add(a));
    } else if (is(a, "replace")) {
        TRY(edit_for_replace(a));
    } else {
        REQUIRE(is(a, "rotate"), ERR_USAGE);
        TRY(edit_for_rotate(a));
    }
    REQUIRE(json_object_update(a->document, json_object_get(a->q->request, "settings")) == 0,
            ERR_NOMEM);
    check_address(a);
    if (a->q->dry_run) { /* every change is tried first, and one warning is enough */
        review_certificate(a->q->g->config_path, a->q->g->config);
    }
    return check_keyring(a);
}

static enum err change(struct application *a)
{
    json_auto_t *before = json_deep_copy(a->document);
    if (is(a, "end-old")) {
        (void)json_object_del(a->document, "previous");
    } else {
        TRY(edit(a));
    }
    TRY(describe(a));
    if (a->record.revision == 0) {
        TRY(count_owned(a, a->owner, text_of(a->given, "subject")));
        TRY(settle_objects(a, a->owner));
        TRY(settle_objects(a, text_of(a->given, "subject")));
    } else if (is(a, "add")) {
        TRY(settle_late_objects(a));
    }
    const char *command = a->record.revision == 0 ? "client register" : "client update";
    if (!json_equal(before, a->document) && app_request_step(a->q, command, a->q->name)) {
        TRY(store_write(a->mount, &a->record, a->document));
    }
    return update_copies(a);
}

static enum err refuse_unknown(const struct application *a)
{
    return REFUSE(a, ERR_NOTFOUND,
                  "there is no KMIP application %s; see 'ringkeep app list --kmip'", a->q->name);
}

static enum err remove_application(struct application *a)
{
    if (a->document != NULL && app_request_step(a->q, "client remove", a->q->name)) {
        TRY(store_delete(a->mount, a->record.space, a->record.name));
    }
    json_decref(a->document);
    a->document = NULL;
    TRY(update_copies(a));
    REQUIRE(json_array_size(a->q->rows) > 0, refuse_unknown(a));
    TRY(set_value(a->q->reply, "name", json_string(a->q->name)));
    return count_objects(a);
}

static enum err run(struct application *a)
{
    TRY(set_value(a->q->reply, "warnings", json_array()));
    TRY(gateway_mount_check(a->mount));
    if (is(a, "list")) {
        return list(a);
    }
    TRY(app_request_check_name(a->q));
    (void)snprintf(a->record_name, sizeof a->record_name, KMIP_REGISTRY_PREFIX "%s", a->q->name);
    (void)snprintf(a->owner, sizeof a->owner, KMIP_OWNER_PREFIX "%s", a->q->name);
    a->record = (struct ringkeep_record){ KMIP_APPLICATION_SPACE, a->record_name, 0 };
    const enum err e = store_read(a->mount, &a->record, RINGKEEP_LINEARIZABLE, &a->document);
    REQUIRE(e == ERR_OK || e == ERR_NOTFOUND, e);
    if (is(a, "remove")) {
        return remove_application(a);
    }
    REQUIRE(a->document != NULL || is(a, "add"), refuse_unknown(a));
    if (is(a, "show")) {
        TRY(describe(a));
        return count_objects(a);
    }
    return change(a);
}

static enum err answer(struct app_request *q)
{
    struct application a = { .q = q, .mount = gateway_mount_find(q->g, q->g->config->kmip.mount) };
    if (!q->g->config->kmip.applications) {
        return REFUSE(&a, ERR_CONFIG,
                      "this gateway has no KMIP applications; first run 'ringkeep-gateway setup "
                      "--kmip'");
    }
    const enum err e = run(&a);
    json_decref(a.document);
    json_decref(a.given);
    json_decref(a.held);
    return e;
}

enum err kmip_application_command(struct gateway *g, kmip_review_cb review)
{
    review_certificate = review;
    return app_request_serve(g, answer);
}
