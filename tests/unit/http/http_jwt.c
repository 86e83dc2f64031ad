/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the validation of JSON Web Tokens, with tokens that OpenSSL signs. */
#include <criterion/criterion.h>
#include <openssl/ec.h>
#include <openssl/pem.h>
#include <openssl/rsa.h>
#include <string.h>

#include "base/crypt/base64.h"
#include "http/jwt.h"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))
#define NOW 1000u
#define VALID "{'iss':'me','exp':2000}"

static struct jwt_keys keys;
static EVP_PKEY *signer;
static char token[2 * LIMIT_JWT];
static const char *why;

static void use_signer(EVP_PKEY *key)
{
    cr_assert_not_null(key);
    EVP_PKEY_free(signer);
    signer = key;
}

static enum err trust_signer(void)
{
    char *pem = NULL;
    BIO *out = BIO_new(BIO_s_mem());
    cr_assert_eq(PEM_write_bio_PUBKEY(out, signer), 1);
    const long size = BIO_get_mem_data(out, &pem);
    const enum err e = jwt_keys_add_pem(&keys, bytes_of(pem, (size_t)size), &why);
    BIO_free(out);
    return e;
}

static void set_up(void)
{
    use_signer(EVP_PKEY_Q_keygen(NULL, NULL, "ED25519"));
    cr_assert_eq(trust_signer(), ERR_OK);
}

static void tear_down(void)
{
    EVP_PKEY_free(signer);
    jwt_keys_drop(&keys);
}

TestSuite(http_jwt, .init = set_up, .fini = tear_down, .timeout = 120);

/* Turns single quotes into double ones. The result is valid until the next call. */
static struct bytes json(const char *text)
{
    static char out[LIMIT_JWT];
    const size_t size = strlen(text);
    cr_assert_leq(size, sizeof out);
    for (size_t i = 0; i < size; i++) {
        out[i] = (char)(text[i] == '\'' ? '"' : text[i]);
    }
    return bytes_of(out, size);
}

static void append_part(struct bytes part)
{
    char *end = token + strlen(token);
    *end = '.';
    (void)base64url_from(part, end + 1);
}

/* Converts an ECDSA signature from DER to r and s, and returns the new size. */
static size_t to_raw(uint8_t *signature, size_t size)
{
    const uint8_t *at = signature;
    const int half = (EVP_PKEY_get_bits(signer) + 7) / 8;
    ECDSA_SIG *parsed = d2i_ECDSA_SIG(NULL, &at, (long)size);
    cr_assert_eq(BN_bn2binpad(ECDSA_SIG_get0_r(parsed), signature, half), half);
    cr_assert_eq(BN_bn2binpad(ECDSA_SIG_get0_s(parsed), signature + half, half), half);
    ECDSA_SIG_free(parsed);
    return 2 * (size_t)half;
}

static void sign(const char *header, const char *claims, const char *hash, bool pss)
{
    uint8_t signature[256];
    size_t size = sizeof signature;
    EVP_PKEY_CTX *options = NULL;
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    (void)base64url_from(json(header), token);
    append_part(json(claims));
    cr_assert_eq(EVP_DigestSignInit_ex(context, &options, hash, NULL, NULL, signer, NULL), 1);
    if (pss) {
        cr_assert_eq(EVP_PKEY_CTX_set_rsa_padding(options, RSA_PKCS1_PSS_PADDING), 1);
        cr_assert_eq(EVP_PKEY_CTX_set_rsa_pss_saltlen(options, RSA_PSS_SALTLEN_DIGEST), 1);
    }
    cr_assert_eq(EVP_DigestSign(context, signature, &size, (uint8_t *)token, strlen(token)), 1);
    EVP_MD_CTX_free(context);
    append_part(bytes_of(signature, EVP_PKEY_is_a(signer, "EC") ? to_raw(signature, size) : size));
}

static enum err verify(void)
{
    json_auto_t *claims = NULL;
    const enum err e = jwt_verify(&keys, bytes_of_text(token), "me", NOW, &claims, &why);
    cr_expect(e == ERR_OK ? json_is_object(claims) : claims == NULL && why != NULL);
    return e;
}

static enum err with_claims(const char *claims)
{
    sign("{'alg':'EdDSA'}", claims, NULL, false);
    return verify();
}

/* Signs with one key, hash and padding, claiming each algorithm in turn in the header. Only the
 * algorithm `right` may be accepted. */
