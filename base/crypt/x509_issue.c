/* SPDX-License-Identifier: Apache-2.0 */
/* The certificate profiles, the checks of a request, and what a renewal changes. */
#include "base/crypt/x509_issue.h"

#include <openssl/core_names.h>

#include "base/crypt/crypt.h"
#include "base/crypt/x509_build.h"
#include "base/crypt/x509_succession.h"

#define SERIAL_SIZE 16u
#define BACKDATE_S 300        /* for verifiers whose clocks are slow */
#define SECURITY_BITS_MIN 112 /* RSA-2048 */

static const struct x509_profile profiles[] = {
    { "ca", NULL, .is_ca = true },
    { "server", "serverAuth", .is_server = true },
    { "client", "clientAuth", .is_ca = false },
    { "code-signing", "codeSigning", .is_ca = false },
};

const struct x509_profile *x509_profile_named(const char *name)
{
    for (size_t i = 0; name != NULL && i < sizeof profiles / sizeof profiles[0]; i++) {
        if (strcmp(name, profiles[i].name) == 0) {
            return &profiles[i];
        }
    }
    return NULL;
}

struct issue {
    struct x509_draft *d;
    const struct x509_order *o;
    X509 *cert;         /* it changes, so it must not reach a function that caches extensions */
    X509 *old, *issuer; /* either may be NULL */
    bool was_ca, is_ca, keeps_key;
    bool resets_usages; /* the profile decides them, whatever the old certificate has */
};

static void issue_drop(struct issue *x)
{
    X509_free(x->cert);
    X509_free(x->old);
    X509_free(x->issuer);
}
#define ISSUE_SCOPED __attribute__((cleanup(issue_drop))) struct issue

/* -- the key -- */

static bool has_explicit_curve(const X509_PUBKEY *key)
{
    X509_ALGOR *algorithm = NULL;
    return X509_PUBKEY_get0_param(NULL, NULL, NULL, &algorithm, key) == 1 &&
           OBJ_obj2nid(algorithm->algorithm) == NID_X9_62_id_ecPublicKey &&
           (algorithm->parameter == NULL || algorithm->parameter->type != V_ASN1_OBJECT);
}

static enum err set_key(struct issue *x, const X509_PUBKEY *key)
{
    x->keeps_key = x509_is_for_key(x->o->renewed, key);
    if (x->keeps_key) {
        return ERR_OK; /* the old encoding may restrict it to PSS */
    }
    /* X509_set_pubkey takes only keys that OpenSSL can decode. OpenSSL 4 returns the field as
     * const. */
    return x509_copy_key((X509_PUBKEY *)(uintptr_t)X509_get_X509_PUBKEY(x->cert), key);
}

static enum err take_request(struct issue *x, struct x509_names *requested)
{
    struct x509_draft *d = x->d;
    CSR_SCOPED *request = X509_DECODE(X509_REQ, x->o->request);
    SPKI_SCOPED *uncompressed = NULL;
    REQUIRE(request != NULL && x509_names_copy(x->o->request, requested) == ERR_OK,
            x509_refuse(d, "the request's extensions are malformed; ask for a new request"));
    EVP_PKEY *key = X509_REQ_get0_pubkey(request);
    REQUIRE(key != NULL, x509_refuse(d, "this machine's OpenSSL cannot read the request's key; "
                                        "post-quantum keys need OpenSSL 3.5"));
    REQUIRE(X509_REQ_verify_ex(request, key, crypt_ossl_library(), NULL) == 1,
            x509_refuse(d, "the request's signature is invalid; ask for a new request"));
    REQUIRE(EVP_PKEY_get_security_bits(key) >= SECURITY_BITS_MIN,
            x509_refuse(d, "the request's key is weaker than RSA-2048; ask for a stronger key"));
    REQUIRE(!has_explicit_curve(X509_REQ_get_X509_PUBKEY(request)),
            x509_refuse(d, "the request's key has explicit curve parameters, which verifiers "
                           "refuse; ask for a named curve"));
    if (EVP_PKEY_is_a(key, "EC")) { /* Go and Java cannot read a compressed point */
        TRY(from_ossl(EVP_PKEY_set_utf8_string_param(
            key, OSSL_PKEY_PARAM_EC_POINT_CONVERSION_FORMAT, "uncompressed")));
        TRY(from_ossl(X509_PUBKEY_set(&uncompressed, key)));
        return set_key(x, uncompressed);
    }
    return set_key(x, X509_REQ_get_X509_PUBKEY(request));
}

