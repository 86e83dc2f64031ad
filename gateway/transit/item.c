/* SPDX-License-Identifier: Apache-2.0 */
/* Translates between transit's formats and PKCS#11 mechanisms. No I/O; any thread. */
#include "base/crypt/signature.h"
#include "client/base/limits.h"
#include "gateway/limits.h"
#include "gateway/transit/batch.h"
#include "proto/key/pkcs11_numbers.h"

#define OAEP_OVERHEAD (2u * DIGEST_SIZE + 2u)

static enum err refuse(struct item *item, const char *subject, const char *problem)
{
    item->subject = subject;
    item->problem = problem;
    return ERR_REFUSED;
}

static uint64_t type_of(const struct item *item)
{
    return item->batch->key->named->key_type;
}

static enum err replace(struct buf *b, struct bytes first, struct bytes second)
{
    buf_clear(b);
    TRY(buf_append(b, first, LIMIT_GATEWAY_BODY));
    return buf_append(b, second, LIMIT_GATEWAY_BODY);
}

enum err batch_check_key(struct batch *b)
{
    const struct ringkeep_named *key = b->key->named;
    const bool signs = b->use >= USE_SIGN && !b->items[0].is_hmac;
    if ((b->use < USE_SIGN && !key->encrypts) ||
        (signs && b->items[0].error == ERR_OK && !key->signs)) {
        return call_fail(b->call, 400, "key %s of type %s does not support %s", key->name,
                         key->type, signs ? "signing" : "encryption");
    }
    if (fields_flag(&b->call->fields, FIELD_CONVERGENT) && !named_has(key, KEY_CONVERGENT)) {
        return call_fail(b->call, 400, "key %s was created without convergent_encryption",
                         key->name);
    }
    b->pss = b->use >= USE_SIGN && key->key_type == CKK_RSA &&
             fields_choice(&b->call->fields, FIELD_SIGNATURE_ALGORITHM) == 0;
    return call_check_fields(b->call);
}

/* -- encryption ------------------------------------------------------------------------- */

/* Asked for PKCS#1 v1.5, Vault encrypts with it, but OpenBao with OAEP, and a key may have
 * ciphertexts of both. OAEP goes first, because only it reports a wrong padding. */
static bool tries_oaep_first(const struct item *item)
{
    return item->pkcs1 && !item->not_oaep && type_of(item) == CKK_RSA &&
           named_has(item->batch->key->named, KEY_FROM_VAULT);
}

static enum err prepare_oaep(struct item *item)
{
    if (item->associated.size > 0) {
        if (item->batch->use != USE_DECRYPT && item->batch->use != USE_REWRAP) {
            return refuse(item, "associated_data",
                          "cannot be bound by an RSA key: use an AES or ChaCha20 key");
        }
        call_warn(item->batch->call,
                  "associated_data was not checked, because an RSA key cannot bind it");
    }
    if (item->use.operation == RINGKEEP_ENCRYPT) {
        if (!item->version.has_public) {
            return refuse(item, "the key", "has no public key object to encrypt with");
        }
        const struct transit_key *key = item->batch->key;
        if (key->lost_public && item->version.version == key->named->latest_version) {
            return refuse(item, "the public key", "was destroyed or replaced: rotate the key");
        }
        if (item->data.size + OAEP_OVERHEAD > (item->batch->key->bits + 7) / 8) {
            return refuse(item, "plaintext", "is too long for this RSA key: use a data key");
        }
        item->use.key.object_id = item->version.public_id;
    }
    if (item->pkcs1 && !tries_oaep_first(item)) {
        item->use.mechanism = CKM_RSA_PKCS;
        if (item->batch->key->named->imported) {
            call_warn(item->batch->call, "padding_scheme was honored, but OpenBao ignores it: omit "
                                         "it for ciphertexts from OpenBao");
            return ERR_OK;
        }
        return refuse(item, "padding_scheme", "pkcs1v15 is supported only for imported keys");
    }
    item->use.mechanism = CKM_RSA_PKCS_OAEP;
    return (enum err)ringkeep_parameter_oaep(&item->parameter, CKM_SHA256, CKG_MGF1_SHA256, NULL,
                                             0);
}

