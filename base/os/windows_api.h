/* SPDX-License-Identifier: Apache-2.0 */
/* What the files that call the Windows API share. A failed call sets errno. */
#ifndef RINGKEEP_BASE_OS_WINDOWS_API_H
#define RINGKEEP_BASE_OS_WINDOWS_API_H

#define WINDOWS_SOCKETS 1024u      /* sockets of one poller, including its own */
#define WINDOWS_NAME_SERVERS 3u    /* timeouts in a lookup that may ask several servers */
#define WINDOWS_RENAME_MS 2000u    /* wait for other programs to close a file that is replaced */
#define WINDOWS_RENAME_STEP_MS 10u /* pause between the attempts */
#define WINDOWS_ACL_SIZE 4096u     /* bytes in a new file's access control list */
#define WINDOWS_ACCOUNT 512u       /* bytes in an account's name with its domain */
#define WINDOWS_LOCKED_BYTES (8u << 20) /* minimum working set, once secrets need more */

#define FD_SETSIZE WINDOWS_SOCKETS
#undef NTDDI_VERSION
#define NTDDI_VERSION 0x0A000003 /* declares SIO_TCP_INFO, which older systems refuse */
#ifndef WIN32_LEAN_AND_MEAN
#define WIN32_LEAN_AND_MEAN
#endif
#include <winsock2.h>

#include "base/os/os.h"

/* Translates an error of the system or of Winsock. */
int windows_errno(DWORD error);
/* Sets errno from GetLastError, and returns -1. */
int windows_fail(void);
/* Returns the result of a call, and sets errno if that is false. */
bool windows_check(BOOL succeeded);

/* Convert from and to UTF-8. A capacity counts elements, including the final zero. */
bool windows_widen(const char *text, wchar_t *out, size_t capacity);
bool windows_narrow(const wchar_t *text, char *out, size_t capacity);
/* Converts a path to an absolute one that may be longer than MAX_PATH. */
bool windows_path(const char *path, wchar_t out[PATH_MAX]);
/* Writes the path of a file's directory. */
void windows_directory(const char *path, char out[PATH_MAX]);

/* Opens an existing file or directory, or returns INVALID_HANDLE_VALUE. */
HANDLE windows_handle_open(const char *path, DWORD rights);
HANDLE windows_handle_of(int fd);
void windows_handle_close(const HANDLE *handle);
#define HANDLE_SCOPED __attribute__((cleanup(windows_handle_close))) HANDLE

/* These accept NULL. Only direct members of the local Administrators are recognized, because
 * nested groups would need a domain controller. */
bool windows_account_is_administrator(PSID account);
bool windows_account_is_service(PSID account);
/* Writes the account's name as icacls takes it. */
void windows_account_name(PSID account, char out[WINDOWS_ACCOUNT]);

/* The permissions of a new file. It points into itself, and must not be copied. */
struct windows_permissions {
    SECURITY_ATTRIBUTES attributes;
    SECURITY_DESCRIPTOR descriptor;
    union {
        ACL head;
        DWORD space[WINDOWS_ACL_SIZE / sizeof(DWORD)];
    } list;
};
enum windows_grant {
    WINDOWS_DIRECTORY_OWNER = 1, /* the directory's owner gets full control */
    WINDOWS_OLD_READERS = 2,     /* readers of the file that is now at the path may read */
    WINDOWS_INHERITABLE = 4,     /* for a directory: its files get the same permissions */
};
/* Gives this user and administrators full control. With a mode that lets others read, the file
 * inherits its directory's permissions instead. */
bool windows_permissions_init(struct windows_permissions *out,
                              const char *path,
                              mode_t mode,
                              unsigned grants);
/* Like open. `attributes` may be NULL. */
int windows_open_with(const char *path, int flags, SECURITY_ATTRIBUTES *attributes);

/* Starts Winsock, once. */
void windows_network_start(void);
/* Returns a non-blocking socket, or -1. */
int windows_socket(int family, int type);

#endif