/* A CA that keeps its key gets no first identifier, because what it issued may name another. */
static enum err set_key_id(struct issue *x)
{
    const bool lacks_one =
        x->resets_usages && !x509_has_extension(x->cert, NID_subject_key_identifier);
    if (x->keeps_key && (x->is_ca ? x->was_ca : !lacks_one)) {
        return ERR_OK;
    }
    STRING_SCOPED *id = x509_key_identifier(X509_get_X509_PUBKEY(x->cert));
    REQUIRE(id != NULL, ERR_NOMEM);
    return from_ossl(
        X509_add1_ext_i2d(x->cert, NID_subject_key_identifier, id, 0, X509V3_ADD_REPLACE));
}

/* -- names -- */

/* TLS clients ignore the common name, so it must be repeated as an alternative name. */
static enum err name_host(const X509_NAME *subject, struct buf *alt_names)
{
    DER_SCOPED *text = NULL;
    const int index = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
    REQUIRE(index >= 0, ERR_NOTFOUND);
    const int size =
        ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, index)));
    REQUIRE(size > 0 && strcspn((const char *)text, ":") == (size_t)size, ERR_DATA_INVALID);
    return x509_request_alt_name((const char *)text, alt_names);
}

static enum err set_subject(struct issue *x, const struct buf *der)
{
    NAME_SCOPED *subject = X509_DECODE(X509_NAME, buf_bytes(der));
    /* A CA keeps the encoding of its name, because Go compares names byte by byte. */
    if (der->size == 0 ||
        (x->was_ca && X509_NAME_cmp(subject, X509_get_subject_name(x->old)) == 0)) {
        return ERR_OK;
    }
    return from_ossl(X509_set_subject_name(x->cert, subject));
}

static enum err set_alt_names(struct issue *x, const struct buf *der)
{
    ALT_NAMES_SCOPED *names = X509_DECODE(GENERAL_NAMES, buf_bytes(der));
    const bool is_critical = X509_NAME_entry_count(X509_get_subject_name(x->cert)) == 0;
    if (der->size == 0) {
        return ERR_OK;
    }
    for (int i = 0; i < sk_GENERAL_NAME_num(names); i++) {
        REQUIRE(x509_alt_name_is_valid(sk_GENERAL_NAME_value(names, i)),
                x509_refuse(x->d, "an alternative name is not a valid host name, address, email "
                                  "address or URI; give the names with --san, or other "
                                  "kinds of name with --extension subjectAltName=.."));
    }
    return from_ossl(
        X509_add1_ext_i2d(x->cert, NID_subject_alt_name, names, is_critical, X509V3_ADD_REPLACE));
}

static bool orders_alt_names(const struct x509_order *o)
{
    for (size_t i = 0; i < o->extension_count; i++) {
        if (bytes_start_with(bytes_of_text(o->extensions[i]), SN_subject_alt_name)) {
            return true;
        }
    }
    return false;
}

/* A renewal takes no name from the request, unless a server would have none. */
static enum err set_names(struct issue *x, struct x509_names *requested)
{
    const struct x509_names *given = x->o->names;
    const bool is_server = x->o->profile != NULL && x->o->profile->is_server;
    if (x->old == NULL) {
        TRY(set_subject(x, &requested->subject));
    }
    TRY(set_subject(x, &given->subject));
    TRY(set_alt_names(x, &given->alt_names));
    if (x509_has_extension(x->cert, NID_subject_alt_name) || orders_alt_names(x->o) ||
        (x->old != NULL && !is_server)) {
        return ERR_OK;
    }
    if (is_server && requested->alt_names.size == 0 &&
        name_host(X509_get_subject_name(x->cert), &requested->alt_names) != ERR_OK) {
        return x509_refuse(x->d, "a server's certificate needs a host name or address; add --san");
    }
    return set_alt_names(x, &requested->alt_names);
}

/* -- extensions -- */

