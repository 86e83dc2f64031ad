/* SPDX-License-Identifier: Apache-2.0 */
/* Who asks at an admin door: one for each connection, proved before its first request. What the
 * account may do is looked up with every request (access.h). */
#ifndef RINGKEEP_APPLIANCE_ACCOUNT_WHO_H
#define RINGKEEP_APPLIANCE_ACCOUNT_WHO_H

#include <stdbool.h>
#include <stdint.h>

#include "base/limits.h"
#include "proto/account.h"

enum admin_listener_kind {
    ADMIN_LOCAL, /* the machine's root, or the service user: may ask for all */
    ADMIN_SSH,   /* an account that is a user of this machine */
    ADMIN_HTTPS
};

struct admin_who {
    char account[LIMIT_ACCOUNT + 1]; /* "root" where it is ADMIN_LOCAL, and nowhere else */
    char origin[64];                 /* for people: "local", "ssh 192.0.2.7", "https 192.0.2.7" */
    uint8_t address[16];             /* as struct core_origin has it */
    enum admin_listener_kind kind;
    /* The rest is for ADMIN_SSH. */
    const char *refusal; /* why this process is no account; NULL: it is one */
    unsigned number;     /* the account's, which a later account of its name does not share */
    bool has_key;        /* the shell reported which key sshd accepted */
    uint8_t key[ACCOUNT_KEY_ID];
};

#endif
