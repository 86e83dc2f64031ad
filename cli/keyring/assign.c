/* SPDX-License-Identifier: Apache-2.0 */
/* `keyring assign`: assigns one client, or many in one request, named on the command line or in a
 * file. */
#include <string.h>

#include "admin.pb-c.h"
#include "base/text.h"
#include "cli/ask.h"

#define NAMES 65536u /* maximum size of the client list in one request */

static enum err add(struct cli *s, struct buf *names, struct bytes more)
{
    if (buf_append(names, more, NAMES) != ERR_OK ||
        buf_append(names, bytes_of_text("\n"), NAMES) != ERR_OK) {
        return cli_error(s, ERR_TOO_LARGE, "too many clients at once: the limit is 1000");
    }
    return ERR_OK;
}

static enum err add_file(struct cli *s, struct buf *names)
{
    BUF_SCOPED file = { 0 };
    TRY(cli_file_text(s, s->options.clients, NAMES, &file));
    char *rest = (char *)file.data;
    while (rest != NULL) {
        TRY(add(s, names, bytes_of_text(text_trim(strsep(&rest, "\n")))));
    }
    return ERR_OK;
}

static enum err gather(struct cli *s, struct buf *names)
{
    for (size_t i = 1; i < s->argument_count; i++) {
        TRY(add(s, names, bytes_of_text(s->argument[i])));
    }
    if (s->options.clients != NULL) {
        TRY(add_file(s, names));
    }
    return buf_append(names, bytes_of("", 1), NAMES + 1);
}

enum err cli_assign(struct cli *s)
{
    REPLY_SCOPED r = { 0 };
    BUF_SCOPED names = { 0 };
    struct cli_ask ask = ask_command(s, "keyring assign");
    if (s->argument_count < 2 && s->options.clients == NULL) {
        return cli_error(s, ERR_USAGE,
                         "name the clients, or give --clients FILE with one name per line");
    }
    if (s->argument_count > 2 || s->options.clients != NULL) {
        TRY(gather(s, &names));
        ask.argument_count = 1;
        ask_text(&ask, "clients", (const char *)names.data);
    }
    ask_text(&ask, "role", s->options.role);
    TRY(admin_command_ask(s, &ask, &r));
    TRY(output_reply(s, &r));
    const uint64_t lacking = admin_socket_number(&r, "not_assigned");
    REQUIRE(lacking == 0, cli_error(s, ERR_NOTFOUND,
                                    "the keyring was not assigned to the %llu clients listed "
                                    "above; the others have it",
                                    (unsigned long long)lacking));
    return ERR_OK;
}
