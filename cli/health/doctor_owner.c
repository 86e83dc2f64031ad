/* SPDX-License-Identifier: Apache-2.0 */
/* client doctor: root can read every file, so it checks as the user who owns the client's
 * directory. */
#include <errno.h>
#include <grp.h>
#include <libgen.h>
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/health/doctor.h"

/* The saved ids stay root's. That allows the return, and keeps the owner from tracing us. */
static bool become(const struct stat *directory)
{
    const struct passwd *user = getpwuid(directory->st_uid);
    const gid_t group = user != NULL ? user->pw_gid : directory->st_gid;
    return setgroups(0, NULL) == 0 && (user == NULL || initgroups(user->pw_name, group) == 0) &&
           setresgid(group, group, (gid_t)-1) == 0 &&
           setresuid(directory->st_uid, directory->st_uid, 0) == 0;
}

void doctor_as_owner(struct doctor *d,
                     const char *path,
                     void (*check)(struct doctor *d, const char *path))
{
    char copy[CLIENT_PATH];
    gid_t groups[LIMIT_DOCTOR_GROUPS];
    struct stat directory;
    const uid_t real_user = getuid();
    const gid_t real_group = getgid(), group = getegid();
    const int count = getgroups(LIMIT_DOCTOR_GROUPS, groups);
    (void)snprintf(copy, sizeof copy, "%s", path);
    if (geteuid() != 0 || stat(dirname(copy), &directory) != 0 || directory.st_uid == 0) {
        check(d, path);
        return;
    }
    if (count >= 0 && become(&directory)) {
        doctor_add_finding(d, ERR_OK, DOCTOR_OK("user", "user"),
                           "checking as user %u, who owns the directory",
                           (unsigned)directory.st_uid);
    } else {
        doctor_add_finding(d, ERR_OK,
                           DOCTOR_WARN("user", "user", "run this command as that user", NULL),
                           "cannot check as user %u, who owns the directory: %s",
                           (unsigned)directory.st_uid, strerror(errno));
    }
    check(d, path);
    if (setresuid(real_user, 0, 0) != 0 || setresgid(real_group, group, (gid_t)-1) != 0) {
        abort(); /* the shell must not run its next command as another user */
    }
    if (count >= 0) {
        (void)!setgroups((size_t)count, groups); /* fails only if they were not changed either */
    }
}
