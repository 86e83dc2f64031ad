/* SPDX-License-Identifier: Apache-2.0 */
/* The interface of a Ringkeep functionality module (docs/tutorials/first-module.md).
 *
 * A module defines rk_main, which runs once for each call, always on fresh memory. There is no C
 * library. Functions that return int return a length, 0, or a negative Ringkeep error code. A
 * buffer outside the module's memory, or an argument above its limit, fails the call. */
#ifndef RINGKEEP_FM_H
#define RINGKEEP_FM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define RK_DATA_MAX 16384 /* maximum size of the input, the output and any argument */
#define RK_STATE_MAX 16384
#define RK_TEXT_MAX 200

/* Any other mechanism of the core works by its PKCS#11 number. */
#define RK_SHA256_RSA_PKCS 0x40
#define RK_SHA256 0x250
#define RK_SHA256_HMAC 0x251
#define RK_SHA3_256 0x2b0
#define RK_ECDSA 0x1041
#define RK_ECDSA_SHA256 0x1044
#define RK_EDDSA 0x1057
#define RK_AES_CBC_PAD 0x1085

#ifdef __wasm__
#define RK_IMPORT(name) __attribute__((import_module("ringkeep"), import_name(#name)))
__attribute__((export_name("rk_main"))) void rk_main(void);
#else /* for unit tests on the host, which define the imports themselves */
#define RK_IMPORT(name)
void rk_main(void);
#endif

/* Expands a string literal to the two arguments of rk_refuse or rk_audit. */
#define RK_TEXT(literal) "" literal, sizeof(literal) - 1

/* Copies the caller's input and returns its length, or an error if it does not fit. */
RK_IMPORT(input) int rk_input(void *buffer, size_t capacity);
/* Returns how many keys the caller named. Handles start at 0; only key 0 may be a bound key. */
RK_IMPORT(key_count) int rk_key_count(void);
/* The core's Unix time when the call arrived. Another member's clock may be behind it. */
RK_IMPORT(time) uint64_t rk_time(void);

/* These three set the result, which takes effect when rk_main returns. The last call wins, except
 * that rk_refuse is final and discards any new state. */
RK_IMPORT(output) void rk_output(const void *data, size_t size);
RK_IMPORT(refuse) void rk_refuse(const char *reason, size_t size);
/* Makes a signature the call's output. The module never sees it. This is faster than rk_sign. */
RK_IMPORT(sign_result)
void rk_sign_result(int key,
                    uint32_t mechanism,
                    const void *parameter,
                    size_t parameter_size,
                    const void *data,
                    size_t size);

/* The module has a separate state for each key passed as key 0, and one for calls without a key. A
 * state starts empty. The caller gets the result only after a majority has committed the new state.
 * If another call changed it first, the result is discarded and rk_main runs again. */
RK_IMPORT(state_get) int rk_state_get(void *buffer, size_t capacity);
RK_IMPORT(state_set) void rk_state_set(const void *data, size_t size);

/* The rest are requests to the core, at most 64 per call, with the caller's rights. Parameters are
 * encoded as by ringkeep_parameter_* in ringkeep.h. */
RK_IMPORT(sign)
int rk_sign(int key,
            uint32_t mechanism,
            const void *parameter,
            size_t parameter_size,
            const void *data,
            size_t size,
            void *out,
            size_t capacity);
/* Returns 0 if the signature is valid. */
RK_IMPORT(verify)
int rk_verify(int key,
              uint32_t mechanism,
              const void *parameter,
              size_t parameter_size,
              const void *data,
              size_t size,
              const void *signature,
              size_t signature_size);
RK_IMPORT(encrypt)
int rk_encrypt(int key,
               uint32_t mechanism,
               const void *parameter,
               size_t parameter_size,
               const void *data,
               size_t size,
               void *out,
               size_t capacity);
RK_IMPORT(decrypt)
int rk_decrypt(int key,
               uint32_t mechanism,
               const void *parameter,
               size_t parameter_size,
               const void *data,
               size_t size,
               void *out,
               size_t capacity);
RK_IMPORT(digest)
int rk_digest(uint32_t mechanism, const void *data, size_t size, void *out, size_t capacity);
RK_IMPORT(random) int rk_random(void *buffer, size_t size);
/* Writes to the audit log at once, even if the call later fails. Returns an error if the Auditor
 * has not selected the class `external`, or beyond 32 notes per second and client. */
RK_IMPORT(audit) int rk_audit(const char *text, size_t size);

/* Reads a decimal number of up to 18 digits and the space after it, and advances *at. */
static inline bool rk_read_number(const char **at, const char *end, uint64_t *out)
{
    const char *p = *at;
    for (*out = 0; p < end && p - *at < 18 && *p >= '0' && *p <= '9'; p++) {
        *out = *out * 10 + (uint64_t)(*p - '0');
    }
    if (p == *at || p == end || *p != ' ') {
        return false;
    }
    *at = p + 1;
    return true;
}

#ifdef __wasm__
/* The compiler emits calls to these. */
__attribute__((weak)) void *memcpy(void *to, const void *from, size_t size)
{
    for (size_t i = 0; i < size; i++) {
        ((uint8_t *)to)[i] = ((const uint8_t *)from)[i];
    }
    return to;
}

__attribute__((weak)) void *memmove(void *to, const void *from, size_t size)
{
    for (size_t i = 0; i < size; i++) {
        const size_t at = to < from ? i : size - 1 - i;
        ((uint8_t *)to)[at] = ((const uint8_t *)from)[at];
    }
    return to;
}

__attribute__((weak)) void *memset(void *to, int value, size_t size)
{
    for (size_t i = 0; i < size; i++) {
        ((uint8_t *)to)[i] = (uint8_t)value;
    }
    return to;
}

__attribute__((weak)) int memcmp(const void *a, const void *b, size_t size)
{
    int order = 0;
    for (size_t i = 0; i < size && order == 0; i++) {
        order = ((const uint8_t *)a)[i] - ((const uint8_t *)b)[i];
    }
    return order;
}
#else
#include <string.h>
#endif

#endif
