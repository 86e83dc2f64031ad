/* SPDX-License-Identifier: Apache-2.0 */
/* AES-XTS (IEEE 1619) from the middle of a data unit. Block j is masked with E(tweak) * x^j, so a
 * chunk that starts there equals a data unit with the tweak D(E(tweak) * x^j), which OpenSSL's XTS
 * can process. That tweak is secret. */
#include <string.h>

#include "hsm-sim/core/mechanism/internal.h"

static void power_of_x(uint64_t n, uint8_t out[MECH_BLOCK])
{
    uint8_t square[MECH_BLOCK] = { 2 };
    memset(out, 0, MECH_BLOCK);
    out[0] = 1;
    for (; n > 0; n /= 2) {
        if (n % 2 == 1) {
            mech_field_multiply(out, square);
        }
        mech_field_multiply(square, square);
    }
}

static enum err tweak_at(struct mech *m,
                         const struct mech_call *c,
                         uint64_t block,
                         uint8_t out[MECH_BLOCK])
{
    const size_t half = c->key->material.size / 2;
    const struct bytes key = bytes_of(c->key->material.data + half, half);
    uint8_t mask[MECH_BLOCK];
    memcpy(mask, c->parameter.data, sizeof mask);
    power_of_x(block, out);
    TRY(mech_aes_block(m, key, 1, mask));
    mech_field_multiply(out, mask);
    bytes_wipe(mask, sizeof mask);
    return mech_aes_block(m, key, 0, out);
}

enum err mech_xts_stream_chunk(struct mech *m,
                               enum mech_op op,
                               struct mech_call *c,
                               uint64_t offset)
{
    uint8_t tweak[MECH_BLOCK] = { 0 };
    struct mech_call moved = *c;
    if (c->parameter.size != MECH_BLOCK) {
        return ERR_MECHANISM_PARAM;
    }
    if (offset % MECH_BLOCK != 0 || offset > LIMIT_DATA_XTS ||
        c->data.size > LIMIT_DATA_XTS - offset) {
        return ERR_DATA_LENGTH;
    }
    moved.parameter = bytes_of(tweak, sizeof tweak);
    enum err e = tweak_at(m, c, offset / MECH_BLOCK, tweak);
    if (e == ERR_OK) {
        e = mech_run(m, op, &moved);
    }
    bytes_wipe(tweak, sizeof tweak);
    c->size = moved.size;
    return e;
}
