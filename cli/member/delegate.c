/* SPDX-License-Identifier: Apache-2.0 */
/* `po delegate` and `co delegate`: print a delegation token, or write it to a file that can be
 * given in place of the officer's password. */
#include <jansson.h>

#include "admin.pb-c.h"
#include "cli/ask.h"

enum err cli_delegate(struct cli *s)
{
    REPLY_SCOPED r = { 0 };
    struct cli_ask ask = ask_command(s, s->command->name);
    if (s->options.lasting != NULL && s->argument_count > 1) {
        return cli_error(s, ERR_USAGE,
                         "the duration is given twice: as an argument and with --for");
    }
    ask_text(&ask, "for", s->options.lasting);
    TRY(admin_command_ask(s, &ask, &r));
    const Ringkeep__AdminField *token = admin_socket_field(&r, "power");
    if (s->options.out == NULL) {
        return output_reply(s, &r);
    }
    if (token == NULL || token->text == NULL) {
        return cli_error(s, ERR_PROTOCOL, "the member's response lacks the delegation token");
    }
    TRY(cli_file_write(s, s->options.out, bytes_of_text(token->text), 0600, true));
    const char *until = admin_socket_text(&r, "ends");
    return output_result(s,
                         json_pack("{so? ss}", "file", json_string(s->options.out), "ends", until),
                         "written  %s\nends     %s\n", s->options.out, until);
}
