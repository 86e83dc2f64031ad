/* SPDX-License-Identifier: Apache-2.0 */
/* `audit encryption`: creates or reads the Auditor's key, and sends only its public half. */
#include <string.h>
#include <unistd.h>

#include "base/crypt/base64.h"
#include "base/parse.h"
#include "base/wipe.h"
#include "cli/ask.h"
#include "cli/audit/keys.h"

/* Writes an X25519 key as PKCS#8 (RFC 8410, section 7). */
static enum err write_key(struct cli *s, const uint8_t private_key[32])
{
    struct {
        uint8_t der[48];
        char text[BASE64_SIZE(48)], pem[128];
    } key = { .der = { 0x30, 0x2e, 0x02, 0x01, 0x00, 0x30, 0x05, 0x06, 0x03, 0x2b, 0x65, 0x6e, 0x04,
                       0x22, 0x04, 0x20 } };
    memcpy(key.der + sizeof key.der - 32, private_key, 32);
    (void)base64_from(bytes_of(key.der, sizeof key.der), key.text);
    (void)snprintf(key.pem, sizeof key.pem,
                   "-----BEGIN PRIVATE KEY-----\n%s\n-----END PRIVATE KEY-----\n", key.text);
    const enum err e = cli_file_write(s, s->options.out, bytes_of_text(key.pem), 0600, false);
    bytes_wipe(&key, sizeof key);
    return e;
}

/* The key is on disk before a core uses it. It stays after a failure, whose outcome may be unknown.
 */
static enum err create_key(struct cli *s, uint8_t public_key[32])
{
    KEY_SCOPED(private_key);
    if (access(s->options.out, F_OK) == 0) {
        return cli_error(s, ERR_EXISTS,
                         "%s exists: use that key with --encrypt-to, or name a new file",
                         s->options.out);
    }
    TRY(crypt_init());
    TRY(crypt_random(private_key, sizeof private_key));
    TRY(x25519_public(private_key, public_key));
    if (s->options.dry_run) {
        return ERR_OK;
    }
    return write_key(s, private_key);
}

enum err cli_audit_encryption(struct cli *s)
{
    const struct cli_options *o = &s->options;
    const int keys = (o->out != NULL) + (o->encrypt_to != NULL) + (s->argument_count > 1);
    uint8_t public_key[32] = { 0 };
    char hex[2 * sizeof public_key + 1];
    bool on = false;
    if (!switch_parse(s->argument[0], &on) || keys != (on ? 1 : 0)) {
        return cli_error(s, ERR_USAGE,
                         "audit encryption takes 'off', or 'on' with one key: --out FILE creates "
                         "it, and --encrypt-to FILE uses an existing one");
    }
    if (o->out == NULL && o->encrypt_to == NULL) {
        return admin_command_run(s);
    }
    if (o->out != NULL) {
        TRY(create_key(s, public_key));
    } else {
        TRY(audit_keys_public(s, public_key));
    }
    const char *argument[] = { "on", hex_from(bytes_of(public_key, sizeof public_key), hex) };
    const struct cli_ask ask = { .command = command_admin(s->command->name),
                                 .argument = argument,
                                 .argument_count = 2 };
    return ask_and_print(s, &ask);
}
