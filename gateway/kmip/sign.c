/* SPDX-License-Identifier: Apache-2.0 */
/* Sign, SignatureVerify, MAC, MACVerify and Hash. */
#include "base/crypt/public_key.h"
#include "base/crypt/signature.h"
#include "gateway/kmip/use.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/policy.h"

enum { VALID = 1, INVALID };
enum {
    RSA_WITH_SHA1 = 3,
    RSA_WITH_PSS = 8,
    ECDSA_WITH_SHA1 = 12,
    RSA_WITH_SHA3_256 = 17,
    RSA_WITH_SHA3_512 = 19
};

/* The mechanisms by hash and enum public_scheme. Those without a hash take a digest. */
#define SCHEMES(h) [HASH_##h] = { CKM_##h##_RSA_PKCS, CKM_##h##_RSA_PKCS_PSS, CKM_ECDSA_##h }
static const uint64_t mechanisms[HASH_COUNT][PUBLIC_ECDSA + 1] = {
    [HASH_NONE] = { CKM_RSA_PKCS, CKM_RSA_PKCS_PSS, CKM_ECDSA },
    SCHEMES(SHA1),
    SCHEMES(SHA224),
    SCHEMES(SHA256),
    SCHEMES(SHA384),
    SCHEMES(SHA512),
    SCHEMES(SHA3_224),
    SCHEMES(SHA3_256),
    SCHEMES(SHA3_384),
    SCHEMES(SHA3_512),
};

struct signing {
    enum public_scheme scheme;
    unsigned hash;
    bool digested, any_salt;
    uint64_t mechanism;
};

static struct bytes digest_of(unsigned hash, struct bytes data, uint8_t out[DIGEST_KIND_SIZE])
{
    struct digest_run *run = digest_run_begin(hash_row(hash)->kind);
    digest_run_add(run, data);
    digest_run_end(run, out);
    return bytes_of(out, hash_row(hash)->size);
}

/* Fills in an absent parameter. Returns false if it is present with another value. */
static bool imply(uint64_t *parameter, uint64_t value)
{
    if (*parameter == 0) {
        *parameter = value;
    }
    return *parameter == value;
}

static enum err choose_scheme(struct kmip_call *c, const struct kmip_use *u, struct signing *s)
{
    const uint64_t named = ttlv_number_in(u->how, TAG_SIGNATURE_ALGORITHM),
                   given = ttlv_number_in(u->how, TAG_ALGORITHM);
    const bool rsa = u->algorithm == KMIP_RSA;
    uint64_t hash = ttlv_number_in(u->how, TAG_HASH), padding = ttlv_number_in(u->how, TAG_PADDING);
    bool good = named == 0;
    if (named >= RSA_WITH_SHA1 && named < RSA_WITH_PSS) {
        good = rsa && imply(&hash, KMIP_SHA1 + named - RSA_WITH_SHA1);
    } else if (named == RSA_WITH_PSS) {
        good = rsa && imply(&padding, KMIP_PAD_PSS);
    } else if (named >= ECDSA_WITH_SHA1 && named < RSA_WITH_SHA3_256) {
        good = !rsa && imply(&hash, KMIP_SHA1 + named - ECDSA_WITH_SHA1);
    } else if (named >= RSA_WITH_SHA3_256 && named <= RSA_WITH_SHA3_512) {
        good = rsa && imply(&hash, KMIP_SHA3_224 + 1 + named - RSA_WITH_SHA3_256);
    }
    s->hash = kmip_hash_of(hash);
    if (!rsa) {
        s->scheme = PUBLIC_ECDSA;
    } else if (padding == KMIP_PAD_PSS) {
        s->scheme = PUBLIC_PSS;
    } else {
        s->scheme = PUBLIC_PKCS1;
    }
    good = good && (rsa ? padding == KMIP_PAD_PSS || imply(&padding, KMIP_PAD_PKCS1)
                        : u->algorithm == KMIP_ECDSA && padding <= KMIP_PAD_NONE);
    if (!good || s->hash == HASH_NONE ||
        (given != 0 && given != u->algorithm && (rsa || given != KMIP_EC))) {
        return KMIP_FAIL(c, KMIP_INVALID_FIELD,
                         "the Cryptographic Parameters must name SHA-1, SHA-2 or SHA-3, and suit "
                         "the key: RSA with PKCS1 v1.5 or PSS, or ECDSA");
    }
    return ERR_OK;
}

