/* SPDX-License-Identifier: Apache-2.0 */
/* forks URI: behaves like a typical pre-fork server. Loads a key, signs, and forks children that
 * sign with the same key while the parent continues. Exits 0 if all succeed. */
#include <openssl/evp.h>
#include <openssl/store.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#define CHILDREN 4

static EVP_PKEY *load(const char *uri)
{
    EVP_PKEY *key = NULL;
    OSSL_STORE_CTX *store = OSSL_STORE_open(uri, NULL, NULL, NULL, NULL);
    while (store != NULL && key == NULL && !OSSL_STORE_eof(store)) {
        OSSL_STORE_INFO *info = OSSL_STORE_load(store);
        key = info == NULL ? NULL : OSSL_STORE_INFO_get1_PKEY(info);
        OSSL_STORE_INFO_free(info);
    }
    OSSL_STORE_close(store);
    return key;
}

static int sign(EVP_PKEY *key)
{
    unsigned char signature[1024];
    size_t size = sizeof(signature);
    EVP_MD_CTX *ctx = EVP_MD_CTX_new();
    const char *digest = EVP_PKEY_is_a(key, "ED25519") ? NULL : "SHA256";
    const int done = EVP_DigestSignInit_ex(ctx, NULL, digest, NULL, NULL, key, NULL) == 1 &&
                     EVP_DigestSign(ctx, signature, &size, (const unsigned char *)"text", 4) == 1;
    EVP_MD_CTX_free(ctx);
    return done;
}

int main(int count, char **argument)
{
    EVP_PKEY *key = count == 2 ? load(argument[1]) : NULL;
    int good = key != NULL && sign(key);
    printf("the parent: %d\n", good);
    fflush(stdout);
    for (int i = 0; i < CHILDREN; i++) {
        if (fork() == 0) {
            const int first = sign(key);
            _exit(first && sign(key) ? 0 : 1);
        }
        good = good && sign(key);
    }
    for (int i = 0; i < CHILDREN; i++) {
        int status = 1;
        (void)wait(&status);
        printf("a child: %d\n", status);
        good = good && status == 0;
    }
    EVP_PKEY_free(key);
    return good ? 0 : 1;
}
