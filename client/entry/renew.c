/* SPDX-License-Identifier: Apache-2.0 */
/* Decides which stored certificates a new one supersedes, and removes them.
 *
 * A call destroys only certificates that it saw before it created their successor, even if that
 * means creating a second copy first. So the last certificate that concurrent calls create is never
 * destroyed, and its claim makes its creator see all the others.
 *
 * A stored certificate with CA:TRUE is certainly a CA's if it has keyCertSign, a path length or
 * name constraints, or has issued another stored one. Any other is replaced if it is self-signed
 * and the new one has another subject. It is also replaced if the new one lacks those marks too,
 * unless its common name has a word such as CA or Root, and neither has a host name, an IP
 * address or an extended key usage. */
#include "base/clock.h"
#include "base/crypt/x509_facts.h"
#include "base/crypt/x509_renewal.h"
#include "base/crypt/x509_succession.h"
#include "client/base/text.h"
#include "client/claim.h"
#include "client/entry/change.h"
#include "client/entry/plan.h"
#include "client/link/internal.h"
#include "proto/stored/kind.h"

#define SKEW_S 300 /* how far a CA's clock may be ahead */

struct renewal {
    struct entry_plan *plan;
    struct entry_object *planned;
    struct entry_object *copy; /* a stored copy with the right names */
    struct entry_object *old;  /* another certificate that it supersedes */
    bool checks, marks;
};

static enum err has_private_key(struct entry_view *v, const struct entry_object *o, bool *out)
{
    const struct entry_object key = { .list = o->list, .class = CKO_PRIVATE_KEY };
    TRY(entry_search(v, o, CKA_ID));
    *out = entry_twin(v, &key, CKA_ID) != NULL;
    return ERR_OK;
}

static bool was_chosen(const struct renewal *r, uint32_t type)
{
    return r->planned == r->plan->leaf && entry_value(&r->plan->names, type).size > 0;
}

static bool is_copy(const struct renewal *r, const struct entry_object *o)
{
    const bool needs_id = r->planned->key != NULL || was_chosen(r, CKA_ID);
    const bool needs_label = r->plan->import->replace && was_chosen(r, CKA_LABEL);
    return entry_same(o, r->planned, CKA_VALUE) &&
           (!needs_id || entry_same(o, r->planned, CKA_ID)) &&
           (!needs_label || entry_same(o, r->planned, CKA_LABEL));
}

static enum x509_succession succession(const struct entry_object *old,
                                       const struct entry_object *fresh)
{
    return x509_succession_of(entry_value(old, CKA_VALUE), entry_value(fresh, CKA_VALUE));
}

/* Signatures tell a root from the certificate that its predecessor of the same name issued for it.
 * Names serve for keys that OpenSSL cannot read. */
static bool is_one_a_root(struct entry_object *a, struct entry_object *b)
{
    return entry_is_root(a) != entry_is_root(b) ||
           entry_is_self_signed(a) != entry_is_self_signed(b);
}

/* Whether two certificates for one key have the same subject and issuer. */
static bool are_counterparts(struct entry_object *a, struct entry_object *b)
{
    return !is_one_a_root(a, b) && (entry_is_root(a) || entry_same(a, b, CKA_ISSUER)) &&
           succession(a, b) != X509_OTHER_SUBJECT;
}

static bool has_issued(const struct entry_plan *p, struct entry_object *ca)
{
    const struct entry_link *at =
        entry_index_find(&p->view.others, CKA_ISSUER, buf_bytes(&entry_item(ca)->subject));
    for (; at != NULL; at = at->next) {
        if (!entry_same_key(&p->view, ca, at->object) && entry_issued(ca, at->object)) {
            return true;
        }
    }
    return false;
}

/* Whether `o` only stood in until a CA issued `fresh`, although both may say CA:TRUE. */
static bool is_placeholder(const struct entry_plan *p,
                           struct entry_object *o,
                           struct entry_object *fresh)
{
    const enum x509_role was = x509_succession_role(entry_value(o, CKA_VALUE)),
                         is = x509_succession_role(entry_value(fresh, CKA_VALUE));
    if (was == X509_ROLE_CA || has_issued(p, o)) {
        return false;
    }
    if (entry_is_root(o) && succession(o, fresh) == X509_OTHER_SUBJECT) {
        return true;
    }
    return is != X509_ROLE_CA && (was != X509_ROLE_NAMED_CA || is == X509_ROLE_END_ENTITY);
}

