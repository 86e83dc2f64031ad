/* SPDX-License-Identifier: Apache-2.0 */
/* `keyring roles`, which either a member or a client can answer. */
#include "cli/internal.h"

enum err cli_keyring_roles(struct cli *s)
{
    if (admin_socket_answers(s, true)) {
        return admin_command_run(s);
    }
    return cli_keyring_roles_as_client(s);
}
