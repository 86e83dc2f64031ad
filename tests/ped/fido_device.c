/* SPDX-License-Identifier: Apache-2.0 */
/* A preloaded stand-in for the libfido2 functions that talk to a device. A device is its path:
 * "old" lacks credProtect, and every PIN is "holder-secret". */
#include <fido.h>
#include <openssl/hmac.h>
#include <stdio.h>
#include <string.h>

static unsigned char name[32], allowed[32], secret[32];

static int check_pin(const char *pin)
{
    return pin != NULL && strcmp(pin, "holder-secret") == 0 ? FIDO_OK : FIDO_ERR_PIN_INVALID;
}

int fido_dev_open(fido_dev_t *device, const char *path)
{
    (void)device;
    (void)snprintf((char *)name, sizeof name, "%s", path);
    return FIDO_OK;
}

bool fido_dev_supports_cred_prot(const fido_dev_t *device)
{
    (void)device;
    return strcmp((const char *)name, "old") != 0;
}

int fido_dev_make_cred(fido_dev_t *device, fido_cred_t *c, const char *pin)
{
    (void)device;
    return fido_cred_prot(c) == FIDO_CRED_PROT_UV_REQUIRED &&
                   fido_cred_set_id(c, name, sizeof name) == FIDO_OK
               ? check_pin(pin)
               : FIDO_ERR_INVALID_ARGUMENT;
}

int fido_assert_allow_cred(fido_assert_t *a, const unsigned char *id, size_t size)
{
    (void)a;
    memcpy(allowed, id, size < sizeof allowed ? size : sizeof allowed);
    return FIDO_OK;
}

int fido_assert_set_hmac_salt(fido_assert_t *a, const unsigned char *salt, size_t size)
{
    (void)a;
    return HMAC(EVP_sha256(), name, sizeof name, salt, size, secret, NULL) != NULL
               ? FIDO_OK
               : FIDO_ERR_INTERNAL;
}

int fido_dev_get_assert(fido_dev_t *device, fido_assert_t *a, const char *pin)
{
    (void)device;
    const bool known = memcmp(allowed, name, sizeof name) == 0 &&
                       fido_assert_set_count(a, 1) == FIDO_OK &&
                       fido_assert_set_hmac_secret(a, 0, secret, sizeof secret) == FIDO_OK;
    return known ? check_pin(pin) : FIDO_ERR_NO_CREDENTIALS;
}
