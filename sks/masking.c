/* SPDX-License-Identifier: Apache-2.0 */
/* Wraps and unwraps masking keys: kk_id 16 || nonce 24 || sealed keys || tag 16. */
#include "sks/masking.h"

#include <string.h>

#include "base/wipe.h"

#define HEAD (ID_SIZE + CRYPT_NONCE)
_Static_assert(sizeof(struct masking_key) == ID_SIZE + CRYPT_KEY, "the struct is the encoding");

void masking_wipe(struct masking_keys *keys)
{
    bytes_wipe(keys, sizeof *keys);
}

struct bytes masking_bytes(const struct masking_keys *keys)
{
    return bytes_of(keys->key, keys->count * sizeof keys->key[0]);
}

static enum err take_count(size_t size, struct masking_keys *out)
{
    if (size > sizeof out->key || size % sizeof out->key[0] != 0) {
        return ERR_BAD_CONTENT;
    }
    out->count = (unsigned)(size / sizeof out->key[0]);
    return ERR_OK;
}

enum err masking_decode(struct bytes plain, struct masking_keys *out)
{
    TRY(take_count(plain.size, out));
    bytes_copy(out->key, plain);
    return ERR_OK;
}

bool masking_exists(struct bytes section, const uint8_t kk_id[ID_SIZE])
{
    return section.size > HEAD + CRYPT_TAG && id_equal(section.data, kk_id);
}

static enum err wrapping_key(const uint8_t kk[CRYPT_KEY], uint8_t out[CRYPT_KEY])
{
    const struct bytes none = bytes_of(NULL, 0);
    return crypt_hk(bytes_of(kk, CRYPT_KEY), none, "masking-wrap", none, out, CRYPT_KEY);
}

enum err masking_unwrap(struct bytes section,
                        const uint8_t kk_id[ID_SIZE],
                        const uint8_t kk[CRYPT_KEY],
                        struct masking_keys *out)
{
    KEY_SCOPED(key);
    masking_wipe(out);
    if (!masking_exists(section, kk_id)) {
        return ERR_OK;
    }
    const struct bytes sealed = bytes_of(section.data + HEAD, section.size - HEAD - CRYPT_TAG);
    TRY(take_count(sealed.size, out));
    TRY(wrapping_key(kk, key));
    return xaes_unseal_once(key, section.data + ID_SIZE, bytes_of(kk_id, ID_SIZE), sealed,
                            sealed.data + sealed.size, (uint8_t *)out->key);
}

enum err masking_wrap(const struct masking_keys *keys,
                      const uint8_t kk_id[ID_SIZE],
                      const uint8_t kk[CRYPT_KEY],
                      struct annex *annex)
{
    KEY_SCOPED(key);
    uint8_t section[HEAD + sizeof keys->key + CRYPT_TAG];
    const struct bytes plain = masking_bytes(keys);
    if (keys->count == 0) {
        annex_remove(annex, ANNEX_MASKING_KEY);
        return ERR_OK;
    }
    memcpy(section, kk_id, ID_SIZE);
    TRY(crypt_nonce(section + ID_SIZE, CRYPT_NONCE));
    TRY(wrapping_key(kk, key));
    TRY(xaes_seal_once(key, section + ID_SIZE, bytes_of(kk_id, ID_SIZE), plain, section + HEAD,
                       section + HEAD + plain.size));
    return annex_put(annex, ANNEX_MASKING_KEY, bytes_of(section, HEAD + plain.size + CRYPT_TAG));
}
