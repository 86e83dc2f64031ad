/* SPDX-License-Identifier: Apache-2.0 */
/* The cluster's certificate authority: a P-256 key stored as a SYS object (kind 5), a self-signed
 * certificate, and short-lived client and server certificates. This is not a hot path, so it uses
 * plain EVP. A daemon may request a server certificate; a client certificate requires the PO's
 * handle. The key leaves the core only sealed. */
#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/param_build.h>
#include <openssl/rsa.h>
#include <openssl/x509.h>
#include <openssl/x509v3.h>
#include <p11-kit/pkcs11.h>
#include <string.h>

#include "base/clock.h"
#include "base/crypt/digest.h"
#include "base/crypt/scoped.h"
#include "hsm-sim/limits.h"
#include "hsm-sim/core/worker/internal.h"
#include "sks/ca_rotation.h"

#define BACKDATE_S 3600
#define SERIAL_SIZE 16u
#define CERT_MAX 4096u
#define P256_SCALAR 32u
#define P256_POINT 65u

SCOPED_RELEASE(free_names, GENERAL_NAMES, GENERAL_NAMES_free)
#define RING_SCOPED __attribute__((cleanup(seal_ring_drop))) struct seal_ring
#define NAMES_SCOPED __attribute__((cleanup(free_names))) GENERAL_NAMES

/* -- keys ------------------------------------------------------------------------------ */

/* Hashes of the current and earlier CA keys, newest first. All zero until the first rotation. */
struct lineage {
    uint8_t key[1 + LIMIT_CA_EARLIER][CA_KEY_HASH];
};

static enum err hash_key(const EVP_PKEY *key, uint8_t out[CA_KEY_HASH])
{
    uint8_t *der = NULL;
    int size = 0;
    if (key != NULL) {
        size = i2d_PUBKEY(key, &der);
    }
    if (size <= 0) {
        return ERR_DATA_INVALID;
    }
    const struct bytes spki = bytes_of(der, (size_t)size);
    digest_sha256(&spki, 1, out);
    OPENSSL_free(der);
    return ERR_OK;
}

static bool is_among_newest(const struct lineage *l, size_t count, const EVP_PKEY *key)
{
    uint8_t hash[CA_KEY_HASH];
    return hash_key(key, hash) == ERR_OK &&
           memmem(l->key, count * sizeof hash, hash, sizeof hash) != NULL;
}

/* Fetches the key that seals the CA key. The key manager checks the handle and the purpose. */
static enum err system_ring(struct worker *w,
                            uint64_t handle,
                            enum keymgr_sys purpose,
                            struct bytes name,
                            struct lineage *lineage,
                            struct seal_ring *ring)
{
    static const uint8_t none[ID_SIZE];
    struct core_request ask = {
        .command = CORE_SYS_KEY, .handle = handle, .number = purpose, .section = { name }
    };
    struct core_reply reply;
    enum err e = worker_ask(w, &ask, &reply);
    memset(lineage, 0, sizeof *lineage);
    if (e == ERR_OK && reply.section[CORE_OUT(SYS_KEY, ca_keys)].size == sizeof *lineage) {
        memcpy(lineage, reply.section[CORE_OUT(SYS_KEY, ca_keys)].data, sizeof *lineage);
    }
    if (e == ERR_OK && (reply.section[CORE_OUT(SYS_KEY, key)].size != CRYPT_KEY ||
                        reply.section[CORE_OUT(SYS_KEY, smk_id)].size != ID_SIZE ||
                        reply.section[CORE_OUT(SYS_KEY, cluster_id)].size != ID_SIZE)) {
        e = ERR_PROTOCOL;
    }
    if (e == ERR_OK) {
        seal_ring_init(ring, reply.section[CORE_OUT(SYS_KEY, cluster_id)].data, none);
        e = seal_ring_add(ring, SEAL_SYSTEM_KEY, reply.section[CORE_OUT(SYS_KEY, smk_id)].data, 0,
                          reply.section[CORE_OUT(SYS_KEY, key)].data);
    }
    worker_scratch_wipe(w);
    return e;
}

