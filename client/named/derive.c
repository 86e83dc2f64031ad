/* SPDX-License-Identifier: Apache-2.0 */
/* Derives the session keys of a derived named key, as Vault's transit engine does. */
#include "client/base/limits.h"
#include "client/base/text.h"
#include "client/named/key.h"
#include "proto/key/curve.h"
#include "proto/key/mechanism.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"

#define ED25519 0x0807u

static bool take_derived(void *arg, const struct ringkeep_object *o)
{
    const struct named_derivation *d = arg;
    return (d->attributes == NULL ||
            buf_append(d->attributes, bytes_of(o->attributes, o->attributes_size), LIMIT_BLOB) ==
                ERR_OK) &&
           buf_append(d->blob, bytes_of(o->blob, o->blob_size), LIMIT_BLOB) == ERR_OK;
}

static enum err derived_template(const struct named_key *k, bool nonce_key, struct buf *out)
{
    uint8_t params[CURVE_PARAMS_MAX];
    const uint64_t key_type = nonce_key ? CKK_GENERIC_SECRET : k->shown.key_type;
    TRY(template_put_u64(out, CKA_KEY_TYPE, key_type));
    if (named_has(&k->shown, KEY_DERIVES_PAIRS)) {
        return template_put(out, CKA_EC_PARAMS,
                            bytes_of(params, curve_params(curve_find(ED25519), params)));
    }
    if (nonce_key) {
        return ERR_OK;
    }
    return template_put_u64(out, CKA_VALUE_LEN, k->key_size);
}

enum err named_derive_request(const struct ringkeep_named *key,
                              struct named_derivation d,
                              struct named_derive_request *out)
{
    const struct named_key *k = (const struct named_key *)key;
    const bool standard = !d.nonce_key && !named_has(key, KEY_COUNTER_KDF | KEY_DERIVES_PAIRS);
    const struct mechanism_hkdf hkdf = {
        .extract = true, .expand = true, .hash = CKM_SHA256, .info = d.context
    };
    const struct mechanism_transit transit = { .counter = named_has(key, KEY_COUNTER_KDF),
                                               .skip = d.nonce_key ? k->key_size : 0,
                                               .context = d.context };
    if (!key->derived || d.context.size == 0 || d.context.size > LIMIT_NAMED_CONTEXT) {
        client_text_set("derivation requires a derived key and a context of 1 to %u bytes",
                        LIMIT_NAMED_CONTEXT);
        return ERR_USAGE;
    }
    TRY((enum err)ringkeep_named_select(key, d.version, RINGKEEP_DECRYPT, &out->base));
    TRY(derived_template(k, d.nonce_key, &out->list));
    if (standard) {
        TRY(mechanism_hkdf_append(&out->parameter, &hkdf));
    } else {
        TRY(mechanism_transit_append(&out->parameter, &transit));
    }
    out->with = (struct ringkeep_derivation){ .base = { .object_id = out->base.key_id },
                                              .mechanism = standard ? CKM_HKDF_DERIVE
                                                                    : CKM_RINGKEEP_TRANSIT_DERIVE,
                                              .parameter = out->parameter.data,
                                              .parameter_size = out->parameter.size,
                                              .template_tlv = out->list.data,
                                              .template_size = out->list.size };
    return ERR_OK;
}

void named_derive_request_drop(struct named_derive_request *r)
{
    buf_drop(&r->list);
    buf_drop(&r->parameter);
}

enum err named_derive(struct ringkeep_client *c,
                      const struct ringkeep_named *key,
                      struct named_derivation d)
{
    __attribute__((cleanup(named_derive_request_drop))) struct named_derive_request r = { 0 };
    const struct named_key *k = (const struct named_key *)key;
    TRY(named_derive_request(key, d, &r));
    d.blob->size = 0;
    TRY((enum err)ringkeep_derive_with(c, k->keyring_id, &r.with, take_derived, &d));
    REQUIRE(d.blob->size > 0, ERR_NOMEM);
    return ERR_OK;
}

int ringkeep_named_derive(struct ringkeep_client *c,
                          const struct ringkeep_named *key,
                          uint32_t version,
                          const void *context,
                          size_t context_size,
                          struct ringkeep_data *blob)
{
    const struct named_derivation d = { .version = version,
                                        .context = bytes_of(context, context_size),
                                        .blob = (struct buf *)blob };
    return (int)named_derive(c, key, d);
}
