/* SPDX-License-Identifier: Apache-2.0 */
/* Stores the entries of a file. What can be checked is checked before anything is created. */
#include "base/clock.h"
#include "base/crypt/x509_facts.h"
#include "client/base/text.h"
#include "client/entry/change.h"
#include "client/entry/plan.h"
#include "proto/stored/key_state.h"

/* Even with single writes, an application never sees a leaf without its issuers, or a private key
 * without the rest. */
enum stage { STAGE_KEYS, STAGE_ISSUERS, STAGE_LEAVES, STAGE_PRIVATE_KEYS, STAGES };

static enum stage stage_of(const struct entry_plan *p, const struct entry_object *o)
{
    if (o->class == CKO_PRIVATE_KEY) {
        return STAGE_PRIVATE_KEYS;
    }
    if (o->class != CKO_CERTIFICATE) {
        return STAGE_KEYS;
    }
    if (entry_index_find(&p->certificates, CKA_ISSUER, entry_value(o, CKA_SUBJECT)) != NULL) {
        return STAGE_ISSUERS;
    }
    return STAGE_LEAVES;
}

/* The CKA_ID is not compared: it is random, or `stored` was found by it. */
static bool is_as_planned(const struct entry_object *stored, const struct entry_object *planned)
{
    struct template_entry wanted;
    for (size_t at = 0; template_next(buf_bytes(&planned->list), &at, &wanted) == ERR_OK;) {
        if (wanted.type != CKA_ID && !bytes_equal(entry_value(stored, wanted.type), wanted.value)) {
            return false;
        }
    }
    return true;
}

static bool is_same_pair(const struct entry_view *v,
                         struct entry_object *stored,
                         struct entry_object *planned)
{
    if (entry_public(stored).size == 0) {
        return bytes_equal(entry_value(stored, CKA_ID), bytes_of(planned->item->id, KEYFILE_ID)) ||
               entry_same_key(v, stored, planned);
    }
    return bytes_equal(entry_public(stored), entry_public(planned));
}

/* Whether the key has certificates, but none of those in the file. */
static bool is_renewal(const struct entry_plan *p, const struct entry_object *key)
{
    bool has_other = false;
    for (const struct entry_link *at = entry_peers(&p->view.all, key, CKA_ID); at != NULL;
         at = at->next) {
        if (entry_peers(&p->certificates, at->object, CKA_VALUE) != NULL) {
            return false;
        }
        has_other = has_other || at->object->class == CKO_CERTIFICATE;
    }
    return has_other && p->certificates.root != NULL;
}

/* Accepts the private key of an interrupted import, so that the rest is added. */
static enum err decide_private(struct entry_view *v, const struct entry_creation *c, bool *needed)
{
    const struct entry_plan *p = c->arg;
    struct entry_object *twin = entry_twin(v, c->planned, CKA_ID);
    if (twin == NULL) {
        return ERR_OK;
    }
    if (is_renewal(p, twin)) {
        entry_note(v, "to renew a key's certificate, use 'ringkeep cert import --replace'");
        return entry_refuse_duplicate(twin);
    }
    REQUIRE(is_as_planned(twin, c->planned) && is_same_pair(v, twin, c->planned),
            entry_refuse_duplicate(twin));
    *needed = false;
    return ERR_OK;
}

/* The same for a secret key, which is recognized by its attributes, size and check value. */
static enum err decide_secret(struct entry_view *v, const struct entry_creation *c, bool *needed)
{
    ENTRY_OBJECT_SCOPED own = { .class = 0 };
    const struct entry_plan *p = c->arg;
    const struct entry_object *twin = entry_twin(v, c->planned, c->claimed);
    if (twin == NULL || p->count == 1 || !is_as_planned(twin, c->planned)) {
        return entry_decide_key(v, c, needed);
    }
    TRY(entry_rehearse(v->store, c->planned, &own));
    if (entry_value(twin, CKA_CHECK_VALUE).size == 0 || !entry_same(twin, &own, CKA_CHECK_VALUE) ||
        !entry_same(twin, &own, CKA_VALUE_LEN)) {
        return entry_decide_key(v, c, needed);
    }
    *needed = false;
    return entry_inherit(c->planned, twin, CKA_ID);
}

