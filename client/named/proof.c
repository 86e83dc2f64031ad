/* SPDX-License-Identifier: Apache-2.0 */
/* Shows whether two keys are equal by using both on one random challenge. */
#include <string.h>

#include "base/crypt/digest.h"
#include "client/guard.h"
#include "client/named/target.h"
#include "proto/key/mechanism.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"

#define PURPOSE "ringkeep/1/equal-keys"
#define TEXT_SIZE 64u /* whole AES blocks, and text, so that it is the input of no KDF */
#define NONCE 12u
#define RESULT_MAX 8192u /* an ML-DSA-87 signature has 4,627 bytes */

/* Replaces a base key, which can only derive, by the key that it derives for the text. */
static enum err derive(const struct record_store *s,
                       struct bytes text,
                       struct ringkeep_key *key,
                       struct buf *blob)
{
    BUF_SCOPED parameter = { 0 };
    BUF_SCOPED list = { 0 };
    const struct mechanism_hkdf hkdf = {
        .extract = true, .expand = true, .hash = CKM_SHA256, .info = text
    };
    TRY(mechanism_hkdf_append(&parameter, &hkdf));
    TRY(template_put_u64(&list, CKA_KEY_TYPE, CKK_GENERIC_SECRET));
    TRY((enum err)ringkeep_derive(s->client, s->keyring_id, key, CKM_HKDF_DERIVE, parameter.data,
                                  parameter.size, list.data, list.size, false, named_take_blob,
                                  blob));
    REQUIRE(blob->size > 0, ERR_NOMEM);
    *key = (struct ringkeep_key){ .blob = blob->data, .blob_size = blob->size };
    return ERR_OK;
}

/* Chooses a deterministic operation of this key type. */
static enum err choose(uint64_t type,
                       const uint8_t *challenge,
                       struct ringkeep_use *use,
                       struct buf *parameter)
{
    if (type == CKK_AES || type == CKK_CHACHA20) {
        use->operation = RINGKEEP_ENCRYPT;
    } else {
        use->operation = RINGKEEP_SIGN;
    }
    switch (type) {
        case CKK_AES: use->mechanism = CKM_AES_ECB; return ERR_OK;
        case CKK_GENERIC_SECRET: use->mechanism = CKM_SHA256_HMAC; return ERR_OK;
        case CKK_CHACHA20:
            use->mechanism = CKM_CHACHA20_POLY1305;
            return mechanism_gcm_append(
                parameter, &(struct mechanism_gcm){ 128, bytes_of(challenge, NONCE), { 0 } });
        case CKK_ML_DSA:
            use->mechanism = CKM_ML_DSA;
            return mechanism_signing_append(
                parameter,
                &(struct mechanism_signing){ CKH_DETERMINISTIC_REQUIRED, bytes_of_text(PURPOSE) });
        default: return ERR_KEY_TYPE;
    }
}

static enum err answer(const struct named_copy *x,
                       const struct record_store *s,
                       struct ringkeep_key key,
                       struct bytes attributes,
                       uint8_t proof[ID_SIZE])
{
    BUF_SCOPED parameter = { 0 };
    BUF_SCOPED derived = { 0 };
    char text[TEXT_SIZE + 1] = PURPOSE;
    uint8_t result[RESULT_MAX], hash[DIGEST_SIZE];
    size_t size = sizeof result;
    struct ringkeep_use use = { .key = key, .data = text, .data_size = TEXT_SIZE };
    (void)hex_from(bytes_of(x->challenge, ID_SIZE), text + strlen(PURPOSE));
    const bool derives = template_bool_or(attributes, CKA_DERIVE, false);
    TRY(choose(template_u64_or_zero(attributes, CKA_KEY_TYPE), x->challenge, &use, &parameter));
    if (derives) {
        TRY(derive(s, bytes_of_text(text), &use.key, &derived));
    }
    use.parameter = parameter.data;
    use.parameter_size = parameter.size;
    TRY((enum err)ringkeep_operate_with(s->client, s->keyring_id, &use, result, &size));
    const struct bytes all = bytes_of(result, size);
    digest_sha256(&all, 1, hash);
    memcpy(proof, hash, ID_SIZE);
    return ERR_OK;
}

static enum err prove(struct named_copy *x,
                      struct inventory_item *incoming,
                      struct inventory_item *own)
{
    BUF_SCOPED found = { 0 };
    BUF_SCOPED blob = { 0 };
    CLIENT_GUARDS_SCOPED guards = { 0 };
    struct ringkeep_object o;
    struct bytes public;
    TRY(record_find(&x->to, own->id, 0, &found, &o));
    const struct bytes attributes = buf_bytes(&found);
    TRY(client_guards_read(x->to.client, x->to.keyring_id, &guards));
    REQUIRE(!client_guard_of(&guards, own->id, attributes, NULL), ERR_KEY_GUARDED);
    if (template_get(attributes, CKA_MODULUS, &public) == ERR_OK ||
        template_get(attributes, CKA_EC_POINT, &public) == ERR_OK) {
        /* The fingerprint covers the public key, which the core has computed or checked. */
        memcpy(incoming->proof, incoming->fingerprint, ID_SIZE);
        memcpy(own->proof, own->fingerprint, ID_SIZE);
        return ERR_OK;
    }
    TRY(answer(x, &x->to, (struct ringkeep_key){ .object_id = own->id }, attributes, own->proof));
    if (x->unlock == NULL) {
        return answer(x, &x->from, (struct ringkeep_key){ .object_id = incoming->id }, attributes,
                      incoming->proof);
    }
    TRY(x->unlock(x, incoming, &blob));
    return answer(x, &x->to, (struct ringkeep_key){ .blob = blob.data, .blob_size = blob.size },
                  attributes, incoming->proof);
}

enum err named_prove(struct named_copy *x,
                     struct inventory_item *incoming,
                     struct inventory_item *own)
{
    const enum err e = prove(x, incoming, own);
    if (e == ERR_OK) {
        incoming->marks |= INVENTORY_HAS_PROOF;
        own->marks |= INVENTORY_HAS_PROOF;
    } else if (err_class_of(e) == ERR_CLASS_CALLER) {
        incoming->marks |= INVENTORY_UNPROVABLE;
    } else {
        return e;
    }
    return ERR_OK;
}

bool named_take_blob(void *blob, const struct ringkeep_object *o)
{
    return buf_append(blob, bytes_of(o->blob, o->blob_size), LIMIT_BLOB) == ERR_OK;
}
