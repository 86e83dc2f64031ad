/* SPDX-License-Identifier: Apache-2.0 */
/* Decides what an rsyslog that gives up root can open, and lets it read the audit files. */
#include <dirent.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <grp.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/file.h"
#include "base/parse.h"
#include "host/rsyslog/rsyslog.h"
#include "base/syserr.h"

#define ENTRY_SIZE 16384u /* of a user or a group, with its members */
#define MAX_GROUPS 256

static bool find_user(const char *text, struct rsyslog_ids *out)
{
    char space[ENTRY_SIZE];
    struct passwd entry, *found = NULL;
    uint64_t number = 0;
    const bool is_number = text[0] == '\0' || decimal_parse(text, UINT32_MAX - 1, &number);
    if (is_number) {
        (void)getpwuid_r((uid_t)number, &entry, space, sizeof space, &found);
    } else {
        (void)getpwnam_r(text, &entry, space, sizeof space, &found);
    }
    out->user = found != NULL ? found->pw_uid : (uid_t)number;
    (void)snprintf(out->name, sizeof out->name, "%s", found != NULL ? found->pw_name : text);
    return is_number || found != NULL;
}

static bool find_group(const char *text, gid_t *out)
{
    char space[ENTRY_SIZE];
    struct group entry, *found = NULL;
    uint64_t number = 0;
    const bool is_number = text[0] == '\0' || decimal_parse(text, UINT32_MAX - 1, &number);
    if (!is_number) {
        (void)getgrnam_r(text, &entry, space, sizeof space, &found);
    }
    *out = found != NULL ? found->gr_gid : (gid_t)number;
    return is_number || found != NULL;
}

bool rsyslog_find_ids(const struct rsyslog_account *account, struct rsyslog_ids *out)
{
    *out = (struct rsyslog_ids){ .user = 0 };
    return (account->user[0] == '\0' || find_user(account->user, out)) &&
           find_group(account->group, &out->group);
}

/* rsyslog takes the supplementary groups of its user. */
static bool is_in_group(const struct rsyslog_ids *ids, gid_t group)
{
    gid_t groups[MAX_GROUPS];
    int count = MAX_GROUPS;
    if (group == ids->group) {
        return true;
    }
    (void)getgrouplist(ids->name, ids->group, groups, &count);
    for (int i = 0; i < count && i < MAX_GROUPS; i++) {
        if (groups[i] == group) {
            return true;
        }
    }
    return false;
}

static bool denies(const struct rsyslog_ids *ids, const char *path, int wanted)
{
    struct stat st;
    unsigned shift = 0;
    if (stat(path, &st) != 0 || getxattr(path, "system.posix_acl_access", NULL, 0) > 0) {
        return false;
    }
    if (st.st_uid == ids->user) {
        shift = 6;
    } else if ((st.st_mode >> 3 & 7) != (st.st_mode & 7) && is_in_group(ids, st.st_gid)) {
        shift = 3;
    }
    return (st.st_mode >> shift & (unsigned)wanted) != (unsigned)wanted;
}

bool rsyslog_is_denied(const struct rsyslog_ids *ids, const char *path, int wanted)
{
    char real[PATH_MAX];
    if (ids->user == 0 || realpath(path, real) == NULL) {
        return false;
    }
    bool denied = denies(ids, real, wanted);
    for (char *end = strrchr(real, '/'); !denied && end != real; end = strrchr(real, '/')) {
        *end = '\0';
        denied = denies(ids, real, X_OK);
    }
    return denied;
}

/* The daemon owns the directory, so a name in it may be a link to a file of somebody else. */
static bool grant_file(int directory, const char *name, uid_t owner, gid_t group)
{
    struct stat st;
    FD_SCOPED fd = openat(directory, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0 || fstat(fd, &st) != 0 || !S_ISREG(st.st_mode) || st.st_nlink != 1 ||
        st.st_uid != owner) {
        return true;
    }
    return fchown(fd, (uid_t)-1, group) == 0 && fchmod(fd, 0640) == 0;
}

enum err rsyslog_grant(const struct rsyslog_ids *ids, const char *directory)
{
    struct stat st;
    DIR *list = opendir(directory);
    REQUIRE(list != NULL, syserr("open %s", directory));
    const int fd = dirfd(list);
    bool good = fstat(fd, &st) == 0 && fchown(fd, (uid_t)-1, ids->group) == 0 &&
                fchmod(fd, (st.st_mode & (S_IRWXU | S_IRWXO)) | S_ISGID | S_IRGRP | S_IXGRP) == 0;
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): only this thread uses the list */
    for (const struct dirent *d = NULL; good && (d = readdir(list)) != NULL;) {
        good =
            fnmatch("*.log", d->d_name, 0) != 0 || grant_file(fd, d->d_name, st.st_uid, ids->group);
    }
    const enum err e = good ? ERR_OK : syserr("let rsyslog read %s", directory);
    (void)closedir(list);
    return e;
}
