/* SPDX-License-Identifier: Apache-2.0 */
/* JWS compact serialization (RFC 7515) and key sets. jwt_verify parses claims only after it has
 * verified the signature. */
#include "http/jwt.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/crypt/base64.h"
#include "base/crypt/digest.h"
#include "base/text.h"
#include "http/limits.h"

static const struct algorithm {
    const char *name, *hash;
    enum public_scheme scheme;
    enum digest_kind digest;
    size_t signature_size; /* ties an ECDSA algorithm to its curve */
} algorithms[] = {
    { "RS256", "SHA256", PUBLIC_PKCS1, DIGEST_SHA256, 0 },
    { "RS384", "SHA384", PUBLIC_PKCS1, DIGEST_SHA384, 0 },
    { "RS512", "SHA512", PUBLIC_PKCS1, DIGEST_SHA512, 0 },
    { "PS256", "SHA256", PUBLIC_PSS, DIGEST_SHA256, 0 },
    { "PS384", "SHA384", PUBLIC_PSS, DIGEST_SHA384, 0 },
    { "PS512", "SHA512", PUBLIC_PSS, DIGEST_SHA512, 0 },
    { "ES256", "SHA256", PUBLIC_ECDSA, DIGEST_SHA256, 64 },
    { "ES384", "SHA384", PUBLIC_ECDSA, DIGEST_SHA384, 96 },
    { "ES512", "SHA512", PUBLIC_ECDSA, DIGEST_SHA512, 132 },
    { "EdDSA", NULL, PUBLIC_EDDSA, DIGEST_KINDS, 64 },
};

static const struct {
    const char *type, *name;
    uint8_t oid[10]; /* DER */
} curves[] = {
    { "EC", "P-256", { 6, 8, 0x2a, 0x86, 0x48, 0xce, 0x3d, 3, 1, 7 } },
    { "EC", "P-384", { 6, 5, 0x2b, 0x81, 4, 0, 0x22 } },
    { "EC", "P-521", { 6, 5, 0x2b, 0x81, 4, 0, 0x23 } },
    { "OKP", "Ed25519", { 6, 3, 0x2b, 0x65, 0x70 } },
};

static bool is_text(const json_t *value, const char *text)
{
    return json_is_string(value) && strcmp(json_string_value(value), text) == 0;
}

static bool has(const json_t *object, const char *name, const char *text)
{
    return is_text(json_object_get(object, name), text);
}

/* -- keys ------------------------------------------------------------------------------- */

void jwt_keys_drop(struct jwt_keys *keys)
{
    while (keys->count > 0) {
        public_key_close(keys->key[--keys->count]);
    }
}

static enum err check_space(const struct jwt_keys *keys, const char **why)
{
    *why = "there are too many keys: the limit is 64";
    _Static_assert(LIMIT_JWT_KEYS == 64, "the text names the limit");
    REQUIRE(keys->count < LIMIT_JWT_KEYS, ERR_FULL);
    return ERR_OK;
}

enum err jwt_keys_add_pem(struct jwt_keys *keys, struct bytes pem, const char **why)
{
    TRY(check_space(keys, why));
    *why = "a key must be a PEM public key or certificate, at least as strong as RSA-2048";
    TRY(public_key_from_pem(pem, &keys->key[keys->count]));
    keys->count++;
    return ERR_OK;
}

static enum err append_member(const json_t *jwk, const char *name, struct buf *out)
{
    const json_t *value = json_object_get(jwk, name);
    return base64url_to(json_string_value(value), json_string_length(value), out, LIMIT_JWT);
}

static enum err read_jwk(const json_t *jwk, struct keyfile_public *out)
{
    if (json_object_get(jwk, "use") != NULL && !has(jwk, "use", "sig")) {
        return ERR_KEY_USAGE;
    }
    if (has(jwk, "kty", "RSA")) {
        TRY(append_member(jwk, "n", &out->modulus));
        return append_member(jwk, "e", &out->exponent);
    }
    for (size_t i = 0; i < sizeof(curves) / sizeof(curves[0]); i++) {
        if (!has(jwk, "kty", curves[i].type) || !has(jwk, "crv", curves[i].name)) {
            continue;
        }
        TRY(buf_append(&out->params, bytes_of(curves[i].oid, 2u + curves[i].oid[1]), LIMIT_JWT));
    }
    if (out->params.size == 0) {
        return ERR_KEY_TYPE;
    }
    if (has(jwk, "kty", "OKP")) {
        return append_member(jwk, "x", &out->point);
    }
    TRY(buf_append(&out->point, bytes_of_text("\x04"), LIMIT_JWT));
    TRY(append_member(jwk, "x", &out->point));
    return append_member(jwk, "y", &out->point);
}