static enum err set_constraints(struct issue *x)
{
    char text[64] = "critical,CA:false";
    long levels = x->o->path_length;
    if (x->was_ca && x->o->keeps_path_length) {
        levels = X509_get_pathlen(x->old);
    }
    if (x->is_ca && levels < 0) {
        (void)snprintf(text, sizeof text, "critical,CA:true");
    } else if (x->is_ca) {
        (void)snprintf(text, sizeof text, "critical,CA:true,pathlen:%ld", levels);
    }
    return x509_extension_set(x->d, x->cert, SN_basic_constraints, text);
}

static enum err set_usage(struct issue *x)
{
    ASN1_OBJECT *type = NULL;
    const char *usage = "critical,digitalSignature";
    TRY(from_ossl(X509_PUBKEY_get0_param(&type, NULL, NULL, NULL, X509_get_X509_PUBKEY(x->cert))));
    if (x->is_ca) {
        usage = "critical,digitalSignature,keyCertSign,cRLSign";
    } else if (x->o->profile->is_server && OBJ_obj2nid(type) == NID_rsaEncryption) {
        usage = "critical,digitalSignature,keyEncipherment";
    }
    return x509_extension_set(x->d, x->cert, SN_key_usage, usage);
}

static bool has_purpose(const X509 *cert, const char *purpose)
{
    EXTENDED_KEY_USAGE *all = X509_get_ext_d2i(cert, NID_ext_key_usage, NULL, NULL);
    bool found = false;
    for (int i = 0; i < sk_ASN1_OBJECT_num(all); i++) {
        found = found || OBJ_obj2nid(sk_ASN1_OBJECT_value(all, i)) == OBJ_sn2nid(purpose);
    }
    EXTENDED_KEY_USAGE_free(all);
    return found;
}

/* These would limit a certificate of another kind in ways that nobody chose. */
static void forget_kind(X509 *cert)
{
    static const int nids[] = {
        NID_ext_key_usage,   NID_netscape_cert_type, NID_name_constraints,
        NID_policy_mappings, NID_policy_constraints, NID_inhibit_any_policy
    };
    for (size_t i = 0; i < sizeof nids / sizeof nids[0]; i++) {
        x509_extension_remove(cert, OBJ_nid2obj(nids[i]));
    }
}

/* An old certificate of this CA that already serves the profile stays as it is. */
static enum err apply_profile(struct issue *x)
{
    const char *purpose = x->o->profile->purpose;
    const bool is_new_kind = x->old == NULL || x->was_ca != x->is_ca;
    if (is_new_kind) {
        forget_kind(x->cert);
    }
    if (x->resets_usages) {
        x509_foreign_forget_usages(x->cert, x->is_ca);
    }
    if (x->resets_usages && !x->is_ca) {
        x509_foreign_forget_unknown_critical(x->cert);
    }
    if (is_new_kind || x->resets_usages || (x->is_ca && !x->o->keeps_path_length)) {
        TRY(set_constraints(x));
    }
    if (is_new_kind || x->resets_usages) {
        TRY(set_usage(x));
    }
    if (purpose == NULL || has_purpose(x->cert, purpose)) {
        return ERR_OK;
    }
    return x509_extension_set(x->d, x->cert, SN_ext_key_usage, purpose);
}

/* Only a root without any extension can stay at version 1, and be a CA without saying so. */
static enum err set_version(struct issue *x)
{
    if (X509_get_ext_count(x->cert) == 0 && x->issuer == NULL && x->o->extension_count == 0) {
        return ERR_OK;
    }
    if (x->is_ca && !x509_has_extension(x->cert, NID_basic_constraints)) {
        TRY(set_constraints(x));
    }
    if (x->is_ca && X509_get_version(x->cert) != X509_VERSION_3 &&
        !x509_has_extension(x->cert, NID_key_usage)) {
        TRY(set_usage(x));
    }
    return from_ossl(X509_set_version(x->cert, X509_VERSION_3));
}

static enum err apply_options(struct issue *x)
{
    EXTENSIONS_SCOPED *before = x509_copy_extensions(x->cert);
    REQUIRE(before != NULL, ERR_NOMEM);
    TRY(x509_extension_apply(x->d, x->cert, x->old, x->o->extensions, x->o->extension_count));
    if (x->old != NULL && x->o->names->alt_names.size == 0) {
        return ERR_OK; /* the comparison with the old certificate tells */
    }
    return x509_compare_wanted(x->d, "note: --extension overrides", before,
                               X509_get0_extensions(x->cert));
}