/* Builds an EVP key from P-256 material, which is scalar || 04 || X || Y. */
static enum err load_ca_key(const uint8_t *material, EVP_PKEY **out)
{
    BUILDER_SCOPED *build = OSSL_PARAM_BLD_new();
    BN_SCOPED *d = BN_secure_new();
    PKEY_CTX_SCOPED *ctx = EVP_PKEY_CTX_new_from_name(NULL, "EC", NULL);
    PARAMS_SCOPED *params = NULL;
    if (build == NULL || d == NULL || ctx == NULL ||
        BN_bin2bn(material, (int)P256_SCALAR, d) == NULL ||
        OSSL_PARAM_BLD_push_utf8_string(build, OSSL_PKEY_PARAM_GROUP_NAME, "prime256v1", 0) != 1 ||
        OSSL_PARAM_BLD_push_BN(build, OSSL_PKEY_PARAM_PRIV_KEY, d) != 1 ||
        OSSL_PARAM_BLD_push_octet_string(build, OSSL_PKEY_PARAM_PUB_KEY, material + P256_SCALAR,
                                         P256_POINT) != 1) {
        return ERR_CRYPTO;
    }
    params = OSSL_PARAM_BLD_to_param(build);
    if (params == NULL || EVP_PKEY_fromdata_init(ctx) != 1 ||
        EVP_PKEY_fromdata(ctx, out, EVP_PKEY_KEYPAIR, params) != 1) {
        return ERR_CRYPTO;
    }
    return ERR_OK;
}

/* Unseals the CA key. ERR_LAGGING if this core's cluster record names a different one. */
static enum err open_ca_key(struct worker *w,
                            const struct core_request *r,
                            enum keymgr_sys purpose,
                            struct lineage *lineage,
                            EVP_PKEY **out)
{
    const struct bytes blob = r->section[CORE_IN(ISSUE, blob)];
    RING_SCOPED ring = { 0 };
    struct seal_opened opened = { 0 };
    struct seal_source source = { .now = clock_wall_s(w->clock) };
    struct blob_header header;
    enum err e;
    TRY(worker_blob_error(blob_parse(blob, &header)));
    if (header.kind != BLOB_SYSTEM) {
        return ERR_REFUSED;
    }
    TRY(system_ring(w, r->handle, purpose, r->section[CORE_IN(ISSUE, name)], lineage, &ring));
    e = seal_open(blob, &ring, &source, SEAL_K, w->plain.data, w->plain.size, &opened);
    TRY(worker_blob_error(e));
    e = ERR_KEY_TYPE;
    if (opened.info.class == SEAL_CLASS_PRIVATE && opened.info.type == SEAL_KEY_EC &&
        opened.info.bits == SEAL_CURVE_P256 && (opened.info.usage & SEAL_SIGN) != 0) {
        e = load_ca_key(opened.info.material.data, out);
    }
    seal_opened_wipe(&opened, w->plain.data, blob.size - BLOB_OVERHEAD);
    TRY(e);
    const bool first = bytes_all_zero(bytes_of(lineage, sizeof *lineage));
    REQUIRE(first || is_among_newest(lineage, 1, *out), ERR_LAGGING);
    return ERR_OK;
}

/* -- certificates ------------------------------------------------------------------------- */

/* Sets the validity period so that a wrong clock cannot ruin a long-lived certificate. The CA's is
 * valid from 1970, and CA and client lifetimes count from LIMIT_CLOCK_EARLIEST_S at the
 * earliest. */