static enum err set_nonce(struct item *item, struct bytes nonce)
{
    BUF_SCOPED scratch = { 0 };
    struct bytes aad;
    TRY(context_associated_data(item, &scratch, &aad));
    return (enum err)(type_of(item) == CKK_AES
                          ? ringkeep_parameter_gcm(&item->parameter, nonce.data, nonce.size,
                                                   aad.data, aad.size, 8 * TAG_SIZE)
                          : ringkeep_parameter_chacha(&item->parameter, nonce.data, nonce.size,
                                                      aad.data, aad.size));
}

enum err item_use_nonce(struct item *item)
{
    TRY(set_nonce(item, bytes_of(item->nonce, NONCE_SIZE)));
    item->use.parameter = item->parameter.data;
    item->use.parameter_size = item->parameter.size;
    return ERR_OK;
}

static enum err prepare_aead(struct item *item)
{
    const bool gcm = type_of(item) == CKK_AES, encrypts = item->use.operation == RINGKEEP_ENCRYPT;
    const struct buf *aad = &item->associated;
    const size_t nonce = encrypts ? 0 : NONCE_SIZE;
    if (encrypts && named_has(item->batch->key->named, KEY_DECRYPTS_ONLY)) {
        return refuse(
            item, "the key",
            "uses an obsolete convergent scheme, and only decrypts: encrypt with a new key");
    }
    if (encrypts && aad->size > 0 && named_has(item->batch->key->named, KEY_CONVERGENT)) {
        return refuse(
            item, "associated_data",
            "would repeat a convergent key's nonce, which allows forgeries: put it in the context");
    }
    if (aad->size > LIMIT_NAMED_ASSOCIATED) {
        return refuse(item, "associated_data", "is too long: the limit is just under 48 KiB");
    }
    if (encrypts && item->data.size > (gcm ? LIMIT_NAMED_AES : LIMIT_NAMED_CHACHA)) {
        return refuse(
            item, "plaintext",
            "is too long: its ciphertext would not fit a decrypt request; use a data key");
    }
    if (!encrypts && item->data.size < NONCE_SIZE + TAG_SIZE) {
        return refuse(item, "ciphertext", "is too short");
    }
    item->use.mechanism = gcm ? CKM_AES_GCM : CKM_CHACHA20_POLY1305;
    TRY(set_nonce(item, bytes_of(item->data.data, nonce)));
    if (!encrypts) {
        buf_consume(&item->data, NONCE_SIZE);
    }
    return ERR_OK;
}

/* -- signatures ------------------------------------------------------------------------- */

bool item_verifies_locally(const struct item *item)
{
    const struct batch *b = item->batch;
    return b->use == USE_VERIFY && !item->is_hmac && b->pss && b->salt == SALT_AUTO;
}

/* Replaces the input with its digest. Only that is sent, so the input may have any size. */
static enum err hash_input(struct item *item, bool with_prefix)
{
    const struct batch *b = item->batch;
    const struct hash_row *hash = b->hash;
    uint8_t digest[DIGEST_KIND_SIZE];
    if (hash->kind == DIGEST_SHA1 && b->use == USE_SIGN && !b->call->mount->signs_sha1) {
        return refuse(item, "sha1", "signatures require keyring policy 55 (sha1_sign)");
    }
    if (!b->prehashed) {
        transit_digest(hash, buf_bytes(&item->data), digest);
    } else if (type_of(item) == CKK_EC) {
        return ERR_OK; /* ECDSA accepts a digest of any size */
    } else if (item->data.size == hash->size) {
        memcpy(digest, item->data.data, hash->size);
    } else {
        return refuse(item, "input", "is prehashed, but does not have the hash algorithm's size");
    }
    return replace(&item->data, bytes_of(hash->prefix, with_prefix ? hash->prefix_size : 0),
                   bytes_of(digest, hash->size));
}

static enum err prepare_rsa(struct item *item)
{
    const struct batch *b = item->batch;
    const struct hash_row *hash = b->hash;
    const size_t longest = (b->key->bits + 6) / 8 - 2 - hash->size;
    const size_t automatic = b->call->mount->fips ? hash->size : longest;
    size_t salt = automatic;
    if (b->salt != SALT_AUTO) {
        if (b->salt == SALT_HASH) {
            salt = hash->size;
        } else {
            salt = b->salt;
        }
    }
    TRY(hash_input(item, !b->pss));
    item->use.mechanism = b->pss ? CKM_RSA_PKCS_PSS : CKM_RSA_PKCS;
    if (!b->pss) {
        return ERR_OK;
    }
    if (salt > longest) {
        return refuse(item, "salt_length", "is too large for this key and hash");
    }
    return (enum err)ringkeep_parameter_pss(&item->parameter, hash->number[HASH_BY_DIGEST],
                                            hash->number[HASH_BY_MGF], salt);
}

