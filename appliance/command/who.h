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
    char account[LIMIT_ACCOUNT + 1]; /* "root" for ADMIN_LOCAL and root's console sessions */
    char origin[64];                 /* for display: "local", "ssh 192.0.2.7", "https 192.0.2.7" */
    uint8_t address[16];             /* IP address, in the format of struct core_origin */
    enum admin_listener_kind kind;
    bool browser;    /* a session of the web console */
    bool by_console; /* the console itself composed the request */
    bool relayed;    /* another member has passed the request on */
    /* The fields below apply to SSH and console sessions; REST also records its key. */
    const char *refusal; /* why this process maps to no account; NULL if it maps to one */
    unsigned number;     /* account number; differs for a later account of the same name */
    bool has_key;        /* the shell reported which key sshd accepted */
    uint8_t key[ACCOUNT_KEY_ID];
    /* The last `backup create` of this connection: its job's id, and then its file's name. */
    char backup_job[17], own_backup[64];
    char downloaded[64]; /* that name, once this connection has read the file to its end */
};

/* Whether the caller is root. Comparing the name is safe, because no account can be named
 * "root". */
static inline bool admin_is_root(const struct admin_who *who)
{
    return who->kind == ADMIN_LOCAL || (who->browser && strcmp(who->account, "root") == 0);
}

#endif