static bool set_dates(X509 *x, enum keymgr_sys purpose, uint64_t now)
{
    static const unsigned days[] = {
        [KEYMGR_SYS_CLIENT] = LIMIT_CERT_CLIENT_DAYS,
        [KEYMGR_SYS_SERVER] = LIMIT_CERT_SERVER_DAYS,
        [KEYMGR_SYS_CA] = LIMIT_CERT_CA_DAYS,
    };
    const bool behind = purpose != KEYMGR_SYS_SERVER && now < LIMIT_CLOCK_EARLIEST_S;
    const time_t from = purpose == KEYMGR_SYS_CA ? 0 : (time_t)now - BACKDATE_S;
    const time_t to =
        (time_t)(behind ? LIMIT_CLOCK_EARLIEST_S : now) + (time_t)days[purpose] * DAY_S;
    return ASN1_TIME_set(X509_getm_notBefore(x), from) != NULL &&
           ASN1_TIME_set(X509_getm_notAfter(x), to) != NULL;
}

static bool set_serial(X509 *x)
{
    uint8_t number[SERIAL_SIZE];
    BN_SCOPED *bn = NULL;
    if (crypt_random(number, sizeof number) != ERR_OK) {
        return false;
    }
    number[0] = (uint8_t)((number[0] & 0x7f) | 0x40);
    bn = BN_bin2bn(number, (int)sizeof number, NULL);
    return bn != NULL && BN_to_ASN1_INTEGER(bn, X509_get_serialNumber(x)) != NULL;
}

static bool set_basics(const struct worker *w, X509 *x, enum keymgr_sys purpose)
{
    return X509_set_version(x, X509_VERSION_3) == 1 && set_serial(x) &&
           set_dates(x, purpose, clock_wall_s(w->clock));
}

static bool add_name(X509 *x, const char *field, struct bytes text)
{
    X509_NAME *name = X509_NAME_dup(X509_get_subject_name(x));
    const bool added = name != NULL &&
                       X509_NAME_add_entry_by_txt(name, field, MBSTRING_UTF8, text.data,
                                                  (int)text.size, -1, 0) == 1 &&
                       X509_set_subject_name(x, name) == 1;
    X509_NAME_free(name);
    return added;
}

/* `value` is parsed as OpenSSL configuration, so it must be a constant and never request data. */
static bool add_extension(X509 *x, X509 *issuer, int nid, const char *value)
{
    X509V3_CTX ctx;
    X509_EXTENSION *e;
    int good;
    X509V3_set_ctx(&ctx, issuer, x, NULL, NULL, 0);
    X509V3_set_ctx_nodb(&ctx);
    e = X509V3_EXT_conf_nid(NULL, &ctx, nid, value);
    good = e != NULL && X509_add_ext(x, e, -1) == 1;
    X509_EXTENSION_free(e);
    return good;
}

static enum err add_der(X509 *x, struct answer *a)
{
    uint8_t *at = a->at;
    int size = i2d_X509(x, NULL);
    if (size <= 0 || (size_t)size > CERT_MAX) {
        return ERR_CRYPTO;
    }
    if ((size_t)size > a->left) {
        return ERR_TOO_LARGE;
    }
    (void)i2d_X509(x, &at);
    answer_add(a, (size_t)size);
    return ERR_OK;
}

static bool printable(struct bytes text, const char *more)
{
    for (size_t i = 0; i < text.size; i++) {
        char c = (char)text.data[i];
        bool plain = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
        if (!plain && (c == '\0' || strchr(more, c) == NULL)) {
            return false;
        }
    }
    return text.size > 0;
}
#define NAME_CHARACTERS " .,-_@:/+()"
#define ALT_CHARACTERS ".-:*_"

/* Self-signs x as a CA certificate and adds it to the reply. The caller has set its subject. */
static enum err make_ca(struct worker *w, EVP_PKEY *key, X509 *x, struct answer *a)
{
    if (!set_basics(w, x, KEYMGR_SYS_CA) ||
        X509_set_issuer_name(x, X509_get_subject_name(x)) != 1 || X509_set_pubkey(x, key) != 1 ||
        !add_extension(x, x, NID_basic_constraints, "critical,CA:TRUE,pathlen:0") ||
        !add_extension(x, x, NID_key_usage, "critical,keyCertSign,cRLSign") ||
        !add_extension(x, x, NID_subject_key_identifier, "hash") ||
        X509_sign(x, key, EVP_sha256()) <= 0) {
        return ERR_CRYPTO;
    }
    return add_der(x, a);
}

