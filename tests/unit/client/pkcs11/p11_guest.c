/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the module inside an application that also uses OpenSSL, with its own providers and
 * errors. */
#include <criterion/criterion.h>
#include <openssl/conf.h>
#include <openssl/core_dispatch.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/provider.h>
#include <openssl/rsa.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/crypt/crypt.h"
#include "base/crypt/x509.h"
#include "tests/lib/fake/p11_fake.h"

TestSuite(p11_guest, .timeout = 60);

static struct p11_fake p;

/* -- the application's providers -- */

/* Counts provider queries per thread, because the fake members also use OpenSSL. */
static _Thread_local unsigned queries;
static CK_RV began = CKR_GENERAL_ERROR;

static const OSSL_ALGORITHM *query(void *context, int operation, int *no_cache)
{
    (void)context, (void)operation;
    queries++;
    *no_cache = 1; /* so that every fetch is counted */
    return NULL;
}

static int spy_init(const OSSL_CORE_HANDLE *handle,
                    const OSSL_DISPATCH *in,
                    const OSSL_DISPATCH **out,
                    void **context)
{
    static const OSSL_DISPATCH table[] = {
        { OSSL_FUNC_PROVIDER_QUERY_OPERATION, (void (*)(void))query }, { 0, NULL }
    };
    (void)in;
    *out = table;
    *context = (void *)(uintptr_t)handle;
    return 1;
}

static void exercise_module(void)
{
    CK_BYTE data[32] = { 1 }, out[64];
    CK_ULONG size = sizeof(out);
    CK_MECHANISM sha = { CKM_SHA256, NULL, 0 }, sha3 = { CKM_SHA3_256, NULL, 0 },
                 ecdsa = { CKM_ECDSA, NULL, 0 };
    cr_assert_eq(p.f->C_Initialize(NULL), CKR_OK);
    cr_assert_eq(p11_fake_connect(&p), CKR_OK);
    cr_expect_eq(p.f->C_DigestInit(p.session, &sha), CKR_OK);
    cr_expect_eq(p.f->C_Digest(p.session, data, sizeof(data), out, &size), CKR_OK);
    cr_expect_eq(p.f->C_DigestInit(p.session, &sha3), CKR_OK);
    cr_expect_eq(p.f->C_Digest(p.session, data, sizeof(data), out, &size), CKR_OK);
    size = sizeof(out);
    cr_expect_eq(p.f->C_SignInit(p.session, &ecdsa, 1), CKR_OK);
    (void)p.f->C_Sign(p.session, data, sizeof(data), out, &size);
    cr_expect_eq(p.f->C_Logout(p.session), CKR_OK);
}

/* A query of OpenSSL's pkcs11 provider would call back into the module while it initializes. */
Test(p11_guest, the_module_never_queries_the_providers_of_the_application)
{
    p11_fake_open(&p, bytes_of(NULL, 0), 1);
    cr_assert_eq(p.f->C_Finalize(NULL), CKR_OK);
    cr_assert_eq(OSSL_PROVIDER_add_builtin(NULL, "spy", spy_init), 1);
    OSSL_PROVIDER *spy = OSSL_PROVIDER_load(NULL, "spy");
    cr_assert_not_null(spy);
    queries = 0;
    exercise_module();
    cr_expect_eq(queries, 0, "%u times", queries);
    const pid_t child = fork();
    if (child == 0) {
        queries = 0;
        exercise_module();
        _exit(queries == 0 ? 0 : 1);
    }
    int status = -1;
    cr_assert_eq(waitpid(child, &status, 0), child);
    cr_expect_eq(status, 0, "a child did");
    p11_fake_close(&p);
    EVP_MD_free(EVP_MD_fetch(NULL, "SHA2-256", "provider=spy"));
    cr_expect_gt(queries, 0, "the program itself does ask it");
    cr_expect_eq(OSSL_PROVIDER_unload(spy), 1);
}

/* -- the application's error queue -- */

