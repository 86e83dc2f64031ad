/* SPDX-License-Identifier: Apache-2.0 */
/* Finds a signing key and its certificate, and writes what the key has signed. */
#include "cli/key/cert_signing.h"

#include "base/crypt/x509_review.h"
#include "client/base/key_id.h"
#include "client/base/public_key.h"
#include "cli/key/owner.h"
#include "cli/key/version.h"
#include "proto/key/pkcs11_numbers.h"

void cert_signing_drop(struct cert_signing *x)
{
    cert_set_drop(&x->known);
    signer_drop(&x->signer);
    key_match_drop(&x->key);
    client_use_close(&x->signer.store.client);
}

static enum err take_public(struct cert_signing *x, const struct key_match *from)
{
    struct keyfile_public parts = { 0 };
    enum err e = client_public_key(buf_bytes(&from->attributes), &parts);
    if (e == ERR_OK) {
        e = signer_set_public(&x->signer, &parts);
    }
    x509_keyfile_drop_public(&parts);
    return e;
}

/* The public key comes from the private key's attributes, except for a post-quantum key, which
 * needs its public key object. */
static enum err find_public(struct cert_signing *x)
{
    KEY_MATCH_SCOPED other = { .count = 0 };
    struct ringkeep_client *c = x->signer.store.client;
    const struct key_match *m = &x->key;
    uint64_t set = 0;
    if (template_get_u64(buf_bytes(&m->attributes), CKA_PARAMETER_SET, &set) != ERR_OK) {
        return take_public(x, m);
    }
    if (!m->version.has_public) {
        return cli_error(x->s, ERR_NOTFOUND,
                         "%s: '%s' needs exactly one public key with the same label; see "
                         "'ringkeep key list'",
                         x->s->command->name, m->name);
    }
    x->signer.public_id = m->version.public_id;
    TRY(key_version_check_public(x->s, c, x->keyring_id, m));
    TRY(key_version_take(x->s, c, x->keyring_id, m->version.public_id, &other));
    return take_public(x, &other);
}

enum err cert_signing_open(struct cert_signing *x)
{
    struct signer *g = &x->signer;
    x->key = (struct key_match){ .class = { CKO_PRIVATE_KEY, CKO_PRIVATE_KEY }, .produces = true };
    g->store.keyring_id = x->keyring_id;
    TRY(key_use_keyring(x->s, &g->store.client, x->keyring_id));
    TRY(key_version_match(x->s, g->store.client, x->keyring_id, &x->key));
    if (signer_choose(g, buf_bytes(&x->key.attributes)) != ERR_OK) {
        return cli_error(x->s, ERR_KEY_TYPE, "%s: the type of key '%s' cannot sign certificates",
                         x->s->command->name, x->key.name);
    }
    return find_public(x);
}

/* -- the key's certificate -- */

/* Takes the one that expires last. A Crypto User can store any certificate, so the candidates must
 * have the key, and must agree about its name. */
static enum err choose(struct cert_signing *x, struct bytes subject, struct bytes *out)
{
    X509_FACTS_SCOPED best = { 0 };
    for (size_t i = 0; i < x->known.count; i++) {
        X509_FACTS_SCOPED f = { 0 };
        const struct bytes der = buf_bytes(&cert_set_at(&x->known, i)->der);
        if (!x509_facts_has_key(der, buf_bytes(&x->signer.draft.key)) ||
            (subject.size > 0 && !x509_facts_has_subject(der, subject)) ||
            x509_facts_read(der, &f) != ERR_OK) {
            continue;
        }
        if (best.subject != NULL && strcmp(best.subject, f.subject) != 0) {
            return cli_error(x->s, ERR_USAGE,
                             "%s: the key has certificates for several subjects, '%.200s' and "
                             "'%.200s'; give the right one alone with --%s FILE",
                             x->s->command->name, best.subject, f.subject,
                             command_is(x->s->command, "cert request") ? "from" : "issuer");
        }
        if (best.subject == NULL || f.ends_s >= best.ends_s) {
            x509_facts_drop(&best);
            best = f;
            f = (struct x509_facts){ 0 };
            *out = der;
        }
    }
    return ERR_OK;
}