enum err jwt_keys_add_jwks(struct jwt_keys *keys, struct bytes text, const char **why)
{
    json_auto_t *set = json_loadb((const char *)text.data, text.size, JSON_REJECT_DUPLICATES, NULL);
    const json_t *list = json_object_get(set, "keys");
    const size_t before = keys->count;
    for (size_t i = 0; i < json_array_size(list); i++) {
        struct keyfile_public parts = { 0 };
        TRY(check_space(keys, why));
        if (read_jwk(json_array_get(list, i), &parts) == ERR_OK &&
            public_key_from_parts(&parts, &keys->key[keys->count]) == ERR_OK) {
            keys->count++;
        }
        x509_keyfile_drop_public(&parts);
    }
    *why = "the key set must be JSON with an RSA, EC or Ed25519 signing key in 'keys'";
    REQUIRE(keys->count > before, ERR_DATA_INVALID);
    return ERR_OK;
}

/* -- tokens ----------------------------------------------------------------------------- */

/* Returns the size of the string, number or other character that begins a text. */
static size_t token_size(const char *text)
{
    size_t size = strspn(text, "+-.0123456789eE");
    if (text[0] != '"') {
        return size > 0 ? size : 1;
    }
    for (size = 1; text[size] != '\0' && text[size] != '"'; size++) {
        if (text[size] == '\\' && text[size + 1] != '\0') {
            size++;
        }
    }
    return text[size] == '"' ? size + 1 : size;
}

/* Whether the token is a well-formed integer, in the place of a value, that jansson cannot hold. */
static bool is_long_integer(const char *token, size_t size)
{
    const char *digits = token[0] == '-' ? token + 1 : token, *next = token + size;
    char *end = NULL;
    if (digits[0] < '1' || digits[0] > '9') {
        return false;
    }
    errno = 0;
    (void)strtoll(token, &end, 10);
    return errno == ERANGE && end == next && next[strspn(next, " \t\r\n")] != ':';
}

/* Such an integer becomes a string of its digits, because a rounded one could match another's. */
static json_t *load_with_long_integers(struct buf *text)
{
    BUF_SCOPED quoted = { 0 };
    const size_t total = text->size;
    enum err e = buf_append(text, bytes_of("", 1), LIMIT_JWT + 1);
    for (size_t at = 0, size = 0; e == ERR_OK && at < total; at += size) {
        const char *token = (const char *)text->data + at;
        size = token_size(token);
        const struct bytes quote = bytes_of("\"", is_long_integer(token, size) ? 1 : 0);
        const struct bytes parts[] = { quote, bytes_of(token, size), quote };
        for (size_t i = 0; e == ERR_OK && i < sizeof parts / sizeof parts[0]; i++) {
            e = buf_append(&quoted, parts[i], (size_t)2 * LIMIT_JWT);
        }
    }
    if (e != ERR_OK) {
        return NULL;
    }
    return json_loadb((const char *)quoted.data, quoted.size, JSON_REJECT_DUPLICATES, NULL);
}

static json_t *decode_part(const char *from, const char *to)
{
    BUF_SCOPED text = { 0 };
    if (base64url_to(from, (size_t)(to - from), &text, LIMIT_JWT) != ERR_OK) {
        return NULL;
    }
    json_t *part = json_loadb((const char *)text.data, text.size, JSON_REJECT_DUPLICATES, NULL);
    return part != NULL ? part : load_with_long_integers(&text);
}

static const struct algorithm *algorithm_of(const json_t *header)
{
    for (size_t i = 0; i < sizeof(algorithms) / sizeof(algorithms[0]); i++) {
        if (has(header, "alg", algorithms[i].name)) {
            return &algorithms[i];
        }
    }
    return NULL;
}

static bool is_signed(const struct jwt_keys *keys,
                      const struct algorithm *a,
                      struct bytes data,
                      struct bytes signature)
{
    uint8_t digest[DIGEST_KIND_SIZE];
    if (a->signature_size != 0 && signature.size != a->signature_size) {
        return false;
    }
    if (a->hash != NULL) {
        struct digest_run *run = digest_run_begin(a->digest);
        digest_run_add(run, data);
        digest_run_end(run, digest);
        data = bytes_of(digest, digest_kind_size(a->digest));
    }
    for (size_t i = 0; i < keys->count; i++) {
        if (public_key_verify(keys->key[i], a->scheme, a->hash, data, signature)) {
            return true;
        }
    }
    return false;
}

