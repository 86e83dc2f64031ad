/* SPDX-License-Identifier: Apache-2.0 */
/* `cert request` asks for a certificate, `cert issue` makes one under a profile, and `cert sign`
 * signs a certificate or revocation list that another program drafted. */
#include "base/clock.h"
#include "base/crypt/x509_algorithm.h"
#include "base/parse.h"
#include "cli/key/cert_renewal.h"

#define PATH_LENGTH_MAX 16u
#define CA_DAYS 3650
#define LEAF_DAYS 365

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
    return buf_append(&x->signer.draft.issuer, own, X509_SIGN_FILE);
}

static enum err advise_on_draft(struct cert_signing *x, struct bytes der)
{
    CERT_SET_SCOPED stored = { .count = 0 };
    X509_FACTS_SCOPED f = { 0 };
    if (x509_facts_read(der, &f) != ERR_OK || !f.is_ca) {
        return ERR_OK;
    }
    TRY(cert_set_fetch(x->s, &x->signer.store, bytes_of(NULL, 0), &stored));
    return cert_renewal_advise(x, &stored, cert_renewal_predecessor(x, &stored));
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
        TRY(cert_signing_adapt(&x, buf_bytes(&d->issuer), der));
    } else {
        TRY(cert_signing_adapt(&x, der, der));
    }
    TRY(cert_signing_review(&x, x509_draft_adopt(d, der), &der, 1));
    TRY(advise_on_draft(&x, der));
    TRY(cert_signing_finish(&x));
    if (!is_self_issued && d->issuer.size == 0) {
        (void)fputs(CLI_WARNING "without the issuer's certificate, the key was not checked and no "
                                "authority key identifier was added; give --issuer FILE\n",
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
        (void)fputs(CLI_NOTE
                    "programs print this form of subject in either order, so its more general end "
                    "was put first; keep OpenSSL's 'subject=' to keep its order\n",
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

/* Finds what to copy in --from or, without a subject, the key's stored certificate. */
static enum err find_source(struct cert_signing *x, struct cert_set *file, struct bytes *out)
{
    X509_NAMES_SCOPED names = { 0 };
    struct cli *s = x->s;
    if (s->options.from != NULL) {
        TRY(cert_set_read(s, s->options.from, file));
        *out = leaf_of(file);
        REQUIRE(x509_names_copy(*out, &names) == ERR_OK,
                cli_error(s, ERR_DATA_INVALID,
                          "%s: %s must have one valid certificate or request to copy",
                          s->command->name, s->options.from));
    } else if (s->options.subject == NULL && s->options.request == NULL) {
        TRY(cert_signing_own(x, bytes_of(NULL, 0), out));
        REQUIRE(x509_names_copy(*out, &names) == ERR_OK, refuse_subject(s));
    }
    return ERR_OK;
}

enum err cli_cert_request(struct cli *s)
{
    CERT_SIGNING_SCOPED x = { .s = s };
    X509_NAMES_SCOPED names = { 0 };
    CERT_SET_SCOPED old = { .count = 0 };
    const struct bytes none = { NULL, 0 };
    struct bytes source = none;
    TRY(parse_names(s, &names));
    TRY(cert_signing_open(&x));
    TRY(find_source(&x, &old, &source));
    if (source.size > 0) {
        TRY(x509_names_copy(source, &names));
    }
    /* A certificate's algorithm was its issuer's choice. */
    const struct bytes model = x509_kind_of(source) == X509_KIND_REQUEST ? source : none;
    TRY(cert_signing_adapt(&x, none, model));
    TRY(cert_signing_review(&x, x509_request_draft(&x.signer.draft, &names), &source, 1));
    return cert_signing_finish(&x);
}

/* -- cert issue -- */

struct issuing {
    struct cert_signing x;
    struct x509_order order;
    struct x509_names names;
    struct cert_set request, from, stored;
    struct bytes source; /* what the result is compared with, beside the request */
    bool is_ca;
};

static void issuing_drop(struct issuing *job)
{
    cert_set_drop(&job->request);
    cert_set_drop(&job->from);
    cert_set_drop(&job->stored);
    x509_names_drop(&job->names);
    cert_signing_drop(&job->x);
}
#define ISSUING_SCOPED __attribute__((cleanup(issuing_drop))) struct issuing

static enum err refuse_profile(struct cli *s)
{
    return cli_error(s, ERR_USAGE,
                     "cert issue requires --profile ca, server, client or code-signing");
}

static enum err parse_order(struct cli *s, struct x509_order *order)
{
    const struct cli_options *o = &s->options;
    uint64_t levels = 0, days = 0;
    order->profile = x509_profile_named(o->profile);
    if (o->self_signed == (o->request != NULL)) {
        return cli_error(s, ERR_USAGE, "cert issue takes either --self-signed or --request FILE");
    }
    REQUIRE(order->profile != NULL || (o->profile == NULL && o->from != NULL), refuse_profile(s));
    if (o->serial != NULL) {
        order->serial = strcmp(o->serial, "keep") == 0 ? X509_SERIAL_KEEP : X509_SERIAL_NEW;
        REQUIRE(order->serial == X509_SERIAL_KEEP || strcmp(o->serial, "new") == 0,
                cli_error(s, ERR_USAGE, "--serial takes 'keep' or 'new'"));
    }
    if (o->path_length != NULL && (order->profile == NULL || !order->profile->is_ca ||
                                   !decimal_parse(o->path_length, PATH_LENGTH_MAX, &levels))) {
        return cli_error(s, ERR_USAGE, "--path-length needs --profile ca and a number up to %u",
                         PATH_LENGTH_MAX);
    }
    TRY(cert_days(s, "days", o->days, &days));
    order->path_length = o->self_signed && o->path_length == NULL ? -1 : (long)levels;
    order->keeps_path_length = o->path_length == NULL;
    order->now_s = (int64_t)clock_wall_s(clock_system());
    order->ends_s = order->now_s + (int64_t)days * DAY_S;
    order->extensions = o->extension;
    order->extension_count = o->extension_count;
    return ERR_OK;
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
        cli_warning(s, "the issuer's certificate expires earlier, at %s", f.ends);
    }
    return buf_append(&x->signer.draft.issuer, own, X509_SIGN_FILE);
}

/* Without --from, only what the signing key has signed is renewed. */
static enum err find_stored(struct issuing *job)
{
    X509_NAMES_SCOPED names = { 0 };
    X509_FACTS_SCOPED f = { 0 };
    struct x509_order *order = &job->order;
    TRY(buf_append(&names.subject, buf_bytes(&job->names.subject), X509_SIGN_FILE));
    (void)!x509_names_copy(job->source, &names);
    (void)!x509_names_copy(order->request, &names); /* drafting reports a bad request */
    order->renewed = cert_renewal_source(&job->x, &job->stored, order, buf_bytes(&names.subject));
    if (x509_facts_read(order->renewed, &f) == ERR_OK) {
        job->source = order->renewed;
        cli_note(job->x.s, "this renews the stored certificate %s", f.serial);
    }
    return ERR_OK;
}

static enum err find_renewed(struct issuing *job)
{
    X509_FACTS_SCOPED f = { 0 };
    struct x509_order *order = &job->order;
    struct cli *s = job->x.s;
    TRY(find_source(&job->x, &job->from, &job->source));
    if (s->options.from != NULL && x509_kind_of(job->source) == X509_KIND_CERTIFICATE) {
        order->renewed = job->source;
    }
    REQUIRE(order->profile != NULL || x509_facts_read(order->renewed, &f) == ERR_OK,
            refuse_profile(s));
    job->is_ca = order->profile != NULL ? order->profile->is_ca : f.is_ca;
    if (job->is_ca || (s->options.self_signed && s->options.from == NULL && job->source.size > 0)) {
        TRY(cert_set_fetch(s, &job->x.signer.store, bytes_of(NULL, 0), &job->stored));
    }
    if (s->options.from == NULL) {
        TRY(find_stored(job));
    }
    if (order->renewed.size == 0 && job->source.size > 0) {
        TRY(x509_names_copy(job->source, &job->names));
    }
    return ERR_OK;
}

static enum err draft(struct issuing *job)
{
    X509_FACTS_SCOPED f = { 0 };
    struct cert_signing *x = &job->x;
    const struct x509_order *order = &job->order;
    const enum err drafted = x509_issue_draft(&x->signer.draft, order);
    const bool is_new_ca = drafted == ERR_OK && job->is_ca && order->renewed.size == 0;
    struct bytes predecessor = { NULL, 0 };
    if (is_new_ca && x509_kind_of(job->source) != X509_KIND_CERTIFICATE) {
        predecessor = cert_renewal_predecessor(x, &job->stored);
    }
    const struct bytes old = predecessor.size > 0 ? predecessor : job->source;
    const struct bytes sources[] = { job->source, predecessor, order->request };
    if (drafted == ERR_OK && order->renewed.size == 0 &&
        x509_kind_of(old) == X509_KIND_CERTIFICATE) {
        cli_warning(x->s, "an old certificate with this subject is not renewed, so the new one "
                          "differs as follows; to keep its extensions, give it with --from");
    } else if (is_new_ca && order->request.size > 0) {
        (void)fputs(CLI_NOTE "if this renews a CA, give its old certificate with --from to keep "
                             "its key identifier and constraints\n",
                    x->s->err);
    }
    TRY(cert_signing_review(x, drafted, sources, sizeof sources / sizeof sources[0]));
    if (x509_facts_read(order->renewed, &f) == ERR_OK &&
        cert_renewal_keeps_limits(x, order->renewed)) {
        cli_note(x->s, "the CA keeps the key identifier and constraints of its certificate %s",
                 f.serial);
    }
    return cert_renewal_advise(x, &job->stored, old);
}

/* A root's own signature shows which algorithm its owner has chosen, but sets no default. */
static enum err note_root_algorithm(const struct cert_signing *x, struct bytes issuer)
{
    X509_FACTS_SCOPED f = { 0 };
    BUF_SCOPED fresh = { 0 };
    BUF_SCOPED identifier = { 0 };
    TRY(x509_facts_read(issuer, &f));
    TRY(x509_sign_blank(&x->signer.draft, &fresh));
    const struct x509_algorithm own = x509_algorithm_of(issuer, &identifier),
                                used = x509_algorithm_of(buf_bytes(&fresh), &identifier);
    if (strcmp(f.subject, f.issuer) == 0 && own.hash != DIGEST_KINDS && own.hash != DIGEST_SHA1 &&
        (own.scheme != used.scheme || own.hash != used.hash)) {
        (void)fputs(CLI_NOTE "the CA signed its own certificate with another hash or padding than "
                             "the default; --hash and --mechanism choose them\n",
                    x->s->err);
    }
    return ERR_OK;
}

enum err cli_cert_issue(struct cli *s)
{
    ISSUING_SCOPED job = { .x = { .s = s }, .order = { .names = &job.names } };
    struct x509_order *order = &job.order;
    struct bytes own = { NULL, 0 };
    TRY(parse_order(s, order));
    TRY(parse_names(s, &job.names));
    if (!s->options.self_signed) {
        TRY(read_one(s, s->options.request, &job.request, &order->request));
        REQUIRE(x509_kind_of(order->request) == X509_KIND_REQUEST,
                cli_error(s, ERR_DATA_INVALID,
                          "cert issue: %s is not a certificate request in PEM or DER; make one "
                          "with 'ringkeep cert request' or 'openssl req -new'",
                          s->options.request));
    }
    TRY(cert_signing_open(&job.x));
    TRY(find_renewed(&job));
    if (s->options.days == NULL) {
        order->ends_s = order->now_s + (job.is_ca ? CA_DAYS : LEAF_DAYS) * DAY_S;
    }
    if (!s->options.self_signed) {
        TRY(take_issuer(&job.x, order));
        own = buf_bytes(&job.x.signer.draft.issuer);
    } else if (x509_facts_has_key(order->renewed, buf_bytes(&job.x.signer.draft.key))) {
        own = order->renewed;
    }
    if (s->options.from != NULL && order->renewed.size > 0) {
        TRY(cert_renewal_origin(&job.x, order));
    }
    TRY(cert_signing_adapt(&job.x, own, order->renewed));
    TRY(draft(&job));
    if (!s->options.self_signed && order->renewed.size == 0 && s->options.hash == NULL &&
        s->options.mechanism == NULL) {
        TRY(note_root_algorithm(&job.x, own));
    }
    return cert_signing_finish(&job.x);
}
