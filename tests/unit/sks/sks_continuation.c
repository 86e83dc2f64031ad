/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the sealed state of multi-part operations against a known answer from an independent
 * implementation, and checks that only unmodified state opens. */
#include <criterion/criterion.h>
#include <string.h>

#include "sks/continuation.h"

static struct xaes *key;
static struct continuation of;
static uint8_t state[CONTINUATION_STATE], sealed[CONTINUATION_SIZE];

static void begin(void)
{
    uint8_t ck[CRYPT_KEY];
    memset(ck, 7, sizeof ck);
    cr_assert_eq(crypt_init(), ERR_OK);
    cr_assert_eq(xaes_open(ck, &key), ERR_OK);
    memset(&of, 0, sizeof of);
    memset(of.smk_id, 1, ID_SIZE);
    memset(of.keyring_id, 2, ID_SIZE);
    memset(of.object_id, 3, ID_SIZE);
    of.mechanism = 0x40;
    of.operation = CONTINUATION_SIGN;
    for (unsigned i = 0; i < sizeof state; i++) {
        state[i] = (uint8_t)i;
    }
    cr_assert_eq(continuation_seal(key, &of, state, sealed), ERR_OK);
}
static void end(void)
{
    xaes_close(key);
}
TestSuite(sks_continuation, .init = begin, .fini = end, .timeout = 60);

static enum err open_it(struct bytes b)
{
    uint8_t out[CONTINUATION_STATE];
    const enum err e = continuation_open(key, &of, b, out);
    if (e == ERR_OK) {
        cr_expect(memcmp(out, state, sizeof out) == 0);
    }
    return e;
}

/* The answers were computed with python3-cryptography from sks/continuation.h. */
Test(sks_continuation, the_continuation_key_and_sealed_state_match_the_known_answers)
{
#include "tests/vectors/continuation.inc"
    struct ticket t = { .role = 6, .epoch = 0x0102030405060708, .issued = 1, .expires = 2 };
    uint8_t ks[CRYPT_KEY], ck[CRYPT_KEY], nonce[CRYPT_NONCE], out[CONTINUATION_SIZE],
        wanted[CONTINUATION_SIZE];
    struct xaes *x = NULL;
    memset(ks, 0x11, sizeof ks);
    memset(t.kk, 0x22, sizeof t.kk);
    memset(t.keyring_id, 2, ID_SIZE);
    memset(t.kk_id, 0x44, ID_SIZE);
    memset(t.family, 0x55, ID_SIZE);
    memset(t.client_spki, 0x66, sizeof t.client_spki);
    memset(nonce, 0x77, sizeof nonce);
    cr_assert_eq(continuation_key(&t, ks, of.smk_id, ck), ERR_OK);
    cr_assert_eq(hex_to(key_of_login, wanted, CRYPT_KEY), ERR_OK);
    cr_expect(memcmp(ck, wanted, CRYPT_KEY) == 0, "the key of a login");
    cr_assert_eq(xaes_open(ck, &x), ERR_OK);
    cr_assert_eq(continuation_seal_with(x, &of, state, nonce, out), ERR_OK);
    cr_assert_eq(hex_to(known_sealed, wanted, CONTINUATION_SIZE), ERR_OK);
    cr_expect(memcmp(out, wanted, sizeof out) == 0, "the sealed state");
    xaes_close(x);
    memset(&t.kk, 0, sizeof t.kk);
    t.role = 0;
    cr_assert_eq(continuation_key(&t, ks, of.smk_id, ck), ERR_OK);
    cr_assert_eq(hex_to(key_of_public, wanted, CRYPT_KEY), ERR_OK);
    cr_expect(memcmp(ck, wanted, CRYPT_KEY) == 0, "the key of a public session");
}

