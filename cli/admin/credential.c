/* SPDX-License-Identifier: Apache-2.0 */
/* Names and compares credentials. Client commands use this too, so it never contacts a member. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/crypt/digest.h"
#include "cli/admin/admin.h"
#include "proto/client_files.h"
#include "proto/role.h"

void password_wipe(struct cli_password *p)
{
    bytes_wipe(p, sizeof *p);
}

const char *password_name(const struct answer_login *login)
{
    switch (login->role) {
        case 0:
            if (login->envelope == ENVELOPE_UNSEAL) {
                return "unseal key";
            }
            if (strcmp(login->purpose, "secret") == 0) {
                return "cloning secret";
            }
            return "cluster secret";
        case ROLE_HSM_SO: return "HSM SO password";
        case ROLE_AUDITOR: return "Auditor password";
        case ROLE_PO: return "PO password";
        case ROLE_CO: return "CO password";
        case ROLE_KRSO: return "KRSO password";
        default: return "keyring password";
    }
}

bool cli_stdin_is(const char *what)
{
    const char *value = secure_getenv(CLIENT_STDIN);
    return value != NULL && strcmp(value, what) == 0;
}

void format_fingerprint(const uint8_t id_pub[32], char out[FINGERPRINT_TEXT])
{
    uint8_t hash[DIGEST_SIZE];
    char words[ENVELOPE_WORDS_TEXT(FINGERPRINT_HASH)], hex[2 * FINGERPRINT_KEY + 1];
    const struct bytes id = bytes_of(id_pub, 32);
    digest_sha256(&id, 1, hash);
    envelope_words(hash, FINGERPRINT_HASH, words);
    (void)snprintf(out, FINGERPRINT_TEXT, "%s (%s)", words,
                   hex_from(bytes_of(id_pub, FINGERPRINT_KEY), hex));
}

bool fingerprint_matches(const char *reported, const char *shown)
{
    const size_t words = strcspn(shown, " ");
    return strcasecmp(reported, shown) == 0 ||
           (strlen(reported) == words && strncasecmp(reported, shown, words) == 0);
}
