/* SPDX-License-Identifier: Apache-2.0 */
/* The identity of the caller on an admin connection, authenticated before the first request. The
 * account's permissions are looked up again for every request (access.h). */
#ifndef RINGKEEP_APPLIANCE_COMMAND_WHO_H
#define RINGKEEP_APPLIANCE_COMMAND_WHO_H

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#include "base/limits.h"
#include "proto/account.h"

enum admin_listener_kind {
    ADMIN_LOCAL, /* root or the service user, who may run every command */
    ADMIN_SSH,   /* an account that is a user of this machine */
    ADMIN_HTTPS
};

struct admin_who {
    char account[LIMIT_ACCOUNT + 1]; /* "root": ADMIN_LOCAL, or root's console session */
    char origin[64];                 /* for display: "local", "ssh 192.0.2.7", "https 192.0.2.7" */
    uint8_t address[16];             /* as struct core_origin has it */
    enum admin_listener_kind kind;
    bool browser;    /* a session of the web console */
    bool by_console; /* the console itself composed the request */
    /* The rest is for ADMIN_SSH and the console, except that REST also notes its key. */
    const char *refusal; /* why this process maps to no account; NULL if it maps to one */
    unsigned number;     /* the account's, which a later account of its name does not share */
    bool has_key;        /* the shell reported which key sshd accepted */
    uint8_t key[ACCOUNT_KEY_ID];
};

/* No account can have this name. */
static inline bool admin_is_root(const struct admin_who *who)
{
    return who->kind == ADMIN_LOCAL || (who->browser && strcmp(who->account, "root") == 0);
}

#endif