/* A CA's root and its cross-certificates serve different chains. Only a CA with a single issuer can
 * move to another issuer or subject. */
static bool serves_other_chains(const struct entry_plan *p,
                                struct entry_object *o,
                                struct entry_object *fresh)
{
    const enum x509_succession change = succession(o, fresh);
    if (change == X509_NO_CA || (p->import->is_sole && fresh == p->leaf) ||
        are_counterparts(o, fresh) || is_placeholder(p, o, fresh)) {
        return false;
    }
    for (const struct entry_link *at = entry_peers(&p->view.others, o, CKA_ID); at != NULL;
         at = at->next) {
        if (at->object != o && entry_same_key(&p->view, o, at->object) &&
            succession(o, at->object) != X509_NO_CA && !are_counterparts(o, at->object)) {
            return true;
        }
    }
    return change != X509_OTHER_SUBJECT && is_one_a_root(o, fresh);
}

static bool supersedes(const struct renewal *r, struct entry_object *o)
{
    struct entry_object *fresh = r->planned;
    if (entry_peers(&r->plan->certificates, o, CKA_VALUE) != NULL) {
        return entry_same(o, fresh, CKA_VALUE);
    }
    if (entry_same_key(&r->plan->view, o, fresh)) {
        const bool is_namesake =
            entry_same(o, fresh, CKA_SUBJECT) && entry_is_root(o) == entry_is_root(fresh);
        return (fresh->key != NULL || is_namesake) && !serves_other_chains(r->plan, o, fresh);
    }
    /* It was for an earlier key of this name, unless it is an issuer. */
    const struct entry_link *issued =
        entry_index_find(&r->plan->view.others, CKA_ISSUER, buf_bytes(&entry_item(o)->subject));
    return fresh == r->plan->leaf && (fresh->key != NULL || was_chosen(r, CKA_LABEL)) &&
           entry_same(o, fresh, CKA_LABEL) &&
           (issued == NULL || (issued->object == o && issued->next == NULL)) &&
           !entry_issued(o, fresh);
}

static bool is_destroyable(const struct entry_object *o)
{
    bool destroyable = true;
    (void)!template_get_bool(buf_bytes(&o->list), CKA_DESTROYABLE, &destroyable);
    return destroyable;
}

/* The core's rule for what a CU may remove. */
static bool renews(const struct entry_object *successor, const struct entry_object *o)
{
    return !o->stored.is_private &&
           stored_may_succeed(buf_bytes(&successor->list), buf_bytes(&o->list)) &&
           x509_renews(entry_value(successor, CKA_VALUE), entry_value(o, CKA_VALUE));
}

/* A CU cannot undo a creation, so it first asks whether the cluster allows the request. */
static enum err check_crypto_user(const struct entry_store *s,
                                  const struct entry_object *o,
                                  const struct entry_object *successor)
{
    static const uint8_t nothing[ID_SIZE];
    char label[KEYFILE_NAME];
    enum err e = ERR_ROLE;
    if (renews(successor, o)) {
        e = client_supersede(s->client, s->keyring_id, nothing, nothing);
    }
    if (e == ERR_ROLE) {
        client_text_set("a Crypto User cannot replace certificate '%s'; log in as the KRCO",
                        entry_label(o, label));
    }
    REQUIRE(e == ERR_NOTFOUND || e == ERR_CONFLICT, e);
    return ERR_OK;
}

static enum err check_removal(const struct entry_store *s,
                              const struct entry_object *o,
                              const struct entry_object *successor)
{
    char label[KEYFILE_NAME];
    if (!is_destroyable(o)) {
        client_text_set("certificate '%s' is not DESTROYABLE, so it cannot be replaced",
                        entry_label(o, label));
        return ERR_PROHIBITED;
    }
    if (entry_is_crypto_user(s)) {
        TRY(check_crypto_user(s, o, successor));
    }
    return ERR_OK;
}

/* One key's outdated chain must not take a renewed issuer from the other keys. */
static bool is_outdated_issuer(const struct renewal *r, struct entry_object *o)
{
    const struct keyfile_item *old = entry_item(o), *fresh = r->planned->item;
    return r->planned != r->plan->leaf && entry_same(o, r->planned, CKA_ISSUER) &&
           entry_index_find(&r->plan->certificates, CKA_ISSUER, buf_bytes(&old->subject)) != NULL &&
           old->not_before_s >= fresh->not_before_s && old->not_after_s > fresh->not_after_s;
}

