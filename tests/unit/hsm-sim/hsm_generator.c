/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the thread that generates large RSA keys (hsm-sim/core/worker/generator.h): one key at a
 * time, the deadline, validation of imported keys, and wiping. */
#include <criterion/criterion.h>
#include <poll.h>
#include <string.h>

#include "base/crypt/crypt.h"
#include "hsm-sim/limits.h"
#include "hsm-sim/core/fastkey/fastkey.h"
#include "hsm-sim/core/worker/generator.h"

#define E 65537u

/* Each reading of the generator's clock advances it by step_ms. */
static _Atomic uint64_t step_ms, elapsed_ms;

static uint64_t read_clock(void *impl)
{
    (void)impl;
    return (elapsed_ms += step_ms) * 1000000u;
}

static const struct clock stepping_clock = { .mono_ns = read_clock };
static struct worker_generator *generator;
static uint8_t key[FASTKEY_RSA_MATERIAL];

static void begin(void)
{
    cr_assert_eq(crypt_init(), ERR_OK);
    cr_assert_eq(worker_generator_open(&stepping_clock, &generator), ERR_OK);
}
static void end(void)
{
    worker_generator_close(generator);
}
TestSuite(hsm_generator, .init = begin, .fini = end, .timeout = 300);

static void wait_done(void)
{
    struct pollfd p = { .fd = worker_generator_fd(generator), .events = POLLIN };
    cr_assert_eq(poll(&p, 1, 250000), 1);
    cr_assert(worker_generator_done(generator));
}

/* Checks that `key` passes the validation of an imported RSA private key. */
static void expect_key(unsigned bits)
{
    struct key_info info = { .class = SEAL_CLASS_PRIVATE,
                             .type = SEAL_KEY_RSA,
                             .bits = (uint16_t)bits };
    const size_t k = bits / 8u;
    info.material = bytes_of(key, 2 * k + 8 + 5 * (k / 2));
    cr_expect_eq(fastkey_rsa_check(&info, NULL), ERR_OK);
}

Test(hsm_generator, a_generated_key_goes_only_to_the_request_that_claims_it)
{
    cr_assert_eq(worker_generator_rsa(generator, 2048, E, key), ERR_BUSY);
    cr_expect(worker_generator_began(generator));
    cr_expect_not(worker_generator_began(generator));
    wait_done();
    cr_expect_eq(worker_generator_rsa(generator, 2048, E, key), ERR_BUSY, "whoever else asks");
    worker_generator_claim(generator);
    cr_assert_eq(worker_generator_rsa(generator, 2048, E, key), ERR_OK);
    cr_expect_not(worker_generator_began(generator));
    expect_key(2048);
    worker_generator_forget(generator);
    cr_assert_eq(worker_generator_rsa(generator, 2048, E, key), ERR_BUSY,
                 "another one, not the same again");
    cr_expect(worker_generator_began(generator));
}

Test(hsm_generator, a_second_generation_does_not_start_while_one_is_running)
{
    cr_assert_eq(worker_generator_rsa(generator, 8192, E, key), ERR_BUSY);
    cr_assert(worker_generator_began(generator));
    cr_expect_eq(worker_generator_rsa(generator, 4096, E, key), ERR_BUSY);
    cr_expect_not(worker_generator_began(generator));
    /* Closing the generator aborts the 8192-bit generation, so the test does not wait for it. */
}

Test(hsm_generator, a_generation_times_out_and_the_next_one_succeeds)
{
    step_ms = LIMIT_KEYGEN_MS;
    cr_assert_eq(worker_generator_rsa(generator, 8192, E, key), ERR_BUSY);
    wait_done();
    worker_generator_claim(generator);
    cr_expect_eq(worker_generator_rsa(generator, 8192, E, key), ERR_TIMEOUT);
    worker_generator_forget(generator);
    step_ms = 0;
    cr_assert_eq(worker_generator_rsa(generator, 2048, E, key), ERR_BUSY);
    wait_done();
    worker_generator_claim(generator);
    cr_expect_eq(worker_generator_rsa(generator, 2048, E, key), ERR_OK);
    expect_key(2048);
}

#define SIZE_2048 (2u * 256 + 8 + 5 * 128)

/* Validates `key` in the background, as a parked request does. */
static enum err validate(void)
{
    cr_assert_eq(worker_generator_validate(generator, 2048, key, SIZE_2048), ERR_BUSY);
    cr_assert(worker_generator_began(generator));
    wait_done();
    cr_expect_eq(worker_generator_resumed(generator).size, 0, "no other request gets the key");
    cr_expect_eq(worker_generator_validate(generator, 2048, key, SIZE_2048), ERR_BUSY);
    worker_generator_claim(generator);
    const struct bytes copy = worker_generator_resumed(generator);
    cr_expect_eq(copy.size, SIZE_2048);
    cr_expect_eq(worker_generator_rsa(generator, 2048, E, key), ERR_BUSY, "it was not generated");
    const enum err e = worker_generator_validate(generator, 2048, key, SIZE_2048);
    worker_generator_forget(generator);
    cr_expect(bytes_all_zero(copy));
    return e;
}

Test(hsm_generator, an_imported_key_is_completed_and_validated_within_the_deadline)
{
    cr_assert_eq(worker_generator_rsa(generator, 2048, E, key), ERR_BUSY);
    wait_done();
    worker_generator_claim(generator);
    cr_expect_eq(worker_generator_resumed(generator).size, 0, "it was not imported");
    cr_assert_eq(worker_generator_rsa(generator, 2048, E, key), ERR_OK);
    worker_generator_forget(generator);
    memset(key + SIZE_2048 - 128, 0, 128);
    cr_expect_eq(validate(), ERR_OK);
    expect_key(2048);
    key[SIZE_2048 - 1] ^= 1;
    cr_expect_eq(validate(), ERR_ATTRIBUTE);
    key[SIZE_2048 - 1] ^= 1;
    step_ms = LIMIT_KEYGEN_MS;
    cr_expect_eq(validate(), ERR_TIMEOUT);
}
