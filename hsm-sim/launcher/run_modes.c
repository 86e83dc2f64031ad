/* SPDX-License-Identifier: Apache-2.0 */
/* Restores file modes before any child runs. One thread. */
#include "hsm-sim/launcher/run_modes.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <string.h>
#include <sys/fsuid.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/syserr.h"

#define OPEN_DIRECTORIES 8

static uid_t owner; /* nftw passes no argument */

/* The group keeps what everybody may do. It may still read root's files, because that is how the
 * daemon is given its configuration and secrets. */
static int restore(const char *path, const struct stat *st, int kind, struct FTW *position)
{
    (void)position;
    if ((kind != FTW_F && kind != FTW_D) || st->st_uid != owner || (st->st_mode & S_IWGRP) == 0) {
        return 0;
    }
    mode_t group;
    if (owner == 0) {
        group = S_IRGRP | S_IXGRP;
    } else {
        group = (st->st_mode & S_IRWXO) << 3;
    }
    const mode_t mode = st->st_mode & (S_IRWXU | group | S_IRWXO);
    if (fchmodat(AT_FDCWD, path, mode, AT_SYMLINK_NOFOLLOW) == 0 || errno == EROFS) {
        return 0;
    }
    return -1;
}

enum err run_modes_restore(const char *path)
{
    struct stat st;
    if (lstat(path, &st) != 0 || (geteuid() != 0 && st.st_uid != geteuid())) {
        return ERR_OK;
    }
    owner = st.st_uid;
    (void)setfsuid(owner);
    enum err e = ERR_OK;
    if (nftw(path, restore, OPEN_DIRECTORIES, FTW_PHYS) != 0) {
        e = syserr("remove the group's access to %s", path);
    }
    (void)setfsuid(geteuid());
    return e;
}

enum err run_modes_restore_all(void)
{
    DIR *directory = opendir(".");
    if (directory == NULL) {
        return syserr("list the member's directory");
    }
    enum err e = ERR_OK;
    for (const struct dirent *d = readdir(directory); d != NULL && e == ERR_OK;
         d = readdir(directory)) {
        if (strcmp(d->d_name, ".") != 0 && strcmp(d->d_name, "..") != 0) {
            e = run_modes_restore(d->d_name);
        }
    }
    (void)closedir(directory);
    return e;
}
