/* SPDX-License-Identifier: Apache-2.0 */
/* Saves a certificate in a client's directory. */
#include "client/base/owned_file.h"

#include "base/crypt/x509.h"

enum err owned_file_certificate(const char *path, struct bytes der)
{
    BUF_SCOPED pem = { 0 };
    TRY(x509_cert_pem(der, &pem));
    return owned_file_save(path, buf_bytes(&pem), 0644, 0);
}
