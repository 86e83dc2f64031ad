/* SPDX-License-Identifier: Apache-2.0 */
/* Checks that members with and without libsodium make the same Ed25519 signatures. */
#include <criterion/criterion.h>
#include <string.h>

#include "base/crypt/crypt.h"
#include "hsm-sim/core/fastkey/sodium.h"

static struct sodium *sodium;

static void begin(void)
{
    sodium = sodium_library_open();
    if (sodium == NULL) {
        cr_skip("libsodium is not installed");
    }
}
static void end(void)
{
    sodium_library_close(sodium);
}
TestSuite(kat_sodium, .init = begin, .fini = end, .timeout = 60);

Test(kat_sodium, libsodium_and_openssl_make_the_same_signatures)
{
    uint8_t pair[64], data[256], got[64], wanted[64];
    for (unsigned i = 0; i < sizeof data; i++) {
        const struct bytes message = bytes_of(i > 0 ? data : NULL, i);
        data[i] = (uint8_t)i;
        memset(pair, (int)i, 32);
        cr_assert_eq(ed25519_public(pair, pair + 32), ERR_OK);
        cr_assert_eq(ed25519_sign(pair, message, wanted), ERR_OK);
        cr_assert_eq(sodium_library_sign(sodium, pair, message, got), ERR_OK);
        cr_assert_eq(memcmp(got, wanted, sizeof got), 0, "%u", i);
    }
}

/* Two signatures of one message under different public halves would reveal the key. */
Test(kat_sodium, a_damaged_pair_yields_no_signature)
{
    uint8_t pair[64] = { 7 }, got[64];
    cr_assert_eq(ed25519_public(pair, pair + 32), ERR_OK);
    for (unsigned bit = 0; bit < 8 * sizeof pair; bit++) {
        pair[bit / 8] ^= (uint8_t)(1u << bit % 8);
        cr_assert_eq(sodium_library_sign(sodium, pair, bytes_of_text("text"), got), ERR_FAULT);
        cr_assert(bytes_all_zero(bytes_of(got, sizeof got)));
        pair[bit / 8] ^= (uint8_t)(1u << bit % 8);
    }
}
