/* SPDX-License-Identifier: Apache-2.0 */
/* Confines a Crypto User to session keys, and keeps it from reading a wrapped key. */
#include "hsm-sim/core/worker/crypto_user.h"

#include "proto/key/narrowing.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"

/* The modes that run AES only forward, and so cannot undo AES key wrap. */
static const uint64_t forward_modes[] = { CKM_AES_CTR, CKM_AES_GCM, CKM_AES_CCM };
#define FORWARD_MODES (sizeof forward_modes / sizeof forward_modes[0])

enum err crypto_user_may_write(const struct session_keys *keys, unsigned kind)
{
    REQUIRE(!crypto_user_is(keys) || kind == BLOB_SESSION, ERR_ROLE);
    return ERR_OK;
}

enum err crypto_user_may_change(const struct session_keys *keys, struct bytes blob)
{
    struct blob_header header;
    TRY(worker_blob_error(blob_parse(blob, &header)));
    return crypto_user_may_write(keys, header.kind);
}

static bool is_forward_mode(uint64_t mechanism)
{
    for (size_t i = 0; i < FORWARD_MODES; i++) {
        if (forward_modes[i] == mechanism) {
            return true;
        }
    }
    return false;
}

/* The output of CKM_RSA_AES_KEY_WRAP begins with its temporary AES key under OAEP. Unwrapped alone,
 * that key would decrypt the rest block by block. */
enum err crypto_user_limit_unwrapped(const struct key_use *by,
                                     uint64_t mechanism,
                                     struct buf *template)
{
    uint8_t list[sizeof forward_modes];
    struct bytes given = { 0 };
    if (!crypto_user_is(by->keys) || mechanism != CKM_RSA_PKCS_OAEP ||
        !key_allows_mechanism(by->info, CKM_RSA_AES_KEY_WRAP) ||
        template_u64_or_zero(buf_bytes(template), CKA_KEY_TYPE) != CKK_AES) {
        return ERR_OK;
    }
    (void)!template_get(buf_bytes(template), CKA_ALLOWED_MECHANISMS, &given);
    for (size_t at = 0; at + sizeof(uint64_t) <= given.size; at += sizeof(uint64_t)) {
        REQUIRE(is_forward_mode(get_u64(given.data + at)), ERR_TEMPLATE);
    }
    if (given.size >= sizeof(uint64_t)) {
        return ERR_OK;
    }
    for (size_t i = 0; i < FORWARD_MODES; i++) {
        put_u64(list + i * sizeof(uint64_t), forward_modes[i]);
    }
    TRY(narrowing_add(template, narrowing_note(CKA_ALLOWED_MECHANISMS, NARROWING_CRYPTO_USER)));
    return template_put(template, CKA_ALLOWED_MECHANISMS, bytes_of(list, sizeof list));
}
