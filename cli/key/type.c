/* SPDX-License-Identifier: Apache-2.0 */
/* Parses and prints key types with the tables of curves and post-quantum parameter sets. */
#include "cli/key/type.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/parse.h"
#include "proto/key/key_type.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"

#define SEPARATORS ":-_"

/* Returns what follows `word` at the start of `text`, or NULL. Ignores case and separators. */
static const char *skip_prefix(const char *text, const char *word)
{
    for (;; text++, word++) {
        word += strspn(word, SEPARATORS);
        if (*word == '\0') {
            return text;
        }
        text += strspn(text, SEPARATORS);
        if (tolower((unsigned char)*text) != tolower((unsigned char)*word)) {
            return NULL;
        }
    }
}

static bool spells(const char *text, const char *word)
{
    const char *rest = skip_prefix(text, word);
    return rest != NULL && *rest == '\0';
}

static const struct curve_row *curve_named(const char *text)
{
    /* Alternative curve names from X9.62, SEC 2, OpenSSH and RFC 8032. */
    static const char *const aliases[][2] = {
        { "prime256v1", "P-256" }, { "secp256r1", "P-256" },  { "nistp256", "P-256" },
        { "secp384r1", "P-384" },  { "nistp384", "P-384" },   { "secp521r1", "P-521" },
        { "nistp521", "P-521" },   { "edwards448", "Ed448" }, { "edwards25519", "Ed25519" },
    };
    size_t count = 0;
    const struct curve_row *rows = curve_rows(&count);
    for (size_t i = 0; i < sizeof(aliases) / sizeof(aliases[0]); i++) {
        if (spells(text, aliases[i][0])) {
            text = aliases[i][1];
        }
    }
    for (size_t i = 0; i < count; i++) {
        if (spells(text, rows[i].name)) {
            return &rows[i];
        }
    }
    return NULL;
}

static const struct curve_row *parse_curve(const char *text)
{
    static const char *const prefixes[] = { "ec", "ecc", "ecdsa" };
    const struct curve_row *curve = curve_named(text);
    for (size_t i = 0; curve == NULL && i < sizeof(prefixes) / sizeof(prefixes[0]); i++) {
        const char *rest = skip_prefix(text, prefixes[i]);
        if (rest != NULL) {
            curve = curve_named(rest);
        }
    }
    return curve;
}

const struct pqc_row *key_type_pqc(const char *text)
{
    size_t count = 0;
    const struct pqc_row *rows = pqc_rows(&count);
    for (size_t i = 0; i < count; i++) {
        if (spells(text, rows[i].name)) {
            return &rows[i];
        }
    }
    return NULL;
}

/* Returns the bits in "rsa:3072" or "AES256", or 0 for another family or an invalid size. */
static unsigned parse_bits(const char *text, const char *family)
{
    const char *rest = skip_prefix(text, family);
    if (rest == NULL || *rest == '\0') {
        return 0;
    }
    const unsigned bits =
        (unsigned)decimal_lenient_or(rest + (strchr(SEPARATORS, *rest) != NULL), 65536, 0);
    return bits % 8 != 0 ? 0 : bits;
}

bool key_type_parse_secret(const char *text, struct key_shape *out)
{
    const unsigned aes = parse_bits(text, "aes");
    if (strcasecmp(text, "chacha20") == 0 || strcasecmp(text, "chacha20-poly1305") == 0) {
        *out = (struct key_shape){ CKK_CHACHA20, 32 };
    } else if (aes > 0) {
        *out = (struct key_shape){ CKK_AES, aes / 8 };
    } else {
        *out = (struct key_shape){ CKK_GENERIC_SECRET, parse_bits(text, "hmac") / 8 };
    }
    return out->size > 0;
}

/* A family without a size means its usual one. */
static const char *completed(const char *text)
{
    static const char *const usual[][2] = { { "rsa", "rsa:3072" },
                                            { "ec", "ec:P-256" },
                                            { "ecdsa", "ec:P-256" },
                                            { "aes", "aes:256" },
                                            { "hmac", "hmac:256" } };
    for (size_t i = 0; i < sizeof(usual) / sizeof(usual[0]); i++) {
        if (strcasecmp(text, usual[i][0]) == 0) {
            return usual[i][1];
        }
    }
    return text;
}

