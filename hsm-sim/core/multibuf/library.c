/* SPDX-License-Identifier: Apache-2.0 */
/* Loads Intel's crypto-mb library at run time and resolves its functions. */
#include "hsm-sim/core/multibuf/library.h"

#include <dlfcn.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#define NAME "libcrypto_mb.so.11"

#define AT(member) offsetof(struct multibuf_library, member)
#define CURVE_ROWS(curve, name)                                                                    \
    { "mbx_" name "_ecdsa_sign_mb8", AT(curve.sign) },                                             \
        { "mbx_" name "_ecdsa_verify_mb8", AT(curve.verify) },                                     \
        { "mbx_" name "_ecdh_mb8", AT(curve.agree) },                                              \
    {                                                                                              \
        "mbx_" name "_ecpublic_key_mb8", AT(curve.pair)                                            \
    }

static const struct {
    const char *name;
    size_t at;
} functions[] = {
    CURVE_ROWS(curve[MULTIBUF_P256], "nistp256"),
    CURVE_ROWS(curve[MULTIBUF_P384], "nistp384"),
    CURVE_ROWS(curve[MULTIBUF_P521], "nistp521"),
    { "mbx_rsa_private_crt_mb8", AT(rsa_private) },
    { "mbx_rsa_public_mb8", AT(rsa_public) },
    { "mbx_RSA_private_crt_Method", AT(rsa_private_method) },
    { "mbx_RSA_pub65537_Method", AT(rsa_public_method) },
    { "mbx_RSA_Method_BufSize", AT(rsa_scratch) },
};

/* Uses memcpy, because ISO C has no cast from a data pointer to a function pointer. */
static bool find(void *handle, const char *name, void *function)
{
    void *const found = dlsym(handle, name);
    memcpy(function, &found, sizeof found);
    return found != NULL;
}

static bool suits_processor(void *handle)
{
    int (*applicable)(uint64_t features) = NULL;
    return find(handle, "mbx_is_crypto_mb_applicable", &applicable) && applicable(0) != 0;
}

/* Loads a given file through /proc/self/fd, because the core's user may lack access to its path. */
static void *load(int file)
{
    char path[32] = NAME;
    if (file >= 0) {
        (void)snprintf(path, sizeof path, "/proc/self/fd/%d", file);
    }
    return dlopen(path, RTLD_NOW | RTLD_LOCAL);
}

enum err multibuf_library_open(int file, struct multibuf_library *out)
{
    *out = (struct multibuf_library){ .handle = load(file) };
    bool good = out->handle != NULL && suits_processor(out->handle);
    for (size_t i = 0; i < sizeof functions / sizeof functions[0] && good; i++) {
        good = find(out->handle, functions[i].name, (char *)out + functions[i].at);
    }
    if (!good) {
        multibuf_library_close(out);
    }
    REQUIRE(good, ERR_UNSUPPORTED);
    return ERR_OK;
}

void multibuf_library_close(struct multibuf_library *l)
{
    if (l->handle != NULL) {
        (void)dlclose(l->handle);
    }
    *l = (struct multibuf_library){ 0 };
}
