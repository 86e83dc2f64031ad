/* SPDX-License-Identifier: Apache-2.0 */
/* Parses SSH signatures and has OpenSSL verify them. */
#include "base/crypt/sshsig.h"

#include <string.h>

#include <openssl/core_names.h>
#include <openssl/evp.h>
#include <openssl/param_build.h>

#include "base/codec.h"
#include "base/crypt/base64.h"
#include "base/crypt/crypt.h"
#include "base/crypt/ossl.h"
#include "base/crypt/signature.h"

#define MAGIC "SSHSIG"
#define MAX_SIGNED_BYTES 256u
#define FIDO_TRAILER 5u /* u8 flags and u32 counter after a FIDO signature */
#define FIDO_USER_PRESENT 1u
#define EC_MAX_BYTES 66u
#define RSA_MIN_BYTES 256u
#define RSA_MAX_BYTES 1024u

/* -- the wire encoding of RFC 4251 -- */

/* Reads a positive mpint and strips its leading zero byte. */
static struct bytes take_number(struct byte_reader *r)
{
    const struct bytes b = read_be_string(r);
    r->bad = r->bad || b.size == 0 || b.data[0] >= 0x80;
    if (b.size > 1 && b.data[0] == 0) {
        return bytes_of(b.data + 1, b.size - 1);
    }
    return b;
}

static bool is(struct bytes b, const char *text)
{
    return bytes_equal(b, bytes_of_text(text));
}

static enum err put_string(struct buf *out, struct bytes b)
{
    uint8_t size[4];
    put_u32(size, __builtin_bswap32((uint32_t)b.size));
    TRY(buf_append(out, bytes_of(size, sizeof size), MAX_SIGNED_BYTES));
    return buf_append(out, b, MAX_SIGNED_BYTES);
}

/* -- algorithms -- */

enum family { FAMILY_ED25519, FAMILY_ECDSA, FAMILY_RSA };
static const struct algorithm {
    const char *key, *signature; /* type names; signature is NULL if they are equal */
    const char *curve, *hash;
    enum family family;
    bool fido;
} algorithms[] = {
    { "ssh-ed25519", NULL, NULL, NULL, FAMILY_ED25519, false },
    { "sk-ssh-ed25519@openssh.com", NULL, NULL, NULL, FAMILY_ED25519, true },
    { "ecdsa-sha2-nistp256", NULL, "P-256", "SHA256", FAMILY_ECDSA, false },
    { "ecdsa-sha2-nistp384", NULL, "P-384", "SHA384", FAMILY_ECDSA, false },
    { "ecdsa-sha2-nistp521", NULL, "P-521", "SHA512", FAMILY_ECDSA, false },
    { "sk-ecdsa-sha2-nistp256@openssh.com", NULL, "P-256", "SHA256", FAMILY_ECDSA, true },
    { "ssh-rsa", "rsa-sha2-256", NULL, "SHA256", FAMILY_RSA, false },
    { "ssh-rsa", "rsa-sha2-512", NULL, "SHA512", FAMILY_RSA, false },
};

struct parsed {
    const struct algorithm *algorithm;
    struct bytes key, name_space, hash;
    struct bytes public, exponent;     /* `public` is the curve point or RSA modulus */
    struct bytes application, trailer; /* set only for FIDO keys */
    struct bytes value;
};

static const struct algorithm *find_algorithm(struct bytes key, struct bytes signature)
{
    for (size_t i = 0; i < sizeof algorithms / sizeof algorithms[0]; i++) {
        const struct algorithm *a = &algorithms[i];
        if (is(key, a->key) && is(signature, a->signature != NULL ? a->signature : a->key)) {
            return a;
        }
    }
    return NULL;
}

