/* SPDX-License-Identifier: Apache-2.0 */
/* Translates between signature algorithms and OpenSSL's object identifiers. */
#include "base/crypt/x509_algorithm.h"

#include <openssl/rsa.h>

#include "base/crypt/x509_build.h"

#define DEFAULT_SALT 20u

SCOPED_RELEASE(scoped_pss, RSA_PSS_PARAMS, RSA_PSS_PARAMS_free)
#define PSS_SCOPED __attribute__((cleanup(scoped_pss))) RSA_PSS_PARAMS

static const struct x509_algorithm unknown = { X509_SCHEME_OTHER, DIGEST_KINDS, DIGEST_KINDS, 0 };
static const int hashes[DIGEST_KINDS + 1] = {
    [DIGEST_SHA1] = NID_sha1,         [DIGEST_SHA224] = NID_sha224,
    [DIGEST_SHA256] = NID_sha256,     [DIGEST_SHA384] = NID_sha384,
    [DIGEST_SHA512] = NID_sha512,     [DIGEST_SHA3_224] = NID_sha3_224,
    [DIGEST_SHA3_256] = NID_sha3_256, [DIGEST_SHA3_384] = NID_sha3_384,
    [DIGEST_SHA3_512] = NID_sha3_512,
};

/* -- reading -- */

static enum digest_kind hash_of(int nid)
{
    for (unsigned kind = 0; nid != NID_undef && kind < DIGEST_KINDS; kind++) {
        if (hashes[kind] == nid) {
            return (enum digest_kind)kind;
        }
    }
    return DIGEST_KINDS;
}

static struct x509_algorithm read_pss(const X509_ALGOR *id)
{
    PSS_SCOPED *p = ASN1_TYPE_unpack_sequence(ASN1_ITEM_rptr(RSA_PSS_PARAMS), id->parameter);
    struct x509_algorithm a = { X509_SCHEME_PSS, DIGEST_SHA1, DIGEST_SHA1, DEFAULT_SALT };
    if (p == NULL || (p->trailerField != NULL && ASN1_INTEGER_get(p->trailerField) != 1)) {
        return unknown;
    }
    if (p->hashAlgorithm != NULL) {
        a.hash = hash_of(OBJ_obj2nid(p->hashAlgorithm->algorithm));
    }
    if (p->saltLength != NULL) {
        a.salt_size = (size_t)ASN1_INTEGER_get(p->saltLength); /* no key fits a negative one */
    }
    if (p->maskGenAlgorithm != NULL) {
        ALGORITHM_SCOPED *hash =
            ASN1_TYPE_unpack_sequence(ASN1_ITEM_rptr(X509_ALGOR), p->maskGenAlgorithm->parameter);
        a.mgf = DIGEST_KINDS;
        if (hash != NULL && OBJ_obj2nid(p->maskGenAlgorithm->algorithm) == NID_mgf1) {
            a.mgf = hash_of(OBJ_obj2nid(hash->algorithm));
        }
    }
    return a;
}

struct x509_algorithm x509_algorithm_of(struct bytes der, struct buf *identifier)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    SEQUENCE_SCOPED *parts = X509_DECODE(ASN1_SEQUENCE_ANY, der);
    ALGORITHM_SCOPED *id =
        ASN1_TYPE_unpack_sequence(ASN1_ITEM_rptr(X509_ALGOR), sk_ASN1_TYPE_value(parts, 1));
    struct x509_algorithm a = unknown;
    int hash = NID_undef, key = NID_undef;
    if (id == NULL || X509_ENCODE(X509_ALGOR, id, identifier) != ERR_OK) {
        return unknown;
    }
    if (OBJ_obj2nid(id->algorithm) == NID_rsassaPss) {
        return read_pss(id);
    }
    (void)OBJ_find_sigid_algs(OBJ_obj2nid(id->algorithm), &hash, &key);
    a.hash = a.mgf = hash_of(hash);
    if (key == NID_rsaEncryption) {
        a.scheme = X509_SCHEME_PKCS1;
    } else if (key == NID_X9_62_id_ecPublicKey) {
        a.scheme = X509_SCHEME_ECDSA;
    }
    return a;
}

struct x509_demand x509_algorithm_demand(struct bytes certificate)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    CERT_SCOPED *cert = X509_DECODE(X509, certificate);
    X509_ALGOR *id = NULL;
    if (cert == NULL ||
        X509_PUBKEY_get0_param(NULL, NULL, NULL, &id, X509_get_X509_PUBKEY(cert)) != 1 ||
        OBJ_obj2nid(id->algorithm) != NID_rsassaPss) {
        return (struct x509_demand){ .parameters = unknown };
    }
    return (struct x509_demand){ true, id->parameter != NULL, read_pss(id) };
}

/* -- writing -- */

static enum err identify(X509_ALGOR **id, int nid, int parameter_type)
{
    *id = X509_ALGOR_new();
    REQUIRE(nid != NID_undef, ERR_ALGORITHM);
    return from_ossl(X509_ALGOR_set0(*id, OBJ_nid2obj(nid), parameter_type, NULL));
}

static enum err identify_with(X509_ALGOR **id, int nid, const ASN1_ITEM *type, void *parameter)
{
    TRY(identify(id, nid, V_ASN1_UNDEF));
    return from_ossl(ASN1_TYPE_pack_sequence(type, parameter, &(*id)->parameter) != NULL);
}

/* DER omits the fields that have their default. */
static enum err identify_pss(X509_ALGOR **id, const struct x509_algorithm *a)
{
    PSS_SCOPED *p = RSA_PSS_PARAMS_new();
    ALGORITHM_SCOPED *hash = NULL;
    REQUIRE(p != NULL, ERR_NOMEM);
    if (a->hash != DIGEST_SHA1) {
        TRY(identify(&p->hashAlgorithm, hashes[a->hash], V_ASN1_NULL));
    }
    if (a->mgf != DIGEST_SHA1) {
        TRY(identify(&hash, hashes[a->mgf], V_ASN1_NULL));
        TRY(identify_with(&p->maskGenAlgorithm, NID_mgf1, ASN1_ITEM_rptr(X509_ALGOR), hash));
    }
    if (a->salt_size != DEFAULT_SALT) {
        p->saltLength = ASN1_INTEGER_new();
        REQUIRE(p->saltLength != NULL, ERR_NOMEM);
        TRY(from_ossl(ASN1_INTEGER_set_uint64(p->saltLength, a->salt_size)));
    }
    return identify_with(id, NID_rsassaPss, ASN1_ITEM_rptr(RSA_PSS_PARAMS), p);
}

enum err x509_algorithm_encode(const struct x509_algorithm *a, struct buf *out)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    ALGORITHM_SCOPED *id = NULL;
    int nid = NID_undef;
    REQUIRE(a->scheme != X509_SCHEME_OTHER && hashes[a->hash] != NID_undef, ERR_ALGORITHM);
    if (a->scheme == X509_SCHEME_PSS) {
        TRY(identify_pss(&id, a));
    } else if (a->scheme == X509_SCHEME_PKCS1) {
        (void)OBJ_find_sigid_by_algs(&nid, hashes[a->hash], NID_rsaEncryption);
        TRY(identify(&id, nid, V_ASN1_NULL));
    } else {
        (void)OBJ_find_sigid_by_algs(&nid, hashes[a->hash], NID_X9_62_id_ecPublicKey);
        TRY(identify(&id, nid, V_ASN1_UNDEF));
    }
    return X509_ENCODE(X509_ALGOR, id, out);
}
