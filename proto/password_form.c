/* SPDX-License-Identifier: Apache-2.0 */
/* Generates and recognizes the passwords of applications. */
#include "proto/password_form.h"

#include <string.h>

#include "base/crypt/crypt.h"
#include "base/crypt/digest.h"

#define PREFIX "rk_"
#define CHECK 5u
#define DIGITS 62u

/* Aligned to a cache line, because secrets select from it. */
static const _Alignas(64) uint8_t digits[] =
    "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";

static void make_check(struct bytes front, uint8_t out[CHECK])
{
    uint8_t digest[DIGEST_SIZE];
    digest_sha256(&front, 1, digest);
    for (unsigned i = 0; i < CHECK; i++) {
        out[i] = digits[digest[i] % DIGITS];
    }
    bytes_wipe(digest, sizeof digest);
}

bool password_form_matches(struct bytes password)
{
    uint8_t check[CHECK];
    if (password.size < PASSWORD_FORM_SIZE || !bytes_start_with(password, PREFIX)) {
        return false;
    }
    const size_t front = password.size - CHECK;
    make_check(bytes_of(password.data, front), check);
    const bool same = secret_equal(bytes_of(check, CHECK), bytes_of(password.data + front, CHECK));
    bytes_wipe(check, sizeof check);
    return same;
}

enum err password_form_generate(size_t min, size_t max, uint8_t out[LIMIT_PASSWORD], size_t *size)
{
    const size_t wanted = min > PASSWORD_FORM_SIZE ? min : PASSWORD_FORM_SIZE;
    const size_t n = wanted < max ? wanted : max;
    REQUIRE(n > 0 && n <= LIMIT_PASSWORD, ERR_PIN_LENGTH);
    TRY(crypt_init());
    for (size_t i = 0; i < n;) {
        TRY(crypt_random(&out[i], 1));
        if (out[i] < 256 / DIGITS * DIGITS) { /* so that all digits are equally likely */
            out[i] = digits[out[i] % DIGITS];
            i++;
        }
    }
    if (n >= PASSWORD_FORM_SIZE) {
        memcpy(out, PREFIX, sizeof PREFIX - 1);
        make_check(bytes_of(out, n - CHECK), out + n - CHECK);
    }
    *size = n;
    return ERR_OK;
}