static enum err generate_ca_key(struct worker *w, EVP_PKEY **key, struct answer *a)
{
    RING_SCOPED ring = { 0 };
    struct lineage lineage;
    OBJECT_SCOPED o = { .kind = BLOB_SYSTEM,
                        .origin = OBJECT_GENERATED,
                        .class = SEAL_CLASS_PRIVATE,
                        .type = SEAL_KEY_EC,
                        .mechanism = CKM_EC_KEY_PAIR_GEN };
    struct key_info info;
    uint8_t id[ID_SIZE], *material = w->material.data;
    enum err e;
    TRY(system_ring(w, 0, KEYMGR_SYS_CA, bytes_of(NULL, 0), &lineage, &ring));
    TRY(crypt_random(id, sizeof id));
    TRY(object_begin(&o, bytes_of(id, sizeof id)));
    TRY(fastkey_ec_generate(w->mech.ec, SEAL_CURVE_P256, material));
    object_info(&o, SEAL_CURVE_P256, &info);
    info.material = bytes_of(material, P256_SCALAR + P256_POINT);
    e = object_put_ec(&o, SEAL_CURVE_P256, bytes_of(material + P256_SCALAR, P256_POINT));
    if (e == ERR_OK) {
        e = worker_seal(&ring, &o, id, &info, a);
    }
    if (e == ERR_OK) {
        e = load_ca_key(material, key);
    }
    bytes_wipe(material, P256_SCALAR + P256_POINT);
    return e;
}

enum err worker_ca_create(struct worker *w, const struct core_request *r, struct answer *a)
{
    const struct bytes label = r->section[CORE_IN(CA_CREATE, cluster_label)];
    PKEY_SCOPED *key = NULL;
    CERT_SCOPED *x = X509_new();
    if (r->number != 0 || !printable(label, NAME_CHARACTERS)) {
        return ERR_ATTRIBUTE;
    }
    if (x == NULL || !add_name(x, "O", bytes_of_text("Ringkeep")) || !add_name(x, "CN", label)) {
        return ERR_CRYPTO;
    }
    TRY(generate_ca_key(w, &key, a));
    return make_ca(w, key, x, a);
}

/* -- issuing ---------------------------------------------------------------------------------- */

static bool after_prefix(struct bytes item, const char *prefix, struct bytes *rest)
{
    struct bytes p = bytes_of_text(prefix);
    if (item.size <= p.size || !bytes_equal(bytes_of(item.data, p.size), p)) {
        return false;
    }
    *rest = bytes_of(item.data + p.size, item.size - p.size);
    return true;
}

/* Adds one subject alternative name, given as "DNS:name" or "IP:address". */
static enum err add_alternative(GENERAL_NAMES *names, struct bytes item)
{
    char text[LIMIT_NAME * 4u];
    struct bytes value = item;
    int type = GEN_DNS;
    GENERAL_NAME *name;
    if (!after_prefix(item, "DNS:", &value)) {
        type = GEN_IPADD;
        if (!after_prefix(item, "IP:", &value)) {
            return ERR_ATTRIBUTE;
        }
    }
    if (value.size >= sizeof text || !printable(value, ALT_CHARACTERS)) {
        return ERR_ATTRIBUTE;
    }
    memcpy(text, value.data, value.size);
    text[value.size] = '\0';
    name = a2i_GENERAL_NAME(NULL, NULL, NULL, type, text, 0);
    if (name == NULL || sk_GENERAL_NAME_push(names, name) <= 0) {
        GENERAL_NAME_free(name);
        return ERR_ATTRIBUTE;
    }
    return ERR_OK;
}

