/* SPDX-License-Identifier: Apache-2.0 */
/* A keyring's masking keys, which seal the blobs that applications keep. They are an annex section
 * wrapped under KK, so they need a login and are independent of the SMK. Thread-safe. */
#ifndef RINGKEEP_SKS_MASKING_H
#define RINGKEEP_SKS_MASKING_H

#include "base/crypt/crypt.h"
#include "sks/annex.h"

#define MASKING_KEYS 2u /* the current one and, during a rollover, the previous one */
struct masking_key {
    uint8_t id[ID_SIZE], key[CRYPT_KEY];
};
struct masking_keys {
    unsigned count;
    struct masking_key key[MASKING_KEYS];
};
void masking_wipe(struct masking_keys *keys);
#define MASKING_SCOPED __attribute__((cleanup(masking_wipe))) struct masking_keys

/* The plaintext encoding, which borrows from the keys. */
struct bytes masking_bytes(const struct masking_keys *keys);
enum err masking_decode(struct bytes plain, struct masking_keys *out) MUST_USE;

/* Whether the section holds masking keys under this keyring key, and not under an earlier one. */
bool masking_exists(struct bytes section, const uint8_t kk_id[ID_SIZE]);
/* Decrypts the masking keys. Succeeds with no keys if masking_exists is false. */
enum err masking_unwrap(struct bytes section,
                        const uint8_t kk_id[ID_SIZE],
                        const uint8_t kk[CRYPT_KEY],
                        struct masking_keys *out) MUST_USE;
/* Replaces the section, or removes it if there are no keys. */
enum err masking_wrap(const struct masking_keys *keys,
                      const uint8_t kk_id[ID_SIZE],
                      const uint8_t kk[CRYPT_KEY],
                      struct annex *annex) MUST_USE;

#endif
