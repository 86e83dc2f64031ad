/* SPDX-License-Identifier: Apache-2.0 */
/* Generates and reads the secret of a cloning domain. */
#include "proto/domain_secret.h"

#include <string.h>

#define PREFIX "rkdomain-"
#define PREFIX_SIZE (sizeof PREFIX - 1)
#define CHECK 4u

struct parts {
    char text[DOMAIN_SECRET_TEXT + 1];
    uint8_t raw[CRYPT_KEY + CHECK];
    uint8_t derived[CHECK + ID_SIZE + CRYPT_KEY];
};
WIPE_FUNCTION(parts_wipe, struct parts)
#define PARTS_SCOPED __attribute__((cleanup(parts_wipe))) struct parts

static enum err expand(struct parts *p)
{
    const struct bytes none = bytes_of(NULL, 0);
    return crypt_hk(bytes_of(p->raw, CRYPT_KEY), none, "keyring-domain", none, p->derived,
                    sizeof p->derived);
}

enum err domain_secret_generate(char out[DOMAIN_SECRET_TEXT + 1])
{
    PARTS_SCOPED p = { 0 };
    TRY(crypt_random(p.raw, CRYPT_KEY));
    return domain_secret_of(p.raw, out);
}

enum err domain_secret_of(const uint8_t random[CRYPT_KEY], char out[DOMAIN_SECRET_TEXT + 1])
{
    PARTS_SCOPED p = { 0 };
    memcpy(p.raw, random, CRYPT_KEY);
    TRY(expand(&p));
    memcpy(p.raw + CRYPT_KEY, p.derived, CHECK);
    memcpy(out, PREFIX, sizeof PREFIX);
    (void)hex_from(bytes_of(p.raw, sizeof p.raw), out + PREFIX_SIZE);
    return ERR_OK;
}

enum err domain_secret_derive(struct bytes text, uint8_t id[ID_SIZE], uint8_t key[CRYPT_KEY])
{
    PARTS_SCOPED p = { 0 };
    if (text.size != DOMAIN_SECRET_TEXT) {
        return ERR_MALFORMED;
    }
    memcpy(p.text, text.data, text.size);
    if (strncmp(p.text, PREFIX, PREFIX_SIZE) != 0 ||
        hex_to(p.text + PREFIX_SIZE, p.raw, sizeof p.raw) != ERR_OK) {
        return ERR_MALFORMED;
    }
    TRY(expand(&p));
    if (!secret_equal(bytes_of(p.derived, CHECK), bytes_of(p.raw + CRYPT_KEY, CHECK))) {
        return ERR_MALFORMED;
    }
    memcpy(id, p.derived + CHECK, ID_SIZE);
    memcpy(key, p.derived + CHECK + ID_SIZE, CRYPT_KEY);
    return ERR_OK;
}
