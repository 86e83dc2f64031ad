/* SPDX-License-Identifier: Apache-2.0 */
/* What a new key may do and is called. Usage follows the type: RSA and EC keys
 * sign, RSA keys also decrypt, AES keys encrypt. */
#include "client/cli/key/template.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "client/cli/internal.h"
#include "proto/key/curve.h"
#include "proto/key/mechanism.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/pqc.h"
#include "proto/key/template.h"

enum err key_template_names(struct cli *s, struct buf *list)
{
    uint8_t id[64];
    if (s->options.label != NULL) {
        TRY(template_put(list, CKA_LABEL, bytes_of_text(s->options.label)));
    }
    if (s->options.id != NULL) {
        const size_t size = strlen(s->options.id) / 2;
        if (size == 0 || size > sizeof(id) || hex_to(s->options.id, id, size) != ERR_OK) {
            return cli_error(s, ERR_USAGE, "--id takes 2 to 128 hex digits");
        }
        TRY(template_put(list, CKA_ID, bytes_of(id, size)));
    }
    return ERR_OK;
}

static enum err put_head(struct cli *s, struct buf *list, uint64_t class, uint64_t type)
{
    TRY(template_put_u64(list, CKA_CLASS, class));
    TRY(template_put_u64(list, CKA_KEY_TYPE, type));
    TRY(template_put_bool(list, CKA_TOKEN, true));
    TRY(template_put_bool(list, CKA_PRIVATE, class != CKO_PUBLIC_KEY));
    if (class != CKO_PUBLIC_KEY) {
        TRY(template_put_bool(list, CKA_SENSITIVE, true));
        TRY(template_put_bool(list, CKA_EXTRACTABLE, false));
    }
    return key_template_names(s, list);
}

/* By type of key: what it and its public part are for. */
static const struct {
    uint64_t type;
    uint32_t own[2], pub[2];
} families[] = {
    { CKK_RSA, { CKA_SIGN, CKA_DECRYPT }, { CKA_VERIFY, CKA_ENCRYPT } },
    { CKK_EC, { CKA_SIGN }, { CKA_VERIFY } },
    { CKK_EC_EDWARDS, { CKA_SIGN }, { CKA_VERIFY } },
    { CKK_EC_MONTGOMERY, { CKA_DERIVE }, { CKA_DERIVE } },
    { CKK_ML_KEM, { CKA_DECAPSULATE }, { CKA_ENCAPSULATE } },
    { CKK_ML_DSA, { CKA_SIGN }, { CKA_VERIFY } },
    { CKK_SLH_DSA, { CKA_SIGN }, { CKA_VERIFY } },
    { CKK_AES, { CKA_ENCRYPT, CKA_DECRYPT }, { 0 } },
    { CKK_GENERIC_SECRET, { CKA_SIGN, CKA_VERIFY }, { 0 } },
};

static size_t family_of(uint64_t type)
{
    size_t i = 0;
    while (families[i].type != type) {
        i++;
        assert(i < sizeof(families) / sizeof(families[0]));
    }
    return i;
}

enum err key_template_begin(struct cli *s, struct buf *list, uint64_t class, uint64_t type)
{
    const size_t family = family_of(type);
    const uint32_t *uses = class == CKO_PUBLIC_KEY ? families[family].pub : families[family].own;
    TRY(put_head(s, list, class, type));
    for (size_t i = 0; i < 2 && uses[i] != 0; i++) {
        TRY(template_put_bool(list, uses[i], true));
    }
    return ERR_OK;
}

/* -- new keys ----------------------------------------------------------------------------- */

static enum err make_rsa(
    struct cli *s, unsigned long bits, uint64_t *mechanism, struct buf *own, struct buf *pub)
{
    static const uint8_t exponent[] = { 1, 0, 1 };
    *mechanism = mechanism_generator(CKK_RSA)->number;
    TRY(key_template_begin(s, own, CKO_PRIVATE_KEY, CKK_RSA));
    TRY(key_template_begin(s, pub, CKO_PUBLIC_KEY, CKK_RSA));
    TRY(template_put_u64(pub, CKA_MODULUS_BITS, bits));
    return template_put(pub, CKA_PUBLIC_EXPONENT, bytes_of(exponent, sizeof(exponent)));
}

static const struct curve_row *find_curve(const char *name)
{
    size_t count = 0;
    const struct curve_row *rows = curve_rows(&count);
    for (size_t i = 0; i < count; i++) {
        if (strcasecmp(rows[i].name, name) == 0) {
            return &rows[i];
        }
    }
    return NULL;
}

