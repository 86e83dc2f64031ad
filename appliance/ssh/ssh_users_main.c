/* SPDX-License-Identifier: Apache-2.0 */
/* ringkeep-people creates local users from the list that the daemon writes (ssh_users.h). Root runs
 * it on each change (ringkeep-people.path). It writes /var/lib/extrausers/passwd. For an account's
 * keys, sshd queries the member (cli/main/ssh_key.c).
 *
 * Exit codes: 0 success, 1 read or write error, 2 usage error. */
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "appliance/limits.h"
#include "appliance/ssh/ssh_users.h"
#include "base/about.h"
#include "base/file.h"

#define USERS SSH_USERS_USERS
#define GROUP "ringkeep-people"

static struct ssh_users ssh_users;

static int fail(const char *what, const char *which)
{
    (void)fprintf(stderr, "ringkeep-people: %s %s: %s\n", what, which, strerror(errno));
    return 1;
}

/* Reads a file if it exists. Refuses links and FIFOs, which a compromised daemon could plant. */
static int read_file(const char *path, struct buf *out)
{
    struct stat st;
    const int fd = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
    if (fd < 0) {
        if (errno == ENOENT) {
            return 0;
        }
        return fail("cannot read", path);
    }
    errno = EINVAL;
    const bool plain = fstat(fd, &st) == 0 && S_ISREG(st.st_mode) && st.st_nlink == 1;
    int code = 0;
    if (!plain || buf_read(out, fd, LIMIT_SSH_USERS_FILE) != ERR_OK) {
        code = fail("cannot read", path);
    }
    (void)close(fd);
    return code;
}

/* -- conflicts with existing users -- */

static bool is_other(const struct passwd *user)
{
    return user != NULL &&
           (user->pw_uid < ACCOUNT_UID_FIRST ||
            user->pw_uid >= ACCOUNT_UID_FIRST + LIMIT_ACCOUNT_NUMBERS || user->pw_gecos == NULL ||
            strcmp(user->pw_gecos, SSH_USERS_COMMENT) != 0);
}

/* Whether the name or uid belongs to a user that we did not create, in any source such as LDAP. */
static bool taken(const void *arg, const char *name, unsigned uid)
{
    (void)arg;
    if (is_other(getpwnam(name))) {
        (void)fprintf(stderr,
                      "ringkeep-people: %s is already a user of this machine, so the account of "
                      "that name has no SSH access here (uid %u)\n",
                      name, uid);
        return true;
    }
    if (is_other(getpwuid(uid))) {
        (void)fprintf(stderr,
                      "ringkeep-people: uid %u belongs to another user of this machine, so the "
                      "account %s has no SSH access here; create it again to get another uid\n",
                      uid, name);
        return true;
    }
    return false;
}

/* -- writing the passwd file -- */

static int write_users(const struct ssh_users_how *how)
{
    BUF_SCOPED before = { 0 };
    BUF_SCOPED after = { 0 };
    if (access(USERS, X_OK) != 0) {
        return fail("is libnss-extrausers installed? Cannot find", USERS);
    }
    int code = read_file(USERS "/passwd", &before);
    if (code == 0 && ssh_users_passwd(buf_bytes(&before), &ssh_users, how, &after) != ERR_OK) {
        errno = ENOMEM;
        code = fail("cannot create", "passwd");
    }
    if (code == 0 && !bytes_equal(buf_bytes(&before), buf_bytes(&after)) &&
        file_save(USERS "/passwd", buf_bytes(&after), 0644, FILE_UNNAMED) != ERR_OK) {
        code = fail("cannot write", "passwd");
    }
    return code;
}

static int publish(const char *path, struct bytes text, const struct ssh_users_how *how)
{
    unsigned line = 0;
    if (text.size > 0 && ssh_users_read(text, &ssh_users, &line) != ERR_OK) {
        (void)fprintf(stderr, "ringkeep-people: %s: line %u is malformed; nothing was changed\n",
                      path, line);
        return 1;
    }
    return write_users(how);
}

/* systemd does not start this program again for a change that happens while it runs, so it repeats
 * until the file is the one that it published. */
static int follow(const char *path, const struct ssh_users_how *how)
{
    BUF_SCOPED published = { 0 };
    for (unsigned round = 0; round < LIMIT_SSH_USERS_ROUNDS; round++) {
        BUF_SCOPED text = { 0 };
        if (read_file(path, &text) != 0) {
            return 1;
        }
        if (round > 0 && bytes_equal(buf_bytes(&text), buf_bytes(&published))) {
            return 0;
        }
        if (publish(path, buf_bytes(&text), how) != 0) {
            return 1;
        }
        buf_drop(&published);
        published = text;
        text = (struct buf){ 0 };
    }
    errno = EAGAIN;
    return fail("cannot keep up with the changes of", path);
}

static const char help[] =
    "FILE SHELL\n"
    "Makes the accounts in FILE users of this machine, with the login shell SHELL.\n"
    "ringkeep-people.service runs it.\n";

int main(int argc, char **argv)
{
    about_answer(argc, argv, "ringkeep-people", help);
    if (argc != 3 || argv[2][0] != '/' || strpbrk(argv[2], ":\n") != NULL) {
        (void)fprintf(stderr,
                      "usage: ringkeep-people FILE SHELL (run by ringkeep-people.service)\n");
        return 2;
    }
    const struct group *group = getgrnam(GROUP);
    if (group == NULL) {
        (void)fprintf(stderr, "ringkeep-people: missing group " GROUP
                              ": run systemd-sysusers to create it\n");
        return 1;
    }
    const struct ssh_users_how how = { .gid = group->gr_gid, .shell = argv[2], .taken = taken };
    return follow(argv[1], &how);
}