/* -- the issuer -- */

static enum err check_issuer(struct issue *x, long path_length)
{
    const time_t now = (time_t)x->o->now_s;
    const long levels = X509_get_pathlen(x->issuer);
    REQUIRE(ASN1_TIME_cmp_time_t(X509_get0_notBefore(x->issuer), now + BACKDATE_S) < 0 &&
                ASN1_TIME_cmp_time_t(X509_get0_notAfter(x->issuer), now) > 0,
            x509_refuse(x->d,
                        "the issuer's certificate has expired or is not valid yet; renew it, or "
                        "check this machine's clock"));
    /* A certificate for the issuer's next key adds no level (RFC 5280, 4.2.1.9). */
    const bool is_self_issued = X509_subject_name_cmp(x->cert, x->issuer) == 0;
    REQUIRE(!x->is_ca || is_self_issued || levels < 0 || (levels > 0 && path_length < levels),
            x509_refuse(x->d, "the issuer's path length does not allow this CA below it"));
    REQUIRE(
        x->is_ca || !is_self_issued,
        x509_refuse(x->d, "the request has the issuer's own subject; give another with --subject"));
    return ERR_OK;
}

/* Reads the basic constraints. Returns whether they are those of a CA. */
static bool claims_ca(const X509 *cert, long *path_length)
{
    BASIC_CONSTRAINTS *basic = X509_get_ext_d2i(cert, NID_basic_constraints, NULL, NULL);
    const bool is_ca = basic != NULL && basic->ca != 0;
    *path_length = -1;
    if (is_ca && basic->pathlen != NULL) {
        *path_length = ASN1_INTEGER_get(basic->pathlen);
    }
    BASIC_CONSTRAINTS_free(basic);
    return is_ca;
}

static enum err set_issuer(struct issue *x)
{
    long path_length = -1;
    REQUIRE(
        claims_ca(x->cert, &path_length) == x->is_ca || X509_get_version(x->cert) != X509_VERSION_3,
        x509_refuse(x->d, "basicConstraints contradicts the profile; choose another --profile"));
    REQUIRE(
        X509_NAME_entry_count(X509_get_subject_name(x->cert)) > 0 ||
            (x509_has_extension(x->cert, NID_subject_alt_name) && !x->is_ca && x->issuer != NULL),
        x509_refuse(x->d, "the certificate needs a subject; add --subject"));
    if (x->issuer == NULL) {
        return from_ossl(X509_set_issuer_name(x->cert, X509_get_subject_name(x->cert)));
    }
    TRY(check_issuer(x, path_length));
    return from_ossl(X509_set_issuer_name(x->cert, X509_get_subject_name(x->issuer)));
}

/* -- renewal -- */

static bool has_signed(const struct x509_draft *d, X509 *cert)
{
    SPKI_SCOPED *signer = X509_DECODE(X509_PUBKEY, buf_bytes(&d->key));
    return X509_verify(cert, X509_PUBKEY_get0(signer)) == 1;
}

enum err x509_issue_signed(const struct x509_draft *d, struct bytes old)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    CERT_SCOPED *cert = X509_DECODE(X509, old);
    SPKI_SCOPED *signer = X509_DECODE(X509_PUBKEY, buf_bytes(&d->key));
    REQUIRE(X509_PUBKEY_get0(signer) != NULL, ERR_ALGORITHM);
    REQUIRE(cert != NULL && has_signed(d, cert), ERR_DATA_INVALID);
    return ERR_OK;
}

bool x509_issue_renews(const struct x509_draft *d, const struct x509_order *o, struct bytes old)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    CERT_SCOPED *cert = X509_DECODE(X509, old);
    CSR_SCOPED *request = X509_DECODE(X509_REQ, o->request);
    SPKI_SCOPED *signer = X509_DECODE(X509_PUBKEY, buf_bytes(&d->key));
    const X509_PUBKEY *subject = signer;
    if (request != NULL) {
        subject = X509_REQ_get_X509_PUBKEY(request);
    }
    return cert != NULL && (!o->profile->is_ca || X509_check_ca(cert) != 0) &&
           x509_is_for_key(old, subject) && has_signed(d, cert);
}

