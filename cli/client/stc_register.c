/* SPDX-License-Identifier: Apache-2.0 */
/* The part of `client register` that --stc adds. */
#include <string.h>

#include "base/shell_word.h"
#include "cli/client/stc.h"
#include "client/config.h"

/* Checks that the configuration enables STC. One that was kept from an earlier registration may
 * not. */
static enum err check_config(struct cli *s, const char *path)
{
    struct client_config config;
    char why[512];
    if (strlen(path) < CLIENT_PATH &&
        client_config_read(path, 0, &config, why, sizeof why) == ERR_OK && config.stc) {
        return ERR_OK;
    }
    return cli_error(s, ERR_CONFIG,
                     "the client is registered, but %s existed already: set stc = yes under "
                     "[client], then run 'ringkeep stc register'",
                     path);
}

static enum err join_keyring(struct cli *s, const char *path)
{
    REPLY_SCOPED r = { 0 };
    const char *arguments[] = { s->options.keyring, s->argument[0] };
    const char *config = s->options.config;
    struct cli_ask ask = { .command = command_admin("keyring assign"),
                           .argument = arguments,
                           .argument_count = 2 };
    TRY(admin_command_ask(s, &ask, &r));
    s->options.config = path;
    const enum err e = cli_stc_add(s, s->options.keyring, s->argument[0], NULL);
    s->options.config = config;
    return e;
}

enum err cli_stc_set_up(struct cli *s, const char *directory)
{
    char path[CLI_PATH];
    const char *keyring = s->options.keyring;
    (void)snprintf(path, sizeof path, "%s/ringkeep.conf", directory);
    TRY(check_config(s, path));
    enum err e = ERR_OK;
    if (keyring != NULL) {
        e = join_keyring(s, path);
    }
    if (keyring != NULL && e == ERR_OK) {
        cli_remark(s, "%s is ready, and reaches keyring %s through STC", path, keyring);
    } else {
        cli_remark(s,
                   "the client is registered; once a keyring is assigned to it, its KRSO runs: "
                   "ringkeep --config %s stc register %s %s",
                   SHELL_WORD_QUOTED(path, "FILE"),
                   keyring != NULL ? SHELL_WORD(keyring, "KEYRING") : "KEYRING",
                   SHELL_WORD_QUOTED(s->argument[0], "CLIENT"));
    }
    return e;
}
