/* SPDX-License-Identifier: Apache-2.0 */
/* The command line's process and files on Linux. */
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <malloc.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/os/command.h"
#include "base/os/os.h"
#include "base/parse.h"

const struct os_wording os_wording = {
    .continuation = '\\',
    .private_file = "mode 0600",
    .restrict_file = "run chmod 600 on it",
    .restrict_password = "chmod 0600 it (0640 is allowed if root owns it)",
    .give_directory =
        "give the directory and its files to the application's user: chown -R USER DIR",
};

char **os_command_start(char **argv)
{
    const struct rlimit none = { 0, 0 };
    (void)setrlimit(RLIMIT_CORE, &none);
#ifndef RINGKEEP_ASAN /* ASan's leak check needs ptrace */
    (void)prctl(PR_SET_DUMPABLE, 0, 0, 0, 0);
#endif
    return argv;
}

/* -- the C library -- */

void os_sort(void *items, size_t count, size_t size, os_compare_cb compare, void *arg)
{
    qsort_r(items, count, size, compare, arg);
}

size_t os_block_size(void *block)
{
    return malloc_usable_size(block);
}

int os_compare_names(const char *a, const char *b)
{
    return strverscmp(a, b);
}

/* -- files -- */

int os_file_duplicate(int fd)
{
    return fcntl(fd, F_DUPFD_CLOEXEC, 0);
}

bool os_file_size(int fd, uint64_t *out)
{
    struct stat st;
    if (fstat(fd, &st) != 0 || !S_ISREG(st.st_mode)) {
        return false;
    }
    *out = (uint64_t)st.st_size;
    return true;
}

int64_t os_file_seek(int fd, int64_t offset, int whence)
{
    return lseek(fd, (off_t)offset, whence);
}

/* Root may use the password in an application's directory, as it may use the client's key there. */
static bool is_applications(const char *path, uid_t owner)
{
    char beside[PATH_MAX];
    struct stat st;
    const char *slash = strrchr(path, '/'), *name = slash == NULL ? path : slash + 1;
    (void)snprintf(beside, sizeof beside, "%.*sringkeep.conf", (int)(name - path), path);
    if (geteuid() != 0 || strcmp(name, "pin") != 0 || access(beside, F_OK) != 0) {
        return false;
    }
    (void)snprintf(beside, sizeof beside, "%.*s.", (int)(name - path), path);
    return stat(beside, &st) == 0 && st.st_uid == owner;
}

bool os_password_owner_is_trusted(int fd, const char *path)
{
    struct stat st;
    return fstat(fd, &st) == 0 &&
           (st.st_uid == geteuid() || st.st_uid == 0 || is_applications(path, st.st_uid));
}

/* In any directory but root's, the file already belongs to the directory's owner. */
bool os_file_share_like(const char *path, const char *model)
{
    struct stat st, parent;
    char directory[PATH_MAX];
    (void)snprintf(directory, sizeof directory, "%s", path);
    if (geteuid() == 0 && stat(dirname(directory), &parent) == 0 && parent.st_uid == 0 &&
        stat(model, &st) == 0) {
        return lchown(path, st.st_uid, st.st_gid) == 0;
    }
    return true;
}

void os_file_access_text(int fd, char *out, size_t capacity)
{
    struct stat st = { 0 };
    (void)fstat(fd, &st);
    (void)snprintf(out, capacity, "mode %03o", (unsigned)st.st_mode & 0777u);
}

bool os_path_resolve(const char *path, char out[PATH_MAX])
{
    return realpath(path, out) != NULL;
}

static struct os_file_id id_of(const struct stat *st)
{
    if (S_ISBLK(st->st_mode)) { /* several nodes can name one device */
        return (struct os_file_id){ .volume = UINT64_MAX, .number = st->st_rdev, .stores = true };
    }
    const bool regular = S_ISREG(st->st_mode);
    return (struct os_file_id){ st->st_dev, st->st_ino, regular, regular };
}

