/* SPDX-License-Identifier: Apache-2.0 */
/* Maps accounts to local users so that they can log in through OpenSSH. The daemon writes the list
 * (struct ssh_users_notes). `ringkeep-people`, run by root, treats it as untrusted input and
 * generates users for libnss-extrausers.
 *
 * A compromised daemon can thus create users, but each can only run an account's shell on this
 * machine (docs/internals/threats.md). It cannot name an existing user, or choose a uid, group,
 * home or shell.
 *
 * File format: the line `ringkeep-people 1`, then `account NAME NUMBER` for each account. The
 * reader skips lines that begin with `key`, which a daemon of release 1.0.0 writes. */
#ifndef RINGKEEP_APPLIANCE_SSH_SSH_USERS_H
#define RINGKEEP_APPLIANCE_SSH_SSH_USERS_H

#include "base/bytes.h"
#include "proto/account.h"

#define SSH_USERS_HEAD "ringkeep-people 1\n"
#define SSH_USERS_USERS "/var/lib/extrausers" /* the directory of libnss-extrausers */
#define SSH_USERS_COMMENT "Ringkeep account"  /* marks the users that ringkeep-people created */

/* -- parsing, for ringkeep-people -- */
struct ssh_users_row {
    char name[LIMIT_ACCOUNT + 1];
    unsigned number;
};
struct ssh_users {
    struct ssh_users_row row[LIMIT_ACCOUNTS];
    size_t count;
};
/* Parses the list. On ERR_DATA_INVALID, *line is the number of the invalid line and p is empty. */
enum err ssh_users_read(struct bytes text, struct ssh_users *p, unsigned *line) MUST_USE;

/* Regenerates the passwd file of libnss-extrausers: keeps other users' lines, then adds each
 * account that `taken` does not reject. */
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
