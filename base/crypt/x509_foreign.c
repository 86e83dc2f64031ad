/* SPDX-License-Identifier: Apache-2.0 */
/* Limits what a renewal takes from a certificate that the signing key did not sign. Anybody can
 * write such a file, and even a true one describes another issuer's services and decisions. */
#include "base/crypt/x509_build.h"

static void forget(X509 *cert, const int *nids)
{
    for (; *nids != NID_undef; nids++) {
        x509_extension_remove(cert, OBJ_nid2obj(*nids));
    }
}

void x509_foreign_forget_issuer(X509 *cert, bool is_ca)
{
    static const int addresses[] = { NID_crl_distribution_points,
                                     NID_freshest_crl,
                                     NID_info_access,
                                     NID_issuer_alt_name,
                                     NID_netscape_base_url,
                                     NID_netscape_revocation_url,
                                     NID_netscape_ca_revocation_url,
                                     NID_netscape_renewal_url,
                                     NID_netscape_ca_policy_url,
                                     NID_undef };
    /* A CA's policies are constraints, and its repository is its own. A leaf's are its issuer's
     * statements, and the TLS feature demands an answer from that issuer's OCSP server. */
    static const int statements[] = { NID_certificate_policies, NID_qcStatements, NID_tlsfeature,
                                      NID_sinfo_access, NID_undef };
    forget(cert, addresses);
    if (!is_ca) {
        forget(cert, statements);
    }
}

void x509_foreign_forget_usages(X509 *cert, bool is_ca)
{
    static const int usages[] = { NID_ext_key_usage, NID_netscape_cert_type,
                                  NID_id_pkix_OCSP_noCheck, NID_undef };
    static const char *const grants[] = {
        "1.3.6.1.4.1.311.20.2",  /* Microsoft's template name, such as DomainController */
        "1.3.6.1.4.1.311.21.7",  /* its template */
        "1.3.6.1.4.1.311.21.10", /* its application policies */
        "1.3.6.1.4.1.311.25.2",  /* its security identifier of an account */
        "1.3.6.1.4.1.44363.44",  /* delegated credentials (RFC 9345) */
    };
    if (is_ca) {
        return; /* they constrain what it issues */
    }
    for (size_t i = 0; i < sizeof grants / sizeof grants[0]; i++) {
        ASN1_OBJECT *type = OBJ_txt2obj(grants[i], 1);
        if (type != NULL) {
            x509_extension_remove(cert, type);
        }
        ASN1_OBJECT_free(type);
    }
    forget(cert, usages);
}

void x509_foreign_forget_unknown_critical(X509 *cert)
{
    for (int at = X509_get_ext_count(cert) - 1; at >= 0; at--) {
        if (X509_EXTENSION_get_critical(X509_get_ext(cert, at)) != 0 &&
            X509_supported_extension(X509_get_ext(cert, at)) == 0) {
            X509_EXTENSION_free(X509_delete_ext(cert, at));
        }
    }
}

bool x509_foreign_has_ca_rights(X509 *old)
{
    const uint32_t flags = X509_get_extension_flags(old);
    return (flags & EXFLAG_CA) != 0 ||
           ((flags & EXFLAG_KUSAGE) != 0 &&
            (X509_get_key_usage(old) & (KU_KEY_CERT_SIGN | KU_CRL_SIGN)) != 0) ||
           ((flags & EXFLAG_XKUSAGE) != 0 &&
            (X509_get_extended_key_usage(old) & XKU_OCSP_SIGN) != 0);
}

/* Email protection allows nothing without an email address. */
static bool has_further_purpose(X509 *old, const char *purpose)
{
    EXTENDED_KEY_USAGE *all = X509_get_ext_d2i(old, NID_ext_key_usage, NULL, NULL);
    STACK_OF(OPENSSL_STRING) *emails = X509_get1_email(old);
    bool serves = false, has_other = false;
    for (int i = 0; i < sk_ASN1_OBJECT_num(all); i++) {
        const int nid = OBJ_obj2nid(sk_ASN1_OBJECT_value(all, i));
        if (nid == OBJ_sn2nid(purpose)) {
            serves = true;
        } else if (nid != NID_email_protect || emails != NULL) {
            has_other = true;
        }
    }
    X509_email_free(emails);
    EXTENDED_KEY_USAGE_free(all);
    return serves && has_other; /* a list without the purpose is replaced as a whole */
}

bool x509_foreign_exceeds(X509 *old, const char *purpose)
{
    CERT_SCOPED *rest = X509_dup(old);
    if (rest == NULL || x509_has_extension(old, NID_key_usage) ||
        has_further_purpose(old, purpose)) {
        return true;
    }
    x509_extension_remove(rest, OBJ_nid2obj(NID_ext_key_usage));
    const int count = X509_get_ext_count(rest);
    x509_foreign_forget_usages(rest, false);
    return X509_get_ext_count(rest) != count;
}
