/* SPDX-License-Identifier: Apache-2.0 */
/* Searches for the PKCS#11 provider where OpenSSL does. */
#include "base/crypt/pkcs11_provider.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include <openssl/crypto.h>

#define FIRST_WITHOUT_ENGINES 4u

bool pkcs11_provider_is_preferred(void)
{
    if (OPENSSL_version_major() >= FIRST_WITHOUT_ENGINES) {
        return true;
    }
    const char *directory = getenv("OPENSSL_MODULES");
    if (directory == NULL) {
        directory = OPENSSL_info(OPENSSL_INFO_MODULES_DIR);
    }
    char path[PATH_MAX];
    struct stat status;
    return directory != NULL &&
           snprintf(path, sizeof path, "%s/pkcs11.so", directory) < (int)sizeof path &&
           stat(path, &status) == 0;
}
