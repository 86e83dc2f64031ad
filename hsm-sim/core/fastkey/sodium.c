/* SPDX-License-Identifier: Apache-2.0 */
/* Loads libsodium at run time, so that neither the build nor a member requires it. */
#include "hsm-sim/core/fastkey/sodium.h"

#include <dlfcn.h>
#include <stdlib.h>
#include <string.h>

#include "hsm-sim/core/fastkey/fastkey.h"

#define SEED 32u
#define SIGNATURE 64u
#define STACK 16384u /* stack bytes to wipe; several times what signing uses */

struct sodium {
    void *handle;
    int (*init)(void);
    int (*sign)(uint8_t *signature,
                unsigned long long *signature_size,
                const uint8_t *message,
                unsigned long long size,
                const uint8_t *pair);
    int (*verify)(const uint8_t *signature,
                  const uint8_t *message,
                  unsigned long long size,
                  const uint8_t *public);
    void (*wipe_stack)(size_t size);
};

/* ISO C has no cast from a data pointer to a function pointer. */
static bool find(const struct sodium *s, const char *name, void *function)
{
    void *const found = dlsym(s->handle, name);
    memcpy(function, &found, sizeof found);
    return found != NULL;
}

struct sodium *sodium_library_open(void)
{
    struct sodium *s = calloc(1, sizeof *s);
    if (s == NULL) {
        return NULL;
    }
    /* The functions below are the same in both versions of the ABI. */
    static const char *const names[] = { "libsodium.so.26", "libsodium.so.23" };
    for (size_t i = 0; s->handle == NULL && i < sizeof names / sizeof names[0]; i++) {
        s->handle = dlopen(names[i], RTLD_NOW | RTLD_LOCAL);
    }
    if (s->handle == NULL || !find(s, "sodium_init", &s->init) ||
        !find(s, "crypto_sign_ed25519_detached", &s->sign) ||
        !find(s, "crypto_sign_ed25519_verify_detached", &s->verify) ||
        !find(s, "sodium_stackzero", &s->wipe_stack) || s->init() < 0) {
        sodium_library_close(s);
        return NULL;
    }
    return s;
}

void sodium_library_close(struct sodium *s)
{
    if (s != NULL && s->handle != NULL) {
        (void)dlclose(s->handle);
    }
    free(s);
}

enum err sodium_library_sign(const struct sodium *s,
                             const uint8_t pair[64],
                             struct bytes message,
                             uint8_t out[64])
{
    const int failed = s->sign(out, NULL, message.data, message.size, pair);
    s->wipe_stack(STACK); /* any trace of the nonce would reveal the key */
    fastkey_fault(out, SIGNATURE);
    if (failed != 0 || s->verify(out, message.data, message.size, pair + SEED) != 0) {
        bytes_wipe(out, SIGNATURE);
        return ERR_FAULT;
    }
    return ERR_OK;
}