static void expect_only(const char *right, const char *hash, bool pss)
{
    static const char *const names[] = { "RS256", "RS384", "RS512", "PS256", "PS384",
                                         "PS512", "ES256", "ES384", "ES512", "EdDSA" };
    char header[32];
    for (size_t i = 0; i < COUNT(names); i++) {
        (void)snprintf(header, sizeof header, "{'alg':'%s'}", names[i]);
        sign(header, VALID, hash, pss);
        cr_expect_eq(verify(), strcmp(names[i], right) == 0 ? ERR_OK : ERR_SIGNATURE_INVALID,
                     "'%s' under the name %s", right, names[i]);
    }
}

Test(http_jwt, an_algorithm_accepts_only_its_own_key_type_hash_and_padding)
{
    static const struct {
        const char *hash, *pkcs1, *pss, *ecdsa, *curve;
    } rows[] = {
        { "SHA256", "RS256", "PS256", "ES256", "P-256" },
        { "SHA384", "RS384", "PS384", "ES384", "P-384" },
        { "SHA512", "RS512", "PS512", "ES512", "P-521" },
    };
    expect_only("EdDSA", NULL, false);
    use_signer(EVP_RSA_gen(2048));
    cr_assert_eq(trust_signer(), ERR_OK);
    for (size_t i = 0; i < COUNT(rows); i++) {
        expect_only(rows[i].pkcs1, rows[i].hash, false);
        expect_only(rows[i].pss, rows[i].hash, true);
    }
    for (size_t i = 0; i < COUNT(rows); i++) {
        use_signer(EVP_PKEY_Q_keygen(NULL, NULL, "EC", rows[i].curve));
        cr_assert_eq(trust_signer(), ERR_OK);
        expect_only(rows[i].ecdsa, rows[i].hash, false);
        expect_only("", rows[(i + 1) % COUNT(rows)].hash, false);
    }
}

Test(http_jwt, an_unsupported_or_ambiguous_header_is_refused)
{
    static const char *const headers[] = { "{'alg':'none'}",
                                           "{'alg':'HS256'}",
                                           "{'alg':'eddsa'}",
                                           "{}",
                                           "[]",
                                           "{'alg':'none','alg':'EdDSA'}",
                                           "{'alg':'EdDSA','crit':['b64']}" };
    for (size_t i = 0; i < COUNT(headers); i++) {
        sign(headers[i], VALID, NULL, false);
        cr_expect_eq(verify(), ERR_MALFORMED, "%s", headers[i]);
    }
}

Test(http_jwt, a_changed_or_truncated_token_is_refused)
{
    cr_assert_eq(with_claims(VALID), ERR_OK);
    const size_t size = strlen(token);
    for (size_t i = 0; i < size; i++) {
        const char original = token[i];
        token[i] = original == 'A' ? 'Q' : 'A';
        cr_expect_neq(verify(), ERR_OK, "changed at %zu", i);
        token[i] = '\0';
        cr_expect_neq(verify(), ERR_OK, "truncated at %zu", i);
        token[i] = original;
    }
    append_part(bytes_of_text("more"));
    cr_expect_neq(verify(), ERR_OK);
}

Test(http_jwt, times_are_checked_with_a_minute_of_tolerance)
{
    cr_expect_eq(with_claims("{'iss':'me','exp':941}"), ERR_OK);
    cr_expect_eq(with_claims("{'iss':'me','exp':940}"), ERR_REFUSED);
    cr_expect_eq(with_claims("{'iss':'me','exp':-1}"), ERR_REFUSED);
    cr_expect_eq(with_claims("{'iss':'me','exp':'2000'}"), ERR_REFUSED);
    cr_expect_eq(with_claims("{'iss':'me'}"), ERR_REFUSED);
    cr_expect_eq(with_claims("{'iss':'me','exp':2000.5,'nbf':1060,'iat':1060}"), ERR_OK);
    cr_expect_eq(with_claims("{'iss':'me','exp':2000,'nbf':1061}"), ERR_REFUSED);
    cr_expect_eq(with_claims("{'iss':'me','exp':2000,'iat':1061}"), ERR_REFUSED);
    cr_expect_eq(with_claims("{'iss':'me','exp':2000,'nbf':'1'}"), ERR_REFUSED);
}