static enum err make_ec(
    struct cli *s, const char *name, uint64_t *mechanism, struct buf *own, struct buf *pub)
{
    uint8_t params[CURVE_PARAMS_MAX];
    const struct curve_row *curve = find_curve(name);
    if (curve == NULL) {
        return cli_error(s, ERR_USAGE,
                         "--type ec: takes P-256, P-384, P-521, secp256k1, brainpoolP256r1, "
                         "brainpoolP384r1, brainpoolP512r1, Ed25519, Ed448, X25519 or X448");
    }
    *mechanism = mechanism_generator(curve->key_type)->number;
    TRY(key_template_begin(s, own, CKO_PRIVATE_KEY, curve->key_type));
    TRY(key_template_begin(s, pub, CKO_PUBLIC_KEY, curve->key_type));
    return template_put(pub, CKA_EC_PARAMS, bytes_of(params, curve_params(curve, params)));
}

/* OpenSSL's name, with ':' where it has its second '-': ML-DSA-65 is ml-dsa:65. */
static bool is_called(const char *name, const char *type)
{
    const char *second = strchr(strchr(name, '-') + 1, '-');
    const size_t head = (size_t)(second - name);
    return strncasecmp(name, type, head) == 0 && type[head] == ':' &&
           strcasecmp(second + 1, type + head + 1) == 0;
}

const struct pqc_row *key_template_set(const char *type)
{
    size_t count = 0;
    const struct pqc_row *rows = pqc_rows(&count);
    for (size_t i = 0; i < count; i++) {
        if (is_called(rows[i].name, type)) {
            return &rows[i];
        }
    }
    return NULL;
}

static enum err make_pqc(
    struct cli *s, const struct pqc_row *set, uint64_t *mechanism, struct buf *own, struct buf *pub)
{
    *mechanism = mechanism_generator(set->key_type)->number;
    TRY(key_template_begin(s, own, CKO_PRIVATE_KEY, set->key_type));
    TRY(key_template_begin(s, pub, CKO_PUBLIC_KEY, set->key_type));
    return template_put_u64(pub, CKA_PARAMETER_SET, set->number);
}

static enum err make_aes(struct cli *s, unsigned long bits, uint64_t *mechanism, struct buf *own)
{
    *mechanism = mechanism_generator(CKK_AES)->number;
    TRY(key_template_begin(s, own, CKO_SECRET_KEY, CKK_AES));
    return template_put_u64(own, CKA_VALUE_LEN, bits / 8);
}

static unsigned long number_of(const char *text)
{
    char *end = NULL;
    const unsigned long n = strtoul(text, &end, 10);
    return *text == '\0' || *end != '\0' || n > 65536 ? 0 : n;
}

enum err key_template_make(struct cli *s,
                           uint64_t *mechanism,
                           struct buf *own,
                           struct buf *public_part)
{
    const char *type = s->options.type == NULL ? "ec:P-256" : s->options.type;
    if (strncmp(type, "ec:", 3) == 0) {
        return make_ec(s, type + 3, mechanism, own, public_part);
    }
    const struct pqc_row *set = key_template_set(type);
    if (set != NULL) {
        return make_pqc(s, set, mechanism, own, public_part);
    }
    const bool rsa = strncmp(type, "rsa:", 4) == 0, aes = strncmp(type, "aes:", 4) == 0;
    const unsigned long bits = rsa || aes ? number_of(type + 4) : 0;
    if (bits == 0 || bits % 8 != 0) {
        return cli_error(s, ERR_USAGE,
                         "--type takes rsa:BITS, ec:CURVE (P-256), aes:BITS, ml-dsa:44|65|87, "
                         "ml-kem:512|768|1024 or "
                         "slh-dsa:sha2-128s (shake, 192, 256, f)");
    }
    return rsa ? make_rsa(s, bits, mechanism, own, public_part) : make_aes(s, bits, mechanism, own);
}

enum err key_template_secret(struct cli *s, uint64_t *type, size_t *size)
{
    const char *text = s->options.type;
    const bool aes = strncmp(text, "aes:", 4) == 0, hmac = strncmp(text, "hmac:", 5) == 0;
    const unsigned long bits = aes || hmac ? number_of(strchr(text, ':') + 1) : 0;
    *type = aes ? CKK_AES : CKK_GENERIC_SECRET;
    *size = bits / 8;
    return bits > 0 && bits % 8 == 0
               ? ERR_OK
               : cli_error(s, ERR_USAGE,
                           "--type takes aes:BITS or hmac:BITS for the bytes of a secret key, "
                           "ml-dsa:65 and such for a seed; all other files say what they are");
}
