/* SPDX-License-Identifier: Apache-2.0 */
/* Builds the templates of new keys. The permitted uses follow from the type: RSA and EC keys sign,
 * RSA keys also decrypt, and AES keys encrypt. */
#include "client/cli/key/template.h"

#include <assert.h>
#include <string.h>
#include <strings.h>

#include "client/cli/internal.h"
#include "client/cli/key/type.h"
#include "proto/key/curve.h"
#include "proto/key/mechanism.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/pqc.h"
#include "proto/key/template.h"
#include "proto/module.h"

enum err key_template_names(struct cli *s, struct buf *list)
{
    uint8_t id[64];
    if (s->options.label != NULL) {
        TRY(template_put(list, CKA_LABEL, bytes_of_text(s->options.label)));
    }
    if (s->options.id != NULL) {
        const size_t size = strlen(s->options.id) / 2;
        if (size == 0 || size > sizeof(id) || hex_to(s->options.id, id, size) != ERR_OK) {
            return cli_error(s, ERR_USAGE,
                             "invalid --id: use an even number of hex digits, from 2 to 128");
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
    TRY(template_put_bool(list, CKA_PRIVATE, class != CKO_PUBLIC_KEY || s->options.usage != NULL));
    if (class != CKO_PUBLIC_KEY) {
        TRY(template_put_bool(list, CKA_SENSITIVE, true));
        TRY(template_put_bool(list, CKA_EXTRACTABLE, s->options.extractable));
    }
    if (class != CKO_PUBLIC_KEY && s->options.module != NULL) {
        const struct bytes name = bytes_of_text(s->options.module);
        TRY(module_is_name(name)
                ? template_put(list, CKA_RINGKEEP_MODULE, name)
                : cli_error(s, ERR_USAGE, "--module needs a name that ringkeep module list shows"));
    }
    return key_template_names(s, list);
}

/* Default usages by key type, for the private or secret key and for the public key. */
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
    { CKK_CHACHA20, { CKA_ENCRYPT, CKA_DECRYPT }, { 0 } },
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

static enum err put_wrapping(struct cli *s, struct buf *list, uint64_t class, uint64_t type)
{
    if (strcmp(s->options.usage, "wrap") != 0 || (type != CKK_AES && type != CKK_RSA) ||
        s->options.extractable) {
        return cli_error(
            s, ERR_USAGE,
            "--usage takes only 'wrap', for an AES or RSA key that is not extractable");
    }
    TRY(class != CKO_PRIVATE_KEY ? template_put_bool(list, CKA_WRAP, true) : ERR_OK);
    return class != CKO_PUBLIC_KEY ? template_put_bool(list, CKA_UNWRAP, true) : ERR_OK;
}

enum err key_template_begin(struct cli *s, struct buf *list, uint64_t class, uint64_t type)
{
    const size_t family = family_of(type);
    const uint32_t *uses = class == CKO_PUBLIC_KEY ? families[family].pub : families[family].own;
    TRY(put_head(s, list, class, type));
    if (s->options.usage != NULL) {
        return put_wrapping(s, list, class, type);
    }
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

static enum err make_ec(struct cli *s,
                        const struct curve_row *curve,
                        uint64_t *mechanism,
                        struct buf *own,
                        struct buf *pub)
{
    uint8_t params[CURVE_PARAMS_MAX];
    *mechanism = mechanism_generator(curve->key_type)->number;
    TRY(key_template_begin(s, own, CKO_PRIVATE_KEY, curve->key_type));
    TRY(key_template_begin(s, pub, CKO_PUBLIC_KEY, curve->key_type));
    return template_put(pub, CKA_EC_PARAMS, bytes_of(params, curve_params(curve, params)));
}

static enum err make_pqc(
    struct cli *s, const struct pqc_row *set, uint64_t *mechanism, struct buf *own, struct buf *pub)
{
    *mechanism = mechanism_generator(set->key_type)->number;
    TRY(key_template_begin(s, own, CKO_PRIVATE_KEY, set->key_type));
    TRY(key_template_begin(s, pub, CKO_PUBLIC_KEY, set->key_type));
    return template_put_u64(pub, CKA_PARAMETER_SET, set->number);
}

/* Parses a secret key type. Returns its size in bytes, or 0 if the text names no such type. */
static size_t secret_size(const char *text, uint64_t *type)
{
    const unsigned long aes = key_type_bits(text, "aes");
    const bool chacha =
        strcasecmp(text, "chacha20") == 0 || strcasecmp(text, "chacha20-poly1305") == 0;
    *type = chacha ? CKK_CHACHA20 : aes > 0 ? CKK_AES : CKK_GENERIC_SECRET;
    return (chacha ? 256 : aes > 0 ? aes : key_type_bits(text, "hmac")) / 8;
}

static enum err make_secret(
    struct cli *s, uint64_t type, size_t size, uint64_t *mechanism, struct buf *own)
{
    *mechanism = mechanism_generator(type)->number;
    TRY(key_template_begin(s, own, CKO_SECRET_KEY, type));
    return template_put_u64(own, CKA_VALUE_LEN, size);
}

enum err key_template_make(struct cli *s,
                           uint64_t *mechanism,
                           struct buf *own,
                           struct buf *public_part)
{
    const char *type = s->options.type == NULL ? "ec:P-256" : s->options.type;
    const struct curve_row *curve = key_type_curve(type);
    const struct pqc_row *set = key_type_pqc(type);
    const unsigned long rsa = key_type_bits(type, "rsa");
    uint64_t secret_type = 0;
    const size_t secret = secret_size(type, &secret_type);
    if (curve != NULL) {
        return make_ec(s, curve, mechanism, own, public_part);
    }
    if (set != NULL) {
        return make_pqc(s, set, mechanism, own, public_part);
    }
    if (rsa > 0 || secret > 0) {
        return rsa > 0 ? make_rsa(s, rsa, mechanism, own, public_part)
                       : make_secret(s, secret_type, secret, mechanism, own);
    }
    if (strncasecmp(type, "ec", 2) == 0) {
        return cli_error(
            s, ERR_USAGE,
            "unknown curve in --type '%.64s'; use ec: with P-256, P-384, P-521, secp256k1, "
            "brainpoolP256r1, brainpoolP384r1, brainpoolP512r1, Ed25519, Ed448, X25519 or X448",
            type);
    }
    return cli_error(s, ERR_USAGE,
                     "unknown key type '%.64s'; use rsa:BITS, ec:CURVE, ed25519, aes:BITS, "
                     "hmac:BITS, chacha20, "
                     "ml-dsa:44|65|87, ml-kem:512|768|1024 or slh-dsa:sha2|shake-128|192|256 with "
                     "s or f, as in slh-dsa:sha2-128s",
                     type);
}

enum err key_template_secret(struct cli *s, uint64_t *type, size_t *size)
{
    const char *text = s->options.type;
    *size = secret_size(text, type);
    return *size > 0
               ? ERR_OK
               : cli_error(
                     s, ERR_USAGE,
                     "invalid --type '%.64s'; use aes:BITS or hmac:BITS for a raw secret key, or a "
                     "parameter set such as ml-dsa:65 for a seed. Other key files need no --type",
                     text);
}