static bool is_current(const struct keyfile_item *item, int64_t now_s)
{
    return item->not_before_s <= now_s + SKEW_S && now_s <= item->not_after_s;
}

/* The wrong file must not cost a key its working certificate. */
static enum err check_dates(const struct renewal *r, struct entry_object *o)
{
    char label[KEYFILE_NAME];
    const int64_t now_s = (int64_t)clock_wall_s(clock_system());
    const struct keyfile_item *fresh = r->planned->item;
    if (is_current(fresh, now_s) || !is_current(entry_item(o), now_s) || is_outdated_issuer(r, o)) {
        return ERR_OK;
    }
    client_text_set("certificate '%s' is valid, but its replacement %s; check the file and the "
                    "clock, or first run 'ringkeep cert delete'",
                    entry_label(o, label),
                    fresh->not_after_s < now_s ? "has expired" : "is not valid yet");
    return ERR_DATA_INVALID;
}

static enum err visit_list(struct renewal *r, const struct entry_link *at)
{
    for (; at != NULL; at = at->next) {
        struct entry_object *o = at->object;
        bool is_anothers = false;
        if (!supersedes(r, o)) {
            continue;
        }
        if (!entry_same(o, r->planned, CKA_ID)) {
            TRY(has_private_key(&r->plan->view, o, &is_anothers));
        }
        if (is_anothers) {
            continue;
        }
        if (r->marks) {
            o->superseded = true;
            o->successor = r->planned;
        } else if (r->checks && o != r->copy) {
            TRY(check_dates(r, o));
            TRY(check_removal(r->plan->view.store, o, r->planned));
        }
        if (o != r->copy && (r->old == NULL || entry_same(o, r->planned, CKA_LABEL))) {
            r->old = o;
        }
    }
    return ERR_OK;
}

static enum err visit(struct renewal *r)
{
    const struct entry_index *x = &r->plan->view.others;
    if (r->planned->key != NULL) {
        TRY(visit_list(r, entry_peers(x, r->planned, CKA_ID)));
        TRY(visit_list(r, entry_index_find(x, CKA_ID, bytes_of(r->planned->item->id, KEYFILE_ID))));
    }
    if (r->planned == r->plan->leaf) {
        TRY(visit_list(r, entry_peers(x, r->planned, CKA_LABEL)));
    }
    return visit_list(r, entry_peers(x, r->planned, CKA_SUBJECT));
}

bool entry_is_of_ca(const struct entry_plan *p, struct entry_object *o)
{
    const enum x509_role role = x509_succession_role(entry_value(o, CKA_VALUE));
    return role == X509_ROLE_CA || role == X509_ROLE_NAMED_CA ||
           entry_index_find(&p->certificates, CKA_ISSUER, entry_value(o, CKA_SUBJECT)) != NULL ||
           has_issued(p, o);
}

/* Applications may keep using a key's old certificate. A CA's can each serve another chain. */
static enum err check_addition(struct renewal *r)
{
    char label[KEYFILE_NAME];
    struct entry_object *o = r->planned;
    if (r->copy != NULL ||
        (o->key == NULL && entry_peers(&r->plan->view.others, o, CKA_ID) == NULL) ||
        entry_is_of_ca(r->plan, o)) {
        return ERR_OK;
    }
    TRY(visit(r));
    if (r->old == NULL || entry_same(r->old, o, CKA_VALUE)) {
        return ERR_OK;
    }
    client_text_set("the keyring already has certificate '%s' for this key; to renew it, run "
                    "'ringkeep cert import' with --replace",
                    entry_label(r->old, label));
    return ERR_EXISTS;
}

static struct renewal renewal_of(struct entry_plan *p, struct entry_object *o)
{
    struct renewal r = { .plan = p, .planned = o };
    for (const struct entry_link *at = entry_peers(&p->view.others, o, CKA_VALUE); at != NULL;
         at = at->next) {
        if (is_copy(&r, at->object)) {
            r.copy = at->object;
        }
    }
    return r;
}

enum err entry_check_certificate(struct entry_plan *p, struct entry_object *o)
{
    struct renewal r = renewal_of(p, o);
    if (!p->import->replace) {
        return check_addition(&r);
    }
    r.checks = true;
    return visit(&r);
}