static struct entry_creation creation_of(struct entry_plan *p, struct entry_object *o)
{
    struct entry_creation c = {
        .planned = o, .claimed = CKA_ID, .decide = entry_decide_key, .arg = p
    };
    if (o->class == CKO_CERTIFICATE) {
        c.decide = entry_decide_certificate;
    } else if (o->class == CKO_PRIVATE_KEY) {
        c.decide = decide_private;
    } else if (o->class == CKO_SECRET_KEY) {
        c.decide = decide_secret;
    }
    if (o->class == CKO_SECRET_KEY && !entry_same(o, &p->names, CKA_ID)) {
        c.claimed = CKA_LABEL; /* its CKA_ID is random */
    }
    const bool follows_private_key = o > p->object && o[-1].item == o->item;
    if (o->class != CKO_CERTIFICATE && !follows_private_key) {
        c.labeled = o;
    }
    return c;
}

static enum err check(struct entry_plan *p, struct entry_object *o)
{
    char label[KEYFILE_NAME];
    const struct entry_creation c = creation_of(p, o);
    o->is_needed = true;
    if (o->class != CKO_CERTIFICATE) {
        TRY(c.decide(&p->view, &c, &o->is_needed));
        if (!o->is_needed || c.labeled == NULL) {
            return ERR_OK;
        }
        return entry_check_label(&p->view, o);
    }
    o->is_needed = entry_peers(&p->view.others, o, CKA_VALUE) == NULL || o == p->leaf;
    TRY(entry_check_certificate(p, o));
    const struct entry_link *same = entry_index_find(&p->wanted, CKA_VALUE, entry_public(o));
    if (o->key == NULL || same == NULL || same->object != o || same->next == NULL ||
        stage_of(p, o) != STAGE_LEAVES || (!p->import->replace && entry_is_of_ca(p, o))) {
        return ERR_OK;
    }
    client_text_set("the file has several certificates for key '%s'; keep only the new one",
                    entry_label(o->key, label));
    return ERR_DATA_INVALID;
}

static bool names_other_key(const struct entry_view *v, struct entry_object *o, uint32_t type)
{
    for (const struct entry_link *at = entry_peers(&v->keys, o, type); at != NULL; at = at->next) {
        if (at->object->class != CKO_PUBLIC_KEY &&
            !bytes_equal(entry_public(at->object), entry_public(o))) {
            return true;
        }
    }
    return false;
}

static bool needs_officer(const struct entry_view *v, struct entry_object *o)
{
    if (o->class != CKO_PUBLIC_KEY) {
        return o->class != CKO_CERTIFICATE;
    }
    return key_label_parse(entry_value(o, CKA_LABEL)).version > 0 ||
           names_other_key(v, o, CKA_LABEL) || names_other_key(v, o, CKA_ID);
}

/* Obtains the core's refusal before the first single write: for private and secret keys, and for
 * every object of a CU, which can undo nothing. */
static enum err rehearse(struct entry_plan *p, struct entry_object *o)
{
    ENTRY_OBJECT_SCOPED result = { .class = 0 };
    const struct entry_store *s = p->view.store;
    const bool crypto_user = entry_is_crypto_user(s);
    if (p->count == 1 || !o->is_needed || entry_is_staging(&p->view) ||
        (!crypto_user && (o->class == CKO_PUBLIC_KEY || o->class == CKO_CERTIFICATE))) {
        return ERR_OK;
    }
    if (crypto_user && needs_officer(&p->view, o)) {
        const struct entry_creation c = creation_of(p, o);
        return entry_create(&p->view, &c); /* the member refuses it, and gives the reason */
    }
    return entry_rehearse(s, o, &result);
}

static enum err name_failure(const struct entry_plan *p, const struct entry_object *o, enum err e)
{
    char label[KEYFILE_NAME];
    if (e != ERR_OK && p->import->file->count > 1) {
        const bool untouched =
            p->view.created == 0 && err_class_of(e) != ERR_CLASS_RETRY && e != ERR_UNKNOWN_OUTCOME;
        entry_note(&p->view, "%s '%s' could not be imported%s",
                   o->class == CKO_CERTIFICATE ? "certificate" : "key", entry_label(o, label),
                   untouched ? ", and nothing was stored" : "");
    }
    return e;
}

static enum err create_all(struct entry_plan *p)
{
    for (struct entry_object *o = p->object; o < p->object + p->count; o++) {
        TRY(name_failure(p, o, rehearse(p, o)));
    }
    for (enum stage stage = STAGE_KEYS; stage < STAGES; stage++) {
        for (struct entry_object *o = p->object; o < p->object + p->count; o++) {
            if (stage_of(p, o) != stage) {
                continue;
            }
            const struct entry_creation c = creation_of(p, o);
            TRY(name_failure(p, o, entry_create(&p->view, &c)));
        }
    }
    return ERR_OK;
}

