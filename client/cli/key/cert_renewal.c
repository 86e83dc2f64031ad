/* SPDX-License-Identifier: Apache-2.0 */
/* Relates a drafted certificate to those in the keyring. */
#include "client/cli/key/cert_renewal.h"

#include "base/crypt/x509_succession.h"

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
            (void)fprintf(
                s->err,
                "ringkeep: warning: certificate %s for %s names the CA's old serial number\n",
                f.serial, f.subject);
        }
    }
    (void)fprintf(
        s->err,
        "ringkeep: %s: certificates that name their issuer's serial number, as Easy-RSA's do, "
        "will not chain to the new certificate; %s\n",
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
        (void)fputs(
            "ringkeep: note: the CA keeps its serial number, which its certificates may name. "
            "Firefox refuses two certificates with one number, so replace the old one everywhere, "
            "and do not revoke it; 'cert issue --serial new' avoids that\n",
            s->err);
    } else if (change == X509_OTHER_SERIAL) {
        advise_on_serial(s, stored, old, "if there are any, renew with 'cert issue --serial keep'");
    } else if (change == X509_OTHER_ISSUER) {
        advise_on_serial(s, stored, old, "if there are any, keep the old one in use");
    } else if (change != X509_NO_CA) {
        (void)fprintf(
            s->err,
            "ringkeep: warning: this CA's old certificate has another %s, so what it issued "
            "will not chain to the new one; %s\n",
            breaks[change].part, breaks[change].remedy);
    }
    return ERR_OK;
}