enum err entry_decide_certificate(struct entry_view *v,
                                  const struct entry_creation *c,
                                  bool *needed)
{
    char label[KEYFILE_NAME];
    struct renewal r = renewal_of(c->arg, c->planned);
    *needed = r.copy == NULL || r.planned->supersedes;
    if (!r.plan->import->replace) {
        TRY(entry_rely_on(v, r.copy));
        return check_addition(&r);
    }
    TRY(visit(&r));
    if (r.old == NULL) {
        return entry_rely_on(v, r.copy);
    }
    /* Once something is marked, its successor must be created. */
    *needed = r.planned->supersedes || !is_outdated_issuer(&r, r.old);
    if (!*needed) {
        entry_note(v, "issuer '%s' is left out, because the keyring has a newer certificate for it",
                   entry_label(r.old, label));
        return ERR_OK;
    }
    r.marks = r.planned->supersedes = true;
    TRY(visit(&r));
    TRY(template_put_bool(&r.planned->list, CKA_PRIVATE, r.old->stored.is_private));
    /* Applications know the certificate by its old names. */
    if (!was_chosen(&r, CKA_LABEL)) {
        TRY(entry_inherit(r.planned, r.old, CKA_LABEL));
    }
    if (!was_chosen(&r, CKA_ID) && r.planned->key == NULL && entry_same_key(v, r.old, r.planned)) {
        TRY(entry_inherit(r.planned, r.old, CKA_ID));
    }
    return ERR_OK;
}

/* -- removal -- */

static bool issues_any(const struct entry_index *x, struct entry_object *issuer)
{
    const struct entry_link *at =
        entry_index_find(x, CKA_ISSUER, buf_bytes(&entry_item(issuer)->subject));
    for (; at != NULL; at = at->next) {
        if (at->object != issuer && !at->object->superseded && entry_issued(issuer, at->object)) {
            return true;
        }
    }
    return false;
}

/* Marks the issuers of o that nothing else needs. A root may be a trust anchor, so it stays unless
 * the file has one of the same name, with which applications would confuse it. */
static enum err mark_issuers(struct entry_plan *p, struct entry_object *o, bool *changed)
{
    const struct entry_link *at =
        entry_index_find(&p->view.others, CKA_SUBJECT, buf_bytes(&entry_item(o)->issuer));
    for (; at != NULL && !entry_is_root(o); at = at->next) {
        struct entry_object *issuer = at->object;
        bool has_key = false;
        if (issuer->superseded || entry_peers(&p->certificates, issuer, CKA_VALUE) != NULL ||
            (entry_is_root(issuer) && entry_peers(&p->certificates, issuer, CKA_SUBJECT) == NULL) ||
            issues_any(&p->certificates, issuer) || !entry_issued(issuer, o) ||
            issues_any(&p->view.others, issuer)) {
            continue;
        }
        TRY(has_private_key(&p->view, issuer, &has_key));
        const struct entry_link *namesake = entry_peers(&p->certificates, issuer, CKA_SUBJECT);
        if (namesake != NULL && namesake->object->made != NULL &&
            renews(namesake->object, issuer)) {
            issuer->successor = namesake->object;
        }
        if (!has_key && is_destroyable(issuer) &&
            (issuer->successor != NULL || !entry_is_crypto_user(p->view.store))) {
            issuer->superseded = *changed = true;
        }
    }
    return ERR_OK;
}

static enum err mark_orphans(struct entry_plan *p)
{
    bool changed = true;
    for (unsigned depth = 0; depth < ENTRY_CHAIN && changed; depth++) {
        changed = false;
        for (struct entry_object *o = p->view.objects; o != NULL; o = o->next) {
            if (!o->superseded) {
                continue;
            }
            TRY(mark_issuers(p, o, &changed));
        }
    }
    return ERR_OK;
}

static enum err remove_one(const struct entry_view *v, const struct entry_object *o)
{
    const struct entry_store *s = v->store;
    if (!entry_is_crypto_user(s)) {
        return entry_destroy(v, o);
    }
    const enum err e = client_supersede(s->client, s->keyring_id, o->stored.object_id,
                                        o->successor->made->stored.object_id);
    /* If the successor is gone, the later call that replaced it removes this one too. */
    REQUIRE(e == ERR_OK || e == ERR_NOTFOUND || e == ERR_CONFLICT, e);
    return ERR_OK;
}

