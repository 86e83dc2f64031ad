/* SPDX-License-Identifier: Apache-2.0 */
/* Paths, file locks and permissions on Linux. */
#include "base/os/os.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"

#define USER_CONFIG "/.config/ringkeep/client.conf"
#define SYSTEM_CONFIG "/etc/ringkeep/client.conf"

bool os_path_is_absolute(const char *path)
{
    return path[0] == '/';
}

size_t os_path_directory_size(const char *path)
{
    const char *slash = strrchr(path, '/');
    if (slash == NULL) {
        return 0;
    }
    return (size_t)(slash - path) + 1;
}

bool os_path_follow(char *path, size_t capacity)
{
    char target[PATH_MAX];
    const ssize_t n = readlink(path, target, sizeof(target) - 1);
    if (n <= 0) {
        return false;
    }
    target[n] = '\0';
    const size_t kept = target[0] == '/' ? 0 : os_path_directory_size(path);
    if (kept + (size_t)n >= capacity) {
        return false;
    }
    memcpy(path + kept, target, (size_t)n + 1);
    return true;
}

void os_path_explain_denial(const char *path, char *out, size_t capacity)
{
    char part[PATH_MAX];
    struct stat info;
    (void)snprintf(part, sizeof(part), "%s", path);
    while (stat(part, &info) != 0) {
        char *slash = strrchr(part, '/');
        if (slash == NULL) {
            return;
        }
        *slash = '\0';
    }
    (void)snprintf(out, capacity,
                   "; this program runs as user %u, but %s belongs to user %u and has mode %03o: "
                   "give the application's user access to it",
                   (unsigned)geteuid(), part, (unsigned)info.st_uid,
                   (unsigned)info.st_mode & 0777u);
}

bool os_config_path(enum os_scope scope, char *out, size_t capacity)
{
    const char *directory = secure_getenv("HOME");
    int n = 0;
    if (scope == OS_SCOPE_SYSTEM) {
        n = snprintf(out, capacity, SYSTEM_CONFIG);
    } else if (directory != NULL) {
        n = snprintf(out, capacity, "%s" USER_CONFIG, directory);
    }
    return n > 0 && (size_t)n < capacity;
}

const char *os_config_name(enum os_scope scope)
{
    return scope == OS_SCOPE_SYSTEM ? SYSTEM_CONFIG : "~" USER_CONFIG;
}

/* Other users cannot create files in /etc or in a home directory. */
bool os_config_is_trusted(const char *path, char *why, size_t capacity)
{
    (void)path;
    (void)snprintf(why, capacity, "%s", "");
    return true;
}

void os_user_text(char *out, size_t capacity)
{
    (void)snprintf(out, capacity, "%u", (unsigned)getuid());
}

uint64_t os_file_stamp(const char *path)
{
    struct stat s;
    if (stat(path, &s) != 0) {
        return 0;
    }
    return (uint64_t)s.st_ctim.tv_sec * 1000000000u + (uint64_t)s.st_ctim.tv_nsec + s.st_ino;
}

bool os_file_try_lock(int fd)
{
    return flock(fd, LOCK_EX | LOCK_NB) == 0;
}

void os_file_unlock(int fd)
{
    (void)flock(fd, LOCK_UN);
}

/* Trusts this user, root and the directory's owner, who could replace the file anyway. */
static bool is_trusted(const char *path, uid_t owner)
{
    struct stat directory;
    char name[PATH_MAX];
    const int size = (int)os_path_directory_size(path);
    if (owner == geteuid() || owner == 0) {
        return true;
    }
    const int n = snprintf(name, sizeof(name), "%.*s.", size, path);
    return n > 0 && (size_t)n < sizeof(name) && stat(name, &directory) == 0 &&
           directory.st_uid == owner;
}

enum err os_file_check_writers(int fd, const char *path)
{
    struct stat info;
    REQUIRE(fstat(fd, &info) == 0, ERR_IO);
    REQUIRE((info.st_mode & (S_IWGRP | S_IWOTH)) == 0 && is_trusted(path, info.st_uid),
            ERR_REFUSED);
    return ERR_OK;
}

bool os_file_is_public(const char *path)
{
    struct stat info;
    return stat(path, &info) == 0 && (info.st_mode & (S_IROTH | S_IWOTH)) != 0;
}

bool os_file_is_private(int fd)
{
    struct stat info;
    return fstat(fd, &info) == 0 && file_is_private(&info);
}
