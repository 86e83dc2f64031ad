/* SPDX-License-Identifier: Apache-2.0 */
/* Encrypts data to a public key, using an ephemeral key, and decrypts it. */
#include "base/crypt/key_box.h"

#include "base/wipe.h"

static const uint8_t used_once[12]; /* a zero IV is safe: the key is used once */

enum err key_box_seal(const struct hybrid_use *use,
                      struct hybrid_public to,
                      const uint8_t *ephemeral,
                      struct bytes clear,
                      struct bytes plain,
                      uint8_t *out)
{
    KEY_SCOPED(generated);
    KEY_SCOPED(k);
    uint8_t *body = out + hybrid_share_size(to.kem != NULL);
    if (ephemeral == NULL) {
        TRY(crypt_random(generated, sizeof(generated)));
        ephemeral = generated;
    }
    TRY(hybrid_send(to, ephemeral, use, out, k));
    return gcm_seal(k, used_once, clear, plain, body, body + plain.size);
}

enum err key_box_open(const struct hybrid_use *use,
                      struct hybrid_private own,
                      struct bytes clear,
                      struct bytes sealed,
                      uint8_t *out)
{
    KEY_SCOPED(k);
    const uint8_t *body = sealed.data + hybrid_share_size(own.seed != NULL);
    const size_t size = sealed.size - key_box_around(own.seed != NULL);
    TRY(hybrid_receive(own, sealed.data, use, k));
    return gcm_unseal(k, used_once, clear, bytes_of(body, size), body + size, out);
}