Test(p11_guest, the_module_preserves_the_openssl_error_queue)
{
    p11_fake_open(&p, bytes_of(NULL, 0), 1);
    cr_assert_eq(p.f->C_Finalize(NULL), CKR_OK);
    ERR_clear_error();
    ERR_raise_data(ERR_LIB_RSA, RSA_R_DATA_TOO_SMALL, "the first");
    cr_assert_eq(ERR_set_mark(), 1);
    cr_assert_eq(ERR_set_mark(), 1);
    ERR_raise_data(ERR_LIB_RSA, RSA_R_DATA_TOO_LARGE, "the %s", "second");
    cr_assert_eq(ERR_set_mark(), 1);
    exercise_module();
    cr_expect_eq(ERR_pop_to_mark(), 1, "the mark on the newest error is there");
    const char *text = NULL;
    int flags = 0;
    cr_expect_eq(ERR_GET_REASON(ERR_peek_last_error_data(&text, &flags)), RSA_R_DATA_TOO_LARGE);
    cr_expect_str_eq(text, "the second");
    cr_expect_eq(ERR_pop_to_mark(), 1, "the mark is there");
    cr_expect_eq(ERR_pop_to_mark(), 1, "and so is the second one on the same error");
    cr_expect_eq(ERR_GET_REASON(ERR_get_error()), RSA_R_DATA_TOO_SMALL);
    cr_expect_eq(ERR_get_error(), 0, "and none of ours");
    p11_fake_close(&p);
}

/* -- a configuration that loads the module ---------------------------------------------- */

/* Criterion initializes libgit2, which on Debian 14 loads OpenSSL's configuration before a test can
 * choose one. Criterion needs it only for diffs, which these assertions do not print. */
OS_EXPORTED int git_libgit2_init(void);
int git_libgit2_init(void)
{
    return 1;
}

static int again_init(const OSSL_CORE_HANDLE *handle,
                      const OSSL_DISPATCH *in,
                      const OSSL_DISPATCH **out,
                      void **context)
{
    CK_FUNCTION_LIST_PTR f = NULL;
    began = C_GetFunctionList(&f) == CKR_OK ? f->C_Initialize(NULL) : CKR_GENERAL_ERROR;
    return spy_init(handle, in, out, context);
}

static void write_text(const char *path, const char *text)
{
    FILE *file = fopen(path, "we");
    cr_assert_not_null(file);
    cr_assert(fputs(text, file) >= 0);
    cr_assert_eq(fclose(file), 0);
}

/* Creates the client identity in a child, so that OpenSSL stays uninitialized in this process. */
static void make_identity(void)
{
    int status = -1;
    const pid_t child = fork();
    if (child == 0) {
        _exit(x509_make_identity("client.key", "client.crt", "c") == ERR_OK ? 0 : 1);
    }
    cr_assert_eq(waitpid(child, &status, 0), child);
    cr_assert_eq(status, 0);
}

Test(p11_guest, reentrant_initialization_from_the_openssl_configuration_does_not_hang)
{
    char directory[] = "/tmp/p11_guest.XXXXXX";
    CK_FUNCTION_LIST_PTR f = NULL;
    cr_assert(mkdtemp(directory) != NULL && chdir(directory) == 0);
    make_identity();
    write_text("ringkeep.conf", "[client]\nca = client.crt\n[cluster]\nid = "
                                "00000000000000000000000000000001\nmember = 127.0.0.1:9\n");
    write_text("openssl.cnf", "openssl_conf = init\n[init]\nproviders = some\n[some]\nagain = "
                              "again\n[again]\nactivate = 1\n");
    cr_assert(setenv("RINGKEEP_CONF", "ringkeep.conf", 1) == 0 &&
              setenv("OPENSSL_CONF", "openssl.cnf", 1) == 0);
    cr_assert_eq(OSSL_PROVIDER_add_builtin(NULL, "again", again_init), 1);
    cr_assert_eq(C_GetFunctionList(&f), CKR_OK);
    const CK_RV rv = f->C_Initialize(NULL);
    cr_expect_eq(began, CKR_OK, "the provider: 0x%lx", began);
    cr_expect_eq(rv, CKR_CRYPTOKI_ALREADY_INITIALIZED, "the program: 0x%lx", rv);
    cr_expect_eq(f->C_Finalize(NULL), CKR_OK);
    for (const char *const *name = (const char *const[]){ "client.key", "client.crt",
                                                          "ringkeep.conf", "openssl.cnf", NULL };
         *name != NULL; name++) {
        (void)unlink(*name);
    }
    cr_expect_eq(rmdir(directory), 0);
}
