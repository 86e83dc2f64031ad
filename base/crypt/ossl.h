/* SPDX-License-Identifier: Apache-2.0 */
/* Internal to base/crypt: the private OpenSSL library context, which an application's providers and
 * default properties do not affect, and the handling of the thread's error queue. This header needs
 * no OpenSSL header. */
#ifndef RINGKEEP_BASE_CRYPT_OSSL_H
#define RINGKEEP_BASE_CRYPT_OSSL_H

#include "base/err.h"

struct ossl_lib_ctx_st;
struct evp_md_st;

/* Return the library context and its SHA-256. Both are valid after crypt_init and never freed. */
struct ossl_lib_ctx_st *crypt_ossl_library(void);
const struct evp_md_st *crypt_ossl_sha256(void);

/* crypt_ossl_mark gives the thread an empty error queue, and crypt_ossl_unmark restores the
 * application's. A fork waits for crypt_ossl_unmark (gate.h). Usage:
 *   CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark(); */
void *crypt_ossl_mark(void);
void crypt_ossl_unmark(void **mark);
#define CRYPT_ERRORS_SCOPED __attribute__((cleanup(crypt_ossl_unmark))) __attribute__((unused)) void

static inline enum err from_ossl(int rc)
{
    REQUIRE(rc == 1, ERR_CRYPTO);
    return ERR_OK;
}

/* Makes an encrypted key fail to load, where OpenSSL would prompt on the terminal. */
static inline int crypt_ossl_no_password(char *out, int size, int writing, void *arg)
{
    (void)out, (void)size, (void)writing, (void)arg;
    return -1;
}

#endif