static enum err add_alternatives(X509 *x, struct bytes list)
{
    NAMES_SCOPED *names = sk_GENERAL_NAME_new_null();
    size_t start = 0;
    unsigned count = 0;
    if (names == NULL) {
        return ERR_NOMEM;
    }
    for (size_t at = 0; at <= list.size; at++) {
        if (at < list.size && list.data[at] != ',') {
            continue;
        }
        if (++count > LIMIT_CERT_NAMES) {
            return ERR_TOO_LARGE;
        }
        TRY(add_alternative(names, bytes_of(list.data + start, at - start)));
        start = at + 1;
    }
    REQUIRE(X509_add1_ext_i2d(x, NID_subject_alt_name, names, 0, X509V3_ADD_DEFAULT) == 1,
            ERR_CRYPTO);
    return ERR_OK;
}

/* Parses a public key, which must be EC, RSA or Ed25519 with at least 112 bits of security. */
static enum err parse_spki(struct bytes der, EVP_PKEY **out)
{
    const uint8_t *at = der.data;
    PKEY_SCOPED *key = NULL;
    if (der.size > 0) {
        key = d2i_PUBKEY(NULL, &at, (long)der.size);
    }
    bool strong;
    if (key == NULL || at != der.data + der.size) {
        return ERR_DATA_INVALID;
    }
    strong =
        EVP_PKEY_get_security_bits(key) >= 112 &&
        (EVP_PKEY_is_a(key, "EC") || EVP_PKEY_is_a(key, "RSA") || EVP_PKEY_is_a(key, "ED25519"));
    if (!strong) {
        return ERR_KEY_SIZE;
    }
    *out = key;
    key = NULL;
    return ERR_OK;
}

static enum err parse_ca(struct bytes der, EVP_PKEY *key, X509 **out)
{
    const uint8_t *at = der.data;
    CERT_SCOPED *x = NULL;
    if (der.size > 0) {
        x = d2i_X509(NULL, &at, (long)der.size);
    }
    if (x == NULL || at != der.data + der.size || EVP_PKEY_eq(X509_get0_pubkey(x), key) != 1) {
        return ERR_DATA_INVALID;
    }
    *out = x;
    x = NULL;
    return ERR_OK;
}

/* Verifies a certificate for renewal. It must be an unexpired client certificate, because any
 * daemon can obtain a server certificate. One that is not yet valid is accepted: it was issued
 * while the clock was ahead, and renewal is the remedy. */
static enum err parse_renewable(struct bytes der, EVP_PKEY *ca_key, uint64_t now_s, X509 **out)
{
    const uint8_t *at = der.data;
    time_t now = (time_t)now_s;
    CERT_SCOPED *x = d2i_X509(NULL, &at, (long)der.size);
    if (x == NULL || at != der.data + der.size) {
        return ERR_DATA_INVALID;
    }
    const bool good = X509_verify(x, ca_key) == 1 &&
                      ASN1_TIME_cmp_time_t(X509_get0_notAfter(x), now) > 0 &&
                      X509_get_extended_key_usage(x) == XKU_SSL_CLIENT;
    if (!good) {
        return ERR_REFUSED;
    }
    *out = x;
    x = NULL;
    return ERR_OK;
}

/* The key of the CA that issued the certificate to renew, if the request names one. */
static enum err find_issuer(struct bytes der, const struct lineage *lineage, EVP_PKEY **out)
{
    const uint8_t *at = der.data;
    CERT_SCOPED *x = NULL;
    if (der.size > 0) {
        x = d2i_X509(NULL, &at, (long)der.size);
    }
    if (x != NULL) {
        *out = X509_get_pubkey(x);
    } else {
        *out = NULL;
    }
    REQUIRE(der.size == 0 || is_among_newest(lineage, 1 + LIMIT_CA_EARLIER, *out), ERR_REFUSED);
    return ERR_OK;
}

