/* SPDX-License-Identifier: Apache-2.0 */
/* Protects a holder's key with a FIDO2 device's hmac-secret. The PIN is always given, and the
 * credential requires it (credProtect), so a stolen device alone yields nothing. */
#include <fido.h>
#include <string.h>

#include "cli/ped/ped.h"
#include "client/base/limits.h"

#define RELYING_PARTY "ringkeep-ped"

static int open_device(fido_dev_t *device, const char *path)
{
    if (path != NULL) {
        if (fido_dev_open(device, path) == FIDO_OK) {
            return FIDO_OK;
        }
        return FIDO_ERR_NOTFOUND;
    }
    size_t count = 0;
    fido_dev_info_t *list = fido_dev_info_new(2);
    const bool opened =
        list != NULL && fido_dev_info_manifest(list, 2, &count) == FIDO_OK && count == 1 &&
        fido_dev_open(device, fido_dev_info_path(fido_dev_info_ptr(list, 0))) == FIDO_OK;
    fido_dev_info_free(&list, 2);
    return opened ? FIDO_OK : FIDO_ERR_NOTFOUND;
}

static int make_credential(fido_dev_t *device, const struct ped_device *d)
{
    struct ped_key_file *f = d->file;
    fido_cred_t *c = fido_cred_new();
    int r = FIDO_ERR_INTERNAL;
    if (c != NULL) {
        r = fido_cred_set_type(c, COSE_ES256);
    }
    if (r == FIDO_OK) {
        r = fido_cred_set_clientdata_hash(c, f->salt, sizeof f->salt);
    }
    if (r == FIDO_OK) {
        r = fido_cred_set_rp(c, RELYING_PARTY, "Ringkeep");
    }
    if (r == FIDO_OK) {
        r = fido_cred_set_user(c, f->salt, sizeof f->salt, f->name, NULL, NULL);
    }
    if (r == FIDO_OK) {
        r = fido_cred_set_extensions(c, FIDO_EXT_HMAC_SECRET);
    }
    if (r == FIDO_OK) {
        r = fido_cred_set_prot(c, FIDO_CRED_PROT_UV_REQUIRED);
    }
    if (r == FIDO_OK) {
        r = fido_dev_make_cred(device, c, d->pin);
    }
    size_t size = 0;
    if (r == FIDO_OK) {
        size = fido_cred_id_len(c);
    }
    if (size > 0 && size <= sizeof f->locator) {
        memcpy(f->locator, fido_cred_id_ptr(c), size);
        put_u16(f->locator_size, (uint16_t)size);
    } else if (r == FIDO_OK) {
        r = FIDO_ERR_INVALID_LENGTH;
    }
    fido_cred_free(&c);
    return r;
}

static int get_secret(fido_dev_t *device, const struct ped_device *d, uint8_t factor[CRYPT_KEY])
{
    const struct ped_key_file *f = d->file;
    fido_assert_t *a = fido_assert_new();
    int r = FIDO_ERR_INTERNAL;
    if (a != NULL) {
        r = fido_assert_set_rp(a, RELYING_PARTY);
    }
    if (r == FIDO_OK) {
        r = fido_assert_set_clientdata_hash(a, f->salt, sizeof f->salt);
    }
    if (r == FIDO_OK) {
        r = fido_assert_allow_cred(a, f->locator, ped_key_locator(f).size);
    }
    if (r == FIDO_OK) {
        r = fido_assert_set_extensions(a, FIDO_EXT_HMAC_SECRET);
    }
    if (r == FIDO_OK) {
        r = fido_assert_set_hmac_salt(a, f->salt, sizeof f->salt);
    }
    if (r == FIDO_OK) {
        r = fido_dev_get_assert(device, a, d->pin);
    }
    if (r == FIDO_OK && fido_assert_hmac_secret_len(a, 0) == CRYPT_KEY) {
        memcpy(factor, fido_assert_hmac_secret_ptr(a, 0), CRYPT_KEY);
    } else if (r == FIDO_OK) {
        r = FIDO_ERR_UNSUPPORTED_EXTENSION;
    }
    fido_assert_free(&a);
    return r;
}

static enum err explain(struct cli *s, int r)
{
    switch (r) {
        case FIDO_OK: return ERR_OK;
        case FIDO_ERR_NOTFOUND:
            return cli_error(s, ERR_NOTFOUND,
                             "cannot open a FIDO2 device: connect exactly one, or name one that "
                             "fido2-token -L lists");
        case FIDO_ERR_PIN_INVALID:
            return cli_error(
                s, ERR_PIN_INCORRECT,
                "wrong FIDO2 PIN; the device counts attempts, so check it before you try again");
        case FIDO_ERR_NO_CREDENTIALS:
            return cli_error(s, ERR_WRONG_KEY,
                             "this key belongs to another FIDO2 device: connect that one, or use a "
                             "duplicate key");
        default:
            return cli_error(s, ERR_REFUSED,
                             "the FIDO2 device reports %s: it must have a PIN, support hmac-secret "
                             "and credProtect, and be touched in time",
                             fido_strerr(r));
    }
}

enum err ped_fido2_factor(struct cli *s, const struct ped_device *d, uint8_t factor[CRYPT_KEY])
{
    fido_init(FIDO_DISABLE_U2F_FALLBACK);
    fido_dev_t *device = fido_dev_new();
    int r = FIDO_ERR_INTERNAL;
    if (device != NULL) {
        r = fido_dev_set_timeout(device, LIMIT_PED_TOUCH_MS);
    }
    if (r == FIDO_OK) {
        r = open_device(device, d->path);
    }
    if (r == FIDO_OK) {
        (void)fputs("Touch the FIDO2 device whenever it blinks.\n", s->err);
        if (ped_key_locator(d->file).size == 0) {
            if (fido_dev_supports_cred_prot(device)) {
                r = make_credential(device, d);
            } else {
                r = FIDO_ERR_UNSUPPORTED_EXTENSION;
            }
        }
        if (r == FIDO_OK) {
            r = get_secret(device, d, factor);
        }
        (void)fido_dev_close(device);
    }
    fido_dev_free(&device);
    return explain(s, r);
}
