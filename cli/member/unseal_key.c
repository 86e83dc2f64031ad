/* SPDX-License-Identifier: Apache-2.0 */
/* Sends the requests that set and use an unseal key. */
#include "cli/member/unseal_key.h"

#include <string.h>

#include "cli/quorum.h"

enum err unseal_key_id(const struct unseal_key *key,
                       const uint8_t core_id[ID_SIZE],
                       char out[UNSEAL_KEY_ID_TEXT])
{
    uint8_t id[UNSEAL_KEY_ID];
    TRY(crypt_init());
    TRY(unseal_key_derive_id(key->bytes, core_id, id));
    (void)hex_from(bytes_of(id, sizeof id), out);
    return ERR_OK;
}

/* The key is the command's last secret. `co` is the first, or NULL if there is only one. */
static enum err send_key(struct cli *s,
                         const char *command,
                         const struct cli_password *co,
                         const struct unseal_key *key)
{
    ADMIN_PASSWORDS_SCOPED p = { .count = 0 };
    REPLY_SCOPED r = { 0 };
    struct admin_link link = cli_link(s);
    const struct admin_call call = { .command = command, .passwords = &p };
    TRY(cli_report(s, admin_passwords_begin(&link.failure, command_admin(command)->logins, &p),
                   &link.failure));
    if (co != NULL) {
        p.password[0] = *co;
    }
    memcpy(p.password[p.count - 1].data, key->bytes, sizeof key->bytes);
    p.password[p.count - 1].size = sizeof key->bytes;
    enum err e = admin_command_deliver(s, &call, &r);
    while (co != NULL && ped_repeats(s, &e)) {
        e = admin_command_deliver(s, &call, &r);
    }
    return e;
}

enum err unseal_key_set(struct cli *s, const struct cli_password *co, const struct unseal_key *key)
{
    PASSWORD_SCOPED asked = { .size = 0 };
    if (co == NULL) {
        TRY(password_get(s, "co", "CO password", false, &asked));
    }
    const enum err e = send_key(s, "cluster set-unseal-key", co != NULL ? co : &asked, key);
    return e == ERR_UNSUPPORTED ? ERR_RELEASE : e; /* release 1.0.0 lacks the command */
}

enum err unseal_key_use(struct cli *s, const struct unseal_key *key)
{
    return send_key(s, "cluster use-unseal-key", NULL, key);
}