/* Sets the subject and public key, from the request or from the certificate being renewed. */
static enum err set_subject(struct worker *w,
                            const struct core_request *r,
                            EVP_PKEY *ca_key,
                            X509 *x)
{
    PKEY_SCOPED *key = NULL;
    CERT_SCOPED *old = NULL;
    if (r->section[CORE_IN(ISSUE, certificate)].size == 0) {
        TRY(parse_spki(r->section[CORE_IN(ISSUE, spki)], &key));
        REQUIRE(add_name(x, "CN", r->section[CORE_IN(ISSUE, name)]) && X509_set_pubkey(x, key) == 1,
                ERR_CRYPTO);
        return ERR_OK;
    }
    TRY(parse_renewable(r->section[CORE_IN(ISSUE, certificate)], ca_key, clock_wall_s(w->clock),
                        &old));
    REQUIRE(X509_set_subject_name(x, X509_get_subject_name(old)) == 1 &&
                X509_set_pubkey(x, X509_get0_pubkey(old)) == 1,
            ERR_CRYPTO);
    return ERR_OK;
}

/* Re-signs the CA certificate with current dates, but only if a wrong clock made it invalid. Key,
 * subject and extensions are kept, so all issued certificates remain valid. */
static enum err redate_ca(struct worker *w, const struct core_request *r, struct answer *a)
{
    PKEY_SCOPED *key = NULL;
    CERT_SCOPED *ca = NULL;
    time_t now = (time_t)clock_wall_s(w->clock);
    struct lineage lineage;
    TRY(open_ca_key(w, r, KEYMGR_SYS_SERVER, &lineage, &key));
    TRY(parse_ca(r->section[CORE_IN(ISSUE, certificate)], key, &ca));
    time_t misdated = LIMIT_CERT_CA_MISDATED_S;
    if (now < LIMIT_CERT_CA_MISDATED_S) {
        misdated = now;
    }
    const bool wrong = ASN1_TIME_cmp_time_t(X509_get0_notBefore(ca), now) > 0 ||
                       ASN1_TIME_cmp_time_t(X509_get0_notAfter(ca), misdated + 1) == -1;
    if (!wrong || X509_verify(ca, key) != 1 || X509_check_ca(ca) != 1) {
        return ERR_REFUSED;
    }
    if (!set_basics(w, ca, KEYMGR_SYS_CA) || X509_sign(ca, key, EVP_sha256()) <= 0) {
        return ERR_CRYPTO;
    }
    return add_der(ca, a);
}

static const char *const purposes[] = {
    [KEYMGR_SYS_CLIENT] = "clientAuth",
    [KEYMGR_SYS_SERVER] = "serverAuth",
};