static enum err begin_renewal(struct issue *x)
{
    long path_length = -1;
    x->old = X509_DECODE(X509, x->o->renewed);
    x->cert = X509_DECODE(X509, x->o->renewed);
    REQUIRE(x->old != NULL && x->cert != NULL, ERR_DATA_INVALID);
    x->is_ca = claims_ca(x->old, &path_length);
    x->was_ca = x->is_ca || X509_check_ca(x->old) != 0;
    REQUIRE(
        x->o->profile != NULL || x->is_ca == x->was_ca,
        x509_refuse(x->d, "the old certificate does not say whether it is a CA; add --profile"));
    /* Certificate Transparency binds these to the old serial number and dates. */
    x509_extension_remove(x->cert, OBJ_nid2obj(NID_ct_precert_scts));
    x509_extension_remove(x->cert, OBJ_nid2obj(NID_ct_precert_poison));
    return ERR_OK;
}

/* Whether the old certificate has the issuer's name that the new one gets. */
static bool names_same_issuer(const struct issue *x)
{
    NAME_SCOPED *given = X509_DECODE(X509_NAME, buf_bytes(&x->o->names->subject));
    const X509_NAME *name = given != NULL ? given : X509_get_subject_name(x->old);
    if (x->issuer != NULL) {
        name = X509_get_subject_name(x->issuer);
    }
    return X509_NAME_cmp(name, X509_get_issuer_name(x->old)) == 0;
}

/* Decides what a certificate that another key signed passes on. A root that gets a new key stays
 * the same CA, and so does an issuer whose former key is in the keyring. */
static enum err limit_foreign(struct issue *x)
{
    const struct x509_profile *profile = x->o->profile;
    const bool is_namesake = names_same_issuer(x);
    if (x->o->origin == X509_BY_SIBLING &&
        (profile == NULL || (is_namesake && x->issuer != NULL))) {
        return ERR_OK;
    }
    if (x->issuer == NULL && is_namesake && x->was_ca && x->is_ca) {
        return ERR_OK;
    }
    /* A self-signed certificate passes on no authority. */
    REQUIRE(profile != NULL || x->issuer == NULL || !x509_foreign_has_ca_rights(x->old),
            x509_refuse(x->d,
                        "the old certificate claims a CA's rights, but no CA key of this keyring "
                        "signed it; add --profile ca only if you mean to certify that CA, and "
                        "otherwise another --profile"));
    x509_foreign_forget_issuer(x->cert, x->is_ca);
    /* A leaf in this CA's name keeps its form if that grants nothing beyond the profile. */
    x->resets_usages = profile != NULL && (!is_namesake || x->issuer == NULL || x->is_ca ||
                                           x509_foreign_exceeds(x->old, profile->purpose));
    return ERR_OK;
}

static enum err warn_if_kept(struct issue *x, int nid, const char *doubt)
{
    const int was = X509_get_ext_by_NID(x->old, nid, -1),
              is = X509_get_ext_by_NID(x->cert, nid, -1);
    if (was < 0 || is < 0 ||
        ASN1_STRING_cmp(X509_EXTENSION_get_data(X509_get_ext(x->old, was)),
                        X509_EXTENSION_get_data(X509_get_ext(x->cert, is))) != 0) {
        return ERR_OK;
    }
    return x509_warn(x->d, "%s is kept, but %s; --extension can replace or remove it",
                     OBJ_nid2sn(nid), doubt);
}

