/* SPDX-License-Identifier: Apache-2.0 */
/* Opens the recovery kit that a command line names, and adds passwords to it. */
#include "client/cli/kit.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "proto/role.h"

enum err kit_open(struct cli *s)
{
    static char secrets[PATH_MAX];
    struct cli_options *o = &s->options;
    if (o->kit == NULL) {
        return ERR_OK;
    }
    REQUIRE(!s->seals,
            cli_error(s, ERR_USAGE, "a sealed request cannot update the kit; omit --kit"));
    TRY(kit_path(o->kit, KIT_SECRETS, secrets));
    REQUIRE(access(secrets, R_OK) == 0,
            cli_error(s, ERR_USAGE, "%s: %s; give --kit the directory of the recovery kit", secrets,
                      strerror(errno)));
    if (o->secrets == NULL) {
        o->secrets = secrets;
    }
    return ERR_OK;
}

enum err kit_add_password(struct cli *s,
                          const char *keyring,
                          unsigned role,
                          const struct cli_password *p)
{
    PASSWORD_SCOPED present = { .size = 0 };
    char path[PATH_MAX];
    if (s->options.kit == NULL || p->size == 0) {
        return ERR_OK;
    }
    TRY(kit_password_path(s->options.kit, keyring, role_name(role), path));
    if (access(path, F_OK) == 0) {
        TRY(password_read_file(s, path, &present));
    }
    if (password_same(&present, p)) {
        return ERR_OK;
    }
    return kit_store(path, bytes_of(p->data, p->size));
}