enum err worker_issue(struct worker *w, const struct core_request *r, struct answer *a)
{
    PKEY_SCOPED *ca_key = NULL;
    PKEY_SCOPED *issuer = NULL;
    struct lineage lineage;
    CERT_SCOPED *ca = NULL;
    CERT_SCOPED *x = X509_new();
    const bool renews = r->section[CORE_IN(ISSUE, certificate)].size > 0;
    if (renews && r->number == KEYMGR_SYS_CA) {
        return redate_ca(w, r, a);
    }
    if (r->number >= sizeof purposes / sizeof purposes[0] ||
        (renews ? r->number != KEYMGR_SYS_CLIENT
                : !printable(r->section[CORE_IN(ISSUE, name)], NAME_CHARACTERS))) {
        return ERR_ATTRIBUTE;
    }
    const enum keymgr_sys purpose = renews ? KEYMGR_SYS_SERVER : (enum keymgr_sys)r->number;
    TRY(open_ca_key(w, r, purpose, &lineage, &ca_key));
    TRY(parse_ca(r->section[CORE_IN(ISSUE, ca_certificate)], ca_key, &ca));
    if (x == NULL) {
        return ERR_NOMEM;
    }
    TRY(find_issuer(r->section[CORE_IN(ISSUE, issuer)], &lineage, &issuer));
    EVP_PKEY *signer = issuer != NULL ? issuer : ca_key;
    TRY(set_subject(w, r, signer, x));
    if (!set_basics(w, x, (enum keymgr_sys)r->number) ||
        X509_set_issuer_name(x, X509_get_subject_name(ca)) != 1 ||
        !add_extension(x, ca, NID_basic_constraints, "critical,CA:FALSE") ||
        !add_extension(x, ca, NID_key_usage, "critical,digitalSignature") ||
        !add_extension(x, ca, NID_ext_key_usage, purposes[r->number]) ||
        !add_extension(x, ca, NID_subject_key_identifier, "hash") ||
        !add_extension(x, ca, NID_authority_key_identifier, "keyid")) {
        return ERR_CRYPTO;
    }
    if (r->section[CORE_IN(ISSUE, alternative_names)].size > 0) {
        TRY(add_alternatives(x, r->section[CORE_IN(ISSUE, alternative_names)]));
    }
    if (X509_sign(x, ca_key, EVP_sha256()) <= 0) {
        return ERR_CRYPTO;
    }
    return add_der(x, a);
}

/* -- rotation --------------------------------------------------------------------------------- */

_Static_assert(CORE_IN(CA_REPLACE, blob) == CORE_IN(ISSUE, blob), "both use open_ca_key");

/* Adds the cluster record that names the new key. Fails unless CA_START has authorized it. */
static enum err add_record(
    struct worker *w, uint64_t handle, EVP_PKEY *const pair[2], bool *overlap, struct answer *a)
{
    uint8_t keys[2][CA_KEY_HASH];
    struct core_reply reply;
    TRY(hash_key(pair[0], keys[0]));
    TRY(hash_key(pair[1], keys[1]));
    const struct core_request ask = { .command = CORE_CA_RECORD,
                                      .handle = handle,
                                      .section = { bytes_of(keys, sizeof keys) } };
    TRY(worker_ask(w, &ask, &reply));
    *overlap = reply.number == CA_OVERLAP;
    return answer_copy(a, reply.section[CORE_OUT(CA_RECORD, cluster_record)]);
}

/* Creates a new CA and, for an overlap, a link certificate signed by the old key. The subject is
 * kept, so the link is self-issued and exempt from pathlen:0 (RFC 5280 6.1.4). */
enum err worker_ca_replace(struct worker *w, const struct core_request *r, struct answer *a)
{
    PKEY_SCOPED *old_key = NULL;
    PKEY_SCOPED *key = NULL;
    CERT_SCOPED *old = NULL;
    CERT_SCOPED *x = X509_new();
    struct lineage lineage;
    bool overlap = false;
    TRY(open_ca_key(w, r, KEYMGR_SYS_SERVER, &lineage, &old_key));
    TRY(parse_ca(r->section[CORE_IN(CA_REPLACE, ca_certificate)], old_key, &old));
    if (X509_verify(old, old_key) != 1 || X509_check_ca(old) != 1) {
        return ERR_REFUSED;
    }
    REQUIRE(x != NULL && X509_set_subject_name(x, X509_get_subject_name(old)) == 1, ERR_NOMEM);
    TRY(generate_ca_key(w, &key, a));
    TRY(make_ca(w, key, x, a));
    EVP_PKEY *const pair[] = { key, old_key };
    TRY(add_record(w, r->handle, pair, &overlap, a));
    if (!overlap) {
        return ERR_OK;
    }
    const bool linked = set_serial(x) &&
                        add_extension(x, old, NID_authority_key_identifier, "keyid:always") &&
                        X509_sign(x, old_key, EVP_sha256()) > 0;
    REQUIRE(linked, ERR_CRYPTO);
    return add_der(x, a);
}