Test(sks_continuation, every_flipped_bit_and_every_other_length_is_refused)
{
    cr_assert_eq(open_it(bytes_of(sealed, sizeof sealed)), ERR_OK);
    for (size_t bit = 0; bit < 8 * sizeof sealed; bit++) {
        sealed[bit / 8] ^= (uint8_t)(1u << bit % 8);
        cr_expect_neq(open_it(bytes_of(sealed, sizeof sealed)), ERR_OK, "bit %zu", bit);
        sealed[bit / 8] ^= (uint8_t)(1u << bit % 8);
    }
    for (size_t n = 0; n < sizeof sealed; n++) {
        cr_expect_neq(open_it(bytes_of(sealed, n)), ERR_OK, "length %zu", n);
    }
    cr_assert_eq(open_it(bytes_of(sealed, sizeof sealed)), ERR_OK);
}

Test(sks_continuation, a_continuation_is_bound_to_its_keyring_smk_key_mechanism_and_operation)
{
    const struct continuation good = of;
    of.keyring_id[0] ^= 1;
    cr_expect_eq(open_it(bytes_of(sealed, sizeof sealed)), ERR_WRONG_KEY);
    of = good;
    of.smk_id[15] ^= 1;
    cr_expect_eq(open_it(bytes_of(sealed, sizeof sealed)), ERR_WRONG_KEY);
    of = good;
    of.object_id[3] ^= 1;
    cr_expect_eq(open_it(bytes_of(sealed, sizeof sealed)), ERR_REFUSED);
    of = good;
    of.mechanism++;
    cr_expect_eq(open_it(bytes_of(sealed, sizeof sealed)), ERR_REFUSED);
    of = good;
    of.operation = CONTINUATION_VERIFY;
    cr_expect_eq(open_it(bytes_of(sealed, sizeof sealed)), ERR_REFUSED);
    of = good;
    sealed[CONTINUATION_SIZE - 1] ^= 1;
    cr_expect_eq(open_it(bytes_of(sealed, sizeof sealed)), ERR_BAD_TAG);
}

Test(sks_continuation, a_signing_continuation_must_name_a_key_and_a_digest_must_not)
{
    of.operation = CONTINUATION_DIGEST;
    cr_assert_eq(continuation_seal(key, &of, state, sealed), ERR_OK);
    cr_expect_eq(open_it(bytes_of(sealed, sizeof sealed)), ERR_MALFORMED);
    memset(of.object_id, 0, ID_SIZE);
    cr_assert_eq(continuation_seal(key, &of, state, sealed), ERR_OK);
    cr_expect_eq(open_it(bytes_of(sealed, sizeof sealed)), ERR_OK);
    of.operation = CONTINUATION_SIGN;
    cr_assert_eq(continuation_seal(key, &of, state, sealed), ERR_OK);
    cr_expect_eq(open_it(bytes_of(sealed, sizeof sealed)), ERR_MALFORMED);
}

Test(sks_continuation, the_continuation_key_differs_for_each_login_epoch_role_and_client)
{
    struct ticket t = { .role = 6, .epoch = 1 };
    uint8_t ks[CRYPT_KEY] = { 1 }, first[CRYPT_KEY], other[CRYPT_KEY];
    uint8_t *const changed[] = { t.kk, t.kk_id, t.family, t.client_spki, t.keyring_id, &t.role };
    cr_assert_eq(continuation_key(&t, ks, of.smk_id, first), ERR_OK);
    for (unsigned i = 0; i < sizeof changed / sizeof changed[0]; i++) {
        *changed[i] ^= 1;
        cr_assert_eq(continuation_key(&t, ks, of.smk_id, other), ERR_OK);
        cr_expect(memcmp(first, other, sizeof first) != 0, "%u", i);
        *changed[i] ^= 1;
    }
    t.epoch = 2;
    cr_assert_eq(continuation_key(&t, ks, of.smk_id, other), ERR_OK);
    cr_expect(memcmp(first, other, sizeof first) != 0);
    t.epoch = 1;
    cr_assert_eq(continuation_key(&t, ks, of.smk_id, other), ERR_OK);
    cr_expect(memcmp(first, other, sizeof first) == 0);
}