static bool has_begun(const json_t *time, double now)
{
    return time == NULL || (json_is_number(time) && json_number_value(time) <= now);
}

static double later(double a, double b)
{
    return a > b ? a : b;
}

static const char *claims_problem(const json_t *claims,
                                  const char *issuer,
                                  double now,
                                  struct jwt_leeway leeway)
{
    const json_t *expiry = json_object_get(claims, "exp"), *begins = json_object_get(claims, "nbf"),
                 *issued = json_object_get(claims, "iat");
    const double skew = leeway.skew_s == 0 ? LIMIT_JWT_SKEW_S : later((double)leeway.skew_s, 0);
    double start = later(json_number_value(begins), json_number_value(issued)),
           end = json_number_value(expiry);
    if (expiry == NULL && start > 0 && leeway.expiry_s != 0) {
        end = start + later((double)leeway.expiry_s, 0);
    } else if (!json_is_number(expiry)) {
        return "the JWT has no expiry time (exp)";
    }
    if (start <= 0 && leeway.start_s != 0) {
        start = end - later((double)leeway.start_s, 0);
    }
    if (end + skew <= now) {
        return "the JWT has expired";
    }
    if (start > now + skew || !has_begun(begins, now + skew) || !has_begun(issued, now + skew)) {
        return "the JWT is not valid yet: check the clocks";
    }
    if (issuer == NULL || has(claims, "iss", issuer)) {
        return NULL;
    }
    return "the JWT has another issuer (iss)";
}

enum err jwt_verify(const struct jwt_keys *keys,
                    struct bytes token,
                    const char *issuer,
                    uint64_t now_s,
                    json_t **claims,
                    const char **why)
{
    return jwt_verify_within(keys, token, issuer, now_s, (struct jwt_leeway){ 0 }, claims, why);
}

enum err jwt_verify_within(const struct jwt_keys *keys,
                           struct bytes token,
                           const char *issuer,
                           uint64_t now_s,
                           struct jwt_leeway leeway,
                           json_t **claims,
                           const char **why)
{
    BUF_SCOPED signature = { 0 };
    const char *text = (const char *)token.data;
    *why = "the JWT is malformed or too long";
    if (token.size == 0 || token.size > LIMIT_JWT) {
        return ERR_MALFORMED;
    }
    const char *first = memchr(text, '.', token.size), *last = memrchr(text, '.', token.size);
    if (first == NULL || last == NULL || first == last) {
        return ERR_MALFORMED;
    }
    const size_t signed_size = (size_t)(last - text);
    TRY(base64url_to(last + 1, token.size - signed_size - 1, &signature, LIMIT_JWT));
    json_auto_t *header = decode_part(text, first);
    const struct algorithm *algorithm = algorithm_of(header);
    if (algorithm == NULL || json_object_get(header, "crit") != NULL) {
        *why = "the JWT's header is malformed, or has an unsupported algorithm or extension";
        return ERR_MALFORMED;
    }
    if (!is_signed(keys, algorithm, bytes_of(text, signed_size), buf_bytes(&signature))) {
        *why = "the JWT's signature matches none of the issuer's keys";
        return ERR_SIGNATURE_INVALID;
    }
    json_auto_t *payload = decode_part(first + 1, last);
    if (!json_is_object(payload)) {
        return ERR_MALFORMED;
    }
    *why = claims_problem(payload, issuer, (double)now_s, leeway);
    if (*why != NULL) {
        return ERR_REFUSED;
    }
    *claims = json_incref(payload);
    return ERR_OK;
}

json_t *jwt_peek(const char *token, enum jwt_part part)
{
    const char *first = strchr(token, '.'), *last = strrchr(token, '.');
    if (first == NULL || last == NULL || first == last || strlen(token) > LIMIT_JWT ||
        text_has_control(bytes_of_text(token))) {
        return NULL;
    }
    if (part == JWT_HEADER) {
        return decode_part(token, first);
    }
    return decode_part(first + 1, last);
}

bool jwt_is_algorithm(const char *name)
{
    json_auto_t *header = json_pack("{ss}", "alg", name);
    return algorithm_of(header) != NULL;
}

bool jwt_has_audience(const json_t *claims, const char *audience)
{
    const json_t *value = json_object_get(claims, "aud");
    for (size_t i = 0; i < json_array_size(value); i++) {
        if (is_text(json_array_get(value, i), audience)) {
            return true;
        }
    }
    return is_text(value, audience);
}
