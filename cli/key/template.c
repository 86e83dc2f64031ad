/* SPDX-License-Identifier: Apache-2.0 */
/* Builds the templates of new keys. Without --usage they name no usages, so the core's defaults
 * apply. */
#include "cli/key/template.h"

#include <string.h>
#include <strings.h>

#include "base/text.h"
#include "cli/internal.h"
#include "cli/key/type.h"
#include "proto/key/curve.h"
#include "proto/key/key_type.h"
#include "proto/key/mechanism.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/pqc.h"
#include "client/include/ringkeep.h"
#include "proto/key/template.h"
#include "proto/policy.h"
#include "proto/module.h"

enum err key_template_names(struct cli *s, struct buf *list)
{
    uint8_t id[64];
    if (s->options.label != NULL) {
        REQUIRE(
            text_is_utf8(bytes_of_text(s->options.label)),
            cli_error(
                s, ERR_USAGE,
                "invalid --label: it is not UTF-8; check the encoding of your terminal or script"));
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
        REQUIRE(module_is_name(name),
                cli_error(s, ERR_USAGE, "--module needs a name that ringkeep module list shows"));
        TRY(template_put(list, CKA_RINGKEEP_MODULE, name));
    }
    return key_template_names(s, list);
}

static enum err put_wrapping(struct cli *s, struct buf *list, uint64_t class, uint64_t type)
{
    if (strcmp(s->options.usage, "wrap") != 0 || (type != CKK_AES && type != CKK_RSA) ||
        s->options.extractable) {
        return cli_error(
            s, ERR_USAGE,
            "--usage takes only 'wrap', for an AES or RSA key that is not extractable");
    }
    if (class != CKO_PRIVATE_KEY) {
        TRY(template_put_bool(list, CKA_WRAP, true));
    }
    if (class == CKO_PUBLIC_KEY) {
        return ERR_OK;
    }
    return template_put_bool(list, CKA_UNWRAP, true);
}

enum err key_template_begin(struct cli *s, struct buf *list, uint64_t class, uint64_t type)
{
    TRY(put_head(s, list, class, type));
    if (s->options.usage != NULL) {
        return put_wrapping(s, list, class, type);
    }
    return ERR_OK;
}

enum err key_template_check_extractable(struct cli *s,
                                        struct ringkeep_client *c,
                                        const uint8_t id[ID_SIZE],
                                        uint64_t class)
{
    struct ringkeep_policies p;
    char name[LIMIT_NAME];
    const enum policy policy = class == CKO_PRIVATE_KEY ? POLICY_PRIVATE_WRAP : POLICY_SECRET_WRAP;
    if (!s->options.extractable) {
        return ERR_OK;
    }
    REQUIRE(s->options.module == NULL,
            cli_error(s, ERR_USAGE,
                      "a key that is bound to a module cannot be wrapped; omit --extractable or "
                      "--module"));
    TRY(cli_checked(s, ringkeep_policies(c, id, &p)));
    policy_name(policy_find(POLICY_OF_KEYRING, policy), name);
    REQUIRE(p.effective[policy] != 0,
            cli_error(s, ERR_POLICY,
                      "%s: 'key wrap' could never export this key: the policy %s is off, and can "
                      "be turned on only while the keyring has no keys; omit --extractable, or use "
                      "a keyring that was created with --policy %s=1",
                      s->command->name, name, name));
    return ERR_OK;
}

/* -- new keys ----------------------------------------------------------------------------- */

/* Adds the size, curve or parameter set to the public key's template. */
static enum err put_parameters(struct key_shape shape, struct buf *pub)
{
    static const uint8_t exponent[] = { 1, 0, 1 };
    uint8_t params[CURVE_PARAMS_MAX];
    if (shape.key_type == CKK_RSA) {
        TRY(template_put_u64(pub, CKA_MODULUS_BITS, shape.size));
        return template_put(pub, CKA_PUBLIC_EXPONENT, bytes_of(exponent, sizeof(exponent)));
    }
    if (pqc_find(shape.key_type, shape.size) != NULL) {
        return template_put_u64(pub, CKA_PARAMETER_SET, shape.size);
    }
    return template_put(pub, CKA_EC_PARAMS,
                        bytes_of(params, curve_params(curve_find(shape.size), params)));
}

enum err key_template_shape(struct cli *s, struct key_shape *out)
{
    const char *type = KEY_TYPE_DEFAULT_PLAIN;
    if (s->options.type != NULL) {
        type = s->options.type;
    }
    if (key_type_parse(type, out)) {
        return ERR_OK;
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

enum err key_template_make(struct cli *s,
                           uint64_t *mechanism,
                           struct buf *own,
                           struct buf *public_part)
{
    struct key_shape shape;
    TRY(key_template_shape(s, &shape));
    *mechanism = mechanism_generator(shape.key_type)->number;
    if (!key_family_find(shape.key_type)->is_pair) {
        TRY(key_template_begin(s, own, CKO_SECRET_KEY, shape.key_type));
        return template_put_u64(own, CKA_VALUE_LEN, shape.size);
    }
    TRY(key_template_begin(s, own, CKO_PRIVATE_KEY, shape.key_type));
    TRY(key_template_begin(s, public_part, CKO_PUBLIC_KEY, shape.key_type));
    return put_parameters(shape, public_part);
}

enum err key_template_secret(struct cli *s, uint64_t *type, size_t *size)
{
    const char *text = s->options.type;
    struct key_shape shape;
    const bool valid = key_type_parse_secret(text, &shape);
    *type = shape.key_type;
    *size = shape.size;
    REQUIRE(
        valid,
        cli_error(s, ERR_USAGE,
                  "invalid --type '%.64s'; use aes:BITS or hmac:BITS for a raw secret key, or a "
                  "parameter set such as ml-dsa:65 for a seed. Other key files need no --type",
                  text));
    return ERR_OK;
}