bool os_file_id(int fd, struct os_file_id *out)
{
    struct stat st = { 0 };
    const bool found = fstat(fd, &st) == 0;
    *out = id_of(&st);
    return found;
}

bool os_path_id(const char *path, struct os_file_id *out)
{
    struct stat st = { 0 };
    const bool found = stat(path, &st) == 0;
    *out = id_of(&st);
    return found;
}

bool os_file_appends(int fd)
{
    uint64_t size = 0;
    const int flags = fcntl(fd, F_GETFL);
    return flags >= 0 && (flags & O_APPEND) != 0 && os_file_size(fd, &size);
}

/* -- resolving an output path -- */

bool os_path_of_new_file(const char *path, char out[PATH_MAX])
{
    const bool fits = snprintf(out, PATH_MAX, "%s", path) < PATH_MAX;
    for (unsigned links = 0; fits && links <= OS_MAX_LINKS; links++) {
        if (!os_path_follow(out, PATH_MAX)) {
            return true;
        }
    }
    return false;
}

/* Returns true if `at` is the file behind standard output. Character devices are excluded, because
 * they can safely be reopened by name. */
static bool is_output(FILE *standard, const struct stat *at)
{
    struct stat out;
    return !S_ISCHR(at->st_mode) && fstat(fileno(standard), &out) == 0 &&
           out.st_dev == at->st_dev && out.st_ino == at->st_ino;
}

/* Returns N if the path resolves to this process's descriptor N, as /dev/stderr and /dev/fd/N do,
 * and otherwise -1. */
static int descriptor_of(const char *path)
{
    char own[PATH_MAX], directory[PATH_MAX], at[PATH_MAX], next[PATH_MAX];
    (void)snprintf(at, sizeof(at), "%s", path);
    for (unsigned links = 0; links < OS_MAX_LINKS && realpath("/proc/self/fd", own) != NULL;
         links++) {
        char *name = strrchr(at, '/');
        name = name == NULL ? at : name + 1;
        const int size = (int)(name - at);
        (void)snprintf(next, sizeof(next), "%.*s", size, at);
        if (realpath(size == 0 ? "." : next, directory) == NULL) {
            return -1;
        }
        if (strcmp(directory, own) == 0) {
            if (name[0] != '\0' && name[strspn(name, "0123456789")] == '\0') {
                return (int)decimal_prefix(name, NULL);
            }
            return -1;
        }
        if (!os_path_follow(at, sizeof at)) {
            return -1;
        }
    }
    return -1;
}

int os_output_descriptor(const char *path, FILE *standard)
{
    struct stat at;
    if (lstat(path, &at) != 0 || S_ISREG(at.st_mode) || stat(path, &at) != 0) {
        return -1;
    }
    if (is_output(standard, &at)) {
        return fileno(standard);
    }
    return descriptor_of(path);
}

/* An open descriptor is duplicated instead of reopened, which preserves its offset and append mode.
 */
bool os_output_find(const char *path, FILE *standard, struct os_output *out)
{
    struct stat at;
    *out = (struct os_output){ .fd = -1 };
    (void)snprintf(out->target, sizeof out->target, "%s", path);
    if (lstat(path, &at) != 0 || S_ISREG(at.st_mode)) {
        return true;
    }
    /* Create a dangling link's target, as a shell's > does. */
    if (stat(path, &at) != 0 && errno == ENOENT) {
        int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
        file_close(&fd);
    }
    if (stat(path, &at) != 0) {
        return false;
    }
    const int named = os_output_descriptor(path, standard);
    out->is_standard = is_output(standard, &at);
    if (out->is_standard) {
        (void)fflush(standard);
    }
    if (named >= 0) {
        out->fd = os_file_duplicate(named);
    } else if (S_ISREG(at.st_mode)) {
        return os_path_resolve(path, out->target);
    } else {
        out->fd = open(path, O_WRONLY | O_CLOEXEC | O_NOCTTY);
    }
    return out->fd >= 0;
}
