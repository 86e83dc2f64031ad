/* SPDX-License-Identifier: Apache-2.0 */
/* `cert request` asks for a certificate, `cert issue` makes one under a profile, and `cert sign`
 * signs a certificate or revocation list that another program drafted. */
#include "base/clock.h"
#include "base/crypt/x509_issue.h"
#include "base/parse.h"
#include "client/cli/key/cert_signing.h"

#define PATH_LENGTH_MAX 16u

/* Reads a file that must not have several items. *der is empty if it has none. */
static enum err read_one(struct cli *s, const char *path, struct cert_set *file, struct bytes *der)
{
    TRY(cert_set_read(s, path, file));
    if (file->count > 1) {
        return cli_error(s, ERR_DATA_INVALID, "%s: %s has %zu items; sign one file for each",
                         s->command->name, path, file->count);
    }
    if (file->count == 1) {
        *der = buf_bytes(&cert_set_at(file, 0)->der);
    }
    return ERR_OK;
}

static enum err obey(struct cert_signing *x, struct bytes certificate)
{
    const enum err e = signer_obey(&x->signer, certificate);
    REQUIRE(e == ERR_OK, client_use_fail(x->s, e, x->s->command->name));
    return ERR_OK;
}

/* -- cert sign -- */

static enum err find_issuer(struct cert_signing *x, struct bytes name, bool is_self_issued)
{
    struct bytes own = { NULL, 0 };
    TRY(cert_signing_own(x, name, &own));
    for (size_t i = 0; own.size == 0 && !is_self_issued && i < x->known.count; i++) {
        if (x509_facts_has_subject(buf_bytes(&cert_set_at(&x->known, i)->der), name)) {
            return cli_error(x->s, ERR_DATA_INVALID,
                             "cert sign: the certificate of the draft's issuer is for another key "
                             "than '%s'; see 'ringkeep cert list', or give --issuer",
                             x->key.name);
        }
    }
    TRY(obey(x, own));
    return buf_append(&x->signer.draft.issuer, own, X509_SIGN_FILE);
}

enum err cli_cert_sign(struct cli *s)
{
    CERT_SIGNING_SCOPED x = { .s = s };
    CERT_SET_SCOPED file = { .count = 0 };
    BUF_SCOPED name = { 0 };
    struct x509_draft *d = &x.signer.draft;
    struct bytes der = { NULL, 0 };
    if (s->options.in == NULL) {
        return cli_error(s, ERR_USAGE,
                         "cert sign requires --in FILE, a draft certificate or revocation list");
    }
    TRY(read_one(s, s->options.in, &file, &der));
    if (x509_draft_issuer_name(der, &name) != ERR_OK) {
        return cli_error(s, ERR_DATA_INVALID,
                         "cert sign: %s is not a certificate; give a draft certificate or "
                         "revocation list, or sign a request with 'ringkeep cert issue'",
                         s->options.in);
    }
    TRY(cert_signing_open(&x));
    const bool is_self_issued = x509_facts_has_subject(der, buf_bytes(&name));
    if (!is_self_issued || !x509_facts_has_key(der, buf_bytes(&d->key))) {
        TRY(find_issuer(&x, buf_bytes(&name), is_self_issued));
    } else {
        TRY(obey(&x, der));
    }
    TRY(cert_signing_finish(&x, x509_draft_adopt(d, der)));
    if (!is_self_issued && d->issuer.size == 0) {
        (void)fputs("ringkeep: warning: without the issuer's certificate, the key was not checked "
                    "and no authority key identifier was added; give --issuer FILE\n",
                    s->err);
    }
    return ERR_OK;
}

/* -- names -- */

static enum err refuse_subject(struct cli *s)
{
    return cli_error(s, ERR_USAGE,
                     "%s requires a valid --subject, such as /C=DE/O=Example/CN=host, or --from "
                     "with an old certificate; C has two letters and CN at most 64",
                     s->command->name);
}

static enum err parse_names(struct cli *s, struct x509_names *n)
{
    bool guessed = false;
    if (s->options.subject != NULL &&
        x509_request_subject(s->options.subject, &n->subject, &guessed) != ERR_OK) {
        return refuse_subject(s);
    }
    if (guessed) {
        (void)fputs("ringkeep: note: programs print this form of subject in either order, so its "
                    "more general end was put first; keep OpenSSL's 'subject=' to keep its order\n",
                    s->err);
    }
    for (size_t i = 0; i < s->options.san_count; i++) {
        if (x509_request_alt_name(s->options.san[i], &n->alt_names) != ERR_OK) {
            return cli_error(s, ERR_USAGE,
                             "invalid --san '%.200s'; give each name its own option, in ASCII, as "
                             "DNS:, IP:, email: or URI:",
                             s->options.san[i]);
        }
    }
    return ERR_OK;
}