static enum err choose_pss(struct kmip_call *c, struct kmip_use *u, struct signing *s)
{
    const struct ttlv salt = ttlv_find(u->how, TAG_SALT_LENGTH);
    const uint64_t given = ttlv_number_in(u->how, TAG_MASK_HASH);
    unsigned mask;
    if (given == 0) {
        mask = s->hash;
    } else {
        mask = kmip_hash_of(given);
    }
    if (mask == HASH_NONE || ttlv_number_in(u->how, TAG_MASK_GENERATOR) > 1) {
        return KMIP_FAIL(c, KMIP_INVALID_FIELD, "PSS requires MGF1 with SHA-1, SHA-2 or SHA-3");
    }
    s->any_salt = salt.tag == 0 && mask == s->hash;
    return (enum err)ringkeep_parameter_pss(
        &u->parameter, hash_row(s->hash)->number[HASH_BY_DIGEST],
        hash_row(mask)->number[HASH_BY_MGF],
        salt.tag == 0 ? hash_row(s->hash)->size : ttlv_number(salt));
}

/* The core cannot tell which hash a digest came from. */
static enum err check_sha1(struct kmip_call *c)
{
    struct ringkeep_policies policies;
    TRY((enum err)ringkeep_policies(c->client, c->keyring, &policies));
    if (policies.effective[POLICY_SHA1_SIGN] != 0 && policies.effective[POLICY_NON_FIPS] != 0) {
        return ERR_OK;
    }
    return KMIP_FAIL(c, KMIP_DENIED,
                     "signing with SHA-1 requires the keyring policy sha1_sign, outside FIPS mode");
}

static enum err prepare(struct kmip_call *c, unsigned usage, struct kmip_use *u, struct signing *s)
{
    const struct ttlv data = ttlv_find(c->in, TAG_DATA),
                      digest = ttlv_find(c->in, TAG_DIGESTED_DATA);
    TRY(kmip_use_begin(c, usage, u));
    TRY(choose_scheme(c, u, s));
    const struct hash_row *hash = hash_row(s->hash);
    s->digested = digest.tag != 0;
    s->mechanism = mechanisms[s->digested ? HASH_NONE : s->hash][s->scheme];
    if (s->digested && (data.value.size > 0 || digest.value.size != hash->size)) {
        return KMIP_FAIL(c, KMIP_INVALID_FIELD, "send either Data, or Digested Data of %zu bytes",
                         hash->size);
    }
    if (s->scheme == PUBLIC_PSS) {
        TRY(choose_pss(c, u, s));
    }
    if (s->mechanism == CKM_RSA_PKCS) {
        TRY(buf_append(&u->input, bytes_of(hash->prefix, hash->prefix_size), LIMIT_KMIP_REQUEST));
    }
    return buf_append(&u->input, s->digested ? digest.value : data.value, LIMIT_KMIP_REQUEST);
}

enum err kmip_sign(struct kmip_call *c)
{
    KMIP_USE_SCOPED u = { 0 };
    struct signing s = { 0 };
    uint8_t der[ECDSA_DER_MAX];
    TRY(prepare(c, KMIP_SIGNS, &u, &s));
    if (s.digested && s.hash == HASH_SHA1) {
        TRY(check_sha1(c));
    }
    TRY(kmip_use_run(c, &u, s.mechanism, bytes_of(NULL, 0)));
    const struct bytes raw = buf_bytes(&u.output);
    ttlv_put(&c->out, TAG_SIGNATURE, TTLV_BYTES,
             s.scheme == PUBLIC_ECDSA ? bytes_of(der, ecdsa_to_der(raw, der)) : raw);
    return ERR_OK;
}

static enum err put_validity(struct kmip_call *c, enum err e)
{
    if (e != ERR_SIGNATURE_INVALID && e != ERR_SIGNATURE_LENGTH) {
        TRY(e);
    }
    ttlv_put_number(&c->out, TAG_VALIDITY, e == ERR_OK ? VALID : INVALID);
    return ERR_OK;
}