/* A concurrent import of the same key relies on the public objects that it found, and a renewal
 * that has stored its certificates may have removed some of the old ones. */
static bool keeps(void *arg)
{
    char label[KEYFILE_NAME];
    const struct entry_plan *p = arg;
    for (struct entry_object *o = p->object; o < p->object + p->count; o++) {
        struct entry_object *twin = entry_twin(&p->view, o, CKA_ID);
        if (o->class == CKO_PRIVATE_KEY && o->is_needed && twin != NULL && !twin->is_new &&
            is_same_pair(&p->view, twin, o)) {
            entry_note(&p->view,
                       "another client has just imported this key as '%s', so what was stored "
                       "is kept for it; see 'ringkeep key list'",
                       entry_label(twin, label));
            return true;
        }
    }
    return p->is_created;
}

static enum err build(const struct entry_store *s, void *arg)
{
    struct entry_plan *p = arg;
    const struct entry_import *im = p->import;
    entry_plan_drop(p);
    *p = (struct entry_plan){ .import = im, .view = { .store = s, .staged = im->staged } };
    TRY(entry_plan_file(p));
    TRY(entry_plan_pairs(p));
    for (size_t i = 0; i < p->count; i++) {
        TRY(check(p, &p->object[i]));
    }
    if (p->leaf != NULL) {
        TRY(entry_rely_on(&p->view, p->leaf->key));
    }
    TRY(create_all(p));
    p->is_created = true;
    if (im->replace) {
        return entry_retire(p);
    }
    REQUIRE(p->view.created > 0, entry_refuse_duplicate(p->leaf != NULL ? p->leaf : p->object));
    return ERR_OK;
}

/* Whether o is an intermediate whose subject a stored certificate has with another key. */
static bool has_namesake(const struct entry_plan *p, struct entry_object *o)
{
    const struct bytes subject = entry_value(o, CKA_SUBJECT);
    if (entry_is_root(o) || (stage_of(p, o) != STAGE_ISSUERS &&
                             entry_index_find(&p->view.others, CKA_ISSUER, subject) == NULL)) {
        return false;
    }
    const struct entry_link *at = entry_peers(&p->view.others, o, CKA_SUBJECT);
    for (unsigned i = 0; at != NULL && i < ENTRY_CHAIN; at = at->next, i++) {
        if (!at->object->is_gone && !entry_same_key(&p->view, at->object, o)) {
            return true;
        }
    }
    return false;
}

static void warn_of_certificate(const struct entry_plan *p, struct entry_object *o)
{
    char text[KEYFILE_NAME];
    const char *label = entry_label(o, text);
    if (o->item->not_after_s < (int64_t)clock_wall_s(clock_system())) {
        entry_note(&p->view, "warning: certificate '%s' has expired", label);
    }
    if (x509_facts_has_rare_ec_form(buf_bytes(&o->item->der))) {
        entry_note(&p->view,
                   "warning: certificate '%s' has a compressed point or an unnamed curve, so Java "
                   "cannot open this keyring; renew it with 'ringkeep cert request'",
                   label);
    }
    if (has_namesake(p, o)) {
        entry_note(&p->view,
                   "warning: issuer '%s' has the subject of another, so Java may build the wrong "
                   "chain; renew all that the old one issued, and delete it if it remains",
                   label);
    }
}

static void report(const struct entry_plan *p, struct entry_object *o)
{
    entry_deliver(&p->view, o->made);
    if (o->class == CKO_CERTIFICATE) {
        warn_of_certificate(p, o);
    }
}

enum err entry_import(const struct entry_store *s, const struct entry_import *im)
{
    ENTRY_PLAN_SCOPED p = { .import = im, .view.store = s };
    REQUIRE(!im->replace || im->begin_key == NULL, ERR_USAGE);
    TRY(entry_change_run(s, &(struct entry_change){ build, keeps, &p, &p.view, im->file->count }));
    if (im->replace) {
        entry_report_retired(&p);
    }
    for (size_t i = 0; i < p.count; i++) {
        if (p.object[i].made != NULL) {
            report(&p, &p.object[i]);
        }
    }
    if (p.view.created < p.count) {
        entry_note(&p.view, "the keyring already had %zu of the file's %zu objects",
                   p.count - p.view.created, p.count);
    }
    return ERR_OK;
}
