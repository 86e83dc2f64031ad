/* SPDX-License-Identifier: Apache-2.0 */
/* Relates a drafted certificate to those in the keyring. */
#include "cli/key/cert_renewal.h"

#include "base/crypt/x509_chain.h"
#include "base/crypt/x509_succession.h"
#include "client/base/public_key.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"

struct bytes cert_renewal_source(const struct cert_signing *x,
                                 const struct cert_set *stored,
                                 const struct x509_order *order,
                                 struct bytes subject)
{
    struct bytes newest = { NULL, 0 };
    int64_t newest_s = INT64_MIN;
    for (size_t i = 0; i < stored->count; i++) {
        X509_FACTS_SCOPED f = { 0 };
        const struct bytes der = buf_bytes(&cert_set_at(stored, i)->der);
        if (x509_facts_has_subject(der, subject) &&
            x509_issue_renews(&x->signer.draft, order, der) && x509_facts_read(der, &f) == ERR_OK &&
            f.starts_s >= newest_s) {
            newest = der;
            newest_s = f.starts_s;
        }
    }
    return newest;
}

struct bytes cert_renewal_predecessor(const struct cert_signing *x, const struct cert_set *stored)
{
    const struct cert_set *sets[] = { stored, &x->known };
    X509_NAMES_SCOPED names = { 0 };
    BUF_SCOPED fresh = { 0 };
    struct bytes closest = { NULL, 0 };
    enum x509_succession best = X509_OTHER_SUBJECT;
    if (x509_sign_blank(&x->signer.draft, &fresh) != ERR_OK ||
        x509_names_copy(buf_bytes(&fresh), &names) != ERR_OK) {
        return closest;
    }
    for (size_t set = 0; set < sizeof sets / sizeof sets[0]; set++) {
        for (size_t i = 0; i < sets[set]->count; i++) {
            const struct bytes der = buf_bytes(&cert_set_at(sets[set], i)->der);
            if (!x509_facts_has_subject(der, buf_bytes(&names.subject))) {
                continue;
            }
            const enum x509_succession likeness = x509_succession_of(der, buf_bytes(&fresh));
            if (likeness > best) {
                best = likeness;
                closest = der;
            }
        }
    }
    return closest;
}

/* -- who signed the old certificate -- */

struct key_search {
    struct bytes certificate;
    bool found;
};

static bool match_key(void *arg, const struct ringkeep_object *o)
{
    struct key_search *search = arg;
    const struct bytes list = bytes_of(o->attributes, o->attributes_size);
    struct keyfile_public parts = { 0 };
    SIGNER_SCOPED g = { .public_id = NULL };
    search->found = template_u64_or_zero(list, CKA_CLASS) == CKO_PRIVATE_KEY &&
                    client_public_key(list, &parts) == ERR_OK &&
                    signer_set_public(&g, &parts) == ERR_OK &&
                    x509_facts_has_key(search->certificate, buf_bytes(&g.draft.key));
    x509_keyfile_drop_public(&parts);
    return !search->found;
}

/* A server's placeholder does not make its key a CA's. A certificate that could be either counts
 * only if it has signed another key's. */
static bool is_authority(struct bytes ca, struct bytes issued)
{
    const enum x509_role role = x509_succession_role(ca);
    return role >= X509_ROLE_NAMED_CA ||
           (role == X509_ROLE_UNCLEAR && !x509_cert_same_key(ca, issued));
}

/* A Crypto User can store any certificate, so the keyring must also have the CA's key. */
static enum err try_sibling(struct cert_signing *x, struct bytes ca, struct x509_order *order)
{
    const struct record_store *store = &x->signer.store;
    struct key_search search = { .certificate = ca };
    BUF_SCOPED issuer = { 0 };
    if (order->origin != X509_BY_STRANGER ||
        x509_draft_issuer_name(order->renewed, &issuer) != ERR_OK ||
        !x509_facts_has_subject(ca, buf_bytes(&issuer)) || !is_authority(ca, order->renewed) ||
        !x509_cert_signed_by(order->renewed, ca)) {
        return ERR_OK;
    }
    TRY(cli_checked(x->s,
                    ringkeep_list(store->client, store->keyring_id, false, match_key, &search)));
    if (search.found) {
        order->origin = X509_BY_SIBLING;
    }
    return ERR_OK;
}

