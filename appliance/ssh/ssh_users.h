/* SPDX-License-Identifier: Apache-2.0 */
/* Accounts as users of this machine, so that OpenSSH lets them in. The daemon writes down who they
 * are (struct ssh_users_notes); `ringkeep-people`, which root runs, reads that, trusts nothing in
 * it, and makes of it users for libnss-extrausers and files of keys for sshd.
 *
 * A daemon that was taken over can make users by this, each with one use: the shell of an account
 * on this machine (docs/internals/threats.md). It cannot name a user that the machine has, nor
 * choose a user's number, group, home or shell.
 *
 * The file: a line `ringkeep-people 1`, then `account NAME NUMBER` and behind it `key TYPE BASE64`
 * for each of its SSH keys. */
#ifndef RINGKEEP_APPLIANCE_SSH_SSH_USERS_H
#define RINGKEEP_APPLIANCE_SSH_SSH_USERS_H

#include "base/bytes.h"
#include "proto/account.h"

#define SSH_USERS_HEAD "ringkeep-people 1\n"
#define SSH_USERS_USERS "/var/lib/extrausers" /* the directory of libnss-extrausers */
#define SSH_USERS_COMMENT "Ringkeep account"  /* marks the users that ringkeep-people created */

/* -- reading: ringkeep-people -- */
struct ssh_users_row {
    char name[LIMIT_ACCOUNT + 1];
    unsigned number;
    struct buf keys; /* lines as sshd wants them */
};
struct ssh_users {
    struct ssh_users_row row[LIMIT_ACCOUNTS];
    size_t count;
};
void ssh_users_drop(struct ssh_users *p);
/* ERR_DATA_INVALID with the number of the line that is none of these; p keeps nothing then. */
enum err ssh_users_read(struct bytes text, struct ssh_users *p, unsigned *line) MUST_USE;

/* The passwd file of libnss-extrausers anew: what it has of others stays, line by line, then each
 * account that `taken` does not name. */
typedef bool (*ssh_users_taken_cb)(const void *arg, const char *name, unsigned uid);
struct ssh_users_how {
    unsigned gid;
    const char *shell;
    ssh_users_taken_cb taken;
    const void *arg;
};
enum err ssh_users_passwd(struct bytes before,
                          const struct ssh_users *p,
                          const struct ssh_users_how *how,
                          struct buf *out) MUST_USE;

/* Whether this passwd file has a line of ringkeep-people with exactly this name, uid and gid. */
bool ssh_users_passwd_has(struct bytes passwd, const char *name, unsigned uid, unsigned gid);

#endif
