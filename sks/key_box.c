/* SPDX-License-Identifier: Apache-2.0 */
/* Encrypts data to an X25519 public key, using an ephemeral key, and decrypts it. */
#include "sks/key_box.h"

#include <string.h>

#include "sks/wipe.h"

static const uint8_t used_once[12]; /* a zero IV is safe: the key is used once */

/* k = HK(X25519(e, AK), e_pub || AK's public part, label, "", 32) */
static enum err box_key(const char *label,
                        const uint8_t shared[32],
                        const uint8_t e_pub[32],
                        const uint8_t ak_pub[32],
                        uint8_t k[CRYPT_KEY])
{
    uint8_t salt[64];
    memcpy(salt, e_pub, 32);
    memcpy(salt + 32, ak_pub, 32);
    return crypt_hk(bytes_of(shared, 32), bytes_of(salt, sizeof(salt)), label, bytes_of(NULL, 0), k,
                    CRYPT_KEY);
}

enum err key_box_seal(const char *label,
                      const uint8_t ak_pub[32],
                      struct bytes clear,
                      struct bytes plain,
                      uint8_t *out)
{
    KEY_SCOPED(e_private);
    KEY_SCOPED(shared);
    KEY_SCOPED(k);
    TRY(crypt_random(e_private, sizeof(e_private)));
    TRY(x25519_public(e_private, out));
    TRY(x25519_shared(e_private, ak_pub, shared));
    TRY(box_key(label, shared, out, ak_pub, k));
    return gcm_seal(k, used_once, clear, plain, out + 32, out + 32 + plain.size);
}

enum err key_box_open(const char *label,
                      const uint8_t ak_private[32],
                      struct bytes clear,
                      struct bytes sealed,
                      uint8_t *out)
{
    KEY_SCOPED(shared);
    KEY_SCOPED(k);
    uint8_t ak_pub[32];
    const size_t size = sealed.size - KEY_BOX_AROUND;
    TRY(x25519_public(ak_private, ak_pub));
    TRY(x25519_shared(ak_private, sealed.data, shared));
    TRY(box_key(label, shared, sealed.data, ak_pub, k));
    return gcm_unseal(k, used_once, clear, bytes_of(sealed.data + 32, size),
                      sealed.data + 32 + size, out);
}