static void warn_of_origin(const struct cert_signing *x,
                           const struct x509_order *order,
                           enum err verified)
{
    BUF_SCOPED issuer = { 0 };
    const char *detail = "";
    if (order->origin == X509_BY_SIBLING) {
        detail = "; another CA key of this keyring did";
    } else if (verified == ERR_ALGORITHM) {
        detail =
            ", or this machine's OpenSSL is too old to verify that; post-quantum keys need 3.5";
    } else if (x509_draft_issuer_name(order->renewed, &issuer) == ERR_OK &&
               x509_facts_has_subject(buf_bytes(&x->signer.draft.issuer), buf_bytes(&issuer))) {
        detail = ", although that file names this CA as its issuer; it may be forged";
    }
    cli_warning(x->s, "the key '%s' did not sign %s%s", x->key.name, x->s->options.from, detail);
}

enum err cert_renewal_origin(struct cert_signing *x, struct x509_order *order)
{
    CERT_SET_SCOPED stored = { .count = 0 };
    const struct cert_set *sets[] = { &stored, &x->known };
    const enum err verified = x509_issue_signed(&x->signer.draft, order->renewed);
    if (verified == ERR_OK) {
        return ERR_OK;
    }
    order->origin = X509_BY_STRANGER;
    TRY(try_sibling(x, order->renewed, order));
    TRY(cert_set_fetch(x->s, &x->signer.store, bytes_of(NULL, 0), &stored));
    for (size_t set = 0; set < sizeof sets / sizeof sets[0]; set++) {
        for (size_t i = 0; i < sets[set]->count; i++) {
            TRY(try_sibling(x, buf_bytes(&cert_set_at(sets[set], i)->der), order));
        }
    }
    warn_of_origin(x, order, verified);
    return ERR_OK;
}

/* -- advice -- */

bool cert_renewal_keeps_limits(const struct cert_signing *x, struct bytes old)
{
    BUF_SCOPED fresh = { 0 };
    return x509_sign_blank(&x->signer.draft, &fresh) == ERR_OK &&
           x509_succession_keeps_limits(old, buf_bytes(&fresh));
}

static void advise_on_serial(struct cli *s,
                             const struct cert_set *stored,
                             struct bytes old,
                             const char *remedy)
{
    for (size_t i = 0; i < stored->count; i++) {
        X509_FACTS_SCOPED f = { 0 };
        const struct bytes der = buf_bytes(&cert_set_at(stored, i)->der);
        if (!bytes_equal(der, old) && x509_facts_names_serial(der, old) &&
            x509_facts_read(der, &f) == ERR_OK) {
            cli_warning(s, "certificate %s for %s names the CA's old serial number", f.serial,
                        f.subject);
        }
    }
    cli_remark(s,
               "%s: certificates that name their issuer's serial number, as Easy-RSA's do, will "
               "not chain to the new certificate; %s",
               x509_succession_needs_serial(old) ? "warning" : "note", remedy);
}

enum err cert_renewal_advise(const struct cert_signing *x,
                             const struct cert_set *stored,
                             struct bytes old)
{
    static const struct {
        const char *part, *remedy;
    } breaks[] = {
        [X509_OTHER_SUBJECT] = { "subject", "keep the old one in use, or omit --subject" },
        [X509_OTHER_KEY] = { "key", "keep the old one in use, or renew it with its own key" },
        [X509_OTHER_KEY_ID] = { "key identifier", "renew the old one with 'cert issue --from'" },
        [X509_OTHER_ENCODING] = { "encoding of its subject",
                                  "renew the old one with 'cert issue --from'" },
    };
    BUF_SCOPED fresh = { 0 };
    struct cli *s = x->s;
    TRY(x509_sign_blank(&x->signer.draft, &fresh));
    const enum x509_succession change = x509_succession_of(old, buf_bytes(&fresh));
    if (change == X509_SAME_SERIAL) {
        cli_note(s, "the CA keeps its serial number, which its certificates may name. Firefox "
                    "refuses two certificates with one number, so replace the old one everywhere, "
                    "and do not revoke it; 'cert issue --serial new' avoids that");
    } else if (change == X509_OTHER_SERIAL) {
        advise_on_serial(s, stored, old, "if there are any, renew with 'cert issue --serial keep'");
    } else if (change == X509_OTHER_ISSUER) {
        advise_on_serial(s, stored, old, "if there are any, keep the old one in use");
    } else if (change != X509_NO_CA) {
        cli_warning(s,
                    "this CA's old certificate has another %s, so what it issued will not chain to "
                    "the new one; %s",
                    breaks[change].part, breaks[change].remedy);
    }
    return ERR_OK;
}