enum err cert_signing_own(struct cert_signing *x, struct bytes subject, struct bytes *out)
{
    const struct bytes none = { NULL, 0 }, id = client_key_id(buf_bytes(&x->key.attributes));
    const char *file = x->s->options.issuer;
    *out = none;
    if (file != NULL) {
        TRY(cert_set_read(x->s, file, &x->known));
    } else {
        TRY(cert_set_fetch(x->s, &x->signer.store, id, &x->known));
    }
    TRY(choose(x, subject, out));
    if (out->size == 0 && file == NULL && id.size > 0) {
        cert_set_drop(&x->known);
        TRY(cert_set_fetch(x->s, &x->signer.store, none, &x->known));
        TRY(choose(x, subject, out));
    }
    if (out->size == 0) {
        TRY(choose(x, none, out));
    }
    if (out->size == 0 && file != NULL) {
        return cli_error(x->s, ERR_DATA_INVALID,
                         "%s: %s has no certificate for the key '%s'; choose the issuer's key",
                         x->s->command->name, file, x->key.name);
    }
    return ERR_OK;
}

/* -- the result -- */

enum err cert_signing_adapt(struct cert_signing *x, struct bytes own, struct bytes source)
{
    struct cli *s = x->s;
    struct signer_wish wish = { .attributes = buf_bytes(&x->key.attributes),
                                .certificate = own,
                                .source = source };
    TRY(key_hash_option(s, &wish.hash));
    if (s->options.mechanism != NULL) {
        uint64_t number = 0;
        TRY(key_mechanism_option(s, &number));
        wish.mechanism = mechanism_find(number);
        REQUIRE(wish.hash == NULL,
                cli_error(s, ERR_USAGE,
                          "--mechanism includes the hash, as in SHA384_RSA_PKCS_PSS; omit --hash"));
    }
    return cli_checked(s, signer_adapt(&x->signer, &wish));
}

enum err cert_signing_review(struct cert_signing *x,
                             enum err drafted,
                             const struct bytes *sources,
                             size_t count)
{
    struct x509_draft *d = &x->signer.draft;
    enum err e = drafted;
    for (size_t i = 0; e == ERR_OK && i < count; i++) {
        e = x509_review_changes(d, sources[i]);
    }
    if (e == ERR_OK) {
        e = x509_review_flaws(d);
    }
    if (e != ERR_OK) {
        return cli_error(x->s, e, "%s: %s", x->s->command->name,
                         d->why[0] != '\0' ? d->why : err_text(e));
    }
    for (size_t at = 0; at < d->notes.size;) {
        const char *line = (const char *)d->notes.data + at;
        cli_remark(x->s, "%s", line);
        at += strlen(line) + 1;
    }
    return ERR_OK;
}

static enum err sign(struct cert_signing *x, struct buf *der)
{
    struct cli *s = x->s;
    struct signer *g = &x->signer;
    struct key_owned k = { .key = { .object_id = x->key.found[0] } };
    TRY(key_owner_authorize(s, g->store.client, x->keyring_id, &k));
    g->key = k.key;
    const enum err e = cli_checked(s, signer_sign(g, der));
    key_owner_release(g->store.client, x->keyring_id, &k);
    if (e == ERR_APPROVAL && command_is(s->command, "cert issue")) {
        (void)fputs(CLI_NOTE "each run has a new serial number, so add --draft, and ask for the "
                             "approval with 'ringkeep cert sign'\n",
                    s->err);
    }
    if (g->draft.strict_flaw != NULL) {
        cli_warning(s, "strict verifiers will refuse this chain: %s", g->draft.strict_flaw);
    }
    return e;
}

enum err cert_signing_finish(struct cert_signing *x)
{
    static const char *const fields[] = { [X509_KIND_CERTIFICATE] = "certificate",
                                          [X509_KIND_CRL] = "crl",
                                          [X509_KIND_REQUEST] = "request" };
    X509_FACTS_SCOPED f = { 0 };
    BUF_SCOPED der = { 0 };
    BUF_SCOPED pem = { 0 };
    struct cli *s = x->s;
    const struct x509_draft *d = &x->signer.draft;
    if (s->options.draft) {
        TRY(x509_sign_blank(d, &der));
    } else {
        TRY(sign(x, &der));
    }
    TRY(x509_append_pem(d->kind, buf_bytes(&der), &pem));
    const enum err e = cert_output(s, fields[d->kind], buf_bytes(&pem));
    if (e != ERR_OK && !s->options.draft) { /* it explains a recorded signature */
        (void)fprintf(s->err, CLI_NOTE "the key has signed already; save this result:\n%.*s",
                      (int)pem.size, (const char *)pem.data);
    }
    TRY(e);
    if (s->options.request != NULL && x509_facts_read(buf_bytes(&der), &f) == ERR_OK) {
        cli_remark(s, "serial number %s, for %s%s%s, until %s", f.serial, f.subject,
                   f.names[0] == '\0' ? "" : " and ", f.names, f.ends);
    }
    return ERR_OK;
}