static enum err parse(struct bytes signature, struct parsed *p)
{
    struct byte_reader all = reader_of(signature);
    if (!is(read_span(&all, strlen(MAGIC)), MAGIC) || read_be32(&all) != 1) {
        return ERR_MALFORMED;
    }
    p->key = read_be_string(&all);
    p->name_space = read_be_string(&all);
    const struct bytes reserved = read_be_string(&all);
    p->hash = read_be_string(&all);
    struct byte_reader key = reader_of(p->key), value = reader_of(read_be_string(&all));
    if (!reader_done(&all) || reserved.size != 0 ||
        !(is(p->hash, "sha256") || is(p->hash, "sha512"))) {
        return ERR_MALFORMED;
    }
    p->algorithm = find_algorithm(read_be_string(&key), read_be_string(&value));
    if (p->algorithm == NULL) {
        return ERR_KEY_TYPE;
    }
    if (p->algorithm->family == FAMILY_ECDSA) {
        (void)read_be_string(&key); /* skip the curve name, which the key type implies */
    }
    if (p->algorithm->family == FAMILY_RSA) {
        p->exponent = take_number(&key);
        p->public = take_number(&key);
    } else {
        p->public = read_be_string(&key);
    }
    p->value = read_be_string(&value);
    if (p->algorithm->fido) {
        p->application = read_be_string(&key);
        p->trailer = read_span(&value, FIDO_TRAILER);
    }
    REQUIRE(reader_done(&key) && reader_done(&value), ERR_MALFORMED);
    return ERR_OK;
}

static bool verify_with(const char *type,
                        OSSL_PARAM_BLD *build,
                        const char *hash,
                        struct bytes signature,
                        struct bytes data)
{
    OSSL_PARAM *parameters = OSSL_PARAM_BLD_to_param(build);
    EVP_PKEY_CTX *ctx = EVP_PKEY_CTX_new_from_name(crypt_ossl_library(), type, NULL);
    EVP_MD_CTX *md = EVP_MD_CTX_new();
    EVP_PKEY *key = NULL;
    const bool valid =
        parameters != NULL && ctx != NULL && md != NULL && EVP_PKEY_fromdata_init(ctx) == 1 &&
        EVP_PKEY_fromdata(ctx, &key, EVP_PKEY_PUBLIC_KEY, parameters) == 1 &&
        EVP_DigestVerifyInit_ex(md, NULL, hash, crypt_ossl_library(), NULL, key, NULL) == 1 &&
        EVP_DigestVerify(md, signature.data, signature.size, data.data, data.size) == 1;
    EVP_MD_CTX_free(md);
    EVP_PKEY_free(key);
    EVP_PKEY_CTX_free(ctx);
    OSSL_PARAM_free(parameters);
    return valid;
}

static bool verify_ecdsa(const struct parsed *p, struct bytes data)
{
    uint8_t raw[2 * EC_MAX_BYTES] = { 0 }, der[ECDSA_DER_MAX];
    struct byte_reader value = reader_of(p->value);
    const struct bytes r = take_number(&value), s = take_number(&value);
    if (!reader_done(&value) || r.size > EC_MAX_BYTES || s.size > EC_MAX_BYTES ||
        p->public.size < 65) {
        return false;
    }
    memcpy(raw + EC_MAX_BYTES - r.size, r.data, r.size);
    memcpy(raw + sizeof raw - s.size, s.data, s.size);
    const size_t size = ecdsa_to_der(bytes_of(raw, sizeof raw), der);
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    OSSL_PARAM_BLD *build = OSSL_PARAM_BLD_new();
    const bool valid = build != NULL && size > 0 &&
                       OSSL_PARAM_BLD_push_utf8_string(build, OSSL_PKEY_PARAM_GROUP_NAME,
                                                       p->algorithm->curve, 0) == 1 &&
                       OSSL_PARAM_BLD_push_octet_string(build, OSSL_PKEY_PARAM_PUB_KEY,
                                                        p->public.data, p->public.size) == 1 &&
                       verify_with("EC", build, p->algorithm->hash, bytes_of(der, size), data);
    OSSL_PARAM_BLD_free(build);
    return valid;
}

