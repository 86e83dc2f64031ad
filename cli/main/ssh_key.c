/* SPDX-License-Identifier: Apache-2.0 */
/* Answers sshd's question whether an account's key is valid, and finds the key of the current SSH
 * session. */
#include "cli/main/ssh_key.h"

#include <stdlib.h>
#include <string.h>

#include "admin.pb-c.h"
#include "proto/account.h"

enum err ssh_key_authorize(struct cli *s, const char *type, const char *base64)
{
    static char command[] = "whoami", name[] = "key";
    REPLY_SCOPED r = { 0 };
    Ringkeep__AdminRequest request = RINGKEEP__ADMIN_REQUEST__INIT;
    Ringkeep__AdminArgument argument = RINGKEEP__ADMIN_ARGUMENT__INIT, *arguments[] = { &argument };
    struct account_ssh_key key;
    char line[LIMIT_ACCOUNT_KEY + 1], id[ACCOUNT_KEY_TEXT];
    const char *why = NULL;
    const int size = snprintf(line, sizeof(line), "%s %s", type, base64);
    if (size < 0 || size >= (int)sizeof(line) ||
        account_ssh_key_parse(line, &key, &why) != ERR_OK) {
        return ERR_OK; /* no account can have an invalid key */
    }
    argument.name = name;
    argument.text = key.text;
    request.command = command;
    request.n_arguments = 1;
    request.arguments = arguments;
    TRY(admin_socket_ask(s, &request, &r));
    /* The command succeeds for any key, and names it only if it is the account's. */
    if (strcmp(admin_socket_text(&r, "id"), account_key_text(ACCOUNT_SSH, key.id, id)) == 0) {
        (void)fprintf(s->out, "restrict,pty %s\n", key.text);
    }
    return ERR_OK;
}
