/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the encodings of wrapped keys without a worker (hsm-sim/core/object/wrapping.h). */
#include <criterion/criterion.h>
#include <string.h>

#include "hsm-sim/core/object/wrapping.h"

/* Extra zero bytes after the padding must be refused, so that each key has only one encoding. */
Test(hsm_wrapping, trailing_bytes_after_a_wrapped_key_encoding_are_refused, .timeout = 10)
{
    static const uint8_t value[32] = { 1 };
    const struct key_info key = { .class = SEAL_CLASS_SECRET,
                                  .type = SEAL_KEY_AES,
                                  .bits = 256,
                                  .usage = SEAL_ENCRYPT,
                                  .material = { value, sizeof value } };
    uint8_t out[512] = { 0 };
    struct key_info back;
    size_t size = 0;
    cr_assert_eq(wrapping_encode_native(&key, out, sizeof out, &size), ERR_OK);
    cr_assert_eq(wrapping_decode_native(bytes_of(out, size), &back), ERR_OK);
    cr_expect(bytes_equal(back.material, key.material));
    for (size_t more = 1; more <= 8; more++) {
        cr_expect_neq(wrapping_decode_native(bytes_of(out, size + more), &back), ERR_OK, "%zu more",
                      more);
    }
}
