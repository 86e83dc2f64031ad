/* SPDX-License-Identifier: Apache-2.0 */
/* Builds the single requests that add an application over REST (appliance/admin/app.c). */
#include "base/crypt/crypt.h"
#include "cli/app/app.h"

static enum err send_request(struct cli *s, struct cli_ask *ask)
{
    REPLY_SCOPED r = { 0 };
    ask->command = command_admin(s->command->name);
    ask->argument = s->argument;
    TRY(admin_command_ask(s, ask, &r));
    return output_reply(s, &r);
}

enum err app_request(struct cli *s)
{
    BUF_SCOPED spki = { 0 };
    const struct cli_options *o = &s->options;
    struct cli_command request = *s->command;
    struct cli narrowed = *s;
    if (s->argument_count < 2 || o->role != NULL) {
        return cli_error(
            s, ERR_USAGE,
            "without files, app add only registers a public key and assigns a keyring; "
            "for the rest, run 'ringkeep --member HOST app add' on your own machine");
    }
    request.options = "keyring";
    narrowed.command = &request;
    TRY(options_check(&narrowed));
    TRY(crypt_init());
    if (!s->confined) {
        TRY(apply_public_key(s, s->argument[1], &spki));
    }
    struct cli_ask ask = { .argument_count = 1,
                           .extra = { { "spki", buf_bytes(&spki),
                                        s->confined ? s->argument[1] : NULL },
                                      { .name = "keyring", .text = o->keyring } },
                           .extra_count = o->keyring != NULL ? 2 : 1 };
    return send_request(s, &ask);
}

WIPE_FUNCTION(change_wipe, struct cli_change)

enum err cli_app_password(struct cli *s)
{
    __attribute__((cleanup(change_wipe))) struct cli_change change = {
        .role =
            role_find(s->argument[1]) == ROLE_CU ? ROLE_CU : ROLE_KRCO /* the member checks it */
    };
    uint8_t id[ID_SIZE];
    TRY(cli_keyring_id(s, "keyring roles", id));
    TRY(password_get(s, "password", "Current keyring password", false, &change.present));
    TRY(password_get(s, "new", "keyring password", true, &change.next));
    return send_request(
        s, &(struct cli_ask){ .change = &change, .argument_count = 2, .keyring_id = id });
}

enum err cli_app_user(struct cli *s)
{
    uint8_t id[ID_SIZE];
    TRY(cli_keyring_id(s, "keyring roles", id));
    return send_request(s, &(struct cli_ask){ .argument_count = 1, .keyring_id = id });
}