static bool verify_rsa(const struct parsed *p, struct bytes data)
{
    if (p->public.size < RSA_MIN_BYTES || p->public.size > RSA_MAX_BYTES || p->exponent.size > 4) {
        return false;
    }
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    OSSL_PARAM_BLD *build = OSSL_PARAM_BLD_new();
    BIGNUM *n = BN_bin2bn(p->public.data, (int)p->public.size, NULL);
    BIGNUM *e = BN_bin2bn(p->exponent.data, (int)p->exponent.size, NULL);
    const bool valid = build != NULL && n != NULL && e != NULL && BN_num_bits(e) > 1 &&
                       OSSL_PARAM_BLD_push_BN(build, OSSL_PKEY_PARAM_RSA_N, n) == 1 &&
                       OSSL_PARAM_BLD_push_BN(build, OSSL_PKEY_PARAM_RSA_E, e) == 1 &&
                       verify_with("RSA", build, p->algorithm->hash, p->value, data);
    OSSL_PARAM_BLD_free(build);
    BN_free(n);
    BN_free(e);
    return valid;
}

static bool verify(const struct parsed *p, struct bytes data)
{
    if (p->algorithm->family == FAMILY_ED25519) {
        return p->public.size == 32 && p->value.size == 64 &&
               ed25519_verify(p->public.data, data, p->value.data) == ERR_OK;
    }
    if (p->algorithm->family == FAMILY_RSA) {
        return verify_rsa(p, data);
    }
    return verify_ecdsa(p, data);
}

/* -- the signed data -- */

static enum err signed_data(const struct parsed *p, struct bytes message, struct buf *out)
{
    uint8_t hash[DIGEST_KIND_SIZE];
    enum digest_kind kind = DIGEST_SHA512;
    if (is(p->hash, "sha256")) {
        kind = DIGEST_SHA256;
    }
    struct digest_run *d = digest_run_begin(kind);
    digest_run_add(d, message);
    digest_run_end(d, hash);
    TRY(buf_append(out, bytes_of_text(MAGIC), MAX_SIGNED_BYTES));
    TRY(put_string(out, p->name_space));
    TRY(put_string(out, bytes_of("", 0)));
    TRY(put_string(out, p->hash));
    return put_string(out, bytes_of(hash, digest_kind_size(kind)));
}

enum err sshsig_verify(struct bytes signature,
                       const char *name_space,
                       struct bytes message,
                       uint8_t signer[DIGEST_SIZE])
{
    struct parsed p = { 0 };
    BUF_SCOPED wrapped = { 0 };
    uint8_t assertion[2 * DIGEST_SIZE + FIDO_TRAILER];
    TRY(parse(signature, &p));
    if (!is(p.name_space, name_space)) {
        return ERR_SIGNATURE_INVALID;
    }
    TRY(signed_data(&p, message, &wrapped));
    struct bytes data = buf_bytes(&wrapped);
    if (p.trailer.size == FIDO_TRAILER) {
        if ((p.trailer.data[0] & FIDO_USER_PRESENT) == 0) {
            return ERR_KEY_AUTH;
        }
        digest_sha256(&p.application, 1, assertion);
        memcpy(assertion + DIGEST_SIZE, p.trailer.data, FIDO_TRAILER);
        digest_sha256(&data, 1, assertion + DIGEST_SIZE + FIDO_TRAILER);
        data = bytes_of(assertion, sizeof assertion);
    }
    if (!verify(&p, data)) {
        return ERR_SIGNATURE_INVALID;
    }
    digest_sha256(&p.key, 1, signer);
    return ERR_OK;
}

enum err sshsig_decode(const char *text, struct buf *out, size_t limit)
{
    static const char begin[] = "-----BEGIN SSH SIGNATURE-----", blank[] = " \t\r\n";
    BUF_SCOPED digits = { 0 };
    const char *armor = strstr(text, begin);
    for (const char *at = armor != NULL ? armor + strlen(begin) : text; *at != '\0' && *at != '-';
         at++) {
        if (strchr(blank, *at) == NULL) {
            TRY(buf_append(&digits, bytes_of(at, 1), BASE64_SIZE(limit)));
        }
    }
    REQUIRE(digits.size != 0, ERR_MALFORMED);
    return base64_to((const char *)digits.data, digits.size, out, limit);
}
