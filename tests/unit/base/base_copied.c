/* SPDX-License-Identifier: Apache-2.0 */
/* Simulates a cloned or rolled-back machine: two processes continue from the same state of
 * OpenSSL's random generators. OpenSSL detects a fork by the process id, so the test keeps that id
 * constant. */
#include <criterion/criterion.h>
#include <openssl/rand.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/crypt/fresh.h"
#include "hsm-sim/core/fastkey/fastkey.h"

TestSuite(base_copied, .timeout = 120);

#define GENERATED 32u

static bool pid_frozen;

/* Overrides libc's getpid, for OpenSSL's calls too. */
__attribute__((visibility("default"))) pid_t getpid(void)
{
    return pid_frozen ? 4711 : (pid_t)syscall(SYS_getpid);
}

typedef enum err (*generate_cb)(uint8_t out[GENERATED]);

static enum err raw_openssl_random(uint8_t out[GENERATED])
{
    return RAND_priv_bytes(out, GENERATED) == 1 ? ERR_OK : ERR_CRYPTO;
}

static enum err secret_key(uint8_t out[GENERATED])
{
    return crypt_random(out, GENERATED);
}

static enum err gcm_iv(uint8_t out[GENERATED])
{
    return crypt_iv(out);
}

static enum err seal_nonce(uint8_t out[GENERATED])
{
    return crypt_nonce(out, CRYPT_NONCE);
}

static enum err ec_pair(uint8_t out[GENERATED])
{
    struct fastkey_ec *f = NULL;
    uint8_t material[FASTKEY_EC_MATERIAL];
    TRY(fastkey_ec_open(&f));
    const enum err e = fastkey_ec_generate(f, SEAL_CURVE_P256, material);
    memcpy(out, material, GENERATED);
    fastkey_ec_close(f);
    return e;
}

static enum err ed_pair(uint8_t out[GENERATED])
{
    struct fastkey_ecx *f = NULL;
    uint8_t material[FASTKEY_ECX_MATERIAL];
    TRY(fastkey_ecx_open(&f));
    const enum err e = fastkey_ecx_generate(f, SEAL_CURVE_ED25519, material);
    memcpy(out, material, GENERATED);
    fastkey_ecx_close(f);
    return e;
}

static bool always_continue(void *arg)
{
    (void)arg;
    return true;
}

static enum err rsa_pair(uint8_t out[GENERATED])
{
    static uint8_t material[FASTKEY_RSA_MATERIAL];
    const struct fastkey_progress progress = { always_continue, NULL };
    TRY(fastkey_rsa_generate(2048, 65537, &progress, material));
    memcpy(out, material, GENERATED);
    return ERR_OK;
}

/* Runs `generate` in a forked copy of this process, and returns its output in `out`. */
static void generate_in_copy(generate_cb generate, uint8_t out[GENERATED])
{
    int ends[2];
    int status = 0;
    cr_assert_eq(pipe(ends), 0);
    const pid_t copy = fork();
    if (copy == 0) {
        uint8_t generated[GENERATED] = { 0 };
        const bool good = generate(generated) == ERR_OK &&
                          write(ends[1], generated, GENERATED) == (ssize_t)GENERATED;
        _exit(good ? 0 : 1);
    }
    cr_assert_gt(copy, 0);
    cr_assert_eq(read(ends[0], out, GENERATED), (ssize_t)GENERATED);
    cr_assert_eq(waitpid(copy, &status, 0), copy);
    cr_expect_eq(status, 0);
    (void)close(ends[0]);
    (void)close(ends[1]);
}

static bool copies_generate_the_same(generate_cb generate)
{
    uint8_t generated[2][GENERATED];
    generate_in_copy(generate, generated[0]);
    generate_in_copy(generate, generated[1]);
    return memcmp(generated[0], generated[1], GENERATED) == 0;
}

Test(base_copied, cloned_machines_generate_different_keys_and_ivs)
{
    uint8_t scrap[GENERATED];
    cr_assert_eq(crypt_init(), ERR_OK);
    pid_frozen = true;
    cr_assert_eq(raw_openssl_random(scrap), ERR_OK);
    cr_assert_eq(secret_key(scrap), ERR_OK);
    cr_assert(copies_generate_the_same(raw_openssl_random),
              "the state is the same in both, or this shows nothing");
    cr_expect_not(copies_generate_the_same(secret_key));
    cr_expect_not(copies_generate_the_same(gcm_iv));
    cr_expect_not(copies_generate_the_same(seal_nonce));
    cr_expect_not(copies_generate_the_same(ec_pair));
    cr_expect_not(copies_generate_the_same(ed_pair));
    cr_expect_not(copies_generate_the_same(rsa_pair));
    pid_frozen = false;
}
