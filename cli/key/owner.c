/* SPDX-License-Identifier: Apache-2.0 */
/* The commands `key assign`, `key authorize`, `key trust` and `key distrust`. */
#include "cli/key/owner.h"

#include <string.h>

#include <p11-kit/pkcs11.h>

#include "client/link/internal.h"
#include "cli/key/match.h"
#include "cli/internal.h"
#include "proto/key/locked.h"
#include "proto/password.h"
#include "proto/role.h"

enum err key_owner_authorize(struct cli *s,
                             struct ringkeep_client *c,
                             const uint8_t keyring_id[ID_SIZE],
                             struct key_owned *k)
{
    PASSWORD_SCOPED data = { .size = 0 };
    if (s->options.key_secret_file == NULL) {
        return ERR_OK;
    }
    TRY(password_read_file(s, s->options.key_secret_file, &data));
    const enum err e = (enum err)ringkeep_key_authorize(c, keyring_id, k->key.object_id, data.data,
                                                        data.size, k->authorization);
    const char *text = ringkeep_last_text();
    if (e == ERR_PIN_LOCKED && bytes_start_with(bytes_of_text(text), KEY_LOCKED_TEXT)) {
        return cli_error(s, e, "authorization of the key: %s", text); /* not a role */
    }
    TRY(cli_checked_as(s, e, "authorization of the key"));
    k->key.authorization = k->authorization;
    return ERR_OK;
}

void key_owner_release(struct ringkeep_client *c,
                       const uint8_t keyring_id[ID_SIZE],
                       const struct key_owned *k)
{
    if (k->key.authorization != NULL) {
        (void)ringkeep_key_release(c, keyring_id, k->key.authorization);
    }
}

/* Logs in to the keyring and finds the key, which must be a secret key or have this class. */
static enum err begin(struct cli *s,
                      uint64_t class,
                      struct ringkeep_client **c,
                      uint8_t keyring_id[ID_SIZE],
                      uint8_t object_id[ID_SIZE])
{
    KEY_MATCH_SCOPED m = { .class = { class, CKO_SECRET_KEY }, .unlisted = true };
    TRY(key_use_keyring(s, c, keyring_id));
    const enum err e = key_match_one(s, *c, keyring_id, &m);
    if (e == ERR_NOTFOUND && ringkeep_login_role(*c, keyring_id) == ROLE_KRSO) {
        cli_remark(s, "the KRSO finds only public objects by label or CKA_ID: name any other key "
                      "by its object id");
    }
    memcpy(object_id, m.found[0], ID_SIZE);
    return e;
}

static enum err end(struct cli *s, enum err e, const char *what)
{
    TRY(cli_checked_as(s, e, what));
    return output_ok(s);
}

enum err cli_key_assign(struct cli *s)
{
    CLIENT_SCOPED *c = NULL;
    PASSWORD_SCOPED fresh = { .size = 0 };
    uint8_t keyring_id[ID_SIZE], object_id[ID_SIZE];
    struct key_owned k = { .key = { .object_id = object_id } };
    if (s->options.new_key_secret_file != NULL) {
        PASSWORD_SCOPED given = { .size = 0 };
        TRY(password_read_file(s, s->options.new_key_secret_file, &given));
        fresh.size = password_text(bytes_of(given.data, given.size), fresh.data);
        if (fresh.size == 0) { /* empty data would remove the key's protection */
            return cli_error(s, ERR_PIN_LENGTH,
                             "key assign: %s contains only line endings; write the new "
                             "authorization data into it",
                             s->options.new_key_secret_file);
        }
    } else if (s->options.key_secret_file == NULL) {
        return cli_error(s, ERR_USAGE,
                         "key assign requires --new-key-secret-file FILE to set authorization "
                         "data, or --key-secret-file FILE alone to remove it");
    }
    TRY(begin(s, CKO_PRIVATE_KEY, &c, keyring_id, object_id));
    TRY(key_owner_authorize(s, c, keyring_id, &k));
    const enum err e = (enum err)ringkeep_key_assign(c, keyring_id, &k.key, fresh.data, fresh.size);
    key_owner_release(c, keyring_id, &k);
    return end(s, e, "key assign");
}

/* Only checks the authorization data. Wrong data counts as a failed attempt. */
enum err cli_key_authorize(struct cli *s)
{
    CLIENT_SCOPED *c = NULL;
    uint8_t keyring_id[ID_SIZE], object_id[ID_SIZE];
    struct key_owned k = { .key = { .object_id = object_id } };
    if (s->options.key_secret_file == NULL) {
        return cli_error(
            s, ERR_USAGE,
            "key authorize requires --key-secret-file FILE with the key's authorization data");
    }
    TRY(begin(s, CKO_PRIVATE_KEY, &c, keyring_id, object_id));
    TRY(key_owner_authorize(s, c, keyring_id, &k));
    key_owner_release(c, keyring_id, &k);
    return end(s, ERR_OK, "key authorize");
}

static enum err trust(struct cli *s, bool trusted, const char *what)
{
    CLIENT_SCOPED *c = NULL;
    uint8_t keyring_id[ID_SIZE], object_id[ID_SIZE];
    if (s->options.role == NULL) {
        s->options.role = "krso";
    }
    TRY(begin(s, CKO_PUBLIC_KEY, &c, keyring_id, object_id));
    return end(s, (enum err)ringkeep_trust(c, keyring_id, object_id, trusted), what);
}

enum err cli_key_trust(struct cli *s)
{
    return trust(s, true, "key trust");
}

enum err cli_key_distrust(struct cli *s)
{
    return trust(s, false, "key distrust");
}