static enum err prepare_ecdsa(struct item *item)
{
    const struct batch *b = item->batch;
    const size_t half = (b->key->bits + 7) / 8;
    uint8_t raw[ECDSA_DER_MAX];
    item->use.mechanism = CKM_ECDSA;
    if (b->use == USE_VERIFY && !b->jws) {
        if (2 * half > sizeof(raw) || !ecdsa_from_der(buf_bytes(&item->signature), half, raw)) {
            return refuse(item, "signature",
                          "is not a DER signature for this curve: check marshaling_algorithm");
        }
        TRY(replace(&item->signature, bytes_of(raw, half), bytes_of(raw + half, half)));
    }
    if (b->unhashed) {
        return ERR_OK;
    }
    return hash_input(item, false);
}

static bool is_sha1_info(const struct buf *input)
{
    const struct hash_row *sha1 = hash_row(HASH_SHA1);
    return input->size == (size_t)sha1->prefix_size + sha1->size &&
           memory_equal(input->data, sha1->prefix, sha1->prefix_size);
}

static enum err prepare_signature(struct item *item)
{
    const struct batch *b = item->batch;
    const uint64_t type = type_of(item);
    if (!item->is_hmac && (type == CKK_EC_EDWARDS || type == CKK_ML_DSA)) {
        item->use.mechanism = type == CKK_ML_DSA ? CKM_ML_DSA : CKM_EDDSA;
        if (type == CKK_ML_DSA && b->prehashed) {
            return refuse(item, "prehashed", "is not supported with ML-DSA");
        }
        if (type == CKK_ML_DSA || item->data.size <= LIMIT_DATA) {
            return ERR_OK;
        }
        return refuse(item, "input", "is limited to 64 KiB for this key type");
    }
    if (b->unhashed && !item->is_hmac) {
        if (!b->prehashed || b->pss) {
            return refuse(item, "hash_algorithm",
                          "none requires prehashed, and for RSA the signature_algorithm pkcs1v15");
        }
        if (b->use == USE_SIGN && !b->call->mount->signs_sha1 && is_sha1_info(&item->data)) {
            return refuse(item, "sha1", "signatures require keyring policy 55 (sha1_sign)");
        }
        item->use.mechanism = CKM_RSA_PKCS;
        if (type != CKK_EC) {
            return ERR_OK;
        }
        return prepare_ecdsa(item);
    }
    if (b->hash == NULL) {
        return refuse(item, "the hash algorithm", "is not supported: use a name such as sha2-256");
    }
    if (item->is_hmac) {
        item->use.mechanism = b->hash->number[HASH_BY_HMAC];
        item->use.key.object_id = item->version.hmac_id;
        if (item->data.size > LIMIT_DATA && !mechanism_continues(item->use.mechanism)) {
            return refuse(item, "input", "is limited to 64 KiB for an HMAC with SHA-3");
        }
        if (item->version.has_hmac) {
            return ERR_OK;
        }
        return refuse(item, "the key", "has no HMAC secret yet");
    }
    if (type == CKK_RSA) {
        return prepare_rsa(item);
    }
    REQUIRE(type == CKK_EC, ERR_KEY_TYPE);
    return prepare_ecdsa(item);
}

/* -- an item's calls -------------------------------------------------------------------- */

static enum ringkeep_operation next_operation(const struct item *item)
{
    const enum transit_use use = item->batch->use;
    if (use >= USE_SIGN) {
        if (use == USE_VERIFY) {
            return RINGKEEP_VERIFY;
        }
        return RINGKEEP_SIGN;
    }
    if (use == USE_DECRYPT || (use == USE_REWRAP && !item->decrypted)) {
        return RINGKEEP_DECRYPT;
    }
    return RINGKEEP_ENCRYPT;
}

