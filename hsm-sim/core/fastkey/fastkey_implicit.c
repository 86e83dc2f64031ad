/* SPDX-License-Identifier: Apache-2.0 */
/* PKCS#1 v1.5 decryption with implicit rejection, matching draft-irtf-cfrg-rsa-guidance and OpenSSL
 * 3.2 byte for byte (docs/internals/decisions.md). An invalid ciphertext
 * yields a deterministic message that depends on the key, so an attacker without the key cannot
 * distinguish it from a valid one (Bleichenbacher).
 *
 * `em` is secret. No branch or address depends on it until the message size is known, which the
 * caller learns anyway. */
#include "hsm-sim/core/fastkey/fastkey.h"

#include <assert.h>
#include <string.h>

#include "base/crypt/crypt.h"
#include "base/crypt/digest.h"

#define LENGTHS 128u /* candidates for the length of the synthetic message */
#define PS_MIN 8u    /* minimum bytes of valid padding */
#define PREFIX 2u    /* the leading bytes 00 02 */
#define MAC 32u

struct scratch {
    uint8_t kdk[MAC];
    uint8_t synthetic[FASTKEY_RSA_BYTES];
    uint8_t lengths[2 * LENGTHS];
    uint8_t mixed[FASTKEY_RSA_BYTES];
};
WIPE_FUNCTION(wipe_scratch, struct scratch)
#define SCRATCH_SCOPED __attribute__((cleanup(wipe_scratch))) struct scratch

/* Keeps the compiler from turning the masks below (all ones or zero) into branches. */
static uint32_t barrier(uint32_t a)
{
    __asm__("" : "+r"(a));
    return a;
}
static uint32_t is_negative(uint32_t a)
{
    return barrier(0u - (a >> 31));
}
/* Both arguments must be below 2^31. */
static uint32_t is_below(uint32_t a, uint32_t b)
{
    return is_negative(a - b);
}
static uint32_t is_zero(uint32_t a)
{
    return is_negative(~a & (a - 1u));
}
static uint32_t choose(uint32_t mask, uint32_t a, uint32_t b)
{
    return (mask & a) | (~mask & b);
}

/* KDK = HMAC-SHA256(SHA256(d), ciphertext), where d and the ciphertext are as long as n. */
static enum err make_kdk(const struct key_info *key, const uint8_t *in, size_t k, uint8_t kdk[MAC])
{
    uint8_t hash[DIGEST_SIZE];
    struct bytes d = bytes_of(key->material.data + k + 8, k);
    enum err e;
    digest_sha256(&d, 1, hash);
    e = crypt_hmac_sha256(bytes_of(hash, sizeof hash), bytes_of(in, k), kdk);
    bytes_wipe(hash, sizeof hash);
    return e;
}

/* PRF(kdk, label, size): HMAC(kdk, u16 i || label || u16 bits) for i from 0 on. */
static enum err prf(const uint8_t kdk[MAC], struct bytes label, uint8_t *out, size_t size)
{
    uint8_t in[2 + 8 + 2], block[MAC];
    size_t n = label.size;
    assert(n <= 8 && size * 8u <= UINT16_MAX);
    for (size_t i = 0; i * MAC < size; i++) {
        size_t left = size - i * MAC;
        in[0] = (uint8_t)(i >> 8);
        in[1] = (uint8_t)i;
        memcpy(in + 2, label.data, n);
        in[2 + n] = (uint8_t)(size * 8u >> 8);
        in[3 + n] = (uint8_t)(size * 8u);
        TRY(crypt_hmac_sha256(bytes_of(kdk, MAC), bytes_of(in, 4 + n), block));
        memcpy(out + i * MAC, block, left < MAC ? left : MAC);
    }
    bytes_wipe(block, sizeof block);
    return ERR_OK;
}

/* Returns the last candidate length below the limit, in constant time. */
static uint32_t synthetic_size(const uint8_t lengths[2 * LENGTHS], uint32_t limit)
{
    uint32_t mask = limit, size = 0;
    for (unsigned shift = 1; shift < 16; shift *= 2) {
        mask |= mask >> shift;
    }
    for (unsigned i = 0; i < 2 * LENGTHS; i += 2) {
        uint32_t candidate = ((uint32_t)lengths[i] << 8 | lengths[i + 1]) & mask;
        size = choose(is_below(candidate, limit), candidate, size);
    }
    return size;
}

/* Sets *start to the message's offset. Returns all ones if em is 00 02, 8+ nonzero bytes, 00. */
static uint32_t find_message(const uint8_t *em, uint32_t k, uint32_t *start)
{
    uint32_t found = 0, zero_at = 0;
    uint32_t good = is_zero(em[0]) & is_zero(em[1] ^ 2u);
    for (uint32_t i = PREFIX; i < k; i++) {
        uint32_t zero = is_zero(em[i]);
        zero_at = choose(~found & zero, i, zero_at);
        found |= zero;
    }
    good &= ~is_below(zero_at, PREFIX + PS_MIN);
    *start = zero_at + 1;
    return good;
}

enum err fastkey_rsa_unpad_type2(
    const struct key_info *key, const uint8_t *in, const uint8_t *em, uint8_t *out, size_t *size)
{
    SCRATCH_SCOPED r;
    size_t k = (key->bits + 7u) / 8u;
    uint32_t good, start;
    assert(key->class == SEAL_CLASS_PRIVATE && k <= FASTKEY_RSA_BYTES);
    TRY(make_kdk(key, in, k, r.kdk));
    TRY(prf(r.kdk, bytes_of_text("message"), r.synthetic, k));
    TRY(prf(r.kdk, bytes_of_text("length"), r.lengths, sizeof r.lengths));
    good = find_message(em, (uint32_t)k, &start);
    start =
        choose(good, start, (uint32_t)k - synthetic_size(r.lengths, (uint32_t)k - PREFIX - PS_MIN));
    for (size_t i = 0; i < k; i++) {
        r.mixed[i] = (uint8_t)choose(good, em[i], r.synthetic[i]);
    }
    *size = k - start; /* the length is public from here on */
    memcpy(out, r.mixed + start, *size);
    return ERR_OK;
}
