/* SPDX-License-Identifier: Apache-2.0 */
/* The commands `domain create` and `domain add`. */
#include <jansson.h>
#include <string.h>

#include "admin.pb-c.h"
#include "base/text.h"
#include "cli/ask.h"
#include "cli/quorum.h"
#include "proto/domain_secret.h"
#include "proto/password.h"

static enum err id_of(const struct cli_password *secret, uint8_t id[ID_SIZE])
{
    SECRET_SCOPED key = { 0 };
    TRY(secret_alloc(&key, CRYPT_KEY));
    return domain_secret_derive(bytes_of(secret->data, secret->size), id, key.data);
}

enum err cli_domain_new(struct cli *s)
{
    PASSWORD_SCOPED secret = { .size = DOMAIN_SECRET_TEXT };
    uint8_t id[ID_SIZE];
    char hex[2 * ID_SIZE + 1];
    if (crypt_init() != ERR_OK || domain_secret_generate((char *)secret.data) != ERR_OK ||
        id_of(&secret, id) != ERR_OK) {
        return cli_error(s, ERR_CRYPTO, "domain create: OpenSSL cannot generate the secret");
    }
    secret.data[secret.size++] = '\n';
    TRY(cli_file_write(s, s->argument[0], bytes_of(secret.data, secret.size), 0600, false));
    (void)hex_from(bytes_of(id, ID_SIZE), hex);
    return output_result(
        s, json_pack("{ss}", "domain_id", hex),
        "domain id: %s\nnext: for each keyring, run ringkeep domain add KEYRING LABEL "
        "--secret-pin-file FILE\n",
        hex);
}

static enum err read_secret(struct cli *s, struct cli_password *out, uint8_t id[ID_SIZE])
{
    PASSWORD_SCOPED given = { .size = 0 };
    if (ped_replaces(s, "secret")) {
        return ped_replacement(s, "secret", out, id);
    }
    TRY(crypt_init());
    TRY(password_get(s, "secret", "cloning secret", false, &given));
    out->data[password_text(bytes_of(given.data, given.size), out->data)] = 0;
    const char *text = text_trim((char *)out->data);
    out->size = strlen(text);
    memmove(out->data, text, out->size);
    REQUIRE(id_of(out, id) == ERR_OK,
            cli_error(s, ERR_USAGE,
                      "domain add: the secret is mistyped or was not generated; use the file "
                      "that ringkeep domain create wrote"));
    return ERR_OK;
}

/* Callers need the id because the envelope of a keyring password is bound to it. */
enum err cli_keyring_id(struct cli *s, const char *list, uint8_t id[ID_SIZE])
{
    REPLY_SCOPED r = { 0 };
    const struct cli_ask ask = { .command = command_admin(list),
                                 .argument = s->argument,
                                 .argument_count = 1 };
    if (hex_to(s->argument[0], id, ID_SIZE) == ERR_OK) {
        return ERR_OK;
    }
    TRY(admin_command_ask(s, &ask, &r));
    if (hex_to(admin_socket_text(&r, "keyring"), id, ID_SIZE) == ERR_OK) {
        return ERR_OK;
    }
    return admin_socket_lacks(s, "keyring");
}

enum err cli_domain_add(struct cli *s)
{
    PASSWORD_SCOPED secret = { .size = 0 };
    uint8_t id[ID_SIZE], domain_id[ID_SIZE] = { 0 };
    const struct cli_ask ask = { .command = s->command,
                                 .argument = s->argument,
                                 .argument_count = s->argument_count,
                                 .extra = { { .name = "domain_id",
                                              .data = { domain_id, ID_SIZE } } },
                                 .extra_count = 1,
                                 .keyring_id = id,
                                 .domain = &secret };
    TRY(cli_keyring_id(s, "domain list", id));
    TRY(read_secret(s, &secret, domain_id));
    return ask_and_print(s, &ask);
}
