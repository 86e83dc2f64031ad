/* SPDX-License-Identifier: Apache-2.0 */
/* The directory is opened one component at a time, and every later step uses its descriptor. The
 * owner that was read is thus the owner of the place that is written. */
#include "base/os/owned_file.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "base/syserr.h"

#define MAX_LINKS 40u /* symbolic links in one path, as in the kernel */
#define SEVERAL_USERS ((uid_t)-1)

/* A path while it is resolved. The functions on it set errno if they return false. */
struct walk {
    int directory;
    char rest[PATH_MAX]; /* relative to `directory`; finally the file's name */
    unsigned links;
    uid_t linker;     /* the other user whose links led here, or 0 */
    struct stat info; /* of the final directory */
};

static void walk_drop(struct walk *p)
{
    file_close(&p->directory);
}
#define WALK_SCOPED __attribute__((cleanup(walk_drop))) struct walk

static bool enter(struct walk *p, int at, const char *name)
{
    const int fd = openat(at, name, O_PATH | O_DIRECTORY | O_CLOEXEC);
    file_close(&p->directory);
    p->directory = fd;
    return fd >= 0;
}

/* Resolves the first component of p->rest, which must be a link or a directory. */
static bool step(struct walk *p)
{
    char text[PATH_MAX];
    struct stat entry;
    const size_t size = strcspn(p->rest, "/");
    const char *tail = p->rest + size;
    (void)snprintf(text, sizeof text, "%.*s", size == 0 ? 1 : (int)size, p->rest);
    FD_SCOPED fd = openat(p->directory, text, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0 || fstat(fd, &entry) != 0) {
        return false;
    }
    if (!S_ISLNK(entry.st_mode)) {
        tail += strspn(tail, "/");
        memmove(p->rest, tail, strlen(tail) + 1);
        return enter(p, fd, ".");
    }
    const ssize_t n = readlinkat(fd, "", text, sizeof text);
    if (n <= 0 || (size_t)n + strlen(tail) >= sizeof text || ++p->links > MAX_LINKS) {
        errno = ELOOP;
        return false;
    }
    memmove(p->rest + n, tail, strlen(tail) + 1);
    memcpy(p->rest, text, (size_t)n);
    if (entry.st_uid != 0 && entry.st_uid != geteuid() && entry.st_uid != p->linker) {
        p->linker = p->linker == 0 ? entry.st_uid : SEVERAL_USERS;
    }
    return true;
}

static bool has_entry(const struct walk *p, const char *name, mode_t type, struct stat *out)
{
    return fstatat(p->directory, name, out, AT_SYMLINK_NOFOLLOW) == 0 &&
           (out->st_mode & S_IFMT) == type;
}

static bool resolve(struct walk *p, const char *path, bool follow)
{
    struct stat entry;
    if (snprintf(p->rest, sizeof p->rest, "%s", path) >= (int)sizeof p->rest) {
        errno = ENAMETOOLONG;
        return false;
    }
    while (strchr(p->rest, '/') != NULL || (follow && has_entry(p, p->rest, S_IFLNK, &entry))) {
        if (!step(p)) {
            return false;
        }
    }
    return enter(p, p->directory, ".") && fstat(p->directory, &p->info) == 0;
}

/* Whether the links lead only to where their maker could write anyway. */
static bool links_are_harmless(const struct walk *p)
{
    return p->linker == 0 || p->linker == p->info.st_uid;
}

static bool set_access(const struct walk *p, int fd, mode_t mode, unsigned options)
{
    struct stat old, made;
    const bool exists = has_entry(p, p->rest, S_IFREG, &old);
    /* In a directory such as /tmp, anyone could have made the old file. */
    const bool inherits = exists && (p->info.st_mode & S_ISVTX) == 0;
    const struct stat *like = &p->info;
    mode_t readers = 0;
    if (inherits && (like->st_uid == 0 || like->st_uid == old.st_uid)) {
        like = &old;
    }
    if (inherits && (options & OWNED_KEEP_READERS) != 0) {
        readers = old.st_mode & (S_IRGRP | S_IROTH);
    }
    if (fchmod(fd, mode | readers) != 0 || fstat(fd, &made) != 0) {
        return false;
    }
    if (made.st_uid == like->st_uid && (like != &old || made.st_gid == old.st_gid)) {
        return true;
    }
    /* Other users do not even try, because a service's system call filter may kill them for it. */
    errno = EPERM;
    if (geteuid() == 0 && fchown(fd, like->st_uid, like->st_gid) == 0) {
        return true;
    }
    return !exists || old.st_uid == made.st_uid || old.st_uid == 0 ||
           p->info.st_uid == made.st_uid || (mode & S_IROTH) != 0;
}

static enum err replace(const struct walk *p, struct bytes data, mode_t mode, unsigned options)
{
    FILE_WRITER_SCOPED w = { .fd = -1 };
    const unsigned how = (options & OWNED_NO_SYNC) != 0 ? FILE_NO_SYNC : 0;
    TRY(file_writer_open_at(&w, p->directory, p->rest, 0600, how));
    TRY(file_write(w.fd, data));
    REQUIRE(set_access(p, w.fd, mode, options), ERR_IO);
    if ((options & OWNED_TRIAL) != 0) {
        return file_writer_flush(&w);
    }
    return file_writer_commit(&w);
}

enum err owned_file_save(const char *path, struct bytes data, mode_t mode, unsigned options)
{
    WALK_SCOPED named = { .directory = AT_FDCWD }, target = { .directory = AT_FDCWD };
    const struct walk *p = &named;
    struct stat entry;
    REQUIRE(resolve(&named, path, false), syserr("write %s", path));
    /* Anyone may link to a client's directory, but must not direct root to any other place. */
    REQUIRE(geteuid() != 0 || links_are_harmless(p) ||
                has_entry(p, "ringkeep.conf", S_IFREG, &entry),
            syserr_code(EACCES, "write %s through another user's symbolic link; give the real path",
                        path));
    if ((options & OWNED_FOLLOW) != 0 && resolve(&target, path, true) &&
        links_are_harmless(&target) && !has_entry(&target, target.rest, S_IFCHR, &entry)) {
        p = &target;
    }
    REQUIRE(replace(p, data, mode, options) == ERR_OK, syserr("write %s", path));
    return ERR_OK;
}

int owned_file_access(const char *path)
{
    char copy[PATH_MAX];
    (void)snprintf(copy, sizeof copy, "%s", path);
    if (access(dirname(copy), W_OK | X_OK) == 0) {
        return 0;
    }
    return errno;
}