/* Returns the only item of a file, or the only one that is not a CA's certificate, or nothing. */
static struct bytes leaf_of(const struct cert_set *file)
{
    struct bytes leaf = { NULL, 0 };
    size_t leaves = 0;
    for (size_t i = 0; i < file->count; i++) {
        X509_FACTS_SCOPED f = { 0 };
        const struct bytes der = buf_bytes(&cert_set_at(file, i)->der);
        if (file->count == 1 || (x509_facts_read(der, &f) == ERR_OK && !f.is_ca)) {
            leaf = der;
            leaves++;
        }
    }
    return bytes_of(leaf.data, leaves == 1 ? leaf.size : 0);
}

/* Completes the names from --from or, without a subject, from the key's stored certificate. */
static enum err copy_names(struct cert_signing *x, struct x509_names *n, struct cert_set *file)
{
    struct cli *s = x->s;
    struct bytes own = { NULL, 0 };
    if (s->options.from != NULL) {
        TRY(cert_set_read(s, s->options.from, file));
        REQUIRE(x509_names_copy(leaf_of(file), n) == ERR_OK,
                cli_error(s, ERR_DATA_INVALID,
                          "%s: %s must have one valid certificate or request to copy",
                          s->command->name, s->options.from));
    } else if (n->subject.size == 0 && s->options.request == NULL) {
        TRY(cert_signing_own(x, bytes_of(NULL, 0), &own));
        REQUIRE(x509_names_copy(own, n) == ERR_OK, refuse_subject(s));
    }
    return ERR_OK;
}

enum err cli_cert_request(struct cli *s)
{
    CERT_SIGNING_SCOPED x = { .s = s };
    X509_NAMES_SCOPED names = { 0 };
    CERT_SET_SCOPED old = { .count = 0 };
    TRY(parse_names(s, &names));
    TRY(cert_signing_open(&x));
    TRY(copy_names(&x, &names, &old));
    return cert_signing_finish(&x, x509_request_draft(&x.signer.draft, &names));
}

/* -- cert issue -- */

static enum err parse_order(struct cli *s, struct x509_order *order)
{
    const struct cli_options *o = &s->options;
    uint64_t levels = 0;
    order->profile = x509_profile_named(o->profile);
    if (o->self_signed == (o->request != NULL)) {
        return cli_error(s, ERR_USAGE, "cert issue takes either --self-signed or --request FILE");
    }
    if (order->profile == NULL) {
        return cli_error(s, ERR_USAGE,
                         "cert issue requires --profile ca, server, client or code-signing");
    }
    if (o->path_length != NULL &&
        (!order->profile->is_ca || !decimal_parse(o->path_length, PATH_LENGTH_MAX, &levels))) {
        return cli_error(s, ERR_USAGE, "--path-length needs --profile ca and a number up to %u",
                         PATH_LENGTH_MAX);
    }
    uint64_t days = order->profile->days;
    TRY(cert_days(s, "days", o->days, &days));
    order->path_length = o->self_signed && o->path_length == NULL ? -1 : (long)levels;
    order->keeps_path_length = o->path_length == NULL;
    order->now_s = (int64_t)clock_wall_s(clock_system());
    order->ends_s = order->now_s + (int64_t)days * X509_DAY_S;
    return parse_names(s, order->names);
}

static enum err take_issuer(struct cert_signing *x, struct x509_order *order)
{
    X509_FACTS_SCOPED f = { 0 };
    struct cli *s = x->s;
    struct bytes own = { NULL, 0 };
    TRY(cert_signing_own(x, bytes_of(NULL, 0), &own));
    if (x509_facts_read(own, &f) != ERR_OK) {
        return cli_error(s, ERR_NOTFOUND,
                         "cert issue: the CA's certificate is not stored with '%s'; give it with "
                         "--issuer FILE, or store it with 'ringkeep cert import'",
                         x->key.name);
    }
    if (order->ends_s > f.ends_s && s->options.days == NULL) {
        order->ends_s = f.ends_s;
    } else if (order->ends_s > f.ends_s) {
        (void)fprintf(
            s->err, "ringkeep: warning: the issuer's certificate expires earlier, at %s\n", f.ends);
    }
    TRY(obey(x, own));
    return buf_append(&x->signer.draft.issuer, own, X509_SIGN_FILE);
}

