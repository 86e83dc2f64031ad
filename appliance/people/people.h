/* SPDX-License-Identifier: Apache-2.0 */
/* Accounts as users of this machine, so that OpenSSH lets them in. The daemon writes down who they
 * are (struct people_notes); `ringkeep-people`, which root runs, reads that, trusts nothing in it,
 * and makes of it users for libnss-extrausers and files of keys for sshd.
 *
 * A daemon that was taken over can make users by this, each with one use: the shell of an account on
 * this machine (docs/design/threats.md). It cannot name a user that the machine has, nor choose a
 * user's number, group, home or shell.
 *
 * The file: a line `ringkeep-people 1`, then `account NAME NUMBER` and behind it `key TYPE BASE64`
 * for each of its SSH keys. */
#ifndef RINGKEEP_APPLIANCE_PEOPLE_PEOPLE_H
#define RINGKEEP_APPLIANCE_PEOPLE_PEOPLE_H

#include "base/bytes.h"
#include "proto/account.h"

#define PEOPLE_HEAD "ringkeep-people 1\n"
#define PEOPLE_USERS "/var/lib/extrausers" /* the directory of libnss-extrausers */
#define PEOPLE_COMMENT "Ringkeep account"  /* marks the users that ringkeep-people created */

/* -- reading: ringkeep-people -- */
struct people_row {
    char name[LIMIT_ACCOUNT + 1];
    unsigned number;
    struct buf keys; /* lines as sshd wants them */
};
struct people {
    struct people_row row[LIMIT_ACCOUNTS];
    size_t count;
};
void people_drop(struct people *p);
/* ERR_DATA_INVALID with the number of the line that is none of these; p keeps nothing then. */
enum err people_read(struct bytes text, struct people *p, unsigned *line) MUST_USE;

/* The passwd file of libnss-extrausers anew: what it has of others stays, line by line, then each
 * account that `taken` does not name. */
typedef bool (*people_taken_cb)(const void *arg, const char *name, unsigned uid);
struct people_how {
    unsigned gid;
    const char *shell;
    people_taken_cb taken;
    const void *arg;
};
enum err people_passwd(struct bytes before, const struct people *p, const struct people_how *how, struct buf *out)
    MUST_USE;

/* Whether this passwd file has a line of ringkeep-people with exactly this name, uid and gid. */
bool people_passwd_has(struct bytes passwd, const char *name, unsigned uid, unsigned gid);

#endif
