/* SPDX-License-Identifier: Apache-2.0 */
/* A module for tests. The first byte of its input selects a behavior. Most first change the state,
 * which a failed call must discard. */
#include "ringkeep_fm.h"

static uint8_t input[128], out[RK_DATA_MAX + 1];
static volatile unsigned calls;
static unsigned (*volatile indirect)(unsigned);

static unsigned recurse(unsigned n)
{
    return indirect(n + 1) + calls;
}

static bool grow(size_t pages)
{
#ifdef __wasm__
    return __builtin_wasm_memory_grow(0, pages) != SIZE_MAX;
#else
    return pages == 0;
#endif
}

static void report(int value)
{
    out[0] = (uint8_t)value;
    rk_output(out, 1);
}

/* Key 0 is an EC key, and key 1 an AES key. */
static bool use_keys(void)
{
    uint8_t iv[16], signature[64], sealed[16];
    return rk_key_count() == 2 && rk_random(iv, 16) == 16 &&
           rk_sign(0, RK_ECDSA_SHA256, NULL, 0, iv, 16, signature, 64) == 64 &&
           rk_verify(0, RK_ECDSA_SHA256, NULL, 0, iv, 16, signature, 64) == 0 &&
           rk_verify(0, RK_ECDSA_SHA256, NULL, 0, iv, 15, signature, 64) < 0 &&
           rk_encrypt(1, RK_AES_CBC_PAD, iv, 16, "text", 4, sealed, 16) == 16 &&
           rk_decrypt(1, RK_AES_CBC_PAD, iv, 16, sealed, 16, out, 16) == 4 &&
           memcmp(out, "text", 4) == 0 &&
           rk_sign(2, RK_ECDSA_SHA256, NULL, 0, iv, 16, signature, 64) < 0;
}

/* For the input "zSIZE TEXT", repeats TEXT in a state of SIZE bytes, and signs. The memory then
 * grows, so that the interpreter moves it. */
static void fill_state(size_t input_size)
{
    const char *at = (const char *)input + 1, *end = (const char *)input + input_size;
    uint64_t size = 0;
    if (!rk_read_number(&at, end, &size) || at == end || size > sizeof out) {
        __builtin_trap();
    }
    for (size_t i = 0; i < size; i++) {
        out[i] = (uint8_t)at[i % (size_t)(end - at)];
    }
    rk_state_set(out, (size_t)size);
    rk_sign_result(0, RK_ECDSA_SHA256, NULL, 0, input, 1);
    (void)grow(1);
}

static void misbehave(void)
{
    rk_state_set("\xff", 1);
    indirect = recurse;
    switch (input[0]) {
        case 'l':
            for (;;) {
                calls++;
            }
        case 'h':
            for (;;) {
                (void)rk_random(out, 1);
            }
        case 'r': report((int)recurse(0)); break;
        case 'p': rk_output(out, SIZE_MAX); break;
        case 'o': rk_output(out, sizeof out); break;
        case 'b': rk_state_set(out, RK_STATE_MAX + 1); break;
        case 'n':
            rk_refuse(RK_TEXT("no\033[0m"));
            report(1);
            break;
        case '1': rk_sign_result(1, RK_ECDSA_SHA256, NULL, 0, input, 1); break;
        default: __builtin_trap();
    }
}

void rk_main(void)
{
    const int size = rk_input(input, sizeof input);
    switch (input[0]) {
        case 's': rk_sign_result(0, RK_ECDSA_SHA256, NULL, 0, input, (size_t)size); break;
        case 'f': report((int)calls++); break;
        case 'g': report(grow(255) && !grow(1)); break;
        case 'k': report(use_keys()); break;
        case 'w': rk_output(out, RK_DATA_MAX); break;
        case 'z': fill_state((size_t)size); break;
        case 'v': rk_output(out, (size_t)rk_state_get(out, sizeof out)); break;
        case 'c':
            (void)rk_state_get(out, 1);
            report(out[0] + 1);
            rk_state_set(out, 1);
            break;
        default: misbehave();
    }
}