bool key_type_parse(const char *given, struct key_shape *out)
{
    const char *text = completed(given);
    const struct curve_row *curve = parse_curve(text);
    const struct pqc_row *set = key_type_pqc(text);
    const unsigned rsa = parse_bits(text, "rsa");
    if (curve != NULL) {
        *out = (struct key_shape){ curve->key_type, curve->number };
    } else if (set != NULL) {
        *out = (struct key_shape){ set->key_type, set->number };
    } else if (rsa > 0) {
        *out = (struct key_shape){ CKK_RSA, rsa };
    } else {
        return key_type_parse_secret(text, out);
    }
    return true;
}

static struct key_type describe(uint64_t type,
                                const struct curve_row *curve,
                                uint64_t parameter_set,
                                uint64_t bits)
{
    struct key_type t = { .bits = curve != NULL ? curve->bits : bits };
    const struct pqc_row *set = pqc_find(type, parameter_set);
    const char *name = NULL;
    if (curve != NULL) {
        name = curve->name;
    } else if (set != NULL) {
        name = set->name;
    } else if (type == CKK_RSA) {
        name = "RSA";
    } else if (type == CKK_AES) {
        name = "AES";
    } else if (type == CKK_CHACHA20) {
        name = "ChaCha20";
    } else if (type == CKK_GENERIC_SECRET) {
        name = "generic";
    }
    if (name != NULL) {
        (void)snprintf(t.name, sizeof(t.name), "%s", name);
    } else {
        (void)snprintf(t.name, sizeof(t.name), "CKK 0x%llx", (unsigned long long)type);
    }
    return t;
}

struct key_type key_type_of(struct bytes attributes)
{
    struct bytes params = { NULL, 0 };
    uint64_t type = 0;
    if (template_get_u64(attributes, CKA_KEY_TYPE, &type) != ERR_OK) {
        return (struct key_type){ "-", 0 };
    }
    const bool has_curve = template_get(attributes, CKA_EC_PARAMS, &params) == ERR_OK;
    return describe(type, has_curve ? curve_of_params(params) : NULL,
                    template_u64_or_zero(attributes, CKA_PARAMETER_SET),
                    type == CKK_RSA ? template_u64_or_zero(attributes, CKA_MODULUS_BITS)
                                    : 8 * template_u64_or_zero(attributes, CKA_VALUE_LEN));
}

const char *key_type_title(struct key_type t,
                           const char *named,
                           bool derived,
                           char out[KEY_TYPE_TITLE])
{
    const struct key_type_row *row = key_type_named(named);
    const char *prefix = derived ? "derived " : "";
    if (row != NULL && row->key_type == CKK_EC && t.name[0] == '\0') {
        prefix = "ECDSA "; /* without the key's attributes, no class or usage is shown beside it */
    }
    if (row != NULL && row->key_type == CKK_GENERIC_SECRET) {
        t = (struct key_type){ "HMAC", t.bits };
    } else if (row != NULL) {
        const bool has_curve = row->key_type == CKK_EC || row->key_type == CKK_EC_EDWARDS;
        t = describe(row->key_type, has_curve ? curve_find(row->size) : NULL, row->size,
                     row->key_type == CKK_RSA ? row->size : 8 * row->size);
    } else if (t.name[0] == '\0') { /* a later release's type */
        (void)snprintf(t.name, sizeof t.name, "%s", named);
    }
    const int size = snprintf(out, KEY_TYPE_TITLE, "%s%s", prefix, t.name);
    if (t.bits != 0 && strpbrk(t.name, "0123456789") == NULL) {
        (void)snprintf(out + size, KEY_TYPE_TITLE - (size_t)size, " %llu",
                       (unsigned long long)t.bits);
    }
    return out;
}