static bool is_named_by_serial(const struct entry_view *v, struct entry_object *ca)
{
    const struct entry_link *at =
        entry_index_find(&v->others, CKA_ISSUER, buf_bytes(&entry_item(ca)->subject));
    for (; at != NULL; at = at->next) {
        if (!at->object->is_gone && x509_facts_names_serial(entry_value(at->object, CKA_VALUE),
                                                            entry_value(ca, CKA_VALUE))) {
            return true;
        }
    }
    return x509_succession_needs_serial(entry_value(ca, CKA_VALUE));
}

static void warn_of_broken_chains(struct entry_view *v, struct entry_object *o)
{
    char label[KEYFILE_NAME];
    if (o->successor == NULL) {
        return;
    }
    const enum x509_succession change = succession(o, o->successor);
    if (change == X509_OTHER_KEY_ID || change == X509_OTHER_ENCODING) {
        entry_note(v,
                   "warning: CA '%s' now has another %s, so what it issued before no "
                   "longer chains; 'ringkeep cert issue --from' keeps an old certificate's",
                   entry_label(o, label),
                   change == X509_OTHER_KEY_ID ? "key identifier" : "encoding of its subject");
    } else if ((change == X509_OTHER_SERIAL || change == X509_OTHER_ISSUER) &&
               is_named_by_serial(v, o)) {
        entry_note(
            v,
            "warning: CA '%s' now has another serial number, so certificates that name the old one "
            "no longer chain; see 'ringkeep cert issue --serial keep'",
            entry_label(o, label));
    }
}

static void note_spared(struct entry_plan *p)
{
    char hex[2 * ID_SIZE + 1];
    for (const struct entry_link *at = entry_peers(&p->view.others, p->leaf, CKA_ID); at != NULL;
         at = at->next) {
        struct entry_object *o = at->object;
        if (!o->is_gone && entry_same_key(&p->view, o, p->leaf) &&
            serves_other_chains(p, o, p->leaf)) {
            entry_note(&p->view,
                       "kept this CA's certificate %s, which has another issuer or subject; "
                       "'ringkeep cert delete' removes it",
                       hex_from(bytes_of(o->stored.object_id, ID_SIZE), hex));
        }
    }
}

static void warn_of_earlier_expiry(struct entry_view *v, struct entry_object *o)
{
    char label[KEYFILE_NAME];
    if (o->successor != NULL && o->successor->item->not_after_s < entry_item(o)->not_after_s) {
        entry_note(v,
                   "warning: the new certificate expires before the old one '%s'; check that you "
                   "imported the right file",
                   entry_label(o, label));
    }
}

static enum err remove_marked(struct entry_view *v)
{
    for (struct entry_object *o = v->objects; o != NULL; o = o->next) {
        if (o->superseded && !o->is_gone) {
            TRY(remove_one(v, o));
            o->is_gone = true;
        }
    }
    return ERR_OK;
}

enum err entry_retire(struct entry_plan *p)
{
    enum err e = remove_marked(&p->view);
    if (e == ERR_OK) {
        e = mark_orphans(p);
    }
    if (e == ERR_OK) {
        e = remove_marked(&p->view);
    }
    if (e != ERR_OK && !entry_is_staging(&p->view)) {
        entry_note(&p->view,
                   "the new certificates are stored, but old ones remain; repeat the command");
    }
    return e;
}

void entry_report_retired(struct entry_plan *p)
{
    char label[KEYFILE_NAME], hex[2 * ID_SIZE + 1];
    struct entry_view *v = &p->view;
    bool removed = false;
    for (struct entry_object *o = v->objects; o != NULL; o = o->next) {
        if (o->is_gone) {
            removed = true;
            entry_note(v, "removed the old certificate %s '%s'",
                       hex_from(bytes_of(o->stored.object_id, ID_SIZE), hex),
                       entry_label(o, label));
            warn_of_broken_chains(v, o);
            warn_of_earlier_expiry(v, o);
        }
    }
    note_spared(p);
    if (!removed && p->leaf->key == NULL && p->leaf->made != NULL) {
        entry_note(v, "warning: nothing was replaced: the keyring had neither a key nor a "
                      "certificate with this public key");
    }
}
