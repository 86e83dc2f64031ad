/* SPDX-License-Identifier: Apache-2.0 */
/* Tells how this machine's OpenSSL applications reach a PKCS#11 module. */
#ifndef RINGKEEP_BASE_CRYPT_PKCS11_PROVIDER_H
#define RINGKEEP_BASE_CRYPT_PKCS11_PROVIDER_H

#include <stdbool.h>

/* True if the PKCS#11 provider is installed, or if this OpenSSL has no engines. Loads nothing. */
bool pkcs11_provider_is_preferred(void);

#endif