/* The core verifies only a known salt length. */
static enum err verify_any_salt(const struct kmip_use *u,
                                const struct signing *s,
                                struct bytes signature)
{
    struct public_key *key = NULL;
    uint8_t digest[DIGEST_KIND_SIZE];
    const struct bytes input = buf_bytes(&u->input);
    TRY(public_key_from_parts(&u->parsed.parts.pub, &key));
    const bool valid =
        public_key_verify(key, PUBLIC_PSS, hash_row(s->hash)->name,
                          s->digested ? input : digest_of(s->hash, input, digest), signature);
    public_key_close(key);
    REQUIRE(valid, ERR_SIGNATURE_INVALID);
    return ERR_OK;
}

enum err kmip_verify(struct kmip_call *c)
{
    KMIP_USE_SCOPED u = { 0 };
    struct signing s = { 0 };
    uint8_t raw[ECDSA_DER_MAX];
    struct bytes signature = ttlv_find(c->in, TAG_SIGNATURE).value;
    TRY(prepare(c, KMIP_VERIFIES, &u, &s));
    if (u.parsed.key == NULL) {
        TRY(kmip_read_key(c, &u.key, &u.parsed));
    }
    const size_t half = u.parsed.parts.pub.point.size / 2;
    if (s.scheme == PUBLIC_ECDSA) {
        signature = bytes_of(
            raw, 2 * half <= sizeof raw && ecdsa_from_der(signature, half, raw) ? 2 * half : 0);
    }
    if (signature.size == 0 || signature.size > mechanism_max_signature(s.mechanism)) {
        return put_validity(c, ERR_SIGNATURE_LENGTH);
    }
    const enum err e = kmip_use_run(c, &u, s.mechanism, signature);
    return put_validity(
        c, e == ERR_SIGNATURE_INVALID && s.any_salt ? verify_any_salt(&u, &s, signature) : e);
}

/* -- MAC and Hash -------------------------------------------------------------------------- */

static enum err run_hmac(struct kmip_call *c, unsigned usage, struct kmip_use *u)
{
    const struct bytes mac = ttlv_find(c->in, TAG_MAC).value;
    TRY(kmip_use_begin(c, usage, u));
    const uint64_t given = ttlv_number_in(u->how, TAG_ALGORITHM),
                   algorithm = given == 0 ? u->algorithm : given;
    uint64_t number = ttlv_number_in(u->how, TAG_HASH);
    if (algorithm < KMIP_HMAC_SHA1 || algorithm > KMIP_HMAC_SHA512 ||
        !imply(&number, KMIP_SHA1 + algorithm - KMIP_HMAC_SHA1)) {
        return KMIP_FAIL(c, KMIP_INVALID_FIELD,
                         "the Cryptographic Algorithm must be HMAC with SHA-1 or SHA-2, and agree "
                         "with the Hashing Algorithm");
    }
    const struct hash_row *hash = hash_row(kmip_hash_of(number));
    if (usage == KMIP_VERIFIES_MAC && mac.size != hash->size) {
        return ERR_SIGNATURE_LENGTH;
    }
    TRY(buf_append(&u->input, ttlv_find(c->in, TAG_DATA).value, LIMIT_KMIP_REQUEST));
    return kmip_use_run(c, u, hash->number[HASH_BY_HMAC], mac);
}

enum err kmip_mac(struct kmip_call *c)
{
    KMIP_USE_SCOPED u = { 0 };
    TRY(run_hmac(c, KMIP_MAKES_MAC, &u));
    ttlv_put(&c->out, TAG_MAC, TTLV_BYTES, buf_bytes(&u.output));
    return ERR_OK;
}

enum err kmip_verify_mac(struct kmip_call *c)
{
    KMIP_USE_SCOPED u = { 0 };
    return put_validity(c, run_hmac(c, KMIP_VERIFIES_MAC, &u));
}

enum err kmip_hash(struct kmip_call *c)
{
    uint8_t digest[DIGEST_KIND_SIZE];
    const unsigned hash = kmip_hash_of(ttlv_number_in(ttlv_find(c->in, TAG_PARAMETERS), TAG_HASH));
    if (hash == HASH_NONE) {
        return KMIP_FAIL(
            c, KMIP_INVALID_FIELD,
            "the Hashing Algorithm must be SHA-1, SHA-224, SHA-256, SHA-384, SHA-512 or SHA-3");
    }
    ttlv_put(&c->out, TAG_DATA, TTLV_BYTES,
             digest_of(hash, ttlv_find(c->in, TAG_DATA).value, digest));
    return ERR_OK;
}