static enum err prepare(struct item *item)
{
    const struct ringkeep_named *key = item->batch->key->named;
    const enum ringkeep_operation operation = next_operation(item);
    const bool produces = operation == RINGKEEP_SIGN || operation == RINGKEEP_ENCRYPT;
    uint32_t version;
    if (produces) {
        version = item->wanted_version;
    } else {
        version = item->given_version;
    }
    TRY(item->error);
    TRY(item->batch->unavailable);
    if (ringkeep_named_select(key, version, operation, &item->version) != RINGKEEP_OK) {
        return refuse(item, "the key version",
                      version > key->latest_version ? "is too new: it does not exist"
                                                    : "is disallowed by policy (too old)");
    }
    if (key->derived && !item->is_hmac &&
        (item->context.size == 0 || item->context.size > LIMIT_NAMED_CONTEXT)) {
        return refuse(item, "context",
                      "of 1 to 32768 bytes is required, because the key is derived");
    }
    const char *problem = context_check(item);
    if (problem != NULL) {
        return refuse(item, "context", problem);
    }
    item->use =
        (struct ringkeep_use){ .operation = operation, .key.object_id = item->version.key_id };
    if (item->batch->use >= USE_SIGN) {
        return prepare_signature(item);
    }
    if (key->key_type == CKK_RSA) {
        return prepare_oaep(item);
    }
    return prepare_aead(item);
}

bool item_prepare(struct item *item)
{
    item->error = prepare(item);
    if (item->error == ERR_NOMEM) {
        item->batch->unavailable = ERR_NOMEM;
    }
    item->use.parameter = item->parameter.data;
    item->use.parameter_size = item->parameter.size;
    item->use.data = item->data.data;
    item->use.data_size = item->data.size;
    item->use.signature = item->signature.data;
    item->use.signature_size = item->signature.size;
    if (item->error == ERR_OK && item->signature.size > 0 &&
        item->signature.size > mechanism_max_signature(item->use.mechanism)) {
        return false; /* an oversized signature is simply invalid */
    }
    return item->error == ERR_OK;
}

static enum err keep_result(struct item *item, struct bytes result)
{
    uint8_t der[ECDSA_DER_MAX];
    if (item->use.operation == RINGKEEP_ENCRYPT && type_of(item) != CKK_RSA) {
        if (named_has(item->batch->key->named, KEY_CONVERGENT)) {
            return replace(&item->data, bytes_of(item->nonce, NONCE_SIZE), result);
        }
        if (result.size != item->data.size + TAG_SIZE + NONCE_SIZE) {
            return ERR_PROTOCOL;
        }
        const size_t size = result.size - NONCE_SIZE; /* the core puts the nonce last */
        return replace(&item->data, bytes_of(result.data + size, NONCE_SIZE),
                       bytes_of(result.data, size));
    }
    if (item->use.mechanism == CKM_ECDSA && !item->batch->jws) {
        result = bytes_of(der, ecdsa_to_der(result, der));
        REQUIRE(result.size > 0, ERR_PROTOCOL);
    }
    return replace(&item->data, result, bytes_of(NULL, 0));
}

bool item_complete(struct item *item, enum err e, struct bytes result)
{
    const enum ringkeep_operation operation = item->use.operation;
    if (operation == RINGKEEP_VERIFY) {
        item->valid = e == ERR_OK;
        if (e == ERR_SIGNATURE_INVALID || e == ERR_SIGNATURE_LENGTH) {
            e = ERR_OK;
        }
    } else if (e == ERR_OK) {
        e = keep_result(item, result);
    } else if (operation == RINGKEEP_DECRYPT && (e == ERR_BAD_TAG || e == ERR_DATA_INVALID)) {
        if (tries_oaep_first(item)) {
            item->not_oaep = true;
            ringkeep_data_free(&item->parameter);
            return true;
        }
        e = refuse(item, "message authentication failed:",
                   "the ciphertext, key, context or associated data is wrong; if the key was also "
                   "rotated in another keyring, clone it from there and use its conflict copy");
    }
    item->error = e;
    if (e != ERR_OK && call_status_of(e) != 400) {
        item->batch->unavailable = e;
    }
    item->decrypted = true;
    return e == ERR_OK && operation == RINGKEEP_DECRYPT && item->batch->use == USE_REWRAP;
}