Test(http_jwt, the_issuer_must_match_exactly)
{
    cr_expect_eq(with_claims("{'exp':2000}"), ERR_REFUSED);
    cr_expect_eq(with_claims("{'iss':'me2','exp':2000}"), ERR_REFUSED);
    cr_expect_eq(with_claims("{'iss':'me\\u00002','exp':2000}"), ERR_MALFORMED);
    cr_expect_eq(with_claims("{'iss':'you','iss':'me','exp':2000}"), ERR_MALFORMED);
}

Test(http_jwt, the_audience_is_a_string_or_one_of_a_list)
{
    json_auto_t *one = json_pack("{ss}", "aud", "web");
    json_auto_t *list = json_pack("{s[iss]}", "aud", 1, "mail", "web");
    json_auto_t *none = json_object();
    cr_expect(jwt_has_audience(one, "web") && jwt_has_audience(list, "web"));
    cr_expect_not(jwt_has_audience(one, "we") || jwt_has_audience(list, "website"));
    cr_expect_not(jwt_has_audience(none, ""));
}

Test(http_jwt, only_signing_keys_of_the_configured_set_are_trusted)
{
    uint8_t point[32];
    size_t size = sizeof point;
    char x[BASE64_SIZE(sizeof point)], jwk[128], text[256];
    use_signer(EVP_PKEY_Q_keygen(NULL, NULL, "ED25519"));
    cr_assert_eq(EVP_PKEY_get_raw_public_key(signer, point, &size), 1);
    (void)base64url_from(bytes_of(point, size), x);
    (void)snprintf(jwk, sizeof jwk, "'kty':'OKP','crv':'Ed25519','x':'%s'", x);
    (void)snprintf(text, sizeof text, "{'alg':'EdDSA','jwk':{%s}}", jwk);
    sign(text, VALID, NULL, false);
    (void)snprintf(text, sizeof text, "{'keys':[{%s,'use':'enc'}]}", jwk);
    cr_expect_eq(jwt_keys_add_jwks(&keys, json(text), &why), ERR_DATA_INVALID);
    cr_expect_eq(verify(), ERR_SIGNATURE_INVALID);
    (void)snprintf(text, sizeof text, "{'keys':[{'kty':'oct'},{'kty':'RSA'},{%s,'use':'sig'}]}",
                   jwk);
    cr_expect_eq(jwt_keys_add_jwks(&keys, json(text), &why), ERR_OK);
    cr_expect_eq(keys.count, 2);
    cr_expect_eq(verify(), ERR_OK);
}

Test(http_jwt, a_weak_key_is_refused)
{
    use_signer(EVP_RSA_gen(1024));
    cr_expect_neq(trust_signer(), ERR_OK);
    cr_expect_eq(keys.count, 1);
}

Test(http_jwt, an_integer_beyond_63_bits_keeps_its_digits)
{
    json_auto_t *claims = NULL;
    json_auto_t *wanted = json_pack("[s s I f s]", "9223372036854775808", "-99999999999999999999",
                                    (json_int_t)INT64_MAX, 1e20, "\" 99999999999999999999");
    sign("{'alg':'EdDSA'}",
         "{'exp':9000000000,'ids':[9223372036854775808,-99999999999999999999,"
         "9223372036854775807,100000000000000000000.0,'\\' 99999999999999999999']}",
         NULL, false);
    cr_assert_eq(jwt_verify(&keys, bytes_of_text(token), NULL, NOW, &claims, &why), ERR_OK);
    cr_expect(json_equal(json_object_get(claims, "ids"), wanted));
    cr_expect_eq(with_claims("{'iss':'me','exp':99999999999999999999}"), ERR_REFUSED);
    cr_expect_eq(with_claims("{'iss':'me','exp':9000000000,99999999999999999999:1}"),
                 ERR_MALFORMED);
    cr_expect_eq(with_claims("{'iss':'me','exp':9000000000,'a':099999999999999999999}"),
                 ERR_MALFORMED);
}

Test(http_jwt, the_size_of_a_token_and_the_number_of_keys_are_limited)
{
    char padded[LIMIT_JWT];
    (void)snprintf(padded, sizeof padded, "%*s", (int)LIMIT_JWT / 2, VALID);
    cr_expect_eq(with_claims(padded), ERR_OK);
    (void)snprintf(padded, sizeof padded, "%*s", (int)LIMIT_JWT / 4 * 3, VALID);
    cr_expect_eq(with_claims(padded), ERR_MALFORMED);
    while (keys.count < LIMIT_JWT_KEYS) {
        cr_assert_eq(trust_signer(), ERR_OK);
    }
    cr_expect_eq(trust_signer(), ERR_FULL);
}