/* Finds the CA's newest certificate in `old`, which holds --from, or else in the keyring. */
static enum err find_renewed(struct cert_signing *x, struct cert_set *old, struct x509_order *order)
{
    X509_FACTS_SCOPED newest = { 0 };
    const bool is_given = old->count > 0;
    if (!is_given) {
        TRY(cert_set_fetch(x->s, &x->signer.store, bytes_of(NULL, 0), old));
    }
    (void)!x509_names_copy(order->request, order->names); /* drafting reports a bad request */
    for (size_t i = 0; i < old->count; i++) {
        X509_FACTS_SCOPED f = { 0 };
        const struct bytes der = buf_bytes(&cert_set_at(old, i)->der);
        if (x509_issue_renews(&x->signer.draft, order, der, is_given) &&
            x509_facts_read(der, &f) == ERR_OK &&
            (newest.serial == NULL || f.starts_s >= newest.starts_s)) {
            x509_facts_drop(&newest);
            newest = f;
            f = (struct x509_facts){ 0 };
            order->renewed = der;
        }
    }
    if (newest.serial != NULL) {
        (void)fprintf(x->s->err,
                      "ringkeep: note: the CA keeps the key identifier and constraints of its "
                      "certificate %s\n",
                      newest.serial);
    }
    return ERR_OK;
}

static bool changes_key_id(const struct cert_set *set, struct bytes subject, struct bytes fresh)
{
    for (size_t i = 0; i < set->count; i++) {
        const struct bytes der = buf_bytes(&cert_set_at(set, i)->der);
        if (x509_facts_has_subject(der, subject) && x509_issue_changes_key_id(der, fresh)) {
            return true;
        }
    }
    return false;
}

/* A CA that inherits nothing may still have an old certificate: one that another key signed, which
 * is not trusted, or one that is stored elsewhere. */
static enum err warn_of_new_key_id(struct cert_signing *x, struct bytes subject)
{
    CERT_SET_SCOPED stored = { .count = 0 };
    BUF_SCOPED fresh = { 0 };
    TRY(cert_set_fetch(x->s, &x->signer.store, bytes_of(NULL, 0), &stored));
    TRY(x509_sign_finish(&x->signer.draft, bytes_of_text("draft"), &fresh));
    if (changes_key_id(&stored, subject, buf_bytes(&fresh)) ||
        changes_key_id(&x->known, subject, buf_bytes(&fresh))) {
        (void)fputs("ringkeep: warning: this CA's old certificate has another key identifier, so "
                    "what it issued will not chain to the new one; give the old one with --from\n",
                    x->s->err);
    } else if (!x->s->options.self_signed) {
        (void)fputs("ringkeep: note: if this renews a CA, give its old certificate with --from to "
                    "keep its key identifier and constraints\n",
                    x->s->err);
    }
    return ERR_OK;
}

enum err cli_cert_issue(struct cli *s)
{
    CERT_SIGNING_SCOPED x = { .s = s };
    CERT_SET_SCOPED file = { .count = 0 };
    X509_NAMES_SCOPED names = { 0 };
    CERT_SET_SCOPED old = { .count = 0 };
    struct x509_order order = { .names = &names };
    TRY(parse_order(s, &order));
    if (s->options.self_signed) {
        TRY(cert_signing_open(&x));
    } else {
        TRY(read_one(s, s->options.request, &file, &order.request));
        REQUIRE(x509_kind_of(order.request) == X509_KIND_REQUEST,
                cli_error(s, ERR_DATA_INVALID,
                          "cert issue: %s is not a certificate request in PEM or DER; make one "
                          "with 'ringkeep cert request' or 'openssl req -new'",
                          s->options.request));
        TRY(cert_signing_open(&x));
        TRY(take_issuer(&x, &order));
    }
    TRY(copy_names(&x, &names, &old));
    if (order.profile->is_ca) {
        TRY(find_renewed(&x, &old, &order));
    }
    const enum err drafted = x509_issue_draft(&x.signer.draft, &order);
    if (drafted == ERR_OK && order.profile->is_ca && order.renewed.size == 0) {
        TRY(warn_of_new_key_id(&x, buf_bytes(&names.subject)));
    }
    return cert_signing_finish(&x, drafted);
}