static enum err warn_of_outdated(struct issue *x)
{
    static const int about_issuer[] = { NID_crl_distribution_points, NID_freshest_crl,
                                        NID_info_access, NID_issuer_alt_name };
    const bool keeps_issuer =
        X509_issuer_name_cmp(x->old, x->cert) == 0 && has_signed(x->d, x->old);
    ASN1_OBJECT *type = NULL;
    for (size_t i = 0; !keeps_issuer && i < sizeof about_issuer / sizeof about_issuer[0]; i++) {
        TRY(warn_if_kept(x, about_issuer[i], "another issuer signed the old certificate"));
    }
    TRY(from_ossl(X509_PUBKEY_get0_param(&type, NULL, NULL, NULL, X509_get_X509_PUBKEY(x->cert))));
    if (!x->keeps_key && OBJ_obj2nid(type) != NID_rsaEncryption &&
        (X509_get_key_usage(x->old) & KU_KEY_ENCIPHERMENT) != 0) {
        TRY(warn_if_kept(x, NID_key_usage, "the new key cannot encipher keys"));
    }
    if (!x->is_ca && X509_subject_name_cmp(x->old, x->cert) != 0) {
        TRY(warn_if_kept(x, NID_subject_alt_name, "the subject has changed"));
    }
    return warn_if_kept(x, NID_private_key_usage_period, "has the old dates");
}

static enum err set_serial(struct issue *x)
{
    uint8_t bytes[SERIAL_SIZE];
    const bool may_keep = x->was_ca && x->is_ca && x->keeps_key &&
                          X509_subject_name_cmp(x->old, x->cert) == 0 &&
                          X509_issuer_name_cmp(x->old, x->cert) == 0;
    if (x->o->serial == X509_SERIAL_KEEP) {
        REQUIRE(may_keep,
                x509_refuse(x->d, "--serial keep needs the renewal of a CA with the same key, "
                                  "subject and issuer; give its certificate with --from"));
        return ERR_OK;
    }
    if (x->o->serial == X509_SERIAL_AS_NEEDED && may_keep &&
        x509_succession_needs_serial(x->o->renewed)) {
        return ERR_OK;
    }
    STRING_SCOPED *serial = ASN1_INTEGER_new();
    TRY(crypt_random(bytes, sizeof bytes));
    bytes[0] = (bytes[0] & 0x3f) | 0x40; /* positive, and always of the same length */
    REQUIRE(serial != NULL && ASN1_STRING_set(serial, bytes, sizeof bytes) == 1, ERR_NOMEM);
    return from_ossl(X509_set_serialNumber(x->cert, serial));
}

enum err x509_issue_draft(struct x509_draft *d, const struct x509_order *o)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    SPKI_SCOPED *own = X509_DECODE(X509_PUBKEY, buf_bytes(&d->key));
    X509_NAMES_SCOPED requested = { 0 };
    ISSUE_SCOPED x = { .d = d, .o = o };
    if (o->renewed.size > 0) {
        TRY(begin_renewal(&x));
    } else {
        x.cert = X509_new();
        REQUIRE(x.cert != NULL, ERR_NOMEM);
    }
    if (o->request.size > 0) {
        x.issuer = X509_DECODE(X509, buf_bytes(&d->issuer));
        REQUIRE(x.issuer != NULL, ERR_DATA_INVALID);
        /* Given names replace even those of the request that cannot be read. */
        TRY(buf_append(&requested.alt_names, buf_bytes(&o->names->alt_names), X509_SIGN_FILE));
        TRY(take_request(&x, &requested));
    } else {
        TRY(set_key(&x, own));
    }
    if (o->profile != NULL) {
        x.is_ca = o->profile->is_ca;
    }
    if (x.old != NULL && o->origin != X509_BY_SIGNER) {
        TRY(limit_foreign(&x));
    }
    if (o->profile != NULL) {
        TRY(apply_profile(&x));
    }
    TRY(set_key_id(&x));
    TRY(set_names(&x, &requested));
    TRY(set_version(&x));
    TRY(apply_options(&x));
    TRY(set_issuer(&x));
    TRY(set_serial(&x));
    REQUIRE(ASN1_TIME_set(X509_getm_notBefore(x.cert), (time_t)(o->now_s - BACKDATE_S)) != NULL &&
                ASN1_TIME_set(X509_getm_notAfter(x.cert), (time_t)o->ends_s) != NULL,
            ERR_CRYPTO);
    if (x.old != NULL) {
        TRY(warn_of_outdated(&x));
    }
    if (!x.is_ca && x509_has_extension(x.cert, NID_name_constraints)) {
        TRY(x509_warn(d, "nameConstraints limits nothing in a certificate that is not a CA's"));
    }
    return x509_draft_certificate(d, x.cert);
}
